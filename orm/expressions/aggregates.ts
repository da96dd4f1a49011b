/** The functions that compute one value from many rows. */
import { checkOptions } from "../../_internal/options.ts";
import { refuseExtra } from "../statements/conditions.ts";
import { markFraction, markSum, withAllDigits } from "../values/integer_sums.ts";
import { BAD_QUERY } from "../_options.ts";
import type { ValueKind } from "../dialect.ts";
import { expressionOf, raw, Sql, sql, type SqlChunk } from "../sql.ts";
import { difference, EXTREMES, inKind, typed } from "../values/kinds.ts";
import { comparable, text } from "./operands.ts";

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
  return sql<number>`count(${
    expression instanceof Sql ? typed(expression, true) : expression ?? raw("*")
  })`.reads("integer");
}

/**
 * The number of different values.
 *
 * @see {@linkcode count} for an example.
 *
 * @category Expressions
 */
export function countDistinct(expression: Sql): Sql<number> {
  return sql<number>`count(DISTINCT ${comparable(typed(expressionOf(expression)))})`.reads(
    "integer",
  );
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
  if (name === "avg") return new Sql<T>(chunks, kind);
  return markFraction(new Sql<T>(chunks, kind, expression.codec), [expression], () => {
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
  if (!isExact) return aggregate("avg", expression, "real");

  const head = text(({ name }) => name === "sqlite" ? "decimal_mean(" : "avg(CAST(");
  const tail = text(({ name }) => name === "sqlite" ? ")" : " AS numeric))");
  const decimal = expressionOf(expression).kind === "real"
    ? inKind(withAllDigits(expression), "numeric")
    : expression;
  const isTime = decimal.kind === "interval" || TIMES_AS_TEXT.includes(decimal.kind);
  return new Sql(
    [head, ...decimal.chunks, tail, ...isTime ? addsTexts("avg", decimal) : []],
    "numeric",
  );
}

/**
 * The least value; null for no rows.
 *
 * @see {@linkcode count} for an example.
 *
 * @category Expressions
 */
export function min<T>(expression: Sql<T>): Sql<T | null> {
  return aggregate("min", expression, expression.kind);
}

/**
 * The greatest value; null for no rows.
 *
 * @see {@linkcode count} for an example.
 *
 * @category Expressions
 */
export function max<T>(expression: Sql<T>): Sql<T | null> {
  return aggregate("max", expression, expression.kind);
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
  return new Sql<T>(
    [...expression.chunks, " FILTER (WHERE ", ...condition.chunks, ")"],
    expression.kind,
    expression.codec,
  );
}
