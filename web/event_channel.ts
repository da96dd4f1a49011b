import { checkOptions, numeric, type OptionRules } from "../_internal/options.ts";
import type { SseEvent, SseStream } from "./sse.ts";

const RULES: OptionRules<EventChannelOptions> = {
  history: numeric("nonNegative"),
  maxQueued: numeric("nonNegative"),
};

/**
 * Options of an {@linkcode EventChannel}.
 *
 * @category Streams and events
 */
export interface EventChannelOptions {
  /**
   * How many events are kept for clients that connect again.
   *
   * @default {100}
   */
  history?: number;
  /**
   * How many events may wait for a client that reads slowly; beyond, its stream ends, and it connects
   * again.
   *
   * @default {1000}
   */
  maxQueued?: number;
}

/** One client that listens. */
interface Listener {
  queue: SseEvent[];
  wake: () => void;
  isLate: boolean;
}

/**
 * Sends the same events to all who listen. Each event gets a number as its id, so that a client that
 * was away for a moment gets what it has missed, as far as it is kept.
 *
 * @example
 * ```ts
 * import { App, EventChannel } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const news = new EventChannel();
 * const app = new App();
 * app.get("/news", (c) => c.sse((stream) => news.sendTo(stream)));
 *
 * news.publish({ data: "missed" });
 * const response = await app.request("/news", { headers: { "last-event-id": "0" } });
 * const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
 * assertEquals((await reader.read()).value, "id: 1\ndata: missed\n\n");
 * await reader.cancel();
 * ```
 *
 * @category Streams and events
 */
export class EventChannel {
  readonly #history: SseEvent[] = [];
  readonly #listeners = new Set<Listener>();
  readonly #maxHistory: number;
  readonly #maxQueued: number;
  #lastId = 0;

  /** Makes a channel that nobody listens to. */
  constructor(options: EventChannelOptions = {}) {
    options = checkOptions("EventChannel", options, RULES);
    this.#maxHistory = options.history ?? 100;
    this.#maxQueued = options.maxQueued ?? 1_000;
  }

  /** How many clients listen. */
  get listeners(): number {
    return this.#listeners.size;
  }

  /**
   * Sends an event to all who listen, and waits for none of them.
   *
   * @example
   * ```ts
   * import { App, EventChannel } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const news = new EventChannel();
   * const app = new App().get("/news", (c) => c.sse((stream) => news.sendTo(stream)));
   * news.publish({ data: "Open" });
   *
   * const { body } = await app.request("/news", { headers: { "last-event-id": "0" } });
   * const reader = body!.pipeThrough(new TextDecoderStream()).getReader();
   * assertEquals((await reader.read()).value, "id: 1\ndata: Open\n\n");
   * await reader.cancel();
   * ```
   */
  publish(event: Omit<SseEvent, "id">): void {
    const numbered: SseEvent = { ...event, id: String(++this.#lastId) };
    this.#history.push(numbered);
    if (this.#history.length > this.#maxHistory) this.#history.shift();
    for (const listener of this.#listeners) {
      // Once one was left out none may follow: the client asks for them when it connects again.
      listener.isLate ||= listener.queue.length >= this.#maxQueued;
      if (!listener.isLate) listener.queue.push(numbered);
      listener.wake();
    }
  }

  /**
   * Sends a client what it has missed and what comes, until it leaves.
   *
   * @example
   * ```ts
   * import { App, EventChannel } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const news = new EventChannel();
   * const app = new App().get("/news", (c) => c.sse((stream) => news.sendTo(stream)));
   * news.publish({ data: "Open" });
   *
   * const { body } = await app.request("/news", { headers: { "last-event-id": "0" } });
   * const reader = body!.pipeThrough(new TextDecoderStream()).getReader();
   * assertEquals((await reader.read()).value, "id: 1\ndata: Open\n\n");
   * await reader.cancel();
   * ```
   */
  async sendTo(stream: SseStream): Promise<void> {
    const { signal, lastEventId } = stream;
    const after = lastEventId === undefined ? this.#lastId : Number(lastEventId);
    const listener: Listener = {
      // After a restart numbers begin anew: one that was never given says nothing.
      queue: this.#history.filter(({ id }) => Number(id) > (after <= this.#lastId ? after : 0)),
      wake: () => {},
      isLate: false,
    };
    const onAbort = (): void => listener.wake();
    signal.addEventListener("abort", onAbort, { once: true });
    this.#listeners.add(listener);
    try {
      while (!signal.aborted) {
        const event = listener.queue.shift();
        if (event !== undefined) await stream.send(event);
        else if (listener.isLate) return;
        else await new Promise<void>((resolve) => listener.wake = resolve);
      }
    } finally {
      this.#listeners.delete(listener);
      signal.removeEventListener("abort", onAbort);
    }
  }
}
