import type { ServerCall } from "./calls/call_runner.ts";
import { callContext, type RpcContext } from "./context.ts";

/**
 * Returns a signal that aborts as soon as the call's server begins a graceful shutdown, and also
 * whenever the call's own `signal` does. At a shutdown, its reason is an `RpcError` with the code
 * `unavailable`: a stream that throws this reason is resumed by `subscribe()`.
 *
 * @param context The call. Without it, call this function before the method's first `await`.
 * @throws {RpcError} With the code `unsupported` outside of a call.
 *
 * @example
 * ```ts
 * import { RpcClient, RpcServer, shutdownSignal } from "@groundwork/std/rpc";
 * import { assertEquals } from "@std/assert";
 *
 * const News = {
 *   async *follow() {
 *     const signal = shutdownSignal();
 *     const ended = new Promise((resolve) => signal.addEventListener("abort", resolve));
 *     yield "hello";
 *     await ended;
 *     yield "goodbye";
 *   },
 * };
 * await using server = new RpcServer({ services: { News } });
 * await using client = await RpcClient.connect(server);
 *
 * const news = await client.service<typeof News>("News").follow();
 * await news.next();
 * await server.close();
 * assertEquals((await news.next()).value, "goodbye");
 * ```
 *
 * @category Server
 */
export function shutdownSignal(context: RpcContext = callContext()): AbortSignal {
  const call = context as ServerCall;
  if (call.shutdown !== undefined) return call.shutdown.signal;

  const { signal, runner } = call;
  const controller = call.shutdown = new AbortController();
  if (signal.aborted) controller.abort(signal.reason);
  else if (runner.shutdownReason !== undefined) controller.abort(runner.shutdownReason);
  else signal.addEventListener("abort", () => controller.abort(signal.reason), { once: true });
  return controller.signal;
}
