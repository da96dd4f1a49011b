import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { join } from "@std/path";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { storeSources, UNRESOLVED } from "../_sources.ts";
import { packFiles } from "../host/pack.ts";
import { memoryFolder } from "../_test_stubs.ts";
import { PlatformError } from "../platform_error.ts";
import type { SourcedDeployment } from "../spec.ts";
import { ENV, PROJECTS, type Tree, web, writeTree } from "./_test_projects.ts";
import { readCompose } from "./compose.ts";

async function read(tree: Tree, warn = (_: string) => {}) {
  using folder = memoryFolder();
  writeTree(folder.path, tree);
  return await readCompose(folder.path, { env: ENV, root: folder.path, warn });
}

async function mistakeOf(tree: Tree): Promise<string> {
  return (await assertRejects(() => read(tree), PlatformError)).message;
}

ifAllowed.test("`readCompose()` makes a deployment of each service", async () => {
  const [site, mailer, db] = await read(PROJECTS["a shop with a database and a worker"]!);
  assertEquals([site!.port, site!.worker, site!.replicas, site!.source!.kind], [
    3000,
    false,
    3,
    "build",
  ]);
  assertEquals(site!.ports, [{ published: 8000, target: 3000 }]);
  assertEquals([mailer!.command, mailer!.dependsOn], [["node", "mailer.js"], ["db", "web"]]);
  assertEquals(["port" in mailer!, "worker" in mailer!], [false, false]);
  assertEquals(db, {
    name: "db",
    replace: true,
    note: "shop",
    project: "shop",
    source: { kind: "image", reference: "postgres:15" },
    env: {},
    port: 5432,
    worker: false,
    expose: [],
    ports: [],
    health: {
      command: ["/bin/sh", "-c", "pg_isready -U shop"],
      intervalMs: 5_000,
      timeoutMs: 30_000,
    },
    volumes: [{ name: "db_data", target: "/var/lib/postgresql/data" }],
    secrets: [],
    dependsOn: [],
    networks: { shop_default: ["db"] },
  });
});

ifAllowed.test("`readCompose()` names the project as Compose does: by the variable, the file or the folder", async () => {
  using folder = memoryFolder();
  const path = join(folder.path, "shop"), services = "services: { web: { image: web } }";
  const projectOf = async (text: string, env = {}) => {
    writeTree(folder.path, { "shop/compose.yaml": text });
    return (await readCompose(path, { env }))[0]!.project;
  };
  assertEquals(await projectOf(services), "shop");
  assertEquals(await projectOf(`name: prod\n${services}`), "prod");
  assertEquals(
    await projectOf(`name: prod\n${services}`, { COMPOSE_PROJECT_NAME: "test" }),
    "test",
  );
});

ifAllowed.test("`readCompose()` keeps the digits of numbers, also through anchors and merges", async () => {
  const [{ env, command }] = await read({
    "compose.yaml": `
x-shared: &shared { VERSION: 1.10, PRICE: 10.0 }
services:
  web:
    image: web
    command: [serve, 3.10]
    environment: { <<: *shared, PRICE: 2.50, ID: 1234567890123456789, LOW: -9007199254740993 }`,
  }) as [SourcedDeployment];
  assertEquals(env, {
    VERSION: "1.10",
    PRICE: "2.50",
    ID: "1234567890123456789",
    LOW: "-9007199254740993",
  });
  assertEquals(command, ["serve", "3.10"]);
});

ifAllowed.test("`readCompose()` reads `x-platform`, whose folder wins over the image", async () => {
  const [{ source, ...one }] = await read({
    ...web(`
command: deno task start
healthcheck: { test: curl localhost, retries: 2 }
x-platform:
  dir: app
  port: 3000
  domains: [shop.example.com]
  health: /ready
  autoscaling: { min: 2, max: 5, cpu_percent: 70 }
  before: deno task migrate
  settle: 5s
  timeout: 2m`),
    "app/main.ts": "",
  }) as [Awaited<ReturnType<typeof read>>[0]];
  assert(source!.kind === "folder" && source!.path.endsWith("app"));
  assertEquals(one.settleMs, 5_000);
  assertEquals([one.port, one.domains, one.health, one.autoscaling, one.before, one.timeoutMs], [
    3000,
    ["shop.example.com"],
    { path: "/ready", retries: 2 },
    { min: 2, max: 5, cpuPercent: 70 },
    ["deno", "task", "migrate"],
    120_000,
  ]);
  assertEquals((await read(web("command: a\nx-platform: { dir: . }")))[0]!.worker, true);
  for (const off of ["disable: true", "test: [NONE]"]) {
    const [{ health }] = await read(web(`healthcheck: { ${off} }`)) as [typeof one];
    assertEquals(health, { ignoresImage: true });
  }
});

