/** Reads times by Go's layouts, which show how `Mon Jan 2 15:04:05 MST 2006` would be written. */
import {
  DAY_MS,
  daysInMonth,
  parseOffset,
  type TimeZone,
  toInstant,
} from "../../_internal/time_zone.ts";

/** Epoch milliseconds, and the nanoseconds beyond them. */
export type Stamp = readonly [ms: number, ns: number];
/** Without a zone, a time that names none is this machine's local time. */
export type TimeReader = (text: string, nowMs: number, zone?: TimeZone) => Stamp | undefined;

const MONTHS = "jan feb mar apr may jun jul aug sep oct nov dec".split(" ");
const offsetAt = (ms: number) => -60_000 * new Date(ms).getTimezoneOffset();
const LOCAL: TimeZone = { isFixed: false, offsetAt };
const NAMED: Readonly<Record<string, string>> = {
  ANSIC: "Mon Jan _2 15:04:05 2006",
  UnixDate: "Mon Jan _2 15:04:05 MST 2006",
  RubyDate: "Mon Jan 02 15:04:05 -0700 2006",
  RFC822: "02 Jan 06 15:04 MST",
  RFC822Z: "02 Jan 06 15:04 -0700",
  RFC850: "Monday, 02-Jan-06 15:04:05 MST",
  RFC1123: "Mon, 02 Jan 2006 15:04:05 MST",
  RFC1123Z: "Mon, 02 Jan 2006 15:04:05 -0700",
  RFC3339: "2006-01-02T15:04:05Z07:00",
  RFC3339Nano: "2006-01-02T15:04:05Z07:00",
};
const EPOCH_FORMATS = ["Unix", "UnixMs", "UnixUs", "UnixNs"];
const PARTS =
  /_?2006|Jan(?:uary)?|Mon(?:day)?|MST|[Z-]07(?::?00)?|[.,](?:0+|9+)(?!\d)|_2|0[1-6]|15|[1-5]|PM|pm| +|[^]/g;
const NUMBERED = " month day hour minute second year".split(" ");
const WORDS: Readonly<Record<string, string>> = {
  15: "(?<hour>\\d\\d?)",
  Jan: "(?<month>[A-Za-z]{3})",
  January: "(?<month>[A-Za-z]{3})[A-Za-z]*",
  Mon: "[A-Za-z]{3}",
  Monday: "[A-Za-z]+",
  MST: "(?:(?<offset>UTC|GMT|[+-]\\d\\d)|[A-Z]{3,5})",
  PM: "(?<half>[AP]M)",
  pm: "(?<half>[ap]m)",
};
const FRACTION = /^[.,]./, ANY_FRACTION = "(?:[.,](?<fraction>\\d+))?";

function patternOf(part: string, next = ""): string {
  const [first] = part;
  if (part.endsWith("2006")) return `${part.slice(0, -4)}(?<year>\\d{4})`;
  if (/^[0_]?[1-5]$|^06$/.test(part)) {
    const digits = `(?<${NUMBERED[Number(part.at(-1))]}>\\d\\d${first === "0" ? "" : "?"})`;
    // Seconds may have a fraction that the layout does not show.
    const fraction = part.endsWith("5") && !FRACTION.test(next) ? ANY_FRACTION : "";
    return (first === "_" ? " ?" : "") + digits + fraction;
  }
  const digits = part.slice(1).replace(/\d/g, "\\d");
  if (FRACTION.test(part)) return part[1] === "9" ? ANY_FRACTION : `[.,](?<fraction>${digits})`;
  if (/^.07/.test(part)) return `(?<offset>${first === "Z" ? "Z|" : ""}[+-]${digits})`;
  return WORDS[part] ?? (first === " " ? " +" : RegExp.escape(part));
}

export function withFraction(wholeMs: number, digits = ""): Stamp {
  const ns = Number(digits.slice(0, 9).padEnd(9, "0"));
  return [wholeMs + Math.floor(ns / 1e6), ns % 1e6];
}

/** Makes a time of the groups of a pattern. Without a year, it is at most a week ahead. */
export function toStamp(
  found: Partial<Record<string, string>>,
  nowMs: number,
  zone: TimeZone = LOCAL,
): Stamp | undefined {
  const { month: name = "1", day = 1, minute = 0, second = 0, half, offset, year: written } = found;
  const month = Number(name) || MONTHS.indexOf(name.toLowerCase()) + 1;
  const hour = half ? Number(found.hour) % 12 + (/p/i.test(half) ? 12 : 0) : +(found.hour ?? 0);
  const localIn = (year: number) => Date.UTC(year, month - 1, +day, hour, +minute, +second);
  const thisYear = new Date(nowMs).getUTCFullYear();
  const year = written === undefined
    ? [thisYear + 1, thisYear].find((it) => localIn(it) <= nowMs + 7 * DAY_MS) ?? thisYear - 1
    : Number(written) + (written.length === 4 ? 0 : written < "69" ? 2000 : 1900);
  const isDay = month >= 1 && month <= 12 && +day >= 1 && +day <= daysInMonth(year, month);
  if (!isDay || hour > 23 || +minute > 59 || +second > 60) return undefined;
  const wholeMs = offset ? localIn(year) - parseOffset(offset) : toInstant(localIn(year), zone);
  return Number.isNaN(wholeMs) ? undefined : withFraction(wholeMs, found.fraction);
}

/** Takes a layout, or a name such as `UnixMs`. Unless `isWhole`, the time may be a part of a text. */
export function compileLayout(layout: string, isWhole = true): TimeReader {
  const [start, end] = isWhole ? ["^", "$"] : ["(?<!\\d)", "(?!\\d)"];
  const finerDigits = 3 * EPOCH_FORMATS.indexOf(layout);
  if (finerDigits >= 0) {
    const epoch = new RegExp(`${start}(\\d{9,10})(\\d{${finerDigits}})(?:\\.(\\d+))?${end}`);
    return (text) => {
      const [, seconds, finer, fraction = ""] = epoch.exec(text) ?? [];
      return seconds ? withFraction(1000 * Number(seconds), finer + fraction) : undefined;
    };
  }
  const parts = (Object.hasOwn(NAMED, layout) ? NAMED[layout]! : layout).match(PARTS) ?? [];
  const all = parts.map((part, i) => patternOf(part, parts[i + 1])).join("");
  // Of two parts for one field, as in `-0700 MST`, the first counts.
  const source = all.replace(/\?<\w+>/g, (name, at) => all.indexOf(name) < at ? "?:" : name);
  const pattern = new RegExp(start + source + end);
  return (text, nowMs, zone) => {
    const found = pattern.exec(text)?.groups;
    return found && toStamp(found, nowMs, zone);
  };
}
