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
 * Channels that several processes share, for `EventChannel` and `WebSocketRooms`. The package has
 * `RedisChannelBackend`, `PostgresChannelBackend` and `MemoryChannelBackend`.
 *
 * @category Streams and events
 */
export interface ChannelBackend {
  /**
   * Adds a message to a channel, in the order of the calls, and keeps the last `history` messages.
   * Resolves when it is stored. If it rejects, subscribers are told of a gap.
   */
  publish(channel: string, payload: string, history: number): Promise<void>;
  /** Passes on each message after `lastId`, or from now on, until the result is disposed of. */
  subscribe(channel: string, subscriber: ChannelSubscriber, lastId?: string): Disposable;
}

/**
 * The options that the backends of channels have in common.
 *
 * @category Streams and events
 */
export interface ChannelBackendOptions {
  /**
   * How long a channel's history is kept after its last message, in milliseconds.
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
