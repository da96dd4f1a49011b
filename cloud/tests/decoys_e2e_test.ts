// @ts-nocheck: tests need no type annotations
/** `run` beside the developer's own servers. A decoy counts as changed once anything connects to it. */
import "../../_internal/testing/whole_file_if_allowed.ts";
import { assert, assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { once } from "node:events";
import { createServer } from "node:net";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { Installations } from "../parallel/_test_runners.ts";
import { testInNamespaces } from "../installed/_test_namespaces.ts";
import { commandLine } from "../stack/_test_cli.ts";
import { shellWord } from "../stack/program.ts";
import { folderWith } from "../testing/_test_folder.ts";
import {
  composeOf,
  drawProject,
  IDIOMS,
  jobOf,
  urlOf,
  withIdiom,
  workspaceOf,
} from "./_test_decoy_projects.ts";
import { drawRuntimeProject } from "./_test_runtime_projects.ts";

const ENTRY = new URL("../groundwork.ts", import.meta.url).href;
const SHORT_COUNT = 7;
const MODULES = "DECOYS_MODULES";
const SEED = "DECOYS_SEED";
const OUTPUT_FILE = "DECOYS_OUTPUT_FILE";
const REFUSAL = /^.*Cannot run the tests: they could reach/m;
const MOVED = /Running the command in a network of its own/;
/** Stands for a system that allows no network of one's own. */
const NO_NETWORK = { unshare: "#!/bin/sh\nexit 1" };

const installations = new Installations();
globalThis.addEventListener("unload", () => installations[Symbol.dispose]());

const lineOf = (words) => words.map(shellWord).join(" ");

async function installTurbo() {
  return { [MODULES]: await installations.modulesFor({ turbo: 2 }) };
}

/** Starts a project's decoys. Its `run()` takes a line for a shell, and returns the output. */
async function openProject({ files, programs = {}, env = {}, decoys }) {
  await using resources = new AsyncDisposableStack();
  const folder = resources.use(folderWith(files));
  const words = [Deno.execPath(), ...commandLine([], ENTRY)];
  const scripts = { ...programs, groundwork: `#!/bin/sh\nexec ${lineOf(words)} "$@"` };
  const bin = resources.use(folderWith(scripts));
  for (const name of Object.keys(scripts)) Deno.chmodSync(`${bin.path}/${name}`, 0o700);

  const visits = [];
  for (const port of decoys) {
    const decoy = createServer((socket) => {
      visits.push(port);
      socket.destroy();
    });
    const address = typeof port === "string" ? { path: port } : { port, host: "127.0.0.1" };
    await once(decoy.listen(address), "listening");
    resources.defer(() => once(decoy.close(), "close"));
  }

  const variables = {
    ...env,
    PATH: `${bin.path}:${Deno.env.get(MODULES)}/.bin:${Deno.env.get("PATH")}`,
    REAL_DENO: Deno.execPath(),
    NO_COLOR: "1",
    TURBO_TELEMETRY_DISABLED: "1",
    TURBO_NO_UPDATE_NOTIFIER: "1",
    npm_config_update_notifier: "false",
  };
  const run = async (line) => {
    const options = { args: ["-c", `exec ${line} 2>&1`], cwd: folder.path, env: variables };
    const { stdout } = await new Deno.Command("sh", options).output();
    return new TextDecoder().decode(stdout);
  };
  return Object.assign(resources.move(), { run, visits });
}

function lineOfProject({ options = [], command = ["npm", "test"] }) {
  return lineOf(["groundwork", "run", ...options, "--", ...command]);
}

/** Returns the output, and the ports that were visited. */
async function runBesideDecoys(project) {
  await using opened = await openProject(project);
  return { output: await opened.run(lineOfProject(project)), visits: opened.visits };
}

/** Lists the commands that an output advises, with the name that they have here. */
function listAdvised(output) {
  const lines = output.matchAll(/^ {2}(?:\S.*? (?<own>run .*-- .*)|(?<other>.+ upgrade))$/gm);
  return [...lines].map(({ groups }) => groups.other ?? `groundwork ${groups.own}`)
    .filter((line) => !line.includes("--real"));
}

const TWO_SOURCES = {
  ...jobOf({ postgres: 5_432 }),
  "compose.yaml": composeOf({ postgres: 5_433, redis: 6_379 }),
};
const asking = (words) => workspaceOf({ test: `node client.mjs ${words}` });

/** Each has a project, and the pattern of its output unless our server answers. */
const CASES = {
  "a client in a pretest script is replaced by ours": [{
    files: {
      ...jobOf({ redis: 6_379 }),
      ...workspaceOf({ pretest: "redis-cli flushall", test: "node --test" }),
    },
    options: ["--parallel"],
    decoys: [6_379],
  }, /^OK$/m],
  "a port of the source that was not chosen leads to ours": [{
    files: {
      ...TWO_SOURCES,
      ...asking("postgres DB_PORT"),
      ".env": "DB_HOST=localhost\nDB_PORT=5433",
    },
    decoys: [5_433],
  }],
  "tests that are set up for the developer's servers reach none of them": [{
    files: {
      ...TWO_SOURCES,
      ...asking("redis REDIS_URL"),
      ".env": `REDIS_URL=${urlOf("redis", 6_379)}`,
    },
    decoys: [5_432, 6_379],
  }, /Cannot connect to port 6379: .* add redis .* --allow-port 6379/],
  "a client that a test starts is refused at the port of a forgotten service": [{
    files: { "a.cjs": 'require("child_process").execSync("redis-cli flushall")' },
    options: ["postgres"],
    command: ["node", "a.cjs"],
    decoys: [6_379],
  }, /Command failed: redis-cli flushall/],
  "a filter after redirected tests stops nothing, and the taken port is named once": [{
    files: { ...jobOf({ redis: 6_379 }), ...workspaceOf({}) },
    command: ["sh", "-c", "deno run -A --no-config client.mjs redis 6379 | sort | uniq -c"],
    decoys: [6_379],
  }, /^(?!(?:.*belongs){2}).*belongs.*answered/s],
  "psql by its path, with an address, stops the run": [{
    files: {
      ...jobOf({ postgres: 5_432 }),
      ...workspaceOf({
        test: `/usr/bin/psql ${urlOf("postgres", 5_432)} -f schema.sql && node --test`,
      }),
      "schema.sql": "",
    },
    programs: NO_NETWORK,
    decoys: [5_432],
  }, REFUSAL],
  "Bun in a shell script stops the run": [{
    files: {
      ...jobOf({ redis: 6_379 }),
      ...workspaceOf({ test: "sh test.sh" }),
      "test.sh": "bun client.mjs redis 6379",
    },
    programs: NO_NETWORK,
    decoys: [6_379],
  }, REFUSAL],
  "Python that a test starts gets a network of its own": [{
    files: {
      "a.cjs":
        'require("child_process").execFileSync("python3", ["flush.py"], { stdio: "inherit" })',
      "flush.py": `import socket
server = socket.create_connection(("localhost", 6379))
server.sendall(b"FLUSHALL\\r\\n")
print(server.recv(9))`,
    },
    options: ["redis"],
    command: ["node", "a.cjs"],
    decoys: [6_379],
  }, /network of its own.*\+OK/s],
  "a test may start git and ffmpeg": [{
    files: {
      "a.cjs": `const { execSync, spawnSync } = require("child_process");
        console.log(execSync("git version") + spawnSync("ffmpeg", ["-i", "go"]).stdout)`,
    },
    programs: { ...NO_NETWORK, ffmpeg: "#!/bin/sh\necho encoded" },
    options: ["redis"],
    command: ["node", "a.cjs"],
    decoys: [6_379],
  }, /^git version.*\nencoded$/m],
  "make runs beside an unrelated server": [{
    files: workspaceOf({}),
    programs: { make: "#!/bin/sh\nnode client.mjs postgres DATABASE_URL" },
    options: ["postgres"],
    command: ["make", "test"],
    decoys: [6_379],
  }, /network of its own.*answered/s],
  "a network of its own has no Unix socket of the developer's server": [{
    files: {
      "a.py":
        'import socket; socket.socket(socket.AF_UNIX).connect("/run/postgresql/.s.PGSQL.5432")',
    },
    options: ["redis"],
    command: ["python3", "a.py"],
    decoys: [5_432, "/run/postgresql/.s.PGSQL.5432"],
  }, /ConnectionRefusedError/],
  "a run that needs an allowed port stays in this network": [{
    files: {},
    options: ["postgres", "--allow-port", "3306"],
    command: ["python3", "a.py"],
    decoys: [6_379],
  }, REFUSAL],
  "the tests' code may have the port of the source that was not chosen": [{
    files: { ...TWO_SOURCES, ...workspaceOf({}) },
    command: ["node", "client.mjs", "postgres", "5433"],
    decoys: [5_433],
  }],
  "a named service has the port of the Compose file": [{
    files: { ...TWO_SOURCES, ...workspaceOf({}) },
    options: ["postgres", "redis"],
    command: ["node", "client.mjs", "postgres", "5433"],
    decoys: [5_433],
  }],
  "the server of a skipped profile is named": [{
    files: {
      "compose.yaml": composeOf({ redis: 6_379, postgres: 5_433 }, {
        postgres: { profiles: ["a"] },
      }),
    },
    command: ["true"],
    decoys: [5_433],
  }, /Port 5433 belongs to another program/],
  "a job's service with any free port has its usual one": [{
    files: { ...jobOf({ postgres: 0 }), ...workspaceOf({}) },
    command: ["node", "client.mjs", "postgres", "5432"],
    decoys: [5_432],
  }],
  "psql by its path in a task of Turborepo stops the run": [{
    files: workspaceOf({}, { test: "/usr/bin/psql -w -h localhost -c ''" }),
    options: ["postgres"],
    command: ["turbo", "run", "test"],
    programs: NO_NETWORK,
    decoys: [5_432],
  }, /pass PGPORT on to it/],
  "a service without a published port has its usual one": [{
    files: { "compose.yaml": composeOf({ postgres: null }), ...asking("postgres 5432") },
    decoys: [5_432],
  }],
  "a task of Turborepo gets our variables": [{
    files: {
      ...workspaceOf({}, { test: "node client.mjs postgres DATABASE_URL; echo user=$PGUSER" }),
      "api/.env": `DATABASE_URL=${urlOf("postgres", 5_433)}`,
    },
    options: ["postgres"],
    command: ["turbo", "run", "test"],
    decoys: [5_433],
  }, /answered\n.*user=postgres/],
  "an env file may name the taken port": [{
    files: {
      ...workspaceOf({}),
      "compose.yaml": composeOf({ postgres: 5_432 }),
      ".env": `DATABASE_URL=${urlOf("postgres", 5_432)}`,
    },
    command: ["node", "--env-file=.env", "client.mjs", "postgres", "DATABASE_URL"],
    decoys: [5_432],
  }],
  "a client that a test starts is ours, if the tests rely on a detour": [{
    files: {
      ...jobOf({ redis: 6_379 }),
      "a.cjs": 'require("child_process").execSync("redis-cli ping", { stdio: "inherit" })',
    },
    command: ["node", "a.cjs"],
    decoys: [6_379],
  }, /^PONG$/m],
  "a port that could mean several servers is refused by name": [{
    files: {
      ...asking("redis 6379"),
      "compose.yaml": "services: { cache: { image: redis }, queue: { image: redis } }",
    },
    decoys: [6_379],
  }, /Cannot connect to port 6379: it could mean cache or queue/],
};

for (const options of [[], ["--parallel=1"]]) {
  CASES[`each published port listens, for any client: ${options}`] = [{
    files: {
      "compose.yaml": `services:
        queue: { image: "rabbitmq:4-management", ports: ["5672:5672", "15672:15672"] }`,
    },
    options,
    command: ["curl", "-su", "guest:guest", "http://localhost:15672/api/overview"],
    decoys: [],
  }, /"rabbitmq_version"/];
}

for (
  const [name, isInTest] of [["PATH", true], ["find -exec", true], [
    "PATH with a tool's name",
    false,
  ]]
) {
  const [step, files] = withIdiom(IDIOMS[name], [6_379], isInTest);
  CASES[`a shell's idiom moves the run, and no flag is advised: ${name}`] = [{
    files,
    options: ["redis"],
    command: step.split(" "),
    decoys: [6_379],
  }, /^(?!.*--own-network).*Running the command in a network of its own/s];
}

for (const runtime of ["node", "deno run -A --no-config"]) {
  CASES[`a script of the package runs once, and its test passes numbers to a tool: ${runtime}`] = [{
    files: {
      ...workspaceOf({ test: 'if [ -z "$SKIP" ]; then true; fi; sh test.sh' }),
      "test.sh": `${runtime} a.mjs`,
      "a.mjs": `import { spawn, spawnSync } from "node:child_process";
        spawnSync("seq", [1, 2], { stdio: "inherit" });
        spawn("seq", [3, 4], { stdio: "inherit" });`,
    },
    programs: NO_NETWORK,
    options: ["redis"],
    command: ["npm", "test", "--", "a b"],
    decoys: [6_379],
  }, /^1\n2\n3\n4\n$/m];
}

/** A child process asks at Redis's port before, while and after the test listens there. */
const OWN_SERVER = `import { exec } from "node:child_process";
  import { once } from "node:events";
  import { createServer } from "node:net";
  import { promisify } from "node:util";
  const ask = async () => (await promisify(exec)("node client.mjs redis 6379")).stdout.trim();
  const before = await ask();
  const server = createServer((socket) => socket.resume().end()).listen(6379);
  await once(server, "listening");
  const during = await ask();
  await once(server.close(), "close");
  console.log(before, during, await ask());`;

for (const options of [["redis"], ["redis", "--parallel=1"]]) {
  CASES[`a free port leads to ours unless the tests listen on it: ${options.join(" ")}`] = [{
    files: { ...workspaceOf({}), "own.test.mjs": OWN_SERVER },
    options,
    command: ["node", "--test", "own.test.mjs"],
    decoys: [],
  }, /answered redis 6379 hung up redis 6379 answered/];
}

testInNamespaces("Known ports keep tests from the developer's servers", async (t) => {
  for (const [name, [project, expected = /answered/]] of Object.entries(CASES)) {
    await t.step(name, async () => {
      const { output, visits } = await runBesideDecoys(project);
      assertEquals(visits, [], output);
      assertMatch(output, expected);
    });
  }
}, installTurbo);

/** Checks the project of one seed, inside the namespaces. */
async function checkDrawnProject() {
  const project = drawProject(Number(Deno.env.get(SEED)));
  await using opened = await openProject({
    ...project,
    programs: project.hasNetwork ? {} : NO_NETWORK,
  });
  const output = await opened.run(lineOfProject(project));
  Deno.writeTextFileSync(Deno.env.get(OUTPUT_FILE), output);

  const shown = JSON.stringify(
    project,
    (key, value) => /\.(?:mjs|py|bash)$/.test(key) ? undefined : value,
  );
  const story = `${shown}\n${output}`;
  assertNotMatch(output, /: (?:command )?not found/);
  if (!project.hasOtherStep) assertNotMatch(output, MOVED, `A safe run was moved: ${story}`);
  if (!project.hasOtherStep || project.hasNetwork) {
    assertNotMatch(output, REFUSAL, `The run was stopped: ${story}`);
    assertMatch(output, /answered/, story);
  }
  assertEquals(opened.visits, [], `A decoy was changed: ${story}`);
}

testInNamespaces(
  "A drawn project of Node.js changes no decoy, and a command runs it (seeded)",
  checkDrawnProject,
  installTurbo,
  async (enter) => {
    using folder = folderWith({});
    const path = `${folder.path}/output`;
    const outputs = [];
    for (const seed of drawSeeds(SHORT_COUNT)) {
      await enter({ [SEED]: `${seed}`, [OUTPUT_FILE]: path });
      outputs.push(Deno.readTextFileSync(path));
    }

    for (const outcome of IS_SHORT_FORM ? [REFUSAL, MOVED, /reach our .* answered/s] : []) {
      assert(outputs.some((output) => outcome.test(output)), `No output matches ${outcome}`);
    }
  },
);

/** Checks the project of one seed, and the commands that a stop prints for it. */
async function checkRuntimeProject() {
  const project = drawRuntimeProject(Number(Deno.env.get(SEED)));
  await using opened = await openProject(project);
  let story = JSON.stringify(project.traits);
  const run = async (line) => {
    const output = await opened.run(line);
    story += `\n$ ${line}\n${output}`;
    Deno.writeTextFileSync(Deno.env.get(OUTPUT_FILE), story);
    assertEquals(opened.visits, [], `A decoy was changed: ${story}`);
    return output;
  };

  let output = await run(lineOfProject(project));
  if (project.mustRun) assertMatch(output, /answered/, `A safe run has failed: ${story}`);
  if (project.traits.isOld) {
    assertMatch(output, /they use Deno 2\.5\.0/, story);
    await run(listAdvised(output)[0]);
    output = await run(lineOfProject(project));
  }
  if (/^answered$/m.test(output)) return;

  // Only a forgotten service keeps the tests from an answer.
  assertNotMatch(output, REFUSAL, story);
  const advised = listAdvised(output);
  assertEquals([project.traits.isForgotten, advised.length], [true, 1], story);
  assertMatch(await run(advised[0]), /^answered$/m, story);
}

testInNamespaces(
  "A drawn project of Deno or Python changes no decoy, and a command runs it (seeded)",
  checkRuntimeProject,
  undefined,
  async (enter) => {
    using folder = folderWith({});
    const path = `${folder.path}/output`;
    const outputs = [];
    for (const seed of drawSeeds(SHORT_COUNT)) {
      await enter({ [SEED]: `${seed}`, [OUTPUT_FILE]: path });
      outputs.push(Deno.readTextFileSync(path));
    }

    for (
      const outcome of IS_SHORT_FORM ? [MOVED, /"deno".*answered/s, /upgrade/, /To serve port/] : []
    ) {
      assert(outputs.some((output) => outcome.test(output)), `No output matches ${outcome}`);
    }
  },
);
