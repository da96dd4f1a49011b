/** Single decisions of the controller and the agent, on states that are written down. */
import { assertEquals } from "@std/assert";
import type { Assignment, ReplicaStatus } from "../contract.ts";
import { DEFAULT_SETTINGS, type ReleaseSettings } from "../spec.ts";
import { adoptVolumes, Agent, routesOf } from "./agent.ts";
import { plan } from "./controller.ts";
import { Liveness } from "./liveness.ts";
import { markVolumes, nameServices, projectOf } from "./projects.ts";
import {
  type Action,
  type App,
  batch,
  type Beat,
  type NodeRecord,
  put,
  type Release,
  type Replica,
  State,
  targetsOf,
} from "./state.ts";
import { Timers } from "./timers.ts";

const LISTENERS = [{ target: 80, local: "", port: 1 }];

/** The nodes `a` and `b`, and the application `web` at the first of two releases, without replicas. */
class Scene {
  readonly state = new State();

  constructor(app: Partial<App> = {}) {
    this.state.apps.set("web", { name: "web", release: 1, lastRelease: 2, wanted: 1, ...app });
    this.node("a").node("b").release(1).release(2);
  }

  node(name: string, more: Partial<NodeRecord> = {}): this {
    const node = { name, host: name, addresses: {}, labels: {}, memoryBytes: 100, cpus: 1 };
    this.state.nodes.set(
      name,
      { ...node, isLost: false, isDraining: false, ...more } as NodeRecord,
    );
    return this;
  }

  beat(node: string, beat: Partial<Beat>): this {
    this.state.beats.set(node, { inFlight: {}, cpus: {}, ...beat } as Beat);
    return this;
  }

  release(
    number: number,
    settings: Partial<ReleaseSettings> = {},
    more: Partial<Release> = {},
  ): this {
    const release = {
      app: "web",
      number,
      artifact: {},
      secrets: [],
      project: "",
      timeoutMs: 9_000,
    };
    const whole = { ...release, settings: { ...DEFAULT_SETTINGS, ...settings }, ...more };
    this.state.releases.set(`web/${number}`, whole as Release);
    return this;
  }

  /** Adds a replica that serves in slot 1 on `a`, unless the arguments say otherwise. */
  replica(
    id: string,
    more: Partial<Replica> = {},
    status: Partial<ReplicaStatus> | null = {},
  ): this {
    const replica = {
      id,
      app: "web",
      slot: 1,
      serial: 1,
      release: 1,
      node: "a",
      phase: "serving",
    } as const;
    this.state.replicas.set(id, { ...replica, memoryBytes: 0, cpus: 0, volumes: [], ...more });
    if (status) {
      this.state.status.set(id, { state: "ready", listeners: LISTENERS, failures: 0, ...status });
    }
    return this;
  }

  /** Returns what the controller does once the state has lasted for a time. */
  plan(afterMs = 0): string[] {
    const timers = new Timers(), options = { timers, unique: () => "new", isSilent: () => false };
    timers.begin(0);
    plan(this.state, options);
    timers.begin(afterMs);
    return describe(plan(this.state, options));
  }
}

function describe(actions: readonly Action[]): string[] {
  return actions.map(({ event, changes: [first] }) =>
    event ? `${event.subject}: ${event.message}` : `${first!.value ? "put" : "drop"} ${first!.key}`
  );
}

const UPDATE = { release: 2, rollout: { previous: { release: 1, wanted: 1 } } };
const STARTING = { phase: "starting" } as const;
const UNPLACED = { ...STARTING, node: "" };

Deno.test("A job is placed once, and forgotten a minute after its end or its refusal", () => {
  const job = (more: Partial<Replica>, status: Partial<ReplicaStatus> | null = {}) =>
    new Scene({ wanted: 0 }).replica("j", {
      ...STARTING,
      slot: 0,
      job: { kind: "run", command: [] },
      ...more,
    }, status);
  assertEquals(job(UNPLACED, null).plan(), [
    "web-run: Placed on a with release 1: it was asked for",
  ]);
  assertEquals(job({}).plan(60_000), []);
  assertEquals(job({}).node("a", { isLost: true }).plan(), [
    "web-run: Stopping release 1 on a: the node is lost",
  ]);
  for (const ended of [job({}, { state: "exited" }), job({ node: "", waitsFor: "room" }, null)]) {
    assertEquals([ended.plan(59_999), ended.plan(60_000)], [[], ["drop replicas/j"]]);
  }
  assertEquals(job({ job: { kind: "before", command: [] } }).plan(), [
    "web-before: Stopping release 1 on a: its update has ended",
  ]);
});

