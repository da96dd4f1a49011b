/** Every statement on the tables of jobs. `job_tables.ts` describes the columns. */
import { type Clock, systemClock } from "../../_internal/time.ts";
import type { Database } from "../database.ts";
import type { Session } from "../session.ts";
import type { Definition } from "./_definition.ts";
import type { Origin } from "./_origin.ts";
import { Statements } from "./_statements.ts";
import { FORMAT } from "./job_tables.ts";
import type { JobRecord, JobState, ListJobsOptions } from "./types.ts";

/** A job is a suspect after this many lost leases, and has failed after that many. */
const SUSPECT_CRASHES = 2;
const MAX_CRASHES = 5;
/** The most rows that one statement of upkeep changes. */
const UPKEEP_ROWS = 5_000;
const KEEP_CANCELLED_MS = 7 * 86_400_000;
const MAX_ERROR_LENGTH = 4_000;
const ERROR_END = "\x1e";
const CRASH = "The worker stopped renewing its lease: it crashed, froze or lost the database";

export interface NewJob extends Origin {
  readonly id: string;
  readonly name: string;
  readonly input: string | null;
  readonly priority: number;
  readonly key?: string | undefined;
  readonly delayMs?: number | undefined;
  readonly runAtMs?: number | undefined;
}

/** A job under a lease. */
export interface Claim extends Origin {
  readonly id: string;
  readonly lease: string;
  readonly definition: Definition;
  readonly input: string | null;
  readonly priority: number;
  readonly runAtMs: number;
  readonly failures: number;
  readonly crashes: number;
  readonly isSuspect: boolean;
}

export interface ClaimRequest {
  readonly definitions: ReadonlyMap<string, Definition>;
  readonly count: number;
  readonly leaseMs: number;
  readonly isSuspect: boolean;
}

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

export class Store {
  readonly #statements: Statements;

  constructor(isSqlite: boolean, clock: Clock | undefined) {
    this.#statements = new Statements(isSqlite, clock);
  }

