import type { Log } from "../../_internal/log.ts";
import type { StandardSchema } from "../../_internal/standard_schema.ts";
import type { Tracer } from "../../_internal/trace/tracer.ts";
import type { Database } from "../database.ts";
import type { Session, TransactionOptions } from "../session.ts";
import type { Transaction } from "../transaction.ts";

/**
 * A kind of job, as {@linkcode JobQueue.define} returns it.
 *
 * @category Jobs
 */
export interface Job<Input> {
  /** The name under which its jobs are stored. */
  readonly name: string;
  /**
   * Queues a job, which exists exactly if the session's transaction commits. It will run with the
   * role and the settings of the session's `actAs()`, in the trace that is active now.
   *
   * @returns The job's id, or `undefined` if another job has its `key`.
   * @throws {DatabaseError} With code `bad_value` if the schema refuses the input, or what would be
   * stored has over 1 MiB or is not made of JSON, dates and `bigint`s. Nothing has been sent then, so the transaction can go on.
   *
   * @example
   * ```ts
   * import { open } from "@groundwork/std/orm";
   * import { JobQueue, jobTables } from "@groundwork/std/orm/jobs";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = open("sqlite::memory:");
   * await db.createTables(...jobTables());
   * const jobs = new JobQueue();
   * const greet = jobs.define("greet", { run: () => {} });
   *
   * await greet.enqueue(db, undefined, { key: "ada" });
   * assertEquals(await greet.enqueue(db, undefined, { key: "ada" }), undefined);
   * ```
   */
  enqueue(session: Session, input: Input, options?: EnqueueOptions): Promise<string | undefined>;
  /**
   * Queues several jobs, each with its input and the options of {@linkcode enqueue}: all, or none if
   * it throws. One statement stores a thousand.
   *
   * @returns For each job its id, or `undefined` if another job has its `key`.
   *
   * @example
   * ```ts
   * import { open } from "@groundwork/std/orm";
   * import { JobQueue, jobTables } from "@groundwork/std/orm/jobs";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = open("sqlite::memory:");
   * await db.createTables(...jobTables());
   * const jobs = new JobQueue();
   * const greet = jobs.define("greet", { run: () => {} });
   *
   * await greet.enqueueMany(db, [{ input: undefined }, { input: undefined, priority: 1 }]);
   * assertEquals((await jobs.runDue(db)).done, 2);
   * ```
   */
  enqueueMany(
    session: Session,
    jobs: readonly (EnqueueOptions & { input: Input })[],
  ): Promise<(string | undefined)[]>;
  /**
   * Adds a schedule for the session's tenant, or changes the one that it has under this `key`. Its
   * jobs run with the role and the settings of the session. It is listed as a job in the state
   * `scheduled`, and cancelling that ends it.
   *
   * @returns The schedule's id.
   * @throws {DatabaseError} With code `bad_query` for an invalid schedule, and `bad_value` for its input.
   *
   * @example
   * ```ts
   * import { open } from "@groundwork/std/orm";
   * import { JobQueue, jobTables } from "@groundwork/std/orm/jobs";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = open("sqlite::memory:");
   * await db.createTables(...jobTables());
   * const jobs = new JobQueue();
   * const greet = jobs.define("greet", { run: () => {} });
   *
   * const id = await greet.schedule(db, { cron: "@daily", key: "ada" });
   * assertEquals(await jobs.cancel(db, id), "cancelled");
   * ```
   */
  schedule(session: Session, schedule: JobSchedule<Input> & { key?: string }): Promise<string>;
}

/**
 * Options of {@linkcode Job.enqueue}.
 *
 * @category Jobs
 */
