/** One store on rows and a log in memory, without a network. */
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import { MemoryFileSystem } from "../../../_internal/disk/memory_file_system.ts";
import { firstMembers, jsonBytes, type Network, Peers } from "../../multi_raft/internal.ts";
import { found, loadIdentity } from "./_identity.ts";
import { type AddressBook, ASK, INTRODUCE, ORDER, TIMESTAMPS } from "./_protocol.ts";
import {
  ADDRESS_BOOK,
  type Descriptor,
  getJson,
  IDENTITY,
  progressRow,
  putJson,
  putRegion,
  readRegions,
} from "./_records.ts";
import { needsRoom, openRowStore, type RowStore } from "./_row_store.ts";
import { type Duty, RunningStore } from "./_running_store.ts";
import { keyText } from "./_span_map.ts";
import { ManualRuntime, outcomeOf, placesOf, rowsInMemory, turn } from "./_test_layout.ts";
import { bytes, LISTS } from "./_test_lists.ts";
import type { Router } from "./router.ts";
import { keyOf, rowOf, rowsOf } from "./row_keys.ts";
import { storeSettings } from "./settings.ts";
import { ShardedError } from "./sharded_error.ts";

const PROGRESS = { index: 1, term: 1, safePoint: 0, sizeBytes: 0, rows: 0, deletions: 0 };
const MEMBERS = firstMembers([1, 2, 3]);
const SELF = { cluster: "c", store: 1, address: "s1", isPeer: true };
const PLACES = placesOf("a1 a2");

function descriptorOf(id: number, span: string, fields: Partial<Descriptor> = {}): Descriptor {
  const [start, end] = span.split("-") as [string, string];
  return { id, start, end, version: 2, members: MEMBERS, lastMerge: 0, ...fields };
}

async function rowsWith(regions: readonly Descriptor[], keys = ""): Promise<RowStore> {
  const rows = rowsInMemory();
  await rows.write([
    ...regions.flatMap((descriptor) => putRegion(descriptor, PROGRESS)),
    ...[...keys].map((key) =>
      ({ type: "put", key: rowOf(bytes(key)), value: bytes(key) }) as const
    ),
  ]);
  return rows;
}

function keysIn(rows: RowStore): string[] {
  const { from, to } = rowsOf({ start: bytes(""), end: bytes("") });
  using found = rows.rows(from, to);
  const keys: string[] = [];
  for (let row; (row = found.nextSync());) keys.push(keyText(keyOf(row[0])));
  return keys;
}

/** Its disk is full below 1,000 free bytes. */
function storeOn(rows: RowStore, duty?: Duty, fileSystem = new MemoryFileSystem()) {
  const runtime = new ManualRuntime();
  const network = { dial: () => Promise.reject(new Error("No network")) } as Network;
  const peers = new Peers({
    self: SELF,
    network,
    runtime,
    addressOf: () => undefined,
    call: undefined!,
  });
  const book: AddressBook = { version: 1, stores: PLACES };
  const router = {
    book,
    scheduler: 0,
    ask: () =>
      Promise.resolve({ term: 1, book: router.book, fullStores: [], removed: [], merged: [] }),
  };
  const logged: string[] = [];
  const disk = { freeBytes: Infinity };
  const store = new RunningStore({
    ...{ rows, peers, runtime, duty, commands: LISTS, place: PLACES[0]!, logPath: "/log" },
    fileSystem,
    router: router as unknown as Router,
    settings: storeSettings({ reserveBytes: 1_000 }),
    log: ({ message }) => void logged.push(message),
    freeBytes: () => disk.freeBytes,
    failed: (error) => void logged.push(`${error}`),
  });
  const { replicas } = store;
  const ids = () => replicas.regions.items.map(({ id }) => id).join();
  const close = async () => {
    await store.close();
    peers.close();
  };
  return { store, replicas, runtime, router, logged, disk, ids, [Symbol.asyncDispose]: close };
}

function snapshotOf(descriptor: Descriptor, keys: Iterable<string> = [], sizeBytes = 0) {
  async function* chunks() {
    for (const key of keys) {
      if (key === "!") throw new Error("The connection broke");
      const out = new ByteWriter(16);
      out.prefixed(rowOf(bytes(key)));
      out.prefixed(bytes(key));
      yield out.copy();
    }
  }
  const state = { id: descriptor.id, members: MEMBERS, applied: { index: 1, term: 1 } };
  return { state, header: { descriptor, progress: { ...PROGRESS, sizeBytes } }, chunks: chunks() };
}

Deno.test("Replicas deletes the rows between its regions when it starts", async () => {
  const cases = [["-", "abcdef"], ["b-c d-e", "bd"], ["-b b-c e-", "abef"], ["", ""]];
  for (const [spans, left] of cases as [string, string][]) {
    const regions = spans.split(" ").filter(Boolean).map((span, at) => descriptorOf(at + 2, span));
    const rows = await rowsWith(regions, "abcdef");
    await using _ = storeOn(rows);
    await turn();
    assertEquals(keysIn(rows).join(""), left, spans);
  }
});

