// @ts-nocheck: tests need no type annotations
// Slow: it needs a lot of data.
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import process from "node:process";
import { Worker } from "node:worker_threads";
import { stub } from "@std/testing/mock";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { CompactionWorker } from "../compaction/client.ts";
import {
  ChangesGoneError,
  type CommittedBatch,
  CorruptionError,
  Database,
  DatabaseClosedError,
  DatabaseExistsError,
  DatabaseLockedError,
  DatabaseOptionsError,
  type KeyRange,
  LimitError,
  MemoryFileSystem,
  OrderError,
  RealFileSystem,
} from "../mod.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const text = (value: Uint8Array | undefined) => value && new TextDecoder().decode(value);
const key = (i: number) => bytes(String(i).padStart(6, "0"));
const keysOf = (db: Database) => [...db.keys()].map((key) => text(key));

/** A database with several levels: every key written three times, one in five deleted. */
async function fill(db: Database, count = 3000): Promise<void> {
  for (let round = 0; round < 3; round++) {
    for (let i = 0; i < count; i++) await db.put(key(i), bytes(`${round}-${i}`.padEnd(40, "x")));
  }
  for (let i = 0; i < count; i += 5) await db.delete(key(i));
}

Deno.test("`Database.ingest()` shows a sorted run at once, newer than what was written", async () => {
  const fileSystem = new MemoryFileSystem();
  const db = await Database.open("/db", { fileSystem, memtableBytes: 20_000 });
  await fill(db, 400);
  const commits: CommittedBatch[] = [];
  using _listener = db.onCommit((batch) => commits.push(batch));
  using snapshot = db.snapshot();
  async function* run(): AsyncGenerator<[Uint8Array, Uint8Array]> {
    for (let i = 0; i < 500; i++) {
      if (i === 250) await db.put(key(0), bytes("older than the run"));
      yield [key(i), bytes(`ingested ${i}`)];
    }
  }
  assertEquals(await db.ingest(run()), 500);
  for (let i = 0; i < 500; i++) assertEquals(text(db.getSync(key(i))), `ingested ${i}`);
  assertEquals(db.getSync(key(0), { snapshot }), undefined);
  assertEquals(text(db.getSync(key(1), { snapshot })), "2-1".padEnd(40, "x"));
  assertEquals(commits.at(-1), {
    sequence: db.sequence,
    operations: [],
    ingested: { first: key(0), last: key(499) },
  });
  await db.put(key(1), bytes("later"));
  await db.compactRange();
  assertEquals(await db.ingest([[bytes("zz"), bytes("far")]]), 1);
  assertEquals(db.stats().levels.map(({ tables }) => tables).findLastIndex((n) => n > 0), 6);
  const after = fileSystem.crash(() => 0); // an ingest is durable without a sync
  await db.close();
  await using reopened = await Database.open("/db", { fileSystem: after });
  assertEquals(text(reopened.getSync(key(0))), "ingested 0");
  assertEquals(text(reopened.getSync(bytes("zz"))), "far");
  assertEquals((await reopened.verify()).problems, []);
});

Deno.test("`Database.ingest()` refuses a run that is not sorted, and leaves nothing behind", async () => {
  const fileSystem = new MemoryFileSystem();
  await using db = await Database.open("/db", { fileSystem });
  const before = fileSystem.list("/db");
  const run: [Uint8Array, Uint8Array][] = [[key(1), key(1)], [key(2), key(2)], [key(2), key(3)]];
  const error = await assertRejects(() => db.ingest(run), OrderError);
  assertEquals(error.index, 2);
  await assertRejects(() => db.ingest([[new Uint8Array(2 ** 20 + 1), key(1)]]), LimitError);
  await assertRejects(
    () => db.ingest([], { signal: AbortSignal.abort(new Error("no")) }),
    Error,
    "no",
  );
  assertEquals([fileSystem.list("/db"), db.sequence], [before, 0]);
  assertEquals(await db.ingest([]), 0);
});

Deno.test("`Database.compactRange()` drops what is deleted, and `approximateSize()` sees it", async () => {
  await using db = await Database.open("/db", {
    fileSystem: new MemoryFileSystem(),
    memtableBytes: 30_000,
    compression: "none",
  });
  await fill(db);
  await db.compactRange();
  const { levels } = db.stats();
  assertEquals(levels.filter(({ tables }) => tables > 0).length, 1);
  const whole = db.approximateSize();
  assert(whole > 2400 * 40 && whole < 2400 * 80, `${whole} bytes`);
  const half = db.approximateSize({ from: key(0), to: key(1500) });
  assert(Math.abs(half - whole / 2) < whole / 10, `${half} of ${whole}`);
  assertEquals(db.approximateSize({ from: bytes("a") }), 0);
  await db.deleteRange(key(100), key(2900));
  await db.compactRange({ from: key(0), to: key(9999) });
  assertEquals(keysOf(db).length, 160);
  assert(db.approximateSize() < whole / 10);
});

