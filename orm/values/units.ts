/**
 * Keeps expressions on mapped columns in the program's unit.
 *
 * An expression's SQL always gives stored values, and its codec says how they are read. Where two
 * expressions meet, one is converted to the other's unit if their mappings name the same unit, or
 * both give `Date`s. Otherwise their stored values meet, with a warning. Plain SQL has no known unit,
 * and counts as stored values of whatever it meets.
 *
 * @module
 */
import type { ColumnDefinition } from "../column.ts";
import type { ValueKind } from "../dialect.ts";
import { DatabaseError } from "../errors.ts";
import {
  dialectText,
  FIELDS_OF_VALUES,
  innerValue,
  MAPPED_VALUES,
  onlyFieldOf,
  Sql,
  sql,
  type SqlChunk,
  SqlSource,
  valueFor,
} from "../sql.ts";
import { writeDecimal } from "./decimal.ts";
import {
  attempt,
  hasNamedUnit,
  IDENTITY,
  isNumberKind,
  isProgramValue,
  type Mapping,
  mappingOf,
  tidy,
  tidyRatio,
} from "./mappings.ts";
import { isColumn, nameOf, warnOfStoredValues } from "./unit_warnings.ts";

/** A longer factor is the rounded inverse of a whole number, such as 1/60. */
const MAX_FACTOR_LENGTH = 12;

const NAME_ONE_UNIT =
  'To convert them, give both columns one unit: mapped(mapping, { unit: "euro" })';

/** The advice where the database cannot compute the mapped values. */
export const USE_JAVASCRIPT = "For the mapped ones, compute in JavaScript";

/** Expressions other than columns whose numbers the program reads as they are. */
const PLAIN_NUMBERS = new WeakSet<Sql>();

/** The choices among plain values, each with a function that gives it in the unit of a target. */
export const CHOICES: WeakMap<Sql, (target: Sql) => Sql | undefined> = new WeakMap();

/** By their chunks, the kinds of integers that were multiplied by a fraction in plain SQL. */
export const DECLARED_KINDS: WeakMap<readonly SqlChunk[], ValueKind> = new WeakMap();

/** Gives the expression that a select is to have for one of its fields. */
export type FieldChange = (key: string, field: Sql) => Sql;

/** For each subquery, a function that gives it with the fields that an insert needs. */
export const INSERTED_QUERIES: WeakMap<object, (change: FieldChange) => object> = new WeakMap();

const definitionOf = (expression: Sql) =>
  (expression as { definition?: ColumnDefinition }).definition;

/** Whether an expression is made of columns of numbers that have no mapping. */
export function isPlainNumber(expression: Sql): boolean {
  const source = FIELDS_OF_VALUES.get(expression) ?? expression;
  return source.codec === undefined && isNumberKind(source.kind) &&
    (definitionOf(source) !== undefined || PLAIN_NUMBERS.has(source));
}

/** Notes that a result is a plain number, if no operands are given or one of them is. */
export function markPlain<T extends Sql>(result: T, operands?: readonly Sql[]): T {
  if (operands?.some(isPlainNumber) ?? true) PLAIN_NUMBERS.add(result);
  return result;
}

/** An expression that gives values of another, such as its maximum. */
export function withValuesOf<T>(source: Sql, chunks: readonly SqlChunk[]): Sql<T> {
  const result = new Sql<T>(chunks, source.kind, source.codec);
  return isPlainNumber(source) ? markPlain(result) : result;
}

/** Whether an expression that may mean either unit is in the stored one, of which this warns. */
export function usesStoredUnit(action: string, mapped: Sql): boolean {
  if (hasNamedUnit(mapped)) return false;
  warnOfStoredValues(action, mapped);
  return true;
}

/** Refuses what cannot be given in the program's unit. */
export function refuseMapped(action: string, expression: Sql, reason: string): never {
  throw new DatabaseError(
    "bad_query",
    `Cannot ${action} ${nameOf(expression)}: ${reason}. Compute in JavaScript, or use the stored ` +
      `values by writing .reads("${expression.kind}") after the mapped column`,
  );
}

/** Where only the stored values can be computed: refuses if the unit is named, and otherwise warns. */
export function allowStored(action: string, expression: Sql, reason: string): void {
  if (hasNamedUnit(expression)) refuseMapped(action, expression, reason);
  warnOfStoredValues(`To ${action} it, the database uses`, expression, USE_JAVASCRIPT);
}

