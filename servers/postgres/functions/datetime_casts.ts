/** Conversions and comparisons between the types of dates and times, and between time zones. */
import { SqlError } from "../sql_error.ts";
import {
  checkTimestamp,
  DAY,
  dayOf,
  isInfinite,
  isValidTimestamp,
  modulo,
  SECOND,
  timeOf,
  type Timestamp,
  timestampOf,
} from "../types/calendar.ts";
import { type ZonedTime, zonedTime } from "../types/datetime.ts";
import { infinitySign, type Interval, intervalOf } from "../types/duration.ts";
import { invalidParameter, raise } from "../types/errors.ts";
import * as exact from "../types/exact.ts";
import * as t from "../types/mod.ts";
import {
  currentTimestamp,
  fixedZone,
  fromLocal,
  instantOf,
  requireZone,
  sessionZone,
  type TimeZone,
  toLocal,
} from "../types/time_zone.ts";
import { defineComparisons } from "./comparison.ts";
import { Library } from "./library.ts";
import { type Cast, Registry } from "./registry.ts";
import type { Type } from "../types/type.ts";

export function midnightOf(days: number): Timestamp {
  if (isInfinite(days)) return days;
  const value = timestampOf(days);
  return isValidTimestamp(value)
    ? value
    : raise(new SqlError("22008", "date out of range for timestamp"));
}

export function localIn(value: Timestamp, zone: TimeZone): Timestamp {
  return isInfinite(value) ? value : checkTimestamp(toLocal(value, zone));
}

export function instantIn(local: Timestamp, zone: TimeZone): Timestamp {
  return isInfinite(local) ? local : checkTimestamp(fromLocal(local, zone));
}

function zoneOfInterval(value: Interval, context: t.CallContext): TimeZone {
  if (value.months === 0 && value.days === 0) {
    return fixedZone(Number(exact.divide(value.micros, SECOND)));
  }
  throw invalidParameter(
    `interval time zone "${t.interval.format(value, context)}" must not include months or days`,
  );
}

function timeIn(value: ZonedTime, zone: TimeZone, context: t.CallContext): ZonedTime {
  const offset = zone.offsetAt(instantOf(currentTimestamp(context)));
  return { time: modulo(value.time + (offset - value.offset) * SECOND, DAY), offset };
}

function defineZoneConversions(library: Library): void {
  for (const [from, to] of [[t.timestamptz, t.timestamp], [t.timestamp, t.timestamptz]] as const) {
    library.since(17).contextual(
      `timezone(${from.name}) -> ${to.name}`,
      (context, value) => dateTimeCast(from, to)!(value, context),
    );
  }
  library.since(17).contextual(
    "timezone(timetz) -> timetz",
    (context, value) => timeIn(value, sessionZone(context), context),
  );
  for (const [type, zoneOf] of Object.entries({ text: requireZone, interval: zoneOfInterval })) {
    library.contextual(
      `timezone(${type}, timestamptz) -> timestamp`,
      (context, zone, value) => isInfinite(value) ? value : localIn(value, zoneOf(zone, context)),
      {},
    );
    library.contextual(
      `timezone(${type}, timestamp) -> timestamptz`,
      (context, zone, value) => isInfinite(value) ? value : instantIn(value, zoneOf(zone, context)),
      {},
    );
    library.contextual(
      `timezone(${type}, timetz) -> timetz`,
      (context, zone, value) => timeIn(value, zoneOf(zone, context), context),
      type === "interval" ? {} : { volatility: "stable" },
    );
  }
}

/** Unlike the casts, these comparisons accept dates beyond the range of timestamps. */
function defineMixedComparisons(library: Library): void {
  const types: t.Type[] = [t.date, t.timestamp, t.timestamptz];
  const widen = (type: t.Type, other: t.Type, context: t.CallContext) => (value: Timestamp) => {
    if (isInfinite(value)) return value;
    const local = type === t.date ? timestampOf(value as number) : value;
    return other === t.timestamptz ? fromLocal(local, sessionZone(context)) : local;
  };
  for (const left of types) {
    for (const right of types.filter((type) => type !== left)) {
      defineComparisons(library, left, right, ({ context }) => {
        const first = widen(left, right, context);
        const second = widen(right, left, context);
        return (a, b) => exact.compare(first(a), second(b));
      });
    }
  }
}

export function defineDateTimeCasts(library: Library): void {
  const dateOf = (value: Timestamp) => isInfinite(value) ? value : dayOf(value);
  const clockOf = (value: Timestamp) => isInfinite(value) ? null : timeOf(value);
  const here = (value: Timestamp, context: t.CallContext) => localIn(value, sessionZone(context));
  library.cast("date -> timestamp", "implicit", midnightOf);
  library.cast(
    "date -> timestamptz",
    "implicit",
    (days, context) => instantIn(midnightOf(days), sessionZone(context)),
  );
  library.cast(
    "timestamp -> timestamptz",
    "implicit",
    (value, context) => instantIn(value, sessionZone(context)),
  );
  library.cast("timestamp -> date", "assignment", dateOf);
  library.cast("timestamp -> time", "assignment", clockOf);
  library.cast("timestamptz -> timestamp", "assignment", here);
  library.cast(
    "timestamptz -> date",
    "assignment",
    (value, context) => dateOf(here(value, context)),
  );
  library.cast(
    "timestamptz -> time",
    "assignment",
    (value, context) => clockOf(here(value, context)),
  );
  library.cast(
    "timestamptz -> timetz",
    "assignment",
    (value, context) =>
      isInfinite(value) ? null : {
        time: timeOf(here(value, context)),
        offset: sessionZone(context).offsetAt(instantOf(value)),
      },
  );
  library.cast("time -> interval", "implicit", (time) => intervalOf(0, 0, time));
  library.cast("time -> timetz", "implicit", zonedTime);
  library.cast("timetz -> time", "assignment", ({ time }: ZonedTime) => time);
  library.cast("interval -> time", "assignment", (value: Interval) => {
    if (infinitySign(value)) {
      throw new SqlError("22008", "cannot convert infinite interval to time");
    }
    return timeOf(value.micros);
  });
  defineZoneConversions(library);
  defineMixedComparisons(library);
}

let casts: Registry | undefined;

/** The conversion between two types of dates and times, if there is one. */
export function dateTimeCast(source: Type, target: Type): Cast["convert"] {
  if (!casts) defineDateTimeCasts(new Library(casts = new Registry()));
  return casts.findCast(source, target)?.convert;
}
