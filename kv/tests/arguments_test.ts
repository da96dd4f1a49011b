import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { Buffer } from "node:buffer";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import {
  Database,
  DatabaseOptionsError,
  EncodingError,
  exportJsonLines,
  importJsonLines,
  KvError,
  MemoryFileSystem,
  type Namespace,
  type Operation,
} from "../mod.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const text = (value: Uint8Array) => new TextDecoder().decode(value);

/** A database with the keys a to e, and the same in a namespace. Types are what `deno run` drops. */
async function sample(
  run: (db: Database, users: Namespace<string, string>) => void | Promise<void>,
): Promise<void> {
  await using db = await Database.open("/db", { fileSystem: new MemoryFileSystem(), ttl: true });
  const users = db.namespace("users", { keyEncoding: "utf8", valueEncoding: "utf8" });
  for (const key of "abcde") {
    await db.put(bytes(key), bytes("1"));
    await users.put(key, "1");
  }
  const all = () => [...db.keys()].map(text).join(" ");
  const before = all();
  await run(db, users);
  assertEquals(all(), before, "nothing may be written or removed");
}

// deno-lint-ignore no-explicit-any -- wrong arguments on purpose
type Any = any;

Deno.test("`Database` and `Namespace` refuse options that they don't know, with the name that they have", async () => {
  await sample(async (db, users) => {
    const calls: [string, () => unknown][] = [
      ["start", () => db.keys({ start: bytes("b") } as Any)],
      ["end", () => [...db.iterator({ end: bytes("b") } as Any)]],
      ["start", () => db.values({ start: bytes("b") } as Any)],
      ["start", () => users.keys({ start: "b" } as Any)],
      ["start", () => users.deleteRange({ start: "b" } as Any)],
      ["start", () => db.deleteRange({ start: bytes("b") } as Any)],
      ["expireIn", () => db.put(bytes("k"), bytes("v"), { expireIn: 1000 } as Any)],
      ["expireIn", () => users.put("k", "v", { expireIn: 1000 } as Any)],
      ["expireIn", () => db.batch().put(bytes("k"), bytes("v"), { expireIn: 1000 } as Any)],
      [
        "expireIn",
        () => db.transaction((tx) => tx.put(bytes("k"), bytes("v"), { expireIn: 1 } as Any)),
      ],
      ["start", () => db.transaction((tx) => void tx.keys({ start: bytes("b") } as Any))],
      [
        "expireIn",
        () => db.write([{ type: "put", key: bytes("k"), value: bytes("v"), expireIn: 1 } as Any]),
      ],
      ["start", () => db.watch({ start: bytes("b") } as Any)],
      ["from_", () => db.approximateSize({ from_: bytes("b") } as Any)],
      ["start", () => db.compactRange({ start: bytes("b") } as Any)],
      ["retry", () => db.transaction(() => {}, { retry: 3 } as Any)],
      ["keyEncoding", () => db.get(bytes("a"), { keyEncoding: "utf8" } as Any)],
      [
        "cacheSize",
        () => Database.open("/x", { cacheSize: 5, fileSystem: new MemoryFileSystem() } as Any),
      ],
    ];
    for (const [name, call] of calls) {
      const error = await assertRejects(async () => await call(), DatabaseOptionsError);
      assert(error.message.includes(`"${name}"`), `${name}: ${error.message}`);
    }
    const named = assertThrows(() => db.keys({ start: bytes("b") } as Any), DatabaseOptionsError);
    assertEquals(
      named.message,
      'Cannot use an iterator: unknown option "start". Did you mean "from"?',
    );
  });
});

Deno.test("`Database` and `Namespace` take the same bounds, and an undefined one as absent", async () => {
  await sample((db, users) => {
    const own = { lt: bytes("!"), gte: undefined };
    assertEquals([...db.keys(own)].length, 0);
    const read = (range: Record<string, string | boolean | number | undefined>) => {
      const encoded = Object.fromEntries(
        Object.entries(range).map(([name, value]) => [
          name,
          typeof value === "string" ? bytes(value) : value,
        ]),
      );
      const plain = [...db.keys({ gte: bytes("a"), ...encoded })].map(text).join("");
      assertEquals([...users.keys(range as Any)].join(""), plain, JSON.stringify(range));
      return plain;
    };
    assertEquals(read({ from: "b", to: "d" }), "bc");
    assertEquals(read({ gt: "b", lte: "d" }), "cd");
    assertEquals(read({ prefix: "c" }), "c");
    assertEquals(read({ from: undefined, to: "c", snapshot: undefined }), "ab");
    assertEquals(read({ from: "b", gt: "b", to: "e", lt: "d" }), "c");
    assertEquals(read({ limit: -1 }), "abcde");
    assertEquals(read({ limit: 2, reverse: true }), "ed");
  });
});

