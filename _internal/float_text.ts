/**
 * Finite floats as `printf()` writes them in C and Go. JavaScript rounds a tie away from zero, has at
 * most 100 digits, drops the sign of -0, and writes exponents of one digit.
 */

const MAX_NATIVE_DECIMALS = 100;
/** From here on `toFixed()` writes an exponent. */
const NATIVE_FIXED_LIMIT = 1e21;

function signOf(value: number): string {
  return value < 0 || Object.is(value, -0) ? "-" : "";
}

/** Only an odd multiple of 2^-(decimals + 1) can lie half-way between two results. */
function mayBeTie(size: number, decimals: number): boolean {
  return size * 2 ** (decimals + 1) % 2 === 1;
}

/** The digits of `size * 10 ** scale`, rounded to an integer, a tie to the even one. */
function scaled(size: number, scale: number): string {
  let doublings = 0n;
  for (; !Number.isInteger(size); doublings++) size *= 2;
  const power = 10n ** BigInt(Math.abs(scale));
  const top = BigInt(size) * (scale > 0 ? power : 1n);
  const bottom = (scale > 0 ? 1n : power) << doublings;
  const whole = top / bottom;
  const twiceRest = 2n * (top % bottom);
  return String(whole + (twiceRest > bottom ? 1n : twiceRest === bottom ? whole % 2n : 0n));
}

function withPoint(digits: string, decimals: number): string {
  const padded = digits.padStart(decimals + 1, "0");
  return decimals === 0 ? padded : `${padded.slice(0, -decimals)}.${padded.slice(-decimals)}`;
}

/** `%.<decimals>f`. */
export function printFixed(value: number, decimals: number): string {
  const size = Math.abs(value);
  const isNative = size < NATIVE_FIXED_LIMIT && decimals <= MAX_NATIVE_DECIMALS &&
    !mayBeTie(size, decimals);
  return signOf(value) +
    (isNative ? size.toFixed(decimals) : withPoint(scaled(size, decimals), decimals));
}

/** `%.<decimals>e`; without `decimals`, the fewest digits that read back as the value. */
export function printExponent(value: number, decimals?: number): string {
  const size = Math.abs(value);
  const text = size.toExponential(decimals && Math.min(decimals, MAX_NATIVE_DECIMALS));
  const e = text.indexOf("e");
  const exponent = Number(text.slice(e + 1));
  const isNative = decimals === undefined ||
    decimals <= MAX_NATIVE_DECIMALS && !mayBeTie(size, decimals - exponent);
  const mantissa = isNative
    ? text.slice(0, e)
    : withPoint(scaled(size, decimals - exponent), decimals);
  return signOf(value) + mantissa + text.slice(e, e + 2) + text.slice(e + 2).padStart(2, "0");
}

/** `%.<precision>g`, or `%#.<precision>g` with `keepZeros`. */
export function printGeneral(value: number, precision: number, keepZeros = false): string {
  const digits = Math.max(precision, 1);
  const scientific = printExponent(value, digits - 1);
  const exponent = Number(scientific.slice(scientific.indexOf("e") + 1));
  const isPlain = exponent >= -4 && exponent < digits;
  const text = isPlain ? printFixed(value, digits - 1 - exponent) : scientific;
  return keepZeros || !text.includes(".")
    ? text
    : text.replace(isPlain ? /\.?0+$/ : /\.?0+(?=e)/, "");
}

/** The shortest decimal that has the same value as a float of 32 bits. */
export function shortestFloat32(value: number): number {
  const single = Math.fround(value);
  for (let digits = 6; digits < 9; digits++) {
    const short = Number(single.toPrecision(digits));
    if (Math.fround(short) === single) return short;
  }
  return Number(single.toPrecision(9));
}
