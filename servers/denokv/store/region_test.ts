/** A replica, its service, its caretaker and its reporter, on a Raft group that commits at once. */
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import {
  CallError,
  firstMembers,
  type Group,
  jsonBytes,
  type MemberChange,
  parseJson,
  type Peers,
} from "../../multi_raft/internal.ts";
import { Caretaker } from "./_caretaker.ts";
import {
  type HeartbeatReply,
  POLL_MS,
  readRequest,
  type RegionChange,
  setStamp,
  writeRequest,
} from "./_protocol.ts";
import { type Descriptor, readRegions } from "./_records.ts";
import { Region } from "./_region.ts";
import { RegionService } from "./_region_service.ts";
import type { Replicas } from "./_replicas.ts";
import { Reporter } from "./_reporter.ts";
import { contains, keyText, overlap, SpanMap } from "./_span_map.ts";
import { ManualRuntime, outcomeOf, rowsInMemory, turn } from "./_test_layout.ts";
import { bytes, LISTS } from "./_test_lists.ts";
import { keyOf, rowOf, suffixStart } from "./row_keys.ts";
import { storeSettings } from "./settings.ts";

const spanOf = (text: string) => {
  const [start, end] = text.split("-").map(bytes);
  return { start: start!, end: end! };
};

/** Regions split above 1,024 bytes or at 1,100 requests a second. */
function setUp(fields: Partial<Descriptor> = {}) {
  const runtime = new ManualRuntime();
  const rows = rowsInMemory();
  const regions = new SpanMap<Region>();
  const groups = new Map<number, Group>();
  /** What was asked of the store and of Raft. */
  const events: string[] = [];
  const changes: RegionChange[] = [];
  const note = (event: string) => void events.push(event);
  const replicas = {
    ...{ rows, regions, commands: LISTS, raft: { groups }, changed() {} },
    region: (id: number) => regions.get(id),
    adopt: (descriptor: Descriptor, progress: object) =>
      Object.assign(add(descriptor).region.progress, progress),
    absorbed: (region: Region) => regions.delete(region),
    evict: ({ id }: Region) => note(`evict ${id}`),
    fail: (error: Error) => note(`fail ${error.message}`),
    sync: () => note("sync"),
    settle: ({ id }: Region, wasMerged: boolean) => note(`settle ${id} ${wasMerged}`),
  } as unknown as Replicas;
  function add(given: Partial<Descriptor>) {
    const members = firstMembers([1, 2, 3]);
    const descriptor = { id: 2, start: "", end: "", version: 2, members, lastMerge: 0, ...given };
    const progress = { index: 1, term: 1, safePoint: 0, sizeBytes: 0, rows: 0, deletions: 0 };
    const region = new Region(replicas, descriptor, progress);
    const group = {
      ...{ id: region.id, member: 1, members: descriptor.members, term: 1, appliedIndex: 1 },
      ...{ isLeader: true, leader: 1, isSettled: true, isStopped: false, isAsleep: false },
      ...{ leaderlessTicks: 0, synced: [1, 2, 3], match: 0 },
      inSync: () => group.synced,
      matchOf: () => group.match,
      read: () => Promise.resolve(),
      reach: (index: number) => note(`reach ${index}`),
      change: ({ kind, store }: MemberChange) => note(`${kind} ${store}`),
      transferLeadership: (store: number) => note(`transfer ${store}`),
      async propose(command: Uint8Array) {
        if (command[0] === 1) changes.push(parseJson(command.subarray(1)));
        const applied = { index: ++group.appliedIndex, term: 1 };
        const result = region.apply(command, applied);
        await region.applied({ ...region.state, applied });
        return result;
      },
    };
    groups.set(region.id, region.group = group as unknown as Group);
    regions.add(region);
    const change = (change: RegionChange) => group.propose(Uint8Array.of(1, ...jsonBytes(change)));
    return { region, group, change };
  }
  const { region, group, change } = add(fields);
  const ending = new AbortController();
  const caretaker = new Caretaker({
    ...{ replicas, runtime, signal: ending.signal, newRegionId: () => Promise.resolve(9) },
    settings: storeSettings({ regionBytes: 1_024, regionLoad: 1_100 }),
  });
  const oracle = {
    next: 100,
    take: (count: number) => Promise.resolve((oracle.next += count) - count),
  };
  const peers = { changes: 0, callee: () => ({ call: () => Promise.resolve(Uint8Array.of(42)) }) };
  const service = new RegionService({
    ...{ replicas, runtime, peers: peers as unknown as Peers },
    timestamps: (count) => oracle.take(count),
    used: (region) => caretaker.used(region),
  });
  const command = (line: string, stamp = false, version = region.descriptor.version) =>
    writeRequest({ ...spanOf("-"), id: 2, version }, stamp, bytes(line));
  const write = (...given: Parameters<typeof command>) =>
    outcomeOf(service.write(command(...given)).then(keyText));
  const read = (key: string, asOf = 0, after = 0) =>
    outcomeOf(
      service.read(readRequest(region.descriptor, asOf, after, bytes(key)))
        .then((answer) => `${answer[0]} ${keyText(answer.subarray(1))}`),
    );
  /** Puts a row of 100 bytes for each letter. */
  const fill = async (keys: string) => {
    for (const key of keys) await write(`put ${key} ${"x".repeat(96)}`);
  };
  const store = { runtime, rows, replicas, regions, events, changes, oracle, peers, ending };
  return { ...store, add, region, group, change, caretaker, service, command, write, read, fill };
}

