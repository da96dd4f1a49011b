import { assertEquals, assertThrows } from "@std/assert";
import { RaftError } from "./errors.ts";
import { MemoryStorage } from "./storage.ts";
import { entry } from "./testdata/core_group.ts";
import { EMPTY_CONF_STATE, NO_BYTES } from "./types.ts";

Deno.test("`MemoryStorage` replaces entries, skips compacted ones and refuses gaps", () => {
  const storage = new MemoryStorage();
  storage.append([1, 2, 3, 4, 5].map((index) => entry(index, 1)));
  storage.compact(2);
  storage.append([entry(2, 1), entry(3, 1), entry(4, 2)]);

  assertEquals([1, 2, 3, 4, 5].map((index) => storage.term(index)), [
    undefined,
    1,
    1,
    2,
    undefined,
  ]);
  assertEquals(storage.entries(3, 5, Infinity), [entry(3, 1), entry(4, 2)]);
  assertEquals(storage.entries(3, 5, 0), [entry(3, 1)]);
  assertEquals(storage.entries(2, 5, Infinity), undefined);

  assertThrows(() => storage.entries(3, 6, Infinity), RaftError);
  assertThrows(() => storage.append([entry(6, 2)]), RaftError);
  assertThrows(() => storage.compact(5), RaftError);
});

Deno.test("`MemoryStorage` takes only newer snapshots, beside its log or in its place", () => {
  const snapshotAt = (index: number) => ({
    index,
    term: 3,
    confState: EMPTY_CONF_STATE,
    data: NO_BYTES,
  });
  const storage = new MemoryStorage();
  storage.append([entry(1, 3), entry(2, 3)]);

  storage.setSnapshot(snapshotAt(1));
  assertEquals([storage.firstIndex(), storage.lastIndex()], [1, 2]);
  storage.applySnapshot(snapshotAt(7));
  assertEquals([storage.firstIndex(), storage.lastIndex(), storage.term(7)], [8, 7, 3]);

  assertThrows(() => storage.setSnapshot(snapshotAt(7)), RaftError);
  assertThrows(() => storage.applySnapshot(snapshotAt(6)), RaftError);
});
