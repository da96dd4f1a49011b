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
import { Definition, DURATION, PRIORITY } from "./_definition.ts";
import { originOf } from "./_origin.ts";
import { newJobId, Store } from "./_store.ts";
import { JOB_FAILED, Worker } from "./_worker.ts";
import type {
  CancelResult,
  EnqueueOptions,
  Job,
  JobOptions,
  JobRecord,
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
} as const;
const ENQUEUE_POLICY = guarding("key");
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
const LIST_RULES = {
  state: oneOf("delayed", "ready", "running", "cancelling", "done", "failed", "cancelled"),
  name: "string",
  limit: integer(1),
  after: ID,
} as const;

/** Makes a transaction wait for a call. The call itself refuses what is not a session. */
function watched<T>(session: Session, call: Promise<T>): Promise<T> {
  return session instanceof Session ? session.watch(call) : call;
}

/** A rule of options would not say what is wrong, since it takes a key for a secret. */
function checkKey(key: string): void {
  const refuse = (reason: string): never => {
    throw new DatabaseError("bad_query", `Cannot use enqueue(): "key" ${reason}`);
  };
  if (key === "") refuse("is empty. Leave it out for a job without a key");
  if (key.length > MAX_KEY_LENGTH) refuse(`has over ${MAX_KEY_LENGTH} characters`);
  if (!key.isWellFormed() || key.includes("\0")) refuse("has a NUL or a lone surrogate");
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
    const { clock } = checkOptions("JobQueue", options, { clock: "clock" }, BAD_QUERY);
    this.#clock = clock ?? systemClock;
    this.#sqlite = new Store(true, clock);
    this.#postgres = new Store(false, clock);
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
    refuseBoth("enqueue()", options, "delayMs", "runAt", BAD_QUERY);
    if (typeof options.key === "string") checkKey(options.key);
    // The caller's transaction may end while the input is validated.
    session.checkEarly();

    const id = newJobId();
    const isStored = await store.insert(session, {
      ...originOf(session),
      id,
      name: definition.name,
      priority: options.priority ?? definition.priority,
      key: options.key,
      delayMs: options.delayMs,
      runAtMs: options.runAt?.getTime(),
      ...await definition.encode(input),
    });
    if (!isStored) return undefined;

    this.#announce(session, this.#wakeWorkers);
    return id;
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
    const store = this.#storeOf(owner, checkValue(owner, "db", db, DATABASE, BAD_QUERY));
    const definitions = this.#choose(owner, options.only);
    return outsideTrace(() =>
      outsideTransaction(async () => {
        const worker = new Worker({ ...options, db, store, definitions, clock: this.#clock });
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
    const isFound = await this.#storeOf("retry()", session).retry(session, id.toLowerCase());
    if (isFound) this.#announce(session, this.#wakeWorkers);
    return isFound;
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
    const storedId = id.toLowerCase();
    const state = await this.#storeOf("cancel()", session).cancel(session, storedId);
    if (state === "cancelling") {
      this.#announce(session, () => this.#workers.forEach((worker) => worker.cancel(storedId)));
    }
    return state;
  }

  #storeOf(owner: string, session: Session): Store {
    checkValue(owner, "session", session, SESSION, BAD_QUERY);
    return session.dialect.name === "sqlite" ? this.#sqlite : this.#postgres;
  }
}
