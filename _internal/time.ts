/**
 * Clocks and timers. A server in a test's process must behave like one in a container, so
 * {@linkcode systemClock} keeps the runtime's own functions, which fake timers cannot replace.
 */

/**
 * A timer that a {@linkcode Clock} has started.
 *
 * @category Shared types
 */
export interface Timer {
  /** Stops the timer. Later calls do nothing. */
  cancel(): void;
  /** Lets the process exit while the timer is pending, and returns the timer. */
  unref(): Timer;
}

/**
 * A source of time and timers: the `clock` option of every server.
 *
 * @category Shared types
 */
export interface Clock {
  /** Returns the time in whole epoch milliseconds. It jumps when the system's clock is set. */
  now(): number;
  /** Whether `now()` stands still, while `monotonic()` and the timers run on. */
  readonly isFrozen?: boolean;
  /** Returns milliseconds from an arbitrary origin. It never goes back: use it for durations. */
  monotonic(): number;
  /** Calls `run` once after `delayMs`, or never if that is `Infinity`. */
  after(delayMs: number, run: () => void): Timer;
  /** Calls `run` every `intervalMs` until the timer is cancelled. */
  every(intervalMs: number, run: () => void): Timer;
}

/** The runtime fires a timer with a longer delay at once. */
const MAX_DELAY_MS = 2 ** 31 - 1;

interface RuntimeTimers {
  setTimeout(run: () => void, delayMs: number): unknown;
  clearTimeout(handle: never): void;
  setInterval(run: () => void, intervalMs: number): unknown;
  clearInterval(handle: never): void;
}

class RuntimeTimer implements Timer {
  readonly #runtime: RuntimeTimers;
  readonly #repeats: boolean;
  #handle: unknown;
  #holdsProcess = true;