ifAllowed.test("`readCompose()` replaces variables from `env` and `.env` alone, and warns of the unset", async () => {
  const warnings: string[] = [];
  const [one] = await read({
    ...web(
      "environment: { A: '$TAG ${B:-c} $$ $D [$PATH$PATH$constructor]', PATH: , __proto__: x }",
    ),
    ".env": 'TAG=loses\nD="d\\n${TAG}" # comment',
  }, (line) => warnings.push(line));
  assertEquals(Object.entries(one!.env!), [["A", "1.2 c $ d\n1.2 []"], ["__proto__", "x"]]);
  assertEquals(warnings.map((line) => line.split(" ")[2]), ["PATH", "constructor"]);
});

ifAllowed.test("`readCompose()` reads files as Windows saves them", async () => {
  const text = web("command: |\n  say 'é 🌱'\nenvironment: [A]")["compose.yaml"];
  const save = (text: string) => `\ufeff${text.replaceAll("\n", "\r\n")}`;
  const [one] = await read({ "compose.yaml": save(text), ".env": save("A=1\n") });
  assertEquals([one!.command, one!.env], [["say", "é 🌱"], { A: "1" }]);
});

const VOLUME = "volumes: { data: }";
const doubling = Array.from({ length: 40 }, () => "A=$A$A").join("\n");

