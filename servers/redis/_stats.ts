/** Counters of INFO. */

/** Most names of errors that are counted. */
const MAX_ERROR_KINDS = 128;

/** A server's counters since it started, or since CONFIG RESETSTAT. */
export class Stats {
  connections = 0;
  commands = 0;
  rejectedConnections = 0;
  expiredKeys = 0;
  expiredFields = 0;
  expiredStalePercent = 0;
  expireCycleUsec = 0;
  timeCapReached = 0;
  evictedKeys = 0;
  evictedClients = 0;
  keyspaceHits = 0;
  keyspaceMisses = 0;
  bytesIn = 0;
  bytesOut = 0;
  errorReplies = 0;
  opsPerSecond = 0;
  cycles: Cycles = {
    count: 0,
    usec: 0,
    commandUsec: 0,
    cronUsec: 0,
    aofUsec: 0,
    maxUsec: 0,
    maxCommands: 0,
    perSecond: 0,
    recentUsec: 0,
  };
  inputPerSecond = 0;
  outputPerSecond = 0;
  queryBufferDisconnects = 0;
  outputBufferDisconnects = 0;
  peakMemory = 0;
  totalReads = 0;
  totalWrites = 0;
  fullSyncs = 0;
  partialSyncs = 0;
  refusedPartialSyncs = 0;
  replicationBytesIn = 0;
  replicationBytesOut = 0;
  /** Commands of the primary that failed here. */
  unexpectedErrors = 0;
  /** Failed logins, and requests that ACL rules denied. */
  denied = { auth: 0, command: 0, key: 0, channel: 0 };
  /** The latest error reply. */
  lastError = "";
  /** Error counts by code. */
  readonly errorCounts: Map<string, number> = new Map<string, number>();

  /** Counts an error reply by its code. */
  countError(text: string): void {
    this.errorReplies++;
    this.lastError = text;
    const space = text.indexOf(" ");
    const code = space < 0 ? text : text.slice(0, space);
    const count = this.errorCounts.get(code);
    if (count !== undefined) this.errorCounts.set(code, count + 1);
    else if (this.errorCounts.size < MAX_ERROR_KINDS) this.errorCounts.set(code, 1);
  }
}

/** Turns of the event loop that did something: batches of requests, and work by the clock. */
export interface Cycles {
  /** How many. */
  count: number;
  /** Microseconds they took. */
  usec: number;
  /** Microseconds of it that commands took. */
  commandUsec: number;
  /** Microseconds of work by the clock. */
  cronUsec: number;
  /** Microseconds of writing the append-only file. */
  aofUsec: number;
  /** Longest, in microseconds. */
  maxUsec: number;
  /** Most commands in one. */
  maxCommands: number;
  /** How many a second. */
  perSecond: number;
  /** Microseconds of an average one, lately. */
  recentUsec: number;
}
