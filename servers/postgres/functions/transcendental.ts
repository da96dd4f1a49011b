/** Roots, logarithms and powers of decimals, computed in fixed point with guard digits. */
import { Decimal, inexactScale, MAX_WHOLE_DIGITS, numericOverflow } from "../types/decimal.ts";
import { divisionByZero } from "../types/errors.ts";
import * as exact from "../types/exact.ts";

const GUARD_DIGITS = 30;
const ONE = new Decimal(1);

const unitOf = (scale: number) => BigInt(exact.powerOfTen(scale));
const fixed = (value: Decimal, scale: number) => BigInt(value.round(scale, exact.divide).units);
const decimal = (units: bigint, scale: number) => Decimal.scaled(exact.of(units), scale);

/** Newton's method, started from the root of the upper half of the bits. */
function integerRoot(value: bigint): bigint {
  if (value < 2 ** 50) return BigInt(Math.floor(Math.sqrt(Number(value))));
  const shift = BigInt(value.toString(16).length);
  for (let root = integerRoot(value >> 2n * shift) + 1n << shift;;) {
    const next = root + value / root >> 1n;
    if (next >= root) return root;
    root = next;
  }
}

export function squareRoot(
  value: Decimal,
  scale: number = inexactScale((value.exponent >> 2) * 2 + 1, value),
): Decimal {
  return decimal(integerRoot(fixed(value, 2 * scale + 2)), scale + 1).round(scale);
}

/** The logarithm of `x / one`: square roots bring it near 1, where the series of artanh is short. */
function fixedLogarithm(x: bigint, one: bigint): bigint {
  const roots = 12n;
  for (let step = 0; step < roots; step++) x = integerRoot(x * one);
  let power = (x - one) * one / (x + one);
  const square = power * power / one;
  let sum = 0n;
  for (let odd = 1n; power !== 0n; odd += 2n, power = power * square / one) sum += power / odd;
  return sum << roots + 1n;
}

/** The natural logarithm, correct to well beyond `scale` digits after the point. */
function preciseLogarithm(value: Decimal, scale: number): Decimal {
  const digits = Math.max(scale, 0) + GUARD_DIGITS;
  const one = unitOf(digits);
  const tens = isNearOne(value) ? 0 : value.exponent;
  const mantissa = fixedLogarithm(
    fixed(Decimal.scaled(value.units, value.scale + tens), digits),
    one,
  );
  return decimal(
    tens === 0 ? mantissa : mantissa + BigInt(tens) * fixedLogarithm(10n * one, one),
    digits,
  );
}

function isNearOne(value: Decimal): boolean {
  return value.subtract(ONE).abs().compare(new Decimal(1, 1)) <= 0;
}

function roughLog10(value: Decimal): number {
  return Math.log10(Number(`0.${value.digits.slice(0, 17)}`)) + 1 + value.exponent;
}

/** About the power of ten of the natural logarithm. */
function logarithmExponent(value: Decimal): number {
  if (isNearOne(value)) return value.subtract(ONE).exponent;
  return Math.trunc(Math.log10(Math.abs(roughLog10(value) * Math.LN10)));
}

export function naturalLogarithm(value: Decimal): Decimal {
  const scale = inexactScale(logarithmExponent(value), value);
  return preciseLogarithm(value, scale).round(scale);
}

export function logarithm(base: Decimal, value: Decimal): Decimal {
  const scale = inexactScale(logarithmExponent(value) - logarithmExponent(base), base, value);
  const digits = scale + 2 * Math.max(-logarithmExponent(base), 0);
  return preciseLogarithm(value, digits).divide(preciseLogarithm(base, digits), scale);
}

/** Taylor's series for a halved argument, squared as often as it was halved. */
export function exponential(
  x: Decimal,
  scale: number = inexactScale(Math.trunc(x.toNumber() * Math.LOG10E), x),
): Decimal {
  const rough = x.toNumber();
  if (rough >= 6000) throw numericOverflow();
  if (rough <= -6000) return new Decimal(0, scale);
  const digits = scale + Math.max(Math.ceil(rough * Math.LOG10E), 0) + GUARD_DIGITS;
  const one = unitOf(digits);
  const halvings = 20n;
  const small = fixed(x, digits) >> halvings;
  let sum = 0n;
  for (let term = one, index = 1n; term !== 0n; term = term * small / one / index++) sum += term;
  for (let step = 0; step < halvings; step++) sum = sum * sum / one;
  return decimal(sum, digits).round(scale);
}

/** Exponentiation by squaring, keeping as many significant digits as the result needs. */
function integerPower(base: Decimal, exponent: number, scale: number): Decimal {
  if (exponent === 0) return ONE.round(scale);
  const size = roughLog10(base) * exponent;
  if (size > MAX_WHOLE_DIGITS + 1) throw base.sign === 0 ? divisionByZero() : numericOverflow();
  if (size < -scale - 2) return new Decimal(0, scale);
  const significant = Math.ceil(size) + scale + GUARD_DIGITS;
  const times = (a: Decimal, b: Decimal) => {
    const product = new Decimal(exact.multiply(a.units, b.units), a.scale + b.scale);
    return product.round(Math.min(product.scale, Math.max(significant - product.exponent, 0)));
  };
  let result = ONE;
  for (const bit of Math.abs(exponent).toString(2)) {
    result = times(result, result);
    if (bit === "1") result = times(result, base);
  }
  return (exponent < 0 ? ONE.divide(result, scale) : result.round(scale)).checked();
}

export function isOdd(integer: Decimal): boolean {
  return exact.remainder(integer.round(0).units, 2) !== 0;
}

/**
 * A negative base must have an integer exponent. The special cases and the scale of the result follow
 * PostgreSQL's rules for `numeric`.
 */
export function power(base: Decimal, exponent: Decimal, version: number): Decimal {
  const whole = exponent.round(0).units;
  if (exponent.isInteger && exact.fitsInt32(whole)) {
    // Since version 16, the scale follows the size of the result.
    const size = version < 16 || base.sign === 0 ? 0 : Math.trunc(roughLog10(base) * whole);
    return integerPower(
      base,
      whole,
      version < 16 ? inexactScale(0, base) : inexactScale(size, base, exponent),
    );
  }
  if (base.sign === 0) return new Decimal(0, 16);
  if (base.sign < 0) {
    return power(base.abs(), exponent, version).multiply(new Decimal(isOdd(exponent) ? -1 : 1));
  }
  const roughScale = Math.max(8 - logarithmExponent(base), 0);
  const rough = preciseLogarithm(base, roughScale).round(roughScale).multiply(exponent).round(
    roughScale,
  ).toNumber();
  if (rough > 6000) throw numericOverflow();
  if (rough < -6000) return new Decimal(0, 1000);
  const size = Math.trunc(rough * Math.LOG10E);
  const scale = inexactScale(size, base, exponent);
  return exponential(
    preciseLogarithm(base, scale + size + exponent.exponent).multiply(exponent),
    scale,
  );
}
