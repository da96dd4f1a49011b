import { assertEquals, assertNotEquals, assertThrows } from "@std/assert";
import { seal, unseal } from "../_secrets.ts";
import { PlatformError } from "../platform_error.ts";
import type { Deployment } from "../spec.ts";
import { World } from "./_test_world.ts";
import { admit, canonical, propose } from "./admission.ts";
import { wavesOf } from "./checks.ts";
import { put } from "./state.ts";

function deployed(...deployments: Parameters<World["deploy"]>[0][]): World {
  const world = new World(1, [1_000]);
  for (const deployment of deployments) {
    world.deploy(deployment);
    world.run(20_000);
  }
  return world;
}

Deno.test("what a deployment does not repeat stays, unless it is a manifest's", () => {
  const first = { name: "web", replicas: 3, env: { A: "1", B: "2" }, domains: ["a.example"] };
  const { state } = deployed(first, { name: "web", env: { B: null, C: "3" } }, {
    name: "web",
    replace: true,
    env: { D: "4" },
  });
  const summary = (
    number: number,
  ) => [state.release("web", number)!.settings.env, state.release("web", number)!.settings.domains];
  assertEquals([summary(2), summary(3)], [[{ A: "1", C: "3" }, ["a.example"]], [{ D: "4" }, []]]);
  assertEquals(state.apps.get("web")!.wanted, 3);
});

Deno.test("the same settings in another order make no new release", () => {
  const { state } = deployed({ name: "web", env: { A: "1", B: "2" }, replace: true }, {
    name: "web",
    env: { B: "2", A: "1" },
    replace: true,
    replicas: 2,
  });
  assertEquals([state.releasesOf("web").length, state.apps.get("web")!.wanted], [1, 2]);
});

Deno.test("a timeout or a note alone is kept, and a variable that is not there can't be removed", () => {
  const world = deployed({ name: "web" }, { name: "web", timeoutMs: 90_000, note: "slow" });
  assertEquals(world.state.releasesOf("web").map(({ timeoutMs, note }) => [timeoutMs, note]), [[
    90_000,
    "slow",
  ]]);
  assertThrows(
    () => world.deploy({ name: "web", env: { TYPO: null } }),
    PlatformError,
    `no variable "TYPO"`,
  );
});

Deno.test("a domain may have a wildcard, and a wrong one is shown", () => {
  assertThrows(
    () => wavesOf([{ name: "web", domains: ["*.a.example", "a.*.example"] }]),
    PlatformError,
    `not "a.*.example"`,
  );
});

Deno.test("a domain, a port and a volume belong to one application, and the cluster has its limits", () => {
  const claims = {
    domains: ["a.example"],
    ports: [{ published: 5_432, target: 1 }],
    volumes: [{ name: "data", target: "/d" }],
  };
  const world = deployed({ name: "web", ...claims });
  for (const [field, value] of Object.entries(claims)) {
    assertThrows(
      () => world.deploy({ name: "other", [field]: value }),
      PlatformError,
      "belongs to web",
    );
  }
  assertThrows(
    () => world.deploy({ name: "other", autoscaling: { min: 1, max: 1_000 } }),
    PlatformError,
    "1001 replicas",
  );
  assertThrows(
    () => world.deploy({ name: "other", env: { A: "a".repeat(70_000) } }),
    PlatformError,
    "exceed 65536 bytes",
  );
  assertThrows(
    () => world.deploy({ name: "other", env: { PORT: "3000" } }),
    PlatformError,
    "can't set PORT",
  );
  assertThrows(() => world.deploy({ name: "web", worker: true }), PlatformError, "has no domains");
});

Deno.test("a project gets no application, volume or domain of another, unless it takes them over", () => {
  const volumes = [{ name: "data", target: "/d" }], staging = { project: "staging", replace: true };
  const world = deployed(
    { name: "site", project: "prod", volumes, domains: ["*.shop.example"] },
    { name: "site", env: { BY: "hand" } },
  );
  const refuses = (deployment: Parameters<World["deploy"]>[0], what: string) =>
    assertThrows(
      () => world.deploy(deployment),
      PlatformError,
      `${what} belongs to the project prod`,
    );
  refuses({ name: "site", ...staging }, "the application site");
  refuses({ name: "site", project: "staging" }, "the application site");
  refuses(
    { name: "other", ...staging, domains: ["www.shop.example"] },
    "the domain *.shop.example",
  );

  const site = world.state.apps.get("site")!;
  world.commit({ guards: [], changes: [put("apps", "site", { ...site, isRemoved: true })] });
  world.run(20_000);
  refuses({ name: "site", ...staging, volumes }, "the volume data");
  world.deploy({ name: "site", ...staging, volumes, takeOver: true });
  world.run(20_000);
  assertEquals(world.state.volumes.get("data")!.project, "staging");
});

Deno.test("an application of version 0.1 belongs to the project in its note, or else to the first that applies it", () => {
  const world = deployed({ name: "site", note: "prod" }, { name: "db", note: "compose.yaml" });
  const changes = [...world.state.releases].map(([key, { project: _, ...old }]) =>
    put("releases", key, old)
  );
  world.commit({ guards: [], changes });
  assertThrows(
    () => world.deploy({ name: "site", project: "staging" }),
    PlatformError,
    "project prod",
  );
  world.deploy({ name: "site", project: "prod" });
  world.deploy({ name: "db", project: "prod" });
  assertEquals(world.state.releases.size, 2);
  assertThrows(
    () => world.deploy({ name: "db", project: "staging" }),
    PlatformError,
    "project prod",
  );
});

