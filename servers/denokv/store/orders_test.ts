/** The orders and answers of a scheduler whose stores and Raft group are stand-ins. */
import { assertEquals } from "@std/assert";
import {
  CallError,
  changeMembers,
  firstMembers,
  type Group,
  jsonBytes,
  parseJson,
  type Peers,
  storeOf,
} from "../../multi_raft/internal.ts";
import { type ClusterChange, ClusterMachine, firstClusterState } from "./_cluster_machine.ts";
import { Mover } from "./_mover.ts";
import { Oracle } from "./_oracle.ts";
import { type Move, Planner } from "./_planner.ts";
import {
  type Heartbeat,
  type HeartbeatReply,
  INTRODUCE,
  type Located,
  type Report,
  type SchedulerRequest,
  type StoreRequest,
} from "./_protocol.ts";
import { Scheduler, type StatusReply } from "./_scheduler.ts";
import {
  catalogOf,
  ManualRuntime,
  outcomeOf,
  placesOf,
  type RegionSketch,
  reportOf,
  reportsOf,
  turn,
} from "./_test_layout.ts";
import { type StoreSettings, storeSettings } from "./settings.ts";

function machineOf(stores: string): ClusterMachine {
  const records = placesOf(stores)
    .map((place) => ({ ...place, ticket: `t${place.id}`, isLeaving: false }));
  return new ClusterMachine(undefined!, { ...firstClusterState(records[0]!, 99), stores: records });
}

/** Stores that follow orders at once, and list them as `store: region order`. */
class Fleet {
  readonly reports: Map<number, Report>;
  readonly orders: string[] = [];
  /** Returns the code with which an order fails, or `ignored` if it has no effect. */
  refusal: (order: string) => string | false = () => false;

  constructor(regions: readonly RegionSketch[]) {
    this.reports = new Map(reportsOf(regions).map((report) => [report.id, report]));
  }

  #effect(report: Report, request: StoreRequest): [string, Partial<Report>] {
    const version = report.version + 1;
    switch (request.kind) {
      case "change": {
        const members = changeMembers(report.members, request.change)!;
        const inSync = members.voters.map(storeOf);
        return [`${request.change.kind} ${request.change.store}`, { members, inSync }];
      }
      case "transfer":
        return [`transfer ${request.store}`, { leader: request.store }];
      case "split":
        return [`split ${request.key}`, { end: request.key, version }];
      case "confirmFrozen":
        return ["confirm", {}];
    }
    const { change } = request;
    if (change.kind === "prepare") return [`prepare ${change.merge.role}`, { merge: change.merge }];
    if (change.kind === "release") return ["release", { merge: undefined }];
    const end = this.reports.get(report.merge?.partner ?? report.id + 1)!.end;
    return ["absorb", { merge: undefined, end, version }];
  }

  async order(store: number, request: StoreRequest): Promise<Report | null> {
    await undefined;
    const before = this.reports.get(request.region)!;
    const [name, effect] = this.#effect(before, request);
    const order = `${store}: ${request.region} ${name}`;
    if (this.orders.push(order) > 1_000) return new Promise(() => {});
    const code = this.refusal(order);
    if (code === "ignored") return before;
    if (code) throw new CallError(code, "Refused");
    if (request.kind === "confirmFrozen") return null;
    return this.reports.set(before.id, { ...before, ...effect }).get(before.id)!;
  }

  take(): string {
    return this.orders.splice(0).join(", ");
  }
}

