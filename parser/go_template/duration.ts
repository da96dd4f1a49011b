/** Go's `time.Duration`. */
import { fail, Struct, typeOf, type Value } from "./values.ts";

export const MILLISECOND = 1_000_000n;
export const SECOND = 1_000n * MILLISECOND;
const MINUTE = 60n * SECOND;
const HOUR = 60n * MINUTE;
const LONGEST = 2n ** 63n - 1n;

/** Prints a number of units with the digits that its fraction needs. */
function inUnits(ns: bigint, unit: bigint): string {
  const fraction = `${unit + ns % unit}`.slice(1).replace(/0+$/, "");
  return `${ns / unit}${fraction && `.${fraction}`}`;
}

function formatDuration(ns: bigint): string {
  if (ns < 0) return `-${formatDuration(-ns)}`;
  if (ns === 0n) return "0s";
  if (ns < 1_000) return `${ns}ns`;
  if (ns < SECOND) {
    return ns < MILLISECOND ? `${inUnits(ns, 1_000n)}µs` : `${inUnits(ns, MILLISECOND)}ms`;
  }
  const hours = ns >= HOUR ? `${ns / HOUR}h` : "";
  const minutes = ns >= MINUTE ? `${ns % HOUR / MINUTE}m` : "";
  return `${hours}${minutes}${inUnits(ns % MINUTE, SECOND)}s`;
}

/** Reads an argument that is an integer. Go takes a constant such as `28800e9` for one. */
export function integerOf(value: Value): bigint {
  if (typeof value === "bigint") return value;
  if (typeof value === "number" && Number.isInteger(value)) return BigInt(value);
  if (value instanceof Struct && value.integer !== undefined) return value.integer;
  fail(`expected an integer or a duration; got ${typeOf(value)}`);
}

/** Rounds toward zero to a multiple of a step, or with `toNearest` half away from zero. */
export function toMultiple(ns: bigint, step: bigint, toNearest: boolean): bigint {
  if (step <= 0) return ns;
  if (ns < 0) return -toMultiple(-ns, step, toNearest);
  const rest = ns % step;
  return ns - rest + (toNearest && 2n * rest >= step ? step : 0n);
}

/** A duration ends at about 292 years, which is what lies between any time and the zero time. */
export function durationOf(given: bigint): Struct {
  const ns = given > LONGEST ? LONGEST : given < -LONGEST ? -LONGEST - 1n : given;
  const text = () => formatDuration(ns);
  const fractional = (unit: bigint) => Number(ns / unit) + Number(ns % unit) / Number(unit);
  const members = {
    Nanoseconds: ns,
    Microseconds: ns / 1_000n,
    Milliseconds: ns / MILLISECOND,
    Seconds: fractional(SECOND),
    Minutes: fractional(MINUTE),
    Hours: fractional(HOUR),
    Abs: () => durationOf(ns < 0 ? -ns : ns),
    Round: (step: Value) => durationOf(toMultiple(ns, integerOf(step), true)),
    Truncate: (step: Value) => durationOf(toMultiple(ns, integerOf(step), false)),
    String: text,
  };
  return new Struct("time.Duration", members, text, ns);
}

export function durationValue(seconds: number): Struct {
  return durationOf(
    Number.isFinite(seconds * 1e9) ? BigInt(Math.trunc(seconds * 1e9)) : -LONGEST - 1n,
  );
}
