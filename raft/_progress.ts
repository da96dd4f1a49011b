/** How far one member's log is, in the eyes of the leader, and what is on its way to it. */

/**
 * - `StateProbe`: where the logs agree is not known: one message at a time.
 * - `StateReplicate`: messages are sent without waiting for the one before.
 * - `StateSnapshot`: the entries that it needs are gone, a snapshot is under way.
 */
export type ProgressState = "StateProbe" | "StateReplicate" | "StateSnapshot";

/** The appends that were sent and not yet acknowledged, bounded in number and in bytes. */
export class Inflights {
  readonly #maxCount: number;
  readonly #maxBytes: number;
  #lastIndexes: number[] = [];
  #sizes: number[] = [];
  #start = 0;
  #bytes = 0;

  constructor(maxCount: number, maxBytes: number) {
    this.#maxCount = maxCount;
    this.#maxBytes = maxBytes;
  }

  get count(): number {
    return this.#lastIndexes.length - this.#start;
  }

  /** Whether nothing more may be sent. The message that passes the limit of bytes was let through. */
  get full(): boolean {
    return this.count >= this.#maxCount || this.#bytes >= this.#maxBytes;
  }

  add(lastIndex: number, bytes: number): void {
    this.#lastIndexes.push(lastIndex);
    this.#sizes.push(bytes);
    this.#bytes += bytes;
  }

  /** Forgets the messages whose last entry is at or before `index`. */
  freeTo(index: number): void {
    while (this.#start < this.#lastIndexes.length && this.#lastIndexes[this.#start]! <= index) {
      this.#bytes -= this.#sizes[this.#start++]!;
    }
    if (this.#start >= 1024) {
      this.#lastIndexes.splice(0, this.#start);
      this.#sizes.splice(0, this.#start);
      this.#start = 0;
    }
  }

  clear(): void {
    this.#start = 0;
    this.#bytes = 0;
    this.#lastIndexes.length = 0;
    this.#sizes.length = 0;
  }
}

export class Progress {
  /** The highest entry known to be the same in both logs. */
  match: number;
  /** The next entry to send; always above `match`. */
  next: number;
  /** The highest commit index that was sent. */
  sentCommit = 0;
  state: ProgressState = "StateProbe";
  /** The index of the snapshot under way. */
  pendingSnapshot = 0;
  /** Whether anything was heard from it since quorum was last checked. */
  recentActive = false;
  /** Whether to wait for a response before anything else is sent. */
  flowPaused = false;
  isLearner: boolean;
  inflights: Inflights;

  constructor(match: number, next: number, isLearner: boolean, inflights: Inflights) {
    this.match = match;
    this.next = next;
    this.isLearner = isLearner;
    this.inflights = inflights;
  }

  /** A copy that shares the messages in flight. */
  copy(): Progress {
    const copy = new Progress(this.match, this.next, this.isLearner, this.inflights);
    copy.sentCommit = this.sentCommit;
    copy.state = this.state;
    copy.pendingSnapshot = this.pendingSnapshot;
    copy.recentActive = this.recentActive;
    copy.flowPaused = this.flowPaused;
    return copy;
  }

  /** Forgets everything, at the start of a term. */
  reset(match: number, next: number): void {
    this.match = match;
    this.next = next;
    this.sentCommit = 0;
    this.recentActive = false;
    this.#enter("StateProbe");
  }

  #enter(state: ProgressState): void {
    this.flowPaused = false;
    this.pendingSnapshot = 0;
    this.state = state;
    this.inflights.clear();
  }

  becomeProbe(): void {
    // Behind a snapshot that arrived, probing goes on after it.
    const after = this.state === "StateSnapshot" ? this.pendingSnapshot : 0;
    this.#enter("StateProbe");
    this.next = Math.max(this.match, after) + 1;
    this.sentCommit = Math.min(this.sentCommit, this.next - 1);
  }

  becomeReplicate(): void {
    this.#enter("StateReplicate");
    this.next = this.match + 1;
  }

  becomeSnapshot(index: number): void {
    this.#enter("StateSnapshot");
    this.pendingSnapshot = index;
    this.next = index + 1;
    this.sentCommit = index;
  }

  /** Notes that an append with `count` entries of `bytes` bytes went out. */
  sentEntries(count: number, bytes: number): void {
    if (this.state === "StateReplicate") {
      if (count > 0) {
        this.next += count;
        this.inflights.add(this.next - 1, bytes);
      }
      this.flowPaused = this.inflights.full;
    } else if (count > 0) {
      this.flowPaused = true;
    }
  }

  /** Whether telling it that `index` is committed would let it commit more. */
  canBumpCommit(index: number): boolean {
    return index > this.sentCommit && this.sentCommit < this.next - 1;
  }

  /** Takes an acknowledgement; false where it says nothing new. */
  maybeUpdate(index: number): boolean {
    if (index <= this.match) return false;
    this.match = index;
    this.next = Math.max(this.next, index + 1);
    this.flowPaused = false;
    return true;
  }

  /** Takes a refusal of the append behind `rejected`; false where it is out of date. */
  maybeDecrease(rejected: number, hint: number): boolean {
    if (this.state === "StateReplicate") {
      if (rejected <= this.match) return false;
      this.next = this.match + 1;
    } else {
      if (this.next - 1 !== rejected) return false;
      this.next = Math.max(Math.min(rejected, hint + 1), this.match + 1);
      this.flowPaused = false;
    }
    this.sentCommit = Math.min(this.sentCommit, this.next - 1);
    return true;
  }

  get paused(): boolean {
    return this.state === "StateSnapshot" || this.flowPaused;
  }

  toString(): string {
    let text = `${this.state} match=${this.match} next=${this.next}`;
    if (this.isLearner) text += " learner";
    if (this.paused) text += " paused";
    if (this.pendingSnapshot > 0) text += ` pendingSnap=${this.pendingSnapshot}`;
    if (!this.recentActive) text += " inactive";
    if (this.inflights.count > 0) {
      text += ` inflight=${this.inflights.count}${this.inflights.full ? "[full]" : ""}`;
    }
    return text;
  }
}
