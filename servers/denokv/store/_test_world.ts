import { bytes, LISTS } from "./_test_lists.ts";
import type { StoreSettings } from "./settings.ts";
import { World } from "./simulation/world.ts";

export const ALL = { start: bytes(""), end: bytes("") };

/** Runs a test in a simulated cluster. Store N has the labels `places[N - 1]`, or the region `rN`. */
export function inWorld(
  stores: number | readonly (readonly [region: string, zone: string])[],
  settings: Partial<StoreSettings>,
  test: (world: World) => Promise<void>,
): Promise<void> {
  const world = new World({ seed: 1, commands: LISTS, settings });
  const places = typeof stores !== "number"
    ? stores
    : Array.from({ length: stores }, (_, i) => [`r${i + 1}`, ""] as const);
  return world.run(async () => {
    for (const [region, zone] of places) {
      const machine = world.add(region, zone);
      await world.until(() => machine.id === 0 ? "a store has not joined" : undefined);
    }
    if (places.length > 0) await world.settle();
    await test(world);
  });
}

/** Waits until a condition holds. */
export function until(world: World, holds: () => unknown): Promise<void> {
  return world.until(async () => await holds() ? undefined : `not ${holds}`);
}

/** The values on a store's disk. */
export function valuesOn(world: World, store: number): string[] {
  return world.rows(world.machines[store - 1]!, ALL).filter((_, i) => i % 2 === 1)
    .map((value) => new TextDecoder().decode(value));
}

/** Moves all regions onto these stores, with the first as their leader. */
export async function placeOn(world: World, ...stores: number[]): Promise<void> {
  const regions = stores.map((store) => `r${store}`);
  const rule = { prefix: bytes(""), replicas: stores.length, regions, leaderRegion: regions[0] };
  await world.admin.setRule(rule);
  await until(world, async () => {
    const { regions } = await world.admin.status();
    return regions.length > 0 &&
      regions.every(({ leader, voters, learners }) =>
        leader === stores[0] && learners.length === 0 &&
        `${voters.toSorted()}` === `${stores.toSorted()}`
      );
  });
}
