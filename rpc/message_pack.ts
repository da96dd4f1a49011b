/**
 * MessagePack. `@std/msgpack` has no extension types, and a small call's round trip takes it 17 to 21
 * times the CPU time.
 */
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

const TIMESTAMP = -1;
/**
 * The byte that the format leaves unused. It marks the map or array after it as a `Map` or `Set`, a nil
 * as `undefined`, binary data as a `bigint` (a byte that is 1 if it is negative, then its magnitude), and
 * a string as the JSON of a string with a lone surrogate.
 */
const MARK = 0xc1;
const INT64_MIN = -(2n ** 63n);
const UINT64_MAX = 2n ** 64n - 1n;

/**
 * A value of a type that an application defines (0 to 127) or that the format reserves (below 0).
 *
 * @example
 * ```ts
 * import { messagePackCodec, MessagePackExtension } from "@groundwork/std/rpc";
 * import { assertEquals } from "@std/assert";
 *
 * const point = new MessagePackExtension(42, Uint8Array.of(3, 4));
 * assertEquals(messagePackCodec.decode(messagePackCodec.encode(point)), point);
 * ```
 *
 * @category Codecs
 */
export class MessagePackExtension {
  /** The type, -128 to 127. */
  readonly type: number;
  /** The content. */
  readonly data: Uint8Array;

  /** Makes a value. */
  constructor(type: number, data: Uint8Array) {
    this.type = type;
    this.data = data;
  }
}

/**
 * Options of {@linkcode decodeMessagePack}.
 */
export interface MessagePackDecodeOptions extends PreserveOptions {
  /** Converts an extension to a value. @default {each becomes a `MessagePackExtension`} */
  extension?: (type: number, data: Uint8Array) => unknown;
  /**
   * Whether integers in 64-bit form are always `bigint`; otherwise only those that a `number` can't hold exactly. To get
   * every `number` back as one, write with `messagePackCodec`, which keeps that form for `bigint`.
   *
   * @default {false}
   */
  bigints?: boolean;
}

const DECODE_RULES = {
  extension: "function",
  bigints: "boolean",
  preserveTypes: "boolean",
} as const;

/**
 * Writes a value in MessagePack (https://github.com/msgpack/msgpack/blob/master/spec.md).
 *
 * Whole numbers take the shortest integer form, others 8 bytes; `bigint` takes an integer form of up to 64 bits. `Uint8Array` is
 * binary, `Date` a timestamp, `Map` a map with keys of any type, `undefined` nil; members that are `undefined` are left out. Other
 * objects give their own enumerable members, or what their `toJSON()` returns.
 *
 * A `Set` is read back as an array, and a `Map` with string keys as an object, unless you set `preserveTypes`. That option
 * also keeps a larger `bigint`, and a string with a lone surrogate.
 *
 * @throws {CodecError} With the code `unsupported` for functions, symbols and objects such as a `Promise` or `Blob`, `too_deep` for what nests deeper than 512 levels or
 * contains itself.
 */
export function encodeMessagePack(
  value: unknown,
  options?: EncodeOptions & PreserveOptions,
): Uint8Array<ArrayBuffer> {
  return encodeValue(writeStandard, value, options);
}

function writeStandard(writer: ValueWriter, value: unknown): void {
  writer.bigints = false;
  write(writer, value, MAX_DEPTH);
}

/** Appends a value in MessagePack to a writer. */
export function writeMessagePack(writer: ValueWriter, value: unknown): void {
  write(writer, value, MAX_DEPTH);
}

function write(w: ValueWriter, value: unknown, depth: number): void {
  w.reserve(9);
  switch (typeof value) {
    case "string":
      writeString(w, value);
      return;
    case "number":
      writeNumber(w, value);
      return;
    case "boolean":
      w.bytes[w.length++] = value ? 0xc3 : 0xc2;
      return;
    case "undefined":
      if (w.preservesTypes) w.bytes[w.length++] = MARK;
      w.bytes[w.length++] = 0xc0;
      return;
    case "bigint":
      writeBigInt(w, value);
      return;
    case "object":
      if (value === null) w.bytes[w.length++] = 0xc0;
      else writeObject(w, value, depth - 1);
      return;
    default:
      throw new CodecError("unsupported", `Cannot write a ${typeof value} in MessagePack`);
  }
}

