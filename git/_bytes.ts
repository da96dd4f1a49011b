/**
 * Byte strings: Git's names, paths and messages are bytes. Inside this module text that came from
 * Git is a JavaScript string in which every code unit is one byte (0 to 255). It compares, splits
 * and hashes in byte order, and nothing is lost on the way to disk and back.
 *
 * @module
 */
import type * as NodeBuffer from "node:buffer";
import { ByteWriter as BaseWriter } from "../_internal/bytes/byte_writer.ts";
import { corrupt } from "./errors.ts";

/**
 * A string whose code units are bytes, 0 to 255.
 *
 * @category Text and patterns
 */
export type ByteString = string;

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** Plain loops convert this many bytes first: loading `Buffer` is a sixth of a short command. */
let plainBytesLeft = 1 << 15;
let bufferClass: typeof NodeBuffer.Buffer | undefined;

/** `Buffer`, once there has been enough work to pay for it. */
function bufferFor(bytes: number): typeof bufferClass {
  if (bufferClass === undefined && (plainBytesLeft -= bytes) < 0) {
    bufferClass = (globalThis as unknown as typeof NodeBuffer).Buffer;
  }
  return bufferClass;
}

/**
 * The bytes of `data` as a byte string. Throws `GitError` ("corrupt") when `data` ends before
 * `end`.
 *
 * @see {@linkcode encodeText} for an example.
 *
 * @category Text and patterns
 */
export function toByteString(data: Uint8Array, start = 0, end: number = data.length): ByteString {
  if (end > data.length) throw corrupt("data ends early");
  return bufferFor(end - start)?.prototype.latin1Slice.call(data, start, end) ??
    Reflect.apply(String.fromCharCode, undefined, data.subarray(start, end));
}

/**
 * The bytes that a byte string stands for.
 *
 * @see {@linkcode encodeText} for an example.
 *
 * @category Text and patterns
 */
export function fromByteString(text: ByteString): Uint8Array {
  // Deno's `Buffer.from()` fills a plain array first, which takes several times as long.
  const out = new Uint8Array(text.length);
  for (let i = 0; i < out.length; i++) out[i] = text.charCodeAt(i);
  return out;
}

// deno-lint-ignore no-control-regex
const NON_ASCII = /[^\x00-\x7f]/;

/**
 * Encodes text as UTF-8 and returns the bytes as a byte string.
 *
 * @example
 * ```ts
 * import { decodeText, encodeText, fromByteString, toByteString } from "@groundwork/std/git";
 * import { assertEquals } from "@std/assert";
 *
 * const name = encodeText("é");
 * assertEquals(fromByteString(name), Uint8Array.of(0xc3, 0xa9));
 * assertEquals(decodeText(toByteString(Uint8Array.of(0xc3, 0xa9))), "é");
 * ```
 *
 * @category Text and patterns
 */
export function encodeText(text: string): ByteString {
  return NON_ASCII.test(text) ? toByteString(encoder.encode(text)) : text;
}

/**
 * Decodes a byte string as UTF-8; bytes that are not UTF-8 become U+FFFD.
 *
 * @see {@linkcode encodeText} for an example.
 *
 * @category Text and patterns
 */
export function decodeText(text: ByteString): string {
  return NON_ASCII.test(text) ? decoder.decode(fromByteString(text)) : text;
}

/** Whether a byte string is valid UTF-8, so that {@linkcode decodeText} loses nothing. */
export function isUtf8(text: ByteString): boolean {
  return encodeText(decodeText(text)) === text;
}

/** Git's whitespace characters. Others that JavaScript knows, such as 0xa0, are parts of characters. */
function isSpace(code: number): boolean {
  return code === 32 || code === 10 || code === 9 || code === 13;
}

/** The text without white space at its start. */
export function trimSpaceStart(text: ByteString): ByteString {
  let start = 0;
  while (start < text.length && isSpace(text.charCodeAt(start))) start++;
  return text.slice(start);
}

/** The text without white space at its end. Linear, where a regular expression may not be. */
export function trimSpaceEnd(text: ByteString): ByteString {
  let end = text.length;
  while (end > 0 && isSpace(text.charCodeAt(end - 1))) end--;
  return text.slice(0, end);
}

/** The text without white space at both ends. */
export function trimSpace(text: ByteString): ByteString {
  return trimSpaceStart(trimSpaceEnd(text));
}

/** Lower-case hexadecimal of `data[start..end)`. Throws `GitError` ("corrupt") as above. */
export function toHex(data: Uint8Array, start = 0, end: number = data.length): string {
  if (end > data.length) throw corrupt("data ends early");
  return bufferFor(end - start)?.prototype.hexSlice.call(data, start, end) ??
    data.subarray(start, end).reduce((hex, byte) => hex + byte.toString(16).padStart(2, "0"), "");
}

