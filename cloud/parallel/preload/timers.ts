/** The timers that a test file leaves behind. A hook of `node:async_hooks` would slow down every promise. */
import { syncBuiltinESMExports } from "node:module";
import timers from "node:timers";
import { findCallingFile, isOfRuntime, isProjectFile } from "./calling_files.ts";
import type { ProjectCode } from "./project_code.ts";
import { wrapMethod } from "./wrappers.ts";

const { clearTimeout, process } = globalThis;
const { getActiveResourcesInfo, uptime } = process;

/** A stack trace costs as much as ten timers, so only this many get one at once, and then so many a second. */
const TRACE_BURST = 200;
const TRACES_PER_SECOND = 500;
/** Beyond its traces, a file reads the clock only for one of this many timers. */
const TIMERS_PER_REFILL = 64;
/** This many timers in a row with one delay, faster than their traces are earned, come from a busy loop. */
const LOOP_TIMERS = 32;
const MIN_PRUNED_COUNT = 256;
/** A package's interval that is this slow, and lets the process exit, is how it tidies its own state. */
const MIN_TIDYING_MS = 1_000;
/** The timers of these pools only close an idle connection, which the reset does too. */
const CONNECTION_POOL = /[\\/]node_modules[\\/](?:pg-pool|postgres)[\\/]/;

type Timer = NodeJS.Timeout & {
  readonly _destroyed: boolean;
  readonly _onTimeout: unknown;
  readonly _repeat: number | null;
};

/** The file that has started a timer, or a package that was loading. */
interface Origin {
  readonly file: string;
  readonly isLoading: boolean;
}

function countActive(): number {
  return getActiveResourcesInfo().filter((name) => name === "Timeout").length;
}

function isTidying(timer: Timer): boolean {
  return !timer.hasRef() && (timer._repeat === null || timer._repeat >= MIN_TIDYING_MS);
}

export class Timers {
  /** Tells whether a package is loading. */
  isLoading: () => boolean = () => false;
  readonly #origins = new WeakMap<Timer, Origin>();
  /** The code of the pools' callbacks. A busy pool starts more timers than get a trace. */
  readonly #poolCallbacks = new Set<string>();
  /** The code of the callbacks of Vitest, whose timers may come after a file has used up its traces. */
  readonly #runtimeCallbacks = new Set<string>();
  /** Those that stay from one file to the next. */
  #kept: Timer[] = [];
  #started: Timer[] = [];
  /** Most timers are cleared before the next one starts, and so never get into the list. */
  #latest: Timer | undefined;
  #delay: unknown;
  #delaySinceSeconds = 0;
  #repeatCount = 0;
  #isInLoop = false;
  #startCount = 0;
  #pruneAtCount = MIN_PRUNED_COUNT;
  #traceCount = TRACE_BURST;
  #refilledAtSeconds = uptime();
  #unseenCount = 0;

  /** Call this before Vitest loads. It keeps copies of the functions, and puts them back after fake timers. */
  constructor() {
    for (const name of ["setTimeout", "setInterval"] as const) {
      wrapMethod(
        timers,
        name,
        (start) => (...args) => this.#note(start(...args) as Timer, args[1]),
      );
      Reflect.set(globalThis, name, timers[name]);
    }
    syncBuiltinESMExports();
  }

  begin(): void {
    this.#isInLoop = false;
    this.#traceCount = TRACE_BURST;
    this.#unseenCount = this.#countUnseen();
  }

  /** Stops the project's timers. Returns a reason if a package needs one that cannot stay. */
  sweep(code: ProjectCode): string | undefined {
    let doubt: string | undefined;
    this.#listLatest();
    for (const timer of this.#started.splice(0)) {
      if (timer._destroyed) continue;
      const fate = this.#chooseFate(timer, code);

      if (fate === "keep") this.#kept.push(timer);
      else clearTimeout(timer);
      if (fate === "doubt") doubt = "a package had a timer running";
    }
    return doubt;
  }

  /** Tells whether a timer is left that we cannot stop, such as one of `node:timers/promises`. */
  hasUnseen(): boolean {
    return this.#countUnseen() > this.#unseenCount;
  }

  #countUnseen(): number {
    this.#listLatest();
    this.#kept = this.#kept.filter((timer) => !timer._destroyed);
    const seen = [...this.#kept, ...this.#started];
    return countActive() - seen.filter((timer) => !timer._destroyed && timer.hasRef()).length;
  }

  #chooseFate(timer: Timer, code: ProjectCode): "stop" | "keep" | "doubt" {
    const origin = this.#origins.get(timer);
    if (origin === undefined) {
      const callback = timer._onTimeout;
      if (code.defines(callback) || this.#poolCallbacks.has(String(callback))) return "stop";
      if (timer._repeat === null && this.#runtimeCallbacks.has(String(callback))) return "keep";
      return isTidying(timer) ? "keep" : "doubt";
    }

    const { file, isLoading } = origin;
    if (isProjectFile(file) || CONNECTION_POOL.test(file)) return "stop";
    if (isLoading) return "keep";
    // An interval of Vitest may be that of a `vi.waitFor()` that nobody has awaited.
    if (isOfRuntime(file) && timer._repeat === null) return "keep";
    return isTidying(timer) && !code.defines(timer._onTimeout) ? "keep" : "doubt";
  }

  #note(timer: Timer, delay: unknown): Timer {
    if (this.#latest?._destroyed === false) this.#listLatest();
    this.#latest = timer;
    if (this.#isInLoop && delay === this.#delay) return timer;

    this.#detectLoop(delay);
    if (++this.#startCount % TIMERS_PER_REFILL === 0) this.#refill();
    if (this.#traceCount >= 1) this.#trace(timer);
    return timer;
  }

  #listLatest(): void {
    if (this.#latest === undefined) return;
    const count = this.#started.push(this.#latest);
    this.#latest = undefined;

    if (count >= this.#pruneAtCount) {
      this.#started = this.#started.filter((started) => !started._destroyed);
      this.#pruneAtCount = Math.max(MIN_PRUNED_COUNT, 2 * this.#started.length);
    }
  }

  /** A busy loop gets no further traces, which leaves them to the timers after it. */
  #detectLoop(delay: unknown): void {
    this.#repeatCount = delay === this.#delay ? this.#repeatCount + 1 : 0;
    this.#delay = delay;
    this.#isInLoop = false;

    if (this.#repeatCount === 1) this.#delaySinceSeconds = uptime();
    if (this.#repeatCount === LOOP_TIMERS) {
      this.#isInLoop = (uptime() - this.#delaySinceSeconds) * TRACES_PER_SECOND < LOOP_TIMERS;
      this.#repeatCount = 0;
    }
  }

  #trace(timer: Timer): void {
    this.#traceCount--;
    const file = findCallingFile();
    this.#origins.set(timer, { file, isLoading: this.isLoading() });

    const isOfPool = CONNECTION_POOL.test(file);
    if (!isOfPool && !isOfRuntime(file)) return;
    const callbacks = isOfPool ? this.#poolCallbacks : this.#runtimeCallbacks;
    const text = String(timer._onTimeout);
    if (!text.includes("[native code]")) callbacks.add(text);
  }

  #refill(): void {
    const nowSeconds = uptime();
    const earned = (nowSeconds - this.#refilledAtSeconds) * TRACES_PER_SECOND;
    this.#traceCount = Math.min(TRACE_BURST, this.#traceCount + earned);
    this.#refilledAtSeconds = nowSeconds;
  }
}