Deno.test("SpanMap finds the spans at, before and across keys, and none in a gap", () => {
  const map = new SpanMap<ReturnType<typeof spanOf> & { id: number }>();
  const items = ["b-d", "d-f", "h-k"].map((text, id) => ({ ...spanOf(text), id }));
  for (const item of items.toReversed()) map.add(item);
  const each = (find: (key: Uint8Array) => { id: number } | undefined) =>
    ["", ..."abcdefghijkl"].map((key) => find(bytes(key))?.id ?? "-").join("");
  assertEquals(each((key) => map.at(key)), "--0011--222--");
  assertEquals(each((key) => map.before(key)), "---0011--222-");
  const across = (text: string) => map.overlapping(spanOf(text)).map(({ id }) => id).join("");
  assertEquals(["-", "-b", "c-e", "d-h", "f-h", "j-", "k-"].map(across).join(), "012,,01,1,,2,");
  map.delete({ ...items[0]! });
  map.delete(items[2]!);
  map.add({ ...spanOf("h-"), id: 3 });
  assertEquals(each((key) => map.before(key)), "3--0011--3333");
  assertEquals([..."abcd"].map((key) => +contains(spanOf("b-d"), bytes(key))), [0, 1, 1, 0]);
  assertEquals(["-b", "-c", "c-", "d-"].map((one) => +overlap(spanOf("b-d"), spanOf(one))), [
    0,
    1,
    1,
    0,
  ]);
});

Deno.test("a row's name escapes the zeros of its key", () => {
  const cases = [[[], [1, 0, 1]], [[0], [1, 0, 255, 0, 1]], [[7, 1, 0, 1], [
    1,
    7,
    1,
    0,
    255,
    1,
    0,
    1,
  ]]];
  for (const [key, name] of cases as [number[], number[]][]) {
    const row = rowOf(Uint8Array.from(key), 2);
    assertEquals([[...row], [...keyOf(row)], suffixStart(row)], [
      [...name, 0, 0],
      key,
      name.length,
    ]);
  }
});

