// @ts-nocheck: tests need no type annotations
/** Projects whose tests look for PostgreSQL and Redis beside the developer's own servers. */
import { Random } from "../../_internal/random.ts";

const KINDS = {
  postgres: { ports: [5_432, 5_433, 5_434], url: "DATABASE_URL", prefix: "DB" },
  redis: { ports: [6_379, 6_380, 6_381], url: "REDIS_URL", prefix: "CACHE" },
};

/** The ports of servers that no project uses: RabbitMQ, Elasticsearch and etcd. */
export const UNRELATED_PORTS = [5_672, 9_200, 2_379];

/** Takes pairs of a kind and a port or variable. Says for each whether a server has answered. */
const CLIENT = String.raw`import fs from "node:fs";
import net from "node:net";
import process from "node:process";
const text = fs.existsSync(".env") ? fs.readFileSync(".env", "utf8") : "";
const ofFile = Object.fromEntries(text.split("\n").map((line) => line.split("=")));
const env = { ...ofFile, ...process.env };
for (const [, kind, place] of process.argv.slice(2).join(" ").matchAll(/(\S+) (\S+)/g)) {
  const port = /(?:^|:)(\d+)(?:\/|$)/.exec(env[place] ?? place)?.[1] ?? 1;
  let outcome = "hung up";
  const socket = net.connect(Number(port), "127.0.0.1")
    .on("data", () => { outcome = "answered"; socket.destroy(); })
    .on("error", (error) => outcome = error.message)
    .on("close", () => console.log(kind, place, outcome));
  socket.write(kind === "postgres" ? new Uint8Array([0, 0, 0, 8, 4, 210, 22, 47]) : "PING\r\n");
}`;

function servicesOf(ports, key, more = {}) {
  return Object.fromEntries(
    Object.entries(ports).map(([kind, port]) => {
      const [target] = KINDS[kind].ports;
      const login = kind === "postgres" && { [key]: { POSTGRES_HOST_AUTH_METHOD: "trust" } };
      const published = port === null ? {} : { ports: [port ? `${port}:${target}` : `${target}`] };
      return [kind, { image: kind, ...login, ...published, ...more[kind] }];
    }),
  );
}

/** Takes a port for each kind: 0 publishes any port, and `null` none. */
export function composeOf(ports, more) {
  return JSON.stringify({ services: servicesOf(ports, "environment", more) });
}

export function jobOf(ports, env = {}) {
  const test = { services: servicesOf(ports, "env"), env, steps: [{ run: "npm test" }] };
  return { ".github/workflows/ci.yml": JSON.stringify({ on: "push", jobs: { test } }) };
}

export function urlOf(kind, port) {
  return `${kind}://${kind === "postgres" ? "postgres@" : ""}localhost:${port}/`;
}

/** Returns the files of a workspace with the package `api`. */
export function workspaceOf(scripts, apiScripts = {}) {
  const root = { name: "shop", packageManager: "npm@10.9.0", workspaces: ["api"], scripts };
  return {
    ".git": "",
    "package.json": JSON.stringify(root),
    "package-lock.json": '{ "lockfileVersion": 3, "packages": {} }',
    "turbo.json": '{ "tasks": { "test": { "cache": false } } }',
    "client.mjs": CLIENT,
    "api/package.json": JSON.stringify({ name: "api", scripts: apiScripts }),
    "api/client.mjs": CLIENT,
  };
}

/** The places in which a project gives ports to kinds of servers. */
const SOURCES = {
  job: (ports) => jobOf(ports),
  "job with variables": (ports) =>
    jobOf(
      ports,
      Object.fromEntries(
        Object.entries(ports).filter(([, port]) => port).map((
          [kind, port],
        ) => [KINDS[kind].url, urlOf(kind, port)]),
      ),
    ),
  compose: (ports) => ({ "compose.yaml": composeOf(ports) }),
  profile: (ports) => ({ "compose.yaml": composeOf(ports, { redis: { profiles: ["extra"] } }) }),
  variant: (ports) => ({ "docker/compose.dev.yml": composeOf(ports) }),
  workspace: (ports) => ({ "api/docker-compose.yml": composeOf(ports) }),
};

