/** Dates and times in the styles of the setting `DateStyle`, and in the style `XSD` of JSON. */
import {
  civilOf,
  clockOf,
  DAY_NAMES,
  dayOf,
  daysOf,
  isInfinite,
  MONTH_NAMES,
  pad,
  timeOf,
  type Timestamp,
  weekdayOf,
  yearOfEra,
} from "./calendar.ts";
import type { Exact } from "./exact.ts";
import { formatOffset, instantOf, type TimeZone, toLocal } from "./time_zone.ts";

const FIRST_DAY_AD = daysOf(1, 1, 1);

export function formatFraction(micros: number): string {
  return micros === 0 ? "" : `.${pad(Math.abs(micros), 6).replace(/0+$/, "")}`;
}

export function formatTime(time: Exact, hourWidth = 2): string {
  const { hour, minute, second, micros } = clockOf(time);
  return `${pad(hour, hourWidth)}:${pad(minute)}:${pad(second)}${formatFraction(micros)}`;
}

function numericDate(days: number, style: string): string {
  const civil = civilOf(days);
  const [year, month, day] = [pad(yearOfEra(civil.year), 4), pad(civil.month), pad(civil.day)];
  if (style.startsWith("ISO") || style === "XSD") return `${year}-${month}-${day}`;
  if (style.startsWith("German")) return `${day}.${month}.${year}`;
  return (style.endsWith("DMY") ? [day, month, year] : [month, day, year]).join(
    style.startsWith("SQL") ? "/" : "-",
  );
}

function verboseTimestamp(days: number, time: string, style: string): string {
  const { year, month, day } = civilOf(days);
  const parts = [MONTH_NAMES[month - 1]!.slice(0, 3), pad(day)];
  if (style.endsWith("DMY")) parts.reverse();
  return [DAY_NAMES[weekdayOf(days)]!.slice(0, 3), ...parts, time, pad(yearOfEra(year), 4)].join(
    " ",
  );
}

function zoneSuffix(instant: number, zone: TimeZone, style: string): string {
  if (style.startsWith("ISO") || style === "XSD") {
    return formatOffset(zone.offsetAt(instant), style === "XSD");
  }
  return ` ${zone.abbreviationAt(instant)}`;
}

const eraSuffix = (days: number) => days < FIRST_DAY_AD ? " BC" : "";

export function formatDate(days: number, style: string): string {
  return isInfinite(days) ? String(days).toLowerCase() : numericDate(days, style) + eraSuffix(days);
}

export function formatTimestamp(value: Timestamp, style: string, zone?: TimeZone): string {
  if (isInfinite(value)) return formatDate(value, style);
  const local = zone ? toLocal(value, zone) : value;
  const days = dayOf(local);
  const time = formatTime(timeOf(local));
  const text = style.startsWith("Postgres")
    ? verboseTimestamp(days, time, style)
    : numericDate(days, style) + (style === "XSD" ? "T" : " ") + time;
  return text + (zone ? zoneSuffix(instantOf(value), zone, style) : "") + eraSuffix(days);
}
