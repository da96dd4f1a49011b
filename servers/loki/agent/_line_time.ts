/** Finds the time that a line states, in the formats that programs commonly write. */
import { tryParseJson } from "../../../_internal/is_json.ts";
import type { TimeZone } from "../../../_internal/time_zone.ts";
import {
  compileLayout,
  type Stamp,
  type TimeReader,
  toStamp,
  withFraction,
} from "../../common/go_time_layout.ts";
import { stripEscapes } from "../format_line.ts";
import { findInJson, type JsonPath } from "../logql/fields.ts";
import { BSD_TIME } from "../syslog/parse.ts";
import { WORDS, ZONE_OFFSETS } from "./_zone_names.ts";

export type { Stamp };

/** How a source's times are read. */
export interface TimeRules {
  /** The zone of times that name none. Default: this machine's. */
  readonly zone?: TimeZone | undefined;
  /** Finds a time in the format that the configuration gives. */
  readonly layout?: TimeReader | undefined;
}

/** ISO 8601 and its relatives: with a space, with slashes (nginx, Go), with a comma (Python, Java). */
const ISO =
  /^\[?(?<year>\d{4})[-/](?<month>\d\d)[-/](?<day>\d\d)[T ](?<hour>\d\d?):(?<minute>\d\d):(?<second>\d\d)(?:[.,](?<fraction>\d+))?/;
const MERIDIEM = /[ \u00a0\u202f]?([ap])(?:m\b(?![-/=']|\.\w)|\.m\.)/iy;
const ZONE = /( ?)(?:(?:UTC|GMT)([+-]\d\d?(?::?\d\d)?)|([+-]\d\d(?::?\d\d)?)|Z|UTC|GMT)\b/y;
/** After a space, `+12` may begin the message. It is a zone before a bracket or a level, as in PostgreSQL's log. */
const AFTER_SHORT_ZONE = /^(?:$|\]|:? \[|:? [A-Z]{3,}\b)/;
const ZONE_NAME = / ([A-Zh]{3,4})(?![\w=/+-])/y;
const MIN_OFFSET_MINUTES = -12 * 60, MAX_OFFSET_MINUTES = 14 * 60;
/** The Common Log Format of web servers. */
const COMMON = /(?:^|\[)(\d\d\/[A-Z][a-z]{2}\/2[01][\d:]{11} [+-]\d{4})/;
const COMMON_LAYOUT = compileLayout("02/Jan/2006:15:04:05 -0700");
const EPOCH = /^(\d{10})(?:\.?(\d{1,9}))?$/;
const TIME_KEY = /^(?:time|ts|t)="?((?<=")[^"]+|[^\s"]+)/;
/** The keys of JSON lines that hold their time, by preference. */
export const TIME_FIELDS: readonly string[] = ["time", "timestamp", "@timestamp", "ts"];
/** A line's own time comes early in it; one further on belongs to its message. */
const SEARCHED_LENGTH = 128;

export function stampOf(timeNs: bigint): Stamp {
  return [Number(timeNs / 1_000_000n), Number(timeNs % 1_000_000n)];
}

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

/** Reads a name such as `CET` at a place, as the offsets in minutes that it can mean. */
function readZoneName(text: string, at: number): number[] | undefined {
  ZONE_NAME.lastIndex = at;
  const name = ZONE_NAME.exec(text)?.[1];
  if (name === undefined) return undefined;

  const isWord = WORDS.includes(name) && !AFTER_SHORT_ZONE.test(text.slice(ZONE_NAME.lastIndex));
  return isWord ? undefined : ZONE_OFFSETS.get(name);
}

/** Reads AM or PM at a place. Returns the hour of the 24-hour clock, and where the text goes on. */
function readMeridiem(text: string, at: number, hour: number): [hour: number, end: number] {
  MERIDIEM.lastIndex = at;
  const letter = MERIDIEM.exec(text)?.[1];
  if (letter === undefined) return [hour, at];
  const isOfHalfDay = hour >= 1 && hour <= 12;
  return [isOfHalfDay ? hour % 12 + (/p/i.test(letter) ? 12 : 0) : hour, MERIDIEM.lastIndex];
}

/** Reads a time at the start of a text, or a web server's within it. */
function readWritten(text: string, nowMs: number, zone?: TimeZone): Stamp | undefined {
  const iso = ISO.exec(text), match = iso ?? BSD_TIME.exec(text);
  if (match === null) return readCommon(text.slice(0, SEARCHED_LENGTH), nowMs);
  const found = match.groups!, year = Number(found.year);
  if (year <= 1970 || year >= 2200) return undefined;
  const [hour, end] = readMeridiem(text, match[0].length, Number(found.hour));
  found.hour = String(hour);
  const stampAt = (offsetMinutes: number) =>
    toStamp(found, nowMs, { isFixed: true, offsetAt: () => 60_000 * offsetMinutes });

  const offsetMinutes = iso ? readZone(text, end) : undefined;
  if (offsetMinutes !== undefined) return stampAt(offsetMinutes);

  const local = toStamp(found, nowMs, zone);
  const named = iso ? readZoneName(text, end)?.map(stampAt) : undefined;
  if (named === undefined) return local;
  // `CST` is used in America and in China, so only the source's own zone can settle it.
  return named.length === 1 ? named[0] : named.find((stamp) => stamp?.[0] === local?.[0]);
}

function readCommon(text: string, nowMs: number): Stamp | undefined {
  const written = COMMON.exec(text)?.[1];
  return written && offsetMinutesOf(written.slice(-5)) !== undefined
    ? COMMON_LAYOUT(written, nowMs)
    : undefined;
}

/** Reads the value of a time field, which may also count from 1970 in any unit down to nanoseconds. */
export function readTimeField(text: string, nowMs: number, zone?: TimeZone): Stamp | undefined {
  const epoch = EPOCH.exec(text);
  return epoch ? withFraction(Number(epoch[1]) * 1000, epoch[2]) : readWritten(text, nowMs, zone);
}

/** Parses a line that is a JSON object. */
export function parseObject(line: string): Record<string, unknown> | undefined {
  return line[0] === "{" ? tryParseJson(line) : undefined;
}

/**
 * The text of a field in the object that `line` holds: a scalar by a name such as `a.b`, or any value
 * by its path. A number has the digits of the line, which takes a second look at it; a time needs
 * that only if it is not a safe integer.
 */
export function jsonField(line: string, object: object, name: string | JsonPath, isTime = false) {
  const isName = typeof name === "string", path: (string | number)[] = [];
  let value: unknown = object;
  for (const key of !isName ? name : Object.hasOwn(object, name) ? [name] : name.split(".")) {
    if (typeof value !== "object" || value === null || !Object.hasOwn(value, key)) return undefined;
    path.push(Array.isArray(value) ? Number(key) : key);
    value = Reflect.get(value, key);
  }
  if (value === null || (isName && typeof value === "object")) return undefined;
  if (typeof value === "string" || (isTime && Number.isSafeInteger(value))) return String(value);
  return findInJson(line, path) || String(value);
}

/** Finds the time of a line of any format, also in colour. */
export function findTime(text: string, nowMs: number, zone?: TimeZone): Stamp | undefined {
  const line = stripEscapes(text), object = parseObject(line);
  const field = object
    ? TIME_FIELDS.map((name) => jsonField(line, object, name, true)).find((it) => it !== undefined)
    : TIME_KEY.exec(line)?.[1];
  if (field !== undefined) return readTimeField(field, nowMs, zone);
  return object ? undefined : readWritten(line, nowMs, zone);
}
