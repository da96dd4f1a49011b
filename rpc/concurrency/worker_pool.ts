import { availableParallelism } from "node:os";
import { MessageChannel, type Transferable, Worker } from "node:worker_threads";
import { turn } from "../../_internal/event_loop.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { checkOptions, either, integer, oneOf } from "../../_internal/options.ts";
import { parcel, unwrap } from "../../_internal/parcel.ts";
import { absolutePath } from "../../_internal/platform.ts";
import { threadUrl } from "../../_internal/thread_url.ts";
import {
  onAbort,
  signalOf,
  type Waiter,
  WaitList,
  type WaitOptions,
} from "../../_internal/sync/wait_list.ts";
import { deadline, systemClock, type Timer } from "../../_internal/time.ts";
import { createStub, type Received, restoreError, RpcError, type Sent } from "../internal.ts";
import {
  CALL,
  CANCEL,
  FAILURE,
  type FromWorker,
  type Link,
  READY,
  takeTransfers,
} from "./_pool_protocol.ts";

/** Options of {@linkcode WorkerPool.start}. */
export interface WorkerPoolOptions {
  /** The number of workers. Default: the number of processors. */
  size?: number | undefined;
  /** The most calls that wait for a worker. Default: 10,000. */
  maxQueue?: number | undefined;
  /** The time that a cancelled call has to end before its worker is replaced. Default: 1,000. */
  cancelGraceMs?: number | undefined;
  /** The time that a worker has to load and call `serveWorker()`. Default: 60,000. */
  startTimeoutMs?: number | undefined;
  /** A value of which each worker gets a structured clone at its start, from `workerData()`. */
  workerData?: unknown;
}

type Settings = Record<Exclude<keyof WorkerPoolOptions, "workerData">, number> & { data: unknown };

/** The result of {@linkcode WorkerPool.stats}. */
export interface WorkerPoolStats {
  /** The workers that run or are starting. */
  readonly workers: number;
  /** The calls that run. */
  readonly running: number;
  /** The calls that wait. */
  readonly queued: number;
  /** The workers that have died or were terminated. */
  readonly lost: number;
}

/** The methods of a worker's service, each returning a promise. */
export type PoolService<Service> = {
  readonly [
    Name in keyof Service as Service[Name] extends (...args: never[]) => unknown ? Name : never
  ]: Service[Name] extends (...args: infer Args) => infer Result ? (
      ...args: { [Index in keyof Args]: Sent<Args[Index], Service[Name], Index> }
    ) => Promise<Received<Awaited<Result>, "clone">>
    : never;
};

interface Request {
  readonly method: string;
  readonly args: unknown[];
  readonly transfers: Transferable[] | undefined;
  thread: Thread | undefined;
}

type Call = Waiter<unknown, Request>;

interface Thread extends Link {
  readonly worker: Worker;
  call: Call | undefined;
  grace: Timer | undefined;
}

function unavailable(message: string, notStarted: boolean, cause?: unknown): RpcError {
  return new RpcError("unavailable", message, { notStarted, ...cause !== undefined && { cause } });
}

/**
 * Threads that run the methods of one module, each one call at a time. The module ends in
 * {@linkcode serveWorker}. Arguments and results are structured clones, and errors are those of `rpc`, with the worker's stack.
 * An idle pool lets the process exit.
 */
export class WorkerPool<Service extends object> implements AsyncDisposable {
  /** The path of a file, or the URL of a module on the web. */
  readonly #module: string | URL;
  readonly #options: Settings;
  readonly #threads = new Set<Thread>();
  readonly #idle: Thread[] = [];
  readonly #queue = new WaitList<unknown, Request>();
  readonly #exits = new Set<Promise<unknown>>();
  #queued = 0;
  #lost = 0;
  #isClosed = false;
  #onDrained: (() => void) | undefined;
  #closed: Promise<void> | undefined;

