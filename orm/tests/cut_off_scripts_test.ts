// @ts-nocheck Tests need no types.
import { assertEquals, assertRejects } from "@std/assert";
import { statementsIn } from "../sql_text/statements.ts";
import { DatabaseError, memory, raw } from "../mod.ts";
import { migrateUp } from "../migrations.ts";

const CUT_OFF = [
  ["CREATE TABLE a (n);\0CREATE TABLE b (n);", "NUL"],
  ["CREATE TABLE a (n); -- \0\nCREATE TABLE b (n);", "NUL"],
  ["-- Two tables\rCREATE TABLE a (n);\rCREATE TABLE b (n);\r", "carriage return"],
];

Deno.test("A migration of which SQLite would skip a part fails, and stays pending", async () => {
  for (const [up, reason] of CUT_OFF) {
    await using db = memory();
    await assertRejects(() => migrateUp(db, [{ name: "0001", up, down: "" }]), Error, reason);
    await assertRejects(() => db.script(up), DatabaseError, reason);

    const mended = up.replaceAll(/[\0\r]/g, "\n");
    await migrateUp(db, [{ name: "0001", up: mended, down: "" }]);
    assertEquals(await db.query(raw("SELECT * FROM b")), []);
  }
});

Deno.test("A statement does not lose its condition to a NUL or a carriage return", async () => {
  await using db = memory();
  await db.script("CREATE TABLE a (n); -- CRLF\r\nINSERT INTO a\rVALUES ('--\rx'); -- end\r-- .\r");

  for (const gap of ["\0", "-- old rows\r"]) {
    await assertRejects(() => db.run(raw(`DELETE FROM a ${gap}WHERE n = 1`)), DatabaseError);
  }
  assertEquals(await db.query(raw("SELECT n FROM a")), [{ n: "--\rx" }]);
});

Deno.test("A script with CR line ends is split into all of its statements", () => {
  for (const dialect of ["sqlite", "postgres"]) {
    const statements = statementsIn("-- one\rSELECT 1;\r-- two\rSELECT 2;\r", dialect);
    assertEquals(statements, [{ text: "SELECT 1;" }, { text: "SELECT 2;" }]);
  }
});

Deno.test("SQLite runs a script that has no statement after its NUL", async () => {
  for (const end of [";\0", "\0", ";\0\0\n", ";\0 -- end", "; -- \0 end", "\0;"]) {
    await using db = memory();
    await db.script(`CREATE TABLE t (a); INSERT INTO t VALUES (1)${end}`);
    assertEquals(await db.query(raw("SELECT a FROM t")), [{ a: 1 }], JSON.stringify(end));
  }
});

Deno.test("SQLite refuses a statement that is only a NUL", async () => {
  await using db = memory();
  await assertRejects(() => db.query(raw("\0")), DatabaseError, "contains no statements");
});
