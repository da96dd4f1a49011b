import { ByteWriter } from "../_internal/bytes/byte_writer.ts";
import { decodeUtf8 } from "../_internal/bytes/utf8.ts";
import { defineMember, isRawJson } from "../_internal/records.ts";
import {
  ByteReader,
  illFormedString,
  magnitudeOf,
  MAX_DEPTH,
  tooDeep,
} from "./codecs/byte_reader.ts";
import {
  bytesOf,
  callOwnToJson,
  checkInstance,
  fromRawJson,
  hasToJson,
  isMethod,
  jsonOf,
} from "./codecs/instances.ts";
import { encodeValue, magnitudeBytes, type ValueWriter } from "./codecs/value_writer.ts";
import { CodecError } from "./codec_error.ts";
import {
  checkCodecOptions,
  type EncodeOptions,
  type PreserveOptions,
} from "./codecs/shared_buffer.ts";

const BREAK = Symbol("break");
/** The tags that mark an array as a `Set` and a map as a `Map`. */
const SET_TAG = 258;
const MAP_TAG = 259;
/** The tag of bytes that hold JSON, for a string with a lone surrogate. */
const JSON_TAG = 262;

/**
 * A value with a tag that has no meaning here.
 *
 * @example
 * ```ts
 * import { cborCodec, CborSimple, CborTag } from "@groundwork/std/rpc";
 * import { assertEquals } from "@std/assert";
 *
 * const value = new CborTag(1234, new CborSimple(16));
 * assertEquals(cborCodec.decode(cborCodec.encode(value)), value);
 * ```
 *
 * @category Codecs
 */
export class CborTag {
  /** The tag's number. */
  readonly tag: number | bigint;
  /** The value that it is attached to. */
  readonly value: unknown;

  /** Makes a tagged value. */
  constructor(tag: number | bigint, value: unknown) {
    this.tag = tag;
    this.value = value;
  }
}

/**
 * A simple value that is neither false, true, null nor undefined.
 *
 * @see {@linkcode CborTag} for an example.
 *
 * @category Codecs
 */
export class CborSimple {
  /** Its number, 0 to 255. */
  readonly value: number;

  /** Makes a simple value. */
  constructor(value: number) {
    this.value = value;
  }
}

/**
 * Writes a value in CBOR (RFC 8949) in its preferred form: the shortest one that keeps the value.
 *
 * `Uint8Array` is a byte string, `Date` a time in seconds (tag 1), `Map` a map with keys of any type, `bigint` an integer of any size;
 * members that are `undefined` are left out. Other objects give their own enumerable members, or what their `toJSON()` returns.
 *
 * A `Set` is read back as an array, and a `Map` with string keys as an object, unless you set `preserveTypes`. That option
 * also keeps a small `bigint` apart from a `number`, and keeps a string with a lone surrogate.
 *
 * @throws {CodecError} With the code `unsupported` for functions, symbols and objects such as a `Promise` or `Blob`, `too_deep` for what nests deeper than 512 levels or
 * contains itself.
 */
export function encodeCbor(
  value: unknown,
  options?: EncodeOptions & PreserveOptions,
): Uint8Array<ArrayBuffer> {
  return encodeValue(writeCbor, value, options);
}

/** Appends a value in CBOR to a writer. */
export function writeCbor(writer: ValueWriter, value: unknown): void {
  write(writer, value, MAX_DEPTH);
}

function write(w: ValueWriter, value: unknown, depth: number): void {
  w.reserve(9);
  switch (typeof value) {
    case "string":
      writeText(w, value);
      return;
    case "number":
      if (value >= 0 && value < 24 && (value | 0) === value && !Object.is(value, -0)) {
        w.bytes[w.length++] = value;
      } else writeNumber(w, value);
      return;
    case "boolean":
      w.bytes[w.length++] = value ? 0xf5 : 0xf4;
      return;
    case "undefined":
      w.bytes[w.length++] = 0xf7;
      return;
    case "bigint":
      if (w.preservesTypes) writeBignum(w, value);
      else writeBigInt(w, value);
      return;
    case "object":
      if (value === null) w.bytes[w.length++] = 0xf6;
      else writeObject(w, value, depth - 1);
      return;
    default:
      throw new CodecError("unsupported", `Cannot write a ${typeof value} in CBOR`);
  }
}

