import { types } from "node:util";

/** Every server can store the times from 1970 up to this one. */
const END_MS = Date.UTC(3_000, 0, 1);
const ISO_TIME =
  /^(?<day>\d{4}-\d\d-\d\d)(?:T\d\d:\d\d(?::\d\d(?:\.\d{1,3}0*)?)?(?:Z|[+-]\d\d:\d\d))?$/;

/**
 * Returns `NaN` also for what `Date.parse()` would guess, round or carry over, such as 30 February.
 */
function parse(text: string): number {
  const day = ISO_TIME.exec(text)?.groups?.["day"];
  const isRealDay = day !== undefined && new Date(day).getUTCDate() === Number(day.slice(-2));
  return isRealDay ? Date.parse(text) : NaN;
}

/**
 * Returns the epoch milliseconds of a time for a server's clock.
 *
 * @throws {TypeError} If it is not a `Date`, a number or a string.
 * @throws {RangeError} If a clock cannot be set to exactly that time.
 */
export function readTime(time: unknown): number {
  // `instanceof` would miss the dates of Jest's sandbox.
  if (!types.isDate(time) && typeof time !== "number" && typeof time !== "string") {
    throw new TypeError("Cannot set the clock: the time must be a Date, a number or a string");
  }

  const timeMs = typeof time === "string" ? parse(time) : Number(time);
  if (Number.isInteger(timeMs) && timeMs >= 0 && timeMs < END_MS) return timeMs;
  throw new RangeError(
    `Cannot set the clock to ${time}: it needs whole milliseconds in the years 1970 to 2999, ` +
      "and a string needs a time zone, as in 2020-01-31T09:00:00Z",
  );
}
