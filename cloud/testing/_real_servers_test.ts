import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { chmodSync } from "node:fs";
import process from "node:process";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { listenSockets } from "../../_internal/net/listen.ts";
import { probePort } from "../host/probe_port.ts";
import { enterFolder } from "../compose/_test_commands.ts";
import { findTestPlan } from "../compose/workflows/find_test_plan.ts";
import { globalSetup } from "./global_setup.ts";
import { override } from "./projects.ts";
import { guardPorts } from "./_real_servers.ts";
import { testableNamed } from "./start.ts";
import { listWanted } from "./_wanted.ts";

const COMPOSE = `services:
  db: { image: postgres, environment: [POSTGRES_PASSWORD=x], ports: ["5433:5432"] }
  documents: { image: mongo, ports: ["27017:27017"] }
  app: { build: ., ports: ["3000:3000"] }`;
/** The known ports of that file, but for the one that it gives to PostgreSQL. */
const OTHER_PORTS = "5432,27017,6379,5672,9092,15672,9200,2379";

/**
 * Checks a run of the project's services, or else of PostgreSQL, as if every known port were taken.
 * Returns the error's message, or the notes.
 */
async function check(
  files: Record<string, string>,
  env: Record<string, string> = {},
  command = "jest",
) {
  using stack = new DisposableStack();
  stack.use(enterFolder({ ".git": "", ...files }));
  stack.defer(override(process.env, env));

  const probe = () => Promise.resolve("in_use" as const);
  const plan = stack.use(await findTestPlan("npm test", { allowShell: false, probe }));
  const wanted = listWanted(new Map(plan ? [] : [[testableNamed("postgres"), {}]]), plan?.servers);
  const overriding = { "the job": plan?.variablesFor?.(new Map([["db", { port: 0 }]])) ?? {} };
  const intent = { wanted, declared: plan?.ports, overriding, command };
  return await guardPorts(intent, (ports) => Promise.resolve([...ports]))
    .then(({ notes }) => notes, (error: Error) => error.message);
}

/** Returns the ports that a run names as it goes on, each with the server that it leads to. */
async function fates(...args: Parameters<typeof check>): Promise<string[]> {
  const result = await check(...args);
  if (typeof result === "string") throw new Error(result);
  return result.map((line) => `${/\d+/.exec(line)} ${/reach our (\w+)/.exec(line)?.[1] ?? "-"}`)
    .sort();
}

function scriptsOf(scripts: Record<string, string>, folder = "."): Record<string, string> {
  return { [`${folder}/package.json`]: JSON.stringify({ scripts }) };
}

async function assertStops(reason: string, ...args: Parameters<typeof check>): Promise<void> {
  const [files, env, command = "run-tests"] = args;
  const result = await check(files, env, command);
  assertEquals(typeof result, "string", reason);
  assertStringIncludes((result as string).replaceAll("\\", "/"), reason);
}

ifAllowed.test("a run stops for each place that names a port which a service has lost", async () => {
  const url = "postgres://u:secret@localhost:5433/a";
  const cases: [string, Record<string, string>][] = [
    ["TEST_URL in .env.ci names port 5433", {
      ".env.ci": `bad line\r\nTEST_URL="${url}"`,
    }],
    ["DATABASE_URL in .env.test names", { ".env.test": `export DATABASE_URL=${url}` }],
    ["DB_PORT in .env.local names port 5433", { ".env.local": "DB_PORT=5433" }],
    ["A in packages/api/.env names", {
      "package.json": "{}",
      "packages/api/package.json": "{}",
      "packages/api/.env": `A=${url}`,
    }],
    ["A in package.json names", { "package.json": `{ "scripts": { "test": "A=${url} jest" } }` }],
    ["M in .env names port 27017", { ".env": "M=mongodb://localhost/a" }],
  ];
  for (const [reason, files] of cases) {
    await assertStops(reason, { "compose.yaml": COMPOSE, ...files }, {}, "npm test && run-tests");
  }

  const own = await check({ "compose.yaml": COMPOSE }, {
    MY_URL: url,
    GROUNDWORK_ALLOW_PORTS: OTHER_PORTS,
  }, "run-tests");
  assertEquals(
    own,
    [
      "Cannot run the tests: they could reach the program that listens on port 5433.",
      "  run-tests in the command is not redirected",
      "  MY_URL in your environment names port 5433",
      "You can also stop that program. If the tests are meant to change its data, add --allow-port 5433",
    ].join("\n"),
  );
});

