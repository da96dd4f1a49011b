import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ifAllowed } from "../_internal/testing/permissions.ts";
import { randomIntegers } from "../_internal/testing/random.ts";
import { drawSeeds } from "../_internal/testing/seeds.ts";
import {
  type Codec,
  codecs,
  Database,
  EncodingError,
  LimitError,
  MemoryFileSystem,
  type Namespace,
} from "./mod.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const text = (value: Uint8Array) => new TextDecoder().decode(value);

async function withDatabase(run: (db: Database) => Promise<void>): Promise<void> {
  const path = await Deno.makeTempDir();
  try {
    await using db = await Database.open(path);
    await run(db);
  } finally {
    await Deno.remove(path, { recursive: true });
  }
}

ifAllowed.test("`Database.namespace()` keeps entries at the keys that its format documents", () =>
  withDatabase(async (db) => {
    const users = db.namespace("users", { keyEncoding: "utf8", valueEncoding: "json" });
    const posts = users.namespace("posts", { keyEncoding: "utf8", valueEncoding: "utf8" });
    await users.put("ada", { born: 1815 });
    await posts.put("1", "hello");
    assertEquals([...db.iterator()].map((entry) => entry.map(text)), [
      ["!users!!posts!=1", "hello"],
      ["!users!=ada", '{"born":1815}'],
    ]);
    assertEquals(users.encodeKey("ada"), bytes("!users!=ada"));
    assertEquals([users.path, posts.path], [["users"], ["users", "posts"]]);
  }));

ifAllowed.test("`Namespace` reads in every form that a database does", () =>
  withDatabase(async (db) => {
    const scores = db.namespace("scores", { keyEncoding: "number", valueEncoding: "utf8" });
    for (const key of [10, -1, 2.5, 0]) await scores.put(key, `v${key}`);
    assertEquals(await scores.get(2.5), "v2.5");
    assertEquals(scores.getSync(3), undefined);
    assertEquals(await scores.getMany([0, 3, 10]), ["v0", undefined, "v10"]);
    assertEquals([await scores.has(-1), scores.hasSync(7)], [true, false]);
    assertEquals([...scores.iterator({ gt: -1, lte: 10, limit: 2 })], [[0, "v0"], [2.5, "v2.5"]]);
    assertEquals([...scores.keys({ reverse: true })], [10, 2.5, 0, -1]);
    assertEquals(await Array.fromAsync(scores.values({ gte: 0, lt: 10 })), ["v0", "v2.5"]);
    using iterator = scores.iterator();
    iterator.seek(1);
    assertEquals(iterator.nextSync(), [2.5, "v2.5"]);
    assertEquals(iterator.nextMany(5), [[10, "v10"]]);
    using before = db.snapshot();
    await scores.delete(10);
    assertEquals([scores.getSync(10), scores.getSync(10, { snapshot: before })], [
      undefined,
      "v10",
    ]);
    assertEquals([...scores.keys({ snapshot: before })].length, 4);
    await scores.deleteRange({ gt: -1, lte: 2.5 });
    assertEquals([...scores.keys()], [-1]);
  }));

ifAllowed.test("`Namespace` iterates over what begins with a prefix, element by element in tuples", () =>
  withDatabase(async (db) => {
    const words = db.namespace("words", { keyEncoding: "utf8", valueEncoding: "bytes" });
    for (const key of ["a", "ab", "ab\uffff", "ac", "b"]) await words.put(key, bytes(""));
    assertEquals([...words.keys({ prefix: "ab" })], ["ab", "ab\uffff"]);
    assertEquals([...words.keys({ prefix: "" })].length, 5);
    const raw = db.namespace("raw");
    for (const key of [[254], [255], [255, 255], []]) {
      await raw.put(Uint8Array.from(key), bytes(""));
    }
    assertEquals([...raw.keys({ prefix: Uint8Array.of(255) })].map((key) => key.length), [1, 2]);
    const pairs = db.namespace("pairs", { keyEncoding: "tuple", valueEncoding: "bytes" });
    for (const key of [["a"], ["a", 1], ["a", 2], ["a\0", 1], ["ab", 1], ["b"]]) {
      await pairs.put(key, bytes(""));
    }
    assertEquals([...pairs.keys({ prefix: ["a"] })], [["a"], ["a", 1], ["a", 2]]);
    assertEquals([...pairs.keys({ prefix: ["a"], gt: ["a", 1] })], [["a", 2]]);
    await pairs.deleteRange({ prefix: ["a"] });
    assertEquals([...pairs.keys()].length, 3);
  }));

