import { assertEquals } from "@std/assert";
import type { RegionView } from "./_catalog.ts";
import { type Move, Planner } from "./_planner.ts";
import type { Rule } from "./_protocol.ts";
import { catalogOf, type RegionSketch } from "./_test_layout.ts";

/** An empty region weighs 1, and neighbours merge below 16. */
function plannerOf(stores: string, regions: readonly RegionSketch[], fields: Partial<Rule> = {}) {
  const catalog = catalogOf(stores, regions);
  const planner = new Planner(catalog, 64);
  const rule = { prefix: "", replicas: 3, ...fields };
  planner.setRules([rule], []);
  return { planner, rule, regions: catalog.regions.items, region: catalog.regions.items[0]! };
}

/** `+4 -3` moves a replica from store 3 to 4, and `>2` the leader to 2. */
function shown(move: Move | undefined): string {
  const { add, remove, leader } = move ?? {};
  return [add && `+${add}`, remove && `-${remove}`, leader && `>${leader}`].filter(Boolean).join(
    " ",
  );
}

const REPAIRS: [name: string, stores: string, members: string, move: string, Partial<Rule>?][] = [
  ["leaves a region that fits", "a1 a2 a3 a4", "123", ""],
  ["leaves a region that has nowhere to grow", "a1 a2", "12", ""],
  ["adds on the lightest store", "a1 a2 a3:size=9 a4:size=5 a5:size=7", "12", "+4"],
  ["counts what is on its way", "a1 a2 a3:size=9 a4:size=5,comingWeight=5", "12", "+3"],
  ["adds on the first of equal stores", "a1 a2 a3 a4", "12", "+3"],
  ["prefers another zone to a light store", "a1 a2 a2 a3:size=99", "12", "+4"],
  ["prefers another region to another zone", "a1 a2 a3 b1:size=99", "12", "+4"],
  ["prefers a home for the leader", "a1 b1 c1 a2", "12", "+4", { leaderZone: "2" }],
  [
    "adds only on an open store",
    "a1 a2 a3:silent a4:dead a5:full a6:leaving a7:size=9",
    "12",
    "+7",
  ],
  ["adds only in the rule's regions", "a1 a2 b1 a2", "12", "+4", { regions: ["a"] }],
  ["waits for a silent store", "a1 a2 a3:silent a4", "123~", ""],
  ["replaces a dead store", "a1 a2 a3:dead a4", "123~", "+4 -3"],
  ["replaces a full store", "a1 a2 a3:full a4", "123", "+4 -3"],
  ["replaces a store that leaves", "a1 a2 a3:leaving a4", "123", "+4 -3"],
  ["replaces the dead before the leaving", "a1 a2:leaving a3:dead a4", "123~", "+4 -3"],
  ["replaces a store outside the rule", "a1 a2 b1 a3", "123", "+4 -3", { regions: ["a"] }],
  ["keeps a dead store that nothing can replace", "a1 a2 a3:dead", "123~", ""],
  ["removes nothing while replicas are too few", "a1 a2:leaving a3", "12", "+3"],
  ["promotes a learner that is needed", "a1 a2 a3 a4", "12+4", "+4"],
  ["promotes the learner that replaces a dead store", "a1 a2 a3:dead a4", "123~+4", "+4"],
  ["removes a learner that is not needed", "a1 a2 a3 a4", "123+4", "-4"],
  ["removes a silent learner", "a1 a2 a3 a4:silent", "12+4", "-4"],
  ["removes the dead one of four", "a1 a2:dead a3 a4:size=9", "1234", "-2"],
  ["removes the one of four that lags", "a1 a2 a3 a3:size=9", "12~34", "-2"],
  ["removes one of two in a zone", "a1 a2:size=9 a3 a3:size=5", "1234", "-4"],
  ["removes the heaviest of four", "a1 a2 a3:size=9 a4", "1234", "-3"],
  ["adds before it removes two bad stores", "a1 a2 a3:dead a4:dead a5", "1234", "+5 -3"],
  ["spreads over a new zone", "a1 a2 a2 a3", "123", "+4 -2"],
  ["spreads over a new region", "a1 a2 a3 b1", "123", "+4 -1"],
  ["moves the leader off a store that leaves", "a1:leaving a2:leaders=5 a3 a4", "123", ">3"],
  ["moves the leader off a full store", "a1:full a2 a3", "123", ">2"],
  ["moves the leader to its region", "a1 b1 c1", "123", ">3", { leaderRegion: "c" }],
  ["moves the leader to its zone", "a1 a2 a3", "123", ">3", { leaderZone: "3" }],
  ["wants region and zone", "a1 a2 b2", "123", ">3", { leaderRegion: "b", leaderZone: "2" }],
  ["leaves a leader that is at home", "a1 a2 a3", "123", "", { leaderRegion: "a" }],
  ["keeps the leader while its heir lags", "a1 b1 c1", "123~", "", { leaderRegion: "c" }],
  ["keeps the leader if no heir is open", "a1:full a2:silent a3:full", "123", ""],
  ["makes a home for the leader", "a1 b1 c1 d1", "123", "+4 -1", { leaderRegion: "d" }],
  ["replaces a single replica", "a1:leaving a2", "1", "+2 -1", { replicas: 1 }],
];

