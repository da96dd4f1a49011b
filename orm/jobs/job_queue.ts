import type { LogEntry } from "../../_internal/log.ts";
import {
  checkOptions,
  checkValue,
  type CustomRule,
  integer,
  oneOf,
  refuseBoth,
} from "../../_internal/options.ts";
import { type Clock, systemClock } from "../../_internal/time.ts";
import { outsideTrace } from "../../_internal/trace/active_trace.ts";
import { outsideTransaction } from "../base/enclosing.ts";
import { BAD_QUERY, guarding } from "../base/options.ts";
import { Database } from "../database.ts";
import { DatabaseError } from "../errors.ts";
import { RIGHTS } from "../execution/rights.ts";
import { Session } from "../session.ts";
import { Transaction } from "../transaction.ts";
import { KEY_HOLDER } from "./_attempt.ts";
import { Cron } from "./_cron.ts";
import { Definition, DURATION, NAME, PRIORITY, SCHEDULE_RULES } from "./_definition.ts";
import { isTenant, originOf } from "./_origin.ts";
import { Statements } from "./_statements.ts";
import { type NewJob, newJobId, Store } from "./_store.ts";
import { JOB_FAILED, Worker } from "./_worker.ts";
import type {
  CancelResult,
  EnqueueOptions,
  Job,
  JobCount,
  JobFilter,
  JobGauge,
  JobOptions,
  JobRecord,
  JobSchedule,
  JobWorker,
  JobWorkerOptions,
  ListJobsOptions,
} from "./types.ts";

/**
 * Options of a {@linkcode JobQueue}.
 *
 * @category Start here
 */
export interface JobQueueOptions {
  /** The clock of delays, schedules and leases, for tests. @default {the database's} */
  clock?: Clock | undefined;
  /** The schema that holds the tables, as given to `jobTables()`. @default {the connection's} */
  schema?: string;
}

/** A claim has a select for each name, and SQLite joins no more than this. */
const MAX_NAMES = 500;
const MAX_KEY_LENGTH = 500;
/** PostgreSQL's timeouts have 32 bits. */
const MAX_LEASE_MS = 2 ** 31 - 1;

const SESSION: CustomRule = {
  expected: "a transaction or a database",
  test: (value) => value instanceof Session,
};
const DATABASE: CustomRule = {
  expected: "a database, and not a transaction or a handle from actAs()",
  test: (value) => value instanceof Database && RIGHTS.get(value)?.actor === undefined,
};
const ID: CustomRule = {
  expected: "the UUID of a job",
  test: (value) =>
    typeof value === "string" && /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i.test(value),
};

const ENQUEUE_RULES = {
  delayMs: DURATION,
  runAt: {
    expected: "a Date",
    test: (value: unknown) => Number.isFinite((value as Date)?.getTime?.()),
  },
  priority: PRIORITY,
  key: "string",
  replace: "boolean",
  group: "string",
} as const;
const ENQUEUE_POLICY = guarding("key", "group");
const ITEM_RULES = { ...ENQUEUE_RULES, input: "any" } as const;
const WORKER_RULES = {
  concurrency: integer(1),
  only: "array",
  leaseMs: integer(100, MAX_LEASE_MS),
  pollMs: "positive",
  listenOn: DATABASE,
  signal: "signal",
  shutdownTimeoutMs: "nonNegative",
  log: "log",
  tracer: "object",
} as const;
const FILTER_RULES = {
  state: oneOf(
    "delayed",
    "ready",
    "running",
    "cancelling",
    "done",
    "failed",
    "cancelled",
    "scheduled",
  ),
  name: "string",
  key: "string",
} as const;
const LIST_RULES = { ...FILTER_RULES, limit: integer(1), after: ID } as const;

/** Makes a transaction wait for a call. The call itself refuses what is not a session. */
function watched<T>(session: Session, call: Promise<T>): Promise<T> {
  return session instanceof Session ? session.watch(call) : call;
}

/** A rule of options would not say what is wrong, since it takes a key for a secret. */
function checkKey(owner: string, option: string, key: string | undefined): void {
  if (typeof key !== "string") return;
  const refuse = (reason: string): never => {
    throw new DatabaseError("bad_query", `Cannot use ${owner}: "${option}" ${reason}`);
  };
  if (key === "") refuse(`is empty. Leave it out for a job without a ${option}`);
  if (key.length > MAX_KEY_LENGTH) refuse(`has over ${MAX_KEY_LENGTH} characters`);
  if (!key.isWellFormed() || key.includes("\0")) refuse("has a NUL or a lone surrogate");
}

