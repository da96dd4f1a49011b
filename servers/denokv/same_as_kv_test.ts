// @ts-nocheck: tests need no type annotations
import { assert, assertEquals, assertRejects } from "@std/assert";
import { stub } from "@std/testing/mock";
import { captureContext } from "../../_internal/async_context.ts";
import { turn } from "../../_internal/event_loop.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { surviveRejections } from "../../_internal/testing/rejections.ts";
import {
  codecs,
  Database,
  DatabaseClosedError,
  DatabaseOptionsError,
  LimitError,
  MemoryFileSystem,
  TransactionConflictError,
} from "../../kv/mod.ts";
import { Coordinator } from "./_coordinator.ts";
import { SHARDED_LIMITS } from "./limits.ts";
import { type ShardedClient, ShardedCluster } from "./mod.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const text = (value: Uint8Array | undefined) => value && new TextDecoder().decode(value);
const UTF8 = { keyEncoding: "utf8", valueEncoding: "utf8" } as const;
const NUMBERS = { keyEncoding: "utf8", valueEncoding: "number" } as const;

async function fill(db: ShardedClient, letters: string): Promise<void> {
  await db.write(
    [...letters].map((key) => ({ type: "put", key: bytes(key), value: bytes(key.toUpperCase()) })),
  );
}

async function keysOf(keys: AsyncIterable<Uint8Array>): Promise<string> {
  return (await Array.fromAsync(keys, text)).join("");
}

const WRITES = {
  put: (_, namespace, key, value) => namespace.put(key, value),
  batch: async (db, namespace, key, value) => await db.write([namespace.putOperation(key, value)]),
  transaction: (db, namespace, key, value) =>
    db.transaction((tx) => tx.namespace(namespace).put(key, value)),
  snapshot: (db, namespace, key, value) =>
    db.transaction((tx) => tx.namespace(namespace).put(key, value), { isolation: "snapshot" }),
};

