/**
 * The documents of RedisJSON 8.8: CBOR (RFC 8949) with definite lengths. An array of numbers of one type is a tagged
 * string of little-endian bytes (RFC 8746); the private tag 65536 is for bfloat16.
 */
import { toBytes } from "../data/values.ts";
import { RdbReader } from "./reader.ts";

const MAJOR = { unsigned: 0, negative: 1, bytes: 2, text: 3, array: 4, map: 5, tag: 6, simple: 7 };
/** Additional information from this number on says that the argument follows, in 1, 2, 4 or 8 bytes. */
const FIRST_LONG_INFO = 24;
const LAST_LONG_INFO = 27;
const MAX_DEPTH = 128;
const WORDS = new Map([[20, "false"], [21, "true"], [22, "null"]]);

/** A type of number, which is read from its bits. */
interface NumberType {
  bytes: number;
  text(bits: bigint): string;
}

const scratch = new DataView(new ArrayBuffer(8));

function integer(bytes: number, isSigned: boolean): NumberType {
  return { bytes, text: (bits) => String(isSigned ? BigInt.asIntN(bytes * 8, bits) : bits) };
}

function float(bytes: number, value: (bits: bigint) => number): NumberType {
  return { bytes, text: (bits) => floatText(value(bits)) };
}

function fromFloat16(bits: bigint): number {
  scratch.setUint16(0, Number(bits));
  return scratch.getFloat16(0);
}

function fromSingle(bits: bigint): number {
  scratch.setUint32(0, Number(bits));
  return scratch.getFloat32(0);
}

function fromDouble(bits: bigint): number {
  scratch.setBigUint64(0, bits);
  return scratch.getFloat64(0);
}

const HALF = float(2, fromFloat16);
const SINGLE = float(4, fromSingle);
const DOUBLE = float(8, fromDouble);
const FLOATS_BY_INFO = new Map([[25, HALF], [26, SINGLE], [27, DOUBLE]]);
const TYPES_BY_TAG = new Map([
  [64, integer(1, false)],
  [69, integer(2, false)],
  [70, integer(4, false)],
  [71, integer(8, false)],
  [72, integer(1, true)],
  [77, integer(2, true)],
  [78, integer(4, true)],
  [79, integer(8, true)],
  [84, HALF],
  [85, SINGLE],
  [86, DOUBLE],
  [65_536, float(2, (bits) => fromSingle(bits << 16n))],
]);

/** Returns JSON for a double. With an exponent, a whole number is read as a double again. */
export function floatText(value: number): string {
  if (!Number.isFinite(value)) return "null";
  return Object.is(value, -0) ? "-0.0" : value.toExponential();
}

/** Returns the JSON text of a document; both are byte strings. @throws {RdbError} if it is damaged. */
export function cborToJson(cbor: string): string {
  const reader = new RdbReader(toBytes(cbor));
  const text = readItem(reader, 0);
  if (reader.left > 0) reader.fail("bytes after a JSON document");
  return text;
}

function readHead(reader: RdbReader): { major: number; info: number; argument: bigint } {
  const first = reader.byte();
  const info = first & 31;
  if (info > LAST_LONG_INFO) reader.fail("unknown length in a JSON document");

  let argument = info < FIRST_LONG_INFO ? BigInt(info) : 0n;
  const length = info < FIRST_LONG_INFO ? 0 : 2 ** (info - FIRST_LONG_INFO);
  for (let i = 0; i < length; i++) argument = argument << 8n | BigInt(reader.byte());
  return { major: first >> 5, info, argument };
}

function readItem(reader: RdbReader, depth: number): string {
  if (depth > MAX_DEPTH) reader.fail("JSON document nested too deeply");
  const { major, info, argument } = readHead(reader);
  const child = (): string => readItem(reader, depth + 1);
  const children = (read: () => string): string => {
    if (argument > reader.left) reader.fail("more elements than bytes");
    return Array.from({ length: Number(argument) }, read).join(",");
  };

  if (major === MAJOR.unsigned) return String(argument);
  if (major === MAJOR.negative) return String(-1n - argument);
  if (major === MAJOR.text) return JSON.stringify(reader.text(Number(argument)));
  if (major === MAJOR.array) return `[${children(child)}]`;
  if (major === MAJOR.map) return `{${children(() => `${child()}:${child()}`)}}`;
  if (major === MAJOR.tag) return readTypedArray(reader, Number(argument));
  const text = WORDS.get(info) ?? FLOATS_BY_INFO.get(info)?.text(argument);
  return major === MAJOR.simple && text || reader.fail("unknown item in a JSON document");
}

function readTypedArray(reader: RdbReader, tag: number): string {
  const type = TYPES_BY_TAG.get(tag);
  const { major, argument } = readHead(reader);
  if (type === undefined || major !== MAJOR.bytes || Number(argument) % type.bytes !== 0) {
    reader.fail("unknown array in a JSON document");
  }

  const items: string[] = [];
  for (let left = Number(argument); left > 0; left -= type.bytes) {
    let bits = 0n;
    for (let i = 0; i < type.bytes; i++) bits |= BigInt(reader.byte()) << BigInt(8 * i);
    items.push(type.text(bits));
  }
  return `[${items.join(",")}]`;
}