/** Checks the filter of a change, which must not select every job by mistake. */
function checkFilter(owner: string, given: JobFilter): JobFilter {
  const filter = checkOptions(owner, given, FILTER_RULES, guarding("state", "name", "key"));
  if ((filter.state ?? filter.name ?? filter.key) !== undefined) return filter;
  throw new DatabaseError("bad_query", `Cannot use ${owner}: give it a "name", "state" or "key"`);
}

/** Returns the row of a job. Its id and its input are fixed before this first waits. */
async function createJob(
  owner: string,
  definition: Definition,
  input: unknown,
  options: EnqueueOptions,
): Promise<NewJob> {
  const { name, version } = definition;
  const { key, replace, group, delayMs, runAt, priority = definition.priority } = options;
  refuseBoth(owner, options, "delayMs", "runAt", BAD_QUERY);
  checkKey(owner, "key", key);
  checkKey(owner, "group", group);
  if (replace && key === undefined) {
    throw new DatabaseError("bad_query", `Cannot use ${owner}: "replace" needs a "key"`);
  }

  const job = { id: newJobId(), name, version, priority, key, replace, group, delayMs };
  const runAtMs = runAt?.getTime();
  return {
    ...job,
    runAtMs,
    caller: KEY_HOLDER.getStore(),
    ...await definition.input.encode(input),
  };
}

/**
 * An application's kinds of jobs. It holds no connection: each method takes the database or the
 * transaction to work on, which needs the tables of {@linkcode jobTables}.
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
 * const greet = jobs.define("greet", { run: () => console.log("Hello") });
 *
 * await db.transaction((tx) => greet.enqueue(tx));
 * assertEquals((await jobs.runDue(db)).done, 1);
 * ```
 *
 * @category Start here
 */
export class JobQueue {
  readonly #clock: Clock;
  readonly #sqlite: Store;
  readonly #postgres: Store;
  readonly #definitions = new Map<string, Definition>();
  readonly #workers = new Set<Worker>();
  readonly #wakeWorkers = (): void => this.#workers.forEach((worker) => worker.wake());

  /** Makes a queue without any kind of job. */
  constructor(options: JobQueueOptions = {}) {
    const rules = { clock: "clock", schema: "string" } as const;
    const { clock, schema } = checkOptions("JobQueue", options, rules, guarding("schema"));
    this.#clock = clock ?? systemClock;
    this.#sqlite = new Store(new Statements(true, clock, schema));
    this.#postgres = new Store(new Statements(false, clock, schema));
  }

