/** A session of the Chrome DevTools Protocol, over anything that carries its messages. */

export interface Message {
  id?: number;
  method?: string;
  params?: unknown;
  result?: unknown;
  error?: { message: string };
}

/** The thread has ended, or cannot do what it was asked to. */
export class InspectorError extends Error {}

export class Inspector {
  readonly #send: (message: Message) => void;
  readonly #calls = new Map<number, PromiseWithResolvers<unknown>>();
  readonly #listeners = new Map<string, (params: never) => void>();
  readonly #workers = new Map<string, Inspector>();
  #lastId = 0;
  #isClosed = false;

  constructor(send: (message: Message) => void) {
    this.#send = send;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  post<Result = void>(method: string, params: object = {}): Promise<Result> {
    if (this.#isClosed) return Promise.reject(new InspectorError("The thread has ended"));
    const call = Promise.withResolvers<unknown>();
    this.#calls.set(++this.#lastId, call);
    this.#send({ id: this.#lastId, method, params });
    return call.promise as Promise<Result>;
  }

  /** Runs an expression in the thread, also in the middle of a loop there, and returns its value. */
  async evaluate<Result>(source: string, includeCommandLineAPI = false): Promise<Result> {
    const { result, exceptionDetails } = await this.post<
      { result: { value: Result; description?: string }; exceptionDetails?: object }
    >("Runtime.evaluate", { expression: source, returnByValue: true, includeCommandLineAPI });
    if (exceptionDetails) throw new InspectorError(result.description);
    return result.value;
  }

  on<Params>(method: string, listener: (params: Params) => void): void {
    this.#listeners.set(method, listener);
  }

  receive({ id, method, params, result, error }: Message): void {
    if (id === undefined) return this.#listeners.get(method!)?.(params as never);
    const call = this.#calls.get(id);
    this.#calls.delete(id);
    if (error) call?.reject(new InspectorError(error.message));
    else call?.resolve(result);
  }

  /** Hands over a session for each present and future worker, and a function that ends it. */
  followWorkers(
    waitForDebuggerOnStart: boolean,
    onWorker: (worker: Inspector, detach: () => void) => void,
  ): Promise<void> {
    type Event = { sessionId: string; message: string };
    this.on("NodeWorker.attachedToWorker", ({ sessionId }: Event) => {
      // Deno announces a worker twice.
      if (this.#workers.has(sessionId)) return;
      const worker: Inspector = new Inspector((message) =>
        this.post("NodeWorker.sendMessageToWorker", { sessionId, message: JSON.stringify(message) })
          .catch(() => worker.close())
      );
      this.#workers.set(sessionId, worker);
      onWorker(worker, () => {
        worker.close();
        this.post("NodeWorker.detach", { sessionId }).catch(() => {});
      });
    });
    this.on("NodeWorker.receivedMessageFromWorker", ({ sessionId, message }: Event) => {
      this.#workers.get(sessionId)?.receive(JSON.parse(message));
    });
    this.on("NodeWorker.detachedFromWorker", ({ sessionId }: Event) => {
      this.#workers.get(sessionId)?.close();
    });
    return this.post("NodeWorker.enable", { waitForDebuggerOnStart });
  }

  close(): void {
    this.#isClosed = true;
    for (const call of this.#calls.values()) {
      call.reject(new InspectorError("The thread has ended"));
    }
    this.#calls.clear();
    for (const worker of this.#workers.values()) worker.close();
  }
}
