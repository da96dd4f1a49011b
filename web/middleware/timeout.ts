import { checkOptions, integer, type OptionRules } from "../../_internal/options.ts";
import type { Middleware } from "../context.ts";
import { HttpError } from "../http_error.ts";
import { withEffects } from "./effects.ts";

const RULES: OptionRules<TimeoutOptions> = {
  timeoutMs: "number",
  status: integer(400, 599),
};

/**
 * Options of {@linkcode timeout}.
 *
 * @category Middleware
 */
export interface TimeoutOptions {
  /** How long the handlers below may take until there is a response, in milliseconds. */
  timeoutMs: number;
  /**
   * The status of the response when they took longer.
   *
   * @default {503}
   */
  status?: number;
}

/**
 * Sets a deadline on {@linkcode Context.signal} and answers with 503 when it passes. The handler
 * keeps running, so pass the signal to the operations that it awaits. A body that is streamed is
 * not cut.
 *
 * @example Usage
 * ```ts
 * import { App, timeout } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 * import { delay } from "@std/async";
 *
 * const app = new App();
 * app.get("/", timeout({ timeoutMs: 10 }), async (c) => {
 *   await delay(10_000, { signal: c.signal });
 *   return c.text("done");
 * });
 * assertEquals((await app.request("/")).status, 503);
 * ```
 *
 * @param options The options, or a number of milliseconds. With a number, the status is 504, as in
 * Hono.
 * @throws {RangeError} If the time is not positive, or too long for a timer (about 24 days).
 *
 * @category Middleware
 */
export function timeout(options: TimeoutOptions | number): Middleware {
  if (typeof options === "number") {
    if (arguments[1] !== undefined) {
      throw new TypeError(
        "Cannot use timeout() with an error: write timeout({ timeoutMs, status })",
      );
    }
    options = { timeoutMs: options, status: 504 };
  }
  options = checkOptions("timeout()", options, RULES);
  const { timeoutMs, status = 503 } = options;
  if (!(timeoutMs > 0 && timeoutMs <= 0x7fffffff)) {
    throw new RangeError(`Cannot set a timeout of ${timeoutMs} ms`);
  }
  return withEffects<Middleware>({ statuses: [status] }, async (c, next) => {
    c.setDeadline(timeoutMs);
    const { signal } = c;
    let onAbort = () => {};
    const expired = new Promise<never>((_, reject) => {
      onAbort = () => {
        if (isTimeout(signal.reason)) reject(new HttpError(status));
      };
      signal.addEventListener("abort", onAbort, { once: true });
    });
    const answer = next();
    try {
      return await Promise.race([answer, expired]);
    } catch (error) {
      // A late result is dropped, and must not become an unhandled rejection.
      const dropped = answer.then((response) => response.body?.getReader().cancel()).catch(
        () => {},
      );
      // Not `c.waitUntil()`: a handler that hangs would hold up every later shutdown.
      c.info.executionCtx?.waitUntil(dropped);
      // The handler passed the signal's reason on, and won the race.
      throw isTimeout(error) && error === signal.reason ? new HttpError(status) : error;
    } finally {
      signal.removeEventListener("abort", onAbort);
    }
  });
}

function isTimeout(reason: unknown): boolean {
  return reason instanceof DOMException && reason.name === "TimeoutError";
}