function moverOf(stores: string, regions: readonly RegionSketch[]) {
  const [catalog, fleet, machine] = [
    catalogOf(stores, regions),
    new Fleet(regions),
    machineOf(stores),
  ];
  const [planner, runtime, ending] = [
    new Planner(catalog, 64),
    new ManualRuntime(),
    new AbortController(),
  ];
  planner.setRules(machine.state.rules, []);
  const mover: Mover = new Mover({
    ...{ runtime, catalog, planner, signal: ending.signal },
    region: (id) => catalog.regions.get(id),
    merge: (id) => machine.state.merges.find((merge) => merge.id === id),
    async order(store, request) {
      const report = await fleet.order(store, request);
      if (report !== null && catalog.update(report, 0)) mover.recount(report.id);
      return report;
    },
    propose: (change) => Promise.resolve(machine.apply(jsonBytes(change))),
  });
  const [left, right] = catalog.regions.items;
  /** For each store its moves, and the weight and leaders that are on their way. */
  const booked = () =>
    [...catalog.stores.values()]
      .map(({ moves, comingWeight, comingLeaders }) => `${moves}/${comingWeight}/${comingLeaders}`)
      .join(" ");
  const run = (work: Promise<void>) => runtime.run(work, 500);
  return { mover, fleet, catalog, machine, ending, left: left!, right: right!, booked, run };
}

const FOUR = "a1 a2 a3 a4";

Deno.test("Mover adds, promotes, moves the leader and removes, in that order", async () => {
  const cases: [stores: string, members: string, Omit<Move, "region">, orders: string][] = [
    [FOUR, "12", { add: 3 }, "1: 2 add 3, 1: 2 promote 3"],
    [FOUR, "12+3", { add: 3 }, "1: 2 promote 3"],
    [FOUR, "123", { add: 3 }, ""],
    [FOUR, "123", { add: 4, remove: 2 }, "1: 2 add 4, 1: 2 promote 4, 1: 2 remove 2"],
    [
      FOUR,
      "1",
      { add: 4, remove: 1 },
      "1: 2 add 4, 1: 2 promote 4, 1: 2 transfer 4, 4: 2 remove 1",
    ],
    [FOUR, "123+4", { remove: 4 }, "1: 2 remove 4"],
    [FOUR, "123", { remove: 4 }, ""],
    [FOUR, "12~", { remove: 1 }, ""],
    [FOUR, "123", { leader: 3 }, "1: 2 transfer 3"],
    [FOUR, "123", { leader: 1 }, ""],
    ["a1 a2 a3:silent", "12", { add: 3, remove: 2 }, ""],
    ["a1 a2 a3:full", "12", { add: 3, remove: 2 }, ""],
    ["a1 a2 a3:leaving", "12", { add: 3, remove: 2 }, ""],
  ];
  for (const [stores, members, move, orders] of cases) {
    const { mover, fleet, left, booked, run } = moverOf(stores, [members]);
    const before = booked();
    await run(mover.move({ region: left, ...move }));
    assertEquals([fleet.take(), booked(), mover.steps.size], [orders, before, 0]);
  }
});

Deno.test("Mover names each step, and counts what is left of a move towards its stores", async () => {
  const { mover, fleet, left, booked, run } = moverOf(FOUR, [["123", { sizeBytes: 9 }]]);
  const seen: string[] = [];
  fleet.refusal = () => seen.push(`${mover.steps.get(2)}: ${booked()}`) < 0 && "busy";
  await run(mover.move({ region: left, add: 4, remove: 2, leader: 3 }));
  assertEquals(seen, [
    "add a replica on store 4: 0/0/-1 1/-10/0 0/0/1 1/10/0",
    "promote the replica on store 4: 0/0/-1 1/-10/0 0/0/1 1/0/0",
    "remove the replica on store 2: 0/0/-1 1/-10/0 0/0/1 1/0/0",
    "move the leader to store 3: 0/0/-1 1/0/0 0/0/1 1/0/0",
  ]);
});

Deno.test("Mover gives up after 12 failures, and much later for a learner that catches up", async () => {
  for (const [code, count] of [["busy", 12], ["ignored", 12], ["catching_up", 192]] as const) {
    const { mover, fleet, left, run } = moverOf(FOUR, ["12"]);
    fleet.refusal = (order) => order.includes("promote") && code;
    await run(mover.move({ region: left, add: 3 }));
    assertEquals(fleet.orders.length, 1 + count, code);
  }
});

