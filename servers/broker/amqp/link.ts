import type { Core } from "./core.ts";
import type { Definition, QueueDefinition } from "./definitions.ts";
import type { FrameWriter } from "./methods.ts";
import type { VirtualHost } from "./topology.ts";
import type { Permissions } from "./settings.ts";

/** The counts of the AMQP side. */
export interface AmqpStats {
  /** The open connections. */
  connections: number;
  /** The messages that clients have published. */
  published: number;
  /** The messages that clients have been sent. */
  delivered: number;
  /** Whether publishers must wait for room on the disk. */
  isBlocked: boolean;
}

export type Traffic = Pick<AmqpStats, "published" | "delivered">;

/** A connection, as its channels see it. */
export interface Link {
  readonly core: Core;
  readonly stats: Traffic;
  /** The owner of its exclusive queues. */
  readonly id: string;
  readonly host: VirtualHost;
  readonly user: string;
  /** Those of its user in its virtual host; none for a user who may do everything. */
  readonly permissions: Permissions | undefined;
  /** All that it has declared, consumed or published to. A reset leaves that while it is open. */
  readonly used: WeakSet<Definition>;
  readonly frameMax: number;
  /** Whether the client understands a `basic.cancel` from the broker. */
  readonly takesCancel: boolean;
  /** Whether so much waits to be written that deliveries must pause. */
  readonly isCongested: boolean;
  /** Whether so much waits that the client is taken to have stopped reading. */
  readonly isFlooded: boolean;
  /** The use of the limits that its channels share. */
  readonly usage: { consumers: number; unacknowledged: number; uncommittedBytes: number };
  readonly exclusiveQueues: Set<QueueDefinition>;
  /** Returns the writer for frames, which are then sent by themselves. */
  out(): FrameWriter;
  /** Counts the weight of messages that are published and, when negative, that are now stored. */
  inFlight(bytes: number): void;
  /**
   * Resolves when all that the client has published is stored or refused. In a cluster it
   * waits only a moment unless `isPatient`, so that one queue that is away does not hold up all channels.
   */
  stored(isPatient?: boolean): Promise<void>;
  /** Resumes the consumers of all channels. */
  resume(): void;
}
