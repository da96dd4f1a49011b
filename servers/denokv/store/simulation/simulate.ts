/** Runs a workload on a simulated cluster while regions split, merge and move, and things break. */
import type { Duty } from "../_running_store.ts";
import type { Commands, Regions } from "../contract.ts";
import type { Router } from "../router.ts";
import { keyOf } from "../row_keys.ts";
import type { StoreSettings } from "../settings.ts";
import type { Process } from "./process.ts";
import { type Machine, World } from "./world.ts";

const CALM_MS = 500;

/** The clients' behaviour, and the check of their history. */
export interface Workload {
  /** Loops until the signal aborts. Some clients are stopped for good at any point. A rejection is a violation. */
  client(regions: Regions, index: number, signal: AbortSignal): Promise<void>;
  /** Runs after the faults have healed, and throws on an anomaly. */
  check(regions: Regions): Promise<void>;
}

export type Fault = keyof typeof FAULTS;

export interface SimulationOptions {
  readonly seed: number;
  readonly commands: Commands;
  readonly workload: Workload;
  readonly duty?: Duty | undefined;
  /** Default: 3 to 5. */
  readonly stores?: number | undefined;
  /** Default: 3. */
  readonly clients?: number | undefined;
  /** The simulated time with faults. Default: 3 seconds. */
  readonly durationMs?: number | undefined;
  /** The longest time from one fault to the next. Default: 900. */
  readonly maxGapMs?: number | undefined;
  /** Default: a choice of the seed. */
  readonly faults?: readonly Fault[] | undefined;
  /** Default: regions, mostly of 2 KB, that merge at once, a log of a few KB, and ticks of 40 ms. */
  readonly settings?: Partial<StoreSettings> | undefined;
}

export interface SimulationResult {
  /** What went wrong, if anything did. */
  violation: string | undefined;
  /** How often each fault was injected, and how many splits, merges, moves and snapshots were seen. */
  counts: Record<string, number>;
}

interface Scene {
  readonly world: World;
  readonly clients: { process: Process; done: Promise<void> }[];
  readonly ruleChanges: Promise<void>[];
  addClient(): void;
  /** Runs something after a while, unless the faults have been healed by then. */
  later(maxMs: number, run: () => void): void;
}

function anyMachine({ world }: Scene): Machine {
  return world.random.pick(world.machines);
}

function outage(scene: Scene, machine: Machine, isPowerCut: boolean): void {
  const { world } = scene;
  world.kill(machine, isPowerCut);
  scene.later(1_500, () => machine.process.hasEnded && world.start(machine));
}

const FAULTS = {
  kill: (scene: Scene) => outage(scene, anyMachine(scene), false),
  powerCut: (scene: Scene) => outage(scene, anyMachine(scene), true),
  blackout(scene: Scene): void {
    for (const machine of scene.world.machines) outage(scene, machine, true);
  },
  partition({ world, clients, later }: Scene): void {
    const addresses = [...world.machines, ...clients.map(({ process }) => process)]
      .map(({ address }) => address).filter(() => world.random.chance(0.35));
    world.partition(addresses);
    const both = world.cables.cut;
    if (world.random.chance(0.2)) {
      world.cables.cut = (from, to) => addresses.includes(from) && both(from, to);
    }
    later(1_500, () => world.partition([]));
  },
  /** The others notice at once, while the store still takes itself for a leader, and clients reach it. */
  isolation(scene: Scene): void {
    const { world } = scene;
    const { address, process } = anyMachine(scene);
    const stores = world.machines.map((machine) => machine.address);
    for (const end of world.cables.ends) {
      if (end.other.process === process && stores.includes(end.process.address)) end.close();
    }
    world.cables.cut = (from, to) =>
      (from === address) !== (to === address) && stores.includes(from) && stores.includes(to);
    // A new client has no old routes, and so finds the new leaders.
    if (scene.clients.length < 5) scene.later(200, scene.addClient);
    scene.later(1_500, () => world.partition([]));
  },
  loss({ world, later }: Scene): void {
    world.cables.loss = world.random.between(0, 0.1);
    later(1_000, () => world.cables.loss = 0);
  },
  reset: (scene: Scene) => scene.world.cables.reset(anyMachine(scene).process),
  pause(scene: Scene): void {
    const { world } = scene;
    anyMachine(scene).process.pausedUntilMs = world.nowMs + world.random.below(1_200);
  },
  clockJump(scene: Scene): void {
    const { random } = scene.world;
    anyMachine(scene).process.skewMs += random.between(-1, 1) * random.pick([100, 10_000, 1e7]);
  },
  fullDisk(scene: Scene): void {
    const machine = anyMachine(scene);
    machine.disk.freeBytes = 0;
    if (scene.world.random.chance(0.5)) {
      machine.disk.files.fail = ({ name }) => name === "append" ? "short" : undefined;
    }
    scene.later(1_000, () => {
      machine.disk.freeBytes = Infinity;
      machine.disk.files.fail = undefined;
    });
  },
  clientDeath({ world, clients, addClient }: Scene): void {
    clients.splice(world.random.below(clients.length), 1)[0]!.process.hasEnded = true;
    addClient();
  },
  join({ world }: Scene): void {
    if (world.machines.length < 7) world.add();
  },
  drain({ world }: Scene): void {
    // It is refused if too few stores would remain.
    world.admin.drain(1 + world.random.below(world.machines.length)).catch(() => {});
  },
  replicas({ world, ruleChanges }: Scene): void {
    const replicas = 1 + world.random.below(5);
    ruleChanges.push(world.admin.setRule({ prefix: new Uint8Array(0), replicas }).catch(() => {}));
  },
  /** A rule cuts regions at the edges of its prefix, and without it they merge again. */
  boundary({ world, later }: Scene): void {
    const prefix = anyKey(world);
    world.admin.setRule({ prefix, replicas: 3 }).catch(() => {});
    later(1_000, () => world.admin.deleteRule(prefix).catch(() => {}));
  },
};

