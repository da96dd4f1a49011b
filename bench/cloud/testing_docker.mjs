/**
 * The time of Testcontainers' `new PostgreSqlContainer(…).start()` on our stand-in for Docker: the first in a
 * run, which includes Ryuk, a second beside it, and a third after both have stopped. It measures the built
 * package, from a set-up of Vitest or Jest and under `groundwork run --docker`. Testcontainers needs Node.js 22:
 *
 *     deno task pack --build && node bench/cloud/testing_docker.mjs
 */
import { execFileSync, execSync } from "node:child_process";
import { existsSync, mkdirSync } from "node:fs";
import { createRequire } from "node:module";
import process from "node:process";
import { fileURLToPath } from "node:url";

const RUNS = 5;
const MODULE = "@testcontainers/postgresql";
const IMAGE = "postgres:18-alpine";
const PEERS = new URL("../../node_modules/.cache/bench/", import.meta.url);
const SELF = fileURLToPath(import.meta.url);
const GROUNDWORK = fileURLToPath(new URL("../../dist/cloud/_bin.cjs", import.meta.url));

async function measure(setsUp) {
  const elapsedMs = {};
  const timed = async (step, work) => {
    const startMs = performance.now();
    const result = await work();
    elapsedMs[step] = performance.now() - startMs;
    return result;
  };

  const { globalSetup } = await import("../../dist/cloud/testing/mod.js");
  const tearDown = setsUp && await timed("set-up", globalSetup({ docker: true }));
  const { PostgreSqlContainer } = createRequire(PEERS)(MODULE);
  const start = () => new PostgreSqlContainer(IMAGE).start();

  const both = [await timed("first start", start), await timed("second, beside it", start)];
  await Promise.all(both.map((container) => container.stop()));
  await (await timed("third, after both have stopped", start)).stop();
  if (tearDown) await tearDown();
  return elapsedMs;
}

/** Prints the medians of some fresh processes. */
function report(label, args) {
  const runs = Array.from({ length: RUNS }, () => JSON.parse(execFileSync(process.execPath, args)));
  for (const step of Object.keys(runs[0])) {
    const median = runs.map((run) => run[step]).sort((a, b) => a - b)[RUNS >> 1];
    console.log(`${label}, ${step}: ${median.toFixed(0)} ms`);
  }
}

const [, , child] = process.argv;
if (child) {
  console.log(JSON.stringify(await measure(child === "set-up")));
} else {
  if (!existsSync(new URL(`node_modules/${MODULE}`, PEERS))) {
    mkdirSync(PEERS, { recursive: true });
    execSync(`npm install --silent --prefix . ${MODULE}@12`, { cwd: PEERS });
  }
  report("globalSetup()", [SELF, "set-up"]);
  report("run --docker", [GROUNDWORK, "run", "--docker", "--", process.execPath, SELF, "command"]);
}
