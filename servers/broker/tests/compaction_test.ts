// @ts-nocheck: tests need no type annotations
import { assert, assertEquals, assertLess } from "@std/assert";
import { MemoryFileSystem } from "../../../_internal/disk/memory_file_system.ts";
import { ManualClock } from "../../../_internal/manual_clock.ts";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { bytes, readAll, testBroker, text } from "../kafka/_test_broker.ts";
import { compact } from "../log/cleaner.ts";
import { LogReplica, LogStore } from "../log/mod.ts";

const HOUR_MS = 3_600_000;
const START_MS = Date.UTC(2030, 0, 1);
const CONFIGS = { "cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0.01 };

const record = (key, value) => ({ key: bytes(key), value: value && bytes(value) });
const show = (records) => [...records].map(({ key, value }) => `${text(key)}=${text(value)}`);

/** Compacts all of a log twice, which removes its tombstones. */
async function compactFully(log) {
  log.roll();
  await log.flush();
  const times = { oldestTombstone: Infinity, latestTimestamp: Infinity };
  await compact(log, { cleanOffset: await compact(log, { cleanOffset: 0, ...times }), ...times });
}

Deno.test("a tombstone lasts from its first compaction, whatever its timestamp", async () => {
  for (const ageMs of [48 * HOUR_MS, 0, -48 * HOUR_MS]) {
    const fileSystem = new MemoryFileSystem();
    const runAt = async (hours, records = []) => {
      const clock = new ManualClock(START_MS + hours * HOUR_MS);
      await using broker = testBroker({ fileSystem, clock });
      await broker.client.createTopic("t", { configs: { ...CONFIGS, "segment.bytes": 100 } });
      for (const next of [...records, record("b", "2"), record("b", "2")]) {
        await broker.client.producer().send("t", { ...next, timestamp: START_MS - ageMs });
        await broker.service.maintain();
      }
      return show(await readAll(broker.client, "t")).filter((line) => line !== "b=2");
    };

    assertEquals(await runAt(0, [record("a", "1"), record("a", null)]), ["a=null"]);
    assertEquals(await runAt(23), ["a=null"]);
    assertEquals(await runAt(25), []);
  }
});

Deno.test("compaction merges the segments of records that came far apart", async () => {
  const clock = new ManualClock(START_MS);
  await using broker = testBroker({ clock });
  const configs = { ...CONFIGS, "max.compaction.lag.ms": 1_000 };
  await broker.client.createTopic("t", { configs });
  for (let index = 0; index < 30; index++) {
    await broker.client.producer().send("t", {
      ...record(`${index}`, "1"),
      timestamp: clock.now(),
    });
    await clock.advance(2_000);
    await broker.service.maintain();
  }

  const name = broker.store.names().find((name) => name.startsWith("topic:"));
  assertLess(broker.store.log(name).segments.length, 3);
  assertEquals((await readAll(broker.client, "t")).length, 30);
});

Deno.test("no power cut in a merge loses a record, or brings a deleted key back", async () => {
  const fileSystem = new MemoryFileSystem();
  await using store = LogStore.open("data", { fileSystem });
  for (const key of "abc") {
    store.log("t").append([record(key, "1")]);
    store.log("t").roll();
  }
  await store.log("t").flush();
  const before = fileSystem.changes;
  await store.log("t").merge(3, Infinity);

  for (let at = before; at <= fileSystem.changes; at++) {
    const options = { fileSystem: fileSystem.crash(randomIntegers(at), at) };
    {
      await using after = LogStore.open("data", options);
      assertEquals(show(after.log("t").records(0)), ["a=1", "b=1", "c=1"]);
      for (const next of [record("c", null), record("d", "1")]) after.log("t").append([next]);
      await compactFully(after.log("t"));
    }
    await using later = LogStore.open("data", options);
    assertEquals(show(later.log("t").records(0)), ["a=1", "b=1", "d=1"]);
  }
});

Deno.test("a copy that has missed a tombstone drops its key, also across a power cut", async () => {
  const fileSystem = new MemoryFileSystem();
  await using follower = LogStore.open("data", { fileSystem });
  await using leader = LogStore.open();
  const source = leader.log("t");
  const pull = (offset) => Promise.resolve(LogReplica.piece(source, offset));
  const catchUp = async (log) => {
    assert(await LogReplica.copy(log, source.endOffset, pull));
    await log.flush();
    return show(log.records(0));
  };

  source.append([record("gone", "1"), record("kept", "1")]);
  await catchUp(follower.log("t"));
  source.append([record("gone", null), record("new", "1")]);
  source.append([record("last", "1")]);
  await compactFully(source);

  const before = fileSystem.changes;
  await catchUp(follower.log("t"));
  for (let at = before; at <= fileSystem.changes; at++) {
    const options = { fileSystem: fileSystem.crash(randomIntegers(at), at) };
    await using after = LogStore.open("data", options);
    assertEquals(await catchUp(after.log("t")), ["kept=1", "new=1", "last=1"]);
  }
});

Deno.test("a log is not compacted while it is held for a copy", async () => {
  await using store = LogStore.open();
  const log = store.log("t");
  log.append([record("a", "1"), record("a", "2")]);

  const release = log.hold();
  await compactFully(log);
  assertEquals(show(log.records(0)), ["a=1", "a=2"]);

  release();
  await compactFully(log);
  assertEquals(show(log.records(0)), ["a=2"]);
});

Deno.test("a drop reaches a follower even if the leader's own retention came first", async () => {
  await using leader = LogStore.open();
  await using follower = LogStore.open();
  const replicas = [leader, follower].map((store) => new LogReplica(store, new ManualClock()));
  const propose = (command) => Promise.resolve(replicas.map((each) => each.apply(command, 1))[0]);
  await replicas[0].lead({ propose, admit() {} }, "t");
  const log = replicas[0].writable("t");
  log.append([record("a", "1")]);
  await log.flush();

  await leader.log("t").dropBefore(1);
  await log.dropBefore(1);
  assertEquals(follower.log("t").startOffset, 1);
});