ifAllowed.test("a run goes on if nothing leads from a service to another program", async () => {
  const files = {
    "compose.yaml": COMPOSE,
    ".env": "APP=http://localhost:3000\nFAR=postgres://far:5433\nDB_HOST=far\nDB_PORT=5433",
    ".env.example": "A=localhost:5433",
    ".env.production": "A=localhost:5433",
  };
  const replaced = { DATABASE_URL: "postgres://localhost:5433/replaced" };
  assertEquals(await fates(files, replaced), ["27017 -", "5432 db", "5433 db"]);
  const allowed = { A: "localhost:5433", GROUNDWORK_ALLOW_PORTS: "1,5433" };
  assertEquals(await fates(files, allowed), ["27017 -", "5432 db"]);
});

ifAllowed.test("a named service stands in for its usual port and for its protocol", async () => {
  await assertStops("A in .env names port 5432", { ".env": "A=jdbc:postgresql://[::1]/a" });
  await assertStops("A in .env names port 6543", { ".env": "A=postgres://localhost:6543/a" });
  await assertStops("DB_HOST in .env implies port 5432", { ".env": "DB_HOST=localhost" });
  assertEquals(await fates({ ".env": "A=redis://localhost" }), ["5432 postgres", "6379 -"]);

  // Loaders leave a variable that is set, but `source` does not.
  const files = { ".env": "DATABASE_URL=postgres://localhost/a" };
  assertEquals(await fates(files), ["5432 postgres"]);
  const manifest = JSON.stringify({ scripts: { test: ". ./.env && pytest" } });
  await assertStops(
    "DATABASE_URL in .env names",
    { ...files, "package.json": manifest },
    {},
    "npm test",
  );
});

ifAllowed.test("a job's taken port stops the tests outside Node.js", async () => {
  const job = (env: string, more = "") => ({
    ".github/workflows/ci.yml": `jobs:
      test:
        env: { ${env} }
        services: { db: { image: redis, ports: ["6379:6379"] }, ${more} }`,
  });
  const url = "A: 'redis://localhost'";

  assertEquals(await fates(job(url)), ["6379 db"]);
  await assertStops("pytest in the command is not redirected", job(url), {}, "pytest");
  await assertStops("make in the command", job("REDIS_HOST: localhost"), {}, "make test");
  await assertStops("pytest in the command", job(""), {}, "sh -c 'npm run seed && pytest'");
  const manifest = JSON.stringify({ scripts: { test: "NODE_OPTIONS= deno test -A" } });
  await assertStops(
    "deno in package.json is not redirected",
    { ...job(""), "package.json": manifest },
    {},
    "npm test",
  );
  // A detour leads Node.js to the service.
  for (const command of ["npm test", "npx vitest run", "sh -c 'node seed.js && yarn jest'"]) {
    assertEquals(await fates(job(""), {}, command), ["6379 db"], command);
  }
  await assertStops("port 3306", job(url, "other: { image: mysql, ports: ['3306:3306'] }"));
  await assertStops("B in the job names port 4444", {
    ".gitlab-ci.yml": `test:
      services: [{ name: redis, alias: db }, acme/grid]
      variables: { A: "redis://db", B: "http://acme-grid:4444" }
      script: [npm test]`,
  });
});

const JOB = {
  ".github/workflows/ci.yml": `jobs:
    test:
      services: { db: { image: postgres, env: { POSTGRES_PASSWORD: x }, ports: ["5432:5432"] } }`,
};

ifAllowed.test("each file of the project gives known ports, whichever was chosen", async (t) => {
  const compose = (port: number) =>
    `services: { other: { image: postgres, ports: ["${port}:5432"] } }`;
  const places: Record<string, string>[] = [
    { "compose.yaml": compose(5_433) },
    { "compose.yaml": compose(5_433).replace("image", "profiles: [a], image") },
    { "apps/api/docker/compose.dev.yml": compose(5_433), "compose.old.yaml": "{ broken" },
    {
      "compose.yaml": compose(5_432),
      "compose.local.yaml": 'services: { other: { ports: ["5433:5432"] } }',
    },
    { "db.yml": compose(5_433), ...scriptsOf({ up: "docker compose -f db.yml up" }) },
    { ".github/workflows/night.yml": "jobs: { a: { env: { PGPORT: 5433 } } }" },
    { "apps/shop/api/.env.test": "DB_PORT=5433\nPGADMIN_PORT=5050\nPORT=3000" },
  ];
  for (const files of places) {
    await t.step(Object.keys(files).join(", "), async () => {
      const found = await fates({ ...JOB, ...files }, {}, "npm test");
      assertEquals(found, ["5432 db", "5433 db"], JSON.stringify(files));
    });
  }

  const [path, text] = Object.entries(JOB)[0]!;
  assertEquals(await fates({ [path]: text.replace("5432:", "") }), ["5432 db"]);
  assertEquals(await fates({ "api/compose.yaml": compose(5_433) }), [
    "5432 postgres",
    "5433 postgres",
  ]);
});

