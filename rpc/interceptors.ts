import { callSafely } from "../_internal/call_safely.ts";
import { type LogEntry, logEntry } from "../_internal/log.ts";
import { checkValue } from "../_internal/options.ts";
import { systemClock } from "../_internal/time.ts";
import { isStream } from "./connection/call_frame.ts";
import type { StreamEnd } from "./connection/streams.ts";
import type { RpcContext } from "./context.ts";

/**
 * Runs around the methods of a server: it may look at the call, change its arguments, refuse it by throwing, and change the result
 * that `next()` gives. For a stream that result is the iterable, before its first item. The method's schema runs inside
 * `next()`, so `args` are unchecked until then. If it calls `next()` and returns `undefined`, the
 * result or error of `next()` stands.
 *
 * The client gets the message of a refusal by an interceptor or a schema. If either fails because
 * of the network, a file or a database, it gets only "The call failed". A `catch` here does not see
 * the errors of a stream, but the server's `log` and `mapError` do.
 *
 * @category Server
 */
export type RpcServerInterceptor = (context: RpcContext, next: () => unknown) => unknown;

/**
 * A call that a client is about to make.
 *
 * @category Server
 */
export interface RpcClientRequest {
  /** The service's name. */
  readonly service: string;
  /** The method's name. */
  readonly method: string;
  /** The arguments. */
  args: unknown[];
  /** The metadata that is sent with the call. */
  metadata: Record<string, string>;
  /** How long the call may take, in milliseconds. */
  timeoutMs: number | undefined;
}

/**
 * Runs around the calls of a client. If it calls `next()` and returns `undefined`, the result or
 * error of `next()` stands.
 *
 * @category Server
 */
export type RpcClientInterceptor = (
  request: RpcClientRequest,
  next: () => Promise<unknown>,
) => unknown;

/**
 * An entry in the log of calls: `call` at the level `info`, or `call failed` at `error`.
 *
 * @category Server
 */
export interface RpcCallEntry extends LogEntry {
  /** The side that logged the call. */
  side: "server" | "client";
  /** The service's name. */
  service: string;
  /** The method's name. */
  method: string;
  /** How long the call took, in milliseconds; for a stream, until it ended. */
  durationMs: number;
  /** What was thrown, if anything. */
  error?: unknown;
}

/**
 * Makes an interceptor, for either side, that logs each call when it has ended.
 *
 * @example
 * ```ts
 * import { logCalls, RpcServer } from "@groundwork/std/rpc";
 *
 * const server = new RpcServer({
 *   interceptors: [
 *     logCalls(({ service, method, durationMs }) => {
 *       console.log(`${service}.${method} ${durationMs.toFixed(1)} ms`);
 *     }),
 *   ],
 * });
 * await server.close();
 * ```
 *
 * @category Server
 */
export function logCalls(
  log: (entry: RpcCallEntry) => void,
): (call: RpcContext | RpcClientRequest, next: () => unknown) => Promise<unknown> {
  checkValue("logCalls()", "log", log, "function");
  const write = (entry: RpcCallEntry) => callSafely(() => log(entry));
  return async (call, next) => {
    const startMs = systemClock.monotonic();
    const { service, method } = call;
    const side: RpcCallEntry["side"] = "signal" in call ? "server" : "client";
    const details = () => ({
      side,
      service,
      method,
      durationMs: systemClock.monotonic() - startMs,
    });
    const onEnd: StreamEnd = (failed, error) =>
      write(
        failed
          ? logEntry("error", "call failed", { ...details(), error })
          : logEntry("info", "call", details()),
      );
    try {
      const result = await next();
      const ending = (side === "server" ? call : result) as { whenEnded?(onEnd: StreamEnd): void };
      if (isStream(result) && ending.whenEnded !== undefined) ending.whenEnded(onEnd);
      else onEnd(false, undefined);
      return result;
    } catch (error) {
      onEnd(true, error);
      throw error;
    }
  };
}