for (const [name, stores, members, move, fields] of REPAIRS) {
  Deno.test(`Planner.repair() ${name}`, () => {
    const { planner, region, rule } = plannerOf(stores, [members], fields);
    assertEquals(shown(planner.repair(region, rule)), move);
  });
}

Deno.test("Planner.successor() picks an open follower in sync, at home, that leads the least", () => {
  const cases: [stores: string, members: string, heir: number | undefined, Partial<Rule>?][] = [
    ["a1", "1", undefined],
    ["a1 a2 a3", "12~3~", undefined],
    ["a1 a2 a3", "1+2", undefined],
    ["a1 a2 a3:leaders=9", "12~3", 3],
    ["a1 a2:leaders=5 a3:leaders=4", "123", 3],
    ["a1 a2:leaders=5 a3:leaders=4,comingLeaders=2", "123", 2],
    ["a1 a2:full a3:leaders=9", "123", 3],
    ["a1 a2 a3:leaders=9", "123", 3, { leaderZone: "3" }],
    ["a1 a2 a3:silent", "123", 2, { leaderZone: "3" }],
  ];
  for (const [stores, members, heir, fields] of cases) {
    const { planner, region, rule } = plannerOf(stores, [members], fields);
    assertEquals(planner.successor(region, rule)?.place.id, heir, `${stores}; ${members}`);
  }
});

Deno.test("Planner.isHealthy() wants open voters in sync, and nothing under way", () => {
  const merge = { id: 9, role: "target", partner: 3 } as const;
  const cases: [stores: string, RegionSketch, boolean][] = [
    ["a1 a2 a3", "123", true],
    ["a1 a2 a3", "12", true],
    ["a1 a2 a3", "123~", false],
    ["a1 a2 a3", "12+3", false],
    ["a1 a2 a3 a4", "1234", false],
    ["a1 a2 a3:silent", "123", false],
    ["a1 a2 a3:leaving", "123", false],
    ["a1 a2 a3", ["123", { merge }], false],
  ];
  for (const [stores, sketch, isHealthy] of cases) {
    const { planner, region } = plannerOf(stores, [sketch]);
    assertEquals(planner.isHealthy(region), isHealthy, `${stores}; ${sketch}`);
  }
});

Deno.test("Planner.hasRoom() allows two moves to a store", () => {
  const { planner, region } = plannerOf("a1:moves=1 a2:moves=2", ["1"]);
  const moves = [{ add: 1 }, { add: 2 }, { remove: 2 }, { leader: 2 }];
  assertEquals(moves.map((move) => planner.hasRoom({ region, ...move })), [
    true,
    false,
    true,
    true,
  ]);
});

type Balance = [name: string, stores: string, RegionSketch[], move: string, Partial<Rule>?];

const ONE = { replicas: 1 };
const LARGE = { sizeBytes: 99 };
const times = (count: number, members: string) => Array<string>(count).fill(members);

const REPLICA_BALANCES: Balance[] = [
  ["moves to a light store", "a1:size=50 a2", ["1"], "2: +2 -1", ONE],
  ["ignores a gap of 4 %", "a1:size=999 a2:size=960", ["1"], "", ONE],
  ["closes a gap of 6 %", "a1:size=999 a2:size=940", ["1"], "2: +2 -1", ONE],
  ["leaves what would move back", "a1:size=149 a2", [["1", LARGE]], "", ONE],
  ["moves what the gap covers", "a1:size=150 a2", [["1", LARGE]], "2: +2 -1", ONE],
  ["finds a smaller region", "a1:size=99 a2", [["1", LARGE], "1"], "3: +2 -1", ONE],
  ["passes over a busy region", "a1:size=99 a2", [["1", { load: 1 }], "1"], "3: +2 -1", ONE],
  ["counts empty regions", "a1 a2", ["1", "1"], "2: +2 -1", ONE],
  ["spares a target with two moves", "a1:size=99 a2:moves=2 a3:size=9", ["1"], "2: +3 -1", ONE],
  ["spares a source with two moves", "a1:size=99,moves=2 a2", ["1"], "", ONE],
  ["skips unfit targets", "a1:size=99 a2:full a3:leaving a4:silent", ["1"], "", ONE],
  ["keeps to the rule", "a1:size=99 b1 a2:size=9", ["1"], "2: +3 -1", { ...ONE, regions: ["a"] }],
  ["does not crowd a zone", "a1:size=99 a2 a3 a3:size=1", ["123"], ""],
  ["takes a heavier store in a free zone", "a1:size=99 a2 a3 a3 a4:size=9", ["123"], "2: +5 -1"],
  ["leaves a region that is not healthy", "a1:size=99 a2:full a3 a4", ["123"], ""],
  ["needs the gap to its very target", "a1:size=200 a2 a3 a4:size=99", [["123", LARGE]], ""],
  ["turns to the second heaviest", "a1:size=99 a2:size=50 a3", ["2"], "2: +3 -2", ONE],
];
const TWO = { replicas: 2 };
const SHARED_ZONE = "a1:size=9999,moves=1 a2:size=9999,moves=2 a3:size=9999,moves=2 a2";
REPLICA_BALANCES.push(
  ["looks at 64 regions", SHARED_ZONE, [...times(63, "12"), "13"], "65: +4 -1", TWO],
  ["gives up after 64", SHARED_ZONE, [...times(64, "12"), "13"], "", TWO],
  [
    "does not count those without a target",
    SHARED_ZONE,
    [...times(70, "14"), "13"],
    "72: +4 -1",
    TWO,
  ],
);

