/**
 * Codecs: how values of JavaScript become the bytes of keys and values.
 *
 * A codec that is used for keys decides their order, because the database compares bytes. Of these,
 * `bytes`, `utf8`, `hex`, `number`, `bigint` and `tuple` keep the order of what they encode; `json`
 * and `structured` do not, and are meant for values.
 *
 * ## Formats
 *
 * - `number`: eight bytes, IEEE 754 big-endian. The sign bit is flipped where it is 0, every bit
 *   where it is 1, so that -Infinity < -1 < -0 < 0 < 1 < Infinity as bytes. NaN is refused.
 * - `bigint`: a byte for sign and length, then the magnitude big-endian without leading zeros. 0 is
 *   `80`. A positive number of n bytes starts with `80 + n` where n is at most 126, else with `ff`
 *   and n in four bytes. A negative one is the complement of all bytes of its positive twin, plus 1
 *   in the first where n is at most 126.
 * - `tuple`: its elements one behind the other, each a type byte and contents. `05` null; `10`
 *   bytes and `20` UTF-8, in which `00` is written `00 ff`, ended by `00`; `30` a tuple, its elements
 *   and `00`; `40` a number and `50` a bigint as above; `60` false and `61` true. So types sort in
 *   this order, and a tuple sorts before all that continue it, of which it is a prefix in bytes.
 *
 * @module
 */
import { concat } from "@std/bytes";
import { Buffer } from "node:buffer";
import { DefaultDeserializer, serialize } from "node:v8";
import { findCloneLoss } from "../_internal/clone_loss.ts";
import { findJsonLoss } from "../_internal/json_loss.ts";
import { readV8Value } from "../_internal/read_v8_value.ts";
import { ByteWriter, EMPTY } from "./_bytes.ts";
import { Slab } from "./reads/scan.ts";
import { EncodingError } from "./errors.ts";

/**
 * Turns values into bytes and back. `decode(encode(value))` equals `value`.
 *
 * @category Namespaces and encodings
 */
export interface Codec<T> {
  /** What error messages call it. */
  readonly name: string;
  /**
   * Writes a value as bytes, which the caller may keep. Throws {@linkcode EncodingError}.
   *
   * @example
   * ```ts
   * import { codecs } from "@groundwork/std/kv";
   * import { assertEquals } from "@std/assert";
   *
   * assertEquals(codecs.json.decode(codecs.json.encode({ a: 1 })), { a: 1 });
   * ```
   */
  encode(value: T): Uint8Array;
  /**
   * Reads a value from bytes, without changing them. Throws {@linkcode EncodingError}.
   *
   * @example
   * ```ts
   * import { codecs } from "@groundwork/std/kv";
   * import { assertEquals } from "@std/assert";
   *
   * assertEquals(codecs.json.decode(codecs.json.encode({ a: 1 })), { a: 1 });
   * ```
   */
  decode(bytes: Uint8Array): T;
}

/**
 * An element of a {@linkcode Tuple}.
 *
 * @category Namespaces and encodings
 */
export type TupleElement =
  | null
  | boolean
  | number
  | bigint
  | string
  | Uint8Array
  | readonly TupleElement[];

/**
 * A value that the codec `tuple` encodes.
 *
 * @category Namespaces and encodings
 */
export type Tuple = readonly TupleElement[];

/**
 * The codecs that have a name, and what each encodes.
 *
 * @category Namespaces and encodings
 */
export interface CodecTypes {
  /** Bytes as they are. */
  bytes: Uint8Array;
  /** Well-formed text. Sorts by code point, which is not JavaScript's order of strings. */
  utf8: string;
  /** Hexadecimal digits in pairs, lower case when decoded, for the bytes that they name. */
  hex: string;
  /** What `JSON.stringify` takes, except what it would empty (`Map`, `Set`, bytes). For values. */
  // deno-lint-ignore no-explicit-any -- as JSON.parse
  json: any;
  /**
   * What `structuredClone` takes: `Map`, `Set`, `Date`, bytes and typed arrays, bigints, cycles. For values, in V8's own form,
   * which every later version reads; Deno KV and Node's `v8.serialize` write the same.
   */
  // deno-lint-ignore no-explicit-any -- as structuredClone
  structured: any;
  /** Any number but NaN, in order. */
  number: number;
  /** Any integer, in order. */
  bigint: bigint;
  /** Lists of simple values, in order, element by element. */
  tuple: Tuple;
}

