/** Calls in both directions between two threads, and byte streams that are read across them. */
import { type Parcel, parcel, unwrap } from "../../../_internal/parcel.ts";

/** The part of a worker, or of its `parentPort`, that carries messages. */
export interface Port {
  postMessage(message: Parcel<Message>): void;
  on(event: "message", listener: (message: Parcel<Message>) => void): unknown;
}

// deno-lint-ignore no-explicit-any
type Method = (...args: any[]) => unknown;
type Methods<Table> = Record<keyof Table, Method>;
type Message =
  | { id: number; method: string; args: unknown[] }
  | { id: number; value: unknown }
  | { id: number; error: unknown };

/** One end of the connection. `Remote` has the methods of the other end. */
export class Channel<Remote extends Methods<Remote>> {
  readonly #port: Port;
  readonly #methods: Record<string, Method>;
  readonly #pending = new Map<number, PromiseWithResolvers<unknown>>();
  readonly #lent = new Map<number, ReadableStreamDefaultReader<Uint8Array>>();
  #nextId = 1;
  #closedBy: Error | undefined;

  constructor(port: Port, methods: object) {
    this.#port = port;
    this.#methods = {
      ...methods,
      readStream: (id: number) => this.#read(id),
      cancelStream: (id: number) => this.takeBack(id),
    };
    port.on("message", (message) => void this.#receive(unwrap(message)));
  }

  /** Calls a method of the other end. Arguments, results and errors are copied. */
  call<Name extends keyof Remote & string>(
    method: Name,
    ...args: Parameters<Remote[Name]>
  ): Promise<Awaited<ReturnType<Remote[Name]>>> {
    return this.#call(method, args);
  }

  /** Calls a method whose result does not matter, nor whether the other end is still there. */
  notify<Name extends keyof Remote & string>(
    method: Name,
    ...args: Parameters<Remote[Name]>
  ): void {
    if (this.#closedBy === undefined) this.#port.postMessage(parcel({ id: 0, method, args }));
  }

  /** Lets the other end read a stream, by the number that this returns. */
  lend(stream: ReadableStream<Uint8Array>): number {
    this.#lent.set(this.#nextId, stream.getReader());
    return this.#nextId++;
  }

  /** Cancels a stream that was lent, unless it has ended. */
  takeBack(id: number): void {
    this.#lent.get(id)?.cancel().catch(() => {});
    this.#lent.delete(id);
  }

  /** Opens a stream that the other end has lent. It is read no faster than the result is. */
  borrow(id: number, onEnd?: () => void): ReadableStream<Uint8Array<ArrayBuffer>> {
    return new ReadableStream({
      pull: async (controller) => {
        let chunk: Uint8Array<ArrayBuffer> | undefined;
        try {
          chunk = await this.#call("readStream", [id]);
        } finally {
          if (chunk === undefined) onEnd?.();
        }
        if (chunk === undefined) controller.close();
        else controller.enqueue(chunk);
      },
      cancel: () => {
        this.#call("cancelStream", [id]).catch(() => {});
        onEnd?.();
      },
    }, { highWaterMark: 0 });
  }

  /** Fails all pending and later calls. */
  close(reason: Error): void {
    this.#closedBy ??= reason;
    for (const { reject } of this.#pending.values()) reject(reason);
    this.#pending.clear();
    for (const id of this.#lent.keys()) this.takeBack(id);
  }

  #call<Result>(method: string, args: unknown[]): Promise<Result> {
    if (this.#closedBy !== undefined) return Promise.reject(this.#closedBy);
    const [id, reply] = [this.#nextId++, Promise.withResolvers<unknown>()];
    this.#port.postMessage(parcel({ id, method, args }));
    this.#pending.set(id, reply);
    return reply.promise as Promise<Result>;
  }

  async #read(id: number): Promise<Uint8Array | undefined> {
    const reader = this.#lent.get(id);
    if (reader === undefined) throw new Error("the stream was cancelled");
    let chunk: Uint8Array | undefined;
    try {
      chunk = (await reader.read()).value;
    } finally {
      if (chunk === undefined) this.#lent.delete(id);
    }
    // A view would be copied with all of its buffer.
    return chunk?.byteLength === chunk?.buffer.byteLength ? chunk : new Uint8Array(chunk!);
  }

  async #receive(message: Message): Promise<void> {
    const { id } = message;
    if (!("method" in message)) {
      const reply = this.#pending.get(id);
      this.#pending.delete(id);
      return "error" in message ? reply?.reject(message.error) : reply?.resolve(message.value);
    }
    if (this.#closedBy !== undefined) return;
    const run = () => this.#methods[message.method]!(...message.args);
    if (id === 0) return void run();
    try {
      this.#port.postMessage(parcel({ id, value: await run() }));
    } catch (error) {
      this.#port.postMessage(parcel({ id, error: portable(error) }));
    }
  }
}

/** Returns an error's message and stack, without a cause or fields that may not be copyable. */
export function portable(error: unknown): Error {
  if (!(error instanceof Error)) return new Error(String(error));
  return Object.assign(new Error(error.message), { stack: error.stack });
}
