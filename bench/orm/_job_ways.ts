/** The job queues that `jobs.ts` compares, each set up as its manual says. */
import "../_optional_variables.ts";
import { z } from "npm:zod@4.6.7";
import { JobQueue, jobTables } from "../../orm/jobs.ts";
import { type Database, open, raw, type Session } from "../../orm/mod.ts";

/** A computed name keeps the peers' older types of Node.js out of the type check. */
const peer = (name: string) => import(`npm:${name}`);

const Mail = z.object({ id: z.number(), to: z.string() });
/** The input of the job with the number `n`, in SQL. */
const MAIL = "json_build_object('id', n, 'to', 'ada@example.com')";

export interface Way {
  /** Selects a row while any job is not recorded as done. */
  readonly unfinished: string;
  /** Queues jobs. Only pg-boss does so outside of the session. */
  queue(session: Session, count: number): Promise<unknown>;
  /** Starts the worker. */
  start(onJob: () => void): Promise<unknown>;
}

async function groundwork(name: string, url: string, db: Database): Promise<Way> {
  await db.createTables(...jobTables());
  const insert = (count: number, name: string, state: string, priority: number) =>
    raw(`INSERT INTO groundwork_jobs (id, format, priority, run_at, wake_at, name, state, input)
      SELECT lpad(to_hex(nextval('ids')), 32, '0')::uuid, 2, ${priority}, 0,
        ${state === "delayed" ? "9000000000000" : "NULL"}, '${name}', '${state}', ${MAIL}
      FROM generate_series(1, ${count}) n`);
  await db.script("CREATE SEQUENCE ids");
  if (name.endsWith("waiting")) {
    // Both are more urgent than the jobs that are measured.
    await db.run(insert(500_000, "job", "delayed", 1));
    await db.run(insert(500_000, "unknown", "ready", 1));
  }

  // A queue of its own, so that the worker hears of jobs through the server, as the peers do.
  const job = new JobQueue().define("job", { input: Mail, run() {} });
  return {
    unfinished: `(SELECT 1 FROM groundwork_jobs WHERE state = 'ready' AND name = 'job'
      ORDER BY priority DESC LIMIT 1) UNION ALL
      (SELECT 1 FROM groundwork_jobs WHERE state = 'running' AND wake_at > 0 ORDER BY wake_at LIMIT 1)`,
    queue: (session, count) =>
      count === 1
        ? job.enqueue(session, { id: 1, to: "ada@example.com" })
        : session.run(insert(count, "job", "ready", 0)),
    start(onJob) {
      const jobs = new JobQueue();
      jobs.define("job", { input: Mail, run: onJob });
      return jobs.start(open(url));
    },
  };
}

async function graphileWorker(name: string, url: string): Promise<Way> {
  const { Logger, run, runMigrations } = await peer("graphile-worker@0.18.0");
  // By default it logs each job.
  const logger = new Logger(() => () => {});
  await runMigrations({ connectionString: url, logger });

  // The settings of its manual's page on performance.
  const batching = {
    concurrentJobs: 24,
    maxPoolSize: 25,
    localQueue: { size: 500 },
    completeJobBatchDelay: 0,
    failJobBatchDelay: 0,
  };
  const preset = { worker: { connectionString: url, ...name.endsWith("batching") && batching } };
  return {
    unfinished: "SELECT 1 FROM graphile_worker.jobs LIMIT 1",
    queue: (session, count) =>
      session.run(raw(
        `SELECT count(*) FROM graphile_worker.add_jobs(ARRAY(
          SELECT ('job', ${MAIL}, NULL, NULL, NULL, NULL, NULL, NULL)::graphile_worker.job_spec
          FROM generate_series(1, ${count}) n))`,
      )),
    start: (onJob) => run({ preset, logger, taskList: { job: onJob } }),
  };
}

async function pgBoss(name: string, url: string): Promise<Way> {
  const { PgBoss } = await peer("pg-boss@12.40.0");
  const boss = new PgBoss(url);
  await boss.start();
  await boss.createQueue("job");

  const options = name.endsWith("batching")
    ? { batchSize: 5_000, pollingIntervalSeconds: 0.5 }
    : {};
  return {
    unfinished: "SELECT 1 FROM pgboss.job WHERE name = 'job' AND state < 'completed' LIMIT 1",
    queue: (_, count) =>
      boss.insert(
        "job",
        Array.from({ length: count }, (_, n) => ({ data: { id: n, to: "ada@example.com" } })),
      ),
    start: (onJob) =>
      boss.work("job", options, (jobs: unknown[]) => Promise.resolve(jobs.forEach(onJob))),
  };
}

/** Creates a way's tables in an empty database. */
export function setUp(name: string, url: string, db: Database): Promise<Way> {
  if (name.startsWith("groundwork")) return groundwork(name, url, db);
  return name.startsWith("pg-boss") ? pgBoss(name, url) : graphileWorker(name, url);
}
