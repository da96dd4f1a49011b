import { SqlError } from "../sql_error.ts";
import { divisionByZero } from "./errors.ts";
import * as exact from "./exact.ts";

/** The most digits after the decimal point. */
export const MAX_SCALE = 16383;
/** The most digits before the decimal point. */
export const MAX_WHOLE_DIGITS = 131072;

const MAX_WHOLE_BITS = BigInt(Math.floor(MAX_WHOLE_DIGITS * Math.log2(10)));

export function numericOverflow(): SqlError {
  return new SqlError("22003", "value overflows numeric format");
}

/**
 * The scale of an inexact result near `10 ** exponent`: 16 digits, and no fewer than an input. This
 * rule, and the callers' estimates of the exponent, are those of PostgreSQL's numeric.c.
 */
export function inexactScale(exponent: number, ...inputs: Decimal[]): number {
  return Math.min(Math.max(16 - exponent, 0, ...inputs.map((input) => input.scale)), 1000);
}

/** A finite decimal number, `units / 10 ** scale`. The scale is never negative. */
export class Decimal {
  // Ordinary fields would first be set to `undefined`, which makes every arithmetic step slower.
  declare readonly units: exact.Exact;
  declare readonly scale: number;

  constructor(units: exact.Exact, scale = 0) {
    this.units = units;
    this.scale = scale;
  }

  /** Reads decimal or scientific notation. */
  static parse(text: string): Decimal | undefined {
    const short = Decimal.parseShort(text, 0, text.length);
    if (short) return short;
    const match = /^([+-]?)(?=\.?\d)(\d*)(?:\.(\d*))?(?:e([+-]?\d+))?$/i.exec(text);
    if (match === null) return undefined;
    const [, sign, whole, fraction = "", exponent = 0] = match;
    const scale = fraction.length - Number(exponent);
    const digits = (whole + fraction).replace(/^0+/, "");
    if (scale > MAX_SCALE) throw numericOverflow();
    if (digits === "") return new Decimal(0, Math.max(scale, 0));
    if (digits.length - scale > MAX_WHOLE_DIGITS) throw numericOverflow();
    return Decimal.scaled(exact.parse(sign + digits), scale);
  }

  /** Reads a part of a text, if that is up to 15 digits with or without a minus and a point. */
  static parseShort(text: string, start: number, end: number): Decimal | undefined {
    const isNegative = text[start] === "-";
    let [units, digits, point] = [0, 0, -1];
    for (let at = isNegative ? start + 1 : start; at < end; at++) {
      const digit = text.charCodeAt(at) - 0x30;
      if (digit >= 0 && digit <= 9 && ++digits <= 15) units = units * 10 + digit;
      else if (point < 0 && text[at] === ".") point = at;
      else return undefined;
    }
    if (digits === 0) return undefined;
    return new Decimal(isNegative ? 0 - units : units, point < 0 ? 0 : end - point - 1);
  }

  /** Like the constructor, for a scale of either sign. */
  static scaled(units: exact.Exact, scale: number): Decimal {
    return scale >= 0
      ? new Decimal(units, scale)
      : new Decimal(exact.multiply(units, exact.powerOfTen(-scale)));
  }

  get sign(): number {
    return exact.compare(this.units, 0);
  }

  /** The digits without sign or point. */
  get digits(): string {
    return String(exact.abs(this.units));
  }

  /** The power of ten of the first digit; 0 for zero. */
  get exponent(): number {
    return this.units === 0 ? 0 : this.digits.length - 1 - this.scale;
  }

  get isInteger(): boolean {
    return exact.remainder(this.units, exact.powerOfTen(this.scale)) === 0;
  }

  /** The units at a scale that is at least this number's. */
  unitsAt(scale: number): exact.Exact {
    return scale === this.scale
      ? this.units
      : exact.multiply(this.units, exact.powerOfTen(scale - this.scale));
  }

