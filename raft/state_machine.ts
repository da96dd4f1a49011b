import type { FileSystem } from "../_internal/disk/file_system.ts";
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
 * may have any other methods and fields.
 *
 * @category Start here
 */
export interface StateMachine<Result = unknown> {
  /**
   * Applies committed proposals, and gives a result for each. Their `index` rises, with gaps: some
   * entries of the log are not proposals. It must be synchronous, like `restore()`: a promise stops the member.
   * It may keep an entry's `data`, but must not change it, since the log shares it.
   *
   * Each entry gets the result at its own position. An empty list gives each `undefined`. With any
   * other number of results, the proposals of that call reject with `outcome_unknown`.
   */
  apply(entries: readonly Entry[]): readonly Result[];
  /** Called in the order of the log when a change of membership has come into force. */
  changeMembership?(change: ConfChange, at: SnapshotPosition): void;
  /**
   * Encodes the whole state after the last `apply()`. If it returns a promise, no entry is applied
   * until that settles. To let entries through meanwhile, copy or freeze the state, and return a
   * function that encodes the copy. After a failure, the member goes on and calls it again later.
   */
  snapshot(): Uint8Array | Promise<Uint8Array> | (() => Promise<Uint8Array>);
  /** Replaces the whole state, at the start or when the member has fallen too far behind. */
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
 * The argument of {@linkcode DurableStateMachine.open}.
 *
 * @category Members and state machines
 */
export interface OpenContext {
  /** The log's last snapshot. The log has only the entries after it. */
  snapshot: Snapshot | undefined;
  /** Whether the member has never run on this log. */
  isNew: boolean;
  /**
   * A folder in `dataDir` for the machine's files, which may not exist yet. A member without a
   * `dataDir` has none.
   */
  directory?: string | undefined;
  /** The file system of `directory`, where that is not the real one, as in `simulate()`. */
  fileSystem?: FileSystem | undefined;
}

/**
 * A state machine with storage of its own, whose state need not fit in memory. Its snapshots hold
 * only a small marker, whose content is up to it. It may be ahead of the log, after a start or an
 * import: it keeps the index of its last entry with the state, and `apply()` and
 * `changeMembership()` skip entries up to that index.
 *
 * An object counts as one if it has all the required methods. `raft/kv` has a ready-made one.
 *
 * @category Members and state machines
 */
export interface DurableStateMachine<Result = unknown>
  extends Pick<StateMachine<Result>, "apply" | "changeMembership"> {
  /** Why it cannot write at the moment, such as a full disk. */
  readonly diskError?: Error | undefined;
  /**
   * Opens the storage, and resolves to the index of the last entry that the state includes, or 0.
   * After a recovery or a repair, the log goes on beyond that index. It must reject if the state is
   * older than the log's last snapshot.
   */
  open(context: OpenContext): Promise<number>;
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
