/** The functions that compute one value from many rows. */
import { checkOptions } from "../../_internal/options.ts";
import { refuseExtra } from "./condition_checks.ts";
import { markFraction, markSum, withAllDigits } from "../values/integer_sums.ts";
import { BAD_QUERY } from "../base/options.ts";
import type { ValueKind } from "../values/value_kind.ts";
import { expressionOf, raw, Sql, sql, type SqlChunk } from "../sql.ts";
import { difference, EXTREMES, inKind, typed } from "../values/kinds.ts";
import { comparable, text } from "./operands.ts";
import { enumerationOf, ranked, unranked } from "../values/enumerations.ts";
import { scaledCodec } from "../values/mappings.ts";
import {
  checkOrder,
  markPlain,
  refuseMapped,
  rescaled,
  scaledMapping,
  withValuesOf,
} from "../values/units.ts";

/**
 * The number of rows, or of rows where the expression is not NULL.
 *
 * @example
 * ```ts
 * import {
 *   avg,
 *   count,
 *   countDistinct,
 *   filter,
 *   gt,
 *   integer,
 *   max,
 *   memory,
 *   min,
 *   Sql,
 *   sum,
 *   table,
 * } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * const orders = table("orders", { total: integer().notNull() });
 * await using db = memory();
 * await db.createTables(orders);
 * await db.insert(orders).values([{ total: 10 }, { total: 10 }, { total: 40 }]).run();
 *
 * const { total } = orders;
 * const of = async <T>(value: Sql<T>) => (await db.select({ value }).from(orders).first())?.value;
 * assertEquals([await of(count()), await of(countDistinct(total))], [3, 2]);
 * assertEquals([await of(sum(total)), await of(avg(total))], [60, 20]);
 * assertEquals([await of(min(total)), await of(max(total))], [10, 40]);
 * assertEquals(await of(filter(count(), gt(total, 20))), 1);
 * ```
 *
 * @category Expressions
 */
export function count(expression?: Sql): Sql<number> {
  const counted = expression instanceof Sql ? typed(expression, true) : expression ?? raw("*");
  return markPlain(sql<number>`count(${counted})`.reads("integer"));
}

/**
 * The number of different values.
 *
 * @see {@linkcode count} for an example.
 *
 * @category Expressions
 */
export function countDistinct(expression: Sql): Sql<number> {
  const counted = comparable(typed(expressionOf(expression)));
  return markPlain(sql<number>`count(DISTINCT ${counted})`.reads("integer"));
}

/** The kinds of which SQLite would add up the leading digits, and that PostgreSQL does not add. */
const TIMES_AS_TEXT: readonly (ValueKind | undefined)[] = [
  "date",
  "time",
  "timestamp",
  "datetime",
  "offset",
  "instant",
];

function addsTexts(name: string, { kind }: Sql): readonly SqlChunk[] {
  return difference(`${name}() of ${kind}`, "it takes dates, times and intervals as text").chunks;
}

function aggregate<T>(
  name: "sum" | "avg" | "min" | "max",
  expression: Sql,
  kind: ValueKind | undefined,
): Sql<T> {
  const part = (index: 0 | 1) => text((dialect) => dialect.aggregate(name, expression.kind)[index]);
  const head = part(0);
  const chunks = [head, ...typed(expressionOf(expression)).chunks, part(1)];
  if (name === "min" || name === "max") EXTREMES.add(head);
  else if (TIMES_AS_TEXT.includes(expression.kind)) chunks.push(...addsTexts(name, expression));
  if (name === "avg") return markPlain(new Sql<T>(chunks, kind), [expression]);
  const result = markPlain(new Sql<T>(chunks, kind, expression.codec), [expression]);
  return markFraction(result, [expression], () => {
    const decimal = withAllDigits(expression);
    return aggregate(name, decimal, decimal.kind);
  });
}

/**
 * The sum; null for no rows. The sum of times of day is an interval.
 *
 * @see {@linkcode count} for an example.
 *
 * @category Expressions
 */