Deno.test("a mistake in a deployment is refused by its field's name", () => {
  const mistakes = {
    name: "My_App",
    replica: 2,
    replicas: "3",
    env: new Map(),
    command: "node app.js",
    memoryBytes: 512,
    cpus: NaN,
    domains: ["web.local"],
    health: { path: "health" },
    constraints: ["zone"],
    before: [],
    networks: { a: "b" },
    dependsOn: ["db"],
    volumes: [{ name: "data", target: "../data" }],
    secrets: [{ name: "key", value: new Uint8Array() }],
    autoscaling: { min: 3, max: 2 },
    artifact: { kind: "folder", digest: "../x", sizeBytes: 1, name: "" },
  };
  for (const [field, value] of Object.entries(mistakes)) {
    assertThrows(() => wavesOf([{ name: "web", [field]: value }]), PlatformError, `"${field}"`);
  }
});

Deno.test("applications are deployed after those that they depend on", () => {
  const waves = wavesOf([{ name: "web", dependsOn: ["api"] }, { name: "api", dependsOn: ["db"] }, {
    name: "db",
  }, { name: "cache" }]);
  assertEquals(waves.map((wave) => wave.map(({ name }) => name)), [["db", "cache"], ["api"], [
    "web",
  ]]);
  assertThrows(
    () => wavesOf([{ name: "a", dependsOn: ["b"] }, { name: "b", dependsOn: ["a"] }]),
    PlatformError,
    "cycle",
  );
});

Deno.test("a secret opens only with the cluster's key, and equal values seal alike", () => {
  const key = new Uint8Array(32).fill(1),
    secret = { name: "password", value: Uint8Array.of(1, 2, 3) };
  const sealed = seal(key, secret);
  assertEquals(sealed.sealed, "uKouf/fcOg94qVrnGj71mmO+HJkfseq/WpiJ+SrQiA=="); // format 1
  assertEquals([seal(key, secret), [...unseal(key, sealed).value]], [sealed, [1, 2, 3]]);
  assertNotEquals(seal(key, { ...secret, name: "other" }).sealed, sealed.sealed);
  assertThrows(() => unseal(new Uint8Array(32), sealed));
});

const REQUEST = { id: "", nowMs: 0, seal: ({ name }: { name: string }) => ({ name, sealed: "" }) };

/** Proposes an image with some ports, over an application that runs a folder on port 81. */
function proposed(exposed: number[], more: Partial<Deployment> = {}) {
  const world = new World(1, [1_000]);
  world.deploy({ name: "old", port: 81, anyPort: true, public: true });
  const artifact = { kind: "image", digest: "", sizeBytes: 1, name: "", exposed } as const;
  const proposal = propose(world.state, { name: "new", artifact, ...more }, REQUEST);
  return { ...proposal.release, action: admit(world.state, proposal) };
}

Deno.test("a new application serves on its image's port, which is a guess among several", () => {
  const cases: [number[], Partial<Deployment>, number, boolean?][] = [
    [[], {}, 8_080],
    [[80], {}, 80],
    [[80, 443], {}, 80, true],
    [[80, 8_080], {}, 8_080, true],
    [[80, 443], { domains: ["a.example"] }, 80],
    [[80, 443], { port: 9 }, 9],
    [[80], { name: "old" }, 81, true],
    [[80], { name: "old", port: 9 }, 9],
  ];
  for (const [exposed, more, port, anyPort] of cases) {
    const { settings } = proposed(exposed, more);
    assertEquals(
      [settings.port, settings.anyPort],
      [port, anyPort],
      JSON.stringify([exposed, more]),
    );
  }
  const { settings } = proposed([], { name: "old" });
  assertEquals([settings.command, settings.public], [undefined, true]);
  assertEquals("public" in proposed([], { public: false }).settings, false);
});

Deno.test("a release has its keys and secrets in one order, and a worker scales only by CPU", () => {
  assertEquals(canonical({ b: 1, c: 2, a: 3 }), '{"a":3,"b":1,"c":2}');
  const secrets = ["b", "c", "a"].map((name) => ({ name, value: new Uint8Array(1) }));
  assertEquals(proposed([], { secrets }).secrets.map(({ name }) => name), ["a", "b", "c"]);
  const scaled = (goal: object) =>
    proposed([], { worker: true, autoscaling: { min: 1, max: 2, ...goal } });
  scaled({ cpuPercent: 50 });
  for (const goal of [{}, { cpuPercent: 50, requests: 1 }]) {
    assertThrows(() => scaled(goal), PlatformError, "only CPU");
  }
  const mounts = [{ target: "/new", artifact: proposed([]).artifact }];
  assertEquals(proposed([], { name: "old", mounts }).settings.mounts, mounts);
  assertThrows(() => wavesOf([]), PlatformError, "nothing to deploy");
});

Deno.test("only a change of the count is an event of scaling, and what an application has is not claimed again", () => {
  const volumes = [{ name: "data", target: "/d" }];
  const world = deployed(
    { name: "web", project: "prod", volumes, domains: ["*.a.example"] },
    { name: "web", replicas: 1 },
    { name: "web", replicas: 0 },
  );
  assertEquals(world.events.filter((event) => event.startsWith("scaled")), [
    "scaled web: Scaled from 1 to 0 replicas on request",
  ]);
  const moved = {
    name: "web",
    project: "new",
    takeOver: true,
    domains: ["www.a.example", "b.example"],
  };
  assertEquals(propose(world.state, moved, REQUEST).takings, [
    "The project new takes the application web from the project prod",
  ]);
  const { artifact } = world.state.release("web", 1)!;
  const other = { name: "other", project: "new", artifact, command: ["a"], domains: ["b.example"] };
  assertEquals(propose(world.state, other, REQUEST).takings, []);
});
