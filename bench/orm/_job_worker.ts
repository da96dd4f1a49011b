/** One turn of `jobs.ts`. Usage: `WAY URL JOBS SERVER_FOLDER`; prints a {@linkcode Cost}. */
import "../_optional_variables.ts";
import { cpuUsage } from "node:process";
import { sleep } from "../../_internal/time.ts";
import { open, raw } from "../../orm/mod.ts";
import { setUp } from "./_job_ways.ts";

/** The CPU time of one job. */
export interface Cost {
  readonly workerMicros: number;
  readonly serverMicros: number;
}

const MICROS_PER_TICK = 10_000;

const [name, url, size, serverFolder] = Deno.args as [string, string, string, string];
const jobCount = Number(size);

/** Returns the CPU time of the server's processes, with those that have ended. */
function serverMicros(): number {
  const pid = parseInt(Deno.readTextFileSync(`${serverFolder}/data/postmaster.pid`));
  const fields = Deno.readTextFileSync(`/proc/${pid}/stat`).split(") ")[1]!.split(" ");
  const [endedUserTicks, endedSystemTicks] = fields.slice(13, 15).map(Number);
  let micros = (endedUserTicks! + endedSystemTicks!) * MICROS_PER_TICK;

  const children = Deno.readTextFileSync(`/proc/${pid}/task/${pid}/children`).trim().split(" ");
  for (const process of [pid, ...children]) {
    micros += parseInt(Deno.readTextFileSync(`/proc/${process}/schedstat`)) / 1_000;
  }
  return micros;
}

const db = open(url);
const way = await setUp(name, url, db);
await way.queue(db, jobCount);
await db.script("VACUUM ANALYZE");
await db.script("CHECKPOINT");

let left = jobCount;
const allStarted = Promise.withResolvers<void>();
const serverBefore = serverMicros();
const workerBefore = cpuUsage();
await way.start(() => {
  if (--left === 0) allStarted.resolve();
});
await allStarted.promise;
do await sleep(50); while ((await db.query(raw(way.unfinished))).length > 0);
const { user, system } = cpuUsage(workerBefore);
const server = serverMicros() - serverBefore;

const cost: Cost = { workerMicros: (user + system) / jobCount, serverMicros: server / jobCount };
console.log(JSON.stringify(cost));
Deno.exit(0);
