/**
 * Bytes: order, varints, fixed-width integers, and copies that leave the engine.
 *
 * LevelDB's integers are little-endian; varints hold seven bits a byte, low bits first.
 */

import { Buffer } from "node:buffer";
import { writeFixed32 } from "../_internal/bytes/byte_writer.ts";

export {
  ByteWriter,
  copyRange,
  writeFixed32,
  writeVarint,
} from "../_internal/bytes/byte_writer.ts";
export { readVarint, varintEnd } from "../_internal/bytes/read_varint.ts";

/** A key as a string of one character a byte: a map's key, and in the order of the bytes. */
export function textOf(key: Uint8Array): string {
  return Buffer.prototype.latin1Slice.call(key as Buffer, 0, key.length);
}

/** An empty array that everybody may share. */
export const EMPTY: Uint8Array<ArrayBuffer> = new Uint8Array(0);

/** Orders two byte ranges as unsigned bytes; a prefix comes first. Negative, zero or positive. */
export function compareRanges(
  a: Uint8Array,
  aStart: number,
  aLength: number,
  b: Uint8Array,
  bStart: number,
  bLength: number,
): number {
  const length = aLength < bLength ? aLength : bLength;
  for (let i = 0; i < length; i++) {
    const difference = a[aStart + i]! - b[bStart + i]!;
    if (difference !== 0) return difference;
  }
  return aLength - bLength;
}

/**
 * Four bytes of a key from `at` on as a number that sorts like them; zeros stand for what is
 * behind `end`. Keys whose words are equal still have to be compared.
 */
export function wordAt(bytes: Uint8Array, at: number, end: number): number {
  if (at + 4 <= end) {
    return (bytes[at]! << 24 | bytes[at + 1]! << 16 | bytes[at + 2]! << 8 | bytes[at + 3]!) ^
      0x8000_0000;
  }
  let word = 0;
  for (let i = 0; i < 4; i++) word = word << 8 | (at + i < end ? bytes[at + i]! : 0);
  return word ^ 0x8000_0000;
}

/** How many bytes two ranges have in common at their start. */
export function commonPrefix(
  a: Uint8Array,
  aStart: number,
  aLength: number,
  b: Uint8Array,
  bStart: number,
  bLength: number,
): number {
  const most = aLength < bLength ? aLength : bLength;
  let i = 0;
  while (i < most && a[aStart + i] === b[bStart + i]) i++;
  return i;
}

/** Orders two byte strings as unsigned bytes; a prefix comes first. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  return compareRanges(a, 0, a.length, b, 0, b.length);
}

/** Reads four little-endian bytes as an unsigned number. */
export function readFixed32(bytes: Uint8Array, at: number): number {
  return (bytes[at]! | bytes[at + 1]! << 8 | bytes[at + 2]! << 16 | bytes[at + 3]! << 24) >>> 0;
}

/** Reads eight little-endian bytes; exact up to 2^53. */
export function readFixed64(bytes: Uint8Array, at: number): number {
  return readFixed32(bytes, at) + readFixed32(bytes, at + 4) * 0x1_0000_0000;
}

/** Writes a safe integer as eight little-endian bytes. */
export function writeFixed64(bytes: Uint8Array, at: number, value: number): void {
  writeFixed32(bytes, at, value >>> 0);
  writeFixed32(bytes, at + 4, Math.floor(value / 0x1_0000_0000));
}

/** The longest key. */
export const MAX_KEY: number = 2 ** 20;