/** The spellings of an address in an env file. */
const VARIABLES = [
  (kind, port) => `${KINDS[kind].url}=${urlOf(kind, port)}`,
  (kind, port) => `${KINDS[kind].prefix}_URI=${urlOf(kind, port)}`,
  (kind, port) => `TEST_${kind.toUpperCase()}_PORT=${port}`,
];

/** The steps outside Node.js. */
const STEPS = {
  deno: (kind, port) => `deno run -A --no-config client.mjs ${kind} ${port}`,
  "deno with a variable": (kind, _, variable) =>
    `deno run -A --no-config client.mjs ${kind} ${variable}`,
  client: (kind) => kind === "redis" ? "redis-cli flushall" : "psql -w -h localhost -c ''",
  "client with a port": (kind, port) =>
    kind === "redis" ? `redis-cli -p ${port} flushall` : `psql -w ${urlOf(kind, port)} -c ''`,
  "client by its path": (kind, port) =>
    kind === "redis"
      ? `/usr/bin/redis-cli -p ${port} flushall`
      : `/usr/bin/psql -w ${urlOf(kind, port)} -c ''`,
  "client with a variable": (kind) =>
    kind === "redis" ? 'redis-cli -u "$REDIS_URL" flushall' : `psql -w "$DATABASE_URL" -c ''`,
};

/** The programs that a test starts. Each knocks at the ports that it is given. */
const CHILD_FILES = {
  "knock.py": `import socket, sys
for port in sys.argv[1:]: socket.socket().connect_ex(("127.0.0.1", int(port)))`,
  "knock.bash": 'for port in "$@"; do (echo >"/dev/tcp/127.0.0.1/$port") 2>/dev/null; done; true',
  "tools/reset-db": '#!/bin/sh\nexec python3 "$(dirname "$0")/../knock.py" "$@"',
  "tools/sort": '#!/bin/sh\nexec python3 "$(dirname "$0")/../knock.py" "$@"',
  "lib.sh": 'reset_db() { python3 knock.py "$@"; }',
};

/** Everyday lines of a shell that hide which program they start. Each takes the ports. */
export const IDIOMS = {
  "a variable": (ports) => `PY=python3; $PY knock.py ${ports}`,
  "a computed folder": (ports) => `cd "$(pwd)/tools" && ./reset-db ${ports}`,
  "source": (ports) => `. "$(pwd)/lib.sh"; reset_db ${ports}`,
  "trap": (ports) => `trap "python3 knock.py ${ports}" EXIT`,
  "PATH": (ports) => `export PATH="$PWD/tools:$PATH"; reset-db ${ports}`,
  "PATH with a tool's name": (ports) => `export PATH="$PWD/tools:$PATH"; sort ${ports}`,
  "find -exec": (ports) => `find tools -name "reset-*" -exec {} ${ports} \\;`,
  "a launcher": (ports) => `setsid -w python3 knock.py ${ports}`,
};

/** Returns a step that runs an idiom, itself or through a test, and its files. */
export function withIdiom(idiom, ports, isInTest) {
  const line = `chmod +x tools/*; ${idiom(ports.join(" "))}`;
  const code = `import cp from "node:child_process"; cp.execSync(${JSON.stringify(line)});`;
  const files = inBothPackages({ ...CHILD_FILES, "child.mjs": code, "idiom.sh": line });
  return [isInTest ? "node child.mjs" : "sh idiom.sh", files];
}

function inBothPackages(files) {
  return Object.fromEntries(
    Object.entries(files).flatMap(([name, text]) => [[name, text], [`api/${name}`, text]]),
  );
}

/** The ways in which a test starts them, each with the runtimes that have it. */
const CHILDREN = [
  [["node", "deno"], (ports) => `cp.execFileSync("python3", ["knock.py", ...${ports}])`],
  [["node", "deno"], (ports) => `cp.spawn("/usr/bin/env", ["python3", "knock.py", ...${ports}])`],
  [
    ["node", "deno"],
    (ports) => `cp.execSync("true && A=1 python3 knock.py " + ${ports}.join(" "))`,
  ],
  [["node", "deno"], (ports) => `cp.exec("bash knock.bash " + ${ports}.join(" "))`],
  [["node", "deno"], (ports) => `cp.spawnSync("bash", ["knock.bash", ...${ports}])`],
  [
    ["deno"],
    (ports) => `new Deno.Command("python3", { args: ["knock.py", ...${ports}] }).outputSync()`,
  ],
];

