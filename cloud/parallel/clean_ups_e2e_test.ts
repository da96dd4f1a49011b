// @ts-nocheck: tests need no type annotations
/** A step after parallel tests has the result that it has after serial ones. */
import { assertEquals, assertMatch, assertNotMatch, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { isInstalled } from "../../_internal/testing/programs.ts";
import { runProject, twoFiles } from "./_test_project.ts";

const ignore = Deno.build.os !== "linux" || !isInstalled("node");
const NODE_TEST = "node --test test/a.test.js test/b.test.js >/dev/null";

function nodeTests(bodies) {
  return twoFiles("js", (name) =>
    `const kit = require("../kit.cjs");
    const sql = (text) => require("node:child_process").execFileSync("psql", ["-Xc", text]);
    require("node:test")("${name}", async () => { ${bodies[name]} });`);
}

const redis = (command) => `node -e 'require("./kit.cjs").redis("${command}").then(console.log)'`;

ifAllowed.test("a clean-up gets the errors and the counts of the forks", { ignore }, async () => {
  const files = nodeTests({
    a: `sql("INSERT INTO users VALUES (1), (2); INSERT INTO orders VALUES (1)");
      await kit.meet("written", "a");`,
    b: `sql("CREATE VIEW v AS TABLE orders; CREATE TABLE made ()"); await kit.meet("written", "b");`,
  });
  const script = `psql -Xqc 'CREATE TABLE users (id int PRIMARY KEY)' \\
      -c 'CREATE TABLE orders (id int REFERENCES users)'
    ${NODE_TEST}
    psql -X -c BEGIN -c 'DELETE FROM users' -c ROLLBACK -c BEGIN -c 'DROP TABLE orders' -c ROLLBACK \\
      -c 'DELETE FROM orders; DELETE FROM users' -c 'DROP TABLE made' 2>&1`;
  const options = "--parallel=2 --own-clients postgres --password secret";
  const { code, output } = await runProject({ options, script, files });

  assertEquals(code, 0, output);
  assertMatch(output, /violates foreign key[^]*cannot drop table orders/);
  assertStringIncludes(output, "ROLLBACK\nDELETE 1\nDELETE 2\nDROP TABLE\n");
});

ifAllowed.test("a later program lists the keys that the tests have left", { ignore }, async () => {
  const files = nodeTests({
    a: 'await kit.redis("SET left 1"); await kit.meet("written", "a");',
    b: 'await kit.redis("DEL seed"); await kit.meet("written", "b");',
  });
  const steps = ["KEYS l*", "KEYS s*", "DEL left", "KEYS *"].map(redis).join("; ");
  const script = `node seed.cjs; ${NODE_TEST}; ${steps}`;
  const { code, output } = await runProject({ options: "--parallel=2 redis", script, files });
  assertEquals(code, 0, output);
  assertMatch(output, /^left\n\*0\n:1\n\*0\n/);
});

ifAllowed.test("a clean-up that depends on forks which are gone fails the run", {
  ignore,
}, async () => {
  const body = 'await kit.redis("SET left 1"); sql("INSERT INTO users VALUES (1)");';
  const script = `psql -Xqc 'CREATE TABLE users (id int)'; ${NODE_TEST}
    psql -Xc 'DELETE FROM users'; ${redis("KEYS *")}; ${redis("FLUSHALL")}`;
  const { code, output } = await runProject({
    options: "--parallel=1 --isolate file --own-clients postgres redis",
    script,
    files: nodeTests({ a: body, b: body }),
  });
  assertEquals(code, 1, output);
  assertMatch(output, /used the original postgres[^]*used the original redis/);
});

for (const first of ["FLUSHDB", "GET a"]) {
  ifAllowed.test(`a second runner that begins with ${first}`, { ignore }, async () => {
    const files = nodeTests({
      a: 'await kit.redis("SET a 1");',
      b: `await kit.redis("${first}"); await kit.redis("INCR b");`,
    });
    const script = "node --test test/a.test.js; node --test test/b.test.js";
    const { code, output } = await runProject({ options: "--parallel=2 redis", script, files });

    const isEmptied = first === "FLUSHDB";
    assertEquals(code, isEmptied ? 0 : 1, output);
    (isEmptied ? assertNotMatch : assertMatch)(output, /Give each runner its own groundwork run/);
  });
}
