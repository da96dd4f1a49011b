// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { DatabaseError, sql } from "../mod.ts";
import { introspect, migrateUp } from "../migrations.ts";
import { cluster, postgresTest, serverTest } from "./_test_cluster.ts";
import { postgres } from "./database.ts";

serverTest("`postgres()` runs migrations, with the data of a COPY", async () => {
  await using db = postgres(await cluster.createDatabase());
  const up = "CREATE TABLE t (n int);\nCOPY t FROM stdin;\n7\n\\.\n";
  await migrateUp(db, [{ name: "0001_first", up, down: "" }]);
  assertEquals(await db.query(sql`SELECT n FROM t`), [{ n: 7 }]);
  assertEquals([...(await introspect(db)).tables.keys()], ["t"]);
});

serverTest("`postgres()` passes its options on to the pool", async () => {
  const onConnect = (connection) => connection.script("SET application_name = 'light'");
  await using db = postgres(await cluster.createDatabase(), {
    readOnly: true,
    postgres: { onConnect },
  });
  assertEquals(await db.query(sql`SHOW application_name`), [{ application_name: "light" }]);
  await assertRejects(() => db.script("CREATE TABLE t ()"), DatabaseError, "read-only");

  assertThrows(() => postgres("sqlite::memory:"), DatabaseError, "postgres://");
  assertThrows(() => postgres(cluster.url, { workers: 1 }), DatabaseError, "unknown option");
});

postgresTest("`postgres()` connects with TLS and over a Unix socket", async () => {
  const { port, caFile, socketDirectory } = cluster;
  const ways = [[`sslmode=verify-ca&sslrootcert=${caFile}`, true], [
    `host=${socketDirectory}`,
    false,
  ]];
  for (const [parameters, ssl] of ways) {
    await using db = postgres(`postgres://postgres:postgres@127.0.0.1:${port}?${parameters}`);
    assertEquals(await db.query(sql`SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()`), [{
      ssl,
    }]);
  }
}, { needsPrivate: true });
