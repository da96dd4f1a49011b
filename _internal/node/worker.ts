/** The Web's `Worker` on `node:worker_threads`, as far as the modules use it. */
import { type Transferable, Worker as Thread } from "node:worker_threads";

/** An `EventTarget` that also calls its `onmessage` and `onerror`. */
class ThreadWorker extends EventTarget {
  onmessage: ((event: Event) => void) | null = null;
  onerror: ((event: Event) => void) | null = null;
  readonly #thread: Thread;
  #isTerminated = false;

  constructor(url: string | URL) {
    super();
    // The flags of a test runner would load its transpiler and its mocks into the thread.
    this.#thread = new Thread(new URL("./worker_scope.ts", import.meta.url), {
      workerData: String(url),
      execArgv: [],
    });
    this.addEventListener("message", (event) => this.onmessage?.(event as Event));
    this.addEventListener("error", (event) => this.onerror?.(event as Event));
    this.#thread.on("message", (data) => {
      if (!this.#isTerminated) this.dispatchEvent(new MessageEvent("message", { data }));
    });
    this.#thread.on("error", (error: Error) => {
      const event = new Event("error", { cancelable: true });
      if (this.dispatchEvent(Object.assign(event, { error, message: error.message }))) throw error;
    });
  }

  postMessage(data: unknown, transfer?: Transferable[] | { transfer?: Transferable[] }): void {
    this.#thread.postMessage(data, Array.isArray(transfer) ? transfer : transfer?.transfer);
  }

  terminate(): void {
    this.#isTerminated = true;
    void this.#thread.terminate();
  }
}

export const Worker: unknown = globalThis.Worker ?? ThreadWorker;