ifAllowed.test("a step outside Node.js stops the run unless its arguments have our address", async () => {
  const reset = "pgcli postgres://localhost:5432/a";
  const stopping: [command: string, files: Record<string, string>][] = [
    [
      "npm test",
      scriptsOf({ test: "/usr/bin/psql postgres://localhost:5432/a -f a.sql && node --test" }),
    ],
    ["npm test", scriptsOf({ test: "jest", posttest: reset })],
    ["npm test", scriptsOf({ test: "run-s db:* unit", "db:reset": reset })],
    ["pnpm -r test", scriptsOf({ test: reset }, "api")],
    ["cd api && yarn test", scriptsOf({ test: reset }, "api")],
    ["turbo run test", scriptsOf({ test: "/usr/bin/psql -h localhost" }, "api")],
    ["npx turbo test", {
      "turbo.json": '{ "tasks": { "test": { "dependsOn": ["^reset"] } } }',
      ...scriptsOf({ test: "jest", reset }, "api"),
    }],
    ["./bin/test", { "bin/test": "#!/usr/bin/env bash\nP=${P:-5432}\nexec pgcli -p $P" }],
    ["bash -e a.sh", { "a.sh": `sh a.sh; echo "$(${reset})"` }],
    ["sudo -u postgres dropdb shop", {}],
    ["pytest", {}],
    ["case $1 in a) jest ;; *) pytest ;; esac", {}],
    ["python3.12 -c 'print(1)'", {}],
    ["docker compose exec db psql", {}],
    ["ls | xargs -n 1 python3", {}],
    ["find . -exec pytest {} +", {}],
    ["trap 'pytest' EXIT; jest", {}],
    ["PATH=tools:$PATH; sort", { "tools/sort": "#!/bin/sh\npytest" }],
    ['export PATH="$(pwd)/tools:$PATH"; sort', {}],
    ['cd "$(dirname "$0")"; sh a.sh', { "a.sh": "true" }],
    ['. "$(pwd)/lib.sh"', {}],
    ["ls | xargs -I {} {}", {}],
    ["echo >/dev/tcp/localhost/5432", {}],
    ["NODE_OPTIONS= /usr/bin/node a.js", {}],
    ["curl -X DELETE localhost:5432/a", {}],
    ['pgcli "$UNKNOWN_URL"', {}],
    ["make test", { Makefile: `test:\n\t${reset}` }],
  ];
  for (const [command, files] of stopping) {
    await assertStops("listens on port 5432", files, {}, command);
  }

  const passing: typeof stopping = [
    ["pgcli -h localhost", {}],
    [`/usr/bin/psql -Atc "SELECT 'port=5432'"`, {}],
    ['pgcli "${DATABASE_URL:-postgres://localhost:5432}"', {}],
    ["turbo run test --env-mode=loose", scriptsOf({ test: "pgcli" }, "api")],
    ["curl -sf localhost:3000/health && jest", {}],
    ['export PATH="./node_modules/.bin:$PATH"; jest', {}],
    ["export CI; env 'TITLE=a b' jest", {}],
    ["case $1 in\n  unit | all) jest ;;\n  *) exit 1 ;;\nesac", {}],
    ["jest | sort | uniq -c | awk '{ print $1 }' | jq .", {}],
    ["find test -name '*.js' | xargs -n 1 node --test", {}],
    ["sh a.sh", { "a.sh": "clean() {\n  rm -rf out\n}\ntrap clean EXIT\njest" }],
    ["npm test", {
      ...scriptsOf({ test: "own-linter && shimmed" }),
      "node_modules/.bin/own-linter": "#!/usr/bin/env node\n",
      "node_modules/.bin/shimmed": '#!/bin/sh\nif true; then\n  exec node  "../a.js" "$@"\nfi',
    }],
  ];
  for (const [command, files] of passing) {
    assertEquals(await fates(files, {}, command), ["5432 postgres"], command);
  }
});

