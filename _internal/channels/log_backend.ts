import { setMaxListeners } from "node:events";
import { callSafely } from "../call_safely.ts";
import { getOrInsert } from "../get_or_insert.ts";
import { messageOf } from "../message_of.ts";
import { integer, type OptionRules } from "../options.ts";
import { deadline, systemClock, type Timer } from "../time.ts";
import { outsideTrace } from "../trace/active_trace.ts";
import { Feed } from "./_feed.ts";
import { Outbox } from "./_outbox.ts";
import type { Store } from "./_store.ts";
import type { ChannelLog } from "./channel_log.ts";
import type { ChannelBackend, ChannelBackendOptions, ChannelSubscriber } from "./types.ts";

export const BACKEND_RULES: OptionRules<ChannelBackendOptions> = {
  ttlMs: integer(1),
  onError: "function",
};

export const DEFAULT_TTL_MS = 86_400_000;

/** How often logs are read unasked, in case the announcements have stopped without an error. */
const POLL_MS = 30_000;
/**
 * `close()` gives up after this many checks in a row at which the store has confirmed nothing. It counts
 * checks rather than time, so that a pause of this process does not pass for an outage.
 */
const MAX_IDLE_CHECKS = 12;
const CHECK_MS = 250;
/** For how many channels the last append is remembered. */
const MAX_OUTBOXES = 10_000;
/** Keeps a name within the limits of PostgreSQL's indexes and notifications. */
const MAX_NAME_LENGTH = 512;
const UNFIT_CHARACTER = /[\0\p{Surrogate}]/u;

function printError(error: unknown): void {
  console.error(`The backend of the channels failed: ${messageOf(error)}`);
}

function checkName(channel: string): void {
  if (channel.length > MAX_NAME_LENGTH || UNFIT_CHARACTER.test(channel)) {
    throw new TypeError(
      `Cannot use the channel: its name must be valid text of at most ${MAX_NAME_LENGTH} characters`,
    );
  }
}

/**
 * The part that the backends of channels share: order, replays, gaps and retries.
 *
 * @see {@linkcode MemoryChannelBackend} for an example.
 *
 * @category Streams and events
 */
export abstract class LogChannelBackend implements ChannelBackend, AsyncDisposable {
  readonly #store: Store;
  readonly #feeds = new Map<string, Feed>();
  /** The least recently used comes first. */
  readonly #outboxes = new Map<string, Outbox>();
  readonly #closing = new AbortController();
  readonly #poll: Timer;
  readonly #report: (error: unknown) => void;
  #idleChecks = 0;
  #closed: Promise<void> | undefined;

