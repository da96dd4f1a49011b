import type { Jobs } from "./_jobs.ts";
import type { ChannelLog } from "./channel_log.ts";

/** A backend as its feeds and outboxes see it. */
export interface Store {
  readonly log: ChannelLog;
  readonly ttlMs: number;
  /** They take turns apart, since an outbox waits for its feed. */
  readonly reads: Jobs;
  readonly appends: Jobs;
  /** The size of the messages that wait in all outboxes. */
  waitingBytes: number;
  /** Returns a channel's subscribers in this process. */
  readersOf(channel: string): LocalReaders | undefined;
  /** Returns the ordinal of a message of this process. A feed asks once for each message, in order. */
  ordinalOf(channel: string, id: string): number | undefined;
  /** Reports the first failure of an outage. */
  onFailure(error: unknown): void;
}

/** The subscribers of a channel in this process. */
export interface LocalReaders {
  /** Resolves when they will get what is appended from then on; `undefined` if that is so now. */
  readonly starting: Promise<void> | undefined;
  /** Resolves when they have what is in the log, or a read has failed. */
  catchUp(): Promise<void>;
}
