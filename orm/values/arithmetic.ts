import { checkOptions } from "../../_internal/options.ts";
import { BAD_QUERY } from "../base/options.ts";
import { DOUBLE_DIGITS, writeDecimal } from "../base/decimal.ts";
import {
  containsSum,
  DECIMAL_FRACTIONS,
  isFractionFor,
  isInteger,
  withAllDigits,
} from "./integer_sums.ts";
import { adapted, kindOf, spelled, typed, widerKind, withoutSortKey } from "./kinds.ts";
import { asOperand, asPostgresOperand, BINDING } from "./precedence.ts";
import { fixedScale, SCALES } from "./scales.ts";
import { isDated } from "./times.ts";
import type { Dialect } from "../dialect.ts";
import type { ValueKind } from "./value_kind.ts";
import { DatabaseError } from "../errors.ts";
import { cast, type Operand } from "../expressions.ts";
import {
  type Derived,
  dialectText,
  expressionOf,
  innerValue,
  onlyFieldOf,
  raw,
  Sql,
  sql,
  SqlSource,
  value,
  valueFor,
} from "../sql.ts";
import {
  calculateMapped,
  DOUBLES,
  hasMapping,
  isPlaceholder,
  isSurelyDouble,
  readLike,
} from "./mapped_arithmetic.ts";
import { isProgramValue, mappingOf, withMapping } from "./mappings.ts";
import { checkOrder, markPlain, rescaled, scaledMapping } from "./units.ts";

/**
 * An arithmetic operator.
 *
 * @category Queries
 */
export type ArithmeticOperator = "+" | "-" | "*" | "/";

/**
 * Options of {@linkcode divide}.
 *
 * @category Queries
 */
export interface DivideOptions {
  /**
   * Whether 7 by 2 is 3.5, or 3. Two whole numbers need it, and only they can drop the fraction.
   *
   * @default {none for two whole numbers, otherwise `true`}
   */
  keepFraction?: boolean;
}

/**
 * The right side of an arithmetic operator.
 *
 * @internal
 */
type Term<T> = Operand<NonNullable<T>>;

/**
 * A whole number, which a decimal can be calculated with.
 *
 * @internal
 */
type Whole = Sql<number | null> | Sql<bigint | null>;

/**
 * An exact decimal.
 *
 * @internal
 */
type Decimal = Sql<string | null>;

const NUMBERS: readonly ValueKind[] = ["integer", "bigint", "real", "numeric"];
const DECIMAL: Sql = /* @__PURE__ */ new Sql([], "numeric");
/** A decimal and a double give a double, which is read and compared as a decimal, like the left side. */
const AS_DECIMAL: NonNullable<Sql["codec"]> = /* @__PURE__ */ withMapping({
  read: (double) =>
    writeDecimal(String(Number(Number(double).toPrecision(DOUBLE_DIGITS)))) ?? String(double),
  write: Number,
}, { shape: "scaled", perUnit: 1, isNumber: false });
/** PostgreSQL's limit for the scale of a column. */
const MAX_ROUNDED_DIGITS = 1_000;

/** The loosest operators that the left and the right side of each may have. */
const LEAST: Readonly<Record<ArithmeticOperator, readonly [number, number]>> = {
  "+": [BINDING.sum, BINDING.sum],
  "-": [BINDING.sum, BINDING.quotient],
  "*": [BINDING.quotient, BINDING.product],
  "/": [BINDING.quotient, BINDING.value],
};

function readsDates({ chunks }: Sql): boolean {
  return chunks.some((chunk) =>
    typeof chunk === "object" && chunk.type === "identifier" && chunk.stored?.kind === "date"
  );
}

/** The two sides of an operator, for which SQLite has a function if they are decimals or intervals. */
function sidesOf(
  left: Sql,
  operator: ArithmeticOperator,
  right: Sql,
  kind: ValueKind | undefined,
): [Sql, Sql] {
  // An interval may be the difference of two moments, which must be taken first.
  if (kind === "interval") return [asPostgresOperand(left), asPostgresOperand(right)];
  const [first, usual] = LEAST[operator];
  // PostgreSQL cannot regroup `nights + (end - start)`.
  const second = readsDates(right) ? Math.max(usual, BINDING.quotient) : usual;
  return kind === "numeric"
    ? [asPostgresOperand(left, first), asPostgresOperand(right, second)]
    : [asOperand(left, first), asOperand(right, second, "right")];
}

