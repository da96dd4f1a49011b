import { checkOptions } from "../_internal/options.ts";
import { conditionOf, isNothing, negated, nothing, refuseExtra } from "./_conditions.ts";
import {
  isFractionFor,
  markFraction,
  markSum,
  showsDigits,
  withAllDigits,
} from "./_integer_sums.ts";
import {
  comparedWith,
  conversionOf,
  difference,
  EXTREMES,
  hasMilliseconds,
  inKind,
  kindOf,
  NOW,
  oneOf,
  typed,
  withNow,
  withoutSortKey,
} from "./values/kinds.ts";
import { EQUALITY_KEY, isKeyed, type Key, keyed, keyForEquality, SORT_KEY } from "./values/keys.ts";
import { asOperand, asPostgresOperand, BINDING } from "./values/precedence.ts";
import { BAD_QUERY } from "./_options.ts";
import { Column } from "./column.ts";
import type { Dialect, JsonDialect, ValueKind } from "./dialect.ts";
import { DatabaseError } from "./errors.ts";
import {
  converted,
  type Derived,
  type DialectText,
  expressionOf,
  join,
  raw,
  Sql,
  sql,
  type SqlChunk,
  SqlSource,
  value,
  valueFor,
} from "./sql.ts";

/**
 * A value, an expression, or a query of one column.
 *
 * @category Expressions
 */
export type Operand<T> = T | Sql<T> | Sql<NonNullable<T>> | Sql<T | null> | SqlSource;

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
  /** Where NULL goes; where it is not said, last when sorting upwards and first downwards. */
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
    const sorted = keyed(expression, kind, SORT_KEY);
    // Databases differ in where NULL goes by themselves. Where there is none they need not be told,
    // and use an index more freely.
    const tail: DialectText | string = nulls !== undefined
      ? ` NULLS ${nulls}`
      : nullable || !(this.expression instanceof Column && this.expression.definition.notNull)
      ? text((dialect) => dialect.nullOrder(direction))
      : "";
    return new Sql([...sorted.chunks, ` ${direction}`, tail]);
  }
}

function text(render: (dialect: Dialect) => string): DialectText {
  return { type: "dialect", render };
}

/**
 * An expression in the form in which the database compares it as the kind demands.
 *
 * @internal
 */
export function comparable(
  expression: Sql,
  kind: ValueKind | undefined = expressionOf(expression).kind,
): Sql {
  return keyed(expression, kind, EQUALITY_KEY);
}

/**
 * Sorts in ascending order.
 *
 * @see {@linkcode Select} for an example.
 *
 * @category Expressions
 */
export function asc(expression: Sql): Order {
  return new Order(expression, "ASC");
}

/**
 * Sorts in descending order.
 *
 * @see {@linkcode Select} for an example.
 *
 * @category Expressions
 */
export function desc(expression: Sql): Order {
  return new Order(expression, "DESC");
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
  return new Order(expression, upper);
}

function operand(left: Sql, right: unknown, key: Key = EQUALITY_KEY): Sql {
  if (right === null) {
    throw new DatabaseError("bad_query", "Nothing compares to NULL: use isNull() or isNotNull()");
  }
  if (isFractionFor(left, right)) return value(right);

  const { kind } = left;
  if (!isKeyed(kind)) {
    const given = valueFor(left, right);
    if (right instanceof SqlSource && given.kind !== kind) {
      const row = comparedWith(left, raw("v").reads(given.kind!));
      return eachRow(
        right,
        (dialect) => dialect.name === "sqlite" ? row.prepare(dialect).text : undefined,
      );
    }
    if (!(right instanceof Sql)) return given;
    return comparedWith(left, hasMilliseconds(kind) ? withNow(given, "compared") : enclosed(given));
  }
  if (!(right instanceof SqlSource)) return keyed(valueFor(left, right), kind, key);
  return eachRow(right, (dialect) => key(dialect, kind)?.join("v"));
}

/** A query of one column, with each row in the form that compares. `form` calls the column `v`. */
function eachRow(query: SqlSource, form: (dialect: Dialect) => string | undefined): Sql {
  return new Sql([
    text((dialect) => {
      const field = form(dialect);
      if (field === undefined) return "(";
      return `(SELECT ${field} FROM (SELECT NULL AS v WHERE 1 = 0 UNION ALL SELECT * FROM (`;
    }),
    ...query.toSql().chunks,
    text((dialect) => form(dialect) === undefined ? ")" : ")))"),
  ]);
}

/** Puts a condition that is an operand into parentheses: `a = b IS NULL` would bind otherwise. */
function enclosed(expression: Sql): Sql {
  const { kind, chunks } = expressionOf(expression);
  const isCondition = kind === "boolean" &&
    chunks.some((chunk) => typeof chunk === "string" ? OPERATOR.test(chunk) : isNothing(chunk));
  return isCondition || DIALECT_CONDITIONS.has(expression)
    ? sql`(${expression})`.reads("boolean")
    : expression;
}

const OPERATOR = /[<=>]|\b(?:AND|OR|NOT|IN|IS)\b/;
/** The conditions whose operator the dialect writes. */
const DIALECT_CONDITIONS = new WeakSet<Sql>();

function dialectCondition(chunks: readonly SqlChunk[]): Sql<boolean> {
  const condition = new Sql<boolean>(chunks, "boolean");
  DIALECT_CONDITIONS.add(condition);
  return condition;
}

