/** The statements with which a program queues and manages jobs. `job_tables.ts` describes the columns. */
import { systemClock } from "../../_internal/time.ts";
import { DatabaseError } from "../errors.ts";
import type { Session } from "../session.ts";
import type { Cron } from "./_cron.ts";
import type { StoredInput } from "./_input_json.ts";
import { isTenant, type Origin, originOf } from "./_origin.ts";
import type { Phrases, Statements, Steps, Values } from "./_statements.ts";
import { FORMAT, HOLDS_KEY } from "./job_tables.ts";
import type {
  CancelResult,
  JobCount,
  JobFilter,
  JobRecord,
  JobState,
  ListJobsOptions,
} from "./types.ts";

export const KEEP_CANCELLED_MS = 7 * 86_400_000;
export const ERROR_END = "\x1e";
/** A text that differs between the tenants of jobs. */
export const TENANT = `"role" || ' ' || CASE WHEN tenant = '' THEN settings ELSE tenant END`;

/** Keeps the keys of schedules apart from those of jobs. */
const SCHEDULE_MARK = "\x1e";
/** Precedes the id and the key of a job that has passed its key to its successor. */
const PASSED_MARK = "\x1f";
const PASSED_PREFIX_LENGTH = PASSED_MARK.length + 36;
const ROWS_PER_INSERT = 1_000;
/** How often a replacement tries again after other sessions have taken its key in between. */
const MAX_KEY_RACES = 20;

export interface NewJob extends StoredInput {
  readonly id: string;
  readonly name: string;
  readonly version: number;
  readonly priority: number;
  readonly key?: string | undefined;
  readonly replace?: boolean | undefined;
  readonly group?: string | undefined;
  readonly delayMs?: number | undefined;
  readonly runAtMs?: number | undefined;
  /** Makes the row a schedule. */
  readonly cron?: string;
  /** The running job whose handler queues this one. */
  readonly caller?: Caller | undefined;
}

interface Caller {
  readonly id: string;
  readonly lease: string;
  readonly key: string | null;
  readonly definition: { readonly name: string };
}

type Selection = JobFilter & { readonly id?: string; readonly after?: string };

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

/** Returns the key that a program gave, from its column. */
function readKey(stored: string | null): string | undefined {
  return stored?.startsWith(PASSED_MARK) ? stored.slice(PASSED_PREFIX_LENGTH) : stored ?? undefined;
}

/** Whether a handler queues a job under its own name and key. */
function isSuccessor({ caller, name, key }: NewJob): boolean {
  return key !== undefined && caller?.definition.name === name && readKey(caller.key) === key;
}

/** Returns a job's values. Workers of format 1 claim no job whose `is_suspect` is 2. */
function toValues(job: NewJob): Values {
  const { caller: _caller, replace: _replace, delayMs = 0, ...columns } = job;
  const needsFormat2 = job.version > 0 || job.types !== null;
  return { ...columns, delayMs: Math.ceil(delayMs), isSuspect: needsFormat2 ? 2 : 0 };
}

/** Inserts the jobs whose keys are free, and returns their ids. */
export function* insertJobs(
  { now, notify, uuid, items }: Phrases,
  origin: Origin,
  jobs: readonly NewJob[],
): Steps<string[]> {
  const number = (name: string) => `CAST(value ->> '${name}' AS bigint)`;
  const { rows } = yield [
    `INSERT INTO groundwork_jobs (id, format, name, version, is_suspect, input, types, priority,
      "key", "group", cron, "role", settings, bypasses_policies, trace, run_at, state, wake_at)
    SELECT CAST(value ->> 'id' AS ${uuid}), ${FORMAT}, value ->> 'name', ${number("version")},
      ${number("isSuspect")}, value ->> 'input', value ->> 'types', ${number("priority")},
      value ->> 'key', coalesce(value ->> 'group', ''), value ->> 'cron',
      :role, :settings, :bypassesPolicies, :trace, due,
      CASE WHEN value ->> 'cron' IS NOT NULL THEN 'scheduled'
        WHEN due > present THEN 'delayed' ELSE 'ready' END,
      CASE WHEN due > present OR value ->> 'cron' IS NOT NULL THEN due END
    FROM (
      SELECT value, ${now} AS present,
        coalesce(${number("runAtMs")}, ${now} + ${number("delayMs")}) AS due
      FROM ${items}
    ) AS given
    WHERE true ON CONFLICT DO NOTHING RETURNING id, CASE WHEN state = 'ready' THEN ${notify} END`,
    { ...origin, items: JSON.stringify(jobs.map(toValues)) },
  ];
  return rows.map(([id]) => id as string);
}