const FROZEN = { merge: { id: 5, role: "source", partner: 2 }, lastMerge: 5 } as const;
const WAITING = { merge: { id: 5, role: "target", partner: 3 }, lastMerge: 5 } as const;

Deno.test("Replicas accepts a snapshot only over regions that are proven to be gone", async () => {
  const cases: [
    target: object,
    source: object,
    id: number,
    span: string,
    version: number,
    boolean,
  ][] = [
    [{}, {}, 9, "p-", 1, true],
    [{}, {}, 3, "f-p", 2, true],
    [{}, {}, 9, "f-", 3, true],
    [{}, {}, 9, "f-", 2, false],
    [{}, {}, 9, "g-", 3, false],
    [WAITING, FROZEN, 9, "f-", 3, false],
    [{}, FROZEN, 9, "f-", 3, false],
    [{ lastMerge: 5 }, FROZEN, 9, "f-", 3, true],
    [WAITING, FROZEN, 2, "-", 3, true],
    [{}, { merge: { ...FROZEN.merge, partner: 7 } }, 9, "f-", 3, true],
    [{}, { merge: { ...FROZEN.merge, role: "target" } }, 9, "f-", 3, true],
    [{}, {}, 1, "-", 0, true],
  ];
  for (const [at, [target, source, id, span, version, isAccepted]] of cases.entries()) {
    await using store = storeOn(
      await rowsWith([descriptorOf(2, "-f", target), descriptorOf(3, "f-p", source)]),
    );
    await turn();
    const snapshot = snapshotOf(descriptorOf(id, span, { version }));
    assertEquals(store.replicas.accepts(snapshot), isAccepted, `case ${at}`);
  }
});

Deno.test("Replicas deletes a doubted replica, unless it is a later member or a merge needs it", async () => {
  const [own, other] = MEMBERS.voters as [number, number];
  const cases = [[{}, own, "2"], [{}, other, "2,3"], [FROZEN, own, "2,3"]] as const;
  for (const [fields, member, left] of cases) {
    const rows = await rowsWith([descriptorOf(2, "-f"), descriptorOf(3, "f-", fields)], "az");
    await using store = storeOn(rows);
    store.replicas.settle({ id: 3, member, start: "f", version: 2 }, false);
    await turn();
    const stored = readRegions(rows).map(([{ id }]) => id).join();
    assertEquals([store.ids(), stored, keysIn(rows).join("")], [
      left,
      left,
      left === "2" ? "a" : "az",
    ]);
  }
});

Deno.test("a removed replica keeps its log until its rows are durable, since it may have split", async () => {
  const regions = [descriptorOf(2, "-f"), descriptorOf(3, "f-")];
  const rows = await rowsWith(regions, "az");
  const synced = Promise.withResolvers<void>();
  const files = new MemoryFileSystem();
  await using store = storeOn({ ...rows, sync: () => synced.promise }, undefined, files);
  const afterPowerCut = async () => {
    await turn();
    await using next = storeOn(await rowsWith(regions, "az"), undefined, files.crash(() => 1));
    return next.ids();
  };

  store.replicas.settle({ id: 3, member: MEMBERS.voters[0]!, start: "f", version: 2 }, false);
  const before = await afterPowerCut();
  synced.resolve();

  assertEquals([before, await afterPowerCut()], ["2,3", "2"]);
});

Deno.test("Replicas replaces what a snapshot covers, and leaves no row of one that breaks off", async () => {
  const many = Array.from({ length: 1_001 }, (_, at) => `k${1_000 + at}`);
  const cases = [[many, 0, "2,9"], [["k"], 2 ** 20, "2,9"], [[...many, "!"], 0, "2"]] as const;
  for (const [keys, sizeBytes, ids] of cases) {
    const rows = await rowsWith([descriptorOf(2, "-f"), descriptorOf(3, "f-")], "az");
    let ingests = 0;
    const { ingest } = rows;
    rows.ingest = (given) => ingest(given).then(() => void ingests++);
    await using store = storeOn(rows);
    const { replicas } = store;
    const snapshot = snapshotOf(descriptorOf(9, "f-", { version: 3 }), keys, sizeBytes);
    const restoring = replicas.restore(
      snapshot,
      (machine) => replicas.raft.start(snapshot.state, machine),
    );
    assertEquals(["x-", "-f"].map((span) => replicas.accepts(snapshotOf(descriptorOf(2, span)))), [
      false,
      true,
    ]);
    await restoring.catch(() => {});
    assertEquals([store.ids(), [...replicas.raft.groups.keys()].join(), ingests], [
      ids,
      ids,
      +(sizeBytes > 0),
    ]);
    assertEquals(keysIn(rows), ["a", ...ids === "2" ? [] : keys]);
  }
});