Deno.test("Mover stops when its term ends or its region is gone", async () => {
  for (const isTerm of [true, false]) {
    const { mover, fleet, left, catalog, ending, run } = moverOf(FOUR, ["12"]);
    fleet.refusal = () => {
      if (isTerm) ending.abort();
      else catalog.regions.delete(left);
      return "busy";
    };
    await run(mover.move({ region: left, add: 3 }));
    assertEquals(fleet.take(), "1: 2 add 3");
  }
});

const PREPARED = "1: 2 prepare target, 1: 3 prepare source, 1: 3 confirm, 2: 3 confirm";
const RELEASED = "1: 3 release, 1: 2 release";

Deno.test("Mover merges once every replica of the source is frozen, and else releases both", async () => {
  const cases: [RegionSketch[], refused: string, orders: string, code?: string][] = [
    [["12", "12"], "", `${PREPARED}, 1: 2 absorb`],
    [["12", "13"], "", `1: 3 add 2, 1: 3 promote 2, 1: 3 remove 3, ${PREPARED}, 1: 2 absorb`],
    [["12", "12"], "1: 2 absorb", `${PREPARED}, 1: 2 absorb, 1: 2 absorb`],
    [["12", "12"], "2: 3 confirm", `${PREPARED}, ${RELEASED}`],
    [["12", "12"], "1: 2 prepare target", `1: 2 prepare target, ${RELEASED}`, "ignored"],
    [["14", "12"], "", ""],
    [["12", "123"], "", ""],
    [["12+3", "12+3"], "", ""],
    [[["12", { end: "a" }], "12"], "", ""],
  ];
  for (const [regions, refused, orders, code = "busy"] of cases) {
    const { mover, fleet, machine, left, right, run } = moverOf("a1 a2 a3 a4:full", regions);
    let refusals = 0;
    fleet.refusal = (order) => order === refused && refusals++ === 0 && code;
    const merging = mover.merge(left, right);
    assertEquals(mover.isMerging, true);
    await run(merging);
    assertEquals([fleet.take(), machine.state.merges, mover.isMerging], [orders, [], false]);
  }
});

Deno.test("Mover begins no merge of a region that is in another", async () => {
  const { mover, fleet, machine, left, right, run } = moverOf(FOUR, ["12", "12"]);
  machine.state.merges.push({ id: 9, source: 7, target: 3, outcome: "undecided" });
  await run(mover.merge(left, right));
  assertEquals([fleet.take(), machine.state.merges.length], ["", 1]);
});

/** Heartbeats are due each second, a store is dead after 10, and regions never merge. */
async function schedulerOf(
  stores: string,
  regions: readonly RegionSketch[],
  settings: Partial<StoreSettings> = {},
) {
  const [machine, fleet, runtime] = [machineOf(stores), new Fleet(regions), new ManualRuntime()];
  const { state } = machine;
  const own = reportOf("123", { id: 1 });
  const group = {
    ...{ isLeader: true, leader: 1, term: 7, isSettled: true },
    get members() {
      return fleet.reports.get(1)!.members;
    },
    inSync: () => fleet.reports.get(1)!.inSync,
    read: () => Promise.resolve(),
    propose: (command: Uint8Array) => Promise.resolve(machine.apply(command)),
  };
  const reports = [...fleet.reports.values()];
  fleet.reports.set(1, own);
  const introduced: number[] = [];
  const callee = (store: number) => ({
    call: async (method: number, request: Uint8Array) =>
      jsonBytes(
        method === INTRODUCE
          ? introduced.push(store)
          : await fleet.order(store, parseJson(request)),
      ),
  });
  const logged: string[] = [];
  const scheduler = new Scheduler({
    ...{ state, runtime, group: group as unknown as Group },
    peers: { store: 1, callee } as unknown as Peers,
    settings: storeSettings({ storeTimeoutMs: 10_000, mergeDelayMs: 1e9, ...settings }),
    log: ({ message }) => void logged.push(message),
  });
  const ask = <Reply>(request: SchedulerRequest) => scheduler.answer(request) as Promise<Reply>;
  const beat = (id: number, fields: Partial<Heartbeat> = {}) =>
    ask<HeartbeatReply>({
      ...{ kind: "heartbeat", store: placesOf(stores)[id - 1]!, isFull: false, book: 1 },
      ...{ reports: [], doubts: [], ...fields },
    });
  /** Lets seconds pass, in which these stores send heartbeats. */
  const pass = async (seconds: number, ids = state.stores.map(({ id }) => id)) => {
    for (let second = 0; second < seconds; second++) {
      for (const id of ids) await beat(id);
      await runtime.clock.advance(1_000);
    }
  };
  const status = () => ask<StatusReply>({ kind: "status" });
  const states = async () => (await status()).stores.map(({ state }) => state).join(" ");
  await Promise.all(state.stores.map(({ id }) => beat(id, id === 1 ? { reports } : {})));
  await turn();
  const parts = { scheduler, group, state, fleet, runtime, introduced, logged };
  return { ...parts, ask, beat, pass, status, states };
}