export interface EnqueueOptions {
  /** The time to wait before the job runs, in milliseconds. @default {0} */
  delayMs?: number;
  /** The earliest time at which the job runs, in place of `delayMs`. @default {at once} */
  runAt?: Date;
  /** Of the jobs that are due, those with a higher priority start first. @default {the job's} */
  priority?: number;
  /**
   * A text of up to 500 characters. The job is not queued if one with the same name, tenant and key
   * is waiting, running, or kept as done. Only that job's own handler can queue its successor,
   * unless the job was cancelled.
   *
   * @default {none}
   */
  key?: string;
  /**
   * Whether the job takes the place of a waiting one that has its `key`. With `delayMs`, that
   * debounces. A running one goes on, but is not retried.
   *
   * @default {false}
   */
  replace?: boolean;
  /**
   * A text of up to 500 characters. Jobs with the same name, tenant and group share the limits of
   * `perGroup`.
   *
   * @default {all jobs of a tenant are one group}
   */
  group?: string;
}

/**
 * The most jobs that start within any window of time.
 *
 * @category Jobs
 */
export interface JobRate {
  /** The number of starts. A retry is a start too. */
  limit: number;
  /** The length of the window, in milliseconds. */
  windowMs: number;
}

/**
 * Limits that hold for all workers together.
 *
 * @category Jobs
 */
export interface JobLimits {
  /** The most jobs that run at once. @default {no limit} */
  concurrency?: number;
  /** The most jobs that start within a time. @default {no limit} */
  rate?: JobRate;
}

/**
 * Options of {@linkcode JobQueue.define}.
 *
 * @category Jobs
 */
export interface JobOptions<Input, Output> extends JobLimits {
  /**
   * A Standard Schema. It checks the input when a job is queued, and again before it runs.
   *
   * @default {the job takes no input}
   */
  input?: StandardSchema<Input, Output>;
  /** Does the work, with the schema's output. The job is done when it returns, and fails if it throws. */
  run: (input: Output, job: JobContext) => unknown;
  /**
   * Raise it when older releases must not run the jobs that this one queues. A worker runs the jobs
   * of its own version and of lower ones.
   *
   * @default {0}
   */
  version?: number;
  /** How often a job runs again after an error, up to 1,000. @default {20} */
  retries?: number;
  /**
   * The wait before the first retry, in milliseconds. It doubles with each further one, and is
   * shortened at random by up to a quarter.
   *
   * @default {1000}
   */
  backoffMs?: number;
  /** The longest wait before a retry, in milliseconds. @default {3600000} */
  maxBackoffMs?: number;
  /** Fails an attempt after this many milliseconds, and aborts its signal. @default {no limit} */
  timeoutMs?: number;
  /** Limits for each tenant, or each `group` of a tenant. @default {none} */
  perGroup?: JobLimits;
  /** The priority of jobs that are queued without one. @default {0} */
  priority?: number;
  /** How long a job that is done stays in the table and holds its key, in milliseconds. @default {0} */
  keepMs?: number;
  /** Queues the job at fixed times, while any worker runs it. @default {none} */
  schedule?: JobSchedule<NoInfer<Input>>;
}

/**
 * The times at which a job is queued. A time is skipped while the schedule's last job is unfinished.
 * Times that pass while no worker runs give one job, for the latest.
 *
 * A time that the clocks skip in spring moves forward by the gap. A time that they repeat in autumn
 * counts once, unless the schedule names every hour.
 *
 * @category Jobs
 */
export interface JobSchedule<Input> {
  /**
   * The five fields of a crontab: minute, hour, day of the month, month and day of the week. They
   * take `L` for the last day of a month, and `fri#2` or `5L` for its second or last Friday.
   */
  cron: string;
  /** An IANA name, such as `Europe/Berlin`. @default {"UTC"} */
  timeZone?: string;
  /** The input of each job. @default {none} */
  input?: Input;
}

/**
 * The running job, as its handler sees it.
 *
 * @category Jobs
 */
