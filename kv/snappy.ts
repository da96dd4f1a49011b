/**
 * Snappy's raw format (google/snappy, format_description.txt).
 *
 *     stream  := uncompressed length(varint)  element*
 *     literal := (length-1)<<2 | 00, lengths over 60 in 1 to 4 more bytes; then the bytes
 *     copy 1  := offset>>8<<5 | (length-4)<<2 | 01, offset&255        length 4..11, offset < 2048
 *     copy 2  := (length-1)<<2 | 10, offset(2 bytes)                 length 1..64
 *     copy 4  := (length-1)<<2 | 11, offset(4 bytes)
 *
 * @example
 * ```ts
 * import { snappyBound, snappyCompress, snappyDecompress } from "@groundwork/std/kv/snappy";
 * import { assertEquals } from "@std/assert";
 *
 * const input = new Uint8Array(1000).fill(7);
 * const output = new Uint8Array(snappyBound(input.length));
 * const size = snappyCompress(input, 0, input.length, output, 0);
 * assertEquals(snappyDecompress(output, 0, size), input);
 * ```
 *
 * @module
 */
import { readVarint, varintEnd, writeVarint } from "./_bytes.ts";

/** The bytes that are hashed to find a repeat, and so the shortest repeat that is found. */
const WORD_BYTES = 4;
/** The limits of the elements "copy 1" and "copy 2". The compressor writes no "copy 4". */
const MAX_NEAR_OFFSET = 2047;
const MAX_NEAR_BYTES = 11;
const MAX_OFFSET = 65535;
const MAX_COPY_BYTES = 64;
/** The longest literal whose length fits into its tag. */
const MAX_TAG_LITERAL_BYTES = 60;
const MAX_SLOT_BITS = 14;
/** 2^32 divided by the golden ratio, for Knuth's multiplicative hashing. */
const GOLDEN_RATIO = 0x9e3779b1;
/** The longest step of the search through bytes that do not repeat. */
const MAX_STRIDE = 61;
/** For each hash of a word, the low 16 bits of the position where it was last seen. */
const lastSeen = new Uint16Array(1 << MAX_SLOT_BITS);
/** Longer literals are copied by `set()`, whose call costs as much as a loop over this many bytes. */
const LOOP_BYTES = 256;
const SHORT_BYTES = 16;

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}

function bytesOf(view: DataView, from: number, length: number): Uint8Array {
  return new Uint8Array(view.buffer, view.byteOffset + from, length);
}

/** Copies forward, four bytes at a time; in one array, the target must be at least that far behind the source. */
function copyWords(
  source: DataView,
  from: number,
  length: number,
  target: DataView,
  to: number,
): void {
  let i = 0;
  for (; i + 4 <= length; i += 4) target.setInt32(to + i, source.getInt32(from + i, true), true);
  for (; i < length; i++) target.setUint8(to + i, source.getUint8(from + i));
}

/**
 * Copies {@linkcode SHORT_BYTES} bytes as `copyWords()` would. Most elements are shorter, and the
 * next one overwrites the surplus: that costs less than a loop whose end cannot be predicted.
 */
function copyShort(source: DataView, from: number, target: DataView, to: number): void {
  target.setInt32(to, source.getInt32(from, true), true);
  target.setInt32(to + 4, source.getInt32(from + 4, true), true);
  target.setInt32(to + 8, source.getInt32(from + 8, true), true);
  target.setInt32(to + 12, source.getInt32(from + 12, true), true);
}

/** The most bytes that {@linkcode snappyCompress} writes for `length` bytes of input. */
export function snappyBound(length: number): number {
  return 32 + length + Math.floor(length / 6);
}

/** Compresses `input[start, start + length)` into `output` at `to`; gives the compressed size. */
export function snappyCompress(
  input: Uint8Array,
  start: number,
  length: number,
  output: Uint8Array,
  to = 0,
): number {
  const source = new DataView(input.buffer, input.byteOffset + start, length);
  const target = viewOf(output);
  let at = writeVarint(output, to, length);

  // Clearing the table makes the output depend on the input alone. A short input needs little of it.
  const slotBits = Math.min(MAX_SLOT_BITS, 32 - Math.clz32(length | 1));
  lastSeen.fill(0, 0, 1 << slotBits);

  // Greedy LZ77. The input before `done` has been written.
  let done = 0;
  let position = 0;
  while (position + WORD_BYTES <= length) {
    const word = source.getInt32(position, true);
    const slot = Math.imul(word, GOLDEN_RATIO) >>> 32 - slotBits;
    const offset = position - lastSeen[slot]! & MAX_OFFSET;
    lastSeen[slot] = position;
    if (offset === 0 || source.getInt32(position - offset, true) !== word) {
      // The longer nothing has repeated, the less likely it is that something will.
      position += Math.min(MAX_STRIDE, 1 + (position - done >>> 4));
      continue;
    }

    const first = startOfRepeat(source, position, offset, done);
    position = endOfRepeat(source, position + WORD_BYTES, offset, length);
    if (first > done) at = writeLiteral(source, done, first - done, target, at);
    at = writeCopies(offset, position - first, target, at);
    done = position;
  }

  if (length > done) at = writeLiteral(source, done, length - done, target, at);
  return at - to;
}