/** Returns a step that starts a child, and its files. */
function drawChild(random, ports) {
  if (random.chance(0.5)) {
    return withIdiom(random.pick(Object.values(IDIOMS)), ports, random.chance(0.5));
  }

  const [runtimes, start] = random.pick(CHILDREN);
  const code = `import cp from "node:child_process"; ${start(JSON.stringify(ports.map(String)))};`;
  const files = inBothPackages({ ...CHILD_FILES, "child.mjs": code });
  const runtime = random.pick(runtimes) === "deno" ? "deno run -A --no-config" : "node";
  return [`${runtime} child.mjs`, files];
}

/** Each returns a command that runs a script, and the files for that. */
const RUNNERS = {
  shell: (script) => [["sh", "-c", script], workspaceOf({})],
  npm: (test) => [["npm", "test"], workspaceOf({ test })],
  pretest: (pretest) => [["npm", "test"], workspaceOf({ pretest, test: "node -v" })],
  posttest: (posttest) => [["npm", "test"], workspaceOf({ test: "node -v", posttest })],
  file: (
    script,
  ) => [["npm", "test"], { ...workspaceOf({ test: "sh test.sh" }), "test.sh": script }],
  workspaces: (test) => [["npm", "test", "--workspaces"], workspaceOf({}, { test })],
  turbo: (test) => [["turbo", "run", "test"], workspaceOf({}, { test })],
};

/** Draws a project. Its steps use only the ports that its files name, and their kinds' defaults. */
export function drawProject(seed) {
  const random = new Random(seed);
  const someKinds = () => random.pick([["postgres"], ["redis"], ["postgres", "redis"]]);
  const files = {};
  const addresses = [];

  const sources = [["job", "job with variables"], ["compose", "profile"], ["variant", "workspace"]]
    .filter(() => random.chance(0.6)).map((names) => random.pick(names));
  for (const source of sources) {
    const ports = someKinds().map((kind) => [kind, random.pick([...KINDS[kind].ports, 0, null])]);
    Object.assign(files, SOURCES[source](Object.fromEntries(ports)));
    addresses.push(
      ...ports.map(([kind, port]) => [kind, port || KINDS[kind].ports[0], KINDS[kind].url]),
    );
  }

  const runner = random.pick(Object.keys(RUNNERS));
  const envFile = /workspaces|turbo/.test(runner) ? "api/.env" : ".env";
  for (const kind of random.chance(0.6) ? someKinds() : []) {
    const port = random.pick(KINDS[kind].ports);
    const line = random.pick(VARIABLES)(kind, port);
    files[envFile] = `${files[envFile] ?? ""}${line}\n`;
    addresses.push([kind, port, line.split("=")[0]]);
  }

  const named = sources.length === 0 || random.chance(0.3) ? someKinds() : [];
  addresses.push(...named.map((kind) => [kind, KINDS[kind].ports[0], KINDS[kind].url]));
  const isCompose = named.length === 0 && "compose.yaml" in files && random.chance(0.3);
  const options = [
    ...named,
    ...isCompose ? ["--compose"] : [],
    ...random.chance(0.2) ? ["--parallel=1"] : [],
  ];

  const places = addresses.map(([kind, port, variable]) => `${kind} ${port} ${kind} ${variable}`);
  const hasOtherStep = random.chance(0.6);
  const other = hasOtherStep ? random.pick(Object.values(STEPS))(...random.pick(addresses)) : ":";
  const decoys = [...Object.values(KINDS).flatMap(({ ports }) => ports), ...UNRELATED_PORTS]
    .filter(() => random.chance(0.8));
  const hasChild = random.chance(0.5);
  const knocked = [...addresses.map(([, port]) => port), ...UNRELATED_PORTS];
  const [child, childFiles] = hasChild ? drawChild(random, knocked) : [":"];
  const script = `node client.mjs ${places.join(" ")}; ${other}; ${child}`;
  const [command, own] = RUNNERS[runner](`${script}; true`);
  return {
    files: { ...own, ...files, ...childFiles },
    options,
    command,
    decoys,
    hasOtherStep: hasOtherStep || hasChild,
    hasNetwork: random.chance(0.6),
  };
}