export interface JobContext {
  /** A UUID that is the same in every attempt. Use it as the idempotency key of other services. */
  readonly id: string;
  /** The number of this attempt, from 1. */
  readonly attempt: number;
  /** The time for which the job was queued or scheduled. Retries do not change it. */
  readonly runAt: Date;
  /** The database, with the role and the settings that queued the job. */
  readonly db: Database;
  /** Aborts when the job times out, is cancelled, loses its lease, or outlasts a shutdown. */
  readonly signal: AbortSignal;
  /**
   * Runs a transaction of {@linkcode db} that also finishes the job, so its writes happen exactly
   * once. PostgreSQL ends it if it sends nothing for the worker's `leaseMs`.
   *
   * On PostgreSQL, `retries` is 20 by default: after a conflict or a deadlock, `run` is called again
   * within the same attempt.
   *
   * @throws {DatabaseError} With code `stale` if the job is no longer this worker's, `aborted` if
   * its signal has aborted, and `bad_query` if it has finished already.
   *
   * @example
   * ```ts
   * import { open } from "@groundwork/std/orm";
   * import { JobQueue, jobTables } from "@groundwork/std/orm/jobs";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = open("sqlite::memory:");
   * await db.createTables(...jobTables());
   * const jobs = new JobQueue();
   * const second = jobs.define("second", { run: () => {} });
   * const first = jobs.define("first", {
   *   run: (_input, job) => job.transaction((tx) => second.enqueue(tx)),
   * });
   *
   * await first.enqueue(db);
   * assertEquals(await jobs.runDue(db), { done: 2, errors: [] });
   * ```
   */
  transaction<T>(
    run: (transaction: Transaction) => Promise<T>,
    options?: Pick<TransactionOptions, "isolation" | "retries" | "timeoutMs">,
  ): Promise<T>;
  /** Ends the handler by throwing the error, and fails the job without further retries. */
  readonly fail: (error: Error | string) => never;
  /** Ends the handler by throwing, and runs the job again after a delay. That uses up no retry. */
  readonly snooze: (delayMs: number) => never;
}

/**
 * The state of a job:
 *
 * - `delayed`: its time, or that of its retry, has not come;
 * - `ready`: it waits for a worker that knows its name;
 * - `running`: a worker holds its lease;
 * - `cancelling`: it was cancelled while a worker held it, and may still run. It becomes `cancelled`
 *   when that worker lets go, or `done` if it succeeds before the worker learns of the cancellation;
 * - `done`: it has succeeded, and stays for its `keepMs`;
 * - `failed`: it has used up its retries, and stays until it is retried or cancelled;
 * - `cancelled`: it is not running and will not run, and stays for a week;
 * - `scheduled`: it is a schedule from {@linkcode Job.schedule}, which queues jobs until it is cancelled.
 *
 * @category Stored jobs
 */
export type JobState =
  | "delayed"
  | "ready"
  | "running"
  | "cancelling"
  | "done"
  | "failed"
  | "cancelled"
  | "scheduled";

/**
 * The result of {@linkcode JobQueue.cancel}: the job's new state, or `undefined` if it does not
 * exist, is done, or was cancelled before. Only `cancelled` means that it will not run.
 *
 * @category Stored jobs
 */
export type CancelResult = "cancelled" | "cancelling" | undefined;

/**
 * A job in the table.
 *
 * @category Stored jobs
 */
export interface JobRecord {
  /** Its UUID. */
  readonly id: string;
  /** The name of its definition. */
  readonly name: string;
  /** Its state. */
  readonly state: JobState;
  /** Its input as JSON text, if it has one. */
  readonly input: string | undefined;
  /** Its priority. */
  readonly priority: number;
  /** Its key against duplicates. */
  readonly key: string | undefined;
  /** The time for which it was queued. */
  readonly runAt: Date;
  /** The role that queued it. */
  readonly role: string | undefined;
  /** The value of the tenants' setting when it was queued. */
  readonly tenant: string | undefined;
  /** The error of each attempt that failed, oldest first, with its stack. */
  readonly errors: readonly string[];
  /** For a schedule, its expression and its time zone. Its `runAt` is its next time. */
  readonly schedule?: string;
}

/**
 * The number of jobs with one name and state.
 *
 * @category Stored jobs
 */
export interface JobCount {
  /** The name of their definition. */
  readonly name: string;
  /** Their state. */
  readonly state: JobState;
  /** Their number. */
  readonly count: number;
  /** The milliseconds since the earliest `runAt` among them, or 0 if that has not come. */
  readonly oldestAgeMs: number;
}