  constructor(runtime: RuntimeTimers, delayMs: number, run: () => void, repeats: boolean) {
    this.#runtime = runtime;
    this.#repeats = repeats && delayMs <= MAX_DELAY_MS;
    if (this.#repeats) this.#handle = runtime.setInterval(run, delayMs);
    else if (!repeats) this.#start(delayMs, run);
    else {
      const again = () => {
        this.#start(delayMs, again);
        run();
      };
      this.#start(delayMs, again);
    }
  }

  #start(delayMs: number, run: () => void): void {
    if (delayMs === Infinity) return;
    this.#handle = delayMs > MAX_DELAY_MS
      ? this.#runtime.setTimeout(() => this.#start(delayMs - MAX_DELAY_MS, run), MAX_DELAY_MS)
      : this.#runtime.setTimeout(run, delayMs > 0 ? delayMs : 0);
    if (!this.#holdsProcess) this.unref();
  }

  cancel(): void {
    if (this.#repeats) this.#runtime.clearInterval(this.#handle as never);
    else this.#runtime.clearTimeout(this.#handle as never);
  }

  unref(): Timer {
    this.#holdsProcess = false;
    // The handles of fake timers can be plain numbers.
    (this.#handle as { unref?(): void } | undefined)?.unref?.();
    return this;
  }
}

interface RealTimers extends RuntimeTimers {
  setImmediate(run: () => void): unknown;
}

/** `Date` can be mocked before this file is loaded. */
const isDateReal = String(Date.now).includes("[native code]");
/** Deno takes 25 ms to load `process` and `node:timers`, which a short program may never need. */
const loadsLazily = "Deno" in globalThis && isDateReal;

let loadedTimers: RealTimers | undefined;

/**
 * Returns copies of the runtime's timers, since the mocks of `node:test` and Sinon also patch
 * `node:timers`. In a browser, and on Node.js before 20.16, the globals take that module's place.
 */
function realTimers(): RealTimers {
  if (loadedTimers !== undefined) return loadedTimers;
  const source = globalThis.process?.getBuiltinModule?.("node:timers") ?? globalThis;
  const copy = (name: keyof RealTimers) => {
    const found = Reflect.get(source as object, name);
    // Sinon's fake keeps the original. A browser refuses these as methods of another object.
    return (found?.clock?.[`_${name}`] ?? found)?.bind(globalThis);
  };
  return loadedTimers = {
    setTimeout: copy("setTimeout"),
    clearTimeout: copy("clearTimeout"),
    setInterval: copy("setInterval"),
    clearInterval: copy("clearInterval"),
    setImmediate: copy("setImmediate") ?? copy("setTimeout"),
  };
}

if (!loadsLazily) realTimers();
const realPerformance = loadsLazily
  ? performance
  : globalThis.process?.getBuiltinModule?.("node:perf_hooks")?.performance ?? performance;
const monotonic = realPerformance.now.bind(realPerformance);
const originMs = realPerformance.timeOrigin;

/** The real time, whatever a test has done to `Date` and the global timers. */
export const systemClock: Clock = {
  now: isDateReal ? Date.now : () => Math.floor(originMs + monotonic()),
  monotonic,
  after: (delayMs, run) => new RuntimeTimer(realTimers(), delayMs, run, false),
  every: (intervalMs, run) => new RuntimeTimer(realTimers(), intervalMs, run, true),
};

const LoadedDate = Date;
const loadedPerformance = performance;
/** How far fake dates have moved the caller's monotonic time beyond the real one. */
let leadMs = 0;
/** The last reading under a fake `Date`, while one is in place. */
let faked: { epochMs: number; monotonicMs: number } | undefined;

/** Whether `Date` and the timers are fakes and `performance` is not, as under `FakeTime`. */
function followsFakeDate(): boolean {
  if (Date === LoadedDate || performance !== loadedPerformance) return false;
  // A date that is merely pinned, beside real timers, must not stop the time.
  const timers = globalThis.process?.getBuiltinModule?.("node:timers");
  return globalThis.setTimeout as unknown !== timers?.setTimeout;
}

/** Under a fake `Date`, its steps forward count, from the first reading on. */
function callerMonotonic(): number {
  if (!followsFakeDate()) {
    faked = undefined;
    return performance.now() + leadMs;
  }

  const epochMs = Date.now();
  faked ??= { epochMs, monotonicMs: performance.now() + leadMs };
  faked.monotonicMs += Math.max(0, epochMs - faked.epochMs);
  faked.epochMs = epochMs;
  leadMs = Math.max(leadMs, faked.monotonicMs - performance.now());
  return faked.monotonicMs;
}

/**
 * The time as the calling program sees it, fake timers included. It is for what belongs to the
 * application, such as the TTL of an in-process cache or the expiry of a token, and not for servers
 * and connections.
 */
export const callerClock: Clock = {
  now: () => Date.now(),
  monotonic: callerMonotonic,
  after: (delayMs, run) => new RuntimeTimer(globalThis, delayMs, run, false),
  every: (intervalMs, run) => new RuntimeTimer(globalThis, intervalMs, run, true),
};

/** The latest result of `preciseNow()` for a clock, and what to add to its monotonic time for the next. */
const readings = /* @__PURE__ */ new WeakMap<Clock, { originMs: number; latestMs: number }>([
  [systemClock, { originMs, latestMs: 0 }],
]);
/** The greatest fraction of a millisecond. Microseconds that are rounded stay within it too. */
const LAST_FRACTION = 0.9992;
/** The part of a millisecond in which a reading lands when the fraction has fallen behind. */
const CATCH_UP_MS = 1 / 16;

/**
 * Returns a clock's time in epoch milliseconds with a fraction, exact to a quarter of a microsecond.
 * The whole part is `clock.now()`, so it follows a test's clock and changes of the system's time.
 * The fraction comes from the monotonic time, and never goes back within a millisecond.
 */
export function preciseNow(clock: Clock = systemClock): number {
  if (clock.isFrozen) return clock.now();

  // In this order, a pause between the two readings can only move the result forward.
  const elapsedMs = clock.monotonic();
  const wholeMs = Math.floor(clock.now());
  let reading = readings.get(clock);
  if (reading === undefined) readings.set(clock, reading = { originMs: NaN, latestMs: 0 });

  let timeMs = reading.originMs + elapsedMs;
  if (!(timeMs >= wholeMs && timeMs < wholeMs + 1)) {
    // The two clocks drift apart, and one of them can be set.
    const isSlightlyAhead = timeMs >= wholeMs && timeMs < wholeMs + 2;
    timeMs = wholeMs + (isSlightlyAhead ? LAST_FRACTION : elapsedMs % CATCH_UP_MS);
    reading.originMs = timeMs - elapsedMs;
  }

  if (Math.floor(reading.latestMs) === wholeMs) timeMs = Math.max(timeMs, reading.latestMs);
  return reading.latestMs = Math.min(timeMs, wholeMs + LAST_FRACTION);
}

/** Returns {@linkcode preciseNow} in whole microseconds. */
export function nowMicros(clock: Clock = systemClock): number {
  return Math.floor(preciseNow(clock) * 1_000);
}

/** Returns the nanoseconds that a time has beyond its whole milliseconds. */
export function nanosOf(timeMs: number): number {
  return Math.floor((timeMs - Math.floor(timeMs)) * 1e6);
}

/** Formats epoch milliseconds as in RFC 3339, with nine digits after the second. */
export function formatPreciseTime(timeMs: number): string {
  const nanos = String(nanosOf(timeMs)).padStart(6, "0");
  return new Date(Math.floor(timeMs)).toISOString().replace("Z", `${nanos}Z`);
}

const RESOLVED = /* @__PURE__ */ Promise.resolve();

/** Calls `run` in a microtask. Jest's fake timers hold back `queueMicrotask()`, but not this. */
export function microtask(run: () => void): void {
  RESOLVED.then(run);
}

/** Calls `run` in the next round of the event loop, like the real `setImmediate()`. */
export function immediate(run: () => void): void {
  realTimers().setImmediate(run);
}

/** Options of {@linkcode sleep}. */
export interface SleepOptions {
  /** Ends the wait early. */
  signal?: AbortSignal | undefined;
  /** Default: {@linkcode systemClock}. */
  clock?: Clock | undefined;
}

/**
 * Resolves after `delayMs`, or as soon as the signal aborts. It never rejects: a caller that must
 * fail follows it with `signal.throwIfAborted()`. Unlike `delay()` of `@std/async`, it ignores fake
 * timers.
 */
export function sleep(delayMs: number, options: SleepOptions = {}): Promise<void> {
  const { signal, clock = systemClock } = options;
  if (signal?.aborted) return RESOLVED;
  return new Promise((resolve) => {
    const end = () => {
      timer.cancel();
      signal?.removeEventListener("abort", end);
      resolve();
    };
    const timer = clock.after(delayMs, end);
    signal?.addEventListener("abort", end);
  });
}

/** Waits for a promise for at most `timeoutMs`; then returns or throws what `onTimeout` does. */
export async function deadline<Result, Late>(
  promise: Promise<Result>,
  timeoutMs: number,
  onTimeout: () => Late,
  clock: Clock = systemClock,
): Promise<Result | Late> {
  const late = Promise.withResolvers<void>();
  const timer = clock.after(timeoutMs, late.resolve);
  try {
    return await Promise.race([promise, late.promise.then(onTimeout)]);
  } finally {
    timer.cancel();
  }
}

/** Like `AbortSignal.timeout()`, on a clock. Disposing of the result stops its timer. */
export function timeoutSignal(
  timeoutMs: number,
  clock: Clock = systemClock,
): Disposable & { readonly signal: AbortSignal } {
  const controller = new AbortController();
  const expire = () => controller.abort(new DOMException("Signal timed out.", "TimeoutError"));
  const timer = clock.after(timeoutMs, expire).unref();
  return { signal: controller.signal, [Symbol.dispose]: () => timer.cancel() };
}