Deno.test("RegionRows keeps commands inside their region, and shows them earlier writes", async () => {
  const { region: { rows, progress }, rows: store } = setUp({ start: "c", end: "m" });
  const row = (key: string) => rowOf(bytes(key));
  await store.write([..."acm"].map((key) => ({ type: "put", key: row(key), value: bytes(key) })));
  const run = (command: () => unknown) => {
    const result = rows.run(() => bytes(`${command() ?? ""}`));
    return result instanceof CallError ? result.code : keyText(result);
  };
  const scan = (from: string, to?: string) =>
    run(() => {
      using found = rows.rows(row(from), to === undefined ? to : row(to));
      let values = "";
      for (let one; (one = found.nextSync());) values += keyText(one[1]);
      return values;
    });
  assertEquals(
    [..."bcdm"].map((key) => run(() => rows.put(row(key), bytes(key)))).join(),
    "invalid_argument,,,invalid_argument",
  );
  assertEquals(
    [scan("a"), scan("a", "z"), scan("a", "d"), scan("d"), scan("x")].join(),
    "cd,cd,c,d,",
  );
  run(() => rows.delete(row("c")));
  assertEquals(run(() => rows.get(row("c"))), "");
  for (const timestamp of [9, 5]) run(() => rows.raiseSafePoint(timestamp));
  run(() => [rows.raiseSafePoint(20), rows.delete(row("d")), rows.delete(row("z"))]);
  assertEquals(progress, { index: 1, term: 1, safePoint: 9, sizeBytes: 10, rows: 2, deletions: 1 });
  store.get = store.rows = () => {
    throw new Error("The disk failed");
  };
  assertThrows(() => run(() => rows.get(row("c"))), Error, "The disk failed");
  assertThrows(() => scan("c"), Error, "The disk failed");
});

Deno.test("Region takes only the changes that were planned for its version and members", async () => {
  const merge = (id: number) => ({ id, role: "target", partner: 3 }) as const;
  const prepare = (id: number, version = 2, epoch = 1): RegionChange => (
    { kind: "prepare", version, epoch, merge: merge(id) }
  );
  const split = (version: number): RegionChange => (
    { kind: "split", version, key: "m", id: 9, left: [10, 1], right: [20, 2] }
  );
  const resize = (version: number): RegionChange => ({ kind: "resize", version, size: [30, 3] });
  const release = (merge: number): RegionChange => ({ kind: "release", merge });
  const cases: [RegionChange[], expected: string][] = [
    [[split(2)], "-m v3 10B 0/4, m- v3 20B 0/4"],
    [[split(1), resize(3)], "- v2 0B 0/4"],
    [[resize(2)], "- v2 30B 0/4"],
    [[prepare(5), split(2), resize(2), prepare(6)], "- v2 0B 5/5"],
    [[prepare(4), prepare(5, 1), prepare(5, 2, 2)], "- v2 0B 0/4"],
    [[prepare(5), release(5), prepare(5)], "- v2 0B 0/5"],
    [[prepare(5), release(3), { kind: "absorb", merge: 3 }], "- v2 0B 5/5"],
    [[release(6), prepare(6)], "- v2 0B 0/6"],
  ];
  for (const [changes, expected] of cases) {
    const { regions, change, events } = setUp({ lastMerge: 4 });
    for (const one of changes) await change(one);
    const shown = regions.items.map((
      { descriptor: { start, end, version, merge, lastMerge }, progress },
    ) => `${start}-${end} v${version} ${progress.sizeBytes}B ${merge?.id ?? 0}/${lastMerge}`);
    assertEquals([shown.join(", "), events], [expected, []]);
  }
});

Deno.test("Region absorbs only a source that is frozen for the same merge", async () => {
  for (const id of [5, 4]) {
    const { add, region, change, rows, events } = setUp({
      end: "m",
      merge: { id: 5, role: "target", partner: 3 },
    });
    const source =
      add({ id: 3, start: "m", version: 7, merge: { id, role: "source", partner: 2 } }).region;
    Object.assign(source.progress, { safePoint: 8, sizeBytes: 30, rows: 3, deletions: 1 });
    assertEquals([region.refusal(2), source.refusal(7)?.message], [
      undefined,
      "The region is being merged",
    ]);
    await change({ kind: "absorb", merge: 5 });
    if (id !== 5) assertEquals([events, region.descriptor.end], [["evict 2"], "m"]);
    else {
      assertEquals(readRegions(rows), [[
        { id: 2, start: "", end: "", version: 8, members: firstMembers([1, 2, 3]), lastMerge: 0 },
        { index: 2, term: 1, safePoint: 8, sizeBytes: 30, rows: 3, deletions: 1 },
      ]]);
    }
  }
});

const MALFORMED = "invalid_argument: The write is malformed or too large";

