/**
 * Runs the stack under mixed load, fills its disk half-way through, and prints memory, descriptors and
 * the time of a clone as it goes: `deno task endurance FOLDER [MINUTES]`.
 *
 * `FOLDER` is empty and on a file system of its own, of at most 2 GiB.
 */
import { statfsSync } from "node:fs";
import { delay } from "@std/async";
import type { RunningStatus } from "../../cloud/stack/running.ts";
import { StartedStack } from "../../cloud/stack/_test_cli.ts";
import { createWorkloads, git, request, type Workload } from "./_workloads.ts";

const SAMPLES = 24;
const MAX_DISK_BYTES = 2 ** 31;
const FULL_MS = 30_000;
const RETRY_MS = 250;

const [folder, minutes = "120"] = Deno.args;
if (folder === undefined || statfsSync(folder).blocks * statfsSync(folder).bsize > MAX_DISK_BYTES) {
  console.error("Name a folder on a file system of at most 2 GiB: it will be filled.");
  Deno.exit(2);
}
const scratch = await Deno.makeTempDir();
const stack = new StartedStack(`${folder}/data`);
const [, consoleUrl] = await stack.until(/console\s.*?(http:\S+\/)/);
const ended = stack.end();
const { services }: RunningStatus = JSON.parse(await request(`${consoleUrl}api/status`));
const urls = Object.fromEntries(
  services.map(({ name, endpoints }) => [name, endpoints[0]?.url ?? ""]),
);
const disk = { fullAtMs: Infinity, roomAtMs: Infinity };
let isRunning = true;

async function drive({ name, pauseMs, run }: Workload): Promise<Record<string, unknown>> {
  let [rounds, refused, failed] = [0, 0, 0];
  let recoveryMs: number | undefined;
  while (isRunning) {
    try {
      await run(rounds++);
      if (Date.now() >= disk.roomAtMs) recoveryMs ??= Date.now() - disk.roomAtMs;
      await delay(pauseMs);
    } catch (error) {
      if (Date.now() >= disk.fullAtMs && recoveryMs === undefined) refused++;
      else if (++failed <= 10) console.error(`${name}: ${error}`);
      await delay(RETRY_MS);
    }
  }
  if (failed > 0 || recoveryMs === undefined) Deno.exitCode = 1;
  return { name, rounds, failed, "refused while full": refused, "ms to recover": recoveryMs };
}

/** Takes all room, also what the stack frees meanwhile, then gives it back. */
async function fillDisk(): Promise<void> {
  using filler = await Deno.create(`${folder}/filler`);
  const block = new Uint8Array(1 << 20);
  disk.fullAtMs = Date.now();
  while (Date.now() < disk.fullAtMs + FULL_MS) await filler.write(block).catch(() => delay(50));
  filler.truncateSync(0);
  disk.roomAtMs = Date.now();
}

/** The fastest of three clones, in milliseconds. */
async function timeClone(url: string): Promise<number> {
  let bestMs = Infinity;
  for (let attempt = 0; attempt < 3; attempt++) {
    const startMs = Date.now();
    await git(scratch, "clone", "-q", "--bare", "--no-local", url, "clone");
    bestMs = Math.min(bestMs, Date.now() - startMs);
    await Deno.remove(`${scratch}/clone`, { recursive: true });
  }
  return bestMs;
}

async function sample(minute: number): Promise<void> {
  const metrics = await request(`${consoleUrl}metrics`);
  const read = (name: string) => Number(new RegExp(`^${name} (\\S+)`, "m").exec(metrics)?.[1]);
  console.log(JSON.stringify({
    minute: Math.round(minute),
    residentMb: Math.round(read("process_resident_memory_bytes") / 1e6),
    heapMb: Math.round(read("deno_heap_used_bytes") / 1e6),
    descriptors: read("process_open_fds"),
    cloneMs: await timeClone(`${urls.git}endurance.git`),
    gitCloneMs: await timeClone(`${scratch}/work`),
  }));
}

try {
  const clients = (await createWorkloads(urls, `${scratch}/work`)).map(drive);
  const startMs = Date.now();
  for (let number = 1; number <= SAMPLES; number++) {
    const minute = Number(minutes) * number / SAMPLES;
    await delay(Math.max(0, startMs + minute * 60_000 - Date.now()));
    await sample(minute).catch((error) => {
      console.error(`minute ${minute}: ${error}`);
      Deno.exitCode = 1;
    });
    if (number === SAMPLES / 2) await fillDisk();
  }
  isRunning = false;
  console.table(await Promise.all(clients));
} finally {
  stack.process.kill();
  console.error((await ended).stderr);
  await Deno.remove(scratch, { recursive: true });
}
