/** The arithmetic of intervals. */
import { DAY, HOUR, MINUTE, SECOND, timestampOf } from "../types/calendar.ts";
import {
  infiniteInterval,
  infinitySign,
  type Interval,
  intervalOf,
  spanOf,
} from "../types/duration.ts";
import { divisionByZero, outOfRange, raise } from "../types/errors.ts";
import * as exact from "../types/exact.ts";
import type { CallContext } from "../types/type.ts";
import type { Library } from "./library.ts";

export function addIntervals(a: Interval, b: Interval): Interval {
  if (infinitySign(a) || infinitySign(b)) {
    return infiniteInterval(infinitySign(a) + infinitySign(b));
  }
  return intervalOf(a.months + b.months, a.days + b.days, exact.add(a.micros, b.micros));
}

export function subtractIntervals(a: Interval, b: Interval): Interval {
  if (infinitySign(a) || infinitySign(b)) {
    return infiniteInterval(infinitySign(a) - infinitySign(b));
  }
  return intervalOf(a.months - b.months, a.days - b.days, exact.subtract(a.micros, b.micros));
}

export function negateInterval(value: Interval): Interval {
  if (infinitySign(value)) return infiniteInterval(-infinitySign(value));
  const { months, days, micros } = value;
  return intervalOf(-months, -days, exact.negate(micros));
}

function wholeMicros(micros: number): exact.Exact {
  return Number.isFinite(micros) ? exact.nearest(micros) : raise(outOfRange("interval", "22008"));
}

/**
 * Scales each field. Fractions of months spill into days, and those of days into time. The steps
 * at which it rounds are PostgreSQL's, since the last digits of the result depend on them.
 */
function scale(value: Interval, by: (amount: number) => number): Interval {
  if (infinitySign(value)) return infiniteInterval(by(infinitySign(value) * Infinity));
  const toSixPlaces = (amount: number) => exact.roundEven(amount * 1e6) / 1e6;
  const months = by(value.months);
  const days = by(value.days);
  const spiltDays = toSixPlaces(months % 1 * 30);
  const spiltSeconds = toSixPlaces((days % 1 + spiltDays % 1) * 86400);
  return intervalOf(
    Math.trunc(months),
    Math.trunc(days) + Math.trunc(spiltDays) + Math.trunc(spiltSeconds / 86400),
    wholeMicros(by(Number(value.micros)) + spiltSeconds % 86400 * SECOND),
  );
}

export function multiplyInterval(value: Interval, factor: number): Interval {
  return scale(value, (amount) => amount * factor);
}

export function divideInterval(value: Interval, divisor: number): Interval {
  return divisor === 0 ? raise(divisionByZero()) : scale(value, (amount) => amount / divisor);
}

/** Microseconds as days and less than a day, both of one sign. */
export function inDays(micros: exact.Exact, months = 0): Interval {
  return intervalOf(months, Number(exact.divide(micros, DAY)), exact.remainder(micros, DAY));
}

function inMonths(days: number, micros: exact.Exact): Interval {
  return intervalOf(Math.trunc(days / 30), days % 30, micros);
}

export function defineIntervalFunctions(library: Library): void {
  library.scalar("interval + interval -> interval", addIntervals);
  library.scalar("interval - interval -> interval", subtractIntervals);
  library.scalar("- interval -> interval", negateInterval);
  const multiply = ({ version }: CallContext, value: Interval, factor: number) =>
    version >= 17 && !Number.isFinite(factor)
      ? infiniteInterval(Number(spanOf(value)) * factor)
      : multiplyInterval(value, factor);
  library.contextual("interval * float8 -> interval", multiply, {});
  library.contextual(
    "float8 * interval -> interval",
    (context, factor, value) => multiply(context, value, factor),
    {},
  );
  library.scalar("interval / float8 -> interval", divideInterval);
  const justify = (name: string, change: (value: Interval) => Interval) =>
    library.scalar(
      `justify_${name}(interval) -> interval`,
      (value) => infinitySign(value) ? value : change(value),
    );
  justify(
    "hours",
    ({ months, days, micros }: Interval) => inDays(timestampOf(days, micros), months),
  );
  justify("days", ({ months, days, micros }: Interval) => inMonths(months * 30 + days, micros));
  justify(
    "interval",
    (value) =>
      inMonths(Number(exact.divide(spanOf(value), DAY)), exact.remainder(spanOf(value), DAY)),
  );
  library.scalar("isfinite(interval) -> bool", (value) => infinitySign(value) === 0);
  const fields = ["years", "months", "weeks", "days", "hours", "mins"].map((name) =>
    `${name} int4 = 0`
  ).join(", ");
  library.scalar(
    `make_interval(${fields}, secs float8 = 0) -> interval`,
    (years, months, weeks, days, hours, minutes, seconds) => {
      const parts = [
        exact.multiply(hours, HOUR),
        exact.multiply(minutes, MINUTE),
        wholeMicros(seconds * SECOND),
      ];
      return intervalOf(years * 12 + months, weeks * 7 + days, parts.reduce(exact.add));
    },
  );
}
