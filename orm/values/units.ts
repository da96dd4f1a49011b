/**
 * Keeps expressions on mapped columns in the program's unit.
 *
 * An expression's SQL always gives stored values, and its codec says how they are read. Where two
 * expressions meet, one is converted to the other's unit, or the pair is refused. A number without a
 * mapping has the factor 1. Plain SQL and the result of `reads()` have no known unit, and count as
 * stored values of whatever they meet.
 *
 * @module
 */
import type { ColumnDefinition } from "../column.ts";
import { areTied } from "../columns/references.ts";
import type { ValueKind } from "./value_kind.ts";
import { DatabaseError } from "../errors.ts";
import {
  type Codec,
  dialectText,
  FIELDS_OF_VALUES,
  innerValue,
  onlyFieldOf,
  type Parameter,
  Sql,
  sql,
  type SqlChunk,
  SqlSource,
  value,
  valueFor,
} from "../sql.ts";
import { writeDecimal } from "../base/decimal.ts";
import { markEnumeration } from "./enumerations.ts";
import { isInteger } from "./integer_sums.ts";
import {
  attempt,
  codecAs,
  COMPARED_DIGITS,
  declaredMapping,
  IDENTITY,
  isNumberKind,
  isProgramValue,
  type Mapping,
  mappingOf,
  storeAlike,
  tidy,
  tidyRatio,
} from "./mappings.ts";

/** A longer factor is the rounded inverse of a whole number, such as 1/60. */
const MAX_FACTOR_LENGTH = 12;
const MAX_DENOMINATOR = 3_600;

/** The digits after the point that count, where a double is converted to whole stored units. */
const CONVERTED_DIGITS = 7;

const MAPPED_APART =
  "they may store a value in different ways. Give mapped() one object for both, " +
  "or declare their units or a foreign key";

/** Expressions other than columns whose numbers the program reads as they are. */
const PLAIN_NUMBERS = new WeakSet<Sql>();

/** Those of them that also have plain SQL, and so may as well be meant as stored values. */
const PARTLY_STORED = new WeakSet<Sql>();

/** The choices among plain values, each with a function that gives it in the unit of a target. */
export const CHOICES: WeakMap<Sql, (target: Sql) => Sql | undefined> = new WeakMap();

/** Gives the expression that a select is to have for one of its fields. */
export type FieldChange = (key: string, field: Sql) => Sql;

/** For each subquery, a function that gives it with the fields that an insert needs. */
export const INSERTED_QUERIES: WeakMap<object, (change: FieldChange) => object> = new WeakMap();

const definitionOf = (expression: Sql) =>
  (expression as { definition?: ColumnDefinition }).definition;

/** Whether an expression is a number in `value()`. */
function isConstant(expression: Sql): boolean {
  const [only, more] = expression.chunks;
  if (typeof only !== "object" || only.type !== "parameter" || more !== undefined) return false;
  // A template, or the result of `reads()`, is plain SQL even if it has nothing but a parameter.
  return !("forTarget" in expression) && only.target === undefined &&
    (only.kind !== undefined || !isNumberKind(expression.kind));
}

/** Whether an expression is made of numbers that have no mapping. */
export function isPlainNumber(expression: Sql): boolean {
  const source = FIELDS_OF_VALUES.get(expression) ?? expression;
  return source.codec === undefined && isNumberKind(source.kind) &&
    (definitionOf(source) !== undefined || PLAIN_NUMBERS.has(source) || isConstant(source));
}

/** Notes that a result is a plain number, unless plain SQL is all that it is made of. */
export function markPlain<T extends Sql>(result: T, operands: readonly Sql[] = []): T {
  const isStored = (operand: Sql) =>
    !isPlainNumber(operand) && operand.codec === undefined && !isParameter(operand);
  const hasStored = operands.some(isStored);
  if (hasStored && !operands.some(isPlainNumber)) return result;

  PLAIN_NUMBERS.add(result);
  if (hasStored || operands.some((operand) => PARTLY_STORED.has(operand))) {
    PARTLY_STORED.add(result);
  }
  return result;
}

