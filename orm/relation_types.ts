/** The options of `Schema.find()`, and the types of the rows that follow from them. */
import type { Order } from "./expressions.ts";
import type { PageOptions } from "./paging/page.ts";
import type { ValueOf } from "./query.ts";
import type { Sql } from "./sql.ts";
import type { InferSelect, InferUpdate, TABLE, Written } from "./table.ts";
import type { Relation, TableMap } from "./relations.ts";

/**
 * The relations of one table, or `unknown` if it has none. It is a lookup by name, since
 * `K extends keyof R` would make the compiler expand all table names at every use.
 *
 * @category Relations
 */
export type RelationsOf<R, K> = NonNullable<(R & { readonly [name: string]: unknown })[K & string]>;

/**
 * The names of a table's relations.
 *
 * @category Relations
 */
export type RelationNames<R, K> = K extends string ? keyof RelationsOf<R, K> & string : never;

/**
 * One relation of a table.
 *
 * @category Relations
 */
export type RelationOf<R, K, P> = K extends string
  ? P extends keyof RelationsOf<R, K> ? RelationsOf<R, K>[P] : never
  : never;

/**
 * One relation of a table; `unknown` where it has none of the name.
 *
 * @category Relations
 */
export type RelationAt<R, K, P> =
  (RelationsOf<R, K> & { readonly [name: string]: unknown })[P & string];

/**
 * The table that a relation leads to.
 *
 * @category Relations
 */
export type TargetOf<R, K, P> = RelationAt<R, K, P> extends Relation<infer To> ? To : never;

/**
 * Options for reading rows with their relations. In a relation, limit and offset count per parent.
 *
 * @category Relations
 */
export interface FindOptions<T extends TableMap, R, K> {
  /** The condition. @default {all rows} */
  where?: Sql | undefined;
  /** The order. @default {no particular order} */
  orderBy?: readonly (Sql | Order)[] | undefined;
  /** The most rows. @default {no limit} */
  limit?: number | undefined;
  /** The number of rows to skip. @default {0} */
  offset?: number | undefined;
  /** The relations to read. @default {none} */
  with?: Include<T, R, K> & Closed;
  // The tuple makes the compiler keep the two lists of a condition apart.
  /** The properties to read; all by default. */
  columns?: readonly (keyof T[K & string] & string)[] | readonly [never];
  /** The properties to leave out, even if `columns` names them. @default {none} */
  omit?: readonly (keyof T[K & string] & string)[];
  /**
   * The relations whose rows are counted into `_count`: all of them, or those that meet a
   * condition.
   *
   * @default {none}
   */
  count?: { readonly [P in RelationNames<R, K>]?: true | Sql } & Closed;
  /** Further properties of each row, which the database computes. @default {none} */
  computed?: { readonly [name: string]: Sql };
  /**
   * Includes soft-deleted rows: here, in counts, and in relations that do not say otherwise.
   *
   * @default {false}
   */
  withDeleted?: boolean | undefined;
}

/**
 * Options for reading a page of rows with their relations.
 *
 * @category Relations
 */
export interface FindPageOptions<T extends TableMap, R, K>
  extends Omit<FindOptions<T, R, K>, "limit" | "offset">, PageOptions {}

/**
 * The options of {@linkcode Schema.prepare}.
 *
 * @category Relations
 */
export interface PrepareFindOptions<T extends TableMap, R, K>
  extends Omit<FindOptions<T, R, K>, "limit" | "offset"> {
  /** The most rows, or a placeholder for that. @default {no limit} */
  limit?: number | Sql | undefined;
  /** The number of rows to skip, or a placeholder for that. @default {0} */
  offset?: number | Sql | undefined;
}

/**
 * Keeps a type from being empty, as that of a table without relations would be: the compiler lets
 * any property pass for an empty type.
 *
 * @internal
 */
export type Closed = { readonly [TABLE]?: never };

/**
 * A parameter from which `Given` is inferred, but which is checked as `Known`. The compiler reports
 * a misspelt property only against a type that lacks it, and `Given` has them all.
 *
 * @internal
 */
export type Spelt<Given, Known> = [Given] extends [never] ? Given : Known;

/**
 * The relations to read: `true`, or the options for that relation.
 *
 * @category Relations
 */
export type Include<T extends TableMap, R, K> = {
  readonly [P in RelationNames<R, K>]?: true | FindOptions<T, R, TargetOf<R, K, P>>;
};

/**
 * A row to insert, with the new rows of its relations. Every column is optional, since a relation
 * may supply it.
 *
 * @category Relations
 */
export type NestedRow<T extends TableMap, R, K extends string> =
  & Omit<Written<InferUpdate<T[K]>, T[K]>, RelationNames<R, K>>
  & {
    readonly [P in RelationNames<R, K>]?:
      | (P extends keyof Written<InferUpdate<T[K]>, T[K]> ? Written<InferUpdate<T[K]>, T[K]>[P]
        : never)
      | (RelationAt<R, K, P> extends Relation<infer To, infer Kind>
        ? Kind extends "many" ? readonly NestedRow<T, R, To>[] : NestedRow<T, R, To> | null
        : never)
      | undefined;
  };

/**
 * A row with the relations that were asked for.
 *
 * @category Relations
 */
export type Loaded<T extends TableMap, R, K, O> = K extends string
  ? O extends { with: infer W } ? WithRelations<
      ChosenRow<InferSelect<T[K]>, O>,
      LoadedRelations<T, R, K, W> | NoneOf<W>,
      keyof RelationsOf<R, K> & keyof T[K]
    >
  : ChosenRow<InferSelect<T[K]>, O>
  : never;

