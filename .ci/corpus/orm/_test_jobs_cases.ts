// @ts-nocheck: tests need no type annotations
/** Background jobs on PostgreSQL, beside graphile-worker. */
import { Logger, makeWorkerUtils, parseCronItems, run, runOnce } from "npm:graphile-worker@0.18.0";
import pg from "npm:pg@8.16.3";
import { z } from "npm:zod@4.6.7";
import { JobQueue, jobTables } from "../../../orm/jobs.ts";
import { open } from "../../../orm/mod.ts";
import type { Case } from "../case.ts";
import { createDatabase } from "./_test_postgres.ts";

export { skipReason } from "./_test_postgres.ts";

const peer = "graphile-worker";
const logger = new Logger(() => () => {});
const HOUR_MS = 3_600_000;

let pgPool;
let utils;
let db;

export async function setUp(): Promise<AsyncDisposable> {
  const stack = new AsyncDisposableStack();
  const url = await createDatabase();
  pgPool = stack.adopt(new pg.Pool({ connectionString: url }), (pool) => pool.end());
  utils = stack.adopt(await makeWorkerUtils({ pgPool, logger }), (made) => made.release());
  await utils.migrate();

  db = stack.use(open(url));
  await db.createTables(...jobTables());
  return stack;
}

/** Lets `queue` add jobs named "mail", runs those that are due, and returns their inputs. */
async function runTheirs(queue, handle = () => {}) {
  await pgPool.query("DELETE FROM graphile_worker._private_jobs");
  const inputs = [];
  async function mail(input, helpers) {
    inputs.push(input);
    await handle(input, helpers);
  }

  await queue();
  await runOnce({ pgPool, logger, noHandleSignals: true, taskList: { mail } });
  return inputs;
}

/** The same for our queue. `queue` gets the job's definition and the queue. */
async function runOurs(queue, { handle = () => {}, ...options } = {}) {
  await db.script("DELETE FROM groundwork_jobs");
  const inputs = [];
  const jobs = new JobQueue();
  const mail = jobs.define("mail", {
    input: z.any(),
    ...options,
    async run(input, job) {
      inputs.push(input);
      await handle(input, job, mail);
    },
  });

  await queue(mail, jobs);
  await jobs.runDue(db);
  return inputs;
}

function fail() {
  throw new Error("The mail server is down");
}

const listTheirs = async () => (await pgPool.query("SELECT * FROM graphile_worker.jobs")).rows;

