// @ts-nocheck: tests need no type annotations
/** Tests that have a service's port in their code, beside the developer's own servers. */
import "../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import process from "node:process";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { projectWith } from "../compose/_test_project.ts";
import { runProject } from "../parallel/_test_project.ts";
import { PROJECTS } from "../parallel/_test_runner_projects.ts";
import { GENERATIONS, Installations } from "../parallel/_test_runners.ts";
import { startDecoys } from "../installed/_test_decoys.ts";
import { testInNamespaces } from "../installed/_test_namespaces.ts";
import { rowsOf, valueOf } from "../installed/_test_programs.ts";
import { globalSetup } from "../testing/global_setup.ts";
import { testableServices } from "../testing/start.ts";
import { COMPOSE, FEW_SERVICES, probeModule, PROBES, SMALL_COMPOSE } from "./_test_port_probes.ts";

const PORTS = Object.values(PROBES).flat().map(({ port }) => port);
const OTHER_PORTS = PORTS.filter((port) => port !== 5_432 && port !== 6_379);
const NOTE = /^groundwork: Port \d+ belongs to another program.*/gm;
const MODULES = "PORTS_IN_CODE_MODULES";
const FILES = { "compose.yaml": COMPOSE, "probe.cjs": probeModule(Object.keys(PROBES)) };
/** Each worker of each runner forks every service. The test of named services has them all in a worker. */
const RUNNER_FILES = IS_SOAK
  ? FILES
  : { "compose.yaml": SMALL_COMPOSE, "probe.cjs": probeModule(FEW_SERVICES) };
const SCRIPT = `node -e 'require("./probe.cjs").probe("script")'`;

const installations = new Installations();
globalThis.addEventListener("unload", () => installations[Symbol.dispose]());

async function installRunners() {
  return { [MODULES]: await installations.modulesFor(GENERATIONS[2]) };
}

/** Returns a folder for each runner, and a script that runs them all. Two workers wait for each other. */
function projectOfRunners(isParallel) {
  const files = {};
  const scripts = Object.entries(PROJECTS).map(([runner, projectOf]) => {
    const body = (name) =>
      `await kit.probe("${runner}"); ${isParallel ? `await kit.meet("${runner}", "${name}")` : ""}`;
    const { script, files: own } = projectOf(body, GENERATIONS[2][runner]);
    for (const [path, text] of Object.entries(own)) files[`${runner}/${path}`] = text;
    files[`${runner}/package.json`] = "{}";
    files[`${runner}/kit.cjs`] =
      'module.exports = { ...require("../kit.cjs"), ...require("../probe.cjs") };';
    return `(cd ${runner}; ${script})`;
  });
  return { files: { ...RUNNER_FILES, ...files }, script: [SCRIPT, ...scripts].join("\n") };
}

Deno.test("Every server that tests can start has a port to probe", () => {
  assertEquals(
    Object.keys(PROBES).toSorted(),
    testableServices().map(({ name }) => name).toSorted(),
  );
});

for (const flags of ["", "--parallel=2", "--real", "--real --parallel=2"]) {
  const isQuick = flags === "--real --parallel=2";
  if (!isQuick && !IS_SOAK) continue;

  const title = `A port in the code of any runner's tests leads to the service of \`${
    `run ${flags}`.trim()
  }\`${isQuick ? "" : " (soak)"}`;
  testInNamespaces(title, async () => {
    await using decoys = await startDecoys(OTHER_PORTS);
    const isParallel = flags.includes("--parallel");
    const { code, output, texts } = await runProject({
      options: flags,
      ...projectOfRunners(isParallel),
      modules: Deno.env.get(MODULES),
      reads: ["probed"],
    });
    // In parallel the script passes too, but its later runners lack the mail of the first.
    assertEquals([code, decoys.visits], [Number(isParallel), []], output);
    if (isParallel) assertMatch(output, /A later test runner used the original[^]*The run fails/);

    // The script has used the original, and each worker a fork of its own.
    const probed = Map.groupBy(texts["probed"].trim().split("\n"), (line) => line.split(" ")[0]);
    assertEquals(
      [...probed].map(([label, lines]) => [label, lines.length, new Set(lines).size]),
      [["script", 1, 1], ...Object.keys(PROJECTS).map((runner) => [runner, 2, isParallel ? 2 : 1])],
    );
  }, installRunners);
}

