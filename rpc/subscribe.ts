import { backoffMs } from "../_internal/backoff.ts";
import { callSafely } from "../_internal/call_safely.ts";
import { checkOptions, checkValue } from "../_internal/options.ts";
import { sleep } from "../_internal/time.ts";
import type { RpcCall } from "./rpc_call.ts";
import { RpcError } from "./rpc_error.ts";
import { passedIds, startIds } from "./connection/call_frame.ts";

/**
 * Options of {@linkcode subscribe}.
 *
 * @category Clients
 */
export interface SubscribeOptions<Id> {
  /** The id of the last item that the program already has. @default {none} */
  lastId?: Id;
  /** Ends the subscription: the loop throws the signal's reason. @default {none} */
  signal?: AbortSignal;
  /** How often the stream is reopened without an item in between. @default {Infinity} */
  retries?: number;
  /** The longest wait before the stream is reopened, in milliseconds. @default {2000} */
  maxBackoffMs?: number;
  /** Receives each error after which the stream is reopened. @default {nothing} */
  onRetry?: (error: RpcError) => void;
}

const RULES = {
  lastId: "any",
  signal: "signal",
  retries: "nonNegative",
  maxBackoffMs: "nonNegative",
  onRetry: "function",
} as const;
const FIRST_BACKOFF_MS = 50;

/**
 * Follows a stream whose items have an `id`, and resumes it after a lost connection or a server's
 * shutdown. `open` calls the method, and receives the id of the last item so far. It works with
 * every client that has streams.
 *
 * The stream is reopened after an `RpcError` with the code `unavailable` or `overloaded`, and after
 * a timeout while connecting, so its method must be safe to call again. The subscription ends when
 * the method returns, and throws any other error, such as `canceled` when the client is closed.
 *
 * @example
 * ```ts
 * import { RpcClient, RpcError, RpcServer, subscribe } from "@groundwork/std/rpc";
 * import { assertEquals } from "@std/assert";
 *
 * const Pages = {
 *   async *after(lastId = 0) {
 *     yield { id: lastId + 1 };
 *     if (lastId < 2) throw new RpcError("unavailable", "The server is restarting");
 *   },
 * };
 * await using server = new RpcServer({ services: { Pages } });
 * await using client = await RpcClient.connect(server);
 * const pages = client.service<typeof Pages>("Pages");
 *
 * const all = await Array.fromAsync(subscribe((lastId?: number) => pages.after(lastId)));
 * assertEquals(all, [{ id: 1 }, { id: 2 }, { id: 3 }]);
 * ```
 *
 * @category Clients
 */
export async function* subscribe<Id, Item extends { readonly id: Id }>(
  open: (lastId: Id | undefined) => RpcCall<AsyncIterable<Item>>,
  options: SubscribeOptions<Id> = {},
): AsyncGenerator<Item, void, undefined> {
  checkValue("subscribe()", "open", open, "function");
  options = checkOptions("subscribe()", options, RULES);
  const { signal, retries = Infinity, maxBackoffMs = 2_000, onRetry } = options;
  let { lastId } = options;
  /** A position after `lastId`, up to which the server had nothing to send. */
  let passedId: Id | undefined;
  let failures = 0;

  while (true) {
    signal?.throwIfAborted();
    const call = open(lastId);
    const cancel = () => call.cancel(signal!.reason);
    signal?.addEventListener("abort", cancel);
    let items: AsyncIterable<Item> | undefined;
    try {
      items = await call;
      for await (const item of items) {
        signal?.throwIfAborted();
        // Without an id, a resumed stream would repeat or miss items.
        if (item?.id === undefined) throw new TypeError("Cannot subscribe: an item has no id");
        lastId = item.id;
        passedId = undefined;
        passedIds.delete(items);
        failures = 0;
        yield item;
      }
      return;
    } catch (error) {
      signal?.throwIfAborted();
      if (passedId !== undefined && error instanceof RpcError && error.code === "not_found") {
        lastId = passedId;
        passedId = undefined;
        continue;
      }

      if (!isInterruption(error) || failures >= retries) throw error;
      if (items !== undefined) {
        lastId ??= startIds.get(items) as Id | undefined;
        passedId = passedIds.get(items) as Id | undefined ?? passedId;
      }
      callSafely(() => onRetry?.(error));
    } finally {
      signal?.removeEventListener("abort", cancel);
    }

    const backoff = { baseMs: FIRST_BACKOFF_MS, maxMs: maxBackoffMs };
    await sleep(backoffMs(failures++, backoff), { signal });
  }
}

/** Whether the stream may go on if it is opened again. */
function isInterruption(error: unknown): error is RpcError {
  if (!(error instanceof RpcError)) return false;
  // A closed `BalancedClient` has no endpoints, and gives its closing as the cause.
  if (error.cause instanceof RpcError && error.cause.code === "canceled") return false;
  if (error.code === "timeout") return error.notStarted;
  return error.code === "unavailable" || error.code === "overloaded";
}
