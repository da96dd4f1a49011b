// @ts-nocheck: tests need no type annotations
// Needs Deno: it starts each runtime itself.
/**
 * Runs the chat in `.ci/rehearsal/live` as two replicas behind nginx, with listeners of both kinds.
 * A round restarts each replica, kills one, and restarts the backend.
 *
 * By default, each backend has one round on one runtime. `GROUNDWORK_ROUNDS=10` runs ten on each
 * runtime.
 */
import { assertEquals } from "@std/assert";
import { join, normalize } from "@std/path";
import { cpSync } from "node:fs";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { findProgram } from "../../_internal/testing/programs.ts";
import { IS_SOAK, setting } from "../../_internal/testing/settings.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { sleep } from "../../_internal/time.ts";
import { findNode } from "../_programs.ts";
import { readConfig, ROOT } from "../_project.ts";
import { writeFile } from "../build/compile.ts";
import { compileFrom, scriptOf } from "./_test_compile.ts";
import { Audience } from "./_test_audience.ts";
import { psql, Server, startNginx, startPostgres, startRedis } from "./_test_servers.ts";

const LISTENERS_OF_KIND = 200;
const ROUNDS = setting("GROUNDWORK_ROUNDS") ?? (IS_SOAK ? "10" : undefined);
const EXPORTS = ["web", "cache/redis_client", "orm/postgres"];
/** Long enough for the writers to meet the outage. */
const OUTAGE_MS = 100;

/** Each prepares a folder, and returns the command. */
const RUNTIMES = {
  "Deno": () => [
    Deno.execPath(),
    "run",
    "-A",
    "--no-check",
    "--no-config",
    `--import-map=${join(ROOT, "import_map.json")}`,
  ],
  async "Node.js 24"(folder) {
    const entries = EXPORTS.map((name) => normalize(readConfig().exports[`./${name}`]));
    const files = await compileFrom(...entries);
    const exports = Object.fromEntries(
      EXPORTS.map((name, index) => [`./${name}`, `./${scriptOf(entries[index])}`]),
    );
    files.set("package.json", JSON.stringify({ type: "module", exports }));
    for (const [path, text] of files) {
      writeFile(join(folder, "node_modules/@groundwork/std", path), text);
    }

    writeFile(join(folder, "package.json"), '{ "type": "module" }');
    return [await findNode("24")];
  },
};

async function restart(server, signal, whileDown = () => {}) {
  const code = await server.stop(signal);
  await whileDown();
  await sleep(OUTAGE_MS);
  await server.start();
  return code;
}

const BACKENDS = {
  Redis: {
    program: "redis-server",
    usualRuntime: "Deno",
    async start(folder) {
      const server = await startRedis(folder, "3600 1");
      const removeSnapshot = () => Deno.remove(join(folder, "redis/dump.rdb"));
      const outages = {
        "with its data": () => restart(server, "SIGTERM"),
        "from an older snapshot": () => restart(server, "SIGKILL"),
        "without its data": () => restart(server, "SIGKILL", removeSnapshot),
      };
      return { server, url: `redis://127.0.0.1:${server.port}`, outages };
    },
  },
  PostgreSQL: {
    program: "postgres",
    usualRuntime: "Node.js 24",
    async start(folder) {
      const server = await startPostgres(folder);
      const outages = {
        "with its data": () => restart(server, "SIGQUIT"),
        async "without its data"() {
          await dropTables(server);
          await restart(server, "SIGINT");
        },
      };
      const url = `postgres://app@127.0.0.1:${server.port}/postgres?connect_timeout=120`;
      return { server, url, outages };
    },
  },
};

/** Tries again if it is the victim of a deadlock with the replicas' queries. */
function dropTables(server) {
  return eventually(() => psql(server, "DROP SCHEMA IF EXISTS groundwork_channels CASCADE"));
}

async function rehearse(prepareRuntime, startBackend) {
  using folder = temporaryFolder();
  Deno.chmodSync(folder.path, 0o755);
  const cwd = join(folder.path, "app");
  cpSync(join(ROOT, ".ci/rehearsal/live"), cwd, { recursive: true });
  const runtime = await prepareRuntime(cwd);

  await using stack = new AsyncDisposableStack();
  const { server, url, outages } = await startBackend(folder.path);
  stack.use(server);
  const command = (port) => ["env", `PORT=${port}`, `BACKEND_URL=${url}`, ...runtime, "app.ts"];
  const replicas = [0, 1].map(() => stack.use(new Server({ cwd, command })));
  await Promise.all(replicas.map((replica) => replica.start()));
  const nginx = stack.use(await startNginx(folder.path, replicas));
  const audience = stack.use(new Audience(nginx.port, LISTENERS_OF_KIND));
  await audience.startWriting();

  const step = async (name, { mayHaveGaps }, disturb) => {
    const { gaps } = audience;
    await disturb();
    const faults = await audience.settle();

    const logs = replicas.map(({ log }) => log.slice(-2_000)).join("\n");
    const some = [...faults.slice(0, 3), ...faults.slice(3).slice(-3)];
    assertEquals(some, [], `${name}: ${faults.length} faults\n${logs}`);
    if (!mayHaveGaps) assertEquals(audience.gaps - gaps, 0, `${name}: notices of gaps\n${logs}`);
  };

  await step("the start", { mayHaveGaps: false }, () => {});
  for (let round = 1; round <= Number(ROUNDS ?? 1); round++) {
    for (const replica of replicas) {
      await step("a rolling restart", { mayHaveGaps: false }, async () => {
        assertEquals(await restart(replica, "SIGTERM"), 0, replica.log);
      });
    }
    // After the rolling restart, most listeners are on this one.
    await step("kill -9", { mayHaveGaps: false }, () => restart(replicas[0], "SIGKILL"));
    // Spreads the listeners again, so that both replicas meet the outages.
    await step("a restart of nginx", { mayHaveGaps: false }, () => restart(nginx));
    for (const [name, disturb] of Object.entries(outages)) {
      await step(`a restart of the backend ${name}`, { mayHaveGaps: true }, disturb);
    }
    // Notices that are still on their way belong to the outages.
    await step("the recovery", { mayHaveGaps: true }, () => {});

    const saved = new Set(Deno.readTextFileSync(join(cwd, "saved.txt")).split("\n"));
    const { acknowledged, gaps } = audience;
    assertEquals(acknowledged.filter((text) => !saved.has(text)), []);
    console.log(`Round ${round}: ${acknowledged.length} messages saved, ${gaps} notices of gaps`);
  }

  for (const replica of replicas) assertEquals(await replica.stop("SIGTERM"), 0, replica.log);
}

for (const [backend, { program, usualRuntime, start }] of Object.entries(BACKENDS)) {
  const missing = ["nginx", program].find((name) => findProgram(name) === undefined);
  for (const runtime of ROUNDS === undefined ? [usualRuntime] : Object.keys(RUNTIMES)) {
    const title = `Listeners miss nothing unawares on ${runtime} with ${backend}`;
    Deno.test(
      missing ? `${title} (needs ${missing})` : title,
      { ignore: missing !== undefined },
      () => rehearse(RUNTIMES[runtime], start),
    );
  }
}
