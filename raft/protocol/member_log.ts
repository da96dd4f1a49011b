/**
 * The log as the protocol sees it (§3.5): what the storage has, and then what is on its way there.
 *
 * ```text
 *   snapshot | in the storage | being written | not handed out yet
 *            ^ firstIndex     ^ storedIndex   ^ handedOutIndex     ^ lastIndex
 * ```
 *
 * The caller writes while the protocol goes on (§10.2.1), so a new leader can replace entries that
 * are still being written. Each write therefore has a number and remembers up to where it is still
 * right. When it finishes, the storage is trusted up to there and no further.
 */
import { Deque } from "@std/data-structures";
import { assertRule } from "./assert_rule.ts";
import { sliceWithin, type Storage } from "../storage.ts";
import type { Entry, Snapshot } from "../types.ts";

/** How much of the log a search reads at a time. */
const SCAN_BYTES = 2 ** 20;

/** Work for the storage. Writes finish in the order of their numbers. */
export interface Write {
  readonly number: number;
  readonly snapshot: Snapshot | undefined;
  readonly entries: readonly Entry[];
}

export class MemberLog {
  readonly #storage: Storage;
  #commitIndex: number;
  #storedIndex: number;
  #handedOutIndex: number;
  /** The entries after `storedIndex`. */
  #tail: Entry[] = [];

  /** A leader's snapshot that has replaced the log, until the storage has it too. */
  #incoming: Snapshot | undefined;
  #isIncomingHandedOut = false;

  #lastWriteNumber = 0;
  readonly #writes = new Deque<{ write: Write; rightUpTo: number }>();

  constructor(storage: Storage, commitIndex: number) {
    this.#storage = storage;
    this.#storedIndex = this.#handedOutIndex = storage.lastIndex();

    // Only what was committed is ever compacted.
    this.#commitIndex = storage.firstIndex() - 1;
    this.commit(commitIndex);
  }

  get firstIndex(): number {
    return this.#incoming === undefined ? this.#storage.firstIndex() : this.#incoming.index + 1;
  }

  get lastIndex(): number {
    return this.#storedIndex + this.#tail.length;
  }

  get lastTerm(): number {
    return this.termAt(this.lastIndex)!;
  }

  get commitIndex(): number {
    return this.#commitIndex;
  }

  /** The last entry that survives a crash, unless a snapshot is being installed. */
  get storedIndex(): number {
    return this.#storedIndex;
  }

  get isInstallingSnapshot(): boolean {
    return this.#incoming !== undefined;
  }

