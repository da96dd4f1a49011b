/** Integers in a fixed number of bits each, low bits first, and a reader of varints. */
import type { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";

/** The widest values that 32-bit arithmetic can shift by up to 7 bits. */
const NARROW_BITS = 24;

/** The number of bytes that `count` values of a width take. */
export function packedSize(count: number, width: number): number {
  return Math.ceil(count * width / 8);
}

/** Appends a byte with the width that the first `count` values need, then the values. None may be negative. */
export function pack(out: ByteWriter, values: Int32Array, count: number): void {
  let all = 0;
  for (let i = 0; i < count; i++) all |= values[i]!;
  const width = 32 - Math.clz32(all);
  out.reserve(1 + packedSize(count, width));
  const bytes = out.bytes;
  let at = out.length;
  bytes[at++] = width;
  let held = 0;
  let bits = 0;
  for (let i = 0; width > 0 && i < count; i++) {
    let value = values[i]!;
    let left = width;
    if (width > NARROW_BITS) {
      bytes[at++] = held | value << bits;
      held = (value & 0xff) >>> 8 - bits;
      value >>>= 8;
      left -= 8;
    }
    held |= value << bits;
    for (bits += left; bits >= 8; bits -= 8) {
      bytes[at++] = held;
      held >>>= 8;
    }
  }
  if (bits > 0) bytes[at++] = held;
  out.length = at;
}

/** Reads `count` values from the `first` on, of what {@linkcode pack} wrote at `at`. */
export function unpack(
  bytes: Uint8Array,
  at: number,
  first: number,
  count: number,
  out: Int32Array,
): void {
  const width = bytes[at++]!;
  if (width === 0 || count === 0) {
    for (let i = 0; i < count; i++) out[i] = 0;
    return;
  }
  const skipped = first * width;
  at += Math.floor(skipped / 8);
  let bits = 8 - (skipped & 7);
  let held = bytes[at++]! >> 8 - bits;
  if (width <= 8) {
    // Nearly all gaps and frequencies are this narrow, and need at most one more byte each.
    for (let i = 0, mask = (1 << width) - 1; i < count; i++) {
      if (bits < width) {
        held |= bytes[at++]! << bits;
        bits += 8;
      }
      out[i] = held & mask;
      held >>= width;
      bits -= width;
    }
    return;
  }
  const low = width > NARROW_BITS ? 8 : 0;
  const high = width - low;
  const mask = (1 << high) - 1;
  for (let i = 0; i < count; i++) {
    let value = 0;
    if (low > 0) {
      held |= bytes[at++]! << bits;
      value = held & 0xff;
      held >>>= 8;
    }
    for (; bits < high; bits += 8) held |= bytes[at++]! << bits;
    out[i] = value | (held & mask) << low;
    held >>>= high;
    bits -= high;
  }
}

/** The offset behind `count` values that {@linkcode pack} wrote at `at`. */
export function packedEnd(bytes: Uint8Array, at: number, count: number): number {
  return at + 1 + packedSize(count, bytes[at]!);
}

/** A place in bytes whose checksum was verified. */
export class ByteCursor {
  bytes: Uint8Array;
  at: number;

  constructor(bytes: Uint8Array, at = 0) {
    this.bytes = bytes;
    this.at = at;
  }

  varint(): number {
    const bytes = this.bytes;
    let byte = bytes[this.at++]!;
    let value = byte & 0x7f;
    for (let scale = 128; byte >= 0x80; scale *= 128) {
      byte = bytes[this.at++]!;
      value += (byte & 0x7f) * scale;
    }
    return value;
  }
}

/** A list of 32-bit integers that grows. */
export class IntList {
  values: Int32Array;
  length = 0;

  constructor(capacity = 16) {
    this.values = new Int32Array(capacity);
  }

  /** Makes room for `extra` more values. */
  reserve(extra: number): void {
    if (this.length + extra <= this.values.length) return;
    const grown = new Int32Array(Math.max(this.length + extra, this.values.length * 2));
    grown.set(this.values);
    this.values = grown;
  }

  push(value: number): void {
    if (this.length === this.values.length) this.reserve(1);
    this.values[this.length++] = value;
  }

  view(): Int32Array {
    return this.values.subarray(0, this.length);
  }
}
