import type { LogRecord, NewRecord } from "./record_batch.ts";

/** The reading side of a log. Offsets count records, from 0, and are never used twice. */
export interface LogReader {
  /** The log's name. */
  readonly name: string;
  /** The first offset that has not been dropped. */
  readonly startOffset: number;
  /** The offset that the next record gets. */
  readonly endOffset: number;
  /** Records below this offset are acknowledged: synced, and in a cluster held by a majority. */
  readonly durableOffset: number;
  /** The size of its segments. */
  readonly sizeBytes: number;
  /**
   * Returns whole record batches, from the one that holds `offset`, or else the next, and before
   * `end` (default: `durableOffset`; at most `endOffset`). The first batch is returned even if it
   * is larger than `maxBytes`. The caller owns the bytes.
   */
  read(offset: number, maxBytes: number, end?: number): Uint8Array;
  /**
   * Iterates over the records from `offset` and before `end` (default: `durableOffset`), without
   * transaction markers. Keys and values are views of a chunk of 256 KiB: copy those that are kept.
   */
  records(offset: number, end?: number): IterableIterator<LogRecord>;
  /** Calls `listener` whenever `durableOffset` has grown. Returns the function that stops that. */
  onDurable(listener: () => void): () => void;
}

/** A log that this broker may write. Its methods throw {@linkcode BrokerLogError}. */
export interface WritableLog extends LogReader {
  /**
   * Aborts when the log can no longer be written: it was closed or deleted, a sync has failed, or
   * another broker leads it. State that was built from the log must then be dropped.
   */
  readonly signal: AbortSignal;
  /**
   * Appends records as one batch, which survives a crash whole or not at all, and returns the first
   * one's offset. It costs a system call, so pass many at once. If it throws (`disk_full`,
   * `not_leader`), nothing has changed. The batch becomes durable without a call to `flush()`.
   */
  append(records: readonly NewRecord[]): number;
  /** Like `append()`, for one valid record batch, whose first 16 bytes it overwrites. */
  appendBatch(batch: Uint8Array): number;
  /** Resolves when all that has been appended is durable. Concurrent callers share a sync. */
  flush(): Promise<void>;
  /**
   * Drops the records before an offset of at most `durableOffset`, and frees the segments that hold
   * no others. It costs two syncs.
   */
  dropBefore(offset: number): Promise<void>;
}
