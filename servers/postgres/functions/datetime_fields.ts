/** `extract`, `date_part` and `date_trunc` (PostgreSQL 15, sections 9.9.1 and 9.9.2). */
import { SqlError } from "../sql_error.ts";
import {
  checkTimestamp,
  civilOf,
  clockOf,
  DAY,
  dayOf,
  daysOf,
  isInfinite,
  isoWeekOf,
  JULIAN_EPOCH,
  MINUTE,
  modulo,
  mondayOf,
  SECOND,
  timeOf,
  type Timestamp,
  timestampOf,
  UNIX_EPOCH,
  weekdayOf,
} from "../types/calendar.ts";
import type { ZonedTime } from "../types/datetime.ts";
import { Decimal } from "../types/decimal.ts";
import {
  findUnit,
  infinitySign,
  type Interval,
  spanOf,
  UNIT_MICROS,
  UNIT_MONTHS,
} from "../types/duration.ts";
import { invalidParameter, raise } from "../types/errors.ts";
import * as exact from "../types/exact.ts";
import { truncateInterval } from "../types/interval.ts";
import * as t from "../types/mod.ts";
import { instantOf, requireZone, sessionZone, type TimeZone, toLocal } from "../types/time_zone.ts";
import { instantIn, midnightOf } from "./datetime_casts.ts";
import { type Library, STABLE } from "./library.ts";
import type { Implementation } from "./registry.ts";

/** A whole number, an infinity or a decimal; `undefined` if the type has no such field. */
type FieldValue = number | Decimal | null | undefined;

/** There is no year, century or millennium zero. */
const skipZero = (count: number) => count > 0 ? count : count - 1;

export const DATE_FIELDS: Readonly<Record<string, (days: number) => number>> = {
  day: (days) => civilOf(days).day,
  month: (days) => civilOf(days).month,
  quarter: (days) => Math.ceil(civilOf(days).month / 3),
  year: (days) => skipZero(civilOf(days).year),
  decade: (days) => Math.floor(civilOf(days).year / 10),
  century: (days) => skipZero(Math.ceil(civilOf(days).year / 100)),
  millennium: (days) => skipZero(Math.ceil(civilOf(days).year / 1000)),
  week: (days) => isoWeekOf(days).week,
  isoyear: (days) => skipZero(isoWeekOf(days).year),
  dow: weekdayOf,
  isodow: (days) => weekdayOf(days) || 7,
  doy: (days) => days - daysOf(civilOf(days).year, 1, 0),
  julian: (days) => days + JULIAN_EPOCH,
  epoch: (days) => days * 86400 - UNIX_EPOCH / SECOND,
};

const SECOND_SCALES: Record<string, number> = { microsecond: 0, millisecond: 3, second: 6 };
const MONOTONIC = ["year", "decade", "century", "millennium", "isoyear", "julian", "epoch"];
/** Fields that are not units of an interval. */
const DERIVED = /^(dow|doy|isodow|isoyear|julian|epoch)$/;

function dateField(unit: string, days: number): FieldValue {
  if (!isInfinite(days)) return DATE_FIELDS[unit]?.(days);
  return DATE_FIELDS[unit] && (MONOTONIC.includes(unit) ? days : null);
}

function timeField(unit: string, time: exact.Exact): FieldValue {
  if (unit === "epoch") return new Decimal(time, 6);
  if (unit === "hour" || unit === "minute") return clockOf(time)[unit];
  if (unit in SECOND_SCALES) return new Decimal(exact.remainder(time, MINUTE), SECOND_SCALES[unit]);
}

function zoneField(unit: string, offset: number): FieldValue {
  return {
    timezone: offset,
    timezone_hour: offset / 3600 | 0,
    timezone_minute: offset / 60 % 60 | 0,
  }[unit];
}

function timestampField(unit: string, value: Timestamp, zone?: TimeZone): FieldValue {
  if (isInfinite(value)) return dateField(unit, value) ?? null;
  if (unit === "epoch") return new Decimal(exact.subtract(value, UNIX_EPOCH), 6);
  const local = zone ? toLocal(value, zone) : value;
  if (unit === "julian") {
    return new Decimal(timeOf(local)).divide(new Decimal(DAY)).add(
      new Decimal(dayOf(local) + JULIAN_EPOCH),
    );
  }
  return dateField(unit, dayOf(local)) ?? timeField(unit, timeOf(local)) ??
    (zone && zoneField(unit, zone.offsetAt(instantOf(value))));
}

function intervalField(unit: string, value: Interval, context: t.CallContext): FieldValue {
  const { months, days, micros } = value;
  if (unit === "week" && context.version < 18) return undefined;
  if (infinitySign(value)) {
    const grows = /^(?:hour|day|year|decade|century|millennium|epoch)$/.test(unit);
    return grows ? infinitySign(value) * Infinity : null;
  }
  // A year counts as 365.25 days here, not as twelve months of 30.
  if (unit === "epoch") {
    return new Decimal(exact.add(spanOf(value), exact.multiply(months / 12 | 0, 5.25 * DAY)), 6);
  }
  const quarter = (months % 12 / 3 | 0) + (months < 0 && context.version >= 18 ? -1 : 1);
  const cyclic = { day: days, week: days / 7 | 0, month: months % 12 | 0, quarter }[unit];
  return cyclic ??
    (unit in UNIT_MONTHS ? months / UNIT_MONTHS[unit]! | 0 : timeField(unit, micros));
}

