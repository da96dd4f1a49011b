/** Operators and functions of `numeric`. NaN and the infinities behave as they do in floats. */
import { SqlError } from "../sql_error.ts";
import { Decimal, MAX_SCALE, MAX_WHOLE_DIGITS, numericOverflow } from "../types/decimal.ts";
import { divisionByZero, invalidParameter, raise } from "../types/errors.ts";
import * as exact from "../types/exact.ts";
import { parseFloating } from "../types/float.ts";
import {
  compareNumerics,
  type Numeric,
  numericFromFloat,
  signOrSpecial,
} from "../types/numeric.ts";
import type { CallContext } from "../types/type.ts";
import { floatPower } from "./float.ts";
import { checkInt4, INTEGERS, zeroStep } from "./integer.ts";
import type { Library } from "./library.ts";
import { checkBuckets, checkLogarithm, checkPower, checkRadicand } from "./math_errors.ts";
import {
  exponential,
  isOdd,
  logarithm,
  naturalLogarithm,
  power,
  squareRoot,
} from "./transcendental.ts";

const ONE = new Decimal(1);
const MAX_FACTORIAL = 32177;

export function addNumerics(a: Numeric, b: Numeric): Numeric {
  return typeof a === "number" || typeof b === "number"
    ? signOrSpecial(a) + signOrSpecial(b)
    : a.add(b).checked();
}

function subtract(a: Numeric, b: Numeric): Numeric {
  return typeof a === "number" || typeof b === "number"
    ? signOrSpecial(a) - signOrSpecial(b)
    : a.subtract(b).checked();
}

function multiply(a: Numeric, b: Numeric): Numeric {
  return typeof a === "number" || typeof b === "number"
    ? signOrSpecial(a) * signOrSpecial(b)
    : a.multiply(b).checked();
}

function divideSpecial(a: number, b: number): number {
  return b === 0 && !Number.isNaN(a) ? raise(divisionByZero()) : a / b;
}

function binary(
  finite: (a: Decimal, b: Decimal) => Decimal,
  special: (a: number, b: number) => number,
): (a: Numeric, b: Numeric) => Numeric {
  return (a, b) =>
    typeof a === "number" || typeof b === "number"
      ? numericFromFloat(special(signOrSpecial(a), signOrSpecial(b)))
      : finite(a, b).checked();
}

export const divideNumerics: (a: Numeric, b: Numeric) => Numeric = binary(
  (a, b) => a.divide(b),
  divideSpecial,
);

function remainder(a: Numeric, b: Numeric): Numeric {
  if (typeof a === "number") return divideSpecial(a, signOrSpecial(b)) * NaN;
  return typeof b !== "number" ? a.remainder(b) : Number.isNaN(b) ? b : a;
}

function raiseTo({ version }: CallContext, base: Numeric, exponent: Numeric): Numeric {
  checkPower(
    signOrSpecial(base),
    signOrSpecial(exponent),
    typeof exponent !== "number" && !exponent.isInteger,
  );
  if (typeof base !== "number" && typeof exponent !== "number") {
    return power(base, exponent, version);
  }
  // Only the signs matter here, how the base compares with 1, and whether the exponent is odd.
  return numericFromFloat(floatPower(
    typeof base === "number" ? base : base.sign * 2 ** base.abs().compare(ONE),
    typeof exponent === "number" ? exponent : exponent.sign * (isOdd(exponent) ? 1 : 2),
  ));
}

function log(base: Numeric, value: Numeric): Numeric {
  if (Number.isNaN(base) || Number.isNaN(value)) return NaN;
  const signs = [base, value].map(signOrSpecial);
  (signs.every(Number.isFinite) ? signs : [Math.min(...signs)]).forEach(checkLogarithm);
  return binary(logarithm, (a, b) => b / a)(base, value);
}

function factorial(n: exact.Exact): Decimal {
  if (n < 0) throw new SqlError("22003", "factorial of a negative number is undefined");
  if (n > MAX_FACTORIAL) throw numericOverflow();
  let product: exact.Exact = 1;
  for (let factor = 2; factor <= n; factor++) product = exact.multiply(product, factor);
  return new Decimal(product);
}

function widthBucket(operand: Numeric, first: Decimal, last: Decimal, count: number): number {
  const direction = compareNumerics(last, first);
  checkBuckets([operand, first, last].map(signOrSpecial), count, direction === 0);
  if (compareNumerics(operand, first) * direction < 0) return 0;
  if (compareNumerics(operand, last) * direction >= 0) return checkInt4(count + 1);
  return (operand as Decimal).subtract(first).multiply(new Decimal(count)).divide(
    last.subtract(first),
  ).floor().toNumber() + 1;
}

const specialName = (value: number) => Number.isNaN(value) ? "NaN" : "infinity";