/** Whether a mapping does more to numbers than multiply them by a constant. */
export function isNonlinear(mapping: Mapping | undefined): boolean {
  return mapping?.shape === "curved" || mapping?.shape === "scrambled";
}

/** The mapping of an operand of arithmetic, which should keep sums. */
export function additiveMapping(action: string, expression: Sql): Mapping | undefined {
  const mapping = mappingOf(expression);
  if (isNonlinear(mapping)) {
    allowStored(action, expression, "its mapping does more than multiply by a constant");
  }
  return mapping;
}

/** Like {@linkcode additiveMapping}, where the size of the unit should be known as well. */
export function scaledMapping(action: string, expression: Sql): Mapping | undefined {
  const mapping = additiveMapping(action, expression);
  if (mapping?.shape === "opaque") {
    allowStored(action, expression, "its mapping does not show how large its unit is");
  }
  return mapping;
}

/** Returns an expression that is compared by size, unless its named unit has the reverse order. */
export function ordered<T extends Sql>(expression: T): T {
  const isNamed = expression instanceof Sql && hasNamedUnit(expression);
  if (!isNamed || !mappingOf(expression)?.isFalling) return expression;
  refuseMapped("compare", expression, "its stored values are in the opposite order");
}

/** The content of a plain `value()`, if it has the type of the program's values for `target`. */
export function contentFor(target: Sql, given: unknown): unknown {
  const { codec, kind } = target;
  if (codec === undefined || !(given instanceof Sql) || given.chunks.length !== 1) return undefined;
  const [only] = given.chunks;
  if (typeof only !== "object" || only.type !== "parameter" || only.kind) return undefined;
  // A template, or the result of `reads()`, is plain SQL even if it has nothing but a parameter.
  if ("forTarget" in given || isNumberKind(given.kind)) return undefined;

  // A fraction is in the right unit already, and an integer could not hold it.
  const isFraction = typeof only.value === "number" && !Number.isInteger(only.value);
  const mapping = isFraction && (kind === "integer" || kind === "bigint")
    ? mappingOf(target)
    : undefined;
  if (mapping?.shape === "scaled" && mapping.perUnit === 1) return undefined;
  return isProgramValue(codec, only.value) ? only.value ?? undefined : undefined;
}

/** Whether a value of the program's type has that of the stored ones too. */
function couldBeStored(kind: ValueKind | undefined, content: unknown, stored: unknown): boolean {
  if (isNumberKind(kind)) return typeof content !== "object" && !Number.isNaN(Number(content));
  return Object.getPrototypeOf(content) === Object.getPrototypeOf(stored ?? content);
}

/** The content of a plain `value()`, if it can only be a value of the program's for `target`. */
export function constantFor(target: Sql, given: unknown): unknown {
  const content = contentFor(target, given);
  if (content === undefined || hasNamedUnit(target)) return content;

  const stored = attempt(() => target.codec!.write(content));
  if (!couldBeStored(target.kind, content, stored)) return content;
  const isAlike = isNumberKind(target.kind)
    ? Number(stored) === Number(content)
    : stored === content;
  if (!isAlike) {
    warnOfStoredValues("A value() meets", target, "For a mapped one, leave out value()");
  }
  return undefined;
}

/** The stored values times a factor: exactly if it is whole or `asDecimal` is set, else as doubles. */
export function rescaled(expression: Sql, factor: number, asDecimal: boolean): Sql {
  const { chunks, kind } = expression;
  const exact = tidy(factor);
  if (exact === 1) return new Sql(chunks, kind);

  const isWhole = Number.isSafeInteger(exact);
  const inverse = tidy(1 / factor);
  const isShort = String(exact).length <= MAX_FACTOR_LENGTH;
  // A division by 100 rounds once, and a multiplication by 0.01 twice.
  const divides = !isWhole && Number.isSafeInteger(inverse) && !(asDecimal && isShort);
  const operator = divides ? "/" : "*";
  const number = writeDecimal(String(divides ? inverse : exact))!;
  const to: ValueKind = asDecimal ? "numeric" : isWhole && kind !== "numeric" ? kind! : "real";

  const part = (index: 0 | 1) =>
    dialectText((dialect) => {
      const call = dialect.arithmetic?.(operator, to);
      if (call) return [call[0], `${call[1]}'${number}'${call[2]}`][index]!;
      // On SQLite, a decimal from `min()` or `max()` has its sort key.
      const hasKey = kind === "numeric" && dialect.name === "sqlite";
      const tail = `) AS ${dialect.castName(to)}) ${operator} ${number})`;
      return [hasKey ? "(CAST(without_key(" : "(CAST((", tail][index]!;
    }).chunks;
  return new Sql([...part(0), ...chunks, ...part(1)], to);
}