Deno.test("RegionService refuses writes that are misrouted, malformed or have no room", async () => {
  const { service, write, command, group, regions, region } = setUp();
  assertEquals(
    await write("put a 1", false, 1),
    "stale_route: The region has been split or merged",
  );
  assertEquals(await write("put a 1", false, 3), "busy: The replica has not caught up yet");
  assertEquals(await write("sing a"), "invalid_argument: No verb sing");
  const stamped = command("put a 1");
  setStamp(stamped, 2);
  for (const bad of [stamped, command("put a 1").fill(1, 0, 1), command("x".repeat(2 ** 23 + 1))]) {
    assertEquals(await outcomeOf(service.write(bad)), MALFORMED);
  }
  service.fullStores = [1, 4];
  assertEquals(await write("put a 1"), "0");
  service.fullStores = [1, 3];
  assertEquals(await write("put a 1"), "disk: The disks of stores 1, 3 are full");
  Object.assign(group, { isLeader: false, leader: 3 });
  assertEquals(await write("put a 1"), "not_leader: 3");
  regions.delete(region);
  assertEquals(await write("put a 1"), "not_leader: 0");
});

Deno.test("RegionService stamps writes in order, and only within one term", async () => {
  const { write, read, oracle, group, region } = setUp();
  assertEquals(await Promise.all([1, 2, 3].map((at) => write(`append a ${at}`, at !== 2))), [
    "100",
    "0",
    "101",
  ]);
  assertEquals([await read("a"), region.completeAt], ["4 2@0,1@100,3@101,", 101]);
  oracle.take = () => Promise.reject(new Error("No scheduler"));
  const refused = write("put a 1", true);
  await undefined;
  assertEquals(await Promise.all([refused, read("b")]), [
    "busy: The scheduler cannot be reached",
    "4 ",
  ]);
  oracle.take = () => turn().then(() => 200 + group.term++);
  const deposed = write("put a 1", true);
  await undefined;
  assertEquals(await Promise.all([deposed, read("b")]), ["not_leader: 1", "not_leader: 1"]);
});

Deno.test("RegionService lets a read wait for the write whose stamp is on its way", async () => {
  const { write, read, oracle } = setUp();
  const stamps = [Promise.withResolvers<number>(), Promise.withResolvers<number>()];
  const asked = stamps.values();
  oracle.take = () => asked.next().value!.promise;
  write("put a 1", true);
  await turn();
  write("put a 2", true);
  stamps[0]!.resolve(100);
  await turn();
  const reading = read("a");
  await turn();
  stamps[1]!.resolve(101);
  assertEquals(await reading, "3 2");
});

Deno.test("RegionService serves a stale read on a follower once it has caught up", async () => {
  const { write, read, group, events, oracle } = setUp();
  await write("put a 1");
  Object.assign(group, { isLeader: false, leader: 3 });
  assertEquals(await read("a"), "not_leader: 3");
  assertEquals([await Promise.all([read("a", 90), read("a", 100)]), await read("a", 100, 2)], [[
    "2 1",
    "2 1",
  ], "2 1"]);
  assertEquals(events, ["reach 42"]);
  assertEquals(
    await read("a", 500),
    "invalid_argument: Cannot read at a time that has not come yet",
  );
  assertEquals(oracle.next, 103);
  group.leader = 0;
  assertEquals(await read("a", 500), "not_leader: 0");
  group.isStopped = true;
  assertEquals(await read("a", 100), "not_leader: 0");
});

Deno.test("RegionService holds a poll until a change, and fails the store with its disk", async () => {
  const { write, read, runtime, rows, events } = setUp();
  const polling = read("a", 0, 1);
  await turn();
  await write("put a 1");
  assertEquals([await polling, await read("a", 0, 1), await read("")], ["2 1", "2 1", "2 "]);
  assertEquals([await runtime.run(read("a", 0, 2)), runtime.clock.monotonic()], ["2 1", POLL_MS]);
  rows.check = () => {
    throw new Error("lost");
  };
  assertEquals([await read("a"), events], ["not_leader: 0", ["fail lost"]]);
});

const splitAt = (key: string, left: number, right: number): RegionChange => (
  { kind: "split", version: 2, key, id: 9, left: [100 * left, left], right: [100 * right, right] }
);
const resized = (...size: [number, number]): RegionChange => ({ kind: "resize", version: 2, size });

