/** `globalSetup({ parallel })` of the installed package, under a Vitest whose configuration is serial. */
import { assertMatch } from "@std/assert";
import { join } from "@std/path";
import { pinned } from "../../_internal/testing/pinned.ts";
import { NPM, run } from "../_programs.ts";

function testOf(name: string, other: string): string {
  return `import { existsSync, writeFileSync } from "node:fs";
    import { sharedService } from "@groundwork/std/testing";
    import pg from "pg";
    import { expect, test } from "vitest";

    test("has a fork of its own", async () => {
      const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL });
      await pool.query("INSERT INTO owners VALUES ('${name}')");
      writeFileSync("${name}.written", "");
      await expect.poll(() => existsSync("${other}.written"), { timeout: 200_000 }).toBe(true);
      expect((await pool.query("TABLE owners")).rows).toEqual([{ name: "${name}" }]);

      await sharedService("postgres").reset();
      expect((await pool.query("TABLE owners")).rows).toEqual([]);
      await pool.end();
    }, 220_000);`;
}

const FILES = {
  "vitest.config.mjs": `export default { test: {
    globalSetup: "./services.mjs", fileParallelism: false, poolOptions: { forks: { singleFork: true } },
  } };`,
  // The migration blocks the runner's thread, as many tools' wrappers do.
  "services.mjs": `import { execFileSync } from "node:child_process";
    import { globalSetup } from "@groundwork/std/testing";
    const migrations = (url) => execFileSync(process.execPath, ["migrate.mjs", url]);
    export default globalSetup({ postgres: { migrations }, parallel: 2 });`,
  "migrate.mjs": `import pg from "pg";
    const pool = new pg.Pool({ connectionString: process.argv[2] });
    await pool.query("CREATE TABLE owners (name text)");
    await pool.end();`,
  "a.test.mjs": testOf("a", "b"),
  "b.test.mjs": testOf("b", "a"),
};

/** Runs the project inside a folder that has the package and `pg`. */
export async function checkParallelSetup(folder: string): Promise<void> {
  const runner = [pinned("vitest", 3), pinned("vite", 6)];
  await run(folder, [NPM, "install", "--no-audit", "--legacy-peer-deps", ...runner]);
  const project = join(folder, "serial");
  Deno.mkdirSync(project);
  for (const [name, text] of Object.entries(FILES)) {
    Deno.writeTextFileSync(join(project, name), text);
  }

  const vitest = join(folder, "node_modules", "vitest", "vitest.mjs");
  assertMatch(await run(project, ["node", vitest, "run"]), /Tests +2 passed/);
}