Deno.test("`Database` refuses what is not bytes, in every method", async () => {
  await sample(async (db) => {
    const a = bytes("a");
    const wrong: Any[] = [
      "alice",
      5,
      null,
      undefined,
      [1, 2],
      Uint16Array.of(500),
      new ArrayBuffer(2),
    ];
    for (const value of wrong) {
      const calls: (() => unknown)[] = [
        () => db.put(value, a),
        () => db.put(a, value),
        () => db.delete(value),
        () => db.getSync(value),
        () => db.get(value),
        () => db.getMany([a, value]),
        () => db.hasSync(value),
        () => db.expiresSync(value),
        () => db.deleteRange(value, a),
        () => db.deleteRange(a, value),
        () => db.write([{ type: "put", key: a, value }]),
        () => db.write([{ type: "delete", key: value }]),
        () => db.batch().put(value, a),
        () => db.batch().deleteRange(a, value),
        () => db.transaction((tx) => tx.put(a, value)),
        () => db.transaction((tx) => tx.delete(value)),
        () => db.transaction((tx) => tx.getSync(value)),
        () => db.transaction((tx) => tx.deleteRange(a, value)),
        () => db.iterator().seek(value),
        () => db.ingest([[a, value]]),
        ...(value === undefined ? [] : [
          () => db.keys({ gte: value }),
          () => db.transaction((tx) => void tx.keys({ prefix: value })),
        ]),
      ];
      for (const [index, call] of calls.entries()) {
        await assertRejects(
          async () => await call(),
          DatabaseOptionsError,
          undefined,
          `call ${index} with ${String(value)}`,
        );
      }
    }
  });
});

Deno.test("`Database.write()` refuses operations that it doesn't know", async () => {
  await sample(async (db) => {
    const key = bytes("a");
    const messages = [
      [{ type: "set", key, value: key }, 'Unknown operation "set": it is called "put" here'],
      [{ type: "del", key }, 'Unknown operation "del": it is called "delete" here'],
      [
        { type: "merge", key },
        'Unknown operation "merge"; there are "put", "delete" and "deleteRange"',
      ],
      [
        { key, value: key },
        'Unknown operation undefined; there are "put", "delete" and "deleteRange"',
      ],
    ] as const;
    for (const [operation, message] of messages) {
      const wrong = [operation] as unknown as Operation[];
      assertEquals((await assertRejects(() => db.write(wrong), KvError)).message, message);
      await assertRejects(() => db.transaction((tx) => tx.write(wrong)), DatabaseOptionsError);
    }
    await assertRejects(() => db.write({ type: "delete", key } as Any), DatabaseOptionsError);
  });
});

