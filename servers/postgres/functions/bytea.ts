/** Binary string functions (PostgreSQL 15, section 9.5), and conversions between encodings. */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { SqlError } from "../sql_error.ts";
import { bufferOf, bytesOf, concatBytes, decodeUtf8, encodeUtf8 } from "../types/binary.ts";
import { decodeEscapes, decodeHex, encodeEscapes, encodeHex } from "../types/bytes.ts";
import { ENCODING_NAMES, encodingName, encodingOf, findEncodingName } from "../types/encodings.ts";
import { invalidParameter, raise } from "../types/errors.ts";
import type { Exact } from "../types/exact.ts";
import { characterCount } from "../types/text.ts";
import { type Library, STABLE } from "./library.ts";
import { defineSequence, trimmedRange, TRIMS } from "./sequence.ts";

interface Codec {
  toText(bytes: Uint8Array): string;
  toBytes(text: string): Uint8Array;
}

function decodeBase64(text: string): Uint8Array {
  const symbols = text.replace(/[ \t\r\n]/g, "");
  const bad = /[^A-Za-z\d+/=]/u.exec(symbols);
  if (bad) {
    throw invalidParameter(`invalid symbol "${bad[0]}" found while decoding base64 sequence`);
  }
  if ((symbols.indexOf("=") & 3) < 2) {
    throw invalidParameter('unexpected "=" while decoding base64 sequence');
  }
  if (symbols.length % 4 === 0) return bytesOf(symbols, "base64");
  throw invalidParameter("invalid base64 end sequence", {
    hint: 'The text is cut short or damaged, or lacks its final "=".',
  });
}

const FORMATS = new Map<string, Codec>([
  ["hex", { toText: encodeHex, toBytes: decodeHex }],
  ["escape", { toText: (bytes) => encodeEscapes(bytes, /[\0\x80-\xff]/g), toBytes: decodeEscapes }],
  ["base64", {
    toText: (bytes) => bufferOf(bytes).toString("base64").replace(/[^=]{76}/g, "$&\n"),
    toBytes: decodeBase64,
  }],
]);

function formatNamed(name: string): Codec {
  return FORMATS.get(name.toLowerCase()) ??
    raise(invalidParameter(`unrecognized encoding: "${name}"`));
}

function encodingNamed(name: string): Codec {
  const known = encodingName(name);
  if (!known) throw invalidParameter(`invalid encoding name "${name}"`);
  return encodingOf(known) ?? { toText: decodeUtf8, toBytes: encodeUtf8 };
}

function checkIndex(index: Exact, count: number): number {
  if (index >= 0 && index < count) return Number(index);
  throw new SqlError("2202E", `index ${index} out of valid range, 0..${count - 1}`);
}

export function checkBit(bit: number): number {
  return bit === 0 || bit === 1 ? bit : raise(invalidParameter("new bit must be 0 or 1"));
}

export function digest(algorithm: string, data: string | Uint8Array): Uint8Array {
  return new Uint8Array(createHash(algorithm).update(data).digest());
}

const FIRST_HIGH_BYTE = 0x80;
const NO_LETTERS = " ".repeat(32);
const WESTERN = "  AAAAACEEEEIIII NOOOOOxOUUUUYTBaaaaaaaceeeeiiii nooo";
const CENTRAL = "  AAALCCCEEEEIIDDNNOOOOxRUUUUYTBraaaalccceeeeiiddnnoo";
/** The character for each high byte, as far as text in UTF-8 can contain it. */
const REPLACEMENTS: Record<string, string> = {
  LATIN1: `${NO_LETTERS}  cL Y  "Ca  -R     'u .,      ?${WESTERN}`,
  LATIN2: `${NO_LETTERS} A L LS "SSTZ-ZZ a,l'ls ,sstz"zz${CENTRAL}`,
  LATIN9: `${NO_LETTERS}  cL YS sCa  -R     Zu .z   EeY?${WESTERN}`,
  WIN1250: `  ' "    %S<STZZ \`'"".--  s>stzz   L A  "CS  -RZ  ,l'u .,as L"lz${CENTRAL}`,
};