ifAllowed.test("the tasks of Deno are read as package scripts are", async (t) => {
  const reset = "pgcli postgres://localhost:5432/a";
  const config = (value: object, path = "deno.json") => ({ [path]: JSON.stringify(value) });
  const workspace = {
    ...config({ workspace: ["./examples/*"], tasks: { reset } }),
    ...config({ tasks: { test: reset } }, "examples/api/deno.json"),
  };
  const cases: Record<string, Record<string, string>> = {
    "deno task test": { "deno.jsonc": `\uFEFF{ /* CI */ "tasks": { "test": "${reset}", } }` },
    "deno task -q unit": config({ tasks: { reset, unit: { dependencies: ["unit", "reset"] } } }),
    "deno task 'db:*'": config({ tasks: { "db:reset": { command: reset } } }),
    "deno task db postgres://localhost:5432/a": config({ tasks: { db: "pgcli" } }),
    "deno task e2e": scriptsOf({ e2e: "true", pree2e: reset }),
    "deno task --config=ci/a.json test": config({ tasks: { test: reset } }, "ci/a.json"),
    [`deno task --eval '${reset}'`]: {},
    "deno run reset": workspace,
    "deno task -r test": workspace,
    "deno task --filter api test": workspace,
    "cd examples/api && deno task reset": workspace,
  };
  for (const [command, files] of Object.entries(cases)) {
    await t.step(command, () => assertStops("connects to port 5432", files, {}, command));
  }

  const member = {
    ...config({ workspace: ["api"] }),
    ...config({ tasks: { test: "deno test --env-file=local/a && pytest" } }, "api/deno.json"),
  };
  for (const path of ["api/.env", "api/local/a"]) {
    const files = { ...member, [path]: "A=postgres://localhost:6543/a" };
    await assertStops(`A in ${path} names port 6543`, files, {}, "deno task -r test");
  }

  for (const files of [workspace, { "deno.json": "{ broken" }]) {
    assertEquals(await fates(files, {}, "deno task other"), ["5432 postgres"]);
  }
});

ifAllowed.test("a Deno that loads no preload counts as another runtime (Deno)", {
  ignore: Deno.build.os === "windows",
}, async () => {
  const files = {};
  assertEquals(await fates(files, {}, `${Deno.execPath()} test`), ["5432 postgres"]);
  await assertStops("deno in the command is not redirected", files, {}, "/missing/deno test");

  const unled = [
    "unset NODE_OPTIONS; deno test",
    "env -u NODE_OPTIONS deno test",
    "env --unset=NODE_OPTIONS deno test",
    "deno test --preload ./a_test.ts",
    "deno run --import=./a_test.ts main.ts",
    "deno repl",
  ];
  for (const command of unled) await assertStops("deno in the command", files, {}, command);
});

ifAllowed.test("a Deno below the lowest version stops the run, even while all ports are free", {
  ignore: Deno.build.os === "windows",
}, async () => {
  const versionOf = (version: string) => `#!/bin/sh\necho "deno ${version} (stable)"`;
  const scripts = {
    "old/deno": versionOf("2.8.1"),
    "new/deno": versionOf("2.10.0"),
    "node_modules/.bin/deno": versionOf("2.5.0"),
  };
  using stack = new DisposableStack();
  const tasks = JSON.stringify({ tasks: { unit: "deno test" } });
  stack.use(enterFolder({ ...scripts, "deno.json": tasks, ...scriptsOf({ test: "deno test" }) }));
  for (const path of Object.keys(scripts)) chmodSync(path, 0o700);

  const guard = (command: string) =>
    guardPorts({ wanted: [], overriding: {}, command }, () => Promise.resolve([]))
      .then(() => "runs", (error: Error) => error.message);
  const message = "they use Deno 2.8.1, and groundwork needs 2.9.0 or newer";
  for (const command of ["old/deno test", "PATH=old deno run a.ts", "old/deno task unit"]) {
    assertStringIncludes(await guard(command), message);
  }
  assertStringIncludes(await guard("npm test"), "npm install --save-dev deno@latest");
  for (const command of ["new/deno test", "PATH=old new/deno task unit", "old/deno lint"]) {
    assertEquals(await guard(command), "runs", command);
  }
});

