import { callSafely } from "../call_safely.ts";
import { getOrInsert } from "../get_or_insert.ts";
import { messageOf } from "../message_of.ts";
import { integer, type OptionRules } from "../options.ts";
import { deadline, systemClock, type Timer } from "../time.ts";
import { outsideTrace } from "../trace/active_trace.ts";
import { Feed, type Subscription } from "./_feed.ts";
import { Jobs } from "./_jobs.ts";
import { Outbox } from "./_outbox.ts";
import type { Store } from "./_store.ts";
import type { ChannelLog } from "./channel_log.ts";
import type {
  ChannelBackend,
  ChannelBackendOptions,
  ChannelHistory,
  ChannelSubscriber,
  ChannelSubscription,
} from "./types.ts";

export const BACKEND_RULES: OptionRules<ChannelBackendOptions> = {
  ttlMs: integer(1),
  onError: "function",
};

const DEFAULT_TTL_MS = 86_400_000;

/** How often logs are read unasked, in case the announcements have stopped without an error. */
const POLL_MS = 30_000;
/**
 * `close()` gives up after this many checks in a row at which the store has confirmed nothing. It counts
 * checks rather than time, so that a pause of this process does not pass for an outage.
 */
const MAX_IDLE_CHECKS = 12;
const CHECK_MS = 250;
/** For how many idle channels the last append is remembered, at least. */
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
  readonly #report: (error: unknown) => void;
  readonly #feeds = new Map<string, Feed>();
  /** The least recently used comes first. */
  readonly #outboxes = new Map<string, Outbox>();
  /** The number of outboxes at which idle ones are dropped. */
  #outboxLimit = 2 * MAX_OUTBOXES;
  /** Counts the messages of all channels, which orders them among the subscriptions. */
  #nextOrdinal = 0;
  #poll: Timer | undefined;
  #isClosing = false;
  #closed: Promise<void> | undefined;

  /** @internal */
  protected constructor(log: ChannelLog, options: ChannelBackendOptions) {
    const { onError = printError, ttlMs = DEFAULT_TTL_MS } = options;
    this.#report = (error) => callSafely(() => onError(error));

    let isFailing = false;
    const onOutcome = (failure?: { error: unknown }): void => {
      if (failure !== undefined && !isFailing) this.#report(failure.error);
      isFailing = failure !== undefined;
    };
    this.#store = {
      log,
      ttlMs,
      reads: new Jobs(onOutcome),
      appends: new Jobs(onOutcome),
      waitingBytes: 0,
      readersOf: (channel) => this.#feeds.get(channel),
      ordinalOf: (channel, id) => this.#outboxes.get(channel)?.ordinalOf(id),
      onFailure: (error) => onOutcome({ error }),
    };
  }

  /**
   * Adds a message to a channel; see {@linkcode ChannelBackend.publish}. It rejects if the store
   * fails, or if 16 MiB of the channel's messages are waiting for it, or 64 MiB in all.
   *
   * @throws {TypeError} If the backend is closed, or the name is too long or not valid text.
   */
  publish(channel: string, payload: string, history: ChannelHistory): Promise<void> {
    checkName(channel);
    if (this.#isClosing) throw new TypeError("Cannot publish: the backend is closed");

    const outbox = this.#outboxes.get(channel) ?? new Outbox(this.#store, channel);
    this.#outboxes.delete(channel);
    if (this.#outboxes.size >= this.#outboxLimit) this.#forgetIdleOutboxes();
    this.#outboxes.set(channel, outbox);
    return outsideTrace(() => outbox.add(payload, this.#nextOrdinal++, history));
  }

  /**
   * Passes on a channel's messages; see {@linkcode ChannelBackend.subscribe}.
   *
   * @throws {TypeError} If the name is too long or not valid text.
   */
  subscribe(
    channel: string,
    subscriber: ChannelSubscriber,
    lastId?: string,
    maxMissed: number = Infinity,
  ): ChannelSubscription {
    checkName(channel);
    if (this.#isClosing) {
      subscriber.onClose();
      return { end: () => undefined, [Symbol.dispose]() {} };
    }

    const feed = getOrInsert(this.#feeds, channel, () => new Feed(this.#store, channel));
    const subscription = outsideTrace(() =>
      feed.add(subscriber, lastId, maxMissed, this.#nextOrdinal)
    );
    return {
      end: () => this.#end(channel, feed, subscription),
      [Symbol.dispose]: () => this.#unsubscribe(channel, feed, subscription),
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
   * Whether a channel has subscribers in this process.
   *
   * @internal
   */
  protected isWatched(channel: string): boolean {
    return this.#feeds.has(channel);
  }

  /**
   * Begins to read the logs now and then, for a store that other processes write too.
   *
   * @internal
   */
  protected startPolling(): void {
    this.#poll = systemClock.every(POLL_MS, () => this.#pollFeeds()).unref();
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
    for (const feed of this.#feeds.values()) feed.wake();
    for (const outbox of this.#outboxes.values()) outbox.verify();
  }

  /**
   * Takes a failure of the work that a subclass does in the background.
   *
   * @internal
   */
  protected onFailure(error: unknown): void {
    if (!this.#isClosing) this.#store.onFailure(error);
  }

  #end(channel: string, feed: Feed, subscription: Subscription): Promise<void> | undefined {
    const unsubscribe = (): undefined => void this.#unsubscribe(channel, feed, subscription);
    const latest = this.#outboxes.get(channel)?.latest;
    if (latest === undefined || latest.ordinal < subscription.firstOrdinal) return unsubscribe();

    subscription.lastOrdinal = Math.min(subscription.lastOrdinal, latest.ordinal);
    return latest.outcome.then(unsubscribe, unsubscribe);
  }

  #unsubscribe(channel: string, feed: Feed, subscription: Subscription): void {
    feed.delete(subscription);
    if (feed.isEmpty && this.#feeds.get(channel) === feed) this.#feeds.delete(channel);
  }

  #pollFeeds(): void {
    for (const feed of this.#feeds.values()) feed.poll();
  }

  /** The next walk waits until their number has doubled, so a message costs constant time. */
  #forgetIdleOutboxes(): void {
    for (const [channel, outbox] of this.#outboxes) {
      if (this.#outboxes.size <= MAX_OUTBOXES) break;
      if (outbox.state === "idle") this.#outboxes.delete(channel);
    }
    this.#outboxLimit = 2 * this.#outboxes.size;
  }

  async #close(): Promise<void> {
    this.#isClosing = true;
    this.#poll?.cancel();
    for (const feed of [...this.#feeds.values()]) feed.close();
    this.#store.reads.close();

    const outboxes = [...this.#outboxes.values()];
    const outcomes = Promise.allSettled(outboxes.flatMap((outbox) => outbox.unconfirmed));
    const hasEnded = await this.#waitForWrites();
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
  async #waitForWrites(): Promise<boolean> {
    const { appends } = this.#store;
    const ended = appends.close()?.then(() => true);
    if (ended === undefined) return true;

    for (let idleChecks = 0; idleChecks < MAX_IDLE_CHECKS; idleChecks++) {
      const { successes } = appends;
      if (await deadline(ended, CHECK_MS, () => false)) return true;
      if (appends.successes > successes) idleChecks = 0;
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