/** Each starts on an empty store. In the cluster, regions begin at "c", "e" and in the middle of each namespace. */
const CASES: Record<string, (db: ShardedClient) => Promise<void>> = {
  async "puts, gets and deletes"(db) {
    await db.put(bytes("a"), bytes("1"));
    await db.put(bytes("a"), bytes("2"), { sync: true });
    await db.put(bytes("f"), bytes(""));
    assertEquals((await db.getMany(["f", "b", "a", "f"].map(bytes))).map(text), [
      "",
      undefined,
      "2",
      "",
    ]);
    await db.delete(bytes("a"));
    assertEquals([await db.get(bytes("a")), await db.has(bytes("a")), await db.has(bytes("f"))], [
      undefined,
      false,
      true,
    ]);
  },
  async "orders keys with zeros, and the empty key"(db) {
    const keys = [[], [0], [0, 0], [0, 1], [0, 255], [1], [255], [255, 255]].map((key) =>
      new Uint8Array(key)
    );
    for (const key of keys.toReversed()) await db.put(key, key);
    assertEquals(await Array.fromAsync(db.values()), keys);
    assertEquals(await Array.fromAsync(db.keys({ prefix: Uint8Array.of(255), reverse: true })), [
      keys[7],
      keys[6],
    ]);
    assertEquals(await Array.fromAsync(db.keys({ lt: keys[0] })), []);
  },
  async "copies buffers that the caller reuses"(db) {
    const buffer = bytes("a");
    const written = db.put(buffer, buffer);
    buffer[0] = 0x62;
    await written;
    assertEquals(text(await db.get(bytes("a"))), "a");
  },
  async "iterates over ranges"(db) {
    await fill(db, "abcdefg");
    assertEquals(await keysOf(db.keys({ from: bytes("b"), to: bytes("f") })), "bcde");
    assertEquals(await keysOf(db.keys({ gt: bytes("b"), lte: bytes("f"), reverse: true })), "fedc");
    assertEquals(await keysOf(db.values({ reverse: true, limit: 4 })), "GFED");
    assertEquals(await keysOf(db.keys({ limit: 0 })), "");
    assertEquals(await keysOf(db.keys({ gte: bytes("f"), lt: bytes("b") })), "");
  },
  async "seeks"(db) {
    await fill(db, "abdfg");
    for (const [reverse, rest] of [[false, "fg"], [true, "dba"]] as const) {
      using iterator = db.keys({ reverse });
      await iterator.next();
      iterator.seek(bytes("e"));
      assertEquals(await keysOf(iterator), rest);
    }
  },
  async "iterates over one snapshot"(db) {
    await fill(db, "adf");
    using iterator = db.values();
    await iterator.next();
    await db.write([{ type: "delete", key: bytes("d") }, {
      type: "put",
      key: bytes("g"),
      value: bytes("G"),
    }]);
    for (let round = 0; round < 12; round++) await db.put(bytes("f"), bytes(`${round}`));
    assertEquals(await keysOf(iterator), "DF");
    assertEquals([await keysOf(db.keys()), await keysOf(db.keys({ reverse: true }))], [
      "afg",
      "gfa",
    ]);
  },
  async "applies a batch in order"(db) {
    await fill(db, "abcdefg");
    await db.write([
      { type: "put", key: bytes("cc"), value: bytes("") },
      { type: "deleteRange", from: bytes("b"), to: bytes("g") },
      { type: "put", key: bytes("e"), value: bytes("") },
    ]);
    assertEquals(await keysOf(db.keys()), "aeg");
    await db.deleteRange({ gt: bytes("a") });
    assertEquals(await keysOf(db.keys()), "a");
  },
  async "keeps namespaces apart"(db) {
    const scores = db.namespace("n", { keyEncoding: "tuple", valueEncoding: "json" });
    const inner = scores.namespace("inner", UTF8);
    await db.write([
      scores.putOperation(["go", 2], [2]),
      scores.putOperation(["go", 10], [10]),
      inner.putOperation("k", "v"),
    ]);
    await scores.put(["gone", 1], null);
    assertEquals(await Array.fromAsync(scores.iterator({ prefix: ["go"] })), [[["go", 2], [2]], [[
      "go",
      10,
    ], [10]]]);
    await scores.deleteRange({ prefix: ["go"] });
    assertEquals([await Array.fromAsync(scores.keys()), await inner.get("k"), inner.path], [
      [["gone", 1]],
      "v",
      ["n", "inner"],
    ]);
    await scores.clear();
    assertEquals(await keysOf(db.keys()), "");
  },
  async "adds numbers atomically"(db) {
    const counts = db.namespace("n", NUMBERS);
    await Promise.all(Array.from({ length: 8 }, () => counts.sum("a", 2)));
    assertEquals([await counts.min("a", 20), await counts.max("a", 17), await counts.min("z", 3)], [
      16,
      17,
      3,
    ]);
    await assertRejects(() => counts.sum("a", Number.MAX_SAFE_INTEGER), LimitError);
  },
  async "lets entries expire"(db) {
    await db.put(bytes("a"), bytes("1"), { ttlMs: 3_600_000 });
    await db.put(bytes("d"), bytes("1"), { expires: 1 });
    assertEquals([await db.get(bytes("d")), await keysOf(db.keys())], [undefined, "a"]);
  },
  async "shows a transaction its own writes"(db) {
    await fill(db, "abdf");
    const seen = await db.transaction(async (tx) => {
      tx.deleteRange(bytes("b"), bytes("e"));
      tx.put(bytes("c"), bytes("C"));
      tx.put(bytes("z"), bytes("Z"));
      tx.delete(bytes("a"));
      assertEquals([
        await keysOf(db.keys()),
        await tx.get(bytes("d")),
        text(await tx.get(bytes("c"))),
      ], ["abdf", undefined, "C"]);
      return await keysOf(tx.values({ reverse: true }));
    });
    assertEquals([seen, await keysOf(db.keys())], ["ZFC", "cfz"]);
  },
  async "drops the writes of a transaction that throws, and closes it"(db) {
    let kept!: { get(key: Uint8Array): Promise<unknown> };
    await assertRejects(() =>
      db.transaction((tx) => {
        (kept = tx).put(bytes("a"), bytes("1"));
        throw new RangeError("no");
      }), RangeError);
    assertEquals(await keysOf(db.keys()), "");
    await assertRejects(() => kept.get(bytes("a")), DatabaseClosedError);
    await assertRejects(
      () => db.transaction((tx) => tx.delete(bytes("a")), { readOnly: true }),
      TypeError,
    );
  },
  async "loses no update"(db) {
    const accounts = db.namespace("n", NUMBERS);
    await Promise.all(Array.from({ length: 8 }, (_, index) =>
      db.transaction(async (tx) => {
        const inside = tx.namespace(accounts);
        for (const key of index % 2 ? ["a", "z"] : ["z", "a"]) {
          await inside.put(key, (await inside.get(key) ?? 0) + 1);
        }
      }, { isolation: index < 4 ? "snapshot" : "serializable" })));
    assertEquals(await accounts.getMany(["a", "z"]), [8, 8]);
  },
  async "refuses write skew and phantoms only if it is serializable"(db) {
    const outside = captureContext();
    for (const other of ["b", "f"]) {
      for (const byRange of [false, true]) {
        const skew = (isolation: "snapshot" | "serializable") =>
          db.transaction(async (tx) => {
            await (byRange ? keysOf(tx.keys({ prefix: bytes(other) })) : tx.get(bytes(other)));
            await outside.run(() => db.put(bytes(other), bytes("1")));
            tx.put(bytes("a"), bytes(isolation));
          }, { isolation, retries: 0 });
        await db.delete(bytes(other));
        assertEquals(
          (await assertRejects(() => skew("serializable"), TransactionConflictError)).use,
          "read",
        );
        await skew("snapshot");
        assertEquals(text(await db.get(bytes("a"))), "snapshot");
      }
    }
  },
  async "refuses an expiry in seconds"(db) {
    const [key, expires] = [bytes("a"), Math.floor(Date.now() / 1000) + 3600];
    await db.put(key, key);
    for (
      const call of [
        () => db.put(key, key, { expires }),
        () => db.namespace("n").put(key, key, { expires }),
        () => db.transaction((tx) => tx.put(key, key, { expires })),
      ]
    ) await assertRejects(call, DatabaseOptionsError, "seconds");
    assertEquals(await keysOf(db.keys()), "a");
  },
  async "takes -0 for 0 in a key, and still finds a stored -0"(db) {
    for (const [keyEncoding, keyOf] of [["number", (n) => n], ["tuple", (n) => ["a", n]]]) {
      const offsets = db.namespace(keyEncoding, { keyEncoding, valueEncoding: "number" });
      const valuesOf = (range) => Array.fromAsync(offsets.values(range));
      await offsets.put(keyOf(0), 1);
      assertEquals(await offsets.get(keyOf(-0)), 1);
      await db.write([offsets.putOperation(keyOf(-0), 2)]);
      assertEquals(await offsets.sum(keyOf(-0), 1), 3);
      assertEquals([await valuesOf({ prefix: keyOf(-0) }), await valuesOf({ gt: keyOf(-0) })], [
        [3],
        [],
      ]);
      await offsets.delete(keyOf(-0));
      assertEquals(await valuesOf(), []);

      const raw = db.namespace(keyEncoding, { valueEncoding: "number" });
      await raw.put(codecs[keyEncoding].encode(keyOf(-0)), 5);
      assertEquals([await offsets.get(keyOf(-0)), await valuesOf({ prefix: keyOf(-0) })], [5, [5]]);
      await offsets.sum(keyOf(-0), 1);
      assertEquals(await valuesOf(), [6]);
      await raw.put(codecs[keyEncoding].encode(keyOf(-0)), 5);
      for await (const key of offsets.keys()) await offsets.delete(key);
      assertEquals(await valuesOf(), []);
    }
  },
  async "refuses other encodings than those of a namespace's entries"(db) {
    const [texts, numbers] = [db.namespace("e", UTF8), db.namespace("e", NUMBERS)];
    const both = [texts.putOperation("a", "A"), numbers.putOperation("b", 1)];
    await assertRejects(() => db.write(both), DatabaseOptionsError);
    await db.transaction((tx) => tx.namespace(texts).put("a", "12345678"));
    for (
      const call of [
        () => numbers.get("a"),
        () => Array.fromAsync(numbers.values()),
        () => numbers.put("b", 1),
        () => numbers.sum("a", 1),
        () => db.write([both[1]]),
        () => db.transaction((tx) => tx.namespace(numbers).put("b", 1)),
        () => db.transaction((tx) => tx.namespace(numbers).get("a")),
      ]
    ) await assertRejects(async () => await call(), DatabaseOptionsError, "utf8", String(call));
    assertEquals(await keysOf(db.keys()), "!e!=a");

    await texts.clear();
    await numbers.put("b", 1);
    await assertRejects(() => texts.put("a", "A"), DatabaseOptionsError, "number");
    await numbers.delete("b");
    await texts.put("a", "A");
    await assertRejects(() => numbers.get("a"), DatabaseOptionsError, "utf8");
  },
  async "refuses one of two first writes with different encodings"(db) {
    for (const [name, write] of Object.entries(WRITES)) {
      const [texts, numbers] = [db.namespace(name, UTF8), db.namespace(name, NUMBERS)];
      const writes = [write(db, texts, "a", "12345678"), write(db, numbers, "b", 1)];
      const errors = (await Promise.allSettled(writes)).map(({ reason }) => reason?.constructor);
      assertEquals(errors.filter(Boolean), [DatabaseOptionsError], name);

      const [winner, value] = errors[0] ? [numbers, 1] : [texts, "12345678"];
      assertEquals(await Array.fromAsync(winner.values()), [value], name);
    }
  },
  async "drops a transaction with a failed write that nobody caught"(db) {
    using _listener = surviveRejections();
    const counts = db.namespace("counts", NUMBERS);
    for (
      const slip of [
        (tx) => tx.namespace(counts).put("b", "x"),
        (tx) => tx.namespace(counts).sum("a", 1n),
        (tx) => tx.write([{ type: "put" }]),
        async (tx) => void await tx.namespace(counts).delete(1),
        (tx) => Promise.resolve().then(() => tx.put("b", "x")),
      ]
    ) {
      const run = async (tx) => {
        await tx.namespace(counts).put("a", 1);
        [tx].forEach(slip);
      };
      await assertRejects(() => db.transaction(run), Error, "", String(slip));
      assertEquals(await keysOf(db.keys()), "");
    }

    await db.transaction(async (tx) => {
      await tx.namespace(counts).put("a", 1);
      await assertRejects(() => tx.namespace(counts).put("b", "x"));
    });
    assertEquals(await counts.get("a"), 1);
  },
  async "reports the failure of a write without `await` only through its transaction"(db) {
    const counts = db.namespace("counts", NUMBERS);
    await counts.put("a", 1);
    for (
      const slip of [
        (tx) => tx.namespace(counts).put("b", "x"),
        (tx) => tx.namespace(counts).delete(1),
        (tx) => tx.namespace(counts).sum("a", 1n),
        (tx) => tx.namespace(counts).sum("a", 1n).then(String),
        (tx) => tx.write([{ type: "put" }]),
        (tx) => {
          tx.namespace(counts).sum("a", 1);
          throw new Error("Roll back");
        },
      ]
    ) {
      const run = (tx) => void [tx.namespace(counts).put("c", 1), slip(tx)];
      await assertRejects(() => db.transaction(run), Error, "", String(slip));
      assertEquals(await Array.fromAsync(counts.values()), [1]);
    }
  },
  async "clears a range of a namespace, and refuses a doubtful range"(db) {
    const counts = db.namespace("counts", NUMBERS);
    const inner = counts.namespace("inner", NUMBERS);
    for (const key of "abc") await counts.put(key, 1);
    await inner.put("c", 1);

    const refused = [
      { gte: undefined },
      { gte: undefined, sync: true },
      { gte: "a", prefix: undefined },
      { gte: "a", limit: 1 },
      { reverse: true },
      { start: "b" },
      null,
    ];
    for (const options of refused) {
      await assertRejects(() => counts.clear(options), DatabaseOptionsError);
    }
    assertEquals(await Array.fromAsync(counts.keys()), ["a", "b", "c"]);

    await counts.clear({ gt: "b", lt: undefined, sync: true });
    await db.transaction((tx) => tx.namespace(counts).clear({ prefix: "a" }));
    assertEquals(await Array.fromAsync(counts.keys()), ["b"]);
    assertEquals(await inner.get("c"), 1);

    await counts.clear({ sync: true });
    assertEquals(await Array.fromAsync(counts.keys()), []);
    assertEquals(await inner.get("c"), undefined);
  },
  async "takes an undefined prefix for all keys, except in a deletion"(db) {
    const counts = db.namespace("counts", NUMBERS);
    await counts.put("a", 1);
    await db.namespace("other", NUMBERS).put("b", 1);

    const range = { prefix: undefined };
    const bounded = { ...range, gte: bytes("!") };
    await assertRejects(() => counts.deleteRange(range), DatabaseOptionsError, "prefix");
    await assertRejects(() => db.deleteRange(bounded), DatabaseOptionsError, "prefix");
    assertEquals(await Array.fromAsync(counts.keys(range)), ["a"]);
  },
  async "refuses a write through the database inside a transaction"(db) {
    const counts = db.namespace("counts", NUMBERS);
    const slips = [
      () => counts.put("b", 1),
      () => counts.sum("b", 1),
      () => counts.clear(),
      () => db.put(bytes("b"), bytes("1")),
      () => db.deleteRange({ gte: bytes("b") }),
      () => db.delete(bytes("b")),
      () => db.write([counts.putOperation("b", 1)]),
    ];
    for (const slip of slips) {
      for (const isAwaited of [true, false]) {
        const run = async (tx) => {
          await tx.namespace(counts).put("a", 1);
          const written = slip();
          if (isAwaited) await written;
        };
        await assertRejects(() => db.transaction(run), DatabaseOptionsError, "inside", `${slip}`);
        assertEquals(await keysOf(db.keys()), "");
      }
    }

    const nested = (run) => db.transaction(() => db.transaction(run));
    await assertRejects(() => nested((tx) => tx.put(bytes("b"), bytes("1"))), DatabaseOptionsError);
    assertEquals(await nested((tx) => tx.get(bytes("b"))), undefined);
  },
  async "undoes a transaction with a nested writer, however slow that is"(db) {
    using _rejections = surviveRejections();
    const key = bytes("b");
    const slips = [
      (write) => write(),
      async (write) => void await write(),
      (write) => write().catch(() => {}),
      (write) => db.transaction(() => void write()),
    ];
    for (const slip of slips) {
      for (const waitsForOuter of [false, true]) {
        const outerEnd = Promise.withResolvers();
        let inner;
        const write = () =>
          inner = db.transaction(async (tx) => {
            if (waitsForOuter) await outerEnd.promise;
            tx.put(key, key);
          });
        const run = async (tx) => {
          tx.put(bytes("a"), key);
          slip(write);
          while (inner === undefined) await turn();
          if (!waitsForOuter) await inner.catch(() => {});
        };

        await assertRejects(() => db.transaction(run), DatabaseOptionsError, "await", `${slip}`);
        outerEnd.resolve();
        await assertRejects(() => inner, DatabaseOptionsError, "inside");
        await turn().then(turn);
        assertEquals(await keysOf(db.keys()), "");
      }
    }
  },
  async "undoes every transaction around a nested writer"(db) {
    const write = () => db.transaction((tx) => tx.put(bytes("b"), bytes("1")));
    const run = async (tx) => {
      tx.put(bytes("a"), bytes("1"));
      await db.transaction(write).catch(() => {});
    };
    await assertRejects(() => db.transaction(run), DatabaseOptionsError, "has written");
    assertEquals(await keysOf(db.keys()), "");
  },

  async "reports a nested transaction without `await` only through the outer one"(db) {
    const outerEnd = Promise.withResolvers();
    const innerEnd = Promise.withResolvers();
    const fail = () => outerEnd.promise.then(innerEnd.resolve).then(() => assert(false));

    const run = () => void db.transaction(fail);
    await assertRejects(() => db.transaction(run), DatabaseOptionsError, "await");
    outerEnd.resolve();
    await innerEnd.promise.then(turn).then(turn);
  },
  async "lets a nested `readOnly` transaction outlast the commit"(db) {
    const outerEnd = Promise.withResolvers();
    let inner;
    await db.transaction((tx) => {
      tx.put(bytes("a"), bytes("1"));
      inner = db.transaction(() => outerEnd.promise, { readOnly: true });
    });

    outerEnd.resolve();
    await inner;
    assertEquals(await keysOf(db.keys()), "a");
  },
  async "refuses wrong arguments"(db) {
    const [key, wrong] = [bytes("a"), (value: unknown) => value as never];
    for (
      const call of [
        () => db.put(key, wrong("text")),
        () => db.put(key, key, wrong({ expireIn: 5 })),
        () => db.put(key, key, { ttlMs: 0 }),
        () => db.write([wrong({ type: "del", key })]),
        () => db.deleteRange({ gte: undefined }),
        () => db.get(key, wrong({ snapshoot: 1 })),
        () => db.keys(wrong({ start: key })),
        () => db.transaction(() => {}, wrong({ isolaton: "snapshot" })),
      ]
    ) await assertRejects(async () => await call(), DatabaseOptionsError, undefined, String(call));
    await assertRejects(() => db.put(new Uint8Array(2 ** 20 + 1), key), LimitError);
    assert(!await db.has(key));
  },
};

