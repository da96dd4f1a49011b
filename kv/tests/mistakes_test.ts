// @ts-nocheck: tests need no type annotations
/** Slips of a program that must not lose, leak or misread data. */
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { surviveRejections } from "../../_internal/testing/rejections.ts";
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

Deno.test("a `prefix` that is undefined selects all keys, except in a deletion", async () => {
  await using db = await open();
  const users = db.namespace("users", JSON_BY_TEXT);
  const range = { prefix: undefined };
  await using changes = users.watch(range);
  await users.put("ada", 1);
  assertEquals((await changes.next()).value.key, "ada");

  for (const source of [db, users]) {
    for (const method of ["keys", "values", "iterator"]) {
      assertEquals([...source[method](range)], [...source[method]()], method);
    }
  }
  assertEquals(await db.transaction((tx) => [...tx.namespace(users).keys(range)]), ["ada"]);
  await db.compactRange(range);
  assertEquals(db.approximateSize(range), db.approximateSize());

  const bounded = { ...range, gte: new Uint8Array() };
  const deletions = [
    () => users.deleteRange({ ...range, gt: "a" }),
    () => db.deleteRange(bounded),
    async () => await db.batch().deleteRange(bounded).write(),
    () => db.transaction((tx) => tx.deleteRange(bounded)),
  ];
  for (const deletion of deletions) {
    await assertRejects(deletion, DatabaseOptionsError, '"prefix" is undefined');
  }
  assertEquals([...users.keys()], ["ada"]);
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

Deno.test("a transaction fails with a write through the database that nobody awaited", async () => {
  using _listener = surviveRejections();
  await using db = await open();
  const counts = db.namespace("counts", NUMBER_BY_TEXT);
  const slips = [
    () => counts.put("b", 1),
    () => counts.put("b", "x"),
    () => counts.delete("b"),
    () => counts.sum("b", 1),
    () => counts.clear(),
    () => db.write([counts.putOperation("b", 1)]),
    () => db.batch().add(counts.putOperation("b", 1)).write(),
    () => db.ingest([[Uint8Array.of(1), Uint8Array.of(1)]]),
    () => db.transaction((tx) => tx.namespace(counts).put("b", 1)),
    async () => void await counts.put("b", 1),
  ];
  for (const slip of slips) {
    const run = async (tx) => {
      await tx.namespace(counts).put("a", 1);
      slip();
    };
    await assertRejects(() => db.transaction(run), Error, "", String(slip));
    assertEquals([...counts.keys()], [], String(slip));
  }
});

Deno.test("a transaction fails with a write whose error ended in an unhandled rejection", async () => {
  using _listener = surviveRejections();
  await using db = await open();
  const counts = db.namespace("counts", NUMBER_BY_TEXT);
  const slips = [
    async (tx) => void await tx.namespace(counts).put("b", "x"),
    async (tx) => void await tx.namespace(counts).sum("a", 1n),
    (tx) => tx.namespace(counts).put("b", "x").finally(() => {}),
    (tx) => Promise.resolve().then(() => tx.put("b", "x")),
    (tx) =>
      tx.namespace(counts).put("b", "x").catch((cause) => Promise.reject(Error("", { cause }))),
  ];
  const endings = [
    () => {},
    () => Promise.resolve(),
    () => new Promise((end) => setTimeout(end, 2)),
  ];
  for (const slip of slips) {
    for (const ending of endings) {
      const run = async (tx) => {
        await tx.namespace(counts).put("a", 1);
        [tx, tx].forEach(slip);
        await ending();
      };
      await assertRejects(() => db.transaction(run), Error, "", `${slip} ${ending}`);
      assertEquals([...counts.keys()], []);
    }
  }

  await db.transaction((tx) => {
    [1, "x"].forEach(async (value) => {
      try {
        await tx.namespace(counts).put(`${value}`, value);
      } catch { /* The program has chosen to go on. */ }
    });
  });
  assertEquals([...counts.keys()], ["1"]);
});

Deno.test("an older handle of a namespace is refused after a change of encodings", async () => {
  await using db = await open();
  const json = db.namespace("a", JSON_BY_TEXT);
  await json.put("k", 12345678);
  const prepared = json.putOperation("p", 1);
  const batch = db.batch().add(prepared);
  await json.clear();
  const numbers = db.namespace("a", NUMBER_BY_TEXT);
  await numbers.put("k", 1);

  const uses = [
    () => json.put("n", 2),
    () => json.get("k"),
    () => json.delete("k"),
    () => json.values(),
    () => db.write([prepared]),
    () => batch.write(),
    () => db.transaction((tx) => tx.write([prepared])),
    () => db.transaction((tx) => tx.namespace(json).get("k")),
  ];
  for (const use of uses) {
    await assertRejects(async () => await use(), DatabaseOptionsError, "number", String(use));
  }
  assertEquals([...numbers.iterator()], [["k", 1]]);

  await numbers.clear();
  await db.write([prepared]);
  assertThrows(() => numbers.getSync("p"), DatabaseOptionsError, "json");
});

Deno.test("writes that are not yet committed cannot mix encodings in an empty namespace", async () => {
  await using db = await open();
  const [json, numbers] = [db.namespace("a", JSON_BY_TEXT), db.namespace("a", NUMBER_BY_TEXT)];
  const both = () => [json.putOperation("j", 1), numbers.putOperation("n", 1)];
  await assertRejects(() => db.write(both()), DatabaseOptionsError);
  await assertRejects(() => db.transaction((tx) => tx.write(both())), DatabaseOptionsError);

  const written = Promise.withResolvers();
  const slow = db.transaction(async (tx) => {
    await tx.namespace(json).put("j", 1);
    await written.promise;
  });
  await numbers.put("n", 1);
  written.resolve();
  await assertRejects(() => slow, DatabaseOptionsError, "number");
  assertEquals([...numbers.iterator()], [["n", 1]]);
});