Deno.test("Scheduler takes a store for silent after three heartbeats, and replaces it when dead", async () => {
  const { pass, states, fleet, introduced, logged } = await schedulerOf(FOUR, ["123"]);
  const others = [1, 2, 4];
  await pass(3, others);
  assertEquals([await states(), introduced], ["up up up up", []]);
  await pass(7, others);
  assertEquals([await states(), introduced.join("")], ["up up silent up", "3333333"]);
  assertEquals([fleet.take(), logged], ["", []]);
  await pass(2, others);
  assertEquals([await states(), introduced.length], ["up up dead up", 9]);
  assertEquals(logged, ["A store is dead; replacing its replicas"]);
  assertEquals(
    fleet.orders.sort(),
    [1, 2].flatMap((id) => ["add 4", "promote 4", "remove 3"].map((step) => `1: ${id} ${step}`)),
  );
  await pass(1);
  assertEquals([await states(), introduced.length], ["up up up up", 9]);
});

Deno.test("Scheduler drains a store, and neither mourns nor seeks it once it is dead", async () => {
  const { ask, pass, states, status, fleet, introduced, logged } = await schedulerOf(FOUR, ["123"]);
  fleet.refusal = (order) => order === "1: 1 remove 3" && "busy";
  await ask({ kind: "drain", store: 3 });
  await pass(1);
  assertEquals(await states(), "up up draining up");
  fleet.refusal = () => false;
  await pass(15, [1, 2, 4]);
  assertEquals([await states(), introduced.length, logged], ["up up drained up", 7, []]);
  const { scheduler, schedulerVoters, regions, stores } = await status();
  assertEquals([scheduler, schedulerVoters, regions[0]!.voters], [1, [1, 2, 4], [1, 2, 4]]);
  assertEquals(
    stores.map(({ replicas, leaders }) => `${replicas}/${leaders}`).join(),
    "1/1,1/0,0/0,1/0",
  );
});

Deno.test("Scheduler calls no store drained while it has a replica, or reports are missing", async () => {
  for (const region of [["123", { end: "m" }], "124"] as const) {
    const { ask, states, fleet } = await schedulerOf(FOUR, [region]);
    fleet.refusal = () => "busy";
    await ask({ kind: "drain", store: 4 });
    assertEquals(await states(), "up up up draining");
  }
});

