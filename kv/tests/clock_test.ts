import { assertEquals } from "@std/assert";
import { stub } from "@std/testing/mock";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { Database, MemoryFileSystem } from "../mod.ts";

const KEY = Uint8Array.of(1);

Deno.test("`Database` expires entries by its `clock`", async () => {
  const clock = new ManualClock(1_000);
  const fileSystem = new MemoryFileSystem();
  await using db = await Database.open("/db", { fileSystem, ttl: true, clock });
  await db.transaction((tx) => {
    tx.put(KEY, KEY, { ttlMs: 500 });
    assertEquals(tx.expiresSync(KEY), 1_500);
  });
  await db.compactRange();
  await clock.advance(499);
  using snapshot = db.snapshot();
  assertEquals(db.expiresSync(KEY), 1_500);
  await clock.advance(1);
  assertEquals([db.getSync(KEY), [...db.keys()]], [undefined, []]);
  assertEquals(db.getSync(KEY, { snapshot }), KEY);
});

ifAllowed.test("`Database` syncs, compacts and closes while fake timers stand still", async () => {
  const path = Deno.makeTempDirSync();
  {
    const never = (() => 0) as never;
    using _timeout = stub(globalThis, "setTimeout", never);
    using _immediate = stub(globalThis, "setImmediate" as "setTimeout", never);
    using _microtask = stub(globalThis, "queueMicrotask", never);
    using _monotonic = stub(performance, "now", () => 0);
    using _date = stub(Date, "now", () => 7);
    await using db = await Database.open(path, { ttl: true, memtableBytes: 2_000 });
    for (let i = 0; i < 250; i++) {
      await db.put(Uint8Array.of(i), new Uint8Array(200), { sync: i % 10 === 0, ttlMs: 1 });
    }
    await db.compactRange();
    assertEquals([[...db.keys()].length, db.expiresSync(KEY)], [250, 8]);
  }
  Deno.removeSync(path, { recursive: true });
});
