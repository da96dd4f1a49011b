/** The statements with which a worker keeps and ends the leases of jobs. */
import type { Transaction } from "../transaction.ts";
import type { Claim } from "./_claims.ts";
import type { Site } from "./_site.ts";
import type { Runner, Steps } from "./_statements.ts";
import { ERROR_END, KEEP_CANCELLED_MS } from "./_store.ts";
import type { JobState } from "./types.ts";

/** The most rows that one statement of upkeep changes. */
const UPKEEP_ROWS = 5_000;
const MAX_ERROR_LENGTH = 4_000;
const CRASH = "The worker stopped renewing its lease: it crashed, froze or lost the database";

export class Leases {
  readonly #site: Site;
  /** Whether a job is among `:ids`, and `:lease` still holds it. */
  readonly #isHeld: string;
  readonly #markDone: string;

  constructor(site: Site) {
    const { now, idInList } = site.phrases;
    this.#site = site;
    this.#isHeld = `${idInList(":ids")} AND lease = :lease`;
    this.#markDone = `UPDATE groundwork_jobs SET state = 'done', lease = NULL,
      wake_at = ${now} + :keepMs,
      "key" = CASE WHEN CAST(:keepMs AS bigint) > 0 AND state = 'running' THEN "key" END`;
  }

  /** Extends leases, and returns the jobs that have lost theirs or are cancelled. */
  renew(claims: readonly Claim[]): Promise<Claim[]> {
    return this.#site.runUrgently(this.#renew(claims));
  }

  *#renew(all: readonly Claim[]): Steps<Claim[]> {
    const { phrases: { now, skipLocked, idIn, list }, leaseMs } = this.#site;
    const held = `FROM groundwork_jobs WHERE ${this.#isHeld}`;
    const revoked: Claim[] = [];
    for (const [lease, claims] of Map.groupBy(all, ({ lease }) => lease)) {
      const values = { ids: list(claims.map(({ id }) => id)), lease, leaseMs };

      // A job's own transaction has locked its row, which also keeps other workers from it.
      let { rows } = yield [
        `UPDATE groundwork_jobs SET wake_at = ${now} + :leaseMs
        WHERE ${idIn(`SELECT id ${held} ${skipLocked}`)} RETURNING id, state`,
        values,
      ];
      if (rows.length < claims.length) ({ rows } = yield [`SELECT id, state ${held}`, values]);

      const kept = new Set(rows.filter(([, state]) => state === "running").map(([id]) => id));
      revoked.push(...claims.filter(({ id }) => !kept.has(id)));
    }
    return revoked;
  }

  /** Records that a job starts by itself, so that it has failed if this lease runs out. */
  async markSole({ id, lease }: Claim): Promise<void> {
    await this.#site.run(
      "UPDATE groundwork_jobs SET sole_lease = lease WHERE id = :id AND lease = :lease",
      { id, lease },
    );
  }

  /** Finishes jobs that a lease still holds, also those for which a cancellation came too late. */
  async finish(lease: string, ids: string[], keepMs: number): Promise<void> {
    const change = keepMs === 0 ? "DELETE FROM groundwork_jobs" : this.#markDone;
    const values = { ids: this.#site.phrases.list(ids), lease, keepMs };
    await this.#site.run(`${change} WHERE ${this.#isHeld}`, values);
  }

  /** Finishes a job with a transaction, unless it is cancelled or its lease is lost. */
  async finishWith(tx: Transaction, claim: Claim): Promise<boolean> {
    const { statements, phrases, isSqlite, leaseMs, timeoutMs } = this.#site;
    const { id, lease, definition: { keepMs } } = claim;
    const runner: Runner = {
      execute: (query, wide) =>
        tx.execute(query, wide, false, isSqlite ? undefined : { timeoutMs }),
    };

    // A tenant may not delete the row, so the upkeep does that. Without the limit on idling, a
    // frozen worker would keep its locks.
    const { rows } = await statements.run(
      runner,
      `${this.#markDone} WHERE id = :id AND lease = :lease AND state <> 'cancelling'
      RETURNING ${phrases.limitIdling}`,
      { id, lease, keepMs, idleMs: String(leaseMs) },
    );
    return rows.length > 0;
  }

  /** Returns the assignments that end a lease. A cancelled or replaced job does not run again. */
  #endLease(state: string, wakeAt: string): string {
    const isUnwanted = "state = 'cancelling' OR is_replaced = 1";
    return `lease = NULL, state = CASE WHEN ${isUnwanted} THEN 'cancelled' ELSE ${state} END,
      wake_at = CASE WHEN ${isUnwanted} THEN ${this.#site.phrases.now} + ${KEEP_CANCELLED_MS}
        ELSE ${wakeAt} END`;
  }

