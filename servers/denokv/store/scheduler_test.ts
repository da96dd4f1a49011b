// @ts-nocheck: tests need no type annotations
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { statusText } from "../_status_text.ts";
import { bytes, read, write } from "./_test_lists.ts";
import { inWorld, placeOn, until, valuesOn } from "./_test_world.ts";
import { ShardedError } from "./sharded_error.ts";
import { shortageOf } from "./violations.ts";
import type { World } from "./simulation/world.ts";

const keyOf = (i: number) => `k${String(i).padStart(3, "0")}`;

async function fill(world: World, count: number): Promise<void> {
  for (let i = 0; i < count; i++) await write(world.admin, `put ${keyOf(i)} ${"x".repeat(200)}`);
}

async function regionCount(world: World): Promise<number> {
  return (await world.admin.status()).regions.length;
}

Deno.test("new stores get their share of replicas and leaders, and drained ones give it back", () =>
  inWorld(0, { regionBytes: 1_024 }, async (world) => {
    await world.grow(3);
    await fill(world, 60);
    await until(world, async () => await regionCount(world) > 15);
    await world.grow(2);
    await world.sleep(5_000);
    const { stores } = await world.settle();
    const spread = (values: number[]) => Math.max(...values) / Math.min(...values);
    assert(spread(stores.map(({ sizeBytes }) => sizeBytes)) < 1.15);
    assert(spread(stores.map(({ leaders }) => leaders)) < 1.5);

    await world.admin.drain(1);
    await world.admin.drain(2);
    await assertRejects(() => world.admin.drain(3), ShardedError, "Add a store first");
    await assertRejects(() => world.admin.drain(9), ShardedError, "there is none");
    const after = await world.settle();
    assertEquals(after.stores.map(({ state }) => state), ["drained", "drained", "up", "up", "up"]);
    assertEquals([1, 2, 3, 4, 5].map((store) => valuesOn(world, store).length), [
      0,
      0,
      60,
      60,
      60,
    ]);
    assertEquals(after.schedulerVoters.toSorted(), [3, 4, 5]);
  }));

Deno.test("the replicas of a dead store are replaced, and it deletes its own when it returns", () =>
  inWorld(4, { storeTimeoutMs: 5_000 }, async (world) => {
    await write(world.admin, "put a 1");
    const [{ voters }] = (await world.settle()).regions;
    const lost = world.machines[voters[0] - 1];
    world.kill(lost, true);
    await world.sleep(4_500);
    assertEquals((await world.admin.status()).regions[0].voters, voters);
    const { regions, stores } = await world.settle();
    assertEquals(stores[lost.id - 1].state, "dead");
    assertEquals(regions[0].voters.includes(lost.id), false);
    world.heal();
    await world.settle();
    assertEquals(valuesOn(world, lost.id), []);
  }));

for (const isPowerCut of [false, true]) {
  Deno.test(`a sleeping region is writable 2 s after its leader's ${isPowerCut ? "machine" : "process"} dies`, () =>
    inWorld(3, {}, async (world) => {
      await placeOn(world, 1, 2, 3);
      await write(world.admin, "put a 1");
      await world.sleep(5_000);
      const startMs = world.nowMs;
      world.kill(world.machines[0], isPowerCut);
      await write(world.admin, "put a 2", { stamp: true, idempotent: true });
      assert(world.nowMs - startMs < 2_000, `It took ${world.nowMs - startMs} simulated ms`);
    }));
}

Deno.test("idle groups sleep: their number changes neither packets nor fsyncs", () =>
  inWorld(3, {}, async (world) => {
    const store = world.machines[1].store!;
    const idleCost = async () => {
      await world.settle();
      await world.sleep(3_000);
      const [packets, { syncs }] = [world.cables.packets, store.stats()];
      await world.sleep(5_000);
      assertEquals(store.stats().syncs, syncs);
      return world.cables.packets - packets;
    };
    const few = await idleCost();
    for (let i = 0; i < 12; i++) await world.admin.split(bytes(keyOf(i)));
    assert(await idleCost() < 1.3 * few);
    assertEquals(store.stats().regions, 13);
    assert(store.stats().awake <= 3);

    const { syncs } = store.stats();
    await Promise.all(Array.from({ length: 30 }, (_, i) => read(world.admin, keyOf(i))));
    await Promise.all(
      Array.from({ length: 30 }, (_, i) => write(world.admin, `put ${keyOf(i)} 1`)),
    );
    assert(store.stats().syncs - syncs < 8, "The groups do not share their fsyncs");
  }));

