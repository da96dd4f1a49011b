/**
 * The greatest and the least of several values. Both are written as a `CASE`, since SQLite's own
 * functions neither skip NULL nor know the order of decimals and enumerations.
 *
 * @module
 */
import { expressionOf, Sql, SqlSource, value } from "../sql.ts";
import { typed } from "../values/kinds.ts";
import { isParameter, withValuesOf } from "../values/units.ts";
import { and, gte, isNull, lte, or } from "./conditions.ts";
import type { Coalesced, LiteralOperand } from "./nulls.ts";
import type { Operand } from "./operands.ts";
import { alternativeTo, caseWhen } from "./scalars.ts";

/** Chooses the first operand that beats each later one that is not NULL. */
function choose(beats: (left: Sql, right: unknown) => Sql, first: Sql, others: unknown[]): Sql {
  const given = [expressionOf(first), ...others].filter((other) => other !== null)
    .map((other) => other instanceof SqlSource ? value(other) : other);
  if (given.length === 1) return first;

  const results = given.map((operand, at) => at === 0 ? first : alternativeTo(first, operand));
  const branches = results.slice(0, -1).map((result, at) => {
    // A plain value is compared in the unit and in the order of the first operand.
    const isConverted = at > 0 && isParameter(result) && result.kind === first.kind;
    const left = isConverted ? withValuesOf(first, typed(result).chunks) : result;
    const conditions = given.slice(at + 1).map((later) =>
      later instanceof Sql && !isParameter(later)
        ? or(beats(left, later), isNull(later))
        : beats(left, later)
    );
    return [and(...conditions), result] as const;
  });
  return caseWhen(branches, results.at(-1)!);
}

/**
 * The greatest of the values that are not NULL, in the order of {@linkcode gt}. The database may
 * compute an operand more than once.
 *
 * @example
 * ```ts
 * import { greatest, integer, least, memory, table } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * const items = table("items", { stock: integer() });
 * await using db = memory();
 * await db.createTables(items);
 * await db.insert(items).values({ stock: -2 }).run();
 *
 * const fields = { available: greatest(items.stock, 0), owed: least(items.stock, 0) };
 * assertEquals(await db.select(fields).from(items).first(), { available: 0, owed: -2 });
 * ```
 *
 * @category Expressions
 */
export function greatest<T, E = unknown, R extends LiteralOperand<T> = NonNullable<T>>(
  expression: (Sql<T | null> | Sql<T>) & E,
  ...others: [...NoInfer<Operand<T>>[], NoInfer<Sql<NonNullable<T>>> | R]
): Coalesced<T, [E, R]>;
export function greatest(expression: Sql, ...others: unknown[]): Sql {
  return choose(gte, expression, others);
}

/**
 * The least of the values that are not NULL.
 *
 * @see {@linkcode greatest} for an example.
 *
 * @category Expressions
 */
export function least<T, E = unknown, R extends LiteralOperand<T> = NonNullable<T>>(
  expression: (Sql<T | null> | Sql<T>) & E,
  ...others: [...NoInfer<Operand<T>>[], NoInfer<Sql<NonNullable<T>>> | R]
): Coalesced<T, [E, R]>;
export function least(expression: Sql, ...others: unknown[]): Sql {
  return choose(lte, expression, others);
}
