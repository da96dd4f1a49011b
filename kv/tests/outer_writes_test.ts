import { assertEquals, assertRejects } from "@std/assert";
import { Database, DatabaseOptionsError, MemoryFileSystem } from "../mod.ts";

async function openShop() {
  const db = await Database.open("shop", { fileSystem: new MemoryFileSystem() });
  const goods = db.namespace("goods", { keyEncoding: "utf8", valueEncoding: "json" });
  await goods.put("stock", 5);
  return { db, goods, [Symbol.asyncDispose]: () => db.close() };
}

Deno.test("a write beside a transaction, or after it, is not refused", async () => {
  await using shop = await openShop();
  const { db, goods } = shop;

  const mayEnd = Promise.withResolvers<void>();
  const mayWrite = Promise.withResolvers<void>();
  let late: Promise<void> | undefined;
  const proper = db.transaction(async (tx) => {
    late = mayWrite.promise.then(() => goods.put("late", 1));
    await tx.namespace(goods).put("sold", true);
    await mayEnd.promise;
  });
  await goods.put("beside", 1);
  mayEnd.resolve();
  await proper;
  await db.transaction(async () => {
    mayWrite.resolve();
    await late;
  });
  assertEquals(await goods.getMany(["beside", "late"]), [1, 1]);
});

Deno.test("every write through the database inside a transaction is refused", async () => {
  await using shop = await openShop();
  const { db, goods } = shop;
  const key = Uint8Array.of(1);
  const before = db.sequence;

  const writes = [
    () => goods.put("stock", 0),
    () => db.put(key, key),
    () => db.delete(key),
    () => db.deleteRange(key, Uint8Array.of(255)),
    () => db.batch().put(key, key).write(),
    () => db.write([{ type: "put", key, value: key }]),
    () => db.ingest([[key, key]]),
    () => db.transaction((inner) => inner.put(key, key)),
  ];
  for (const write of writes) {
    for (const run of [async () => void await write(), () => void write()]) {
      await assertRejects(() => db.transaction(run), DatabaseOptionsError, "inside a transaction");
    }
  }
  assertEquals(db.sequence, before);

  await db.transaction((tx) => tx.namespace(goods).put("stock", 4));
  assertEquals(await goods.get("stock"), 4);
});
