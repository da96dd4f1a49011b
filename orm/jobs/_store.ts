/** Every statement on the tables of jobs. `job_tables.ts` describes the columns. */
import { type Clock, systemClock } from "../../_internal/time.ts";
import type { Database } from "../database.ts";
import { DatabaseError } from "../errors.ts";
import type { Session } from "../session.ts";
import type { Definition, StoredInput } from "./_definition.ts";
import type { Origin } from "./_origin.ts";
import { type Runner, Statements, type Values } from "./_statements.ts";
import { FORMAT, HOLDS_KEY } from "./job_tables.ts";
import type { CancelResult, JobRecord, JobState, ListJobsOptions } from "./types.ts";

/** A job is a suspect after this many lost leases, and has failed after that many. */
const SUSPECT_CRASHES = 2;
const MAX_CRASHES = 5;
/** The most rows that one statement of upkeep changes. */
const UPKEEP_ROWS = 5_000;
const KEEP_CANCELLED_MS = 7 * 86_400_000;
const MAX_ERROR_LENGTH = 4_000;
const ERROR_END = "\x1e";
const CRASH = "The worker stopped renewing its lease: it crashed, froze or lost the database";

export interface NewJob extends Origin, StoredInput {
  readonly id: string;
  readonly name: string;
  readonly priority: number;
  readonly key?: string | undefined;
  readonly delayMs?: number | undefined;
  readonly runAtMs?: number | undefined;
}

/** A job under a lease. */
export interface Claim extends Origin, StoredInput {
  readonly id: string;
  readonly lease: string;
  readonly definition: Definition;
  readonly priority: number;
  readonly runAtMs: number;
  readonly failures: number;
  readonly crashes: number;
  readonly isSuspect: boolean;
  /** Whether the worker has learnt that the job was cancelled, or that the lease is lost. */
  isRevoked: boolean;
}

export interface ClaimRequest {
  readonly definitions: ReadonlyMap<string, Definition>;
  readonly count: number;
  readonly leaseMs: number;
  readonly isSuspect: boolean;
}

type Firing = [name: string, firedMs: number, nowMs: number, schedule: string];

let lastIdMs = 0;
let idsInMs = 0;

/** Returns a UUID of version 7 with a counter (RFC 9562, section 6.2), so ids sort in their order. */
export function newJobId(): string {
  const nowMs = systemClock.now();
  if (nowMs > lastIdMs || ++idsInMs > 0xfff) {
    lastIdMs = Math.max(nowMs, lastIdMs + 1);
    idsInMs = 0;
  }
  const time = lastIdMs.toString(16).padStart(12, "0");
  const counter = idsInMs.toString(16).padStart(3, "0");
  return `${time.slice(0, 8)}-${time.slice(8)}-7${counter}${crypto.randomUUID().slice(18)}`;
}

function inOrder(a: Claim, b: Claim): number {
  return b.priority - a.priority || a.runAtMs - b.runAtMs || (a.id < b.id ? -1 : 1);
}

function valuesOf(job: NewJob): Values {
  return { ...job, delayMs: Math.ceil(job.delayMs ?? 0) };
}

export class Store {
  readonly #statements: Statements;
  readonly #isSqlite: boolean;

  constructor(isSqlite: boolean, clock: Clock | undefined) {
    this.#statements = new Statements(isSqlite, clock);
    this.#isSqlite = isSqlite;
  }

  /** Returns whether the job was stored, which it is not if its key is taken. */
  async insert(session: Session, job: NewJob): Promise<boolean> {
    const values = valuesOf(job);
    const insert = () => this.#statements.run(session, this.#insertIf("true"), values);
    if ((await insert()).rows.length > 0) return true;

    // The second try follows in any case, since another session may just have freed the key.
    await this.#statements.run(session, this.#freeExpiredKey(":name", ":key"), values);
    return (await insert()).rows.length > 0;
  }