const LEADER_BALANCES: Balance[] = [
  ["ignores a difference of one", "a1 a2 a3", ["123"], ""],
  ["evens out a difference of two", "a1 a2 a3", ["123", "123"], "2: >2"],
  ["ignores a difference of 4 %", "a1:leaders=100 a2:leaders=96", ["12"], ""],
  ["evens out a difference of 5 %", "a1:leaders=100 a2:leaders=95", ["12"], "2: >2"],
  ["moves only what the store leads", "a1:leaders=9 a2 a3", ["213", "132"], "3: >3"],
  ["passes over a busy region", "a1 a2", [["12", { load: 1 }], "12"], "3: >2"],
  ["passes over a region without an heir", "a1 a2", ["12~", "12"], "3: >2"],
  ["passes over an heir that leads many", "a1:leaders=9 a2:leaders=8 a3", ["12", "13"], "3: >3"],
  ["passes over a full heir", "a1 a2:full a3", ["12", "13"], "3: >3"],
  ["counts transfers under way", "a1:comingLeaders=-1 a2", ["12", "12"], ""],
  ["keeps leaders at home", "a1 a2", ["12", "12"], "", { leaderZone: "1" }],
  ["moves leaders within their home", "a1 a2", ["12", "12"], "2: >2", { leaderRegion: "a" }],
  ["moves leaders that have no home", "a1 a2", ["12", "12"], "2: >2", { leaderRegion: "z" }],
  ["turns to the second store", "a1:leaders=9 a2:leaders=5 a3", ["1", "23"], "3: >3"],
];

const isFree = ({ report }: RegionView) => report.load === 0;

for (
  const [method, cases] of [
    ["balanceReplicas", REPLICA_BALANCES],
    ["balanceLeaders", LEADER_BALANCES],
  ] as const
) {
  for (const [name, stores, regions, expected, fields] of cases) {
    Deno.test(`Planner.${method}() ${name}`, () => {
      const move = plannerOf(stores, regions, fields).planner[method](isFree);
      assertEquals(move ? `${move.region.id}: ${shown(move)}` : "", expected);
    });
  }
}

Deno.test("Planner.smallPair() finds idle, healthy neighbours under a quarter of a region", () => {
  const sized = (sizeBytes: number): RegionSketch => ["123", { sizeBytes }];
  const cases: [RegionSketch[], pair: string, splitKeys?: string[]][] = [
    [["123"], ""],
    [[sized(8), sized(7)], "2,3"],
    [[sized(8), sized(8)], ""],
    [[sized(16), "123", "123"], "3,4"],
    [["123", "123", "123"], "3,4", ["b"]],
    [[["123", { end: "a" }], "123", "123"], "3,4"],
    [["12", "123", "123"], "3,4"],
    [["123~", "123", "123"], "3,4"],
    [["123", ["123", { load: 1 }], "123"], ""],
  ];
  for (const [regions, pair, splitKeys = []] of cases) {
    const { planner, rule } = plannerOf("a1 a2 a3", regions);
    planner.setRules([rule], splitKeys);
    const found = planner.smallPair(isFree) ?? [];
    assertEquals(found.map(({ id }) => id).join(), pair, JSON.stringify(regions));
  }
});

Deno.test("Planner cuts regions at the edges of prefixes, and the longest prefix rules", () => {
  const { planner, regions } = plannerOf("a1", ["1", ["1", { end: "bx" }], ["1", { start: "bx" }]]);
  const prefixes = ["", "bx", "b", "m\xff\xff", "\xff"];
  planner.setRules(prefixes.map((prefix) => ({ prefix, replicas: 1 })), ["k"]);
  assertEquals([...planner.boundaries].sort(), "b bx by c k m\xff\xff n \xff".split(" "));
  assertEquals(regions.map((region) => planner.ruleFor(region).prefix), ["", "b", "bx"]);
});