/** The left side of a comparison. */
function leftSide(left: Sql, key: Key, right?: unknown): Sql {
  const meetsMilliseconds = right instanceof Sql && hasMilliseconds(right.kind);
  const given = typed(enclosed(left));
  return keyed(meetsMilliseconds ? withNow(given, "compared") : given, left.kind, key);
}

/** The expression before IS, IN or BETWEEN. */
function asTested(expression: Sql): Sql {
  return asOperand(expression, BINDING.equality);
}

function compare(left: Sql, operator: string, right: unknown, sorts = false): Sql<boolean> {
  const key = sorts ? SORT_KEY : keyForEquality(expressionOf(left), [right]);
  const binding = sorts ? BINDING.order : BINDING.equality;
  const first = asOperand(leftSide(left, key, right), binding);
  const second = asOperand(operand(left, right, key), binding + 1, "right");
  return new Sql([...first.chunks, operator, ...second.chunks], "boolean");
}

/**
 * `left = right`.
 *
 * @example
 * ```ts
 * import {
 *   and,
 *   between,
 *   eq,
 *   gt,
 *   gte,
 *   inArray,
 *   integer,
 *   isNotNull,
 *   isNull,
 *   lt,
 *   lte,
 *   memory,
 *   ne,
 *   not,
 *   notInArray,
 *   or,
 *   Sql,
 *   table,
 * } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * const users = table("users", { age: integer() });
 * await using db = memory();
 * await db.createTables(users);
 * await db.insert(users).values([{ age: 17 }, { age: 30 }, { age: null }]).run();
 *
 * const { age } = users;
 * const matches = (condition: Sql) => db.select().from(users).where(condition).count();
 * assertEquals(await matches(eq(age, 30)), 1);
 * assertEquals(await matches(and(gte(age, 18), lte(age, 65), ne(age, 40))), 1);
 * assertEquals(await matches(or(lt(age, 18), gt(age, 65), isNull(age))), 2);
 * assertEquals(await matches(and(isNotNull(age), not(between(age, 18, 65)))), 1);
 * assertEquals(await matches(and(inArray(age, [17, 30]), notInArray(age, [30]))), 1);
 * ```
 *
 * @category Start here
 */
export function eq<T>(left: Sql<T>, right: NoInfer<Operand<T>>): Sql<boolean> {
  refuseExtra("eq", arguments, 2);
  return compare(left, " = ", right);
}
/**
 * `left <> right`.
 *
 * @see {@linkcode eq} for an example.
 *
 * @category Expressions
 */
export function ne<T>(left: Sql<T>, right: NoInfer<Operand<T>>): Sql<boolean> {
  refuseExtra("ne", arguments, 2);
  return compare(left, " <> ", right);
}
/**
 * `left < right`.
 *
 * @see {@linkcode eq} for an example.
 *
 * @category Expressions
 */
export function lt<T>(left: Sql<T>, right: NoInfer<Operand<T>>): Sql<boolean> {
  refuseExtra("lt", arguments, 2);
  return compare(left, " < ", right, true);
}
/**
 * `left <= right`.
 *
 * @see {@linkcode eq} for an example.
 *
 * @category Expressions
 */
export function lte<T>(left: Sql<T>, right: NoInfer<Operand<T>>): Sql<boolean> {
  refuseExtra("lte", arguments, 2);
  return compare(left, " <= ", right, true);
}
/**
 * `left > right`.
 *
 * @see {@linkcode eq} for an example.
 *
 * @category Expressions
 */
export function gt<T>(left: Sql<T>, right: NoInfer<Operand<T>>): Sql<boolean> {
  refuseExtra("gt", arguments, 2);
  return compare(left, " > ", right, true);
}
/**
 * `left >= right`.
 *
 * @see {@linkcode eq} for an example.
 *
 * @category Expressions
 */
export function gte<T>(left: Sql<T>, right: NoInfer<Operand<T>>): Sql<boolean> {
  refuseExtra("gte", arguments, 2);
  return compare(left, " >= ", right, true);
}

function combine(name: "and" | "or", conditions: readonly (Sql | undefined)[]): Sql<boolean> {
  const isAnd = name === "and";
  const given = conditions.filter((condition) => condition !== undefined)
    .map((condition) => conditionOf(condition, `${name}()`));
  // What says nothing is left out, as undefined is.
  const said = given.filter(({ chunks }) => !(chunks.length === 1 && isNothing(chunks[0], isAnd)));
  if (said.length === 0) return nothing(isAnd);
  if (said.length === 1) return said[0] as Sql<boolean>;
  const inner = join(said.map((condition) => sql`(${condition})`), isAnd ? " AND " : " OR ");
  return new Sql<boolean>(inner.chunks, "boolean");
}

/**
 * All of them; conditions that are `undefined` are left out. True where none is left: a select then
 * gives every row, and a change is refused.
 *
 * @see {@linkcode eq} for an example.
 *
 * @category Expressions
 */
export function and(...conditions: (Sql | undefined)[]): Sql<boolean> {
  return combine("and", conditions);
}
/**
 * One of them; conditions that are `undefined` are left out. False where none is left: a select then
 * gives no row, and a change is refused. For filters that may all be absent, use {@linkcode optionalOr}.
 *
 * @see {@linkcode eq} for an example.
 *
 * @category Expressions
 */
