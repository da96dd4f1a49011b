// psql must get the same bytes from the engine as from PostgreSQL.
import { assertEquals, assertStringIncludes } from "@std/assert";
import { cluster, postgresTest } from "../../../orm/postgres/_test_cluster.ts";
import { run } from "../../../orm/testdata/run.ts";
import { Engine, EngineServer } from "../mod.ts";

const SCRIPT = `q() { psql -XAtq "$0" "$@" 2>&1; }
q -c "create table t as values (1, 'é€', array[1.5], null::date)" -c "copy t to stdout binary" | od -An -tx1
q -c "copy t to stdout binary" | q -c "copy t from stdin (format binary)"
export PGCLIENTENCODING=win1252
printf "insert into t values (2, '\\200'); copy t (column2) from stdin;\\n\\351" | q
q -c "table t" -c "copy t to stdout" | od -An -tx1
q -c "set client_encoding = latin1" -c "table t" -c "set names 'utf-8'" -c "table t"`;

postgresTest("binary COPY and client encodings are as in PostgreSQL", async () => {
  await using engine = await Engine.open();
  await using server = await EngineServer.start({ engine });
  const expected = await run("sh", ["-c", SCRIPT, await cluster.createDatabase()]);
  assertStringIncludes(expected, "1|é€|{1.5}|\n1|é€|{1.5}|\n2|€||\n|é||");
  assertEquals(await run("sh", ["-c", SCRIPT, server.url]), expected);
});
