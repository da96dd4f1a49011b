import { systemClock } from "../../_internal/time.ts";
import { onUncaught } from "../../_internal/on_uncaught.ts";
import { checkOptions } from "../../_internal/options.ts";
import { describeError, formatTime } from "../../_internal/log_text.ts";
import { type Log, logEntry } from "../../_internal/log.ts";

const RULES = { log: "log" } as const;

/**
 * Shuts the program down gracefully after an uncaught error: a promise that a handler forgot to
 * await and that rejects, or an exception in a timer. The platform would end all requests at once;
 * this logs the error, shuts the server down, and then exits with 1. The program's state is unknown
 * after such an error, so it must not continue: let a supervisor restart it.
 *
 * @param server A server of `serve()`, `serveWorkers()` or `Deno.serve()`.
 * @returns A disposable that removes the listeners.
 *
 * @example
 * ```ts
 * import { App, drainOnUnhandled, serve } from "@groundwork/std/web";
 *
 * await using server = serve({ port: 0 }, new App());
 * using _listeners = drainOnUnhandled(server);
 * ```
 *
 * @category Server
 */
export function drainOnUnhandled(
  server: { close(): Promise<void> } | { shutdown(): Promise<void> },
  options: {
    /** Receives each unhandled error. @default {standard error} */
    log?: Log;
  } = {},
): Disposable {
  options = checkOptions("drainOnUnhandled()", options, RULES);
  let isEnding = false;
  const end = (error: unknown): void => {
    if (options.log !== undefined) {
      options.log(logEntry("error", "unhandled error", { error }));
    } else {
      console.error(
        `[${formatTime(new Date(systemClock.now()))}] Unhandled error: ${describeError(error)}`,
      );
    }
    if (isEnding) return;
    isEnding = true;
    const exit = (): never => Deno.exit(1);
    const closed = "shutdown" in server ? server.shutdown() : server.close();
    closed.then(exit, exit);
  };
  return onUncaught(end);
}
