/** Exact arithmetic on numbers as JSON writes them: doubles would find that 0.0075 is not a multiple of 0.0001. */
import { JsonNumber } from "./value.ts";

/** A parsed number. */
export type Numeric = number | bigint | JsonNumber;

/** Whether a value is a number. */
export function isNumeric(value: unknown): value is Numeric {
  return typeof value === "number" || typeof value === "bigint" || value instanceof JsonNumber;
}

/** `digits` times ten to the power of `exponent`; `digits` has no zero at its end. */
class Decimal {
  readonly digits: bigint;
  readonly exponent: number;

  constructor(digits: bigint, exponent: number) {
    this.digits = digits;
    this.exponent = exponent;
  }

  get isInteger(): boolean {
    return this.exponent >= 0;
  }

  /** Places before the decimal point. */
  get #magnitude(): number {
    return String(this.digits).replace("-", "").length + this.exponent;
  }

  compare(other: Decimal): number {
    const signs = Number(sign(this.digits) - sign(other.digits));
    if (signs !== 0 || this.digits === 0n) return signs;
    const order = this.#magnitude - other.#magnitude;
    if (order !== 0) return this.digits > 0n ? order : -order;
    const least = Math.min(this.exponent, other.exponent);
    // The same magnitude: the exponents differ by at most the number of digits.
    const scale = ({ digits, exponent }: Decimal) => digits * 10n ** BigInt(exponent - least);
    const difference = scale(this) - scale(other);
    return difference > 0n ? 1 : difference < 0n ? -1 : 0;
  }

  isMultipleOf(factor: Decimal): boolean {
    if (this.digits === 0n) return true;
    if (factor.digits === 0n) return false;
    const shift = this.exponent - factor.exponent;
    if (shift < 0) {
      // A number without zeros at its end is not a multiple of ten.
      const twos = factor.digits * 10n ** BigInt(Math.min(-shift, 5000));
      return this.digits % twos === 0n;
    }
    const modulus = factor.digits < 0n ? -factor.digits : factor.digits;
    return this.digits * powerOfTen(shift, modulus) % modulus === 0n;
  }
}

function sign(value: bigint): bigint {
  return value > 0n ? 1n : value < 0n ? -1n : 0n;
}

/** 10 to a power, modulo: the power may be a billion. */
function powerOfTen(power: number, modulus: bigint): bigint {
  let result = 1n % modulus;
  let base = 10n % modulus;
  for (let left = power; left > 0; left = Math.floor(left / 2)) {
    if (left % 2 === 1) result = result * base % modulus;
    base = base * base % modulus;
  }
  return result;
}

/** The exact value of a number. Infinity and what JSON5 writes in hexadecimal go through a double. */
export function decimalOf(value: Numeric): Decimal {
  const text = String(value);
  const match = /^([+-]?)(\d*)(?:\.(\d*))?(?:[eE]([+-]?\d+))?$/.exec(text);
  if (match === null) {
    const double = Number(value);
    if (Number.isFinite(double)) return decimalOf(double);
    return new Decimal(double < 0 ? -1n : 1n, Number.MAX_SAFE_INTEGER / 2);
  }
  const [, minus, whole = "", fraction = "", exponent = "0"] = match;
  const all = (whole + fraction).replace(/^0+/, "");
  let end = all.length;
  while (end > 0 && all.charCodeAt(end - 1) === 48) end--;
  if (end === 0) return new Decimal(0n, 0);
  const digits = BigInt(all.slice(0, end));
  return new Decimal(
    minus === "-" ? -digits : digits,
    Number(exponent) - fraction.length + all.length - end,
  );
}

/** A double tells apart all decimals of up to 15 digits. */
const MAX_EXACT_DIGITS = 15;

/** Returns the test of whether a double's decimal is a multiple of a factor, such as 0.01. */
export function multipleTest(factor: number): (value: number) => boolean {
  const exact = decimalOf(factor);
  const places = Math.max(-exact.exponent, 0);
  const scale = Number(`1e${places}`);
  const limit = Number(`1e${MAX_EXACT_DIGITS}`);
  const step = Math.round(factor * scale);
  const isSmall = places <= MAX_EXACT_DIGITS && step < limit;
  return (value) => {
    const scaled = Math.round(value * scale);
    const isExact = isSmall && Math.abs(scaled) < limit && scaled / scale === value;
    return isExact ? scaled % step === 0 : decimalOf(value).isMultipleOf(exact);
  };
}