Deno.test("emptied regions merge, except at a key where a split was asked for", () =>
  inWorld(5, { regionBytes: 1_024, mergeDelayMs: 1_000 }, async (world) => {
    await fill(world, 16);
    await world.admin.split(bytes("z"));
    await until(world, async () => await regionCount(world) > 4);
    for (let i = 1; i < 16; i++) await write(world.admin, `delete ${keyOf(i)}`);
    await until(world, async () => await regionCount(world) === 2);
    await world.sleep(5_000);
    assertEquals((await world.settle()).regions.map(({ start }) => start), [bytes(""), bytes("z")]);
    assertEquals((await read(world.admin, keyOf(0))).length, 200);
  }));

Deno.test("the source of a merge takes no write, until a silent store calls the merge off", () =>
  inWorld(3, { mergeDelayMs: 0 }, async (world) => {
    await placeOn(world, 1, 2, 3);
    await world.admin.setRule({ prefix: bytes("\x7f"), replicas: 3 });
    await until(world, async () => await regionCount(world) === 3);
    await world.settle();
    const regions = () => world.machines[0].store!.replicas!.regions.items;
    world.admin.deleteRule(bytes("\x7f"));
    while (!regions().some(({ pinsMembers }) => pinsMembers)) await world.sleep(0.1);
    const { scheduler, regions: placed } = await world.admin.status();
    const idle = [2, 3].find((id) => id !== scheduler && placed[1].leader !== id);
    world.partition([`store-${idle}`]);
    await until(world, () => regions()[1].isFrozen);
    await write(world.admin, "put \x7f 1");
    assertEquals(regions().filter(({ isFrozen }) => isFrozen), []);
    assertEquals(regions().length, 3);
    world.heal();
    await until(world, async () => await regionCount(world) === 1);
    assertEquals(await read(world.admin, "\x7f"), "1");
  }));

Deno.test("a small region splits under load, unless the load is on one key", () =>
  inWorld(1, { regionLoad: 200, tickMs: 20 }, async (world) => {
    const hammer = async (keys: number) => {
      for (const endMs = world.nowMs + 3_000; world.nowMs < endMs;) {
        const key = () => keyOf(world.random.below(keys));
        await Promise.all(Array.from({ length: 4 }, () => read(world.admin, key())));
      }
    };
    await hammer(1);
    assertEquals(await regionCount(world), 1);
    await hammer(100);
    const [, { start }] = (await world.settle()).regions;
    const key = new TextDecoder().decode(start);
    assert(key > keyOf(25) && key < keyOf(75), key);
  }));

const PLACES = [["eu", "a"], ["eu", "a"], ["eu", "b"], ["eu", "c"], ["us", "a"], [
  "ap",
  "a",
]] as const;

Deno.test("rules place replicas and leaders by prefix", () =>
  inWorld(PLACES, {}, async (world) => {
    await world.admin.setRule({
      prefix: bytes("eu/"),
      replicas: 3,
      regions: ["eu"],
      leaderZone: "c",
    });
    await world.admin.setRule({ prefix: bytes("us/"), replicas: 2, leaderRegion: "us" });
    await world.sleep(10_000);
    const { regions } = await world.settle();
    assertEquals(regions.map(({ start }) => start), ["", "eu/", "eu0", "us/", "us0"].map(bytes));
    const placesOf = (i: number) => regions[i].voters.map((id) => PLACES[id - 1]).sort();
    assertEquals(placesOf(0).map(([region]) => region), ["ap", "eu", "us"]);
    assertEquals(placesOf(1), [["eu", "a"], ["eu", "b"], ["eu", "c"]]);
    assertEquals([regions[1].leader, regions[3].leader, regions[3].voters.length], [4, 5, 2]);

    const refused = (rule: object, message: string) =>
      assertRejects(
        () => world.admin.setRule({ prefix: bytes("x"), replicas: 3, ...rule }),
        Error,
        message,
      );
    await refused({ regions: ["ue"] }, 'no store is in the region "ue"');
    await refused({ regions: ["eu"], leaderRegion: "us" }, "no place for a leader");
    await refused({ regions: [] }, "no place for a leader");
    await refused({ replicas: 0 }, "replicas");
    await refused({ leader: "eu" }, "leader");
  }));

Deno.test("the nearest replica answers a stale read, also when it is cut off afterwards", () =>
  inWorld(3, {}, async (world) => {
    await placeOn(world, 1, 2, 3);
    await write(world.admin, "put a 1");
    const { router, process } = world.client({ region: "r3", timeoutMs: 2_000 });
    const asOf = await router.timestamp();
    assertEquals(await read(router, "a", { asOf }), "1");
    await assertRejects(
      () => read(router, "a", { asOf: asOf + 1e9 }),
      ShardedError,
      "not come yet",
    );
    world.partition(["store-3", process.address]);
    await write(world.admin, "put a 2");
    assertEquals(await read(router, "a", { asOf }), "1");
    const later = await world.admin.timestamp();
    await assertRejects(() => read(router, "a", { asOf: later }), ShardedError);
  }));

