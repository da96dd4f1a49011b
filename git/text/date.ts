/**
 * Dates as Git reads and writes them: seconds since 1970 and a zone of `+hhmm`.
 *
 * @module
 */
import { callerClock } from "../../_internal/time.ts";
import type { ByteString } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import type { Environment } from "../ident.ts";

const MONTHS = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
const FULL_MONTHS = [
  "january",
  "february",
  "march",
  "april",
  "may",
  "june",
  "july",
  "august",
  "september",
  "october",
  "november",
  "december",
];
const DAYS = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"];
const FULL_DAYS = ["sunday", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday"];
/**
 * The names of zones, by their hours east of UTC: those of RFC 5322, section 4.3, and common
 * abbreviations of the tz database.
 */
const ZONE_NAMES: readonly [hours: number, names: string[]][] = [
  [-10, ["hst"]],
  [-9, ["akst", "hdt"]],
  [-8, ["akdt", "pst"]],
  [-7, ["mst", "pdt"]],
  [-6, ["cst", "mdt"]],
  [-5, ["cdt", "est"]],
  [-4, ["ast", "edt"]],
  [-3, ["adt"]],
  [0, ["gmt", "ut", "utc", "wet", "z"]],
  [1, ["bst", "cet", "met", "wat", "west"]],
  [2, ["cat", "cest", "eet", "mest", "sast"]],
  [3, ["eat", "eest", "msk"]],
  [8, ["awst", "hkt"]],
  [9, ["jst", "kst"]],
  [10, ["aest"]],
  [11, ["aedt"]],
  [12, ["nzst"]],
  [13, ["nzdt"]],
];
const ZONES = new Map(ZONE_NAMES.flatMap(([hours, names]) => names.map((name) => [name, hours])));

/** A time and the zone it is shown in. */
export interface GitTime {
  /** Seconds since 1970. */
  readonly time: number;
  /** Zone as `+hhmm`. */
  readonly zone: string;
}

/** Minutes east of UTC that a zone such as `+0130` means. */
export function zoneMinutes(zone: string): number {
  const n = parseInt(zone, 10) || 0;
  const a = Math.abs(n);
  const minutes = Math.floor(a / 100) * 60 + (a % 100);
  return n < 0 ? -minutes : minutes;
}

/** Writes minutes east of UTC as `+hhmm`. */
export function formatZone(minutes: number): string {
  const a = Math.abs(minutes);
  return `${minutes < 0 ? "-" : "+"}${String(Math.floor(a / 60)).padStart(2, "0")}${
    String(a % 60).padStart(2, "0")
  }`;
}

/** The local zone at a time. */
export function localZone(time: number): string {
  return formatZone(-new Date(time * 1000).getTimezoneOffset());
}

/** Now, in seconds; `GIT_TEST_DATE_NOW` replaces it. */
export function currentTime(environment?: Environment): number {
  const override = environment?.get("GIT_TEST_DATE_NOW");
  return override !== undefined && override !== ""
    ? Number(override)
    : Math.floor(callerClock.now() / 1000);
}

const TIME_STAMP = /^(?<at>@)?(?<seconds>\d+)(?:\.\d+)?(?: (?<zone>[+-]\d\d:?\d\d))?$/;
/** A suffix of RFC 9557, such as `[Europe/Paris]`. The offset before it says enough. */
const ANNOTATION = /\[[^[\]]*\]/g;
/** A date such as `01-Jan-2021`, or `01/Jan/2021:` in a web server's log. */
const JOINED_DATE = /\b(?<day>\d\d?)[-/](?<month>[a-z]{3})[-/](?<year>\d{4})\b:?/i;
/** The end of the year 2099. */
const LAST_SECOND = 4_102_444_799;
/** An offset from UTC, also in JavaScript's form `GMT+0100 (Central European Standard Time)`. */
const OFFSET =
  /(?:^|\s)(?:gmt|utc)?(?<sign>[+-])(?<hours>\d\d)(?::?(?<minutes>\d\d))?(?=$|[\s(])(?:\s*\([^()]*\))?/i;

/**
 * Parses a date exactly: `@seconds zone`, `seconds zone`, ISO 8601, RFC 2822 and their kin.
 * `undefined` when it is none of these.
 */
export function parseDate(text: ByteString, now: number = currentTime()): GitTime | undefined {
  const stamp = TIME_STAMP.exec(text.trim())?.groups;
  if (stamp !== undefined && (stamp.at || stamp.seconds!.length >= (stamp.zone ? 5 : 9))) {
    // Only the exact form may lie far ahead. Any other such number is milliseconds or a calendar date.
    const time = Number(stamp.seconds);
    const limit = stamp.at && stamp.zone ? Number.MAX_SAFE_INTEGER : LAST_SECOND;
    return time <= limit
      ? { time, zone: stamp.zone?.replace(":", "") ?? localZone(time) }
      : undefined;
  }

  let year = -1, month = -1, day = -1, hour = -1, minute = -1, second = -1;
  let zone: number | undefined;
  let rest = text.replace(ANNOTATION, " ").replace(JOINED_DATE, "$<day> $<month> $<year> ");
  const take = (pattern: RegExp): RegExpExecArray | undefined => {
    const match = pattern.exec(rest);
    if (match === null) return undefined;
    rest = rest.slice(0, match.index) + " " + rest.slice(match.index + match[0].length);
    return match;
  };
  let match = take(/(^|\s)(\d{4})[-./](\d{1,2})[-./](\d{1,2})(?=$|[\sT_,])[T_,]?/) as
    | RegExpExecArray
    | undefined;
  if (match !== undefined) {
    [year, month, day] = [Number(match[2]), Number(match[3]) - 1, Number(match[4])];
    if (month > 11) [month, day] = [day - 1, month + 1];
  } else if ((match = take(/(^|\s)(\d{4})(\d{2})(\d{2})(?:[T_]|(?=\s+\d))/)) !== undefined) {
    [year, month, day] = [Number(match[2]), Number(match[3]) - 1, Number(match[4])];
  } else if (
    (match = take(/(^|\s)(\d{1,2})([-./])(\d{1,2})\3(\d{4}|\d{2})(?=$|[\s_,])[_,]?/)) !== undefined
  ) {
    const [a, b] = [Number(match[2]), Number(match[4])];
    year = Number(match[5]);
    if (year < 100) year += year < 70 ? 2000 : 1900;
    if ((match[3] === "." || a > 12) && b <= 12) [day, month] = [a, b - 1];
    else [month, day] = [a - 1, b];
  }
  if (year >= 0 && (match = take(/\s(\d{2})(\d{2})(\d{2})(?:\.\d+)?(?!\d)/)) !== undefined) {
    [hour, minute, second] = [Number(match[1]), Number(match[2]), Number(match[3])];
  }
  if (
    hour < 0 &&
    (match = take(/(^|\s)(\d{1,2}):(\d{1,2})(?::(\d{1,2})(?:\.\d+)?)?(?:\s*([ap]m)\b)?/i)) !==
      undefined
  ) {
    [hour, minute, second] = [Number(match[2]), Number(match[3]), Number(match[4] ?? 0)];
    if (match[5] !== undefined) hour = (hour % 12) + (match[5].toLowerCase() === "pm" ? 12 : 0);
  }
  const { sign, hours, minutes = "0" } = take(OFFSET)?.groups ?? {};
  if (Number(hours) < 24 && Number(minutes) < 60) {
    zone = (sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes));
  }

  const words = rest.toLowerCase().match(/[^\s,()]+/g) ?? [];
  const { months = [], years = [], numbers = [], zones = [], unknown } = Object.groupBy(
    words,
    kindOfWord,
  );
  if (months.length > 0) month = placeAmong(FULL_MONTHS, months.at(-1)!);
  if (zones.length > 0) zone ??= ZONES.get(zones[0]!)! * 60;

  // The first short number that can be the day is the day, and another one can be the year.
  const short = numbers.map((word) => parseInt(word, 10));
  const dayAt = day < 0 ? short.findIndex((number) => number >= 1 && number <= 31) : -1;
  day = short[dayAt] ?? day;
  if (years.length > 0) year = parseInt(years.at(-1)!, 10);
  else if (year < 0) year = impliedYear(short.find((_, at) => at !== dayAt), month, now);

  const fields = [year, month, day, hour, minute, second] as const;
  const isInRange = FIELD_RANGES.every(([least, most], at) =>
    fields[at]! >= least && fields[at]! <= most
  );
  zone ??= -new Date(...fields).getTimezoneOffset();
  const time = Date.UTC(...fields) / 1000 - zone * 60;
  return isInRange && unknown === undefined && time >= 0
    ? { time, zone: formatZone(zone) }
    : undefined;
}

/** The values that year, month, day, hour, minute and second may have. */
const FIELD_RANGES = [[1970, 2099], [0, 11], [0, 31], [0, 24], [0, 59], [0, 60]] as const;

/** The place of the name that a word of three letters or more begins, or -1. */
function placeAmong(names: readonly string[], word: string): number {
  return word.length < 3 ? -1 : names.findIndex((name) => name.startsWith(word));
}

function kindOfWord(
  word: string,
): "months" | "numbers" | "unknown" | "weekdays" | "years" | "zones" {
  const digits = /^(\d{1,4})(?:st|nd|rd|th)?$/.exec(word)?.[1];
  if (digits !== undefined) return digits.length === 4 ? "years" : "numbers";
  if (ZONES.has(word)) return "zones";
  if (placeAmong(FULL_DAYS, word) >= 0) return "weekdays";
  return placeAmong(FULL_MONTHS, word) >= 0 ? "months" : "unknown";
}

/** The year from 1970 on that ends in two digits, or else the latest in which a month has begun. */
function impliedYear(digits: number | undefined, month: number, now: number): number {
  if (digits !== undefined) return digits < 100 ? 1970 + (digits + 30) % 100 : digits;
  const today = new Date(now * 1000);
  return today.getFullYear() - Number(month > today.getMonth());
}

const UNITS: Record<string, number> = {
  second: 1,
  minute: 60,
  hour: 3600,
  day: 86400,
  week: 604800,
};
const NUMBERS = [
  "zero",
  "one",
  "two",
  "three",
  "four",
  "five",
  "six",
  "seven",
  "eight",
  "nine",
  "ten",
];

/** Parses a date as a person would write it; what makes no sense reads as now. */
export function approximateDate(text: ByteString, now: number = currentTime()): number {
  // As a limit, a number of seconds may lie any distance ahead.
  const seconds = /^\s*@?(\d{9,})(?: [+-]\d{4})?\s*$/.exec(text)?.[1];
  if (seconds !== undefined) return Number(seconds);
  return parseDate(text, now)?.time ?? timeOf(describeDate(text), now);
}

/** Whether {@linkcode approximateDate} finds anything of a date in a text. */
export function isApproximateDate(text: ByteString): boolean {
  const { distances, fields } = describeDate(text);
  return parseDate(text) !== undefined || distances.length + Object.keys(fields).length > 0;
}

const NAMED_HOURS: Readonly<Record<string, number>> = { midnight: 0, noon: 12, tea: 17 };

/** A pattern for some names, each of which may be cut down to three letters. */
function abbreviations(names: readonly string[]): string {
  return names.flatMap((name) =>
    Array.from(name.slice(2), (_, cut) => name.slice(0, name.length - cut))
  ).join("|");
}

const COUNT = String.raw`\d+|last|${NUMBERS.join("|")}`;
const UNIT = `${Object.keys(UNITS).join("|")}|month|year|yesterday|${abbreviations(FULL_DAYS)}`;

/** The phrases of an informal date, as patterns whose groups name the fields that they give. */
const PHRASES = [
  String.raw`(?<hour>\d\d?):(?<minute>\d\d)(?::(?<second>\d\d))?(?: ?(?<half>[ap]m))?`,
  String.raw`(?<hour>\d\d?)[ .]?(?<half>[ap]m)`,
  String.raw`(?<year>\d{4})[-./](?<day>1[3-9]|2\d|3[01])[-./](?<month>0?\d|1[0-2])`,
  String.raw`(?<year>\d{4})[-./](?<month>\d\d?)[-./](?<day>\d\d?)`,
  String.raw`(?<day>\d\d?)\.(?<month>0?\d|1[0-2])\.(?<year>\d{4})`,
  String.raw`(?<month>0?\d|1[0-2])[./](?<day>\d\d?)[./](?<year>\d{4})`,
  String.raw`(?<day>\d\d?)/(?<month>\d\d?)/(?<year>\d{4})`,
  String.raw`(?<year>19[7-9]\d|20\d\d)(?![^a-z\d]*(?:${UNIT}))`,
  String.raw`(?:(?<count>${COUNT})[^a-z\d]*)?(?<unit>${UNIT})s?`,
  `(?<monthName>${abbreviations(FULL_MONTHS)})`,
  `(?<hourName>${Object.keys(NAMED_HOURS).join("|")})`,
  "(?<never>never)",
  "(?<present>now|today)",
];
/** Neither within a word nor within a number. */
const EDGE = String.raw`(?!(?<=[a-z])[a-z]|(?<=\d)\d)`;

/** The content of an informal date. */
interface DateDescription {
  /** How far to go back from now. A unit may be a day of the week. */
  readonly distances: { count: number; unit: string }[];
  /** The fields that are stated outright, by their names in {@linkcode PHRASES}. */
  readonly fields: Record<string, string>;
  /** A small number outside all phrases, which is taken for the day of the month. */
  readonly spareNumber: string | undefined;
}

/** Takes each kind of phrase out of a text in turn. Other words are ignored. */
function describeDate(text: ByteString): DateDescription {
  const found: Record<string, string>[] = [];
  let rest = text.toLowerCase();
  for (const phrase of PHRASES) {
    const pattern = new RegExp(EDGE + phrase + EDGE, "g");
    for (const { groups } of rest.matchAll(pattern)) found.push(groups!);
    rest = rest.replace(pattern, " ");
  }

  const valueOf = (count = "last") =>
    count === "last" ? 1 : NUMBERS.includes(count) ? NUMBERS.indexOf(count) : Number(count);
  return {
    distances: found.flatMap(({ count, unit }) => unit ? [{ count: valueOf(count), unit }] : []),
    fields: Object.fromEntries(found.filter(({ unit }) => !unit).flatMap(Object.entries)),
    spareNumber: /(?<!\d)(?:0?[1-9]|[12]\d|3[01])(?!\d)/.exec(rest)?.[0],
  };
}

function goBack(date: Date, count: number, unit: string): void {
  if (unit === "month" || unit === "year") {
    date.setMonth(date.getMonth() - count * (unit === "year" ? 12 : 1));
    return;
  }

  // The last Friday is between one and seven days ago.
  const weekday = FULL_DAYS.findIndex((name) => name.startsWith(unit));
  const days = unit === "yesterday" ? 1 : 7 * count - (weekday - date.getDay() + 7) % 7;
  const seconds = unit in UNITS ? count * UNITS[unit]! : days * UNITS.day!;
  date.setTime(date.getTime() - seconds * 1000);
}

/** The time that a description means. A named month or hour is the latest that has begun. */
function timeOf({ distances, fields, spareNumber }: DateDescription, now: number): number {
  if (fields.never !== undefined) return 0;
  const { year, monthName, day = spareNumber, hourName = "", half, minute = 0, second = 0 } =
    fields;
  const namedHour = NAMED_HOURS[hourName];

  const date = new Date(now * 1000);
  for (const { count, unit } of distances) goBack(date, count, unit);
  if (distances.length === 0 && date.getHours() < (namedHour ?? 0)) goBack(date, 1, "day");

  if (year ?? monthName ?? day) {
    const month = monthName === undefined
      ? Number(fields.month ?? date.getMonth() + 1) - 1
      : FULL_MONTHS.findIndex((name) => name.startsWith(monthName));
    const latestYear = date.getFullYear() - (month > date.getMonth() ? 1 : 0);
    date.setFullYear(Number(year ?? latestYear), month, Number(day ?? date.getDate()));
  }

  const hour = namedHour ?? Number(fields.hour);
  const hourOfDay = half === undefined ? hour : hour % 12 + (half === "pm" ? 12 : 0);
  if (!Number.isNaN(hour)) date.setHours(hourOfDay, Number(minute), Number(second));
  return Math.floor(date.getTime() / 1000);
}

/** How {@linkcode formatDate} writes. */
export interface DateStyle {
  /** `default`, `iso`, `iso-strict`, `rfc`, `short`, `raw`, `unix`, `relative`, `human` or `format`. */
  readonly type: string;
  /** Show in the local zone. */
  readonly local?: boolean;
  /** A strftime pattern, for `format`. */
  readonly pattern?: ByteString;
}

/** Parses `--date=`. Throws `GitError` ("usage"). */
export function parseDateStyle(text: ByteString): DateStyle {
  if (text.startsWith("format:")) return { type: "format", pattern: text.slice(7) };
  if (text.startsWith("format-local:")) {
    return { type: "format", pattern: text.slice(13), local: true };
  }
  if (text.startsWith("auto:")) return { type: "default" };
  let base = text;
  let local = false;
  if (text === "local") return { type: "default", local: true };
  if (text.endsWith("-local")) {
    base = text.slice(0, -6);
    local = true;
  }
  const names: Record<string, string> = {
    default: "default",
    normal: "default",
    iso: "iso",
    iso8601: "iso",
    "iso-strict": "iso-strict",
    "iso8601-strict": "iso-strict",
    rfc: "rfc",
    rfc2822: "rfc",
    short: "short",
    raw: "raw",
    unix: "unix",
    relative: "relative",
    human: "human",
  };
  const type = names[base];
  if (type === undefined) {
    throw new GitError(
      "usage",
      `'${text}' is not a date format; try iso, rfc, short, relative or format:PATTERN`,
    );
  }
  return local ? { type, local: true } : { type };
}

function pad(n: number, width = 2): string {
  return String(n).padStart(width, "0");
}

/** A time as it reads on the clocks of one zone, with the request to write it. */
interface Reading {
  readonly time: number;
  readonly zone: string;
  /** The UTC fields of this date are those of the zone. */
  readonly wall: Date;
  readonly style: DateStyle;
  readonly now: number;
}

function wallClock(time: number, zone: string): Date {
  return new Date((time + zoneMinutes(zone) * 60) * 1000);
}

/** The words that dates are made of. An empty word is left out. */
const WORDS = {
  age: ({ time, now }) => relativeDate(time, now),
  calendar: ({ wall }) =>
    `${pad(wall.getUTCFullYear(), 4)}-${pad(wall.getUTCMonth() + 1)}-${pad(wall.getUTCDate())}`,
  clock: (at): string => `${WORDS.minute(at)}:${pad(at.wall.getUTCSeconds())}`,
  custom: (at): string =>
    strftime(at.style.pattern ?? "", at.wall, at.time, WORDS.offset(at), at.style.local ?? false),
  day: ({ wall }) => String(wall.getUTCDate()),
  epoch: ({ time }) => String(time),
  foreignOffset: (at): string => at.zone === localZone(at.now) ? "" : WORDS.storedOffset(at),
  minute: ({ wall }) => `${pad(wall.getUTCHours())}:${pad(wall.getUTCMinutes())}`,
  month: ({ wall }) => MONTHS[wall.getUTCMonth()]!,
  offset: ({ zone }) => formatZone(zoneMinutes(zone)),
  rfc3339: (at): string =>
    `${WORDS.calendar(at)}T${WORDS.clock(at)}${WORDS.offset(at).replace(/^.../, "$&:")}`,
  storedOffset: (at): string => at.style.local ? "" : WORDS.offset(at),
  weekday: ({ wall }) => DAYS[wall.getUTCDay()]!,
  weekdayComma: (at): string => `${WORDS.weekday(at)},`,
  year: ({ wall }) => String(wall.getUTCFullYear()),
  zone: ({ zone }) => zone,
} satisfies Record<string, (at: Reading) => string>;

type Layout = readonly (keyof typeof WORDS)[];

/** The words that can also express a time beyond the range of `Date`. */
const UNBOUNDED_WORDS: Layout = ["age", "epoch", "zone"];

const DEFAULT_LAYOUT: Layout = ["weekday", "month", "day", "clock", "year", "storedOffset"];
const LAYOUTS = new Map<string, Layout>([
  ["format", ["custom"]],
  ["human", ["month", "day", "year"]],
  ["iso", ["calendar", "clock", "offset"]],
  ["iso-strict", ["rfc3339"]],
  ["raw", ["epoch", "zone"]],
  ["relative", ["age"]],
  ["rfc", ["weekdayComma", "day", "month", "year", "clock", "offset"]],
  ["short", ["calendar"]],
  ["unix", ["epoch"]],
]);

/** The layout of `human` for the narrowest period around the present that contains a time. */
function recentLayout({ wall, now }: Reading): Layout | undefined {
  const [year, month, day] = utcFields(wallClock(now, localZone(now)));
  const midnight = (day: number) => Date.UTC(year, month, Math.max(1, day));
  const periods: [startMs: number, endMs: number, layout: Layout][] = [
    [midnight(day), midnight(day + 1), ["age"]],
    [midnight(day - 4), midnight(day), ["weekday", "minute", "foreignOffset"]],
    [Date.UTC(year, 0), Date.UTC(year + 1, 0), ["weekday", "month", "day", "minute"]],
  ];
  return periods.find(([start, end]) => start <= wall.getTime() && wall.getTime() < end)?.[2];
}

/** Writes a time. `now` (seconds) is what relative dates count from. */
export function formatDate(
  time: number,
  zoneText: string,
  mode: DateStyle,
  now: number = currentTime(),
): ByteString {
  const zone = mode.local ? localZone(time) : zoneText;
  const reading = { time, zone, wall: wallClock(time, zone), style: mode, now };
  const recent = mode.type === "human" ? recentLayout(reading) : undefined;
  const layout = recent ?? LAYOUTS.get(mode.type) ?? DEFAULT_LAYOUT;

  const isExpressible = !Number.isNaN(reading.wall.getTime()) ||
    layout.every((word) => UNBOUNDED_WORDS.includes(word));
  return isExpressible
    ? layout.map((word) => WORDS[word](reading)).filter((text) => text !== "").join(" ")
    : formatDate(0, "+0000", mode, now);
}

function utcFields(date: Date): [number, number, number, number, number, number, number] {
  const day = [date.getUTCFullYear(), date.getUTCMonth(), date.getUTCDate()] as const;
  return [...day, date.getUTCHours(), date.getUTCMinutes(), date.getUTCSeconds(), date.getUTCDay()];
}

/** The days since the first of January. */
function dayOfYear(date: Date): number {
  return Math.floor((date.getTime() - Date.UTC(date.getUTCFullYear(), 0, 1)) / 86400_000);
}

/** A conversion of strftime(3). `E` and `O` ask for a locale's other forms, and C has none. */
const CONVERSION = /%(?<flags>[-_0^#]*)(?<width>\d{1,3})?[EO]?(?<letter>.)/g;

/** Pads a converted field and changes its case, as the flags and the width of strftime(3) say. */
function restyle(text: string, flags: string, width: number): string {
  const isNumber = /^ *\d+$/.test(text);
  const natural = isNumber && !text.startsWith(" ") ? "0" : "_";
  const padding = /[-_0](?=[\^#]*$)/.exec(flags)?.[0] ?? natural;
  const bare = isNumber ? String(Number(text)) : text;
  const padded = bare.padStart(
    Math.max(width, padding === "-" ? 0 : text.length),
    padding === "0" ? "0" : " ",
  );

  if (flags.includes("#") && !/[a-z]/.test(padded)) return padded.toLowerCase();
  return /[\^#]/.test(flags) ? padded.toUpperCase() : padded;
}

function strftime(
  pattern: ByteString,
  date: Date,
  time: number,
  zone: string,
  local: boolean,
): ByteString {
  const [y, mo, d, h, mi, s, w] = utcFields(date);
  const yearDay = dayOfYear(date);
  // An ISO 8601 week belongs to the year of its Thursday.
  const thursday = new Date(Date.UTC(y, mo, d + 3 - (w + 6) % 7));
  const twelve = h % 12 === 0 ? 12 : h % 12;
  const title = (text: string): string => text[0]!.toUpperCase() + text.slice(1);
  const convert = (c: string): string | undefined => {
    switch (c) {
      case "Y":
        return String(y);
      case "C":
        return pad(Math.floor(y / 100));
      case "y":
        return pad(y % 100);
      case "m":
        return pad(mo + 1);
      case "d":
        return pad(d);
      case "e":
        return String(d).padStart(2, " ");
      case "H":
        return pad(h);
      case "k":
        return String(h).padStart(2, " ");
      case "I":
        return pad(twelve);
      case "l":
        return String(twelve).padStart(2, " ");
      case "M":
        return pad(mi);
      case "S":
        return pad(s);
      case "s":
        return String(time);
      case "p":
        return h < 12 ? "AM" : "PM";
      case "P":
        return h < 12 ? "am" : "pm";
      case "a":
        return DAYS[w]!;
      case "A":
        return title(FULL_DAYS[w]!);
      case "b":
      case "h":
        return MONTHS[mo]!;
      case "B":
        return title(FULL_MONTHS[mo]!);
      case "j":
        return pad(yearDay + 1, 3);
      case "u":
        return String(w === 0 ? 7 : w);
      case "w":
        return String(w);
      case "U":
        return pad(Math.floor((yearDay + 7 - w) / 7));
      case "W":
        return pad(Math.floor((yearDay + 7 - ((w + 6) % 7)) / 7));
      case "G":
        return String(thursday.getUTCFullYear());
      case "g":
        return pad(thursday.getUTCFullYear() % 100);
      case "V":
        return pad(Math.floor(dayOfYear(thursday) / 7) + 1);
      case "z":
        return zone;
      case "Z":
        return local ? (zone === "+0000" ? "UTC" : zone) : "";
      case "n":
        return "\n";
      case "t":
        return "\t";
      case "%":
        return "%";
      case "F":
        return `${pad(y, 4)}-${pad(mo + 1)}-${pad(d)}`;
      case "T":
        return `${pad(h)}:${pad(mi)}:${pad(s)}`;
      case "X":
        return `${pad(h)}:${pad(mi)}:${pad(s)}`;
      case "R":
        return `${pad(h)}:${pad(mi)}`;
      case "r":
        return `${pad(twelve)}:${pad(mi)}:${pad(s)} ${h < 12 ? "AM" : "PM"}`;
      case "D":
      case "x":
        return `${pad(mo + 1)}/${pad(d)}/${pad(y % 100)}`;
      case "c":
        return `${DAYS[w]} ${MONTHS[mo]} ${String(d).padStart(2, " ")} ${pad(h)}:${pad(mi)}:${
          pad(s)
        } ${y}`;
      default:
        return undefined;
    }
  };
  return pattern.replace(CONVERSION, (all, flags: string, width = "0", letter: string) => {
    const text = convert(letter);
    return text === undefined ? all : restyle(text, flags, Number(width));
  });
}

/**
 * Each unit with the number of the previous unit in it, and the count from which the next is used.
 * The counts are those at which `git log --date=relative` is seen to change the unit.
 */
const SHORT_UNITS = [
  { unit: "second", size: 1, limit: 90 },
  { unit: "minute", size: 60, limit: 90 },
  { unit: "hour", size: 60, limit: 36 },
  { unit: "day", size: 24, limit: 14 },
] as const;

function quantity(count: number, unit: string): string {
  return `${count} ${unit}${count === 1 ? "" : "s"}`;
}

/** Returns a length of time in rounded words. */
function roughDuration(seconds: number): string {
  let count = seconds;
  for (const { unit, size, limit } of SHORT_UNITS) {
    count = Math.round(count / size);
    if (count < limit) return quantity(count, unit);
  }

  const years = count / 365;
  if (count < 70) return quantity(Math.round(count / 7), "week");
  if (years < 1) return quantity(Math.round(count / 30), "month");
  if (years >= 5) return quantity(Math.round(years), "year");

  const months = Math.round(years * 12);
  const whole = quantity(Math.floor(months / 12), "year");
  return months % 12 === 0 ? whole : `${whole}, ${quantity(months % 12, "month")}`;
}

/** "3 days ago" and the like. */
export function relativeDate(time: number, now: number): ByteString {
  return time > now ? "in the future" : `${roughDuration(now - time)} ago`;
}