const TUPLE_END = 0x00;
const TUPLE_NULL = 0x05;
const TUPLE_BYTES = 0x10;
const TUPLE_STRING = 0x20;
const TUPLE_NESTED = 0x30;
const TUPLE_NUMBER = 0x40;
const TUPLE_BIGINT = 0x50;
const TUPLE_FALSE = 0x60;
const TUPLE_TRUE = 0x61;
const MAX_TUPLE_DEPTH = 64;
/** V8 writes an object as `o`, its members, `{` and their number. */
const OBJECT_BEGIN = 0x6f;
const OBJECT_END = 0x7b;

/** Whether V8's form may hold an object without members. Deno's `Buffer.includes()` is slower. */
function hasEmptyObject(bytes: Uint8Array): boolean {
  for (let at = 1; at < bytes.length; at++) {
    if (bytes[at] === OBJECT_END && bytes[at - 1] === OBJECT_BEGIN && bytes[at + 1] === 0) {
      return true;
    }
  }
  return false;
}

/** The longest bigint. */
const MAX_BIGINT_BYTES = 65_536;

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Names the type of a value for an error message, such as "a string" or "null". */
export function describeType(value: unknown): string {
  if (value === null || value === undefined) return String(value);
  if (value instanceof Date) return "a Date";
  return typeof value === "object" ? "an object" : `a ${typeof value}`;
}

function checkText(codec: string, text: string): void {
  if (typeof text !== "string") {
    throw new EncodingError(codec, `${describeType(text)} is not a string`);
  }
  if (!text.isWellFormed()) throw new EncodingError(codec, "the text has half a surrogate pair");
}

/** The longest text whose bytes are written one by one: a call of the encoder costs as much. */
const SHORT_TEXT = 48;

/** Writes the UTF-8 of a text; with `escape`, `00` as `00 ff`. */
function writeText(out: ByteWriter, codec: string, text: string, escape: boolean): void {
  checkText(codec, text);
  const { length } = text;
  out.reserve(2 * length);
  const start = out.length;
  if (length <= SHORT_TEXT) {
    const { bytes } = out;
    let at = start;
    let i = 0;
    for (; i < length; i++) {
      const code = text.charCodeAt(i);
      if (code >= 0x80) break;
      bytes[at++] = code;
      if (code === 0 && escape) bytes[at++] = 0xff;
    }
    if (i === length) {
      out.length = at;
      return;
    }
  }
  const bytes = encoder.encode(text);
  if (escape) writeEscaped(out, bytes);
  else out.range(bytes, 0, bytes.length);
}

/** The longest text that is read byte by byte: a call of the decoder costs as much. */
const SHORT_DECODED_TEXT = 24;
/** An array of character codes for each length. */
const CODES = Array.from(
  { length: SHORT_DECODED_TEXT + 1 },
  (_, length) => Array.from({ length }, () => 0),
);

function decodeText(codec: string, bytes: Uint8Array, start: number, end: number): string {
  if (end - start <= SHORT_DECODED_TEXT) {
    const codes = CODES[end - start]!;
    let bits = 0;
    for (let i = 0; i < codes.length; i++) bits |= codes[i] = bytes[start + i]!;
    if (bits < 0x80) return String.fromCharCode.apply(undefined, codes);
  }

  // Faster than the decoder, but it replaces invalid UTF-8 with U+FFFD, which the text may also contain.
  const text: string = Buffer.prototype.utf8Slice.call(bytes as Buffer, start, end);
  if (!text.includes("\ufffd")) return text;
  try {
    return decoder.decode(bytes.subarray(start, end));
  } catch (error) {
    throw new EncodingError(codec, "the bytes are not UTF-8", { cause: error });
  }
}

