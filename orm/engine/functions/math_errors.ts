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
  const refuse = (message: string) => new SqlError("2201G", message);
  if (count <= 0) throw refuse("count must be greater than zero");
  if (values.includes(NaN)) throw refuse("operand, lower bound, and upper bound cannot be NaN");
  if (!values.slice(1).every(Number.isFinite)) {
    throw refuse("lower and upper bounds must be finite");
  }
  if (boundsEqual) throw refuse("lower bound cannot equal upper bound");
}
