import { sleep } from "../../_internal/time.ts";
import { copyArguments } from "../codecs/copy_arguments.ts";
import { createStub } from "../connection/stub.ts";
import type { RpcCodec } from "../codec.ts";
import { type CallOwner, RpcCall } from "../rpc_call.ts";
import { RpcError } from "../rpc_error.ts";

type Methods = Record<string, (...args: unknown[]) => RpcCall<unknown>>;

/**
 * A call that takes several steps. `run` gets a signal that aborts with `cancel()` or the caller's own signal. `codecs` are those of
 * the client, for calls on the result.
 */
export function outerCall(
  signal: AbortSignal | undefined,
  run: (signal: AbortSignal) => Promise<unknown>,
  codecs?: readonly RpcCodec[],
): RpcCall<unknown> {
  const controller = new AbortController();
  const result = () => run(eitherSignal(controller, signal));
  return cancellableCall(result, (reason) => controller.abort(reason), codecs);
}

/** The call for the result of `run`, whose `cancel()` calls `abort`. */
export function cancellableCall(
  run: () => Promise<unknown>,
  abort: (reason: unknown) => void,
  codecs?: readonly RpcCodec[],
): RpcCall<unknown> {
  const call = new RpcCall<unknown>((resolve) => resolve(run()));
  call.owner = {
    cancel: (_call, reason) => abort(reason ?? new RpcError("canceled", "The call was given up")),
    pipeline: (own) => createStub((method) => (...args) => callOnResult(own, method, args, codecs)),
  } satisfies CallOwner;
  return call;
}

/** Calls a method of the object that another call returns, once that has arrived. */
export function callOnResult(
  source: RpcCall<unknown>,
  method: string,
  args: unknown[],
  codecs: readonly RpcCodec[] | undefined,
): RpcCall<unknown> {
  const copied = copyArguments(args, codecs);
  return outerCall(undefined, async (signal) => {
    const object = await source as Methods;
    signal.throwIfAborted();
    const call = object[method]!(...copied);
    signal.addEventListener("abort", () => call.cancel(signal.reason));
    return await call;
  }, codecs);
}

/** A signal that aborts with the controller, or with the caller's signal if there is one. */
export function eitherSignal(
  controller: AbortController,
  signal: AbortSignal | undefined,
): AbortSignal {
  return signal === undefined ? controller.signal : AbortSignal.any([controller.signal, signal]);
}

/** Waits for a connection no longer than the call that needs it may take. */
export async function connectedWithin<T>(
  connecting: Promise<T>,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<T> {
  const done = new AbortController();
  const late = sleep(timeoutMs, { signal: eitherSignal(done, signal) }).then(() => {
    signal.throwIfAborted();
    throw new RpcError("timeout", "The call timed out while connecting", { notStarted: true });
  });
  try {
    return await Promise.race([connecting, late]);
  } finally {
    done.abort();
  }
}
