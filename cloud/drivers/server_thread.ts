import { Worker } from "node:worker_threads";
import { threadUrl } from "../../_internal/thread_url.ts";
import type { Settings } from "../stack/definition.ts";
import { Channel } from "../stack/thread/channel.ts";
import { type Descriptor, type Response, stoppedError, unwrap } from "./control.ts";
import type { ClockSetting } from "./_jumping_clock.ts";
import { TestServiceError } from "./test_service_error.ts";

/** The kind and the settings of a thread's servers. */
export interface Launch {
  /** The name of their definition. */
  readonly name: string;
  /** The URL of their driver's module. */
  readonly driver: string;
  readonly settings: Settings;
  /** Has the thread start the first server, which takes over the ports and the token of one that has stopped. */
  readonly first?: { readonly predecessor: Descriptor | undefined } | undefined;
}

/** The calls that the thread takes. */
export interface ThreadMethods {
  /** Waits for the first server. */
  started(): Promise<Response>;
  /** Starts a fork of a server on the calling thread. Without `sent`, it has the data of the previous fork. */
  adopt(parentId: number, time: ClockSetting, sent?: { packed: unknown }): Promise<Response>;
  stopForksOf(parentId: number): Promise<Response>;
}

const WORKER = new URL("./_server_worker.ts", import.meta.url);

/** A thread with servers in memory, as the thread that has started it sees it. */
export class ServerThread {
  readonly #worker: Worker;
  readonly #channel: Channel<ThreadMethods>;
  #calls = 0;
  #hasEnded = false;

  /** Begins to load the driver. */
  constructor(launch: Launch) {
    const { name } = launch;
    // A runner's flags would load its transpiler and its mocks. Each first argument has a code cache.
    const options = { workerData: launch, argv: [name], execArgv: [] };
    this.#worker = new Worker(threadUrl(WORKER), options);
    this.#channel = new Channel(this.#worker, {});

    const fail = (reason: string, cause?: unknown) =>
      this.#close(new TestServiceError("failed", `Cannot start ${name}: ${reason}`, { cause }));
    this.#worker.on("exit", () => fail("its thread has ended")).on("error", (error: Error) => {
      if (this.#calls === 0) console.error(`The ${name} server for tests has crashed:`, error);
      fail(error.message, error);
    });
    this.#worker.unref();
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** Returns the server that a call has started, if any. Only a call keeps the process alive. */
  async call<Name extends keyof ThreadMethods>(
    method: Name,
    ...args: Parameters<ThreadMethods[Name]>
  ): Promise<Descriptor | undefined> {
    if (this.#calls++ === 0) this.#worker.ref();
    try {
      return unwrap(await this.#channel.call(method, ...args) as Response);
    } finally {
      if (--this.#calls === 0 && !this.#hasEnded) this.#worker.unref();
    }
  }

  async end(): Promise<void> {
    this.#close(stoppedError());
    this.#worker.ref();
    await this.#worker.terminate();
  }

  #close(reason: Error): void {
    this.#hasEnded = true;
    this.#channel.close(reason);
  }
}