export function or(...conditions: (Sql | undefined)[]): Sql<boolean> {
  return combine("or", conditions);
}
/**
 * Like {@linkcode or}, but `undefined` where no condition is left, as in drizzle: `and()`, `or()` and
 * `where()` then leave it out. A change with no other condition is refused. Do not use it for
 * permissions, where an empty list must allow nothing.
 *
 * @example
 * ```ts
 * import { and, eq, integer, memory, optionalOr, table } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * const items = table("items", { id: integer().primaryKey() });
 * await using db = memory();
 * await db.createTables(items);
 * await db.insert(items).values({ id: 1 }).run();
 *
 * const filter = and(eq(items.id, 1), optionalOr(undefined, undefined));
 * assertEquals(await db.select().from(items).where(filter).find(), [{ id: 1 }]);
 * ```
 *
 * @category Expressions
 */
export function optionalOr(...conditions: (Sql | undefined)[]): Sql<boolean> | undefined {
  const given = conditions.filter((condition) => {
    if (condition === undefined) return false;
    // An empty `and()` is a group of absent filters.
    const { chunks } = conditionOf(condition, "optionalOr()");
    return !(chunks.length === 1 && isNothing(chunks[0], true));
  });
  return given.length === 0 ? undefined : combine("or", given);
}
/**
 * Negates a condition.
 *
 * @see {@linkcode eq} for an example.
 *
 * @category Expressions
 */
export function not(condition: Sql): Sql<boolean> {
  refuseExtra("not", arguments, 1);
  const { chunks } = conditionOf(condition, "not()");
  const [only] = chunks;
  if (chunks.length === 1 && isNothing(only)) return nothing(!only.holds);
  return new Sql(["NOT (", ...negated(chunks), ")"], "boolean");
}
/**
 * `left IN (…)`; false for an empty list.
 *
 * @see {@linkcode eq} for an example.
 *
 * @category Expressions
 */
export function inArray<T>(
  left: Sql<T>,
  right: readonly NoInfer<NonNullable<T>>[] | SqlSource,
): Sql<boolean> {
  refuseExtra("inArray", arguments, 2);
  return membership(left, "IN", "1 = 0", right);
}
/**
 * `left NOT IN (…)`; true for an empty list.
 *
 * @see {@linkcode eq} for an example.
 *
 * @category Expressions
 */
export function notInArray<T>(
  left: Sql<T>,
  right: readonly NoInfer<NonNullable<T>>[] | SqlSource,
): Sql<boolean> {
  refuseExtra("notInArray", arguments, 2);
  return membership(left, "NOT IN", "1 = 1", right);
}

function membership(left: Sql, operator: string, empty: string, right: unknown): Sql<boolean> {
  if (!Array.isArray(right)) return compare(left, ` ${operator} `, right);
  if (right.length === 0) return new Sql([empty], "boolean");
  if (
    right.length > MAX_SEPARATE && left.kind !== "dynamic" && !left.kind?.endsWith("[]") &&
    !right.some((item) => item === null || item instanceof Sql || isFractionFor(left, item))
  ) {
    const list = {
      type: "list",
      target: left,
      values: left.codec ? right.map((item) => converted(item, left.codec?.write)) : right,
      kind: left.kind,
      negated: operator !== "IN",
    } as const;
    return dialectCondition([...asTested(leftSide(left, EQUALITY_KEY)).chunks, list]);
  }
  const key = keyForEquality(expressionOf(left), right);
  const { chunks } = asTested(leftSide(left, key));
  const items = join(right.map((item) => operand(left, item, key)));
  return new Sql([...chunks, ` ${operator} (`, ...items.chunks, ")"], "boolean");
}

/** Longer lists are sent as one parameter: any number of values fits, in one and the same statement. */
const MAX_SEPARATE = 8;

/**
 * Whether text fits a pattern of `%` and `_`; a backslash makes them plain ({@linkcode escapeLike}).
 * Case matters, on every database.
 *
 * @example
 * ```ts
 * import {
 *   eq,
 *   escapeLike,
 *   ilike,
 *   like,
 *   lower,
 *   memory,
 *   Sql,
 *   table,
 *   text,
 *   upper,
 * } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * const offers = table("offers", { title: text().notNull() });
 * await using db = memory();
 * await db.createTables(offers);
 * await db.insert(offers).values([{ title: "Tea, 50% off" }, { title: "500 teas" }]).run();
 *
 * const { title } = offers;
 * const matches = (condition: Sql) => db.select().from(offers).where(condition).count();
 * assertEquals(await matches(like(title, `%${escapeLike("50%")}%`)), 1);
 * assertEquals(await matches(ilike(title, "%TEA%")), 2);
 * assertEquals(await matches(like(lower(title), "tea%")), 1);
 * assertEquals(await matches(eq(upper(title), "500 TEAS")), 1);
 * ```
 *
 * @category Expressions
 */
export function like(left: Sql<string> | Sql<string | null>, pattern: string | Sql): Sql<boolean> {
  refuseExtra("like", arguments, 2);
  return likeness(left, pattern, false);
}
/**
 * Case-insensitive {@linkcode like}. It covers the same letters as {@linkcode lower}.
 *
 * @see {@linkcode like} for an example.
 *
 * @category Expressions
 */
export function ilike(
  left: Sql<string> | Sql<string | null>,
  pattern: string | Sql,
  options?: CaseOptions,
): Sql<boolean> {
  refuseExtra("ilike", arguments, 3);
  if (!isUnicode("ilike()", options)) return likeness(left, pattern, true);
  return likeness(inUnicode("lower", left), inUnicode("lower", value(pattern, "text")), false);
}

