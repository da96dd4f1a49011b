/**
 * Claims jobs, runs them, and keeps their leases.
 *
 * Jobs that have proved quick are claimed ahead, many in one statement. A crash therefore counts
 * against jobs that had nothing to do with it, so a worker holds only one suspect at a time: of the
 * jobs that crashed together, only the culprit goes on collecting crashes.
 */
import { bindContext } from "../../_internal/async_context.ts";
import { backoffMs } from "../../_internal/backoff.ts";
import { formatTextLog, type Log, logEntry, safeLog } from "../../_internal/log.ts";
import { describeError } from "../../_internal/log_text.ts";
import { type Clock, deadline, immediate, systemClock, type Timer } from "../../_internal/time.ts";
import { OTEL_TRACER } from "../../_internal/trace/active_trace.ts";
import type { Database } from "../database.ts";
import { DatabaseError } from "../errors.ts";
import { Attempt, lostLease, type Site } from "./_attempt.ts";
import { Notices, Renewals } from "./_connections.ts";
import type { Definition } from "./_definition.ts";
import { parentOf } from "./_origin.ts";
import { Outcomes } from "./_outcomes.ts";
import type { Claim, Store } from "./_store.ts";
import { Upkeep } from "./_upkeep.ts";
import type { JobWorker, JobWorkerOptions, JobWorkerStats } from "./types.ts";

/** A worker claims ahead what it has lately finished in this time, up to that many jobs. */
const AHEAD_MS = 50;
const MAX_AHEAD = 1_000;
/** A job that was claimed ahead and has not started by then goes back to the other workers. */
const HAND_BACK_MS = 250;
/** No more is claimed while this many outcomes wait to be written. */
const MAX_UNWRITTEN = 2 * MAX_AHEAD;
/** How long a shutdown waits for the last outcomes to be written. */
const LAST_WRITES_MS = 2_000;
/** The most errors that are told of those that an attempt's error contains. */
const MAX_INNER_ERRORS = 20;

/** The message with which the error of an attempt is logged. */
export const JOB_FAILED = "job failed";

const noop = (): void => {};

export interface WorkerSetup extends JobWorkerOptions {
  readonly db: Database;
  readonly store: Store;
  readonly definitions: ReadonlyMap<string, Definition>;
  readonly clock: Clock;
}

export class Worker implements JobWorker {
  readonly finished: Promise<void>;
  /** Makes the worker look for jobs. It does so in its own context, whoever calls. */
  readonly wake: () => void;
  /** Tells the worker of a cancelled job, which it would otherwise learn of at the next renewal. */
  readonly cancel: (id: string) => void;

  readonly #setup: WorkerSetup;
  readonly #site: Site;
  readonly #concurrency: number;
  readonly #log: Log;
  readonly #outcomes: Outcomes;
  readonly #upkeep: Upkeep;
  readonly #notices: Notices;
  readonly #renewals: Renewals;
  readonly #timers: Timer[] = [];
  readonly #stopped = Promise.withResolvers<void>();
  readonly #givenUp = new AbortController();
  readonly #stop: () => void;

  /** Every job whose lease the worker holds: waiting, running, or with an outcome to write. */
  readonly #held = new Set<Claim>();
  /** The jobs that were claimed ahead, the most urgent last. */
  #waiting: Claim[] = [];
  /** Each with the timer of its timeout. */
  readonly #running = new Map<Attempt, Timer | undefined>();
  #suspect: Claim | undefined;
  #handBack: Timer | undefined;
  #onIdle: () => void = noop;

  #mayHaveJobs = false;
  #mayHaveSuspects = false;
  #claiming: Promise<void> | undefined;
  #polling: Promise<void> | undefined;
  #renewing: Promise<void> | undefined;
  #isClosing = false;

  #lastClaim = { timeMs: 0, ended: 0 };
  #lastErrorMs = -Infinity;
  #renewedMs: number;
  #done = 0;
  #failed = 0;

