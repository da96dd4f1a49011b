import { printExponent } from "../../../_internal/float_text.ts";
import { SqlError } from "../sql_error.ts";
import { binaryForm, invalidBinary, type Reader, type Writer } from "./binary.ts";
import { Decimal, MAX_SCALE } from "./decimal.ts";
import { invalidParameter, invalidSyntax, raise } from "./errors.ts";
import * as exact from "./exact.ts";
import { compareFloats, parseSpecial } from "./float.ts";
import { identity } from "./identity.ts";
import type { Modifier, Type } from "./type.ts";
import { plainDigits } from "./digits.ts";

/** A value of `numeric`. Only NaN and the infinities are numbers. */
export type Numeric = Decimal | number;

/** A float that behaves as `value` does in operations with NaN or an infinity. */
export function signOrSpecial(value: Numeric): number {
  return typeof value === "number" ? value : value.sign;
}

export function compareNumerics(a: Numeric, b: Numeric): number {
  if (typeof a !== "number" && typeof b !== "number") return a.compare(b);
  return compareFloats(signOrSpecial(a), signOrSpecial(b));
}

export function numericFromFloat(value: number, digits = 15): Numeric {
  return Number.isFinite(value) ? Decimal.parse(printExponent(value, digits - 1))!.trim() : value;
}

const NEGATIVE = 0x4000;
const SPECIAL_SIGNS = new Map([[NaN, 0xc000], [Infinity, 0xd000], [-Infinity, 0xf000]]);

/** The binary form is a count, a weight, a sign, a scale and digits in base 10,000. */
function read(reader: Reader): Numeric {
  const count = reader.int(2) & 0xffff;
  const weight = reader.int(2);
  const sign = reader.int(2) & 0xffff;
  const scale = reader.int(2);
  const invalid = (part: string) => invalidBinary(`invalid ${part} in external "numeric" value`);
  for (const [value, code] of SPECIAL_SIGNS) if (code === sign) return value;
  if (sign !== 0 && sign !== NEGATIVE) throw invalid("sign");
  if (scale < 0 || scale > MAX_SCALE) throw invalid("scale");
  let digits = sign === NEGATIVE ? "-0" : "0";
  for (let index = 0; index < count; index++) {
    const group = reader.int(2);
    if (group < 0 || group > 9999) throw invalid("digit");
    digits += String(group).padStart(4, "0");
  }
  return Decimal.scaled(exact.parse(digits), (count - weight - 1) * 4).round(scale, exact.divide);
}

function write(writer: Writer, value: Numeric): void {
  if (typeof value === "number") {
    writer.int(4, 0).int(2, SPECIAL_SIGNS.get(value)!).int(2, Number.isNaN(value) ? 0 : 32);
    return;
  }
  const { exponent } = value;
  const groups = `${"0".repeat(3 - (exponent & 3))}${value.digits}000`.match(/.{4}/g)!.map(Number);
  while (groups.at(-1) === 0) groups.pop();
  const header = [groups.length, exponent >> 2, value.sign < 0 ? NEGATIVE : 0, value.scale];
  for (const field of header.concat(groups)) writer.int(2, field);
}

const precisionOf = (typmod: number) => typmod - 4 >> 16;
export const scaleOf = (typmod: number): number => typmod - 4 << 21 >> 21;

function fieldOverflow(typmod: number, reason: string): SqlError {
  return new SqlError("22003", "numeric field overflow", {
    detail: `A value of numeric(${precisionOf(typmod)},${scaleOf(typmod)}) ${reason}.`,
  });
}

const modifier: Modifier<Numeric> = {
  encode([precision = 0, scale = 0, ...rest]) {
    if (rest.length > 0) throw invalidParameter("invalid NUMERIC type modifier");
    if (precision < 1 || precision > 1000) {
      throw invalidParameter(`NUMERIC precision ${precision} must be between 1 and 1000`);
    }
    if (Math.abs(scale) > 1000) {
      throw invalidParameter(`NUMERIC scale ${scale} must be between -1000 and 1000`);
    }
    return (precision << 16 | scale & 0x7ff) + 4;
  },
  format: (typmod) => `numeric(${precisionOf(typmod)},${scaleOf(typmod)})`,
  apply(value, typmod) {
    if (typeof value === "number") {
      return Number.isNaN(value) ? value : raise(fieldOverflow(typmod, "cannot be infinite"));
    }
    const rounded = value.round(scaleOf(typmod));
    const whole = precisionOf(typmod) - scaleOf(typmod);
    if (exact.abs(rounded.units) < exact.powerOfTen(whole + rounded.scale)) return rounded;
    throw fieldOverflow(
      typmod,
      `has to stay below ${whole === 0 ? 1 : `10^${whole}`} in size after rounding`,
    );
  },
};

export const numeric: Type<Numeric> = {
  ...identity("numeric", [1700, 1231], "N", -1),
  modifier,
  parse: (input, context) =>
    Decimal.parse(input.trim()) ?? parseSpecial(input.trim()) ??
      Decimal.parse(plainDigits(input, "numeric", context)) ??
      raise(invalidSyntax("numeric", input)),
  format: (value) => value.toString(),
  ...binaryForm(read, write),
  compare: compareNumerics,
  hashKey(value) {
    if (typeof value === "number") return value;
    if (isShort(value)) return value.toNumber();
    const trimmed = value.trim();
    return isShort(trimmed) ? trimmed.toNumber() : trimmed.toString();
  },
};

/** Numbers of up to 15 digits are distinct as floats. */
function isShort({ units, scale }: Decimal): boolean {
  return scale < 16 && units < 1e15 && units > -1e15;
}
