// @ts-nocheck: tests need no type annotations
/** The state that a pool's session keeps after a call of a function. */
import { assertEquals } from "@std/assert";
import { cluster, postgresTest } from "../postgres/_test_cluster.ts";
import { PostgresPool } from "../postgres/mod.ts";

const FUNCTIONS = `
  CREATE TABLE t (id serial, x float8);
  CREATE EXTENSION pg_trgm;
  CREATE FUNCTION twice(n int) RETURNS int IMMUTABLE RETURN 2 * n;
  CREATE FUNCTION touch() RETURNS void LANGUAGE sql AS 'DELETE FROM t'`;

/** Runs a function on a pool of one connection, in a new database with the functions. */
async function onPool(options, run) {
  const url = await cluster.createDatabase();
  await cluster.psql(FUNCTIONS, new URL(url).pathname.slice(1));
  await using pool = new PostgresPool(url, { max: 1, ...options });
  return await run(async (text) => (await pool.query(text, [], { asArray: true })).rows[0]?.[0]);
}

const onConnecting = (text) => ({ onConnect: (connection) => connection.script(text) });

for (const call of ["cos(1)", "cbrt(8)", "twice(1)"]) {
  postgresTest(
    `\`lastval()\` outlasts an insert of \`${call}\``,
    () =>
      onPool({}, async (valueOf) => {
        await valueOf(`INSERT INTO t (x) VALUES (${call})`);
        assertEquals(await valueOf("SELECT lastval()::text"), "1");
      }),
  );

  postgresTest(
    `a temporary table of \`onConnect\` keeps its rows after \`${call}\``,
    () =>
      onPool(onConnecting("CREATE TEMP TABLE scratch (n int)"), async (valueOf) => {
        await valueOf("INSERT INTO scratch VALUES (7)");
        await valueOf(`SELECT ${call}`);
        assertEquals(await valueOf("TABLE scratch"), 7);
      }),
  );
}

for (const call of ["cos(1)", "twice(1)", "touch()"]) {
  postgresTest(
    `with a PREPARE in \`onConnect\`, \`${call}\` keeps the connection`,
    () =>
      onPool(onConnecting("PREPARE seven AS SELECT 7"), async (valueOf) => {
        const first = await valueOf("SELECT pg_backend_pid()");
        await valueOf(`SELECT ${call}`);
        assertEquals(await valueOf("SELECT pg_backend_pid()"), first);
        assertEquals(await valueOf("EXECUTE seven"), 7);
      }),
  );
}

async function matchLoosely(valueOf) {
  await valueOf("SELECT set_limit(0.1)");
  return await valueOf("SELECT 'word' % 'wxyz'");
}

postgresTest("the next caller does not get a volatile function's setting", async () => {
  assertEquals(await onPool({}, matchLoosely), false);
});

postgresTest('with `reset: "never"`, the next caller gets a function\'s setting', async () => {
  assertEquals(await onPool({ reset: "never" }, matchLoosely), true);
});
