/** Numbers as C reads and prints them: `strtod`, and the conversions of `printf`. */
import { printGeneral } from "../../_internal/float_text.ts";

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
export function nonFiniteText(value: number): string {
  // The hardware makes NaNs with the sign bit set.
  return Number.isNaN(value) ? "-nan" : value > 0 ? "inf" : "-inf";
}

/** A number as Lua prints it: `%.14g`. */
export function numberToString(value: number): string {
  if (Number.isInteger(value) && value < 1e14 && value > -1e14) {
    return value === 0 && Object.is(value, -0) ? "-0" : String(value);
  }
  if (!Number.isFinite(value)) return nonFiniteText(value);
  // Most fractions have fewer digits than fit, and then both languages agree.
  const short = String(value);
  if (short.length <= 14 && !short.includes("e") && Math.abs(value) >= 1e-4) return short;
  return printGeneral(value, 14);
}