  #insertIf(condition: string): string {
    const { now, notify } = this.#statements.phrases;
    return `INSERT INTO groundwork_jobs (id, format, name, input, shape, priority, "key", "role",
        settings, bypasses_policies, trace, run_at, state, wake_at)
      SELECT :id, ${FORMAT}, :name, :input, :shape, :priority, :key, :role, :settings,
        :bypassesPolicies, :trace, due, CASE WHEN due > present THEN 'delayed' ELSE 'ready' END,
        CASE WHEN due > present THEN due END
      FROM (SELECT ${now} AS present, coalesce(:runAtMs, ${now} + :delayMs) AS due) AS times
      WHERE ${condition}
      ON CONFLICT DO NOTHING RETURNING CASE WHEN state = 'ready' THEN ${notify} END`;
  }

  /** Takes the key from a job whose `keepMs` is over. A tenant may not delete the row. */
  #freeExpiredKey(name: string, key: string): string {
    return `UPDATE groundwork_jobs SET "key" = NULL
      WHERE name = ${name} AND "key" = ${key} AND ${HOLDS_KEY}
        AND state = 'done' AND wake_at <= ${this.#statements.phrases.now}`;
  }

  /** Takes the lease of the most urgent jobs, and returns them in that order. */
  async claim(db: Database, request: ClaimRequest): Promise<Claim[]> {
    const definitions = [...request.definitions.values()];
    const limited = definitions.filter(({ concurrency }) => concurrency !== undefined);
    // SQLite has one writer at a time, so the statement that counts and claims needs no other lock.
    if (limited.length === 0 || this.#isSqlite) return await this.#claim(db, request, []);

    // The claim is a statement of its own, so that it sees those of the locks' previous holders.
    return await db.transaction(
      async (tx) => await this.#claim(tx, request, await this.#lockNames(tx, limited, request)),
      { isolation: "read committed" },
    );
  }

  /** Locks the rows of names, and returns the definitions that another worker has locked. */
  async #lockNames(
    tx: Session,
    limited: readonly Definition[],
    { leaseMs }: ClaimRequest,
  ): Promise<Definition[]> {
    const { skipLocked, limitIdling } = this.#statements.phrases;
    const names = Object.fromEntries(limited.map(({ name }, at) => [`name${at}`, name]));
    const { rows } = await this.#statements.run(
      tx,
      `SELECT name, ${limitIdling} FROM groundwork_job_types
      WHERE name IN (:${Object.keys(names).join(", :")}) ${skipLocked}`,
      { ...names, idleMs: String(leaseMs) },
    );
    return limited.filter(({ name }) => !rows.some((row) => row[0] === name));
  }

  /** Returns a select of how many jobs to take of the limited name with this number. */
  #roomOf(at: number): string {
    const { least, greatest } = this.#statements.phrases;
    return `SELECT ${greatest}(0, ${least}(
        CAST(:count${at} AS bigint), CAST(:concurrency${at} AS bigint) - count(*)
      )) FROM groundwork_jobs
      WHERE state IN ('running', 'cancelling') AND wake_at IS NOT NULL AND name = :name${at}`;
  }

  async #claim(
    session: Session,
    { definitions, count, leaseMs, isSuspect }: ClaimRequest,
    skipped: readonly Definition[],
  ): Promise<Claim[]> {
    const { now, skipLocked, idIn } = this.#statements.phrases;
    const lease = crypto.randomUUID();
    const values: Record<string, string | number> = { lease, leaseMs, count };
    const order = "ORDER BY priority DESC, run_at, id";

    // The planner cannot see a limit in a subquery. So it always reads the index in order, even if
    // the statistics are from a time when few jobs were waiting.
    const heads = Array.from(definitions.values(), (definition, at) => {
      const { name, concurrency } = definition;
      values[`name${at}`] = name;
      values[`count${at}`] = skipped.includes(definition) ? 0 : count;
      if (concurrency) values[`concurrency${at}`] = concurrency;
      const limit = concurrency ? this.#roomOf(at) : `SELECT CAST(:count${at} AS bigint)`;
      return `SELECT * FROM (
        SELECT id, priority, run_at FROM groundwork_jobs
        WHERE state = 'ready' AND name = :name${at} AND is_suspect = ${Number(isSuspect)}
        ${order} LIMIT (${limit}) ${skipLocked}
      ) AS head`;
    });
    const chosen = `SELECT id FROM (${heads.join(" UNION ALL ")}) AS heads
      ${order} LIMIT (SELECT CAST(:count AS bigint))`;
    const { rows } = await this.#statements.run(
      session,
      `UPDATE groundwork_jobs SET state = 'running', lease = :lease, wake_at = ${now} + :leaseMs,
        format = ${FORMAT}
      WHERE ${idIn(chosen)}
      RETURNING id, name, input, priority, run_at, failures, crashes, "role", settings,
        bypasses_policies, trace, shape`,
      values,
    );

    return rows.map((row): Claim => ({
      id: row[0] as string,
      lease,
      definition: definitions.get(row[1] as string)!,
      input: row[2] as string | null,
      priority: row[3] as number,
      runAtMs: row[4] as number,
      failures: row[5] as number,
      crashes: row[6] as number,
      isSuspect,
      isRevoked: false,
      role: row[7] as string,
      settings: row[8] as string,
      bypassesPolicies: row[9] as number,
      trace: row[10] as string | null,
      shape: row[11] as string | null,
    })).sort(inOrder);
  }

  /** Extends a lease, and returns the jobs that it still holds and that are not cancelled. */
  async renew(db: Runner, lease: string, ids: string[], leaseMs: number): Promise<Set<string>> {
    const { now, skipLocked, idIn, idInList, list } = this.#statements.phrases;
    const held = `SELECT id FROM groundwork_jobs WHERE ${idInList} AND lease = :lease`;
    const values = { ids: list(ids), lease, leaseMs };

    // A job's own transaction has locked its row, which also keeps other workers from it.
    const renewed = await this.#statements.run(
      db,
      `UPDATE groundwork_jobs SET wake_at = ${now} + :leaseMs
      WHERE ${idIn(`${held} ${skipLocked}`)} RETURNING id, state`,
      values,
    );
    const { rows } = renewed.rows.length === ids.length ? renewed : await this.#statements.run(
      db,
      `SELECT id, state FROM groundwork_jobs WHERE ${idInList} AND lease = :lease`,
      values,
    );
    return new Set(rows.filter(([, state]) => state === "running").map(([id]) => id as string));
  }

  /** Finishes jobs that a lease still holds, also those for which a cancellation came too late. */
  async finish(db: Database, lease: string, ids: string[], keepMs: number): Promise<void> {
    const { idInList, list } = this.#statements.phrases;
    const change = keepMs === 0 ? "DELETE FROM groundwork_jobs" : this.#markDone;
    await this.#statements.run(db, `${change} WHERE ${idInList} AND lease = :lease`, {
      ids: list(ids),
      lease,
      keepMs,
    });
  }

  /** Finishes a job with a transaction, unless it is cancelled or its lease is lost. */
  async finishWith(tx: Session, claim: Claim, leaseMs: number): Promise<boolean> {
    const { id, lease, definition: { keepMs } } = claim;
    // A tenant may not delete the row, so the upkeep does that. Without the limit on idling, a
    // frozen worker would keep its locks.
    const { rows } = await this.#statements.run(
      tx,
      `${this.#markDone} WHERE id = :id AND lease = :lease AND state <> 'cancelling'
      RETURNING ${this.#statements.phrases.limitIdling}`,
      { id, lease, keepMs, idleMs: String(leaseMs) },
    );
    return rows.length > 0;
  }

  get #markDone(): string {
    return `UPDATE groundwork_jobs SET state = 'done', lease = NULL,
      wake_at = ${this.#statements.phrases.now} + :keepMs,
      "key" = CASE WHEN CAST(:keepMs AS bigint) > 0 AND state = 'running' THEN "key" END`;
  }

  get #cancelledUntil(): string {
    return `${this.#statements.phrases.now} + ${KEEP_CANCELLED_MS}`;
  }

  /** Returns the assignments that end a lease. A job that was being cancelled is cancelled instead. */
  #endLease(state: string, wakeAt: string): string {
    return `lease = NULL, state = CASE WHEN state = 'cancelling' THEN 'cancelled' ELSE ${state} END,
      wake_at = CASE WHEN state = 'cancelling' THEN ${this.#cancelledUntil} ELSE ${wakeAt} END`;
  }

  /** Records the error of an attempt. Without a delay, the job has failed for good. */
  async fail(
    db: Database,
    claim: Claim,
    error: string,
    delayMs: number | undefined,
  ): Promise<void> {
    const { now } = this.#statements.phrases;
    const text = error.slice(0, MAX_ERROR_LENGTH).toWellFormed()
      .replaceAll("\0", "\ufffd").replaceAll(ERROR_END, "\ufffd");
    await this.#statements.run(
      db,
      `UPDATE groundwork_jobs SET ${this.#endLease(":state", `${now} + :delayMs`)},
        failures = failures + 1, errors = errors || :error
      WHERE id = :id AND lease = :lease`,
      {
        id: claim.id,
        lease: claim.lease,
        state: delayMs === undefined ? "failed" : "delayed",
        delayMs,
        error: text + ERROR_END,
      },
    );
  }

  /** Hands jobs back, without counting an attempt. */
  async release(db: Database, lease: string, ids: string[]): Promise<void> {
    const { idInList, list, notify } = this.#statements.phrases;
    await this.#statements.run(
      db,
      `UPDATE groundwork_jobs SET ${this.#endLease("'ready'", "NULL")}
      WHERE ${idInList} AND lease = :lease RETURNING ${notify}`,
      { ids: list(ids), lease },
    );
  }

  /** Returns the states in which a job's time is up. */
  async overdueStates(db: Database): Promise<JobState[]> {
    const states = ["delayed", "running", "cancelling", "done", "cancelled"] as const;
    const tests = states.map((state) => `(${this.#overdue(state)} LIMIT 1)`);
    const { rows } = await this.#statements.run(db, `SELECT ${tests.join(", ")}`);
    return states.filter((_, at) => rows[0]![at] !== null);
  }

  #overdue(state: JobState): string {
    return `SELECT id FROM groundwork_jobs
      WHERE state = '${state}' AND wake_at <= ${this.#statements.phrases.now} ORDER BY wake_at`;
  }

  /** Moves on the jobs of a state whose time is up, and returns whether more may be left. */
  async advance(db: Database, state: JobState): Promise<boolean> {
    const { idIn, skipLocked } = this.#statements.phrases;
    let change = "DELETE FROM groundwork_jobs";
    if (state === "delayed") change = "UPDATE groundwork_jobs SET state = 'ready', wake_at = NULL";
    if (state === "cancelling") {
      change = `UPDATE groundwork_jobs SET state = 'cancelled', lease = NULL,
        wake_at = ${this.#cancelledUntil}`;
    }
    if (state === "running") {
      change = `UPDATE groundwork_jobs SET lease = NULL, wake_at = NULL, crashes = crashes + 1,
        state = CASE WHEN crashes + 1 >= ${MAX_CRASHES} THEN 'failed' ELSE 'ready' END,
        is_suspect = CASE WHEN crashes + 1 >= ${SUSPECT_CRASHES} THEN 1 ELSE 0 END,
        errors = errors || :error`;
    }

    const chosen = `${this.#overdue(state)} LIMIT (SELECT ${UPKEEP_ROWS}) ${skipLocked}`;
    const { changes } = await this.#statements.run(db, `${change} WHERE ${idIn(chosen)}`, {
      error: CRASH + ERROR_END,
    });
    return changes === UPKEEP_ROWS;
  }

  /**
   * Gives a name its row. A schedule that is new or has changed counts from `ageMs` ago, and is
   * the name's schedule unless another has been registered or has fired since then.
   */
  async register(db: Database, name: string, schedule: string, ageMs: number): Promise<void> {
    await this.#statements.run(
      db,
      `INSERT INTO groundwork_job_types (name, format, schedule, fired_at)
      VALUES (:name, ${FORMAT}, :schedule, ${this.#statements.phrases.now} - :ageMs)
      ON CONFLICT (name) DO UPDATE SET schedule = CASE
        WHEN groundwork_job_types.fired_at > excluded.fired_at THEN groundwork_job_types.schedule
        ELSE excluded.schedule END, fired_at = CASE
        WHEN groundwork_job_types.schedule = excluded.schedule
          OR groundwork_job_types.fired_at > excluded.fired_at THEN groundwork_job_types.fired_at
        ELSE excluded.fired_at END`,
      { name, schedule, ageMs },
    );
  }

  /** Returns the time at which each name's schedule last fired, with the present time and that schedule. */
  async firings(db: Database): Promise<Firing[]> {
    const { rows } = await this.#statements.run(
      db,
      `SELECT name, fired_at, ${this.#statements.phrases.now}, schedule FROM groundwork_job_types`,
    );
    return rows as Firing[];
  }

  /** Queues a schedule's job, unless another worker has done so since `firedMs`. */
  fire(
    db: Database,
    job: NewJob & { readonly schedule: string },
    firedMs: number,
    nowMs: number,
    leaseMs: number,
  ): Promise<void> {
    const { skipLocked, limitIdling } = this.#statements.phrases;
    const values = { ...valuesOf(job), firedMs, nowMs, idleMs: String(leaseMs) };
    const markFired = `UPDATE groundwork_job_types SET fired_at = :nowMs, schedule = :schedule
      WHERE name = (
        SELECT name FROM groundwork_job_types
        WHERE name = :name AND fired_at = :firedMs ${skipLocked}
      ) RETURNING ${limitIdling}`;
    if (this.#isSqlite) {
      return this.#statements.runAtOnce(db, [markFired, this.#insertIf("changes() > 0")], values);
    }

    return db.transaction(async (tx) => {
      const { rows } = await this.#statements.run(tx, markFired, values);
      if (rows.length > 0) await this.insert(tx, job);
    }, { isolation: "read committed" });
  }

  async list(session: Session, options: ListJobsOptions): Promise<JobRecord[]> {
    const { state, name, after, limit = 100 } = options;
    const conditions = ["true"];
    if (state !== undefined) conditions.push("state = :state");
    if (name !== undefined) conditions.push("name = :name");
    if (after !== undefined) conditions.push("id > :after");
    const { rows } = await this.#statements.run(
      session,
      `SELECT id, name, state, input, priority, "key", run_at, "role", tenant, errors
      FROM groundwork_jobs WHERE ${conditions.join(" AND ")} ORDER BY id LIMIT :limit`,
      { state, name, after: after?.toLowerCase(), limit },
    );

    return rows.map((row) => ({
      id: row[0] as string,
      name: row[1] as string,
      state: row[2] as JobState,
      input: row[3] as string | null ?? undefined,
      priority: row[4] as number,
      key: row[5] as string | null ?? undefined,
      runAt: new Date(row[6] as number),
      role: row[7] as string || undefined,
      tenant: row[8] as string || undefined,
      errors: (row[9] as string).split(ERROR_END).slice(0, -1),
    }));
  }

  async retry(session: Session, id: string): Promise<boolean> {
    const ofJob = (column: string) => `(SELECT ${column} FROM groundwork_jobs WHERE id = :id)`;
    await this.#statements.run(session, this.#freeExpiredKey(ofJob("name"), ofJob('"key"')), {
      id,
    });

    try {
      const { rows } = await this.#statements.run(
        session,
        `UPDATE groundwork_jobs SET state = 'ready', wake_at = NULL, failures = 0, crashes = 0,
          errors = ''
        WHERE id = :id AND state IN ('failed', 'cancelled', 'delayed')
        RETURNING ${this.#statements.phrases.notify}`,
        { id },
      );
      return rows.length > 0;
    } catch (error) {
      if (!(error instanceof DatabaseError && error.code === "unique")) throw error;
      throw new DatabaseError(
        "unique",
        `Cannot retry the job ${id}: another job has its key. Cancel that job, or wait until the key is free`,
        { cause: error, sqlState: error.sqlState },
      );
    }
  }

  /** A job under a lease keeps that, and with it its place within `concurrency`. */
  async cancel(session: Session, id: string): Promise<CancelResult> {
    const { rows } = await this.#statements.run(
      session,
      `UPDATE groundwork_jobs
      SET state = CASE WHEN lease IS NULL THEN 'cancelled' ELSE 'cancelling' END,
        wake_at = CASE WHEN lease IS NULL THEN ${this.#cancelledUntil} ELSE wake_at END
      WHERE id = :id AND state NOT IN ('done', 'cancelled') RETURNING state`,
      { id },
    );
    return rows[0]?.[0] as CancelResult;
  }
}
