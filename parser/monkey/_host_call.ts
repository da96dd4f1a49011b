/** Calls of the host's functions, and waiting for those that return a promise. */
import { messageOf } from "../../_internal/message_of.ts";
import { systemClock, type Timer } from "../../_internal/time.ts";
import type { Runtime } from "./_runtime.ts";
import { MonkeyError } from "./errors.ts";
import { fromHost, type HostInput, type HostValue, toHost } from "./host.ts";
import { MonkeyBuiltin, type Value } from "./values.ts";

/** How often the time limit and the signals are checked during a wait. */
const CHECK_EVERY_MS = 8;

/** Thrown by a host function that returned a promise. The VM pauses where it can; elsewhere this ends the run. */
export class PendingCall extends MonkeyError {
  readonly callee: MonkeyBuiltin;
  readonly #promise: Promise<HostInput | void>;

  constructor(callee: MonkeyBuiltin, promise: Promise<HostInput | void>) {
    super(
      `${callee.name} returned a promise: only runAsync() waits for it, and not inside ` +
        "try, map, filter, reduce, sort or import",
      "denied",
    );
    this.callee = callee;
    this.#promise = promise;
    promise.catch(() => {}); // the run may be over when it rejects
  }

  /** Waits for the result, within the limits of the run. */
  async result(runtime: Runtime): Promise<Value> {
    let timer: Timer | undefined;
    const interrupted = new Promise<never>((_, reject) => {
      timer = systemClock.every(CHECK_EVERY_MS, () => {
        const error = runtime.interruption();
        if (error !== undefined) reject(error);
      });
    });
    try {
      return fromHost(runtime, await Promise.race([this.#promise, interrupted]) ?? null);
    } catch (error) {
      const { sites, depth } = runtime;
      throw runtime.attach(hostFailure(this.callee.name, error), sites[depth]!, depth);
    } finally {
      timer?.cancel();
    }
  }
}

/** Turns an exception of the host into an error of the program, with the exception as its `cause`. */
export function hostFailure(prefix: string, cause: unknown): MonkeyError {
  if (cause instanceof MonkeyError) return cause;
  return new MonkeyError(`${prefix}: ${messageOf(cause)}`, "runtime", undefined, { cause });
}

/** Wraps a function of the host for programs to call. */
export function hostBuiltin(
  name: string,
  fn: (...args: HostValue[]) => HostInput | void,
): MonkeyBuiltin {
  const builtin: MonkeyBuiltin = new MonkeyBuiltin(name, (runtime, args) => {
    try {
      const result = fn(...args.map((arg) => toHost(arg, runtime))) ?? null;
      if (result instanceof Promise) throw new PendingCall(builtin, result);
      return fromHost(runtime, result);
    } catch (error) {
      throw hostFailure(name, error);
    }
  }, true);
  return builtin;
}