/** A plain `value()` of a text stands for a decimal. */
function asNumber(expression: Sql): Sql {
  const isText = expression.kind === undefined && kindOf(expression) === "text";
  return isText ? adapted(DECIMAL, expression) : expression;
}

function checkKind(kind: ValueKind | undefined, operator: ArithmeticOperator): void {
  if (kind === undefined || NUMBERS.includes(kind)) return;
  if (kind === "interval" && (operator === "+" || operator === "-")) return;
  const difference = kind === "date"
    ? "for the days between dates, daysBetween()"
    : "for the time between two, SQLite's unixepoch() or PostgreSQL's extract() in sql";
  const advice = isDated(kind)
    ? `: to add or subtract an interval, use dateAdd() or dateSubtract(); ${difference}`
    : "";
  throw new DatabaseError("bad_query", `Cannot calculate with values of kind ${kind}${advice}`);
}

function rightSide(left: Sql, right: unknown): Sql {
  const isMapped = left.codec !== undefined && !(right instanceof Sql) &&
    isProgramValue(left.codec, right);
  if (left.kind === "interval" && !isMapped) return adapted(left, value(right, "interval"));
  if (left.kind === "numeric" && right instanceof Sql) return adapted(left, right);
  if (right instanceof Sql) return asNumber(valueFor(left, right));
  const isDecimal = typeof right === "string" && isInteger(left) && left.codec === undefined;
  return valueFor(isDecimal ? DECIMAL : left, right);
}

function resultKind(left: Sql, right: Sql): ValueKind | undefined {
  const [first, second] = [kindOf(left), kindOf(right)];
  if (first === undefined) return second === "numeric" ? second : undefined;
  return second === undefined ? left.kind : widerKind(first, second);
}

/** A calculation that SQLite does with decimals, and PostgreSQL by its usual spelling. */
function withDecimals(
  left: Sql,
  operator: ArithmeticOperator,
  right: Sql,
  postgres: readonly [string, string, string],
): Sql {
  const part = (index: 0 | 1 | 2) =>
    dialectText((dialect) => (dialect.arithmetic?.(operator, "numeric") ?? postgres)[index]).chunks;
  const [first, second] = sidesOf(withAllDigits(left), operator, withAllDigits(right), "numeric");
  return new Sql(
    [...part(0), ...first.chunks, ...part(1), ...second.chunks, ...part(2)],
    "numeric",
  );
}

function calculate(left: Sql, operator: ArithmeticOperator, given: unknown): Sql {
  if (given === null || given === undefined) {
    throw new DatabaseError("bad_query", `Cannot calculate with ${given}`);
  }

  const field = given instanceof SqlSource ? onlyFieldOf(given) : undefined;
  const isMappedQuery = field !== undefined && hasMapping(expressionOf(left), field);
  const right = isMappedQuery ? innerValue(given, field.kind) : given;
  if (!hasMapping(expressionOf(left), right)) {
    const operands = right instanceof Sql ? [left, right] : field ? [left, field] : [left];
    for (const operand of operands) checkOrder(operand, "calculate with");
    return markPlain(calculateStored(left, operator, right), operands);
  }

  const result = calculateMapped(left, operator, right, calculateStored);
  if (result.kind === "real" && [left, right].some(isSurelyDouble)) DOUBLES.add(result);
  return result;
}