function truncateDate(unit: string, days: number): number | undefined {
  if (unit === "day") return days;
  if (unit === "week") return mondayOf(days);
  const size = UNIT_MONTHS[unit];
  if (size === undefined) return undefined;
  const { year, month } = civilOf(days);
  // Centuries and millennia begin in years that end in 1.
  const elapsed = (size > 120 ? year - 1 : year) * 12 + month - 1;
  return daysOf(year, month - modulo(elapsed, size), 1);
}

function truncateTimestamp(unit: string, value: Timestamp, zone?: TimeZone): Timestamp | undefined {
  const local = zone ? toLocal(value, zone) : value;
  const days = truncateDate(unit, dayOf(local));
  if (days !== undefined) {
    return zone ? instantIn(timestampOf(days), zone) : checkTimestamp(timestampOf(days));
  }
  if (unit in UNIT_MICROS) return exact.subtract(value, timeOf(local) % UNIT_MICROS[unit]!);
}

function unrecognized(word: string, type: t.Type): never {
  throw invalidParameter(`unit "${word.toLowerCase()}" not recognized for type ${type.sqlName}`);
}

function unsupportedUnit(word: string, type: t.Type, detail?: string): SqlError {
  return new SqlError(
    "0A000",
    `unit "${word.toLowerCase()}" not supported for type ${type.sqlName}`,
    { detail },
  );
}

const EXTRACTORS = new Map<t.Type, Implementation<FieldValue>>([
  [t.date, dateField],
  [t.time, timeField],
  [
    t.timetz,
    (unit, { time, offset }: ZonedTime) =>
      zoneField(unit, offset) ?? timeField(unit, unit === "epoch" ? time - offset * SECOND : time),
  ],
  [t.timestamp, (unit, value) => timestampField(unit, value)],
  [t.timestamptz, (unit, value, context) => timestampField(unit, value, sessionZone(context))],
  [t.interval, intervalField],
]);

function extract(
  type: t.Type,
  word: string,
  value: t.Value,
  context: t.CallContext,
): number | Decimal | null {
  const field = EXTRACTORS.get(type)!(findUnit(word) ?? unrecognized(word, type), value, context);
  return field === undefined ? raise(unsupportedUnit(word, type)) : field;
}

function truncationUnit(word: string, type: t.Type): string {
  const unit = findUnit(word);
  if (unit === undefined || DERIVED.test(unit)) unrecognized(word, type);
  if (unit === "week" && type === t.interval) {
    throw unsupportedUnit(word, type, "A month is not a whole number of weeks.");
  }
  return unit.startsWith("timezone") ? raise(unsupportedUnit(word, type)) : unit;
}

export function defineDateTimeFields(library: Library): void {
  for (const type of EXTRACTORS.keys()) {
    const traits = type === t.timestamptz ? STABLE : {};
    library.contextual(`extract(text, ${type.name}) -> numeric`, (context, word, value) => {
      const field = extract(type, word, value, context);
      return Number.isFinite(field) ? new Decimal(field as number) : field;
    }, traits);
    library.contextual(`date_part(text, ${type.name}) -> float8`, (context, word, value) => {
      const field = type === t.date
        ? extract(t.timestamp, word, midnightOf(value), context)
        : extract(type, word, value, context);
      return field instanceof Decimal ? field.toNumber() : field;
    }, traits);
  }

  // Before version 18, an infinite value is returned whatever the unit and the zone.
  const truncate = (context: t.CallContext, word: string, value: Timestamp, zone?: TimeZone) => {
    if (isInfinite(value) && context.version < 18) return value;
    const unit = truncationUnit(word, zone ? t.timestamptz : t.timestamp);
    return isInfinite(value) ? value : truncateTimestamp(unit, value, zone)!;
  };
  library.contextual("date_trunc(text, timestamp) -> timestamp", truncate, {});
  library.contextual(
    "date_trunc(text, timestamptz) -> timestamptz",
    (context, word, value) => truncate(context, word, value, sessionZone(context)),
  );
  library.contextual(
    "date_trunc(text, timestamptz, text) -> timestamptz",
    (context, word, value, name) => {
      const isNamed = !isInfinite(value) || context.version >= 18;
      return truncate(
        context,
        word,
        value,
        isNamed ? requireZone(name, context) : sessionZone(context),
      );
    },
    { volatility: "stable", immutableSince: 16 },
  );
  library.scalar(
    "date_trunc(text, interval) -> interval",
    (word, value) => truncateInterval(value, truncationUnit(word, t.interval)),
  );
}