Deno.test("`Database` refuses a condition made of nothing, and switches that are neither on nor off", async () => {
  await sample(async (db, users) => {
    const none = undefined as string | undefined;
    const calls: (() => unknown)[] = [
      () => users.deleteRange({ prefix: none }),
      () => users.deleteRangeOperation({ gte: none, lt: none }),
      () => db.deleteRange({}),
      () => db.deleteRange({ gte: undefined }),
      () => db.deleteRange({ gte: null, lt: bytes("z") } as Any),
      () => db.put(bytes("a"), bytes("2"), { ttlMs: null } as Any),
      () => db.put(bytes("a"), bytes("2"), { expires: NaN }),
      () => db.transaction((tx) => tx.getSync(bytes("a")), { readOnly: "false" } as Any),
      () => db.transaction(() => {}, { signal: new AbortController() } as Any),
      () => db.transaction((tx) => void tx.keys({ limit: "1" } as Any)),
      () => db.namespace("n", { keyEncoding: 8 } as Any),
      () => users.keys({ limit: "1" } as Any),
      () => db.changes({ since: "start" } as Any),
      () => {
        using snapshot = db.snapshot();
        db.getSync(bytes("a"), { snapshot, fillCache: false } as Any);
      },
      () => exportJsonLines(db, { onProgress: true } as Any).next(),
      () => importJsonLines(db, new Blob([]).stream(), { sync: true } as Any),
      () => Database.open("/x", { fileSystem: new MemoryFileSystem(), clock: Date } as Any),
      () => db.keys({ reverse: "false" } as Any),
      () => db.keys({ limit: "10" } as Any),
      () => db.keys({ limit: NaN }),
      () => db.keys({ signal: new AbortController() } as Any),
      () => db.keys(bytes("a") as Any),
      () => db.getSync(bytes("a"), { snapshot: { sequence: 1 } } as Any),
      () => db.put(bytes("a"), bytes("2"), { sync: 1 } as Any),
      () => db.transaction(() => {}, { isolation: "read committed" } as Any),
      () => db.transaction({} as Any),
      () => Database.open("", {}),
      () => Database.open("/x", { fileSystem: new MemoryFileSystem(), compression: "gzip" } as Any),
      () => Database.open("/x", { fileSystem: new MemoryFileSystem(), ttl: "no" } as Any),
    ];
    for (const [index, call] of calls.entries()) {
      await assertRejects(
        async () => await call(),
        DatabaseOptionsError,
        undefined,
        `call ${index}`,
      );
    }
  });
});

Deno.test("`codecs.json` refuses what would lose its contents", async () => {
  await using db = await Database.open("/db", { fileSystem: new MemoryFileSystem() });
  const values = db.namespace("values", { keyEncoding: "utf8", valueEncoding: "json" });
  for (const value of [new Map([[1, 2]]), { a: [new Set()] }, { b: bytes("x") }, /x/]) {
    await assertRejects(() => values.put("k", value), EncodingError, "structured");
  }
  const fine = { a: {}, b: { 0: 1 }, c: [[], {}], d: "{}" };
  await values.put("k", fine);
  assertEquals(values.getSync("k"), fine);
});

ifAllowed.test("`Database.open()` takes a URL, and keeps its folder when the process goes to another (e2e)", async () => {
  const root = await Deno.makeTempDir();
  await Deno.mkdir(`${root}/other`);
  // In a process of its own, since tests share their working directory.
  const program = `
    import { Database } from "${import.meta.resolve("../mod.ts")}";
    Deno.chdir(Deno.args[0]);
    await using db = await Database.open("data", { memtableBytes: 1000 });
    Deno.chdir("other");
    for (let i = 0; i < 100; i++) await db.put(Uint8Array.of(i), new Uint8Array(50));
    await db.checkpoint("copy");`;
  const map = `--import-map=${import.meta.resolve("../../import_map.json")}`;
  const child = new Deno.Command(Deno.execPath(), {
    args: ["eval", map, program, root],
    stderr: "inherit",
  });
  assertEquals((await child.output()).code, 0);
  assertEquals([...Deno.readDirSync(root)].map(({ name }) => name).sort(), ["data", "other"]);
  assertEquals([...Deno.readDirSync(`${root}/other`)].map(({ name }) => name), ["copy"]);
  const again = await Database.open(new URL(`file://${root}/data`));
  assertEquals([...again.keys()].length, 100);
  await again.close();
  await Deno.remove(root, { recursive: true });
});

Deno.test("A lifetime that would be lost is refused", async () => {
  await sample(async (db, users) => {
    const put = users.putOperation("x", "1");
    const calls = [
      () => db.write([put], { ttlMs: 5 } as never),
      () => db.write([{ ...put, expires: "2100-01-01" } as never]),
      () => db.write([{ ...put, expires: new Date(NaN) } as never]),
      () => users.put("x", "1", { ttlMs: "5" as never }),
    ];
    for (const call of calls) await assertRejects(call, DatabaseOptionsError);
  });
});