function calculateStored<T>(given: Sql, operator: ArithmeticOperator, right: unknown): Sql<T> {
  const left = asNumber(expressionOf(given));
  checkKind(left.kind, operator);
  if (isFractionFor(left, right)) {
    // As a decimal, which PostgreSQL rounds in the same way as SQLite if it is stored as an integer.
    const [whole, fraction] = [typed(left), value(right)];
    const [side] = sidesOf(whole, operator, fraction, "real");
    const result = sql`(${side} ${raw(operator)} CAST(${fraction} AS numeric))`.reads<T>("real");
    const postgres = ["(", ` ${operator} CAST(`, " AS numeric))"] as const;
    DECIMAL_FRACTIONS.set(result, () => withDecimals(whole, operator, fraction, postgres));
    return result;
  }

  const other = rightSide(left, right);
  const kind = resultKind(left, other);
  const truncates = operator === "/" && isInteger(left) && isInteger(other) &&
    (containsSum(left) || containsSum(other));
  // In a definition, SQLite takes a whole constant for an integer, even if it is of kind real.
  const mayBeWhole = kind === "real" && ![left, other].some(isSurelyDouble);
  const spelling = (dialect: Dialect): readonly [string, string, string] => {
    if (truncates && dialect.name === "postgres") return ["div(", ", ", ")"];
    if (mayBeWhole && operator === "/" && dialect.name === "sqlite") return ["(", " * 1.0 / ", ")"];
    return dialect.arithmetic?.(operator, kind) ?? ["(", ` ${operator} `, ")"];
  };
  const part = (index: 0 | 1 | 2) => dialectText((dialect) => spelling(dialect)[index]).chunks;

  // PostgreSQL gives an untyped parameter the type of the other side.
  const operands = [typed(left), other.kind === left.kind ? other : typed(other)];
  const [first, second] = kind === "real" ? operands.map(withoutSortKey) : operands;
  const sides = sidesOf(first!, operator, second!, kind);
  const result = new Sql<T>(
    [...part(0), ...sides[0].chunks, ...part(1), ...sides[1].chunks, ...part(2)],
    kind,
    kind === left.kind ? left.codec : left.kind === "numeric" ? AS_DECIMAL : undefined,
  );
  const isDouble = (side: Sql) => kindOf(side) === "real" && !DECIMAL_FRACTIONS.has(side);
  if (kind === "real" && !isDouble(left) && !(right instanceof Sql && isDouble(right))) {
    const postgres = ["(", ` ${operator} `, ")"] as const;
    DECIMAL_FRACTIONS.set(result, () => withDecimals(first!, operator, second!, postgres));
  }
  if (kind === "real" && !mayBeWhole) DOUBLES.add(result);
  if (kind === "numeric" && operator !== "/") noteScale(result, left, operator, other);
  return result;
}

function noteScale(result: Sql, left: Sql, operator: ArithmeticOperator, right: Sql): void {
  const [first, second] = [fixedScale(left), fixedScale(right)];
  if (first === undefined || second === undefined) return;
  SCALES.set(result, operator === "*" ? first + second : Math.max(first, second));
}

/**
 * `left + right`, of numbers or of intervals; exact for decimals, on every database.
 *
 * @example
 * ```ts
 * import {
 *   add,
 *   caseWhen,
 *   cast,
 *   coalesce,
 *   divide,
 *   gt,
 *   integer,
 *   memory,
 *   multiply,
 *   subtract,
 *   table,
 *   value,
 * } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * const items = table("items", { price: integer().notNull(), discount: integer() });
 * await using db = memory();
 * await db.createTables(items);
 * await db.insert(items).values({ price: 200 }).run();
 *
 * const { price, discount } = items;
 * const row = await db.select({
 *   gross: add(price, divide(multiply(price, 20), 100, { keepFraction: true })),
 *   due: subtract(price, coalesce(discount, 0)),
 *   shipping: caseWhen([[gt(price, 100), value(0)]], value(5)),
 *   label: cast<string>(price, "text"),
 * }).from(items).first();
 * assertEquals(row, { gross: 240, due: 200, shipping: 0, label: "200" });
 * ```
 *
 * @category Queries
 */