  /**
   * Defines a kind of job. Stored jobs refer to it by its name, so keep that while any is waiting.
   *
   * @throws {DatabaseError} With code `bad_query` if the name is taken, an option or the schedule is
   * invalid, or a worker that should run all jobs has already started.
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
   * const greet = jobs.define("greet", { run: () => console.log("Hello") });
   *
   * assertEquals(greet.name, "greet");
   * ```
   */
  define<Input = void, Output = Input>(
    name: string,
    options: JobOptions<Input, Output>,
  ): Job<Input> {
    const given = options as JobOptions<unknown, unknown>;
    const definition = new Definition(name, given, this.#clock.monotonic());
    if (this.#definitions.has(name)) {
      throw new DatabaseError("bad_query", `Cannot define the job ${name}: the name is taken`);
    }
    if ([...this.#workers].some((worker) => worker.runsAll)) {
      throw new DatabaseError(
        "bad_query",
        `Cannot define the job ${name}: the running worker would miss it. Define it before start()`,
      );
    }

    this.#definitions.set(name, definition);
    return {
      name,
      enqueue: (session, input, how) =>
        watched(session, this.#enqueue(definition, session, input, how)),
      enqueueMany: (session, items) =>
        watched(session, this.#enqueueMany(definition, session, items)),
      schedule: (session, schedule) =>
        watched(session, this.#schedule(definition, session, schedule)),
    };
  }

  async #enqueue(
    definition: Definition,
    session: Session,
    input: unknown,
    options: EnqueueOptions = {},
  ): Promise<string | undefined> {
    const store = this.#storeOf("enqueue()", session);
    options = checkOptions("enqueue()", options, ENQUEUE_RULES, ENQUEUE_POLICY);
    // The caller's transaction may end while the input is validated.
    session.checkEarly();

    const origin = originOf(session);
    const job = await createJob("enqueue()", definition, input, options);
    if ((await store.insert(session, origin, [job])).size === 0) return undefined;

    this.#announce(session, this.#wakeWorkers);
    return job.id;
  }

  async #enqueueMany(
    definition: Definition,
    session: Session,
    items: readonly (EnqueueOptions & { input: unknown })[],
  ): Promise<(string | undefined)[]> {
    const owner = "enqueueMany()";
    const store = this.#storeOf(owner, session);
    checkValue(owner, "jobs", items, "array", BAD_QUERY);
    const checked = items.map((item) => checkOptions(owner, item, ITEM_RULES, ENQUEUE_POLICY));
    session.checkEarly();

    const origin = originOf(session);
    const jobs = await Promise.all(
      checked.map((item) => createJob(owner, definition, item.input, item)),
    );
    const insert = (tx: Session) => store.insert(tx, origin, jobs);
    const stored =
      await (session instanceof Transaction ? insert(session) : session.transaction(insert));

    this.#announce(session, this.#wakeWorkers);
    return jobs.map(({ id }) => stored.has(id) ? id : undefined);
  }

  async #schedule(
    definition: Definition,
    session: Session,
    schedule: JobSchedule<unknown> & { key?: string },
  ): Promise<string> {
    const owner = "schedule()";
    const store = this.#storeOf(owner, session);
    const rules = { ...SCHEDULE_RULES, key: "string" } as const;
    const policy = { ...guarding("timeZone", "key"), required: ["cron"] };
    const { cron, timeZone = "UTC", input, ...options } = checkOptions(
      owner,
      schedule,
      rules,
      policy,
    );
    const times = new Cron(cron, timeZone);
    session.checkEarly();

    const origin = { ...originOf(session), trace: null };
    const job = await createJob(owner, definition, input, options);
    return await store.schedule(session, origin, job, times);
  }

  /** Tells this process's workers, which hear no notice on SQLite or behind a pooler. */
  #announce(session: Session, tell: () => void): void {
    if (this.#workers.size === 0) return;
    if (session instanceof Transaction) session.afterCommit(tell);
    else tell();
  }

  /**
   * Starts a worker. It outlasts errors of the database, and holds no connection of the pool while a
   * job runs. On PostgreSQL it listens for new jobs on one further connection, and opens another
   * for a moment if the pool is full when it must renew its leases.
   *
   * @throws {DatabaseError} If the database cannot be reached; with code `missing_table` or `check`
   * if it lacks the tables or has another format; with `bad_value` for a schedule's input.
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
   * const greet = jobs.define("greet", { run: () => console.log("Hello") });
   *
   * await using worker = await jobs.start(db, { concurrency: 4 });
   * assertEquals(worker.stats().failed, 0);
   * await greet.enqueue(db);
   * ```
   */
  async start(db: Database, options: JobWorkerOptions = {}): Promise<JobWorker> {
    options = checkOptions("start()", options, WORKER_RULES, guarding("only"));
    return await this.#withWorker("start()", db, options, async (worker) => {
      await worker.start();
      return worker;
    });
  }