function likeness(left: Sql, pattern: string | Sql, insensitive: boolean): Sql<boolean> {
  const part = (index: 0 | 1 | 2) => text((dialect) => dialect.like(insensitive)[index]);
  const [first, second] = [left, value(pattern, "text")].map((side) =>
    asOperand(side, BINDING.order)
  );
  return dialectCondition([part(0), ...first!.chunks, part(1), ...second!.chunks, part(2)]);
}
/**
 * Takes the meaning of `%`, `_` and the backslash from a text, to use it within a pattern.
 *
 * @see {@linkcode like} for an example.
 *
 * @category Expressions
 */
export function escapeLike(content: string): string {
  return content.replaceAll(/[\\%_]/g, "\\$&");
}
/**
 * `low <= left <= high`.
 *
 * @see {@linkcode eq} for an example.
 *
 * @category Expressions
 */
export function between<T>(
  left: Sql<T>,
  low: NoInfer<Operand<T>>,
  high: NoInfer<Operand<T>>,
): Sql<boolean> {
  refuseExtra("between", arguments, 3);
  const [from, to] = [low, high].map((bound) =>
    asOperand(operand(expressionOf(left), bound, SORT_KEY), BINDING.order, "right")
  );
  return sql<boolean>`${asTested(leftSide(left, SORT_KEY, low))} BETWEEN ${from} AND ${to}`.reads(
    "boolean",
  );
}
/**
 * Whether it is NULL.
 *
 * @see {@linkcode eq} for an example.
 *
 * @category Expressions
 */
export function isNull(expression: Sql): Sql<boolean> {
  refuseExtra("isNull", arguments, 1);
  return sql<boolean>`${asTested(typed(enclosed(expression), true))} IS NULL`.reads("boolean");
}
/**
 * Whether it is not NULL.
 *
 * @see {@linkcode eq} for an example.
 *
 * @category Expressions
 */
export function isNotNull(expression: Sql): Sql<boolean> {
  refuseExtra("isNotNull", arguments, 1);
  return sql<boolean>`${asTested(typed(enclosed(expression), true))} IS NOT NULL`.reads("boolean");
}
/**
 * Whether a query gives a row.
 *
 * @example
 * ```ts
 * import { eq, exists, integer, memory, notExists, SqlSource, table } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * const users = table("users", { id: integer().primaryKey() });
 * const posts = table("posts", { authorId: integer().notNull() });
 * await using db = memory();
 * await db.createTables(users);
 * await db.createTables(posts);
 * await db.insert(users).values([{ id: 1 }, { id: 2 }]).run();
 * await db.insert(posts).values({ authorId: 1 }).run();
 *
 * const written: SqlSource = db.select().from(posts).where(eq(posts.authorId, users.id));
 * assertEquals(await db.select().from(users).where(exists(written)).find(), [{ id: 1 }]);
 * assertEquals(await db.select().from(users).where(notExists(written)).find(), [{ id: 2 }]);
 * ```
 *
 * @category Expressions
 */
export function exists(query: SqlSource): Sql<boolean> {
  refuseExtra("exists", arguments, 1);
  return sql<boolean>`EXISTS ${value(query)}`.reads("boolean");
}
/**
 * Whether a query gives no row.
 *
 * @see {@linkcode exists} for an example.
 *
 * @category Expressions
 */
export function notExists(query: SqlSource): Sql<boolean> {
  refuseExtra("notExists", arguments, 1);
  return sql<boolean>`NOT EXISTS ${value(query)}`.reads("boolean");
}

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

/**
 * The first of the values that is not NULL.
 *
 * @see {@linkcode add} for an example.
 *
 * @category Expressions
 */
export function coalesce<T>(
  expression: Sql<T | null> | Sql<T>,
  ...others: NoInfer<Operand<T>>[]
): Sql<NonNullable<T>> {
  // A plain value takes the kind of the first operand, unless that would lose its fraction.
  const rest = others.map((other) =>
    isFractionFor(expression, other) ? value(other) : valueFor(expression, other)
  );
  const result = oneOf([expression, ...rest], (results) => sql`coalesce(${join(results)})`);
  return (result.kind === undefined ? result.reads("text") : result) as Sql<NonNullable<T>>;
}
/**
 * `CASE WHEN … THEN … ELSE … END`.
 *
 * @see {@linkcode add} for an example.
 *
 * @category Expressions
 */
export function caseWhen<T>(
  branches: readonly (readonly [condition: Sql, result: Sql<T>])[],
  otherwise: NoInfer<Sql<T>>,
): Sql<T>;
/** `CASE WHEN … THEN … END`, which is NULL where no condition is met. */
export function caseWhen<T>(
  branches: readonly (readonly [condition: Sql, result: Sql<T>])[],
  otherwise?: NoInfer<Sql<T | null>>,
): Sql<T | null>;
export function caseWhen<T>(
  branches: readonly (readonly [Sql, Sql<T>])[],
  otherwise?: Sql<T | null>,
): Sql<T | null> {
  if (branches.length === 0) throw new DatabaseError("bad_query", "caseWhen() needs a branch");
  const given: unknown[] = branches.map(([, result]) => result);
  if (otherwise !== undefined) given.push(otherwise);

  return oneOf(given.map((result) => value(result)), (results) => {
    const whens = branches.map(([when], at) => sql`WHEN ${when} THEN ${results[at]}`);
    const rest = otherwise === undefined ? sql`` : sql` ELSE ${results.at(-1)}`;
    return sql`CASE ${join(whens, " ")}${rest} END`;
  });
}
/**
 * A value brought into a kind by the database: `CAST(… AS …)`, with PostgreSQL's result on SQLite too.
 * Days and times of day are those of UTC. A value that the kind does not have fails with `bad_value`.
 *
 * @see {@linkcode add} for an example.
 *
 * @category Expressions
 */