export function add<T, L extends Sql<T> = Sql<T>, R extends Term<T> = Term<T>>(
  left: Sql<T> | L,
  right: NoInfer<Sql<NonNullable<T>>> | R,
): Derived<T, L | R>;
/** `left + right` of a decimal and an integer, which is a decimal. */
export function add<L extends Decimal, R extends Whole | number | bigint>(
  left: L,
  right: R,
): Derived<string, L | R>;
/** `left + right` of an integer and a decimal, which is a decimal. */
export function add<L extends Whole, R extends Decimal | string>(
  left: L,
  right: R,
): Derived<string, L | R>;
export function add(left: Sql, right: unknown): Sql {
  return calculate(left, "+", right);
}

/**
 * `left - right`; exact for decimals, on every database.
 *
 * @see {@linkcode add} for an example.
 *
 * @category Queries
 */
export function subtract<T, L extends Sql<T> = Sql<T>, R extends Term<T> = Term<T>>(
  left: Sql<T> | L,
  right: NoInfer<Sql<NonNullable<T>>> | R,
): Derived<T, L | R>;
/** `left - right` of a decimal and an integer, which is a decimal. */
export function subtract<L extends Decimal, R extends Whole | number | bigint>(
  left: L,
  right: R,
): Derived<string, L | R>;
/** `left - right` of an integer and a decimal, which is a decimal. */
export function subtract<L extends Whole, R extends Decimal | string>(
  left: L,
  right: R,
): Derived<string, L | R>;
export function subtract(left: Sql, right: unknown): Sql {
  return calculate(left, "-", right);
}

/**
 * `left * right`; exact for decimals, on every database.
 *
 * @see {@linkcode add} for an example.
 *
 * @category Queries
 */
export function multiply<T, L extends Sql<T> = Sql<T>, R extends Term<T> = Term<T>>(
  left: Sql<T> | L,
  right: NoInfer<Sql<NonNullable<T>>> | R,
): Derived<T, L | R>;
/** `left * right` of a decimal and an integer, which is a decimal. */
export function multiply<L extends Decimal, R extends Whole | number | bigint>(
  left: L,
  right: R,
): Derived<string, L | R>;
/** `left * right` of an integer and a decimal, which is a decimal. */
export function multiply<L extends Whole, R extends Decimal | string>(
  left: L,
  right: R,
): Derived<string, L | R>;
export function multiply(left: Sql, right: unknown): Sql {
  return calculate(left, "*", right);
}

/** Whether an operand is a whole number in the program; `undefined` for plain SQL of no kind. */
function isWhole(operand: unknown): boolean | undefined {
  const side = operand instanceof SqlSource ? onlyFieldOf(operand) : operand;
  if (side === undefined) return undefined;
  if (!(side instanceof Sql)) return typeof side === "bigint" || Number.isInteger(side);

  const kind = kindOf(side);
  // A placeholder takes the kind of the other side.
  if (kind === undefined) return isPlaceholder(side) || undefined;
  return (kind === "integer" || kind === "bigint") && (mappingOf(side)?.perUnit ?? 1) === 1;
}

/** Divides whole numbers as `multiply()` by a fraction would: with decimals on PostgreSQL. */
function divideWithFraction(left: Sql, right: unknown): Sql {
  scaledMapping("calculate with", left);
  const spellings = { sqlite: ["CAST(", " AS REAL)"], postgres: ["CAST(", " AS numeric)"] };
  const dividend = markPlain(spelled(spellings, [typed(left)], "real"), [left]);
  DECIMAL_FRACTIONS.set(dividend, () => cast(left, "numeric"));

  const isConstant = typeof right === "number" || typeof right === "bigint";
  return calculate(dividend, "/", isConstant ? value(right, "integer") : right);
}

/**
 * `left / right`. Two whole numbers need the option `keepFraction`. Decimals get as many digits as
 * PostgreSQL gives, on every database. By zero it is an error on PostgreSQL and NULL on SQLite.
 *
 * @throws {DatabaseError} With code `bad_query` for two whole numbers without `keepFraction`, and
 * for other numbers with `keepFraction: false`.
 *
 * @see {@linkcode add} for an example.
 *
 * @category Queries
 */