/** Whether an expression is only a value or a placeholder. */
export function isParameter({ chunks }: Sql): boolean {
  const [only] = chunks;
  return chunks.length === 1 && typeof only === "object" &&
    (only.type === "parameter" || only.type === "placeholder");
}

/** An expression that gives values of another, such as its maximum. */
export function withValuesOf<T>(source: Sql, chunks: readonly SqlChunk[]): Sql<T> {
  const result = markEnumeration(new Sql<T>(chunks, source.kind, source.codec), [source]);
  return isPlainNumber(source) ? markPlain(result, [source]) : result;
}

/** Names an expression in a message. */
function nameOf({ chunks }: Sql): string {
  const columns = chunks.flatMap((chunk) =>
    typeof chunk === "object" && chunk.type === "identifier" ? chunk.names.join(".") : []
  );
  return chunks.length === 1 && columns.length === 1
    ? columns[0]!
    : `an expression of ${[...new Set(columns)].join(", ") || "constants"}`;
}

/** Refuses what cannot be given in the program's unit. */
export function refuseMapped(action: string, expression: Sql, reason: string): never {
  throw new DatabaseError(
    "bad_query",
    `Cannot ${action} ${
      nameOf(expression)
    }: ${reason}. You can also compute in JavaScript, or use ` +
      `the stored values by writing .reads("${expression.kind}") after the mapped column`,
  );
}

/** Refuses a mapping that does not declare that it keeps the order. */
export function checkOrder(expression: Sql, action = "sort or compare"): void {
  const { codec } = expression;
  if (codec === undefined || declaredMapping(codec).shape !== "opaque") return;
  refuseMapped(
    action,
    expression,
    "its mapping declares no order. Declare it with scaled() or mapped(…, { keepsOrder: true })",
  );
}

/** The mapping of an operand of arithmetic. Refuses numbers whose mapping declares no scale. */
export function scaledMapping(action: string, expression: Sql): Mapping | undefined {
  const mapping = mappingOf(expression);
  if (mapping === undefined || mapping.shape === "scaled") return mapping;
  refuseMapped(
    action,
    expression,
    "its mapping declares no scale. Declare it with scaled() or mapped(…, { scale })",
  );
}

/**
 * The stored value of a number that lies between two values of `target`, and that its mapping would
 * therefore round; `undefined` for any other.
 */
export function unrounded(target: Sql, number: unknown): Sql | undefined {
  const mapping = Number.isFinite(number) ? mappingOf(target) : undefined;
  if (mapping?.shape !== "scaled" || typeof number !== "number") return undefined;

  const written = attempt(() => target.codec!.write(number));
  const stored = tidy(number * mapping.perUnit, COMPARED_DIGITS);
  const fits = !isInteger(target) || Number.isInteger(Number(written));
  if (fits && tidy(Number(written), COMPARED_DIGITS) === stored) return undefined;
  if (target.kind === "numeric") {
    return valueFor(new Sql([], "numeric"), writeDecimal(String(stored)));
  }
  return isInteger(target) && Number.isInteger(stored)
    ? undefined
    : asDouble(value(stored, "real"));
}

/** Converts the value of a placeholder. Its SQL is fixed, so a value that would be rounded is refused. */
export function exactWrite(target: Sql): Codec["write"] | undefined {
  const { codec } = target;
  return codec && ((content) => {
    if (unrounded(target, content) === undefined) return codec.write(content);
    throw new DatabaseError(
      "bad_value",
      `Cannot use ${content} for a placeholder, since the mapping would round it. ` +
        "Round it first, or write the number in place of the placeholder",
    );
  });
}

/** A number as a double, so that the database does not round it to the type of what it meets. */
export function asDouble(number: Sql): Sql {
  const type = dialectText((dialect) => dialect.castName("real"));
  return sql`CAST(${number} AS ${type})`.reads("real");
}

/** The content of a plain `value()`, if it has the type of the program's values for `target`. */
export function constantFor(target: Sql, given: unknown): unknown {
  const { codec } = target;
  if (codec === undefined || !(given instanceof Sql) || !isConstant(given)) return undefined;
  const only = given.chunks[0] as Parameter;
  if (only.kind !== undefined) return undefined;

  // A fraction is in the right unit already, and an integer could not hold it.
  const isFraction = typeof only.value === "number" && !Number.isInteger(only.value);
  const mapping = isFraction && isInteger(target) ? mappingOf(target) : undefined;
  if (mapping?.shape === "scaled" && mapping.perUnit === 1) return undefined;
  return isProgramValue(codec, only.value) ? only.value ?? undefined : undefined;
}

