// Slow: it opens a store again after each of many faults.
import { assert, assertEquals, assertRejects } from "@std/assert";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { areWorkersUseful, FLUSH_THREAD, FlushThread } from "./flush_thread.ts";
import { Memtable } from "../engine/memtable.ts";
import { Database, type DatabaseOptions, MemoryFileSystem } from "../mod.ts";

const keyOf = (i: number) => new TextEncoder().encode(`${i}`.padStart(6, "0"));
const VALUE = new Uint8Array(100).fill(7);
const count = (db: Database) => [...db.keys()].length;
const workerStarted = () => until(() => FLUSH_THREAD.isReady());

/** A database whose last write has begun the second memtable. */
async function justRotated(options: DatabaseOptions = { memtableBytes: 20_000 }) {
  if (options.compaction === "worker") await workerStarted();
  const fileSystem = new MemoryFileSystem();
  const db = await Database.open("/db", { fileSystem, ...options });
  let written = 0;
  while (fileSystem.list("/db").filter((name) => name.endsWith(".log")).length < 2) {
    await db.put(keyOf(written++), VALUE);
  }
  return { fileSystem, db, written };
}

Deno.test("A flush is spread over the following writes, and readers see both memtables", async () => {
  const { db, written, fileSystem } = await justRotated();
  await using _ = db;
  await using reader = await Database.open("/db", { fileSystem, readOnly: true });
  for (const source of [db, reader]) {
    await using changes = source.changes({ since: 0 });
    for (let i = 1; i <= written; i++) assertEquals((await changes.next()).value.sequence, i);
  }
  let next = written;
  for (; db.stats().counters.flushes === 0; next++) {
    assertEquals([db.getSync(keyOf(0)), count(db)], [VALUE, next]);
    await db.put(keyOf(next), VALUE);
  }
  assert(next > written * 1.25 && next < written * 1.75, `${written}, then ${next}`);
  assertEquals(count(db), next);
});

Deno.test("A durable write during a flush makes the writes before it durable", async () => {
  const { db, written, fileSystem } = await justRotated({});
  await using _ = db;
  await db.put(keyOf(written), VALUE, { sync: true });
  await using again = await Database.open("/db", { fileSystem: fileSystem.crash(() => 0) });
  assertEquals(count(again), written + 1);
});

Deno.test("`Database.changes()` catches up from the logs while writes go on", async () => {
  await using db = (await justRotated()).db;
  await using changes = db.changes({ since: db.sequence - 1 });
  for (let i = 0; i < 300; i++) {
    assertEquals((await changes.next()).value.sequence, db.sequence);
    await db.put(keyOf(i), VALUE);
  }
});

Deno.test("`maxOpenTables` bounds descriptors, while indexes stay in memory", async () => {
  const fileSystem = new MemoryFileSystem();
  await using db = await Database.open("/db", { fileSystem, maxOpenTables: 2, cacheBytes: 0 });
  for (let i = 0; i < 10; i++) await db.ingest([[keyOf(i), VALUE]]);
  const held = new Set<unknown>();
  const open = fileSystem.open.bind(fileSystem);
  fileSystem.open = (path) => {
    const file = open(path);
    held.add(file);
    file.close = () => void held.delete(file);
    return file;
  };
  for (let i = 0; i < 30; i++) assertEquals(db.getSync(keyOf(i % 10)), VALUE);
  assertEquals([held.size, db.stats().tableCache.tables], [2, 10]);
});

const IN_WORKER: DatabaseOptions = { memtableBytes: 20_000, compaction: "worker" };

function tablesOf(fileSystem: MemoryFileSystem): Uint8Array[] {
  return fileSystem.list("/db").filter((name) => name.endsWith(".ldb"))
    .map((name) => fileSystem.contents(`/db/${name}`));
}

/** Replaces the worker until it is disposed. */
function replaceWorker(encode: FlushThread["encode"]): Disposable {
  FLUSH_THREAD.encode = encode;
  return { [Symbol.dispose]: () => Reflect.deleteProperty(FLUSH_THREAD, "encode") };
}

