// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import * as orm from "../mod.ts";
import { DatabaseError, eq, integer, sql, table, text, timestamp } from "../mod.ts";
import { cluster, postgresTest } from "../postgres/_test_cluster.ts";
import { databaseTest } from "../testdata/databases.ts";

const notes = table(
  "notes",
  { id: integer().primaryKey(), body: text(), v: integer().default(1), deletedAt: timestamp() },
  (t) => ({ softDelete: t.deletedAt, version: t.v }),
);
const archive = table("archive", { id: integer().primaryKey(), body: text() });
const fields = { id: notes.id, body: notes.body };
const isFirst = eq(notes.id, 1);

async function fill(db) {
  await db.createTables(notes, archive);
  await db.insert(notes).values([{ body: "one" }, { body: "two" }]).run();
  return db;
}

const openNotes = async () => await fill(orm.open(await cluster.createDatabase()));
const edit = (db) => db.update(notes).set({ body: "new" }).where(isFirst).returning(fields);

databaseTest("an insert, an update and a delete can follow `with()`", async (db) => {
  await fill(db);
  const last = db.select({ id: orm.max(notes.id) }).from(notes).as("latest");
  const id = sql`(SELECT id FROM latest)`;

  assertEquals(await db.with(last).insert(archive).values({ id }).run(), 1);
  const update = db.with(last).update(archive).set({ body: "x" }).where(eq(archive.id, id));
  assertEquals(await update.run(), 1);
  const remove = db.with(last).delete(archive).where(eq(archive.id, id));
  assertEquals(await remove.returning().find(), [{ id: 2, body: "x" }]);
});

postgresTest("`with()` runs writes, and keeps soft deletion", async () => {
  await using db = await openNotes();
  const added = db.insert(notes).values({ body: "three" }).returning(fields).as("added");
  assertEquals(await db.with(added).select().from(added).find(), [{ id: 3, body: "three" }]);
  const edited = edit(db).as("edited");
  assertEquals(await db.with(edited).select().from(edited).first(), { id: 1, body: "new" });

  const gone = db.delete(notes).where(isFirst).returning(fields).as("gone");
  assertEquals(await db.with(gone).insert(archive).select(db.select().from(gone)).run(), 1);
  assertEquals(await db.select().from(archive).find(), [{ id: 1, body: "new" }]);
  assertEquals(await db.select().from(notes).count(), 2);
  assertEquals(await db.select().from(notes).withDeleted().count(), 3);
});

postgresTest("`with()` refuses a write that would escape a check", async () => {
  await using db = await openNotes();
  const edited = edit(db).as("edited");
  assertThrows(() => edit(db).ifVersion(1).as("x"), DatabaseError, "version");
  assertThrows(() => db.delete(notes).returning().as("x"), DatabaseError, "every row");
  assertThrows(() => db.delete(notes).all().as("x"), DatabaseError, "returning()");
  const none = () => db.with(edited).insert(archive).values([]).run();
  await assertRejects(none, DatabaseError, "one statement");

  await db.transaction(async (tx) => {
    const query = tx.with(edited).select().from(edited);
    await tx.select().from(notes).find();
    await assertRejects(() => query.find(), DatabaseError, "lost update");
  });

  const prepared = db.with(edited).select().from(edited).prepare();
  db.hook("after", "update", notes, () => {});
  await assertRejects(() => prepared.find(), DatabaseError, "hook");
  assertEquals((await db.select().from(notes).where(isFirst).first()).body, "one");
});

Deno.test("SQLite refuses a write inside `with()`", async () => {
  await using db = orm.memory();
  assertThrows(() => edit(db).as("edited"), DatabaseError, "SQLite");
});