async function runCases(t: Deno.TestContext, db: ShardedClient): Promise<void> {
  for (const [name, run] of Object.entries(CASES)) {
    await db.deleteRange({ gte: new Uint8Array() });
    await t.step(name, () => run(db));
  }
  await db.close();
  await assertRejects(() => db.get(bytes("a")), DatabaseClosedError);
}

Deno.test("the shared cases pass on a folder", async (t) => {
  await using db = await Database.open("db", { fileSystem: new MemoryFileSystem(), ttl: true });
  await runCases(t, db as unknown as ShardedClient);
});

ifAllowed.test("the shared cases pass on a cluster", async (t) => {
  const stores = IS_SOAK ? 3 : 1;
  await using cluster = await ShardedCluster.start({ stores });
  await using db = await cluster.connect();
  for (const key of ["!n!=m", "c", "e"]) await db.admin.split(bytes(key));
  await runCases(t, db);
});

ifAllowed.test("a namespace's encodings bind other clients, and come with a backup", async () => {
  using folder = temporaryFolder();
  await using cluster = await ShardedCluster.start({ stores: 1 });
  await using db = await cluster.connect();
  const readNumber = async (name) => {
    await using other = await cluster.connect();
    return await other.namespace(name, NUMBERS).get("a");
  };

  // As an older version has left it, without a record.
  await db.put(bytes("!old!=a"), codecs.number.encode(1));
  assertEquals(await readNumber("old"), 1);

  await using early = await cluster.connect();
  const numbers = early.namespace("texts", NUMBERS);
  assertEquals(await numbers.get("a"), undefined);

  const texts = db.namespace("texts", UTF8);
  await Promise.all(Array.from({ length: 100 }, () => texts.put("a", "12345678")));
  await assertRejects(() => readNumber("texts"), DatabaseOptionsError, "utf8");
  await assertRejects(() => numbers.get("a"), DatabaseOptionsError, "utf8");
  assertEquals((await db.admin.backup(`${folder.path}/backup`)).entries, 2);

  await db.delete(bytes("!old!=a"));
  await texts.delete("a");
  await db.admin.restore(`${folder.path}/backup`);
  await assertRejects(() => readNumber("texts"), DatabaseOptionsError, "utf8");
});

