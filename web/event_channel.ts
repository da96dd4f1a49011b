import { Backlog, type Delivery } from "../_internal/channels/backlog.ts";
import { CHANNEL_RULES, Publisher } from "../_internal/channels/publisher.ts";
import type {
  ChannelBackend,
  ChannelEntry,
  ChannelSubscriber,
} from "../_internal/channels/types.ts";
import { checkOptions, integer, type OptionRules } from "../_internal/options.ts";
import { onAbort } from "../_internal/sync/wait_list.ts";
import { privateChannel } from "./memory_channel_backend.ts";
import { dataText, formatSseEvent, type SseEvent, type SseStream } from "./sse.ts";

const RULES: OptionRules<EventChannelOptions> = {
  ...CHANNEL_RULES,
  maxQueuedBytes: /* @__PURE__ */ integer(0),
};
const DEFAULT_MAX_QUEUED_BYTES = 16_777_216;
/** The channel replaces the `id` of an event that is passed on. */
const EVENT_FIELDS = ["data", "event", "retryMs", "id"];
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
   * @default {one in this process's memory}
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
   * How many events a client that connects again may have missed. A backend keeps at least 1,000, for
   * a process that falls behind.
   *
   * @default {1000}
   */
  history?: number;
  /**
   * How many bytes of events are kept.
   *
   * @default {16777216}
   */
  historyBytes?: number;
  /**
   * How many events may wait for a client that reads slowly. Beyond that its stream ends, and it
   * connects again.
   *
   * @default {as many as fit into `maxQueuedBytes`}
   */
  maxQueued?: number;
  /**
   * How many bytes of events may wait for such a client.
   *
   * @default {16777216}
   */
  maxQueuedBytes?: number;
}

/** Returns the payload of an event, which later changes to its data do not reach. */
function toPayload(given: Omit<SseEvent, "id">): string {
  if (typeof given !== "object" || Object.keys(given).some((key) => !EVENT_FIELDS.includes(key))) {
    throw new TypeError("Cannot publish the event: put its content into { data }");
  }
  const { event, retryMs, data } = given;
  const fixed: SseEvent = {};
  if (event !== undefined) fixed.event = event;
  if (retryMs !== undefined) fixed.retryMs = retryMs;
  // Throws for a type or a retry time that no stream could send.
  formatSseEvent(fixed);

  if (data !== undefined) fixed.data = dataText(data);
  return JSON.stringify(fixed);
}

/** All listeners get the same entry object, so it is parsed once. */
const parsed = new WeakMap<ChannelEntry, SseEvent>();

function toEvent(delivery: Delivery): SseEvent {
  if (!("payload" in delivery)) return delivery;

  let event = parsed.get(delivery);
  if (event === undefined) {
    parsed.set(delivery, event = { ...JSON.parse(delivery.payload) as SseEvent, id: delivery.id });
  }
  return event;
}

/** One client that listens. */
class Listener implements ChannelSubscriber {
  readonly #backlog: Backlog;
  #wake: () => void = () => {};
  #isClosed = false;

  constructor(backlog: Backlog) {
    this.#backlog = backlog;
  }

  onReady(id: string): void {
    this.#push({ event: "ready", id });
  }

  onGap(id: string): void {
    this.#push({ event: "gap", id });
  }

  onEntry(entry: ChannelEntry): void {
    this.#push(entry);
  }

  onClose(): void {
    this.#isClosed = true;
    this.#wake();
  }

  /** Sends the events as they come, until no more can. */
  async sendAll(stream: SseStream): Promise<void> {
    while (!stream.signal.aborted) {
      const delivery = this.#backlog.shift();
      if (delivery !== undefined) await stream.send(toEvent(delivery));
      else if (this.#isClosed || this.#backlog.isLate) return;
      else await new Promise<void>((resolve) => this.#wake = resolve);
    }
  }

  #push(delivery: Delivery): void {
    this.#backlog.push(delivery);
    this.#wake();
  }
}

/**
 * Broadcasts server-sent events to all subscribed clients. With a `backend`, the events have one order
 * and one id in all processes.
 *
 * A new client first gets an event of the type `ready`. One that connects again gets what it has
 * missed, or an event of the type `gap` if that is no longer kept.
 *
 * @example
 * ```ts
 * import { App, EventChannel } from "@groundwork/std/web";
 * import { assertStringIncludes } from "@std/assert";
 *
 * const news = new EventChannel();
 * const app = new App();
 * app.get("/news", (c) => c.sse((stream) => news.sendTo(stream)));
 *
 * const response = await app.request("/news");
 * const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
 * assertStringIncludes((await reader.read()).value!, "event: ready\n");
 * news.publish({ data: "Open" });
 * assertStringIncludes((await reader.read()).value!, "data: Open\n");
 * await reader.cancel();
 * ```
 *
 * @category Streams and events
 */
export class EventChannel {
  readonly #publisher: Publisher;
  readonly #channel: string;
  readonly #maxQueued: number;
  readonly #maxQueuedBytes: number;
  #listeners = 0;

