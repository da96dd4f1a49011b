// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { isInstalled } from "../../_internal/testing/programs.ts";
import { runProject, twoFiles } from "../parallel/_test_project.ts";

const ignore = !isInstalled("node") || Deno.build.os === "windows";
/** Puts the end of `PATH` first, since the machine may have the real programs. */
const OURS_FIRST = 'PATH="${PATH##*:}:$PATH"';

ifAllowed.test("run offers psql, with this machine's files and shell", { ignore }, async () => {
  const { code, output } = await runProject({
    options: "postgres --password secret",
    files: { "sql/a.sql": "\\ir b.sql", "sql/b.sql": "CREATE TABLE t AS SELECT 42 AS n" },
    script: `${OURS_FIRST}
      echo '*:*:*:*:secret' > passwords; chmod 600 passwords
      echo 'TABLE t' | PGPASSWORD= PGPASSFILE=passwords psql -qAt -f sql/a.sql -f - \\
        -c '\\copy t to out.csv' -c '\\! od -An -c out.csv | tr -d " "'
      psql -h db.invalid || echo $?`,
  });

  assertEquals(code, 0, output);
  assertMatch(output, /^42\n42\\n\n127\na connection to another machine \(db\.invalid\) is not/);
});

ifAllowed.test(
  "a worker's redis-cli reaches its fork, also by its service's name",
  { ignore },
  async () => {
    const test = (name) => `
    const kit = require("../kit.cjs");
    require("node:test")("${name}", async () => {
      await kit.redis("SET owner ${name}");
      await kit.meet("written", "${name}");
      const seen = require("node:child_process").execSync("redis-cli -h cache GET owner");
      await kit.meet("read", "${name}");
      require("node:assert").equal(seen, "${name}\\n");
    });`;
    const { code, output } = await runProject({
      options: "--parallel=2",
      files: { ...twoFiles("cjs", test), "compose.yaml": "services: { cache: { image: redis } }" },
      script: `${OURS_FIRST}; node --test --test-concurrency=1 test/a.test.cjs test/b.test.cjs`,
    });

    assertEquals(code, 0, output);
    assertMatch(output, /2 workers, 2 forks/);
  },
);
