/**
 * The log as the protocol sees it: what `Storage` has, and behind it the entries and the snapshot
 * that are not known to be on disk yet.
 */
import { RaftError } from "./errors.ts";
import { entriesBytes, sliceWithin, type Storage } from "./storage.ts";
import type { Entry, Snapshot } from "./types.ts";

/** Takes lines for people; see `CoreOptions.log`. */
export type LogLine = (level: "debug" | "info" | "warn" | "error", text: string) => void;

export class RaftLog {
  readonly #storage: Storage;
  readonly #line: LogLine | undefined;
  readonly #maxApplyingBytes: number;

  /** Entries that are not known to be durable, the first at `offset`. */
  #unstable: Entry[] = [];
  #offset: number;
  /** Entries before this index were handed out to be written. */
  #offsetInProgress: number;
  #snapshot: Snapshot | undefined;
  #snapshotInProgress = false;

  /** The highest entry known to be on a majority. */
  committed: number;
  /** The highest entry that was handed out to be applied. */
  applying: number;
  /** The highest entry that is applied. */
  applied: number;
  #applyingBytes = 0;
  #applyingPaused = false;

  constructor(storage: Storage, maxApplyingBytes: number, line: LogLine | undefined) {
    this.#storage = storage;
    this.#line = line;
    this.#maxApplyingBytes = maxApplyingBytes;
    this.#offset = this.#offsetInProgress = storage.lastIndex() + 1;
    this.committed = this.applying = this.applied = storage.firstIndex() - 1;
  }

  toString(): string {
    return `committed=${this.committed}, applied=${this.applied}, applying=${this.applying}, ` +
      `unstable.offset=${this.#offset}, unstable.offsetInProgress=${this.#offsetInProgress}, ` +
      `len(unstable.Entries)=${this.#unstable.length}`;
  }

  firstIndex(): number {
    return this.#snapshot === undefined ? this.#storage.firstIndex() : this.#snapshot.index + 1;
  }