export function cast<T = unknown>(
  expression: Sql | string | number | bigint,
  kind: ValueKind,
): Sql<T> {
  const source = value<unknown>(expression);
  const given = withoutSortKey(typed(showsDigits(kind) ? withAllDigits(source) : source));
  const part = (index: 0 | 1) => text((dialect) => castSpelling(dialect, given, kind)[index]);
  return new Sql<T>([part(0), ...given.chunks, part(1)], kind);
}

function castSpelling(dialect: Dialect, given: Sql, to: ValueKind): readonly [string, string] {
  const type: string | undefined = dialect.castName(to);
  if (type === undefined) throw new DatabaseError("bad_query", "There is no such kind of value");
  if (dialect.name === "sqlite") return conversionOf(given, to) ?? ["CAST(", ` AS ${type})`];

  // PostgreSQL has these casts for integers of 32 bits only.
  const kinds = [kindOf(given), to];
  if (kinds.includes("boolean") && (kinds.includes("integer") || kinds.includes("bigint"))) {
    return to === "boolean" ? ["(", " <> 0)"] : ["CAST(CAST(", ` AS integer) AS ${type})`];
  }
  return ["CAST(", ` AS ${type})`];
}
/**
 * The present moment by the database's clock: for a default, or to compare with.
 *
 * @see {@linkcode timestamp} for an example.
 *
 * @category Expressions
 */
export function now<T extends Date | string | null = Date>(): Sql<T> {
  return new Sql<T>([NOW], "timestamp");
}

/**
 * Options of {@linkcode lower}, {@linkcode upper} and {@linkcode ilike}.
 *
 * @category Expressions
 */
export interface CaseOptions {
  /**
   * Covers all letters, not only A to Z. PostgreSQL takes them from the database's locale, which
   * must not be `C`. A schema of SQLite cannot use this. False by default.
   */
  unicode?: boolean;
}

function isUnicode(caller: string, options: CaseOptions | undefined): boolean {
  // `columns.map(lower)` passes an index.
  if (typeof options === "number" || options === undefined) return false;
  return checkOptions(caller, options, { unicode: "boolean" }, BAD_QUERY).unicode === true;
}

/** Converts the case of all letters. The result sorts by its bytes, as a `text()` column does. */
function inUnicode(name: "lower" | "upper", expression: Sql): Sql<string> {
  return new Sql([
    text((dialect) => dialect.name === "sqlite" ? `unicode_${name}(` : `(${name}((`),
    ...expressionOf(expression).chunks,
    text((dialect) => dialect.name === "sqlite" ? ")" : ')::text COLLATE "default") COLLATE "C")'),
  ], "text");
}

/**
 * Converts text to lower case. Without `{ unicode: true }`, only A to Z are converted on SQLite, and
 * in PostgreSQL columns with `COLLATE "C"`, which `text()` and `varchar()` create.
 *
 * @see {@linkcode like} for an example.
 *
 * @category Expressions
 */
export function lower<E extends Sql<string | null>>(
  expression: Sql<string> | E,
  options?: CaseOptions,
): Derived<string, E>;
/** Converts the letters A to Z to lower case, and others where the column's collation has them. */
export function lower(expression: Sql<string> | Sql<string | null>): Sql<string>;
export function lower(expression: Sql, options?: CaseOptions): Sql<string> {
  if (isUnicode("lower()", options)) return inUnicode("lower", expression);
  return sql<string>`lower(${expression})`.reads("text");
}
/**
 * Converts text to upper case. It covers the same letters as {@linkcode lower}.
 *
 * @see {@linkcode like} for an example.
 *
 * @category Expressions
 */
export function upper<E extends Sql<string | null>>(
  expression: Sql<string> | E,
  options?: CaseOptions,
): Derived<string, E>;
/** Converts the letters A to Z to upper case, and others where the column's collation has them. */
export function upper(expression: Sql<string> | Sql<string | null>): Sql<string>;
export function upper(expression: Sql, options?: CaseOptions): Sql<string> {
  if (isUnicode("upper()", options)) return inUnicode("upper", expression);
  return sql<string>`upper(${expression})`.reads("text");
}

/**
 * Where a window's frame begins or ends.
 *
 * @category Expressions
 */
export type FrameBound =
  | "unbounded preceding"
  | "current row"
  | "unbounded following"
  | { readonly preceding: number }
  | { readonly following: number };

/**
 * Which rows of its group a window function sees.
 *
 * @category Expressions
 */
export interface WindowFrame {
  /** What the bounds count: rows, values, or groups of equal values. */
  unit: "rows" | "range" | "groups";
  /** The first row. */
  start: FrameBound;
  /** The last row; the current one where it is left out. */
  end?: FrameBound;
  /** What is left out all the same. */
  exclude?: "current row" | "group" | "ties";
}

/**
 * A window.
 *
 * @category Expressions
 */
export interface WindowOptions {
  /** What makes the groups. */
  partitionBy?: readonly Sql[];
  /** The order within a group. */
  orderBy?: readonly (Sql | Order)[];
  /** The rows that count; those up to the current one where it is left out. */
  frame?: WindowFrame;
}