ifAllowed.test("`Namespace` takes part in a batch with others, all or nothing", () =>
  withDatabase(async (db) => {
    const users = db.namespace("users", { keyEncoding: "utf8", valueEncoding: "json" });
    const names = db.namespace("names", { keyEncoding: "utf8", valueEncoding: "utf8" });
    await names.put("old", "1");
    const { sequence } = db;
    await db.write([
      users.putOperation("1", { name: "new" }),
      names.putOperation("new", "1"),
      names.deleteOperation("old"),
    ]);
    assertEquals(db.sequence, sequence + 3);
    assertEquals([[...users.iterator()], [...names.iterator()]], [[["1", { name: "new" }]], [
      ["new", "1"],
    ]]);
    await db.write([names.deleteRangeOperation(), users.deleteRangeOperation({ gte: "1" })]);
    assertEquals([...db.keys()], []);
    await db.batch().add(users.putOperation("2", null)).put(bytes("x"), bytes("y")).write();
    assertEquals([users.getSync("2"), db.getSync(bytes("x"))], [null, bytes("y")]);
  }));

ifAllowed.test("`Transaction.namespace()` gives a namespace that the transaction reads and writes", () =>
  withDatabase(async (db) => {
    const users = db.namespace("users", { keyEncoding: "utf8", valueEncoding: "number" });
    await users.put("a", 1);
    await db.transaction({}, async (tx) => {
      const inside = tx.namespace(users);
      await inside.put("b", 2);
      await inside.put("a", inside.getSync("a")! + 10);
      assertEquals([...inside.iterator()], [["a", 11], ["b", 2]]);
      assertEquals([...users.iterator()], [["a", 1]]);
      await tx.write([users.putOperation("c", 3), users.deleteRangeOperation({ lt: "b" })]);
      assertEquals([...inside.keys({ reverse: true })], ["c", "b"]);
      const nested = inside.namespace("n", { keyEncoding: "utf8", valueEncoding: "utf8" });
      await nested.put("x", "y");
    });
    assertEquals([...users.iterator()], [["b", 2], ["c", 3]]);
    assertEquals(
      users.namespace("n", { keyEncoding: "utf8", valueEncoding: "utf8" }).getSync("x"),
      "y",
    );
  }));

ifAllowed.test("`Namespace.clear()` removes the namespaces inside too, and nothing else", () =>
  withDatabase(async (db) => {
    const open = (name: string) =>
      db.namespace(name, { keyEncoding: "utf8", valueEncoding: "utf8" });
    const [a, ab, b] = [open("a"), open("ab"), open("b")];
    const inner = a.namespace("inner", { keyEncoding: "utf8", valueEncoding: "utf8" });
    for (const namespace of [a, ab, b, inner]) await namespace.put("k", "v");
    await a.deleteRange({});
    assertEquals([a.getSync("k"), inner.getSync("k")], [undefined, "v"]);
    await a.put("k", "v");
    await a.clear();
    assertEquals([a, ab, b, inner].map((namespace) => namespace.getSync("k")), [
      undefined,
      "v",
      "v",
      undefined,
    ]);
  }));

ifAllowed.test("`Namespace.watch()` gives decoded operations on its own keys", () =>
  withDatabase(async (db) => {
    const users = db.namespace("users", { keyEncoding: "utf8", valueEncoding: "json" });
    const inner = users.namespace("inner", { keyEncoding: "utf8", valueEncoding: "utf8" });
    await using events = users.watch({ prefix: "a" });
    await users.put("ada", { born: 1815 });
    await users.put("bob", 1);
    await inner.put("a", "1");
    await users.delete("ada");
    const { sequence } = db;
    assertEquals([(await events.next()).value, (await events.next()).value], [
      { type: "put", key: "ada", value: { born: 1815 }, sequence: sequence - 3 },
      { type: "delete", key: "ada", sequence },
    ]);
    const controller = new AbortController();
    const ended = users.watch({ signal: controller.signal });
    controller.abort(new RangeError("enough"));
    await assertRejects(() => ended.next(), RangeError, "enough");
    await db.transaction({}, (tx) => {
      assertThrows(() => tx.namespace(users).watch(), TypeError);
    });
  }));

ifAllowed.test("`Namespace` takes a codec of the caller's own, with its type", () =>
  withDatabase(async (db) => {
    interface Point {
      x: number;
      y: number;
    }
    const points = db.namespace("points", {
      keyEncoding: "bigint",
      valueEncoding: codecs.json as Codec<Point>,
    });
    await points.put(-5n, { x: 1, y: 2 });
    const point: Point | undefined = points.getSync(-5n);
    assertEquals(point?.y, 2);
  }));

ifAllowed.test("`Database.namespace()` refuses names that could meet another's, and `get()` foreign bytes", () =>
  withDatabase(async (db) => {
    for (const name of ["", "a!b", "!", "x".repeat(256), "\ud800"]) {
      assertThrows(() => db.namespace(name), EncodingError);
    }
    db.namespace("ä=\0x");
    const raw = db.namespace("n", { keyEncoding: "utf8" });
    const json = db.namespace("n", { keyEncoding: "utf8", valueEncoding: "json" });
    await raw.put("a", bytes("{"));
    assertThrows(() => json.getSync("a"), EncodingError, "json");
    assertThrows(() => [...json.iterator()], EncodingError, "json");
    assertEquals([...json.keys()], ["a"]);
    await assertRejects(() => json.put("b", undefined), EncodingError);
  }));