  constructor(setup: WorkerSetup) {
    const { db, store, leaseMs = 30_000, concurrency = 10, listenOn = db } = setup;
    this.#setup = setup;
    this.#site = { db, store, leaseMs };
    this.#concurrency = concurrency;
    this.#renewedMs = setup.clock.monotonic();
    this.#log = safeLog(setup.log ?? ((entry) => console.error(formatTextLog(entry))));
    this.finished = this.#stopped.promise;
    this.wake = bindContext(() => {
      this.#mayHaveJobs = true;
      this.#fill();
    });
    this.cancel = bindContext((id: string) => {
      this.#revoke([...this.#held].filter((claim) => claim.id === id));
    });
    this.#stop = bindContext(() => {
      if (!this.#isClosing) this.#shutDown().finally(this.#stopped.resolve);
    });

    this.#upkeep = new Upkeep(this.#site);
    this.#renewals = new Renewals(this.#site);
    this.#notices = new Notices(listenOn, this.wake);
    this.#outcomes = new Outcomes(this.#site, {
      signal: this.#givenUp.signal,
      onWritten: (claims) => this.#forget(claims),
      onError: (error) => this.#report(error),
    });
  }

  /** Whether it is meant to run every job of its queue. */
  get runsAll(): boolean {
    return this.#setup.only === undefined && !this.#isClosing;
  }

  /** Checks the tables, and works until it is closed. */
  async start(): Promise<void> {
    const { clock, pollMs = 1_000, signal } = this.#setup;
    await this.#prepare();
    await this.#notices.connect().catch((error) => this.#report(error));
    if (signal?.aborted || this.#isClosing) return await this.close();

    signal?.addEventListener("abort", this.#stop);
    const poll = bindContext(() => {
      this.#polling ??= this.#poll().finally(() => this.#polling = undefined);
    });
    this.#timers.push(clock.every(pollMs, poll));
    poll();
  }

  /** Runs jobs until none is due, those that they queue included. */
  async runDue(): Promise<void> {
    await this.#prepare();
    let endedBefore: number;
    do {
      endedBefore = this.#done + this.#failed;
      while (await this.#upkeep.run(true));
      this.#mayHaveSuspects = true;
      this.wake();
      while (!this.#isIdle) await new Promise<void>((resolve) => this.#onIdle = resolve);
    } while (this.#done + this.#failed > endedBefore && !this.#isClosing);
  }

  stats(): JobWorkerStats {
    return { running: this.#running.size, done: this.#done, failed: this.#failed };
  }

  close(): Promise<void> {
    this.#stop();
    return this.finished;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #prepare(): Promise<void> {
    const { definitions, clock } = this.#setup;
    await this.#upkeep.prepare(definitions.values(), clock);
    await this.#renewals.prepare();
    if (this.#isClosing) return;

    const renew = bindContext(() => {
      this.#renewing ??= this.#renew().finally(() => this.#renewing = undefined);
    });
    this.#timers.push(clock.every(this.#site.leaseMs / 3, renew));
  }

  get #isIdle(): boolean {
    return this.#claiming === undefined && this.#held.size === 0;
  }

  /** After an outage or a stall, living workers need time to renew their leases, this one included. */
  get #mayRescue(): boolean {
    const { leaseMs } = this.#site;
    const nowMs = this.#setup.clock.monotonic();
    const isRenewalLate = this.#held.size > 0 && nowMs - this.#renewedMs > leaseMs * 2 / 3;
    return !isRenewalLate && nowMs - this.#lastErrorMs > leaseMs / 2;
  }

  async #poll(): Promise<void> {
    try {
      let hasMore = true;
      while (hasMore && !this.#isClosing) {
        hasMore = await this.#upkeep.run(this.#mayRescue);
        this.#mayHaveSuspects = true;
        this.wake();
        if (hasMore) await new Promise<void>(immediate);
      }
    } catch (error) {
      return this.#report(error);
    }

    this.#notices.connect().catch((error) => {
      this.#log(logEntry("warn", "cannot listen for jobs", { error }));
    });
  }

  /** Starts the jobs for which there is room, and claims more if that is not all taken. */
  #fill(): void {
    while (this.#waiting.length > 0 && this.#running.size < this.#concurrency) {
      this.#start(this.#waiting.pop()!);
    }
    if (this.#claiming === undefined && this.#wantsJobs) {
      this.#claiming = this.#claim().then(() => {
        this.#claiming = undefined;
        this.#fill();
      });
    }
    if (this.#isIdle) this.#onIdle();
  }

  get #wantsSuspect(): boolean {
    return this.#mayHaveSuspects && this.#suspect === undefined;
  }

  get #wantsJobs(): boolean {
    if (this.#isClosing || this.#running.size >= this.#concurrency) return false;
    if (this.#held.size - this.#running.size >= MAX_UNWRITTEN) return false;
    return this.#mayHaveJobs || this.#wantsSuspect;
  }

  /** Returns how many jobs to claim beyond the free places. It at most doubles from one claim to the next. */
  #countAhead(): number {
    const last = this.#lastClaim;
    this.#lastClaim = { timeMs: systemClock.monotonic(), ended: this.#done + this.#failed };
    const ended = this.#lastClaim.ended - last.ended;
    const growth = Math.min(2, AHEAD_MS / (this.#lastClaim.timeMs - last.timeMs));
    return Math.min(MAX_AHEAD, Math.floor(ended * growth));
  }

  async #claim(): Promise<void> {
    const { db, store, leaseMs } = this.#site;
    const isSuspect = this.#wantsSuspect;
    const count = isSuspect ? 1 : this.#concurrency - this.#running.size + this.#countAhead();
    // A notice that comes during the statement sets the flag again.
    if (isSuspect) this.#mayHaveSuspects = false;
    else this.#mayHaveJobs = false;

    let claims: Claim[];
    try {
      const { definitions } = this.#setup;
      claims = await store.claim(db, { definitions, count, leaseMs, isSuspect });
    } catch (error) {
      return this.#report(error);
    }

    if (isSuspect) this.#suspect = claims[0];
    else if (claims.length === count) this.#mayHaveJobs = true;
    for (const claim of claims) this.#held.add(claim);

    // SQLite answers at once, so without this a backlog would keep the event loop from turning.
    if (db.dialect.name === "sqlite") await new Promise<void>(immediate);
    this.#waiting = claims.reverse();
    this.#handBack?.cancel();
    if (this.#isClosing) this.#handBackWaiting();
    else if (claims.length > this.#concurrency - this.#running.size) {
      this.#handBack = systemClock.after(HAND_BACK_MS, () => this.#handBackWaiting());
    }
  }

  #handBackWaiting(): void {
    if (this.#waiting.length > 0) this.#mayHaveJobs = true;
    for (const claim of this.#waiting.splice(0)) this.#outcomes.release(claim);
  }

  #start(claim: Claim): void {
    if (claim.isRevoked) return this.#outcomes.release(claim);

    const attempt = new Attempt(this.#site, claim);
    const { timeoutMs } = claim.definition;
    const expire = () => {
      const error = new DOMException(`The job took over ${timeoutMs} ms`, "TimeoutError");
      attempt.abort(error);
      this.#fail(attempt, error);
    };
    const timer = timeoutMs > 0 ? this.#setup.clock.after(timeoutMs, expire) : undefined;
    this.#running.set(attempt, timer);
    this.#runInSpan(attempt).then(
      () => this.#succeed(attempt),
      (error) => this.#fail(attempt, error),
    );
  }

  #runInSpan(attempt: Attempt): Promise<void> {
    const { claim } = attempt;
    const parent = parentOf(claim) ?? null;
    const tracer = this.#setup.tracer ?? (parent && OTEL_TRACER);
    if (tracer === null) return attempt.run();

    const { name } = claim.definition;
    const attributes = { "messaging.destination.name": name, "messaging.message.id": claim.id };
    return tracer.run(`process ${name}`, () => attempt.run(), {
      kind: "consumer",
      parent,
      attributes,
    });
  }

  /** Frees an attempt's place. Returns `false` if a timeout or a shutdown has done so before. */
  #end(attempt: Attempt): boolean {
    this.#running.get(attempt)?.cancel();
    return this.#running.delete(attempt);
  }

  #succeed(attempt: Attempt): void {
    if (!this.#end(attempt)) return;
    this.#done++;
    if (attempt.isCommitted) this.#forget([attempt.claim]);
    // A handler that was told to stop may have returned without doing its work.
    else if (attempt.claim.isRevoked) this.#outcomes.release(attempt.claim);
    else this.#outcomes.finish(attempt.claim);
    this.#fill();
  }

  #fail(attempt: Attempt, error: unknown): void {
    if (!this.#end(attempt)) return;
    this.#failed++;
    const { claim, isCommitted } = attempt;
    const { name, retries, backoff } = claim.definition;
    const isLast = isCommitted || claim.failures >= retries;
    const details = { job: name, id: claim.id, attempt: attempt.number, error };
    this.#log(logEntry(isLast ? "error" : "warn", JOB_FAILED, details));

    const delayMs = isLast ? undefined : Math.ceil(backoffMs(claim.failures, backoff));
    if (isCommitted) this.#forget([claim]);
    else this.#outcomes.fail(claim, describeThrown(error), delayMs);
    this.#fill();
  }

  /** Lets go of jobs whose outcome is stored. */
  #forget(claims: readonly Claim[]): void {
    for (const claim of claims) {
      this.#held.delete(claim);
      if (claim.definition.concurrency !== undefined) this.#mayHaveJobs = true;
      if (claim !== this.#suspect) continue;
      this.#suspect = undefined;
      this.#mayHaveSuspects = true;
    }
    this.#fill();
  }

  async #renew(): Promise<void> {
    const { store, leaseMs } = this.#site;
    try {
      if (this.#held.size > 0) {
        await this.#renewals.run(async (runner) => {
          for (const [lease, claims] of Map.groupBy(this.#held, ({ lease }) => lease)) {
            const kept = await store.renew(runner, lease, claims.map(({ id }) => id), leaseMs);
            this.#revoke(claims.filter(({ id }) => !kept.has(id)));
          }
        });
      }
      this.#renewedMs = this.#setup.clock.monotonic();
    } catch (error) {
      this.#report(error);
    }
  }

  /** Keeps jobs from starting, and aborts those that run, unless their transaction decides. */
  #revoke(claims: readonly Claim[]): void {
    if (claims.length === 0) return;
    for (const claim of claims) claim.isRevoked = true;
    for (const attempt of this.#running.keys()) {
      const isFinishing = attempt.isCommitted || attempt.open !== undefined;
      if (attempt.claim.isRevoked && !isFinishing) attempt.abort(lostLease());
    }
  }

  #report(error: unknown): void {
    if (this.#givenUp.signal.aborted) return;
    this.#lastErrorMs = this.#setup.clock.monotonic();
    this.#log(logEntry("error", "cannot reach the tables of jobs", { error }));
    if (error instanceof DatabaseError && error.code === "closed") {
      this.#givenUp.abort();
      this.#stop();
    }
  }

  async #shutDown(): Promise<void> {
    const { shutdownTimeoutMs = 8_000, signal, clock } = this.#setup;
    this.#isClosing = true;
    signal?.removeEventListener("abort", this.#stop);
    this.#notices.close();
    this.#handBack?.cancel();
    this.#handBackWaiting();

    const onIdle = this.#onIdle;
    const idle = new Promise<void>((resolve) => this.#onIdle = resolve).then(onIdle);
    if (!this.#isIdle && shutdownTimeoutMs > 0) {
      await deadline(idle, shutdownTimeoutMs, noop, clock);
    }

    for (const attempt of this.#running.keys()) {
      this.#end(attempt);
      attempt.abort(new DOMException("The worker has stopped", "AbortError"));
      this.#outcomes.release(attempt.claim);
    }
    for (const timer of this.#timers) timer.cancel();

    const written = Promise.all([this.#isIdle || idle, this.#polling, this.#renewing]);
    await deadline(written, LAST_WRITES_MS, noop);
    this.#givenUp.abort();
  }
}

/** Returns the errors that are gathered in an `AggregateError`, also a nested one or a cause. */
function innerErrorsOf(error: unknown): unknown[] {
  const inner: unknown[] = [];
  const seen = new Set([error]);
  for (const current of seen) {
    if (seen.size > MAX_INNER_ERRORS) break;
    if (current instanceof Error && current.cause !== undefined) seen.add(current.cause);
    if (!(current instanceof AggregateError)) continue;
    for (const part of current.errors.slice(0, MAX_INNER_ERRORS - inner.length)) {
      inner.push(part);
      seen.add(part);
    }
  }
  return inner;
}

/** A handler may throw anything, even a value that has no text. */
function describeThrown(error: unknown): string {
  try {
    // Only their first lines, so that the stack of one does not crowd out the others.
    const inner = innerErrorsOf(error).map((part) => describeError(part).split("\n", 1)[0]);
    return [describeError(error), ...inner].join("\nContains: ");
  } catch {
    return "A value that cannot be described";
  }
}
