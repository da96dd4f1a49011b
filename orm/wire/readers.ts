import { DatabaseError } from "../errors.ts";
import { parseExactly } from "../base/json_numbers.ts";
import { type Bytes, malformed, readText } from "./bytes.ts";
import { Interval, Range } from "./values.ts";
import { readBinaryBytea, type Reader, size } from "./plain_readers.ts";
import { MAX_DIMENSIONS, readPart } from "./array_text.ts";
import { readInterval, refuseStyle } from "./interval_text.ts";

const DATE_STYLE = "DateStyle to ISO";

function readDate(text: string): string {
  return /^(?:\d{4}|-?infinity)/.test(text) ? text : refuseStyle(text, DATE_STYLE);
}

/** The days from 1970-01-01 to 2000-01-01, from which PostgreSQL counts. */
const EPOCH_DAYS = 10_957;
/** The same in milliseconds. */
export const EPOCH_MS: number = EPOCH_DAYS * 86_400_000;
const MAX_INT64 = 0x7fffffffffffffffn;
const MIN_INT64 = -0x8000000000000000n;
const MAX_INT32 = 0x7fffffff;
const MIN_INT32 = -0x80000000;

function dateOf(timeMs: number, text: () => string): Date {
  const date = new Date(timeMs);
  if (Number.isNaN(date.getTime())) {
    throw new DatabaseError("bad_value", `Cannot read ${text()} as a Date: it is out of its range`);
  }
  return date;
}

/** A year as PostgreSQL prints it: at least four digits, BC without a year zero. */
function padYear(year: number): string {
  return String(year > 0 ? year : 1 - year).padStart(4, "0");
}

/** The calendar date of a number of days since 1970, as PostgreSQL prints it. */
function formatDate(days: number): string {
  // Howard Hinnant's algorithm: PostgreSQL's dates reach past the range of Date.
  const shifted = days + 719_468;
  const era = Math.floor(shifted / 146_097);
  const dayOfEra = shifted - era * 146_097;
  const yearOfEra = Math.floor(
    (dayOfEra - Math.floor(dayOfEra / 1460) + Math.floor(dayOfEra / 36_524) -
      Math.floor(dayOfEra / 146_096)) / 365,
  );
  const dayOfYear = dayOfEra - (365 * yearOfEra + Math.floor(yearOfEra / 4) -
    Math.floor(yearOfEra / 100));
  const monthIndex = Math.floor((5 * dayOfYear + 2) / 153);
  const day = dayOfYear - Math.floor((153 * monthIndex + 2) / 5) + 1;
  const month = monthIndex < 10 ? monthIndex + 3 : monthIndex - 9;
  const year = yearOfEra + era * 400 + (month <= 2 ? 1 : 0);
  const text = `${padYear(year)}-${String(month).padStart(2, "0")}-${String(day).padStart(2, "0")}`;
  return year > 0 ? text : `${text} BC`;
}

const TIMESTAMP =
  /^(\d{4,7})-(\d\d)-(\d\d)(?: (\d\d):(\d\d):(\d\d)(?:\.(\d{1,6}))?([+-]\d\d(?::\d\d)?(?::\d\d)?)?)?( BC)?$/;

function readTimestamp(text: string): Date | number {
  const parts = TIMESTAMP.exec(text);
  if (parts === null) {
    if (text === "infinity") return Infinity;
    if (text === "-infinity") return -Infinity;
    refuseStyle(text, DATE_STYLE);
  }
  const [, year, month, day, hours = 0, minutes = 0, seconds = 0, fraction = "", zone, before] =
    parts;
  const date = new Date(0);
  const fullYear = before === undefined ? Number(year) : 1 - Number(year);
  date.setUTCFullYear(fullYear, Number(month) - 1, Number(day));
  let timeMs = date.getTime() + Number(hours) * 3_600_000 + Number(minutes) * 60_000 +
    Number(seconds) * 1000 + Number(fraction.padEnd(3, "0").slice(0, 3));
  if (zone !== undefined) {
    const [zoneHours = 0, zoneMinutes = 0, zoneSeconds = 0] = zone.slice(1).split(":").map(Number);
    const offset = (zoneHours * 3600 + zoneMinutes * 60 + zoneSeconds) * 1000;
    timeMs -= zone[0] === "-" ? -offset : offset;
  }
  return dateOf(timeMs, () => text);
}