ifAllowed.test("A worker's flush gives the same tables as one in this thread", async () => {
  const replies: unknown[][] = [];
  const encode = FLUSH_THREAD.encode.bind(FLUSH_THREAD);
  using _ = replaceWorker(async (request) => replies[replies.length] = await encode(request));
  const [here, away] = [await justRotated(), await justRotated(IN_WORKER)];
  await Promise.all([here.db.close(), away.db.close()]);
  assertEquals(replies.map((tables) => tables.length), [1]);
  assertEquals(tablesOf(away.fileSystem).length, 1);
  assertEquals(tablesOf(away.fileSystem), tablesOf(here.fileSystem));
});

ifAllowed.test("A worker flushes a memtable that a reader has put in order in part", async () => {
  await workerStarted();
  const fileSystem = new MemoryFileSystem();
  await using db = await Database.open("/db", { fileSystem, ...IN_WORKER });
  for (let i = 0; i < 1000; i++) {
    await db.put(keyOf(i * 7 % 1000), VALUE);
    if (i % 90 === 0) assertEquals(count(db), i + 1);
  }
  assert(db.stats().counters.flushes >= 3);
  assertEquals([...db.keys()], Array.from({ length: 1000 }, (_, i) => keyOf(i)));
});

ifAllowed.test("Writers that don't wait take a flush back from a worker that is behind", async () => {
  const late = Promise.withResolvers<void>();
  const encode = FLUSH_THREAD.encode.bind(FLUSH_THREAD);
  using _ = replaceWorker((request) => late.promise.then(() => encode(request)));
  const { db, written, fileSystem } = await justRotated(IN_WORKER);
  const writes = [];
  while (db.stats().counters.flushes === 0) {
    writes.push(db.put(keyOf(written + writes.length), VALUE));
  }
  assert(writes.length > 1.9 * written && writes.length < 2.1 * written, `${writes.length}`);
  late.resolve();
  await Promise.all(writes);
  await db.close();
  assertEquals(tablesOf(fileSystem).length, 2);
  await using again = await Database.open("/db", { fileSystem });
  assertEquals(count(again), written + writes.length);
});

ifAllowed.test("A flush goes on in this thread when the worker fails", async () => {
  const broken = new FlushThread(new URL("data:text/javascript,throw new Error('broken')"));
  using _ = replaceWorker((request) => broken.encode(request));
  const { db, written } = await justRotated(IN_WORKER);
  await using _db = db;
  for (let i = written; i < 5 * written; i++) await db.put(keyOf(i), VALUE);
  assert(db.stats().counters.flushes >= 2);
  assertEquals(count(db), 5 * written);
  const plan = {
    oldest: 0,
    expired: undefined,
    deeper: [],
    compression: "none",
    blockBytes: 1,
  } as const;
  const encode = () => broken.encode({ plan, copy: new Memtable().copy() });
  await until(async () => (await assertRejects(encode, Error)).message.includes("broken"));
});

Deno.test("By default, the worker flushes only under load", {
  ignore: !areWorkersUseful(),
  sanitizeOps: true,
  sanitizeResources: true,
}, async () => {
  await workerStarted();
  let requests = 0;
  const encode = FLUSH_THREAD.encode.bind(FLUSH_THREAD);
  using _ = replaceWorker((request) => {
    requests++;
    return encode(request);
  });

  /** Without a pause, no write is awaited until all are made. */
  async function usesWorker(options: DatabaseOptions, pauseMs?: number): Promise<boolean> {
    const before = requests;
    const clock = new ManualClock();
    const folder = Deno.makeTempDirSync();
    const value = new Uint8Array(8);
    {
      await using db = await Database.open(folder, { memtableBytes: 1 << 20, clock, ...options });
      const writes = [];
      for (let i = 0; i < 50_000; i += 5_000) {
        const keys = Array.from({ length: 5_000 }, (_, at) => keyOf(i + at));
        writes.push(db.write(keys.map((key) => ({ type: "put", key, value }))));
        if (pauseMs === undefined) continue;
        await writes.at(-1);
        await clock.advance(pauseMs);
      }
      await Promise.all(writes);
      assertEquals(count(db), 50_000);
    }
    Deno.removeSync(folder, { recursive: true });
    return requests > before;
  }

  assertEquals(await usesWorker({}, 1), true);
  assertEquals(await usesWorker({}, 1_000), false);
  assertEquals(await usesWorker({}), false);
  assertEquals(await usesWorker({ compaction: "thread" }, 1), false);
  assertEquals(await usesWorker({ memoryBytes: 8 << 20 }, 1), false);
});
