/** Counts the callbacks that may outlive their connections: of streams, WebSockets and HTTP/2 requests. */
import type { AsyncLocalStorage } from "node:async_hooks";
import { builtIn } from "../../_internal/built_in.ts";
import { deadline } from "../../_internal/time.ts";

/** For a busy handler. Well below the ten seconds after which Docker kills a process. */
const BUSY_GRACE_MS = 3_000;
/** For any other, which may be cleaning up, or only sleeping between two sends. */
const IDLE_GRACE_MS = 250;

const byClosingSignal = new WeakMap<AbortSignal, RunningHandlers>();
let callers: AsyncLocalStorage<RunningHandler> | undefined;

/** The callbacks of one stream, WebSocket or request. */
export class RunningHandler {
  readonly server: RunningHandlers;
  #pending = 0;
  #isBusy = false;
  #isReleased = false;

  constructor(server: RunningHandlers) {
    this.server = server;
  }

  /** Calls `work` so that it, and all that it starts, counts as this handler's code. */
  enter<Result>(work: () => Result): Result {
    const hooks = callers === undefined ? builtIn("node:async_hooks") : undefined;
    if (hooks !== undefined) callers = new hooks.AsyncLocalStorage();
    return callers === undefined ? work() : callers.run(this, work);
  }

  /** Counts the handler until a result settles. A failure is left for the caller to report. */
  add(result: Promise<unknown>): void {
    const end = (): void => this.#update(this.#pending - 1, this.#isBusy);
    this.#update(this.#pending + 1, this.#isBusy);

    // A subclass may be the shutdown's own promise, which has to see who waits for it.
    if (result.constructor === Promise) result.then(end, end);
    else this.enter(() => result.then(end, end));
  }

  /** Notes that the handler has been given a message or a request, which must not be lost. */
  noteWork(): void {
    this.#update(this.#pending, true);
  }

  /** Notes that the handler has answered, if the code that sends is its own. */
  noteSend(): void {
    if (this.#isBusy && callers?.getStore() === this) this.#update(this.#pending, false);
  }

  /** Stops counting the handler for good. */
  release(): void {
    this.#update(0, false);
    this.#isReleased = true;
  }

  #update(pending: number, isBusy: boolean): void {
    if (this.#isReleased) return;

    const running = Number(pending > 0) - Number(this.#pending > 0);
    const busy = Number(pending > 0 && isBusy) - Number(this.#pending > 0 && this.#isBusy);
    this.#pending = pending;
    this.#isBusy = isBusy;
    this.server.adjust(running, busy);
  }
}

/** One server's handlers. It holds none of them, so a handler that never ends can be collected. */
export class RunningHandlers {
  #running = 0;
  #busy = 0;
  #hasProgressed = false;
  #onDone: (() => void) | undefined;

  /** `closing` is the signal that the server gives its requests as `info.closing`. */
  constructor(closing: AbortSignal) {
    byClosingSignal.set(closing, this);
  }

  /** Makes a handler of a request's server, if that is one of this package. */
  static open(closing: AbortSignal | undefined): RunningHandler | undefined {
    const server = closing && byClosingSignal.get(closing);
    return server && new RunningHandler(server);
  }

  /** Changes the numbers of handlers that run, and of those among them that are busy. */
  adjust(running: number, busy: number): void {
    this.#running += running;
    this.#busy += busy;
    if (this.#running === 0 || (busy < 0 && this.#busy === 0)) this.#onDone?.();
  }

  /** Notes that a handler has taken a queued message, so it is not stuck. */
  noteProgress(): void {
    this.#hasProgressed = true;
  }

  /** Stops counting the handler whose code is running, since it waits for the shutdown. */
  releaseCaller(): void {
    const caller = callers?.getStore();
    if (caller?.server === this) caller.release();
  }

  /**
   * Waits until all have ended or `leftMs()` is used up. A handler may be endless by design, so this
   * also gives up after a grace period in which none has taken a queued message.
   *
   * @returns The number of handlers left that deserve a warning: without `graceMs`, the busy ones.
   */
  async wait(graceMs: number | undefined, leftMs: () => number): Promise<number> {
    while (this.#running > 0 && leftMs() > 0) {
      this.#hasProgressed = false;
      const waitMs = graceMs ?? (this.#busy > 0 ? BUSY_GRACE_MS : IDLE_GRACE_MS);
      const done = new Promise<boolean>((resolve) => this.#onDone = () => resolve(true));
      const isDone = await deadline(done, Math.min(waitMs, leftMs()), () => false);
      if (!isDone && !this.#hasProgressed) break;
    }
    return graceMs === undefined ? this.#busy : this.#running;
  }
}
