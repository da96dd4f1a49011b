/** The domains of mathematical functions, which floats and `numeric` share. */
import { SqlError } from "../sql_error.ts";

export function checkRadicand(value: number): number {
  if (value < 0) throw new SqlError("2201F", "cannot take square root of a negative number");
  return value;
}

export function checkLogarithm(value: number): number {
  if (value <= 0) {
    throw new SqlError("2201E", `cannot take logarithm of ${value ? "a negative number" : "zero"}`);
  }
  return value;
}

export function checkPower(base: number, exponent: number, fractional: boolean): void {
  if (base === 0 && exponent < 0) {
    throw new SqlError("2201F", "zero raised to a negative power is undefined");
  }
  if (base < 0 && fractional) {
    throw new SqlError(
      "2201F",
      "a negative number raised to a non-integer power yields a complex result",
    );
  }
}

/** Checks the operand and the bounds of `width_bucket`, and the number of buckets. */
export function checkBuckets(values: number[], count: number, boundsEqual: boolean): void {
  const [operand, low, high] = values;
  const hasRange = Number.isFinite(low) && Number.isFinite(high);
  if (hasRange && !boundsEqual && !Number.isNaN(operand) && count > 0) return;

  const faults = {
    "lower bound cannot equal upper bound": hasRange && boundsEqual,
    "operand, lower bound, and upper bound cannot be NaN": values.includes(NaN),
    "lower and upper bounds must be finite": !hasRange,
    "count must be greater than zero": count < 1,
  };
  throw new SqlError("2201G", Object.entries(faults).find(([, isPresent]) => isPresent)![0]);
}
