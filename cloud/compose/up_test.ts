// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch, assertObjectMatch, assertStringIncludes } from "@std/assert";
import { join } from "@std/path";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { compose, enterFolder, enterShop, groundwork, SHOP } from "./_test_commands.ts";

const SKIPPED = "skipped app (built from this project), spare (needs --profile extra)";

function servicesOf({ specs }): string[] {
  return specs.map(({ service }) => service);
}

function save(text: string): void {
  Deno.writeTextFileSync("compose.yaml", `name: shop\n${text}`);
}

ifAllowed.test("`compose up` asks the host for a container of each service that runs here", async () => {
  await using host = await enterShop(SHOP);
  assertEquals(await compose("up -d"), {
    code: 0,
    stdout: "",
    stderr: `${SKIPPED}
 Container shop-db-1 Created
 Container shop-cache-1 Created
 Container shop-seed-1 Created`,
  });

  const { specs, checkout, command, ...request } = host.take("up");
  assertEquals([command.project, command.purges], ["shop", undefined]);
  assertObjectMatch(checkout, { project: "shop", folder: Deno.cwd(), isNamed: true });
  assertEquals(request, {
    project: "shop",
    paths: [join(Deno.cwd(), "compose.yaml")],
    forced: [],
    recreatesFor: "keys",
    renewsData: false,
    starts: true,
    isStrict: false,
    checksHealth: true,
  });
  assertObjectMatch(specs[1], {
    name: "shop-cache-1",
    published: [{ target: 6379, port: 15_001 }],
    labels: { "com.docker.compose.project": "shop", "com.docker.compose.service": "cache" },
    server: { kind: "redis", mainPort: "redis", reservedPorts: [15_000, 15_001, 8080, 15_002] },
    compose: { position: 1, dependsOn: [{ name: "db", restart: true }] },
  });
  assertEquals(specs[2].command, ["echo", "seeded"]);
  assertEquals([host.take("stop"), host.take("logs"), host.take("console")].filter(Boolean), []);
});

ifAllowed.test("the flags of `compose up` choose the services, and which are recreated", async () => {
  await using host = await enterShop(SHOP);
  const cases = [
    ["up -d cache", ["db", "cache"], { forced: [] }],
    ["up -d --no-deps cache", ["cache"], {}],
    ["up -d --force-recreate", ["db", "cache", "seed"], { forced: ["db", "cache", "seed"] }],
    ["up -d --force-recreate cache", ["db", "cache"], { forced: ["cache"] }],
    ["up -d --always-recreate-deps cache", ["db", "cache"], { forced: ["db"] }],
    ["up -d -V db", ["db"], { forced: ["db"], renewsData: true }],
    ["up -d --no-recreate db", ["db"], { forced: [], recreatesFor: "nothing" }],
    ["up --wait db", ["db"], { isStrict: true, starts: true }],
    ["create db", ["db"], { starts: false }],
    ["up -d --scale cache=0 --scale db=1 --scale app=3", ["db", "seed"], {}],
    ["--profile extra up -d", ["db", "cache", "spare", "seed"], {}],
  ];
  for (const [words, services, expected] of cases) {
    assertEquals((await compose(words)).code, 0, words);
    const request = host.take("up");
    assertEquals(servicesOf(request), services, words);
    for (const [key, value] of Object.entries(expected)) assertEquals(request[key], value, words);
    assertEquals(host.take("logs"), undefined, words);
  }
});