  lastIndex(): number {
    if (this.#unstable.length > 0) return this.#offset + this.#unstable.length - 1;
    return this.#snapshot === undefined ? this.#storage.lastIndex() : this.#snapshot.index;
  }

  lastTerm(): number {
    const term = this.term(this.lastIndex());
    if (term === undefined) throw new RaftError("invariant", "The last entry has no term");
    return term;
  }

  /** The term of an entry; undefined where it is compacted or not there yet. */
  term(index: number): number | undefined {
    const snapshot = this.#snapshot;
    if (index >= this.#offset) {
      const entry = this.#unstable[index - this.#offset];
      if (entry !== undefined) return entry.term;
    } else if (snapshot !== undefined && snapshot.index === index) return snapshot.term;
    if (index + 1 < this.firstIndex() || index > this.lastIndex()) return undefined;
    return this.#storage.term(index);
  }

  matches(index: number, term: number): boolean {
    return this.term(index) === term;
  }

  /** Whether a log that ends with this entry has at least what ours has (section 5.4.1). */
  isUpToDate(index: number, term: number): boolean {
    const ours = this.lastTerm();
    return term > ours || term === ours && index >= this.lastIndex();
  }

  /**
   * Appends a leader's entries behind `previous`, if that is the same in both logs. Gives the index
   * of the last of them, or undefined where the logs differ.
   */
  maybeAppend(
    previousIndex: number,
    previousTerm: number,
    entries: readonly Entry[],
    committed: number,
  ): number | undefined {
    if (!this.matches(previousIndex, previousTerm)) return undefined;
    const last = previousIndex + entries.length;
    const conflict = this.#findConflict(entries);
    if (conflict < entries.length) {
      const index = entries[conflict]!.index;
      if (index <= this.committed) {
        throw new RaftError(
          "invariant",
          `entry ${index} conflict with committed entry [committed(${this.committed})]`,
        );
      }
      this.append(conflict === 0 ? entries : entries.slice(conflict));
    }
    this.commitTo(Math.min(committed, last));
    return last;
  }

  /** The position in `entries` of the first that our log lacks or has otherwise. */
  #findConflict(entries: readonly Entry[]): number {
    for (let i = 0; i < entries.length; i++) {
      const { index, term } = entries[i]!;
      const ours = this.term(index);
      if (ours === term) continue;
      if (index <= this.lastIndex()) {
        this.#line?.(
          "info",
          `found conflict at index ${index} [existing term: ${ours ?? 0}, ` +
            `conflicting term: ${term}]`,
        );
      }
      return i;
    }
    return entries.length;
  }

  /** Appends entries, in place of those with the same or a higher index. */
  append(entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    const from = entries[0]!.index;
    if (from <= this.committed) {
      throw new RaftError(
        "invariant",
        `after(${from - 1}) is out of range [committed(${this.committed})]`,
      );
    }
    if (from <= this.#offset && from !== this.#offset + this.#unstable.length) {
      this.#line?.("info", `replace the unstable entries from index ${from}`);
      this.#unstable = [];
      this.#offset = this.#offsetInProgress = from;
    } else if (from < this.#offset + this.#unstable.length) {
      this.#line?.("info", `truncate the unstable entries before index ${from}`);
      this.#unstable.length = from - this.#offset;
      this.#offsetInProgress = Math.min(this.#offsetInProgress, from);
    }
    for (let i = 0; i < entries.length; i++) this.#unstable.push(entries[i]!);
  }

  /**
   * The last entry at or before `index` that could be the same in a log whose entry there has
   * `term`, and its term (zero where it is not known). It skips whole terms, so that logs with long
   * different ends find their common part in one message a term.
   */
  findConflictByTerm(index: number, term: number): { index: number; term: number } {
    for (; index > 0; index--) {
      const ours = this.term(index);
      if (ours === undefined) return { index, term: 0 };
      if (ours <= term) return { index, term: ours };
    }
    return { index: 0, term: 0 };
  }

  commitTo(index: number): void {
    if (index <= this.committed) return;
    if (index > this.lastIndex()) {
      throw new RaftError(
        "invariant",
        `tocommit(${index}) is out of range [lastIndex(${this.lastIndex()})]: ` +
          "the log was damaged, cut or lost",
      );
    }
    this.committed = index;
  }

  /** The entries from `from` on, cut at `maxBytes`; undefined where they are compacted. */
  entriesFrom(from: number, maxBytes: number): Entry[] | undefined {
    return from > this.lastIndex() ? [] : this.slice(from, this.lastIndex() + 1, maxBytes);
  }

  slice(from: number, to: number, maxBytes: number): Entry[] | undefined {
    if (from < this.firstIndex()) return undefined;
    if (from >= to) return [];
    if (from >= this.#offset) {
      return sliceWithin(this.#unstable, from - this.#offset, to - this.#offset, maxBytes);
    }
    const cut = Math.min(to, this.#offset);
    const entries = this.#storage.entries(from, cut, maxBytes);
    if (entries === undefined || to <= this.#offset || entries.length < cut - from) return entries;
    let bytes = entriesBytes(entries);
    for (let i = 0; i < to - this.#offset; i++) {
      const entry = this.#unstable[i]!;
      bytes += entriesBytes([entry]);
      if (bytes > maxBytes) break;
      entries.push(entry);
    }
    return entries;
  }

  /** The entries to write that were not handed out yet. */
  nextUnstable(): Entry[] {
    return this.hasNextUnstable ? this.#unstable.slice(this.#offsetInProgress - this.#offset) : [];
  }

  get hasNextUnstable(): boolean {
    return this.#unstable.length > this.#offsetInProgress - this.#offset;
  }

  get hasUnstable(): boolean {
    return this.#unstable.length > 0;
  }

  get hasSnapshot(): boolean {
    return this.#snapshot !== undefined;
  }

  /** The snapshot to write, until it is handed out. */
  nextSnapshot(): Snapshot | undefined {
    return this.#snapshotInProgress ? undefined : this.#snapshot;
  }

  snapshot(): Snapshot | undefined {
    return this.#snapshot ?? this.#storage.snapshot();
  }

  /** Notes that all that is to be written was handed out. */
  acceptUnstable(): void {
    this.#offsetInProgress = this.#offset + this.#unstable.length;
    this.#snapshotInProgress = this.#snapshot !== undefined;
  }

  /** Notes that everything up to this entry is on disk, unless it was replaced meanwhile. */
  stableTo(index: number, term: number): void {
    const entry = this.#unstable[index - this.#offset];
    if (entry === undefined) {
      this.#line?.(
        "info",
        index < this.#offset && this.#snapshot?.index === index
          ? `entry at index ${index} matched unstable snapshot; ignoring`
          : `entry at index ${index} missing from unstable log; ignoring`,
      );
      return;
    }
    if (entry.term !== term) {
      this.#line?.(
        "info",
        `entry at (index,term)=(${index},${term}) mismatched with ` +
          `entry at (${index},${entry.term}) in unstable log; ignoring`,
      );
      return;
    }
    this.#unstable = index === this.lastIndex()
      ? []
      : this.#unstable.slice(index + 1 - this.#offset);
    this.#offset = index + 1;
    this.#offsetInProgress = Math.max(this.#offsetInProgress, this.#offset);
  }

  stableSnapshotTo(index: number): void {
    if (this.#snapshot?.index !== index) return;
    this.#snapshot = undefined;
    this.#snapshotInProgress = false;
  }

  /** Replaces the log by a leader's snapshot. */
  restore(snapshot: Snapshot): void {
    this.#line?.(
      "info",
      `log [${this}] starts to restore snapshot [index: ${snapshot.index}, term: ${snapshot.term}]`,
    );
    this.committed = snapshot.index;
    this.#offset = this.#offsetInProgress = snapshot.index + 1;
    this.#unstable = [];
    this.#snapshot = snapshot;
    this.#snapshotInProgress = false;
  }

  #maxAppliable(allowUnstable: boolean): number {
    return allowUnstable ? this.committed : Math.min(this.committed, this.#offset - 1);
  }

  /** Whether there are entries to apply. A snapshot that waits goes first. */
  hasNextCommitted(allowUnstable: boolean): boolean {
    return !this.#applyingPaused && this.#snapshot === undefined &&
      this.applying < this.#maxAppliable(allowUnstable);
  }

  nextCommitted(allowUnstable: boolean): Entry[] {
    if (!this.hasNextCommitted(allowUnstable)) return [];
    const to = this.#maxAppliable(allowUnstable) + 1;
    const entries = this.slice(this.applying + 1, to, this.#maxApplyingBytes - this.#applyingBytes);
    if (entries === undefined) {
      throw new RaftError("invariant", `Entry ${this.applying + 1} was compacted before its time`);
    }
    return entries;
  }

  /** Notes that entries up to `index`, of `bytes` bytes, were handed out to be applied. */
  acceptApplying(index: number, bytes: number, allowUnstable: boolean): void {
    this.applying = index;
    this.#applyingBytes += bytes;
    // Fewer entries than there are means that the limit cut them.
    this.#applyingPaused = this.#applyingBytes >= this.#maxApplyingBytes ||
      index < this.#maxAppliable(allowUnstable);
  }

  appliedTo(index: number, bytes: number): void {
    if (index > this.committed || index < this.applied) {
      throw new RaftError(
        "invariant",
        `applied(${index}) is out of range [prevApplied(${this.applied}), ` +
          `committed(${this.committed})]`,
      );
    }
    this.applied = index;
    this.applying = Math.max(this.applying, index);
    this.#applyingBytes = Math.max(0, this.#applyingBytes - bytes);
    this.#applyingPaused = this.#applyingBytes >= this.#maxApplyingBytes;
  }
}
