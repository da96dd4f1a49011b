import { readVarint, varintEnd } from "../../_internal/bytes/read_varint.ts";
import { CodecError } from "../codec_error.ts";
import { decodeUtf8 } from "../../_internal/bytes/utf8.ts";

/** How deep values may nest. */
export const MAX_DEPTH = 512;

const KEYS = 2_048;
const LONGEST_KEY_BYTES = 32;

/** Keys come again and again: the string that was made for the same bytes is used again, already hashed by the engine. */
const keyBytes: (Uint8Array | undefined)[] = new Array(KEYS).fill(undefined);
const keyTexts: string[] = new Array(KEYS).fill("");

/** The error for values that pass {@linkcode MAX_DEPTH}. */
export function tooDeep(action: "read" | "write", place?: { offset: number }): CodecError {
  const message = `Cannot ${action} values that nest deeper than ${MAX_DEPTH} levels`;
  return new CodecError("too_deep", message, place);
}

/** Reads a binary format: bytes, numbers in network order and strings. */
export class ByteReader {
  /** The input. */
  readonly buf: Uint8Array;
  /** The next byte. */
  pos: number;
  /** Where the input ends. */
  end: number;
  /** How many more levels may nest. */
  depth: number;
  /** Whether integers of 64 bits are always `bigint`. */
  bigints = false;
  /** Whether the marks of a `Map` or `Set` are read. */
  preservesTypes = false;
  #view: DataView | undefined;

  constructor(buf: Uint8Array, depth: number, start = 0, end = buf.length) {
    this.buf = buf;
    this.pos = start;
    this.end = end;
    this.depth = depth;
  }

  /** The same bytes; made when a number needs it. */
  get view(): DataView {
    return this.#view ??= new DataView(this.buf.buffer, this.buf.byteOffset, this.buf.length);
  }

  /** Turns to another range of the same input. */
  frame(start: number, end: number): void {
    this.pos = start;
    this.end = end;
    this.depth = MAX_DEPTH;
    this.bigints = true;
  }

  /** An unsigned integer of up to 32 bits in groups of seven, the lowest first. */
  varint(): number {
    const value = readVarint(this.buf, this.pos, Math.min(this.end, this.pos + 5));
    if (varintEnd !== -1) {
      this.pos = varintEnd;
      return value >>> 0;
    }
    this.skip(5);
    throw new CodecError("invalid", "Cannot read a number of more than 32 bits", {
      offset: this.pos,
    });
  }

  /** Passes over so many bytes and returns where they began. */
  skip(size: number): number {
    const start = this.pos;
    if (size > this.end - start) {
      throw new CodecError("truncated", "Cannot read a value that ends too early", {
        offset: this.end,
      });
    }
    this.pos = start + size;
    return start;
  }

  /** Enters a value that has `items` others, or `Infinity` if unknown. Leave it with `depth++`. */
  enter(items: number): void {
    // Each item takes a byte at least, so a count can't ask for more memory than the input is long.
    if (items > this.end - this.pos && items !== Infinity) this.skip(items);
    if (--this.depth < 0) throw tooDeep("read", { offset: this.pos });
  }

  /** A text of so many bytes. */
  text(length: number): string {
    const start = this.skip(length);
    const text = decodeUtf8(this.buf, start, this.pos);
    if (text !== undefined) return text;
    throw new CodecError("invalid", "Cannot read a string that is not UTF-8", { offset: start });
  }

  /** A text that is likely to have come before. */
  key(length: number): string {
    if (length === 0 || length > LONGEST_KEY_BYTES) return this.text(length);
    const start = this.skip(length);
    const { buf, pos } = this;
    // The engine keeps the strings of one character.
    if (length === 1 && buf[start]! < 0x80) return String.fromCharCode(buf[start]!);
    const slot =
      (buf[start]! * 31 + buf[pos - 1]! * 7 + buf[start + (length >> 1)]! * 131 + length) &
      (KEYS - 1);
    const known = keyBytes[slot];
    if (known !== undefined && known.length === length) {
      let i = 0;
      while (i < length && known[i] === buf[start + i]) i++;
      if (i === length) return keyTexts[slot]!;
    }
    this.pos = start;
    const text = this.text(length);
    keyBytes[slot] = buf.slice(start, pos);
    keyTexts[slot] = text;
    return text;
  }

  /** A copy of so many bytes. */
  bytes(length: number): Uint8Array<ArrayBuffer> {
    const start = this.skip(length);
    return this.buf.slice(start, this.pos) as Uint8Array<ArrayBuffer>;
  }
}

/** Reads bytes as a `bigint`, the highest first; `undefined` if the runtime has no `bigint` of that size. */
export function magnitudeOf(bytes: Uint8Array): bigint | undefined {
  const hex = Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
  try {
    return BigInt(`0x${hex || "0"}`);
  } catch {
    return undefined;
  }
}

/** Reads the JSON of a string with a lone surrogate; `undefined` for any other text. */
export function illFormedString(json: string): string | undefined {
  if (!json.startsWith('"')) return undefined;
  try {
    const text: string = JSON.parse(json);
    return text.isWellFormed() ? undefined : text;
  } catch {
    return undefined;
  }
}
