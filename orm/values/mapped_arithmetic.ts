/** Arithmetic on mapped numbers: the database computes with stored values, and the unit is kept. */
import type { ArithmeticOperator } from "./arithmetic.ts";
import { DECIMAL_FRACTIONS, isFractionFor, isInteger, markFraction } from "./integer_sums.ts";
import { attempt, type Mapping, mappingOf, scaledCodec, tidyRatio } from "./mappings.ts";
import {
  constantFor,
  exactWrite,
  inUnitOf,
  isPlainNumber,
  leftInUnitOf,
  markPlain,
  refuseMapped,
  rescaled,
  scaledMapping,
  unrounded,
} from "./units.ts";
import { Column } from "../column.ts";
import type { ValueKind } from "./value_kind.ts";
import { cast } from "../expressions.ts";
import { Sql, value, valueFor } from "../sql.ts";

/** The arithmetic of stored values. */
type Calculate = (left: Sql, operator: ArithmeticOperator, right: unknown) => Sql;

const ACTION = "calculate with";

/** The results of arithmetic with a column of doubles. */
export const DOUBLES: WeakSet<Sql> = /* @__PURE__ */ new WeakSet();

/** Whether SQLite has an operand as a double, even if it is a whole number. */
export function isSurelyDouble(side: unknown): boolean {
  return DOUBLES.has(side as Sql) || (side instanceof Column && side.kind === "real");
}

/** An operand as the database has it. */
function stored<T>(operand: T): T | Sql {
  if (!(operand instanceof Sql) || !operand.codec) return operand;

  const unmapped = new Sql(operand.chunks, operand.kind);
  if (isSurelyDouble(operand)) DOUBLES.add(unmapped);
  return unmapped;
}

const unitOf = (mapping: Mapping | undefined) => mapping?.perUnit ?? 1;

/** Gives a result with `perUnit` stored units in the program's 1 the type of `model`. */
export function readLike(model: Sql, result: Sql, perUnit: number): Sql {
  const mapping = mappingOf(model);
  const { chunks, kind = "real" } = result;
  if (unitOf(mapping) === perUnit && kind === model.kind) {
    return markPlain(new Sql(chunks, kind, model.codec), [model]);
  }
  if (mapping?.isNumber ?? model.kind !== "numeric") {
    return markFraction(new Sql(chunks, kind, scaledCodec(perUnit, kind)), [result]);
  }

  // Another type can be made only of a value that the column could hold.
  const to = model.kind as ValueKind;
  const converted = rescaled(new Sql(chunks, kind), unitOf(mapping) / perUnit, kind !== "real");
  const fits = converted.kind === to || (converted.kind === "integer" && to === "bigint");
  const fitted = fits ? converted : cast(rounding(converted, to), to);
  return markPlain(new Sql(fitted.chunks, to, model.codec));
}

/** PostgreSQL rounds a decimal half away from zero, but a double to even. */
function rounding(number: Sql, to: string): Sql {
  return number.kind === "real" && to !== "numeric" ? cast(number, "numeric") : number;
}

/** Whether a result is a decimal in the program's unit, for whose digits a double has no room. */
function staysDecimal(left: Sql, right: unknown): boolean {
  if (!(right instanceof Sql) || right.kind !== "numeric" || left.kind === "numeric") return false;
  const [first, second] = [mappingOf(left), mappingOf(right)];
  return unitOf(first) === 1 && first?.isNumber !== false && second === undefined;
}

function addMapped(left: Sql, operator: "+" | "-", right: unknown, calculate: Calculate): Sql {
  const other = right instanceof Sql ? right : undefined;
  const [first, second] = [scaledMapping(ACTION, left), other && scaledMapping(ACTION, other)];
  const result = calculate(stored(left), operator, stored(termFor(left, right)));
  if (first === undefined && isPlainNumber(left)) return markPlain(result, [left]);
  if (staysDecimal(left, right)) return markPlain(result);
  if (first !== undefined) return readLike(left, result, first.perUnit);

  // Plain SQL counts in the stored unit of the other side.
  const keepsType = second?.isNumber || left.kind === "numeric";
  return readLike(keepsType ? left : other!, result, unitOf(second));
}

export function isPlaceholder({ chunks: [only, more] }: Sql): boolean {
  return typeof only === "object" && only.type === "placeholder" && more === undefined;
}

/** The right side of a sum, in the unit of the left. */
function termFor(left: Sql, right: unknown): unknown {
  if (isFractionFor(left, right)) return right;
  if (!(right instanceof Sql)) return unrounded(left, right) ?? valueFor(left, right);
  return isPlaceholder(right) ? valueFor(left, right, exactWrite(left)) : inUnitOf(left, right);
}

/** The right side of a product. A constant is a number of times, which has no unit. */
function factorFor(left: Sql, right: unknown): unknown {
  const mapping = mappingOf(left);
  if (mapping === undefined) return right;
  const isOwnUnit = mapping.perUnit === 1;
  if (right instanceof Sql && isPlaceholder(right)) {
    return isOwnUnit ? valueFor(left, right) : value(right, mapping.isNumber ? "real" : left.kind);
  }

  const given = constantFor(left, right) ?? right;
  if (typeof given === "number" && left.kind === "numeric") {
    // A mapping that only spells the number decides its digits, on which a definition's SQL depends.
    const written = attempt(() => left.codec!.write(given));
    if (typeof written === "string" && Number(written) === given) return written;
  }
  if (given instanceof Sql || typeof given === "number" || typeof given === "bigint") return given;
  if (isOwnUnit) return valueFor(left, given);
  if (typeof given === "string") return given;

  refuseMapped(ACTION, left, "its factor must be a number");
}

/** Whether a factor is plain SQL in which a number has digits after the point. */
function showsFraction(factor: unknown): factor is Sql {
  return factor instanceof Sql && factor.kind === undefined &&
    factor.unqualified().chunks.some((chunk) => typeof chunk === "string" && /\.\d/.test(chunk));
}

function multiplyMapped(left: Sql, operator: "*" | "/", given: unknown, calculate: Calculate): Sql {
  const first = scaledMapping(ACTION, left);
  const right = factorFor(left, given);
  const second = right instanceof Sql ? scaledMapping(ACTION, right) : undefined;

  const [one, another] = [unitOf(first), unitOf(second)];
  const perUnit = tidyRatio(operator === "*" ? one * another : one / another);
  // The remainder of the stored values is not that of the program's, so it must not be dropped.
  const keepsRemainder = operator === "/" && (one !== 1 || another !== 1);
  const dividend = keepsRemainder && left.kind !== "numeric" && left.kind !== "real"
    ? cast(stored(left), "real")
    : stored(left);
  let result = calculate(dividend, operator, stored(right));
  if (staysDecimal(left, given)) return markPlain(result);

  if (isInteger(result) && showsFraction(right)) {
    result = new Sql(result.chunks, "real");
    DECIMAL_FRACTIONS.set(result, undefined);
  }
  return readLike(left, result, perUnit);
}

/** Whether one of two operands is a mapped number. */
export function hasMapping(left: Sql, right: unknown): boolean {
  return mappingOf(left) !== undefined || (right instanceof Sql && mappingOf(right) !== undefined);
}

/** Calculates with two operands of which at least one is a mapped number. */
export function calculateMapped(
  left: Sql,
  operator: ArithmeticOperator,
  right: unknown,
  calculate: Calculate,
): Sql {
  if (operator === "*" || operator === "/") return multiplyMapped(left, operator, right, calculate);
  return addMapped(leftInUnitOf(left, right), operator, right, calculate);
}
