/** Arithmetic and casts of `money` (PostgreSQL 15, section 8.2). */
import { Decimal } from "../types/decimal.ts";
import { divisionByZero, outOfRange, raise } from "../types/errors.ts";
import * as exact from "../types/exact.ts";
import type { Numeric } from "../types/numeric.ts";
import { folding } from "./accumulators.ts";
import { defineExtremes } from "./aggregates.ts";
import { checkInt8 } from "./integer.ts";
import type { Library } from "./library.ts";
import { numericToInteger } from "./numeric.ts";

type Cents = exact.Exact;

const checked = (cents: Cents) => exact.fitsInt64(cents) ? cents : raise(outOfRange("money"));
const rounded = (cents: number) =>
  Number.isFinite(cents) ? checked(exact.nearest(cents)) : raise(outOfRange("money"));
const divisor = <T>(value: T) => value === 0 ? raise(divisionByZero()) : value;
const add = (a: Cents, b: Cents) => checked(exact.add(a, b));

export function defineMoneyFunctions(library: Library): void {
  library.scalar("money + money -> money", add);
  library.scalar("money - money -> money", (a, b) => checked(exact.subtract(a, b)));
  library.scalar("money / money -> float8", (a, b) => Number(a) / Number(divisor(b)));
  for (const type of ["int2", "int4", "int8", "float8"]) {
    const isExact = type !== "float8";
    const multiply = (a: Cents, b: Cents) =>
      isExact ? checked(exact.multiply(a, b)) : rounded(Number(a) * Number(b));
    library.scalar(`money * ${type} -> money`, multiply);
    library.scalar(`${type} * money -> money`, multiply);
    library.scalar(
      `money / ${type} -> money`,
      (a, b) => isExact ? checked(exact.divide(a, divisor(b))) : rounded(Number(a) / divisor(b)),
    );
  }
  library.aggregate("sum(money) -> money", () => folding(add));
  defineExtremes(library, "money");

  // Taking the session makes a cast stable, as these are in PostgreSQL, where `lc_monetary` applies.
  library.cast(
    "int4 int8 -> money",
    "assignment",
    (whole, _context) => checkInt8(exact.multiply(whole, 100)),
  );
  library.cast("money -> numeric", "assignment", (cents, _context) => new Decimal(cents, 2));
  library.cast("numeric -> money", "assignment", (value: Numeric, _context) => {
    const cents = typeof value === "number" ? value : value.multiply(new Decimal(100));
    return checkInt8(numericToInteger(cents, "bigint"));
  });
}