Deno.test("The command before an update fails with its node, or when its time is up", () => {
  const before = (more: Partial<Replica>) =>
    new Scene({ release: 2, rollout: { previous: { release: 0, wanted: 1 }, before: ["a"] } })
      .replica("j", {
        ...STARTING,
        slot: 0,
        release: 2,
        job: { kind: "before", command: [] },
        ...more,
      }, null);
  const stopped = (why: string) => [`web: Stopped: in release 2, web-before ${why}`];
  assertEquals(before({}).plan(8_999), []);
  assertEquals(before({}).plan(9_000), stopped("has not ended within 9 s"));
  assertEquals(
    before({ node: "", waitsFor: "room" }).plan(9_000),
    stopped("has not ended within 9 s: room"),
  );
  assertEquals(
    before({}).node("a", { isLost: true }).plan(),
    stopped("was running on a, which is lost"),
  );
  assertEquals(before({ release: 1 }).plan(), [
    "web-before: Stopping release 1 on a: its update has ended",
    "web-before: Placed on b with release 2: it precedes the update",
  ]);
});

Deno.test("An update is watched while a replica serves, and a clean exit is no failure", () => {
  const current = ["web: Release 2 is current"];
  const updated = (status = {}) => new Scene(UPDATE).replica("r", { release: 2 }, status);
  assertEquals([updated().plan(5_499), updated().plan(5_500)], [[], current]);
  assertEquals(updated().release(2, {}, { monitorMs: 0 }).plan(), current);
  for (const restart of ["no", "on-failure"] as const) {
    assertEquals(updated({ state: "exited", exitCode: 0 }).release(2, { restart }).plan(), current);
  }
  assertEquals(updated({ state: "exited", exitCode: 1 }).release(2, { restart: "no" }).plan(), [
    "web: Rolled back to release 1: in release 2, web-1 failed: it has crashed",
  ]);
  assertEquals(
    updated().replica("old", { release: 2, phase: "stopping" }, { failures: 1 }).plan(),
    [],
  );
});

Deno.test("A replica is replaced when it has exited, unless its policy lets it rest", () => {
  const exited = (restart: ReleaseSettings["restart"], exitCode: number) =>
    new Scene().release(1, { restart }).replica("r", {}, { state: "exited", exitCode }).plan();
  const replaced = [
    "web-1: Placed on b with release 1: its predecessor can't run any more",
    "web-1: Stopping release 1 on a: it has exited",
  ];
  assertEquals(
    [exited("no", 1), exited("on-failure", 0), exited("on-failure", 1), exited("always", 0)],
    [[], [], replaced, replaced],
  );
});

Deno.test("A replica that has room goes where least is left of what it reserves", () => {
  const placed = (settings: Partial<ReleaseSettings>, b: Partial<NodeRecord> = {}) =>
    new Scene().node("b", b).release(1, settings).plan()[0]!.replace(/^web-1: | with.*/g, "");
  assertEquals(placed({ cpus: 0.5 }, { cpus: 0.5 }), "Placed on b");
  assertEquals(placed({ memoryBytes: 50 }, { cpus: 0.5 }), "Placed on a");
  assertEquals(placed({ udpPorts: [] }, { driver: "container" }), "Placed on b");
  assertEquals(
    placed({ mounts: [] }, { isLost: true }),
    "Waits: a has no mounts or UDP ports (its driver is process); b is lost",
  );
  const image = new Scene().node("b", { driver: "container" }).release(1, {}, {
    artifact: { kind: "image" } as never,
  });
  assertEquals(image.plan(), ["web-1: Placed on b with release 1: a replica was missing"]);
  const home = new Scene().node("b", { isDraining: true }).beat("b", { isFull: true })
    .release(1, { volumes: [{ name: "v", target: "v" }] });
  home.state.volumes.set("v", { node: "b" });
  assertEquals(home.plan(), ["web-1: Placed on b with release 1: a replica was missing"]);
});

