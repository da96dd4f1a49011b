/** Dates as epoch milliseconds: parsing, date math such as `now-1d/d`, printing and rounding. */
import { compileDateFormats, type DateFormat } from "./_date_format.ts";
import {
  DAY_MS,
  daysInMonth,
  dayStart,
  findTimeZone,
  type TimeZone,
  toInstant,
  UTC,
} from "../../_internal/time_zone.ts";
import { SearchError } from "./errors.ts";

export type CalendarUnit =
  | "second"
  | "minute"
  | "hour"
  | "day"
  | "week"
  | "month"
  | "quarter"
  | "year";

export interface DateOptions {
  /** The zone of dates that name none, and of date math. Default UTC. */
  timeZone?: string | undefined;
  /** Gives the last millisecond of what is rounded or left out, as `lte` and `gt` need. */
  roundUp?: boolean | undefined;
  /** The value of `now`. Without it, date math is not allowed. */
  nowMs?: number | undefined;
}

/** Returns epoch milliseconds, or NaN for a value that does not fit. */
export type DateParser = (value: string | number, options?: DateOptions) => number;

export interface DateRounding {
  /** Returns the start of the interval that contains an instant. */
  floor(ms: number): number;
  /** Returns the start of the interval behind the one that starts at `startMs`. */
  next(startMs: number): number;
}

const DEFAULT_FORMAT = "strict_date_optional_time||epoch_millis";
const FULL_ISO = /^\d{4}-\d\d-(?:0[1-9]|1\d|2[0-8])T(?:[01]\d|2[0-3]):\d\d:\d\d(?:\.\d{3})?Z$/;
const UNIT_MS = { second: 1000, minute: 60_000, hour: 3_600_000, day: DAY_MS, week: 7 * DAY_MS };
const UNIT_MONTHS = { month: 1, quarter: 3, year: 12 };
const MATH_UNITS: Readonly<Record<string, CalendarUnit>> = {
  y: "year",
  M: "month",
  w: "week",
  d: "day",
  h: "hour",
  H: "hour",
  m: "minute",
  s: "second",
};
/** The epoch was a Thursday, and weeks start on Monday. */
const WEEK_SHIFT_MS = 3 * DAY_MS;
const NO_OPTIONS: DateOptions = {};
const compiled = new Map<string, DateFormat[]>();

function formatsOf(format: string): DateFormat[] {
  let formats = compiled.get(format);
  if (formats) return formats;
  if (compiled.size >= 256) compiled.clear();
  compiled.set(format, formats = compileDateFormats(format));
  return formats;
}

function isMonths(unit: number | CalendarUnit): unit is keyof typeof UNIT_MONTHS {
  return typeof unit === "string" && unit in UNIT_MONTHS;
}

function floorLocal(localMs: number, unit: number | CalendarUnit): number {
  if (isMonths(unit)) {
    const date = new Date(localMs), month = date.getUTCMonth();
    return dayStart(date.getUTCFullYear(), month - month % UNIT_MONTHS[unit] + 1, 1);
  }
  const widthMs = typeof unit === "number" ? unit : UNIT_MS[unit];
  const shiftMs = unit === "week" ? WEEK_SHIFT_MS : 0;
  return Math.floor((localMs + shiftMs) / widthMs) * widthMs - shiftMs;
}

function floor(ms: number, unit: number | CalendarUnit, zone: TimeZone): number {
  const localMs = floorLocal(ms + zone.offsetAt(ms), unit);
  // An hour that occurs twice makes two intervals, but a day starts at its first midnight.
  const isShort = typeof unit === "number" || (!isMonths(unit) && UNIT_MS[unit] < DAY_MS);
  return Math.min(ms, toInstant(localMs, zone, isShort ? ms : -Infinity));
}

export function addToDate(ms: number, count: number, unit: CalendarUnit, zone: TimeZone): number {
  const localMs = ms + zone.offsetAt(ms);
  if (!isMonths(unit)) {
    const stepMs = count * UNIT_MS[unit];
    return UNIT_MS[unit] < DAY_MS ? ms + stepMs : toInstant(localMs + stepMs, zone);
  }
  const date = new Date(localMs);
  const months = date.getUTCFullYear() * 12 + date.getUTCMonth() + count * UNIT_MONTHS[unit];
  const year = Math.floor(months / 12), month = months - year * 12 + 1;
  const day = Math.min(date.getUTCDate(), daysInMonth(year, month));
  return toInstant(dayStart(year, month, day) + localMs - floorLocal(localMs, "day"), zone);
}