ifAllowed.test("`Namespace` shares no entry with others under random operations (seeded)", () =>
  withDatabase(async (db) => {
    for (const seed of drawSeeds(3)) {
      const next = randomIntegers(seed);
      const names = ["a", "a=", "ab", `${seed}`];
      const open = (parent: Database | Namespace<Uint8Array, Uint8Array>, name: string) =>
        parent.namespace(name);
      const spaces = names.flatMap((name) => {
        const outer = open(db, name);
        return [outer, ...names.map((name) => open(outer, name))];
      });
      const models = spaces.map(() => new Map<string, string>());
      for (let i = 0; i < 1500; i++) {
        const at = next(spaces.length);
        const length = next(4);
        const key = Uint8Array.from({ length }, () => [0x21, 0x3d, 0x61, 0, 255][next(5)]!);
        const name = codecs.hex.decode(key);
        if (next(200) === 0) {
          await spaces[at]!.clear();
          const { path } = spaces[at]!;
          spaces.forEach((space, index) => {
            if (path.every((name, depth) => space.path[depth] === name)) models[index]!.clear();
          });
        } else if (next(4) === 0) {
          await spaces[at]!.delete(key);
          models[at]!.delete(name);
        } else {
          await spaces[at]!.put(key, bytes(`${i}`));
          models[at]!.set(name, `${i}`);
        }
      }
      spaces.forEach((space, index) => {
        const found = [...space.iterator()].map(([key, value]) => [
          codecs.hex.decode(key),
          text(value),
        ]);
        const expected = [...models[index]!].sort(([a], [b]) => a < b ? -1 : 1);
        assertEquals(found, expected, `seed ${seed}, namespace ${space.path}`);
      });
      await db.deleteRange(bytes(""), Uint8Array.of(255));
    }
  }));

Deno.test("`Namespace.sum()`, `min()` and `max()` lose no update, keep a lifetime and take numbers only", async () => {
  await using db = await Database.open("/db", { fileSystem: new MemoryFileSystem(), ttl: true });
  const hits = db.namespace("hits", { keyEncoding: "utf8", valueEncoding: "number" });
  await Promise.all(Array.from({ length: 500 }, (_, i) => hits.sum("a", i % 2 + 1)));
  assertEquals(hits.getSync("a"), 750);
  assertEquals([await hits.max("a", 5), await hits.min("a", 5), await hits.min("new", 9)], [
    750,
    5,
    9,
  ]);
  await hits.put("session", 1, { ttlMs: 60_000 });
  const ends = db.expiresSync(hits.encodeKey("session"));
  await hits.sum("session", 1);
  assertEquals(db.expiresSync(hits.encodeKey("session")), ends);
  await db.transaction(async (tx) => {
    assertEquals(await tx.namespace(hits).sum("session", 3), 5);
  });
  assertEquals([hits.getSync("session"), db.expiresSync(hits.encodeKey("session"))], [5, ends]);
  await hits.put("full", Number.MAX_SAFE_INTEGER);
  await assertRejects(() => hits.sum("full", 1), LimitError);
  const big = db.namespace("big", { keyEncoding: "utf8", valueEncoding: "bigint" });
  assertEquals(await big.sum("x", 2n ** 70n), 2n ** 70n);
  const any = db.namespace("any", { keyEncoding: "utf8", valueEncoding: "json" });
  await any.put("text", "1");
  await assertRejects(() => any.sum("text", 1), EncodingError);
});

Deno.test("`structured` keeps what `structuredClone` copies, and refuses what it would lose", async () => {
  await using db = await Database.open("/db", { fileSystem: new MemoryFileSystem() });
  const values = db.namespace("values", { keyEncoding: "utf8", valueEncoding: "structured" });
  const cyclic: unknown[] = [];
  cyclic.push(cyclic);
  const samples = [
    new Map<unknown, unknown>([[{ a: 1 }, new Set(["x"])]]),
    new Date(0),
    10n ** 30n,
    Uint8Array.of(1, 2),
    Float64Array.of(0.5),
    { a: undefined, b: {}, c: [NaN, -0, Infinity] },
    undefined,
  ];
  for (const value of samples) {
    await values.put("k", value);
    assertEquals(values.getSync("k"), value);
  }
  await values.put("k", cyclic);
  const read = values.getSync("k");
  assertEquals(read[0] === read, true);
  for (
    const value of [
      () => 1,
      [Symbol("x")],
      { url: new URL("http://localhost") },
      new Map([[1, new Blob([])]]),
    ]
  ) {
    await assertRejects(() => values.put("k", value), EncodingError);
  }
  await db.put(values.encodeKey("bad"), Uint8Array.of(1, 2, 3));
  assertThrows(() => values.getSync("bad"), EncodingError);
});