/** A project, the start of its message after `compose.yaml:`, and words of the rest. */
const MISTAKES: [Tree, string, string][] = [
  [web("networks: [a]"), "4: services.web.networks[0]:", "not among"],
  [web("enviroment: {}"), "4: services.web.enviroment:", 'Did you mean "environment"?'],
  [web("x-platfrom: {}"), "4: services.web.x-platfrom:", 'Did you mean "x-platform"?'],
  [web("x-platform:\n  domain: a.b"), "5: services.web.x-platform.domain:", '"domains"'],
  [web("", "models: {}"), "5: models:", "not supported"],
  [web("", "x-platform: {}"), "5: x-platform:", "belongs in a service"],
  [web("deploy:\n  mode: global"), "5: services.web.deploy.mode:", "use replicated"],
  [web("deploy:\n  replicas: -1"), "5: services.web.deploy.replicas:", "a number"],
  [web("deploy:\n  replicas: 5000"), "5: services.web.deploy.replicas:", "1000"],
  [web("deploy: { resources: { limits: { memory: 1k } } }"), "4: services.web.deploy.", "memory"],
  [web("deploy: { resources: { reservations: { cpus: 1 } } }"), "4: services.web.", "a limit"],
  [web("deploy: { placement: { constraints: [node.role==manager] } }"), "4:", "node.labels"],
  [web("restart: on-failure:3"), "4: services.web.restart:", "not supported"],
  [web("ports:\n  - 53\n  - 53:53/sctp"), "6: services.web.ports[1]:", "only TCP"],
  [web("ports:\n  - 7000\n  - 70000"), "6: services.web.ports[1]:", "65535"],
  [
    web("ports:\n  - target: 1\n  - target: 2\n    mode: host"),
    "7: services.web.ports[1].",
    "host",
  ],
  [web("ports:\n  - target: 1\n  - published: 2"), "6: services.web.ports[1].target:", "needs"],
  [web("ports: [8000-8005:80]"), "4: services.web.ports[0]:", "same length"],
  [web("ports: [1-65535]"), "4: services.web.ports[0]:", "at most 100"],
  [web("ports: [80:1, 80:2]"), "4: services.web.ports:", "80 twice"],
  [web("ports: 80"), "4: services.web.ports:", "expected a list"],
  [web("command: a && b"), "4: services.web.command:", "sh -c"],
  [web(`command: a "b`), "4: services.web.command:", "not closed"],
  [web("environment:\n  A: 1\n  DAY: 2026-01-01"), "6: services.web.environment.DAY:", "quotes"],
  [web("environment:\n  ID: 0x12345678901234567890"), "5: services.web.environment.ID:", "quotes"],
  [web("environment:\n  - A: 1"), "5: services.web.environment[0]:", "single value"],
  [web("environment:\n  - A=${ABSENT:?set it}"), "5:", "ABSENT needs a value: set it"],
  [web("environment:\n  A: ${TAG"), "5: services.web.environment.A:", "not closed"],
  [web(`command: ${"${A:-".repeat(5_000)}${"}".repeat(5_000)}`), "4:", "nested"],
  [web("expose: [80]\nenvironment:\n  PORT: 81"), "6: services.web.environment.PORT:", "differs"],
  [web("env_file: absent.env"), "4: services.web.env_file:", 'no file "absent.env"'],
  [{ ...web("env_file: a.env"), "a.env": "A=1\nB='2" }, "4:", "a.env:2: the quote of B"],
  [{ ...web("env_file: a.env"), "a.env": `A=a\n${doubling}` }, "4:", "longer than"],
  [web("healthcheck:\n  interval: 5"), "5: services.web.healthcheck.interval:", "duration"],
  [web("healthcheck:\n  test: [curl, a]"), "5: services.web.healthcheck.test[0]:", "CMD"],
  [web("healthcheck:\n  test: [CMD]"), "5: services.web.healthcheck.test:", "needs a command"],
  [web("x-platform:\n  health_host: a"), "5: services.web.x-platform.health_host:", "only with"],
  [web("x-platform:\n  health: ready"), "5: services.web.x-platform.health:", "slash"],
  [web("x-platform:\n  autoscaling: { min: 3, max: 2 }"), "5:", "minimum above"],
  [web("x-platform: { dir: . }"), "2: services.web:", "needs a command"],
  [web("volumes:\n  - ./src:/src:ro"), "5: services.web.volumes[0]:", "no file or folder"],
  [web("volumes: [/etc:/host]"), "4: services.web.volumes[0]:", "no access to the node"],
  [web("volumes: [../a:/a]"), "4: services.web.volumes[0]:", "outside the repository"],
  [web("volumes: [.:/a:rshared]"), "4: services.web.volumes[0]:", '"rshared"'],
  [web("cap_add: [SYS_ADMIN]"), "4: services.web.cap_add:", "no access to the node"],
  [web("user: a b"), "4: services.web.user:", "user:group"],
  [web("volumes: [dta:/data]", VOLUME), "4: services.web.volumes[0]:", 'Did you mean "data"?'],
  [web("volumes: [data:/a]", `  db: { image: a, volumes: [data:/b] }\n${VOLUME}`), "5:", "share"],
  [web("", "volumes:\n  data:\n    external: true"), "7: volumes.data.external:", "not supported"],
  [web("secrets: [a]", "secrets:\n  a: { environment: ABSENT }"), "6: secrets.a.env", "not set"],
  [web("depends_on: [db]"), "4: services.web.depends_on[0]:", "not among"],
  [web("depends_on: [db]", "  db: { image: a, depends_on: [web] }"), "5:", "web → db → web"],
  [web("depends_on: { a: { condition: service_completed_successfully } }"), "4:", "before"],
  [web("build: ."), "4: services.web.build:", 'no file "Dockerfile"'],
  [web("build: https://example.com/a.git"), "4: services.web.build:", "not a URL"],
  [web("", "  1db: { image: a }"), "5: services.1db:", "DNS label"],
  [web("", "  db: { image: 'a:${ABSENT}' }"), "5: services.db.image:", "not the name"],
  [web("", "  db:"), "5: services.db:", "needs image"],
  [web("image: twice"), "4:", "duplicated key"],
  [web("environment:\n\tA: 1"), "5:", "tab"],
  [{ "compose.yaml": "" }, "1: services:", "at least one"],
  [{ "compose.yaml": "- a" }, "1:", "expected a mapping"],
  [{ "compose.yaml": "[".repeat(100_000) }, "1:", ""],
  [{ "compose.yaml": "#".repeat(300_000) }, "", "larger than"],
  [{ "compose.yaml": Uint8Array.of(0x23, 0xe9, 0x20) }, "", "not UTF-8"],
  [
    {
      "compose.yaml": `x-a: &a
  image: a
  restart: never
  pid: host
services:
  web:
    <<: *a
    pid: other`,
    },
    "8: services.web.pid:",
    "not supported",
  ],
  [
    { "compose.yaml": "x-a: &a\n  image: a\n  restart: never\nservices:\n  web: { <<: *a }" },
    "3: services.web.restart:",
    '"never"',
  ],
];