Deno.test("Scheduler refuses requests that cannot be met", async () => {
  const rule = (fields: object) =>
    ({ kind: "setRule", rule: { prefix: "p", replicas: 1, ...fields } }) as const;
  const drain = (store: number) => ({ kind: "drain", store }) as const;
  const short = (id: number, needed: number, left: number) =>
    `Cannot drain store ${id}: ${needed} replicas need ${needed} stores, and ${left} would remain. Add a store first`;
  const cases: [SchedulerRequest[], refusal?: string][] = [
    [[drain(9)], "Cannot drain store 9: there is none"],
    [[drain(4), drain(4)]],
    [[drain(4), drain(3)], short(3, 3, 2)],
    [[rule({ prefix: "" }), drain(4), drain(3)], short(3, 3, 2)],
    [[rule({ prefix: "", replicas: 4 }), drain(4)], short(4, 4, 3)],
    [[rule({ regions: ["b"] }), drain(4)], short(4, 1, 0)],
    [[rule({ regions: ["b"] }), drain(3)]],
    [[rule({ regions: ["a", "x"] })], 'Cannot set the rule: no store is in the region "x"'],
    [[rule({ leaderRegion: "x" })], 'Cannot set the rule: no store is in the region "x"'],
    [[rule({ leaderZone: "9" })], 'Cannot set the rule: no store is in the zone "9"'],
    [[drain(4), rule({ leaderZone: "4" })], 'Cannot set the rule: no store is in the zone "4"'],
    [[rule({ regions: ["a", "b"], leaderRegion: "b", leaderZone: "4" })]],
    [[{ kind: "dance" } as never], "The scheduler does not know this request"],
    [[{ kind: "heartbeat", store: { id: 9 } } as never], "The cluster has no store 9"],
  ];
  for (const [requests, refusal] of cases) {
    const { ask } = await schedulerOf("a1 a2 a3 b4", []);
    for (const request of requests.slice(0, -1)) await ask(request);
    assertEquals(
      await outcomeOf(ask(requests.at(-1)!).then(() => {})),
      refusal && `invalid_argument: ${refusal}`,
    );
  }
});

Deno.test("Scheduler counts no dead store as one that remains, and limits the boundaries", async () => {
  const { ask, pass, state } = await schedulerOf(FOUR, []);
  await pass(11, [1, 2, 3]);
  const code = (request: SchedulerRequest) => ask(request).then(() => "ok", (error) => error.code);
  assertEquals(await code({ kind: "drain", store: 3 }), "invalid_argument");
  state.splitKeys = Array.from({ length: 9_999 }, (_, at) => `k${at}`);
  assertEquals(await code({ kind: "split", key: "x" }), "ok");
  assertEquals(await code({ kind: "split", key: "y" }), "invalid_argument");
});

Deno.test("Scheduler answers nothing once its term has ended", async () => {
  for (const change of [{ isLeader: false }, { term: 8 }]) {
    const { ask, group, fleet, state, runtime } = await schedulerOf(FOUR, ["123", "123"]);
    fleet.take();
    Object.assign(group, change, { leader: 2 });
    assertEquals(await outcomeOf(ask({ kind: "newRegionId" })), "not_leader: 2");
    state.merges.push({ id: 9, source: 3, target: 2, outcome: "commit" });
    await runtime.clock.advance(6_000);
    assertEquals([state.lastId, fleet.take()], [99, ""]);
  }
});

Deno.test("Scheduler sends the address book only to who lacks it, and learns of moved stores", async () => {
  const { ask, beat } = await schedulerOf("a1 a2 a3", ["123", ["213", { end: "x" }]]);
  const stores = placesOf("a1 a2 a3");
  assertEquals((await beat(1, { book: 0 })).book, { version: 1, stores });
  assertEquals(await beat(1), {
    term: 7,
    book: undefined,
    fullStores: [],
    removed: [],
    merged: [],
  });
  for (const [at, label] of ["address", "region", "zone"].entries()) {
    stores[1] = { ...stores[1]!, [label]: "new" };
    assertEquals((await beat(2, { store: stores[1] })).book, { version: at + 2, stores });
  }
  const join = {
    kind: "join",
    ticket: "t",
    store: { address: "s4", region: "", zone: "" },
  } as const;
  for (const _ of [1, 2]) assertEquals((await ask<{ store: number }>(join)).store, 4);
  const locate = (key: string, before: boolean) =>
    outcomeOf(
      ask<Located>({ kind: "locate", key, before, book: 0 }).then(({ report }) => report.id),
    );
  assertEquals([await locate("b", false), await locate("b", true)], [3, 2]);
  assertEquals(await locate("x", false), "busy: The region of a key has no leader");
});