  /** Records the error of an attempt. Without a delay, the job has failed for good. */
  async fail({ id, lease }: Claim, error: string, delayMs: number | undefined): Promise<void> {
    const text = error.slice(0, MAX_ERROR_LENGTH).toWellFormed()
      .replaceAll("\0", "\ufffd").replaceAll(ERROR_END, "\ufffd");
    const state = delayMs === undefined ? "failed" : "delayed";
    await this.#site.run(
      `UPDATE groundwork_jobs SET ${
        this.#endLease(":state", `${this.#site.phrases.now} + :delayMs`)
      },
        failures = failures + 1, errors = errors || :error
      WHERE id = :id AND lease = :lease`,
      { id, lease, state, delayMs, error: text + ERROR_END },
    );
  }

  /** Delays a job, without counting an attempt. */
  async snooze({ id, lease }: Claim, delayMs: number): Promise<void> {
    const wakeAt = `${this.#site.phrases.now} + :delayMs`;
    await this.#site.run(
      `UPDATE groundwork_jobs SET ${this.#endLease("'delayed'", wakeAt)}
      WHERE id = :id AND lease = :lease`,
      { id, lease, delayMs },
    );
  }

  /** Hands jobs back, without counting an attempt. */
  async release(lease: string, ids: string[]): Promise<void> {
    const { list, notify } = this.#site.phrases;
    await this.#site.run(
      `UPDATE groundwork_jobs SET ${this.#endLease("'ready'", "NULL")}
      WHERE ${this.#isHeld} RETURNING ${notify}`,
      { ids: list(ids), lease },
    );
  }

  /** Returns the states in which a job's time is up. */
  async findOverdueStates(): Promise<JobState[]> {
    const states = ["scheduled", "delayed", "running", "cancelling", "done", "cancelled"] as const;
    const tests = states.map((state) => `(${this.#selectOverdue(state)} LIMIT 1)`);
    const { rows } = await this.#site.run(`SELECT ${tests.join(", ")}`);
    return states.filter((_, at) => rows[0]![at] !== null);
  }

  #selectOverdue(state: JobState): string {
    return `SELECT id FROM groundwork_jobs
      WHERE state = '${state}' AND wake_at <= ${this.#site.phrases.now} ORDER BY wake_at`;
  }

  /** Moves on the jobs of a state whose time is up, and returns whether more may be left. */
  async advance(state: JobState): Promise<boolean> {
    const { idIn, skipLocked } = this.#site.phrases;
    let change = "DELETE FROM groundwork_jobs";
    if (state === "delayed") change = "UPDATE groundwork_jobs SET state = 'ready', wake_at = NULL";
    if (state === "cancelling") {
      change = `UPDATE groundwork_jobs SET ${this.#endLease("state", "0")}`;
    }
    if (state === "running") {
      const next = "CASE WHEN sole_lease = lease THEN 'failed' ELSE 'ready' END";
      change = `UPDATE groundwork_jobs SET ${this.#endLease(next, "NULL")},
        crashes = crashes + 1, errors = errors || :error`;
    }

    const chosen = `${this.#selectOverdue(state)} LIMIT (SELECT ${UPKEEP_ROWS}) ${skipLocked}`;
    const { changes } = await this.#site.run(`${change} WHERE ${idIn(chosen)}`, {
      error: CRASH + ERROR_END,
    });
    return changes === UPKEEP_ROWS;
  }
}
