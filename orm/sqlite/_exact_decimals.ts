/**
 * Exact arithmetic with decimals in SQL that every SQLite understands. A decimal of a known scale is a
 * whole number of units, 10.10 being 1010 hundredths, and SQLite's integers have 18 digits.
 *
 * @module
 */
import { DOUBLE_DIGITS } from "../base/decimal.ts";
import { quoteText } from "../sql_text/sql_tokens.ts";

/** The value `units / divisor / 10 ** scale`, of which the first two are SQL for integers. */
export interface Exact {
  readonly units: string;
  readonly scale: number;
  /** A quotient can only be rounded or compared. */
  readonly divisor?: string | undefined;
  /** Whether PostgreSQL may print it with another scale, so that only its value is known. */
  readonly hasOtherScale?: boolean | undefined;
  /** The largest scale of the steps that led to it; infinite if a column is longer than a double. */
  readonly innerScale?: number | undefined;
}

/** SQLite's integers become doubles when they overflow, and so does all that is computed from them. */
export const INTEGER_DIGITS = 18;

/** The largest scale in the calculation of some values. */
export function finestScale(...values: readonly Exact[]): number {
  return Math.max(...values.map(({ scale, innerScale = 0 }) => Math.max(scale, innerScale)));
}

const TOO_LONG =
  `Cannot compute a decimal in a table of SQLite: it has more than ${DOUBLE_DIGITS} ` +
  "digits, or more than its column";
/** An invalid JSON path is quoted in its error, and RAISE() needs a trigger. */
const FAILURE = `json_extract('0', ${quoteText(TOO_LONG)})`;

function shifted(units: string, digits: number): string {
  return digits === 0 ? units : `(${units} * 1${"0".repeat(digits)})`;
}

/** A constant, as `writeDecimal()` writes it. */
export function exactConstant(written: string): Exact {
  const scale = written.split(".")[1]?.length ?? 0;
  const units = BigInt(written.replace(".", ""));
  return { units: units < 0n ? `(${units})` : String(units), scale };
}

/**
 * A column of decimals. It is read as a double, since other programs may store any number of digits.
 * A value that is too long for that fails if `isStrict`, and otherwise counts as an overflow.
 */
export function exactColumn(
  name: string,
  precision: number,
  scale: number,
  isStrict: boolean,
): Exact {
  const double = `CAST(${name} AS REAL) * 1e${scale}`;
  const units = `CAST(round(${double}) AS INTEGER)`;
  if (precision <= DOUBLE_DIGITS) return { units, scale };

  const isLong = `abs(${double}) >= 1e${DOUBLE_DIGITS}`;
  const checked = `CASE WHEN ${isLong} THEN ${isStrict ? FAILURE : double} ELSE ${units} END`;
  return { units: checked, scale, innerScale: Infinity };
}

/** Joins values by `write`, which gets their units at one scale. Quotients cannot be joined. */
export function aligned(
  values: readonly Exact[],
  write: (units: string[]) => string,
): Exact | undefined {
  if (values.some(({ divisor }) => divisor !== undefined)) return undefined;
  const scale = Math.max(...values.map((value) => value.scale));
  const units = write(values.map((value) => shifted(value.units, scale - value.scale)));
  const hasOtherScale = values.some((value) => value.hasOtherScale);
  return { units, scale, hasOtherScale, innerScale: finestScale(...values) };
}

/** Calculates with two values; `undefined` if one is a quotient. */
export function calculated(left: Exact, operator: string, right: Exact): Exact | undefined {
  if (operator === "+" || operator === "-") {
    return aligned([left, right], (units) => `(${units.join(` ${operator} `)})`);
  }
  if ((left.divisor ?? right.divisor) !== undefined) return undefined;
  const innerScale = finestScale(left, right);
  if (operator === "*") {
    const hasOtherScale = left.hasOtherScale || right.hasOtherScale;
    const units = `(${left.units} * ${right.units})`;
    return { units, scale: left.scale + right.scale, hasOtherScale, innerScale };
  }

  // A power of ten only moves the point.
  if (/^10*$/.test(right.units)) {
    const places = right.units.length - 1 - right.scale;
    const units = shifted(left.units, Math.max(0, -places));
    return { units, scale: left.scale + Math.max(0, places), hasOtherScale: true, innerScale };
  }
  return {
    units: shifted(left.units, right.scale),
    scale: left.scale,
    divisor: right.units,
    hasOtherScale: true,
    innerScale: Math.max(innerScale, left.scale + right.scale),
  };
}

/** Rounds half away from zero, by a division of integers. */
export function rounded(value: Exact, digits: number): Exact {
  const { units, scale, divisor } = value;
  const added = Math.max(0, digits - scale);
  const dividend = shifted(units, added);
  const innerScale = finestScale(value) + added;
  if (divisor === undefined && digits >= scale) {
    return { units: dividend, scale: digits, innerScale };
  }

  const by = shifted(divisor ?? "1", Math.max(0, scale - digits));
  const whole = `((${dividend} + sign(${dividend}) * (abs(${by}) / 2)) / ${by})`;
  return { units: shifted(whole, Math.max(0, -digits)), scale: Math.max(0, digits), innerScale };
}

/** The units of a whole number, or `overflow`. */
export function asInteger({ units }: Exact, overflow = FAILURE): string {
  return `CASE WHEN typeof(${units}) = 'real' THEN ${overflow} ELSE ${units} END`;
}

/** The nearest double. */
export function asDouble({ units, scale, divisor }: Exact): string {
  return `(${units} / (${divisor ?? 1} * 1e${scale}))`;
}

/** The text of a value that is not a quotient, or `overflow` beyond `precision` digits or a double's. */
export function asText(
  { units, scale }: Exact,
  precision = DOUBLE_DIGITS,
  overflow = FAILURE,
): string {
  const digits = Math.min(precision, DOUBLE_DIGITS);
  const isLong = `typeof(${units}) = 'real' OR abs(${units}) >= 1e${digits}`;
  // printf() takes NULL for zero.
  const text = `WHEN ${units} IS NOT NULL THEN printf('%.${scale}f', ${units} / 1e${scale})`;
  return `CASE WHEN ${isLong} THEN ${overflow} ${text} END`;
}

/** A decimal as it is, unless it has too many digits for a column. */
export function limited(text: string, precision: number, scale: number): string {
  const isLong = `round(abs(CAST(${text} AS REAL)), ${scale}) >= 1e${precision - scale}`;
  return `CASE WHEN ${isLong} THEN ${FAILURE} ELSE ${text} END`;
}

/** The condition that compares two values. */
export function compared(left: Exact, operator: string, right: Exact): string {
  return aligned([left, right], (units) => units.join(` ${operator} `))?.units ??
    `${asDouble(left)} ${operator} ${asDouble(right)}`;
}
