/** Random requests and faults on a simulated cluster, which must then converge. */
import { assert, assertEquals } from "@std/assert";
import { MEGABYTE, World } from "./_test_world.ts";
import { admit } from "./admission.ts";
import { type App, isLeaving, put, type Replica } from "./state.ts";

const APPS = ["web", "jobs", "db"];
const KINDS = ["works", "works", "works", "works", "crashes", "hangs", "crashes when ready"];
const ROUNDS = 25;
const CONVERGE_MS = 400_000;

/** The last request for an application that was acknowledged; null for its removal. */
type Acknowledged = Map<string, { release: number; wanted: number; isUpdate: boolean } | null>;

function request(world: World, acknowledged: Acknowledged): void {
  const { random } = world,
    name = random.pick(APPS),
    choice = random.below(10),
    wanted = random.below(5);
  if (choice === 0) {
    const { name } = random.pick(world.machines), isDraining = random.chance(0.5);
    return void world.request((state) => ({
      changes: [put("nodes", name, { ...state.nodes.get(name)!, isDraining })],
    }));
  }
  const last = world.state.apps.get(name)?.release;
  const isWritten = world.request((state) => {
    const app = state.apps.get(name);
    if (app?.isRemoved) return;
    if (choice === 1) return app && { changes: [put("apps", name, { ...app, isRemoved: true })] };
    if (choice < 4) {
      const release = state.release(name, app?.release ?? 0);
      return release && admit(state, { goal: { release: release.number, wanted }, release });
    }
    return world.admit(state, {
      name,
      env: { KIND: random.pick(KINDS), VERSION: world.unique() },
      memoryBytes: random.pick([0, 100, 100, 300]) * MEGABYTE,
      worker: name === "jobs",
      volumes: name === "db" ? [{ name: "data", target: "/data" }] : [],
      constraints: random.chance(0.15) ? ["zone=a"] : [],
      ...random.chance(0.6) && { replicas: 1 + random.below(4) },
      ...random.chance(0.2) && { before: [random.chance(0.8) ? "true" : "false"] },
    });
  });
  const app = world.state.apps.get(name)!;
  if (isWritten) {
    acknowledged.set(name, app.isRemoved ? null : { ...app, isUpdate: app.release !== last });
  }
}

function fault(world: World): void {
  const { random, nowMs } = world,
    forMs = random.pick([1_000, 5_000, 12_000, 30_000]) * random.between(0.5, 1.5);
  const machine = random.chance(0.4) && world.leader || random.pick(world.machines);
  const [id] = random.shuffled([...machine.programs.keys()]);
  random.pick([
    () => machine.kill(forMs, true),
    () => machine.kill(forMs, false),
    () => machine.pausedUntilMs = nowMs + forMs,
    () => machine.cutUntilMs = nowMs + forMs,
    () => id && machine.crash(id),
    () => world.unseat(),
  ])();
}

/** Tells, without the scheduler, whether any node could take a replica. */
function hasRoom({ state }: World, replica: Replica): boolean {
  const { constraints } = state.release(replica.app, replica.release)!.settings,
    home = state.volumes.get(replica.volumes[0]!)?.node;
  return [...state.nodes.values()].some(({ name, memoryBytes, labels, isDraining }) => {
    const others = [...state.replicas.values()].filter((other) => other.node === name);
    return (home ? home === name : !isDraining) &&
      (constraints.length === 0 || labels.zone === "a") &&
      !others.some(({ volumes }) => volumes[0] && volumes[0] === replica.volumes[0]) &&
      others.reduce((sum, other) => sum + other.memoryBytes, replica.memoryBytes) <= memoryBytes;
  });
}

function whyNotSettled(world: World, app: App): string | undefined {
  const { state } = world,
    replicas = state.replicasOf(app.name),
    release = state.release(app.name, app.release);
  if (app.rollout || app.isRemoved) return "is changing";
  if (replicas.some((replica) => isLeaving(replica) || replica.job)) {
    return "has replicas that should be gone";
  }
  if (!release) return replicas.length > 0 ? "runs a failed release" : undefined;
  // A release is accepted untried when nothing of it should run or fits.
  if (release.settings.env.KIND !== "works") return;
  if (replicas.some(({ slot }) => slot > app.wanted)) return "has too many replicas";
  if (replicas.some((replica) => !replica.node && hasRoom(world, replica))) {
    return "waits although there is room";
  }
  const isBlocked = replicas.some(({ node }) => !node);
  for (let slot = 1; slot <= app.wanted; slot++) {
    const own = replicas.filter((replica) => replica.slot === slot), [first] = own;
    if (own.some(({ node }) => !node) || isBlocked && own.length === 1 && state.isServing(first!)) {
      continue;
    }
    if (own.length !== 1 || first!.release !== app.release || !state.isServing(first!)) {
      return `lacks a ready replica ${slot}`;
    }
    if (state.nodes.get(first!.node)!.isDraining && first!.volumes.length === 0) {
      return "is on a drained node";
    }
  }
}