function writeNumber(w: ValueWriter, value: number): void {
  const { bytes: buf, dataView: view, length: pos } = w;
  if ((value | 0) === value && !Object.is(value, -0)) {
    if (value >= 0) {
      if (value < 0x80) buf[w.length++] = value;
      else if (value < 0x100) {
        buf[pos] = 0xcc;
        buf[pos + 1] = value;
        w.length = pos + 2;
      } else if (value < 0x10000) {
        buf[pos] = 0xcd;
        view.setUint16(pos + 1, value);
        w.length = pos + 3;
      } else {
        buf[pos] = 0xce;
        view.setUint32(pos + 1, value);
        w.length = pos + 5;
      }
    } else if (value >= -32) buf[w.length++] = value;
    else if (value >= -0x80) {
      buf[pos] = 0xd0;
      buf[pos + 1] = value;
      w.length = pos + 2;
    } else if (value >= -0x8000) {
      buf[pos] = 0xd1;
      view.setInt16(pos + 1, value);
      w.length = pos + 3;
    } else {
      buf[pos] = 0xd2;
      view.setInt32(pos + 1, value);
      w.length = pos + 5;
    }
    return;
  }
  if (value >= 0 && value <= 0xffff_ffff && Number.isInteger(value) && !Object.is(value, -0)) {
    buf[pos] = 0xce;
    view.setUint32(pos + 1, value);
    w.length = pos + 5;
    return;
  }
  if (!w.bigints && Number.isSafeInteger(value) && value !== 0) {
    buf[pos] = value < 0 ? 0xd3 : 0xcf;
    view.setInt32(pos + 1, Math.floor(value / 2 ** 32));
    view.setUint32(pos + 5, value >>> 0);
    w.length = pos + 9;
    return;
  }
  buf[pos] = 0xcb;
  view.setFloat64(pos + 1, value);
  w.length = pos + 9;
}

function writeBigInt(w: ValueWriter, value: bigint): void {
  if (value < INT64_MIN || value > UINT64_MAX) return writeLargeBigInt(w, value);
  w.bytes[w.length] = value < 0n ? 0xd3 : 0xcf;
  w.dataView.setBigUint64(w.length + 1, BigInt.asUintN(64, value));
  w.length += 9;
}

function writeLargeBigInt(w: ValueWriter, value: bigint): void {
  if (!w.preservesTypes) {
    throw new CodecError(
      "unsupported",
      "Cannot write a bigint of more than 64 bits in MessagePack without preserveTypes",
    );
  }

  const magnitude = magnitudeBytes(value < 0n ? -value : value);
  w.bytes[w.length++] = MARK;
  writeLength(w, 1 + magnitude.length, 0xc4);
  w.bytes[w.length++] = value < 0n ? 1 : 0;
  w.append(magnitude);
}

function writeString(w: ValueWriter, text: string): void {
  if (text.length < 32 && w.ascii(text, 0xa0 | text.length)) return;
  if (w.preservesTypes && !text.isWellFormed()) {
    w.reserve(1);
    w.bytes[w.length++] = MARK;
    text = JSON.stringify(text);
  }

  // Room for the longest form: three bytes a unit.
  w.reserve(text.length * 3 + 5);
  const start = w.length;
  const guess = text.length < 32 ? 1 : text.length < 0x100 ? 2 : text.length < 0x10000 ? 3 : 5;
  w.length = start + guess;
  const size = w.utf8(text);
  const head = size < 32 ? 1 : size < 0x100 ? 2 : size < 0x10000 ? 3 : 5;
  if (head !== guess) {
    w.bytes.copyWithin(start + head, start + guess, w.length);
    w.length += head - guess;
  }
  const { bytes: buf, dataView: view } = w;
  if (head === 1) buf[start] = 0xa0 | size;
  else if (head === 2) {
    buf[start] = 0xd9;
    buf[start + 1] = size;
  } else if (head === 3) {
    buf[start] = 0xda;
    view.setUint16(start + 1, size);
  } else {
    buf[start] = 0xdb;
    view.setUint32(start + 1, size);
  }
}

