/** The values of `interval`, and the names of units of time. */
import { DAY, HOUR, MINUTE, SECOND, timestampOf } from "./calendar.ts";
import { outOfRange } from "./errors.ts";
import * as exact from "./exact.ts";

export interface Interval {
  readonly months: number;
  readonly days: number;
  readonly micros: exact.Exact;
}

/** As in PostgreSQL 17, the infinities have all fields at their limits, and so sort and travel like other values. */
const LONGEST: Interval = { months: 2 ** 31 - 1, days: 2 ** 31 - 1, micros: 2n ** 63n - 1n };
const SHORTEST: Interval = { months: -(2 ** 31), days: -(2 ** 31), micros: -(2n ** 63n) };

/** 1 or -1 for an infinite interval, and 0 for any other. */
export function infinitySign({ months, days, micros }: Interval): number {
  if (typeof micros === "number") return 0;
  const limit = micros > 0 ? LONGEST : SHORTEST;
  return micros === limit.micros && months === limit.months && days === limit.days
    ? Math.sign(months)
    : 0;
}

/** The infinite interval with the sign of a number. NaN stands for an undefined result, such as infinity minus itself. */
export function infiniteInterval(sign: number): Interval {
  if (Number.isNaN(sign) || sign === 0) throw outOfRange("interval", "22008");
  return sign > 0 ? LONGEST : SHORTEST;
}

/** Creates an interval, unless a field overflows. */
export function intervalOf(months: number, days: number, micros: exact.Exact): Interval {
  if (exact.fitsInt32(months) && exact.fitsInt32(days) && exact.fitsInt64(micros)) {
    return { months: months | 0, days: days | 0, micros };
  }
  throw outOfRange("interval", "22008");
}

/** The length in microseconds, with months of 30 days and days of 24 hours. */
export function spanOf({ months, days, micros }: Interval): exact.Exact {
  return timestampOf(months * 30 + days, micros);
}

/** The units of a fixed length. */
export const UNIT_MICROS: Readonly<Record<string, number>> = {
  microsecond: 1,
  millisecond: 1000,
  second: SECOND,
  minute: MINUTE,
  hour: HOUR,
  day: DAY,
  week: 7 * DAY,
};

/** The units that are whole months. */
export const UNIT_MONTHS: Readonly<Record<string, number>> = {
  month: 1,
  quarter: 3,
  year: 12,
  decade: 120,
  century: 1200,
  millennium: 12000,
};

/** The units and fields, each with its other spellings. */
const SPELLINGS: Readonly<Record<string, readonly string[]>> = {
  microsecond: ["us", "usec", "usecs", "usecond", "useconds"],
  millisecond: ["ms", "msec", "msecs", "msecond", "mseconds"],
  second: ["s", "sec", "secs", "seconds"],
  minute: ["m", "min", "mins", "minutes"],
  hour: ["h", "hr", "hrs", "hours"],
  day: ["d", "days"],
  week: ["w", "weeks"],
  month: ["mon", "mons", "months"],
  quarter: ["qtr"],
  year: ["y", "yr", "yrs", "years"],
  decade: ["dec", "decs", "decades"],
  century: ["c", "cent", "centuries"],
  millennium: ["mil", "mils", "millennia"],
  timezone: [],
  timezone_hour: [],
  timezone_minute: [],
  dow: [],
  doy: [],
  epoch: [],
  isodow: [],
  isoyear: [],
  julian: ["j", "jd"],
};

const UNITS = new Map(
  Object.entries(SPELLINGS).flatMap(([unit, others]) =>
    [unit, ...others].map((word) => [word.slice(0, 10), unit] as const)
  ),
);

/** The canonical name of a unit or a field. Only the first ten letters count. */
export function findUnit(word: string): string | undefined {
  return UNITS.get(word) ?? UNITS.get(word.slice(0, 10).toLowerCase());
}