ifAllowed.test("`compose up` refuses what it cannot do before it asks the host", async () => {
  await using host = await enterShop(SHOP);
  const cases = [
    ["up -d --no-recreate --force-recreate", 2, "--no-recreate excludes"],
    ["up -d --no-recreate --always-recreate-deps", 2, "--no-recreate excludes"],
    ["up -d --scale db", 2, '--scale needs SERVICE=COUNT, not "db"'],
    ["up -d --scale db=2", 2, "a service has one container"],
    ["up -d --scale bd=0", 1, '"bd" is not among'],
    ["up app", 1, "Cannot start app"],
    ["up --exit-code-from app", 1, "Cannot wait for app to exit"],
    ["up --abort-on-container-exit db app", 1, "Cannot start app"],
  ];
  for (const [words, code, message] of cases) {
    const outcome = await compose(words);
    assertEquals(outcome.code, code, words);
    assertStringIncludes(outcome.stderr, message);
  }

  save(`services:
  a: { image: redis, volumes: ["data:/data"] }
  b: { image: redis, volumes: ["data:/data"] }
volumes: { data: {} }`);
  assertMatch((await compose("up -d")).stderr, /^compose.yaml:4: .*a has its data in data too/);
  assertEquals(host.take("up"), undefined);
});

ifAllowed.test("`compose up` in the foreground follows the logs, and stops the services at its end", async () => {
  await using host = await enterShop(SHOP);
  assertObjectMatch(await compose("up cache"), {
    code: 0,
    stdout: "db-1     | ready\ncache-1  | ready",
  });
  assertEquals(host.take("logs"), {
    project: "shop",
    services: ["db", "cache"],
    until: "last exit",
  });
  assertEquals(host.take("stop").services, ["db", "cache"]);

  const { logs } = host.operations;
  host.operations.logs = (request, caller) => {
    host.update("seed", { exitCode: 3 });
    return logs(request, caller);
  };
  assertEquals((await compose("up")).code, 0);
  for (const flag of ["--exit-code-from seed", "--abort-on-container-exit"]) {
    assertEquals((await compose(`up ${flag}`)).code, 3, flag);
    assertEquals(host.take("logs").until, "first exit");
  }
  assertEquals((await compose("up --abort-on-container-exit db")).code, 0);
});

ifAllowed.test("`compose up` names the line of a service that fails, and the time that has run out", async () => {
  await using host = await enterShop(SHOP);
  const failWith = (service) => () => Promise.reject(Object.assign(new Error("no"), { service }));
  host.operations.up = failWith("cache");
  assertEquals(await compose("up -d db"), { code: 1, stdout: "", stderr: "compose.yaml:4: no" });
  host.operations.up = failWith("other");
  assertEquals((await compose("up -d db")).stderr, "no");

  host.operations.up = (_, { signal }) =>
    new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
  const { stderr } = await compose("up --wait --wait-timeout 1 db");
  assertEquals(stderr, "The services are not ready after 1 s");
});

ifAllowed.test("`up` stops a server that is now skipped, and only its short form stops orphans", async () => {
  await using host = await enterShop(SHOP);
  await compose("up -d");
  save(`services:
  db: { build: . }
  spare: { image: "redis:7", ports: ["15002:6379"] }
  broken: { image: nginx, ports: [nonsense] }`);

  assertStringIncludes((await compose("up -d")).stderr, "no longer has cache: they keep running");
  assertEquals(host.take("stop").services, ["db"]);
  assertStringIncludes((await groundwork("up -d")).stderr, "no longer has cache: stopping them");
  assertEquals(host.take("stop").services, ["cache"]);

  assertEquals(host.take("remove"), undefined);
  await compose("up -d --remove-orphans");
  assertEquals(host.take("remove").services, ["cache", "seed"]);
  await compose("up -d --remove-orphans");
  assertEquals(host.take("remove"), undefined);
});