function writeObject(w: ValueWriter, value: object, depth: number): void {
  if (depth < 0) throw tooDeep("write");
  if (Array.isArray(value)) {
    writeSize(w, value.length, 0x90, 0xdc);
    for (let i = 0; i < value.length; i++) write(w, value[i], depth);
    return;
  }
  const prototype = Object.getPrototypeOf(value);
  if (prototype === null && isRawJson(value)) return write(w, fromRawJson(value.rawJSON), depth);
  if (prototype !== Object.prototype && prototype !== null && writeSpecial(w, value, depth)) return;
  if (w.omitsMethods && hasToJson(value)) return write(w, callOwnToJson(value), depth);
  const start = w.length;
  // The count is known at the end: up to 15 members fit the byte that is kept free.
  w.length++;
  let count = 0;
  const members = value as Record<string, unknown>;
  const keys = Object.keys(members);
  for (let i = 0; i < keys.length; i++) {
    const key = keys[i]!;
    const member = members[key];
    if (member === undefined || (w.omitsMethods && isMethod(key, member))) continue;
    writeString(w, key);
    write(w, member, depth);
    count++;
  }
  if (count < 16) {
    w.bytes[start] = 0x80 | count;
    return;
  }
  const extra = count < 0x10000 ? 2 : 4;
  w.reserve(extra);
  w.bytes.copyWithin(start + 1 + extra, start + 1, w.length);
  w.length += extra;
  w.bytes[start] = extra === 2 ? 0xde : 0xdf;
  if (extra === 2) w.dataView.setUint16(start + 1, count);
  else w.dataView.setUint32(start + 1, count);
}

/** Objects with a form of their own; false for those that are written by their members. */
function writeSpecial(w: ValueWriter, value: object, depth: number): boolean {
  const extension = w.extensionOf?.(value);
  if (extension !== undefined) writeExtension(w, extension.type, extension.data);
  else if (value instanceof Uint8Array || value instanceof ArrayBuffer) {
    const bytes = value instanceof Uint8Array ? value : bytesOf(value);
    writeLength(w, bytes.length, 0xc4);
    w.append(bytes);
  } else if (value instanceof Map) {
    if (w.marksMap(value)) w.bytes[w.length++] = MARK;
    writeSize(w, value.size, 0x80, 0xde);
    for (const [key, item] of value) {
      write(w, key, depth);
      write(w, item, depth);
    }
  } else if (value instanceof Date) writeExtension(w, TIMESTAMP, timestampBytes(value));
  else if (value instanceof MessagePackExtension) writeExtension(w, value.type, value.data);
  else if (value instanceof Set) {
    if (w.preservesTypes) w.bytes[w.length++] = MARK;
    write(w, [...value], depth + 1);
  } else if (hasToJson(value)) {
    write(w, jsonOf(value), depth);
  } else {
    checkInstance(value, "MessagePack");
    return false;
  }
  return true;
}

function writeSize(w: ValueWriter, size: number, small: number, large: number): void {
  w.reserve(5);
  if (size < 16) w.bytes[w.length++] = small | size;
  else if (size < 0x10000) {
    w.bytes[w.length] = large;
    w.dataView.setUint16(w.length + 1, size);
    w.length += 3;
  } else {
    w.bytes[w.length] = large + 1;
    w.dataView.setUint32(w.length + 1, size);
    w.length += 5;
  }
}

/** The head of binary data (0xc4) or an extension (0xc7) with its length in 1, 2 or 4 bytes. */
function writeLength(w: ValueWriter, length: number, first: number): void {
  w.reserve(6);
  const pos = w.length;
  if (length < 0x100) {
    w.bytes[pos] = first;
    w.bytes[pos + 1] = length;
    w.length = pos + 2;
  } else if (length < 0x10000) {
    w.bytes[pos] = first + 1;
    w.dataView.setUint16(pos + 1, length);
    w.length = pos + 3;
  } else {
    w.bytes[pos] = first + 2;
    w.dataView.setUint32(pos + 1, length);
    w.length = pos + 5;
  }
}

function writeExtension(w: ValueWriter, type: number, data: Uint8Array): void {
  const fixed = [1, 2, 4, 8, 16].indexOf(data.length);
  if (fixed >= 0) {
    w.reserve(2);
    w.bytes[w.length++] = 0xd4 + fixed;
  } else writeLength(w, data.length, 0xc7);
  w.bytes[w.length++] = type;
  w.append(data);
}

/** 4 bytes for whole seconds up to 2106, 8 up to 2514, 12 beyond. */
function timestampBytes(date: Date): Uint8Array {
  const time = date.getTime();
  if (Number.isNaN(time)) throw new CodecError("unsupported", "Cannot write an invalid Date");
  const seconds = Math.floor(time / 1_000);
  const nanos = (time - seconds * 1_000) * 1_000_000;
  const size = seconds < 0 || seconds >= 2 ** 34 ? 12 : nanos !== 0 || seconds >= 2 ** 32 ? 8 : 4;
  const data = new Uint8Array(size);
  const view = new DataView(data.buffer);
  if (size === 4) view.setUint32(0, seconds);
  else if (size === 8) view.setBigUint64(0, BigInt(nanos) << 34n | BigInt(seconds));
  else {
    view.setUint32(0, nanos);
    view.setBigInt64(4, BigInt(seconds));
  }
  return data;
}