  /** @internal */
  protected constructor(log: ChannelLog, { onError = printError }: ChannelBackendOptions) {
    let isFailing = false;
    const closing = this.#closing.signal;
    setMaxListeners(0, closing);
    this.#report = (error) => void callSafely(() => onError(error));
    this.#store = {
      log,
      closing,
      onFailure: (error) => {
        if (!isFailing) this.#report(error);
        isFailing = true;
      },
      onSuccess: () => {
        isFailing = false;
        this.#idleChecks = 0;
      },
    };
    this.#poll = systemClock.every(POLL_MS, () => this.#wakeFeeds()).unref();
  }

  /**
   * Adds a message to a channel; see {@linkcode ChannelBackend.publish}. It rejects if the store
   * fails, or if 10,000 messages of the channel are waiting for it.
   *
   * @throws {TypeError} If the backend is closed, or the name is too long or not valid text.
   */
  publish(channel: string, payload: string, history: number): Promise<void> {
    checkName(channel);
    if (this.#closing.signal.aborted) throw new TypeError("Cannot publish: the backend is closed");

    const outbox = this.#outboxes.get(channel) ??
      new Outbox(this.#store, channel, () => this.#feeds.get(channel)?.tried);
    this.#outboxes.delete(channel);
    this.#forgetIdleOutbox();
    this.#outboxes.set(channel, outbox);
    return outsideTrace(() => outbox.add(payload, history));
  }

  /**
   * Passes on a channel's messages; see {@linkcode ChannelBackend.subscribe}.
   *
   * @throws {TypeError} If the name is too long or not valid text.
   */
  subscribe(channel: string, subscriber: ChannelSubscriber, lastId?: string): Disposable {
    checkName(channel);
    if (this.#closing.signal.aborted) {
      subscriber.onClose();
      return { [Symbol.dispose]() {} };
    }

    const feed = getOrInsert(this.#feeds, channel, () => new Feed(this.#store, channel));
    const subscription = outsideTrace(() => feed.add(subscriber, lastId));
    return {
      [Symbol.dispose]: () => {
        feed.delete(subscription);
        if (feed.isEmpty && this.#feeds.get(channel) === feed) this.#feeds.delete(channel);
      },
    };
  }

  /**
   * Ends all subscriptions, stores the messages that are waiting, and stops listening. It gives up once
   * the store has confirmed nothing for 3 seconds, and reports any loss to `onError`.
   */
  close(): Promise<void> {
    return this.#closed ??= this.#close();
  }

  /** The same as {@linkcode LogChannelBackend.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /**
   * Takes the announcement of an append.
   *
   * @internal
   */
  protected onAppend(channel: string): void {
    this.#feeds.get(channel)?.wake();
  }

  /**
   * Takes the news that announcements work again after a break.
   *
   * @internal
   */
  protected onRestored(): void {
    this.#wakeFeeds();
    for (const outbox of this.#outboxes.values()) outbox.verify();
  }

  /**
   * Takes a failure of the work that a subclass does in the background.
   *
   * @internal
   */
  protected onFailure(error: unknown): void {
    if (!this.#closing.signal.aborted) this.#store.onFailure(error);
  }

  #wakeFeeds(): void {
    for (const feed of this.#feeds.values()) feed.wake();
  }

  #forgetIdleOutbox(): void {
    for (const [channel, outbox] of this.#outboxes) {
      if (this.#outboxes.size < MAX_OUTBOXES) return;
      if (outbox.writing === undefined) this.#outboxes.delete(channel);
    }
  }

  async #close(): Promise<void> {
    this.#closing.abort();
    this.#poll.cancel();
    for (const feed of [...this.#feeds.values()]) feed.close();

    const outboxes = [...this.#outboxes.values()];
    const outcomes = Promise.allSettled(outboxes.flatMap((outbox) => outbox.unconfirmed));
    const hasEnded = await this.#waitForWrites(outboxes);
    if (!hasEnded) {
      const error = new Error("Cannot publish: the backend closed while its store was away");
      for (const outbox of outboxes) outbox.abandon(error);
    }
    this.#outboxes.clear();
    this.#reportLosses(await outcomes, outboxes);

    // A pool waits for its queries, which a store that is away does not answer.
    const closed = this.#store.log.close();
    await (hasEnded ? closed : deadline(closed, CHECK_MS, () => {}));
  }

  /** Resolves to false if the store stops confirming before all is written. */
  async #waitForWrites(outboxes: Outbox[]): Promise<boolean> {
    const writes = outboxes.flatMap((outbox) => outbox.writing ?? []);
    if (writes.length === 0) return true;

    const ended = Promise.all(writes).then(() => true);
    for (; this.#idleChecks < MAX_IDLE_CHECKS; this.#idleChecks++) {
      if (await deadline(ended, CHECK_MS, () => false)) return true;
    }
    return false;
  }

  /** Reports even during an outage that is known, since nothing will make up for these losses. */
  #reportLosses(outcomes: PromiseSettledResult<void>[], outboxes: Outbox[]): void {
    const lost = outcomes.filter((outcome) => outcome.status === "rejected");
    if (lost.length > 0) {
      const message = `Cannot store ${lost.length} of the waiting messages before closing`;
      this.#report(new Error(message, { cause: lost[0]!.reason }));
    } else if (outboxes.some((outbox) => outbox.owesGap)) {
      this.#report(new Error("Cannot tell the subscribers of lost messages before closing"));
    }
  }
}
