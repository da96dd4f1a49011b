/**
 * Fires schedules. One that a definition declares has its state in the name's row of
 * `groundwork_job_types`. One that a program has added is a row of `groundwork_jobs`, in the state
 * `scheduled`, so that it belongs to a tenant as a job does.
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import type { Clock } from "../../_internal/time.ts";
import { Cron } from "./_cron.ts";
import type { Definition } from "./_definition.ts";
import { writeInput } from "./_input_json.ts";
import { NO_ORIGIN } from "./_origin.ts";
import type { Site } from "./_site.ts";
import type { Steps } from "./_statements.ts";
import { ERROR_END, insertJobs, type NewJob, newJobId } from "./_store.ts";
import { FORMAT } from "./job_tables.ts";

/** A schedule is absent once workers that lack it have run for this long after one of its times. */
const ABSENT_MS = 3_600_000;
/** A clock that steps back by less than this does not make a schedule fire twice. */
const CLOCK_SLACK_MS = 60_000;
/** The most added schedules that one round fires. */
const ROUND_ROWS = 100;

type NameRow = [name: string, schedule: string, firedMs: number, nowMs: number];
type AddedRow = [id: string, name: string, cron: string, dueMs: number, nowMs: number];

/** The definitions that a worker runs, and all that its queue has. */
export interface Names {
  readonly definitions: ReadonlyMap<string, Definition>;
  readonly known: ReadonlyMap<string, Definition>;
}

export class Schedules {
  readonly #site: Site;
  readonly #names: Names;
  readonly #clock: Clock;
  /** For each name, the last firing that was read, and the time that follows from it. */
  readonly #nextTimes = new Map<string, { firedMs: number; nextMs: number }>();
  #reviewedMs = -Infinity;

  constructor(site: Site, names: Names, clock: Clock) {
    this.#site = site;
    this.#names = names;
    this.#clock = clock;
  }

  /**
   * Gives each name its row, which also shows that the tables exist and have our format. A schedule
   * that is new or has changed counts from its definition, and is the name's schedule unless another
   * has been registered or has fired since then.
   */
  async register(): Promise<void> {
    for (const { name, schedule, input, definedMs } of this.#names.definitions.values()) {
      if (schedule !== undefined) await input.encode(schedule.input);
      const ageMs = Math.floor(this.#clock.monotonic() - definedMs);
      await this.#site.run(
        `INSERT INTO groundwork_job_types AS stored (name, format, schedule, fired_at)
        VALUES (:name, ${FORMAT}, :schedule, ${this.#site.phrases.now} - :ageMs)
        ON CONFLICT (name) DO UPDATE SET format = excluded.format,
          schedule = CASE WHEN stored.fired_at > excluded.fired_at
            THEN stored.schedule ELSE excluded.schedule END,
          fired_at = CASE WHEN stored.schedule = excluded.schedule OR stored.fired_at > excluded.fired_at
            THEN stored.fired_at ELSE excluded.fired_at END`,
        { name, schedule: schedule?.cron.text ?? "", ageMs },
      );
    }
  }

  /** Fires the declared schedules that are due. Once a minute, it also reviews all others. */
  async fireDeclared(): Promise<void> {
    const { definitions, known } = this.#names;
    const isReview = this.#clock.monotonic() - this.#reviewedMs >= CLOCK_SLACK_MS;
    if (!isReview && definitions.values().every(({ schedule }) => schedule === undefined)) return;

    const { rows } = await this.#site.run(
      `SELECT name, schedule, fired_at, ${this.#site.phrases.now} FROM groundwork_job_types
      WHERE is_paused = 0`,
    );
    for (const row of rows as NameRow[]) {
      const [name, stored, firedMs, nowMs] = row;
      const definition = definitions.get(name);
      if (definition?.schedule !== undefined) await this.#fireIfDue(definition, row);
      else if (isReview && stored !== "" && known.get(name)?.schedule === undefined) {
        const dueMs = Cron.parse(stored)?.next(firedMs) ?? Infinity;
        if (this.#hasOutlasted(dueMs, nowMs)) await this.#site.runSteps(this.#markFired(row, ""));
      }
    }

    if (!isReview) return;
    await this.#rewindAdded();
    this.#reviewedMs = this.#clock.monotonic();
  }

  /** Whether this queue has existed for long after a time. An outage of all workers does not count. */
  #hasOutlasted(dueMs: number, nowMs: number): boolean {
    const [first] = this.#names.known.values();
    return Math.min(nowMs - dueMs, this.#clock.monotonic() - first!.definedMs) >= ABSENT_MS;
  }

  async #fireIfDue(definition: Definition, row: NameRow): Promise<void> {
    const [name, stored, firedMs, nowMs] = row;
    const { cron, input } = definition.schedule!;
    if (firedMs > nowMs + CLOCK_SLACK_MS) {
      await this.#site.runSteps(this.#markFired(row, cron.text));
      return;
    }

