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

/** Every `float4`, and every number halfway between two, is a multiple of 2 to the power of minus this. */
const FLOAT4_FRACTION_BITS = 150;

/** The digits of a decimal number without its sign, and the power of ten that they are multiplied by. */
function decimalParts(text: string): [digits: bigint, power: number] {
  const [mantissa, exponent = "0"] = text.replace(/^[+-]/, "").split(/e/i);
  const [whole, fraction = ""] = mantissa!.split(".");
  return [BigInt(whole + fraction), Number(exponent) - fraction.length];
}

/** The nearest `float4`. Rounding to `float8` first can make a tie of what is not one. */
function readFloat4(text: string): number {
  const wide = Number(text);
  const near = Math.fround(wide);
  const other = 2 * wide - near;
  if (near === wide || Math.fround(other) !== other || !Number.isFinite(near)) return near;

  const [digits, power] = decimalParts(text);
  const exact = digits * 10n ** BigInt(Math.max(power, 0)) << BigInt(FLOAT4_FRACTION_BITS);
  const tie = BigInt(Math.abs(wide) * 2 ** FLOAT4_FRACTION_BITS) *
    10n ** BigInt(Math.max(-power, 0));
  if (exact === tie) return near;
  return exact > tie === Math.abs(other) > Math.abs(near) ? other : near;
}

export function parseFloating(input: string, size: number, type: string): number {
  const text = input.trim();
  if (!/^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i.test(text)) {
    const special = parseSpecial(text.replace(/^[+-](?=n)/i, ""));
    if (special === undefined) throw invalidSyntax(type, input);
    return special;
  }
  const value = size === 4 ? readFloat4(text) : Number(text);
  if (Number.isFinite(value) && (value !== 0 || !/^[^e]*[1-9]/i.test(text))) return value;
  throw new SqlError("22003", `"${text}" is out of range for type ${type}`);
}

/** Whether `text` is nearer to `value` than to its neighbours: PostgreSQL never prints a midpoint. */
function identifies(text: string, value: number, size: number): boolean {
  if (size === 4) {
    const [above, below] = [1 + 3e-16, 1 - 3e-16].map((by) => Math.fround(Number(text) * by));
    if (above === below) return above === value;
  }
  const [digits, power] = decimalParts(text);
  const read = size === 4 ? readFloat4 : Number;
  return [1n, -1n].every((nudge) =>
    read(`${digits * 10n ** 30n + nudge}e${power - 30}`) === Math.abs(value)
  );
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
