import { assert, assertEquals, assertGreater, assertRejects, assertThrows } from "@std/assert";
import { MemoryFileSystem } from "../../../_internal/disk/memory_file_system.ts";
import { readContents } from "../../common/disk/read_contents.ts";
import { replaceContents } from "../../../_internal/disk/replace_contents.ts";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../../_internal/testing/seeds.ts";
import { systemClock } from "../../../_internal/time.ts";
import { compact, retain } from "./cleaner.ts";
import { COMPRESSIONS } from "./compression.ts";
import { BrokerLogError, type LogReader, LogReplica, LogStore } from "./mod.ts";
import { encodeBatch, encodeMarker, RecordBatch } from "./record_batch.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const text = (data: Uint8Array | null) => data && new TextDecoder().decode(data);
const record = (key: string, value: string | null) => ({
  key: bytes(key),
  value: value === null ? null : bytes(value),
});
const contents = (log: LogReader) =>
  [...log.records(0)].map(({ offset, key, value }) => `${offset} ${text(key)}=${text(value)}`);
const fileOf = (disk: MemoryFileSystem, ending: string) => {
  const folder = `data/${disk.list("data").find((name) => /-[\da-f]{24}$/.test(name))}`;
  return `${folder}/${disk.list(folder).sort().find((name) => name.endsWith(ending))}`;
};

Deno.test("a log finds every record by offset and by time, across segments and a restart", async () => {
  const options = { fileSystem: new MemoryFileSystem(), segmentBytes: 20_000 };
  {
    await using store = LogStore.open("data", options);
    for (let i = 0; i < 300; i++) {
      store.log("a/B").append([{ ...record(`${i}`, "x".repeat(i * 3)), timestamp: i * 10 }]);
    }
    assertEquals(contents(store.log("a/B")), [], "nothing is durable yet");
  }
  await using store = LogStore.open("data", options);
  assertEquals(store.names(), ["a/B"]);
  const log = store.log("a/B");
  assert(log.segments.length > 5);
  for (let i = 0; i < 300; i++) {
    assertEquals(text(new RecordBatch(log.read(i, 1)).records()[0]!.key), `${i}`);
    assertEquals(log.findByTime(i * 10 - 5)?.offset, i);
  }
  assertEquals(log.findByTime(3000), undefined);
});

function checkCompressions(seed: number): void {
  const random = randomIntegers(seed);
  const records = Array.from({ length: 300 }, (_, offset) => ({
    offset,
    timestamp: 1e12 - offset,
    key: offset % 2 ? null : Uint8Array.from({ length: offset }, () => random(256)),
    value: bytes("abc".repeat(offset)),
    headers: [["é", null], ["é", bytes("1")]] as const,
  }));
  for (const compression of COMPRESSIONS) {
    const batch = new RecordBatch(encodeBatch(records, { now: 0, compression }));
    assertEquals(batch.validate(2 ** 20), false);
    assertEquals(batch.records(), records);
    if (compression === "none") continue;
    assertEquals(assertThrows(() => batch.validate(1000), BrokerLogError).code, "too_large");
    for (let round = 0; round < 20; round++) {
      const copy = batch.bytes.slice(0, batch.bytes.length - random(2) * random(100));
      copy[61 + random(200)] = random(256);
      try {
        new RecordBatch(copy).records(2 ** 20);
      } catch (error) {
        assert(error instanceof BrokerLogError, `${compression}: ${error}`);
      }
    }
  }
}

Deno.test("batches survive each compression, and bombs are stopped (seeded)", () => {
  for (const seed of drawSeeds(1)) checkCompressions(seed);
});

Deno.test("recovery cuts a torn tail, and names damage before it", async () => {
  const fileSystem = new MemoryFileSystem();
  const open = () => LogStore.open("data", { fileSystem });
  {
    await using store = open();
    for (const key of "abc") {
      store.log("t").append([record(key, "1")]);
      await store.log("t").flush();
    }
  }
  const path = fileOf(fileSystem, ".log");
  const file = fileSystem.contents(path);
  file[75]! ^= 1;
  {
    await using store = open();
    assertThrows(() => store.log("t"), BrokerLogError, `${path}: it is damaged at byte 8`);
  }
  file[75]! ^= 1;
  file[file.length - 1]! ^= 1;
  await using store = open();
  assertEquals(contents(store.log("t")), ["0 a=1", "1 b=1"]);
  assertThrows(open, BrokerLogError, "in use");
});