    if (this.#nextTimes.get(name)?.firedMs !== firedMs) {
      this.#nextTimes.set(name, { firedMs, nextMs: cron.next(firedMs) });
    }
    const { nextMs } = this.#nextTimes.get(name)!;
    if (nextMs > nowMs) return;
    if (stored !== cron.text && stored !== "") {
      // Another release has the name. It is taken to be gone once either schedule has missed a time.
      const theirsMs = Cron.parse(stored)?.next(firedMs) ?? Infinity;
      if (Math.min(theirsMs + this.#site.leaseMs, cron.next(nextMs)) > nowMs) return;
    }

    // Each job gets its own defaults. If the schema now refuses the input, that job reports it.
    const columns = await definition.input.encode(input).catch(() => writeInput(input));
    const { version, priority } = definition;
    const runAtMs = cron.latest(nextMs, nowMs);
    const job = { ...columns, id: newJobId(), name, version, priority, runAtMs };
    await this.#site.runSteps(this.#fire(row, cron.text, job));
  }

  /** Makes a schedule count from now. Returns its last job, or `undefined` if another worker was first. */
  *#markFired([name, , firedMs, nowMs]: NameRow, schedule: string): Steps<unknown> {
    const { rows } = yield [
      `UPDATE groundwork_job_types SET fired_at = :nowMs, schedule = :schedule WHERE name = (
        SELECT name FROM groundwork_job_types
        WHERE name = :name AND fired_at = :firedMs ${this.#site.phrases.skipLocked}
      ) RETURNING last_job`,
      { name, firedMs, nowMs, schedule },
    ];
    return rows[0]?.[0];
  }

  *#fire(row: NameRow, schedule: string, job: NewJob): Steps<void> {
    const lastJob = yield* this.#markFired(row, schedule);
    if (lastJob === undefined || (yield* isUnfinished(lastJob))) return;

    yield* insertJobs(this.#site.phrases, NO_ORIGIN, [job]);
    const { id, name } = job;
    yield ["UPDATE groundwork_job_types SET last_job = :id WHERE name = :name", { id, name }];
  }

  /** Fires added schedules that are due, and returns whether more may be left. */
  async fireAdded(): Promise<boolean> {
    const { now, texts } = this.#site.phrases;
    const { definitions, known } = this.#names;
    const { rows } = await this.#site.run(
      `SELECT id, name, cron, wake_at, ${now} FROM groundwork_jobs
      WHERE state = 'scheduled' AND wake_at <= ${now}
        AND name NOT IN (SELECT name FROM groundwork_job_types WHERE is_paused = 1)
        AND (name IN (${texts(":names")})
          OR (name NOT IN (${texts(":known")}) AND wake_at <= ${now} - :absentMs))
      ORDER BY wake_at LIMIT (SELECT ${ROUND_ROWS})`,
      {
        names: JSON.stringify([...definitions.keys()]),
        known: JSON.stringify([...known.keys()]),
        absentMs: this.#hasOutlasted(-Infinity, 0) ? ABSENT_MS : null,
      },
    );

    const crons = new Map<string, Cron | undefined>();
    let moved = 0;
    for (const row of rows as AddedRow[]) {
      const cron = getOrInsert(crons, row[2], () => Cron.parse(row[2]));
      if (await this.#site.runSteps(this.#fireAdded(row, cron))) moved++;
    }
    return rows.length === ROUND_ROWS && moved > 0;
  }

  /** Returns whether it has moved the schedule on, which another worker may have done first. */
  *#fireAdded([id, name, text, dueMs, nowMs]: AddedRow, cron: Cron | undefined): Steps<boolean> {
    const { skipLocked, notify } = this.#site.phrases;
    const change = cron === undefined
      ? "state = 'failed', wake_at = NULL, errors = :error"
      : "run_at = :nextMs, wake_at = :nextMs";
    const error = `The schedule cannot be read${ERROR_END}`;
    const { rows } = yield [
      `UPDATE groundwork_jobs SET ${change} WHERE id = (
        SELECT id FROM groundwork_jobs WHERE id = :id AND state = 'scheduled'
          AND coalesce(cron, '') = coalesce(:text, '') AND wake_at = :dueMs ${skipLocked}
      ) RETURNING last_job`,
      { id, text, dueMs, error, nextMs: cron?.next(nowMs) },
    ];
    if (rows.length === 0) return false;
    if (cron === undefined || !this.#names.definitions.has(name)) return true;
    if (yield* isUnfinished(rows[0]![0])) return true;

    const values = { id, jobId: newJobId(), runAtMs: cron.latest(dueMs, nowMs) };
    const copied = `format, name, version, is_suspect, input, types, priority, "role", tenant,
      settings, bypasses_policies`;
    yield [
      `INSERT INTO groundwork_jobs (id, state, run_at, ${copied})
      SELECT :jobId, 'ready', :runAtMs, ${copied} FROM groundwork_jobs WHERE id = :id
      RETURNING ${notify}`,
      values,
    ];
    yield ["UPDATE groundwork_jobs SET last_job = :jobId WHERE id = :id", values];
    return true;
  }

  /** Brings back the added schedules that a clock which was ahead has moved too far. */
  async #rewindAdded(): Promise<void> {
    const { now, idIn, skipLocked } = this.#site.phrases;
    const { rows } = await this.#site.run(
      `SELECT cron, max(wake_at), ${now} FROM groundwork_jobs
      WHERE state = 'scheduled' AND wake_at > ${now} GROUP BY cron`,
    );
    for (const [text, latestMs, nowMs] of rows as [string, number, number][]) {
      const cron = Cron.parse(text);
      const limitMs = cron?.next(nowMs + CLOCK_SLACK_MS) ?? Infinity;
      if (latestMs <= limitMs) continue;

      const ahead = `SELECT id FROM groundwork_jobs
        WHERE state = 'scheduled' AND wake_at > :limitMs AND cron = :text ${skipLocked}`;
      await this.#site.run(
        `UPDATE groundwork_jobs SET run_at = :nextMs, wake_at = :nextMs WHERE ${idIn(ahead)}`,
        { text, limitMs, nextMs: cron!.next(nowMs) },
      );
    }
  }
}

function* isUnfinished(id: unknown): Steps<boolean> {
  const { rows } = yield [
    `SELECT 1 FROM groundwork_jobs
    WHERE id = :id AND state IN ('delayed', 'ready', 'running', 'cancelling')`,
    { id: id as string | null },
  ];
  return rows.length > 0;
}
