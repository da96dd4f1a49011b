/** Keys: the forms in which SQLite compares and sorts the values that it stores as text. */
import { stringifyExactly } from "../base/json_numbers.ts";
import { withPlainList } from "./kinds.ts";
import type { Dialect, Wrapping } from "../dialect.ts";
import type { ValueKind } from "./value_kind.ts";
import { dialectText, Sql, SqlSource } from "../sql.ts";

/** Chooses the texts around a value that make its key. */
export type Key = (dialect: Dialect, kind: ValueKind) => Wrapping | undefined;

/** The key that is the same for equal values. */
export const EQUALITY_KEY: Key = (dialect, kind) => dialect.comparable(kind);

/** The key that also sorts as the values do. */
export const SORT_KEY: Key = (dialect, kind) =>
  dialect.sortable?.(kind) ?? dialect.comparable(kind);

/** Whether values of this kind may be stored in a form that compares otherwise. */
export function isKeyed(kind: ValueKind | undefined): kind is ValueKind {
  return kind === "numeric" || kind === "interval" || kind === "json" ||
    kind?.endsWith("[]") === true;
}

/** The key of an expression whose values have this kind. */
export function keyed(expression: Sql, kind: ValueKind | undefined, key: Key): Sql {
  if (!isKeyed(kind)) return expression;
  const part = (index: 0 | 1) => dialectText((to) => key(to, kind)?.[index] ?? "").chunks;
  return new Sql([...part(0), ...withPlainList(expression).chunks, ...part(1)]);
}

/**
 * The key for comparing with these operands. A table's definition compares JSON as text, so operands
 * that have more than one spelling get the sort key, which a definition refuses.
 */
export function keyForEquality({ kind }: Sql, operands: readonly unknown[]): Key {
  const isAmbiguous = (operand: unknown) =>
    operand instanceof Sql || operand instanceof SqlSource ||
    hasSeveralMembers(operand);
  return kind === "json" && operands.some(isAmbiguous) ? SORT_KEY : EQUALITY_KEY;
}

function hasSeveralMembers(content: unknown): boolean {
  try {
    return stringifyExactly(content)!.split('":').length > 2;
  } catch {
    // The encoding of the parameter refuses it.
    return false;
  }
}