export function divide<L extends Whole, R extends Whole | number | bigint | SqlSource>(
  left: L,
  right: R,
  options: { keepFraction: true },
): Derived<number, L | R>;
/** `left / right`, in the type of the left side. */
export function divide<T, L extends Sql<T> = Sql<T>, R extends Term<T> = Term<T>>(
  left: Sql<T> | L,
  right: NoInfer<Sql<NonNullable<T>>> | R,
  options?: DivideOptions,
): Derived<T, L | R>;
/** `left / right` of a decimal and an integer, which is a decimal. */
export function divide<L extends Decimal, R extends Whole | number | bigint>(
  left: L,
  right: R,
): Derived<string, L | R>;
/** `left / right` of an integer and a decimal, which is a decimal. */
export function divide<L extends Whole, R extends Decimal | string>(
  left: L,
  right: R,
): Derived<string, L | R>;
export function divide(left: Sql, right: unknown, options: DivideOptions = {}): Sql {
  const { keepFraction } = checkOptions(
    "divide()",
    options,
    { keepFraction: "boolean" },
    BAD_QUERY,
  );
  const sides = [isWhole(expressionOf(left)), isWhole(right)];
  if (keepFraction === undefined && sides.every(Boolean)) {
    throw new DatabaseError(
      "bad_query",
      "Cannot tell whether to keep the fraction of two whole numbers: give divide() " +
        "{ keepFraction: true }, or { keepFraction: false } to drop it as SQL does",
    );
  }

  const mayBeWhole = !sides.includes(false);
  if (keepFraction === false && !mayBeWhole) {
    throw new DatabaseError("bad_query", "keepFraction: false takes two whole numbers");
  }
  return keepFraction && mayBeWhole ? divideWithFraction(left, right) : calculate(left, "/", right);
}

/**
 * Rounds a number half away from zero, to `digits` places after the point, and returns the same
 * type. Negative digits round to tens, hundreds and so on. A double counts as the decimal of its
 * first 15 digits.
 *
 * @throws {DatabaseError} With code `bad_query` for another type, or digits beyond ±1,000.
 *
 * @example
 * ```ts
 * import { memory, multiply, numeric, round, table } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * const items = table("items", { price: numeric(12, 2).notNull() });
 * await using db = memory();
 * await db.createTables(items);
 * await db.insert(items).values({ price: "10.10" }).run();
 *
 * const gross = round(multiply(items.price, "1.055"), 2);
 * assertEquals(await db.select({ gross }).from(items).first(), { gross: "10.66" });
 * ```
 *
 * @category Queries
 */
export function round<T, E extends Sql<T> = Sql<T>>(
  expression: Sql<T> | E,
  digits = 0,
): Derived<T, E> {
  if (!Number.isInteger(digits) || Math.abs(digits) > MAX_ROUNDED_DIGITS) {
    throw new DatabaseError("bad_query", "round() takes a whole number of digits, up to 1,000");
  }
  const given = asNumber(expressionOf(expression));
  const kind = kindOf(given) ?? "real";
  if (!NUMBERS.includes(kind)) {
    throw new DatabaseError("bad_query", `Cannot round values of kind ${kind}`);
  }

  const mapping = scaledMapping("round", given);
  if (mapping === undefined || mapping.perUnit === 1) {
    return markPlain(roundStored<T>(given, kind, digits), [given]);
  }

  const inUnits = rescaled(given, 1 / mapping.perUnit, kind !== "real");
  const rounded = roundStored(inUnits, inUnits.kind!, digits);
  return readLike(given, rounded, 1) as Sql<T>;
}

function roundStored<T>(given: Sql, kind: ValueKind, digits: number): Sql<T> {
  const spellings = {
    sqlite: ["json_extract(decimal_round(", `, ${digits}), '$')`],
    postgres: ["round(", `, ${digits})`],
  };
  const decimal = kind === "numeric" ? typed(given) : cast(typed(given).reads(kind), "numeric");
  const rounded = spelled(spellings, [decimal], "numeric");
  const { chunks } = kind === "numeric" ? rounded : cast(rounded, kind);
  const result = new Sql<T>(chunks, kind, given.codec);
  if (kind === "numeric") SCALES.set(result, Math.max(digits, 0));
  return result;
}