ifAllowed.test("`readCompose()` names file, line and key of each mistake", async () => {
  for (const [tree, place, words] of MISTAKES) {
    const message = await mistakeOf(tree);
    assert(message.startsWith(`compose.yaml:${place}`), `${message}, not at ${place}`);
    assertStringIncludes(message, words);
  }
  assertEquals(await mistakeOf({ ...web(""), ".env": "\nA B" }), ".env:2: expected NAME=value");
  assertStringIncludes(await mistakeOf({}), "has no compose.yaml");
});

ifAllowed.test("`readCompose()` keeps the values of variables out of its messages", async () => {
  for (const value of ["[hunter2", "hunter2${", '"hunter2\\0"', "[hunter2]"]) {
    const message = await mistakeOf(web(`environment:\n  A: ${value}`));
    assert(!message.includes("hunter2"), message);
  }
});

ifAllowed.test("`readCompose()` lets no path or link lead out of `root`", async () => {
  using folder = memoryFolder();
  const root = join(folder.path, "root"), outside = join(folder.path, "root-2");
  writeTree(outside, { "a": "A=1", "Dockerfile": "" });
  writeTree(root, { "app/Dockerfile": "" });
  Deno.symlinkSync(outside, join(root, "link"));
  Deno.symlinkSync(join(outside, "a"), join(root, "Dockerfile"));
  const refuses = async (tree: Tree) => {
    writeTree(root, tree);
    const { message } = await assertRejects(
      () => readCompose(root, { env: {}, root }),
      PlatformError,
    );
    assert(/outside the repository|out of the repository/.test(message), message);
    assertEquals((await readCompose(root, { env: {} })).length, 1);
  };
  for (const path of [outside, "../root-2", "link"]) {
    await refuses(web(`build: ${path}`));
    await refuses(web(`env_file: { path: ${path}/a, required: false }`));
    await refuses(web("secrets: [a]", `secrets: { a: { file: ${path}/a } }`));
    await refuses(web(`command: a\nx-platform: { dir: ${path} }`));
    await refuses(web(`x-platform: { rootfs: ${path} }`));
  }
  await refuses(web("build: ."));
  Deno.symlinkSync(join(outside, "a"), join(root, "app/.dockerignore"));
  await refuses(web("command: a\nx-platform: { dir: app }"));
  Deno.symlinkSync(join(outside, "a"), join(root, ".env"));
  await refuses(web(""));
});

ifAllowed.test("`readCompose()` names all keys that it cannot honour at once", async () => {
  const message = await mistakeOf(web(
    "network_mode: host\npid: host\nipc: host\nports: [1/sctp]",
    "  db: { image: a, runtime: kata }\nnetworks: { a: { ipam: {} } }",
  ));
  assertEquals(message.split("\n").map((line) => line.split(": ")[1]), [
    "networks.a.ipam",
    "services.web.pid",
    "services.web.ipc",
    "services.web.network_mode",
    "services.web.ports[0]",
    "services.db.runtime",
  ]);
});

ifAllowed.test("`readCompose()` gives a service its networks and all its names", async () => {
  const [one, other] = await read({
    "compose.yaml": `
name: Shop
services:
  my_API:
    image: a
    container_name: api
    hostname: box
    user: "1000:1000"
    stop_signal: SIGINT
    ports: [53:5353/udp]
    networks: { back: { aliases: [api.internal] }, shared: , named: }
  other: { image: a, depends_on: [my_API] }
networks: { back: , shared: { external: true }, named: { name: elsewhere } }`,
  }) as [SourcedDeployment, SourcedDeployment];
  const names = ["my_api", "api", "box"];
  assertEquals([one.name, other.dependsOn], ["my-api", ["my-api"]]);
  assertEquals(one.networks, {
    shop_back: [...names, "api.internal"],
    shared: names,
    elsewhere: names,
  });
  assertEquals(one.container, { user: "1000:1000", hostname: "box", stopSignal: "SIGINT" });
  assertEquals([one.ports, one.udpPorts], [[], [{ published: 53, target: 5353 }]]);
});