function decodeJson(bytes: Uint8Array, start: number, end: number): unknown {
  const text = decodeText("json", bytes, start, end);
  try {
    return JSON.parse(text);
  } catch (error) {
    throw new EncodingError("json", (error as Error).message, { cause: error });
  }
}

const float = new Float64Array(1);
const floatBytes = new Uint8Array(float.buffer);
/** Where the sign's byte is, and the way from it to the last: machines may be of either endianness. */
const FLOAT_HIGH = new Uint8Array(Uint16Array.of(1).buffer)[0] === 1 ? 7 : 0;
const FLOAT_STEP = FLOAT_HIGH === 7 ? -1 : 1;

function writeNumber(out: ByteWriter, codec: string, value: number): void {
  if (typeof value !== "number") {
    throw new EncodingError(codec, `${describeType(value)} is not a number`);
  }
  if (Number.isNaN(value)) throw new EncodingError(codec, "NaN has no place in the order");
  float[0] = value;
  out.reserve(8);
  const { bytes } = out;
  const at = out.length;
  const high = floatBytes[FLOAT_HIGH]!;
  const flip = high >= 0x80 ? 0xff : 0;
  bytes[at] = high ^ (flip | 0x80);
  for (let i = 1; i < 8; i++) bytes[at + i] = floatBytes[FLOAT_HIGH + i * FLOAT_STEP]! ^ flip;
  out.length = at + 8;
}

function readNumber(codec: string, bytes: Uint8Array, at: number): number {
  if (at + 8 > bytes.length) throw new EncodingError(codec, "the number is cut short");
  const high = bytes[at]!;
  const flip = high < 0x80 ? 0xff : 0;
  floatBytes[FLOAT_HIGH] = high ^ (flip | 0x80);
  for (let i = 1; i < 8; i++) floatBytes[FLOAT_HIGH + i * FLOAT_STEP] = bytes[at + i]! ^ flip;
  const value = float[0]!;
  if (Number.isNaN(value)) throw new EncodingError(codec, "the bytes are those of NaN");
  return value;
}

function writeBigint(out: ByteWriter, codec: string, value: bigint): void {
  if (typeof value !== "bigint") {
    throw new EncodingError(codec, `${describeType(value)} is not a bigint`);
  }
  if (value === 0n) return out.byte(0x80);
  const negative = value < 0n;
  let hex = (negative ? -value : value).toString(16);
  if (hex.length % 2 === 1) hex = `0${hex}`;
  const length = hex.length / 2;
  if (length > MAX_BIGINT_BYTES) {
    throw new EncodingError(codec, `a bigint takes at most ${MAX_BIGINT_BYTES} bytes`);
  }
  const flip = negative ? 0xff : 0;
  if (length <= 126) {
    out.byte(negative ? 0x80 - length : 0x80 + length);
  } else {
    out.byte(0xff ^ flip);
    for (let shift = 24; shift >= 0; shift -= 8) out.byte(length >>> shift & 0xff ^ flip);
  }
  out.reserve(length);
  for (let i = 0; i < length; i++) {
    out.bytes[out.length++] = parseInt(hex.slice(i * 2, i * 2 + 2), 16) ^ flip;
  }
}

/** Where the last call of {@linkcode readBigint} ended. */
let bigintEnd = 0;