function applyMath(ms: number, math: string, zone: TimeZone, roundUp: boolean): number {
  const step = /(?:\/|([+-])(\d*))([yMwdhHms])/y;
  while (step.lastIndex < math.length) {
    const found = step.exec(math);
    if (!found) return NaN;
    const [, sign, count, letter] = found, unit = MATH_UNITS[letter!]!;
    if (sign) ms = addToDate(ms, Number(sign + (count || "1")), unit, zone);
    else if (roundUp) ms = addToDate(floor(ms, unit, zone), 1, unit, zone) - 1;
    else ms = floor(ms, unit, zone);
  }
  return Number.isSafeInteger(ms) ? ms : NaN;
}

/**
 * Makes a parser for a format as Elasticsearch writes it. Default: ISO 8601 or epoch milliseconds.
 *
 * @throws {SearchError} `invalid_argument` for a bad format; the parser throws it for a bad zone.
 */
export function dateParser(format: string = DEFAULT_FORMAT): DateParser {
  const formats = formatsOf(format), isDefault = format === DEFAULT_FORMAT;
  const epochs = formats.filter(({ isEpoch }) => isEpoch);
  const parse = (candidates: DateFormat[], text: string, zone: TimeZone, roundUp: boolean) => {
    for (const candidate of candidates) {
      const ms = candidate.parse(text, zone, roundUp);
      if (!Number.isNaN(ms)) return ms;
    }
    return NaN;
  };
  return (value, { timeZone, roundUp = false, nowMs } = NO_OPTIONS) => {
    const zone = timeZoneOf(timeZone);
    if (typeof value === "number") {
      if (isDefault && Number.isSafeInteger(value)) return value;
      return parse(epochs.length > 0 ? epochs : formats, `${value}`, zone, roundUp);
    }
    if (isDefault && !roundUp && FULL_ISO.test(value)) return Date.parse(value);
    if (nowMs === undefined) return parse(formats, value, zone, roundUp);
    if (value.startsWith("now")) return applyMath(nowMs, value.slice(3), zone, roundUp);
    const at = value.indexOf("||");
    if (at < 0) return parse(formats, value, zone, roundUp);
    const anchorMs = parse(formats, value.slice(0, at), zone, false);
    return applyMath(anchorMs, value.slice(at + 2), zone, roundUp);
  };
}

/**
 * Makes a function that prints epoch milliseconds in a format's first alternative.
 *
 * @throws {SearchError} `invalid_argument` for a bad format or zone.
 */
export function datePrinter(
  format: string = DEFAULT_FORMAT,
  timeZone?: string,
): (ms: number) => string {
  const first = formatsOf(format)[0]!, zone = timeZoneOf(timeZone);
  return (ms) => first.print(Math.floor(ms), zone);
}

/**
 * Divides time into intervals of local time: of a fixed width in milliseconds, or of the calendar.
 *
 * @throws {SearchError} `invalid_argument` for a bad zone.
 */
export function dateRounding(
  interval: number | CalendarUnit,
  timeZone = "UTC",
  offsetMs = 0,
): DateRounding {
  const zone = timeZoneOf(timeZone);
  const round = (ms: number) => floor(ms - offsetMs, interval, zone) + offsetMs;
  const widthMs = isMonths(interval)
    ? UNIT_MONTHS[interval] * 31 * DAY_MS
    : typeof interval === "number"
    ? interval
    : UNIT_MS[interval];
  const next = (startMs: number) => {
    // Where the offset changes, an interval is longer than its width.
    for (let probeMs = startMs + widthMs;; probeMs += Math.min(widthMs, 1_800_000)) {
      const nextMs = round(probeMs);
      if (!(nextMs <= startMs)) return nextMs;
    }
  };
  return { floor: round, next };
}

/** @throws {SearchError} `invalid_argument` for an unknown name. */
export function timeZoneOf(name: string | undefined): TimeZone {
  const zone = name === undefined ? UTC : findTimeZone(name);
  if (zone) return zone;
  throw new SearchError("invalid_argument", `Cannot use the time zone "${name}": it is unknown`);
}
