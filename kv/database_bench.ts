/** The files are in memory, so these measure the store's own work and need no permission. */
import { MemoryFileSystem } from "../_internal/disk/memory_file_system.ts";
import { Database } from "./database.ts";

const ENTRIES = 10_000;
/** It shares no factor with the number of entries, so its multiples visit them all, out of order. */
const STRIDE = 7_919;
const keys = Array.from(
  { length: ENTRIES },
  (_, index) => new TextEncoder().encode(`user:${index * STRIDE % ENTRIES}`),
);
const value = new Uint8Array(100).fill(1);

const open = () => Database.open("/db", { fileSystem: new MemoryFileSystem() });

Deno.bench("`Database.put()` writes 1,000 entries", async (timer) => {
  await using db = await open();
  timer.start();
  for (let index = 0; index < 1_000; index++) await db.put(keys[index]!, value);
  timer.end();
});

const filled = await open();
for (const key of keys) await filled.put(key, value);
await filled.compactRange();

let reads = 0;
Deno.bench("`Database.getSync()` finds a key among 10,000", () => {
  filled.getSync(keys[reads++ % ENTRIES]!);
});

Deno.bench("`Database.iterator()` scans 10,000 entries", () => {
  for (const _entry of filled.iterator());
});
