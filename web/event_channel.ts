import { BACKEND, Publisher } from "../_internal/channels/publisher.ts";
import type {
  ChannelBackend,
  ChannelEntry,
  ChannelSubscriber,
} from "../_internal/channels/types.ts";
import { checkOptions, type OptionRules } from "../_internal/options.ts";
import { dataText, formatSseEvent, type SseEvent, type SseStream } from "./sse.ts";

const RULES: OptionRules<EventChannelOptions> = {
  backend: BACKEND,
  name: "string",
  history: "nonNegative",
  maxQueued: "nonNegative",
};
const SEND_RULES = { signal: "signal" } as const;

/**
 * Options of an {@linkcode EventChannel}.
 *
 * @category Streams and events
 */
export interface EventChannelOptions {
  /**
   * Shares the events with other processes. It needs a `name`.
   *
   * @default {none}
   */
  backend?: ChannelBackend;
  /**
   * The channel's name in the backend. Channels with the same name have the same events. It is
   * refused without a backend.
   *
   * @default {none}
   */
  name?: string;
  /**
   * How many events are kept for clients that connect again. With a backend, it also limits how far
   * a process can fall behind without a gap.
   *
   * @default {100, or 1000 with a backend}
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

/** Returns an event whose payload is text, so that later changes to a value do not reach it. */
function serialize({ event, retryMs, data }: Omit<SseEvent, "id">): SseEvent {
  const fixed: SseEvent = {};
  if (event !== undefined) fixed.event = event;
  if (retryMs !== undefined) fixed.retryMs = retryMs;
  // Throws for a type or a retry time that no stream could send.
  formatSseEvent(fixed);

  if (data !== undefined) fixed.data = dataText(data);
  return fixed;
}

/** All listeners get the same entry object, so it is parsed once. */
const parsed = new WeakMap<ChannelEntry, SseEvent>();

/** One client that listens. */
class Listener implements ChannelSubscriber {
  queue: SseEvent[] = [];
  wake: () => void = () => {};
  /** Whether its stream ends after the queue. */
  isEnding = false;
  readonly #maxQueued: number;

  constructor(maxQueued: number) {
    this.#maxQueued = maxQueued;
  }

  push(event: SseEvent): void {
    // Once one was left out none may follow: the client asks for them when it connects again.
    this.isEnding ||= this.queue.length >= this.#maxQueued;
    if (!this.isEnding) this.queue.push(event);
    this.wake();
  }

  onReady(id: string): void {
    this.push({ event: "ready", id });
  }

  onGap(id: string): void {
    this.push({ event: "gap", id });
  }

  onEntry(entry: ChannelEntry): void {
    if (!parsed.has(entry)) parsed.set(entry, { ...JSON.parse(entry.payload), id: entry.id });
    this.push(parsed.get(entry)!);
  }

  onClose(): void {
    this.isEnding = true;
    this.wake();
  }
}

/**
 * Broadcasts server-sent events to all subscribed clients. Each event gets a number as its id, so
 * that a client that was away for a moment gets what it has missed, as far as it is kept.
 *
 * Those numbers mean nothing to another process. With a `backend`, events have one order and one id
 * in all processes. A new client then first gets an event of the type `ready`, and a client whose
 * events cannot be replayed gets an event of the type `gap`.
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
  readonly #publisher: Publisher | undefined;
  readonly #channel: string;
  #lastId = 0;

  /** Makes a channel without subscribers. */
  constructor(options: EventChannelOptions = {}) {
    options = checkOptions("EventChannel", options, RULES);
    this.#maxHistory = options.history ?? 100;
    this.#maxQueued = options.maxQueued ?? 1_000;

    const { backend, name, history } = options;
    if (backend !== undefined && name === undefined) {
      throw new TypeError('Cannot use EventChannel: "name" is required with a backend');
    }
    if (backend === undefined && name !== undefined) {
      throw new TypeError('Cannot use EventChannel: "name" needs a backend');
    }
    this.#publisher = backend && new Publisher("EventChannel", backend, history);
    this.#channel = `events:${name}`;
  }

  /** How many clients listen to this instance. Others of the same name count their own. */
  get listeners(): number {
    return this.#listeners.size;
  }

  /**
   * Sends an event to all subscribers, without waiting for them. Its data is serialized at once.
   *
   * @throws {TypeError} If its type or id has a line break or a NUL, its data has no JSON form, or
   * its retry time is not a whole number.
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
    const fixed = serialize(event);
    if (this.#publisher !== undefined) {
      return this.#publisher.publish(this.#channel, JSON.stringify(fixed));
    }

    const numbered: SseEvent = { ...fixed, id: String(++this.#lastId) };
    this.#history.push(numbered);
    if (this.#history.length > this.#maxHistory) this.#history.shift();
    for (const listener of this.#listeners) listener.push(numbered);
  }

  /**
   * Waits until the backend has stored the events that are on their way to it. Call it right after
   * {@linkcode EventChannel.publish}. Without a backend, it resolves at once.
   *
   * @throws The backend's error. The event may have been stored, and clients are told of a gap.
   *
   * @example
   * ```ts
   * import { EventChannel, MemoryChannelBackend } from "@groundwork/std/web";
   *
   * await using backend = new MemoryChannelBackend();
   * const news = new EventChannel({ backend, name: "news" });
   * news.publish({ data: "Open" });
   * await news.flush();
   * ```
   */
  async flush(): Promise<void> {
    await this.#publisher?.flush();
  }

  /**
   * Sends a client the events that it has missed and all new ones, until it disconnects or the
   * signal aborts.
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
  async sendTo(
    stream: SseStream,
    options: {
      /** Ends the subscription, as when the user logs out. @default {none} */
      signal?: AbortSignal;
    } = {},
  ): Promise<void> {
    const { signal } = checkOptions("sendTo()", options, SEND_RULES);
    const listener = new Listener(this.#maxQueued);
    const signals = signal === undefined ? [stream.signal] : [stream.signal, signal];
    if (signals.some(({ aborted }) => aborted)) return;

    const subscription = this.#publisher?.backend.subscribe(
      this.#channel,
      listener,
      stream.lastEventId || undefined,
    );
    if (subscription === undefined) listener.queue = this.#missedAfter(stream.lastEventId);

    // The callback may be held up by a client that does not read.
    const stop = (): void => {
      subscription?.[Symbol.dispose]();
      listener.queue = [];
      listener.onClose();
    };
    for (const each of signals) each.addEventListener("abort", stop, { once: true });
    this.#listeners.add(listener);
    try {
      while (true) {
        const event = listener.queue.shift();
        if (event !== undefined) await stream.send(event);
        else if (listener.isEnding) return;
        else await new Promise<void>((resolve) => listener.wake = resolve);
      }
    } finally {
      stop();
      this.#listeners.delete(listener);
      for (const each of signals) each.removeEventListener("abort", stop);
    }
  }

  #missedAfter(lastEventId: string | undefined): SseEvent[] {
    const after = lastEventId === undefined ? this.#lastId : Number(lastEventId);
    // After a restart numbers begin anew: one that was never given says nothing.
    return this.#history.filter(({ id }) => Number(id) > (after <= this.#lastId ? after : 0));
  }
}
