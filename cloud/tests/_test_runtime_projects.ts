// @ts-nocheck: tests need no type annotations
/** Projects of Deno and of Python whose tests look for a server beside the developer's own. */
import { Random } from "../../_internal/random.ts";
import { composeOf, jobOf, UNRELATED_PORTS, urlOf } from "./_test_decoy_projects.ts";

const KINDS = {
  redis: { ports: [6_379, 6_379, 6_380], variable: "REDIS_URL" },
  postgres: { ports: [5_432, 5_432, 5_433], variable: "DATABASE_URL" },
};
const HELLOS = { redis: [80, 73, 78, 71, 13, 10], postgres: [0, 0, 0, 8, 4, 210, 22, 47] };

/** Each language has the ways in which its manual reads a variable, and a test that uses `address`. */
const LANGUAGES = {
  deno: {
    file: "a_test.ts",
    reads: [(name) => `Deno.env.get("${name}")`, (name) => `process.env.${name}`],
    or: "??",
    ifCi: (a, b) => `Deno.env.get("IS_CI") ? ${a} : ${b}`,
    define: (name, value) => `const ${name} = ${value};`,
    tests: [
      (hello) =>
        `Deno.test("a", async () => {
          const { hostname, port } = new URL(address);
          using socket = await Deno.connect({ hostname, port: Number(port) });
          await socket.write(new Uint8Array([${hello}]));
          console.log(await socket.read(new Uint8Array(9)) ? "answered" : "hung up");
        });`,
      (hello) =>
        `import net from "node:net";
        Deno.test("a", () => new Promise((resolve) => {
          const { hostname, port } = new URL(address);
          const socket = net.connect(Number(port), hostname).on("close", () => resolve());
          socket.on("data", () => { console.log("answered"); socket.destroy(); });
          socket.write(new Uint8Array([${hello}]));
        }));`,
    ],
    library: (url) => ({ "node_modules/client.js": `export const address = ${url};` }),
    importing: 'import { address } from "./node_modules/client.js";',
  },
  python: {
    file: "test_a.py",
    head: "import os, socket, unittest, urllib.parse",
    reads: [(name) => `os.environ.get("${name}")`, (name) => `os.getenv('${name}')`],
    or: "or",
    ifCi: (a, b) => `${a} if os.getenv("IS_CI") else ${b}`,
    define: (name, value) => `${name} = ${value}`,
    tests: [(hello) =>
      [
        "class A(unittest.TestCase):",
        "  def test_a(self):",
        "    parts = urllib.parse.urlparse(address)",
        "    with socket.create_connection((parts.hostname, parts.port)) as server:",
        `      server.sendall(bytes([${hello}]))`,
        '      print("answered" if server.recv(9) else "hung up")',
      ].join("\n")],
    library: (url) => ({ ".venv/client.py": `address = ${url}` }),
    importing: 'import sys; sys.path.append(".venv"); from client import address',
  },
};

/** The lines that define `address`. The first three use the variable that the run sets. */
const ADDRESSES = {
  variable: ({ define }, read, name) => [define("address", read(name))],
  fallback: ({ define, or }, read, name, url) => [define("address", `${read(name)} ${or} ${url}`)],
  "named fallback": ({ define, or }, read, name, url) => [
    define("DEFAULT", url),
    define("address", `${read(name)} ${or} DEFAULT`),
  ],
  constant: ({ define }, _, name, url) => [define(name, url), define("address", name)],
  "only in CI": ({ define, ifCi }, read, name, url) => [define("address", ifCi(read(name), url))],
  "lower case": ({ define, or }, read, name, url) => [
    define("address", `${read(name.toLowerCase())} ${or} ${url}`),
  ],
  "another variable": ({ define, or }, read, name, url) => [
    define("address", `${read(`TEST_${name}`)} ${or} ${url}`),
  ],
  "a client's default": ({ importing }) => [importing],
};

const tasksOf = (tasks, more = {}) => JSON.stringify({ tasks, ...more });
const DENO_TASK = ["deno", "task", "test"];