/** Keeps regions splitting and merging. */
async function churn({ world }: Scene, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    const prefix = anyKey(world);
    await world.admin.setRule({ prefix, replicas: 3 }).catch(() => {});
    await world.sleep(100);
    await world.admin.deleteRule(prefix).catch(() => {});
    await world.sleep(200);
  }
}

function anyKey({ random, machines }: World): Uint8Array {
  const keys = random.pick(machines).disk.rows.filter(([row]) => row[0] !== 0)
    .map(([row]) => keyOf(row)).filter((key) => key.length > 0);
  return keys.length === 0 ? Uint8Array.of(random.below(256)) : random.pick(keys);
}

/** Makes a router fail the run if a timestamp is not later than all that were known before the call. */
function watchTimestamps(router: Router, latest: { timestamp: number }, world: World): void {
  const take = router.timestamps.bind(router);
  router.timestamps = async (count) => {
    const before = latest.timestamp;
    const first = await take(count);
    if (first <= before) world.fail(new Error(`The timestamp ${first} came after ${before}`));
    latest.timestamp = Math.max(latest.timestamp, first + count - 1);
    return first;
  };
}

async function experiment(
  world: World,
  options: SimulationOptions,
  counts: Record<string, number>,
): Promise<void> {
  const { random } = world;
  const { workload, stores = 3 + random.below(3), durationMs = 3_000, maxGapMs = 900 } = options;
  const faults = options.faults ??
    (Object.keys(FAULTS) as Fault[]).filter(() => random.chance(0.6));
  await world.grow(stores);
  world.cables.latencyMs = random.pick([2, 4, 8]);
  const ending = new AbortController();
  const latest = { timestamp: 0 };
  let clientCount = 0;
  const scene: Scene = {
    world,
    clients: [],
    ruleChanges: [],
    addClient() {
      const { zone } = random.pick(world.machines);
      const { router, process } = world.client({ timeoutMs: 3_000, zone });
      watchTimestamps(router, latest, world);
      const done = workload.client(router, clientCount++, ending.signal)
        .catch((error) => world.fail(error));
      scene.clients.push({ process, done });
    },
    later(maxMs, run) {
      world.observer.after(random.below(maxMs), () => ending.signal.aborted || run());
    },
  };
  while (clientCount < (options.clients ?? 3)) scene.addClient();
  if (options.faults === undefined && options.seed % 5 === 0) churn(scene, ending.signal);
  // Regions get a moment to fill and split before the first fault.
  await world.sleep(CALM_MS);
  let due: Fault[] = [];
  for (const endMs = world.nowMs + durationMs; world.nowMs < endMs;) {
    if (due.length === 0) due = random.shuffled(faults);
    const fault = due.pop();
    if (fault !== undefined) {
      counts[fault] = (counts[fault] ?? 0) + 1;
      FAULTS[fault](scene);
    }
    await world.sleep(random.below(maxGapMs));
  }
  ending.abort();
  world.heal();
  let running = scene.clients.length;
  for (const { done } of scene.clients) done.then(() => running--);
  await world.until(() => running === 0 ? undefined : "a client hangs");
  // A rule may want more replicas than the stores that are not draining can hold.
  await Promise.all(scene.ruleChanges);
  if (scene.ruleChanges.length > 0) await world.admin.deleteRule(new Uint8Array(0));
  await world.settle();
  watchTimestamps(world.admin, latest, world);
  let isChecked = false;
  const checking = workload.check(world.admin).finally(() => isChecked = true);
  await Promise.all([checking, world.until(() => isChecked ? undefined : "the check hangs")]);
  countChanges(world, counts);
}

function countChanges(world: World, counts: Record<string, number>): void {
  const stores = world.machines.map(({ store }) => store!);
  const regions = new Map(
    stores.flatMap(({ replicas }) => replicas?.regions.items ?? [])
      .map(({ id, descriptor }) => [id, descriptor]),
  );
  const all = [...regions.values()];
  counts.regions = all.length;
  counts.regionsThatSawAMerge = all.filter(({ lastMerge }) => lastMerge > 0).length;
  counts.memberChanges = Math.max(...all.map(({ members }) => members.epoch));
  counts.snapshots = stores.reduce((sum, store) => sum + store.stats().snapshots, 0);
  counts.packets = world.cables.packets;
}

/** Runs one seed. The same options give the same run. */
export async function simulate(options: SimulationOptions): Promise<SimulationResult> {
  const settings = {
    regionBytes: options.seed % 5 === 0 ? 2 ** 20 : 2_048,
    logBytes: 4_096 << options.seed % 3 * 2,
    mergeDelayMs: 100,
    storeTimeoutMs: 1_000,
    tickMs: 40,
    ...options.settings,
  };
  const world = new World({ ...options, settings });
  const counts: Record<string, number> = {};
  try {
    await world.run(() => experiment(world, options, counts));
    return { violation: undefined, counts };
  } catch (error) {
    const what = error instanceof Error ? error.stack : String(error);
    return { violation: `seed ${options.seed}, at ${Math.round(world.nowMs)} ms: ${what}`, counts };
  }
}