/**
 * A gauge, as a collector of `Metrics` returns it.
 *
 * @category Stored jobs
 */
export interface JobGauge {
  /** The name of the metric. */
  readonly name: string;
  /** Its type. */
  readonly type: "gauge";
  /** Its description. */
  readonly help: string;
  /** A value for each name and state that has jobs. */
  readonly points: { labels: Record<string, string>; value: number }[];
}

/**
 * A selection of stored jobs.
 *
 * @category Stored jobs
 */
export interface JobFilter {
  /** Only the jobs in this state. @default {all} */
  state?: JobState;
  /** Only the jobs of this name. @default {all} */
  name?: string;
  /** Only the jobs with this key, or with the state `scheduled`, the schedules. @default {all} */
  key?: string;
}

/**
 * Options of {@linkcode JobQueue.list}.
 *
 * @category Stored jobs
 */
export interface ListJobsOptions extends JobFilter {
  /** The most jobs to list. @default {100} */
  limit?: number;
  /** The last id of the previous page. @default {none} */
  after?: string;
}

/**
 * Options of {@linkcode JobQueue.start}.
 *
 * @category Workers
 */
export interface JobWorkerOptions {
  /**
   * The most jobs that this worker runs at once. If it runs several names, each leaves one place to
   * the others.
   *
   * @default {10, or four fifths of a pool's connections if that is less}
   */
  concurrency?: number;
  /** The jobs that this worker runs. @default {all that the queue has when the worker starts} */
  only?: readonly Job<never>[];
  /**
   * How long a silent worker keeps its jobs, in milliseconds. It renews its leases three times in
   * that time, so a handler must not block the event loop for as long. Its own statements time out
   * after half of it.
   *
   * @default {30000}
   */
  leaseMs?: number;
  /**
   * How often to look for jobs that have become due, or of which no notice came, in milliseconds.
   *
   * @default {1000}
   */
  pollMs?: number;
  /**
   * A direct connection to PostgreSQL on which to hear of new jobs, if the database is behind a pooler.
   *
   * @default {the worker's database, unless it is behind a pooler or has `prepare: false`}
   */
  listenOn?: Database;
  /** Starts the shutdown when it aborts. @default {none} */
  signal?: AbortSignal;
  /**
   * How long a shutdown waits for running jobs, in milliseconds. Then it aborts their signals, and
   * takes up to two more seconds to hand them back.
   *
   * @default {8000}
   */
  shutdownTimeoutMs?: number;
  /** Gets the errors of jobs and of the database. @default {they go to `console.error()`} */
  log?: Log;
  /** Makes a span for each attempt. @default {OpenTelemetry's, for a job that was queued in a trace} */
  tracer?: Pick<Tracer, "run">;
}

/**
 * The counts of a worker.
 *
 * @category Workers
 */
export interface JobWorkerStats {
  /** The jobs that are running. */
  readonly running: number;
  /** The attempts that have succeeded. */
  readonly done: number;
  /** The attempts that have thrown or timed out. */
  readonly failed: number;
}

/**
 * A running worker, as {@linkcode JobQueue.start} returns it.
 *
 * @category Workers
 */
export interface JobWorker extends AsyncDisposable {
  /** Resolves when the worker has stopped. */
  readonly finished: Promise<void>;
  /**
   * Returns its counts.
   *
   * @example
   * ```ts
   * import { open } from "@groundwork/std/orm";
   * import { JobQueue, jobTables } from "@groundwork/std/orm/jobs";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = open("sqlite::memory:");
   * await db.createTables(...jobTables());
   * const jobs = new JobQueue();
   * jobs.define("greet", { run: () => {} });
   *
   * await using worker = await jobs.start(db);
   * assertEquals(worker.stats().failed, 0);
   * ```
   */
  stats(): JobWorkerStats;
  /** Starts no further job, and waits for those that are running, up to `shutdownTimeoutMs`. */
  close(): Promise<void>;
}
