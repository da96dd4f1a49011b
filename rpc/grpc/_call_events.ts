/** The events of a call, for handlers that were written for the Node.js streams of grpc-js. */
import { type AsyncContext, captureContext } from "../../_internal/async_context.ts";
import { microtask } from "../../_internal/time.ts";
import type { CallEvents, PipeDestination } from "./server_call.ts";

type Listener = (value: never) => unknown;

interface Subscription {
  readonly listener: Listener;
  readonly once: boolean;
  readonly context: AsyncContext;
}

/** The parts of a call that its events need. */
interface EventSource extends AsyncIterable<unknown> {
  readonly signal: AbortSignal;
  destroy(error: unknown): void;
}

const NAMES = new Set<keyof CallEvents<unknown>>([
  "data",
  "readable",
  "end",
  "cancelled",
  "error",
  "finish",
  "close",
  "drain",
  "unpipe",
]);

export class CallEmitter {
  readonly #call: EventSource;
  readonly #listeners = new Map<string, Subscription[]>();
  #isReading = false;
  /** The request that waits for `read()`. */
  #unread: { request: unknown; taken(): void } | undefined;
  /** Resolved at `resume()`. */
  #paused: PromiseWithResolvers<void> | undefined;

  constructor(call: EventSource) {
    this.#call = call;
    const { signal } = call;
    const onAbort = () => {
      this.emit("cancelled");
      this.#paused?.resolve();
      this.#unread?.taken();
    };
    if (signal.aborted) microtask(onAbort);
    else signal.addEventListener("abort", onAbort, { once: true });
  }

  add(name: keyof CallEvents<unknown>, listener: Listener, once: boolean): void {
    if (!NAMES.has(name)) throw new TypeError(`A call has no event "${name}"`);
    const added = { listener, once, context: captureContext() };
    this.#listeners.set(name, [...this.#listeners.get(name) ?? [], added]);
    if (name === "data" || name === "readable") this.#startReading();
  }

  #startReading(): void {
    if (this.#isReading) return;
    this.#isReading = true;
    void this.#read();
  }

  /** Takes the request that `readable` has announced; `null` if there is none. */
  read(): unknown {
    const unread = this.#unread;
    this.#unread = undefined;
    unread?.taken();
    return unread === undefined ? null : unread.request;
  }

  pause(): void {
    this.#paused ??= Promise.withResolvers();
  }

  resume(): void {
    this.#paused?.resolve();
    this.#paused = undefined;
    this.#startReading();
  }

  /** Writes the requests to a stream, no faster than it takes them. */
  pipe(destination: PipeDestination<never>, shouldEnd: boolean): void {
    if (shouldEnd) this.add("end", () => void destination.end(), true);
    this.add("data", (request) => {
      const written = destination.write(request);
      if (written !== false && !(written instanceof Promise)) return;
      this.pause();
      if (written instanceof Promise) return written.then(() => this.resume());
      destination.once("drain", () => this.resume());
    }, false);
  }

  remove(name: string, listener: Listener): void {
    const listeners = this.#listeners.get(name) ?? [];
    this.#listeners.set(name, listeners.filter((each) => each.listener !== listener));
  }

  /** Runs the listeners. One that throws or rejects fails the call. */
  emit(name: keyof CallEvents<unknown>, value?: unknown): void {
    const fail = (error: unknown) => this.#call.destroy(error);
    for (const { listener, once, context } of this.#listeners.get(name) ?? []) {
      if (once) this.remove(name, listener);
      try {
        const result = context.run(() => listener(value as never));
        if (result instanceof Promise) result.catch(fail);
      } catch (error) {
        fail(error);
      }
    }
  }

  #offer(request: unknown): Promise<void> {
    return new Promise((taken) => {
      this.#unread = { request, taken };
      this.emit("readable");
    });
  }

  async #read(): Promise<void> {
    try {
      for await (const request of this.#call) {
        await this.#paused?.promise;
        if (this.#call.signal.aborted) return;
        if (this.#listeners.get("readable")?.length) await this.#offer(request);
        if (!this.#call.signal.aborted) this.emit("data", request);
      }
      await this.#paused?.promise;
      if (this.#call.signal.aborted) return;
      this.emit("end");
    } catch (error) {
      if (!this.#call.signal.aborted) this.#call.destroy(error);
    }
  }
}