const WINDOW_RULES = { partitionBy: "array", orderBy: "array", frame: "object" } as const;
const UNITS = ["rows", "range", "groups"];
const BOUNDS = ["unbounded preceding", "current row", "unbounded following"];
const EXCLUSIONS = ["current row", "group", "ties"];

function word(allowed: readonly string[], given: string): string {
  if (!allowed.includes(given)) {
    throw new DatabaseError("bad_query", `A frame takes ${allowed.join(", ")}`);
  }
  return given.toUpperCase();
}

function bound(given: FrameBound): string {
  if (typeof given === "string") return word(BOUNDS, given);
  const [direction, distance] = Object.entries(given)[0] ?? [];
  if (!Number.isSafeInteger(distance) || distance! < 0) {
    throw new DatabaseError("bad_query", "A frame's distance must be a whole number from 0");
  }
  return `${distance} ${direction === "preceding" ? "PRECEDING" : "FOLLOWING"}`;
}

function frameText({ unit, start, end = "current row", exclude }: WindowFrame): string {
  const tail = exclude === undefined ? "" : ` EXCLUDE ${word(EXCLUSIONS, exclude)}`;
  return `${word(UNITS, unit)} BETWEEN ${bound(start)} AND ${bound(end)}${tail}`;
}

/** SQLite would measure a distance between the keys of decimals, not between their values. */
function rangeCheck({ frame, orderBy: [order] = [] }: WindowOptions): Sql[] {
  const { kind } = (order instanceof Order ? order.expression : order) ?? {};
  const hasDistance = frame?.unit === "range" &&
    [frame.start, frame.end].some((bound) => typeof bound === "object");
  if (!hasDistance || kind !== "numeric") return [];

  return [
    new Sql([text(({ name }) => {
      if (name !== "sqlite") return "";
      throw new DatabaseError(
        "bad_query",
        'Cannot use a range with a distance over decimals on SQLite: order by cast(…, "real")',
      );
    })]),
  ];
}

/**
 * Computes an aggregate or a window function over a window.
 *
 * @example
 * ```ts
 * import {
 *   cumeDist,
 *   denseRank,
 *   firstValue,
 *   integer,
 *   lag,
 *   lastValue,
 *   lead,
 *   memory,
 *   nthValue,
 *   ntile,
 *   over,
 *   percentRank,
 *   rank,
 *   rowNumber,
 *   Sql,
 *   table,
 * } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * const scores = table("scores", { points: integer().notNull() });
 * await using db = memory();
 * await db.createTables(scores);
 * await db.insert(scores).values([10, 10, 20, 30].map((points) => ({ points }))).run();
 *
 * const { points } = scores;
 * const column = async <T>(expression: Sql<T>) => {
 *   const rows = await db.select({ cell: over(expression, { orderBy: [points] }) }).from(scores)
 *     .find();
 *   return rows.map(({ cell }) => cell);
 * };
 * assertEquals(await column(rowNumber()), [1, 2, 3, 4]);
 * assertEquals(await column(rank()), [1, 1, 3, 4]);
 * assertEquals(await column(denseRank()), [1, 1, 2, 3]);
 * assertEquals(await column(percentRank()), [0, 0, 2 / 3, 1]);
 * assertEquals(await column(cumeDist()), [0.5, 0.5, 0.75, 1]);
 * assertEquals(await column(ntile(2)), [1, 1, 2, 2]);
 * assertEquals(await column(lag(points)), [null, 10, 10, 20]);
 * assertEquals(await column(lead(points)), [10, 20, 30, null]);
 * assertEquals(await column(firstValue(points)), [10, 10, 10, 10]);
 * assertEquals(await column(lastValue(points)), [10, 10, 20, 30]);
 * assertEquals(await column(nthValue(points, 3)), [null, null, 20, 20]);
 * ```
 *
 * @category Expressions
 */
export function over<T>(expression: Sql<T>, window: WindowOptions = {}): Sql<T> {
  window = checkOptions("over()", window, WINDOW_RULES, BAD_QUERY);
  const parts: Sql[] = [];
  if (window.partitionBy?.length) {
    parts.push(sql`PARTITION BY ${join(window.partitionBy.map((one) => comparable(one)))}`);
  }
  if (window.orderBy?.length) parts.push(sql`ORDER BY ${orderList(window.orderBy)}`);
  if (window.frame) parts.push(raw(frameText(window.frame)), ...rangeCheck(window));
  return new Sql(
    [...expression.chunks, " OVER (", ...join(parts, " ").chunks, ")"],
    expression.kind,
    expression.codec,
  );
}
/**
 * The row's number within its window, from 1.
 *
 * @see {@linkcode over} for an example.
 *
 * @category Expressions
 */
export function rowNumber(): Sql<number> {
  return new Sql(["row_number()"], "integer");
}
/**
 * The row's rank within its window, from 1, with gaps after ties.
 *
 * @see {@linkcode over} for an example.
 *
 * @category Expressions
 */
export function rank(): Sql<number> {
  return new Sql(["rank()"], "integer");
}
/**
 * The row's rank within its window, from 1, without gaps.
 *
 * @see {@linkcode over} for an example.
 *
 * @category Expressions
 */
export function denseRank(): Sql<number> {
  return new Sql(["dense_rank()"], "integer");
}
/**
 * The row's rank as a fraction from 0 to 1.
 *
 * @see {@linkcode over} for an example.
 *
 * @category Expressions
 */