  private constructor(module: string | URL, options: Settings) {
    const isRemote = module instanceof URL && /^(?:https?|jsr):$/.test(module.protocol);
    this.#module = isRemote ? module : absolutePath(module);
    this.#options = options;
  }

  /**
   * Starts the workers from a file, or on Deno from the URL of a module, and waits until they are ready.
   *
   * @throws {RpcError} With `unavailable` if a worker fails to start.
   */
  static async start<Service extends object>(
    module: string | URL,
    options: WorkerPoolOptions = {},
  ): Promise<WorkerPool<Service>> {
    const {
      size = availableParallelism(),
      maxQueue = 10_000,
      cancelGraceMs = 1_000,
      startTimeoutMs = 60_000,
      workerData,
    } = checkOptions("WorkerPool.start()", options, {
      size: integer(1, 1_024),
      maxQueue: either(integer(0), oneOf(Infinity)),
      cancelGraceMs: "nonNegative",
      startTimeoutMs: "positive",
      workerData: "any",
    });
    const settings = { size, maxQueue, cancelGraceMs, startTimeoutMs, data: workerData };
    const pool = new WorkerPool<Service>(module, settings);
    try {
      await Promise.all(Array.from({ length: size }, () => pool.#spawn()));
      return pool;
    } catch (error) {
      await pool.close();
      throw error;
    }
  }

  /**
   * Returns the typed methods. A call rejects with the method's error, with the signal's reason, or with
   * an `RpcError`: `overloaded` if the queue is full, `unavailable` if its worker dies or the pool is closed.
   */
  service(options?: WaitOptions): PoolService<Service> {
    const signal = signalOf("WorkerPool.service()", options);
    const stub = createStub((method) => (...args) => this.#call(method, args, signal));
    return stub as PoolService<Service>;
  }

  /** Returns the figures of this moment. */
  stats(): WorkerPoolStats {
    const running = [...this.#threads].filter(({ call }) => call !== undefined).length;
    return { workers: this.#threads.size, running, queued: this.#queued, lost: this.#lost };
  }

  async #spawn(): Promise<void> {
    const { port1: port, port2 } = new MessageChannel();
    const calls = new Int32Array(new SharedArrayBuffer(4));
    const workerData: Link = { port: port2, calls, data: this.#options.data };
    const script = typeof this.#module === "string" ? this.#module : threadUrl(this.#module);
    const worker = new Worker(script, { workerData, transferList: [port2] });
    const thread: Thread = { worker, port, calls, call: undefined, grace: undefined };
    const ready = Promise.withResolvers<void>();
    let isReady = false;
    const end = (cause: unknown) => {
      ready.reject(cause);
      if (isReady) this.#lose(thread, cause);
    };
    this.#threads.add(thread);
    worker.on("error", end).on("exit", (code) => end(new Error(`It exited with code ${code}`)));
    port.on("message", (message: FromWorker) => {
      if (!this.#threads.has(thread)) return;
      if (message[0] === READY) ready.resolve(void (isReady = true));
      else if (message[0] === FAILURE) {
        thread.call?.reject(Object.assign(restoreError(message[1]), message[2]));
      } else thread.call?.resolve(unwrap(message[1]));
      this.#feed(thread);
    });
    // The worker alone decides whether the pool keeps the process alive.
    port.unref();
    try {
      await deadline(ready.promise, this.#options.startTimeoutMs, () => {
        throw new Error("It has not called serveWorker() in time");
      });
    } catch (cause) {
      this.#terminate(thread);
      throw unavailable(
        `Cannot start the worker ${this.#module}: ${messageOf(cause)}`,
        true,
        cause,
      );
    }
  }

  /** A worker that cannot start is tried again at the next call, and not in a loop. */
  #replace(): void {
    this.#spawn().catch((error) => {
      if (this.#threads.size > 0) return;
      for (let call; (call = this.#queue.shift());) call.reject(error);
      this.#queued = 0;
      this.#onDrained?.();
    });
  }

  #terminate(thread: Thread): boolean {
    if (!this.#threads.delete(thread)) return false;
    if (this.#idle.includes(thread)) this.#idle.splice(this.#idle.indexOf(thread), 1);
    thread.grace?.cancel();
    thread.port.close();
    // On Deno, `terminate()` resolves at once, and the port's read is cancelled only in a later turn.
    const exit = thread.worker.terminate().then(turn).finally(() => this.#exits.delete(exit));
    this.#exits.add(exit);
    return true;
  }

  #lose(thread: Thread, cause: unknown): void {
    if (!this.#terminate(thread)) return;
    this.#lost++;
    thread.call?.reject(unavailable("The worker has died", false, cause));
    // One that died with nothing to do may well do so again.
    if (this.#queued > 0 || thread.call !== undefined && !this.#isClosed) this.#replace();
    this.#onDrained?.();
  }

  /** Gives a free worker its next call. */
  #feed(thread: Thread): void {
    thread.grace?.cancel();
    thread.grace = undefined;
    while ((thread.call = this.#queue.shift())) {
      this.#queued--;
      const request = thread.call.data;
      request.thread = thread;
      try {
        const { method, args, transfers } = request;
        thread.port.postMessage([CALL, method, parcel(args, transfers)], transfers ?? []);
        Atomics.add(thread.calls, 0, 1);
        return void Atomics.notify(thread.calls, 0);
      } catch (error) {
        thread.call.reject(error);
      }
    }
    thread.worker.unref();
    this.#idle.push(thread);
    this.#onDrained?.();
  }

  #call(method: string, args: unknown[], signal: AbortSignal | undefined): Promise<unknown> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      if (this.#isClosed) throw unavailable("The pool is closed", true);
      const { size, maxQueue } = this.#options;
      if (this.#threads.size < size) this.#replace();
      if (
        this.#queued >= maxQueue &&
        this.#queued >= maxQueue + this.#threads.size - this.stats().running
      ) {
        throw new RpcError("overloaded", `${maxQueue} calls wait already`, { notStarted: true });
      }
      let request: Request = { method, args, transfers: takeTransfers(args), thread: undefined };
      // The caller may change or reuse its objects while the call waits.
      if (this.#idle.length === 0 && args.some((value) => typeof value === "object")) {
        request = structuredClone(request, {
          transfer: (request.transfers ?? []) as ArrayBuffer[],
        });
      }
      const unlisten = signal && onAbort(signal, () => this.#cancel(call, signal.reason));
      const call: Call = this.#queue.add(
        request,
        unlisten
          ? (value) => {
            unlisten();
            resolve(value);
          }
          : resolve,
        unlisten
          ? (error) => {
            unlisten();
            reject(error);
          }
          : reject,
      );
      this.#queued++;
      const thread = this.#idle.pop();
      thread?.worker.ref();
      if (thread) this.#feed(thread);
    });
  }

  #cancel(call: Call, reason: unknown): void {
    const { thread } = call.data;
    call.reject(reason);
    if (thread === undefined) {
      this.#queue.remove(call);
      this.#queued--;
      return this.#onDrained?.();
    }
    thread.port.postMessage([CANCEL, thread.calls[0]]);
    thread.grace = systemClock.after(this.#options.cancelGraceMs, () => this.#lose(thread, reason));
  }

  /** Refuses new calls, waits for those that were accepted, and ends the workers. */
  close(): Promise<void> {
    this.#isClosed = true;
    return this.#closed ??= new Promise<void>((resolve) => {
      this.#onDrained = () => this.#queued === 0 && this.stats().running === 0 && resolve();
      this.#onDrained();
    }).then(async () => {
      for (const thread of this.#threads) {
        thread.worker.ref();
        this.#terminate(thread);
      }
      await Promise.all(this.#exits);
    });
  }

  /** Closes the pool. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
