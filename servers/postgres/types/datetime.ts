/** `date` (days), `time` and `timestamp` (microseconds), with and without time zone. */
import { SqlError } from "../sql_error.ts";
import { binaryForm, type Reader } from "./binary.ts";
import {
  checkTimestamp,
  DAY,
  dayOf,
  isInfinite,
  isValidDate,
  isValidTimestamp,
  SECOND,
  type Timestamp,
  timestampOf,
} from "./calendar.ts";
import { DateTimeParser, parseIsoDate, parseIsoTimestamp } from "./datetime_input.ts";
import { formatDate, formatTime, formatTimestamp } from "./datetime_output.ts";
import { invalidParameter, outOfRange, raise } from "./errors.ts";
import * as exact from "./exact.ts";
import { type Identity, identity } from "./identity.ts";
import {
  currentTimestamp,
  formatOffset,
  fromLocal,
  offsetOfLocal,
  sessionZone,
  toLocal,
} from "./time_zone.ts";
import type { CallContext, Modifier, Type } from "./type.ts";

/** A time of day with its offset in seconds east of Greenwich. */
export interface ZonedTime {
  readonly time: number;
  readonly offset: number;
}

const MAX_INT32 = 0x7fffffff;
const MAX_INT64 = 0x7fffffffffffffffn;

export function roundMicros(micros: exact.Exact, precision: number): exact.Exact {
  if (isInfinite(micros) || precision >= 6) return micros;
  const unit = exact.powerOfTen(6 - precision);
  return exact.multiply(exact.divideRounded(micros, unit), unit);
}

/** Validates the number of fractional digits of the type that `label` names. */
export function checkPrecision(precision: number, label: string, context: CallContext): number {
  if (precision < 0) throw invalidParameter(`${label} precision must not be negative`);
  if (precision > 6) {
    context.notice("WARNING", "22023", `${label} precision reduced to maximum allowed, 6`);
  }
  return Math.min(precision, 6);
}

function withPrecision<T>(
  id: Identity,
  apply: Modifier<T>["apply"],
): Identity & { modifier: Modifier<T> } {
  const format = (precision: number) => id.sqlName.replace(" ", `(${precision}) `);
  const encode = ([precision = 0, ...rest]: readonly number[], context: CallContext) => {
    if (rest.length > 0) throw invalidParameter("invalid type modifier");
    return checkPrecision(
      precision,
      format(precision).replace(/ without.*/, "").toUpperCase(),
      context,
    );
  };
  return { ...id, modifier: { encode, format, apply } };
}

export function checkDate(days: number): number {
  return isValidDate(days) || isInfinite(days) ? days : raise(outOfRange("date", "22008"));
}

export const date: Type<number> = {
  ...identity("date", [1082, 1182], "D", 4),
  parse(input, context) {
    const plain = parseIsoDate(input);
    if (plain !== undefined) return plain;
    const { days = 0, special } = new DateTimeParser(input, "date", context).parse();
    if (special !== undefined) return isInfinite(special) ? special : dayOf(special);
    return isValidDate(days) ? days : raise(new SqlError("22008", `date out of range: "${input}"`));
  },
  format: (value, context) => formatDate(value, context.setting("datestyle")),
  ...binaryForm((reader) => {
    const days = reader.int(4);
    return days === MAX_INT32 || days === ~MAX_INT32 ? days * Infinity : checkDate(days);
  }, (writer, days) => writer.int(4, Math.max(~MAX_INT32, Math.min(days, MAX_INT32)))),
  compare: (a, b) => a < b ? -1 : a > b ? 1 : 0,
};

function readTime(reader: Reader): number {
  const value = reader.int64();
  return value >= 0 && value <= DAY ? Number(value) : raise(outOfRange("time", "22008"));
}

/** The offset of a place has changed over the years, so its name needs a date. */
const PLACE_NAME = /\b(?!etc\/)[a-z]+\/[a-z]/i;

