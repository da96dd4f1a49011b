/** Numbers as C reads and prints them: `strtod`, and the conversions of `printf`. */

const DECIMAL = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?$/;
const HEXADECIMAL = /^([+-]?)0[xX]([0-9a-fA-F]*)(?:\.([0-9a-fA-F]*))?(?:[pP]([+-]?\d+))?$/;
const SPECIAL = /^([+-]?)(inf|infinity|nan(?:\([A-Za-z0-9_]*\))?)$/i;

/** The value of 1 to 15 digits, which nearly all numeric strings are; otherwise -1. */
function parseDigits(text: string): number {
  if (text.length === 0 || text.length > 15) return -1;
  let value = 0;
  for (let i = 0; i < text.length; i++) {
    const digit = text.charCodeAt(i) - 48;
    if (digit < 0 || digit > 9) return -1;
    value = value * 10 + digit;
  }
  return value;
}

/** The number that a text is, with blanks around it; undefined when it is none. */
export function parseNumber(text: string): number | undefined {
  const integer = parseDigits(text);
  if (integer >= 0) return integer;
  // C stops reading at a zero byte; `trim()` would take the byte 0xa0 for a blank.
  const visible = text.split("\0", 1)[0]!;
  if (visible.includes("\xa0")) return undefined;
  const bare = visible.trim();
  if (DECIMAL.test(bare)) return Number(bare);
  const hex = HEXADECIMAL.exec(bare);
  if (hex !== null) {
    const fraction = hex[3] ?? "";
    const digits = hex[2]! + fraction;
    if (digits === "") return undefined;
    // Sixteen digits at a time stay exact until the last addition rounds.
    let value = Number(`0x${digits}`);
    value *= 2 ** (Number(hex[4] ?? 0) - 4 * fraction.length);
    return hex[1] === "-" ? -value : value;
  }
  const special = SPECIAL.exec(bare);
  if (special === null) return undefined;
  if (special[2]!.toLowerCase().startsWith("nan")) return NaN;
  return special[1] === "-" ? -Infinity : Infinity;
}

/** The text of a number that is not finite, as the C library of Linux writes it. */
function special(value: number): string {
  // The hardware makes NaNs with the sign bit set.
  return Number.isNaN(value) ? "-nan" : value > 0 ? "inf" : "-inf";
}

/**
 * Rounds halves to the even digit: JavaScript rounds them up, C does not. `rounded` is JavaScript's text, `exact`
 * the same number with more digits than it has.
 */
function halfToEven(rounded: string, exact: string, digits: number): string {
  const plain = exact.replace(/[-.]|e.*/g, "").replace(/^0+/, "");
  if (!/^50*$/.test(plain.slice(digits))) return rounded;
  if (Number(plain[digits - 1] ?? 0) % 2 === 1) return rounded;
  // The digit before the half is even: cut instead of rounding up.
  return "";
}

/** `%.<precision>e`. */
export function formatExponent(value: number, precision: number): string {
  if (!Number.isFinite(value)) return special(value);
  const negative = value < 0 || Object.is(value, -0);
  const size = Math.abs(value);
  let text = size.toExponential(Math.min(precision, 100));
  const exact = size.toExponential(Math.min(100, precision + 40));
  if (precision < 60 && halfToEven(text, exact, precision + 1) === "") {
    const cut = exact.slice(0, precision === 0 ? 1 : precision + 2);
    text = cut + exact.slice(exact.indexOf("e"));
  }
  text = text.replace(/e([+-])(\d)$/, "e$10$2");
  return negative ? `-${text}` : text;
}

/** `%.<precision>f`. */
export function formatFixed(value: number, precision: number): string {
  if (!Number.isFinite(value)) return special(value);
  const negative = value < 0 || Object.is(value, -0);
  const size = Math.abs(value);
  let text: string;
  if (size >= 1e21) {
    text = BigInt(size).toString() + (precision > 0 ? `.${"0".repeat(precision)}` : "");
  } else {
    text = size.toFixed(Math.min(precision, 100));
    // Only an odd multiple of 2^-(precision + 1) lies half-way between two results.
    if (precision < 60 && size * 2 ** (precision + 1) % 2 === 1) {
      const exact = size.toFixed(Math.min(100, precision + 40));
      const tail = exact.slice(exact.length - 40);
      if (/^50*$/.test(tail)) {
        const cut = exact.slice(0, exact.length - 40).replace(/\.$/, "");
        if (Number(cut.at(-1)) % 2 === 0) text = cut;
      }
    }
  }
  return negative ? `-${text}` : text;
}

/** `%.<precision>g`. */
export function formatGeneral(value: number, precision: number, keepZeros = false): string {
  if (!Number.isFinite(value)) return special(value);
  const digits = precision === 0 ? 1 : precision;
  const scientific = formatExponent(value, digits - 1);
  const exponent = Number(scientific.slice(scientific.indexOf("e") + 1));
  if (exponent < -4 || exponent >= digits) {
    if (keepZeros) return scientific;
    const [mantissa, power] = scientific.split("e") as [string, string];
    return `${mantissa.includes(".") ? mantissa.replace(/\.?0+$/, "") : mantissa}e${power}`;
  }
  const fixed = formatFixed(value, digits - 1 - exponent);
  return keepZeros || !fixed.includes(".") ? fixed : fixed.replace(/\.?0+$/, "");
}

/** A number as Lua prints it: `%.14g`. */
export function numberToString(value: number): string {
  if (Number.isInteger(value) && value < 1e14 && value > -1e14) {
    return value === 0 && Object.is(value, -0) ? "-0" : String(value);
  }
  if (!Number.isFinite(value)) return special(value);
  // Most fractions have fewer digits than fit, and then both languages agree.
  const short = String(value);
  if (short.length <= 14 && !short.includes("e") && Math.abs(value) >= 1e-4) return short;
  return formatGeneral(value, 14);
}