Deno.test("Autoscaling counts the requests of live nodes, and by CPU waits for a measurement", () => {
  const scene = (autoscaling: object, inFlight: number) =>
    new Scene({ wanted: 2, autoscaling: { min: 1, max: 9, ...autoscaling } })
      .replica("r").replica("s", { slot: 2 }).beat("b", { inFlight: { web: inFlight } });
  const scaled = (to: number, why: string) => [`web: Scaled from 2 to ${to} replicas: ${why}`];
  const both = { requests: 10, cpuPercent: 50 },
    busy = scaled(3, "30 requests are in flight, for a goal of 10 each");
  assertEquals([scene({}, 30).plan(), scene(both, 30).plan(), scene(both, 0).plan(60_000)], [
    busy,
    busy,
    [],
  ]);
  assertEquals(scene({}, 30).node("b", { isLost: true }).plan(), []);
  assertEquals(
    scene(both, 30).beat("a", { cpus: { r: 1, s: 1 } }).plan(10_000),
    scaled(4, "CPU is at 100 %, for a goal of 50 %"),
  );
});

Deno.test("`routesOf()` has the settings of the release that serves, and the networks of both", () => {
  const scene = new Scene(UPDATE).replica("r")
    .release(1, { domains: ["old"] }, { networks: { one: [] }, project: "p" })
    .release(2, { domains: ["new"] }, { networks: { two: [] }, project: "p" });
  const { domains, networks, project } = routesOf(scene.state)[0]!;
  assertEquals([domains, networks, project], [["old"], { one: [], two: [] }, "p"]);
  assertEquals(routesOf(scene.replica("s", { release: 2 }).state)[0]!.domains, ["new"]);
  const worker = (settings = {}, more = {}, status = {}) =>
    routesOf(
      new Scene().release(1, { worker: true, ...settings }, more).replica("r", {}, {
        listeners: [],
        ...status,
      }).state,
    )
      .map(({ endpoints }) => endpoints.map(({ found }) => found));
  const found = { address: "x", targets: [1] };
  assertEquals(
    [worker(), worker({ udpPorts: [] }), worker({}, { networks: {} }, { found })],
    [[], [[]], [[found]]],
  );
});

Deno.test("`routesOf()` announces a shielded replica's own port only in a cluster of one machine", () => {
  const listeners = [{ ...LISTENERS[0]!, inner: { host: "inner", port: 2 } }];
  for (const [host, expected] of [["a", "inner:2"], ["b", "a:1"]] as const) {
    const { state } = new Scene().node("b", { host }).replica("r", {}, { listeners });
    const endpoint = routesOf(state)[0]!.endpoints[0]!;
    assertEquals(`${endpoint.host}:${endpoint.listeners[0]!.port}`, expected);
  }
});

/** The agent of `a`, on a host that has the volumes `here` and `gone`, and notes what it is told. */
function agentOf(statuses: Record<string, Partial<ReplicaStatus>>) {
  const calls: string[] = [], assigned: Assignment[] = [];
  const host = {
    statuses: new Map(Object.entries(statuses) as [string, ReplicaStatus][]),
    hasVolume: (name: string) => name === "here" || name === "gone",
    run: (one: Assignment) => void (calls.push(`run ${one.id}`), assigned.push(one)),
    stop: (id: string) => void calls.push(`stop ${id}`),
    forget: (id: string) => void calls.push(`forget ${id}`),
  };
  const agent = new Agent({
    name: "a",
    host,
    mesh: { update: (_, local) => void calls.push(...local.map(({ id }) => `local ${id}`)) },
    whenIdle: () => () => {},
    unseal: () => null!,
  });
  const step = ({ state }: Scene) => {
    agent.route(state);
    const actions = describe(agent.step(state));
    return [...calls.splice(0), ...actions];
  };
  return { host, assigned, step };
}