/** Runs `overtake` right before the first attempt to commit a key. */
function beforeCommit(key: string, overtake: () => Promise<void>): Disposable {
  const { commit } = Coordinator.prototype;
  let isDue = true;
  return stub(Coordinator.prototype, "commit", async function (plan, limited) {
    if (isDue && plan.mutations.some((mutation) => text(mutation.key) === key)) {
      isDue = false;
      await overtake();
    }
    return await commit.call(this, plan, limited);
  });
}

ifAllowed.test("of two clients' first writes with different encodings, one is refused", async () => {
  await using cluster = await ShardedCluster.start({ stores: 1 });
  await using first = await cluster.connect();
  await using second = await cluster.connect();
  await using earlier = await cluster.connect();

  for (const state of ["new", "split", "emptied"]) {
    for (const [way, write] of Object.entries(WRITES)) {
      for (const slower of ["text", "number"]) {
        const name = `${state}-${way}-${slower}`;
        if (state === "split") await earlier.admin.split(bytes(`!${name}!=`));
        if (state === "emptied") {
          await earlier.namespace(name, UTF8).put("a", "A");
          await earlier.namespace(name, UTF8).delete("a");
        }

        const sides = [
          [first, first.namespace(name, UTF8), "text", "12345678"],
          [second, second.namespace(name, NUMBERS), "number", 1],
        ];
        const [slow, fast] = slower === "text" ? sides : sides.reverse();
        using _ = beforeCommit(`!${name}!=${slower}`, () => write(...fast));
        await assertRejects(() => write(...slow), DatabaseOptionsError, "were written with", name);
        assertEquals(await Array.fromAsync(fast[1].iterator()), [fast.slice(2)], name);
      }
    }
  }
});