/**
 * Reads a value in MessagePack; the bytes hold one value and nothing else.
 *
 * Integers that a `number` can't hold exactly are `bigint`, binary data is a copied `Uint8Array`, timestamps are `Date` where that is
 * exact. A map whose keys are all strings is a plain object, another one a `Map`.
 *
 * @throws {CodecError} If the bytes are malformed; its `code` and `offset` say why and where.
 */
export function decodeMessagePack(
  bytes: Uint8Array,
  options?: MessagePackDecodeOptions,
): unknown {
  options = checkCodecOptions("decodeMessagePack()", options, DECODE_RULES);
  const reader = new ByteReader(bytes, MAX_DEPTH);
  if (options?.bigints === true) reader.bigints = true;
  if (options?.preserveTypes === true) reader.preservesTypes = true;
  const value = readMessagePack(reader, options?.extension);
  if (reader.pos !== reader.end) {
    throw new CodecError("invalid", `Cannot read MessagePack: bytes follow the value`, {
      offset: reader.pos,
    });
  }
  return value;
}

/** Reads one value. */
export function readMessagePack(
  r: ByteReader,
  extension?: (type: number, data: Uint8Array) => unknown,
): unknown {
  const start = r.skip(1);
  const head = r.buf[start]!;
  if (head < 0x80) return head;
  if (head >= 0xe0) return head - 0x100;
  if (head < 0x90) return readMap(r, head & 15, extension);
  if (head < 0xa0) return readArray(r, head & 15, extension);
  if (head < 0xc0) return r.text(head & 31);
  switch (head) {
    case 0xc0:
      return null;
    case 0xc2:
      return false;
    case 0xc3:
      return true;
    case 0xc4:
      return r.bytes(r.view.getUint8(r.skip(1)));
    case 0xc5:
      return r.bytes(r.view.getUint16(r.skip(2)));
    case 0xc6:
      return r.bytes(r.view.getUint32(r.skip(4)));
    case 0xc7:
      return readExtension(r, r.view.getUint8(r.skip(1)), extension);
    case 0xc8:
      return readExtension(r, r.view.getUint16(r.skip(2)), extension);
    case 0xc9:
      return readExtension(r, r.view.getUint32(r.skip(4)), extension);
    case 0xca:
      return r.view.getFloat32(r.skip(4));
    case 0xcb:
      return r.view.getFloat64(r.skip(8));
    case 0xcc:
      return r.view.getUint8(r.skip(1));
    case 0xcd:
      return r.view.getUint16(r.skip(2));
    case 0xce:
      return r.view.getUint32(r.skip(4));
    case 0xcf:
      return readInt64(r, false);
    case 0xd0:
      return r.view.getInt8(r.skip(1));
    case 0xd1:
      return r.view.getInt16(r.skip(2));
    case 0xd2:
      return r.view.getInt32(r.skip(4));
    case 0xd3:
      return readInt64(r, true);
    case 0xd4:
    case 0xd5:
    case 0xd6:
    case 0xd7:
    case 0xd8:
      return readExtension(r, 1 << (head - 0xd4), extension);
    case 0xd9:
      return r.text(r.view.getUint8(r.skip(1)));
    case 0xda:
      return r.text(r.view.getUint16(r.skip(2)));
    case 0xdb:
      return r.text(r.view.getUint32(r.skip(4)));
    case 0xdc:
      return readArray(r, r.view.getUint16(r.skip(2)), extension);
    case 0xdd:
      return readArray(r, r.view.getUint32(r.skip(4)), extension);
    case 0xde:
      return readMap(r, r.view.getUint16(r.skip(2)), extension);
    case 0xdf:
      return readMap(r, r.view.getUint32(r.skip(4)), extension);
    default:
      if (r.preservesTypes) return readMarked(r, extension);
      throw new CodecError("invalid", "Cannot read MessagePack: the byte 0xc1 is never used", {
        offset: start,
      });
  }
}

function readInt64(r: ByteReader, isSigned: boolean): number | bigint {
  const at = r.skip(8);
  const { view } = r;
  if (!r.bigints) {
    const high = isSigned ? view.getInt32(at) : view.getUint32(at);
    const number = high * 2 ** 32 + view.getUint32(at + 4);
    if (Number.isSafeInteger(number)) return number;
  }
  return isSigned ? view.getBigInt64(at) : view.getBigUint64(at);
}

