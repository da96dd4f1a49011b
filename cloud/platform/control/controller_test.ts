import { assert, assertEquals, assertMatch } from "@std/assert";
import { MEGABYTE, World } from "./_test_world.ts";
import { drop, put } from "./state.ts";

function cluster(...memories: number[]): World {
  const world = new World(1, memories);
  world.run(1_000);
  return world;
}

/** Lists each replica as `NAME@NODE`, with `!` if it gets no requests. */
const placed = ({ state }: World, app = "web") =>
  state.replicasOf(app).map((replica) =>
    `${replica.slot}@${replica.node.slice(5)}${state.isServing(replica) ? "" : "!"}`
  ).sort();
const kinds = (world: World, from: number) =>
  world.events.slice(from).map((event) => event.split(":")[0]);

function deploy(world: World, deployment: Parameters<World["deploy"]>[0], waitMs = 30_000): void {
  world.deploy(deployment);
  world.run(waitMs);
}

Deno.test("replicas spread over the nodes, and within that fill the fullest node that fits", () => {
  const world = cluster(1_000, 400, 600);
  deploy(world, { name: "a", memoryBytes: 300 * MEGABYTE });
  deploy(world, { name: "b", memoryBytes: 300 * MEGABYTE });
  deploy(world, { name: "web", memoryBytes: 100 * MEGABYTE, replicas: 4 });
  assertEquals([placed(world, "a"), placed(world, "b"), placed(world)], [["1@2"], ["1@3"], [
    "1@2",
    "2@3",
    "3@1",
    "4@3",
  ]]);
});

Deno.test("a replica that does not fit waits, says why for each node, and starts when there is room", () => {
  const world = cluster(500, 500, 100);
  deploy(world, { name: "a", cpus: 3, constraints: ["name=node-1"] });
  deploy(world, { name: "web", memoryBytes: 200 * MEGABYTE, cpus: 2, constraints: ["zone!=b"] });
  assertEquals(
    world.state.replicasOf("web")[0]!.waitsFor,
    "node-1 has too little CPU for 2 cores; node-2 does not meet zone!=b; node-3 has too little memory for 200 MiB",
  );
  deploy(world, { name: "a", replicas: 0 });
  assertEquals(placed(world), ["1@1"]);
});

Deno.test("an update starts one replica, and stops the old one when that is ready", () => {
  const world = cluster(500, 500, 500);
  deploy(world, { name: "web", replicas: 2 });
  const from = world.events.length;
  deploy(world, { name: "web", env: { V: "2" } });
  assertEquals(kinds(world, from), [
    "deploying web",
    "placed web-1",
    "ready web-1",
    "stopping web-1",
    "placed web-2",
    "ready web-2",
    "stopping web-2",
    "deployed web",
  ]);
});

Deno.test("the first new replica settles for the time that was set, also beyond the timeout", () => {
  const world = cluster(500, 500);
  const served = () =>
    world.state.replicasOf("web").filter((replica) => world.state.isServing(replica))
      .map(({ release }) => release);
  deploy(world, { name: "web", replicas: 2 });
  deploy(world, { name: "web", settleMs: 60_000 });
  deploy(world, { name: "web", env: { V: "2" } }, 55_000);
  assertEquals(served(), [1, 1]);
  world.run(30_000);
  assertEquals(served(), [2, 2]);
});

Deno.test("a full cluster updates by stopping one replica first, but never the last", () => {
  for (const [replicas, release] of [[3, 2], [1, 1]] as const) {
    const world = cluster(...Array(replicas).fill(100));
    deploy(world, { name: "web", replicas, memoryBytes: 100 * MEGABYTE });
    deploy(world, { name: "web", env: { V: "2" } }, 40_000);
    assertEquals(
      world.state.replicasOf("web").map((replica) => replica.release),
      Array(replicas).fill(release),
    );
    if (release === 1) {
      assertMatch(
        world.events.at(-1)!,
        /^rolled_back .* not ready within 15 s: node-1 has too little memory/,
      );
    }
  }
});

for (const KIND of ["crashes", "hangs", "crashes when ready"]) {
  Deno.test(`a release that ${KIND} is rolled back with its count, and no old replica is touched`, () => {
    const world = cluster(500, 500, 500);
    deploy(world, { name: "web", replicas: 2 });
    const before = world.state.replicasOf("web");
    deploy(world, { name: "web", env: { KIND }, replicas: 3 });
    assertEquals(world.state.replicasOf("web"), before);
    assert(world.state.release("web", 2)!.failure);
  });
}

Deno.test("a release that crashes seconds after it has begun to serve is rolled back", () => {
  for (const replicas of [1, 2]) {
    const world = cluster(500, 500);
    const served = () =>
      world.state.replicasOf("web").filter((replica) => world.state.isServing(replica))
        .map(({ release }) => release);
    deploy(world, { name: "web", replicas });
    world.deploy({ name: "web", env: { KIND: "crashes later" } });
    while (!served().includes(2)) world.tick();
    world.run(30_000);
    assertEquals(served(), Array(replicas).fill(1));
    assertEquals(world.state.release("web", 2)!.failure!.reason, "web-1 failed: crashed");
  }
});

Deno.test("a replica waits for the volume of a node that has left the cluster", () => {
  const world = cluster(500, 500, 500);
  deploy(world, { name: "web", volumes: [{ name: "data", target: "/data" }] });
  world.machines[0]!.kill(Infinity, true);
  world.commit({ guards: [], changes: [drop("nodes", "node-1")] });
  world.run(30_000);
  assertEquals(placed(world), ["1@!"]);
  assertMatch(world.state.replicasOf("web")[0]!.waitsFor!, /data is on node-1.*volume remove data/);
});

