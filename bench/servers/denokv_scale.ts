/**
 * How the sharded store grows, in the simulator: `deno task script bench/servers/denokv_scale.ts [stores…]`.
 *
 * Each store has ten regions' worth of leaders and two clients, which write one key after another
 * with a stamp. Packets take 0.2 ms and an fsync 2 ms on average. Processors are infinitely fast, so
 * the table counts the packets that each store handles: that is what a real one pays for.
 */
import { bytes, LISTS, write } from "../../servers/denokv/store/_test_lists.ts";
import { World } from "../../servers/denokv/store/simulation/world.ts";

const REGIONS_PER_STORE = 10;
const CLIENTS_PER_STORE = 2;
const IDLE_MS = 3_000;
const LOAD_MS = 500;

const keyOf = (i: number) => String(i).padStart(4, "0");

async function measure(world: World, stores: number): Promise<Record<string, number>> {
  world.cables.latencyMs = 0.2;
  for (let i = 0; i < stores; i++) world.add().disk.stalls = 0;
  await world.until(() => world.machines.every(({ id }) => id > 0) ? undefined : "joining");
  const regions = stores * REGIONS_PER_STORE;
  // Halving keeps all regions busy with a split at the same time.
  for (let step = 1_024; step >= 1; step /= 2) {
    const keys = [];
    for (let i = step; i < regions; i += 2 * step) keys.push(keyOf(i));
    await Promise.all(keys.map((key) => world.admin.split(bytes(key))));
  }
  await world.sleep(10_000);
  const { scheduler, stores: placed } = await world.settle();
  const schedulerAddress = placed[scheduler - 1]!.address;

  /** Returns the packets a second that reach the scheduler's store, and the average store. */
  async function packets(durationMs: number): Promise<[number, number]> {
    world.cables.received.clear();
    await world.sleep(durationMs);
    const counts = world.machines.map(({ address }) => world.cables.received.get(address) ?? 0);
    const mean = counts.reduce((sum, count) => sum + count) / stores;
    const own = world.cables.received.get(schedulerAddress)!;
    return [Math.round(own * 1000 / durationMs), Math.round(mean * 1000 / durationMs)];
  }

  const [idleScheduler] = await packets(IDLE_MS);
  // One process for all clients: routes and connections are learned once, before the clock starts.
  const { router } = world.client();
  await Promise.all(Array.from({ length: regions }, (_, i) => write(router, `put ${keyOf(i)} 0`)));
  let writes = 0;
  const endMs = world.nowMs + LOAD_MS;
  const clients = Array.from({ length: stores * CLIENTS_PER_STORE }, async () => {
    for (; world.nowMs < endMs; writes++) {
      await write(router, `put ${keyOf(world.random.below(regions))} 1`, { stamp: true });
    }
  });
  const [busyScheduler, busyStore] = await packets(LOAD_MS);
  await Promise.all(clients);
  return {
    stores,
    regions,
    "writes/s": Math.round(writes * 1000 / LOAD_MS),
    "packets/s a store": busyStore,
    "at the scheduler": busyScheduler,
    "there, idle": idleScheduler,
    "most / fewest replicas": Math.round(
      100 * Math.max(...placed.map(({ replicas }) => replicas)) /
        Math.min(...placed.map(({ replicas }) => replicas)),
    ) / 100,
  };
}

const rows = [];
for (const stores of Deno.args.length > 0 ? Deno.args.map(Number) : [3, 10, 30, 100]) {
  const world = new World({ seed: 1, commands: LISTS });
  rows.push(await world.run(() => measure(world, stores)));
}
console.table(rows);
