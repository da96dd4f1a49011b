// @ts-nocheck: tests need no type annotations
/** A prepared change, an upsert and the insert of a query agree with a plain change, or refuse. */
import { assertEquals, assertRejects } from "@std/assert";
import {
  blob,
  DatabaseError,
  eq,
  excluded,
  integer,
  isNull,
  json,
  memory,
  placeholder,
  table,
  text,
  timestamp,
  value,
} from "../mod.ts";
import { databaseTest } from "../testdata/databases.ts";

const users = table("users", { id: integer().primaryKey(), pw: text() });
const goods = table("goods", {
  sku: text().primaryKey(),
  stock: integer(),
  deletedAt: timestamp(),
}, (t) => ({ softDelete: t.deletedAt }));

const restock = (db, rows, options) =>
  db.insert(goods).values(rows)
    .onConflict({ columns: [goods.sku], set: { stock: excluded(goods.stock) }, ...options });
const stocksIn = async (db) =>
  (await db.select().from(goods).orderBy(goods.sku).find()).map((row) => row.sku + row.stock);

databaseTest("a prepared change runs the hooks that its table has when it runs", async (db) => {
  await db.createTables(users);
  const [id, pw] = [placeholder("id"), placeholder("pw")];
  const insert = db.insert(users).values({ id, pw });
  const changes = [
    insert.returning().prepare(),
    db.update(users).set({ pw }).where(eq(users.id, id)).returning().prepare(),
    insert.onConflict({ columns: [users.id], set: { pw } }).returning().prepare(),
  ];
  const remove = db.delete(users).where(eq(users.id, id)).prepare();

  const hash = ({ values }) => values.forEach((row) => row.pw = `hash(${row.pw})`);
  const removers = ["insert", "update"].map((name) => db.hook("before", name, users, hash));
  for (const [at, change] of changes.entries()) {
    assertEquals(await change.find({ id: 1, pw: `${at}` }), [{ id: 1, pw: `hash(${at})` }]);
    await assertRejects(() => change.run({ id: 1 }), DatabaseError, "No value for the placeholder");
    await assertRejects(() => change.run({ id: 1, pw: undefined }), DatabaseError, "undefined");
  }
  db.hook("before", "delete", users, () => Promise.reject(new Error("frozen")));
  await assertRejects(() => remove.run({ id: 1 }), Error, "frozen");

  for (const removeHook of removers) removeHook();
  assertEquals(await changes[1].find({ id: 1, pw: "clear" }), [{ id: 1, pw: "clear" }]);
});

databaseTest("an upsert restores a soft-deleted row", async (db) => {
  await db.createTables(goods);
  await db.insert(goods).values({ sku: "a", stock: 1 });
  await db.delete(goods).all();

  assertEquals(await restock(db, { sku: "a", stock: 2 }, { where: isNull(goods.deletedAt) }), 0);
  assertEquals(await restock(db, { sku: "a", stock: 3, deletedAt: new Date() }), 1);
  assertEquals(await stocksIn(db), []);

  assertEquals(await restock(db, [{ sku: "a", stock: 9 }, { sku: "b", stock: 9 }]), 2);
  assertEquals(await stocksIn(db), ["a9", "b9"]);
});

databaseTest("an upsert applies the rows of one key in their order", async (db) => {
  await db.createTables(goods);
  const rows = ["a", "b", "a", "c", "a", "b"].map((sku, stock) => ({ sku, stock }));
  assertEquals(await restock(db, rows), 6);
  assertEquals(await stocksIn(db), ["a4", "b5", "c3"]);

  const pair = [1, 2].map((stock) => ({ sku: placeholder(`sku${stock}`), stock }));
  assertEquals(await restock(db, pair).prepare().run({ sku1: "c", sku2: "c" }), 2);
  assertEquals(await stocksIn(db), ["a4", "b5", "c2"]);
});

databaseTest("the insert of a query refuses a column that the program would fill", async (db) => {
  const copies = table("copies", {
    pw: text(),
    key: text().defaultWith(() => crypto.randomUUID()),
    edit: integer().onUpdateWith(() => 1),
  });
  await db.createTables(users, copies);
  await db.insert(users).values({ pw: "x" });
  const copy = (more) => db.insert(copies).select(db.select({ pw: users.pw, ...more }).from(users));

  for (const [more, column] of [[{}, "key"], [{ key: users.pw }, "edit"]]) {
    const error = await assertRejects(() => copy(more).run(), DatabaseError, `computes ${column}`);
    assertEquals([error.code, error.column], ["bad_query", column]);
  }
  const complete = copy({ key: users.pw, edit: value(7) });
  await assertRejects(() => complete.values({ pw: "y" }).run(), DatabaseError, "not both");
  assertEquals(await complete.returning().find(), [{ pw: "x", key: "x", edit: 7 }]);
});

Deno.test("an insert refuses a select of another database", async () => {
  await using first = memory();
  await using second = memory();
  const copy = second.insert(users).select(first.select().from(users));
  await assertRejects(() => copy.run(), DatabaseError, "another database");
});

databaseTest("a statement keeps what its arguments held when it was run", async (db) => {
  const files = table("files", { id: integer(), bytes: blob(), tags: json(), at: timestamp() });
  await db.createTables(files);
  const row = { id: 0, bytes: new Uint8Array(1), tags: { list: [0] }, at: new Date(0) };
  const rowOf = (n) => ({ id: n, bytes: Uint8Array.of(n), tags: { list: [n] }, at: new Date(n) });
  const runTwice = (run) =>
    Promise.all([1, 2].map((n) => {
      row.id = row.bytes[0] = row.tags.list[0] = n;
      row.at.setTime(n);
      return run();
    }));

  const open = Object.fromEntries(Object.keys(row).map((key) => [key, placeholder(key)]));
  const prepared = db.insert(files).values(open).prepare();
  const inserts = [() => db.insert(files).values(row).run(), () => prepared.run(row)];
  const [byBytes, byTime] = [() => eq(files.bytes, row.bytes), () => eq(files.at, row.at)];

  for (const hasHooks of [false, true]) {
    for (const operation of hasHooks ? ["select", "insert", "update", "delete"] : []) {
      db.hook("before", operation, files, () => Promise.resolve());
    }
    for (const insert of inserts) {
      await runTwice(insert);
      const found = await runTwice(() => db.select().from(files).where(byTime()).find());
      assertEquals(found, [[rowOf(1)], [rowOf(2)]]);

      await runTwice(() => db.update(files).set(row).where(byTime()).run());
      const removed = await runTwice(() => db.delete(files).where(byBytes()).returning().find());
      assertEquals(removed, found);
    }
  }
});
