/**
 * The time from the start of a Node.js process to the first query of a service for tests, and the
 * time of a fork, beside PGlite's start in the same run. "Cold" is the first start after an
 * installation, without V8's code cache. CPU time covers all threads, and is the figure to read on a busy machine. It
 * measures the built package:
 *
 *     deno task pack --build && node bench/cloud/testing_startup.mjs
 */
import { execFileSync, execSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { connect } from "node:net";
import { fileURLToPath } from "node:url";

// Not imported, since that opens the standard streams, which would count as the services' time.
const { process } = globalThis;
// With this variable, every Node.js process spends some 70 ms on certificates before it runs any code.
const { NODE_EXTRA_CA_CERTS: _, ...env } = process.env;
const RUNS = 5;
const PGLITE = "@electric-sql/pglite";
const PEERS = new URL("../../node_modules/.cache/bench/", import.meta.url);
const CODE_CACHE = new URL("../../dist/node_modules/.cache", import.meta.url);
const FORKS = 30;
/** For each service: its function, a first query without a driver, and the end of the reply. */
const SERVICES = {
  redis: ["startRedis", "PING\r\n", "PONG"],
  postgres: [
    "startPostgres",
    "\0\0\0\x17\0\x03\0\0user\0postgres\0\0Q\0\0\0\x0dSELECT 1\0",
    "SELECT 1",
  ],
};

function times() {
  const { user, system } = process.cpuUsage();
  return { cpu: (user + system) / 1000, wall: performance.now() };
}

async function measure([start, query, end]) {
  const booted = times();
  const server = await (await import("../../dist/cloud/testing/mod.js"))[start]();
  const started = times();
  const socket = connect(server.port, server.hostname).setEncoding("latin1");
  socket.write(query, "latin1");
  for (let reply = ""; !reply.includes(end);) reply += await once(socket, "data");
  const queried = times();
  socket.destroy();
  for (let count = 0; count < FORKS; count++) await server.fork();
  const forked = times();
  const each = (kind) => (forked[kind] - queried[kind]) / FORKS;
  return {
    "Node.js is up": booted,
    "server listens": started,
    "first query": queried,
    "one fork": { cpu: each("cpu"), wall: each("wall") },
  };
}

async function measurePglite() {
  const { PGlite } = createRequire(PEERS)(PGLITE);
  const db = await PGlite.create();
  await db.query("SELECT 1");
  const queried = times();
  await db.close();
  return { "first query": queried };
}

/** Prints the medians of some fresh processes, and returns the time to the first query. */
function report(name, label, count, prepare = () => {}) {
  const runs = Array.from({ length: count }, () => {
    prepare();
    return JSON.parse(
      execFileSync(process.execPath, [fileURLToPath(import.meta.url), name], { env }),
    );
  });
  const median = (step, kind) =>
    runs.map((one) => one[step][kind]).sort((a, b) => a - b)[count >> 1];
  for (const step of Object.keys(runs[0])) {
    const [cpu, wall] = ["cpu", "wall"].map((kind) => median(step, kind).toFixed(1));
    console.log(`${label}, ${step}: ${cpu} ms of CPU, ${wall} ms elapsed`);
  }
  return median("first query", "wall");
}

const [, , child] = process.argv;
if (child) {
  console.log(
    JSON.stringify(await (child === "pglite" ? measurePglite() : measure(SERVICES[child]))),
  );
} else {
  if (!existsSync(new URL(`node_modules/${PGLITE}`, PEERS))) {
    mkdirSync(PEERS, { recursive: true });
    execSync(`npm install --silent --prefix . ${PGLITE}@0.6.4`, { cwd: PEERS });
  }
  const elapsedMs = {};
  for (const name of Object.keys(SERVICES)) {
    report(name, `${name} (cold)`, 3, () => rmSync(CODE_CACHE, { recursive: true, force: true }));
    elapsedMs[name] = report(name, name, RUNS);
  }
  const ratio = report("pglite", "PGlite", 3) / elapsedMs.postgres;
  console.log(`postgres answers ${ratio.toFixed(1)} times sooner than PGlite`);
}