export function percentRank(): Sql<number> {
  return new Sql(["percent_rank()"], "real");
}
/**
 * The fraction of the rows that come before the row or with it.
 *
 * @see {@linkcode over} for an example.
 *
 * @category Expressions
 */
export function cumeDist(): Sql<number> {
  return new Sql(["cume_dist()"], "real");
}
/**
 * The number, from 1, of the row's bucket out of so many.
 *
 * @see {@linkcode over} for an example.
 *
 * @category Expressions
 */
export function ntile(buckets: number): Sql<number> {
  return new Sql([`ntile(${whole(buckets, 1)})`], "integer");
}
/**
 * The value of the row so many rows before; null, or what is given, where there is none.
 *
 * @see {@linkcode over} for an example.
 *
 * @category Expressions
 */
export function lag<T>(
  expression: Sql<T>,
  offset = 1,
  otherwise?: NoInfer<Operand<T>>,
): Sql<T | null> {
  return shifted("lag", expression, offset, otherwise);
}
/**
 * The value of the row so many rows after; null, or what is given, where there is none.
 *
 * @see {@linkcode over} for an example.
 *
 * @category Expressions
 */
export function lead<T>(
  expression: Sql<T>,
  offset = 1,
  otherwise?: NoInfer<Operand<T>>,
): Sql<T | null> {
  return shifted("lead", expression, offset, otherwise);
}
/**
 * The value of the frame's first row.
 *
 * @see {@linkcode over} for an example.
 *
 * @category Expressions
 */
export function firstValue<T>(expression: Sql<T>): Sql<T> {
  return new Sql<T>(
    ["first_value(", ...typed(expression, true).chunks, ")"],
    expression.kind,
    expression.codec,
  );
}
/**
 * The value of the frame's last row.
 *
 * @see {@linkcode over} for an example.
 *
 * @category Expressions
 */
export function lastValue<T>(expression: Sql<T>): Sql<T> {
  return new Sql<T>(
    ["last_value(", ...typed(expression, true).chunks, ")"],
    expression.kind,
    expression.codec,
  );
}
/**
 * The value of the frame's row with this number, from 1; null where there is none.
 *
 * @see {@linkcode over} for an example.
 *
 * @category Expressions
 */
export function nthValue<T>(expression: Sql<T>, number: number): Sql<T | null> {
  const tail = `, ${whole(number, 1)})`;
  return new Sql<T | null>(
    ["nth_value(", ...typed(expression, true).chunks, tail],
    expression.kind,
    expression.codec,
  );
}

function shifted<T>(
  name: string,
  expression: Sql<T>,
  offset: number,
  otherwise: unknown,
): Sql<T | null> {
  const distance = raw(String(whole(offset, 0)));
  const given = otherwise === undefined
    ? [expression]
    : [expression, valueFor(expression, otherwise)];
  return oneOf(
    given,
    ([first, ...rest]) => sql`${raw(name)}(${join([typed(first!, true), distance, ...rest])})`,
  );
}

function whole(number: number, least: number): number {
  if (!Number.isSafeInteger(number) || number < least) {
    throw new DatabaseError("bad_query", `A window function takes a whole number from ${least}`);
  }
  return number;
}

/**
 * The terms of an ORDER BY; `nullable` says that an outer join may make NULL of any column.
 *
 * @internal
 */
export function orderList(orders: readonly (Sql | Order)[], nullable = true): Sql {
  return join(
    orders.map((one) => (one instanceof Order ? one : asc(one)).toSql(undefined, nullable)),
  );
}

/**
 * A step into JSON: the name of an object's member, or an array's index; -1 is the last one.
 *
 * @category Expressions
 */
export type JsonStep = string | number;

function jsonPart<T>(
  what: Exclude<keyof JsonDialect, "contains">,
  column: Sql,
  path: readonly JsonStep[],
  kind: ValueKind,
): Sql<T> {
  if (column.kind !== "json") {
    throw new DatabaseError("bad_query", "A part of JSON needs a column or an expression of JSON");
  }
  if (column.chunks.some((chunk) => typeof chunk === "object" && "value" in chunk)) {
    throw new DatabaseError("bad_query", "A part of JSON cannot be taken from a parameter");
  }
  const whole = asOperand(column, BINDING.value);
  return new Sql<T>([text((dialect) => {
    return dialect.json[what](whole.prepare(dialect).text, path);
  })], kind);
}

/**
 * A part of a JSON column as JSON (`->`); null where there is none.
 *
 * @example
 * ```ts
 * import { json, jsonGet, jsonHas, jsonLength, memory, table } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * const events = table("events", { data: json<{ tags: string[] }>() });
 * await using db = memory();
 * await db.createTables(events);
 * await db.insert(events).values({ data: { tags: ["a", "b"] } }).run();
 *
 * const { data } = events;
 * const row = await db.select({ tags: jsonGet(data, "tags"), size: jsonLength(data, "tags") })
 *   .from(events).where(jsonHas(data, "tags")).first();
 * assertEquals(row, { tags: ["a", "b"], size: 2 });
 * ```
 *
 * @category Expressions
 */
