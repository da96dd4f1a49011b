/** Arithmetic on mapped numbers: the database computes with stored values, and the unit is kept. */
import type { ArithmeticOperator } from "./arithmetic.ts";
import { DECIMAL_FRACTIONS, isFractionFor, isInteger, markFraction } from "./integer_sums.ts";
import { kindOf } from "./kinds.ts";
import {
  attempt,
  codecAs,
  hasNamedUnit,
  IDENTITY,
  isProgramValue,
  type Mapping,
  mappingOf,
  numberIn,
  scaledCodec,
  tidyRatio,
  type Unit,
  withMapping,
} from "./mappings.ts";
import {
  additiveMapping,
  allowStored,
  constantFor,
  contentFor,
  DECLARED_KINDS,
  inUnitOf,
  isNonlinear,
  isPlainNumber,
  leftInUnitOf,
  markPlain,
  refuseMapped,
  rescaled,
  scaledMapping,
  usesStoredUnit,
} from "./units.ts";
import { warnOfProgramUnit, warnOfStoredValues } from "./unit_warnings.ts";
import { Column } from "../column.ts";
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

/** Gives a result whose stored values are in `unit` the type of `model`. */
export function readLike(model: Sql, result: Sql, unit: Unit): Sql {
  const mapping = mappingOf(model);
  const { perUnit } = unit;
  const { chunks, kind = "real" } = result;
  if (mapping?.perUnit === perUnit && kind === model.kind) {
    return new Sql(chunks, kind, model.codec);
  }
  if (mapping?.isNumber ?? (model.kind !== "numeric" && model.kind !== "bigint")) {
    return markFraction(new Sql(chunks, kind, scaledCodec(unit, kind)), [result]);
  }

  // Another type can be made only of a value that the column could hold.
  const to = model.kind!;
  const converted = rescaled(new Sql(chunks, kind), unitOf(mapping) / perUnit, kind !== "real");
  const fits = converted.kind === to || (converted.kind === "integer" && to === "bigint");
  const fitted = fits ? converted : cast(rounding(converted, to), to);
  return new Sql(fitted.chunks, to, model.codec);
}

/** PostgreSQL rounds a decimal half away from zero, but a double to even. */
function rounding(number: Sql, to: string): Sql {
  return number.kind === "real" && to !== "numeric" ? cast(number, "numeric") : number;
}

/**
 * Whether a result is left as the database gives it, since no unit is named and the mapped type does
 * not suit it: a quantity times a flag is not a flag, and a mapped integer has no room for a fraction.
 */
function staysStored(left: Sql, right: unknown, result: Sql): boolean {
  if (!(right instanceof Sql) || hasNamedUnit(left) || hasNamedUnit(right)) return false;

  const [first, second] = [mappingOf(left), mappingOf(right)];
  if (first === undefined) return second?.isNumber === false || left.kind === "bigint";
  if (result.kind === left.kind) return false;

  // A double has no room for all digits of a decimal.
  const isExact = right.kind === "numeric" && !second?.isNumber;
  return !first.isNumber || (isExact && first.perUnit === 1);
}

