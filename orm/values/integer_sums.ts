/**
 * PostgreSQL's sum of integers is a decimal, so dividing it keeps the fraction. This module tracks
 * which expressions contain such a sum, and which other numbers are decimals there.
 *
 * @module
 */
import { INTEGER_IN_UNITS } from "./mappings.ts";
import type { ValueKind } from "./value_kind.ts";
import type { Sql, SqlChunk } from "../sql.ts";

const MARKED = new WeakSet<Exclude<SqlChunk, string>>();

/** Whether the expression's values are integers. */
export function isInteger({ kind }: Sql): boolean {
  return kind === "integer" || kind === "bigint";
}

/** Marks an expression as a sum, if its values are integers. */
export function markSum<T extends Sql>(expression: T): T {
  const [first] = expression.chunks;
  if (isInteger(expression) && typeof first === "object") MARKED.add(first);
  return expression;
}

/** Whether an expression contains a sum of integers. */
export function containsSum({ chunks }: Sql): boolean {
  return chunks.some((chunk) => typeof chunk === "object" && MARKED.has(chunk));
}

/** Whether a number has a fraction, and so cannot take the kind of the integers that it meets. */
export function isFractionFor(left: Sql, right: unknown): right is number {
  const isPlain = left.codec === undefined || left.codec.write === INTEGER_IN_UNITS.write;
  return isInteger(left) && isPlain && Number.isFinite(right) &&
    !Number.isInteger(right);
}

/**
 * Doubles that PostgreSQL computes as decimals, and so rounds half away from zero, not to even. Each has
 * a function that writes it with decimals for SQLite, unless it is a field of a subquery. PostgreSQL's
 * text stays the same, since it may have to match that of GROUP BY.
 */
export const DECIMAL_FRACTIONS: WeakMap<Sql, (() => Sql) | undefined> = new WeakMap();

/** Whether values of a kind tell `3.0` from `3`. */
export function showsDigits(kind: ValueKind): boolean {
  return kind === "numeric" || kind === "text";
}

/** Such a double as a decimal with all of PostgreSQL's digits; anything else stays as it is. */
export function withAllDigits(expression: Sql): Sql {
  return DECIMAL_FRACTIONS.get(expression)?.() ?? expression;
}

/** Marks a double that passes on the value of one of its operands, if none of those is a true double. */
export function markFraction<T extends Sql>(
  result: T,
  operands: readonly Sql[],
  asDecimal?: () => Sql,
): T {
  const isDecimal = (operand: Sql) => DECIMAL_FRACTIONS.has(operand) || operand.kind !== "real";
  const passesFraction = operands.some((operand) => DECIMAL_FRACTIONS.has(operand));
  if (passesFraction && operands.every(isDecimal)) DECIMAL_FRACTIONS.set(result, asDecimal);
  return result;
}

/**
 * Subqueries with such doubles, or with fractions in later selects, and a function that gives the named
 * fields with all of their digits, for an insert.
 */
export const FRACTION_QUERIES: WeakMap<object, (keys: readonly string[]) => object> = new WeakMap();
