import { assertRule } from "./protocol/assert_rule.ts";
import {
  type ConfState,
  EMPTY_CONF_STATE,
  type Entry,
  type HardState,
  NO_BYTES,
  type Snapshot,
} from "./types.ts";

/** Bytes that an entry counts for in limits of size, besides its data. */
const ENTRY_OVERHEAD_BYTES = 24;

/**
 * The size of an entry, as limits count it.
 *
 * @internal
 */
export function entryBytes(entry: Entry): number {
  return ENTRY_OVERHEAD_BYTES + entry.data.length;
}

/**
 * The sum of {@linkcode entryBytes}.
 *
 * @internal
 */
export function entriesBytes(entries: readonly Entry[]): number {
  return entries.reduce((sum, entry) => sum + entryBytes(entry), 0);
}

/**
 * Like `entries.slice(start, end)`, but only as many as fit into `maxBytes`; the first always does.
 *
 * @internal
 */
export function sliceWithin(
  entries: readonly Entry[],
  start: number,
  end: number,
  maxBytes: number,
): Entry[] {
  const taken: Entry[] = [];
  let roomBytes = maxBytes;

  for (let i = start; i < end; i++) {
    roomBytes -= entryBytes(entries[i]!);
    if (roomBytes < 0 && taken.length > 0) break;
    taken.push(entries[i]!);
  }
  return taken;
}

/**
 * The core's view of the log on disk. It never writes: `Ready` says what to write.
 *
 * @category Protocol core
 */
export interface Storage {
  /** What was persisted before the start. */
  initialState(): { hardState: HardState | undefined; confState: ConfState };
  /**
   * The entries from `from` up to, not including, `to`, limited to `maxBytes` but at least one;
   * undefined where `from` is compacted. The caller owns the array, not the entries.
   */
  entries(from: number, to: number, maxBytes: number): Entry[] | undefined;
  /** The term of an entry from `firstIndex() - 1` to `lastIndex()`; undefined outside. */
  term(index: number): number | undefined;
  /** The first entry that is not compacted. */
  firstIndex(): number;
  /** The last entry; `firstIndex() - 1` in an empty log. */
  lastIndex(): number;
  /** The newest snapshot; undefined where there is none at the moment, and the leader asks again. */
  snapshot(): Snapshot | undefined;
}

/**
 * A log in memory: the whole log in tests, and the part after the last snapshot in a node.
 *
 * @see {@linkcode RaftCore} for an example.
 *
 * @category Protocol core
 */
export class MemoryStorage implements Storage {
  #hardState: HardState | undefined;
  #snapshot: Snapshot = { index: 0, term: 0, confState: EMPTY_CONF_STATE, data: NO_BYTES };
  #entries: Entry[] = [];
  #firstIndex = 1;
  /** The term of the last entry that was dropped, for the consistency check of the first one. */
  #previousTerm = 0;

  /** The hard state that was set last, and the members of the snapshot. */
  initialState(): { hardState: HardState | undefined; confState: ConfState } {
    return { hardState: this.#hardState, confState: this.#snapshot.confState };
  }

  /** The first entry that is not compacted. */
  firstIndex(): number {
    return this.#firstIndex;
  }

  /** The last entry. */
  lastIndex(): number {
    return this.#firstIndex + this.#entries.length - 1;
  }

  /** The term of an entry, the compacted one before the first included. */
  term(index: number): number | undefined {
    const position = index - this.#firstIndex;
    if (position >= 0) return this.#entries[position]?.term;
    return position === -1 ? this.#previousTerm : undefined;
  }

  /** The entries from `from` up to, not including, `to`; undefined where they are compacted. */
  entries(from: number, to: number, maxBytes: number): Entry[] | undefined {
    const [start, end] = [from - this.#firstIndex, to - this.#firstIndex];
    if (start < 0) return undefined;

    assertRule(end <= this.#entries.length, "only existing entries are read");
    return sliceWithin(this.#entries, start, end, maxBytes);
  }

  /** The newest snapshot. */
  snapshot(): Snapshot | undefined {
    return this.#snapshot;
  }

  /** Keeps term, vote and commit index. */
  setHardState(state: HardState): void {
    this.#hardState = state;
  }

  /** Appends entries, in place of those with the same or a higher index. */
  append(entries: readonly Entry[]): void {
    for (const entry of entries) {
      const position = entry.index - this.#firstIndex;
      if (position < 0) continue;

      assertRule(position <= this.#entries.length, "the log has no gaps");
      if (position < this.#entries.length) this.#entries.length = position;
      this.#entries.push(entry);
    }
  }

  /** Replaces the log by a snapshot. One that is not newer than the present one is refused. */
  applySnapshot(snapshot: Snapshot): void {
    if (this.#snapshot.index > 0) this.#assertNewer(snapshot);
    this.#snapshot = snapshot;
    this.#restartAfter(snapshot.index, snapshot.term, []);
  }

  /** Keeps a snapshot of what is applied, for members that fall behind; the log stays as it is. */
  setSnapshot(snapshot: Snapshot): void {
    this.#assertNewer(snapshot);
    this.#snapshot = snapshot;
  }

  /** Drops the entries up to `index`, which must be applied. */
  compact(index: number): void {
    const count = index + 1 - this.#firstIndex;
    if (count <= 0) return;

    assertRule(count <= this.#entries.length, "only existing entries are compacted");
    this.#restartAfter(index, this.#entries[count - 1]!.term, this.#entries.slice(count));
  }

  #assertNewer({ index }: Snapshot): void {
    assertRule(index > this.#snapshot.index, "a snapshot is newer than the one that it replaces");
  }

  #restartAfter(index: number, term: number, entries: Entry[]): void {
    this.#firstIndex = index + 1;
    this.#previousTerm = term;
    this.#entries = entries;
  }
}
