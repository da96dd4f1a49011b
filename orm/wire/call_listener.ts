import { bindContext } from "../../_internal/async_context.ts";
import { callSafely } from "../../_internal/call_safely.ts";
import { outsideTrace } from "../../_internal/trace/active_trace.ts";
import { outsideTransaction } from "../base/enclosing.ts";

/** Calls a program's listener. Its failure is printed, and ends neither the connection nor the process. */
export function callListener(name: string, call: () => unknown): void {
  callSafely(call, (error) => console.error(`The PostgreSQL listener ${name} failed:`, error));
}

/** The options of a connection that it calls on behalf of no particular query. */
export const CONNECTION_CALLBACKS = ["onNotice", "onParameter", "password", "socket"] as const;

/** Binds a callback to the caller's async context, without the trace and the transaction. */
export function bindListener<Args extends unknown[], Result>(
  callback: (...args: Args) => Result,
): (...args: Args) => Result {
  return outsideTrace(() => outsideTransaction(() => bindContext(callback)));
}

/** Returns options whose callbacks run in the caller's async context, whoever causes the call. */
export function bindCallbacks<Options extends object>(
  options: Options,
  names: readonly (keyof Options)[],
): Options {
  let bound = options;
  for (const name of names) {
    const callback = options[name];
    if (typeof callback !== "function") continue;
    if (bound === options) {
      bound = Object.setPrototypeOf({ ...options }, Object.getPrototypeOf(options));
    }
    bound[name] = bindListener(callback.bind(options)) as typeof callback;
  }
  return bound;
}