function readBinaryTimestamp(bytes: Bytes, start: number, end: number): Date | number {
  size(start, end, 8);
  const high = bytes.readInt32BE(start);
  const low = bytes.readUInt32BE(start + 4);
  // Within 2^52 microseconds of 2000, from 1857 to 2142, a double is exact.
  if (high > -0x100000 && high < 0x100000) {
    return new Date(Math.floor((high * 0x100000000 + low) / 1000) + EPOCH_MS);
  }
  const micros = bytes.readBigInt64BE(start);
  if (micros === MAX_INT64) return Infinity;
  if (micros === MIN_INT64) return -Infinity;
  const timeMs = micros >= 0n ? micros / 1000n : -((-micros + 999n) / 1000n);
  return dateOf(Number(timeMs) + EPOCH_MS, () => `${micros} microseconds after 2000`);
}

function readBinaryDate(bytes: Bytes, start: number, end: number): string {
  size(start, end, 4);
  const days = bytes.readInt32BE(start);
  if (days === MAX_INT32) return "infinity";
  if (days === MIN_INT32) return "-infinity";
  return formatDate(days + EPOCH_DAYS);
}

function formatTime(micros: bigint): string {
  const two = (value: bigint) => String(value).padStart(2, "0");
  const fraction = micros % 1_000_000n;
  const seconds = micros / 1_000_000n;
  const text = `${two(seconds / 3600n)}:${two(seconds / 60n % 60n)}:${two(seconds % 60n)}`;
  return fraction === 0n ? text : `${text}.${String(fraction).padStart(6, "0").replace(/0+$/, "")}`;
}

function readBinaryTime(bytes: Bytes, start: number, end: number): string {
  size(start, end, 8);
  return formatTime(bytes.readBigInt64BE(start));
}

function readBinaryTimeTz(bytes: Bytes, start: number, end: number): string {
  size(start, end, 12);
  // Seconds west of Greenwich.
  const west = bytes.readInt32BE(start + 8);
  const offset = Math.abs(west);
  const two = (value: number) => String(Math.floor(value)).padStart(2, "0");
  let zone = `${west > 0 ? "-" : "+"}${two(offset / 3600)}`;
  if (offset % 3600 !== 0) zone += `:${two(offset % 3600 / 60)}`;
  if (offset % 60 !== 0) zone += `:${two(offset % 60)}`;
  return formatTime(bytes.readBigInt64BE(start)) + zone;
}

/** Infinite intervals (PostgreSQL 17) read as numbers, like infinite timestamps. */
function readAnyInterval(text: string): Interval | number {
  return text === "infinity" ? Infinity : text === "-infinity" ? -Infinity : readInterval(text);
}

function readBinaryInterval(bytes: Bytes, start: number, end: number): Interval | number {
  size(start, end, 16);
  const micros = bytes.readBigInt64BE(start);
  const days = bytes.readInt32BE(start + 8);
  const months = bytes.readInt32BE(start + 12);
  if (months === MAX_INT32 && days === MAX_INT32 && micros === MAX_INT64) return Infinity;
  if (months === MIN_INT32 && days === MIN_INT32 && micros === MIN_INT64) return -Infinity;
  return new Interval(months, days, micros);
}

/** Digits of base 10,000, from the weight down. */
function readBinaryNumeric(bytes: Bytes, start: number, end: number): string {
  if (end - start < 8) malformed("a numeric is too short");
  const count = bytes.readUInt16BE(start);
  const weight = bytes.readInt16BE(start + 2);
  const sign = bytes.readUInt16BE(start + 4);
  const scale = bytes.readUInt16BE(start + 6);
  size(start, end, 8 + count * 2);
  if (sign === 0xc000) return "NaN";
  if (sign === 0xd000) return "Infinity";
  if (sign === 0xf000) return "-Infinity";
  const digit = (index: number): string => {
    const value = index < 0 || index >= count ? 0 : bytes.readUInt16BE(start + 8 + index * 2);
    return String(value).padStart(4, "0");
  };
  let whole = "";
  for (let i = 0; i <= weight; i++) whole += digit(i);
  whole = whole.replace(/^0+(?=\d)/, "") || "0";
  let fraction = "";
  for (let i = weight + 1; fraction.length < scale; i++) fraction += digit(i);
  const text = scale === 0 ? whole : `${whole}.${fraction.slice(0, scale)}`;
  return sign === 0x4000 ? `-${text}` : text;
}

