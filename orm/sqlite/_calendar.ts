/** PostgreSQL's arithmetic with days, moments and intervals, on the values that SQLite stores. */
import { DAY_MS, daysInMonth, findTimeZone, toInstant } from "../../_internal/time_zone.ts";
import { withoutKey } from "../base/decimal.ts";
import { readInstant, readMoment, readStoredDay, writeMoment } from "../values/times.ts";
import type { ValueKind } from "../values/value_kind.ts";
import { readInterval } from "../wire/interval_text.ts";
import { Interval } from "../wire/values.ts";

/** A moment: milliseconds since 1970, and the microseconds after that, from 0 to 999. */
export interface Moment {
  readonly timeMs: number;
  readonly microseconds: number;
}

/** PostgreSQL counts from 2000, and rounds halves away from there. */
const POSTGRES_EPOCH_MS = 946_684_800_000;
const CLOCK_UNITS_MS: Readonly<Record<string, number>> = {
  hour: 3_600_000,
  minute: 60_000,
  second: 1_000,
};
const MONTHS: Readonly<Record<string, number>> = { year: 12, quarter: 3, month: 1 };

/** Reads a stored value, and throws if it is not of its kind. */
export function momentOf(stored: unknown, kind: string): Moment {
  const isEpoch = kind === "seconds" || kind === "milliseconds";
  const text = isEpoch
    ? readMoment(stored, kind)?.toISOString()
    : readInstant(kind === "date" ? readStoredDay(stored) : stored);
  if (text === undefined) throw new RangeError(`it is not a valid ${kind}`);
  return { timeMs: Date.parse(`${text.slice(0, 23)}Z`), microseconds: Number(text.slice(23, -1)) };
}

/** Writes a moment as a kind stores it, and throws outside the years 1 to 9999. */
export function storedMoment({ timeMs, microseconds }: Moment, kind: ValueKind): string | bigint {
  const roundsUp = kind !== "instant" && kind !== "date" &&
    microseconds >= (timeMs < POSTGRES_EPOCH_MS ? 501 : 500);
  const date = new Date(timeMs + Number(roundsUp));
  const year = date.getUTCFullYear();
  if (!(year >= 1 && year <= 9999)) throw new RangeError("the year is not from 1 to 9999");

  if (kind === "date") return date.toISOString().slice(0, 10);
  if (kind !== "instant") return writeMoment(date, kind);
  return date.toISOString().replace("Z", `${String(microseconds).padStart(3, "0")}Z`);
}

/** A value that compares with the stored values of a coarser kind as the moment itself would. */
export function boundOf(moment: Moment, kind: ValueKind): string | number | bigint {
  const below = storedMoment({ timeMs: moment.timeMs, microseconds: 0 }, kind);
  if (moment.microseconds === 0 && momentOf(below, kind).timeMs === moment.timeMs) return below;
  // Just after that value, and before the next.
  return typeof below === "string" ? `${below} ` : Number(below) + 0.5;
}

/** Reads a stored interval, which may follow its sort key. */
export function intervalOf(stored: unknown): Interval {
  return readInterval(withoutKey(String(stored)));
}

/** The sum of two intervals, or with a factor of -1 their difference. */
export function addIntervals(left: Interval, right: Interval, factor: 1 | -1): Interval {
  return new Interval(
    left.months + factor * right.months,
    left.days + factor * right.days,
    left.microseconds + BigInt(factor) * right.microseconds,
  );
}

const modulo = (number: number, divisor: number) => (number % divisor + divisor) % divisor;

/** Changes the local time of a moment. Of an hour that occurs twice, PostgreSQL takes the second. */
function inLocalTime(timeMs: number, zoneName: string, change: (local: Date) => number): number {
  const zone = findTimeZone(zoneName)!;
  return toInstant(change(new Date(timeMs + zone.offsetAt(timeMs))), zone, Infinity);
}

/** Adds an interval to the wall clock of a zone: first months, then days, then the time. */
export function addToMoment(moment: Moment, span: Interval, zone: string): Moment {
  const total = BigInt(moment.microseconds) + span.microseconds;
  const microseconds = modulo(Number(total % 1_000n), 1_000);
  const clockMs = Number((total - BigInt(microseconds)) / 1_000n);

  const timeMs = inLocalTime(moment.timeMs, zone, (local) => {
    const months = local.getUTCFullYear() * 12 + local.getUTCMonth() + span.months;
    const [year, month] = [Math.floor(months / 12), modulo(months, 12)];
    const day = Math.min(local.getUTCDate(), daysInMonth(year, month + 1));
    return local.setUTCFullYear(year, month, day) + span.days * DAY_MS + clockMs;
  });
  return { timeMs, microseconds };
}

/** The day on which a moment falls in a zone. */
export function dayInZone({ timeMs }: Moment, zone: string): string | bigint {
  const localMs = timeMs + findTimeZone(zone)!.offsetAt(timeMs);
  return storedMoment({ timeMs: localMs, microseconds: 0 }, "date");
}

/** The start of the unit of `dateTrunc()` that a moment lies in. */
export function truncateMoment({ timeMs }: Moment, unit: string, zone: string): Moment {
  const unitMs = CLOCK_UNITS_MS[unit];
  if (unitMs !== undefined) {
    const localMs = timeMs + findTimeZone(zone)!.offsetAt(timeMs);
    return { timeMs: timeMs - modulo(localMs, unitMs), microseconds: 0 };
  }

  const startMs = inLocalTime(timeMs, zone, (local) => {
    const midnightMs = local.setUTCHours(0, 0, 0, 0);
    if (unit === "day") return midnightMs;
    if (unit === "week") return midnightMs - modulo(local.getUTCDay() - 1, 7) * DAY_MS;
    return local.setUTCMonth(local.getUTCMonth() - local.getUTCMonth() % MONTHS[unit]!, 1);
  });
  return { timeMs: startMs, microseconds: 0 };
}