ifAllowed.test("`groundwork up` prints the addresses, and what their user should know", async () => {
  await using host = await enterShop(`services:
  db: { image: "redis:7", ports: ["15000:6379"] }
  kept: { image: "redis:7", volumes: ["./data:/data"] }
  seed: { image: alpine, command: echo seeded }
  app: { build: . }`);
  const folder = join(".groundwork", "shop");
  assertEquals(await groundwork("up -d"), {
    code: 0,
    stderr: "",
    stdout: `db    redis:7  fake://15000
kept  redis:7  fake://40000
skipped app (built from this project)
kept does not publish its port 6379, and has another here since that one was not free
kept has its data in data/groundwork-data
Data is kept in ${folder}. "${commandLine("down")}" stops everything.`,
  });
  assertObjectMatch(host.take("up"), { recreatesFor: "files", checksHealth: false });

  host.update("kept", { state: "exited" });
  const { stdout, stderr } = await groundwork("up -d --console --force-recreate db");
  assertMatch(stdout, /^db +redis:7 +fake:\/\/15000\nconsole +fake:\/\/console\nData/);
  assertEquals(stderr, "Replacing shop-db-1");
  assertEquals((await groundwork("up --no-start")).stdout, "");
  assertMatch((await groundwork("up -d app")).stderr, /^Cannot start app: it is built/);
});

ifAllowed.test("`groundwork up` says when a server has its usual port", async () => {
  await using host = await enterShop("services:\n  db: { image: redis:7 }");
  await groundwork("up -d");
  host.update("db", { endpoints: [{ label: "main", url: "redis://127.0.0.1:6379" }] });
  host.operations.up = () => Promise.resolve();
  const { stdout } = await groundwork("up -d");
  assertStringIncludes(stdout, "db does not publish its port 6379, but has it here too");
});

ifAllowed.test("`groundwork up` shows the further nodes of a cluster as part of the first", async () => {
  const node = "image: elasticsearch:7.17.0, environment: [discovery.seed_hosts=a]";
  await using _ = await enterShop(`services:
  a: { ${node}, ports: ["15000:9200"] }
  b: { ${node} }`);
  const { stdout, stderr } = await groundwork("up -d");
  assertEquals(stderr, "");
  assertMatch(stdout, /^b +elasticsearch:7.17.0 +in the cluster of a$/m);
  assertEquals(stdout.includes("does not publish"), false);
});

ifAllowed.test("`up` without a stack runs one in its own process, until a set-up container ends", async () => {
  using _ = enterFolder({
    "compose.yaml": `services:
  seed: { image: alpine, command: sh -c "echo seeded; exit 3" }`,
  });
  const { code, stdout } = await compose("up --exit-code-from seed");
  assertEquals(code, 3);
  assertStringIncludes(stdout, "seed-1  | seeded");
  assertEquals((await compose("ps --all --format {{.State}}")).stdout, "exited");

  const short = await groundwork("up --abort-on-container-exit");
  assertEquals(short.code, 3);
  assertMatch(short.stdout, /Ctrl-C stops everything\.$/m);
});

ifAllowed.test("a service that cannot run is an error if it is named, needed to complete, or the only one", async () => {
  await using host = await enterShop(
    `services:
  db: { image: redis }
  tests: { build: . }
  migrate: { image: flyway/flyway }
  zookeeper: { image: zookeeper }
  waits: { image: redis, depends_on: { migrate: { condition: service_completed_successfully } }, profiles: [x] }
  hopes:
    image: redis
    depends_on: { migrate: { condition: service_completed_successfully, required: false } }
  uses: { image: redis, depends_on: [migrate] }
`,
    { "other.yaml": "services: { db: { image: mysql } }" },
  );
  const refused = [
    ["up -d tests", "Cannot start tests: it is built from this project"],
    ["up -d db migrate", "Cannot start migrate: groundwork has no server for flyway/flyway"],
    ["up --wait waits", "waits needs migrate to complete"],
    ["--profile x up -d", "waits needs migrate to complete"],
    ["start tests", "Cannot start tests"],
    ["restart tests", "Cannot start tests"],
    ["-f other.yaml up -d --wait", "Nothing to start"],
  ];
  for (const [words, message] of refused) {
    const { code, stderr } = await compose(words);
    assertEquals([code, host.views.size], [1, 0], words);
    assertStringIncludes(stderr, message);
  }
  for (
    const words of ["up -d", "up -d db zookeeper", "up -d uses hopes", "up -d --no-deps waits"]
  ) {
    assertEquals((await compose(words)).code, 0, words);
  }
});
