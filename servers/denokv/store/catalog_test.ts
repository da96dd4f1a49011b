// @ts-nocheck: tests need no type annotations
/** The behaviours that the TinyKV course tests in its project 3C. */
import { assert, assertEquals } from "@std/assert";
import { firstMembers } from "../../multi_raft/internal.ts";
import { Random } from "../../../_internal/random.ts";
import { Catalog } from "./_catalog.ts";
import { Planner } from "./_planner.ts";
import type { Report } from "./_protocol.ts";
import { bytes } from "./_test_lists.ts";

function catalogOf(stores: number): Catalog {
  const catalog = new Catalog();
  for (let id = 1; id <= stores; id++) {
    catalog.setStore({ id, address: `s${id}`, region: "", zone: "" }, false, 0).liveness = "up";
  }
  return catalog;
}

function report(fields: Partial<Report> & { stores?: number[]; epoch?: number } = {}): Report {
  const { stores = [1, 2, 3], epoch = 2, ...rest } = fields;
  const members = { ...firstMembers(stores), epoch };
  const fixed = { id: 2, start: "", end: "", version: 2, lastMerge: 0, term: 2, load: 0 };
  return {
    ...fixed,
    members,
    leader: stores[0],
    sizeBytes: 10,
    inSync: stores,
    isSettled: true,
    ...rest,
  };
}

const UPDATES: [name: string, before: Report, after: Report, isTaken: boolean][] = [
  ["the same again", report(), report(), true],
  ["a later version", report(), report({ version: 3 }), true],
  ["an earlier version", report(), report({ version: 1, epoch: 3 }), false],
  ["a later version and epoch", report(), report({ version: 3, epoch: 3 }), true],
  ["an earlier epoch", report(), report({ epoch: 1 }), false],
  ["a member that lags", report(), report({ inSync: [1, 2] }), true],
  ["a member that has caught up", report({ inSync: [1, 2] }), report(), true],
  ["fewer members", report(), report({ stores: [1], epoch: 4 }), true],
  ["more members", report({ stores: [1] }), report({ epoch: 4 }), true],
  ["another leader", report(), report({ leader: 2, term: 3 }), true],
  ["another size", report(), report({ sizeBytes: 99 }), true],
];

for (const [name, before, after, isTaken] of UPDATES) {
  Deno.test(`3C: a report of ${name} is ${isTaken ? "taken" : "ignored"}`, () => {
    const catalog = catalogOf(3);
    catalog.update(before, 0);
    assertEquals(catalog.update(after, 0), isTaken);
    const kept = isTaken ? after : before;
    assertEquals(catalog.regions.items.map(({ report }) => report), [kept]);
    assertEquals(
      [...catalog.stores.values()].map(({ sizeBytes, leaders }) => [sizeBytes, leaders]),
      [1, 2, 3].map((
        id,
      ) => [id <= kept.members.voters.length ? kept.sizeBytes : 0, +(id === kept.leader)]),
    );
  });
}

Deno.test("Catalog ignores the report of a deposed leader", () => {
  const catalog = catalogOf(3);
  catalog.update(report({ leader: 2, term: 3 }), 0);
  assertEquals(catalog.update(report(), 0), false);
});

function threeRegions(): Catalog {
  const catalog = catalogOf(4);
  catalog.update(report({ id: 4, start: "m", stores: [4, 2, 3], sizeBytes: 100 }), 0);
  catalog.update(report({ id: 2, end: "f" }), 0);
  catalog.update(report({ id: 3, start: "f", end: "m", stores: [1, 2, 4], sizeBytes: 1 }), 0);
  return catalog;
}

const idsAt = (catalog: Catalog, keys: string) =>
  [...keys].map((key) => catalog.regions.at(bytes(key))?.id);

Deno.test("3C: each store's regions are counted", () => {
  assertEquals([...threeRegions().stores.values()].map(({ regions }) => regions.size), [
    2,
    3,
    2,
    2,
  ]);
});

Deno.test("3C: regions are found by id and by key, and listed in order", () => {
  const catalog = threeRegions();
  assertEquals(catalog.regions.items.map(({ id }) => id), [2, 3, 4]);
  assertEquals(idsAt(catalog, "aflmz"), [2, 3, 3, 4, 4]);
  assertEquals(["f", "g", ""].map((end) => catalog.regions.before(bytes(end))?.id), [2, 3, 4]);
  assertEquals(catalog.regions.get(3)?.end, bytes("m"));
});