  /** Returns the term of an entry from `firstIndex - 1` to `lastIndex`. */
  termAt(index: number): number | undefined {
    if (index > this.#storedIndex) return this.#tail[index - this.#storedIndex - 1]?.term;
    if (this.#incoming === undefined) return this.#storage.term(index);
    return index === this.#incoming.index ? this.#incoming.term : undefined;
  }

  /** Returns the entry at `first`, and as many of those up to `last` as are at hand and fit. */
  read(first: number, last: number, maxBytes: number): Entry[] {
    assertRule(first <= last && last <= this.lastIndex, "only existing entries are read");
    const tailStart = this.#storedIndex + 1;
    if (first >= tailStart) {
      return sliceWithin(this.#tail, first - tailStart, last + 1 - tailStart, maxBytes);
    }

    const entries = this.#storage.entries(first, Math.min(last + 1, tailStart), maxBytes);
    assertRule(entries?.[0]?.index === first, "the storage keeps the entries that are needed");
    return entries;
  }

  /** Returns the indexes of the changes of membership from `first` to `last`. */
  changesBetween(first: number, last: number): number[] {
    const changes: number[] = [];

    for (let next = first; next <= last;) {
      const entries = this.read(next, last, SCAN_BYTES);
      for (const { type, index } of entries) if (type !== "EntryNormal") changes.push(index);
      next += entries.length;
    }
    return changes;
  }

  /** Returns the newest snapshot, for a follower that needs entries which are compacted. */
  snapshot(): Snapshot | undefined {
    return this.#storage.snapshot();
  }

  /** Whether this log is more up to date than one that ends with the given entry (§3.6.1). */
  isAheadOf(lastIndex: number, lastTerm: number): boolean {
    if (this.lastTerm !== lastTerm) return this.lastTerm > lastTerm;
    return this.lastIndex > lastIndex;
  }

  /**
   * Returns the last index at which this log can agree with another that has `term` at `index`.
   * Terms never fall along a log, so entries of later terms are ruled out, and a binary search
   * finds where they begin. The result may lie in the compacted part.
   */
  lastPossibleMatch(index: number, term: number): number {
    let high = Math.min(index, this.lastIndex);
    let low = Math.min(high, this.firstIndex - 2);

    while (low < high) {
      const middle = low + Math.ceil((high - low) / 2);
      if (this.termAt(middle)! <= term) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  append(entry: Entry): void {
    assertRule(entry.index === this.lastIndex + 1, "the log has no gaps");
    this.#tail.push(entry);
  }

  /**
   * Takes a leader's entries. Those that are here already stay, with all that follows them, since
   * the message may be an old one. The first that differs ends the present log (figure 3.1).
   */
  merge(entries: readonly Entry[]): void {
    for (const entry of entries) {
      if (entry.index <= this.lastIndex) {
        if (this.termAt(entry.index) === entry.term) continue;
        this.#cutAfter(entry.index - 1);
      }
      this.append(entry);
    }
  }

  /** Replaces the whole log by a leader's snapshot (§5.1). */
  install(snapshot: Snapshot): void {
    assertRule(snapshot.index > this.#commitIndex, "a snapshot never takes a member back");
    this.#cutAfter(this.#commitIndex);

    this.#tail = [];
    this.#commitIndex = this.#storedIndex = this.#handedOutIndex = snapshot.index;
    this.#incoming = snapshot;
    this.#isIncomingHandedOut = false;
  }

  #cutAfter(index: number): void {
    assertRule(index >= this.#commitIndex, "a committed entry is never replaced");
    this.#storedIndex = Math.min(this.#storedIndex, index);
    this.#handedOutIndex = Math.min(this.#handedOutIndex, index);
    this.#tail.length = index - this.#storedIndex;

    for (const pending of this.#writes) pending.rightUpTo = Math.min(pending.rightUpTo, index);
  }

  /** Raises the commit index; it never falls. */
  commit(index: number): void {
    assertRule(index <= this.lastIndex, "the log has all that its member has acknowledged");
    if (index > this.#commitIndex) this.#commitIndex = index;
  }

  /** Whether there are entries or a snapshot that no write has taken yet. */
  get needsWrite(): boolean {
    if (this.#handedOutIndex < this.lastIndex) return true;
    return this.#incoming !== undefined && !this.#isIncomingHandedOut;
  }

  beginWrite(): Write {
    const write = {
      number: ++this.#lastWriteNumber,
      snapshot: this.#isIncomingHandedOut ? undefined : this.#incoming,
      entries: this.#tail.slice(this.#handedOutIndex - this.#storedIndex),
    };

    this.#isIncomingHandedOut = true;
    this.#handedOutIndex = this.lastIndex;
    this.#writes.pushBack({ write, rightUpTo: this.lastIndex });
    return write;
  }

  /** Notes that the writes up to a number are durable. Returns the last snapshot among them. */
  finishWrites(number: number): Snapshot | undefined {
    let installed: Snapshot | undefined;

    while (!this.#writes.isEmpty() && this.#writes.peekFront()!.write.number <= number) {
      const { write, rightUpTo } = this.#writes.popFront()!;
      installed = write.snapshot ?? installed;
      if (rightUpTo <= this.#storedIndex) continue;
      this.#tail = this.#tail.slice(rightUpTo - this.#storedIndex);
      this.#storedIndex = rightUpTo;
    }

    if (installed === this.#incoming) this.#incoming = undefined;
    return installed;
  }
}