function whyNotConverged(world: World): string | undefined {
  const { state } = world;
  for (const machine of world.machines) {
    if (!machine.isConnected || state.nodes.get(machine.name)!.isLost) {
      return `${machine.name} is lost`;
    }
    const stray = world.running(machine).find(({ id }) =>
      state.replicas.get(id)?.node !== machine.name
    );
    if (stray) return `${stray.id} runs without a record`;
    for (const replica of state.replicas.values()) {
      if (state.isServing(replica) !== machine.routed.has(replica.id) && replica.app !== "jobs") {
        return `${machine.name} routes wrongly`;
      }
      if (
        replica.node === machine.name && state.isServing(replica) &&
        !machine.programs.get(replica.id)?.isRunning
      ) return `${replica.id} is dead`;
    }
  }
  if ([...state.replicas.values()].some(({ app }) => !state.apps.has(app))) {
    return "a removed application has replicas";
  }
  for (const app of state.apps.values()) {
    const why = whyNotSettled(world, app);
    if (why) return `${app.name} ${why}`;
  }
}

function converge(world: World): void {
  for (const endMs = world.nowMs + CONVERGE_MS; whyNotConverged(world); world.run(2_000)) {
    assert(world.nowMs < endMs, `The cluster has not converged: ${whyNotConverged(world)}`);
  }
}

function checkAcknowledged({ state }: World, acknowledged: Acknowledged): void {
  for (const [name, last] of acknowledged) {
    const app = state.apps.get(name);
    if (!last) {
      assertEquals(app, undefined, `${name} was removed`);
      continue;
    }
    const { failure } = state.release(name, last.release)!;
    assertEquals(
      app!.release === last.release,
      !failure,
      `Release ${last.release} of ${name} is either current or has failed`,
    );
    if (!failure || !last.isUpdate) assertEquals(app!.wanted, last.wanted, `${name} was scaled`);
  }
}

/** A cluster that has converged loses its quorum and its leader, and must start and stop nothing. */
function checkBlackout(world: World): void {
  const isBroken = [...world.state.replicas.values()].some((replica) =>
    world.state.release(replica.app, replica.release)!.settings.env.KIND !== "works"
  );
  if (isBroken) return;
  world.run(40_000);
  const before = [world.launches, world.events.length],
    endMs = world.nowMs + world.random.between(5_000, 40_000);
  for (const machine of world.machines) machine.cutUntilMs = endMs + world.random.below(2_000);
  world.unseat();
  world.run(endMs - world.nowMs + 12_000);
  assertEquals(
    [world.launches, world.events.length],
    before,
    `A lost quorum has caused: ${world.events.slice(before[1])}`,
  );
}

/** Runs one seed, and returns the kinds of events that it saw. Every fifth has no faults, and must lose no request. */
export function simulate(seed: number): string[] {
  const world = new World(
    seed,
    [[1_000, 1_000, 1_000], [400, 1_000, 600], [600, 600, 600, 2_000, 300]][seed % 3]!,
  );
  const { random, state } = world, isCalm = seed % 5 === 0, acknowledged: Acknowledged = new Map();
  try {
    world.lateShare = isCalm ? 0 : random.pick([0, 0.02, 0.1]);
    let served = false, unwantedMs = 0;
    for (let round = 0; round < ROUNDS; round++) {
      if (isCalm || random.chance(0.7)) request(world, acknowledged);
      // The controller may still act on a count of 0 that the next request has already changed.
      if (state.apps.get("web")?.wanted === 0) unwantedMs = Infinity;
      else if (unwantedMs === Infinity) unwantedMs = world.nowMs + 1_000;
      if (!isCalm && random.chance(0.4)) fault(world);
      for (let ticks = random.below(25); ticks > 0; ticks--) {
        world.tick();
        const web = state.apps.get("web"),
          serving = isCalm
            ? state.replicasOf("web").filter((replica) => state.isServing(replica))
            : [];
        const isOwed = isCalm && web && !web.isRemoved && world.nowMs > unwantedMs &&
          state.replicasOf("web").every(({ node }) => node);
        assert(
          !(served && isOwed && serving.length === 0),
          "web has stopped serving without a fault",
        );
        served = serving.some(({ release }) =>
          state.release("web", release)!.settings.env.KIND === "works"
        );
      }
    }
    world.lateShare = 0;
    converge(world);
    checkAcknowledged(world, acknowledged);
    if (seed % 4 === 0) checkBlackout(world);
    return world.events.map((event) => event.split(" ")[0]!);
  } catch (cause) {
    throw new Error(
      `Seed ${seed} fails at ${world.nowMs} ms, after:\n${world.events.slice(-25).join("\n")}`,
      { cause },
    );
  }
}