ifAllowed.test("`Database.checkpoint()` copies the state of one moment while writes go on", async () => {
  for (const fileSystem of [new MemoryFileSystem(), new RealFileSystem()]) {
    const path = fileSystem instanceof RealFileSystem ? await Deno.makeTempDir() : "/top";
    await using db = await Database.open(`${path}/db`, { fileSystem, memtableBytes: 20_000 });
    await fill(db, 500);
    const expected = [...db.iterator()];
    const copying = db.checkpoint(`${path}/copy`);
    await db.put(bytes("later"), bytes("1"));
    await copying;
    await assertRejects(() => db.checkpoint(`${path}/copy`), DatabaseExistsError);
    {
      await using copy = await Database.open(`${path}/copy`, { fileSystem });
      assertEquals([...copy.iterator()], expected);
      await copy.put(bytes("own"), bytes("1"), { sync: true });
      assertEquals((await copy.verify()).problems, []);
    }
    assertEquals(db.getSync(bytes("own")), undefined);
    await db.close();
    if (fileSystem instanceof RealFileSystem) await Deno.remove(path, { recursive: true });
  }
});

Deno.test("`Database.verify()` names the table and the block of each damage", async () => {
  const fileSystem = new MemoryFileSystem();
  await using db = await Database.open("/db", { fileSystem, memtableBytes: 20_000 });
  await fill(db, 500);
  await db.compactRange();
  const sound = await db.verify();
  assertEquals([sound.problems, sound.entries], [[], 400]);
  const name = fileSystem.list("/db").filter((name) => name.endsWith(".ldb")).sort()[0]!;
  fileSystem.contents(`/db/${name}`)[3]! ^= 1;
  const { problems } = await db.verify();
  assertEquals(problems.map(({ file, offset }) => [file, offset]), [[`/db/${name}`, 0]]);
  const stop = AbortSignal.abort(new Error("enough"));
  await assertRejects(() => db.verify({ signal: stop }), Error, "enough");
});

Deno.test("`Database.repair()` saves what can be read and keeps deleted keys deleted", async () => {
  const fileSystem = new MemoryFileSystem();
  const options = { fileSystem, memtableBytes: 30_000, blockBytes: 512 };
  {
    await using db = await Database.open("/db", options);
    await fill(db, 2000);
  }
  const tables = () => fileSystem.list("/db").filter((name) => name.endsWith(".ldb")).sort();
  fileSystem.contents(`/db/${tables()[0]!}`)[40]! ^= 1;
  await assertRejects(async () => {
    await using db = await Database.open("/db", options);
    await db.compactRange();
  });
  const report = await Database.repair("/db", { fileSystem });
  assert(report.problems.length >= 1 && report.problems.length < 3);
  {
    await using db = await Database.open("/db", options);
    const keys = new Set(keysOf(db));
    assert(keys.size > 1500 && keys.size <= 1620, `${keys.size} keys`);
    assertEquals((await db.verify()).problems, []);
    for (let i = 0; i < 2000; i++) {
      const value = text(db.getSync(key(i)));
      if (value !== undefined) assert(/^[012]-\d+x+$/.test(value));
    }
  }
  // Without CURRENT and manifest, from the tables and logs alone.
  for (const name of fileSystem.list("/db")) {
    if (/^(CURRENT|MANIFEST-.*)$/.test(name)) fileSystem.remove(`/db/${name}`);
  }
  await assertRejects(() => Database.open("/db", options), CorruptionError);
  const second = await Database.repair("/db", { fileSystem });
  assertEquals(second.problems.map(({ file }) => file), ["/db/CURRENT"]);
  await using db = await Database.open("/db", options);
  assertEquals(keysOf(db).length, second.entries);
});

ifAllowed.test("`Database.destroy()` removes its files only, and not under an open database", async () => {
  const path = await Deno.makeTempDir();
  {
    await using _db = await Database.open(path);
    await assertRejects(() => Database.destroy(path), DatabaseLockedError);
  }
  await Deno.writeTextFile(`${path}/mine.txt`, "kept");
  await Database.destroy(path);
  assertEquals([...Deno.readDirSync(path)].map(({ name }) => name).sort(), ["LOCK", "mine.txt"]);
  await Deno.remove(`${path}/mine.txt`);
  await Database.destroy(path);
  await (await Database.open(path)).close();
  await Database.destroy(path);
  await assertRejects(() => Deno.stat(path), Deno.errors.NotFound);
});