/** Writes a log of twelve batches of one size, in segments that start at 0, 4 and 8. */
async function threeSegments() {
  const fileSystem = new MemoryFileSystem();
  const open = () => LogStore.open("data", { fileSystem, segmentBytes: 300 });
  await using store = open();
  for (const key of "abcdefghijkl") {
    store.log("t").append([record(key, "1")]);
    await store.log("t").flush();
  }
  const pathOf = (offset: number) =>
    fileOf(fileSystem, `${offset}.log`.padStart("00000000000000000000.log".length, "0"));
  return { fileSystem, open, pathOf };
}

Deno.test("no changed offset, size or value in an older segment is served", async () => {
  const { fileSystem, open, pathOf } = await threeSegments();
  const path = pathOf(4);
  const file = fileSystem.contents(path);
  for (let batch = 8; batch < file.length; batch += 70) {
    for (const [at, bit] of [[0, 128], [7, 1], [7, 4], [7, 64], [11, 1], [26, 1], [68, 1]]) {
      file[batch + at!]! ^= bit!;
      await using store = open();
      const readAll = () => [4, 5, 6, 7].map((offset) => store.log("t").read(offset, 1));
      assertThrows(readAll, BrokerLogError, `${path}: it is damaged`, `byte ${batch + at!}`);
      file[batch + at!]! ^= bit!;
    }
  }
});

Deno.test("a raised offset in the newest segment is not taken for a torn tail", async () => {
  const { fileSystem, open, pathOf } = await threeSegments();
  fileSystem.contents(pathOf(8))[8 + 70 + 7]! ^= 64;
  await using store = open();
  assertThrows(() => store.log("t"), BrokerLogError, "damaged at byte 78");
});

Deno.test("a segment that is shortened or lost is damage, unless it is the oldest", async () => {
  const cut = await threeSegments();
  cut.fileSystem.openToAppend(cut.pathOf(4)).truncate!(78);
  await using shortened = cut.open();
  assertThrows(() => shortened.log("t"), BrokerLogError, "damaged at byte 78");
  for (const offset of [0, 4, 8]) {
    const { fileSystem, open, pathOf } = await threeSegments();
    const path = pathOf(offset);
    fileSystem.remove(path);
    await using store = open();
    if (offset === 0) assertEquals(store.log("t").startOffset, 4);
    else assertThrows(() => store.log("t"), BrokerLogError, `${path}: it is missing`);
  }
});

Deno.test("a store does not open without the folder of a log, unless that was deleted", async () => {
  const fileSystem = new MemoryFileSystem();
  const open = () => LogStore.open("data", { fileSystem });
  {
    await using store = open();
    for (const name of ["lost", "deleted"]) store.log(name).append([record("a", "1")]);
    await store.sync();
    store.delete("deleted");
  }
  const witness = `data/${fileSystem.list("data").find((name) => name.endsWith(".exists"))}`;
  const folder = witness.slice(0, -".exists".length);
  // A backup, or the folder of an earlier version, gets the file at its first start.
  fileSystem.remove(witness);
  await open().close();
  for (const name of fileSystem.list(folder)) fileSystem.remove(`${folder}/${name}`);
  fileSystem.removeDirectory(folder);
  const error = assertThrows(open, BrokerLogError, `${folder}: it is missing`);
  assertEquals(error.code, "damaged");
  fileSystem.remove(witness);
  await using store = open();
  assertEquals(store.names(), []);
});

Deno.test("a full disk refuses an append and changes nothing; a failed sync ends the log", async () => {
  const fileSystem = new MemoryFileSystem();
  await using store = LogStore.open("data", { fileSystem });
  const log = store.log("t");
  log.append([record("a", "1")]);
  fileSystem.fail = ({ name }) => name === "append" ? "short" : undefined;
  const error = assertThrows(() => log.append([record("b", "1")]), BrokerLogError);
  assertEquals(error.code, "disk_full");
  fileSystem.fail = undefined;
  log.append([record("c", "1")]);
  await log.flush();
  assertEquals(contents(log), ["0 a=1", "1 c=1"]);
  fileSystem.fail = ({ name }) => name === "syncLater" ? "EIO" : undefined;
  log.append([record("d", "1")]);
  await assertRejects(() => log.flush(), BrokerLogError, "input/output");
  assertEquals([log.signal.aborted, log.durableOffset], [true, 2]);
});