Deno.test("Caretaker splits a large region in the middle, and corrects a size that is off", async () => {
  const cases: [puts: string, deletions: string, RegionChange?][] = [
    ["abcdefghij", ""],
    ["abcdefghijkl", "", splitAt("g", 6, 6)],
    ["abcdefghaaaa", "", splitAt("g", 6, 2)],
    ["abcdefgaaaaa", "", resized(700, 7)],
    ["abcdefghijklmnopqrstuvwxyz", "", splitAt("l", 11, 15)],
    ["abcdefgh", "ab"],
    ["abcdefgh", "abc", resized(500, 5)],
    ["", "a"],
  ];
  for (const [puts, deletions, change] of cases) {
    const { fill, write, caretaker, changes } = setUp();
    await fill(puts);
    for (const key of deletions) await write(`delete ${key}`);
    await Promise.all([caretaker.tend(), caretaker.tend()]);
    assertEquals(changes, change ? [change] : [], `${puts} without ${deletions}`);
  }
});

Deno.test("Caretaker never parts the rows of one key", async () => {
  const { rows, region, caretaker, changes } = setUp();
  for (let at = 0; at < 12; at++) {
    await rows.write([{
      type: "put",
      key: rowOf(bytes("a"), 1).fill(at, 4),
      value: new Uint8Array(95),
    }]);
  }
  region.progress.sizeBytes = 1_200;
  await caretaker.tend();
  assertEquals(changes, [resized(768, 12)]);
});

Deno.test("Caretaker leaves a region that it does not lead, that merges, or whose store closes", async () => {
  for (const reason of ["follower", "merge", "closed"]) {
    const merge = reason === "merge" ? { id: 5, role: "target", partner: 3 } as const : undefined;
    const { fill, group, ending, caretaker, changes } = setUp({ merge });
    await fill("abcdefghijkl");
    group.isLeader = reason !== "follower";
    if (reason === "closed") ending.abort();
    await caretaker.tend();
    assertEquals(changes, [], reason);
  }
});

Deno.test("Caretaker looks at idle regions only every fifth time", async () => {
  const { region, caretaker, changes } = setUp();
  region.progress.sizeBytes = 2_000;
  const counts: number[] = [];
  for (let look = 0; look < 5; look++) {
    caretaker.look();
    await turn();
    counts.push(changes.length);
  }
  assertEquals(counts, [0, 0, 0, 0, 1]);
});

Deno.test("Caretaker splits at the median key after ten busy seconds in a row", async () => {
  const cases: [keys: string, loads: number[], second: number][] = [
    ["aaabbbbc", Array(11).fill(1_100), 10],
    ["aaabbbbc", Array(11).fill(1_099), 0],
    ["aaabbbbc", [1_100, 1_100, 1_099, ...Array(10).fill(1_100)], 13],
    ["b", Array(11).fill(1_100), 0],
  ];
  for (const [keys, loads, expected] of cases) {
    const { region, caretaker, changes, runtime } = setUp();
    let [requests, splitSecond] = [0, 0];
    for (const [second, load] of loads.entries()) {
      for (let at = 0; at < load; at++) {
        region.rows.sample = rowOf(bytes(keys[requests++ % keys.length]!));
        caretaker.used(region);
      }
      await runtime.clock.advance(1_000);
      caretaker.look();
      await turn();
      assertEquals(caretaker.report(region).load, load);
      if (changes.length > 0) splitSecond ||= second + 1;
    }
    assertEquals([splitSecond, changes], [expected, expected ? [splitAt("b", 0, 0)] : []]);
  }
});

