/** The parts below the services: sorted keys, bbolt files, records and budgets. */
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { Random } from "../../_internal/random.ts";
import { heapLimitBytes } from "../../_internal/memory.ts";
import { EMPTY_CONF_STATE, RaftError } from "../../raft/internal.ts";
import { checkHash } from "./_backup.ts";
import { decodeBolt, encodeBolt, type Pair, sourceOf } from "./_bolt.ts";
import { isIssuedFor } from "./_certificate_names.ts";
import { decodeMember, encodeMember, initialMember } from "./_cluster_member.ts";
import { Latencies } from "./_latencies.ts";
import { Lessor } from "./_lessor.ts";
import type { TxnRequest } from "./_messages.ts";
import { fromText, MvccStore, toText } from "./_mvcc_store.ts";
import { ContentsLoader, decodeNumber, encodeBucket, revisionKey } from "./_records.ts";
import { ReadBudget, ResponseBacklog } from "./_response_backlog.ts";
import { SortedKeys } from "./_sorted_keys.ts";
import { databaseKey, recordOf } from "./_state_database.ts";
import { api, testBackend, turn } from "./_test_backend.ts";
import { checkTxn } from "./_txn.ts";

const MIB = 2 ** 20;

Deno.test("SortedKeys keeps its order over many blocks, however keys come and go", () => {
  const all = Array.from({ length: 1_500 }, (_, at) => `${1_000 + at}`);
  for (const order of [all, all.toReversed(), new Random(1).shuffled(all)]) {
    const keys = new SortedKeys();
    keys.delete("1");
    for (const key of order) keys.add(key);
    const range = (from: string, to?: string) => [...keys.range(from, to)].join();
    assertEquals([range(""), range("1511", "1514"), range("3")], [
      all.join(),
      "1511,1512,1513",
      "",
    ]);
    for (const key of ["0", "10005", ...all.slice(2, -2)]) keys.delete(key);
    keys.add("2000");
    assertEquals([range(""), range("1002", "2499")], ["1000,1001,2000,2498,2499", "2000,2498"]);
  }
});

const pairsOf = (count: number, valueBytes: number) =>
  Array.from(
    { length: count },
    (_, at): Pair => [Uint8Array.of(at >> 8, at), new Uint8Array(valueBytes)],
  );
const viewOf = (bytes: Uint8Array) => new DataView(bytes.buffer, bytes.byteOffset);

Deno.test("encodeBolt() fills leaves, puts two elements on each, and spreads branches evenly", async () => {
  // The trees' pages as kind, elements and overflow. A leaf has 4,080 bytes, and an element 18 besides its value.
  const cases: [count: number, valueBytes: number, pages: string][] = [
    [0, 0, "L0 L1"],
    [4, 1_002, "L4 L1"],
    [4, 1_003, "L3 L1 B2 L1"],
    [3, 5_000, "L2+2 L1+1 B2 L1"],
    [242, 2_000, `${"L2 ".repeat(121)}B60 B61 B2 L1`],
  ];
  for (const [count, valueBytes, expected] of cases) {
    const file = await encodeBolt(new Map([["key", pairsOf(count, valueBytes)]]), 0);
    const pages: string[] = [];
    for (let at = 3 * 4_096; at < file.length; at += 4_096) {
      const page = viewOf(file.subarray(at));
      const overflow = page.getUint32(12, true);
      pages.push(
        `${" BL"[page.getUint16(8, true)]}${page.getUint16(10, true)}${
          overflow ? `+${overflow}` : ""
        }`,
      );
      at += overflow * 4_096;
    }
    assertEquals(pages.join(" "), expected);
  }
  const unsorted = await encodeBolt(new Map([..."bca"].map((name) => [name, []])), 0);
  assertEquals([...decodeBolt(sourceOf(unsorted)).keys()], ["a", "b", "c"]);
});

Deno.test("decodeBolt() says what is wrong with a file, and needs only one meta page", async () => {
  // Pages 3 and 4 are leaves, 5 is their branch, and 6 lists the buckets.
  const file = await encodeBolt(new Map([["key", pairsOf(4, 1_003)]]), 0);
  const read = (...changes: [page: number, at: number, byte: number][]) => {
    const bytes = file.slice();
    for (const [page, at, byte] of changes) bytes[page * 4_096 + at] = byte;
    return [...decodeBolt(sourceOf(bytes)).get("key")!].length;
  };
  assertEquals([read([0, 16, 0]), read([1, 32, 9])], [4, 4]);
  const cases: [reason: string, ...Parameters<typeof read>][] = [
    ["it has no valid meta page", [0, 16, 0], [1, 32, 9]],
    ["a page lies behind its end", [5, 24, 7]],
    ["a page is in a tree twice", [5, 24, 4]],
    ["a page is cut", [6, 12, 1]],
    ["a page is cut", [3, 11, 1]],
    ["an element lies behind the end of its page", [4, 29, 16]],
    ["a page of the kind 4 in a tree", [3, 8, 4]],
    ["a bucket has no header", [6, 28, 15]],
    ["a page is cut", [6, 35, 0]],
  ];
  for (const [reason, ...changes] of cases) assertThrows(() => read(...changes), RaftError, reason);
  await checkHash(sourceOf(file));
  await assertRejects(
    () => checkHash(sourceOf(new Uint8Array(544))),
    RaftError,
    "hash does not fit",
  );
});

