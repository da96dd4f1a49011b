/**
 * Exact arithmetic with decimals in SQL that every SQLite understands. A decimal of a known scale is a
 * whole number of units, 10.10 being 1010 hundredths, and SQLite's integers have 18 digits.
 *
 * @module
 */
import { DOUBLE_DIGITS } from "../_decimal.ts";
import { quoteText } from "../_sql_tokens.ts";

/** The value `units / divisor / 10 ** scale`, of which the first two are SQL for integers. */
export interface Exact {
  readonly units: string;
  readonly scale: number;
  /** A quotient can only be rounded or compared. */
  readonly divisor?: string | undefined;
  /** Whether PostgreSQL may print it with another scale, so that only its value is known. */
  readonly hasOtherScale?: boolean | undefined;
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

/** A column of decimals. It is read as a double, since other programs may store any number of digits. */
export function exactColumn(name: string, precision: number, scale: number): Exact {
  const double = `CAST(${name} AS REAL) * 1e${scale}`;
  const units = `CAST(round(${double}) AS INTEGER)`;
  if (precision <= DOUBLE_DIGITS) return { units, scale };
  const isLong = `abs(${double}) >= 1e${DOUBLE_DIGITS}`;
  return { units: `CASE WHEN ${isLong} THEN ${FAILURE} ELSE ${units} END`, scale };
}

/** Joins values by `write`, which gets their units at one scale. Quotients cannot be joined. */
export function aligned(
  values: readonly Exact[],
  write: (units: string[]) => string,
): Exact | undefined {
  if (values.some(({ divisor }) => divisor !== undefined)) return undefined;
  const scale = Math.max(...values.map((value) => value.scale));
  const units = write(values.map((value) => shifted(value.units, scale - value.scale)));
  return { units, scale, hasOtherScale: values.some((value) => value.hasOtherScale) };
}

/** Calculates with two values; `undefined` if one is a quotient. */
export function calculated(left: Exact, operator: string, right: Exact): Exact | undefined {
  if (operator === "+" || operator === "-") {
    return aligned([left, right], (units) => `(${units.join(` ${operator} `)})`);
  }
  if ((left.divisor ?? right.divisor) !== undefined) return undefined;
  if (operator === "*") {
    const hasOtherScale = left.hasOtherScale || right.hasOtherScale;
    const units = `(${left.units} * ${right.units})`;
    return { units, scale: left.scale + right.scale, hasOtherScale };
  }

  const quotient = { units: shifted(left.units, right.scale), hasOtherScale: true };
  // A power of ten only moves the point.
  return /^10*$/.test(right.units)
    ? { ...quotient, scale: left.scale + right.units.length - 1 }
    : { ...quotient, scale: left.scale, divisor: right.units };
}

/** `then`, unless `units` has overflowed or is too long for a double. */
function guarded(units: string, then: string, digits = DOUBLE_DIGITS): string {
  const isLong = `typeof(${units}) = 'real' OR abs(${units}) >= 1e${digits}`;
  return `CASE WHEN ${isLong} THEN ${FAILURE} ELSE ${then} END`;
}

/** Rounds half away from zero. A double holds the half between two integers exactly. */
export function rounded({ units, scale, divisor }: Exact, digits: number): Exact {
  if (divisor === undefined && digits >= scale) {
    return { units: shifted(units, digits - scale), scale: digits };
  }
  const dividend = shifted(units, Math.max(0, digits - scale));
  const by = `(${divisor ?? 1} * 1e${Math.max(0, scale - digits)})`;
  const whole = guarded(dividend, `CAST(round(${dividend} / ${by}) AS INTEGER)`);
  return { units: shifted(whole, Math.max(0, -digits)), scale: Math.max(0, digits) };
}

/** The nearest double. */
export function asDouble({ units, scale, divisor }: Exact): string {
  return `(${units} / (${divisor ?? 1} * 1e${scale}))`;
}

/** The text of a value that is not a quotient. It fails beyond `precision` digits. */
export function asText({ units, scale }: Exact, precision = DOUBLE_DIGITS): string {
  // printf() takes NULL for zero.
  const text =
    `CASE WHEN ${units} IS NOT NULL THEN printf('%.${scale}f', ${units} / 1e${scale}) END`;
  return guarded(units, text, Math.min(precision, DOUBLE_DIGITS));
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
