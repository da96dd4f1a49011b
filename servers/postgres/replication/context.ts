import type { CommandContext } from "../commands/context.ts";
import type { Encoding } from "../types/encodings.ts";

/** The progress of a replication connection, for `pg_stat_replication`. An LSN is 0 until it is known. */
export interface SenderState {
  state: "startup" | "catchup" | "streaming";
  sentLsn: number;
  /** How far the client says it has written, flushed and applied. */
  writeLsn: number;
  flushLsn: number;
  replayLsn: number;
  /** The client's time in its last reply, in microseconds since 2000. */
  replyTime: number | undefined;
}

/** The session as replication needs it. */
export interface ReplicationContext extends CommandContext {
  /** The client's encoding, unless it is UTF-8. */
  readonly clientEncoding: Encoding | undefined;
  /** Present on a replication connection. */
  readonly sender: SenderState | undefined;
}