Deno.test("Caretaker changes members only if a majority in sync remains", async () => {
  const members = { ...firstMembers([1, 2, 3]), learners: firstMembers([4]).voters };
  const cases: [MemberChange["kind"], store: number, state: object, outcome: string][] = [
    ["add", 5, {}, "add 5"],
    ["add", 4, {}, ""],
    ["remove", 3, { synced: [1, 2] }, "remove 3"],
    ["remove", 2, { synced: [1, 2] }, "busy: No majority would be left"],
    ["promote", 4, { match: 1 }, "promote 4"],
    ["promote", 4, { match: 0 }, "catching_up: The learner has not caught up yet"],
    ["add", 5, { isLeader: false, leader: 3 }, "not_leader: 3"],
  ];
  for (const [kind, store, state, outcome] of cases) {
    const { caretaker, group, events, runtime } = setUp({ members });
    Object.assign(group, state);
    const following = caretaker.follow({
      region: 2,
      kind: "change",
      change: { kind, store, epoch: 1 },
    });
    assertEquals(await outcomeOf(runtime.run(following, 500).then(() => events.join())), outcome);
  }
});

Deno.test("Caretaker hands over, splits and confirms a freeze on request", async () => {
  const { caretaker, group, events, changes, fill, runtime } = setUp({ start: "b", end: "m" });
  await fill("bcd");
  for (const key of "abmc") await caretaker.follow({ region: 2, kind: "split", key });
  assertEquals(changes, [splitAt("c", 1, 2)]);
  const confirm = () =>
    runtime.run(caretaker.follow({ region: 2, kind: "confirmFrozen", merge: 5 }), 500);
  await assertRejects(confirm, CallError, "The replica is not frozen");
  const merge = { id: 5, role: "source", partner: 7 } as const;
  const change = { kind: "prepare", version: 3, epoch: 1, merge } as const;
  assertEquals((await caretaker.follow({ region: 2, kind: "merge", change }))?.merge, merge);
  assertEquals([await confirm(), events.splice(0)], [null, ["sync"]]);
  const transfer = (store: number) =>
    runtime.run(caretaker.follow({ region: 2, kind: "transfer", store }));
  await assertRejects(() => transfer(4), CallError, "The store is not in sync");
  runtime.clock.after(100, () => group.isLeader = false);
  assertEquals([await transfer(3), events], [null, ["transfer 3"]]);
});

Deno.test("Reporter names only what has changed, unless the scheduler may lack more", async () => {
  const { replicas, caretaker, peers, group, add, write, events } = setUp({ end: "m" });
  const other = add({ id: 3, start: "m" });
  let reply: Partial<HeartbeatReply> | undefined = { term: 1 };
  const sent: string[] = [];
  const reporter = new Reporter({
    ...{ replicas, caretaker, peers: peers as unknown as Peers },
    async send({ reports, doubts }) {
      sent.push(
        `[${[...reports.map(({ id }) => id), ...doubts.map(({ id, start }) => `${id}${start}?`)]}]`,
      );
      await undefined;
      if (reply === undefined || sent.length > 99) throw new Error("No scheduler");
      return { removed: [], merged: [], ...reply } as HeartbeatReply;
    },
  });
  const beats = async (count: number) => {
    for (let beat = 0; beat < count; beat++) await reporter.beat();
    return sent.splice(0).join("");
  };
  assertEquals(await beats(61), `[2,3]${"[]".repeat(59)}[2,3]`);
  await write("put a 1");
  assertEquals(await beats(2), "[2][]");
  peers.changes++;
  group.synced = [1, 2];
  assertEquals(await beats(2), "[2,3][2]");
  group.isAsleep = true;
  assertEquals(await beats(2), "[2][]");
  reply = { term: 2 };
  assertEquals(await beats(2), "[][2,3][]");
  reply = undefined;
  assertEquals(await beats(1), "[]");
  reply = { term: 2 };
  await Promise.all([reporter.beat(), reporter.beat(), reporter.beat()]);
  assertEquals(await beats(0), "[2,3][]");
  await other.change({
    kind: "prepare",
    version: 2,
    epoch: 1,
    merge: { id: 5, role: "source", partner: 2 },
  });
  other.group.isLeader = false;
  group.leaderlessTicks = 20;
  assertEquals(await beats(1), "[3m?]");
  group.leaderlessTicks = 21;
  const doubt = { member: 1, start: "", version: 2 };
  reply = { term: 2, removed: [{ ...doubt, id: 2 }], merged: [{ ...doubt, id: 3 }] };
  assertEquals([await beats(1), events], ["[2?,3m?]", ["settle 2 false", "settle 3 true"]]);
});
