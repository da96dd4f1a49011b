/** What a write consists of, and what a commit reports. */

/**
 * Sets a key.
 *
 * @category Batches and transactions
 */
export interface PutOperation {
  /** Tells the kinds of operations apart. */
  readonly type: "put";
  /** The key, up to 1 MiB. */
  readonly key: Uint8Array;
  /** The value, up to 1 GiB. */
  readonly value: Uint8Array;
  /** Lifetime in milliseconds from the write on; only in a database opened with `ttl`. */
  readonly ttlMs?: number | undefined;
  /** The expiry time in epoch milliseconds; only in a database opened with `ttl`. */
  readonly expires?: number | undefined;
}

/**
 * Removes a key, if it is there.
 *
 * @category Batches and transactions
 */
export interface DeleteOperation {
  /** Tells the kinds of operations apart. */
  readonly type: "delete";
  /** The key, up to 1 MiB. */
  readonly key: Uint8Array;
}

/**
 * Removes every key of a range that exists at this point in the batch.
 *
 * @category Batches and transactions
 */
export interface DeleteRangeOperation {
  /** Tells the kinds of operations apart. */
  readonly type: "deleteRange";
  /** The first key to remove. */
  readonly from: Uint8Array;
  /** The end of the range; this key stays. */
  readonly to: Uint8Array;
}

/**
 * One operation of a batch.
 *
 * @category Batches and transactions
 */
export type Operation = PutOperation | DeleteOperation | DeleteRangeOperation;

/**
 * One operation of a committed batch; a deleted range appears as a deletion of each of its keys.
 *
 * @category Batches and transactions
 */
export type CommittedOperation = PutOperation | DeleteOperation;

/**
 * A batch that became visible.
 *
 * @category Batches and transactions
 */
export interface CommittedBatch {
  /** The sequence number of its first operation; each further one takes the next. */
  readonly sequence: number;
  /** The operations in order, in copies that the receiver may keep. */
  readonly operations: readonly CommittedOperation[];
  /** The first and last key of a sorted run, where the commit was an `ingest()`; it lists no operations. */
  readonly ingested?: { readonly first: Uint8Array; readonly last: Uint8Array };
}

/**
 * Options of a write.
 *
 * @category Batches and transactions
 */
export interface WriteOptions {
  /** Resolve only once the write is durable. Default `false`. */
  readonly sync?: boolean | undefined;
}

/**
 * Options of a `put()`.
 *
 * @category Batches and transactions
 */
export interface PutOptions extends WriteOptions {
  /**
   * Lifetime in milliseconds from the write on; only in a database opened with `ttl`.
   *
   * @default {no expiry}
   */
  readonly ttlMs?: number | undefined;
  /**
   * The expiry time, as a `Date` or epoch milliseconds; only in a database opened with `ttl`.
   *
   * @default {no expiry}
   */
  readonly expires?: number | Date | undefined;
}

/** A copy of an operation that shares no bytes with it. */
export function copyOperation(operation: CommittedOperation): CommittedOperation {
  const key = operation.key.slice();
  if (operation.type === "delete") return { type: "delete", key };
  return { ...operation, key, value: operation.value.slice() };
}
