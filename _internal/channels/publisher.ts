import { integer, type OptionRules } from "../options.ts";
import { BACKEND } from "./backend_rule.ts";
import type {
  ChannelBackend,
  ChannelHistory,
  ChannelSubscriber,
  ChannelSubscription,
} from "./types.ts";

/** A replica that falls further behind than the history has a gap, so it must cover a burst. */
const DEFAULT_HISTORY: ChannelHistory = { messages: 1_000, bytes: 16_777_216 };

/** The rules of the options that `EventChannel` and `WebSocketRooms` share. */
export const CHANNEL_RULES: OptionRules<
  Record<"backend" | "name" | "history" | "historyBytes" | "maxQueued", unknown>
> = {
  backend: BACKEND,
  name: "string",
  history: /* @__PURE__ */ integer(0),
  historyBytes: /* @__PURE__ */ integer(0),
  maxQueued: "nonNegative",
};

/** The options of a channel's history. */
interface HistoryOptions {
  /** The backend that the program has given, if any. */
  readonly backend?: ChannelBackend | undefined;
  readonly history?: number | undefined;
  readonly historyBytes?: number | undefined;
}

/** Publishes for callers that wait for their own message, for all messages, or for none. */
export class Publisher {
  readonly backend: ChannelBackend;
  readonly #history: ChannelHistory;
  /** How many messages a returning client may have missed. */
  readonly #maxMissed: number;
  /** Resolves when all messages so far are stored or have failed. */
  #settled: Promise<void> = Promise.resolve();
  /** The outcome that was last added to `#settled`. Messages that travel together share theirs. */
  #lastPublished: Promise<void> | undefined;
  #failures = 0;
  /** How many of the failures a `flush()` has thrown. */
  #heardFailures = 0;
  #lastError: unknown;

  constructor(backend: ChannelBackend, options: HistoryOptions) {
    const { history = DEFAULT_HISTORY.messages, historyBytes = DEFAULT_HISTORY.bytes } = options;
    this.backend = backend;
    this.#maxMissed = history;
    // Other replicas read each message from the history, however few a client may have missed.
    const minMessages = options.backend === undefined ? 0 : DEFAULT_HISTORY.messages;
    this.#history = { messages: Math.max(history, minMessages), bytes: historyBytes };
  }

  subscribe(channel: string, subscriber: ChannelSubscriber, lastId?: string): ChannelSubscription {
    return this.backend.subscribe(channel, subscriber, lastId, this.#maxMissed);
  }

  /** Publishes a message whose failure goes to `flush()`. */
  publish(channel: string, payload: string): void {
    const stored = this.backend.publish(channel, payload, this.#history);
    if (stored === this.#lastPublished) return;

    const earlier = this.#settled;
    this.#lastPublished = stored;
    this.#settled = stored.then(() => earlier, (error) => {
      this.#failures++;
      this.#lastError = error;
      return earlier;
    });
  }

  /** Publishes a message whose failure goes to the caller. */
  send(channel: string, payload: string): Promise<void> {
    return this.backend.publish(channel, payload, this.#history);
  }

  /** Waits for the messages of `publish()`, and throws a failure that was unheard of at the call. */
  async flush(): Promise<void> {
    const heardFailures = this.#heardFailures;
    await this.#settled;
    if (this.#failures === heardFailures) return;

    this.#heardFailures = this.#failures;
    throw this.#lastError;
  }
}
