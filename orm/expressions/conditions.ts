/** Comparisons, tests and their combinations. */
import type { AlsoTaken } from "../values/temporal.ts";
import { conditionOf, isNothing, negated, nothing, refuseExtra } from "./condition_checks.ts";
import { isFractionFor } from "../values/integer_sums.ts";
import {
  converted,
  expressionOf,
  innerValue,
  join,
  onlyFieldOf,
  Sql,
  sql,
  SqlSource,
} from "../sql.ts";
import { EQUALITY_KEY, keyForEquality, SORT_KEY } from "../values/keys.ts";
import { ranked, sharedEnumeration } from "../values/enumerations.ts";
import { typed } from "../values/kinds.ts";
import { asOperand, BINDING } from "../values/precedence.ts";
import {
  asTested,
  dialectCondition,
  enclosed,
  fromDigits,
  leftSide,
  type Operand,
  operand,
} from "./operands.ts";
import type { Given, LiteralOperand, NullableBy } from "./nulls.ts";
import { isOpenBound, type Rounding, ticksOf } from "../values/rounded_bounds.ts";
import {
  checkOrder,
  checkSameUnit,
  constantFor,
  leftInUnitOf,
  unrounded,
} from "../values/units.ts";

/** The operators for swapped sides. */
const REVERSED: Readonly<Record<string, string>> = {
  " < ": " > ",
  " <= ": " >= ",
  " > ": " < ",
  " >= ": " <= ",
};

/** For whole numbers, `n < 1.5` is `n < 2`, and `n <= 1.5` is `n <= 1`. */
const ROUNDINGS: Readonly<Record<string, Rounding>> = {
  " < ": Math.ceil,
  " <= ": Math.floor,
  " > ": Math.floor,
  " >= ": Math.ceil,
};

function checkOrders(operands: readonly unknown[]): void {
  for (const given of operands) {
    const side = given instanceof SqlSource ? onlyFieldOf(given) : given;
    if (side instanceof Sql) checkOrder(side);
  }
}