/**
 * A row with its relations. Those named `Shared` replace the column of their name if they are read.
 *
 * @internal
 */
type WithRelations<Row, Related, Shared> = [Shared] extends [never] ? Row & Related
  : Related extends unknown ?
      & Omit<Row, keyof Related>
      & {
        [P in keyof Related]: P extends keyof Row
          ? Exclude<Related[P], undefined> | (undefined extends Related[P] ? Row[P] : never)
          : Related[P];
      }
  : never;

/**
 * A type if an option may be `undefined`, and otherwise `never`. The intersection lets the compiler
 * decide this by the constraint, where the option is a type parameter of the caller.
 *
 * @internal
 */
type IfMissing<Option, Result> = NotAny<Option> & undefined extends infer Missing
  ? Missing extends undefined ? Result : never
  : never;

/**
 * Leaves out `any`, which says nothing about an option.
 *
 * @internal
 */
type NotAny<Option> = 0 extends 1 & Option ? never : Option;

/**
 * The properties that a row lacks where an option is `undefined` as a whole.
 *
 * @internal
 */
type NoneOf<Option, Given = NonNullable<Option>> = IfMissing<
  Option,
  [Given] extends [never] ? unknown : { [P in keyof Given]: undefined }
>;

/**
 * An object in which some properties may be absent.
 *
 * @internal
 */
type WithOptional<Whole, Names> = [Names] extends [never] ? Whole
  : Omit<Whole, Names & keyof Whole> & Partial<Pick<Whole, Names & keyof Whole>>;

/**
 * The properties of an option that may be `undefined`.
 *
 * @internal
 */
type Unsure<Option> = { [P in keyof Option]-?: undefined extends Option[P] ? P : never }[
  keyof Option
];

/**
 * The list that an option such as `columns` may have.
 *
 * @internal
 */
type ListOf<O, Name extends string> = Name extends keyof O
  ? Exclude<Extract<O[Name], readonly unknown[]>, readonly [never]>
  : never;

/**
 * The names that some of the lists lack.
 *
 * @internal
 */
type Unlisted<Names, List> = List extends readonly unknown[] ? Exclude<Names, List[number]> : never;

/**
 * Whether a type is a union of several.
 *
 * @internal
 */
type IsUnion<One, All = One> = One extends unknown ? [All] extends [One] ? false : true : never;

/**
 * The names that `columns` leaves out in some cases. A single list is taken at its word, without a
 * look at its names, which may be a type parameter of the caller.
 *
 * @internal
 */
type UnsureColumns<Names, O> = O extends { columns: infer List }
  ? true extends IsUnion<List> ? Unlisted<Names, ListOf<O, "columns">> : never
  : Unlisted<Names, ListOf<O, "columns">>;

/**
 * A row without the guarantee of the columns that `columns` or `omit` leave out in some cases. The
 * whole type {@linkcode FindOptions} says nothing, nor does an `omit` that may name any column.
 *
 * @internal
 */
type WithUnsureColumns<Chosen, Row, O> = "columns" | "omit" | "withDeleted" extends keyof O ? Chosen
  : WithOptional<
    Chosen,
    & keyof Chosen
    & (
      | UnsureColumns<keyof Chosen, O>
      | (O extends { omit: readonly unknown[] } ? never
        : keyof Row extends ListOf<O, "omit">[number] ? never
        : ListOf<O, "omit">[number])
    )
  >;

/**
 * The counts that were asked for. A row has `_count` only if there is at least one.
 *
 * @internal
 */
type Counted<C> = {
  _count:
    | { -readonly [P in keyof C]: Asked<C[P], number> }
    | IfMissing<
      C[keyof C],
      C extends unknown ? keyof C extends Unsure<C> ? undefined : never : never
    >;
};

/**
 * A row with the columns, the counts and the computed properties that were asked for. A property
 * that the options ask for only under a condition may be `undefined`.
 *
 * @category Relations
 */
export type ChosenRow<Row, O> =
  & WithUnsureColumns<
    O extends { omit: readonly (infer X)[] } ? Pick<
        Row,
        Exclude<O extends { columns: readonly (infer C)[] } ? C & keyof Row : keyof Row, X>
      >
      : O extends { columns: readonly (infer C)[] } ? Pick<Row, C & keyof Row>
      : Row,
    Row,
    O
  >
  & (O extends { count: infer C } ? Counted<C> : unknown)
  & (O extends { computed: infer C } ? Computed<C> : unknown);

/**
 * The computed properties, which may be `undefined` as a whole.
 *
 * @internal
 */
type Computed<C> = { -readonly [P in keyof C]: ValueOf<C[P]> } | NoneOf<C>;

/**
 * The relations that were asked for: a row or null, or a list. A relation is `undefined` where its
 * option is.
 *
 * @category Relations
 */
export type LoadedRelations<T extends TableMap, R, K, W> = {
  [P in keyof W]: Asked<
    W[P],
    RelationAt<R, K, P> extends Relation<infer To, infer Kind>
      ? Kind extends "many" ? Loaded<T, R, To, NonNullable<W[P]>>[]
      : RelationAt<R, K, P> extends { required: true } ? Loaded<T, R, To, NonNullable<W[P]>>
      : Loaded<T, R, To, NonNullable<W[P]>> | null
      : never
  >;
};

/**
 * The value that an option asks for, or `undefined` where the option is.
 *
 * @internal
 */
type Asked<Option, Value> = Option extends undefined ? IfMissing<Option, undefined> : Value;
