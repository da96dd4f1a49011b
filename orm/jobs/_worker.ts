/**
 * Claims jobs, runs them, and keeps their leases.
 *
 * Jobs that have proved quick are claimed ahead, many in one statement. A crash therefore costs many
 * jobs their leases, and does not show the culprit. So a job that has lost several is a suspect, and
 * runs by itself. Only a crash during that run fails it.
 */
import { bindContext } from "../../_internal/async_context.ts";
import { backoffMs } from "../../_internal/backoff.ts";
import { formatTextLog, type Log, logEntry, safeLog } from "../../_internal/log.ts";
import { describeError } from "../../_internal/log_text.ts";
import { type Clock, deadline, immediate, systemClock, type Timer } from "../../_internal/time.ts";
import { OTEL_TRACER } from "../../_internal/trace/active_trace.ts";
import type { Database } from "../database.ts";
import { DatabaseError } from "../errors.ts";
import { Attempt, type Host, lostLease } from "./_attempt.ts";
import { type Claim, claimJobs } from "./_claims.ts";
import type { Definition } from "./_definition.ts";
import { Gate } from "./_gate.ts";
import { Leases } from "./_leases.ts";
import { Notices } from "./_notices.ts";
import { parentOf } from "./_origin.ts";
import { Outcomes } from "./_outcomes.ts";
import { type Names, Schedules } from "./_schedules.ts";
import { Site } from "./_site.ts";
import type { Statements } from "./_statements.ts";
import type { JobWorker, JobWorkerOptions, JobWorkerStats } from "./types.ts";

const DEFAULT_CONCURRENCY = 10;
const DEFAULT_POLL_MS = 1_000;
/** The part of a pool that jobs may fill. */
const POOL_SHARE = 0.8;
/** A job is a suspect after this many lost leases. */
const SUSPECT_CRASHES = 4;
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

export interface WorkerSetup extends JobWorkerOptions, Names {
  readonly db: Database;
  readonly statements: Statements;
  readonly clock: Clock;
}

export class Worker implements JobWorker {
  readonly finished: Promise<void>;
  /** Makes the worker look for jobs. It does so in its own context, whoever calls. */
  readonly wake: () => void;
  /** Tells the worker of cancelled jobs, which it would otherwise learn of at the next renewal. */
  readonly cancel: (ids: ReadonlySet<string>) => void;

  readonly #setup: WorkerSetup;
  readonly #site: Site;
  readonly #leases: Leases;
  readonly #log: Log;
  readonly #outcomes: Outcomes;
  readonly #schedules: Schedules;
  readonly #notices: Notices;
  readonly #timers: Timer[] = [];
  /** For each name that a rate holds back, the timer of its next turn. */
  readonly #rateTimers = new Map<Definition, Timer>();
  readonly #stopped = Promise.withResolvers<void>();
  readonly #givenUp = new AbortController();
  readonly #stop: () => void;

  /** These depend on the size of the pool, and are set before the first job. */
  #host!: Host;
  #concurrency = 0;
  /** The most jobs of one name that run at once. */
  #nameConcurrency = 0;

  /** Every job whose lease the worker holds: waiting, running, or with an outcome to write. */
  readonly #held = new Set<Claim>();
  /** The jobs that were claimed ahead, the most urgent last. */
  readonly #waiting: Claim[] = [];
  /** The jobs that go back, until that is written. Then they are worth another claim. */
  readonly #handedBack = new Set<Claim>();
  /** Each with the timer of its timeout. */
  readonly #running = new Map<Attempt, Timer | undefined>();
  readonly #runningByName = new Map<Definition, number>();
  /** No other job starts while there is one. `startByMs` ends its wait for those that are running. */
  #suspect: { readonly claim: Claim; startByMs: number | undefined } | undefined;
  #handBack: Timer | undefined;
  #onIdle: () => void = noop;

