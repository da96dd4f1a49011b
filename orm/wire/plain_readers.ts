/** Readers of the plain types: integers, floats, booleans, bytes and text. */
import { shortestFloat32 } from "../../_internal/float_text.ts";
import { DatabaseError } from "../errors.ts";
import { type Bytes, malformed, readText } from "./bytes.ts";
import type { IntegerMode } from "./options.ts";

/**
 * How the values of one type are read. `binary` is missing where the type has no form of its own in
 * it, or none that we know.
 */
export interface Reader {
  /** Reads the text form. */
  text(text: string): unknown;
  /** Reads the text form from its bytes, for values that may exceed the longest string. */
  textBytes?(bytes: Bytes, start: number, end: number): unknown;
  /** Reads the binary form, which lies from `start` to `end` and is checked against that. */
  binary?(bytes: Bytes, start: number, end: number): unknown;
  /** Whether the binary form is the faster one to read. */
  prefersBinary?: boolean;
  /** Its kind, where the generated row readers have code of their own for it. */
  inline?: "text" | "int2" | "int4" | "bool" | "float8";
}

export function size(start: number, end: number, expected: number): void {
  if (end - start !== expected) malformed("a value does not have its type's length");
}

/** Reads bytea's text form: `\x` and hexadecimal, or the old one with octal escapes. */
function readBytea(text: string): Uint8Array<ArrayBuffer> {
  if (text.startsWith("\\x")) {
    try {
      return Uint8Array.fromHex(text.slice(2));
    } catch {
      malformed("a bytea is not hexadecimal");
    }
  }
  const bytes: number[] = [];
  for (let i = 0; i < text.length; i++) {
    if (text[i] !== "\\") bytes.push(text.charCodeAt(i) & 0xff);
    else if (text[i + 1] === "\\") {
      bytes.push(0x5c);
      i++;
    } else {
      bytes.push(parseInt(text.slice(i + 1, i + 4), 8) & 0xff);
      i += 3;
    }
  }
  return Uint8Array.from(bytes);
}

const HEX_PART_BYTES = 1024 * 1024;

function readByteaInParts(bytes: Bytes, start: number, end: number): Uint8Array<ArrayBuffer> {
  if (end - start <= HEX_PART_BYTES || bytes.latin1Slice(start, start + 2) !== "\\x") {
    return readBytea(readText(bytes, start, end));
  }
  const value = new Uint8Array((end - start - 2) >>> 1);
  for (let at = start + 2; at < end; at += HEX_PART_BYTES) {
    const digits = bytes.latin1Slice(at, Math.min(end, at + HEX_PART_BYTES));
    value.set(readBytea(`\\x${digits}`), (at - start - 2) / 2);
  }
  return value;
}

export function readBinaryBytea(bytes: Bytes, start: number, end: number): Uint8Array<ArrayBuffer> {
  return new Uint8Array(bytes.subarray(start, end));
}

function readInteger(text: string): number {
  if (!/^-?\d{1,10}$/.test(text)) malformed("an integer is not one");
  return Number(text);
}

function readFloat(text: string): number {
  const value = Number(text);
  if (Number.isNaN(value) && text !== "NaN") malformed("a float is not one");
  return value;
}

function fixed(
  count: number,
  read: (bytes: Bytes, at: number) => unknown,
): NonNullable<Reader["binary"]> {
  return (bytes, start, end) => {
    size(start, end, count);
    return read(bytes, start);
  };
}

/** Types that are read as text, and only so. */
export const TEXT_ONLY: Reader = { text: (text) => text, inline: "text" };

/** The object identifiers of the types that the driver treats specially. */
export const OID = {
  bool: 16,
  bytea: 17,
  int8: 20,
  int2: 21,
  int4: 23,
  oid: 26,
  float4: 700,
  float8: 701,
  date: 1082,
  timestamp: 1114,
  timestamptz: 1184,
  text: 25,
  json: 114,
  bpchar: 1042,
  varchar: 1043,
  numeric: 1700,
  uuid: 2950,
  jsonb: 3802,
} as const;

const READERS: Readonly<Record<number, Reader>> = {
  [OID.bool]: {
    text: (text) => text === "t",
    binary: fixed(1, (bytes, at) => bytes[at] === 1),
    prefersBinary: true,
    inline: "bool",
  },
  [OID.int2]: {
    text: readInteger,
    binary: fixed(2, (bytes, at) => bytes.readInt16BE(at)),
    prefersBinary: true,
    inline: "int2",
  },
  [OID.int4]: {
    text: readInteger,
    binary: fixed(4, (bytes, at) => bytes.readInt32BE(at)),
    prefersBinary: true,
    inline: "int4",
  },
  [OID.oid]: {
    text: readInteger,
    binary: fixed(4, (bytes, at) => bytes.readUInt32BE(at)),
    prefersBinary: true,
  },
  [OID.float4]: {
    text: readFloat,
    binary: fixed(4, (bytes, at) => shortestFloat32(bytes.readFloatBE(at))),
  },
  [OID.float8]: {
    text: readFloat,
    binary: fixed(8, (bytes, at) => bytes.readDoubleBE(at)),
    prefersBinary: true,
    inline: "float8",
  },
  [OID.bytea]: {
    text: readBytea,
    textBytes: readByteaInParts,
    binary: readBinaryBytea,
    prefersBinary: true,
  },
};

/** The integers of 64 bits, by how a program wants them. */
const INT8: Readonly<Record<IntegerMode, Reader>> = {
  bigint: {
    text: toBigInt,
    binary: (bytes, start, end) => readInt8(bytes, start, end),
    prefersBinary: true,
  },
  number: {
    text: (text) => safe(Number(toBigInt(text)), text),
    binary: (bytes, start, end) => safe(int8Number(bytes, start, end), undefined),
    prefersBinary: true,
  },
  mixed: {
    text: (text) => mixed(toBigInt(text)),
    binary: (bytes, start, end) => mixed(readInt8(bytes, start, end)),
    prefersBinary: true,
  },
  string: {
    text: (text) => text,
    binary: (bytes, start, end) => String(readInt8(bytes, start, end)),
    inline: "text",
  },
};

function toBigInt(text: string): bigint {
  if (!/^-?\d{1,19}$/.test(text)) malformed("an integer is not one");
  return BigInt(text);
}

function readInt8(bytes: Bytes, start: number, end: number): bigint {
  size(start, end, 8);
  return bytes.readBigInt64BE(start);
}

function int8Number(bytes: Bytes, start: number, end: number): number {
  size(start, end, 8);
  return bytes.readInt32BE(start) * 0x100000000 + bytes.readUInt32BE(start + 4);
}

function safe(value: number, text: string | undefined): number {
  if (Number.isSafeInteger(value)) return value;
  throw new DatabaseError(
    "bad_value",
    `Cannot read the integer ${text ?? value} as a number: it is past 2^53`,
  );
}

function mixed(value: bigint): number | bigint {
  const number = Number(value);
  return Number.isSafeInteger(number) ? number : value;
}

/** Returns the reader of a type, if it is a plain one. */
export function plainReader(oid: number, integers: IntegerMode): Reader | undefined {
  return oid === OID.int8 ? INT8[integers] : READERS[oid];
}
