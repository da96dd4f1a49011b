import { assert, assertEquals, assertGreater, assertThrows } from "@std/assert";
import { MemoryFileSystem } from "../../_internal/disk/memory_file_system.ts";
import { type Entry, RaftError } from "../../raft/internal.ts";
import { Random } from "../../_internal/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { SharedLog } from "./_shared_log.ts";

/** All that a log must remember. The start of a group's entries may be earlier after a crash. */
function contents(log: SharedLog) {
  const groups = [...log.groups.values()].sort((a, b) => a.group - b.group).map((group) => ({
    group: group.group,
    member: group.member,
    state: group.hardState,
    last: [group.lastIndex(), group.term(group.lastIndex())],
    entries: group.entries(group.firstIndex(), group.lastIndex() + 1, Infinity)!
      .map(({ index, term, data }) => `${index}/${term}/${data}`),
  }));
  return JSON.stringify(
    [groups, [...log.tombstones].sort()],
    (_, value) => typeof value === "bigint" ? Number(value) : value,
  );
}

Deno.test("SharedLog comes back from a power cut as it was at some point since the last sync (seeded)", async () => {
  let removals = 0;
  let unsyncedCuts = 0;
  for (const seed of drawSeeds(6, { first: 0 })) {
    const random = new Random(seed);
    let fs = new MemoryFileSystem();
    let log = new SharedLog(fs, "/log", 2_048);
    let possible = [contents(log)];
    for (let step = 1; step <= 150; step++) {
      const id = 1 + random.below(3);
      const group = log.open(id, (log.tombstones.get(id) ?? 0) + 1);
      const choice = random.below(20);
      if (choice === 0) log.bury(id, group.member);
      else if (choice === 1) log.truncate(group, group.lastIndex() + 5, step);
      else {
        const first = Math.max(group.firstIndex(), group.lastIndex() + 1 - random.below(2));
        const entries = Array.from({ length: 1 + random.below(3) }, (_, i): Entry => ({
          ...{ index: first + i, term: step, type: "EntryNormal" },
          data: new Uint8Array(random.below(30)).fill(step),
        }));
        log.append(group, entries);
        if (random.chance(0.5)) group.release(Infinity);
        group.hardState = { term: step, vote: BigInt(id), commit: first - 1 };
        log.saveState(group);
      }
      log.write();
      possible.push(contents(log));
      if (log.isTooLong) {
        const applied = [...log.groups.values()].filter(() => random.chance(0.8));
        log.removeOldest(new Map(applied.map((group) => [group, group.lastIndex()])));
        removals++;
        possible = [contents(log)];
      } else if (random.chance(0.3)) {
        await log.sync();
        possible = [contents(log)];
      }
      if (!random.chance(0.1)) continue;
      if (possible.length > 1) unsyncedCuts++;
      log = new SharedLog(fs = fs.crash((outcomes) => random.below(outcomes)), "/log", 2_048);
      assert(possible.includes(contents(log)), `seed ${seed}, step ${step}`);
      assertEquals(
        log.entries,
        [...log.groups.values()].reduce((sum, one) => sum + one.lastIndex() - one.baseIndex, 0),
      );
      possible = [contents(log)];
    }
  }
  if (IS_SHORT_FORM) assertGreater(Math.min(removals, unsyncedCuts), 0);
});

Deno.test("SharedLog refuses a gap between its files", () => {
  const fs = new MemoryFileSystem();
  const log = new SharedLog(fs, "/log", 8);
  for (let group = 1; group < 4; group++) {
    log.open(group, 1);
    log.write();
  }
  fs.remove("/log/000002.log");
  assertThrows(() => new SharedLog(fs, "/log", 8), RaftError, "000002.log is missing");
});
