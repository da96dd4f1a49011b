/** The source of an iterator: the visible versions of a merge, copied out. */
import { countBytes } from "../../_internal/event_loop.ts";
import { checkBytes } from "../_arguments.ts";
import { compareBytes, compareRanges, copyRange, EMPTY } from "../_bytes.ts";
import { type Cursor, Merge } from "./cursor.ts";
import { envelopeBytes, expiryOf } from "../engine/envelope.ts";
import { after, type EmptyRanges } from "./range.ts";
import { CorruptionError, DatabaseClosedError } from "../errors.ts";
import type { IteratorSource } from "../iterator.ts";

const SLAB_BYTES = 16384;
const LARGE = 2048;
/** A scan looks for an empty range after this many deleted keys in a row, which cost about a seek. */
const KEYS_PER_PROBE = 4;
/** The fewest deleted keys in a row that are worth a new empty range. */
const MIN_GAP_KEYS = 32;

/** The deleted or expired keys between two visible ones, from `from` to before `to`. */
interface Gap {
  from: Uint8Array;
  to: Uint8Array;
  /** Whether a part of it was a known empty range. */
  hasJumped: boolean;
}

/**
 * Memory that results are copied to. A view of a slab costs 0.1 µs where an array of its own costs
 * 1 µs; results over 2 KiB get one of their own, so that a small one kept pins no more than a slab.
 */
export class Slab {
  bytes: Uint8Array<ArrayBuffer> = EMPTY;
  words: Int32Array<ArrayBuffer> = new Int32Array(0);
  /** A multiple of four. */
  used = 0;

  /** Unless `isPooled`, `copy()` gives every result its own memory. */
  constructor(readonly isPooled = true) {}

  renew(): void {
    this.bytes = new Uint8Array(SLAB_BYTES);
    this.words = new Int32Array(this.bytes.buffer);
    this.used = 0;
  }

  /** A copy that nobody else writes to. */
  copy(source: Uint8Array, start: number, length: number): Uint8Array<ArrayBuffer> {
    if (length > LARGE || !this.isPooled) {
      const own = new Uint8Array(length);
      copyRange(source, start, length, own, 0);
      return own;
    }
    if (this.used + length > this.bytes.length) this.renew();
    const { bytes, used } = this;
    copyRange(source, start, length, bytes, used);
    this.used = used + length + 3 & ~3;
    return new Uint8Array(bytes.buffer, used, length);
  }

  /** As {@linkcode Slab.copy}, four bytes at a time, from a multiple of four. */
  copyWords(source: Int32Array, start: number, length: number): Uint8Array<ArrayBuffer> {
    if (this.used + length > this.bytes.length) this.renew();
    const { words, used } = this;
    const from = start >>> 2;
    const to = used >>> 2;
    const count = length + 3 >>> 2;
    for (let i = 0; i < count; i++) words[to + i] = source[from + i]!;
    this.used = used + length + 3 & ~3;
    return new Uint8Array(words.buffer, used, length);
  }
}

/** The range and settings of a scan. */
export interface ScanSpec {
  readonly cursors: Cursor[];
  readonly sequence: number;
  readonly from: Uint8Array | undefined;
  readonly to: Uint8Array | undefined;
  readonly reverse: boolean;
  /** Where values have envelopes, the time at which they are judged. */
  readonly time: number | undefined;
  readonly slab: Slab;
  readonly emptyRanges: EmptyRanges;
  /** For errors. */
  readonly path: string;
  /** Called once, at the end. */
  readonly onClose: (scan: Scan) => void;
}

/** Visible versions of keys in order. */
export class Scan {
  merge: Merge;
  spec: ScanSpec;
  sequence: number;
  from: Uint8Array | undefined;
  to: Uint8Array | undefined;
  reverse: boolean;
  time: number | undefined;
  slab: Slab;
  closed = false;
  started = false;
  /** A copy of the current key. */
  key: Uint8Array<ArrayBuffer> = new Uint8Array(64);
  keyLength = -1;
  /** A key that shares this many bytes with the current one is before `to` as well. */
  decidingBytes = 1;
  value: Uint8Array = EMPTY;
  valueStart = 0;
  valueLength = 0;
  /** The deleted or expired keys that the current move has visited. */
  deletedKeys = 0;
  gap: Gap | undefined;