const HEX: string[] = Array.from({ length: 256 }, (_, i) => i.toString(16).padStart(2, "0"));

function readBinaryUuid(bytes: Bytes, start: number, end: number): string {
  size(start, end, 16);
  let text = "";
  for (let i = 0; i < 16; i++) {
    text += (i === 4 || i === 6 || i === 8 || i === 10 ? "-" : "") + HEX[bytes[start + i]!]!;
  }
  return text;
}

function parseJson(text: string): unknown {
  try {
    return parseExactly(text);
  } catch (cause) {
    throw new DatabaseError("bad_value", "Cannot read a JSON value", { cause });
  }
}

function readBinaryJsonb(bytes: Bytes, start: number, end: number): unknown {
  if (end === start || bytes[start] !== 1) malformed("a jsonb has an unknown version");
  return parseJson(readText(bytes, start + 1, end));
}

/** Reads inet and cidr: family, prefix length, whether it is a cidr, count of bytes, the bytes. */
function readBinaryInet(bytes: Bytes, start: number, end: number): string {
  if (end - start < 4) malformed("an inet is too short");
  const family = bytes[start]!;
  const prefix = bytes[start + 1]!;
  const isCidr = bytes[start + 2] === 1;
  const count = bytes[start + 3]!;
  size(start, end, 4 + count);
  const v4 = family === 2;
  if (count !== (v4 ? 4 : 16)) malformed("an inet has a wrong length");
  const address = bytes.subarray(start + 4, end);
  let text: string;
  if (v4) text = address.join(".");
  else {
    const groups: number[] = [];
    for (let i = 0; i < 16; i += 2) groups.push(address.readUInt16BE(i));
    text = formatIpv6(groups);
  }
  return isCidr || prefix !== count * 8 ? `${text}/${prefix}` : text;
}

/** As PostgreSQL prints it (RFC 5952, with the dotted tail of a mapped address). */
function formatIpv6(groups: readonly number[]): string {
  let bestAt = -1;
  let bestLength = 1;
  for (let i = 0; i < 8; i++) {
    let length = 0;
    while (i + length < 8 && groups[i + length] === 0) length++;
    if (length > bestLength) {
      bestAt = i;
      bestLength = length;
    }
  }
  const hex = groups.map((group) => group.toString(16));
  const mapped = bestAt === 0 &&
    (bestLength === 6 || (bestLength === 5 && groups[5] === 0xffff));
  if (mapped) {
    const [high = 0, low = 0] = groups.slice(6);
    hex.splice(6, 2, `${high >> 8}.${high & 255}.${low >> 8}.${low & 255}`);
  }
  if (bestAt < 0) return hex.join(":");
  return `${hex.slice(0, bestAt).join(":")}::${hex.slice(bestAt + bestLength).join(":")}`;
}

function readBinaryMac(bytes: Bytes, start: number, end: number): string {
  if (end - start !== 6 && end - start !== 8) malformed("a macaddr has a wrong length");
  return Array.from(bytes.subarray(start, end), (byte) => HEX[byte]!).join(":");
}

function readBinaryBits(bytes: Bytes, start: number, end: number): string {
  if (end - start < 4) malformed("a bit string is too short");
  const count = bytes.readInt32BE(start);
  size(start, end, 4 + Math.ceil(count / 8));
  let text = "";
  for (let i = start + 4; i < end; i++) text += bytes[i]!.toString(2).padStart(8, "0");
  return text.slice(0, count);
}

const same = (text: string): string => text;

