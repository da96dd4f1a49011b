// @ts-nocheck: tests need no type annotations
/** The behaviours that the TinyKV course tests in its projects 2B, 2C and 3B. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { bytes, LISTS, listWorkload, read, write } from "./_test_lists.ts";
import { inWorld, placeOn, until, valuesOn } from "./_test_world.ts";
import { ShardedError } from "./sharded_error.ts";
import { type Fault, simulate } from "./simulation/simulate.ts";

const FAULTS: Record<string, Fault[]> = {
  "lost packets": ["loss"],
  restarts: ["blackout"],
  partitions: ["partition"],
  "changes of members": ["replicas"],
};

/** The number of clients, and what they have to put up with. */
const CASES: [project: string, clients: number, ...conditions: string[]][] = [
  ["2B", 1],
  ["2B", 5],
  ["2B", 5, "lost packets"],
  ["2B", 1, "partitions"],
  ["2B", 5, "partitions"],
  ["2B", 1, "restarts"],
  ["2B", 5, "restarts"],
  ["2B", 5, "lost packets", "restarts"],
  ["2B", 5, "restarts", "partitions"],
  ["2B", 5, "lost packets", "restarts", "partitions"],
  ["2C", 1, "a short log", "restarts"],
  ["2C", 20, "a short log", "restarts"],
  ["2C", 5, "a short log", "lost packets"],
  ["2C", 5, "a short log", "lost packets", "restarts"],
  ["2C", 5, "a short log", "lost packets", "restarts", "partitions"],
  ["3B", 1, "changes of members", "restarts"],
  ["3B", 20, "changes of members", "restarts"],
  ["3B", 5, "changes of members", "lost packets"],
  ["3B", 5, "changes of members", "lost packets", "restarts"],
  ["3B", 5, "changes of members", "a short log", "lost packets", "restarts"],
  ["3B", 5, "changes of members", "a short log", "lost packets", "restarts", "partitions"],
  ["3B", 1, "splits", "restarts"],
  ["3B", 20, "splits", "restarts"],
  ["3B", 5, "splits", "lost packets"],
  ["3B", 5, "splits", "lost packets", "restarts"],
  ["3B", 5, "splits", "changes of members", "a short log", "lost packets", "restarts"],
  [
    "3B",
    5,
    "splits",
    "changes of members",
    "a short log",
    "lost packets",
    "restarts",
    "partitions",
  ],
];

/** A usual run takes the simplest case, and the last, which has all conditions. */
const USUAL = [0, CASES.length - 1];

for (const [seed, [project, clients, ...conditions]] of CASES.entries()) {
  if (!IS_SOAK && !USUAL.includes(seed)) continue;
  const name = `${clients} clients${conditions.map((condition) => `, ${condition}`).join("")}`;
  Deno.test(`${project}: lists stay linearizable with ${name}`, async () => {
    const workload = listWorkload();
    const faults = conditions.flatMap((condition) => FAULTS[condition] ?? []);
    const splits = conditions.includes("splits");
    const { violation, counts } = await simulate({
      ...{ seed, commands: LISTS, workload, clients, faults, stores: 5 },
      durationMs: (IS_SOAK ? 20_000 : 600) * (1 + faults.length),
      // Restarts at the usual pace leave no time for an election, and so none for writes.
      maxGapMs: IS_SOAK && conditions.includes("restarts") ? 4_000 : undefined,
      settings: {
        regionBytes: splits ? 1_024 : 2 ** 30,
        logBytes: conditions.includes("a short log") ? 2_048 : 2 ** 30,
      },
    });
    assertEquals(violation, undefined);
    assert(workload.appended > 0, "No write got through");
    assertEquals(counts.regions! > 1, splits);
    assertEquals(faults.filter((fault) => !counts[fault]), [], "A fault was not injected");
  });
}