Deno.test("revisions, members and long names are stored in their fixed forms", () => {
  const key = revisionKey({ main: 2 ** 32 + 258, sub: 257, version: 0 });
  assertEquals([...key], [0, 0, 0, 1, 0, 0, 1, 2, 95, 0, 0, 0, 0, 0, 0, 1, 1, 116]);
  assertEquals([decodeNumber(key), decodeNumber(key, 9)], [2 ** 32 + 258, 257]);
  const member = initialMember(2n ** 63n + 1n, "a:1,https://b:2");
  assertEquals([member.peerURLs, initialMember(1n, "").peerURLs], [
    ["http://a:1", "https://b:2"],
    [],
  ]);
  assertEquals(decodeMember(member.ID, encodeMember(member)), member);
  assertEquals(
    [1_024, 1_025].map((size) => databaseKey("authUsers", new Uint8Array(size)).length),
    [1_025, 33],
  );
  assertThrows(() => recordOf(Uint8Array.of(10), key), RaftError, "There is no bucket 10");
});

Deno.test("a snapshot keeps users, leases, alarms and former members, and no entry is applied twice", async () => {
  const { call, state, enableAuth } = testBackend({}, 3);
  await call("Lease.leaseGrant", { ID: 7n, TTL: 60n });
  for (const [key, lease] of [["a", 7n], ["b", 7n], ["b", 0n]]) {
    await call("KV.put", { key, lease });
  }
  await call("KV.compact", { revision: 3n });
  await call("Cluster.memberRemove", { ID: 3n });
  await call("Maintenance.alarm", { action: "ACTIVATE", memberID: 2n, alarm: "CORRUPT" });
  await enableAuth();
  const copy = testBackend().state;
  copy.restore(await state.snapshot(), state);
  const removal = { changes: [{ type: "ConfChangeRemoveNode", nodeId: 2n }] } as never;
  copy.changeMembership(removal, { index: state.index, term: 1, confState: EMPTY_CONF_STATE });
  const { store, auth, leases, members, removed, alarms } = copy;
  assertEquals([store.revision, store.compactRevision, store.keyCount], [4, 3, 2]);
  assertEquals([auth.enabled, auth.revision, auth.users], [true, 4, state.auth.users]);
  assertEquals([[...leases.get(7n)!.keys], [...members.keys()], [...removed]], [["a"], [1n, 2n], [
    3n,
  ]]);
  assertEquals([alarms, copy.isFull], [[{ memberID: 2n, alarm: 2 }], false]);
  assertEquals(toText(fromText("\xff".repeat(33))), "\xff".repeat(33));
});

Deno.test("ReadBudget refuses a large result only beside others, or for its number of keys", () => {
  const limit = heapLimitBytes();
  const cases: [unsentBytes: number, keys: number, sizeBytes: number, isAdmitted: boolean][] = [
    [0, 1, 2 * limit, true],
    [1, 1, 2 * limit, false],
    [2 * limit, 1, MIB, true],
    [limit - 2 * MIB, 1, 2 * MIB, true],
    [limit - 2 * MIB, 1, 2 * MIB + 1, false],
    [0, 2_000, 0, true],
    [0, limit / 64, 0, false],
  ];
  for (const [unsentBytes, keys, sizeBytes, isAdmitted] of cases) {
    const check = () => Object.assign(new ReadBudget(), { unsentBytes }).check(keys, sizeBytes);
    if (isAdmitted) check();
    else assertThrows(check, Error, "there is no memory for");
  }
});

Deno.test("ResponseBacklog holds reads back from 16 MiB until half has been sent", async () => {
  const budget = new ReadBudget();
  const backlog = new ResponseBacklog(budget);
  const add = (sizeBytes: number) => {
    const { promise: closed, resolve } = Promise.withResolvers<void>();
    backlog.add({ closed } as never, sizeBytes);
    return resolve;
  };
  const states: string[] = [];
  const note = () =>
    states.push(`${budget.unsentBytes / MIB} ${backlog.drained ? "full" : "open"}`);
  const ends = [4_095, 4 * MIB, 4 * MIB, 8 * MIB].map((sizeBytes) =>
    [add(sizeBytes), note()][0] as () => void
  );
  for (const end of ends.slice(1)) {
    end();
    await turn();
    note();
  }
  assertEquals(states, ["0 open", "4 open", "8 open", "16 full", "12 full", "8 open", "0 open"]);
});