Deno.test("`Database` with `ttl` judges entries at the time of the read or the snapshot", async () => {
  let nowMs = 1_000;
  using _clock = stub(Date, "now", () => nowMs);
  const fileSystem = new MemoryFileSystem();
  const options = { fileSystem, ttl: true, memtableBytes: 4096 };
  const commits: CommittedBatch[] = [];
  {
    await using db = await Database.open("/db", options);
    using _listener = db.onCommit((batch) => commits.push(batch));
    await db.put(bytes("short"), bytes("1"), { ttlMs: 30 });
    await db.put(bytes("long"), bytes("2"), { ttlMs: 1e6 });
    await db.put(bytes("none"), bytes("3"));
    await db.write([{ type: "put", key: bytes("past"), value: bytes("4"), expires: 5 }]);
    assertEquals(keysOf(db), ["long", "none", "short"]);
    assertEquals(db.getSync(bytes("past")), undefined);
    const [first] = commits[0]!.operations;
    assert(first!.type === "put" && first!.expires! > Date.now());
    using snapshot = db.snapshot();
    nowMs += 45;
    assertEquals(db.getSync(bytes("short")), undefined);
    assertEquals(text(db.getSync(bytes("short"), { snapshot })), "1");
    assertEquals([...db.keys({ reverse: true })].map(text), ["none", "long"]);
    await db.compactRange();
    assertEquals(text(db.getSync(bytes("short"), { snapshot })), "1");
    snapshot[Symbol.dispose]();
    await db.compactRange();
    assertEquals((await db.verify()).entries, 2);
    await assertRejects(() => db.put(bytes("a"), bytes("b"), { ttlMs: 0 }), DatabaseOptionsError);
  }
  await assertRejects(() => Database.open("/db", { fileSystem, ttl: false }), DatabaseOptionsError);
  await using db = await Database.open("/db", { fileSystem });
  assertEquals(text(db.getSync(bytes("none"))), "3");
  await using plain = await Database.open("/plain", { fileSystem });
  await assertRejects(() => plain.put(bytes("a"), bytes("b"), { ttlMs: 5 }), DatabaseOptionsError);
});

Deno.test("`Database` writes zstd only where it is declared not to be LevelDB's", async () => {
  const fileSystem = new MemoryFileSystem();
  const compression = "zstd" as const;
  await assertRejects(
    () => Database.open("/db", { fileSystem, compression }),
    DatabaseOptionsError,
  );
  const options = { fileSystem, compression, levelDbCompatible: false, memtableBytes: 20_000 };
  {
    await using db = await Database.open("/db", options);
    await fill(db, 500);
    await db.compactRange();
    assertEquals(keysOf(db).length, 400);
  }
  await using db = await Database.open("/db", { fileSystem });
  assertEquals((await db.verify()).entries, 400);
});

Deno.test("`Database.changes()` gives batches from the logs and then as they come", async () => {
  const fileSystem = new MemoryFileSystem();
  await using db = await Database.open("/db", { fileSystem, memtableBytes: 3000 });
  for (let i = 0; i < 200; i++) await db.put(key(i), bytes("value".repeat(5)));
  const seen: string[] = [];
  const abort = new AbortController();
  const reading = (async () => {
    for await (const { sequence, operations } of db.changes({ since: 20, signal: abort.signal })) {
      assertEquals(sequence, 21 + seen.length);
      for (const operation of operations) seen.push(text(operation.key)!);
      if (seen.length === 230) abort.abort(new Error("done"));
    }
  })();
  // The reader may end before the last write has returned.
  const aborted = assertRejects(() => reading, Error, "done");
  for (let i = 200; i < 250; i++) {
    await db.batch().put(key(i), bytes("later")).write();
    if (i % 10 === 0) await new Promise((resolve) => setTimeout(resolve, 0));
  }
  await aborted;
  assertEquals(seen, Array.from({ length: 230 }, (_, i) => text(key(i + 20))!));
  await using small = await Database.open("/small", {
    fileSystem,
    memtableBytes: 3000,
    retainLogBytes: 0,
  });
  for (let i = 0; i < 200; i++) await small.put(key(i), bytes("value".repeat(5)));
  const error = await assertRejects(() => small.changes({ since: 1 }).next(), ChangesGoneError);
  assert(error.oldest > 100 && error.oldest <= 200);
  assertEquals((await small.changes({ since: error.oldest - 0 }).next()).done, false);
});

