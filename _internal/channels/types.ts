/** The interface through which `web` reaches the channels that several processes share. */

/**
 * A message of a shared channel.
 *
 * @category Streams and events
 */
export interface ChannelEntry {
  /** The message's place in its channel. It is the same in all processes, and is never used again. */
  readonly id: string;
  /** The text that was published. */
  readonly payload: string;
}

/**
 * The receiver of a channel's messages.
 *
 * @category Streams and events
 */
export interface ChannelSubscriber {
  /** Called with the id at which a subscription without a `lastId` begins. */
  onReady(id: string): void;
  /** Called with the next message. */
  onEntry(entry: ChannelEntry): void;
  /** Called when messages may be missing up to this id. The later ones follow. */
  onGap(id: string): void;
  /** Called when the backend has closed. */
  onClose(): void;
}

/**
 * A subscriber's place in a channel. Disposal ends it at once.
 *
 * @category Streams and events
 */
export interface ChannelSubscription extends Disposable {
  /**
   * Ends the subscription after the messages that this process has published so far. Returns a promise
   * for that moment, or `undefined` if it has ended already.
   */
  end(): Promise<void> | undefined;
}

/**
 * How much of a channel is kept for subscribers that return or fall behind. The latest message is
 * always kept.
 *
 * @category Streams and events
 */
export interface ChannelHistory {
  /** The number of messages. */
  readonly messages: number;
  /** Their size in bytes. */
  readonly bytes: number;
}

/**
 * Channels that several processes share, for `EventChannel` and `WebSocketRooms`. The package has
 * `RedisChannelBackend`, `PostgresChannelBackend` and `MemoryChannelBackend`.
 *
 * @category Streams and events
 */
export interface ChannelBackend {
  /**
   * Adds a message to a channel, in the order of the calls. Resolves when it is stored, and the
   * subscribers in this process have it. If it rejects, subscribers are told of a gap.
   */
  publish(channel: string, payload: string, history: ChannelHistory): Promise<void>;
  /**
   * Passes on each message after `lastId`, or each that is published from now on. A subscriber that
   * has missed more than `maxMissed` messages is told of a gap instead.
   */
  subscribe(
    channel: string,
    subscriber: ChannelSubscriber,
    lastId?: string,
    maxMissed?: number,
  ): ChannelSubscription;
}

/**
 * The options that the backends of channels have in common.
 *
 * @category Streams and events
 */
export interface ChannelBackendOptions {
  /**
   * How long a channel's history is kept after its last message, in milliseconds. A channel with
   * subscribers keeps it.
   *
   * @default {86400000}
   */
  ttlMs?: number;
  /**
   * Receives the first failure of each outage, during which the backend keeps trying. It also
   * receives an error for the messages that are lost when the backend closes.
   *
   * @default {prints the error}
   */
  onError?: (error: unknown) => void;
}
