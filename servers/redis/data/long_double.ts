/** The 80-bit long double arithmetic of INCRBYFLOAT and its relatives, done exactly with integers. */
import { parseDouble } from "./numbers.ts";

const DECIMAL = /^(?<sign>[+-]?)(?<whole>\d*)\.?(?<fraction>\d*)(?:[eE](?<power>[+-]?\d+))?$/;
const MANTISSA_BITS = 64;
/** A finite value is below 2 to this power. */
const MAX_EXPONENT = 16_384;
const MAX_DECIMAL_EXPONENT = 5_000;
/** The decimals of `%.17Lf`, and the digits of `%.17Lg`. */
const PRECISION = 17;

function magnitudeOf(value: bigint): bigint {
  return value < 0n ? -value : value;
}

function bitLength(value: bigint): number {
  const digits = value.toString(16);
  return digits.length * 4 - 4 + (32 - Math.clz32(parseInt(digits[0]!, 16)));
}

/** Divides positive numbers, and rounds half to even. */
function roundedQuotient(top: bigint, bottom: bigint): bigint {
  const quotient = top / bottom;
  const twice = top % bottom * 2n;
  return twice > bottom || twice === bottom && (quotient & 1n) === 1n ? quotient + 1n : quotient;
}

/** A binary float with 64 bits of mantissa. An operation costs some microseconds. */
export class LongDouble {
  /** The largest finite value. */
  static readonly MAX: LongDouble = new LongDouble(2n ** 64n - 1n, MAX_EXPONENT - MANTISSA_BITS);

  /** The value is `mantissa * 2^exponent`. */
  private constructor(readonly mantissa: bigint, readonly exponent: number) {}

  static #ofRatio(numerator: bigint, denominator: bigint): LongDouble {
    if (numerator === 0n) return new LongDouble(0n, 0);
    const top = magnitudeOf(numerator);
    for (let exponent = bitLength(top) - bitLength(denominator) - MANTISSA_BITS;; exponent++) {
      const scaledTop = exponent < 0 ? top << BigInt(-exponent) : top;
      const scaledBottom = exponent > 0 ? denominator << BigInt(exponent) : denominator;
      if (bitLength(scaledTop / scaledBottom) > MANTISSA_BITS) continue;
      const mantissa = roundedQuotient(scaledTop, scaledBottom);
      return new LongDouble(numerator < 0n ? -mantissa : mantissa, exponent);
    }
  }

  /** Reads a number as `strtold` does; undefined for other text, and for an infinity. */
  static parse(text: string): LongDouble | undefined {
    const rough = parseDouble(text);
    if (rough === undefined) return undefined;
    const { sign, whole, fraction, power = "0" } = DECIMAL.exec(text)?.groups ?? {};
    const exponent = Number(power) - (fraction?.length ?? Infinity);
    if (Math.abs(exponent) > MAX_DECIMAL_EXPONENT) {
      return Number.isFinite(rough) ? LongDouble.parse(String(rough)) : undefined;
    }

    const digits = BigInt(`${sign === "-" ? "-" : ""}${whole}${fraction}`);
    const scale = 10n ** BigInt(Math.abs(exponent));
    return exponent < 0
      ? LongDouble.#ofRatio(digits, scale)
      : LongDouble.#ofRatio(digits * scale, 1n);
  }

  #ratio(): [numerator: bigint, denominator: bigint] {
    const { mantissa, exponent } = this;
    return exponent >= 0 ? [mantissa << BigInt(exponent), 1n] : [mantissa, 1n << BigInt(-exponent)];
  }

  /** Returns the magnitude times a power of ten, as a whole number. */
  #scaled(power: number): bigint {
    const [top, bottom] = this.#ratio();
    const scale = 10n ** BigInt(Math.abs(power));
    if (power < 0) return roundedQuotient(magnitudeOf(top), bottom * scale);
    return roundedQuotient(magnitudeOf(top) * scale, bottom);
  }

  /** Whether a real long double could hold it. */
  get isFinite(): boolean {
    return bitLength(magnitudeOf(this.mantissa)) + this.exponent <= MAX_EXPONENT;
  }

  /** Adds exactly, and rounds once. */
  plus(other: LongDouble): LongDouble {
    const [a, b] = this.#ratio();
    const [c, d] = other.#ratio();
    return LongDouble.#ofRatio(a * d + c * b, b * d);
  }

  /** Returns the value with the other sign. */
  negated(): LongDouble {
    return new LongDouble(-this.mantissa, this.exponent);
  }

  /** Compares with another. */
  isLess(other: LongDouble): boolean {
    const [a, b] = this.#ratio();
    const [c, d] = other.#ratio();
    return a * d < c * b;
  }

  /** Returns the whole number toward zero. */
  truncated(): bigint {
    const [top, bottom] = this.#ratio();
    return top / bottom;
  }

  /** Puts a point into digits, and drops the zeros at the end. */
  #withPoint(scaled: bigint, decimals: number): string {
    const digits = scaled.toString().padStart(decimals + 1, "0");
    const point = digits.length - decimals;
    const text = `${digits.slice(0, point)}.${digits.slice(point)}`.replace(/\.?0*$/, "");
    return this.mantissa < 0n && scaled !== 0n ? `-${text}` : text;
  }

  /** `%.17Lf` without trailing zeros. */
  toString(): string {
    return this.#withPoint(this.#scaled(PRECISION), PRECISION);
  }

  /** `%.17Lg`. */
  toGeneral(): string {
    if (this.mantissa === 0n) return "0";
    const bits = bitLength(magnitudeOf(this.mantissa)) + this.exponent;
    let power = Math.floor((bits - 1) * Math.log10(2));
    while (this.#scaled(PRECISION - 1 - power) >= 10n ** BigInt(PRECISION)) power++;

    const digits = this.#scaled(PRECISION - 1 - power);
    if (power >= -4 && power < PRECISION) return this.#withPoint(digits, PRECISION - 1 - power);
    const suffix = `e${power < 0 ? "-" : "+"}${String(Math.abs(power)).padStart(2, "0")}`;
    return this.#withPoint(digits, PRECISION - 1) + suffix;
  }
}
