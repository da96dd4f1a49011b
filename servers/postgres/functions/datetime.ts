/** The arithmetic and the construction of dates and times (PostgreSQL 15, section 9.9). */
import { enforce, type Refusal } from "../refusals.ts";
import { SqlError } from "../sql_error.ts";
import {
  checkTimestamp,
  civilOf,
  DAY,
  dayOf,
  daysInMonth,
  daysOf,
  HOUR,
  isInfinite,
  isValidDate,
  isValidTimestamp,
  MINUTE,
  pad,
  SECOND,
  timeOf,
  type Timestamp,
  timestampOf,
  UNIX_EPOCH,
} from "../types/calendar.ts";
import { checkDate, type ZonedTime } from "../types/datetime.ts";
import { DateTimeParser } from "../types/datetime_input.ts";
import { formatTimestamp } from "../types/datetime_output.ts";
import {
  infiniteInterval,
  infinitySign,
  type Interval,
  intervalOf,
  spanOf,
} from "../types/duration.ts";
import { raise } from "../types/errors.ts";
import * as exact from "../types/exact.ts";
import { formatFloat } from "../types/float.ts";
import {
  currentTimestamp,
  fixedZone,
  requireZone,
  sessionZone,
  type TimeZone,
  toLocal,
} from "../types/time_zone.ts";
import type { CallContext, Value } from "../types/type.ts";
import { instantIn, localIn, midnightOf } from "./datetime_casts.ts";
import { zeroStep } from "./integer.ts";
import { inDays, negateInterval } from "./interval.ts";
import { type Library, NULLABLE, STABLE, VOLATILE } from "./library.ts";
import type { Implementation } from "./registry.ts";

const UTC = fixedZone(0);

const overflow = (message: string) => new SqlError("22008", message);

function addMonths(local: Timestamp, months: number): Timestamp {
  const { year, month, day } = civilOf(dayOf(local));
  return timestampOf(
    daysOf(year, month + months, Math.min(day, daysInMonth(year, month + months))),
    timeOf(local),
  );
}

/** Adds months and days on the local calendar, then elapsed time. */
export function advance(value: Timestamp, by: Interval, zone = UTC): Timestamp {
  const { months, days, micros } = by;
  if (infinitySign(by)) {
    return Number(value) + infinitySign(by) * Infinity || raise(overflow("timestamp out of range"));
  }
  if (isInfinite(value)) return value;
  if (months !== 0) value = instantIn(addMonths(toLocal(value, zone), months), zone);
  if (days !== 0) value = instantIn(timestampOf(days, toLocal(value, zone)), zone);
  return checkTimestamp(exact.add(value, micros));
}

function difference(a: Timestamp, b: Timestamp, what: string): exact.Exact {
  return isInfinite(a) || isInfinite(b)
    ? raise(overflow(`cannot subtract infinite ${what}`))
    : exact.subtract(a, b);
}

/** Since version 17, an infinite timestamp gives an infinite interval. */
function infiniteDifference(
  context: CallContext,
  a: Timestamp,
  b: Timestamp,
): Interval | undefined {
  const isInfinity = context.version >= 17 && (isInfinite(a) || isInfinite(b));
  return isInfinity ? infiniteInterval(Number(a) - Number(b)) : undefined;
}

function advanceTime(time: number, by: Interval): number {
  if (infinitySign(by)) throw overflow("cannot add infinite interval to time");
  return timeOf(exact.add(time, by.micros));
}

/** Subtracts field by field. A borrowed month has the length of the earlier date's. */
function age(later: Timestamp, earlier: Timestamp): Interval {
  if (isInfinite(later) || isInfinite(earlier)) throw overflow("timestamp out of range");
  if (later < earlier) return negateInterval(age(earlier, later));
  const to = civilOf(dayOf(later));
  const from = civilOf(dayOf(earlier));
  const months = (to.year - from.year) * 12 + to.month - from.month;
  const rest = (to.day - from.day) * DAY + timeOf(later) - timeOf(earlier);
  return rest < 0
    ? inDays(rest + daysInMonth(from.year, from.month) * DAY, months - 1)
    : inDays(rest, months);
}

/** Bins need a point to start from, and a positive, fixed width. */
const BAD_GRIDS: Refusal<{ stride: Interval; origin: Timestamp }>[] = [{
  code: "22008",
  when: ({ origin }) => isInfinite(origin),
  message: "origin out of range",
}, {
  code: "22008",
  when: ({ stride }) => stride.months === 0 && spanOf(stride) <= 0,
  message: "stride must be greater than zero",
}, {
  code: "0A000",
  when: ({ stride }) => stride.months !== 0,
  message: "timestamps cannot be binned into intervals containing months or years",
}];

/** Takes from a value the time that it lies past the start of its bin. */
function bin(stride: Interval, value: Timestamp, origin: Timestamp): Timestamp {
  if (isInfinite(value)) return value;
  enforce(BAD_GRIDS, { stride, origin });

  const width = intervalOf(0, 0, spanOf(stride)).micros;
  const phase = exact.remainder(intervalOf(0, 0, exact.subtract(value, origin)).micros, width);
  return checkTimestamp(exact.subtract(value, exact.remainder(exact.add(phase, width), width)));
}