/** The sizes of the blocks that `Buffer` compares. A call costs as much as a loop over the smaller. */
const COMPARED_BLOCKS = [16_384, 512];

/** The number of equal bytes of two arrays, from `i` and `j` on. */
export function commonLength(left: Uint8Array, i: number, right: Uint8Array, j: number): number {
  const limit = Math.min(left.length - i, right.length - j);
  let length = 0;
  // Most differences come at once.
  const nearLimit = Math.min(limit, 64);
  while (length < nearLimit && left[i + length] === right[j + length]) length++;
  if (length < nearLimit) return length;

  const buffer = bufferFor(limit);
  for (const size of COMPARED_BLOCKS) {
    while (buffer !== undefined && length + size <= limit) {
      const block = left.subarray(i + length, i + length + size);
      if (buffer.compare(block, right.subarray(j + length, j + length + size)) !== 0) break;
      length += size;
    }
  }

  while (length < limit && left[i + length] === right[j + length]) length++;
  return length;
}

/** The bytes that hexadecimal text stands for, up to the first pair that is not hexadecimal. */
export function fromHex(text: string): Uint8Array {
  const out = new Uint8Array(text.length >> 1);
  return hexInto(text, out) ? out : fromHex(/^(?:[\da-f]{2})*/i.exec(text)![0]);
}

const HEX_DIGITS = new Int8Array(256).fill(-1);
for (let i = 0; i < 16; i++) {
  HEX_DIGITS["0123456789abcdef".charCodeAt(i)] = i;
  HEX_DIGITS["0123456789ABCDEF".charCodeAt(i)] = i;
}

/** The byte that two hexadecimal digits stand for, or a negative number for other characters. */
function hexByteAt(text: string, at: number): number {
  const high = HEX_DIGITS[text.charCodeAt(at)] ?? -1;
  const low = HEX_DIGITS[text.charCodeAt(at + 1)] ?? -1;
  return (high << 4) | low;
}

/** Fills `out` from hexadecimal text of exactly twice its length; false when it is not that. */
export function hexInto(text: string, out: Uint8Array): boolean {
  if (text.length !== out.length * 2) return false;
  let bad = 0;
  for (let i = 0; i < out.length; i++) {
    const byte = hexByteAt(text, 2 * i);
    bad |= byte;
    out[i] = byte;
  }
  return bad >= 0;
}

/** Two hexadecimal digits of every byte, one behind the other. */
export const HEX_OF_BYTES: Uint8Array = Uint8Array.from(
  { length: 512 },
  (_, i) => "0123456789abcdef".charCodeAt(i & 1 ? (i >> 1) & 15 : i >> 5),
);

/** Whether two byte arrays hold the same bytes. */
export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  const buffer = bufferFor(a.length);
  return buffer ? buffer.compare(a, b) === 0 : a.every((byte, i) => byte === b[i]);
}

/** Order of two byte strings, as `memcmp` gives it. */
export function compareByteStrings(a: ByteString, b: ByteString): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** A byte writer that also takes byte strings and object IDs. */
export class ByteWriter extends BaseWriter {
  /** A byte and then a part of some data. */
  marked(mark: number, data: Uint8Array, start: number, end: number): void {
    this.byte(mark);
    this.range(data, start, end - start);
  }

  text(text: ByteString): void {
    this.reserve(text.length);
    const { bytes } = this;
    let at = this.length;
    for (let i = 0; i < text.length; i++) bytes[at++] = text.charCodeAt(i);
    this.length = at;
  }

  hex(text: string): void {
    this.reserve(text.length >> 1);
    const { bytes } = this;
    for (let i = 0; i + 1 < text.length; i += 2) {
      const byte = hexByteAt(text, i);
      if (byte < 0) return;
      bytes[this.length++] = byte;
    }
  }
}

/** The lines of a text, each with its line feed. */
export function splitLines(text: ByteString): ByteString[] {
  return text.match(/[^\n]*\n|[^\n]+/g) ?? [];
}

/** A text of lines, each ended by a line feed. */
export function joinLines(lines: Iterable<ByteString>): ByteString {
  return Array.from(lines, (line) => `${line}\n`).join("");
}

/** Quotes a word for the shell. */
export function shellQuote(text: ByteString): ByteString {
  return `'${text.replace(/['!]/g, "'\\$&'")}'`;
}

/** The varint of packs, indexes and reftables: high bits first, and one form for each number. */
export function offsetVarint(value: number): Uint8Array {
  // Each length continues where the shorter ones end: 128 numbers take one byte, 128² two.
  let length = 1;
  let rank = value;
  for (let span = 128; rank >= span; span *= 128) {
    rank -= span;
    length++;
  }

  const bytes = new Uint8Array(length).fill(0x80, 0, -1);
  for (let at = length - 1; rank > 0; at--) {
    bytes[at]! |= rank % 128;
    rank = Math.floor(rank / 128);
  }
  return bytes;
}