function addMapped(left: Sql, operator: "+" | "-", right: unknown, calculate: Calculate): Sql {
  const other = right instanceof Sql ? right : undefined;
  const distance = contentFor(left, right) ?? right;
  if (mappingOf(left)?.shift !== undefined && typeof distance === "number") {
    const { chunks, kind } = calculate(stored(left), operator, distance);
    return new Sql(chunks, kind, codecAs(left, kind!));
  }

  // Two numbers with one offset are as far apart as their stored values. A named unit is
  // refused below, since the difference could be assigned to a column that has the offset.
  const { shift, line } = mappingOf(left) ?? {};
  const hasOneShift = shift !== undefined && other && mappingOf(other)?.shift === shift;
  if (operator === "-" && hasOneShift && !hasNamedUnit(left)) {
    return markPlain(calculate(stored(left), operator, stored(other)));
  }
  // The mapping would add its offset to the number, which is never meant.
  if (line !== undefined && typeof right === "number") {
    refuseMapped(ACTION, left, "its mapping does more than multiply by a constant");
  }

  // A distance can be added to a shifted number, and plain SQL to any.
  const isDistance = other !== undefined && other.codec === undefined &&
    constantFor(left, other) === undefined && !isPlaceholder(other) &&
    (!isPlainNumber(other) || mappingOf(left)?.shift !== undefined);
  if (isDistance && mappingOf(left)?.shape !== "scaled") return calculate(left, operator, other);

  const [first, second] = [additiveMapping(ACTION, left), other && additiveMapping(ACTION, other)];
  if ([first, second].some(isNonlinear)) return calculate(left, operator, right);

  const result = calculate(stored(left), operator, stored(termFor(left, right)));
  if (staysStored(left, right, result)) {
    // `termFor()` has warned of a column beside another unit.
    return isPlainNumber(left) ? markPlain(result) : result;
  }
  if (first !== undefined) return readLike(left, result, first);
  // A column without a mapping counts in the stored unit.
  if (isPlainNumber(left) && second?.perUnit !== 1) return markPlain(result);
  if (unitOf(second) !== 1 && usesStoredUnit("A sum that starts without a mapping has", other!)) {
    return result;
  }
  const keepsType = second?.isNumber || left.kind === "numeric" || isPlainNumber(left);
  return readLike(keepsType ? left : other!, result, second ?? IDENTITY);
}

function isPlaceholder({ chunks: [only, more] }: Sql): boolean {
  return typeof only === "object" && only.type === "placeholder" && more === undefined;
}

/** The right side of a sum, in the unit of the left. */
function termFor(left: Sql, right: unknown): unknown {
  if (isFractionFor(left, right)) return right;
  const isValue = !(right instanceof Sql) || isPlaceholder(right);
  return isValue ? valueFor(left, right) : inUnitOf(left, right);
}

/** The right side of a product. A constant is a number of times, which has no unit. */
function factorFor(left: Sql, right: unknown): unknown {
  const mapping = mappingOf(left);
  if (mapping === undefined) return right;
  const isOwnUnit = mapping.shape === "scaled" && mapping.perUnit === 1;
  if (right instanceof Sql && isPlaceholder(right)) {
    return isOwnUnit ? valueFor(left, right) : value(right, mapping.isNumber ? "real" : left.kind);
  }

  const content = contentFor(left, right);
  // Without a named unit, a number in `value()` keeps the SQL that it has beside a plain column.
  const given = typeof content === "number" && !hasNamedUnit(left) ? right : content ?? right;
  if (typeof given === "number" && left.kind === "numeric") {
    // A mapping that only spells the number decides its digits, on which a definition's SQL depends.
    const written = attempt(() => left.codec!.write(given));
    if (typeof written === "string" && Number(written) === given) return written;
  }
  if (given instanceof Sql || typeof given === "number" || typeof given === "bigint") return given;
  if (isOwnUnit) return valueFor(left, given);
  const number = numberIn(given);
  if (!Number.isNaN(number)) return typeof given === "string" ? given : number;

  allowStored(ACTION, left, "its factor must be a number");
  return valueFor(left, given);
}

/** The unit of a product or a quotient. */
function combinedUnit(first: Unit, operator: "*" | "/", second: Unit): Unit {
  const combined = (a: number, b: number) => tidyRatio(operator === "*" ? a * b : a / b);
  return {
    perUnit: combined(first.perUnit, second.perUnit),
    names: [...new Set([...first.names, ...second.names])],
    rescaledBy: combined(first.rescaledBy, second.rescaledBy),
  };
}

/** Whether a factor is plain SQL in which a number has digits after the point. */
function showsFraction(factor: unknown): factor is Sql {
  return factor instanceof Sql && factor.kind === undefined &&
    factor.unqualified().chunks.some((chunk) => typeof chunk === "string" && /\.\d/.test(chunk));
}

