/** The types of a select's rows. */
import type { SelectionFields } from "../statements/mapper.ts";
import type { Column } from "../column.ts";
import type { Sql, TablesOf } from "../sql.ts";
import type { ColumnsOf, InferSelect, NameOf, TABLE, TableBase } from "../table.ts";

/**
 * The tables that a select reads, by their names: their rows, with null where a join may miss.
 *
 * @category Queries
 */
export type Scope = Record<string, unknown>;

/**
 * The type of one field of a select.
 *
 * @category Queries
 */
export type FieldValue<F, S extends Scope, Outer = never> = F extends Column<infer T, infer N>
  ? N extends keyof S ? null extends S[N] ? T | null : T
  : string extends N ? T
  : N extends Outer ? T
  : { readonly "needs a join of": N }
  : F extends Sql<infer T> ? "~" extends keyof F ? T | null
    : string extends keyof S ? T
    : null extends S[TablesOf<F> & keyof S] ? T | null
    : T
  : F extends TableBase ? NameOf<F> extends keyof S ? S[NameOf<F>] : InferSelect<F>
  : { [K in keyof F]: FieldValue<F[K], S, Outer> };

/**
 * The rows of a select: what its fields say; without fields the row of its only table, or where
 * there are joins an object of the tables' rows. `Outer` names the other tables that its fields may read.
 *
 * @category Queries
 */
export type ResultOf<
  F,
  S extends Scope,
  J extends boolean,
  Outer = [keyof S] extends [never] ? string : never,
> = F extends SelectionFields ? { [K in keyof F]: FieldValue<F[K], S, Outer> }
  : J extends true ? { [K in keyof S]: S[K] }
  : S[keyof S];

/**
 * A query under a name, to select from.
 *
 * @category Queries
 */
export type Subquery<N extends string, Row> =
  & { readonly [TABLE]: TableBase<N>[typeof TABLE] }
  & { readonly [K in keyof Row]: Column<Row[K], N> };

/**
 * The row of a table or of a named query.
 *
 * @category Queries
 */
export type RowOfSource<T> = T extends TableBase
  ? string extends keyof ColumnsOf<T> ? SubqueryRow<T> : InferSelect<T>
  : never;

/**
 * The row of a named query.
 *
 * @category Queries
 */
export type SubqueryRow<T> = { [K in keyof T as K extends string ? K : never]: ValueOf<T[K]> };

/**
 * The type of an expression's value.
 *
 * @category Queries
 */
export type ValueOf<C> = C extends Sql<infer T> ? "~" extends keyof C ? T | null : T : never;

/**
 * The same tables where an outer join may miss each.
 *
 * @category Queries
 */
export type Nullable<S extends Scope> = { [K in keyof S]: S[K] | null };
