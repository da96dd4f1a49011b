/** Finds the time that a line states, in the formats that programs commonly write. */
import { tryParseJson } from "../../../_internal/is_json.ts";
import { stripEscapes } from "../format_line.ts";
import { findInJson } from "../logql/_fields.ts";
import { monthOf, readBsdTime } from "../syslog/parse.ts";

/** Epoch milliseconds, and the nanoseconds beyond them. */
export type Stamp = readonly [ms: number, ns: number];

/** ISO 8601 and its relatives: with a space, with slashes (nginx, Go), with a comma (Python, Java). */
const ISO = /^\[?(\d{4})[-/](\d\d)[-/](\d\d)[T ](\d\d?):(\d\d):(\d\d)(?:[.,](\d{1,9})\d*)?/;
const MERIDIEM = /[ \u00a0\u202f]?([ap])(?:m\b(?![-/=']|\.\w)|\.m\.)/iy;
const ZONE = /( ?)(?:(?:UTC|GMT)([+-]\d\d?(?::?\d\d)?)|([+-]\d\d(?::?\d\d)?)|Z|UTC|GMT)\b/y;
/** After a space, `+12` may begin the message. It is a zone before a bracket or a level, as in PostgreSQL's log. */
const AFTER_SHORT_ZONE = /^(?:$|\]|:? \[|:? [A-Z]{3,}\b)/;
const MIN_OFFSET_MINUTES = -12 * 60, MAX_OFFSET_MINUTES = 14 * 60;
/** The Common Log Format of web servers. */
const COMMON = /(?:^|\[)(\d\d)\/([A-Z][a-z]{2})\/(\d{4}):(\d\d):(\d\d):(\d\d) ([+-]\d{4})/;
const EPOCH = /^(\d{10})(?:\.?(\d{1,9}))?$/;
const TIME_KEY = /^(?:time|ts|t)="?((?<=")[^"]+|[^\s"]+)/;
/** The keys of JSON lines that hold their time, by preference. */
export const TIME_FIELDS: readonly string[] = ["time", "timestamp", "@timestamp", "ts"];
/** A line's own time comes early in it; one further on belongs to its message. */
const SEARCHED_LENGTH = 128;

export function stampOf(timeNs: bigint): Stamp {
  return [Number(timeNs / 1_000_000n), Number(timeNs % 1_000_000n)];
}

function withFraction(wholeMs: number, digits = ""): Stamp {
  const ns = Number(digits.padEnd(9, "0"));
  return [wholeMs + Math.floor(ns / 1e6), ns % 1e6];
}

type Parts = [
  year: number,
  month: number,
  day: number,
  hour: number,
  minute: number,
  second: number,
];

/** Reads an offset such as `+02`, `-0530` or `+1:00`, unless no zone has it. */
function offsetMinutesOf(zone: string): number | undefined {
  const [, hours, minutes = "00"] = /^.(\d\d??):?(00|15|30|45)?$/.exec(zone) ?? [];
  const offset = (zone[0] === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes));
  return offset >= MIN_OFFSET_MINUTES && offset <= MAX_OFFSET_MINUTES ? offset : undefined;
}

/** Reads the zone at a place as its offset in minutes. A telephone number or an amount is not one. */
function readZone(text: string, at: number): number | undefined {
  ZONE.lastIndex = at;
  const match = ZONE.exec(text);
  if (match === null) return undefined;
  const [, space, afterName, bare] = match, zone = afterName ?? bare;
  if (zone === undefined) return 0;
  if (space && bare && !bare.includes(":")) {
    const rest = text.slice(ZONE.lastIndex, ZONE.lastIndex + SEARCHED_LENGTH);
    if (/^(?:[.,/-]\d|%)/.test(rest)) return undefined;
    const isShort = bare.length === "+00".length,
      mayBeNumber = bare[1] !== "0" || /^ \d/.test(rest);
    if (isShort && mayBeNumber && !AFTER_SHORT_ZONE.test(rest)) return undefined;
  }
  return offsetMinutesOf(zone);
}

/** Reads AM or PM at a place. Returns the hour of the 24-hour clock, and where the text goes on. */
function readMeridiem(text: string, at: number, hour: number): [hour: number, end: number] {
  MERIDIEM.lastIndex = at;
  const letter = MERIDIEM.exec(text)?.[1];
  if (letter === undefined) return [hour, at];
  const isOfHalfDay = hour >= 1 && hour <= 12;
  return [isOfHalfDay ? hour % 12 + (/p/i.test(letter) ? 12 : 0) : hour, MERIDIEM.lastIndex];
}

/** Without an offset, the time is local. */
function toMs(parts: Parts, offsetMinutes: number | undefined): number | undefined {
  const [year, month, day, hour, minute, second] = parts;
  const isValid = year > 1970 && year < 2200 && month >= 0 && month < 12 && day >= 1 && day <= 31 &&
    hour < 24 && minute < 60 && second <= 60;
  if (!isValid) return undefined;
  if (offsetMinutes === undefined) return +new Date(year, month, day, hour, minute, second);
  return Date.UTC(year, month, day, hour, minute - offsetMinutes, second);
}

/** Reads the time of RFC 3164, which some programs follow with AM or PM. */
function readBsd(text: string, nowMs: number, isUtc: boolean): Stamp | undefined {
  const bsd = readBsdTime(text, nowMs, isUtc);
  if (bsd === undefined) return undefined;
  const at = text.indexOf(":") - 2, written = Number(text.slice(at, at + 2));
  const [hour] = readMeridiem(text, bsd.length, written);
  if (hour === written) return stampOf(bsd.timeNs);
  const whole = text.slice(0, at) + String(hour).padStart(2, "0") + text.slice(at + 2, bsd.length);
  return stampOf(readBsdTime(whole, nowMs, isUtc)!.timeNs);
}

/** Reads a time at the start of a text, or a web server's within it. */
function readWritten(text: string, nowMs: number, isUtc: boolean): Stamp | undefined {
  const iso = ISO.exec(text);
  if (iso !== null) {
    const [hour, end] = readMeridiem(text, iso[0].length, +iso[4]!);
    const parts: Parts = [+iso[1]!, +iso[2]! - 1, +iso[3]!, hour, +iso[5]!, +iso[6]!];
    const ms = toMs(parts, readZone(text, end) ?? (isUtc ? 0 : undefined));
    return ms === undefined ? undefined : withFraction(ms, iso[7]);
  }
  const bsd = readBsd(text, nowMs, isUtc);
  if (bsd !== undefined) return bsd;
  const web = COMMON.exec(text.slice(0, SEARCHED_LENGTH));
  if (web === null) return undefined;
  const offset = offsetMinutesOf(web[7]!);
  if (offset === undefined) return undefined;
  const ms = toMs([+web[3]!, monthOf(web[2]!), +web[1]!, +web[4]!, +web[5]!, +web[6]!], offset);
  return ms === undefined ? undefined : [ms, 0];
}

/** Reads the value of a time field, which may also count from 1970 in any unit down to nanoseconds. */
export function readTimeField(text: string, nowMs: number, isUtc: boolean): Stamp | undefined {
  const epoch = EPOCH.exec(text);
  return epoch ? withFraction(Number(epoch[1]) * 1000, epoch[2]) : readWritten(text, nowMs, isUtc);
}

/** Parses a line that is a JSON object. */
export function parseObject(line: string): Record<string, unknown> | undefined {
  return line[0] === "{" ? tryParseJson(line) : undefined;
}

/**
 * The text of a scalar in the object that `line` holds. A number has the digits of the line, which
 * takes a second look at it; a time needs that only if it is not a safe integer.
 */
export function jsonField(
  line: string,
  object: Record<string, unknown>,
  name: string,
  isTime = false,
): string | undefined {
  const path: (string | number)[] = [];
  let value: unknown = object;
  for (const key of Object.hasOwn(object, name) ? [name] : name.split(".")) {
    if (typeof value !== "object" || value === null || !Object.hasOwn(value, key)) return undefined;
    path.push(Array.isArray(value) ? Number(key) : key);
    value = (value as Record<string, unknown>)[key];
  }
  if (typeof value === "object") return undefined;
  if (typeof value !== "number" || (isTime && Number.isSafeInteger(value))) return String(value);
  return findInJson(line, path) || String(value);
}

/** Finds the time of a line of any format, also in colour. */
export function findTime(text: string, nowMs: number, isUtc: boolean): Stamp | undefined {
  const line = stripEscapes(text), object = parseObject(line);
  const field = object
    ? TIME_FIELDS.map((name) => jsonField(line, object, name, true)).find((it) => it !== undefined)
    : TIME_KEY.exec(line)?.[1];
  if (field !== undefined) return readTimeField(field, nowMs, isUtc);
  return object ? undefined : readWritten(line, nowMs, isUtc);
}
