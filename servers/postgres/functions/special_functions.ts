/** The error function and the gamma function (PostgreSQL 18, section 9.3), to about 15 digits. */
import { SqlError } from "../sql_error.ts";
import type { Library } from "./library.ts";

const ROOT_OF_PI = Math.sqrt(Math.PI);
/** From here on the continued fraction of `erfc` converges within its depth; below, the series of `erf` is used. */
const FRACTION_START = 1;
const FRACTION_DEPTH = 400;
/** From here on Stirling's series is accurate with these coefficients. */
const STIRLING_START = 15;
const STIRLING = [1 / 12, -1 / 360, 1 / 1260, -1 / 1680, 1 / 1188, -691 / 360360];
/** Above this, the gamma function is beyond `float8`. */
const MAX_GAMMA_ARGUMENT = 172;

/** e to the power of -x², without the error of rounding the square. */
function gaussian(x: number): number {
  const head = Math.fround(x);
  return Math.exp(-head * head) * Math.exp((head - x) * (head + x));
}

function erf(x: number): number {
  if (!(Math.abs(x) < FRACTION_START)) return Math.sign(x) * (1 - erfc(Math.abs(x)));
  let sum = 0;
  for (let n = 25; n > 0; n--) sum = -x * x / n * (1 / (2 * n + 1) + sum);
  return 2 / ROOT_OF_PI * x * (1 + sum);
}

function erfc(x: number): number {
  if (x < FRACTION_START) return 1 - erf(x);
  if (x > 30) return 0;
  let fraction = x;
  for (let n = FRACTION_DEPTH; n > 0; n--) fraction = x + n / 2 / fraction;
  return gaussian(x) / ROOT_OF_PI / fraction;
}

function stirlingCorrection(x: number): number {
  return STIRLING.reduceRight((sum, coefficient) => coefficient + sum / (x * x), 0) / x;
}

/** sin(πx), which stays accurate near the integers. */
function sinePi(x: number): number {
  const nearest = Math.round(x);
  return Math.sin(Math.PI * (x - nearest)) * (nearest % 2 === 0 ? 1 : -1);
}

function gamma(x: number): number {
  if (x > MAX_GAMMA_ARGUMENT) return Infinity;
  if (Number.isInteger(x)) {
    let factorial = 1n;
    for (let n = 2n; n < x; n++) factorial *= n;
    return x > 0 ? Number(factorial) : Infinity;
  }
  if (x < 0) return Math.PI / (sinePi(x) * gamma(1 - x));
  if (x === 0.5) return ROOT_OF_PI;
  if (x < STIRLING_START) return x % 1 === 0.5 ? (x - 1) * gamma(x - 1) : gamma(x + 1) / x;
  // The power alone would overflow before the result does.
  const root = x ** (x / 2 - 0.25);
  return Math.sqrt(2 * Math.PI) * root * Math.exp(-x) * root * Math.exp(stirlingCorrection(x));
}

function logGamma(x: number): number {
  if (x <= 0) return Math.log(Math.PI / Math.abs(sinePi(x))) - logGamma(1 - x);
  if (x < STIRLING_START) return Math.log(gamma(x));
  return (x - 0.5) * Math.log(x) - x + Math.log(2 * Math.PI) / 2 + stirlingCorrection(x);
}

function outOfRange(direction: "overflow" | "underflow"): SqlError {
  return new SqlError("22003", `value out of range: ${direction}`);
}

export function defineSpecialFunctions(library: Library): void {
  library.since(16).scalar("erf(float8) -> float8", erf);
  library.since(16).scalar("erfc(float8) -> float8", erfc);
  library.since(18).scalar("gamma(float8) -> float8", (x) => {
    if (Number.isNaN(x) || x === Infinity) return x;
    const result = gamma(x);
    if (!Number.isFinite(result)) throw outOfRange("overflow");
    if (result === 0) throw outOfRange("underflow");
    return result;
  });
  library.since(18).scalar("lgamma(float8) -> float8", (x) => {
    if (!Number.isFinite(x)) return Math.abs(x);
    const result = logGamma(x);
    if (!Number.isFinite(result)) throw outOfRange("overflow");
    return result;
  });
}