/** The ways of starting a line, after Deno's page on tasks. Each returns the command and its files. */
const LAUNCHERS = {
  shell: (line) => [["sh", "-c", line], { "deno.json": "{}" }],
  task: (test) => [DENO_TASK, { "deno.json": tasksOf({ test }) }],
  jsonc: (test) => [DENO_TASK, { "deno.jsonc": `// Tasks\n${tasksOf({ test })}` }],
  script: (test) => [DENO_TASK, { "package.json": JSON.stringify({ scripts: { test } }) }],
  dependency: (unit) => [DENO_TASK, {
    "deno.json": tasksOf({ unit, test: { dependencies: ["unit"] } }),
  }],
  nested: (unit) => [DENO_TASK, { "deno.json": tasksOf({ unit, test: "deno task -q unit" }) }],
  wildcard: (line) => [["deno", "task", "test:*"], { "deno.json": tasksOf({ "test:a": line }) }],
  config: (test) => [["deno", "task", "-c", "ci.json", "test"], { "ci.json": tasksOf({ test }) }],
  member: (test) => [["deno", "task", "-r", "test"], {
    "deno.json": tasksOf({}, { workspace: ["./api"] }),
    "api/deno.json": tasksOf({ test }),
  }],
};

/** Each leads the tests to the developer's server. It returns the line, and the files beside the tests. */
const LEADS = {
  assignment: ({ line, variable, url }) => [`${variable}=${url} ${line}`],
  reset: ({ line, kind, url }) => [
    `${kind === "redis" ? `redis-cli -u ${url} flushall` : `psql -w ${url} -c ''`}; ${line}`,
  ],
  "--env-file": ({ line, variable, url }) => [
    `${line} --env-file=config/local`,
    { "config/local": `TEST_${variable}=${url}` },
  ],
};

/** Stands in for Deno 2.5, which loads no preload, until it is upgraded. */
const OLD_DENO = `#!/bin/sh
[ -e "$0.upgraded" ] && exec "$REAL_DENO" "$@"
case $1 in
  --version) echo "deno 2.5.0 (stable, release)" ;;
  upgrade) touch "$0.upgraded" ;;
  *) unset NODE_OPTIONS; exec "$REAL_DENO" "$@" ;;
esac`;

/**
 * Draws a project whose test says "answered" if a server does. `mustRun` says that
 * its first command has to work.
 */
export function drawRuntimeProject(seed) {
  const random = new Random(seed);
  const [runtime, kind] = [random.pick(["deno", "python"]), random.pick(Object.keys(KINDS))];
  const [language, { ports, variable }] = [LANGUAGES[runtime], KINDS[kind]];
  const source = random.pick(["compose", "job", "job with variables", "named"]);
  const port = source === "named" ? ports[0] : random.pick(ports);
  const isForgotten = random.chance(0.35);
  const isOld = runtime === "deno" && random.chance(0.25);
  const url = urlOf(kind, port);

  const leads = Object.keys(LEADS).filter((name) => runtime === "deno" || name !== "--env-file");
  const lead = random.chance(0.4) ? random.pick(leads) : undefined;
  const plain = runtime === "deno" ? "deno test -A --no-check" : "python3 -m unittest";
  const [line, settings] = LEADS[lead]?.({ line: plain, kind, variable, url }) ?? [plain];
  const launcher = random.pick(Object.keys(LAUNCHERS));
  const [command, configs] = LAUNCHERS[launcher](line);

  const form = lead === "--env-file" ? "another variable" : random.pick(Object.keys(ADDRESSES));
  const fixed = lead === "--env-file" ? '""' : `"${url}"`;
  const test = [
    language.head ?? "",
    ...ADDRESSES[form](language, random.pick(language.reads), variable, fixed),
    random.pick(language.tests)(HELLOS[kind]),
  ];
  const own = Object.entries({
    [language.file]: test.join("\n"),
    ...settings,
    ...language.library(fixed),
  })
    .map(([path, text]) => [launcher === "member" ? `api/${path}` : path, text]);

  const declared = {
    compose: { "compose.yaml": composeOf({ [kind]: port }) },
    job: jobOf({ [kind]: port }),
    "job with variables": jobOf({ [kind]: port }, { [variable]: url }),
  };
  // The tests of a forgotten service have no variable of ours, so the developer's shell sets it.
  const named = isForgotten ? Object.keys(KINDS).filter((other) => other !== kind) : [kind];
  const fallback = isForgotten && form === "variable" && { [variable]: url };
  return {
    traits: { runtime, source, lead, launcher, form, isForgotten, isOld },
    files: { ".git": "", ...declared[source], ...configs, ...Object.fromEntries(own) },
    programs: isOld ? { deno: OLD_DENO } : {},
    env: { ...fallback },
    options: source === "named" || isForgotten ? named : [],
    command,
    decoys: [port, ...UNRELATED_PORTS.filter(() => random.chance(0.5))],
    mustRun: !isForgotten && !isOld,
  };
}