/** A program that multiplies a moment changes its unit itself, so it is not converted again. */
function withoutTick(product: Sql): Sql {
  const mapping = mappingOf(product);
  if (mapping?.tickMs === undefined) return product;
  const codec = withMapping(product.codec!, { ...mapping, tickMs: undefined });
  return new Sql(product.chunks, product.kind, codec);
}

/** Whether a number without a mapping counts in the stored unit of its divisor. */
function dividesAsStored(divisor: Sql | undefined): boolean {
  if (divisor === undefined || hasNamedUnit(divisor)) return false;
  const mapping = mappingOf(divisor);
  const changesNothing = mapping?.shape === "scaled" && mapping.perUnit === 1;
  return !changesNothing && usesStoredUnit("A number without a mapping is divided by", divisor);
}

/** Whether a quotient is left as SQL has it, which a program may want for whole stored units. */
function dropsRemainder(dividend: Sql, divisor: unknown): boolean {
  if (!(divisor instanceof Sql) || isPlaceholder(divisor) || hasNamedUnit(dividend)) return false;
  if (hasNamedUnit(divisor)) return false;

  const kind = kindOf(divisor);
  const isWhole = kind !== "real" && kind !== "numeric" && !showsFraction(divisor);
  if (isWhole && isInteger(dividend)) {
    warnOfStoredValues("divide() drops the remainder of", dividend);
  }
  return true;
}

function multiplyMapped(left: Sql, operator: "*" | "/", given: unknown, calculate: Calculate): Sql {
  const right = factorFor(left, given);
  const other = right instanceof Sql && right.codec ? right : undefined;
  if (operator === "/" && left.codec === undefined && dividesAsStored(other)) {
    return calculate(left, operator, stored(other));
  }

  // Two units are multiplied, and one below the line is inverted: both need their size.
  const examine = other && (left.codec || operator === "/") ? scaledMapping : additiveMapping;
  const [first, second] = [examine(ACTION, left), other && examine(ACTION, other)];
  if (
    first?.shape === "opaque" && typeof right === "number" && isProgramValue(left.codec!, right)
  ) {
    scaledMapping(ACTION, left);
  }

  if ([first, second].some(isNonlinear)) {
    const { chunks, kind } = calculate(stored(left), operator, stored(right));
    return new Sql(chunks, kind, kind === left.kind ? left.codec : undefined);
  }

  const unit = combinedUnit(first ?? IDENTITY, operator, second ?? IDENTITY);
  // The program's numbers have fractions, so a division must not drop the remainder.
  const hasFractions = [first, second].some((mapping) => Math.abs(unitOf(mapping)) > 1) &&
    (first?.isNumber ?? true);
  const isExact = operator === "/" &&
    (hasFractions || first?.isNumber && Math.abs(unit.perUnit) < 1) &&
    !dropsRemainder(left, given);
  const dividend = isExact && left.kind !== "numeric" && left.kind !== "real"
    ? cast(stored(left), "real")
    : stored(left);
  let result = calculate(dividend, operator, stored(right));
  if (staysStored(left, given, result)) {
    if (unit.perUnit !== 1) {
      warnOfStoredValues("A product or quotient has", unitOf(first) === 1 ? other! : left);
    }
    return result;
  }

  if (isInteger(result) && showsFraction(right)) {
    DECLARED_KINDS.set(result.chunks, result.kind!);
    result = new Sql(result.chunks, "real");
    DECIMAL_FRACTIONS.set(result, undefined);
  }

  // A decimal is converted in SQL, so no codec shows that its unit is the program's.
  if (first === undefined && left.kind === "numeric") warnOfProgramUnit(other!);
  return readLike(left, result, unit);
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
  if (operator === "*" || operator === "/") {
    return withoutTick(multiplyMapped(left, operator, right, calculate));
  }
  return addMapped(leftInUnitOf(left, right), operator, right, calculate);
}