testInNamespaces("Each way of choosing services leads their ports to them", async (t) => {
  await using decoys = await startDecoys(OTHER_PORTS);
  const run = async (options, script, files = {}) => {
    const { code, output } = await runProject({ options, script, files: { ...FILES, ...files } });
    assertEquals([code, decoys.visits.splice(0)], [0, []], output);
    return output;
  };
  const inWorker = (body) => ({
    "a.test.cjs": `require("node:test")("a", async () => { ${body} });`,
  });
  const probes = inWorker('await require("./probe.cjs").probe("a");');

  await t.step("named services, with and without workers", async () => {
    const names = Object.keys(PROBES).join(" ");
    // Later steps have all containers, and some named services, in a run without workers.
    if (IS_SOAK) await run(names, SCRIPT);
    await run(`--parallel=1 ${names}`, "node --test a.test.cjs", probes);
  });

  await t.step("--compose", async () => {
    await run("--compose", SCRIPT);
  });

  await t.step("each name of this machine, and PostgreSQL's socket", async () => {
    writeFileSync("/run/hosts", "127.0.0.1 localhost db.test\n");
    execFileSync("mount", ["--bind", "/run/hosts", "/etc/hosts"]);
    execFileSync("ip", ["address", "add", "192.0.2.1/32", "dev", "lo"]);
    const hosts = [undefined, "127.0.0.1", "::1", "0.0.0.0", "db.test", "192.0.2.1"];
    const targets = [
      ...hosts.map((host) => ({ host, port: "5432" })),
      { path: "/run/postgresql/.s.PGSQL.5432" },
    ];
    const files = inWorker(`const { ask } = require("./probe.cjs");
      const own = await ask({ host: "127.0.0.1", port: process.env.PGPORT }, 5432);
      for (const target of ${JSON.stringify(targets)}) {
        require("node:assert").equal(await ask(target, 5432), own);
      }`);
    for (const flags of ["", "--parallel=1 "]) {
      await run(`${flags}postgres`, "node --test a.test.cjs", files);
    }
  });

  await t.step("a program that has lost its variables, and our own clients", async () => {
    const ask = 'require("./probe.cjs").ask({ port: 6379 }, 6379)';
    const script = `env -i PATH="$PATH" node -e '${ask}'; "\${PATH##*:}/redis-cli" PING`;
    assertMatch(await run("redis --tests-read-env", script), /^PONG$/m);
  });

  await t.step("a line before the tests names the other server", async () => {
    const compose = `services:
      db: { image: postgres, ports: ["5432:5432"], environment: [POSTGRES_PASSWORD=x] }
      other: { image: mysql, ports: ["9200:3306"] }`;
    await using project = projectWith({ "compose.yaml": compose });
    const { stderr } = await project.gw(["run", "--", "sh", "-c", "echo Begun >&2"]);
    const [before, after] = stderr.split("Begun").map((text) => text.match(NOTE));
    assertEquals(after, null);
    assertMatch(before[0], new RegExp(`Port 5432 .*, process ${process.pid}\\).* our db instead`));
    assertMatch(before[1], /Port 9200 .* are refused there/);
  });

  await t.step("--allow-port lets tests reach the other server", async () => {
    await using project = projectWith({ "probe.cjs": FILES["probe.cjs"] });
    const code = 'require("./probe.cjs").ask({ port: 6379, host: "127.0.0.1" }, 6379)';
    const { stderr } = await project.gw([
      ..."run redis --allow-port 6379 -- node -e".split(" "),
      code,
    ]);
    assertEquals([stderr, decoys.visits.splice(0)], ["", [6_379]]);
  });

  await t.step("globalSetup() leads what its process starts, from the migrations on", async () => {
    await using project = projectWith(FILES);
    const ask = () => {
      const code = 'require("./probe.cjs").ask({ port: 5432 }, 5432).then(console.log)';
      const options = { cwd: project.path, env: { ...process.env, FORCE_COLOR: "0" } };
      return String(execFileSync("node", ["-e", code], options)).trim();
    };

    const reached = [];
    const tearDown = await globalSetup({ postgres: { prepare: () => reached.push(ask()) } })();
    const { PGPORT: port } = process.env;
    reached.push(ask());
    await tearDown();
    assertEquals([reached, decoys.visits], [[port, port], []]);
  });
});

testInNamespaces("The developer's table keeps its rows under `run --parallel`", async () => {
  await using project = projectWith({
    "compose.yaml": COMPOSE.split("\n").slice(0, 2).join("\n"),
    "a.test.cjs": `require("node:test")("empties", () => {
      require("node:child_process").execSync('"\${PATH##*:}/psql" -h localhost -p 5432 -c "$SQL"');
    });`,
  });
  const sql = "CREATE TABLE IF NOT EXISTS orders (); TRUNCATE orders";
  const words = ["run", "--parallel=2", "--", "env", `SQL=${sql}`];

  const alone = await project.gw(["run", "--", "sh", "-c", 'echo "$PGPORT $NODE_OPTIONS"']);
  assertEquals(alone.stdout, "5432 \n", "a run in which no port is taken has no preload");
  assertNotMatch(alone.stderr, NOTE);

  await using _decoys = await startDecoys();
  const url = "postgres://postgres@127.0.0.1:5432?sslmode=disable";
  await rowsOf(url, "CREATE TABLE orders (); INSERT INTO orders DEFAULT VALUES");
  const { code, stdout, stderr } = await project.gw([...words, "node", "--test", "a.test.cjs"]);
  assertEquals(
    [code, await valueOf(url, "SELECT count(*)::int FROM orders")],
    [0, 1],
    stdout + stderr,
  );
  assertMatch(stderr, /1 fork/);
});

// A program on Redis's usual port would get the preload's protection.
testInNamespaces(
  "A serial run without Node.js preloads nothing while the ports are free",
  async () => {
    const { code, output } = await runProject({ options: "redis", script: "env", files: {} });
    assertEquals(code, 0, output);
    assertNotMatch(output, /NODE_OPTIONS|groundwork-parallel/);
  },
);
