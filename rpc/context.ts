import type { AsyncLocalStorage } from "node:async_hooks";
import { builtIn } from "../_internal/built_in.ts";
import { RpcError } from "./rpc_error.ts";

/**
 * A call as the server sees it.
 *
 * @category Server
 */
export interface RpcContext {
  /** The service's name; for a method of an `RpcTarget`, the name of its class. */
  readonly service: string;
  /** The method's name. */
  readonly method: string;
  /** The arguments. An interceptor sees them before the method's schema has checked them, and may change them. */
  args: unknown[];
  /** The metadata that the client sent, such as a token. */
  readonly metadata: Readonly<Record<string, string>>;
  /** Aborts when the client gives up, the time is over or the connection ends. */
  readonly signal: AbortSignal;
  /** How long the call may still take, in milliseconds; `Infinity` without a deadline. */
  readonly remainingMs: number;
  /** The client's address, where the transport has one. */
  readonly remoteAddr: Deno.Addr | undefined;
  /** The HTTP request that brought the call, or that opened its connection; none over TCP. */
  readonly request?: Request | undefined;
}

let current: RpcContext | undefined;
/** Set by the first `CallVariable`. This file also loads in browsers, which have no such class. */
let storage: AsyncLocalStorage<RpcContext | undefined> | undefined;

/**
 * The context of the call that runs. Ask for it before the first `await` of a method: afterwards other calls may run.
 *
 * @throws {RpcError} With the code `unsupported` outside of a call.
 *
 * @example
 * ```ts
 * import { callContext, RpcClient, RpcServer } from "@groundwork/std/rpc";
 * import { assertEquals } from "@std/assert";
 *
 * class Who {
 *   am() {
 *     const { metadata } = callContext();
 *     return metadata.user ?? "nobody";
 *   }
 * }
 * await using server = await RpcServer.start({ port: 0, services: { Who: new Who() } });
 * await using client = await RpcClient.connect(server.url);
 * assertEquals(await client.service<Who>("Who", { metadata: { user: "ada" } }).am(), "ada");
 * ```
 *
 * @category Server
 */
export function callContext(): RpcContext {
  const context = runningCall();
  if (context !== undefined) return context;
  throw new RpcError(
    "unsupported",
    "Cannot find the running call: write `const context = callContext()` in a method, before its first await",
  );
}

/** The call that the calling code belongs to, if any. */
export function runningCall(): RpcContext | undefined {
  return current ?? storage?.getStore();
}

/** Makes calls keep their context across `await` from now on, if the host can. */
export function followCalls(): void {
  const hooks = builtIn("node:async_hooks");
  if (hooks !== undefined) storage ??= new hooks.AsyncLocalStorage();
}

/** Runs code as a part of a call, or of none. */
export function inCall<Result>(context: RpcContext | undefined, run: () => Result): Result {
  const before = current;
  current = context;
  try {
    return storage === undefined ? run() : storage.run(context, run);
  } finally {
    current = before;
  }
}
