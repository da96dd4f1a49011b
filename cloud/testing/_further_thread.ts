/** A further thread of a service, as the thread that has started it sees it. It runs only forks. */
import { Worker, workerData } from "node:worker_threads";
import { threadUrl } from "../../_internal/thread_url.ts";
import type { Transfer } from "./backend.ts";
import { type Descriptor, type Response, stoppedError, unwrap } from "./control.ts";
import type { State } from "./_instance.ts";
import { TestServiceError } from "./test_service_error.ts";
import type { ClockSetting } from "./_jumping_clock.ts";

/** Whether this module runs on a further thread. */
export const IS_FURTHER_THREAD: boolean = workerData?.isFurther === true;

/** This thread's settings as it got them, but with free ports. */
const FURTHER_SETTINGS = { ...workerData, port: undefined, control: undefined, isFurther: true };

/** A message to a further thread, which answers it with a `Response`. */
export type Order =
  /** Without `packed`, the data is that of the previous fork. */
  | { name: "fork"; parentId: number; time: ClockSetting; packed?: unknown }
  | { name: "stopForks"; parentId: number };

export class FurtherThread {
  readonly #worker: Worker;
  /** The servers that have had forks on it. */
  readonly #parentIds = new Set<number>();
  /** The thread gets one order at a time, and the first when it has loaded. */
  #last: Promise<unknown>;
  #awaited: PromiseWithResolvers<Response> | undefined;
  #failure: Error | undefined;
  /** The data of the previous fork. A driver returns the same object while nothing changes. */
  #sent: unknown;

  /** Starts to load the module of a service's thread. */
  constructor(module: URL) {
    const options = { workerData: FURTHER_SETTINGS, execArgv: [] };
    this.#worker = new Worker(threadUrl(module), options)
      .on("message", (response: Response) => this.#awaited?.resolve(response))
      .on("exit", () => this.#fail(stoppedError()))
      .on("error", (cause: Error) => {
        console.error("The thread of a fork has crashed:", cause);
        this.#fail(new TestServiceError("failed", `Cannot fork: ${cause.message}`, { cause }));
      });
    this.#last = this.#response().catch((error) => this.#end(error));
  }

  get hasEnded(): boolean {
    return this.#failure !== undefined;
  }

  async fork<Data>(
    parentId: number,
    { data, time }: State<Data>,
    transfer: Transfer<Data, unknown> | undefined,
  ): Promise<Descriptor> {
    this.#parentIds.add(parentId);
    const fork = await this.#ask(async () => {
      if (data === this.#sent) return { name: "fork", parentId, time };
      return {
        name: "fork",
        parentId,
        time,
        packed: transfer ? await transfer.pack(data) : data,
      };
    }, data);
    return fork!;
  }

  async stopForksOf(parentId: number): Promise<void> {
    if (!this.#parentIds.delete(parentId)) return;
    await this.#ask(() => Promise.resolve({ name: "stopForks", parentId })).catch((error) => {
      if (!this.hasEnded) throw error;
    });
  }

  end(): Promise<void> {
    return this.#end(stoppedError());
  }

  async #end(reason: Error): Promise<void> {
    this.#fail(reason);
    await this.#worker.terminate();
  }

  #fail(reason: Error): void {
    this.#failure ??= reason;
    this.#awaited?.reject(this.#failure);
  }

  /** @param data That of a fork, which the thread has once it has answered. */
  #ask(makeOrder: () => Promise<Order>, data?: unknown): Promise<Descriptor | undefined> {
    const answered = this.#last.then(async () => {
      const order = await makeOrder();
      if (this.#failure) throw this.#failure;
      this.#sent = undefined;
      this.#worker.postMessage(order);
      const server = await this.#response();
      this.#sent = data;
      return server;
    });
    this.#last = answered.catch(() => {});
    return answered;
  }

  async #response(): Promise<Descriptor | undefined> {
    this.#awaited = Promise.withResolvers();
    return unwrap(await this.#awaited.promise);
  }
}
