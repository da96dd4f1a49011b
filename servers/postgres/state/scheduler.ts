import { turn } from "../../../_internal/event_loop.ts";
import { systemClock, type Timer } from "../../../_internal/time.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { Lock } from "../storage/locks.ts";
import type { StateContext } from "./context.ts";
import { milliseconds } from "./settings.ts";
import { type Task, Wait } from "./wait.ts";

/** How long a statement runs before timers, sockets and other sessions get a turn. */
const SLICE_MS = 10;
/** The units of work, roughly rows, between two looks at the clock. */
const FUEL = 2048;

/** PostgreSQL's names for waits other than those for a lock. */
export type WaitEvent = "ClientRead" | "PgSleep";

function canceled(reason: string, code = "57014"): SqlError {
  return new SqlError(code, `canceling statement due to ${reason}`);
}

/** Suspends, resumes and interrupts the statement of one session. */
export class Scheduler {
  /** Loops count it down, and call `pause()` once it is negative. */
  fuel = FUEL;
  /** Why the session has ended. */
  ended: SqlError | undefined;
  /** The lock or the event that the statement is suspended for. */
  awaited: Lock | WaitEvent | undefined;
  /** How long the statement has asked to sleep so far. */
  sleptMs = 0;
  #interruption: SqlError | undefined;
  /** The end of `statement_timeout` on the engine's monotonic clock. */
  #deadline = Infinity;
  #lastDeadline = Infinity;
  #carried: number | undefined;
  /** In real time, so that a frozen clock cannot starve other sessions. */
  #sliceStart = 0;
  #hasTurned = false;
  #synchronousCallers = 0;
  #wake: (() => void) | undefined;
  readonly #timers: Timer[] = [];

  constructor(readonly backend: StateContext) {}

  /** The number of callers on the stack that cannot be suspended. */
  get synchronousCallers(): number {
    return this.#synchronousCallers;
  }

  startStatement(now: number, timeoutMs: number): void {
    const { clock } = this.backend;
    this.#sliceStart = clock === systemClock ? now : systemClock.now();
    this.#deadline = timeoutMs > 0 ? this.#carried ?? clock.monotonic() + timeoutMs : Infinity;
  }

  endStatement(): void {
    this.sleptMs = 0;
    this.#interruption = undefined;
    this.#lastDeadline = this.#deadline;
    this.#deadline = Infinity;
  }

  /**
   * Lets the timeout of the last step run on, as after Parse, Bind or a suspended portal, or ends
   * that.
   */
  carryDeadline(isCarried: boolean): void {
    this.#carried = isCarried && this.#lastDeadline < Infinity ? this.#lastDeadline : undefined;
  }

  /** For a step that does no work, and so starts no statement. */
  checkCarriedDeadline(): void {
    if (this.#carried !== undefined && this.backend.clock.monotonic() >= this.#carried) {
      throw canceled("statement timeout");
    }
  }

  /** Makes the running statement fail at its next check. */
  interrupt(reason = canceled("user request")): void {
    if (this.backend.isActive) this.#interruption ??= reason;
    this.#wake?.();
  }

  check(): void {
    const reason = this.ended ?? this.#interruption;
    this.#interruption = undefined;
    if (reason) throw reason;
    if (this.#deadline < Infinity && this.backend.clock.monotonic() >= this.#deadline) {
      throw canceled("statement timeout");
    }
  }

  /** Runs a task without suspending it. Where it has to wait, it throws {@linkcode Wait}. */
  complete<T>(task: Task<T>): T {
    this.#synchronousCallers++;
    try {
      return task.next().value as T;
    } finally {
      this.#synchronousCallers--;
    }
  }

  /** Checks for interruptions, and whether the time slice is used up. If not, it refills the fuel. */
  isDue(): boolean {
    this.check();
    if (
      this.#synchronousCallers === 0 &&
      Math.abs(systemClock.now() - this.#sliceStart) >= SLICE_MS &&
      !this.#hasTurned
    ) return true;
    if (this.#hasTurned) this.#sliceStart = systemClock.now();
    this.#hasTurned = false;
    this.fuel = FUEL;
    return false;
  }

  turn(): Promise<void> {
    this.#hasTurned = true;
    return turn();
  }

  /** Lets the event loop turn if the time slice is used up. */
  *pause(): Task {
    while (this.isDue()) yield this.turn();
  }

  *wait<T>(promise: PromiseLike<T>, event?: WaitEvent): Task<T> {
    const settled = Promise.allSettled([promise]);
    if (this.#synchronousCallers > 0) {
      throw unsupported("an asynchronous function or table in a constraint or a definition");
    }
    let outcome!: PromiseSettledResult<T>;
    yield* this.#suspend(event, (resume) => settled.then((all) => [outcome] = all).then(resume));
    if (outcome.status === "rejected") throw outcome.reason;
    return outcome.value;
  }

  *sleep(ms: number): Task {
    if (this.#synchronousCallers > 0) throw new Wait(ms);
    this.sleptMs += ms;
    this.#announceWait();
    yield* this.#suspend("PgSleep", (resume) => this.#after(ms, resume));
  }

  /** Waits for a lock, which the transaction then holds at least until the statement ends. */
  *acquire(lock: Lock): Task {
    if (this.#synchronousCallers > 0) throw new Wait(lock);
    const { backend, backend: { transaction, database: { locks } } } = this;
    const checkDeadlock = () => {
      if (!locks.isDeadlocked(lock)) return locks.reorderQueues();
      backend.database.counts.deadlocks++;
      this.interrupt(new SqlError("40P01", "deadlock detected"));
    };
    this.#announceWait();
    yield* this.#suspend(lock, (resume) => {
      if (locks.isUpgradeDeadlock(lock)) return checkDeadlock();
      this.#after(
        milliseconds(backend.setting("lock_timeout")) || Infinity,
        () => this.interrupt(canceled("lock timeout", "55P03")),
      );
      this.#after(milliseconds(backend.setting("deadlock_timeout")), checkDeadlock);
      locks.enqueue(lock, () => {
        transaction.holdForStatement([lock]);
        resume();
      });
    });
  }

  #announceWait(): void {
    this.backend.deliverNotices();
    this.backend.client.waiting?.();
  }

  #after(ms: number, action: () => void): void {
    if (ms < Infinity) this.#timers.push(this.backend.clock.after(Math.max(0, ms), action));
  }

  *#suspend(awaited: Lock | WaitEvent | undefined, start: (resume: () => void) => unknown): Task {
    const { backend } = this;
    this.check();
    this.awaited = awaited;
    yield new Promise<void>((resolve) => {
      const resume = this.#wake = () => {
        if (this.#wake !== resume) return;
        this.#wake = this.awaited = undefined;
        for (const timer of this.#timers.splice(0)) timer.cancel();
        backend.database.locks.dequeue(backend.pid);
        resolve();
      };
      this.#after(
        this.#deadline - backend.clock.monotonic(),
        () => this.interrupt(canceled("statement timeout")),
      );
      start(resume);
    });
    // A promise that was already settled has not let the event loop turn.
    yield* this.pause();
  }
}