/** A major type with its argument, at most 2^53. */
function writeHead(w: ValueWriter, major: number, argument: number): void {
  w.reserve(9);
  const { bytes: buf, dataView: view, length: pos } = w;
  if (argument < 24) {
    buf[pos] = major | argument;
    w.length = pos + 1;
  } else if (argument < 0x100) {
    buf[pos] = major | 24;
    buf[pos + 1] = argument;
    w.length = pos + 2;
  } else if (argument < 0x10000) {
    buf[pos] = major | 25;
    view.setUint16(pos + 1, argument);
    w.length = pos + 3;
  } else if (argument < 0x1_0000_0000) {
    buf[pos] = major | 26;
    view.setUint32(pos + 1, argument);
    w.length = pos + 5;
  } else {
    buf[pos] = major | 27;
    view.setBigUint64(pos + 1, BigInt(argument));
    w.length = pos + 9;
  }
}

function writeNumber(w: ValueWriter, value: number): void {
  if (Number.isSafeInteger(value) && !Object.is(value, -0)) {
    if (value >= 0) writeHead(w, 0x00, value);
    else writeHead(w, 0x20, -1 - value);
    return;
  }
  const { bytes: buf, dataView: view, length: pos } = w;
  const half = toHalf(value);
  if (half >= 0) {
    buf[pos] = 0xf9;
    view.setUint16(pos + 1, half);
    w.length = pos + 3;
  } else if (Math.fround(value) === value) {
    buf[pos] = 0xfa;
    view.setFloat32(pos + 1, value);
    w.length = pos + 5;
  } else {
    buf[pos] = 0xfb;
    view.setFloat64(pos + 1, value);
    w.length = pos + 9;
  }
}

const floats = new Float32Array(1);
const words = new Uint32Array(floats.buffer);

/** The bits of a number in 16-bit floating point, or -1 where that loses something. */
function toHalf(value: number): number {
  if (Number.isNaN(value)) return 0x7e00;
  floats[0] = value;
  if (floats[0] !== value) return -1;
  const bits = words[0]!;
  const sign = bits >>> 16 & 0x8000;
  const exponent = bits >>> 23 & 0xff;
  const fraction = bits & 0x7f_ffff;
  if (exponent === 0xff) return sign | 0x7c00;
  if (exponent === 0 && fraction === 0) return sign;
  const unbiased = exponent - 127;
  if (unbiased > 15 || unbiased < -24) return -1;
  if (unbiased >= -14) {
    return fraction & 0x1fff ? -1 : sign | (unbiased + 15) << 10 | fraction >> 13;
  }
  // A subnormal: the leading one becomes part of the fraction.
  const shift = -1 - unbiased;
  const full = fraction | 0x80_0000;
  return full & ((1 << shift) - 1) ? -1 : sign | full >> shift;
}

function writeBigInt(w: ValueWriter, value: bigint): void {
  const negative = value < 0n;
  const argument = negative ? -1n - value : value;
  if (argument <= 0xffff_ffffn) writeHead(w, negative ? 0x20 : 0, Number(argument));
  else if (argument <= 0xffff_ffff_ffff_ffffn) {
    w.bytes[w.length] = negative ? 0x3b : 0x1b;
    w.dataView.setBigUint64(w.length + 1, argument);
    w.length += 9;
  } else writeBignum(w, value);
}

function writeBignum(w: ValueWriter, value: bigint): void {
  if (value < 0n) writeTaggedBytes(w, 3, magnitudeBytes(-1n - value));
  else writeTaggedBytes(w, 2, magnitudeBytes(value));
}

function writeTaggedBytes(w: ValueWriter, tag: number, bytes: Uint8Array): void {
  writeHead(w, 0xc0, tag);
  writeHead(w, 0x40, bytes.length);
  w.append(bytes);
}