Deno.test("retention drops whole segments by age and by size, which frees memory", async () => {
  await using store = LogStore.open(undefined, { segmentBytes: 1, maxMemoryBytes: 1500 });
  const log = store.log("t");
  const append = (timestamp: number) => log.append([{ value: new Uint8Array(200), timestamp }]);
  for (let i = 0; i < 4; i++) append(i);
  assertThrows(() => append(4), BrokerLogError, "is full");
  await log.flush();
  await retain(log, 1, Infinity);
  assertEquals(log.startOffset, 1);
  await retain(log, 0, 300);
  assertEquals(log.startOffset, 2);
  await retain(log, 9, Infinity);
  assertEquals([log.startOffset, log.sizeBytes, append(9)], [4, 0, 4]);
});

Deno.test("compaction keeps the last committed record of each key, and tombstones for a while", async () => {
  await using store = LogStore.open();
  const log = store.log("t");
  const inTransaction = (producerId: number, key: string) =>
    log.appendBatch(encodeBatch([record(key, "t")], { now: 0, producerId, isTransactional: true }));
  log.append([record("a", "1"), record("b", "1"), record("c", "1")]);
  log.append([record("a", "2"), record("b", null)]);
  inTransaction(1, "c");
  log.appendBatch(encodeMarker({ producerId: 1, producerEpoch: 0, isCommit: false, serial: 1 }, 0));
  inTransaction(2, "a");
  log.roll();
  await log.flush();
  const times = { oldestTombstone: Infinity, latestTimestamp: Infinity };
  const cleanOffset = await compact(log, { cleanOffset: 0, ...times });
  assertEquals(contents(log), ["2 c=1", "3 a=2", "4 b=null", "7 a=t"]);
  log.appendBatch(encodeMarker({ producerId: 2, producerEpoch: 0, isCommit: true, serial: 1 }, 0));
  await log.flush();
  await compact(log, { cleanOffset, ...times });
  assertEquals(contents(log), ["2 c=1", "7 a=t"]);
});

Deno.test("a key that is written and deleted in a log's last batch stays deleted after compactions", async () => {
  await using store = LogStore.open();
  const log = store.log("t");
  const times = { oldestTombstone: Infinity, latestTimestamp: Infinity };
  let cleanOffset = 0;
  for (const records of [[record("gone", "1"), record("gone", null)], [record("kept", "2")]]) {
    log.append(records);
    log.roll();
    await log.flush();
    cleanOffset = await compact(log, { cleanOffset, ...times });
  }
  assertEquals(contents(log), ["2 kept=2"]);
});

Deno.test("compaction keeps an old tombstone that ends the log", async () => {
  await using store = LogStore.open();
  const log = store.log("t");
  log.append([record("gone", null)]);
  log.roll();
  await log.flush();
  await compact(log, { cleanOffset: 1, oldestTombstone: Infinity, latestTimestamp: Infinity });
  assertEquals(contents(log), ["0 gone=null"]);
});

Deno.test("a segment that compaction could not remove brings no deleted key back", async () => {
  const fileSystem = new MemoryFileSystem();
  {
    await using store = LogStore.open("data", { fileSystem });
    const log = store.log("t");
    for (const next of [record("gone", "1"), record("gone", null), record("kept", "2")]) {
      log.append([next]);
      log.roll();
    }
    await log.flush();

    const options = { cleanOffset: 0, oldestTombstone: Infinity, latestTimestamp: Infinity };
    fileSystem.fail = ({ name, path }) =>
      name === "remove" && path.endsWith(".log") ? "EIO" : undefined;
    await assertRejects(() => compact(log, options), Error, "EIO");
    fileSystem.fail = undefined;
    const cleanOffset = await compact(log, options);
    await compact(log, { ...options, cleanOffset });
  }
  await using store = LogStore.open("data", { fileSystem });
  assertEquals(contents(store.log("t")), ["2 kept=2"]);
});

Deno.test("a copy of a log that starts inside a batch survives a restart", async () => {
  await using leader = LogStore.open();
  const source = leader.log("t");
  for (const keys of ["ab", "cde", "f"]) source.append([...keys].map((key) => record(key, "1")));
  await source.flush();
  await source.dropBefore(4);
  const fileSystem = new MemoryFileSystem();
  {
    await using store = LogStore.open("data", { fileSystem });
    const pull = (offset: number) => Promise.resolve(LogReplica.piece(source, offset));
    assert(await LogReplica.copy(store.log("t"), 6, pull));
  }
  await using store = LogStore.open("data", { fileSystem });
  assertEquals(contents(store.log("t")), ["4 e=1", "5 f=1"]);
});