/** Reads the binary data or the string after a mark. */
function readMarkedScalar(r: ByteReader): bigint | string {
  const offset = r.pos;
  const head = r.buf[offset]!;
  if (head >= 0xc4 && head <= 0xc6) {
    const bytes = readMessagePack(r) as Uint8Array;
    const magnitude = magnitudeOf(bytes.subarray(1));
    if (magnitude !== undefined && bytes[0]! <= 1) return bytes[0] === 1 ? -magnitude : magnitude;
  } else if ((head & 0xe0) === 0xa0 || (head >= 0xd9 && head <= 0xdb)) {
    const text = illFormedString(readMessagePack(r) as string);
    if (text !== undefined) return text;
  }
  throw new CodecError("invalid", "Cannot read MessagePack: this value cannot follow 0xc1", {
    offset,
  });
}

/** Reads the value after a mark. */
function readMarked(
  r: ByteReader,
  extension?: (type: number, data: Uint8Array) => unknown,
): unknown {
  const start = r.skip(1);
  const head = r.buf[start]!;
  if (head === 0xc0) return undefined;

  const isShort = head >= 0x80 && head < 0xa0;
  if (!isShort && (head < 0xdc || head > 0xdf)) {
    r.pos = start;
    return readMarkedScalar(r);
  }
  const size = isShort
    ? head & 15
    : head & 1
    ? r.view.getUint32(r.skip(4))
    : r.view.getUint16(r.skip(2));
  if (head >= 0x90 && head < 0xde) return new Set(readArray(r, size, extension));
  r.enter(size * 2);
  const map = new Map<unknown, unknown>();
  for (let i = 0; i < size; i++) {
    map.set(readMessagePack(r, extension), readMessagePack(r, extension));
  }
  r.depth++;
  return map;
}

function readArray(
  r: ByteReader,
  length: number,
  extension?: (type: number, data: Uint8Array) => unknown,
): unknown[] {
  r.enter(length);
  const list: unknown[] = [];
  for (let i = 0; i < length; i++) list.push(readMessagePack(r, extension));
  r.depth++;
  return list;
}

function readMap(
  r: ByteReader,
  size: number,
  extension?: (type: number, data: Uint8Array) => unknown,
): unknown {
  r.enter(size * 2);
  const object: Record<string, unknown> = {};
  for (let i = 0; i < size; i++) {
    const head = r.buf[r.pos]!;
    let key: unknown;
    if ((head & 0xe0) === 0xa0 && r.pos < r.end) {
      r.pos++;
      key = r.key(head & 31);
    } else key = readMessagePack(r, extension);
    if (typeof key !== "string") return readRestOfMap(r, object, key, size - i, extension);
    const value = readMessagePack(r, extension);
    if (key === "__proto__") defineMember(object, key, value);
    else object[key] = value;
  }
  r.depth++;
  return object;
}

/** From the first key on that is not a string, a map is a `Map`. */
function readRestOfMap(
  r: ByteReader,
  before: Record<string, unknown>,
  key: unknown,
  left: number,
  extension?: (type: number, data: Uint8Array) => unknown,
): Map<unknown, unknown> {
  const map = new Map<unknown, unknown>(Object.entries(before));
  map.set(key, readMessagePack(r, extension));
  for (let i = 1; i < left; i++) {
    const next = readMessagePack(r, extension);
    map.set(next, readMessagePack(r, extension));
  }
  r.depth++;
  return map;
}

function readExtension(
  r: ByteReader,
  length: number,
  extension?: (type: number, data: Uint8Array) => unknown,
): unknown {
  const type = r.view.getInt8(r.skip(1));
  const data = r.bytes(length);
  if (type === TIMESTAMP) {
    const date = timestampDate(data);
    if (date !== undefined) return date;
  }
  return extension === undefined ? new MessagePackExtension(type, data) : extension(type, data);
}

/** The date, unless its nanoseconds don't fit one. */
function timestampDate(data: Uint8Array): Date | undefined {
  const view = new DataView(data.buffer, data.byteOffset, data.length);
  let seconds: number;
  let nanos = 0;
  if (data.length === 4) seconds = view.getUint32(0);
  else if (data.length === 8) {
    const bits = view.getBigUint64(0);
    seconds = Number(bits & 0x3_ffff_ffffn);
    nanos = Number(bits >> 34n);
  } else if (data.length === 12) {
    nanos = view.getUint32(0);
    seconds = Number(view.getBigInt64(4));
  } else return undefined;
  if (nanos % 1_000_000 !== 0 || nanos > 999_999_999) return undefined;
  const date = new Date(seconds * 1_000 + nanos / 1_000_000);
  return Number.isNaN(date.getTime()) ? undefined : date;
}