ifAllowed.test("the usual port of a service that nothing names is closed, in silence", async () => {
  using _folder = enterFolder({ ".git": "" });
  const wanted = listWanted(new Map([[testableNamed("postgres"), {}]]));
  const guard = (command?: string) =>
    guardPorts(
      { wanted, overriding: {}, ...command && { command } },
      () => Promise.resolve([6_379]),
    );

  for (const [command, advice] of [["jest", "add redis to the"], [undefined, "add redis: true"]]) {
    const { detours, notes } = await guard(command);
    assertEquals(notes, []);
    assertStringIncludes(detours.find(({ from }) => from === 6_379)!.refusal!, advice!);
  }
  await assertRejects(() => guard("pytest"), Error, "listens on port 6379");

  // A server that has started during an enclosing run belongs to the tests.
  const outer = await guardPorts({ wanted, overriding: {} }, () => Promise.resolve([]));
  using _variables = { [Symbol.dispose]: override(process.env, outer.env) };
  assertEquals((await guard("pytest")).closed, []);
});

ifAllowed.test("an image that the project builds is not a server", async () => {
  const compose = `services:
    db: { image: postgres, environment: [POSTGRES_PASSWORD=x], ports: ["5433:5432"] }
    builder: { build: ., image: redis/tests }
    tests: { image: redis/tests }`;
  assertEquals(await fates({ "compose.yaml": compose }), ["5432 db", "5433 db"]);
});

ifAllowed.test("a stop for a server of a kind that we lack tells how to allow its port", async () => {
  const files = { "compose.yaml": COMPOSE, ".env": "M=mongodb://localhost/a" };
  await assertStops("--allow-port 27017", files, {}, "pytest");
});

ifAllowed.test("code that cannot connect does not stop the run", async (t) => {
  const cases: Record<string, Record<string, string>> = {
    "/usr/bin/redis-cli --version; type redis-benchmark": {
      "compose.yaml": "services: { db: { image: redis } }",
    },
    "turbo test": scriptsOf({ test: "prisma generate && jest" }, "api"),
    "deno lint && jest": { "db.js": "connect(5432)" },
  };
  for (const [command, files] of Object.entries(cases)) {
    await t.step(command, async () => assertEquals((await fates(files, {}, command)).length, 1));
  }
});

ifAllowed.test("a port of another protocol is named, and not redirected", async (t) => {
  for (const text of ["DB_CONNECTION=mysql\nDB_PORT=3307", "POSTGRES_HTTP_PORT=3307"]) {
    await t.step(text, async () => {
      assertEquals(await fates({ ".env": text }, {}, "jest"), ["3307 -", "5432 postgres"]);
    });
  }
});

ifAllowed.test("tests may use a taken port only if every step is known to be safe", async () => {
  const cases: Record<string, Record<string, string>> = {
    "bun in test.sh": { ...scriptsOf({ test: "sh test.sh" }), "test.sh": "bun test" },
    "mystery in package.json": scriptsOf({ test: "mystery && jest" }),
    "pg-native in package.json": { "package.json": '{ "dependencies": { "pg-native": "3" } }' },
  };
  for (const [reason, files] of Object.entries(cases)) {
    await assertStops(reason, { ...JOB, ...files }, {}, "npm test");
  }

  const safe = scriptsOf({ test: 'tsc && pgcli "$DATABASE_URL" && c8 node --test' });
  assertEquals(await fates({ ...JOB, ...safe }, {}, "npm test"), ["5432 db"]);
});

ifAllowed.test("`probePort()` finds a listener on either loopback address", async () => {
  for (const hostname of ["127.0.0.1", "::1"]) {
    // A machine may lack IPv6.
    const listener = await listenSockets({ hostname }, () => {}).catch(() => undefined);
    if (listener === undefined) continue;
    assertEquals(await probePort(listener.port).finally(() => listener.close()), "in_use");
  }
});

ifAllowed.test("`globalSetup()` fails before it starts a service", async () => {
  await using stack = new AsyncDisposableStack();
  const { port } = stack.adopt(await listenSockets({}, () => {}), (listener) => listener.close());
  stack.use(enterFolder({
    "compose.yaml": `services: { cache: { image: redis, ports: ["${port}:6379"] } }`,
  }));

  const project = { config: { env: { CACHE_PORT: String(port) } } };
  const setUp: (runner: unknown) => Promise<() => Promise<void>> = globalSetup({ compose: true });
  const error = await assertRejects(async () => stack.defer(await setUp(project)), Error);
  assertStringIncludes(error.message, `CACHE_PORT in Vitest's test.env names port ${port}`);
  assertStringIncludes(error.message, `set GROUNDWORK_ALLOW_PORTS=${port}`);
});

ifAllowed.test("linters and other tools that only work on files stop no run", async () => {
  const command = "openssl version; shellcheck a.sh; dprint check; actionlint; tsgo; jest";
  assertEquals(await fates({}, {}, command), ["5432 postgres"]);
  await assertStops("openssl in the command is not redirected", {}, {}, "openssl s_client");
});
