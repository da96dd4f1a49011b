import { assert, assertEquals } from "@std/assert";
import { Database, type DatabaseOptions, MemoryFileSystem } from "./mod.ts";

const keyOf = (i: number) => new TextEncoder().encode(`${i}`.padStart(6, "0"));
const VALUE = new Uint8Array(100).fill(7);
const count = (db: Database) => [...db.keys()].length;

/** A database whose last write has begun the second memtable. */
async function justRotated(options: DatabaseOptions = { memtableBytes: 20_000 }) {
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