/** The least whole number that makes a factor whole, if it is small. */
function denominatorOf(factor: number): number | undefined {
  for (let number = 2; number <= MAX_DENOMINATOR; number++) {
    if (Number.isSafeInteger(tidy(factor * number, COMPARED_DIGITS))) return number;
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
  // A ratio such as 5/3 has no exact decimal, so it takes two steps.
  const denominator = isWhole || divides || isShort ? undefined : denominatorOf(factor);
  if (denominator !== undefined) {
    const multiple = rescaled(expression, Math.round(factor * denominator), asDecimal);
    return rescaled(multiple, 1 / denominator, asDecimal);
  }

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

/** The factor from the stored values of `given` to those of `target`. Refuses if there is none. */
function factorBetween(target: Sql, given: Sql): number {
  if (areTied(target, given) || storeAlike(target, given)) return 1;

  const [mapped, other] = target.codec ? [target, given] : [given, target];
  const refuse = (reason: string) => refuseMapped(`combine ${nameOf(other)} with`, mapped, reason);
  const [to, from] = [target, given].map((side) =>
    mappingOf(side) ?? (isPlainNumber(side) ? IDENTITY : undefined)
  );
  if (to === undefined || from === undefined) {
    return definitionOf(target) && definitionOf(given) ? refuse(MAPPED_APART) : 1;
  }

  if (to.tickMs && from.tickMs) return tidyRatio(from.tickMs / to.tickMs);
  if (to.shape !== "scaled" || from.shape !== "scaled") refuse(MAPPED_APART);

  const factor = tidyRatio(to.perUnit / from.perUnit);
  if (factor !== 1 && PARTLY_STORED.has(FIELDS_OF_VALUES.get(other) ?? other)) {
    refuse("it mixes columns with plain SQL, so its unit is not known");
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
  if (constant === undefined) return target.codec && CHOICES.get(given)?.(target);

  const { chunks, kind } = unrounded(target, constant) ?? valueFor(target, constant);
  return new Sql(chunks, kind, codecAs(target, kind!));
}

/** An operand in the unit of the expression that it is compared with, added to or stored in. */
export function inUnitOf(target: Sql, given: unknown, use?: "compared" | "stored"): unknown {
  const field = given instanceof SqlSource ? onlyFieldOf(given) : given;
  if (!(field instanceof Sql) || target.codec === field.codec) return given;

  const constant = field === given ? constantIn(target, field) : undefined;
  if (constant !== undefined) return constant;

  const factor = factorBetween(target, field);
  if (factor === 1) return given;

  const { kind } = field.kind === undefined ? FIELDS_OF_VALUES.get(field) ?? field : field;
  const isDecimal = target.kind === "numeric" || kind === "numeric";
  const result = rescaled(new Sql(innerValue(given, kind).chunks, kind), factor, isDecimal);
  if (use === "compared" && result.kind === "real" && isInteger(target)) {
    return withoutNoise(result);
  }
  if (use === "stored" && isInteger(target)) return result;
  if (!isDecimal || target.kind === "numeric") return result;
  // A decimal is converted first, since 19.99 * 100 is less than 1999 in doubles.
  return asDouble(result);
}

/** A double that equals the integer that it stands for: 19.99 * 100 is less than 1999. */
function withoutNoise({ chunks }: Sql): Sql {
  const part = (sqlite: string, postgres: string) =>
    dialectText(({ name }) => name === "sqlite" ? sqlite : postgres).chunks;
  const head = part("round(", "CAST(CAST(");
  const tail = part(`, ${CONVERTED_DIGITS})`, " AS numeric) AS double precision)");
  return new Sql([...head, ...chunks, ...tail], "real");
}

/** A plain `value()` on the left of a mapped expression, in that expression's unit. */
export function leftInUnitOf(left: Sql, right: unknown): Sql {
  return (right instanceof Sql && right.codec && constantIn(right, left)) || left;
}
