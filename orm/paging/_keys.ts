/** The sort keys of a paged query, and the condition that a row comes after a cursor. */
import { Column } from "../column.ts";
import { DatabaseError } from "../errors.ts";
import { and, or, Order } from "../expressions.ts";
import { toOrder } from "../expressions/order.ts";
import { join, raw, type Sql, sql } from "../sql.ts";
import { primaryKeyOf, type TableInfo } from "../table.ts";

/** The parts of a select that decide its order. */
export interface PagedShape {
  readonly source: TableInfo | undefined;
  readonly joins: readonly { readonly kind: string; readonly source: TableInfo }[];
  readonly orderBy: readonly (Sql | Order)[];
  readonly groupBy: readonly Sql[];
  readonly distinct: boolean;
  readonly distinctOn: readonly Sql[];
  readonly compounds: readonly { readonly operator: string }[];
}

/** One term of an order in which no two rows are equal. */
export interface SortKey {
  readonly expression: Sql;
  readonly isDescending: boolean;
  /** Where NULL goes; `undefined` if the expression is never NULL. */
  readonly nulls: "FIRST" | "LAST" | undefined;
}

function needsKey(reason: string): never {
  throw new DatabaseError(
    "bad_query",
    `Cannot tell the rows of a page apart: ${reason}. Name columns that do, as in page({ key: [table.id] })`,
  );
}

/** Expressions in which any two rows of a query differ. */
function uniqueKeyOf(shape: PagedShape, selected: readonly Sql[]): readonly Sql[] {
  const { source, joins, groupBy, distinct, distinctOn, compounds } = shape;
  if (compounds.some(({ operator }) => operator === "UNION ALL")) {
    needsKey("unionAll() may repeat rows");
  }
  if (distinct || compounds.length > 0) return selected;
  if (distinctOn.length > 0) return distinctOn;
  if (groupBy.length > 0) return groupBy;

  if (source === undefined) throw new DatabaseError("bad_query", "A page needs from()");
  return [source, ...joins.map((joined) => joined.source)].flatMap((table) => {
    const key = primaryKeyOf(table);
    return key.length > 0 ? key : needsKey(`${table.alias} has no primary key`);
  });
}

/** Whether an expression is a column that has a value in every row of the query. */
function isNeverNull(expression: Sql, { source, joins, compounds }: PagedShape): boolean {
  if (!(expression instanceof Column) || compounds.length > 0) return false;
  if (joins.some(({ kind }) => kind === "RIGHT JOIN" || kind === "FULL JOIN")) return false;

  const inner = joins.filter(({ kind }) => kind !== "LEFT JOIN").map((joined) => joined.source);
  const table = [source, ...inner].find((table) => table?.alias === expression.table);
  if (table === undefined) return false;
  return expression.definition.notNull === true || primaryKeyOf(table).includes(expression);
}

/** The query's order, followed by what tells equal rows apart. */
export function sortKeysOf(
  shape: PagedShape,
  selected: readonly Sql[],
  given: readonly Sql[] | undefined,
): SortKey[] {
  const orders = shape.orderBy.map(toOrder);
  // One direction throughout lets an index serve the order.
  const direction = orders.at(-1)?.direction ?? "ASC";
  for (const expression of given ?? uniqueKeyOf(shape, selected)) {
    const isSorted = orders.some((order) => order.expression === expression);
    if (!isSorted) orders.push(new Order(expression, direction));
  }

  return orders.map(({ expression, direction, nulls }) => ({
    expression,
    isDescending: direction === "DESC",
    nulls: isNeverNull(expression, shape)
      ? undefined
      : nulls ?? (direction === "DESC" ? "FIRST" : "LAST"),
  }));
}

/** The same key in the opposite order. */
export function reversed({ expression, isDescending, nulls }: SortKey): SortKey {
  const opposite = nulls === "FIRST" ? "LAST" : "FIRST";
  return { expression, isDescending: !isDescending, nulls: nulls && opposite };
}

/** The key as a term of ORDER BY. */
export function termOf({ expression, isDescending, nulls }: SortKey): Sql {
  const tail = nulls === undefined ? "" : ` NULLS ${nulls}`;
  return sql`${expression} ${raw((isDescending ? "DESC" : "ASC") + tail)}`;
}

/** The condition that a key comes after a value, or with `orEqual`, not before it. */
function beyond(
  { expression, isDescending, nulls }: SortKey,
  value: Sql | null,
  orEqual = false,
): Sql {
  if (value === null) {
    if (nulls === "FIRST") return orEqual ? sql`1 = 1` : sql`${expression} IS NOT NULL`;
    return orEqual ? sql`${expression} IS NULL` : sql`1 = 0`;
  }
  const operator = raw((isDescending ? "<" : ">") + (orEqual ? "=" : ""));
  const comparison = sql`${expression} ${operator} ${value}`;
  return nulls === "LAST" ? or(comparison, sql`${expression} IS NULL`) : comparison;
}

/** The condition that a row comes after the one with these values. */
export function after(keys: readonly SortKey[], values: readonly (Sql | null)[]): Sql {
  const [first, ...others] = keys as [SortKey, ...SortKey[]];
  const [value = null, ...otherValues] = values;
  if (others.length === 0) return beyond(first, value);

  // The first key's bound stands alone, so that an index can start there.
  const bound = beyond(first, value, true);
  const isUniform = !values.includes(null) &&
    keys.every((key) => key.nulls === undefined && key.isDescending === first.isDescending);
  if (!isUniform) return and(bound, or(beyond(first, value), after(others, otherValues)));

  const row = join(keys.map((key) => key.expression));
  const operator = raw(first.isDescending ? "<" : ">");
  return and(bound, sql`(${row}) ${operator} (${join(values as Sql[])})`);
}