ifAllowed.test("`readCompose()` tells files that travel from data and from the node's paths", async () => {
  using folder = memoryFolder();
  const volumes =
    `[./a.conf:/a, "${folder.path}/src:/src:ro,z", ./data:/var/data, /srv:/srv, /scratch]`;
  writeTree(folder.path, { ...web(`volumes: ${volumes}\ntmpfs: /tmp`), "a.conf": "", "src/a": "" });
  const warnings: string[] = [];
  const [one] = await readCompose(folder.path, { env: {}, warn: (line) => warnings.push(line) });
  assertEquals(one!.binds, [
    { path: join(folder.path, "a.conf"), target: "/a", readOnly: true },
    { path: join(folder.path, "src"), target: "/src", readOnly: true },
  ]);
  assertEquals(one!.volumes, [{ name: "web-var-data", target: "/var/data" }]);
  assertEquals(one!.mounts, [
    { target: "/srv", hostPath: "/srv" },
    { target: "/scratch" },
    { target: "/tmp", inMemory: true },
  ]);
  assertEquals(warnings.map((line) => /\[(\d)\]/.exec(line)![1]), ["0", "2", "3"]);
});

ifAllowed.test("`readCompose()` follows profiles, `extends`, `include` and further files", async () => {
  using folder = memoryFolder();
  writeTree(folder.path, {
    "compose.yaml": `
include: [db.yaml]
services:
  web: { image: a, environment: { A: 1 }, configs: [{ source: conf, target: /etc/conf }] }
  jobs: { extends: web, profiles: [jobs] }
configs: { conf: { content: text } }`,
    "db.yaml": "services: { db: { image: b } }",
    "more.yaml": "services: { web: { environment: { B: 2 } } }",
  });
  assertEquals((await readCompose(folder.path, { env: {} })).map(({ name }) => name), [
    "db",
    "web",
  ]);
  const overrides = [join(folder.path, "more.yaml")];
  const [, , jobs] = await readCompose(folder.path, { env: {}, profiles: ["jobs"], overrides });
  assertEquals(jobs!.env, { A: "1", B: "2" });
  assertEquals(jobs!.secrets, [{
    name: "conf",
    target: "/etc/conf",
    value: new TextEncoder().encode("text"),
  }]);
});

ifAllowed.test("`readCompose()` reads tests, restart policies, flags and the options of a build", async () => {
  const only = async (lines: string, files = {}) => (await read({ ...web(lines), ...files }))[0]!;
  const one = await only(
    `healthcheck: { test: [CMD, a, b] }
restart: unless-stopped
tty: true
read_only: false
build: { dockerfile: ./ops/Dockerfile, args: [A=1] }`,
    { "ops/Dockerfile": "" },
  );
  assertEquals([one.health!.command, one.restart, one.container, { ...one.source, path: "" }], [
    ["a", "b"],
    "always",
    { tty: true },
    { kind: "build", path: "", dockerfile: "ops/Dockerfile", args: { A: "1" } },
  ]);
  const other = await only(`restart: always
deploy: { restart_policy: { condition: none } }
x-platform: { health: /, health_host: a.example }`);
  assertEquals([other.restart, other.health], ["no", { path: "/", host: "a.example" }]);
});

ifAllowed.test("no release or mount has the file of a secret, whichever service has that", async () => {
  using folder = memoryFolder();
  writeTree(folder.path, {
    "main.sh": "the program",
    "conf/site": "the site",
    "conf/key": "hunter2",
    "unused": "hunter3",
    "compose.yaml": `services:
  web: { command: sh main.sh, x-platform: { dir: . }, volumes: ["./conf:/conf:ro"] }
  db: { command: sh main.sh, x-platform: { dir: . }, secrets: [key] }
secrets: { key: { file: conf/key }, unused: { file: ./unused } }`,
  });

  const packed: string[][] = [];
  await storeSources(await readCompose(folder.path, { env: {} }), async (files) => {
    assert(files.kind !== "image");
    const archive = await new Response(ReadableStream.from(packFiles(files))).text();
    packed.push(archive.match(/hunter\d|the program|the site/g)!);
    return { kind: "folder", name: "", digest: UNRESOLVED, sizeBytes: 0 };
  });
  assertEquals(packed, [["the site", "the program"], ["the site"]]);
});

ifAllowed.test("`readCompose()` refuses a writable mount that each start would reset", async () => {
  const tree = { ...web("volumes: [./uploads:/uploads]"), "uploads/.gitkeep": "" };
  assertStringIncludes(await mistakeOf(tree), "add :ro, or keep the data in a named volume");
});