function* series(
  start: Timestamp,
  stop: Timestamp,
  step: Interval,
  zone: TimeZone,
): Iterable<Timestamp> {
  if (infinitySign(step)) throw new SqlError("22023", "step size cannot be infinite");
  const direction = exact.compare(spanOf(step), 0) || zeroStep();
  for (
    let value = start;
    exact.compare(value, stop) !== direction;
    value = advance(value, step, zone)
  ) yield value;
}

/** The predicate OVERLAPS on half-open periods whose ends may be swapped or unknown. */
function overlaps(compare: Implementation<number>, ...periods: [Value, Value][]): boolean | null {
  const [a, b] = periods.map(([start, end]) =>
    start === null || end !== null && compare(start, end) > 0
      ? { start: end, end: start }
      : { start, end }
  );
  if (a!.start === null || b!.start === null) return null;
  const order = compare(a!.start, b!.start);
  const [first, second] = order < 0 ? [a!, b!] : [b!, a!];
  if (order !== 0 && first.end !== null && compare(second.start, first.end) < 0) return true;
  return first.end === null || second.end === null ? null : order === 0;
}

/** Defines the operations that derive from adding an interval to a type. */
function defineShifts(library: Library, type: string, shift: Implementation): void {
  const traits = type === "timestamptz" ? STABLE : {};
  const result = type === "date" ? "timestamp" : type;
  library.contextual(
    `${type} + interval -> ${result}`,
    (context, value, by) => shift(value, by, context),
    traits,
  );
  library.contextual(
    `interval + ${type} -> ${result}`,
    (context, by, value) => shift(value, by, context),
    traits,
  );
  library.contextual(
    `${type} - interval -> ${result}`,
    (context, value, by) => shift(value, negateInterval(by), context),
    traits,
  );
  const ends = type === "date" ? [] : type === "timetz" ? [type] : [type, "interval"];
  for (const [first, second] of ends.flatMap((end) => ends.map((other) => [end, other] as const))) {
    library.generic(
      `overlaps(${type}, ${first}, ${type}, ${second}) -> bool`,
      ({ args, context }) => {
        const period = (
          start: Value,
          end: Value,
          endType: string,
        ): [Value, Value] => [
          start,
          endType === type
            ? end
            : start === null || end === null
            ? null
            : shift(start, end, context),
        ];
        return (a, b, c, d) =>
          overlaps(args[0]!.compare!, period(a, b, first), period(c, d, second));
      },
      first === type && second === type ? NULLABLE : { ...traits, ...NULLABLE },
    );
  }
}

function makeDate(year: number, month: number, day: number): number {
  const astronomical = year < 0 ? year + 1 : year;
  const shown = `${astronomical}-${String(month).padStart(2, "0")}-${String(day).padStart(2, "0")}`;
  if (year === 0 || month < 1 || month > 12 || day < 1 || day > daysInMonth(astronomical, month)) {
    throw overflow(`date field value out of range: ${shown}`);
  }
  const days = daysOf(astronomical, month, day);
  return isValidDate(days) ? days : raise(overflow(`date out of range: ${shown}`));
}

function makeTime(hour: number, minute: number, seconds: number): number {
  const micros = exact.roundEven(seconds * SECOND);
  const time = hour * HOUR + minute * MINUTE + micros;
  if (Math.min(hour, minute, micros) >= 0 && minute < 60 && micros <= MINUTE && time <= DAY) {
    return time;
  }
  throw overflow(
    `time field value out of range: ${hour}:${pad(minute)}:${
      formatFloat(seconds, 4, 0).padStart(2, "0")
    }`,
  );
}

const makeTimestamp: Implementation<Timestamp> = (year, month, day, hour, minute, seconds) =>
  checkTimestamp(timestampOf(makeDate(year, month, day), makeTime(hour, minute, seconds)));

function fromEpoch(seconds: number): Timestamp {
  if (Number.isNaN(seconds)) throw overflow("timestamp cannot be NaN");
  if (isInfinite(seconds)) return seconds;
  const value = Math.abs(seconds) < 1e14
    ? exact.nearest((seconds + UNIX_EPOCH / SECOND) * SECOND)
    : undefined;
  if (value !== undefined && isValidTimestamp(value)) return value;
  throw overflow(`timestamp out of range: "${formatFloat(seconds, 4, 0)}"`);
}

function clockTimestamp(context: CallContext): number {
  return context.currentMicros() + UNIX_EPOCH;
}