export function jsonGet<T = unknown>(column: Sql, ...path: JsonStep[]): Sql<T | null> {
  return jsonPart("value", column, path, "json");
}
/**
 * A part of a JSON column as text (`->>`): a string without its quotes, a number or a truth value as
 * it is written; null for JSON's null and where there is none.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { integer, json, jsonContains, jsonNumber, jsonText, memory, table } from "@groundwork/std/orm";
 *
 * const events = table("events", {
 *   id: integer().primaryKey(),
 *   data: json<{ tags: string[]; size: number }>().notNull(),
 * });
 * await using db = memory();
 * await db.createTables(events);
 * await db.insert(events).values({ data: { tags: ["a", "b"], size: 3 } }).run();
 * const rows = await db.select({
 *   tag: jsonText(events.data, "tags", 1),
 *   size: jsonNumber(events.data, "size"),
 * }).from(events).where(jsonContains(events.data, { tags: ["a"] })).find();
 * assertEquals(rows, [{ tag: "b", size: 3 }]);
 * ```
 *
 * @category Expressions
 */
export function jsonText(column: Sql, ...path: JsonStep[]): Sql<string | null> {
  return jsonPart("text", column, path, "text");
}
/**
 * A number in a JSON column; null where there is none.
 *
 * @see {@linkcode jsonText} for an example.
 *
 * @category Expressions
 */
export function jsonNumber(column: Sql, ...path: JsonStep[]): Sql<number | null> {
  return jsonPart("number", column, path, "real");
}
/**
 * Whether a JSON column has this part.
 *
 * @see {@linkcode jsonGet} for an example.
 *
 * @category Expressions
 */
export function jsonHas(column: Sql, ...path: JsonStep[]): Sql<boolean> {
  return jsonPart("has", column, path, "boolean");
}
/**
 * How many elements an array in a JSON column has; null where there is none.
 *
 * @see {@linkcode jsonGet} for an example.
 *
 * @category Expressions
 */
export function jsonLength(column: Sql, ...path: JsonStep[]): Sql<number | null> {
  return jsonPart("length", column, path, "integer");
}
/**
 * Whether JSON contains other JSON (`@>`): an object the members of another, an array the elements
 * of another in any order. On SQLite it reads each row's JSON, on PostgreSQL an index may help.
 *
 * @see {@linkcode jsonText} for an example.
 *
 * @category Expressions
 */
export function jsonContains(column: Sql, part: unknown): Sql<boolean> {
  const piece = (index: 0 | 1 | 2) => text((dialect) => dialect.json.contains[index]);
  const left = asPostgresOperand(typed(column)).chunks;
  const right = asPostgresOperand(value(part, "json")).chunks;
  return new Sql([piece(0), ...left, piece(1), ...right, piece(2)], "boolean");
}

/** Compares two lists: by PostgreSQL's operator, or on SQLite by the elements of their JSON. */
function compareLists(left: Sql, operator: "@>" | "&&", right: Sql): Sql<boolean> {
  const [head, set] = operator === "&&" ? ["EXISTS", "INTERSECT"] : ["NOT EXISTS", "EXCEPT"];
  const elements = (name: string) => `SELECT value FROM json_each(${name})`;
  const test = `${head} (${elements("b")} ${set} ${elements("a")} WHERE value IS NOT NULL)`;
  const part = (sqlite: string, postgres: string) =>
    text(({ name }) => name === "sqlite" ? sqlite : postgres);
  return new Sql([
    part(`(SELECT ${test} FROM (SELECT `, "("),
    ...asPostgresOperand(left).chunks,
    part(" AS a, ", ` ${operator} `),
    ...asPostgresOperand(right).chunks,
    part(" AS b) WHERE a IS NOT NULL AND b IS NOT NULL)", ")"),
  ], "boolean");
}
/**
 * Whether an array has all of these elements (`@>`).
 *
 * @example
 * ```ts
 * import {
 *   arrayContained,
 *   arrayContains,
 *   arrayOverlaps,
 *   memory,
 *   Sql,
 *   table,
 *   text,
 * } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * const posts = table("posts", { tags: text().array() });
 * await using db = memory();
 * await db.createTables(posts);
 * await db.insert(posts).values([{ tags: ["deno"] }, { tags: ["deno", "sql"] }]).run();
 *
 * const matches = (condition: Sql) => db.select().from(posts).where(condition).count();
 * assertEquals(await matches(arrayContains(posts.tags, ["deno", "sql"])), 1);
 * assertEquals(await matches(arrayContained(posts.tags, ["deno", "git"])), 1);
 * assertEquals(await matches(arrayOverlaps(posts.tags, ["deno", "git"])), 2);
 * ```
 *
 * @category Expressions
 */
export function arrayContains<T extends unknown[] | null>(
  array: Sql<T>,
  elements: NoInfer<Operand<T>>,
): Sql<boolean> {
  return compareLists(leftSide(array, EQUALITY_KEY), "@>", operand(array, elements));
}
/**
 * Whether an array has no elements other than these (`<@`).
 *
 * @see {@linkcode arrayContains} for an example.
 *
 * @category Expressions
 */
export function arrayContained<T extends unknown[] | null>(
  array: Sql<T>,
  elements: NoInfer<Operand<T>>,
): Sql<boolean> {
  return compareLists(operand(expressionOf(array), elements), "@>", leftSide(array, EQUALITY_KEY));
}
/**
 * Whether an array has one of these elements (`&&`).
 *
 * @see {@linkcode arrayContains} for an example.
 *
 * @category Expressions
 */
export function arrayOverlaps<T extends unknown[] | null>(
  array: Sql<T>,
  elements: NoInfer<Operand<T>>,
): Sql<boolean> {
  return compareLists(leftSide(array, EQUALITY_KEY), "&&", operand(array, elements));
}
