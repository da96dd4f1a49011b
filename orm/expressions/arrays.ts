/** Comparisons of arrays by their elements. */
import { expressionOf, Sql } from "../sql.ts";
import { EQUALITY_KEY } from "../values/keys.ts";
import { asPostgresOperand } from "../values/precedence.ts";
import { leftSide, type Operand, operand, text } from "./operands.ts";
import type { Given, NullableBy } from "./nulls.ts";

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
export function arrayContains<
  T extends unknown[] | null,
  L = unknown,
  R extends Operand<T> = Operand<T>,
>(
  array: Sql<T> & L,
  elements: NoInfer<Operand<T>> | R,
): NullableBy<boolean, Given<L | R>> {
  return compareLists(leftSide(array, EQUALITY_KEY), "@>", operand(array, elements));
}

/**
 * Whether an array has no elements other than these (`<@`).
 *
 * @see {@linkcode arrayContains} for an example.
 *
 * @category Expressions
 */
export function arrayContained<
  T extends unknown[] | null,
  L = unknown,
  R extends Operand<T> = Operand<T>,
>(
  array: Sql<T> & L,
  elements: NoInfer<Operand<T>> | R,
): NullableBy<boolean, Given<L | R>> {
  return compareLists(operand(expressionOf(array), elements), "@>", leftSide(array, EQUALITY_KEY));
}

/**
 * Whether an array has one of these elements (`&&`).
 *
 * @see {@linkcode arrayContains} for an example.
 *
 * @category Expressions
 */
export function arrayOverlaps<
  T extends unknown[] | null,
  L = unknown,
  R extends Operand<T> = Operand<T>,
>(
  array: Sql<T> & L,
  elements: NoInfer<Operand<T>> | R,
): NullableBy<boolean, Given<L | R>> {
  return compareLists(leftSide(array, EQUALITY_KEY), "&&", operand(array, elements));
}