/** The factor from the stored values of `given` to those of `target`. */
function factorBetween(target: Sql, given: Sql): number {
  const [to, from] = [target, given].map((side) =>
    mappingOf(side) ?? (isPlainNumber(side) ? IDENTITY : undefined)
  );
  if (to === undefined || from === undefined) return 1;
  if (to.tickMs && from.tickMs) return tidyRatio(from.tickMs / to.tickMs);
  const areScaled = to.shape === "scaled" && from.shape === "scaled";
  const sharesUnit = to.names.some((name) => from.names.includes(name));
  if (areScaled && sharesUnit) return tidyRatio(to.perUnit / from.perUnit);
  // Without numbers to go by, one side is taken for a copy of the other, as a foreign key is.
  if ([to, from].some(({ shape }) => shape === "opaque" || shape === "scrambled")) return 1;

  const factor = tidyRatio(to.rescaledBy / from.rescaledBy);
  if (to.signature !== from.signature || factor !== tidyRatio(to.perUnit / from.perUnit)) {
    const other = to === IDENTITY || from === IDENTITY ? "without a" : "with another";
    const advice = areScaled ? NAME_ONE_UNIT : USE_JAVASCRIPT;
    warnOfStoredValues(`A number ${other} mapping meets`, to === IDENTITY ? given : target, advice);
  }
  return factor;
}

/** Refuses a field that cannot be converted where it is, and is in another unit than `target`. */
export function checkSameUnit(target: Sql, field: Sql): void {
  if ((target.codec ?? field.codec) === undefined || factorBetween(target, field) === 1) return;
  refuseMapped("mix a query in another unit with", target, "their mappings differ");
}

/** A plain `value()`, or a choice among such, in the unit of `target`; otherwise `undefined`. */
export function constantIn(target: Sql, given: Sql): Sql | undefined {
  const constant = constantFor(target, given);
  const result = constant === undefined
    ? target.codec && CHOICES.get(given)?.(target)
    : valueFor(target, constant);
  return result && new Sql(result.chunks, target.kind, target.codec);
}

/** An operand in the unit of the expression that it is compared with, added to or stored in. */
export function inUnitOf(target: Sql, given: unknown): unknown {
  const mapped = MAPPED_VALUES.get(given as Sql);
  if (mapped !== undefined) {
    const inUnit = inUnitOf(target, mapped);
    return inUnit === mapped ? given : inUnit;
  }

  const field = given instanceof SqlSource ? onlyFieldOf(given) : given;
  if (!(field instanceof Sql) || target.codec === field.codec) return given;

  const constant = field === given ? constantIn(target, field) : undefined;
  if (constant !== undefined) return constant;
  if (definitionOf(target)?.references?.() === field) return given;

  const factor = factorBetween(target, field);
  if (factor === 1) return given;

  const isDecimal = target.kind === "numeric" || field.kind === "numeric";
  const result = rescaled(innerValue(given, field.kind), factor, isDecimal);
  if (!isDecimal || target.kind === "numeric") return result;
  // A decimal is converted first, since 19.99 * 100 is less than 1999 in doubles.
  return sql`CAST(${result} AS ${dialectText((dialect) => dialect.castName("real"))})`.reads(
    "real",
  );
}

/** A plain `value()` on the left of a mapped expression, in that expression's unit. */
export function leftInUnitOf(left: Sql, right: unknown): Sql {
  return (right instanceof Sql && right.codec && constantIn(right, left)) || left;
}

function isKey(column: Sql): boolean {
  const { primaryKey, references } = definitionOf(column) ?? {};
  return Boolean(primaryKey || references);
}

/** Whether an equality is that of a key and its reference, which share stored values. */
export function isKeyPair(left: Sql, right: unknown): boolean {
  const other = right instanceof SqlSource ? onlyFieldOf(right) : right;
  if (!(other instanceof Sql) || left.codec === other.codec) return false;
  if (!isColumn(left) || !isColumn(other)) return false;
  return left.codec === undefined || other.codec === undefined || isKey(left) || isKey(other);
}
