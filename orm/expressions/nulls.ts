/** The types that carry a possible NULL from the operands to a selected field. */
import type { Sql, SqlSource, TablesOf } from "../sql.ts";
import type { Operand } from "./operands.ts";

/**
 * The reasons for which an operand may be NULL: `~` by itself, and `~name` if an outer join misses
 * that table. Plain SQL without a type gives none.
 *
 * @internal
 */
export type NullMarks<Operand> = Operand extends Sql<infer T> ?
    | (unknown extends T ? Operand extends { readonly table: string } ? "~" : never
      : null extends T ? "~"
      : never)
    | (string extends TablesOf<Operand> ? never : `~${TablesOf<Operand>}`)
  : Operand extends SqlSource | null ? "~"
  : never;

/**
 * An expression that is read as `T | null` if one of its operands may be NULL, also by an outer
 * join. It remains an `Sql<T>`, so that any condition can be kept as an `Sql<boolean>`.
 *
 * @category Expressions
 */
export type NullableBy<T, Operands> = Sql<T> & { readonly [Mark in NullMarks<Operands>]?: true };

/**
 * The result of `coalesce()`: it may be NULL only if all of its operands may be.
 *
 * @category Expressions
 */
export type Coalesced<T, Operands> = Operands extends readonly [...infer Before, infer Last]
  ? "~" extends NullMarks<Last> ? Coalesced<T, Before> : NullableBy<NonNullable<T>, Last>
  : Sql<NonNullable<T> | null>;

/**
 * The same operands, hidden from inference: the place where a result goes must not change the type
 * of a placeholder among them.
 *
 * @internal
 */
export type Given<Operands> = [Operands][Operands extends unknown ? 0 : never];

/**
 * An operand. Naming the primitives keeps the compiler from widening a member of an enumeration.
 *
 * @internal
 */
export type LiteralOperand<T> = Operand<T> | (T & (string | number));
