/** `real` and `double precision`. */
import { printExponent } from "../../../_internal/float_text.ts";
import { SqlError } from "../sql_error.ts";
import { binaryForm } from "./binary.ts";
import { invalidSyntax } from "./errors.ts";
import { type Identity, identity } from "./identity.ts";
import type { Type } from "./type.ts";

/** Reads the spellings of NaN and infinity. */
export function parseSpecial(text: string): number | undefined {
  if (/^nan$/i.test(text)) return NaN;
  if (/^[+-]?inf(inity)?$/i.test(text)) return text[0] === "-" ? -Infinity : Infinity;
}

export function parseFloating(input: string, size: number, type: string): number {
  const text = input.trim();
  if (!/^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i.test(text)) {
    const special = parseSpecial(text.replace(/^[+-](?=n)/i, ""));
    if (special === undefined) throw invalidSyntax(type, input);
    return special;
  }
  const value = size === 4 ? Math.fround(Number(text)) : Number(text);
  if (Number.isFinite(value) && (value !== 0 || !/^[^e]*[1-9]/i.test(text))) return value;
  throw new SqlError("22003", `"${text}" is out of range for type ${type}`);
}

/** Whether `text` is nearer to `value` than to its neighbours: PostgreSQL never prints a midpoint. */
function identifies(text: string, value: number, size: number): boolean {
  const read = Number(text);
  if (size === 4) {
    return Math.fround(read * (1 + 3e-16)) === value && Math.fround(read * (1 - 3e-16)) === value;
  }
  const [mantissa, exponent] = text.split("e") as [string, string];
  const [whole, fraction = ""] = mantissa.split(".");
  const digits = BigInt(whole + fraction) * 10n ** 30n;
  const power = Number(exponent) - fraction.length - 30;
  return [1n, -1n].every((nudge) => Number(`${digits + nudge}e${power}`) === value);
}

function shortest(value: number, size: number): string {
  if (size === 8 && Math.abs(value) < 2 ** 53) return value.toExponential();
  for (let digits = size === 4 ? 1 : 15;; digits++) {
    const text = printExponent(value, digits - 1);
    if (digits === 17 || identifies(text, value, size)) return text;
  }
}

/** Prints a float as the setting `extra_float_digits` asks. */
export function formatFloat(value: number, size = 8, extraDigits = 1): string {
  if (value === 0) return 1 / value < 0 ? "-0" : "0";
  if (!Number.isFinite(value)) return String(value);
  const magnitude = Math.abs(value);
  if (size === 8 && extraDigits > 0 && magnitude >= 1e-4 && magnitude < 1e15) return String(value);
  const digits = Math.max(1, (size === 4 ? 6 : 15) + Math.min(extraDigits, 0));
  const text = extraDigits > 0 ? shortest(value, size) : printExponent(value, digits - 1);
  const exponent = Number(text.slice(text.indexOf("e") + 1));
  if (exponent >= -4 && exponent < digits) return String(Number(text));
  return text.replace(/\.?0*e/, "e").replace(/(?<=e.)\d$/, "0$&");
}

/** Orders floats with NaN last and equal to itself. */
export function compareFloats(a: number, b: number): number {
  return a < b ? -1 : a > b ? 1 : a === b ? 0 : Number(a !== a) - Number(b !== b);
}

function floatType(id: Identity): Type<number> {
  const size = id.length as 4 | 8;
  return {
    ...id,
    preferred: size === 8,
    parse: (input) => parseFloating(input, size, id.sqlName),
    format: (value, context) =>
      formatFloat(value, size, Number(context.setting("extra_float_digits"))),
    ...binaryForm((reader) => reader.float(size), (writer, value) => writer.float(size, value)),
    compare: compareFloats,
  };
}

export const float4: Type<number> = floatType(identity("float4", [700, 1021], "N", 4, "real"));
export const float8: Type<number> = floatType(
  identity("float8", [701, 1022], "N", 8, "double precision"),
);