function* series(start: Decimal, stop: Decimal, step = ONE): Iterable<Decimal> {
  for (
    const [name, value] of Object.entries<Numeric>({
      "start value": start,
      "stop value": stop,
      "step size": step,
    })
  ) {
    if (typeof value === "number") {
      throw invalidParameter(`${name} cannot be ${specialName(value)}`);
    }
  }
  if (step.sign === 0) zeroStep();
  for (let value = start; value.compare(stop) * step.sign <= 0; value = value.add(step)) {
    yield value;
  }
}

export function numericToInteger(value: Numeric, type: string): exact.Exact {
  if (typeof value === "number") {
    throw new SqlError("0A000", `cannot convert ${specialName(value)} to ${type}`);
  }
  return value.round(0).units;
}

export function numericToFloat(value: Numeric): number {
  if (typeof value === "number") return value;
  const float = value.toNumber();
  return value.units === 0 || float !== 0 && Number.isFinite(float)
    ? float
    : parseFloating(String(value), 8, "double precision");
}

function defineUnary(library: Library): void {
  const define = (
    call: string,
    finite: (x: Decimal) => Decimal,
    special = (x: number) => x,
    check?: (sign: number) => void,
  ) =>
    library.scalar(`${call} -> numeric`, (x: Numeric) => {
      check?.(signOrSpecial(x));
      return typeof x === "number" ? numericFromFloat(special(x)) : finite(x).checked();
    });
  define("- numeric", (x) => x.negate(), (x) => -x);
  define("+ numeric", (x) => x);
  define("@ numeric as abs", (x) => x.abs(), Math.abs);
  define("sign(numeric)", (x) => new Decimal(x.sign), Math.sign);
  define("ceil|ceiling(numeric)", (x) => x.ceiling());
  define("floor(numeric)", (x) => x.floor());
  define("trim_scale(numeric)", (x) => x.trim());
  define("numeric_inc(numeric)", (x) => x.add(ONE));
  define("sqrt(numeric)", squareRoot, Math.sqrt, checkRadicand);
  define("exp(numeric)", exponential, Math.exp);
  define("ln(numeric)", naturalLogarithm, Math.log, checkLogarithm);
  library.scalar("log|log10(numeric) -> numeric", (x) => log(new Decimal(10), x));
  library.scalar("scale(numeric) -> int4", (x: Numeric) => typeof x === "number" ? null : x.scale);
  library.scalar(
    "min_scale(numeric) -> int4",
    (x: Numeric) => typeof x === "number" ? null : x.trim().scale,
  );
}

function defineCasts(library: Library): void {
  library.cast("int2 int4 int8 -> numeric", "implicit", (value) => new Decimal(value));
  library.cast("float4 -> numeric", "assignment", (value) => numericFromFloat(value, 6));
  library.cast("float8 -> numeric", "assignment", (value) => numericFromFloat(value));
  library.cast("numeric -> float8", "implicit", numericToFloat);
  library.cast("numeric -> float4", "implicit", (value) => parseFloating(String(value), 4, "real"));
  for (const { type, sqlName, check } of INTEGERS) {
    library.cast(
      `numeric -> ${type}`,
      "assignment",
      (value) => check(numericToInteger(value, sqlName)),
    );
  }
}

export function defineNumericFunctions(library: Library): void {
  library.scalar("numeric + numeric as numeric_add -> numeric", addNumerics);
  library.scalar("numeric - numeric as numeric_sub -> numeric", subtract);
  library.scalar("numeric * numeric as numeric_mul -> numeric", multiply);
  library.scalar("numeric / numeric as numeric_div -> numeric", divideNumerics);
  library.scalar("numeric % numeric as mod -> numeric", remainder);
  library.contextual("numeric ^ numeric as power|pow -> numeric", raiseTo, {});
  library.scalar(
    "div(numeric, numeric) -> numeric",
    binary((a, b) => a.divide(b, 0, exact.divide), divideSpecial),
  );
  library.scalar("log(numeric, numeric) -> numeric", log);
  for (const name of ["gcd", "lcm"] as const) {
    library.scalar(
      `${name}(numeric, numeric) -> numeric`,
      binary((a, b) => {
        const scale = Math.max(a.scale, b.scale);
        return new Decimal(exact[name](a.unitsAt(scale), b.unitsAt(scale)), scale);
      }, () => NaN),
    );
  }
  for (
    const [name, rounding] of Object.entries({ round: exact.divideRounded, trunc: exact.divide })
  ) {
    library.scalar(
      `${name}(numeric [, int4]) -> numeric`,
      (x: Numeric, scale = 0) =>
        typeof x === "number"
          ? x
          : x.round(Math.max(-MAX_WHOLE_DIGITS - 1, Math.min(scale, MAX_SCALE)), rounding)
            .checked(),
    );
  }
  library.scalar("factorial(int8) -> numeric", factorial);
  library.scalar("width_bucket(numeric, numeric, numeric, int4) -> int4", widthBucket);
  library.set("generate_series(numeric, numeric [, numeric]) -> numeric", () => series);
  defineUnary(library);
  defineCasts(library);
}
