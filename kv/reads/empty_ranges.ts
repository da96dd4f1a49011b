/**
 * Ranges in which scans found only deleted or expired keys. Later scans jump over them, so a queue
 * does not slow down while its deleted keys wait for a compaction. Nothing of this is stored.
 */
import { compareBytes } from "../_bytes.ts";
import { after } from "./range.ts";

/** Each put is compared with all ranges. */
const MAX_RANGES = 32;

/** The state of the database that a reader sees. */
export interface ReadView {
  readonly sequence: number;
  /** Where values have envelopes, the time at which they are judged. */
  readonly time: number | undefined;
}

/** Keys from `from` to before `to`, of which none is visible in this view or any later one. */
export interface EmptyRange extends ReadView {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
}

/** What the ranges need of the database. */
export interface EmptyRangesHost {
  readonly sequence: number;
  /** The newest sequence number that every snapshot sees. */
  oldestSequence(): number;
}

function contains({ from, to }: EmptyRange, key: Uint8Array): boolean {
  return compareBytes(key, to) < 0 && compareBytes(key, from) >= 0;
}

/** The empty ranges of a database. */
export class EmptyRanges {
  readonly #host: EmptyRangesHost;
  /** Oldest first. They may overlap. */
  #ranges: EmptyRange[] = [];
  /** Scans up to this sequence number may have seen deletions that were undone. */
  #clearedSequence = -1;

  constructor(host: EmptyRangesHost) {
    this.#host = host;
  }

  /** The newest range around a key that is empty in a view. */
  find(key: Uint8Array, { sequence, time = 0 }: ReadView): EmptyRange | undefined {
    return this.#ranges.findLast((range) =>
      range.sequence <= sequence && (range.time ?? 0) <= time && contains(range, key)
    );
  }

  /** Remembers a range, unless a write since its view may have put a key there. */
  add(range: EmptyRange): void {
    const { sequence, from, to } = range;
    if (sequence !== this.#host.sequence || sequence <= this.#clearedSequence) return;

    const isCovered = (other: EmptyRange) =>
      compareBytes(from, other.from) <= 0 && compareBytes(other.to, to) <= 0;
    // Open snapshots cannot use the new range, so one of those that it replaces stays for them.
    const oldest = this.#host.oldestSequence();
    const spared = oldest < sequence &&
      this.#ranges.findLast((other) => other.sequence <= oldest && isCovered(other));
    this.#ranges = this.#ranges.filter((other) => other === spared || !isCovered(other));
    this.#ranges.push(range);
    this.#trim();
  }

  /** Takes a key that is put out of the ranges. */
  exclude(key: Uint8Array): void {
    const ranges = this.#ranges;
    for (let at = ranges.length - 1; at >= 0; at--) {
      const range = ranges[at]!;
      if (!contains(range, key)) continue;

      const parts = [{ ...range, to: new Uint8Array(key) }, { ...range, from: after(key) }];
      ranges.splice(at, 1, ...parts.filter(({ from, to }) => compareBytes(from, to) < 0));
    }
    this.#trim();
  }

  /** Forgets everything, after keys have appeared without a put. */
  clear(): void {
    this.#ranges = [];
    this.#clearedSequence = this.#host.sequence;
  }

  #trim(): void {
    while (this.#ranges.length > MAX_RANGES) this.#ranges.shift();
  }
}