Deno.test("`DatabaseOptions.retainLogBytes` keeps as many flushed logs as fit", async () => {
  const sizes: number[] = [];
  for (const retainLogBytes of [0, 10_000, 30_000]) {
    const fileSystem = new MemoryFileSystem();
    await using db = await Database.open("/db", {
      fileSystem,
      memtableBytes: 3000,
      retainLogBytes,
    });
    for (let i = 0; i < 2000; i++) await db.put(key(i), bytes("value".repeat(5)));
    const logs = fileSystem.list("/db").filter((name) => name.endsWith(".log")).sort();
    // The last one is in use.
    const kept = logs.slice(0, -1).reduce((sum, name) => {
      const file = fileSystem.open(`/db/${name}`);
      const size = file.size();
      file.close();
      return sum + size;
    }, 0);
    assert(kept <= retainLogBytes, `${kept} bytes were kept`);
    sizes.push(kept);
  }
  assertEquals(sizes[0], 0);
  assert(sizes[1]! > 5000 && sizes[2]! > 20_000, `${sizes}`);
});

Deno.test("`Database.watch()` gives the operations of a range, from the call on", async () => {
  const db = await Database.open("/db", { fileSystem: new MemoryFileSystem() });
  const events = db.watch({ gte: bytes("b"), lt: bytes("d") });
  await db.batch().put(bytes("a"), bytes("1")).put(bytes("b"), bytes("2")).delete(bytes("c"))
    .write();
  await db.deleteRange(bytes("a"), bytes("z"));
  await db.close();
  const seen: unknown[] = [];
  for await (const { type, key, sequence } of events) seen.push([type, text(key), sequence]);
  assertEquals(seen, [["put", "b", 2], ["delete", "c", 3], ["delete", "b", 5]]);
});

/** Compressed, the tables would be too small to be worth a worker. */
const IN_WORKER = { compaction: "worker", memtableBytes: 500_000, compression: "none" } as const;
/** The two tests of the worker run only on Deno. */
const ONLY_DENO = { ignore: !("deno" in process.versions) };

ifAllowed.test(
  "`Database` compacts in a worker as in its own thread (needs Deno)",
  ONLY_DENO,
  async () => {
    const path = await Deno.makeTempDir();
    {
      const { run } = CompactionWorker.prototype, jobs = [];
      using _ = stub(CompactionWorker.prototype, "run", function (...args) {
        jobs.push(run.apply(this, args));
        return jobs.at(-1);
      });
      await using db = await Database.open(path, IN_WORKER);
      // This thread compacts until the worker has started.
      await until(async () => {
        for (let i = 0; i < 4000; i++) {
          await db.put(key(i * 7919 % 2000), bytes(`${i}`.padEnd(1000, "y")));
        }
        await db.compactRange();
        return jobs.length > 0;
      });
      assertEquals(keysOf(db).length, 2000);
      assert((await jobs[0]).length > 0);
      assertEquals((await db.verify()).problems, []);
    }
    await using db = await Database.open(path);
    assertEquals(text(db.getSync(key(1919))), "2001".padEnd(1000, "y"));
    await db.close();
    await Deno.remove(path, { recursive: true });
  },
);

ifAllowed.test(
  "`Database` compacts in its own thread where a worker does not start or dies (needs Deno)",
  ONLY_DENO,
  async () => {
    const { postMessage } = Worker.prototype;
    let failures = 0;
    const deaths = [
      (worker) => worker.emit("error", new Error("no such script")),
      (worker) => worker.terminate(),
    ];
    for (const die of deaths) {
      const path = await Deno.makeTempDir();
      {
        using _ = stub(Worker.prototype, "postMessage", function (message, transfers) {
          const isFlush = transfers !== undefined;
          if (isFlush) return postMessage.call(this, message, transfers);
          failures++;
          queueMicrotask(() => die(this));
        });
        await using db = await Database.open(path, IN_WORKER);
        failures = 0;
        await until(async () => {
          for (let i = 0; i < 3000; i++) {
            await db.put(key(i % 1800), bytes(`${i}`.padEnd(1000, "y")));
          }
          await db.compactRange();
          return failures > 0;
        });
        assertEquals([keysOf(db).length, failures], [1800, 1]);
        assertEquals((await db.verify()).problems, []);
      }
      await Deno.remove(path, { recursive: true });
    }
  },
);

