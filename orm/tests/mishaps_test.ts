// @ts-nocheck: tests need no type annotations
/** Ordinary slips and accidents must not lose, leak or change data. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { exposedPaths, temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import {
  DatabaseError,
  eq,
  excluded,
  insertSchema,
  integer,
  isNull,
  json,
  placeholder,
  raw,
  sql,
  sqlite,
  table,
  text,
  timestamp,
} from "../mod.ts";
import { databaseTest } from "../testdata/databases.ts";

const names = table("names", { name: text().unique() });
const codeOf = (work) => work.then(() => "done", (error) => error.code);

ifAllowed.test("SQLite's new files are private, and a backup replaces only if asked", async () => {
  using folder = temporaryFolder();
  await using db = sqlite(`${folder.path}/app.db`);
  await db.createTables(names);
  const copy = `${folder.path}/copy.db`;
  await db.backup(copy);
  assertEquals(exposedPaths(folder.path), []);

  await db.insert(names).values({ name: "Ada" });
  await assertRejects(() => db.backup(copy), DatabaseError, "replace: true");
  await db.backup(copy, { replace: true });
  await using saved = sqlite(copy);
  assertEquals(await saved.select().from(names).count(), 1);
});

ifAllowed.test("SQLite refuses writes once its file is deleted", async () => {
  if (Deno.build.os === "windows") return;
  using folder = temporaryFolder();
  Deno.mkdirSync(`${folder.path}/data`);
  await using db = sqlite(`${folder.path}/data/app.db`);
  await db.createTables(names);
  await db.insert(names).values({ name: "Ada" });
  Deno.removeSync(`${folder.path}/data`, { recursive: true });

  const write = (session) => session.update(names).set({ name: "Ada" }).all().run();
  await until(async () => await codeOf(write(db)) === "other");
  await assertRejects(() => db.transaction(write), DatabaseError, "was deleted");
  await db.backup(`${folder.path}/saved.db`);
  await using saved = sqlite(`${folder.path}/saved.db`);
  assertEquals(await saved.select().from(names).find(), [{ name: "Ada" }]);
});

databaseTest("a write that is not awaited commits or fails with its transaction", async (db) => {
  await db.createTables(names);
  const add = (tx, name) => tx.insert(names).values({ name });
  await db.transaction(async (tx) => {
    await add(tx, "a");
    await tx.transaction((inner) => add(inner, "a").run()).catch(() => {});
    add(tx, "b").run().then(() => add(tx, "c"));
  });

  const slips = [
    (tx) => add(tx, "a").run(),
    (tx) => add(tx, "a").returning().firstOrThrow(),
    (tx) => add(tx, "a").prepare().run(),
    (tx) => tx.update(names).set({ name: "a" }).all().run(),
    (tx) => tx.run(sql`INSERT INTO names VALUES ('a')`),
    (tx) => tx.transaction((inner) => add(inner, "a").run()),
  ];
  for (const slip of slips) {
    const last = db.transaction(async (tx) => {
      await add(tx, "half");
      slip(tx);
    });
    assertEquals(await codeOf(last), "unique");
    const first = db.transaction(async (tx) => {
      slip(tx);
      for (const name of "vwxyz") await add(tx, name);
    });
    await assertRejects(() => first, DatabaseError);
  }
  assertEquals(await db.select().from(names).count(), 3);
});

databaseTest("the save of a row with an old version is stale", async (db) => {
  const notes = table(
    "notes",
    { text: text(), v: integer().notNull().default(1) },
    (t) => ({ version: t.v }),
  );
  await db.createTables(notes);
  const row = await db.insert(notes).values({}).returning().first();
  const save = (values) => db.update(notes).set(values).all();
  assertEquals(await save({ ...row, text: "first" }), 1);
  assertEquals(await codeOf(save({ ...row, text: "second" })), "stale");

  const prepared = save({ text: "third", v: placeholder("v") }).prepare();
  assertEquals(await codeOf(prepared.run({ v: 1 })), "stale");
  assertEquals(await prepared.run({ v: 2 }), 1);
  assertEquals(await save({ v: 4 }).where(eq(notes.v, 3)), 1);
  assertEquals(await db.select().from(notes).find(), [{ text: "third", v: 4 }]);
});

const visitColumns = () => ({
  id: integer().primaryKey(),
  patient: text(),
  reason: text(),
  goneAt: timestamp(),
});

databaseTest("an upsert does not inherit the values of a soft-deleted row", async (db) => {
  const visits = table(
    "visits",
    { ...visitColumns(), slot: text().unique() },
    (t) => ({ softDelete: t.goneAt }),
  );
  await db.createTables(visits);
  await db.insert(visits).values({ slot: "9", patient: "Ada", reason: "private" });
  const bob = db.insert(visits).values({ slot: "9", patient: "Bob" });
  const reasonAfter = async (more) => {
    const set = { patient: excluded(visits.patient), ...more };
    return (await bob.onConflict({ columns: [visits.slot], set }).returning().first()).reason;
  };
  assertEquals(await reasonAfter({}), "private");
  await db.delete(visits).all();
  assertEquals(await reasonAfter({ goneAt: null }), "private");
  await db.delete(visits).all();
  await assertRejects(() => bob.run(), DatabaseError, "where: isNull(t.goneAt)");
  assertEquals(await reasonAfter({}), null);
});

databaseTest("a partial index frees the values of soft-deleted rows", async (db) => {
  const visits = table("visits", { ...visitColumns(), slot: text() }, (t) => ({
    softDelete: t.goneAt,
    indexes: [{ columns: [t.slot], unique: true, where: isNull(t.goneAt) }],
  }));
  await db.createTables(visits);
  const book = () => db.insert(visits).values({ slot: "9" }).run();
  await book();
  await db.delete(visits).all();
  await book();
  assert(!(await assertRejects(book, DatabaseError)).message.includes("soft-deleted"));
});

databaseTest("a `json()` column keeps the digits of 64-bit integers", async (db) => {
  const cards = table("cards", { data: json(), list: json().array() });
  await db.createTables(cards);
  await db.run(raw(`INSERT INTO cards (data) VALUES ('{"id": -1234567890123456789}')`));
  const numbers = [1e21, 2 ** 60, 1.2345678901234567e30, 0.1 + 0.2, "1234567890123456789"];
  const { data } = await db.select().from(cards).first();
  await db.update(cards).set({ data: { ...data, numbers }, list: [data] }).all();
  const id = -1234567890123456789n;
  assertEquals(await db.select().from(cards).find(), [{ data: { id, numbers }, list: [{ id }] }]);

  const { validate } = insertSchema(cards)["~standard"];
  assertEquals(validate({ data: [{ id: Number(id) }] }).issues?.length, 1);
  assertEquals(validate({ data: [{ id }, 6.02e23] }).issues, undefined);
});
