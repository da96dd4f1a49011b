import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { Database, MemoryFileSystem } from "../../kv/mod.ts";
import { assertFails, valuesOf } from "./_test_helpers.ts";
import { Engine, SqlError, type TableScan } from "./mod.ts";

Deno.test("Engine.attach() infers the columns of an array, and reads it at each scan", async () => {
  await using db = await Engine.open();
  const people: object[] = [{ id: 1, at: new Date(0), extra: "a" }, { id: 2.5, extra: [1] }];
  await db.attach("people", people);
  assertEquals(await valuesOf(db, "table people"), [1, new Date(0), "a", 2.5, null, [1]]);
  people.push({ id: 3 });
  await using fork = db.fork();
  assertEquals(await valuesOf(fork, "select b.id from people a join people b on a.id + 2 = b.id"), [
    3,
  ]);
  people.push({ id: "four" });
  await assertFails(db.query("table people"), "22P02");
  await assertRejects(() => db.attach("empty", []), TypeError, "columns option");
});

Deno.test("an asynchronous source learns the columns and filters, and stops at LIMIT", async () => {
  await using db = await Engine.open();
  const ended = Promise.withResolvers<TableScan>();
  await db.attach("numbers", async function* (scan) {
    try {
      for (let n = 0;; n++) yield { n };
    } finally {
      ended.resolve(scan);
    }
  }, { columns: { n: "int", unused: "text" } });
  assertEquals(await valuesOf(db, "select n from numbers where $1 < n and n % 2 = 0 limit 2", 5), [
    6,
    8,
  ]);
  const { columns, filters, signal } = await ended.promise;
  assertEquals([columns, filters, signal.aborted], [["n"], [{
    column: "n",
    operator: ">",
    value: 5,
  }], true]);
});

Deno.test("a source that fails, stalls or is used up fails only its statement", async () => {
  await using db = await Engine.open();
  const options = { columns: { n: "int" } };
  await db.attach("t", () => Promise.reject(new Error("offline")), options);
  await assertRejects(() => db.query("table t"), SqlError, "offline");
  await db.attach("t", () => new Promise<never>(() => {}), options);
  await assertFails(db.query("set statement_timeout = 5; table t"), "57014");
  await db.attach("t", ReadableStream.from([{ n: 1 }, { n: 2 }]), options);
  assertEquals(
    await valuesOf(db, "select (select sum(n) from t where n <= i) from generate_series(1, 2) i"),
    [1, 3],
  );
  await assertFails(db.query("table t"), "55000");
});

Deno.test("filters on the key of a kv namespace narrow the range that is read", async () => {
  await using db = await Engine.open();
  await using store = await Database.open("/store", { fileSystem: new MemoryFileSystem() });
  const orders = store.namespace("orders", { keyEncoding: "tuple", valueEncoding: "json" });
  for (const id of [1, 2, 3]) await orders.put(["ada", id], { total: id * 10 });
  await db.attach("orders", orders, { key: ["customer", "id"] });
  // A scan that reaches one of these fails.
  for (const key of [["ada", 4], ["bob", 1]]) {
    await store.put(orders.encodeKey(key), Uint8Array.of(0));
  }
  assertEquals(
    await valuesOf(db, "select total from orders where customer = 'ada' and id between 2 and 3"),
    [20, 30],
  );
  await assertFails(db.query("table orders"), "38000");
  for (const keyEncoding of ["number", "json"] as const) {
    const names = store.namespace(keyEncoding, { keyEncoding, valueEncoding: "utf8" });
    for (const key of [1, 9, 10]) await names.put(key, `n${key}`);
    await db.attach("names", names);
    assertEquals(await valuesOf(db, "select value from names where key > 2 order by key"), [
      "n9",
      "n10",
    ]);
  }
});

