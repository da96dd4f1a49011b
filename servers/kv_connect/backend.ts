/** A stored entry. Its value is one byte for the encoding, then the client's bytes. */
export interface KvConnectEntry {
  /** The key, with the prefix of its database. */
  readonly key: Uint8Array;
  /** The value. */
  readonly value: Uint8Array;
  /** The version of the write that stored it: a positive safe integer. */
  readonly version: number;
}

/** The keys from `start` up to, not including, `end`. */
export interface KvConnectRange {
  /** The first key. */
  readonly start: Uint8Array;
  /** The first key after the range. */
  readonly end: Uint8Array;
  /** The most entries to return. */
  readonly limit: number;
  /** Whether to begin at the end. */
  readonly reverse: boolean;
}

/** All that an atomic write does with one key. */
export interface KvConnectChange {
  /** A `check` writes nothing. An `update` stores what {@linkcode applyUpdate} returns. */
  readonly type: "check" | "put" | "delete" | "update";
  /** The key. */
  readonly key: Uint8Array;
  /** The value of a `put`, or the instructions of an `update`. */
  readonly value: Uint8Array;
  /** When the value of a `put` expires, in epoch milliseconds; 0 for never. */
  readonly expiresAt: number;
  /** The version that the key must have, 0 if it must be missing, or `undefined` for any. */
  readonly expected: number | undefined;
}

/** An atomic write. */
export interface KvConnectWrite {
  /** The changes, one for each key. */
  readonly changes: readonly KvConnectChange[];
  /**
   * Returns more changes, whose keys end in the write's own version. The keys from each one up to
   * its `end` belong to later versions, and must not become visible earlier.
   */
  readonly versioned?:
    | ((version: number) => (KvConnectChange & { readonly end: Uint8Array })[])
    | undefined;
}

/**
 * The storage behind a {@linkcode KvConnectHandler}. It reports failures as `KvConnectError`; any
 * other error from `write()` counts as an unknown outcome.
 */
export interface KvConnectBackend {
  /** Reads ranges from one snapshot, which has every write that finished before the call. */
  read(ranges: readonly KvConnectRange[]): Promise<KvConnectEntry[][]>;
  /** Applies all changes durably and returns their version, or applies none and returns keys whose checks failed. */
  write(write: KvConnectWrite): Promise<{ version: number } | { failed: Uint8Array[] }>;
  /** Says why the storage takes no more writes, if so. `/health` then answers 503. */
  failure?(): Error | undefined;
  /** Yields a snapshot of the keys now, and again when they may have changed, until the signal aborts. */
  watch(
    keys: readonly Uint8Array[],
    signal: AbortSignal,
  ): AsyncIterable<(KvConnectEntry | undefined)[]>;
}
