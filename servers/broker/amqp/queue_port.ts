/** How a channel reaches a queue, whether that is on this broker or on another. */
import type { Message } from "./message.ts";

/** The fate of a publish: a limit has `rejected` it, or storage has `failed`, perhaps after all. */
export type Outcome = "stored" | "rejected" | "failed";

/**
 * The end of a delivery. `nack` is a client's wish to requeue it, and `requeue` follows a client's end.
 * `reject` dead-letters it; `release` gives back one that nobody has seen.
 */
export type Settlement = "ack" | "nack" | "requeue" | "reject" | "release";

/** Whatever takes published messages. */
export interface Destination {
  /** Calls `done` once, perhaps at once. Messages keep the order of the calls. */
  publish(message: Message, done: (outcome: Outcome) => void): void;
}

/** A message that a queue has handed out. */
export interface Delivery {
  /** Its number for {@linkcode QueuePort.settle}. */
  readonly id: number;
  readonly message: Message;
  readonly redelivered: boolean;
}

export interface Consumer {
  /** Whether a delivery counts as acknowledged at once. */
  readonly noAck: boolean;
  readonly exclusive: boolean;
  readonly priority: number;
  /** Returns how many deliveries it can take now. After 0 it gets none until it is resumed. */
  room(): number;
  deliver(delivery: Delivery): void;
  /** The queue is gone. */
  cancelled(): void;
}

/** The counts of a queue. */
export type QueueCounts = {
  /** The messages that wait for a consumer. */
  ready: number;
  /** The messages that are delivered and not yet acknowledged. */
  unacknowledged: number;
  /** The messages that are not due yet, or on their way into or out of the queue. */
  pending: number;
  /** The consumers. */
  consumers: number;
  /** The messages that it has taken since its broker began to serve it. */
  published: number;
  /** The messages that have been acknowledged since then. */
  acknowledged: number;
};

/** Methods that return a promise reject with an `AmqpError`. */
export interface QueuePort extends Destination {
  /** Adds a consumer, which gets nothing until it is resumed. */
  consume(consumer: Consumer): Promise<void>;
  /** Says that a consumer may have room again. */
  resume(consumer: Consumer): void;
  /** Removes a consumer. Its deliveries stay unsettled. */
  cancel(consumer: Consumer): void;
  /** Takes the first message, and says how many are left. */
  get(): Promise<Delivery & { ready: number } | undefined>;
  /** Ends deliveries, and resumes the consumers to which that gives room. */
  settle(ids: readonly number[], how: Settlement, freed?: Iterable<Consumer>): void;
  /** Resolves when all settlements so far are durable. */
  flush(): Promise<void>;
  /** Removes the ready messages, and returns their number. */
  purge(): Promise<number>;
  /** With `isUse`, it also restarts the time of `x-expires`. */
  counts(isUse: boolean): Promise<QueueCounts>;
  /** Returns the first ready messages, within about 1 MB, and leaves them there. */
  peek(limit: number): Promise<Message[]>;
  /** Does the upkeep that is due every second. */
  sweep(): void;
  /** Stops for good, and cancels the consumers. */
  close(isDeleted: boolean): void;
}