/** As in PostgreSQL, the bytes of the text are taken to be in the encoding. They are not converted. */
function toAscii(text: string, given: string | number = "UTF8"): string {
  const encoding = typeof given === "string" ? findEncodingName(given) : ENCODING_NAMES[given];
  if (!encoding) {
    const form = typeof given === "string" ? "name" : "code";
    throw new SqlError("42704", `${given} is not a valid encoding ${form}`);
  }
  const table = REPLACEMENTS[encoding];
  if (!table) {
    throw new SqlError("0A000", `encoding conversion from ${encoding} to ASCII not supported`);
  }
  const replace = (byte: number) => table.charCodeAt(byte - FIRST_HIGH_BYTE);
  return Buffer.from(text).map((byte) => byte < FIRST_HIGH_BYTE ? byte : replace(byte)).toString();
}

function defineAscii(library: Library): void {
  library.scalar("to_ascii(text [, name]) -> text", toAscii);
  library.scalar("to_ascii(text, int4) -> text", toAscii);
}

export function defineByteaFunctions(library: Library): void {
  defineAscii(library);
  defineSequence<Uint8Array>(library, "bytea", {
    length: (bytes) => bytes.length,
    slice: (bytes, start, end) => bytes.slice(start, end),
    concat: concatBytes,
    position: (bytes, part) => bufferOf(bytes).indexOf(part) + 1,
  });
  library.scalar("bytea || bytea -> bytea", (a, b) => concatBytes([a, b]));
  library.scalar("octet_length(bytea) -> int4", (bytes) => bytes.length);
  library.scalar("bit_length(bytea) -> int4", (bytes) => bytes.length * 8);
  library.scalar(
    "bit_count(bytea) -> int8",
    (bytes: Uint8Array) =>
      bytes.reduce((count, byte) => count + byte.toString(2).replaceAll("0", "").length, 0),
  );
  for (const [name, leading, trailing] of TRIMS) {
    library.scalar(
      `${name}(bytea, bytea) -> bytea`,
      (bytes: Uint8Array, unwanted) =>
        bytes.slice(...trimmedRange(bytes, unwanted, leading, trailing)),
    );
  }
  library.scalar(
    "get_byte(bytea, int4) -> int4",
    (bytes, index) => bytes[checkIndex(index, bytes.length)],
  );
  library.scalar(
    "set_byte(bytea, int4, int4) -> bytea",
    (bytes: Uint8Array, index, byte) => bytes.with(checkIndex(index, bytes.length), byte),
  );
  library.scalar(
    "get_bit(bytea, int8) -> int4",
    (bytes, index) => bytes[checkIndex(index, bytes.length * 8) >> 3] >> index % 8 & 1,
  );
  library.scalar("set_bit(bytea, int8, int4) -> bytea", (bytes: Uint8Array, index, bit) => {
    const at = checkIndex(index, bytes.length * 8) >> 3;
    return bytes.with(at, bytes[at]! & ~(1 << index % 8) | checkBit(bit) << index % 8);
  });
  library.scalar(
    "encode(bytea, text) -> text",
    (bytes, format) => formatNamed(format).toText(bytes),
  );
  library.scalar(
    "decode(text, text) -> bytea",
    (text, format) => formatNamed(format).toBytes(text),
  );
  library.scalar(
    "convert_from(bytea, name) -> text",
    (bytes, name) => encodingNamed(name).toText(bytes),
    STABLE,
  );
  library.scalar(
    "convert_to(text, name) -> bytea",
    (text, name) => encodingNamed(name).toBytes(text),
    STABLE,
  );
  library.scalar(
    "convert(bytea, name, name) -> bytea",
    (bytes, from, to) => encodingNamed(to).toBytes(encodingNamed(from).toText(bytes)),
    STABLE,
  );
  library.scalar(
    "length(bytea, name) -> int4",
    (bytes, name) => characterCount(encodingNamed(name).toText(bytes)),
    STABLE,
  );
  for (const type of ["text", "bytea"]) {
    library.scalar(`md5(${type}) -> text`, (data) => createHash("md5").update(data).digest("hex"));
  }
  for (const name of ["sha224", "sha256", "sha384", "sha512"]) {
    library.scalar(`${name}(bytea) -> bytea`, (data) => digest(name, data));
  }
}
