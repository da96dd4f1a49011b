/** Floating-point arithmetic and functions (PostgreSQL 15, section 9.3). */
import { SqlError } from "../sql_error.ts";
import { divisionByZero, invalidParameter, outOfRange, raise } from "../types/errors.ts";
import * as exact from "../types/exact.ts";
import type { CallContext } from "../types/type.ts";
import { checkInt4, INTEGERS } from "./integer.ts";
import { type Library, VOLATILE } from "./library.ts";
import { checkBuckets, checkLogarithm, checkPower, checkRadicand } from "./math_errors.ts";

const RADIANS_PER_DEGREE = Math.PI / 180;

/** Refuses an infinite result of finite operands. */
export function bounded(result: number, a: number, b = 1): number {
  if (Math.abs(result) !== Infinity || !Number.isFinite(a) || !Number.isFinite(b)) return result;
  throw new SqlError("22003", "value out of range: overflow");
}

/** Also refuses a zero result of finite operands that are not zero. */
function representable(result: number, a: number, b = 1): number {
  if (result !== 0 || a === 0 || b === 0 || !Number.isFinite(a) || !Number.isFinite(b)) {
    return bounded(result, a, b);
  }
  throw new SqlError("22003", "value out of range: underflow");
}

export const toFloat4 = (value: number): number => representable(Math.fround(value), value);
export const addFloats = (a: number, b: number): number => bounded(a + b, a, b);
export const multiplyFloats = (a: number, b: number): number => representable(a * b, a, b);

const ARITHMETIC: [string, string, (a: number, b: number) => number][] = [
  ["+", "pl", addFloats],
  ["-", "mi", (a, b) => bounded(a - b, a, b)],
  ["*", "mul", multiplyFloats],
  ["/", "div", (a, b) => b === 0 && a === a ? raise(divisionByZero()) : representable(a / b, a, b)],
];

export function floatPower(base: number, exponent: number): number {
  checkPower(base, exponent, Math.floor(exponent) < exponent);
  if (base === 1 || base === -1 && Math.abs(exponent) === Infinity) return 1;
  return representable(base ** exponent, base, exponent);
}

function within(value: number, min = -Number.MAX_VALUE, max = -min): number {
  return value < min || value > max ? raise(outOfRange("input is")) : value;
}

/** The sine of an angle in degrees, exact where it is rational. */
function sineOfDegrees(degrees: number): number {
  const angle = within(degrees) % 360;
  if (angle < 0) return -sineOfDegrees(-angle);
  if (angle > 180) return -sineOfDegrees(360 - angle);
  const acute = Math.min(angle, 180 - angle);
  return acute === 30 ? 0.5 : Math.sin(acute * RADIANS_PER_DEGREE);
}

function cosineOfDegrees(degrees: number): number {
  const angle = Math.abs(within(degrees) % 360);
  return sineOfDegrees(90 - Math.min(angle, 360 - angle));
}

const toDegrees = (radians: number) => representable(radians / RADIANS_PER_DEGREE, radians);

const UNARY: Record<string, (x: number) => number> = {
  "ceil|ceiling": Math.ceil,
  floor: Math.floor,
  round: exact.roundEven,
  trunc: Math.trunc,
  sign: (x) => Math.sign(x) || 0,
  exp: (x) => representable(x === 1 ? Math.E : Math.exp(x), x),
  ln: (x) => Math.log(checkLogarithm(x)),
  "log|log10": (x) => Math.log10(checkLogarithm(x)),
  degrees: toDegrees,
  radians: (x) => representable(x * RADIANS_PER_DEGREE, x),
  sin: (x) => Math.sin(within(x)),
  cos: (x) => Math.cos(within(x)),
  tan: (x) => Math.tan(within(x)),
  cot: (x) => 1 / Math.tan(within(x)),
  asin: (x) => Math.asin(within(x, -1)),
  acos: (x) => Math.acos(within(x, -1)),
  atan: Math.atan,
  sind: sineOfDegrees,
  cosd: cosineOfDegrees,
  tand: (x) => sineOfDegrees(x) / cosineOfDegrees(x) + 0,
  cotd: (x) => cosineOfDegrees(x) / sineOfDegrees(x) + 0,
  asind: (x) => Math.abs(x) === 0.5 ? 60 * x : toDegrees(Math.asin(within(x, -1))),
  acosd: (x) => Math.abs(x) === 0.5 ? 90 - 60 * x : toDegrees(Math.acos(within(x, -1))),
  atand: (x) => toDegrees(Math.atan(x)),
  sinh: Math.sinh,
  cosh: Math.cosh,
  tanh: Math.tanh,
  asinh: Math.asinh,
  acosh: (x) => Math.acosh(within(x, 1, Infinity)),
  atanh: (x) => Math.atanh(within(x, -1)),
};