function headSize(argument: number): number {
  return argument < 24 ? 1 : argument < 0x100 ? 2 : argument < 0x10000 ? 3 : 5;
}

function writeText(w: ValueWriter, text: string): void {
  if (text.length < 24 && w.ascii(text, 0x60 | text.length)) return;
  if (w.preservesTypes && !text.isWellFormed()) {
    return writeTaggedBytes(w, JSON_TAG, new TextEncoder().encode(JSON.stringify(text)));
  }

  w.reserve(text.length * 3 + 5);
  const start = w.length;
  const guess = headSize(text.length);
  w.length = start + guess;
  const size = w.utf8(text);
  const head = headSize(size);
  if (head !== guess) w.bytes.copyWithin(start + head, start + guess, w.length);
  const end = start + head + size;
  w.length = start;
  writeHead(w, 0x60, size);
  w.length = end;
}

function writeObject(w: ValueWriter, value: object, depth: number): void {
  if (depth < 0) throw tooDeep("write");
  if (Array.isArray(value)) {
    writeHead(w, 0x80, value.length);
    for (let i = 0; i < value.length; i++) write(w, value[i], depth);
    return;
  }
  const prototype = Object.getPrototypeOf(value);
  if (prototype === null && isRawJson(value)) return write(w, fromRawJson(value.rawJSON), depth);
  if (prototype !== Object.prototype && prototype !== null && writeSpecial(w, value, depth)) return;
  if (w.omitsMethods && hasToJson(value)) return write(w, callOwnToJson(value), depth);
  const start = w.length;
  // The count is known at the end: up to 23 members fit the byte that is kept free.
  w.length++;
  let count = 0;
  const members = value as Record<string, unknown>;
  const keys = Object.keys(members);
  for (let i = 0; i < keys.length; i++) {
    const key = keys[i]!;
    const member = members[key];
    if (member === undefined || (w.omitsMethods && isMethod(key, member))) continue;
    writeText(w, key);
    write(w, member, depth);
    count++;
  }
  const extra = headSize(count) - 1;
  w.reserve(extra);
  if (extra > 0) w.bytes.copyWithin(start + 1 + extra, start + 1, w.length);
  const end = w.length + extra;
  w.length = start;
  writeHead(w, 0xa0, count);
  w.length = end;
}

/** Objects with a form of their own; false for those that are written by their members. */
function writeSpecial(w: ValueWriter, value: object, depth: number): boolean {
  if (value instanceof Uint8Array || value instanceof ArrayBuffer) {
    const bytes = value instanceof Uint8Array ? value : bytesOf(value);
    writeHead(w, 0x40, bytes.length);
    w.append(bytes);
  } else if (value instanceof Map) {
    if (w.marksMap(value)) writeHead(w, 0xc0, MAP_TAG);
    writeHead(w, 0xa0, value.size);
    for (const [key, item] of value) {
      write(w, key, depth);
      write(w, item, depth);
    }
  } else if (value instanceof Date) {
    if (Number.isNaN(value.getTime())) {
      throw new CodecError("unsupported", "Cannot write an invalid Date");
    }
    w.bytes[w.length++] = 0xc1;
    write(w, value.getTime() / 1_000, depth);
  } else if (value instanceof CborTag) {
    if (typeof value.tag === "bigint") {
      const start = w.length;
      writeBigInt(w, value.tag);
      w.bytes[start]! |= 0xc0;
    } else writeHead(w, 0xc0, value.tag);
    write(w, value.value, depth);
  } else if (value instanceof CborSimple) {
    if (value.value < 24) w.bytes[w.length++] = 0xe0 | value.value;
    else {
      w.bytes[w.length++] = 0xf8;
      w.bytes[w.length++] = value.value;
    }
  } else if (value instanceof Set) {
    if (w.preservesTypes) writeHead(w, 0xc0, SET_TAG);
    write(w, [...value], depth + 1);
  } else if (hasToJson(value)) {
    write(w, jsonOf(value), depth);
  } else {
    checkInstance(value, "CBOR");
    return false;
  }
  return true;
}

