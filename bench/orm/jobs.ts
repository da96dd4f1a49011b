/**
 * Jobs beside graphile-worker and pg-boss, on a private PostgreSQL. Each way works off a backlog of
 * jobs that do nothing, in a process of its own, and is charged the CPU time of that process and of the whole
 * server, until the last job is recorded as done. The ways take turns, and the table has the medians.
 * Only ours validates each input, with zod. It needs Linux.
 *
 * The delay from commit to start is measured with idle workers, which take turns job by job, so that
 * other load on the machine affects them alike.
 *
 * Usage: `bench/orm/jobs.ts [ROUNDS]`. With 0, only the delay is measured.
 */
import "../_optional_variables.ts";
import { formatTable } from "../../_internal/cli/table.ts";
import { sleep } from "../../_internal/time.ts";
import { open } from "../../orm/mod.ts";
import { cluster, unavailable } from "../../orm/postgres/_test_cluster.ts";
import { denoRun } from "../../orm/testdata/deno_run.ts";
import { run } from "../../orm/testdata/run.ts";
import { setUp } from "./_job_ways.ts";
import type { Cost } from "./_job_worker.ts";

const ROUNDS = Number(Deno.args[0] ?? 3);
const DELAY_SAMPLES = 301;

/** Each with the size of its backlog. pg-boss takes one job every two seconds by default. */
const WAYS = [
  ["groundwork", 40_000],
  ["graphile-worker", 4_000],
  ["graphile-worker, batching", 40_000],
  ["pg-boss", 4],
  ["pg-boss, batching", 40_000],
] as const;

async function measure(way: string, jobs: number): Promise<Cost> {
  const [program, ...args] = denoRun("./_job_worker.ts", import.meta);
  const url = await cluster.createDatabase();
  const output = await run(program!, [...args, way, url, String(jobs), cluster.socketDirectory]);
  await cluster.psql(`DROP DATABASE ${new URL(url).pathname.slice(1)} WITH (FORCE)`);
  const result = output.trim().split("\n").at(-1)!;
  console.error(way, result);
  return JSON.parse(result);
}

function median(values: number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1]!;
}

function rowOf(way: string, costs: Cost[]): string[] {
  return [
    way,
    median(costs.map(({ workerMicros }) => workerMicros)).toFixed(1),
    median(costs.map(({ serverMicros }) => serverMicros)).toFixed(1),
    median(costs.map((cost) => 1e6 / (cost.workerMicros + cost.serverMicros))).toFixed(0),
  ];
}

async function compareCosts(): Promise<void> {
  const costs = WAYS.map((): Cost[] => []);
  for (let round = 0; round < ROUNDS; round++) {
    for (const [at, [way, jobs]] of WAYS.entries()) costs[at]!.push(await measure(way, jobs));
  }

  const crowded = "groundwork, a million waiting";
  console.log(formatTable([
    ["", "worker µs", "server µs", "jobs per CPU second"],
    ...WAYS.map(([way], at) => rowOf(way, costs[at]!)),
    rowOf(crowded, [await measure(crowded, 40_000)]),
  ]));
}

/** Starts a worker, and returns a function that times one job from the sending of its commit. */
async function startProbe(name: string): Promise<() => Promise<number>> {
  const url = await cluster.createDatabase();
  const db = open(url);
  const way = await setUp(name, url, db);
  let started = Promise.withResolvers<number>();
  await way.start(() => started.resolve(performance.now()));

  return async () => {
    await sleep(5);
    started = Promise.withResolvers();
    const commitMs = await db.transaction((tx) => way.queue(tx, 1).then(() => performance.now()));
    return await started.promise - commitMs;
  };
}

/** pg-boss is left out, since it polls by default. */
async function compareDelays(): Promise<void> {
  const probes = [];
  for (const [name] of WAYS.filter(([name]) => !name.startsWith("pg-boss"))) {
    probes.push({ name, time: await startProbe(name), delays: [] as number[] });
  }
  for (let sample = 0; sample < DELAY_SAMPLES; sample++) {
    for (const { time, delays } of probes) delays.push(await time());
  }

  console.log(formatTable([
    ["commit to start, ms", "p10", "median", "p90"],
    ...probes.map(({ name, delays }) => {
      delays.sort((a, b) => a - b);
      const quantiles = [0.1, 0.5, 0.9].map((share) => delays[Math.floor(share * delays.length)]!);
      return [name, ...quantiles.map((delayMs) => delayMs.toFixed(2))];
    }),
  ]));
}

if (unavailable !== undefined) console.log(`Nothing is measured: ${unavailable}`);
else {
  if (ROUNDS > 0) await compareCosts();
  await compareDelays();
}
Deno.exit(0);
