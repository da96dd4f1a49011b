/** Elasticsearch's named date formats, and the patterns of Java's `DateTimeFormatter`. */
import {
  daysInMonth,
  dayStart,
  findTimeZone,
  type TimeZone,
  toInstant,
  UTC,
} from "../../_internal/time_zone.ts";
import { SearchError } from "./errors.ts";

export interface DateFormat {
  /** Whether it is a count since the epoch. */
  readonly isEpoch: boolean;
  /** Returns epoch milliseconds, or NaN. With `roundUp`, missing parts of the time are at their maximum. */
  parse(text: string, zone: TimeZone, roundUp: boolean): number;
  print(ms: number, zone: TimeZone): string;
}

/** The numbers that were read, by their letters, and the zone. */
type Parts =
  & {
    [letter in "y" | "Y" | "w" | "e" | "Q" | "M" | "d" | "D" | "H" | "h" | "a" | "m" | "s" | "S"]?:
      number;
  }
  & {
    zone?: TimeZone;
  };

interface Element {
  /** Returns the position behind it, or -1. */
  read(text: string, at: number, parts: Parts): number;
  print(local: Date, offsetMs: number): string;
}

const MONTHS =
  "January February March April May June July August September October November December"
    .split(" ");
const WEEKDAYS = "Sunday Monday Tuesday Wednesday Thursday Friday Saturday".split(" ");
const MAX_PATTERN_LENGTH = 200;
const ZONE = /Z(?![a-z])|(?:GMT|UTC)?[+-]\d\d(?::?\d\d)?|[A-Z][A-Za-z_]+(?:\/[\w+-]+)*/y;
const OPTIONAL_TIME = "yyyy[-MM[-dd['T'[HH[:mm[:ss[.SSS]]]][XXX]]]]";
/** Each also exists with `strict_` in front, which requires the leading zeros. */
const NAMED: Readonly<Record<string, string>> = {
  date_optional_time: OPTIONAL_TIME,
  date_optional_time_nanos: OPTIONAL_TIME,
  iso8601: OPTIONAL_TIME,
  date: "yyyy-MM-dd",
  date_time: "yyyy-MM-dd'T'HH:mm:ss[.SSS]XXX",
  date_time_no_millis: "yyyy-MM-dd'T'HH:mm:ssXXX",
  date_hour: "yyyy-MM-dd'T'HH",
  date_hour_minute: "yyyy-MM-dd'T'HH:mm",
  date_hour_minute_second: "yyyy-MM-dd'T'HH:mm:ss",
  date_hour_minute_second_millis: "yyyy-MM-dd'T'HH:mm:ss.SSS",
  date_hour_minute_second_fraction: "yyyy-MM-dd'T'HH:mm:ss.SSS",
  year: "yyyy",
  year_month: "yyyy-MM",
  year_month_day: "yyyy-MM-dd",
  week_date: "YYYY-'W'ww-e",
  weekyear_week: "YYYY-'W'ww",
  weekyear_week_day: "YYYY-'W'ww-e",
  ordinal_date: "yyyy-DDD",
  hour: "HH",
  hour_minute: "HH:mm",
  hour_minute_second: "HH:mm:ss",
  hour_minute_second_millis: "HH:mm:ss.SSS",
  hour_minute_second_fraction: "HH:mm:ss.SSS",
  time: "HH:mm:ss.SSSXXX",
  time_no_millis: "HH:mm:ssXXX",
  basic_date: "yyyyMMdd",
  basic_date_time: "yyyyMMdd'T'HHmmss.SSSXX",
  basic_date_time_no_millis: "yyyyMMdd'T'HHmmssXX",
  basic_ordinal_date: "yyyyDDD",
  basic_time: "HHmmss.SSSXX",
  basic_time_no_millis: "HHmmssXX",
};
/** The Thursday of a date's week, which decides the year and the number of that week in ISO 8601. */
function thursdayOf(local: Date): Date {
  return new Date(+local + (3 - (local.getUTCDay() + 6) % 7) * 86_400_000);
}