/** Types whose two forms are the same text. */
export const TEXT: Reader = { text: same, binary: readText, inline: "text" };

/** The readers of the built-in types that are not plain, by name; any other is read as text. */
export const READERS: Readonly<Record<string, Reader>> = {
  numeric: { text: same, binary: readBinaryNumeric },
  text: TEXT,
  varchar: TEXT,
  bpchar: TEXT,
  name: TEXT,
  char: TEXT,
  unknown: TEXT,
  cstring: TEXT,
  xml: TEXT,
  json: { text: parseJson, binary: (bytes, start, end) => parseJson(readText(bytes, start, end)) },
  jsonb: { text: parseJson, binary: readBinaryJsonb },
  uuid: { text: same, binary: readBinaryUuid },
  date: { text: readDate, binary: readBinaryDate },
  time: { text: same, binary: readBinaryTime },
  timetz: { text: same, binary: readBinaryTimeTz },
  timestamp: { text: readTimestamp, binary: readBinaryTimestamp, prefersBinary: true },
  timestamptz: { text: readTimestamp, binary: readBinaryTimestamp, prefersBinary: true },
  interval: { text: readAnyInterval, binary: readBinaryInterval },
  inet: { text: same, binary: readBinaryInet },
  cidr: { text: same, binary: readBinaryInet },
  macaddr: { text: same, binary: readBinaryMac },
  macaddr8: { text: same, binary: readBinaryMac },
  bit: { text: same, binary: readBinaryBits },
  varbit: { text: same, binary: readBinaryBits },
  void: { text: () => undefined, binary: () => undefined },
};

/** Reads an array's binary form: dimensions, flags, the elements' type, sizes, elements. */
export function readArrayBinary(
  bytes: Bytes,
  start: number,
  end: number,
  element: NonNullable<Reader["binary"]>,
): unknown[] {
  if (end - start < 12) malformed("an array is too short");
  const dimensions = bytes.readInt32BE(start);
  if (dimensions === 0) return [];
  if (dimensions < 0 || dimensions > MAX_DIMENSIONS || end - start < 12 + dimensions * 8) {
    malformed("an array has impossible dimensions");
  }
  const sizes: number[] = [];
  let total = 1;
  for (let i = 0; i < dimensions; i++) {
    const count = bytes.readInt32BE(start + 12 + i * 8);
    total *= count;
    // Each element has at least its length.
    if (count < 0 || total * 4 > end - start) malformed("an array is larger than its bytes");
    sizes.push(count);
  }
  let at = start + 12 + dimensions * 8;
  const build = (depth: number): unknown[] => {
    const count = sizes[depth]!;
    const values = new Array<unknown>(count);
    for (let i = 0; i < count; i++) {
      if (depth + 1 < dimensions) values[i] = build(depth + 1);
      else {
        const [from, to] = sized(bytes, at, end);
        values[i] = from < 0 ? null : element(bytes, from, to);
        at = to;
      }
    }
    return values;
  };
  const values = build(0);
  if (at !== end) malformed("an array goes on");
  return values;
}

/** Where the value is whose length is here, and where it ends; from -1 for NULL. */
function sized(bytes: Bytes, at: number, end: number): [number, number] {
  if (end - at < 4) malformed("a value has no length");
  const length = bytes.readInt32BE(at);
  if (length === -1) return [-1, at + 4];
  if (length < 0 || length > end - at - 4) malformed("a value is longer than its message");
  return [at + 4, at + 4 + length];
}

type Bounds = "[]" | "[)" | "(]" | "()";

/** Reads a range's text form from `from` on; gives it and where it ends. */
function readRangeAt(
  text: string,
  from: number,
  bound: (text: string) => unknown,
): [Range, number] {
  const opening = text[from];
  if (opening !== "[" && opening !== "(") malformed("a range does not begin with a bracket");
  const [lower, comma] = readPart(text, from + 1, ",");
  if (text[comma] !== ",") malformed("a range has no comma");
  const [upper, end] = readPart(text, comma + 1, ")]");
  const closing = text[end];
  if (closing !== "]" && closing !== ")") malformed("a range has no end");
  const read = (part: string | null): unknown => part === null ? null : bound(part);
  return [new Range(read(lower), read(upper), `${opening}${closing}` as Bounds), end + 1];
}