Deno.test("2B: a majority goes on without the rest, which catches up afterwards", () =>
  inWorld(5, {}, async (world) => {
    await placeOn(world, 1, 2, 3, 4, 5);
    world.partition(["store-4", "store-5"]);
    await write(world.admin, "put a first");
    assertEquals(await read(world.admin, "a"), "first");
    assertEquals(valuesOn(world, 4), []);

    const { router, process } = world.client({ timeoutMs: 3_000 });
    await read(router, "a");
    world.partition(["store-1", "store-2", process.address]);
    const lost = await assertRejects(() => write(router, "put a lost"), ShardedError);
    assertEquals(lost.code, "unknown_outcome");
    await assertRejects(() => read(router, "a"), ShardedError, "cannot serve");
    await write(world.admin, "put a second", { idempotent: true });
    assertEquals(valuesOn(world, 1), ["first"]);

    world.heal();
    await until(world, () => valuesOn(world, 1)[0] === "second");
  }));

Deno.test("2C: a store that has fallen behind the log gets a snapshot, which survives a restart", () =>
  inWorld(3, { logBytes: 2_048 }, async (world) => {
    await placeOn(world, 2, 1, 3);
    await write(world.admin, "put gone soon");
    const [behind] = world.machines;
    const { snapshots } = behind.store!.stats();
    world.partition(["store-1"]);
    await write(world.admin, "delete gone");
    for (let i = 0; i < 100; i++) await write(world.admin, `put a ${"x".repeat(100)}${i}`);
    assert(world.machines[1].store!.stats().logBytes < 4_096);
    world.heal();
    await until(world, () => valuesOn(world, 1).join().endsWith("99"));
    assert(behind.store!.stats().snapshots > snapshots);
    world.kill(behind, true);
    assertEquals(valuesOn(world, 1), [`${"x".repeat(100)}99`]);
    world.heal();
    await world.settle();
  }));

Deno.test("3B: each member can be made the leader", () =>
  inWorld(5, {}, async (world) => {
    for (const leader of [1, 2, 3, 4, 5]) {
      await placeOn(world, leader, ...[1, 2, 3, 4, 5].filter((store) => store !== leader));
      assertEquals(world.machines[leader - 1].store!.stats().leaders, 1);
    }
  }));

Deno.test("3B: an added member gets the data, a removed one deletes it, and it can come back", () =>
  inWorld(5, {}, async (world) => {
    const written: string[] = [];
    for (const stores of [[1], [1, 2], [1, 3], [1, 2, 3], [1, 3], [1, 2]]) {
      await placeOn(world, ...stores);
      written.push(`v${written.length}`);
      await write(world.admin, `put k${written.length} ${written.at(-1)}`);
      await world.settle();
      for (const store of [1, 2, 3, 4, 5]) {
        assertEquals(valuesOn(world, store), stores.includes(store) ? written : []);
      }
    }
  }));

Deno.test("3B: the leader can be removed, also from a group of two", () =>
  inWorld(5, {}, async (world) => {
    for (const [i, stores] of [[1, 2, 3], [2, 3], [1, 5], [5], [5, 1]].entries()) {
      await placeOn(world, ...stores);
      await write(world.admin, `put a v${i}`);
      await world.settle();
      assertEquals(valuesOn(world, 1), stores.includes(1) ? [`v${i}`] : []);
    }
  }));

Deno.test("3B: a full region splits, old routes are refused, and a store that was away catches up", () =>
  inWorld(3, { regionBytes: 1_024, logBytes: 2_048 }, async (world) => {
    await placeOn(world, 1, 2, 3);
    const { router } = world.client();
    const whole = await router.locate(bytes("k100"));
    world.partition(["store-3"]);
    for (let i = 100; i < 200; i++) await write(world.admin, `put k${i} value${i}`);
    await until(world, async () => (await world.admin.status()).regions.length > 1);
    world.heal();
    const { regions } = await world.settle();
    assertEquals(valuesOn(world, 3).length, 100);

    const stale = await assertRejects(() => router.read(whole, bytes("k199")), ShardedError);
    assertEquals(stale.code, "stale_route");
    const left = await router.locate(bytes("k100"));
    assertEquals(left.end, regions[1].start);
    await assertRejects(
      () => router.write(left, bytes("put k199 x")),
      ShardedError,
      "not in its region",
    );
    assertEquals(await read(router, "k199"), "value199");
  }));