  /** Returns whether the job was stored, which it is not if its key is taken. */
  async insert(session: Session, job: NewJob): Promise<boolean> {
    const { now, notify } = this.#statements.phrases;
    const { rows } = await this.#statements.run(
      session,
      `INSERT INTO groundwork_jobs (id, format, name, input, priority, "key", "role", settings,
        bypasses_policies, trace, run_at, state, wake_at)
      SELECT :id, ${FORMAT}, :name, :input, :priority, :key, :role, :settings,
        :bypassesPolicies, :trace, due, CASE WHEN due > present THEN 'delayed' ELSE 'ready' END,
        CASE WHEN due > present THEN due END
      FROM (SELECT ${now} AS present, coalesce(:runAtMs, ${now} + :delayMs) AS due) AS times
      WHERE true ON CONFLICT DO NOTHING RETURNING CASE WHEN state = 'ready' THEN ${notify} END`,
      { ...job, delayMs: Math.ceil(job.delayMs ?? 0) },
    );
    return rows.length > 0;
  }

  /** Takes the lease of the most urgent jobs, and returns them in that order. */
  async claim(db: Database, request: ClaimRequest): Promise<Claim[]> {
    const definitions = [...request.definitions.values()];
    const limited = definitions.filter(({ concurrency }) => concurrency !== undefined);
    if (limited.length === 0) return await this.#claim(db, request, new Map());

    return await db.transaction(
      async (tx) => await this.#claim(tx, request, await this.#lockRoom(tx, limited, request)),
      { isolation: "read committed" },
    );
  }

  /** Returns how many more jobs of each name may run. A name that another worker has locked is left out. */
  async #lockRoom(
    tx: Session,
    limited: readonly Definition[],
    { leaseMs }: ClaimRequest,
  ): Promise<Map<string, number>> {
    const { skipLocked, limitIdling } = this.#statements.phrases;
    const names = Object.fromEntries(limited.map(({ name }, at) => [`name${at}`, name]));
    const locked = await this.#statements.run(
      tx,
      `SELECT name, ${limitIdling} FROM groundwork_job_types
      WHERE name IN (:${Object.keys(names).join(", :")}) ${skipLocked}`,
      { ...names, idleMs: String(leaseMs) },
    );

    // A statement of its own, so that it sees the claims of the lock's previous holder.
    const running = await this.#statements.run(
      tx,
      `SELECT name, count(*) FROM groundwork_jobs
      WHERE state = 'running' AND wake_at IS NOT NULL GROUP BY name`,
    );
    const counts = new Map(running.rows as [string, number][]);
    return new Map(
      limited.filter(({ name }) => locked.rows.some((row) => row[0] === name))
        .map((
          { name, concurrency },
        ) => [name, Math.max(0, concurrency! - (counts.get(name) ?? 0))]),
    );
  }

  async #claim(
    session: Session,
    { definitions, count, leaseMs, isSuspect }: ClaimRequest,
    room: ReadonlyMap<string, number>,
  ): Promise<Claim[]> {
    const { now, skipLocked, idIn } = this.#statements.phrases;
    const lease = crypto.randomUUID();
    const values: Record<string, string | number> = { lease, leaseMs, count };
    const order = "ORDER BY priority DESC, run_at, id";

    // The planner cannot see a limit in a subquery. So it always reads the index in order, even if
    // the statistics are from a time when few jobs were waiting.
    const heads = Array.from(definitions.values(), ({ name, concurrency }, at) => {
      values[`name${at}`] = name;
      values[`count${at}`] = concurrency ? Math.min(count, room.get(name) ?? 0) : count;
      return `SELECT * FROM (
        SELECT id, priority, run_at FROM groundwork_jobs
        WHERE state = 'ready' AND name = :name${at} AND is_suspect = ${Number(isSuspect)}
        ${order} LIMIT (SELECT CAST(:count${at} AS bigint)) ${skipLocked}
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
        bypasses_policies, trace`,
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
      role: row[7] as string,
      settings: row[8] as string,
      bypassesPolicies: row[9] as number,
      trace: row[10] as string | null,
    })).sort(inOrder);
  }

  /** Extends a lease, and returns the jobs that it still holds. */
  async renew(db: Database, lease: string, ids: string[], leaseMs: number): Promise<Set<string>> {
    const { now, skipLocked, idIn, idInList, list } = this.#statements.phrases;
    const held = `SELECT id FROM groundwork_jobs WHERE ${idInList} AND lease = :lease`;
    const values = { ids: list(ids), lease, leaseMs };

    // A job's own transaction has locked its row, which also keeps other workers from it.
    const { changes } = await this.#statements.run(
      db,
      `UPDATE groundwork_jobs SET wake_at = ${now} + :leaseMs
      WHERE ${idIn(`${held} ${skipLocked}`)}`,
      values,
    );
    if (changes === ids.length) return new Set(ids);
    const { rows } = await this.#statements.run(db, held, values);
    return new Set(rows.map(([id]) => id as string));
  }

  /** Finishes jobs that a lease still holds. */
  async finish(db: Database, lease: string, ids: string[], keepMs: number): Promise<void> {
    const { idInList, list } = this.#statements.phrases;
    const change = keepMs === 0 ? "DELETE FROM groundwork_jobs" : this.#markDone;
    await this.#statements.run(db, `${change} WHERE ${idInList} AND lease = :lease`, {
      ids: list(ids),
      lease,
      keepMs,
    });
  }

  /** Finishes a job with a transaction, and returns whether its lease still held it. */
  async finishWith(tx: Session, claim: Claim, leaseMs: number): Promise<boolean> {
    const { id, lease, definition: { keepMs } } = claim;
    // A tenant may not delete the row, so the upkeep does that. Without the limit on idling, a
    // frozen worker would keep its locks.
    const { rows } = await this.#statements.run(
      tx,
      `${this.#markDone} WHERE id = :id AND lease = :lease
      RETURNING ${this.#statements.phrases.limitIdling}`,
      { id, lease, keepMs, idleMs: String(leaseMs) },
    );
    return rows.length > 0;
  }

  get #markDone(): string {
    return `UPDATE groundwork_jobs SET state = 'done', lease = NULL,
      wake_at = ${this.#statements.phrases.now} + :keepMs,
      "key" = CASE WHEN CAST(:keepMs AS bigint) > 0 THEN "key" END`;
  }

  /** Records the error of an attempt. Without a delay, the job has failed for good. */
  async fail(
    db: Database,
    claim: Claim,
    error: string,
    delayMs: number | undefined,
  ): Promise<void> {
    const text = error.slice(0, MAX_ERROR_LENGTH).toWellFormed()
      .replaceAll("\0", "\ufffd").replaceAll(ERROR_END, "\ufffd");
    await this.#statements.run(
      db,
      `UPDATE groundwork_jobs SET state = :state, lease = NULL, failures = failures + 1,
        wake_at = ${this.#statements.phrases.now} + :delayMs, errors = errors || :error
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
      `UPDATE groundwork_jobs SET state = 'ready', lease = NULL, wake_at = NULL
      WHERE ${idInList} AND lease = :lease RETURNING ${notify}`,
      { ids: list(ids), lease },
    );
  }

  /** Returns the states in which a job's time is up. */
  async overdueStates(db: Database): Promise<JobState[]> {
    const states = ["delayed", "running", "done", "cancelled"] as const;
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

  /** Gives a name its row. A schedule that is new or has changed counts from `ageMs` ago. */
  async register(db: Database, name: string, schedule: string, ageMs: number): Promise<void> {
    await this.#statements.run(
      db,
      `INSERT INTO groundwork_job_types (name, format, schedule, fired_at)
      VALUES (:name, ${FORMAT}, :schedule, ${this.#statements.phrases.now} - :ageMs)
      ON CONFLICT (name) DO UPDATE SET schedule = excluded.schedule, fired_at = CASE
        WHEN groundwork_job_types.schedule = excluded.schedule
          OR groundwork_job_types.fired_at > excluded.fired_at THEN groundwork_job_types.fired_at
        ELSE excluded.fired_at END`,
      { name, schedule, ageMs },
    );
  }

  /** Returns the time at which each name's schedule last fired, with the present time. */
  async firings(db: Database): Promise<[name: string, firedMs: number, nowMs: number][]> {
    const { rows } = await this.#statements.run(
      db,
      `SELECT name, fired_at, ${this.#statements.phrases.now} FROM groundwork_job_types`,
    );
    return rows as [string, number, number][];
  }

  /** Queues a schedule's job, unless another worker has done so since `firedMs`. */
  fire(db: Database, job: NewJob, firedMs: number, nowMs: number, leaseMs: number): Promise<void> {
    const { skipLocked, limitIdling } = this.#statements.phrases;
    return db.transaction(async (tx) => {
      const { rows } = await this.#statements.run(
        tx,
        `UPDATE groundwork_job_types SET fired_at = :nowMs WHERE name = (
          SELECT name FROM groundwork_job_types
          WHERE name = :name AND fired_at = :firedMs ${skipLocked}
        ) RETURNING ${limitIdling}`,
        { name: job.name, firedMs, nowMs, idleMs: String(leaseMs) },
      );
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
    const { rows } = await this.#statements.run(
      session,
      `UPDATE groundwork_jobs SET state = 'ready', wake_at = NULL, failures = 0, crashes = 0,
        errors = ''
      WHERE id = :id AND state IN ('failed', 'cancelled', 'delayed')
      RETURNING ${this.#statements.phrases.notify}`,
      { id },
    );
    return rows.length > 0;
  }

  async cancel(session: Session, id: string): Promise<boolean> {
    const { changes } = await this.#statements.run(
      session,
      `UPDATE groundwork_jobs SET state = 'cancelled', lease = NULL,
        wake_at = ${this.#statements.phrases.now} + ${KEEP_CANCELLED_MS}
      WHERE id = :id AND state NOT IN ('done', 'cancelled')`,
      { id },
    );
    return changes > 0;
  }
}
