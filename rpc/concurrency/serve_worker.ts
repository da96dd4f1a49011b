import { receiveMessageOnPort, workerData as link } from "node:worker_threads";
import { bindContext, boundAbortController } from "../../_internal/async_context.ts";
import { inspect } from "../../_internal/inspect.ts";
import { parcel, unwrap } from "../../_internal/parcel.ts";
import { systemClock } from "../../_internal/time.ts";
import { describeError, inCall, offerOf, type RpcContext, RpcError } from "../internal.ts";
import {
  CANCEL,
  FAILURE,
  type Link,
  READY,
  RESULT,
  takeTransfers,
  type ToWorker,
} from "./_pool_protocol.ts";

/** For this long a worker takes calls without its event loop, which is slower to wake it. */
const BURST_MS = 10;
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
    return (this.#controller ??= boundAbortController()).signal;
  }

  cancel(): void {
    (this.#controller ??= new AbortController()).abort(
      new RpcError("canceled", "The call was canceled"),
    );
  }
}

/** Returns this worker's copy of its pool's option `workerData`; `undefined` outside of a pool. */
export function workerData<Data = unknown>(): Data {
  return (link as Link | null)?.data as Data;
}

/**
 * Offers the methods of an object to the {@linkcode WorkerPool} that started this thread. A method gets
 * its call's `AbortSignal` from `callContext()` of `rpc`, before its first `await`.
 *
 * @throws {TypeError} Outside of a worker.
 */
export function serveWorker(service: object): void {
  const { port, calls }: Link = link ?? {};
  if (!port || !calls) {
    throw new TypeError("Cannot use serveWorker(): this thread is not a pool's worker");
  }
  const { methods } = offerOf("the worker", service);
  let current: Call | undefined;
  let started = 0;
  const fail = (error: unknown) =>
    port.postMessage([
      FAILURE,
      // The pool is the same program, so it may see all of a thrown object.
      describeError(error, inspect),
      error instanceof Error ? { stack: error.stack } : {},
    ]);
  const succeed = (value: unknown) => {
    const transfers = takeTransfers([value]);
    port.postMessage([RESULT, parcel(value, transfers)], transfers ?? []);
  };
  /** Tells whether it has answered a call. */
  const handle = bindContext((message: ToWorker): boolean => {
    if (message[0] === CANCEL) {
      if (message[1] === started) current?.cancel();
      return false;
    }
    started = started + 1 | 0;
    const name = message[1], args = unwrap(message[2]);
    current = new Call(name, args);
    try {
      const method = methods.get(name);
      if (!method) throw new RpcError("not_found", `The worker has no method ${name}`);
      const result = inCall(current, () => method.apply(service, args)) as
        | PromiseLike<unknown>
        | undefined;
      if (typeof result?.then === "function") {
        Promise.resolve(result).then(succeed).catch(fail);
        return false;
      }
      succeed(result);
    } catch (error) {
      fail(error);
    }
    return true;
  });
  port.on("message", (first: ToWorker) => {
    const endMs = systemClock.monotonic() + BURST_MS;
    for (let message: ToWorker | undefined = first; message && handle(message);) {
      const leftMs = endMs - systemClock.monotonic();
      if (leftMs <= 0 || Atomics.wait(calls, 0, started, leftMs) === "timed-out") return;
      message = receiveMessageOnPort(port)?.message;
    }
  });
  port.postMessage([READY]);
}
