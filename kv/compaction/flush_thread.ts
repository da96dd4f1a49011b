/** The thread that encodes full memtables: this side of it. */
import { availableParallelism } from "node:os";
import { Worker } from "node:worker_threads";
import { parcel } from "../../_internal/parcel.ts";
import type { EncodedTable, EncodeRequest } from "./_flush_worker.ts";

/** Whether a worker has a core to run on, and can load its script without a prompt or an error. */
export function areWorkersUseful(): boolean {
  const ownUrl = import.meta.url;
  const isBundled = Deno.build.standalone === true || !/\/flush_thread\.[jt]s$/.test(ownUrl);
  if (isBundled) return false;

  const folder = new URL("../..", ownUrl);
  const needed = folder.protocol === "file:"
    ? { name: "read", path: folder } as const
    : { name: "import", host: folder.host } as const;
  return Deno.permissions.querySync(needed).state === "granted" && availableParallelism() > 1;
}

/**
 * Starts a thread that runs only this script. The program's flags and `NODE_OPTIONS` would load its
 * transpiler, mocks and agents again, and Deno would ask for permission to copy the environment.
 *
 * The script may have to be downloaded, which can take for ever. So the worker must get no work, and
 * keep no process alive, before its first message, which says that it has started.
 */
export function startWorker(script: URL): Worker {
  // Deno prints the failure of a static import. After this one, the worker just ends.
  const loader = `await import(${JSON.stringify(script.href)}).catch(() => {});`;
  const isLocal = script.protocol === "file:" || script.protocol === "data:";
  const url = isLocal ? script : new URL(`data:text/javascript,${encodeURIComponent(loader)}`);

  return new Worker(url, { execArgv: [], env: {} });
}

/** A worker that starts on first use and keeps the process alive only while it has work. */
export class FlushThread {
  readonly #script: URL;
  #worker: Worker | undefined;
  /** Replies come in the order of the requests. */
  readonly #waiting: PromiseWithResolvers<EncodedTable[]>[] = [];
  #hasStarted = false;
  #failure: unknown;

  constructor(script: URL = new URL("./_flush_worker.ts", import.meta.url)) {
    this.#script = script;
  }

  /** Starts the worker if need be, and tells whether it takes work by now. */
  isReady(): boolean {
    if (this.#failure !== undefined) return false;
    try {
      this.#worker ??= this.#start();
    } catch (error) {
      this.#failure = error;
    }
    return this.#hasStarted;
  }

  /** Takes the arrays of the copy. It rejects until the worker is ready, and for good once that has failed. */
  async encode(request: EncodeRequest): Promise<EncodedTable[]> {
    if (!this.isReady()) throw this.#failure ?? new Error("The thread for flushes has not started");
    const worker = this.#worker!;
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
    worker.on("message", (tables: EncodedTable[] | null) => {
      if (tables === null) this.#hasStarted = true;
      else this.#waiting.shift()?.resolve(tables);
      if (this.#waiting.length === 0) worker.unref();
    });
    worker.on("error", fail);
    worker.on("exit", () => fail(new Error("The thread for flushes has ended")));
    worker.unref();
    return worker;
  }
}

/** All databases share one, as in LevelDB: a new thread needs several flushes until V8 has optimized it. */
export const FLUSH_THREAD: FlushThread = new FlushThread();