  constructor(spec: ScanSpec) {
    this.spec = spec;
    this.merge = new Merge(spec.cursors);
    this.sequence = spec.sequence;
    const copy = (key: Uint8Array | undefined) => key && spec.slab.copy(key, 0, key.length);
    this.from = copy(spec.from);
    this.to = copy(spec.to);
    this.reverse = spec.reverse;
    this.time = spec.time;
    this.slab = spec.slab;
  }

  start(): void {
    this.started = true;
    this.keyLength = -1;
    const { merge, from, to } = this;
    if (this.reverse) {
      if (to === undefined) merge.last();
      else merge.seekBefore(to);
    } else if (from === undefined) merge.first();
    else merge.seek(from, Infinity);
  }

  /** The first key at or behind this one, in the direction of the scan. */
  seek(key: Uint8Array): void {
    if (this.closed) throw new DatabaseClosedError("database");
    checkBytes("key", key);
    this.started = true;
    this.keyLength = -1;
    const { from, to, merge } = this;
    const outside = from && compareBytes(key, from) < 0 || to && compareBytes(key, to) >= 0;
    if (outside) {
      merge.size = 0;
      merge.top = undefined;
    } else if (this.reverse) merge.seekBefore(after(key));
    else merge.seek(key, Infinity);
  }

  isCurrent(cursor: Cursor): boolean {
    return cursor.keyLength === this.keyLength &&
      compareRanges(cursor.key, cursor.keyStart, cursor.keyLength, this.key, 0, this.keyLength) ===
        0;
  }

  /** Makes a cursor's key the current one, and returns how many leading bytes the two had in common. */
  keepKey(cursor: Cursor): number {
    const { keyLength, keyStart } = cursor;
    if (keyLength > this.key.length) {
      const grown = new Uint8Array(keyLength * 2);
      grown.set(this.key);
      this.key = grown;
    }

    const { key } = this;
    const from = cursor.key;
    const most = Math.min(keyLength, this.keyLength);
    let shared = 0;
    while (shared < most && key[shared] === from[keyStart + shared]) shared++;
    for (let i = shared; i < keyLength; i++) key[i] = from[keyStart + i]!;
    this.keyLength = keyLength;
    return shared;
  }

  /** Whether the current key is at or behind the end of the range. */
  hasReached(to: Uint8Array): boolean {
    const { key, keyLength } = this;
    const most = Math.min(keyLength, to.length);
    let at = 0;
    while (at < most && key[at] === to[at]) at++;

    this.decidingBytes = at + 1;
    return at < most ? key[at]! > to[at]! : keyLength >= to.length;
  }

  /** Takes the envelope off; whether the value still lives. */
  unwrap(): boolean {
    const expiry = expiryOf(this.value, this.valueStart, this.valueLength);
    if (Number.isNaN(expiry)) {
      throw new CorruptionError(this.spec.path, 0, "a value has no envelope");
    }
    if (expiry <= this.time!) return false;
    const head = envelopeBytes(this.value, this.valueStart);
    this.valueStart += head;
    this.valueLength -= head;
    return true;
  }

  /** Goes to the next visible entry; its key and value are then in the fields. */
  advance(): boolean {
    if (!this.started) {
      if (this.closed) throw new DatabaseClosedError("database");
      this.start();
    }
    this.deletedKeys = 0;
    this.gap = undefined;
    const isFound = this.reverse ? this.retreat() : this.forward();
    if (this.gap !== undefined) this.rememberGap(this.gap);
    if (isFound && this.valueLength > LARGE) countBytes(this.valueLength);
    return isFound;
  }

  /** Notes that the current key is deleted or expired. Returns whether the merge has jumped on. */
  skipDeleted(): boolean {
    if (++this.deletedKeys % KEYS_PER_PROBE !== 0) return false;

    const key = this.key.slice(0, this.keyLength);
    const known = this.spec.emptyRanges.find(key, this);
    const { from, to } = known ?? { from: key, to: after(key) };
    const gap = this.gap ??= { from, to, hasJumped: false };
    if (compareBytes(from, gap.from) < 0) gap.from = from;
    if (compareBytes(to, gap.to) > 0) gap.to = to;
    if (known === undefined) return false;

    gap.hasJumped = true;
    if (this.reverse) this.merge.seekBefore(from);
    else this.merge.seek(to, Infinity);
    return true;
  }

