/**
 * Ranges of keys: the many ways to write one, and the one that reads use. Transactions keep them as
 * Latin-1 texts, which compare as their bytes do.
 */
import { Buffer } from "node:buffer";
import { partitionPoint } from "../../_internal/partition_point.ts";
import { checkBytes } from "../_arguments.ts";
import { compareBytes, textOf } from "../_bytes.ts";
import type { KeyRange } from "../iterator.ts";

/** A range as its first key and the end, which is not part of it; undefined where it is open. */
export interface Bounds {
  readonly from: Uint8Array | undefined;
  readonly to: Uint8Array | undefined;
}

/** The key right behind this one. */
export function after(key: Uint8Array): Uint8Array<ArrayBuffer> {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}

/** The first key behind all that begin with `prefix`; none where that is all 0xff. */
export function endOf(prefix: Uint8Array): Uint8Array | undefined {
  let length = prefix.length;
  while (length > 0 && prefix[length - 1] === 0xff) length--;
  if (length === 0) return undefined;
  // The `slice()` of a `Buffer` would not copy.
  const end = new Uint8Array(prefix.subarray(0, length));
  end[length - 1]!++;
  return end;
}

/** The bounds of a range: of several lower ones, or upper ones, the narrowest. */
export function boundsOf(range: KeyRange): Bounds {
  let from: Uint8Array | undefined;
  let to: Uint8Array | undefined;
  const low = (key: Uint8Array) => {
    if (from === undefined || compareBytes(key, from) > 0) from = key;
  };
  const high = (key: Uint8Array) => {
    if (to === undefined || compareBytes(key, to) < 0) to = key;
  };
  if (range.from !== undefined) low(checkedBound("from", range.from));
  if (range.to !== undefined) high(checkedBound("to", range.to));
  if (range.gte !== undefined) low(checkedBound("gte", range.gte));
  if (range.lt !== undefined) high(checkedBound("lt", range.lt));
  if (range.gt !== undefined) low(after(checkedBound("gt", range.gt)));
  if (range.lte !== undefined) high(after(checkedBound("lte", range.lte)));
  if (range.prefix !== undefined) {
    low(checkedBound("prefix", range.prefix));
    const end = endOf(range.prefix);
    if (end !== undefined) high(end);
  }
  return { from, to };
}

function checkedBound(name: string, key: unknown): Uint8Array {
  checkBytes(`bound \`${name}\``, key);
  return key;
}

/** Whether a range has a bound at all. */
export function isBounded(range: object): boolean {
  return Object.values(range).some((bound) => bound !== undefined);
}

/** Whether a key lies between bounds. */
export function isWithin(key: Uint8Array, { from, to }: Bounds): boolean {
  return !(from && compareBytes(key, from) < 0 || to && compareBytes(key, to) >= 0);
}

export function bytesOf(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(text, "latin1"));
}

/** A range of texts; `from` inclusive, `to` exclusive and undefined for no end. */
export interface TextRange {
  readonly from: string;
  readonly to: string | undefined;
}

export function rangeOf({ from, to }: Bounds): TextRange {
  return { from: from ? textOf(from) : "", to: to && textOf(to) };
}

/** Ranges in order, those that touch joined. */
export function joined(ranges: TextRange[]): TextRange[] {
  ranges.sort((a, b) => a.from < b.from ? -1 : a.from > b.from ? 1 : 0);
  const result: TextRange[] = [];
  for (const range of ranges) {
    const last = result[result.length - 1];
    if (!last || last.to !== undefined && range.from > last.to) result.push(range);
    else if (last.to !== undefined && (range.to === undefined || range.to > last.to)) {
      result[result.length - 1] = { from: last.from, to: range.to };
    }
  }
  return result;
}

/** Puts a range among others that are in order and don't touch. */
export function addRange(ranges: TextRange[], range: TextRange): void {
  const low = partitionPoint(0, ranges.length, (at) => {
    const { to } = ranges[at]!;
    return to !== undefined && to < range.from;
  });
  let end = low;
  while (end < ranges.length && (range.to === undefined || ranges[end]!.from <= range.to)) end++;
  ranges.splice(low, end - low, ...joined([...ranges.slice(low, end), range]));
}

/** Of ranges in order that don't touch, the one that holds `text`. */
export function holding(ranges: readonly TextRange[], text: string): TextRange | undefined {
  const low = partitionPoint(0, ranges.length, (at) => ranges[at]!.from <= text);
  const range = ranges[low - 1];
  return range && (range.to === undefined || text < range.to) ? range : undefined;
}

/** Each put is compared with all empty ranges. */
const MAX_EMPTY_RANGES = 32;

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

/** The database, as far as the ranges need it. */
export interface EmptyRangesHost {
  readonly sequence: number;
  /** The newest sequence number that every snapshot sees. */
  oldestSequence(): number;
}

/**
 * Ranges in which scans found only deleted or expired keys. Later scans jump over them, so a queue
 * does not slow down while its deleted keys wait for a compaction. Nothing of this is stored.
 */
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
      range.sequence <= sequence && (range.time ?? 0) <= time && isWithin(key, range)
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
      if (!isWithin(key, range)) continue;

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
    while (this.#ranges.length > MAX_EMPTY_RANGES) this.#ranges.shift();
  }
}
