import type { ValueKind } from "./value_kind.ts";
import { readDuration, readInterval } from "../wire/interval_text.ts";
import { Interval } from "../wire/values.ts";

/** The kinds whose values are moments in time. */
export const MOMENTS: readonly ValueKind[] = [
  "seconds",
  "milliseconds",
  "timestamp",
  "datetime",
  "offset",
  "instant",
];

/** The formats of `timestamp()`. */
export const TIMESTAMP_FORMATS = ["iso", "offset", "datetime", "milliseconds", "seconds"] as const;

/** Whether values of a kind are days or moments. */
export function isDated(kind: ValueKind | undefined): kind is ValueKind {
  return kind === "date" || MOMENTS.includes(kind!);
}

/** Dates before Christ, past the year 9999 and without end: PostgreSQL has them, and text does not sort them. */
const FAR = /^(?:-?infinity|\d{4,7}-\d\d-\d\d(?:[T ].*)?(?: BC)?)$/;

/** Whether a text is a value of PostgreSQL's that has no form here, and is passed on as it is. */
export function isFar(content: string): boolean {
  return FAR.test(content) && !/^\d{4}-\d\d-\d\d(?:[T ][^B]*)?$/.test(content);
}

/** A day as `YYYY-MM-DD`; `undefined` for what is none. */
export function writeDay(content: string): string | undefined {
  const parts = /^(\d{4})-(\d\d)-(\d\d)$/.exec(content);
  if (parts === null) return undefined;
  const date = new Date(`${content}T00:00:00Z`);
  // 2025-02-30 would become the second of March.
  return Number.isNaN(date.valueOf()) || date.getUTCDate() !== Number(parts[3])
    ? undefined
    : content;
}

const CLOCK = /^(\d\d):(\d\d)(?::(\d\d)(?:\.(\d{1,9}))?)?$/;

/** A time of day as `HH:MM:SS`, with up to six digits after the point; `undefined` for what is none. */
export function writeTime(content: string): string | undefined {
  const parts = CLOCK.exec(content);
  if (parts === null) return undefined;
  const [, hours = "", minutes = "", seconds = "00", fraction = ""] = parts;
  const isLast = hours === "24" && Number(minutes + seconds + fraction) === 0;
  if ((Number(hours) > 23 && !isLast) || Number(minutes) > 59 || Number(seconds) > 59) {
    return undefined;
  }
  const rest = fraction.slice(0, 6).replace(/0+$/, "");
  return `${hours}:${minutes}:${seconds}${rest === "" ? "" : `.${rest}`}`;
}

const INSTANT =
  /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d)?)(?:\.(\d{1,9}))?(Z|[+-]\d\d(?::?\d\d)?(?::\d\d)?)$/;

/**
 * A moment in UTC to the microsecond, always with six digits after the point, so that texts sort as the
 * moments do: `2025-01-15T10:00:00.123456Z`. `undefined` for what is none, or does not say its zone.
 */
export function writeInstant(content: string): string | undefined {
  const parts = INSTANT.exec(content);
  if (parts === null) return undefined;
  const [, day = "", clock = "", fraction = "", zone = ""] = parts;
  if (writeDay(day) === undefined || writeTime(clock) === undefined) return undefined;
  const timeMs = Date.parse(`${day}T${clock.length === 5 ? `${clock}:00` : clock}Z`);
  const [hours = 0, minutes = 0, seconds = 0] = zone === "Z"
    ? []
    : zone.slice(1).replace(/^(\d\d)(\d\d)$/, "$1:$2").split(":").map(Number);
  const offsetMs = (hours * 3_600 + minutes * 60 + seconds) * 1_000 * (zone[0] === "-" ? -1 : 1);
  const date = new Date(timeMs - offsetMs);
  if (Number.isNaN(date.valueOf()) || date.getUTCFullYear() < 1 || date.getUTCFullYear() > 9999) {
    return undefined;
  }
  return date.toISOString().replace(/\.\d+Z$/, `.${fraction.slice(0, 6).padEnd(6, "0")}Z`);
}

/** The units that PostgreSQL reads but does not print, in months, days and seconds. */
const SPOKEN_UNITS: Readonly<Record<string, readonly [number, number, number]>> = {
  month: [1, 0, 0],
  week: [0, 7, 0],
  hour: [0, 0, 3_600],
  minute: [0, 0, 60],
  second: [0, 0, 1],
};
const SPOKEN = /(?<=^| )(?<count>[+-]?\d+) (?<unit>month|week|hour|minute|second)s?(?: |$)/g;

/** Reads a span as people write it: also `P1W`, `-P1D` as `Temporal` prints it, and `90 minutes`. */
function readSpan(content: string): Interval {
  if (/^-?P/.test(content)) return readDuration(content);

  const rest = content.replace(SPOKEN, "").trimEnd();
  let { months, days, microseconds } = readInterval(content && (rest || "P0D"));
  for (const { groups } of content.matchAll(SPOKEN)) {
    const unit = SPOKEN_UNITS[groups!.unit!]!;
    months += Number(groups!.count) * unit[0];
    days += Number(groups!.count) * unit[1];
    microseconds += BigInt(groups!.count!) * BigInt(unit[2]) * 1_000_000n;
  }
  return new Interval(months, days, microseconds);
}

