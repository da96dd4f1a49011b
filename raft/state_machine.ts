import type { ConfChange, ConfState, Entry, Snapshot } from "./types.ts";

/**
 * Where a snapshot stands in the log.
 *
 * @category Members and state machines
 */
export interface SnapshotPosition {
  /** The last entry that it covers. */
  index: number;
  /** The term of that entry. */
  term: number;
  /** The members at that entry. */
  confState: ConfState;
}

/**
 * The replicated state. All members apply the same entries in the same order, so `apply` may depend
 * on nothing else: put times and random values in the proposal. Calls never overlap. An exception
 * in `apply()` or `restore()` stops the member, since it would differ from the others. Your class
 * may have any other methods and fields; for `open()` and `close()`, see `restore()`.
 *
 * @category Start here
 */
export interface StateMachine<Result = unknown> {
  /**
   * Applies committed proposals, and gives a result for each. Their `index` rises, with gaps: some
   * entries of the log are not proposals. It must be synchronous, like `restore()`: a promise stops the member.
   * It may keep an entry's `data`, but must not change it, since the log shares it.
   *
   * Each entry gets the result at its own position, or `undefined`. Too few or too many results
   * cause one warning, unless there are none. With the option `strict`, too few stop the member.
   */
  apply(entries: readonly Entry[]): readonly Result[];
  /** Called in the order of the log when a change of membership has come into force. */
  changeMembership?(change: ConfChange, at: SnapshotPosition): void;
  /**
   * Encodes the whole state after the last `apply()`. Later calls of `apply()` must not affect the
   * result, so an asynchronous implementation must first copy or freeze the state. If it throws
   * or rejects, the member goes on and calls it again later.
   */
  snapshot(): Uint8Array | Promise<Uint8Array>;
  /**
   * Replaces the whole state, at the start or when the member has fallen too far behind. If the
   * machine has `open()`, the member calls that first and `close()` at the end, as it does for a
   * `DurableStateMachine`. `open()` must then return a promise. It is left alone only if it is not
   * `async`, its block returns no value, and the machine has no `close()`.
   */
  restore(data: Uint8Array, at: SnapshotPosition): void;
}

/**
 * A state that was frozen to be sent, as chunks of up to a few megabytes. It is released when
 * disposed.
 *
 * @category Members and state machines
 */
export interface StateExport extends Iterable<Uint8Array>, Disposable {}

/**
 * A state machine with storage of its own, whose state need not fit in memory. Its snapshots hold
 * only a small marker, whose content is up to it. It may be ahead of the log, after a start or an
 * import: it keeps the index of its last entry with the state, and `apply()` and
 * `changeMembership()` skip entries up to that index.
 *
 * An object counts as one if it has all the required methods, or has `open()` and lacks `restore()`.
 *
 * @category Members and state machines
 */
export interface DurableStateMachine<Result = unknown>
  extends Pick<StateMachine<Result>, "apply" | "changeMembership"> {
  /** Why it cannot write at the moment, such as a full disk. */
  readonly diskError?: Error | undefined;
  /** Opens the storage. Rejects if the state is older than the log's last snapshot, or exists though the log is new. */
  open(log: { snapshot: Snapshot | undefined; isNew: boolean }): Promise<void>;
  /**
   * Makes all that was applied durable, so that the log before it can be compacted. Resolves to the
   * snapshot's data. A rejection stops the member, as a failed `fsync` does.
   */
  snapshot(): Promise<Uint8Array>;
  /** Freezes the state for another member. Entries are applied while the chunks are read. */
  exportState(): StateExport;
  /**
   * Stores the chunks of another member, then switches to that state in one step, unless its own is
   * newer. Entries are applied meanwhile. Resolves like `snapshot()`; after a rejection the state
   * is as before.
   */
  importState(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array>;
  /** Closes the storage, also after `open()` has failed. */
  close(): Promise<void>;
}