function parseTimeOfDay(
  input: string,
  typeName: string,
  context: CallContext,
): ReturnType<DateTimeParser["parse"]> {
  const parsed = new DateTimeParser(input, typeName, context).parse();
  if (parsed.days !== undefined || !parsed.zone || !PLACE_NAME.test(input)) return parsed;
  throw new SqlError("22007", `invalid input syntax for type ${typeName}: "${input}"`);
}

export const time: Type<number> = {
  ...withPrecision<number>(
    identity("time", [1083, 1183], "D", 8, "time without time zone"),
    (value, precision) => Number(roundMicros(value, precision)),
  ),
  parse: (input, context) => parseTimeOfDay(input, "time", context).time!,
  format: (value) => formatTime(value),
  ...binaryForm(readTime, (writer, value) => writer.int64(value)),
  compare: (a, b) => a - b,
};

/** A time with the offset that it has in a zone on a day, by default here and today. */
export function zonedTime(
  time: number,
  context: CallContext,
  zone = sessionZone(context),
  days?: number,
): ZonedTime {
  days ??= dayOf(toLocal(currentTimestamp(context), zone));
  return { time, offset: offsetOfLocal(timestampOf(days, time), zone) };
}

export const timetz: Type<ZonedTime> = {
  ...withPrecision<ZonedTime>(
    identity("timetz", [1266, 1270], "D", 12, "time with time zone"),
    ({ time, offset }, precision) => ({ time: Number(roundMicros(time, precision)), offset }),
  ),
  parse(input, context) {
    const { time, zone, days } = parseTimeOfDay(input, timetz.sqlName, context);
    return zonedTime(time!, context, zone, days);
  },
  format: ({ time, offset }) => formatTime(time) + formatOffset(offset),
  ...binaryForm<ZonedTime>((reader) => {
    const value = { time: readTime(reader), offset: 0 - reader.int(4) };
    return Math.abs(value.offset) < 16 * 3600
      ? value
      : raise(outOfRange("time zone displacement", "22009"));
  }, (writer, { time, offset }) => writer.int64(time).int(4, -offset)),
  compare: (a, b) => a.time - b.time + (b.offset - a.offset) * SECOND || b.offset - a.offset,
  hashKey: ({ time, offset }) => `${time} ${offset}`,
};

function timestampType(id: Identity, zoned: boolean): Type<Timestamp> {
  return {
    ...withPrecision<Timestamp>(id, roundMicros),
    preferred: zoned,
    parse(input, context) {
      const { days, time, zone, special } = parseIsoTimestamp(input) ?? new DateTimeParser(
        input,
        zoned ? id.sqlName : id.name,
        context,
      ).parse();
      if (special !== undefined) return special;
      const local = timestampOf(days!, time);
      const value = zoned ? fromLocal(local, zone ?? sessionZone(context)) : local;
      if (isValidTimestamp(value)) return value;
      throw new SqlError("22008", `timestamp out of range: "${input}"`);
    },
    format: (value, context) =>
      formatTimestamp(
        value,
        context.setting("datestyle"),
        zoned ? sessionZone(context) : undefined,
      ),
    ...binaryForm(
      (reader) => {
        const value = reader.int64();
        return value === MAX_INT64
          ? Infinity
          : value === ~MAX_INT64
          ? -Infinity
          : checkTimestamp(value);
      },
      (writer, value) =>
        writer.int64(!isInfinite(value) ? value : value > 0 ? MAX_INT64 : ~MAX_INT64),
    ),
    compare: exact.compare,
  };
}

export const timestamp: Type<Timestamp> = timestampType(
  identity("timestamp", [1114, 1115], "D", 8, "timestamp without time zone"),
  false,
);
export const timestamptz: Type<Timestamp> = timestampType(
  identity("timestamptz", [1184, 1185], "D", 8, "timestamp with time zone"),
  true,
);