export function sum<T>(expression: Sql<T>): Sql<T | null> {
  scaledMapping("add up", expressionOf(expression));
  checkOrder(expression, "add up");
  if (expression.kind === "time" && expression.codec !== undefined) {
    refuseMapped("add up", expression, "the sum is an interval, which its mapping cannot read");
  }

  // PostgreSQL adds times of day as intervals.
  const term = expression.kind === "time" ? typed(expression).reads("interval") : expression;
  return markSum(aggregate("sum", term, term.kind ?? "real"));
}

/**
 * The mean as a decimal with at least 16 significant digits, as PostgreSQL gives it; null for no rows.
 *
 * @see {@linkcode count} for an example.
 *
 * @category Expressions
 */
export function avg(expression: Sql, options: { exact: true }): Sql<string | null>;
/**
 * The mean, as a double; null for no rows.
 *
 * @see {@linkcode count} for an example.
 */
export function avg(expression: Sql): Sql<number | null>;
export function avg(expression: Sql, options?: { exact?: boolean }): Sql {
  // As the callback of `map()`, it gets an index in place of options.
  const isExact = typeof options !== "number" &&
    checkOptions("avg()", options ?? {}, { exact: "boolean" }, BAD_QUERY).exact;
  const mapping = scaledMapping("average", expressionOf(expression));
  const mean = isExact ? exactMean(expression) : aggregate("avg", expression, "real");
  if (mapping === undefined) return mean;
  if (!isExact) return new Sql(mean.chunks, "real", scaledCodec(mapping.perUnit, "real"));

  // FILTER and OVER must follow the aggregate, so it is the terms that are converted.
  return exactMean(markPlain(rescaled(expression, 1 / mapping.perUnit, true)));
}

function exactMean(expression: Sql): Sql {
  const head = text(({ name }) => name === "sqlite" ? "decimal_mean(" : "avg(CAST(");
  const tail = text(({ name }) => name === "sqlite" ? ")" : " AS numeric))");
  const decimal = expressionOf(expression).kind === "real"
    ? inKind(withAllDigits(expression), "numeric")
    : expression;
  const isTime = decimal.kind === "interval" || TIMES_AS_TEXT.includes(decimal.kind);
  const chunks = [head, ...decimal.chunks, tail, ...isTime ? addsTexts("avg", decimal) : []];
  return markPlain(new Sql(chunks, "numeric"), [expression]);
}

/** For the extremes of enumerations, a function that puts a clause after the call within them. */
const ENCLOSED_CALLS = new WeakMap<Sql, (clause: readonly SqlChunk[]) => Sql>();

/** `min()` or `max()` of the stored values, or of the positions in an enumeration. */
function extreme<T>(name: "min" | "max", expression: Sql): Sql<T> {
  checkOrder(expressionOf(expression));
  const enumeration = enumerationOf(expression);
  if (enumeration === undefined) return aggregate(name, expression, expression.kind);

  const valueOf = (call: readonly SqlChunk[]): Sql<T> => {
    const result = withValuesOf<T>(expression, unranked(new Sql(call), enumeration).chunks);
    ENCLOSED_CALLS.set(result, (clause) => valueOf([...call, ...clause]));
    return result;
  };
  return valueOf([`${name}(`, ...ranked(expression, enumeration).chunks, ")"]);
}

/** An aggregate or a window function, followed by FILTER or OVER. */
export function withClause<T>(call: Sql<T>, clause: readonly SqlChunk[]): Sql<T> {
  const enclosed = ENCLOSED_CALLS.get(call)?.(clause) as Sql<T> | undefined;
  return enclosed ?? withValuesOf(call, [...call.chunks, ...clause]);
}

/**
 * The least value; null for no rows.
 *
 * @see {@linkcode count} for an example.
 *
 * @category Expressions
 */
export function min<T>(expression: Sql<T>): Sql<T | null> {
  return extreme("min", expression);
}

/**
 * The greatest value; null for no rows.
 *
 * @see {@linkcode count} for an example.
 *
 * @category Expressions
 */
export function max<T>(expression: Sql<T>): Sql<T | null> {
  return extreme("max", expression);
}

/**
 * An aggregate over those rows only that meet a condition.
 *
 * @see {@linkcode count} for an example.
 *
 * @category Expressions
 */
export function filter<T>(expression: Sql<T>, condition: Sql): Sql<T> {
  refuseExtra("filter", arguments, 2);
  return withClause(expression, [" FILTER (WHERE ", ...condition.chunks, ")"]);
}