Deno.test("Replicas compacts after it has deleted much, and reports only its first failure", async () => {
  for (const valueBytes of [10, 2 ** 19]) {
    const rows = await rowsWith([]);
    const value = new Uint8Array(valueBytes);
    await rows.write([..."abc"].map((key) => ({ type: "put", key: rowOf(bytes(key)), value })));
    rows.reclaim = () => Promise.reject("compaction");
    await using store = storeOn(rows);
    await turn();
    store.replicas.fail("later");
    assertEquals([keysIn(rows), store.logged], [[], [valueBytes > 10 ? "compaction" : "later"]]);
  }
});

Deno.test("RunningStore needs a quarter more than its reserve to leave the full state", async () => {
  await using store = storeOn(await rowsWith([]));
  const states: boolean[] = [];
  for (store.disk.freeBytes of [1_000, 999, 1_249, 1_250, 1_000]) {
    await store.runtime.clock.advance(1_000);
    states.push(store.replicas.raft.isFull);
  }
  assertEquals(states, [false, true, true, false, false]);
  assertEquals(store.logged, [
    "The disk is full; the store takes no more data",
    "The disk has room again",
  ]);
});

Deno.test("RunningStore refuses clients the calls of stores, and points to the scheduler", async () => {
  const rows = await rowsWith([]);
  await using running = storeOn(rows);
  const { store, router, runtime } = running;
  const call = (method: number, request: Uint8Array, isPeer = false) =>
    outcomeOf(turn().then(() => store.answer(method, request, { ...SELF, isPeer })));
  const refused = "unauthorized: Only the stores of the cluster may make this call";
  for (const kind of ["heartbeat", "join", "newRegionId"]) {
    assertEquals(await call(ASK, jsonBytes({ kind })), refused);
    assertEquals(await call(ASK, jsonBytes({ kind }), true), "not_scheduler: null");
  }
  for (const method of [ORDER, INTRODUCE, 77]) assertEquals(await call(method, bytes("")), refused);
  assertEquals(await call(77, bytes(""), true), "invalid_argument: A store has no method 77");
  for (const [count, ...varint] of [[0, 0], [1_000_001, 0xc1, 0x84, 0x3d]]) {
    assertEquals(
      await call(TIMESTAMPS, Uint8Array.from(varint)),
      `invalid_argument: Cannot hand out ${count} timestamps at once`,
    );
  }
  for (router.scheduler of [1, 2]) {
    const hint = JSON.stringify(router.scheduler === 1 ? null : PLACES[1]);
    assertEquals(await call(ASK, jsonBytes({ kind: "status" })), `not_scheduler: ${hint}`);
  }
  await call(INTRODUCE, jsonBytes({ version: 5, stores: [] }), true);
  await runtime.clock.advance(1_000);
  assertEquals(getJson(rows, ADDRESS_BOOK), { version: 5, stores: [] });
});

Deno.test("RunningStore repeats the scheduler's duty after a failure, until it closes", async () => {
  const rows = rowsInMemory();
  const identity = { format: 1, ticket: "t", cluster: "", store: 0 };
  await found(rows, identity, PLACES[0]!, new ManualRuntime());
  let runs = 0;
  await using running = storeOn(
    rows,
    (_, signal) =>
      new Promise((_, reject) => ++runs === 1 ? reject(new Error("No")) : signal.onabort = reject),
  );
  await running.runtime.clock.advance(6_000);
  assertEquals([running.store.isScheduler, runs], [true, 2]);
  await running.store.close();
  await running.runtime.clock.advance(2_000);
  assertEquals([running.store.isScheduler, runs], [false, 2]);
  assertEquals(running.logged, ["The scheduler now runs on this store", "Background work failed"]);
});

Deno.test("a store's records are refused if they are newer or incomplete", async () => {
  const rows = await rowsWith([descriptorOf(2, "-")]);
  await rows.write([{ type: "delete", key: progressRow(2) }, putJson(IDENTITY, { format: 2 })]);
  assertThrows(() => readRegions(rows), Error, "Region 2 is incomplete");
  await assertRejects(
    () => loadIdentity(rows, new MemoryFileSystem(), "/s", new ManualRuntime()),
    ShardedError,
    "Cannot open the store in /s: a newer release wrote it (format 2)",
  );
});

Deno.test("a RowStore takes no write after one that was lost", async () => {
  const key = bytes("k");
  for (const lost of [{ type: "put", key, value: bytes("2") }, { type: "delete", key }] as const) {
    const files = new MemoryFileSystem();
    const rows = await openRowStore("/rows", files, 2 ** 20);
    await rows.write([{ type: "put", key, value: bytes("1") }]);
    await rows.sync();
    files.fail = ({ name }) => name === "append" ? "short" : undefined;
    await rows.write([lost]).catch(() => {});
    files.fail = undefined;
    assertEquals(needsRoom(assertThrows(() => rows.check(), ShardedError)), true);
    assertThrows(() => rows.write([lost]), ShardedError, "The disk has refused a write");
    await rows.close().catch(() => {});
  }
  assertEquals([new Error("No"), new ShardedError("closed", "No")].map(needsRoom), [false, false]);
});