  /** This number, unless it is too large for `numeric`. */
  checked(): Decimal {
    if (typeof this.units === "number") return this;
    const high = this.units >> MAX_WHOLE_BITS;
    if (high === 0n || high === -1n || this.exponent < MAX_WHOLE_DIGITS) return this;
    throw numericOverflow();
  }

  negate(): Decimal {
    return new Decimal(exact.negate(this.units), this.scale);
  }

  abs(): Decimal {
    return this.units < 0 ? this.negate() : this;
  }

  add(other: Decimal): Decimal {
    const scale = Math.max(this.scale, other.scale);
    return new Decimal(exact.add(this.unitsAt(scale), other.unitsAt(scale)), scale);
  }

  subtract(other: Decimal): Decimal {
    const scale = Math.max(this.scale, other.scale);
    return new Decimal(exact.subtract(this.unitsAt(scale), other.unitsAt(scale)), scale);
  }

  multiply(other: Decimal): Decimal {
    const product = new Decimal(exact.multiply(this.units, other.units), this.scale + other.scale);
    return product.scale > MAX_SCALE ? product.round(MAX_SCALE) : product;
  }

  /** Divides, by default to the scale that PostgreSQL's `/` gives. */
  divide(
    other: Decimal,
    scale: number = quotientScale(this, other),
    rounding: typeof exact.divide = exact.divideRounded,
  ): Decimal {
    if (other.units === 0) throw divisionByZero();
    const common = Math.max(this.scale, other.scale + scale);
    return new Decimal(rounding(this.unitsAt(common), other.unitsAt(common - scale)), scale);
  }

  remainder(other: Decimal): Decimal {
    if (other.units === 0) throw divisionByZero();
    const scale = Math.max(this.scale, other.scale);
    return new Decimal(exact.remainder(this.unitsAt(scale), other.unitsAt(scale)), scale);
  }

  /** Rounds to a scale of either sign, by default with halves away from zero. */
  round(scale: number, rounding: typeof exact.divide = exact.divideRounded): Decimal {
    if (scale === this.scale) return this;
    if (scale > this.scale) return new Decimal(this.unitsAt(scale), scale);
    return Decimal.scaled(rounding(this.units, exact.powerOfTen(this.scale - scale)), scale);
  }

  floor(): Decimal {
    return this.round(0, exact.divideFloor);
  }

  ceiling(): Decimal {
    return this.negate().floor().negate();
  }

  /** The same number without trailing zeros in its fraction. */
  trim(): Decimal {
    if (this.scale === 0 || this.units === 0) return new Decimal(this.units);
    const digits = this.digits;
    let zeros = 0;
    while (zeros < this.scale && digits[digits.length - 1 - zeros] === "0") zeros++;
    return this.round(this.scale - zeros, exact.divide);
  }

  compare(other: Decimal): number {
    const scale = Math.max(this.scale, other.scale);
    return exact.compare(this.unitsAt(scale), other.unitsAt(scale));
  }

  toNumber(): number {
    const unit = exact.powerOfTen(this.scale);
    if (typeof this.units === "number" && typeof unit === "number") return this.units / unit;
    return Number(`${this.units}e-${this.scale}`);
  }

  toString(): string {
    if (this.scale === 0) return String(this.units);
    const digits = this.digits.padStart(this.scale + 1, "0");
    return `${this.units < 0 ? "-" : ""}${digits.slice(0, -this.scale)}.${
      digits.slice(-this.scale)
    }`;
  }
}

/** The position and the value of the first digit in base 10,000, which result scales depend on. */
function leadingGroup({ exponent, digits }: Decimal): { weight: number; value: number } {
  const width = (exponent & 3) + 1;
  return { weight: exponent >> 2, value: Number(digits.slice(0, width).padEnd(width, "0")) };
}

function quotientScale(dividend: Decimal, divisor: Decimal): number {
  const a = leadingGroup(dividend);
  const b = leadingGroup(divisor);
  return inexactScale(4 * (a.weight - b.weight - Number(a.value <= b.value)), dividend, divisor);
}
