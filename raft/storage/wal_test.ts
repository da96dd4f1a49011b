import { assert, assertEquals, assertGreater, assertThrows, equal } from "@std/assert";
import { RaftError } from "../errors.ts";
import { SimulatedDisk } from "../simulation/disk.ts";
import { Random } from "../../_internal/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import type { Entry } from "../types.ts";
import { type WalContents, WriteAheadLog } from "./wal.ts";

const METADATA = { memberId: 0xfedc_ba98_7654_3210n, clusterId: 7n };
/** No checksum protects this frame, since its record has no data. */
const FIRST_FRAME_BYTES = 16;

/** A disk on which everything happens at once. */
function newDisk(seed = 1): SimulatedDisk {
  return new SimulatedDisk(new Random(seed), (_delay, run) => run());
}

function entriesFrom(from: number, to: number, term = 1): Entry[] {
  return Array.from({ length: to - from + 1 }, (_, i) => ({
    term,
    index: from + i,
    type: "EntryNormal",
    data: new TextEncoder().encode(`entry ${from + i} of term ${term}`),
  }));
}

function create(disk: SimulatedDisk, segmentBytes = 1 << 20): WriteAheadLog {
  let created: WriteAheadLog | undefined;
  WriteAheadLog.create(disk, "wal", METADATA, segmentBytes, (error, log) => {
    assertEquals(error, undefined);
    created = log;
  });
  return created!;
}

function save(log: WriteAheadLog, entries: Entry[], commit = 0): void {
  log.append({ term: entries.at(-1)!.term, vote: 5n, commit }, entries);
  log.write();
  log.sync((error) => assertEquals(error, undefined));
}

function read(disk: SimulatedDisk, segmentBytes = 1 << 20): WalContents {
  return WriteAheadLog.open(disk, "wal", segmentBytes, (error, log) => {
    assertEquals(error, undefined);
    log.close();
  });
}

Deno.test("WriteAheadLog gives back what was written, over several segments", () => {
  const disk = newDisk();
  const log = create(disk, 1000);
  for (let i = 1; i <= 100; i++) save(log, entriesFrom(i, i), i - 1);
  const names = disk.list("wal");
  assert(names.length > 5);
  assertEquals(names[0], "0000000000000000-0000000000000000.wal");
  const { metadata, hardState, entries, snapshots } = read(disk);
  assertEquals(metadata, METADATA);
  assertEquals(hardState, { term: 1, vote: 5n, commit: 99 });
  assertEquals(entries, entriesFrom(1, 100));
  assertEquals(snapshots, [{ index: 0, term: 0 }]);
});

Deno.test("WriteAheadLog lets later entries replace those with the same index", () => {
  const disk = newDisk();
  const log = create(disk);
  save(log, entriesFrom(1, 10));
  save(log, entriesFrom(4, 5, 2));
  assertEquals(read(disk).entries, [...entriesFrom(1, 3), ...entriesFrom(4, 5, 2)]);
});

Deno.test("WriteAheadLog finds each bit that changed, and never ends before it without a word", () => {
  const disk = newDisk();
  const log = create(disk);
  save(log, entriesFrom(1, 12), 3);
  log.append(undefined, [{
    term: 1,
    index: 13,
    type: "EntryNormal",
    data: new Uint8Array(1200).fill(1),
  }]);
  log.write();
  log.sync(() => {});
  const expected = read(disk);
  const name = `wal/${disk.list("wal")[0]}`;
  const original = disk.read(name);
  const size = original.findLastIndex((byte) => byte !== 0) + 1;
  const missed: string[] = [];
  for (let at = 0; at < size; at++) {
    const bits = IS_SOAK || at < FIRST_FRAME_BYTES ? [0, 1, 2, 3, 4, 5, 6, 7] : [at % 8];
    for (const bit of bits) {
      const bytes = original.slice();
      bytes[at]! ^= 1 << bit;
      disk.create(name).write(bytes, 0);
      try {
        if (!equal(read(disk), expected)) missed.push(`${at}.${bit}`);
      } catch (error) {
        assert(error instanceof RaftError && error.code === "corrupted", `${error}`);
      }
    }
  }
  assertEquals(missed, []);
});

Deno.test("WriteAheadLog ends before what a crash has torn (seeded)", () => {
  let torn = 0;
  for (const seed of drawSeeds(60, { first: 0 })) {
    const disk = newDisk(seed);
    const log = create(disk, 3000);
    const random = new Random(seed);
    let synced = 0;
    let written = 0;
    for (let i = random.below(8); i >= 0; i--) {
      save(log, entriesFrom(written + 1, written += 1 + random.below(20)));
      synced = written;
    }
    log.append(undefined, entriesFrom(written + 1, written += random.below(40)));
    log.write();
    disk.crash(true);
    const { entries } = read(disk);
    assert(entries.length >= synced, `seed ${seed}: ${entries.length} of ${synced}`);
    assertEquals(entries, entriesFrom(1, entries.length), `seed ${seed}`);
    if (synced < entries.length && entries.length < written) torn++;
    // What comes next is not confused by leftovers behind the end.
    disk.crash(true);
    assertEquals(read(disk).entries, entries, `seed ${seed}`);
  }
  if (IS_SHORT_FORM) assertGreater(torn, 0);
});

Deno.test("WriteAheadLog names the segment that is missing", () => {
  const disk = newDisk();
  const log = create(disk, 500);
  for (let i = 1; i <= 40; i++) save(log, entriesFrom(i, i));
  disk.remove(`wal/${disk.list("wal")[2]}`);
  const error = assertThrows(() => read(disk), RaftError, "is missing");
  assertEquals(error.code, "corrupted");
});

Deno.test("WriteAheadLog writes again after the disk was full", () => {
  const disk = newDisk();
  const log = create(disk, 500);
  save(log, entriesFrom(1, 3));
  log.append(undefined, entriesFrom(4, 20));
  disk.faults.full = true;
  assertThrows(() => log.write(), Error, "ENOSPC");
  assertThrows(() => log.write(), Error, "ENOSPC");
  disk.faults.full = false;
  log.write();
  disk.faults.full = true; // no room for the next segment either: the present one goes on
  log.sync((error) => assertEquals(error, undefined));
  disk.faults.full = false;
  save(log, entriesFrom(21, 22));
  assertEquals(read(disk).entries, entriesFrom(1, 22));
});

Deno.test("a log that is closed during a sync starts no new segment", () => {
  const pending: (() => void)[] = [];
  let isSlow = false;
  const disk = new SimulatedDisk(new Random(1), (_, run) => isSlow ? pending.push(run) : run());
  const log = create(disk, 100);
  const before = disk.list("wal");

  isSlow = true;
  save(log, entriesFrom(1, 9));
  log.close();
  for (const run of pending) run();
  assertEquals(disk.list("wal"), before);
});

Deno.test("a log removes a segment only when the removal before it is durable", () => {
  const pending: (() => void)[] = [];
  let isSlow = false;
  const disk = new SimulatedDisk(new Random(1), (_, run) => isSlow ? pending.push(run) : run());
  const log = create(disk, 100);
  for (const first of [1, 11, 21]) save(log, entriesFrom(first, first + 9));

  isSlow = true;
  log.release(31);
  assertEquals(disk.list("wal").length, 3);
  for (const run of pending) run();
  assertEquals(disk.list("wal").length, 1);
});
