/** Bounds on what a client writes. */
export interface ShardedLimits {
  /** The size of a key. */
  readonly keyBytes: number;
  /** The size of a value. */
  readonly valueBytes: number;
  /** The keys that one transaction or batch writes; also the keys and ranges that a serializable one reads. */
  readonly transactionKeys: number;
  /** The total size of those keys and of the values that it writes. */
  readonly transactionBytes: number;
}

/** The limits of every cluster. They keep a transaction's share of a region within one entry of its log. */
export const SHARDED_LIMITS: ShardedLimits = Object.freeze({
  keyBytes: 4_096,
  valueBytes: 2 ** 20,
  transactionKeys: 10_000,
  transactionBytes: 4 * 2 ** 20,
});