Deno.test("`Agent` ends what has no record before it starts a replica with a volume", () => {
  const { host, assigned, step } = agentOf({ stray: { state: "ready" } });
  const scene = new Scene().release(2, {}, { networks: {} }).release(3, { udpPorts: [] })
    .replica("plain", {}, null).replica("stateful", { volumes: ["v"], release: 2 }, null)
    .replica("job", { release: 2, job: { kind: "run", command: [] } }, null).replica("udp", {
      release: 3,
    }, null)
    .replica("leaving", { phase: "draining" }, null).replica("far", { node: "b" }, null);
  assertEquals([step(scene), step(scene)], [["stop stray", "run plain", "run job", "run udp"], []]);
  host.statuses.set("stray", { state: "exited" } as ReplicaStatus);
  assertEquals(step(scene), ["forget stray", "run stateful"]);
  assertEquals(assigned.map(({ findsPorts }) => findsPorts), [undefined, undefined, true, true]);
});

Deno.test("`Agent` reports changes, and a crash only of a replica that should serve", () => {
  const crashed = { state: "backoff", listeners: [], failures: 1 } as Partial<ReplicaStatus>;
  const { step } = agentOf({ r: crashed, job: crashed, old: crashed, same: crashed });
  const scene = new Scene().replica("r").replica("job", { job: { kind: "run", command: [] } })
    .replica("old", { phase: "stopping" }).replica("same", {}, crashed);
  assertEquals(step(scene).filter((line) => !line.startsWith("run")), [
    "local r",
    "local job",
    "local same",
    "stop old",
    "web-1: Failed on a: it has crashed",
    "put status/job",
    "put status/old",
  ]);
});

Deno.test("A node marks the volumes that it has made, and adopts its copies of those without a node", () => {
  for (
    const [name, volume, marked, adopted] of [
      ["here", { node: "a" }, 1, 0],
      ["here", { node: "a", isMade: true }, 0, 0],
      ["here", { node: "b" }, 0, 0],
      ["none", { node: "a" }, 0, 0],
      ["gone", { node: "c" }, 0, 1],
      ["none", { node: "c" }, 0, 0],
    ] as const
  ) {
    const scene = new Scene(), { host, step } = agentOf({});
    scene.state.volumes.set(name, volume);
    assertEquals([step(scene).length, adoptVolumes(scene.state, "a", host).length], [
      marked,
      adopted,
    ]);
  }
});

Deno.test("`Liveness` gives a node the whole timeout after it has returned, and half after a gap", () => {
  const scene = new Scene(), liveness = new Liveness("a");
  const leftAt = (nowMs: number) => {
    liveness.observe(scene.beat("a", {}).state, nowMs);
    return liveness.leftMs(scene.state, "b", nowMs);
  };
  assertEquals([0, 3_000, 6_000, 20_000, 23_000].map(leftAt), [10_000, 7_000, 4_000, 5_000, 2_000]);
  scene.node("b", { isLost: true });
  assertEquals([leftAt(24_000), liveness.leftMs(scene.state, "b", 28_000)], [10_000, 5_000]);
});

Deno.test("`batch()` counts an event for each action, and `State` tells heartbeats from changes", () => {
  const action = { changes: [put("turn", "", true)] };
  assertEquals([3, 61].map((length) => batch(Array(length).fill(action)).length), [3, 60]);
  const state = new State();
  for (const [index, key] of ["apps/a", "beats/a", "events/a"].entries()) {
    state.apply({ key, value: {} }, index + 1);
  }
  assertEquals([state.revision, state.shapeRevision], [3, 1]);
});

Deno.test("An update changes no second slot while one is between two replicas", () => {
  const scene = (keeper: Partial<Replica>, status: Partial<ReplicaStatus> | null) =>
    new Scene({ ...UPDATE, wanted: 2 }).replica("old").replica("other", { slot: 2 })
      .replica("new", { release: 2, serial: 2, ...keeper }, status);
  const second = (one: Scene) => one.plan().filter((line) => line.startsWith("web-2"));
  assertEquals(second(scene(UNPLACED, null)), []);
  assertEquals(second(scene(STARTING, { state: "starting" })), []);
  assertEquals(second(scene({}, { state: "starting" })).length, 1);
});

Deno.test("The last replica that serves stays while those that remain start, and one that nobody needs goes", () => {
  const fewer = (state: ReplicaStatus["state"]) =>
    new Scene().replica("r", STARTING, { state }).replica("s", { slot: 2 }).plan();
  assertEquals([fewer("starting"), fewer("backoff")], [[], [
    "web-2: Stopping release 1 on a: fewer replicas are wanted",
  ]]);
  const starting = { state: "starting" } as const;
  assertEquals(
    new Scene().replica("r", STARTING, starting).replica("s", { ...STARTING, release: 2 }, starting)
      .plan(),
    [
      "web-1: Stopping release 2 on a: it is not needed any more",
    ],
  );
});

