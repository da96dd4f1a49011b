// @ts-nocheck: tests need no type annotations
/** Growth that shows only once the data has outgrown the first level, or the manifest its limit. */
import { assert, assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { until } from "../../_internal/testing/until.ts";
import { Database, MemoryFileSystem } from "../mod.ts";

const VALUE = new Uint8Array(16_000);
const LIVE_ENTRIES = 2_000;
const keyOf = (index) => Buffer.from(`${2e6 + index}`);

function settings(options) {
  const fileSystem = new MemoryFileSystem({ record: false });
  return { fileSystem, clock: new ManualClock(0), compression: "none", ...options };
}

Deno.test("a queue's deleted entries leave the disk", async () => {
  await using db = await Database.open("/db", settings());
  for (let index = 0; index < 4 * LIVE_ENTRIES; index++) {
    await db.batch().put(keyOf(index), VALUE).delete(keyOf(index - LIVE_ENTRIES)).write();
  }

  await until(() => !db.stats().compaction.running);
  assertEquals([...db.keys()].length, LIVE_ENTRIES);
  assert(db.approximateSize() < 2.5 * LIVE_ENTRIES * VALUE.length, `${db.approximateSize()}`);
});

Deno.test("a small write frees expired tables, unless a snapshot still reads them", async () => {
  const options = settings({ ttl: true });
  await using db = await Database.open("/db", options);
  for (let index = 0; index < 400; index++) await db.put(keyOf(index), VALUE, { ttlMs: 1_000 });
  await db.compactRange();
  const writeLater = async () => {
    await options.clock.advance(60_000);
    await db.put(keyOf(-1), VALUE);
    await until(() => !db.stats().compaction.running);
  };

  {
    using snapshot = db.snapshot();
    await writeLater();
    assertEquals([...db.keys({ snapshot })].length, 400);
  }

  await writeLater();
  assertEquals(db.approximateSize(), 0);
});

for (const failingCall of [undefined, "create", "rename"]) {
  Deno.test(`the manifest is renewed, with ${failingCall ?? "nothing"} failing`, async () => {
    const fileSystem = new MemoryFileSystem();
    await using db = await Database.open("/db", { fileSystem });
    const manifests = () => fileSystem.list("/db").filter((name) => name.startsWith("MANIFEST"));
    const [first] = manifests();
    fileSystem.fail = ({ name, path }) =>
      name === failingCall && /MANIFEST|dbtmp/.test(path) ? "ENOSPC" : undefined;

    // An edit holds each table's first and last key.
    const key = new Uint8Array(50_000);
    for (let round = 1; round <= 8; round++) {
      await db.put(key, Uint8Array.of(round));
      await db.compactRange();
    }

    assertEquals(manifests().map((name) => name === first), [failingCall !== undefined]);
    await using reopened = await Database.open("/db", { fileSystem: fileSystem.crash(() => 0) });
    assertEquals(await reopened.get(key), Uint8Array.of(8));
  });
}