Deno.test("Scheduler moves the leaders off a store as soon as it is full", async () => {
  const { beat, fleet } = await schedulerOf("a1 a2 a3", ["213"]);
  assertEquals((await beat(2, { isFull: true })).fullStores, [2]);
  await turn();
  assertEquals(fleet.take(), "2: 2 transfer 1");
  assertEquals((await beat(2)).fullStores, []);
});

Deno.test("Scheduler confirms a replica's doubt only with proof", async () => {
  const { beat } = await schedulerOf("a1 a2 a3", [
    ["123", { version: 5 }],
    ["213", { version: 5, isSettled: false, end: "x" }],
  ]);
  const [inside, outside] = firstMembers([1, 4]).voters as [number, number];
  const cases: [id: number, member: number, start: string, version: number, verdict: string][] = [
    [2, inside, "", 1, ""],
    [2, outside, "", 1, "removed"],
    [2, outside + 65_536, "", 1, ""],
    [3, outside, "b", 1, ""],
    [1, outside, "", 0, "removed"],
    [1, inside, "", 0, ""],
    [9, inside, "c", 4, "merged"],
    [9, inside, "c", 5, ""],
    [9, inside, "y", 1, ""],
  ];
  for (const [id, member, start, version, verdict] of cases) {
    const { removed, merged } = await beat(1, { doubts: [{ id, member, start, version }] });
    const found = "removed".repeat(removed.length) + "merged".repeat(merged.length);
    assertEquals(found, verdict, `${[id, member, start, version]}`);
  }
});

Deno.test("Scheduler keeps three replicas of its own state, whatever the default rule says", async () => {
  const { ask, pass, fleet } = await schedulerOf("a1 a2 a3", ["123"]);
  await ask({ kind: "setRule", rule: { prefix: "", replicas: 2, leaderZone: "1" } });
  await pass(1);
  assertEquals(fleet.take(), "1: 2 remove 2");
});

Deno.test("Scheduler splits at a boundary once, and tries again after a failure", async () => {
  const { ask, pass, fleet } = await schedulerOf("a1 a2 a3", ["123", "213"]);
  fleet.refusal = () => fleet.orders.length === 1 && "busy";
  for (const key of ["b", "m"]) await ask({ kind: "split", key });
  await pass(3);
  assertEquals(fleet.take(), "2: 3 split m, 2: 3 split m");
});

Deno.test("Scheduler balances only when every key has a region", async () => {
  const { beat, pass, fleet } = await schedulerOf("a1 a2 a3", ["123", ["123", { end: "x" }]]);
  await pass(6);
  assertEquals(fleet.take(), "");
  await beat(3, { reports: [reportOf("312", { id: 9, start: "x" })] });
  await pass(1);
  assertEquals(fleet.take(), "1: 2 transfer 2");
});

Deno.test("Scheduler evens out the replicas when a store is empty", async () => {
  const { pass, status } = await schedulerOf(FOUR, ["123", "231", "312", "123"]);
  await pass(3);
  assertEquals((await status()).stores.map(({ replicas }) => replicas), [3, 3, 3, 3]);
});

Deno.test("Scheduler merges neighbours that have been idle for the delay", async () => {
  for (const [load, last] of [[9, "1: 2 absorb"], [10, undefined]] as const) {
    const settings = { mergeDelayMs: 8_000, regionLoad: 80 };
    const { pass, fleet } = await schedulerOf("a1 a2 a3", ["123", ["213", { load }]], settings);
    await pass(7);
    assertEquals(fleet.take(), "");
    await pass(6);
    assertEquals(fleet.orders.at(-1), last);
  }
});

