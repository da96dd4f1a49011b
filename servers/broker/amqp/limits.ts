/** The bounds of the broker's AMQP side. */
export interface AmqpLimits {
  /** The body of one message. A larger one closes its channel with 406. @default {16777216} */
  maxMessageBytes: number;
  /** The channels of one connection, at most 65,535. @default {2047} */
  maxChannels: number;
  /** The consumers of one connection. @default {10000} */
  maxConsumers: number;
  /**
   * The unacknowledged deliveries of one connection. At the limit it gets no more.
   *
   * @default {100000}
   */
  maxUnacknowledged: number;
  /** The messages that one connection has half sent or not committed. @default {67108864} */
  maxUncommittedBytes: number;
  /** The queues, in all virtual hosts. @default {10000} */
  maxQueues: number;
  /** The exchanges and bindings, counted together. @default {100000} */
  maxBindings: number;
  /**
   * The delayed messages of one queue, and those of all exchanges together. More are refused with
   * `basic.nack`.
   *
   * @default {1000000}
   */
  maxDelayedMessages: number;
  /**
   * The heap that all transient queues share. Further messages go to the log.
   *
   * @default {16777216}
   */
  maxTransientBytes: number;
  /**
   * How long a delivery may stay unacknowledged before its channel is closed with 406.
   *
   * @default {1800000}
   */
  consumerTimeoutMs: number;
  /** How long a client may take to log in. @default {10000} */
  handshakeTimeoutMs: number;
  /**
   * The heartbeat interval that clients are offered, in milliseconds, rounded up to whole seconds.
   * They may choose another.
   *
   * @default {60000}
   */
  heartbeatMs: number;
}

export const DEFAULT_AMQP_LIMITS: Readonly<AmqpLimits> = {
  maxMessageBytes: 16 * 2 ** 20,
  maxChannels: 2_047,
  maxConsumers: 10_000,
  maxUnacknowledged: 100_000,
  maxUncommittedBytes: 64 * 2 ** 20,
  maxQueues: 10_000,
  maxBindings: 100_000,
  maxDelayedMessages: 1_000_000,
  maxTransientBytes: 16 * 2 ** 20,
  consumerTimeoutMs: 30 * 60_000,
  handshakeTimeoutMs: 10_000,
  heartbeatMs: 60_000,
};