function readBigint(codec: string, bytes: Uint8Array, at: number): bigint {
  if (at >= bytes.length) throw new EncodingError(codec, "the bigint is cut short");
  const first = bytes[at++]!;
  bigintEnd = at;
  if (first === 0x80) return 0n;
  const negative = first < 0x80;
  const flip = negative ? 0xff : 0;
  let length = Math.abs(first - 0x80);
  const long = first === 0xff || first === 0x00;
  if (long) {
    if (at + 4 > bytes.length) throw new EncodingError(codec, "the bigint is cut short");
    length = 0;
    for (let i = 0; i < 4; i++) length = length * 256 + (bytes[at++]! ^ flip);
  }
  if (length > MAX_BIGINT_BYTES || at + length > bytes.length) {
    throw new EncodingError(codec, "the bigint is cut short");
  }
  // One number has one encoding, else two keys could be equal.
  if ((bytes[at]! ^ flip) === 0 || long && length <= 126) {
    throw new EncodingError(codec, "the bigint is not in its shortest form");
  }
  let hex = "";
  for (let i = 0; i < length; i++) hex += (bytes[at + i]! ^ flip).toString(16).padStart(2, "0");
  bigintEnd = at + length;
  const magnitude = BigInt(`0x${hex}`);
  return negative ? -magnitude : magnitude;
}

/** Writes bytes with `00` as `00 ff`. */
function writeEscaped(out: ByteWriter, bytes: Uint8Array): void {
  out.reserve(2 * bytes.length);
  const target = out.bytes;
  let at = out.length;
  for (let i = 0; i < bytes.length; i++) {
    target[at++] = bytes[i]!;
    if (bytes[i] === 0) target[at++] = 0xff;
  }
  out.length = at;
}

function writeTuple(out: ByteWriter, value: Tuple): void {
  if (!Array.isArray(value)) throw new EncodingError("tuple", "a tuple is a list");
  /** The tuples around this one, and where each goes on. */
  const around: { list: Tuple; at: number }[] = [];
  let list = value as Tuple;
  for (let at = 0;;) {
    if (at === list.length) {
      const outer = around.pop();
      if (!outer) return;
      out.byte(TUPLE_END);
      ({ list, at } = outer);
      continue;
    }
    const element = list[at++];
    if (typeof element === "string") {
      out.byte(TUPLE_STRING);
      writeText(out, "tuple", element, true);
      out.byte(TUPLE_END);
    } else if (typeof element === "number") {
      out.byte(TUPLE_NUMBER);
      writeNumber(out, "tuple", element);
    } else if (element === null) out.byte(TUPLE_NULL);
    else if (element === false) out.byte(TUPLE_FALSE);
    else if (element === true) out.byte(TUPLE_TRUE);
    else if (typeof element === "bigint") {
      out.byte(TUPLE_BIGINT);
      writeBigint(out, "tuple", element);
    } else if (element instanceof Uint8Array) {
      out.byte(TUPLE_BYTES);
      writeEscaped(out, element);
      out.byte(TUPLE_END);
    } else if (Array.isArray(element)) {
      if (around.length === MAX_TUPLE_DEPTH - 1) {
        throw new EncodingError("tuple", `tuples nest at most ${MAX_TUPLE_DEPTH} deep`);
      }
      out.byte(TUPLE_NESTED);
      around.push({ list, at });
      list = element;
      at = 0;
    } else {
      const advice = (element as unknown) instanceof Date ? ". Use its getTime()" : "";
      throw new EncodingError("tuple", `an element is ${describeType(element)}${advice}`);
    }
  }
}

function decodeTuple(bytes: Uint8Array): TupleElement[] {
  const root: TupleElement[] = [];
  const open = [root];
  let list = root;
  for (let at = 0; at < bytes.length;) {
    const type = bytes[at++]!;
    switch (type) {
      case TUPLE_END:
        open.pop();
        if (open.length === 0) throw new EncodingError("tuple", "it ends where none began");
        list = open[open.length - 1]!;
        break;
      case TUPLE_NULL:
        list.push(null);
        break;
      case TUPLE_FALSE:
      case TUPLE_TRUE:
        list.push(type === TUPLE_TRUE);
        break;
      case TUPLE_BYTES:
      case TUPLE_STRING: {
        const plain = new ByteWriter(32);
        for (;; at++) {
          if (at >= bytes.length) throw new EncodingError("tuple", "an element is cut short");
          const byte = bytes[at]!;
          if (byte === 0) {
            if (bytes[at + 1] !== 0xff) break;
            at++;
          }
          plain.byte(byte);
        }
        at++;
        list.push(
          type === TUPLE_STRING
            ? decodeText("tuple", plain.bytes, 0, plain.length)
            : plain.bytes.slice(0, plain.length),
        );
        break;
      }
      case TUPLE_NESTED: {
        if (open.length === MAX_TUPLE_DEPTH) {
          throw new EncodingError("tuple", `tuples nest at most ${MAX_TUPLE_DEPTH} deep`);
        }
        const nested: TupleElement[] = [];
        list.push(nested);
        open.push(nested);
        list = nested;
        break;
      }
      case TUPLE_NUMBER:
        list.push(readNumber("tuple", bytes, at));
        at += 8;
        break;
      case TUPLE_BIGINT:
        list.push(readBigint("tuple", bytes, at));
        at = bigintEnd;
        break;
      default:
        throw new EncodingError("tuple", `0x${type.toString(16)} is not an element type`);
    }
  }
  if (open.length > 1) throw new EncodingError("tuple", "a nested tuple is cut short");
  return root;
}