  /** Makes a channel without subscribers. */
  constructor(options: EventChannelOptions = {}) {
    options = checkOptions("EventChannel", options, RULES);
    if (options.backend !== undefined && options.name === undefined) {
      throw new TypeError('Cannot use EventChannel: "name" is required with a backend');
    }
    if (options.backend === undefined && options.name !== undefined) {
      throw new TypeError('Cannot use EventChannel: "name" needs a backend');
    }

    const { backend, name } = options.backend === undefined ? privateChannel() : options;
    this.#publisher = new Publisher(backend!, options);
    this.#channel = `events:${name}`;
    this.#maxQueued = options.maxQueued ?? Infinity;
    this.#maxQueuedBytes = options.maxQueuedBytes ?? DEFAULT_MAX_QUEUED_BYTES;
  }

  /** How many clients listen to this instance. Others of the same name count their own. */
  get listeners(): number {
    return this.#listeners;
  }

  /**
   * Sends an event to the clients that listen now, without waiting. Its data is serialized at once.
   * If it cannot be stored, the next {@linkcode EventChannel.flush} rejects.
   *
   * @throws {TypeError} If its type has a line break or a NUL, its data has no JSON form, or its retry
   * time is not a whole number.
   *
   * @example
   * ```ts
   * import { EventChannel } from "@groundwork/std/web";
   *
   * const news = new EventChannel();
   * news.publish({ event: "ticket", data: { id: 7, status: "open" } });
   * ```
   */
  publish(event: Omit<SseEvent, "id">): void {
    this.#publisher.publish(this.#channel, toPayload(event));
  }

  /**
   * Like {@linkcode EventChannel.publish}, and waits until the backend has stored the event. A loop
   * that awaits it never runs ahead of the backend.
   *
   * @throws The errors of `publish()`, or the backend's. After the latter the event may have been
   * stored, and clients are told of a gap.
   *
   * @example
   * ```ts
   * import { EventChannel } from "@groundwork/std/web";
   *
   * const progress = new EventChannel();
   * for (const percent of [0, 50, 100]) await progress.send({ data: percent });
   * ```
   */
  async send(event: Omit<SseEvent, "id">): Promise<void> {
    await this.#publisher.send(this.#channel, toPayload(event));
  }

  /**
   * Waits until the backend has stored the events of {@linkcode EventChannel.publish}.
   *
   * @throws The backend's error, if an event has failed since `flush()` last threw. The event may have
   * been stored, and clients are told of a gap.
   *
   * @example
   * ```ts
   * import { EventChannel } from "@groundwork/std/web";
   *
   * const news = new EventChannel();
   * for (const data of ["Open", "Sold out"]) news.publish({ data });
   * await news.flush();
   * ```
   */
  flush(): Promise<void> {
    return this.#publisher.flush();
  }

  /**
   * Sends a client the events that it has missed and all new ones, until it disconnects or the
   * signal aborts. It still gets the events that were published before the abort.
   *
   * @example
   * ```ts
   * import { App, EventChannel } from "@groundwork/std/web";
   * import { assertStringIncludes } from "@std/assert";
   *
   * const news = new EventChannel();
   * const logout = new AbortController();
   * const app = new App()
   *   .get("/news", (c) => c.sse((stream) => news.sendTo(stream, { signal: logout.signal })));
   *
   * const { body } = await app.request("/news");
   * const events = body!.pipeThrough(new TextDecoderStream()).values();
   * await events.next();
   * news.publish({ data: "Bye" });
   * logout.abort();
   * assertStringIncludes((await Array.fromAsync(events)).join(""), "data: Bye\n");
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
    if (stream.signal.aborted || signal?.aborted) return;

    const listener = new Listener(new Backlog(this.#maxQueued, this.#maxQueuedBytes));
    using subscription = this.#publisher
      .subscribe(this.#channel, listener, stream.lastEventId || undefined);
    const close = (): void => listener.onClose();
    const end = (): void => void Promise.resolve(subscription.end()).then(close);
    const unwatch = [onAbort(stream.signal, close), signal && onAbort(signal, end)];

    this.#listeners++;
    try {
      await listener.sendAll(stream);
    } finally {
      this.#listeners--;
      for (const stop of unwatch) stop?.();
    }
  }
}