  #mayHaveJobs = false;
  /** Whether jobs may wait for the last place, which the name that has all others cannot take. */
  #mayHaveOthers = false;
  /** Whether the last claim has found a job. */
  #isBusy = false;
  #isResting = false;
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
    const { db, statements, leaseMs = 30_000, listenOn = db } = setup;
    this.#setup = setup;
    this.#site = new Site(db, statements, leaseMs);
    this.#leases = new Leases(this.#site);
    this.#renewedMs = setup.clock.monotonic();
    this.#log = safeLog(setup.log ?? ((entry) => console.error(formatTextLog(entry))));
    this.finished = this.#stopped.promise;
    this.wake = bindContext(() => {
      this.#expectJobs();
      this.#fill();
    });
    this.cancel = bindContext((ids: ReadonlySet<string>) => {
      this.#revoke([...this.#held].filter((claim) => ids.has(claim.id)));
    });
    this.#stop = bindContext(() => {
      if (!this.#isClosing) this.#shutDown().finally(this.#stopped.resolve);
    });

    this.#schedules = new Schedules(this.#site, setup, setup.clock);
    this.#notices = new Notices(listenOn, this.#site.timeoutMs, this.wake);
    this.#outcomes = new Outcomes(this.#leases, {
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
    const { clock, pollMs = DEFAULT_POLL_MS, signal } = this.#setup;
    await this.#prepare();
    await this.#notices.connect().catch((error) => this.#report(error));
    if (signal?.aborted || this.#isClosing) return await this.close();

    signal?.addEventListener("abort", this.#stop);
    const poll = bindContext(() => {
      this.#polling ??= this.#poll().finally(() => this.#polling = undefined);
    });
    const probe = bindContext(() =>
      this.#notices.probe().catch((error) => this.#reportListening(error))
    );
    this.#timers.push(clock.every(pollMs, poll), clock.every(this.#site.leaseMs, probe));
    poll();
  }

  /** Runs jobs until none is due, those that they queue included. */
  async runDue(): Promise<void> {
    await this.#prepare();
    let endedBefore: number;
    do {
      endedBefore = this.#done + this.#failed;
      while (await this.#keepUp(true));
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
    const { db, definitions, concurrency, clock } = this.#setup;
    await this.#site.prepare();
    await this.#schedules.register();
    if (this.#isClosing) return;

    // A single connection cannot be divided.
    const { isSqlite, poolSize = 1 } = this.#site;
    const share = poolSize > 1 ? Math.floor(poolSize * POOL_SHARE) : Infinity;
    this.#host = { db, leases: this.#leases, gate: new Gate(isSqlite ? 1 : share, isSqlite) };
    this.#concurrency = concurrency ?? Math.min(DEFAULT_CONCURRENCY, share);
    this.#nameConcurrency = Math.max(1, this.#concurrency - (definitions.size > 1 ? 1 : 0));

    const renew = bindContext(() => {
      this.#renewing ??= this.#renew().finally(() => this.#renewing = undefined);
    });
    this.#timers.push(clock.every(this.#site.leaseMs / 3, renew));
  }

  get #isIdle(): boolean {
    return this.#claiming === undefined && this.#held.size === 0 && !this.#isResting;
  }

  /** After an outage or a stall, living workers need time to renew their leases, this one included. */
  get #mayRescue(): boolean {
    const { leaseMs } = this.#site;
    const nowMs = this.#setup.clock.monotonic();
    const isRenewalLate = this.#held.size > 0 && nowMs - this.#renewedMs > leaseMs * 2 / 3;
    return !isRenewalLate && nowMs - this.#lastErrorMs > leaseMs / 2;
  }

  /** Does the work that time brings, and returns whether more is left to do. */
  async #keepUp(mayRescue: boolean): Promise<boolean> {
    await this.#schedules.fireDeclared();

    let hasMore = false;
    for (const state of await this.#leases.findOverdueStates()) {
      if ((state === "running" || state === "cancelling") && !mayRescue) continue;
      const moved = state === "scheduled"
        ? this.#schedules.fireAdded()
        : this.#leases.advance(state);
      if (await moved) hasMore = true;
    }
    return hasMore;
  }

  async #poll(): Promise<void> {
    try {
      let hasMore = true;
      while (hasMore && !this.#isClosing) {
        hasMore = await this.#keepUp(this.#mayRescue);
        this.wake();
        if (hasMore) await new Promise<void>(immediate);
      }
    } catch (error) {
      return this.#report(error);
    }

    this.#notices.connect().catch((error) => this.#reportListening(error));
  }

  #reportListening(error: unknown): void {
    this.#log(logEntry("warn", "cannot listen for jobs", { error }));
  }

  #expectJobs(): void {
    this.#mayHaveJobs = true;
    this.#mayHaveOthers = true;
  }

  /** Starts the jobs for which there is room, and claims more if that is not all taken. */
  #fill(): void {
    if (this.#suspect !== undefined) this.#startSuspect(this.#suspect);
    else if (this.#held.size > 0 && this.#host.gate.isRestDue) this.#rest();
    else {
      while (this.#waiting.length > 0 && this.#countRoom(this.#waiting.at(-1)!.definition) > 0) {
        this.#start(this.#waiting.pop()!);
      }
      if (this.#claiming === undefined && this.#wantsJobs) {
        this.#claiming = this.#claim().then(() => {
          this.#claiming = undefined;
          this.#fill();
        });
      }
    }
    if (this.#isIdle) this.#onIdle();
  }

  /** Waits for the gate's rest, which also holds back the writes that handlers make without it. */
  #rest(): void {
    if (this.#isResting) return;
    this.#isResting = true;
    this.#host.gate.run(noop).then(() => {
      this.#isResting = false;
      this.#fill();
    });
  }

  #startSuspect(suspect: { readonly claim: Claim; startByMs: number | undefined }): void {
    const { claim, startByMs } = suspect;
    if (startByMs === undefined) return;
    if (!this.#isClosing && this.#held.size > 1 && this.#setup.clock.monotonic() < startByMs) {
      return;
    }

    suspect.startByMs = undefined;
    if (this.#isClosing) return this.#outcomes.release(claim);
    this.#leases.markSole(claim).then(
      () => this.#isClosing ? this.#outcomes.release(claim) : this.#start(claim),
      (error) => {
        this.#report(error);
        this.#outcomes.release(claim);
      },
    );
  }

  /** Returns how many more jobs of a name can start now. */
  #countRoom(definition: Definition): number {
    const ofName = this.#nameConcurrency - (this.#runningByName.get(definition) ?? 0);
    return Math.min(ofName, this.#concurrency - this.#running.size);
  }

  /** Whether one name has every place but the last. */
  get #isCrowded(): boolean {
    return this.#running.size === this.#nameConcurrency && this.#runningByName.size === 1;
  }

  get #wantsJobs(): boolean {
    if (this.#isClosing || this.#running.size >= this.#concurrency) return false;
    if (this.#held.size - this.#running.size >= MAX_UNWRITTEN) return false;
    return this.#isCrowded ? this.#mayHaveOthers : this.#mayHaveJobs;
  }

  /** Returns how many jobs to claim beyond the free places. It at most doubles from one claim to the next. */
  #countAhead(): number {
    const last = this.#lastClaim;
    this.#lastClaim = { timeMs: systemClock.monotonic(), ended: this.#done + this.#failed };
    const ended = this.#lastClaim.ended - last.ended;
    const growth = Math.min(2, AHEAD_MS / Math.max(1, this.#lastClaim.timeMs - last.timeMs));
    return Math.min(MAX_AHEAD, Math.floor(ended * growth));
  }

  async #claim(): Promise<void> {
    const { definitions } = this.#setup;
    const isCrowded = this.#isCrowded;
    const ahead = isCrowded ? 0 : this.#countAhead();
    const count = this.#concurrency - this.#running.size + ahead;
    const counts = new Map(
      definitions.values().map((definition) => {
        // A rate counts a job when it is claimed, so that job must start at once.
        const hasRate = (definition.rate ?? definition.groupRate) !== undefined;
        return [definition, this.#countRoom(definition) + (hasRate ? 0 : ahead)];
      }),
    );
    if (this.#held.size === 0 && !this.#isBusy) this.#host.gate.markRested();
    // A notice that comes during the statement sets the flag again.
    if (isCrowded) this.#mayHaveOthers = false;
    else this.#mayHaveJobs = false;

    const startMs = systemClock.monotonic();
    let claims: Claim[];
    try {
      claims = await claimJobs(this.#site, {
        definitions,
        count,
        counts,
        onRateWait: (definition, waitMs) => this.#wakeForRate(definition, waitMs),
      });
    } catch (error) {
      return this.#report(error);
    }

    const isFull = claims.length === count || Map.groupBy(claims, ({ definition }) => definition)
      .entries().some(([definition, { length }]) => length === counts.get(definition));
    if (isFull && isCrowded) this.#mayHaveOthers = true;
    else if (isFull) this.#mayHaveJobs = true;
    this.#isBusy = claims.length > 0;
    for (const claim of claims) this.#held.add(claim);

    // SQLite answers at once, so without this a backlog would keep the event loop from turning.
    if (this.#site.isSqlite) await new Promise<void>(immediate);
    // The time of the statement does not count, since smaller claims would slow the database further.
    this.#lastClaim.timeMs += systemClock.monotonic() - startMs;
    this.#accept(claims);
  }

  /** A longer wait is left to the claim that follows the next poll. */
  #wakeForRate(definition: Definition, waitMs: number): void {
    const { clock, pollMs = DEFAULT_POLL_MS } = this.#setup;
    this.#rateTimers.get(definition)?.cancel();
    if (this.#isClosing || waitMs >= pollMs) return;
    this.#rateTimers.set(definition, clock.after(waitMs, this.wake));
  }

  /** Lets claimed jobs wait for a place. If one is a suspect, all others go back. */
  #accept(claims: Claim[]): void {
    if (this.#waiting.length === 0) this.#stopHandBack();
    const claim = claims.find(({ crashes }) => crashes >= SUSPECT_CRASHES);
    this.#waiting.push(...claims.filter((other) => other !== claim).reverse());
    if (claim !== undefined) {
      this.#suspect = { claim, startByMs: this.#setup.clock.monotonic() + this.#site.leaseMs };
    }

    if (this.#isClosing || claim !== undefined) this.#handBackWaiting();
    else if (this.#waiting.length > 0) {
      this.#handBack ??= systemClock.after(HAND_BACK_MS, () => this.#handBackWaiting());
    }
  }

  #stopHandBack(): void {
    this.#handBack?.cancel();
    this.#handBack = undefined;
  }

  #handBackWaiting(): void {
    this.#stopHandBack();
    for (const claim of this.#waiting.splice(0)) {
      this.#handedBack.add(claim);
      this.#outcomes.release(claim);
    }
  }

  #start(claim: Claim): void {
    if (claim.isRevoked) return this.#outcomes.release(claim);

    const attempt = new Attempt(this.#host, claim);
    const { timeoutMs } = claim.definition;
    const expire = () => {
      const error = new DOMException(`The job took over ${timeoutMs} ms`, "TimeoutError");
      attempt.abort(error);
      this.#fail(attempt, error);
    };
    const timer = timeoutMs > 0 ? this.#setup.clock.after(timeoutMs, expire) : undefined;
    this.#running.set(attempt, timer);
    this.#addRunning(claim.definition, 1);
    this.#runInSpan(attempt).then(
      () => this.#succeed(attempt),
      (error) => this.#fail(attempt, error),
    );
  }

  #addRunning(definition: Definition, change: number): void {
    const count = (this.#runningByName.get(definition) ?? 0) + change;
    if (count === 0) this.#runningByName.delete(definition);
    else this.#runningByName.set(definition, count);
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
    if (!this.#running.delete(attempt)) return false;
    this.#addRunning(attempt.claim.definition, -1);
    return true;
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
    const { claim, isCommitted, ending } = attempt;
    if (ending?.snoozeMs !== undefined && !isCommitted) {
      this.#outcomes.snooze(claim, ending.snoozeMs);
      return this.#fill();
    }

    this.#failed++;
    const { name, retries, backoff } = claim.definition;
    const isLast = isCommitted || ending !== undefined || claim.failures >= retries;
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
      const isSuspect = claim === this.#suspect?.claim;
      if (isSuspect) this.#suspect = undefined;
      if (this.#handedBack.delete(claim) || isSuspect || claim.definition.isLimited) {
        this.#expectJobs();
      }
    }
    this.#fill();
  }

  async #renew(): Promise<void> {
    try {
      if (this.#held.size > 0) this.#revoke(await this.#leases.renew([...this.#held]));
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
    this.#handBackWaiting();
    if (this.#suspect !== undefined) this.#startSuspect(this.#suspect);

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
    for (const timer of [...this.#timers, ...this.#rateTimers.values()]) timer.cancel();

    const written = Promise.all([
      this.#isIdle || idle,
      this.#polling,
      this.#renewing,
      this.#site.probing,
    ]);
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