Deno.test("a read with `after` waits for the next write", () =>
  inWorld(1, {}, async (world) => {
    const route = await world.admin.locate(bytes("a"));
    const { index } = await world.admin.read(route, bytes("a"));
    const next = read(world.admin, "a", { after: index });
    await world.sleep(1_000);
    await write(world.admin, "put a 1");
    assertEquals(await next, "1");
  }));

Deno.test("a command that throws leaves no row", () =>
  inWorld(1, {}, async (world) => {
    await assertRejects(() => write(world.admin, "mangle a 1"), ShardedError, "No verb mangle");
    assertEquals(await read(world.admin, "a"), "");
  }));

Deno.test("one full disk moves its leaders; two refuse writes and still serve reads", () =>
  inWorld(3, {}, async (world) => {
    await placeOn(world, 1, 2, 3);
    world.machines[0].disk.freeBytes = 0;
    await until(world, () => world.machines[0].store!.stats().leaders === 0);
    await write(world.admin, "put a 1", { stamp: true });
    assertEquals(valuesOn(world, 1), []);

    world.machines[1].disk.freeBytes = 0;
    await world.sleep(4_000);
    const error = await assertRejects(() => write(world.admin, "put a 2"), ShardedError);
    assertEquals(error.code, "disk_full");
    assertEquals(await read(world.admin, "a", { asOf: await world.admin.timestamp() }), "1");
    world.heal();
    await write(world.admin, "put a 3");
    await until(world, () => valuesOn(world, 1)[0] === "3");
  }));

Deno.test("timestamps keep pace when the clock goes back, and after a failover", () =>
  inWorld(3, {}, async (world) => {
    const scheduler = world.machines[(await world.admin.status()).scheduler - 1];
    scheduler.process.skewMs = 86_400_000;
    const ahead = await world.admin.timestamp();
    scheduler.process.skewMs = 0;
    await world.sleep(1_000);
    const later = await world.admin.timestamp();
    assert(later - ahead > 800_000 && later - ahead < 1_200_000);
    world.kill(scheduler, true);
    assert(await world.admin.timestamp() > later);
  }));

Deno.test("a hold keeps the safe point back until it expires", () =>
  inWorld(1, {}, async ({ admin, observer }) => {
    const held = await admin.timestamp();
    assertEquals(await admin.holdSafePoint("backup", held, 5_000), true);
    assertEquals(await admin.advanceSafePoint(await admin.timestamp()), held);
    await new Promise<void>((resolve) => observer.after(6_000, resolve));
    const now = await admin.timestamp();
    assertEquals(await admin.advanceSafePoint(now), now);
    assertEquals(await admin.holdSafePoint("backup", held, 5_000), false);
  }));

Deno.test("a rule is marked in the status until it is met, and one of regions needs their stores", () =>
  inWorld([["eu-west", "a"], ["eu-north", "b"], ["us-east", "c"]], {}, async (world) => {
    const regions = ["eu-west", "eu-north"];
    const set = (rule) => world.admin.setRule({ prefix: bytes("eu/"), ...rule });
    const marks = async () =>
      (await world.admin.status()).regions.flatMap(({ violations = [] }) => violations);

    await world.sleep(10_000);
    await set({ replicas: 2, regions });
    assertMatch(
      statusText(await world.admin.status()),
      /BREAKS ITS RULE[^]*store 3 may not hold it, 3 of 2 replicas/,
    );
    await world.sleep(10_000);
    assertEquals(await marks(), []);

    await assertRejects(() => set({ replicas: 3, regions }), Error, "in eu-west or eu-north");

    await set({ replicas: 5 });
    await world.sleep(10_000);
    assertEquals(await marks(), ["3 of 5 replicas"]);
  }));

Deno.test("`shortageOf()` says what a rule lacks", () => {
  const stores = [{ region: "eu", zone: "a" }, { region: "us", zone: "b" }];

  assertEquals(shortageOf({ replicas: 1, regions: ["eu"] }, stores), undefined);
  assertEquals(
    shortageOf({ replicas: 2, regions: ["eu"] }, stores),
    "2 replicas need 2 stores in eu, and the cluster has 1",
  );
  assertEquals(
    shortageOf({ replicas: 1, regions: ["eu"], leaderZone: "b" }, stores),
    "no store that may hold its keys may also lead them",
  );
});
