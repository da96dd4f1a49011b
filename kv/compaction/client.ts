/** Starts compactions in a worker, and receives their results. */
import type { Worker } from "node:worker_threads";
import { messageOf } from "../../_internal/message_of.ts";
import { parcel } from "../../_internal/parcel.ts";
import type { CompactionPlan } from "./compaction.ts";
import type { CompactionReply, CompactionRequest } from "./_worker.ts";
import { startWorker } from "./flush_thread.ts";
import { newTable, type Table } from "../recovery/version.ts";
import { CorruptionError } from "../errors.ts";

/** The worker has died; the same work can be done in this thread. */
export class WorkerUnavailable extends Error {}

/** A worker that runs one compaction at a time, and keeps the process alive only meanwhile. */
export class CompactionWorker {
  readonly #path: string;
  readonly #worker: Worker;
  /** The result of the compaction that is running. */
  #running: PromiseWithResolvers<Table[]> | undefined;
  /** Set once the worker has died. */
  #failure: WorkerUnavailable | undefined;
  #hasStarted = false;

  /** `onStart` is called once the worker takes work, which may be never. */
  constructor(path: string, onStart: () => void) {
    this.#path = path;
    const script = new URL("./_worker.ts", import.meta.url);
    this.#worker = startWorker(script);

    this.#worker.on("message", (reply: CompactionReply | null) => {
      if (reply !== null) return this.#receive(reply);
      this.#hasStarted = true;
      if (this.#failure === undefined) onStart();
    });
    this.#worker.on("error", (error) => this.#fail(messageOf(error)));
    this.#worker.on("exit", () => this.#fail("the worker has ended"));
    this.#worker.unref();
  }

  /** Whether the worker has loaded its script. Until then, nobody may wait for it. */
  get hasStarted(): boolean {
    return this.#hasStarted;
  }

  /** Runs a compaction of these tables, found under these names. */
  run(
    plan: CompactionPlan,
    inputs: readonly { number: number; name: string }[],
    numbers: readonly number[],
  ): Promise<Table[]> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);

    const running = Promise.withResolvers<Table[]>();
    this.#running = running;
    const request: CompactionRequest = { path: this.#path, plan, inputs, numbers };
    this.#worker.postMessage(parcel(request));
    this.#worker.ref();
    return running.promise;
  }

  /** Ends the worker, and gives up a compaction that is running. */
  stop(): void {
    void this.#worker.terminate();
    this.#fail("the worker was stopped");
  }

  #fail(reason: string): void {
    this.#failure ??= new WorkerUnavailable(reason);
    this.#reject(this.#failure);
  }

  #receive(reply: CompactionReply): void {
    this.#worker.unref();
    if (reply.kind === "failed") return this.#reject(new Error(reply.message));
    if (reply.kind === "corrupt") {
      return this.#reject(new CorruptionError(reply.file, reply.offset, reply.reason));
    }

    const tables = reply.added.map(({ number, sizeBytes, smallest, largest }) =>
      newTable(number, sizeBytes, smallest, largest)
    );
    this.#running?.resolve(tables);
    this.#running = undefined;
  }

  #reject(error: Error): void {
    this.#running?.reject(error);
    this.#running = undefined;
  }
}