Deno.test("A successor may take its predecessor's node, and ties go to the first node in natural order", () => {
  const update = new Scene(UPDATE).replica("old", { node: "b", memoryBytes: 50 }).release(2, {
    memoryBytes: 50,
  });
  assertEquals(update.plan(), ["web-1: Placed on b with release 2: it replaces release 1"]);
  const tie = new Scene().node("10").node("9").node("8");
  assertEquals(tie.plan(), ["web-1: Placed on 8 with release 1: a replica was missing"]);
  const short = new Scene().node("10");
  assertEquals(short.plan(), ["web-1: Placed on a with release 1: a replica was missing"]);
});

Deno.test("A removed application is forgotten once its replicas are told to stop on lost nodes", () => {
  const removed = (phase: Replica["phase"]) =>
    new Scene({ isRemoved: true }).node("a", { isLost: true }).replica("r", { phase }).plan();
  assertEquals([removed("serving"), removed("stopping")], [
    ["web-1: Stopping release 1 on a: the application was removed"],
    ["web: Removed"],
  ]);
});

Deno.test("A project is that of the last release, and marks each volume once", () => {
  const { state } = new Scene({ release: 0 }).release(2, {}, { project: "p" }).replica("r", {
    volumes: ["v", "w"],
  });
  state.volumes.set("v", { node: "a" }).set("w", { node: "a", project: "p" });
  assertEquals([
    projectOf(state, "web"),
    describe(markVolumes(state, "web", state.replicasOf("web"))),
  ], [
    "p",
    ["put volumes/v"],
  ]);
  const names = nameServices(state, [{ name: "web", project: "q" }, {
    name: "web",
    project: "q",
    networks: {},
  }]);
  assertEquals(names.map(({ name }) => name), ["web", "q-web"]);
});

Deno.test("`Timers` tells the next due time, `unseat()` ends one node's candidacies, and jobs have no ports", () => {
  const timers = new Timers(), state = new State();
  timers.begin(0);
  assertEquals([timers.hasLasted("a", 0), timers.hasLasted("b", 7), timers.nextMs], [
    true,
    false,
    7,
  ]);
  state.leader.set("1", "a").set("2", "b");
  assertEquals(state.unseat("a"), [{ key: "leader/1" }]);
  assertEquals([false, true].map((isJob) => targetsOf({ isJob, settings: DEFAULT_SETTINGS })), [[
    8_080,
  ], []]);
});

Deno.test("A replica goes once its replacement serves, even if that one's node is drained too", () => {
  const drained = (replacement: Partial<Replica>) =>
    new Scene({ wanted: 2 }).node("a", { isDraining: true }).node("b", { isDraining: true })
      .replica("first")
      .replica("waits", { ...UNPLACED, serial: 2, waitsFor: "a is drained; b is drained" }, null)
      .replica("second", { slot: 2 })
      .replica("replacement", { slot: 2, serial: 2, node: "b", ...replacement });

  assertEquals(drained({}).plan(), ["web-2: Stopping release 1 on a: its replacement is ready"]);
  assertEquals(drained(STARTING).plan(), ["web-2: Ready on b with release 1"]);
});

Deno.test("An update that waits behind a replica's move from a drained node fails in time", () => {
  const moving = (secondRelease: number) =>
    new Scene({ ...UPDATE, wanted: 2 }).release(2, {}, { monitorMs: 0 })
      .node("a", { isDraining: true }).node("b", { isDraining: true })
      .replica("first", { release: 2 })
      .replica(
        "waits",
        { ...UNPLACED, release: 2, serial: 2, waitsFor: "a is drained; b is drained" },
        null,
      )
      .replica("second", { slot: 2, release: secondRelease });

  assertEquals(moving(1).plan(8_999), []);
  assertEquals(moving(1).plan(9_000), [
    "web: Rolled back to release 1: in release 2, web-1 was not ready within 9 s: a is drained; b is drained",
  ]);
  assertEquals(moving(2).plan(9_000), ["web: Release 2 is current"]);
});