Deno.test("MvccStore undoes a transaction that throws, and counts keys and bytes through a compaction", () => {
  const discarded: string[] = [];
  const store = new MvccStore({
    read: () => fromText("v"),
    discard: (versions) => discarded.push(...versions.map(({ key, main }) => key + main)),
  });
  const fields = {
    lease: 0n,
    prevKv: false,
    ignoreLease: false,
    ignoreValue: false,
    rangeEnd: fromText(""),
  };
  const run = (steps: string) =>
    store.write(() => {
      for (const step of steps.split(" ")) {
        if (step === "!") throw new Error("Refused");
        store[step[0] === "+" ? "put" : "delete"]({
          ...fields,
          key: fromText(step[1]!),
          value: fromText("v"),
        });
      }
    });
  const versions = () =>
    store.versionsFrom(0).map(({ key, main, sub, version }) => `${key}${main}.${sub}v${version}`)
      .join(" ");
  const counts = () => [store.revision, store.keyCount, store.sizeBytes];
  for (const steps of ["+a +b", "+a -b", "-z", "+b +c", "-c"]) run(steps);
  assertThrows(() => run("+d -a +b +c !"), Error, "Refused");
  assertEquals([versions(), counts()], ["a2.0v1 b2.1v1 a3.0v2 b3.1v0 b4.0v1 c4.1v1 c5.0v0", [
    5,
    2,
    712,
  ]]);
  {
    using _view = store.freeze();
    store.compact(3);
    assertEquals([versions(), discarded], ["a3.0v2 b3.1v0 b4.0v1 c4.1v1 c5.0v0", []]);
  }
  run("+e");
  store.compact(6);
  assertEquals([versions(), counts(), discarded.join()], [
    "a3.0v2 b4.0v1 e6.0v1",
    [6, 3, 306],
    "a2,b2,b3,c4,c5",
  ]);
  assertEquals([store.find("a")!.previous, store.find("c", 6)], [undefined, undefined]);
});

Deno.test("checkTxn() allows 40 levels, whose operations count together", () => {
  const put = { requestPut: { key: fromText("k") } } as never;
  const nested = (depth: number): TxnRequest => ({
    compare: [],
    failure: [],
    success: [depth === 0 ? put : { requestTxn: nested(depth - 1) }],
  });
  checkTxn(nested(40), 41);
  assertThrows(() => checkTxn(nested(40), 40), Error, "too many operations");
  assertThrows(() => checkTxn(nested(41), 128), Error, "too many operations");
});

Deno.test("a database of etcd's is loaded with a compaction that was only scheduled, or only finished", () => {
  for (const name of ["scheduledCompactRev", "finishedCompactRev"]) {
    const loader = new ContentsLoader(api);
    loader.add({
      bucket: "meta",
      key: fromText(name),
      value: revisionKey({ main: 7, sub: 0, version: 1 }),
    });
    const { store, auth } = loader.finish();
    assertEquals([store.revision, store.compactRevision, auth.revision, auth.enabled], [
      7,
      7,
      1,
      false,
    ]);
  }
  const names = encodeBucket("meta", testBackend().state, api).map(([name]) => toText(name));
  assertEquals(names, ["consistent_index", "revision"]);
});

Deno.test("decodeBolt() refuses trees of more than 32 levels", async () => {
  // Each of the 40 leaves becomes a branch above the next one.
  const file = await encodeBolt(new Map([["key", pairsOf(80, 2_000)]]), 0);
  for (let page = 3; page < 42; page++) {
    const view = viewOf(file.subarray(page * 4_096));
    view.setUint32(8, 0x0001_0001, true);
    view.setBigUint64(24, BigInt(page + 1), true);
  }
  assertThrows(
    () => [...decodeBolt(sourceOf(file)).get("key")!],
    RaftError,
    "its trees are too deep",
  );
});

Deno.test("Lessor.renew() asks to cancel a checkpoint that is on its way, or in the log", () => {
  const lessor = new Lessor(new ManualClock());
  const lease = { id: 1n, ttl: 9, remainingTtl: 0, keys: new Set<string>() };
  lessor.start(lease);
  assertEquals([lessor.renew(lease), lessor.renew({ ...lease, remainingTtl: 5 })], [false, true]);
  lessor.takeCheckpoints(0, 1);
  assertEquals(lessor.renew(lease), true);
});

ifAllowed.test("isIssuedFor() resolves the names of a certificate", async () => {
  // An address resolves to itself, without a name server.
  const cases = [["DNS:127.0.0.2, DNS:127.0.0.1", true], ["DNS:127.0.0.2", false], [
    "IP Address:127.0.0.2",
    false,
  ], ["email:a@b", true]] as const;
  for (const [subjectAltName, isIssued] of cases) {
    const certificate = { subjectAltName, checkIP: () => undefined } as never;
    assertEquals(await isIssuedFor(certificate, "::ffff:127.0.0.1"), isIssued, subjectAltName);
  }
});

Deno.test("Latencies counts the syncs of the log and of snapshots apart, and no others", () => {
  const latencies = new Latencies();
  const disk = latencies.measure(
    { create: () => ({ sync: (done: () => void) => done() }) } as never,
  );
  for (const path of ["/m/wal/1", "/m/wal/2", "/m/snap/1", "/m/other"]) {
    disk.create(path).sync(() => {});
  }
  const counts = latencies.snapshots(new Map()).map(({ points }) =>
    (points[0] as { count: number })?.count
  );
  assertEquals(counts, [2, 0, 1, undefined]);
});