/** Whether it is a `Deno.KvU64`. As a bigint, its value still works with `sum()`. */
function isDenoCounter(value: unknown): value is { value: bigint } {
  return (value as { [Symbol.toStringTag]?: string } | null)?.[Symbol.toStringTag] === "Deno.KvU64";
}

/** Names the method with which the module's own codecs write behind other bytes. */
const append = Symbol("append");

interface AppendingCodec<T> extends Codec<T> {
  [append](out: ByteWriter, value: T): void;
}

/** Taken while something is written, so that a getter of a value may encode something itself. */
let scratch: ByteWriter | undefined = new ByteWriter(256);
const MAX_SCRATCH_BYTES = 65_536;
const slab = new Slab();

/** Encodes a value after a prefix. */
export function encodeBehind<T>(prefix: Uint8Array, codec: Codec<T>, value: T): Uint8Array {
  const write = (codec as Partial<AppendingCodec<T>>)[append];
  if (write === undefined) return concat([prefix, codec.encode(value)]);
  const out = scratch ?? new ByteWriter(256);
  scratch = undefined;
  try {
    out.length = 0;
    out.range(prefix, 0, prefix.length);
    write(out, value);
    return slab.copy(out.bytes, 0, out.length);
  } finally {
    if (out.bytes.length <= MAX_SCRATCH_BYTES) scratch = out;
    else scratch = new ByteWriter(256);
  }
}

/** Encodes a value that goes straight to the database, so that its bytes may share a buffer. */
export function encodePooled<T>(codec: Codec<T>, value: T): Uint8Array {
  return append in codec ? encodeBehind(EMPTY, codec, value) : codec.encode(value);
}

function appending<T>(
  name: string,
  write: (out: ByteWriter, value: T) => void,
  decode: (bytes: Uint8Array) => T,
): AppendingCodec<T> {
  const codec: AppendingCodec<T> = {
    name,
    [append]: write,
    encode: (value) => encodeBehind(EMPTY, codec, value).slice(),
    decode,
  };
  return codec;
}

/**
 * The codecs that come with the module, by name. A namespace takes one of these names or a
 * {@linkcode Codec} of the caller's own.
 *
 * @example
 * ```ts
 * import { codecs } from "@groundwork/std/kv";
 * import { assertEquals } from "@std/assert";
 *
 * const key = codecs.tuple.encode(["orders", 42, null]);
 * assertEquals(codecs.tuple.decode(key), ["orders", 42, null]);
 * assertEquals(codecs.number.encode(1).length, 8);
 * ```
 *
 * @category Start here
 */