/** Reads a range's text form: `[1,5)`, `empty`. */
export function readRangeText(text: string, bound: (text: string) => unknown): Range {
  if (text === "empty") return new Range(null, null, "empty");
  const [range, end] = readRangeAt(text, 0, bound);
  if (end !== text.length) malformed("a range goes on");
  return range;
}

/** Reads a range's binary form: flags and the bounds that are there. */
export function readRangeBinary(
  bytes: Bytes,
  start: number,
  end: number,
  bound: NonNullable<Reader["binary"]>,
): Range {
  if (start >= end) malformed("a range is too short");
  const flags = bytes[start]!;
  if (flags & 1) return new Range(null, null, "empty");
  let at = start + 1;
  const read = (infinite: number): unknown => {
    if (flags & infinite) return null;
    const [from, to] = sized(bytes, at, end);
    at = to;
    return from < 0 ? null : bound(bytes, from, to);
  };
  const lower = read(8);
  const upper = read(16);
  if (at !== end) malformed("a range goes on");
  return new Range(lower, upper, `${flags & 2 ? "[" : "("}${flags & 4 ? "]" : ")"}` as Bounds);
}

/** Reads a multirange's text form: `{[1,3),[5,7)}`. */
export function readMultirangeText(text: string, bound: (text: string) => unknown): Range[] {
  if (text[0] !== "{") malformed("a multirange does not begin with a brace");
  const ranges: Range[] = [];
  let at = 1;
  while (text[at] !== "}") {
    const [range, end] = readRangeAt(text, at, bound);
    ranges.push(range);
    at = text[end] === "," ? end + 1 : end;
  }
  return ranges;
}

/** Reads a multirange's binary form: how many ranges, and each with its length. */
export function readMultirangeBinary(
  bytes: Bytes,
  start: number,
  end: number,
  bound: NonNullable<Reader["binary"]>,
): Range[] {
  if (end - start < 4) malformed("a multirange is too short");
  const count = bytes.readInt32BE(start);
  const ranges: Range[] = [];
  let at = start + 4;
  for (let i = 0; i < count; i++) {
    const [from, to] = sized(bytes, at, end);
    if (from < 0) malformed("a multirange has a NULL");
    ranges.push(readRangeBinary(bytes, from, to, bound));
    at = to;
  }
  if (at !== end) malformed("a multirange goes on");
  return ranges;
}

/** Splits a composite's text form, `(1,"a b",)`, into its fields. */
export function readRecordText(text: string): (string | null)[] {
  if (text[0] !== "(" || text.at(-1) !== ")") malformed("a record has no parentheses");
  const fields: (string | null)[] = [];
  if (text === "()") return fields;
  for (let at = 1;;) {
    // A field may hold a part in quotes anywhere; PostgreSQL prints all of it or nothing in them.
    const [field, end] = readPart(text, at, ",)");
    fields.push(field);
    if (text[end] === ")") {
      if (end !== text.length - 1) malformed("a record goes on");
      return fields;
    }
    if (text[end] !== ",") malformed("a record has no end");
    at = end + 1;
  }
}

/** Reads a composite's binary form: how many fields; each with its type and its length. */
export function readRecordBinary(
  bytes: Bytes,
  start: number,
  end: number,
  field: (oid: number) => Reader["binary"],
): unknown[] {
  if (end - start < 4) malformed("a record is too short");
  const count = bytes.readInt32BE(start);
  const values: unknown[] = [];
  let at = start + 4;
  for (let i = 0; i < count; i++) {
    if (end - at < 8) malformed("a record is too short");
    const oid = bytes.readUInt32BE(at);
    const [from, to] = sized(bytes, at + 4, end);
    const read = field(oid);
    values.push(
      from < 0
        ? null
        : read === undefined
        ? readBinaryBytea(bytes, from, to)
        : read(bytes, from, to),
    );
    at = to;
  }
  if (at !== end) malformed("a record goes on");
  return values;
}