/**
 * Reads a value in CBOR; the bytes hold one value and nothing else.
 *
 * Integers that a `number` can't hold exactly are `bigint`, byte strings are copied `Uint8Array`,
 * tags 0 and 1 are `Date`, 2 and 3 `bigint`, 55799 is ignored; values with other tags are
 * `CborTag`. A map whose keys are all strings is a plain object, another one a `Map`.
 *
 * @throws {CodecError} If the bytes are malformed; its `code` and `offset` say why and where.
 */
export function decodeCbor(bytes: Uint8Array, options: PreserveOptions): unknown;
/** Reads a value in CBOR with the default options. */
export function decodeCbor(bytes: Uint8Array): unknown;
export function decodeCbor(bytes: Uint8Array, options?: PreserveOptions): unknown {
  options = checkCodecOptions("decodeCbor()", options, { preserveTypes: "boolean" });
  return decodeWholeCbor(bytes, options?.preserveTypes === true);
}

/** Reads the only value in some bytes, without the cost of checking options. */
export function decodeWholeCbor(bytes: Uint8Array, preserveTypes: boolean): unknown {
  const reader = new ByteReader(bytes, MAX_DEPTH);
  reader.preservesTypes = preserveTypes;
  const value = readCbor(reader);
  if (reader.pos !== reader.end) throw invalid(reader.pos, "bytes follow the value");
  return value;
}

/** Reads one value. */
export function readCbor(r: ByteReader): unknown {
  const start = r.pos;
  const value = read(r);
  if (value === BREAK) throw invalid(start, "a break stands where a value belongs");
  return value;
}

function invalid(offset: number, why: string): CodecError {
  return new CodecError("invalid", `Cannot read CBOR: ${why}`, { offset });
}

/** The argument behind a head: a number where that is exact. */
function readArgument(r: ByteReader, info: number, start: number): number | bigint {
  if (info < 24) return info;
  switch (info) {
    case 24:
      return r.view.getUint8(r.skip(1));
    case 25:
      return r.view.getUint16(r.skip(2));
    case 26:
      return r.view.getUint32(r.skip(4));
    case 27: {
      const value = r.view.getBigUint64(r.skip(8));
      return value <= 9_007_199_254_740_991n ? Number(value) : value;
    }
    default:
      throw invalid(start, `the length ${info} is reserved`);
  }
}

function read(r: ByteReader): unknown {
  const start = r.skip(1);
  const head = r.buf[start]!;
  const info = head & 31;
  switch (head >> 5) {
    case 0:
      return info < 24 ? info : readArgument(r, info, start);
    case 1: {
      const argument = readArgument(r, info, start);
      if (typeof argument === "bigint") return -1n - argument;
      return Number.isSafeInteger(-1 - argument) ? -1 - argument : -1n - BigInt(argument);
    }
    case 2:
      return info === 31 ? joinBytes(r) : r.bytes(Number(readArgument(r, info, start)));
    case 3:
      return info === 31 ? joinText(r) : r.text(Number(readArgument(r, info, start)));
    case 4:
      return readArray(r, info === 31 ? Infinity : Number(readArgument(r, info, start)));
    case 5:
      return readMap(r, info === 31 ? Infinity : Number(readArgument(r, info, start)));
    case 6:
      return readTagged(r, readArgument(r, info, start), start);
    default:
      return readSimple(r, info, start);
  }
}

function readSimple(r: ByteReader, info: number, start: number): unknown {
  switch (info) {
    case 20:
      return false;
    case 21:
      return true;
    case 22:
      return null;
    case 23:
      return undefined;
    case 24: {
      const value = r.view.getUint8(r.skip(1));
      if (value < 32) throw invalid(start, "a simple value below 32 takes one byte");
      return new CborSimple(value);
    }
    case 25:
      return r.view.getFloat16(r.skip(2));
    case 26:
      return r.view.getFloat32(r.skip(4));
    case 27:
      return r.view.getFloat64(r.skip(8));
    case 31:
      return BREAK;
    default:
      if (info > 27) throw invalid(start, `the simple value ${info} is reserved`);
      return new CborSimple(info);
  }
}