function widthBucket(
  context: CallContext,
  operand: number,
  first: number,
  last: number,
  count: number,
): number {
  checkBuckets([operand, first, last], count, first === last);
  if (first > last) return widthBucket(context, -operand, -first, -last, count);
  if (operand < first) return 0;
  if (operand >= last) return checkInt4(count + 1);

  const place = count * (operand - first) / (last - first);
  const bucket = 1 + Math.floor(
    Number.isFinite(place) ? place : count * ((operand / 2 - first / 2) / (last / 2 - first / 2)),
  );
  // Rounding may carry a value past the last bucket, which version 16 has corrected.
  return context.version >= 16 ? Math.min(bucket, count) : bucket;
}

/** The state of SplitMix64 in the sessions that have called `setseed`. */
const seeds = new WeakMap<CallContext, bigint>();

export function random(context: CallContext): number {
  const seed = seeds.get(context);
  if (seed === undefined) return Math.random();
  let bits = BigInt.asUintN(64, seed + 0x9e3779b97f4a7c15n);
  seeds.set(context, bits);
  bits = BigInt.asUintN(64, (bits ^ bits >> 30n) * 0xbf58476d1ce4e5b9n);
  bits = BigInt.asUintN(64, (bits ^ bits >> 27n) * 0x94d049bb133111ebn);
  return Number((bits ^ bits >> 31n) >> 11n) / 2 ** 53;
}

function setSeed(context: CallContext, seed: number): string {
  if (!(Math.abs(seed) <= 1)) {
    throw invalidParameter(`setseed parameter ${seed} is out of allowed range [-1,1]`);
  }
  seeds.set(context, BigInt(Math.trunc(seed * 2 ** 52)));
  return "";
}

export function defineFloatFunctions(library: Library): void {
  for (const [symbol, suffix, code] of ARITHMETIC) {
    library.scalar(`float8 ${symbol} float8 as float8${suffix} -> float8`, code);
    library.scalar(`float4 ${symbol} float8 -> float8`, code);
    library.scalar(`float8 ${symbol} float4 -> float8`, code);
    library.scalar(
      `float4 ${symbol} float4 as float4${suffix} -> float4`,
      (a, b) => toFloat4(code(a, b)),
    );
  }
  for (const type of ["float4", "float8"]) {
    library.scalar(`- ${type} -> ${type}`, (x) => -x);
    library.scalar(`+ ${type} -> ${type}`, (x) => x);
    library.scalar(`@ ${type} as abs -> ${type}`, Math.abs);
  }
  for (const [name, code] of Object.entries(UNARY)) {
    library.scalar(`${name}(float8) -> float8`, code);
  }
  library.scalar("float8 ^ float8 as power|pow -> float8", floatPower);
  library.scalar("|/ float8 as sqrt -> float8", (x) => Math.sqrt(checkRadicand(x)));
  library.scalar("||/ float8 as cbrt -> float8", Math.cbrt);
  library.scalar("atan2(float8, float8) -> float8", Math.atan2);
  library.scalar("atan2d(float8, float8) -> float8", (y, x) => toDegrees(Math.atan2(y, x)));
  library.scalar("pi() -> float8", () => Math.PI);
  library.contextual("width_bucket(float8, float8, float8, int4) -> int4", widthBucket, {});
  library.contextual("random() -> float8", random, VOLATILE);
  library.contextual("setseed(float8) -> void", setSeed, VOLATILE);
  library.cast("int2 int4 float4 -> float8", "implicit");
  library.cast("int8 -> float8", "implicit", Number);
  library.cast("int2 int4 int8 -> float4", "implicit", (value) => Math.fround(Number(value)));
  library.cast("float8 -> float4", "assignment", toFloat4);
  for (const { type, sqlName, check } of INTEGERS) {
    library.cast(
      `float4 float8 -> ${type}`,
      "assignment",
      (value) => Number.isFinite(value) ? check(exact.nearest(value)) : raise(outOfRange(sqlName)),
    );
  }
}
