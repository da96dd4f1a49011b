// @ts-nocheck: tests need no type annotations
/** Slips of a program that must not lose, leak or misread data. */
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { codecs, Database, DatabaseOptionsError, EncodingError, MemoryFileSystem } from "../mod.ts";

const JSON_BY_TEXT = { keyEncoding: "utf8", valueEncoding: "json" };
const NUMBER_BY_TEXT = { keyEncoding: "utf8", valueEncoding: "number" };
const open = (fileSystem = new MemoryFileSystem(), path = "/db") =>
  Database.open(path, { fileSystem, ttl: true });

Deno.test("a transaction fails with a write that failed and that nobody awaited", async () => {
  await using db = await open();
  const accounts = db.namespace("accounts", JSON_BY_TEXT);
  const slips = [
    (inside) => inside.put("credit", NaN),
    (inside) => inside.put("credit", NaN).then(() => {}),
    (inside) => inside.delete(1),
    (inside) => inside.deleteRange({ gt: 1 }),
    (inside) => inside.sum("debit", 1n),
    (_, tx) => tx.write([{ type: "put" }]),
  ];
  for (const slip of slips) {
    const run = (tx) => {
      tx.namespace(accounts).put("debit", 1);
      slip(tx.namespace(accounts), tx);
    };
    await assertRejects(() => db.transaction(run), Error, "", String(slip));
    assertThrows(() => db.transactionSync(run));
    assertEquals([...accounts.keys()], []);
  }
});

Deno.test("a transaction goes on after a failed write that it has caught", async () => {
  await using db = await open();
  const accounts = db.namespace("accounts", JSON_BY_TEXT);
  await db.transaction(async (tx) => {
    const inside = tx.namespace(accounts);
    await assertRejects(() => inside.put("a", NaN), EncodingError);
    inside.put("b", NaN).catch(() => {});
    await inside.put("c", 1);
  });
  assertEquals([...accounts.keys()], ["c"]);
});

Deno.test("a `prefix` that is undefined is refused", async () => {
  await using db = await open();
  const users = db.namespace("users", JSON_BY_TEXT);
  const range = { prefix: undefined };
  for (const source of [db, users]) {
    for (const method of ["keys", "values", "iterator", "watch"]) {
      assertThrows(() => source[method](range), DatabaseOptionsError, '"prefix" is undefined');
    }
  }
  await assertRejects(() => users.deleteRange({ ...range, gt: "a" }), DatabaseOptionsError);
  await assertRejects(() => db.transaction((tx) => tx.keys(range)), DatabaseOptionsError);
  assertEquals([...users.keys({ gt: undefined })], []);
});

Deno.test("a namespace refuses other encodings than those of its entries", async () => {
  const fileSystem = new MemoryFileSystem();
  {
    await using db = await open(fileSystem);
    const [json, numbers] = [db.namespace("a", JSON_BY_TEXT), db.namespace("a", NUMBER_BY_TEXT)];
    await db.transaction((tx) => tx.namespace(json).put("k", 12345678));
    await assertRejects(() => numbers.put("n", 1), DatabaseOptionsError, "json");
    await db.checkpoint("/copy");
  }

  for (const path of ["/db", "/copy"]) {
    await using db = await open(fileSystem, path);
    assertThrows(() => db.namespace("a", NUMBER_BY_TEXT), DatabaseOptionsError, "json");
    assertThrows(() => db.namespace("a", { keyEncoding: "tuple" }), DatabaseOptionsError, "utf8");
    assertEquals([...db.namespace("a").values()].length, 1);

    await db.namespace("a").clear();
    await db.namespace("a", NUMBER_BY_TEXT).put("k", 1);
    assertThrows(() => db.namespace("a", JSON_BY_TEXT), DatabaseOptionsError, "number");
  }

  await Database.destroy("/db", { fileSystem });
  assertEquals(fileSystem.list("/db"), []);
});

Deno.test("a namespace without a record of its encodings opens", async () => {
  await using db = await open();
  await db.put(new TextEncoder().encode("!a!=k"), new TextEncoder().encode("[1]"));
  db.namespace("a", NUMBER_BY_TEXT);
  assertEquals(await db.namespace("a", JSON_BY_TEXT).get("k"), [1]);
});

Deno.test("`expires` in seconds is refused, and a past time in milliseconds is not", async () => {
  await using db = await open();
  const users = db.namespace("users", JSON_BY_TEXT);
  const expires = Math.floor(Date.now() / 1000) + 3600;
  await assertRejects(() => users.put("a", 1, { expires }), DatabaseOptionsError, "seconds");
  for (const expires of [0, Date.now() - 1000]) await users.put("a", 1, { expires });
  assertEquals([...users.keys()], []);
});

Deno.test("-0 and 0 are one key, but a stored -0 is still found", async () => {
  for (const [keyEncoding, keyOf] of [["number", (n) => n], ["tuple", (n) => ["a", [n], "b"]]]) {
    await using db = await open();
    const offsets = db.namespace("offsets", { keyEncoding, valueEncoding: "number" });
    await offsets.put(keyOf(0), 1);
    assertEquals(await offsets.get(keyOf(-0)), 1);
    await offsets.put(keyOf(-0), -0);
    assertEquals([...offsets.values()].map((value) => Object.is(value, -0)), [true]);
    assertEquals([...offsets.keys({ gt: keyOf(-0) })], []);

    await db.namespace("offsets", { valueEncoding: "number" }).put(
      codecs[keyEncoding].encode(keyOf(-0)),
      2,
    );
    assertEquals(await offsets.get(keyOf(-0)), 2);
    for (const key of [...offsets.keys()]) await offsets.delete(key);
    assertEquals([...offsets.keys()], []);
  }
});