Deno.test("a replica ignores the commands that follow a lost one, also when it applies them again", async () => {
  await using store = LogStore.open();
  const replica = new LogReplica(store, systemClock);
  const committed: Uint8Array[] = [];
  let isLossy = false;
  const propose = (command: Uint8Array) =>
    isLossy
      ? new Promise(() => {})
      : Promise.resolve(replica.apply(command, committed.push(command)));
  await replica.lead({ propose, admit() {} }, "t");
  const log = replica.writable("t")!;
  for (const key of "abc") {
    isLossy = key === "b";
    log.append([record(key, "1")]);
  }
  await assertRejects(() => log.flush(), BrokerLogError, "no longer leads");
  await replica.lead({ propose, admit() {} }, "t");
  replica.writable("t")!.append([record("d", "1")]);
  const restarted = new LogReplica(store, systemClock);
  committed.forEach((command, i) => restarted.apply(command, i + 1));
  await store.log("t").flush();
  assertEquals(contents(store.log("t")), ["0 a=1", "1 d=1"]);
});

Deno.test("no power cut loses an acknowledged record, or brings back what was dropped (seeded)", async () => {
  let compactedCuts = 0;
  for (const seed of drawSeeds(10)) {
    const random = randomIntegers(seed);
    const fileSystem = new MemoryFileSystem();
    const store = LogStore.open("data", { fileSystem, segmentBytes: 3000 });
    const log = store.log("t");
    const written: string[] = [];
    const promises = [{ at: 0, start: 0, end: 0, isDeleted: false }];
    const promise = (change: object) =>
      promises.push({ ...promises.at(-1)!, at: fileSystem.changes, ...change });
    const drops = [{ at: 0, start: 0 }];
    let cleanOffset = 0;
    store.log("gone").append([record("a", "1")]);
    for (let step = 0; step < 60; step++) {
      const choice = random(20);
      if (step === 30) {
        store.delete("gone");
        promise({ isDeleted: true });
      } else if (choice === 0) {
        const start = Math.max(log.startOffset, random(log.durableOffset));
        drops.push({ at: fileSystem.changes, start });
        await log.dropBefore(start);
        promise({ start });
      } else if (choice === 1) {
        cleanOffset = await compact(log, {
          cleanOffset,
          oldestTombstone: 0,
          latestTimestamp: 9e15,
        });
      } else if (choice < 7) {
        await log.flush();
        promise({ end: log.durableOffset });
      } else {
        const [key, value] = [`${random(30)}`, "v".repeat(random(900))];
        written.push(`${log.append([record(key, value)])} ${key}=${value}`);
      }
    }
    await store.close();
    for (let cut = 0; cut < 20; cut++) {
      const at = random(fileSystem.changes + 1);
      const { start, end, isDeleted } = promises.findLast((promise) => promise.at <= at)!;
      await using after = LogStore.open("data", { fileSystem: fileSystem.crash(random, at) });
      const where = `seed ${seed}, change ${at}`;
      assert(!isDeleted || !after.names().includes("gone"), where);
      const { startOffset, endOffset } = after.log("t");
      assert(startOffset >= start && endOffset >= end, where);
      assert(startOffset <= drops.findLast((drop) => drop.at <= at)!.start, where);
      const found = contents(after.log("t"));
      const expected = written.slice(startOffset, endOffset);
      assertEquals(found, expected.filter((line) => found.includes(line)), where);
      if (found.length < expected.length) compactedCuts++;
      const last = new Map(expected.map((line) => [line.split(/[ =]/)[1], line]));
      assert([...last.values()].every((line) => found.includes(line)), where);
      assertEquals(after.log("t").append([record("a", "1")]), endOffset, where);
    }
  }
  if (IS_SHORT_FORM) assertGreater(compactedCuts, 0);
});

Deno.test("a raised offset in the last batch is damage, and a replica's gap is not", async () => {
  for (const hasGap of [false, true]) {
    const options = { fileSystem: new MemoryFileSystem() };
    const disk = options.fileSystem;
    let lastAt;
    {
      await using store = LogStore.open("data", options);
      const log = store.log("a");
      log.append([record("a", "1")]);
      lastAt = log.sizeBytes;
      log.appendBatch(encodeBatch([record("b", "2")], { now: 0 }), hasGap ? 7 : 1);
    }
    if (hasGap) {
      await using store = LogStore.open("data", options);
      assertEquals(contents(store.log("a")), ["0 a=1", "7 b=2"]);
      continue;
    }

    const path = fileOf(disk, ".log");
    const stored = readContents(disk, path);
    stored[lastAt + 5]! ^= 1;
    replaceContents(path, stored, disk);
    await using store = LogStore.open("data", options);
    assertThrows(() => store.log("a"), BrokerLogError, `damaged at byte ${lastAt}`);
  }
});