  rememberGap({ from, to, hasJumped }: Gap): void {
    // A known range grows as soon as a second probe was needed.
    if (this.deletedKeys < (hasJumped ? 2 * KEYS_PER_PROBE : MIN_GAP_KEYS)) return;
    this.spec.emptyRanges.add({ from, to, sequence: this.sequence, time: this.time });
  }

  forward(): boolean {
    const { merge, sequence, to } = this;
    for (let top; (top = merge.top) !== undefined;) {
      if (top.sequence > sequence) {
        merge.step();
        continue;
      }
      const previousLength = this.keyLength;
      const shared = this.keepKey(top);
      if (shared === previousLength && shared === this.keyLength) {
        merge.step(); // an older version
        continue;
      }
      if (to !== undefined && shared < this.decidingBytes && this.hasReached(to)) {
        merge.size = 0;
        merge.top = undefined;
        return false;
      }
      this.value = top.value;
      this.valueStart = top.valueStart;
      this.valueLength = top.valueLength;
      const isVisible = top.live && (this.time === undefined || this.unwrap());
      if (isVisible || !this.skipDeleted()) merge.step();
      if (isVisible) return true;
    }
    return false;
  }

  retreat(): boolean {
    const { merge, sequence, from } = this;
    for (let top; (top = merge.top) !== undefined;) {
      this.keepKey(top);
      if (
        from !== undefined && compareRanges(this.key, 0, this.keyLength, from, 0, from.length) < 0
      ) {
        merge.size = 0;
        merge.top = undefined;
        return false;
      }
      // Versions come from old to new: the last one that is not too new counts. A block's bytes
      // and an arena never change, so the value stays good while the cursor moves on.
      let live = false;
      do {
        if (top.sequence <= sequence) {
          live = top.live;
          this.value = top.value;
          this.valueStart = top.valueStart;
          this.valueLength = top.valueLength;
        }
        merge.step();
      } while ((top = merge.top) !== undefined && this.isCurrent(top));
      if (live && (this.time === undefined || this.unwrap())) return true;
      this.skipDeleted();
    }
    return false;
  }

  copyKey(): Uint8Array<ArrayBuffer> {
    return this.slab.copy(this.key, 0, this.keyLength);
  }

  copyValue(): Uint8Array<ArrayBuffer> {
    return this.slab.copy(this.value, this.valueStart, this.valueLength);
  }

  close(): void {
    if (this.closed) return;
    this.closed = true;
    this.started = false; // the next step finds out that it is closed
    this.merge.close();
    this.spec.onClose(this);
  }
}

/** Entries of a scan as pairs. */
export class PairSource implements IteratorSource<[Uint8Array, Uint8Array]> {
  scan: Scan;
  constructor(scan: Scan) {
    this.scan = scan;
  }
  next(): [Uint8Array, Uint8Array] | undefined {
    const { scan } = this;
    return scan.advance() ? [scan.copyKey(), scan.copyValue()] : undefined;
  }
  seek(key: Uint8Array): void {
    this.scan.seek(key);
  }
  close(): void {
    this.scan.close();
  }
}

/** Only the keys of a scan. */
export class KeySource implements IteratorSource<Uint8Array> {
  scan: Scan;
  constructor(scan: Scan) {
    this.scan = scan;
  }
  next(): Uint8Array | undefined {
    return this.scan.advance() ? this.scan.copyKey() : undefined;
  }
  seek(key: Uint8Array): void {
    this.scan.seek(key);
  }
  close(): void {
    this.scan.close();
  }
}

/** Only the values of a scan. */
export class ValueSource implements IteratorSource<Uint8Array> {
  scan: Scan;
  constructor(scan: Scan) {
    this.scan = scan;
  }
  next(): Uint8Array | undefined {
    return this.scan.advance() ? this.scan.copyValue() : undefined;
  }
  seek(key: Uint8Array): void {
    this.scan.seek(key);
  }
  close(): void {
    this.scan.close();
  }
}