Deno.test("Every way to write takes `ttlMs`, and refuses `ttl`", async () => {
  await using db = await Database.open("/db", { fileSystem: new MemoryFileSystem(), ttl: true });
  const [value, life] = [bytes("1"), { ttlMs: 1e9 }];
  await db.put(bytes("a"), value, life);
  await db.write([{ type: "put", key: bytes("b"), value, ...life }]);
  await db.batch().put(bytes("c"), value, life).write();
  await db.transaction((tx) => tx.put(bytes("d"), value, life));
  await db.namespace("n").put(bytes("e"), value, life);
  assertEquals([...db.keys()].filter((key) => db.expiresSync(key)! < Infinity).length, 5);

  const wrong: Any = { ttl: 1e9 };
  const calls = [
    () => db.put(bytes("f"), value, wrong),
    () => db.write([{ type: "put", key: bytes("f"), value, ...wrong }]),
    async () => await db.batch().put(bytes("f"), value, wrong).write(),
    () => db.transaction((tx) => tx.put(bytes("f"), value, wrong)),
    () => db.namespace("n").put(bytes("f"), value, wrong),
  ];
  for (const call of calls) await assertRejects(call, DatabaseOptionsError, 'Did you mean "ttlMs"');
});

Deno.test("`Database` refuses a string for a number and a number for a boolean", async () => {
  await sample(async (db) => {
    const run = (options: Any) => db.transaction((tx) => tx.readOnly, options);
    await assertRejects(() => run({ retries: "2" }), Error, '"retries" must be a number');
    await assertRejects(() => run({ retries: -1 }), RangeError);
    await assertRejects(() => run({ readOnly: 1 }), DatabaseOptionsError, '"readOnly" must be');
    assertEquals(await run({ readOnly: true, signal: null }), true);
    await assertRejects(
      async () => await db.changes({ since: "1" } as Any).next(),
      DatabaseOptionsError,
      '"since" must be a number',
    );
  });
});

Deno.test("a `Buffer` serves as a prefix, and stays as it is", async () => {
  await using db = await Database.open("memory", { fileSystem: new MemoryFileSystem() });
  await db.put(Buffer.from("a/1"), Buffer.from("one"));
  await db.put(Buffer.from("a0"), Buffer.from("other"));

  const prefix = Buffer.from("a/");
  assertEquals([...db.values({ prefix })], [new TextEncoder().encode("one")]);
  assertEquals(prefix.toString(), "a/");
});

Deno.test("a listener keeps a committed operation whose `Buffer`s are used again", async () => {
  await using db = await Database.open("memory", { fileSystem: new MemoryFileSystem() });
  const batches: unknown[] = [];
  using _listener = db.onCommit(({ operations }) => batches.push(operations));

  const [key, value] = [Buffer.from([1]), Buffer.from([2])];
  await db.put(key, value);
  key[0] = value[0] = 9;
  assertEquals(batches, [[{ type: "put", key: Uint8Array.of(1), value: Uint8Array.of(2) }]]);
});

Deno.test("Every way to write takes a `Date` as `expires`", async () => {
  await using db = await Database.open("/db", { fileSystem: new MemoryFileSystem(), ttl: true });
  const value = bytes("1");
  const life = { expires: new Date("2200-01-01") };
  const expiresMs = life.expires.getTime();

  await db.put(bytes("a"), value, life);
  await db.write([{ type: "put", key: bytes("b"), value, ...life } as never]);
  await db.batch().put(bytes("c"), value, life).write();
  await db.namespace("n").put(bytes("d"), value, life);
  await db.transaction((tx) => {
    tx.put(bytes("e"), value, life);
    assertEquals(tx.expiresSync(bytes("e")), expiresMs);
  });
  assertEquals([...db.keys()].map((key) => db.expiresSync(key)), Array(5).fill(expiresMs));

  const invalid = { expires: new Date(NaN) };
  await assertRejects(() => db.put(bytes("f"), value, invalid), DatabaseOptionsError, "expires");
});

Deno.test("`Namespace` names the key or the bound that it cannot encode", async () => {
  await sample(async (db, users) => {
    const events = db.namespace("events", { keyEncoding: "tuple", valueEncoding: "json" });
    const cases: [call: () => unknown, message: string][] = [
      [() => events.get(["at", new Date(0)] as Any), "an element is a Date. Use its getTime()"],
      [() => [...users.keys({ prefix: null } as Any)], "`prefix` is null"],
      [() => [...events.keys({ prefix: null } as Any)], "`prefix` is null"],
      [() => [...events.keys({ lt: null } as Any)], "`lt` is null"],
      [() => users.get({} as Any), "an object is not a string"],
      [() => users.get(undefined as Any), ": undefined is not a string"],
      [() => events.sum(["n"], {} as Any), "nothing and an object are"],
    ];
    for (const [call, message] of cases) {
      await assertRejects(async () => await call(), EncodingError, message);
    }
  });
});
