/** The terms of an ORDER BY. */
import { Column } from "../column.ts";
import { DatabaseError } from "../errors.ts";
import { type DialectText, expressionOf, join, raw, Sql } from "../sql.ts";
import { enumerationOf, ranked } from "../values/enumerations.ts";
import { checkOrder } from "../values/units.ts";
import { keyed, SORT_KEY } from "../values/keys.ts";

/**
 * An expression to sort by.
 *
 * @see {@linkcode Select} for an example.
 *
 * @category Expressions
 */
export class Order {
  /** What to sort by. */
  readonly expression: Sql;
  /** The direction. */
  readonly direction: "ASC" | "DESC";
  /**
   * The position of NULL. If it is not set, NULL is last in ascending order and first in descending
   * order.
   */
  readonly nulls: "FIRST" | "LAST" | undefined;

  /** Makes an order; programs call {@linkcode asc} and {@linkcode desc}. */
  constructor(expression: Sql, direction: "ASC" | "DESC", nulls?: "FIRST" | "LAST") {
    this.expression = expressionOf(expression);
    this.direction = direction;
    this.nulls = nulls;
  }

  /** Sorts NULL before all values. */
  nullsFirst(): Order {
    return new Order(this.expression, this.direction, "FIRST");
  }

  /**
   * Sorts NULL after all values.
   *
   * @example
   * ```ts
   * import { desc, integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * await db.insert(users).values({ name: null }).run();
   * const result = await db.select({ id: users.id }).from(users).orderBy(desc(users.name).nullsLast()).first();
   * assertEquals(result, { id: 2 });
   * ```
   */
  nullsLast(): Order {
    return new Order(this.expression, this.direction, "LAST");
  }

  /** The clause, with the expression replaced where a caller needs another spelling. */
  toSql(expression: Sql = this.expression, nullable = true): Sql {
    const { direction, nulls } = this;
    const { kind } = this.expression;
    const sorted = ranked(keyed(expression, kind, SORT_KEY), enumerationOf(this.expression));
    // Databases differ in where NULL goes by themselves. Where there is none they need not be told,
    // and use an index more freely.
    const tail: DialectText | string = nulls !== undefined
      ? ` NULLS ${nulls}`
      : nullable || !(this.expression instanceof Column && this.expression.definition.notNull)
      ? { type: "dialect", render: (dialect) => dialect.nullOrder(direction) }
      : "";
    return new Sql([...sorted.chunks, ` ${direction}`, tail]);
  }
}

/** An order of the stored values, which must be that of the values that are read. */
function byReadValues(expression: Sql, direction: "ASC" | "DESC"): Order {
  checkOrder(expressionOf(expression));
  return new Order(expression, direction);
}

/**
 * Sorts in ascending order.
 *
 * @see {@linkcode Select} for an example.
 *
 * @category Expressions
 */
export function asc(expression: Sql): Order {
  return byReadValues(expression, "ASC");
}

/**
 * Sorts in descending order.
 *
 * @see {@linkcode Select} for an example.
 *
 * @category Expressions
 */
export function desc(expression: Sql): Order {
  return byReadValues(expression, "DESC");
}

/**
 * Sorts in a direction that a user chose.
 *
 * @throws {DatabaseError} With code `bad_query` if it is neither `asc` nor `desc`.
 *
 * @internal
 */
export function orderOf(expression: Sql, direction: string): Order {
  const upper = direction.toUpperCase();
  if (upper !== "ASC" && upper !== "DESC") {
    throw new DatabaseError("bad_query", "A sort direction must be asc or desc");
  }
  return byReadValues(expression, upper);
}

const WRITTEN_ORDER = /(?:\s(?<direction>ASC|DESC))?(?:\s+NULLS\s+(?<nulls>FIRST|LAST))?$/i;

/** Reads the order at the end of plain SQL, if any. `toExpression` gets the text before it. */
export function readOrder(text: string, toExpression: (text: string) => Sql): Order | undefined {
  const { index, groups } = WRITTEN_ORDER.exec(text.trimEnd())!;
  const direction = groups!.direction?.toUpperCase() as Order["direction"] | undefined;
  const nulls = groups!.nulls?.toUpperCase() as Order["nulls"];
  if (direction === undefined && nulls === undefined) return undefined;
  return new Order(toExpression(text.slice(0, index)), direction ?? "ASC", nulls);
}

/** An expression sorts in ascending order, unless it is plain SQL that ends in its own order. */
export function toOrder(term: Sql | Order): Order {
  if (term instanceof Order) return term;

  const [text, more] = expressionOf(term).chunks;
  const written = typeof text === "string" && more === undefined
    ? readOrder(text, raw)
    : (term as { findOrder?(): Order | undefined }).findOrder?.();
  return written ?? asc(term);
}

/**
 * The terms of an ORDER BY; `nullable` says that an outer join may make NULL of any column.
 *
 * @internal
 */
export function orderList(orders: readonly (Sql | Order)[], nullable = true): Sql {
  return join(
    orders.map((one) => toOrder(one).toSql(undefined, nullable)),
  );
}
