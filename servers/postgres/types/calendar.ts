/** The proleptic Gregorian calendar. Days and microseconds count from 2000-01-01; 1 BC is year 0. */
import { outOfRange } from "./errors.ts";
import * as exact from "./exact.ts";

export const SECOND = 1_000_000;
export const MINUTE = 60_000_000;
export const HOUR = 3_600_000_000;
export const DAY = 86_400_000_000;
/** The Julian day number of day 0. */
export const JULIAN_EPOCH = 2451545;
/** The timestamp of 1970-01-01. */
export const UNIX_EPOCH = -946_684_800_000_000;

export const MONTH_NAMES: readonly string[] =
  "January February March April May June July August September October November December".split(
    " ",
  );
export const DAY_NAMES: readonly string[] =
  "Sunday Monday Tuesday Wednesday Thursday Friday Saturday".split(" ");

/** Microseconds, or an infinity. */
export type Timestamp = exact.Exact;

export interface CivilDate {
  year: number;
  month: number;
  day: number;
}

export interface ClockTime {
  hour: number;
  minute: number;
  second: number;
  micros: number;
}

/** The remainder with the sign of the divisor. */
export function modulo(value: number, divisor: number): number {
  return (value % divisor + divisor) % divisor;
}

/** Prints a whole number with at least `width` digits. */
export function pad(value: number, width = 2): string {
  return (value < 0 ? "-" : "") + String(Math.abs(value)).padStart(width, "0");
}

/** The number of a day. Months and days past their range carry over. */
export function daysOf(year: number, month: number, day: number): number {
  // In years that begin in March, the leap day is last.
  const years = year - 2000 + Math.floor((month - 3) / 12);
  const leapDays = Math.floor(years / 4) - Math.floor(years / 100) + Math.floor(years / 400);
  return years * 365 + leapDays + Math.floor((153 * modulo(month - 3, 12) + 2) / 5) + day + 59;
}

export function civilOf(days: number): CivilDate {
  let year = 2000 + Math.floor((days - 58) / 365.2425);
  if (daysOf(year, 3, 1) > days) year--;
  const sinceMarch = days - daysOf(year, 3, 1);
  const months = Math.floor((5 * sinceMarch + 2) / 153);
  const day = sinceMarch - Math.floor((153 * months + 2) / 5) + 1;
  return months < 10
    ? { year, month: months + 3, day }
    : { year: year + 1, month: months - 9, day };
}

export function daysInMonth(year: number, month: number): number {
  return daysOf(year, month + 1, 1) - daysOf(year, month, 1);
}

/** The day of the week, from 0 for Sunday. */
export function weekdayOf(days: number): number {
  return modulo(days + 6, 7);
}

/** The Monday on or before a day. */
export function mondayOf(days: number): number {
  return days - modulo(days + 5, 7);
}

export function isoWeekOf(days: number): { year: number; week: number } {
  const thursday = mondayOf(days) + 3;
  const { year } = civilOf(thursday);
  return { year, week: Math.floor((thursday - daysOf(year, 1, 1)) / 7) + 1 };
}

/** The year as it is written before AD or BC. */
export function yearOfEra(year: number): number {
  return year > 0 ? year : 1 - year;
}

/** Splits a duration into parts that all have its sign. */
export function clockOf(time: exact.Exact): ClockTime {
  const rest = Number(exact.remainder(time, HOUR));
  return {
    hour: Number(exact.divide(time, HOUR)),
    minute: rest / MINUTE | 0,
    second: rest % MINUTE / SECOND | 0,
    micros: rest % SECOND | 0,
  };
}

export function isInfinite(value: Timestamp): value is number & { infinite: true } {
  return value === Infinity || value === -Infinity;
}

export function timestampOf(days: number, time: exact.Exact = 0): Timestamp {
  return exact.add(exact.multiply(days, DAY), time);
}

export function dayOf(timestamp: Timestamp): number {
  return Number(exact.divideFloor(timestamp, DAY));
}

export function timeOf(timestamp: Timestamp): number {
  return modulo(Number(exact.remainder(timestamp, DAY)), DAY);
}

const END_OF_DATES = daysOf(5874898, 1, 1);
const END_OF_TIMESTAMPS = daysOf(294277, 1, 1);

export function isValidDate(days: number): boolean {
  return days >= -JULIAN_EPOCH && days < END_OF_DATES;
}

export function isValidTimestamp(value: Timestamp): boolean {
  return typeof value === "number" ||
    dayOf(value) >= -JULIAN_EPOCH && dayOf(value) < END_OF_TIMESTAMPS;
}

export function checkTimestamp(value: Timestamp): Timestamp {
  if (isValidTimestamp(value)) return value;
  throw outOfRange("timestamp", "22008");
}
