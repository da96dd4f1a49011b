/** The thread that encodes full memtables: this side of it. */
import { availableParallelism } from "node:os";
import { Worker } from "node:worker_threads";
import { parcel } from "../_internal/parcel.ts";
import { threadUrl } from "../_internal/thread_url.ts";
import type { EncodedTable, EncodeRequest } from "./_flush_worker.ts";

/** Whether a worker has a core to run on, and can load its script without a prompt or an error. */
export function areWorkersUseful(): boolean {
  const isBundled = Deno.build.standalone === true ||
    !/\/_flush_thread\.[jt]s$/.test(import.meta.url);
  if (isBundled) return false;

  const folder = new URL("..", import.meta.url);
  const needed = folder.protocol === "file:"
    ? { name: "read", path: folder } as const
    : { name: "import", host: folder.host } as const;
  return Deno.permissions.querySync(needed).state === "granted" && availableParallelism() > 1;
}

/**
 * Starts a thread that runs only this script. The program's flags and `NODE_OPTIONS` would load its
 * transpiler, mocks and agents again, and Deno would ask for permission to copy the environment.
 */
export function startWorker(script: URL): Worker {
  return new Worker(threadUrl(script), { execArgv: [], env: {} });
}

/** A worker that starts on first use and keeps the process alive only while it has work. */
export class FlushThread {
  readonly #script: URL;
  #worker: Worker | undefined;
  /** Replies come in the order of the requests. */
  readonly #waiting: PromiseWithResolvers<EncodedTable[]>[] = [];
  #failure: unknown;

  constructor(script: URL = new URL("./_flush_worker.ts", import.meta.url)) {
    this.#script = script;
  }

  /** Takes the arrays of the copy. Once the worker has failed, this rejects for good. */
  async encode(request: EncodeRequest): Promise<EncodedTable[]> {
    if (this.#failure !== undefined) throw this.#failure;
    const worker = this.#worker ??= this.#start();
    const { arena, nodes, waiting } = request.copy;
    worker.postMessage(parcel(request), [arena.buffer, nodes.buffer, waiting.buffer]);
    worker.ref();
    const reply = Promise.withResolvers<EncodedTable[]>();
    this.#waiting.push(reply);
    return await reply.promise;
  }

  #start(): Worker {
    const worker = startWorker(this.#script);
    const fail = (error: unknown) => {
      this.#failure ??= error;
      for (const { reject } of this.#waiting.splice(0)) reject(error);
    };
    worker.on("message", (tables: EncodedTable[]) => {
      this.#waiting.shift()?.resolve(tables);
      if (this.#waiting.length === 0) worker.unref();
    });
    worker.on("error", fail);
    worker.on("exit", () => fail(new Error("The thread for flushes has ended")));
    return worker;
  }
}

/** All databases share one, as in LevelDB: a new thread needs several flushes until V8 has optimized it. */
export const FLUSH_THREAD: FlushThread = new FlushThread();