const NUMBERS: Readonly<Record<string, (local: Date) => number>> = {
  y: (local) => local.getUTCFullYear(),
  M: (local) => local.getUTCMonth() + 1,
  d: (local) => local.getUTCDate(),
  D: (local) => Math.floor((+local - dayStart(local.getUTCFullYear(), 1, 0)) / 86_400_000),
  Y: (local) => thursdayOf(local).getUTCFullYear(),
  w: (local) => Math.ceil(NUMBERS.D!(thursdayOf(local)) / 7),
  e: (local) => local.getUTCDay() || 7,
  Q: (local) => Math.floor(local.getUTCMonth() / 3) + 1,
  H: (local) => local.getUTCHours(),
  h: (local) => local.getUTCHours() % 12 || 12,
  m: (local) => local.getUTCMinutes(),
  s: (local) => local.getUTCSeconds(),
};

function invalid(format: string, reason: string): SearchError {
  return new SearchError("invalid_argument", `Cannot use the date format "${format}": ${reason}`);
}

function pad(value: number, width: number): string {
  return (value < 0 ? "-" : "") + `${Math.abs(value)}`.padStart(width, "0");
}

function digitsEnd(text: string, at: number, most: number): number {
  const end = Math.min(text.length, at + most);
  while (at < end && (text.charCodeAt(at) ^ 48) < 10) at++;
  return at;
}

function numberElement(letter: string, width: number, isLenient: boolean): Element {
  const isShortYear = /[yY]/.test(letter) && width === 2, valueOf = NUMBERS[letter]!;
  const most = width > 1 ? width : /[yY]/.test(letter) ? 4 : letter === "D" ? 3 : 2;
  return {
    read(text, at, parts) {
      const end = digitsEnd(text, at, most);
      if (end - at < (isLenient ? 1 : width)) return -1;
      parts[letter as "y"] = Number(text.slice(at, end)) + (isShortYear ? 2000 : 0);
      return end;
    },
    print: (local) => pad(isShortYear ? valueOf(local) % 100 : valueOf(local), width),
  };
}

function nameElement(
  names: string[],
  indexOf: (local: Date) => number,
  letter?: "M" | "a",
): Element {
  return {
    read(text, at, parts) {
      const index = names.findIndex((name) => text.startsWith(name, at));
      if (letter) parts[letter] = index + 1;
      return index < 0 ? -1 : at + names[index]!.length;
    },
    print: (local) => names[indexOf(local)]!,
  };
}

function fractionElement(least: number, most: number, width: number): Element {
  return {
    read(text, at, parts) {
      const end = digitsEnd(text, at, most);
      parts.S = Number(text.slice(at, end).padEnd(3, "0").slice(0, 3));
      return end - at < least ? -1 : end;
    },
    print: (local) => pad(local.getUTCMilliseconds(), 3).padEnd(width, "0").slice(0, width),
  };
}

function zoneElement(letter: string, width: number): Element {
  const colon = letter === "Z" ? width > 3 : width > 2 || letter === "V" || letter === "z";
  return {
    read(text, at, parts) {
      ZONE.lastIndex = at;
      const name = ZONE.exec(text)?.[0] ?? "", zone = name === "Z" ? UTC : findTimeZone(name);
      if (zone) parts.zone = zone;
      return zone ? at + name.length : -1;
    },
    print(_, offsetMs) {
      if (offsetMs === 0 && letter !== "x" && (letter !== "Z" || colon)) return "Z";
      const minutes = Math.trunc(Math.abs(offsetMs) / 60_000);
      const hours = (offsetMs < 0 ? "-" : "+") + pad(Math.floor(minutes / 60), 2);
      return hours + (colon ? ":" : "") + pad(minutes % 60, 2);
    },
  };
}

function group(elements: Element[], isOptional: boolean): Element {
  return {
    read(text, start, parts) {
      const own = isOptional ? {} : parts;
      let at = start;
      for (const element of elements) {
        at = element.read(text, at, own);
        if (at < 0) return isOptional ? start : -1;
      }
      if (isOptional) Object.assign(parts, own);
      return at;
    },
    print: (local, offsetMs) => elements.map((element) => element.print(local, offsetMs)).join(""),
  };
}

