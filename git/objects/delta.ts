/**
 * Git's delta format: two sizes as little-endian base-128 numbers, then copy instructions (high
 * bit set; flags say which offset and size bytes follow; size 0 means 0x10000) and insert
 * instructions (1 to 127 literal bytes).
 *
 * @module
 */
import { ByteWriter } from "../_bytes.ts";
import { corrupt } from "../errors.ts";

/** Reads a size at the head of a delta. Beyond 2^53 it throws. */
export function readDeltaSize(delta: Uint8Array, at: number): { size: number; at: number } {
  let size = 0, scale = 1;
  for (;;) {
    if (at >= delta.length) throw corrupt("delta ends inside its header");
    const byte = delta[at++]!;
    size += (byte & 0x7f) * scale;
    if (size > Number.MAX_SAFE_INTEGER) throw corrupt("delta announces an impossible size");
    if (byte < 0x80) return { size, at };
    scale *= 128;
  }
}

/** The size of what a delta produces. */
export function deltaResultSize(delta: Uint8Array): number {
  return readDeltaSize(delta, readDeltaSize(delta, 0).at).size;
}

/**
 * Applies a delta. Every instruction is checked against both buffers, so a delta that lies ends in
 * `GitError` ("corrupt"). `maxSize` bounds the result (bytes).
 *
 * @see {@linkcode DeltaIndex} for an example.
 *
 * @category Objects and packs
 */
export function applyDelta(
  base: Uint8Array,
  delta: Uint8Array,
  maxSize: number = 0x7fffffff,
): Uint8Array {
  const { size, at } = checkDelta(base.length, delta, maxSize);
  return new Spans(delta, at).join(base, size);
}

/** Calls `visit` with each range of the delta (an insert) or of its base. Throws as {@linkcode applyDelta} does. */
export function forEachSpan(
  baseSize: number,
  delta: Uint8Array,
  maxSize: number,
  visit: SpanVisitor,
): void {
  new Spans(delta, checkDelta(baseSize, delta, maxSize).at).forEach(visit);
}

type SpanVisitor = (isInsert: boolean, start: number, length: number) => void;

/** Returns the size of a delta's result, and where its spans start. */
function checkDelta(
  baseSize: number,
  delta: Uint8Array,
  maxSize: number,
): { size: number; at: number } {
  const from = readDeltaSize(delta, 0);
  const to = readDeltaSize(delta, from.at);
  if (to.size > maxSize) throw corrupt(`delta result of ${to.size} bytes is over the limit`);

  // The delta is measured first, so one that lies about its size allocates nothing.
  if (from.size !== baseSize || new Spans(delta, to.at).measure(baseSize) !== to.size) {
    throw corrupt("delta does not fit its base, or the size that it announces");
  }
  return to;
}

/** Below this length, a loop is quicker than making a view to copy from. */
const SHORT_SPAN_BYTES = 32;

/** Reads a delta as a sequence of spans, each a range of the base or of the delta itself. */
class Spans {
  readonly #delta: Uint8Array;
  #at: number;
  #start = 0;
  #length = 0;

  constructor(delta: Uint8Array, at: number) {
    this.#delta = delta;
    this.#at = at;
  }

  /** The length of all spans together; -1 if one is empty, cut off or out of bounds. */
  measure(baseSize: number): number {
    let total = 0;
    while (this.#at < this.#delta.length) {
      const sourceSize = this.#advance() ? this.#delta.length : baseSize;
      if (this.#length === 0 || this.#start + this.#length > sourceSize) return -1;
      total += this.#length;
    }
    return this.#at === this.#delta.length ? total : -1;
  }

  /** Visits spans that have been measured. */
  forEach(visit: SpanVisitor): void {
    while (this.#at < this.#delta.length) {
      const isInsert = this.#advance();
      visit(isInsert, this.#start, this.#length);
    }
  }

  /** Concatenates spans that have been measured. */
  join(base: Uint8Array, size: number): Uint8Array {
    const out = new Uint8Array(size);
    for (let filled = 0; filled < size; filled += this.#length) {
      const source = this.#advance() ? this.#delta : base;
      const start = this.#start;
      const length = this.#length;
      if (length >= SHORT_SPAN_BYTES) out.set(source.subarray(start, start + length), filled);
      else for (let i = 0; i < length; i++) out[filled + i] = source[start + i]!;
    }
    return out;
  }

  /** Moves to the next span, and returns whether it lies in the delta. */
  #advance(): boolean {
    const head = this.#delta[this.#at++]!;
    if (head <= MAX_INSERT_BYTES) {
      this.#start = this.#at;
      this.#length = head;
      this.#at += head;
      return true;
    }

    this.#start = this.#sparseNumber(head & 0b1111);
    this.#length = this.#sparseNumber((head >> 4) & 0b111) || 0x10000;
    return false;
  }

  /** Reads a little-endian number of which only the bytes in `mask` are stored. */
  #sparseNumber(mask: number): number {
    let value = 0;
    for (let shift = 0; mask !== 0; mask >>= 1, shift += 8) {
      if (mask & 1) value |= this.#delta[this.#at++]! << shift;
    }
    return value >>> 0;
  }
}

/** The number of bytes that are hashed, and so the shortest copy. */
const KEY_BYTES = 12;
/** The base is indexed at every so many bytes. */
const STRIDE = 12;
/** The most places of the base that are compared with one place of the target. */
const MAX_PROBES = 24;
const MAX_INSERT_BYTES = 0x7f;
/** The format allows more, but packs of version 2 are expected to keep to this. */
const MAX_COPY_BYTES = 0x10000;

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** Hashes the key at `at`. The high bits are the best mixed. */
function hashKey(view: DataView, at: number): number {
  return Math.imul(view.getInt32(at, true), 0x9e3779b1) +
    Math.imul(view.getInt32(at + 4, true), 0x85ebca6b) +
    Math.imul(view.getInt32(at + 8, true), 0xc2b2ae35);
}