Deno.test("`Database` keeps its caches inside `memoryBytes`", async () => {
  const memoryBytes = 2 ** 20;
  await using db = await Database.open("/db", { fileSystem: new MemoryFileSystem(), memoryBytes });
  for (let i = 0; i < 30_000; i++) await db.put(key(i), bytes(`${i}`.padEnd(120, "z")));
  for (let i = 0; i < 30_000; i += 3) db.getSync(key(i * 7919 % 30_000));
  const { blockCache, tableCache, memtable } = db.stats();
  assert(blockCache.sizeBytes > memoryBytes / 4, "the cache is used");
  const used = blockCache.sizeBytes + tableCache.sizeBytes + 2 * memtable.sizeBytes;
  assert(used <= memoryBytes, `${used} bytes`);
});

Deno.test("`Database` refuses reads through a disposed snapshot or after `close()`", async () => {
  const db = await Database.open("/db", { fileSystem: new MemoryFileSystem() });
  await db.put(bytes("a"), bytes("1"));
  const snapshot = db.snapshot();
  const iterator = db.iterator({ snapshot });
  snapshot[Symbol.dispose]();
  assertThrows(() => db.getSync(bytes("a"), { snapshot }), DatabaseClosedError);
  assertEquals(iterator.nextSync(), [bytes("a"), bytes("1")]);
  await db.close();
  await db.close();
  assertThrows(() => db.getSync(bytes("a")), DatabaseClosedError);
  assertThrows(() => db.iterator(), DatabaseClosedError);
  await assertRejects(() => db.put(bytes("a"), bytes("1")), DatabaseClosedError);
});

Deno.test("`Database.open()` refuses sizes that are none", async () => {
  const fileSystem = new MemoryFileSystem();
  for (const size of [NaN, -1, 1.5, Infinity]) {
    const options = { fileSystem, memtableBytes: size };
    await assertRejects(() => Database.open("/db", options), DatabaseOptionsError);
  }
  await using db = await Database.open("/db", { fileSystem, cacheBytes: 0, retainLogBytes: 0 });
  await fill(db, 100);
  await db.compactRange();
  assertEquals(text(db.getSync(key(1))), "2-1".padEnd(40, "x"));
  assertEquals(text(db.getSync(key(1))), "2-1".padEnd(40, "x"));
});

Deno.test("`Database` keeps values of megabytes through log, tables and zstd", async () => {
  const fileSystem = new MemoryFileSystem();
  for (const compression of ["snappy", "zstd"] as const) {
    const path = `/${compression}`;
    const options = { fileSystem, compression, levelDbCompatible: false };
    const values = [3, 5].map((n) => new Uint8Array(n * 2 ** 20 + 7).fill(n));
    {
      await using db = await Database.open(path, options);
      for (const value of values) await db.put(key(value.length), value);
      await db.compactRange();
      await db.put(bytes("in the log"), values[0]!);
    }
    await using db = await Database.open(path, options);
    for (const value of values) assertEquals(db.getSync(key(value.length)), value);
    assertEquals(db.getSync(bytes("in the log"))!.length, values[0]!.length);
  }
});

Deno.test("`Database.watch()` gives each of 3,000 watchers the operations of its range", async () => {
  await using db = await Database.open("/db", { fileSystem: new MemoryFileSystem() });
  const ranges: KeyRange[] = [
    {},
    { from: key(5) },
    { to: key(5) },
    { prefix: Uint8Array.of() },
    { prefix: Uint8Array.of(0xff) },
    { from: Uint8Array.of(1, 0xff), to: Uint8Array.of(2) },
    { from: Uint8Array.of(1), to: Uint8Array.of(2, 0) },
  ];
  for (let i = 0; i < 3000; i++) {
    if (i % 3 === 0) ranges.push({ gte: key(i), lte: key(i) });
    else if (i % 3 === 1) ranges.push({ prefix: key(i).subarray(0, 1 + i % 8) });
    else ranges.push({ gt: key(i), lt: key(i + 20) });
  }
  const watches = ranges.map((range) => db.watch(range));
  const keys = Array.from({ length: 40 }, (_, i) => key(i * 77));
  for (const first of [1, 2, 0xff]) {
    keys.push(Uint8Array.of(first), Uint8Array.of(first, 0), Uint8Array.of(first, 0xff, 1));
  }
  await db.write(keys.map((key) => ({ type: "put", key, value: key })));
  const expected = ranges.map((range) => {
    const there = new Set([...db.keys(range)].map(String));
    return keys.map(String).filter((key) => there.has(key));
  });
  await db.close();
  const seen = await Promise.all(watches.map(async (watch) => {
    return (await Array.fromAsync(watch)).map((event) => String(event.key));
  }));
  assertEquals(seen, expected);
  assert(seen.flat().length > 1000);
});