/** Follows a repeat backward, as the search may have stepped over its start, but not past `limit`. */
function startOfRepeat(source: DataView, from: number, offset: number, limit: number): number {
  const lowest = Math.max(limit, offset);
  let start = from;
  while (start > lowest && source.getUint8(start - 1) === source.getUint8(start - 1 - offset)) {
    start--;
  }
  return start;
}

/** Follows a repeat forward, up to `limit`. */
function endOfRepeat(source: DataView, from: number, offset: number, limit: number): number {
  let end = from;
  for (; end + WORD_BYTES <= limit; end += WORD_BYTES) {
    const difference = source.getInt32(end) ^ source.getInt32(end - offset);
    if (difference !== 0) return end + (Math.clz32(difference) >>> 3);
  }
  while (end < limit && source.getUint8(end) === source.getUint8(end - offset)) end++;
  return end;
}

/** Writes a literal at `to`, and returns the position behind it. */
function writeLiteral(
  source: DataView,
  from: number,
  length: number,
  target: DataView,
  to: number,
): number {
  let at = to + 1;
  if (length <= MAX_TAG_LITERAL_BYTES) {
    target.setUint8(to, length - 1 << 2);
  } else {
    for (let rest = length - 1; rest > 0; rest >>>= 8) target.setUint8(at++, rest);
    const lengthBytes = at - to - 1;
    target.setUint8(to, MAX_TAG_LITERAL_BYTES - 1 + lengthBytes << 2);
  }

  if (length <= LOOP_BYTES) copyWords(source, from, length, target, at);
  else bytesOf(target, at, length).set(bytesOf(source, from, length));
  return at + length;
}

/** Writes the elements for a repeat at `to`, and returns the position behind them. */
function writeCopies(offset: number, length: number, target: DataView, to: number): number {
  if (length <= MAX_NEAR_BYTES && offset <= MAX_NEAR_OFFSET) {
    target.setUint8(to, offset >>> 8 << 5 | length - WORD_BYTES << 2 | 0b01);
    target.setUint8(to + 1, offset);
    return to + 2;
  }

  let at = to;
  for (let left = length; left > 0; left -= MAX_COPY_BYTES) {
    target.setUint8(at, Math.min(left, MAX_COPY_BYTES) - 1 << 2 | 0b10);
    target.setUint16(at + 1, offset, true);
    at += 3;
  }
  return at;
}

/**
 * Decompresses a range; undefined when it is not valid Snappy. Three bytes can stand for 64 at the
 * most, so a length that claims more is refused before anything is allocated.
 */
export function snappyDecompress(
  input: Uint8Array,
  start: number,
  length: number,
): Uint8Array<ArrayBuffer> | undefined {
  const end = start + length;
  const size = readVarint(input, start, Math.min(end, start + 5));
  let i = varintEnd;
  if (i < 0 || size > 0xffff_ffff || size > (length - (i - start)) * 22) return undefined;
  const output = new Uint8Array(size);
  const source = viewOf(input);
  const target = viewOf(output);
  let at = 0;
  while (i < end) {
    const tag = input[i++]!;
    const kind = tag & 3;
    if (kind === 0) {
      let n = tag >>> 2;
      if (n >= 60) {
        const extra = n - 59;
        if (i + extra > end) return undefined;
        n = 0;
        for (let k = 0; k < extra; k++) n += input[i + k]! * 2 ** (8 * k);
        i += extra;
      }
      n++;
      if (n > end - i || n > size - at) return undefined;
      if (n <= SHORT_BYTES && i + SHORT_BYTES <= end && at + SHORT_BYTES <= size) {
        copyShort(source, i, target, at);
      } else if (n <= LOOP_BYTES) {
        copyWords(source, i, n, target, at);
      } else {
        output.set(input.subarray(i, i + n), at);
      }
      i += n;
      at += n;
      continue;
    }
    let n: number;
    let offset: number;
    if (kind === 1) {
      if (i >= end) return undefined;
      n = (tag >>> 2 & 7) + 4;
      offset = tag >>> 5 << 8 | input[i++]!;
    } else if (kind === 2) {
      if (i + 2 > end) return undefined;
      n = (tag >>> 2) + 1;
      offset = input[i]! | input[i + 1]! << 8;
      i += 2;
    } else {
      if (i + 4 > end) return undefined;
      n = (tag >>> 2) + 1;
      offset = (input[i]! | input[i + 1]! << 8 | input[i + 2]! << 16 | input[i + 3]! << 24) >>> 0;
      i += 4;
    }
    if (offset === 0 || offset > at || n > size - at) return undefined;
    // Forward: the source may overlap what is being written.
    if (offset < 4) { for (let k = 0; k < n; k++) output[at + k] = output[at - offset + k]!; }
    else if (n <= SHORT_BYTES && at + SHORT_BYTES <= size) {
      copyShort(target, at - offset, target, at);
    } else copyWords(target, at - offset, n, target, at);
    at += n;
  }
  return at === size ? output : undefined;
}