Deno.test("Scheduler ends the merges of an earlier one as they were decided", async () => {
  const cases = [["commit", "1: 2 absorb"], ["undecided", "2: 3 release, 1: 2 release"]] as const;
  for (const [outcome, orders] of cases) {
    const { pass, fleet, state } = await schedulerOf("a1 a2 a3", ["123", "213"]);
    state.merges.push({ id: 9, source: 3, target: 2, outcome });
    await pass(6);
    assertEquals([fleet.take(), state.merges], [orders, []]);
  }
});

Deno.test("ClusterMachine applies changes of holds, rules and merges", () => {
  const machine = machineOf("a1 a2");
  const { state } = machine;
  const apply = (change: ClusterChange) => machine.apply(jsonBytes(change));
  const hold = (name: string, timestamp: number, until: number) =>
    apply({ kind: "hold", name, timestamp, until });
  const advance = (timestamp: number, now: number) => apply({ kind: "advance", timestamp, now });
  assertEquals([hold("a", 10, 100), hold("b", 20, 200), advance(50, 99)], [true, true, 10]);
  assertEquals([advance(50, 100), advance(5, 100)], [20, 20]);
  assertEquals([hold("c", 19, 200), hold("c", 20, 200), hold("c", 20, 0)], [false, true, true]);
  assertEquals(state.holds, [{ name: "b", timestamp: 20, until: 200 }]);
  assertEquals([9, 5].map((until) => apply({ kind: "reserve", until })), [9, 9]);

  const rules = () => state.rules.map(({ prefix, replicas }) => prefix + replicas).join();
  for (const [prefix, replicas] of [["", 5], ["p", 1], ["q", 1], ["p", 2]] as const) {
    apply({ kind: "setRule", rule: { prefix, replicas } });
  }
  assertEquals(rules(), "5,q1,p2");
  for (const prefix of ["q", ""]) apply({ kind: "deleteRule", prefix });
  for (const key of "kkm") apply({ kind: "split", key });
  assertEquals([rules(), state.splitKeys], ["p2,3", ["k", "m"]]);

  const begin = ([source, target]: number[]) =>
    apply({ kind: "beginMerge", source: source!, target: target! });
  assertEquals([[3, 2], [4, 3], [2, 1], [3, 9], [5, 4]].map(begin).join(), "100,,,,101");
  for (const outcome of ["commit", "abort"] as const) {
    apply({ kind: "decideMerge", id: 101, outcome });
  }
  assertEquals(state.merges.map(({ outcome }) => outcome), ["undecided", "commit"]);
  apply({ kind: "endMerge", id: 100 });
  assertEquals(state.merges.map(({ id }) => id), [101]);
});

Deno.test("Oracle hands out only reserved timestamps, after those of earlier leaders", async () => {
  for (const aheadUs of [-5_000_000, 5_000_000]) {
    const { clock } = new ManualRuntime();
    const nowTs = clock.now() * 1_000;
    const extensions: number[] = [];
    const reservation = {
      until: nowTs + aheadUs,
      confirm: () => Promise.resolve(),
      extend: (until: number) => turn().then(() => extensions.push(reservation.until = until)),
    };
    const oracle = new Oracle(clock, reservation);
    const first = Math.max(nowTs, nowTs + aheadUs + 1);
    assertEquals(await oracle.take(3), first);
    assertEquals(await oracle.take(1), first + 3);
    assertEquals(extensions, [first + 2 + 2_000_000]);
    await clock.advance(1_500);
    // It reserves ahead, and does not wait for that.
    assertEquals(await oracle.take(1), aheadUs < 0 ? nowTs + 1_500_000 : first + 3 + 1_350_000);
    assertEquals(extensions.length, 1);
    await turn();
    assertEquals(extensions.length, 2);
  }
});