Deno.test("3C: a region names its stores and its leader", () => {
  const { voters, report } = threeRegions().regions.get(4)!;
  assertEquals([voters, report.leader], [[4, 2, 3], 4]);
});

Deno.test("3C: each store's leaders and sizes are summed", () => {
  assertEquals(
    [...threeRegions().stores.values()].map(({ leaders, sizeBytes }) => [leaders, sizeBytes]),
    [[2, 11], [0, 111], [0, 110], [1, 101]],
  );
});

Deno.test("3C: one half of a split replaces the whole, and leaves a gap until the other reports", () => {
  const catalog = catalogOf(3);
  catalog.update(report(), 0);
  catalog.update(report({ id: 3, start: "m", version: 3 }), 0);
  assertEquals([idsAt(catalog, "az"), catalog.isComplete], [[undefined, 3], false]);
  assertEquals(catalog.update(report(), 0), false);
  catalog.update(report({ end: "m", version: 3 }), 0);
  assertEquals([idsAt(catalog, "az"), catalog.isComplete], [[2, 3], true]);
});

Deno.test("3C: a merged region replaces its parts, whose late reports are ignored", () => {
  const catalog = threeRegions();
  catalog.update(report({ end: "m", version: 3 }), 0);
  assertEquals(catalog.update(report({ id: 3, start: "f", end: "m" }), 0), false);
  assertEquals([idsAt(catalog, "agz"), catalog.regions.get(3)], [[2, 2, 4], undefined]);
});

Deno.test("3C: reports of splits and merges end in the same state in any order", () => {
  const last = [report({ end: "f", version: 4 }), report({ id: 4, start: "f", version: 5 })];
  const history = [
    report(),
    report({ end: "m", version: 3 }),
    report({ id: 3, start: "m", version: 3 }),
    report({ id: 4, start: "f", end: "m", version: 4 }),
    ...last,
  ];
  for (let seed = 0; seed < 100; seed++) {
    const catalog = catalogOf(3);
    for (const one of new Random(seed).shuffled(history)) catalog.update(one, 0);
    assertEquals(catalog.regions.items.map(({ report }) => report), last, `seed ${seed}`);
  }
});

/** Plans a move among stores of these sizes, as `region: from > to`. */
function balance(sizes: number[], regions: Report[], down: number[] = []): string | undefined {
  const catalog = catalogOf(sizes.length);
  for (const one of regions) assert(catalog.update(one, 0));
  for (const [id, store] of catalog.stores) {
    store.sizeBytes = sizes[id - 1] * 100;
    if (down.includes(id)) store.liveness = "silent";
  }
  const planner = new Planner(catalog, 64);
  planner.setRules([{ prefix: "", replicas: regions[0].members.voters.length }], []);
  const move = planner.balanceReplicas(() => true);
  return move && `${move.region.id}: ${move.remove} > ${move.add}`;
}

Deno.test("3C: a single replica moves to the lightest store that is up", () => {
  const regions = [report({ stores: [4] })];
  assertEquals(balance([6, 8, 8, 16], regions), "2: 4 > 1");
  assertEquals(balance([6, 7, 8, 16], regions, [1]), "2: 4 > 2");
});

Deno.test("3C: one of three replicas moves from the heaviest store to the lightest without one", () => {
  assertEquals(balance([16, 15, 14], [report()]), undefined);
  assertEquals(balance([16, 15, 14, 2], [report()]), "2: 1 > 4");
  assertEquals(balance([16, 15, 14, 2, 1], [report()]), "2: 1 > 5");
  assertEquals(balance([16, 15, 14, 2, 1], [report()], [5]), "2: 1 > 4");
  assertEquals(balance([16, 15, 14, 2, 1, 20], [report()], [4, 5]), undefined);
});

Deno.test("3C: one of five replicas moves only if that evens out the stores", () => {
  const regions = [report({ stores: [1, 2, 3, 4, 5], sizeBytes: 100 })];
  assertEquals(balance([4, 5, 6, 7, 28, 1], regions), "2: 5 > 6");
  assertEquals(balance([4, 5, 6, 7, 8, 7], regions), undefined);
});

Deno.test("3C: a region with a member that lags is left where it is", () => {
  const lagging = report({ end: "m", inSync: [1, 2] });
  assertEquals(balance([9, 8, 8, 1], [lagging]), undefined);
  assertEquals(balance([9, 8, 8, 1], [lagging, report({ id: 3, start: "m" })]), "3: 1 > 4");
});
