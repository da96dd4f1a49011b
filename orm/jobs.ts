/**
 * Background jobs that are queued in the caller's transaction, on PostgreSQL and SQLite.
 *
 * - {@linkcode jobTables} gives the models that your migrations need.
 * - {@linkcode JobQueue} defines jobs, starts workers, and lists, retries and cancels jobs.
 *
 * A job runs at least once. The writes of its {@linkcode JobContext.transaction} happen exactly once.
 *
 * @example
 * ```ts
 * import { open } from "@groundwork/std/orm";
 * import { JobQueue, jobTables } from "@groundwork/std/orm/jobs";
 * import { assertEquals } from "@std/assert";
 *
 * await using db = open("sqlite::memory:");
 * await db.createTables(...jobTables());
 *
 * const jobs = new JobQueue();
 * const greet = jobs.define("greet", { run: () => console.log("Hello") });
 * await db.transaction((tx) => greet.enqueue(tx));
 * assertEquals(await jobs.runDue(db), { done: 1, errors: [] });
 * ```
 *
 * @module
 */
export { JobQueue, type JobQueueOptions } from "./jobs/job_queue.ts";
export { jobTables, type JobTablesOptions } from "./jobs/job_tables.ts";
export type {
  CancelResult,
  EnqueueOptions,
  Job,
  JobContext,
  JobCount,
  JobFilter,
  JobGauge,
  JobLimits,
  JobOptions,
  JobRate,
  JobRecord,
  JobSchedule,
  JobState,
  JobWorker,
  JobWorkerOptions,
  JobWorkerStats,
  ListJobsOptions,
} from "./jobs/types.ts";