export class Store {
  readonly statements: Statements;
  readonly #phrases: Phrases;

  constructor(statements: Statements) {
    this.statements = statements;
    this.#phrases = statements.phrases;
  }

  /** Returns the ids of the jobs that were stored. The others are duplicates. */
  insert(session: Session, origin: Origin, jobs: readonly NewJob[]): Promise<Set<string>> {
    return this.statements.runSteps(session, this.#insert(origin, jobs));
  }

  *#insert(origin: Origin, jobs: readonly NewJob[]): Steps<Set<string>> {
    const stored = new Set<string>();
    for (let at = 0; at < jobs.length; at += ROWS_PER_INSERT) {
      const batch = jobs.slice(at, at + ROWS_PER_INSERT);
      const others = batch.filter((job) => !isSuccessor(job));
      for (const id of yield* insertJobs(this.#phrases, origin, others)) stored.add(id);
      for (const job of batch) {
        if (!stored.has(job.id) && (yield* this.#takeKey(origin, job))) stored.add(job.id);
      }
    }
    return stored;
  }

  /** Stores a job whose key was taken, if it has a right to that key. */
  *#takeKey(origin: Origin, job: NewJob): Steps<boolean> {
    const { now, notify, isOwn } = this.#phrases;
    const values = {
      ...origin,
      ...toValues(job),
      callerId: job.caller?.id,
      callerLease: job.caller?.lease,
      passedKey: job.caller && PASSED_MARK + job.caller.id + job.key,
    };
    const holder = `name = :name AND "key" = :key AND ${HOLDS_KEY} AND ${isOwn}`;
    const due = `coalesce(:runAtMs, ${now} + :delayMs)`;

    // A tenant may not delete a row, so a job gives up only its key. One that may yet be retried
    // keeps a form of it that filters find.
    yield [
      `UPDATE groundwork_jobs SET "key" = CASE WHEN state <> 'done' THEN :passedKey END
      WHERE ${holder} AND (
        (state = 'done' AND wake_at <= ${now})
        OR (id = :callerId AND (lease = :callerLease OR state = 'done')))`,
      values,
    ];

    // This follows the update, which has waited for any cancellation that was under way.
    if (isSuccessor(job)) {
      const { rows } = yield [
        "SELECT 1 FROM groundwork_jobs WHERE id = :callerId AND state IN ('cancelling', 'cancelled')",
        values,
      ];
      if (rows.length > 0) return false;
    }

    for (let race = 0; race < MAX_KEY_RACES; race++) {
      // This follows in any case, since another session may just have freed the key.
      if ((yield* insertJobs(this.#phrases, origin, [job])).length > 0) return true;
      if (!job.replace) return false;

      // The id is new too, since other services take it as the idempotency key of one input.
      const { rows } = yield [
        `UPDATE groundwork_jobs SET id = :id, format = ${FORMAT}, version = :version,
          is_suspect = :isSuspect, input = :input, types = :types, shape = NULL, priority = :priority,
          "group" = coalesce(:group, ''), settings = :settings, trace = :trace,
          bypasses_policies = :bypassesPolicies, failures = 0, crashes = 0, errors = '',
          run_at = ${due}, wake_at = CASE WHEN ${due} > ${now} THEN ${due} END,
          state = CASE WHEN ${due} > ${now} THEN 'delayed' ELSE 'ready' END
        WHERE ${holder} AND state IN ('ready', 'delayed') RETURNING ${notify}`,
        values,
      ];
      if (rows.length > 0) return true;

      yield [
        `UPDATE groundwork_jobs SET "key" = NULL, is_replaced = 1
        WHERE ${holder} AND state IN ('running', 'done')`,
        values,
      ];
    }
    throw new DatabaseError(
      "busy",
      `Cannot replace the job ${job.name}: others keep taking its key`,
    );
  }

  /** Adds or changes a schedule, and returns its id. */
  schedule(session: Session, origin: Origin, job: NewJob, cron: Cron): Promise<string> {
    return this.statements.runSteps(session, this.#schedule(origin, job, cron));
  }

  *#schedule(origin: Origin, job: NewJob, cron: Cron): Steps<string> {
    const { now, isOwn } = this.#phrases;
    const { rows: [time] } = yield [`SELECT ${now}`];
    const runAtMs = cron.next(time![0] as number);
    const row = { ...job, key: SCHEDULE_MARK + (job.key ?? ""), cron: cron.text, runAtMs };
    const next = "CASE WHEN cron = :cron THEN wake_at ELSE :runAtMs END";

    for (let race = 0; race < MAX_KEY_RACES; race++) {
      if ((yield* insertJobs(this.#phrases, origin, [row])).length > 0) return job.id;

      const { rows } = yield [
        `UPDATE groundwork_jobs SET cron = :cron, run_at = ${next}, wake_at = ${next},
          version = :version, is_suspect = :isSuspect, input = :input, types = :types,
          priority = :priority, settings = :settings, bypasses_policies = :bypassesPolicies
        WHERE name = :name AND "key" = :key AND ${HOLDS_KEY} AND ${isOwn} AND state = 'scheduled'
        RETURNING id`,
        { ...origin, ...toValues(row) },
      ];
      if (rows.length > 0) return rows[0]![0] as string;
    }
    throw new DatabaseError("busy", `Cannot schedule the job ${job.name}: its key is taken`);
  }

  /** Returns the condition for those of the selected jobs that a session may reach, with its values. */
  #select(session: Session, selection: Selection): [condition: string, values: Values] {
    const { id, name, state, key, after } = selection;
    const conditions = [isTenant(session) ? this.#phrases.isOwn : "true"];
    if (id !== undefined) conditions.push("id = :id");
    if (name !== undefined) conditions.push("name = :name");
    if (state !== undefined) conditions.push("state = :state");
    if (key !== undefined) {
      conditions.push(`"key" IN (:key, :passedMark || CAST(id AS text) || :key)`);
    }
    if (after !== undefined) conditions.push("id > :after");

    return [conditions.join(" AND "), {
      ...originOf(session),
      id,
      name,
      state,
      key: state === "scheduled" ? SCHEDULE_MARK + key : key,
      passedMark: PASSED_MARK,
      after: after?.toLowerCase(),
    }];
  }

  async list(session: Session, options: ListJobsOptions): Promise<JobRecord[]> {
    const [selected, values] = this.#select(session, options);
    const { rows } = await this.statements.run(
      session,
      `SELECT id, name, state, input, priority, "key", run_at, "role", tenant, errors, cron
      FROM groundwork_jobs WHERE ${selected} ORDER BY id LIMIT :limit`,
      { ...values, limit: options.limit ?? 100 },
    );

    return rows.map((row) => ({
      id: row[0] as string,
      name: row[1] as string,
      state: row[2] as JobState,
      input: row[3] as string | null ?? undefined,
      priority: row[4] as number,
      key: readKey(row[5] as string | null)?.slice(row[10] === null ? 0 : SCHEDULE_MARK.length) ||
        undefined,
      runAt: new Date(row[6] as number),
      role: row[7] as string || undefined,
      tenant: row[8] as string || undefined,
      errors: (row[9] as string).split(ERROR_END).slice(0, -1),
      ...row[10] !== null && { schedule: row[10] as string },
    }));
  }

  async count(session: Session): Promise<JobCount[]> {
    const { now, greatest } = this.#phrases;
    const [selected, values] = this.#select(session, {});
    const { rows } = await this.statements.run(
      session,
      `SELECT name, state, count(*), ${greatest}(0, ${now} - min(run_at))
      FROM groundwork_jobs WHERE ${selected} GROUP BY name, state ORDER BY name, state`,
      values,
    );
    return rows.map(([name, state, count, oldestAgeMs]) =>
      ({ name, state, count, oldestAgeMs }) as JobCount
    );
  }

  /** Returns the number of jobs that it has made ready. A filter passes over jobs whose key is taken. */
  async retry(session: Session, selection: Selection): Promise<number> {
    const { now, notify } = this.#phrases;
    const [selected, values] = this.#select(session, selection);
    const retried = `${selected} AND state IN ('failed', 'cancelled', 'delayed') AND cron IS NULL`;
    await this.statements.run(
      session,
      `UPDATE groundwork_jobs SET "key" = NULL WHERE state = 'done' AND wake_at <= ${now}
        AND "key" IN (SELECT "key" FROM groundwork_jobs WHERE ${retried})`,
      values,
    );

    // A key goes to the job that holds it, or else to the newest.
    const getsKey = `("key" IS NULL OR id IN (SELECT id FROM (
      SELECT id, row_number() OVER (
        PARTITION BY name, "key", ${TENANT} ORDER BY (${HOLDS_KEY}) DESC, id DESC
      ) AS place FROM groundwork_jobs WHERE "key" IS NOT NULL AND ((${HOLDS_KEY}) OR (${retried}))
    ) AS rivals WHERE place = 1))`;
    try {
      const { rows } = await this.statements.run(
        session,
        `UPDATE groundwork_jobs SET state = 'ready', wake_at = NULL, failures = 0, crashes = 0,
          errors = '', is_replaced = 0
        WHERE ${retried} AND ${selection.id === undefined ? getsKey : "true"} RETURNING ${notify}`,
        values,
      );
      return rows.length;
    } catch (error) {
      if (!(error instanceof DatabaseError && error.code === "unique")) throw error;
      throw new DatabaseError(
        "unique",
        `Cannot retry the job ${selection.id ?? "that the filter selects"}: ` +
          "another job has its key. Cancel that job, or wait until the key is free",
        { cause: error, sqlState: error.sqlState },
      );
    }
  }

  /** A job under a lease keeps that, and with it its place within `concurrency`. */
  async cancel(session: Session, selection: Selection): Promise<[id: string, CancelResult][]> {
    const [selected, values] = this.#select(session, selection);
    const takesSchedules = selection.id !== undefined || selection.state === "scheduled";
    const { rows } = await this.statements.run(
      session,
      `UPDATE groundwork_jobs
      SET state = CASE WHEN lease IS NULL THEN 'cancelled' ELSE 'cancelling' END,
        wake_at = CASE WHEN lease IS NULL THEN ${this.#phrases.now} + ${KEEP_CANCELLED_MS}
          ELSE wake_at END
      WHERE ${selected} AND state NOT IN ('done', 'cancelled')
        AND ${takesSchedules ? "true" : "cron IS NULL"}
      RETURNING id, state`,
      values,
    );
    return rows as [string, CancelResult][];
  }

  async setPaused(session: Session, name: string, isPaused: boolean): Promise<void> {
    await this.statements.run(
      session,
      `INSERT INTO groundwork_job_types (name, format, schedule, fired_at, is_paused)
      VALUES (:name, ${FORMAT}, '', 0, :isPaused)
      ON CONFLICT (name) DO UPDATE SET is_paused = excluded.is_paused
      RETURNING ${this.#phrases.notify}`,
      { name, isPaused: Number(isPaused) },
    );
  }
}