  /**
   * Runs jobs one at a time until none is due, including those that they queue and those of
   * schedules. Returns the number of attempts that succeeded, and the errors of the others.
   *
   * @throws {DatabaseError} If the database fails, or lacks the tables.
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
   * const greet = jobs.define("greet", { run: () => console.log("Hello") });
   *
   * await greet.enqueue(db);
   * await greet.enqueue(db, undefined, { delayMs: 3_600_000 });
   * assertEquals(await jobs.runDue(db), { done: 1, errors: [] });
   * ```
   */
  async runDue(db: Database): Promise<{ done: number; errors: unknown[] }> {
    const errors: unknown[] = [];
    const broken = Promise.withResolvers<never>();
    const log = ({ message, error }: LogEntry) => {
      if (message === JOB_FAILED) errors.push(error);
      else broken.reject(error);
    };

    const options = { concurrency: 1, shutdownTimeoutMs: 0, log };
    return await this.#withWorker("runDue()", db, options, async (worker) => {
      await Promise.race([broken.promise, worker.runDue()]);
      await worker.close();
      return { done: worker.stats().done, errors };
    });
  }

  /** Makes a worker apart from the caller's trace and transaction, and closes it if `run` fails. */
  #withWorker<T>(
    owner: string,
    db: Database,
    options: JobWorkerOptions,
    run: (worker: Worker) => Promise<T>,
  ): Promise<T> {
    const { statements } = this.#storeOf(owner, checkValue(owner, "db", db, DATABASE, BAD_QUERY));
    const definitions = this.#choose(owner, options.only);
    return outsideTrace(() =>
      outsideTransaction(async () => {
        const worker = new Worker({
          ...options,
          db,
          statements,
          definitions,
          known: this.#definitions,
          clock: this.#clock,
        });
        this.#workers.add(worker);
        worker.finished.then(() => this.#workers.delete(worker));
        try {
          return await run(worker);
        } catch (error) {
          await worker.close();
          throw error;
        }
      })
    );
  }

  #choose(owner: string, only: JobWorkerOptions["only"]): Map<string, Definition> {
    const refuse = (reason: string): never => {
      throw new DatabaseError("bad_query", `Cannot use ${owner}: ${reason}`);
    };
    const names = only?.map((job) => job?.name) ?? [...this.#definitions.keys()];
    if (names.length === 0) refuse("there is no job to run; call define() first");
    if (names.length > MAX_NAMES) refuse(`a worker runs up to ${MAX_NAMES} kinds of jobs`);

    return new Map(names.map((name) => [
      name,
      this.#definitions.get(name) ?? refuse(`"only" takes what this queue's define() returns`),
    ]));
  }

  /**
   * Lists stored jobs in the order in which they were queued, whether or not this queue defines them.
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
   * const greet = jobs.define("greet", { run: () => console.log("Hello") });
   *
   * const id = await greet.enqueue(db);
   * const [job] = await jobs.list(db, { state: "ready" });
   * assertEquals(job?.id, id);
   * ```
   */
  async list(session: Session, options: ListJobsOptions = {}): Promise<JobRecord[]> {
    options = checkOptions("list()", options, LIST_RULES, BAD_QUERY);
    return await this.#storeOf("list()", session).list(session, options);
  }

  /**
   * Counts the stored jobs by name and state, with the age of the oldest. It reads all of them.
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
   * await greet.enqueue(db);
   * const [ready] = await jobs.counts(db);
   * assertEquals(ready?.count, 1);
   * ```
   */
  async counts(session: Session): Promise<JobCount[]> {
    return await this.#storeOf("counts()", session).count(session);
  }

  /**
   * Returns the {@linkcode counts} as the gauges `jobs` and `jobs_oldest_age_seconds`, with the labels
   * `name` and `state`. Export them with `metrics.register(() => jobs.metrics(db))`.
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
   * await greet.enqueue(db);
   * const [gauge] = await jobs.metrics(db);
   * assertEquals(gauge?.points, [{ labels: { name: "greet", state: "ready" }, value: 1 }]);
   * ```
   */
  async metrics(session: Session): Promise<JobGauge[]> {
    const counts = await this.counts(session);
    const gauge = (name: string, help: string, read: (row: JobCount) => number): JobGauge => {
      const points = counts.map((row) => ({
        labels: { name: row.name, state: row.state },
        value: read(row),
      }));
      return { name, type: "gauge", help, points };
    };
    return [
      gauge("jobs", "Stored jobs.", ({ count }) => count),
      gauge(
        "jobs_oldest_age_seconds",
        "Time since the oldest job was due.",
        ({ oldestAgeMs }) => oldestAgeMs / 1_000,
      ),
    ];
  }

  /**
   * Keeps all workers from claiming the jobs of a name, and its schedules from firing, until
   * {@linkcode resume}. Jobs can still be queued, and those that a worker holds still run.
   *
   * @throws {DatabaseError} With code `denied` for a tenant's handle, since it stops every tenant.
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
   * await greet.enqueue(db);
   * await jobs.pause(db, "greet");
   * assertEquals((await jobs.runDue(db)).done, 0);
   * ```
   */
  pause(session: Session, name: string): Promise<void> {
    return watched(session, this.#setPaused("pause()", session, name, true));
  }

  /**
   * Ends the {@linkcode pause} of a name.
   *
   * @throws {DatabaseError} With code `denied` for a tenant's handle.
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
   * await jobs.pause(db, "greet");
   * await greet.enqueue(db);
   * await jobs.resume(db, "greet");
   * assertEquals((await jobs.runDue(db)).done, 1);
   * ```
   */
  resume(session: Session, name: string): Promise<void> {
    return watched(session, this.#setPaused("resume()", session, name, false));
  }

  async #setPaused(
    owner: string,
    session: Session,
    name: string,
    isPaused: boolean,
  ): Promise<void> {
    const store = this.#storeOf(owner, session);
    checkValue(owner, "name", name, NAME, BAD_QUERY);
    if (isTenant(session)) {
      throw new DatabaseError(
        "denied",
        `Cannot use ${owner} with a handle from actAs(): it affects all tenants`,
      );
    }
    await store.setPaused(session, name, isPaused);
    this.#announce(session, this.#wakeWorkers);
  }

  /**
   * Makes a failed, cancelled or delayed job ready, with all of its retries and without its errors.
   * Returns whether there was such a job. One that is still `cancelling` cannot be retried.
   *
   * @throws {DatabaseError} With code `unique` if another job has taken its key in the meantime.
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
   * const greet = jobs.define("greet", { run: () => console.log("Hello") });
   *
   * const id = await greet.enqueue(db, undefined, { delayMs: 60_000 });
   * assertEquals(await jobs.retry(db, id!), true);
   * ```
   */
  retry(session: Session, id: string): Promise<boolean> {
    return watched(session, this.#retry(session, id));
  }

  async #retry(session: Session, id: string): Promise<boolean> {
    checkValue("retry()", "id", id, ID, BAD_QUERY);
    const count = await this.#storeOf("retry()", session).retry(session, { id: id.toLowerCase() });
    if (count > 0) this.#announce(session, this.#wakeWorkers);
    return count > 0;
  }

  /**
   * Like {@linkcode retry}, for all jobs that a filter selects. Returns their number. It passes over
   * a job whose key is taken, and of several with one key it retries the newest.
   *
   * @throws {DatabaseError} With code `bad_query` for an empty filter.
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
   * await greet.enqueue(db, undefined, { delayMs: 60_000 });
   * assertEquals(await jobs.retryAll(db, { name: "greet", state: "delayed" }), 1);
   * ```
   */
  retryAll(session: Session, filter: JobFilter): Promise<number> {
    return watched(session, this.#retryAll(session, filter));
  }

  async #retryAll(session: Session, filter: JobFilter): Promise<number> {
    const store = this.#storeOf("retryAll()", session);
    const count = await store.retry(session, checkFilter("retryAll()", filter));
    if (count > 0) this.#announce(session, this.#wakeWorkers);
    return count;
  }

  /**
   * Cancels a job that is not done, and returns its new state, or `undefined` if there was none.
   *
   * A job that a worker holds becomes `cancelling`: it may be running, or start before the worker
   * learns of this. It can no longer start its transaction. Its signal aborts at once in this
   * queue's workers, and in others when they next renew the lease.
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
   * const greet = jobs.define("greet", { run: () => console.log("Hello") });
   *
   * const id = await greet.enqueue(db);
   * assertEquals(await jobs.cancel(db, id!), "cancelled");
   * ```
   */
  cancel(session: Session, id: string): Promise<CancelResult> {
    return watched(session, this.#cancel(session, id));
  }

  async #cancel(session: Session, id: string): Promise<CancelResult> {
    checkValue("cancel()", "id", id, ID, BAD_QUERY);
    const rows = await this.#storeOf("cancel()", session).cancel(session, { id: id.toLowerCase() });
    this.#announceCancelled(session, rows);
    return rows[0]?.[1];
  }

  /**
   * Like {@linkcode cancel}, for all jobs that a filter selects. Returns their number. It ends
   * schedules only if the filter's state is `scheduled`.
   *
   * @throws {DatabaseError} With code `bad_query` for an empty filter.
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
   * assertEquals(await jobs.cancelAll(db, { name: "greet", key: "ada" }), 1);
   * ```
   */
  cancelAll(session: Session, filter: JobFilter): Promise<number> {
    return watched(session, this.#cancelAll(session, filter));
  }

  async #cancelAll(session: Session, filter: JobFilter): Promise<number> {
    const store = this.#storeOf("cancelAll()", session);
    const rows = await store.cancel(session, checkFilter("cancelAll()", filter));
    this.#announceCancelled(session, rows);
    return rows.length;
  }

  #announceCancelled(session: Session, rows: readonly [string, CancelResult][]): void {
    const ids = new Set(rows.filter(([, state]) => state === "cancelling").map(([id]) => id));
    if (ids.size === 0) return;
    this.#announce(session, () => this.#workers.forEach((worker) => worker.cancel(ids)));
  }

  #storeOf(owner: string, session: Session): Store {
    checkValue(owner, "session", session, SESSION, BAD_QUERY);
    return session.dialect.name === "sqlite" ? this.#sqlite : this.#postgres;
  }
}