function defineConstructors(library: Library): void {
  const clock = "hour int4, min int4, sec float8";
  const fields = `year int4, month int4, mday int4, ${clock}`;
  library.scalar("make_date(year int4, month int4, day int4) -> date", makeDate);
  library.scalar(`make_time(${clock}) -> time`, makeTime);
  library.scalar(`make_timestamp(${fields}) -> timestamp`, makeTimestamp);
  library.contextual(
    `make_timestamptz(${fields} [, timezone text]) -> timestamptz`,
    (context, ...args) => {
      const local = makeTimestamp(...args);
      const name: string | undefined = args[6];
      if (name && /^\d/.test(name)) {
        throw new SqlError("22023", `invalid input syntax for type numeric time zone: "${name}"`, {
          hint: "Write the offset with its sign.",
        });
      }
      const zone = name === undefined
        ? sessionZone(context)
        : /^[+-]\d/.test(name)
        ? new DateTimeParser(`00:00${name}`, "time", context).parse().zone!
        : requireZone(name, context);
      return instantIn(local, zone);
    },
  );
  library.scalar("to_timestamp(float8) -> timestamptz", fromEpoch);
  library.contextual("now|transaction_timestamp() -> timestamptz", currentTimestamp);
  library.contextual(
    "statement_timestamp() -> timestamptz",
    (context) => context.statementMicros + UNIX_EPOCH,
  );
  library.contextual("clock_timestamp() -> timestamptz", clockTimestamp, VOLATILE);
  library.contextual(
    "timeofday() -> text",
    (context) => formatTimestamp(clockTimestamp(context), "Postgres", sessionZone(context)),
    VOLATILE,
  );
}

function defineTimestamps(
  library: Library,
  type: string,
  zoneOf: (context: CallContext) => TimeZone,
): void {
  const traits = type === "timestamptz" ? STABLE : {};
  const today = (context: CallContext) =>
    timestampOf(dayOf(toLocal(currentTimestamp(context), sessionZone(context))));
  defineShifts(library, type, (value, by, context) => advance(value, by, zoneOf(context)));
  library.generic(
    `${type} - ${type} -> interval`,
    ({ context }) => (a, b) =>
      infiniteDifference(context, a, b) ?? inDays(difference(a, b, "timestamps")),
  );
  library.contextual(
    `age(${type}, ${type}) -> interval`,
    (context, a, b) =>
      infiniteDifference(context, a, b) ??
        age(localIn(a, zoneOf(context)), localIn(b, zoneOf(context))),
    {},
  );
  library.contextual(
    `age(${type}) -> interval`,
    (context, value) =>
      infiniteDifference(context, 0, value) ?? age(today(context), localIn(value, zoneOf(context))),
  );
  library.scalar(`date_bin(interval, ${type}, ${type}) -> ${type}`, bin);
  library.set(
    `generate_series(${type}, ${type}, interval) -> ${type}`,
    ({ context }) => (start, stop, step) => series(start, stop, step, zoneOf(context)),
    traits,
  );
}

/** The forms of `+`, `-` and `generate_series` that take a time zone. */
function defineZonedShifts(library: Library): void {
  for (const name of ["date_add", "date_subtract"]) {
    const shift = (value: Timestamp, by: Interval, zone: TimeZone) =>
      advance(value, name === "date_add" ? by : negateInterval(by), zone);
    library.contextual(
      `${name}(timestamptz, interval) -> timestamptz`,
      (context, value, by) => shift(value, by, sessionZone(context)),
    );
    library.contextual(
      `${name}(timestamptz, interval, text) -> timestamptz`,
      (context, value, by, zone) => shift(value, by, requireZone(zone, context)),
      {},
    );
  }
  library.set(
    "generate_series(timestamptz, timestamptz, interval, text) -> timestamptz",
    ({ context }) => (start, stop, step, zone) =>
      series(start, stop, step, requireZone(zone, context)),
  );
}

export function defineDateTimeFunctions(library: Library): void {
  const addToDate = (type: string, result: string, add: Implementation) => {
    library.scalar(`date + ${type} -> ${result}`, add);
    library.scalar(`${type} + date -> ${result}`, (other, days) => add(days, other));
  };
  const at = (days: number, time: number) => advance(midnightOf(days), intervalOf(0, 0, time));
  addToDate("int4", "date", (days, count) => checkDate(days + count));
  addToDate("time", "timestamp", at);
  addToDate(
    "timetz",
    "timestamptz",
    (days, { time, offset }: ZonedTime) => at(days, time - offset * SECOND),
  );
  library.scalar("date - int4 -> date", (days, count) => checkDate(days - count));
  library.scalar("date - date -> int4", (a, b) => difference(a, b, "dates"));
  library.scalar("time - time -> interval", (a, b) => intervalOf(0, 0, a - b));
  defineShifts(library, "date", (days, by) => advance(midnightOf(days), by));
  defineShifts(library, "time", advanceTime);
  defineShifts(
    library,
    "timetz",
    ({ time, offset }: ZonedTime, by: Interval) => ({
      time: advanceTime(time, by),
      offset,
    }),
  );
  defineTimestamps(library, "timestamp", () => UTC);
  defineTimestamps(library, "timestamptz", sessionZone);
  for (const type of ["date", "timestamp", "timestamptz"]) {
    library.scalar(`isfinite(${type}) -> bool`, (value) => !isInfinite(value));
  }
  defineConstructors(library);
  defineZonedShifts(library.since(16));
}