Deno.test("Engine.createFunction() takes scalar, asynchronous and table functions", async () => {
  await using db = await Engine.open();
  await db.createFunction(
    "total(variadic ns int[]) returns int strict",
    (ns: number[]) => ns.reduce((a, b) => a + b),
  );
  await db.createFunction("later(n int default 4) returns jsonb", (n) => Promise.resolve({ n }));
  await db.createFunction(
    "words(text) returns table (word text, size int)",
    async function* (text) {
      for (const word of text.split(" ")) yield { word, size: word.length };
    },
  );
  await db.createFunction(
    "refuse() returns void",
    () => Promise.reject(new SqlError("23514", "no")),
  );
  assertEquals(await valuesOf(db, "select word, later(total(size, 1)) from words('a bc')"), [
    "a",
    { n: 2 },
    "bc",
    { n: 3 },
  ]);
  await assertFails(db.query("select words(null)"), "38000");
  await assertFails(db.query("select refuse()"), "23514");
  await db.query("do $$ begin perform refuse(); exception when check_violation then null; end $$");
  await db.query("create role app; grant all on schema public to app; set role app");
  await assertFails(
    db.query("create function f() returns void language typescript as 'refuse() returns void'"),
    "42501",
  );
});

ifAllowed.test("views of attached tables and indexes on functions survive reopening", async () => {
  const path = await Deno.makeTempDir();
  const functions = { "twice(int) returns int immutable": (n: number) => n * 2 };
  {
    await using db = await Engine.open(path, { functions });
    await db.attach("a", [{ n: 1 }]);
    await db.query(
      "create view v as table a; create table t as select 1 n; create unique index on t (twice(n))",
    );
  }
  {
    await using db = await Engine.open(path);
    assertEquals(await valuesOf(db, "table t"), [1]);
    await assertRejects(() => db.query("insert into t values (2)"), SqlError, "twice");
  }
  {
    await using db = await Engine.open(path, { functions });
    await assertFails(db.query("insert into t values (1)"), "23505");
    await assertFails(db.query("table v"), "55000");
    await db.attach("a", [{ n: 2 }]);
    assertEquals(await valuesOf(db, "table v"), [2]);
  }
  await Deno.remove(path, { recursive: true });
});

Deno.test("integers in JSON keep their digits in results and through functions", async () => {
  await using db = await Engine.open();
  await db.createFunction("same(jsonb) RETURNS jsonb", (value) => value);
  const text = '[1234567890123456789, -9007199254740993, 1000000000000000000, 1.5, {"a": null}]';
  const value = [1234567890123456789n, -9007199254740993n, 1e18, 1.5, { a: null }];
  assertEquals(
    await valuesOf(
      db,
      "select $1::text::json a, $1::text::jsonb b, same($1::text::jsonb)::text c",
      text,
    ),
    [value, value, text],
  );
});

Deno.test("values from JavaScript are checked, and a row has only its own properties", async () => {
  await using db = await Engine.open();
  for (const source of [1, {}]) {
    await assertRejects(() => db.attach("t", source as never), TypeError, "takes an iterable");
  }
  for (const args of [[1, () => 1], ["f() returns int", 1]]) {
    await assertRejects(() => db.createFunction(...args as [never, never]), TypeError, "takes");
  }
  const read = async (row: unknown, columns: Record<string, string>) => {
    await db.attach("t", [row as object], { columns });
    return await valuesOf(db, "table t").catch((error) => error.code);
  };
  assertEquals(await read({ valueOf: 1 }, { valueOf: "int", toString: "text" as never }), [
    1,
    null,
  ]);
  assertEquals(await read(Object.create({ a: 1 }), { a: "int" }), [1]);
  assertEquals(await read({ a: [[1], [2]] }, { a: "int[]" }), [[[1], [2]]]);
  assertEquals(await read({ a: [[1], [2]] }, { a: "jsonb[]" }), [[[1], [2]]]);
  for (const row of [null, 1, { a: {} }, { a: [] }]) {
    assertEquals(await read(row, { a: "text" }), "22023");
  }
  for (const a of ["\0", "\ud800"]) assertEquals(await read({ a }, { a: "text" }), "22021");
  await db.attach("inferred", [{ a: null }, { a: undefined }, { a: "x" }]);
  assertEquals(await valuesOf(db, "select a || '!' from inferred"), [null, null, "x!"]);
});

Deno.test("a source is told only the filters whose values JavaScript holds exactly", async () => {
  await using db = await Engine.open();
  const told: unknown[] = [];
  await db.attach("t", ({ filters }) => {
    told.push(filters.map(({ value }) => value));
    return [];
  }, { columns: { at: "timestamptz" } });
  for (const fraction of ["001", "000001"]) {
    await db.query(`select from t where at > '1970-01-01 00:00:00.${fraction}Z'`);
  }
  assertEquals(told, [[new Date(1)], []]);
});