ifAllowed.test("the record of encodings fails no first write", async () => {
  await using cluster = await ShardedCluster.start({ stores: 1 });
  await using db = await cluster.connect();
  await using other = await cluster.connect();
  const write = (client, name, key, options) =>
    client.transaction((tx) => tx.namespace(client.namespace(name, UTF8)).put(key, "A"), options);

  await Promise.all([write(db, "clients", "a"), write(other, "clients", "b")]);
  await Promise.all(["a", "b"].map((key) => write(db, "once", key, { retries: 0 })));
  for (const name of ["clients", "once"]) {
    assertEquals(await Array.fromAsync(db.namespace(name, UTF8).keys()), ["a", "b"]);
  }

  const full = db.namespace("full", UTF8);
  const keys = Array.from({ length: SHARDED_LIMITS.transactionKeys }, (_, at) => String(at));
  await db.write(keys.map((key) => full.putOperation(key, "A")));
  assertEquals(await full.get(keys.at(-1)), "A");

  // Each handle has one of the two recorded encodings.
  await db.write([
    db.namespace("halves", { keyEncoding: "utf8" }).putOperation("a", bytes("A")),
    db.namespace("halves", { valueEncoding: "utf8" }).putOperation(bytes("b"), "B"),
  ]);
  for (const option of ["keyEncoding", "valueEncoding"]) {
    const values = other.namespace("halves", { [option]: "json" }).values();
    await assertRejects(() => Array.fromAsync(values), DatabaseOptionsError, option);
  }
});