function readArray(r: ByteReader, length: number): unknown[] {
  r.enter(length);
  const list: unknown[] = [];
  for (let i = 0; i < length; i++) {
    const value = read(r);
    if (value === BREAK) {
      if (length === Infinity) break;
      throw invalid(r.pos - 1, "a break stands where a value belongs");
    }
    list.push(value);
  }
  r.depth++;
  return list;
}

function readMap(r: ByteReader, size: number, map?: Map<unknown, unknown>): unknown {
  r.enter(size * 2);
  let object: Record<string, unknown> | undefined = map === undefined ? {} : undefined;
  for (let i = 0; i < size; i++) {
    const head = r.buf[r.pos]!;
    let key: unknown;
    if (head >= 0x60 && head < 0x78 && r.pos < r.end) {
      r.pos++;
      key = r.key(head & 31);
    } else key = read(r);
    if (key === BREAK) {
      if (size === Infinity) break;
      throw invalid(r.pos - 1, "a break stands where a key belongs");
    }
    const value = readCbor(r);
    if (object !== undefined && typeof key !== "string") {
      // From the first key on that is not a string, a map is a `Map`.
      map = new Map(Object.entries(object));
      object = undefined;
    }
    if (map !== undefined) map.set(key, value);
    else if (key === "__proto__") defineMember(object!, key, value);
    else object![key as string] = value;
  }
  r.depth++;
  return map ?? object;
}

/** The chunks of a string without a length in front; each has one. */
function chunks<T>(r: ByteReader, major: number, take: (length: number) => T): T[] {
  const parts: T[] = [];
  for (;;) {
    const start = r.skip(1);
    const head = r.buf[start]!;
    if (head === 0xff) return parts;
    if (head >> 5 !== major || (head & 31) === 31) {
      throw invalid(start, "a chunk is of another type");
    }
    parts.push(take(Number(readArgument(r, head & 31, start))));
  }
}

function joinText(r: ByteReader): string {
  return chunks(r, 3, (length) => r.text(length)).join("");
}

function joinBytes(r: ByteReader): Uint8Array {
  const joined = new ByteWriter();
  chunks(r, 2, (length) => joined.range(r.buf, r.skip(length), length));
  return joined.copy();
}

function readTagged(r: ByteReader, tag: number | bigint, start: number): unknown {
  if (r.preservesTypes && r.pos < r.end) {
    const head = r.buf[r.pos]!;
    const isSet = tag === SET_TAG && head >> 5 === 4;
    if ((isSet || (tag === MAP_TAG && head >> 5 === 5)) && (head & 31) !== 31) {
      const size = Number(readArgument(r, head & 31, r.skip(1)));
      return isSet ? new Set(readArray(r, size)) : readMap(r, size, new Map());
    }
  }
  r.enter(1);
  const value = readCbor(r);
  r.depth++;
  if (tag === 55_799) return value;
  if (tag === 0 || tag === 1) {
    const date = new Date(tag === 0 ? String(value) : Math.round(Number(value) * 1_000));
    const fits = tag === 0 ? typeof value === "string" : typeof value === "number";
    if (!fits || Number.isNaN(date.getTime())) throw invalid(start, "a date is malformed");
    return date;
  }
  if ((tag === 2 || tag === 3) && value instanceof Uint8Array) {
    const size = magnitudeOf(value);
    if (size === undefined) throw invalid(start, "an integer is too large");
    return tag === 2 ? size : -1n - size;
  }
  if (tag === JSON_TAG && r.preservesTypes && value instanceof Uint8Array) {
    const text = illFormedString(decodeUtf8(value, 0, value.length) ?? "");
    if (text !== undefined) return text;
  }
  return new CborTag(tag, value);
}