export const cases: Case[] = [
  {
    task: "Queue a job and run it",
    peer,
    theirs: () => runTheirs(() => utils.addJob("mail", { to: "Ada" })),
    ours: () =>
      runOurs((mail) => mail.enqueue(db, { to: "Ada" }), { input: z.object({ to: z.string() }) }),
    result: [{ to: "Ada" }],
  },
  {
    task: "Start a worker that waits for jobs",
    peer,
    async theirs() {
      const { promise, resolve } = Promise.withResolvers();
      const taskList = { greet: (name) => resolve(name) };
      const runner = await run({ pgPool, logger, noHandleSignals: true, taskList, crontab: "" });
      await runner.addJob("greet", "Ada");
      return await promise.finally(() => runner.stop());
    },
    async ours() {
      const { promise, resolve } = Promise.withResolvers();
      const jobs = new JobQueue();
      const greet = jobs.define("greet", { input: z.string(), run: (name) => resolve(name) });
      await using _worker = await jobs.start(db);
      await greet.enqueue(db, "Ada");
      return await promise;
    },
    result: "Ada",
  },
  {
    task: "Queue a job in a transaction that rolls back",
    peer,
    theirs: () =>
      runTheirs(async () => {
        await pgPool.query("BEGIN; SELECT graphile_worker.add_job('mail', '1'); ROLLBACK");
        await utils.addJob("mail", 2);
      }),
    ours: () =>
      runOurs(async (mail) => {
        await db.transaction((tx) => mail.enqueue(tx, 1).then(fail)).catch(() => {});
        await mail.enqueue(db, 2);
      }),
    result: [2],
  },
  {
    task: "Run a job at a given time",
    peer,
    theirs: () =>
      runTheirs(async () => {
        await utils.addJob("mail", "later", { runAt: new Date(Date.now() + HOUR_MS) });
        await utils.addJob("mail", "overdue", { runAt: new Date(Date.now() - HOUR_MS) });
      }),
    ours: () =>
      runOurs(async (mail) => {
        await mail.enqueue(db, "later", { runAt: new Date(Date.now() + HOUR_MS) });
        await mail.enqueue(db, "overdue", { runAt: new Date(Date.now() - HOUR_MS) });
      }),
    result: ["overdue"],
  },
  {
    task: "Put a job first",
    peer,
    theirs: () =>
      runTheirs(async () => {
        await utils.addJob("mail", "usual");
        await utils.addJob("mail", "urgent", { priority: -1 });
      }),
    ours: () =>
      runOurs(async (mail) => {
        await mail.enqueue(db, "usual");
        await mail.enqueue(db, "urgent", { priority: 1 });
      }),
    result: ["urgent", "usual"],
  },
  {
    task: "Put a `Date` in a job's input",
    peer,
    theirs: async () =>
      (await runTheirs(() => utils.addJob("mail", { at: new Date(5) }))).map(({ at }) =>
        new Date(at)
      ),
    ours: async () =>
      (await runOurs((mail) => mail.enqueue(db, { at: new Date(5) }))).map(({ at }) =>
        new Date(at)
      ),
    result: [new Date(5)],
  },
  {
    task: "Drop a duplicate job",
    peer,
    theirs: () =>
      runTheirs(async () => {
        for (const input of [1, 2]) {
          await utils.addJob("mail", input, { jobKey: "ada", jobKeyMode: "unsafe_dedupe" });
        }
      }),
    ours: () =>
      runOurs(async (mail) => {
        for (const input of [1, 2]) await mail.enqueue(db, input, { key: "ada" });
      }),
    result: [1],
  },
  {
    task: "Replace a waiting job by its key",
    peer,
    theirs: () =>
      runTheirs(async () => {
        for (const input of [1, 2]) await utils.addJob("mail", input, { jobKey: "ada" });
      }),
    ours: () =>
      runOurs(async (mail) => {
        for (const input of [1, 2]) await mail.enqueue(db, input, { key: "ada", replace: true });
      }),
    result: [2],
  },
  {
    task: "Queue a job's successor under its own key",
    peer,
    theirs: () =>
      runTheirs(
        () => utils.addJob("mail", 1, { jobKey: "ada" }),
        (page, helpers) => page === 1 && helpers.addJob("mail", 2, { jobKey: "ada" }),
      ),
    ours: () =>
      runOurs((mail) => mail.enqueue(db, 1, { key: "ada" }), {
        handle: (page, job, mail) => page === 1 && mail.enqueue(job.db, 2, { key: "ada" }),
      }),
    result: [1, 2],
  },
  {
    task: "Cancel a waiting job",
    peer,
    theirs: () =>
      runTheirs(async () => {
        await utils.addJob("mail", 1);
        await utils.completeJobs([(await utils.addJob("mail", 2)).id]);
      }),
    ours: () =>
      runOurs(async (mail, jobs) => {
        await mail.enqueue(db, 1);
        await jobs.cancel(db, await mail.enqueue(db, 2));
      }),
    result: [1],
  },
  {
    task: "Keep a job that has used up its attempts",
    peer,
    async theirs() {
      await runTheirs(() => utils.addJob("mail", 1, { maxAttempts: 1 }), fail);
      // The worker records a failure without waiting for it, but counts the attempt beforehand.
      return (await listTheirs()).filter((job) => job.attempts === job.max_attempts).length;
    },
    async ours() {
      await runOurs((mail) => mail.enqueue(db, 1), { retries: 0, handle: fail });
      return (await new JobQueue().list(db, { state: "failed" })).length;
    },
    result: 1,
  },
  {
    task: "Queue many jobs in one call",
    peer,
    theirs: async () =>
      (await runTheirs(() =>
        utils.addJobs([1, 2].map((payload) => ({ identifier: "mail", payload })))
      )).sort(),
    ours: () => runOurs((mail) => mail.enqueueMany(db, [1, 2].map((input) => ({ input })))),
    result: [1, 2],
  },
  {
    task: "Run the jobs of one customer in series",
    peer,
    theirs: () => runTheirs(() => utils.addJob("mail", 1, { queueName: "ada" })),
    ours: () =>
      runOurs((mail) => mail.enqueue(db, 1, { group: "ada" }), { perGroup: { concurrency: 1 } }),
    result: [1],
  },
  {
    task: "Declare a schedule with ranges, lists and steps",
    peer,
    theirs: () => parseCronItems([{ task: "digest", match: "*/15 8-17 1,15 * 1-5" }])[0].task,
    ours: () =>
      new JobQueue().define("digest", { schedule: { cron: "*/15 8-17 1,15 * 1-5" }, run() {} })
        .name,
    result: "digest",
  },
];