/** A span of time as ISO 8601 has it; `undefined` for what is none. */
export function writeInterval(content: string): string | undefined {
  if (/^-?infinity$/.test(content)) return content;
  try {
    return readSpan(content).toString();
  } catch {
    return undefined;
  }
}

/** How long a span of time is, in microseconds, for comparisons: as in PostgreSQL a month has 30 days. */
export function intervalLength(content: string): bigint | undefined {
  if (/^-?infinity$/.test(content)) return content[0] === "-" ? -(2n ** 63n) : 2n ** 63n - 1n;
  try {
    const { months, days, microseconds } = readInterval(content);
    return BigInt(months * 30 + days) * 86_400_000_000n + microseconds;
  } catch {
    return undefined;
  }
}

/** Numbers from here on, or below its negative, are milliseconds since 1970 rather than seconds. */
const FIRST_MILLISECONDS = 1e10;
/** The Julian days of the years 1, 1970 and 10000. */
const JULIAN = { first: 1_721_425.5, epoch: 2_440_587.5, end: 5_373_484.5 };

function millisecondsOf(number: number, format: string | undefined): number {
  if (format === "milliseconds") return number;
  if (format === "seconds") return number * 1_000;
  if (number >= JULIAN.first && number < JULIAN.end) return (number - JULIAN.epoch) * 86_400_000;
  return Math.abs(number) < FIRST_MILLISECONDS ? number * 1_000 : number;
}

/** {@linkcode readMoment} to the microsecond, as {@linkcode writeInstant} writes it. */
export function readInstant(content: unknown): string | undefined {
  return writeInstant(String(content)) ?? writeInstant(`${content}Z`) ??
    writeInstant(readMoment(content)?.toISOString() ?? "");
}

/** The day of a moment at midnight in UTC, which is how other programs store days. */
export function readDay(content: unknown): string | undefined {
  return /^(.*)T00:00:00\.000Z$/.exec(readMoment(content)?.toISOString() ?? "")?.[1];
}

/** The form of `now()`, which stored rows may have in columns of days and times. */
const STAMP = /^(?<day>\d{4}-\d\d-\d\d)T(?<time>\d\d:\d\d:\d\d\.\d{3})Z$/;

/** The value of a column of days in SQLite. */
export function readStoredDay(content: unknown): string | undefined {
  return readDay(STAMP.exec(String(content))?.groups?.day ?? content);
}

/** The time of day of a stamp of `now()`; `undefined` for anything else. */
export function readTime(content: unknown): string | undefined {
  return writeTime(STAMP.exec(String(content))?.groups?.time ?? "");
}

/**
 * Reads a moment in any of the forms that programs write into SQLite: text of SQLite's own functions
 * (in UTC, without saying so) or ISO 8601, Julian days, seconds, milliseconds. A number's size tells its
 * unit, unless the column's format does. `undefined` for anything else.
 */
export function readMoment(content: unknown, format?: string): Date | undefined {
  let date: Date;
  // A column of texts keeps numbers as their digits.
  if (typeof content === "string" && /^\d{9,}(?:\.\d+)?$/.test(content)) content = Number(content);
  if (typeof content === "string") {
    const parts =
      /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?)\s*(Z|[+-]\d\d:?\d\d)?)?$/i
        .exec(content.trim());
    if (parts === null) return undefined;
    const [, day = "", clock = "00:00", zone = "Z"] = parts;
    if (writeDay(day) === undefined) return undefined;
    date = new Date(`${day}T${clock}${zone.replace(/^([+-]\d\d)(\d\d)$/, "$1:$2")}`);
  } else if (typeof content === "number" || typeof content === "bigint") {
    date = new Date(Math.round(millisecondsOf(Number(content), format)));
    if (date.getUTCFullYear() > 9999) return undefined;
  } else return undefined;
  return Number.isNaN(date.valueOf()) ? undefined : date;
}

/** A moment in the form in which SQLite keeps it. */
export function writeMoment(date: Date, format: string): string | bigint {
  switch (format) {
    case "milliseconds":
      return BigInt(date.valueOf());
    case "seconds":
      return BigInt(Math.floor(date.valueOf() / 1_000));
    case "datetime":
      return date.toISOString().replace("T", " ").replace(/(?:\.000)?Z$/, "");
    case "offset":
      return date.toISOString().replace("Z", "+00:00");
    default:
      return date.toISOString();
  }
}

const TRUE = /^(?:1|t|true|y|yes|on)$/i;
const FALSE = /^(?:0|f|false|n|no|off)$/i;

/** Reads a truth value in any of the forms that programs write; `undefined` for anything else. */
export function readBoolean(content: unknown): boolean | undefined {
  if (typeof content === "number" || typeof content === "bigint") return Number(content) !== 0;
  if (typeof content !== "string") return undefined;
  return TRUE.test(content) ? true : FALSE.test(content) ? false : undefined;
}