Deno.test("a command before an update stops a replica only for a volume that both use", () => {
  const world = cluster(500), volumes = [{ name: "data", target: "/data" }];
  deploy(world, { name: "web" });
  const before = world.state.replicasOf("web");
  deploy(world, { name: "web", volumes, before: ["false"] });
  assertEquals(world.state.replicasOf("web"), before);
  deploy(world, { name: "web", volumes });
  const from = world.events.length;
  deploy(world, { name: "web", before: ["true"] });
  assertEquals(world.events.slice(from).filter((event) => /^(stopping|succeeded)/.test(event)), [
    "stopping web-1: Stopping release 3 on node-1: the command before the update needs its volumes",
    "succeeded web-before: Exited with code 0",
  ]);
});

Deno.test("a replica that gets ready on a drained node serves while its successor waits", () => {
  const world = cluster(500);
  world.deploy({ name: "web" });
  world.tick();
  const node = world.state.nodes.get("node-1")!;
  world.commit({ guards: [], changes: [put("nodes", node.name, { ...node, isDraining: true })] });
  world.run(10_000);
  assertEquals(placed(world), ["1@!", "1@1"]);
});

Deno.test("a node with a full disk keeps what runs, gets nothing new, and loses what can't restart", () => {
  const world = cluster(500, 500), second = world.machines[1]!;
  deploy(world, { name: "web", replicas: 2 });
  second.isFull = true;
  world.run(2_000);
  deploy(world, { name: "web", replicas: 4 });
  assertEquals(placed(world), ["1@1", "2@2", "3@1", "4@1"]);
  second.crash([...second.programs.keys()][0]!);
  world.run(10_000);
  assertEquals(placed(world), ["1@1", "2@1", "3@1", "4@1"]);
});

Deno.test("a node that returns keeps its replica until the replacement is ready", () => {
  const world = cluster(500, 500, 500), [, , third] = world.machines;
  deploy(world, { name: "web", replicas: 3 });
  third!.cutUntilMs = Infinity;
  world.run(8_800);
  assertEquals(placed(world), ["1@1", "2@2", "3@3"]);
  while (placed(world).length === 3) world.tick();
  const [replacement] = world.state.replicasOf("web").slice(-1),
    machine = world.machines.find(({ name }) => name === replacement!.node)!;
  while (!machine.programs.has(replacement!.id)) world.tick();
  machine.programs.get(replacement!.id)!.nextMs = world.nowMs + 10_000;
  third!.cutUntilMs = 0;
  world.run(8_000);
  assertEquals(placed(world), ["1@1", "2@2", "3@1!", "3@3"]);
  world.run(10_000);
  assertEquals(placed(world), ["1@1", "2@2", "3@1"]);
});

Deno.test("a replica with a volume waits for its lost node, and so does its update", () => {
  const world = cluster(500, 500, 500);
  deploy(world, { name: "web", volumes: [{ name: "data", target: "/data" }] });
  world.machines[0]!.kill(Infinity, true);
  world.run(60_000);
  assertEquals(placed(world), ["1@1!"]);
  deploy(world, { name: "web", env: { V: "2" } });
  assertMatch(
    world.state.release("web", 2)!.failure!.reason,
    /the volume data is still in use on node-1, which is lost/,
  );
});

Deno.test("autoscaling goes up at once, in bounded steps, and down after a minute", () => {
  const world = cluster(500, 500, 500), wanted = () => world.state.apps.get("web")!.wanted;
  deploy(world, { name: "web", autoscaling: { min: 2, max: 12 } });
  world.requests.web = 21;
  world.run(5_000);
  assertEquals(wanted(), 2);
  world.requests.web = 500;
  while (wanted() === 2) world.tick();
  assertEquals(wanted(), 6);
  world.run(10_000);
  assertEquals(wanted(), 12);
  world.requests.web = 0;
  world.run(55_000);
  assertEquals(wanted(), 12);
  world.run(10_000);
  assertEquals(wanted(), 7);
  world.run(200_000);
  assertEquals(placed(world).length, 2);
});

Deno.test("autoscaling by CPU ignores replicas that have just started", () => {
  const world = cluster(500), wanted = () => world.state.apps.get("web")!.wanted;
  world.cpus = 1;
  deploy(world, { name: "web", autoscaling: { min: 1, max: 9, cpuPercent: 50 } }, 9_000);
  assertEquals(wanted(), 1);
  world.run(5_000);
  assertEquals(wanted(), 2);
});

Deno.test("the state keeps a bounded number of events and releases", () => {
  const world = cluster(500);
  deploy(world, { name: "web" });
  for (let number = 2; number <= 15; number++) {
    deploy(world, { name: "web", env: { KIND: "crashes", V: `${number}` } }, 5_000);
  }
  assertEquals(world.state.releasesOf("web").map(({ number }) => number), [
    15,
    14,
    13,
    12,
    11,
    10,
    9,
    8,
    7,
    6,
    1,
  ]);
  const event = { timeMs: 0, app: "", subject: "", kind: "", message: "" };
  world.commit({
    guards: [],
    changes: Array.from({ length: 1_200 }, (_, index) => put("events", `9${index}`, event)),
  });
  deploy(world, { name: "web", replicas: 2 }, 5_000);
  assert(world.state.events.size >= 1_000 && world.state.events.size < 1_050);
});
