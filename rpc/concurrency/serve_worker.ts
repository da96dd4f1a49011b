import { parentPort } from "node:worker_threads";
import { describeError } from "../_errors.ts";
import { offerOf } from "../_methods.ts";
import { enterContext, type RpcContext } from "../context.ts";
import { RpcError } from "../rpc_error.ts";
import { CANCEL, FAILURE, READY, RESULT, takeTransfers, type ToWorker } from "./_pool_protocol.ts";

const NO_METADATA = Object.freeze({});

class Call implements RpcContext {
  readonly service = "worker";
  readonly metadata = NO_METADATA;
  readonly remainingMs = Infinity;
  readonly remoteAddr = undefined;
  readonly method: string;
  args: unknown[];
  #controller: AbortController | undefined;

  constructor(method: string, args: unknown[]) {
    this.method = method;
    this.args = args;
  }

  /** Made on demand, since it costs more than the rest of a call. */
  get signal(): AbortSignal {
    return (this.#controller ??= new AbortController()).signal;
  }

  cancel(): void {
    (this.#controller ??= new AbortController()).abort(
      new RpcError("canceled", "The call was canceled"),
    );
  }
}

/**
 * Offers the methods of an object to the {@linkcode WorkerPool} that started this thread. A method gets
 * its call's `AbortSignal` from `callContext()` of `rpc`, before its first `await`.
 *
 * @throws {TypeError} Outside of a worker.
 */
export function serveWorker(service: object): void {
  const port = parentPort;
  if (!port) throw new TypeError("Cannot use serveWorker(): this thread is not a pool's worker");
  const { methods } = offerOf("the worker", service);
  let current: Call | undefined;
  const fail = (error: unknown) => port.postMessage([FAILURE, describeError(error)]);
  const succeed = (value: unknown) => port.postMessage([RESULT, value], takeTransfers([value]));
  port.on("message", (message: ToWorker) => {
    if (message[0] === CANCEL) return current?.cancel();
    const [, name, args] = message;
    const outer = enterContext(current = new Call(name, args));
    try {
      const method = methods.get(name);
      if (!method) throw new RpcError("not_found", `The worker has no method ${name}`);
      const result = method.apply(service, args) as PromiseLike<unknown> | undefined;
      if (typeof result?.then === "function") Promise.resolve(result).then(succeed).catch(fail);
      else succeed(result);
    } catch (error) {
      fail(error);
    } finally {
      enterContext(outer);
    }
  });
  port.postMessage([READY]);
}