function compare(given: Sql, operator: string, right: unknown, sorts = false): Sql<boolean> {
  if (right instanceof Sql && right.codec !== undefined) {
    const isDate = ticksOf(right, constantFor(right, given)) !== undefined;
    if (isDate || isOpenBound(right, given)) {
      return compare(right, REVERSED[operator] ?? operator, given, sorts);
    }
  }
  if ((operator === " = " || operator === " <> ") && isOpenBound(given, right)) {
    // The bounds are rounded inwards, so the range is empty for a value between two stored values.
    const isSame: Sql<boolean> = between(given, right, right);
    return operator === " = " ? isSame : not(isSame);
  }

  const left = leftInUnitOf(expressionOf(given), right);
  if (sorts) checkOrders([left, right]);
  const enumeration = sorts ? sharedEnumeration([left, right]) : undefined;
  const key = sorts ? SORT_KEY : keyForEquality(left, [right]);
  const binding = sorts ? BINDING.order : BINDING.equality;
  const first = asOperand(leftSide(left, key, right), binding);
  const round = sorts ? ROUNDINGS[operator] : undefined;
  const second = asOperand(operand(left, right, key, round), binding + 1, "right");
  return new Sql(
    [...ranked(first, enumeration).chunks, operator, ...ranked(second, enumeration).chunks],
    "boolean",
  );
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
export function eq<T, L = unknown, R extends LiteralOperand<T> = Operand<T>>(
  left: Sql<T> & L,
  right: NoInfer<Operand<T> | AlsoTaken<L>> | R,
): NullableBy<boolean, Given<L | R>> {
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
export function ne<T, L = unknown, R extends LiteralOperand<T> = Operand<T>>(
  left: Sql<T> & L,
  right: NoInfer<Operand<T> | AlsoTaken<L>> | R,
): NullableBy<boolean, Given<L | R>> {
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
export function lt<T, L = unknown, R extends LiteralOperand<T> = Operand<T>>(
  left: Sql<T> & L,
  right: NoInfer<Operand<T> | AlsoTaken<L>> | R,
): NullableBy<boolean, Given<L | R>> {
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
export function lte<T, L = unknown, R extends LiteralOperand<T> = Operand<T>>(
  left: Sql<T> & L,
  right: NoInfer<Operand<T> | AlsoTaken<L>> | R,
): NullableBy<boolean, Given<L | R>> {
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
export function gt<T, L = unknown, R extends LiteralOperand<T> = Operand<T>>(
  left: Sql<T> & L,
  right: NoInfer<Operand<T> | AlsoTaken<L>> | R,
): NullableBy<boolean, Given<L | R>> {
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
export function gte<T, L = unknown, R extends LiteralOperand<T> = Operand<T>>(
  left: Sql<T> & L,
  right: NoInfer<Operand<T> | AlsoTaken<L>> | R,
): NullableBy<boolean, Given<L | R>> {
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
 * Combines conditions with AND. Conditions that are `undefined` are left out. True where none is
 * left: a select then gives every row, and a change is refused.
 *
 * @see {@linkcode eq} for an example.
 *
 * @category Expressions
 */
export function and<C extends (Sql | undefined)[]>(
  ...conditions: C
): NullableBy<boolean, C[number]> {
  return combine("and", conditions);
}

/**
 * Combines conditions with OR. Conditions that are `undefined` are left out. False where none is
 * left: a select then gives no row, and a change is refused. For filters that may all be absent,
 * use {@linkcode optionalOr}.
 *
 * @see {@linkcode eq} for an example.
 *
 * @category Expressions
 */
export function or<C extends (Sql | undefined)[]>(
  ...conditions: C
): NullableBy<boolean, C[number]> {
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
export function optionalOr<C extends (Sql | undefined)[]>(
  ...conditions: C
): NullableBy<boolean, C[number]> | undefined {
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
export function not<C extends Sql>(condition: C): NullableBy<boolean, C> {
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
export function inArray<T, L = unknown, R extends SqlSource = never>(
  left: Sql<T> & L,
  right: readonly NoInfer<NonNullable<T> | AlsoTaken<L>>[] | NoInfer<SqlSource> | R,
): NullableBy<boolean, Given<L | R>> {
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
export function notInArray<T, L = unknown, R extends SqlSource = never>(
  left: Sql<T> & L,
  right: readonly NoInfer<NonNullable<T> | AlsoTaken<L>>[] | NoInfer<SqlSource> | R,
): NullableBy<boolean, Given<L | R>> {
  refuseExtra("notInArray", arguments, 2);
  return membership(left, "NOT IN", "1 = 1", right);
}

function membership(left: Sql, operator: string, empty: string, right: unknown): Sql<boolean> {
  if (!Array.isArray(right)) {
    // Only a query of one row can be converted.
    const field = right instanceof SqlSource ? onlyFieldOf(right) : undefined;
    if (field) checkSameUnit(expressionOf(left), field);
    return compare(left, ` ${operator} `, right);
  }
  if (right.length === 0) return new Sql([empty], "boolean");
  if (right.some((item) => isOpenBound(left, item))) {
    const isListed: Sql<boolean> = or(...right.map((item) => compare(left, " = ", item)));
    return operator === "IN" ? isListed : not(isListed);
  }
  if (
    right.length > MAX_SEPARATE && left.kind !== "dynamic" && !left.kind?.endsWith("[]") &&
    !right.some((item) =>
      item === null || item instanceof Sql || isFractionFor(left, item) || unrounded(left, item) ||
      ticksOf(left, item)
    )
  ) {
    const list = {
      type: "list",
      target: left,
      values: right.map((item) =>
        left.codec ? converted(item, left.codec.write) : fromDigits(left, item)
      ),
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
 * `low <= left <= high`.
 *
 * @see {@linkcode eq} for an example.
 *
 * @category Expressions
 */
export function between<
  T,
  L = unknown,
  Low extends LiteralOperand<T> = Operand<T>,
  High extends LiteralOperand<T> = Operand<T>,
>(
  left: Sql<T> & L,
  low: NoInfer<Operand<T> | AlsoTaken<L>> | Low,
  high: NoInfer<Operand<T> | AlsoTaken<L>> | High,
): NullableBy<boolean, Given<L | Low | High>> {
  refuseExtra("between", arguments, 3);
  const tested = leftInUnitOf(leftInUnitOf(expressionOf(left), low), high);
  checkOrders([tested, low, high]);
  const enumeration = sharedEnumeration([tested, low, high]);
  const [from, to] = [low, high].map((bound, at) => {
    const limit = operand(tested, bound, SORT_KEY, at === 0 ? Math.ceil : Math.floor);
    return ranked(asOperand(limit, BINDING.order, "right"), enumeration);
  });
  const subject = ranked(asTested(leftSide(tested, SORT_KEY, low)), enumeration);
  return sql<boolean>`${subject} BETWEEN ${from} AND ${to}`.reads("boolean");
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
  return sql<boolean>`EXISTS ${innerValue(query)}`.reads("boolean");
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
  return sql<boolean>`NOT EXISTS ${innerValue(query)}`.reads("boolean");
}
