import { assert, assertEquals, assertLessOrEqual } from "@std/assert";
import { turnIfDue } from "../../_internal/event_loop.ts";
import { immediate } from "../../_internal/time.ts";
import { CompactionJob } from "../compaction/compaction.ts";
import { Database, MemoryFileSystem } from "../mod.ts";

const key = (i: number) => new TextEncoder().encode(`k${i}`);

Deno.test("Long loops over promises of a database let timers run", async () => {
  await using db = await Database.open("/db", { fileSystem: new MemoryFileSystem() });
  await db.write(
    Array.from({ length: 1000 }, (_, i) => ({ type: "put", key: key(i), value: key(i) })),
  );
  const users = db.namespace("users", { keyEncoding: "utf8", valueEncoding: "json" });
  const scan = async (isOver: () => boolean) => {
    for await (const _ of db.iterator()) if (isOver()) break;
  };
  const steps: Record<string, (i: number, isOver: () => boolean) => unknown> = {
    put: (i) => db.put(key(i % 1000), key(i)),
    get: (i) => db.get(key(i % 1000)),
    has: (i) => db.has(key(i % 1000)),
    write: (i) => db.write([{ type: "delete", key: key(i % 1000 + 1000) }]),
    "for await": (_, isOver) => scan(isOver),
    namespace: (i) => users.put(`${i % 100}`, i),
    transaction: (i) => db.transaction((tx) => tx.put(key(i % 1000), key(i))),
    "read-only transaction": (i) =>
      db.transaction((tx) => tx.getSync(key(i % 1000)), { readOnly: true }),
  };
  for (const [name, step] of Object.entries(steps)) {
    let fired = false;
    const timer = setTimeout(() => fired = true, 0);
    for (let i = 0; !fired && i < 300_000; i++) await step(i, () => fired);
    clearTimeout(timer);
    assert(fired, `no timer ran during a loop over ${name}`);
  }
});

Deno.test("A few reads of large values let timers run", async () => {
  await using db = await Database.open("/db", { fileSystem: new MemoryFileSystem() });
  const pages = db.namespace("pages", { keyEncoding: "utf8", valueEncoding: "utf8" });
  for (const name of ["a", "b", "c"]) await pages.put(name, name.repeat(300_000));
  const reads = {
    get: () => pages.get("a"),
    getMany: () => pages.getMany(["a", "b"]),
    "for await": () => Array.fromAsync(pages.values()),
  };

  for (const [name, read] of Object.entries(reads)) {
    // The count of work starts at zero, and a turn is overdue.
    await turnIfDue(Infinity);
    await new Promise((resolve) => setTimeout(resolve, 20));
    let hasTurned = false;
    immediate(() => hasTurned = true);
    await read();
    assert(hasTurned, name);
  }
});

Deno.test("A put of a large value leaves most of its share of compaction to later turns", async () => {
  const VALUE_BYTES = 300_000;
  const options = { fileSystem: new MemoryFileSystem(), memtableBytes: 5 * VALUE_BYTES };
  await using db = await Database.open("/db", { ...options, compression: "none" });

  const { put } = CompactionJob.prototype;
  let merged = 0;
  let mostValues = 0;
  CompactionJob.prototype.put = function (...args): void {
    // A flush is a job too, and has no levels below it.
    if (this.plan.deeper?.length) merged++;
    put.apply(this, args);
  };
  try {
    for (let i = 0; i < 80; i++) {
      const before = merged;
      const written = db.put(key(i * 37 % 101), new Uint8Array(VALUE_BYTES));
      mostValues = Math.max(mostValues, merged - before);
      await written;
    }
  } finally {
    CompactionJob.prototype.put = put;
  }
  assert(merged > 40, "too little was compacted");
  assertLessOrEqual(mostValues, 1);
});

Deno.test("`CompactionJob.step()` positions its inputs in turns if their values are large", () => {
  let positioned = 0;
  const cursors = Array.from({ length: 3 }, () => ({
    valid: true,
    live: true,
    valueLength: 300_000,
    first: () => void positioned++,
  }));

  const job = new CompactionJob({}, cursors, {}, "a test");
  assertEquals(job.step(65_536), false);
  assertEquals(positioned, 1);
});
