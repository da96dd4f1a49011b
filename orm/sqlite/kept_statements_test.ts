// @ts-nocheck: tests need no type annotations
/** The statements that SQLite keeps through transactions, and the changes that they must notice. */
import { assertEquals, assertRejects } from "@std/assert";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { eq, integer, memory, raw, sql, sqlite, table } from "../mod.ts";

const items = table("items", { id: integer().primaryKey(), price: integer() });
const read = (db) => db.select().from(items).where(eq(items.id, 1)).first();
const write = (db) => db.update(items).set({ price: 2 }).where(eq(items.id, 1)).run();
const columnsOf = async (db, from) =>
  Object.keys((await db.query(raw(`SELECT * FROM ${from}`)))[0]);

function undone(db, run) {
  const undo = async (tx) => {
    await run(tx);
    throw new Error("Undo");
  };
  return assertRejects(() => db.transaction(undo), Error, "Undo");
}

async function withItems(db) {
  await db.createTables(items);
  await db.insert(items).values({ id: 1, price: 1 }).run();
  return db;
}

/** Returns the texts that are compiled during a call. */
async function compiledDuring(run) {
  const { prototype } = DatabaseSync;
  const originals = { prepare: prototype.prepare, exec: prototype.exec };
  const texts = [];
  for (const [name, original] of Object.entries(originals)) {
    prototype[name] = function (text) {
      texts.push(text);
      return original.call(this, text);
    };
  }
  try {
    await run();
    return texts;
  } finally {
    Object.assign(prototype, originals);
  }
}

Deno.test("transactions and savepoints compile nothing again", async () => {
  await using db = await withItems(memory());
  const work = async () => {
    await db.transaction((tx) => write(tx).then(() => columnsOf(tx, "items")));
    await db.transaction(read, { readOnly: true });
    await db.transaction((tx) => tx.transaction(write).then(() => undone(tx, write)));
    await undone(db, write);
    await read(db);
  };
  assertEquals((await compiledDuring(work)).includes("BEGIN"), true);
  // Whether another program has written is asked after some time, so it may be new.
  const again = await compiledDuring(work);
  assertEquals(again.filter((text) => text !== "PRAGMA data_version"), []);
});

Deno.test("a limit is in the text, or hidden from SQLite's planner", async () => {
  await using db = await withItems(memory());
  const limited = (rows) => db.select({ id: items.id }).from(items).limit(rows);
  const endOf = (rows) => limited(rows).compile().text.split(" LIMIT ")[1];
  assertEquals([0, 101, 102].map(endOf), ["0", "101", "+?"]);
  assertEquals([await limited(0).find(), await limited(102).find()], [[], [{ id: 1 }]]);
});

ifAllowed.test("a read-only transaction refuses each way to write, after its reads", async () => {
  const writes = [
    write,
    (tx) => tx.transaction(write),
    (tx) => tx.run(sql`/* A comment */ DELETE FROM items`),
    (tx) => tx.run(sql`WITH a AS (SELECT 1) INSERT INTO items VALUES (2, 2)`),
    (tx) => Array.fromAsync(tx.queryStream(sql`DELETE FROM items RETURNING id`)),
    (tx) => tx.run(sql`CREATE TABLE other (n)`),
    (tx) => tx.run(sql`PRAGMA user_version = 3`),
  ];
  for (const options of [{}, { workers: 1 }]) {
    await using db = await withItems(sqlite(":memory:", options));
    for (const attempt of writes) {
      await db.update(items).set({ price: 1 }).where(eq(items.id, 1)).run();
      const run = (tx) => read(tx).then(() => attempt(tx));
      await assertRejects(() => db.transaction(run, { readOnly: true }), Error, "readonly");
      assertEquals(await db.transaction(read, { readOnly: true }), { id: 1, price: 1 });
    }
  }
});

Deno.test("a commit that fails is reported each time", async () => {
  await using db = await withItems(memory());
  await db.script("CREATE TABLE parts (item REFERENCES items DEFERRABLE INITIALLY DEFERRED)");
  const add = (item) => db.transaction((tx) => tx.run(sql`INSERT INTO parts VALUES (${item})`));
  for (let round = 0; round < 2; round++) {
    assertEquals((await assertRejects(() => add(9))).code, "foreign_key");
    await add(1);
  }
  assertEquals(await db.query(sql`SELECT item FROM parts`), [{ item: 1 }, { item: 1 }]);
});

ifAllowed.test("`SELECT *` follows rollbacks, and the changes of another connection", async () => {
  using folder = temporaryFolder();
  const [path, otherPath] = ["a.db", "b.db"].map((name) => join(folder.path, name));
  await using db = await withItems(sqlite(path));
  await using neighbour = sqlite(path);
  await using attached = await withItems(sqlite(otherPath));
  const inTransaction = (from) => db.transaction((tx) => columnsOf(tx, from));

  assertEquals(await inTransaction("items"), ["id", "price"]);
  await neighbour.script("ALTER TABLE items ADD a");
  assertEquals(await inTransaction("items"), ["id", "price", "a"]);

  // The neighbour's change gives the schema the version that it had in the transaction.
  await undone(db, async (tx) => {
    await tx.run(sql`/* A comment */ ALTER TABLE items ADD lost`);
    assertEquals(await columnsOf(tx, "items"), ["id", "price", "a", "lost"]);
  });
  await neighbour.script("ALTER TABLE items ADD b");
  assertEquals(await inTransaction("items"), ["id", "price", "a", "b"]);

  await neighbour.script("ALTER TABLE items DROP a");
  const stream = (tx) => Array.fromAsync(tx.queryStream(sql`SELECT * FROM items`));
  assertEquals(await db.transaction(stream), [{ id: 1, price: 1, b: null }]);

  await db.run(sql`ATTACH ${otherPath} AS other`);
  assertEquals(await inTransaction("other.items"), ["id", "price"]);
  await attached.script("ALTER TABLE items ADD c");
  await inTransaction("other.items");
  assertEquals(await inTransaction("other.items"), ["id", "price", "c"]);
});
