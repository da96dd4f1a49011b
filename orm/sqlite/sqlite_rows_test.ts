import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import {
  DatabaseError,
  desc,
  integer,
  memory,
  raw,
  runInProcess,
  sql,
  sqlite,
  table,
  text,
} from "../mod.ts";

const notes = table("notes", { id: integer().primaryKey(), body: text() });

ifAllowed.test("A stream of SQLite's keeps its order, and does not end at an error as if complete", async () => {
  for (const workers of [0, 1]) {
    await using db = memory({ workers });
    await db.createTables(notes);
    await db.insert(notes).values([{ body: "1" }, { body: "{" }, { body: null }, { body: "3" }]);
    const sorted = db.select({ body: notes.body }).from(notes).orderBy(desc(notes.body));
    for (const query of [sorted, sorted.distinct(), sorted.groupBy(notes.body), sorted.offset(1)]) {
      assertEquals(await Array.fromAsync(query.stream({ batchRows: 2 })), await query.find());
    }
    const failing = db.select({ json: sql`json(${notes.body})` }).from(notes);
    await assertRejects(() => Array.fromAsync(failing.stream()), DatabaseError, "malformed JSON");
    await db.script("INSERT INTO notes (id) VALUES (9007199254740993)");
    await assertRejects(() => Array.fromAsync(db.select().from(notes).stream()), DatabaseError);
  }
});

ifAllowed.test("A change that returns rows is stored in full, or reports its failed commit (e2e)", async () => {
  const folder = await Deno.makeTempDir();
  const path = `${folder}/a.db`;
  {
    await using db = sqlite(path);
    await db.script(
      "CREATE TABLE t (id PRIMARY KEY, parent REFERENCES t DEFERRABLE INITIALLY DEFERRED)",
    );
    const orphans = sql`INSERT INTO t VALUES (1, 9), (2, 9) RETURNING id`;
    const run = (text: string) => runInProcess(path, text, { maxRows: 1, timeoutMs: 60_000 });
    await assertRejects(() => db.run(orphans), DatabaseError, "FOREIGN KEY");
    await assertRejects(() => run(orphans.compile(db.dialect).text), DatabaseError, "FOREIGN KEY");
    await assertRejects(
      () => run("SELECT json(column1) FROM (VALUES (1), ('{')); -- two"),
      DatabaseError,
      "JSON",
    );
    assertEquals((await run("INSERT INTO t (id) VALUES (1), (2), (3) RETURNING id")).isCut, true);
    assertEquals(await db.query(sql`SELECT count(*) AS n FROM t`), [{ n: 3 }]);
  }
  await Deno.remove(folder, { recursive: true });
});

ifAllowed.test("Writes succeed after the insert of a key past 2^53", async () => {
  for (const workers of [0, 1]) {
    await using db = memory({ workers });
    await db.createTables(notes);

    await db.run(sql`INSERT INTO notes (id) VALUES (9007199254740993)`);
    await db.update(notes).set({ body: "a" }).where(sql`body IS NULL`);
    assertEquals(await db.query(sql`SELECT body FROM notes`), [{ body: "a" }]);
  }
});

Deno.test("SQLite refuses a query without a statement", async () => {
  await using db = memory();
  for (const text of ["", " ;", "-- a note", "/* a note */ ;\n", "/* unclosed", "\uFEFF"]) {
    await assertRejects(() => db.run(raw(text)), DatabaseError, "no statement");
    await assertRejects(() => db.query(raw(text)), DatabaseError, "no statement");
  }
  assertEquals(await db.query(raw("; /* a */ -- b\n SELECT 1 AS n")), [{ n: 1 }]);
});
