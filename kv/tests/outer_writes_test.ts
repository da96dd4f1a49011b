import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { collectWarnings } from "../../_internal/testing/warnings.ts";
import {
  Database,
  type DatabaseOptions,
  DatabaseOptionsError,
  MemoryFileSystem,
  TransactionConflictError,
} from "../mod.ts";

async function openShop(options: DatabaseOptions = {}) {
  const db = await Database.open("shop", { ...options, fileSystem: new MemoryFileSystem() });
  const goods = db.namespace("goods", { keyEncoding: "utf8", valueEncoding: "json" });
  await goods.put("stock", 5);
  return { db, goods, [Symbol.asyncDispose]: () => db.close() };
}

Deno.test("a transaction that conflicts with its own write through the database writes once", async () => {
  using warnings = collectWarnings();
  await using shop = await openShop();
  const { db, goods } = shop;

  const sale = db.transaction(async (tx) => {
    const left = await tx.namespace(goods).get("stock") as number;
    await goods.put("stock", left - 1);
    await tx.namespace(goods).put("sold", true);
  });

  await assertRejects(() => sale, TransactionConflictError, "through the database");
  assertEquals([await goods.get("stock"), await goods.get("sold")], [4, undefined]);
  assertEquals(warnings.messages.length, 1);
});

Deno.test("a write through the database inside a transaction warns once, and others never", async () => {
  using warnings = collectWarnings();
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
  assertEquals(warnings.messages, []);

  for (const left of [4, 3]) await db.transaction(() => goods.put("stock", left));
  assertEquals(await goods.get("stock"), 3);
  assertEquals(warnings.messages.length, 1);
  assertMatch(warnings.messages[0]!, /strictTransactions/);
});

Deno.test("`strictTransactions` refuses every write through the database inside a transaction", async () => {
  await using shop = await openShop({ strictTransactions: true });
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
    const run = async () => void await write();
    await assertRejects(() => db.transaction(run), DatabaseOptionsError, "inside a transaction");
  }
  assertEquals(db.sequence, before);

  await db.transaction((tx) => tx.namespace(goods).put("stock", 4));
  assertEquals(await goods.get("stock"), 4);
});