export const codecs: { readonly [Name in keyof CodecTypes]: Codec<CodecTypes[Name]> } = {
  bytes: {
    name: "bytes",
    encode(value) {
      if (!(value instanceof Uint8Array)) {
        throw new EncodingError("bytes", "it is not a Uint8Array");
      }
      return value;
    },
    decode: (bytes) => bytes,
  },
  utf8: appending<string>(
    "utf8",
    (out, value) => writeText(out, "utf8", value, false),
    (bytes) => decodeText("utf8", bytes, 0, bytes.length),
  ),
  hex: {
    name: "hex",
    encode(value) {
      if (typeof value !== "string" || value.length % 2 === 1 || /[^0-9a-fA-F]/.test(value)) {
        throw new EncodingError("hex", "it is not pairs of hexadecimal digits");
      }
      return value === "" ? EMPTY : new Uint8Array(Buffer.from(value, "hex"));
    },
    decode: (bytes) => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("hex"),
  },
  json: {
    name: "json",
    encode(value) {
      let text: string | undefined;
      try {
        text = JSON.stringify(value);
      } catch (error) {
        throw new EncodingError("json", `${(error as Error).message}; try "structured"`, {
          cause: error,
        });
      }
      if (text === undefined) {
        throw new EncodingError("json", `a value of type ${typeof value} has no JSON`);
      }
      const loss = findJsonLoss(value);
      if (loss !== undefined) {
        throw new EncodingError("json", `${loss}, which JSON cannot hold; try "structured"`);
      }
      return encoder.encode(text);
    },
    decode: (bytes) => decodeJson(bytes, 0, bytes.length),
  },
  structured: {
    name: "structured",
    encode(value) {
      let bytes: Uint8Array;
      try {
        bytes = serialize(isDenoCounter(value) ? value.value : value);
      } catch (error) {
        throw new EncodingError("structured", (error as Error).message, { cause: error });
      }
      const lost = hasEmptyObject(bytes) ? findCloneLoss(value) : undefined;
      if (lost !== undefined) {
        throw new EncodingError("structured", `it would lose what a ${lost} holds`);
      }
      return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
    },
    decode(bytes) {
      try {
        return readV8Value(DefaultDeserializer, bytes);
      } catch (error) {
        throw new EncodingError("structured", "the bytes are not a structured value", {
          cause: error,
        });
      }
    },
  },
  number: appending<number>(
    "number",
    (out, value) => writeNumber(out, "number", value),
    (bytes) => {
      if (bytes.length !== 8) throw new EncodingError("number", "a number takes eight bytes");
      return readNumber("number", bytes, 0);
    },
  ),
  bigint: appending<bigint>(
    "bigint",
    (out, value) => writeBigint(out, "bigint", value),
    (bytes) => {
      const value = readBigint("bigint", bytes, 0);
      if (bigintEnd !== bytes.length) throw new EncodingError("bigint", "bytes follow it");
      return value;
    },
  ),
  tuple: appending<Tuple>("tuple", writeTuple, decodeTuple),
};

/** Decodes a range of bytes that belong to the database, and keeps no reference to them. */
export type RangeDecoder<T> = (bytes: Uint8Array, start: number, end: number) => T;

/** By the function that each stands for, so that a codec whose `decode()` was replaced has none. */
const RANGE_DECODERS = new Map<unknown, RangeDecoder<unknown>>([
  [codecs.utf8.decode, (bytes, start, end) => decodeText("utf8", bytes, start, end)],
  [codecs.json.decode, decodeJson],
  ...[codecs.hex, codecs.number, codecs.bigint, codecs.tuple].map((
    { decode },
  ): [unknown, RangeDecoder<unknown>] => [
    decode,
    (bytes, start, end) => decode(bytes.subarray(start, end)),
  ]),
]);

/** Returns the decoder of a built-in codec whose results share no memory with its input. */
export function rangeDecoderOf<T>(codec: Codec<T>): RangeDecoder<T> | undefined {
  return RANGE_DECODERS.get(codec.decode) as RangeDecoder<T> | undefined;
}

/** The codec that an encoding names, or the codec itself. */
export function codecOf<T>(encoding: keyof CodecTypes | Codec<T>): Codec<T> {
  if (typeof encoding !== "string") return encoding;
  if (!Object.hasOwn(codecs, encoding)) {
    throw new EncodingError(
      encoding,
      `there is none of this name, but ${Object.keys(codecs).join(", ")}`,
    );
  }
  return codecs[encoding] as unknown as Codec<T>;
}