function elementOf(
  token: string,
  isNamed: boolean,
  isLenient: boolean,
  hasWeeks: boolean,
): Element | undefined {
  const isYear = token[0] === "u" || (token[0] === "Y" && !hasWeeks);
  const letter = isYear ? "y" : token[0]!;
  const width = token.length;
  if (/[Qe]/.test(letter) && width > 2) return undefined;
  const names = (all: string[]) => width > 3 ? all : all.map((name) => name.slice(0, 3));
  if (letter === "M" && width > 2) return nameElement(names(MONTHS), (at) => at.getUTCMonth(), "M");
  if (letter === "E") return nameElement(names(WEEKDAYS), (at) => at.getUTCDay());
  if (letter === "a") return nameElement(["AM", "PM"], (at) => +(at.getUTCHours() > 11), "a");
  if (letter === "S") return fractionElement(isNamed ? 1 : width, isNamed ? 9 : width, width);
  if (letter in NUMBERS) return numberElement(letter, width, isLenient);
  if ("XxZzV".includes(letter)) return zoneElement(letter, width);
  if (/[a-z]/i.test(letter) || token === "'") return undefined;
  const fixed = letter === "'" ? token.slice(1, -1).replaceAll("''", "'") || "'" : token;
  return {
    read: (text, at) => text.startsWith(fixed, at) ? at + fixed.length : -1,
    print: () => fixed,
  };
}

function instantOf(parts: Parts, zone: TimeZone, roundUp: boolean): number {
  const { y = parts.Y ?? 1970, w, e = 1, Q = 1, M = 3 * Q - 2, d = 1, D = 1, h, a = 1 } = parts,
    most = roundUp ? 1 : 0;
  const { H = h === undefined ? 23 * most : h % 12 + 12 * (a - 1) } = parts;
  const { m = 59 * most, s = 59 * most, S = 999 * most } = parts;
  const isValid = M >= 1 && M <= 12 && d >= 1 && d <= daysInMonth(y, M) && H < 24 && m < 60 &&
    s < 60 && D >= 1 && D <= 337 + daysInMonth(y, 2) && (h ?? 1) <= 12;
  if (!isValid) return NaN;
  if (w === 0 || (w ?? 1) > 53 || e < 1 || e > 7) return NaN;
  // The first week is that of the 4th of January.
  const day = w === undefined || parts.d
    ? d + D - 1
    : 7 * w + e - 3 - NUMBERS.e!(new Date(dayStart(y, 1, 4)));
  const localMs = dayStart(y, M, day) + ((H * 60 + m) * 60 + s) * 1000 + S;
  return toInstant(localMs, parts.zone ?? zone);
}

function patternFormat(pattern: string, isNamed: boolean, isLenient: boolean): DateFormat {
  const open: Element[][] = [[]];
  const close = () => {
    const inner = group(open.pop()!, true);
    open.at(-1)!.push(inner);
  };
  for (const token of pattern.match(/([a-zA-Z])\1*|'(?:[^']|'')*'|./gs) ?? []) {
    if (token === "[") open.push([]);
    else if (token === "]" && open.length > 1) close();
    else {
      const element = elementOf(token, isNamed, isLenient, /w/.test(pattern.replace(/'.*?'/g, "")));
      if (!element) throw invalid(pattern, `"${token}" is not supported`);
      open.at(-1)!.push(element);
    }
  }
  while (open.length > 1) close();
  const whole = group(open[0]!, false);
  return {
    isEpoch: false,
    parse(text, zone, roundUp) {
      const parts: Parts = {};
      return whole.read(text, 0, parts) === text.length ? instantOf(parts, zone, roundUp) : NaN;
    },
    print: (ms, zone) => whole.print(new Date(ms + zone.offsetAt(ms)), zone.offsetAt(ms)),
  };
}

function epochFormat(unitMs: number): DateFormat {
  return {
    isEpoch: true,
    parse(text, _, roundUp) {
      if (!/^-?\d+(?:\.\d+)?$/.test(text)) return NaN;
      const ms = Math.floor(Number(unitMs === 1 ? text : `${text}e3`));
      if (!Number.isSafeInteger(ms)) return NaN;
      return roundUp && !text.includes(".") ? ms + unitMs - 1 : ms;
    },
    print: (ms) => `${ms / unitMs}`,
  };
}

/**
 * Compiles the alternatives of a format, which `||` separates. The first one prints.
 *
 * @throws {SearchError} `invalid_argument` for a name or letter that is not supported.
 */
export function compileDateFormats(format: string): DateFormat[] {
  return format.split("||").map((one) => {
    if (one === "" || one.length > MAX_PATTERN_LENGTH) {
      throw invalid(one, "it is empty or too long");
    }
    if (/^epoch_(?:millis|second)$/.test(one)) {
      return epochFormat(one === "epoch_millis" ? 1 : 1000);
    }
    const name = one.replace(/^strict_/, "");
    if (!Object.hasOwn(NAMED, name)) return patternFormat(one, false, false);
    return patternFormat(NAMED[name]!, true, name === one && !name.startsWith("basic"));
  });
}