/** Counts the equal bytes from two places on, up to `most`. */
function equalRun(a: DataView, aAt: number, b: DataView, bAt: number, most: number): number {
  let length = 0;
  while (length + 4 <= most && a.getInt32(aAt + length, true) === b.getInt32(bAt + length, true)) {
    length += 4;
  }
  while (length < most && a.getUint8(aAt + length) === b.getUint8(bAt + length)) length++;
  return length;
}

function writeInsert(out: ByteWriter, target: Uint8Array, start: number, end: number): void {
  for (let at = start; at < end; at += MAX_INSERT_BYTES) {
    const length = Math.min(MAX_INSERT_BYTES, end - at);
    out.byte(length);
    out.range(target, at, length);
  }
}

/** Writes those of a number's low `count` bytes that are not zero, and returns a bit for each. */
function writeSparse(out: ByteWriter, value: number, count: number): number {
  let present = 0;
  for (let i = 0; i < count; i++) {
    const byte = (value >>> (8 * i)) & 0xff;
    if (byte === 0) continue;
    out.byte(byte);
    present |= 1 << i;
  }
  return present;
}

function writeCopy(out: ByteWriter, start: number, end: number): void {
  for (let at = start; at < end; at += MAX_COPY_BYTES) {
    const instruction = out.length;
    out.byte(0);
    const offsetBits = writeSparse(out, at, 4);
    const sizeBits = writeSparse(out, Math.min(MAX_COPY_BYTES, end - at), 2);
    out.bytes[instruction] = 0x80 | sizeBits << 4 | offsetBits;
  }
}

/**
 * An index of a base, from which deltas to any number of targets can be made. It is a greedy LZ77
 * matcher with hash chains, whose dictionary is the base, and it takes about the base's size.
 *
 * @example
 * ```ts
 * import { applyDelta, DeltaIndex, fromByteString } from "@groundwork/std/git/plumbing";
 * import { assert, assertEquals } from "@std/assert";
 *
 * const base = fromByteString("A line that stays the same.\n".repeat(10));
 * const target = Uint8Array.of(...base, 0x21);
 *
 * const delta = new DeltaIndex(base).make(target)!;
 * assert(delta.length < 20);
 * assertEquals(applyDelta(base, delta), target);
 * ```
 *
 * @category Objects and packs
 */
export class DeltaIndex {
  /** The bytes that deltas copy from. */
  readonly base: Uint8Array;
  readonly #view: DataView;
  readonly #shift: number;
  /** By hash: the first sample with it. Sample `n` is the key at `(n - 1) * STRIDE`; 0 is none. */
  readonly #first: Int32Array;
  /** By sample: the next one with the same hash. */
  readonly #next: Int32Array;

  /** Indexes `base`, which must not change afterwards. */
  constructor(base: Uint8Array) {
    const samples = Math.max(0, Math.floor((base.length - KEY_BYTES) / STRIDE) + 1);
    this.base = base;
    this.#view = viewOf(base);
    this.#shift = Math.clz32(samples | 1) - 1;
    const buckets = 2 ** (32 - this.#shift);
    const table = new Int32Array(buckets + samples + 1);
    this.#first = table.subarray(0, buckets);
    this.#next = table.subarray(buckets);

    // Backwards, so that chains begin with the earliest place: in a run, it matches the longest.
    for (let sample = samples; sample > 0; sample--) {
      const bucket = hashKey(this.#view, (sample - 1) * STRIDE) >>> this.#shift;
      this.#next[sample] = this.#first[bucket]!;
      this.#first[bucket] = sample;
    }
  }

  /** Returns a delta from the base to `target`, or `undefined` if it exceeds `maxSize` bytes. */
  make(target: Uint8Array, maxSize: number = Infinity): Uint8Array | undefined {
    const { base } = this;
    const view = viewOf(target);
    const out = new ByteWriter();
    out.varint(base.length);
    out.varint(target.length);

    let covered = 0;
    for (let at = 0; at + KEY_BYTES <= target.length;) {
      const sample = this.#first[hashKey(view, at) >>> this.#shift]!;
      const match = sample === 0 ? undefined : this.#longestMatch(sample, view, at);
      if (match === undefined) {
        // The next copy may still take over the last bytes, which lie before a sample.
        if (out.length + (++at - covered) - STRIDE > maxSize) return undefined;
        continue;
      }

      let { start } = match;
      for (; at > covered && start > 0 && base[start - 1] === target[at - 1]; at--) start--;
      writeInsert(out, target, covered, at);
      writeCopy(out, start, match.end);
      covered = at += match.end - start;
    }

    writeInsert(out, target, covered, target.length);
    return out.length > maxSize ? undefined : out.copy();
  }

  /** Finds, in the chain of `sample`, the longest range of the base that the target has at `at`. */
  #longestMatch(
    sample: number,
    target: DataView,
    at: number,
  ): { start: number; end: number } | undefined {
    let bestStart = -1;
    let bestLength = KEY_BYTES - 1;
    for (let probes = 0; sample !== 0 && probes < MAX_PROBES; probes++) {
      const start = (sample - 1) * STRIDE;
      const most = Math.min(this.base.length - start, target.byteLength - at);
      if (most <= bestLength) break;

      if (this.base[start + bestLength] === target.getUint8(at + bestLength)) {
        const length = equalRun(this.#view, start, target, at, most);
        if (length > bestLength) {
          bestStart = start;
          bestLength = length;
        }
      }
      sample = this.#next[sample]!;
    }
    return bestStart < 0 ? undefined : { start: bestStart, end: bestStart + bestLength };
  }
}
