import { promisify } from "node:util";
import { assertEquals } from "@std/assert";
import { DurableLogStore } from "./log_store.ts";
import { SimulatedDisk } from "../simulation/disk.ts";
import { Random } from "../../_internal/random.ts";
import { EMPTY_CONF_STATE, type Entry, NO_BYTES } from "../types.ts";

Deno.test("a write that is torn while a snapshot replaces the log commits none of the replaced entries", async () => {
  const disk = new SimulatedDisk(new Random(1), (_, run) => queueMicrotask(run));
  const options = {
    disk,
    directory: "data",
    metadata: { memberId: 1n, clusterId: 1n },
    segmentBytes: 4096,
  };
  const open = async () => (await promisify(DurableLogStore.open)(options))!;
  const path = `data/member/wal/${"0".repeat(16)}-${"0".repeat(16)}.wal`;
  const end = () => disk.read(path).findLastIndex(Boolean) + 8 & ~7;
  const store = await open();
  const entries = [1, 2, 3, 4].map((index): Entry => ({
    term: 1,
    index,
    type: "EntryNormal",
    data: NO_BYTES,
  }));
  store.append({ term: 1, vote: 0n, commit: 1 }, entries);
  store.write();
  const first = end();
  const snapshot = { index: 3, term: 2, confState: EMPTY_CONF_STATE, data: NO_BYTES };
  await promisify(store.saveSnapshot.bind(store))(snapshot);
  store.replaceLog(snapshot, { term: 2, vote: 0n, commit: 3 });
  store.write();
  store.close();
  const whole = disk.read(path).slice(0, end() + 8);
  const outcomes = new Set<string>();
  for (let size = first; size <= whole.length; size += 8) {
    disk.create(path).write(whole.subarray(0, size), 0);
    const after = await open();
    const { commit } = after.storage.initialState().hardState!;
    outcomes.add(`entry ${commit} of term ${after.storage.term(commit)}`);
    after.close();
  }
  assertEquals([...outcomes], ["entry 1 of term 1", "entry 3 of term 2"]);
});

Deno.test("snapshots do not pile up if the member always stops before its log refers to them", async () => {
  const disk = new SimulatedDisk(new Random(1), (_, run) => queueMicrotask(run));
  const options = {
    disk,
    directory: "data",
    metadata: { memberId: 1n, clusterId: 1n },
    segmentBytes: 4096,
  };
  for (let index = 1; index <= 5; index++) {
    const store = (await promisify(DurableLogStore.open)(options))!;
    const snapshot = { index, term: 1, confState: EMPTY_CONF_STATE, data: NO_BYTES };
    await promisify(store.saveSnapshot.bind(store))(snapshot);
    if (index === 1) store.replaceLog(snapshot, { term: 1, vote: 0n, commit: 1 });
    store.write();
    store.close();
  }

  const names = disk.list("data/member/snap").sort();
  assertEquals(names.map((name) => parseInt(name.split("-")[1]!, 16)), [1, 5]);
});
