import type { TableBase } from "./table.ts";
import type { ColumnDefinition } from "./column.ts";
import type { StoredColumn } from "./sql.ts";
import type { ValueKind } from "./values/value_kind.ts";

/**
 * A value as a driver takes and gives it.
 *
 * @category Drivers
 */
export type DriverValue =
  | null
  | string
  | number
  | bigint
  | boolean
  | Uint8Array<ArrayBuffer>;

/**
 * The text that goes before and after an expression to wrap it.
 *
 * @category Drivers
 */
export type Wrapping = readonly [before: string, after: string];

/**
 * How JSON is read. `column` is an expression of kind `json`, `path` names and indexes.
 *
 * @category Drivers
 */
export interface JsonDialect {
  /** A part as JSON. */
  value(column: string, path: readonly (string | number)[]): string;
  /** A part as text: a string without its quotes; NULL for JSON's null. */
  text(column: string, path: readonly (string | number)[]): string;
  /** A number as a double; NULL for everything else. */
  number(column: string, path: readonly (string | number)[]): string;
  /** Whether the part is there. */
  has(column: string, path: readonly (string | number)[]): string;
  /** How many elements an array has; NULL for everything else. */
  length(column: string, path: readonly (string | number)[]): string;
  /**
   * The text before, between and after two JSON values that tests whether the first contains the
   * second.
   */
  readonly contains: readonly [before: string, between: string, after: string];
}

/**
 * The checks of one database for values that other programs wrote.
 *
 * @internal
 */
export interface StoredValueChecks {
  /** Counts the writes that may store anything. */
  foreignWrites: number;
  /** Counts the builders' changes. */
  ownWrites: number;
  /** Finds the columns that need normalizing. `read` returns the first row of a query. */
  find(
    dialect: Dialect,
    columns: readonly StoredColumn[],
    read: (text: string) => Promise<DriverValue[] | undefined>,
  ): StoredColumn[] | Promise<StoredColumn[]>;
}

/**
 * The SQL syntax and the value formats of one kind of database.
 *
 * @category Drivers
 */
export interface Dialect {
  /** `sqlite` or `postgres`. */
  readonly name: string;
  /** The most parameters that one statement may have. */
  readonly maxParameters: number;
  /** Whether a row can be locked by a SELECT; where not, locking clauses are left out. */
  readonly hasRowLocks: boolean;
  /**
   * The placeholder of the parameter with this number, counted from 1. `loose` is the kind of a
   * value that stands where nothing else says its type.
   */
  placeholder(number: number, loose: ValueKind | undefined, content: unknown): string;
  /** Quotes a name, and escapes any quotes in it. */
  identifier(name: string): string;
  /** A value within a statement that can have no parameters. */
  literal(content: DriverValue): string;
  /** The column type for values of this kind, with a decimal's precision and scale. */
  typeName(kind: ValueKind, precision?: number, scale?: number): string;
  /** The type for text with a maximum length, if the database has one. */
  varchar?(length: number): string;
  /** The type to cast to for values of this kind. */
  castName(kind: ValueKind): string;
  /** The clause that makes an integer primary key auto-increment. */
  readonly identity: string;
  /** Whether an integer key of this type takes the `identity` clause. */
  numbersItself(databaseType: string): boolean;
  /** Whether it has enums of its own. */
  readonly hasEnums: boolean;
  /**
   * The statement that advances an auto-increment key past its largest stored value; `undefined` if
   * the database does that by itself.
   */
  advanceIdentity(table: string, column: string, schema?: string): string | undefined;
  /** The word after the expression of a generated column. */
  generated(stored: boolean): string;
  /** Encodes a value for the driver. It is never called with `null`. */
  encode(kind: ValueKind, value: unknown): DriverValue;
  /** Encodes a list of values as one parameter, for {@linkcode membership}. */
  encodeList(kind: ValueKind, values: readonly unknown[]): DriverValue;
  /**
   * Decodes a value from the driver. It is never called with `null`. `scale` is that of its column,
   * for a decimal.
   */
  decode(kind: ValueKind, value: unknown, scale?: number): unknown;
  /**
   * Whether the driver gives values of this kind as a program sees them; `wide` as in a query,
   * `declared` for a column rather than an expression.
   */
  isPlain(kind: ValueKind, wide: boolean, declared: boolean): boolean;
  /**
   * The JavaScript type that a value of a plain kind must have, if the database does not enforce
   * it: any other is decoded, or refused.
   */
  plainType?(kind: ValueKind): "number" | "string" | "boolean" | undefined;
  /**
   * The condition that a stored value is in another program's format, which would compare wrongly;
   * `undefined` if all formats of this kind compare correctly.
   */
  foreign?(kind: ValueKind, value: string, scale?: number): string | undefined;
  /**
   * The wrapping that converts a value in any readable format to the one that compares correctly.
   */
  foreignKey?(kind: ValueKind, scale?: number): Wrapping | undefined;
  /**
   * Returns the checks for values in other programs' formats. A database and its transactions pass
   * the same object.
   */
  storedValueChecks?(database: object): StoredValueChecks;
  /** Converts text that is assigned to a column of numbers or booleans, where the database does not. */
  fromText?(table: string, column: string, kind: ValueKind): Wrapping;
  /** The comment that records a column's kind, where its type does not tell it. */
  kindComment?(definition: ColumnDefinition, type: string): string;
  /** The comment that marks a table whose columns have such comments. */
  kindsMark?(): string;
  /** The text after an expression that tests whether it is in a list parameter. */
  membership(kind: ValueKind, negated: boolean, placeholder: string): string;
  /**
   * The wrapping that makes values of this kind compare, sort and group by value; `undefined` if
   * they need none.
   */
  comparable(kind: ValueKind): Wrapping | undefined;
  /**
   * The wrapping that makes values of this kind sort, where {@linkcode comparable} only tells
   * whether they are equal.
   */
  sortable?(kind: ValueKind): Wrapping | undefined;
  /** Rewrites the texts of a template with decimals, where these do not compare by themselves. */
  decimalTemplate?(strings: readonly string[], isDecimal: readonly boolean[]): string[];
  /** Refuses SQL that may not give PostgreSQL's result. */
  onDifference?(place: string, reason: string): void;
  /** The wrapping that aggregates an expression of this kind. */
  aggregate(name: "sum" | "avg" | "min" | "max", kind: ValueKind | undefined): Wrapping;
  /**
   * The text before, between and after the operands of arithmetic on this kind; `undefined` for the
   * plain operator.
   */
  arithmetic?(
    operator: "+" | "-" | "*" | "/",
    kind: ValueKind | undefined,
  ): readonly [before: string, between: string, after: string] | undefined;
  /**
   * The wrapping that fits a decimal to a column's precision and scale, where the column does
   * not do so by itself; too many digits are an error.
   */
  fitting?(precision: number, scale: number): Wrapping;
  /**
   * Converts an expression to the form that is stored in a schema, which other programs also read.
   * It refuses an expression that has no such form.
   */
  schemaText?(expression: string): string;
  /** The text before, between and after the operands of `LIKE`. */
  like(insensitive: boolean): readonly [before: string, between: string, after: string];
  /** A faster form of `like()` or `ilike()` for a column, which it may name again. Definitions do not use it. */
  readonly fastLike?:
    | ((column: string, ignoresCase: boolean) => readonly [string, string, string])
    | undefined;
  /**
   * The clause that sorts NULL last in ascending order and first in descending order; empty if that
   * is the default.
   */
  nullOrder(direction: "ASC" | "DESC"): string;
  /** Whether ON CONFLICT DO UPDATE must name its columns. */
  readonly conflictNeedsColumns: boolean;
  /**
   * Reads the expressions of a table's defaults, if a row of an insert cannot have `DEFAULT` in place
   * of a value. Returns a function that gives the expression for a column's name.
   */
  readDefaults?(
    table: { name: string; schema?: string | undefined },
    read: (text: string, parameters: DriverValue[]) => Promise<DriverValue[][]>,
  ): Promise<(column: string) => string>;
  /** The expression of the present moment, as a timestamp is stored. */
  readonly now: string;
  /**
   * The current time for a column of milliseconds, if the database's clock is finer: one expression
   * to store, and one to compare with.
   */
  readonly nowInMilliseconds?: Readonly<Record<"stored" | "compared", string>>;
  /** The query that gives a row if there is a table of the name that is its parameter. */
  readonly hasTable: string;
  /** Like `hasTable`, with a schema as the second parameter. */
  readonly hasTableInSchema?: string;
  /** The present moment for a column of this kind, where that is not `now`. */
  nowAs?(kind: ValueKind): string | undefined;
  /** The query that gives the names of the columns of the table whose name is its parameter. */
  readonly columnNames: string;
  /** The statement that starts a transaction. */
  begin(options: {
    /** The isolation level. @default {the server's setting} */
    isolation?: string;
    /** Whether the transaction only reads. @default {false} */
    readOnly?: boolean;
  }): string;
  /** The statement that allows writes again after a read-only transaction, where its end does not. */
  readonly allowWrites?: string;
  /** The clause that stands for no limit where an offset needs one; empty where it does not. */
  readonly noLimit: string;
  /** The prefix that makes a statement return its query plan. */
  readonly explain: string;
  /**
   * Reads the rows of `explain` as a plan: one line for each step, indented by two spaces for each
   * level.
   */
  readPlan(rows: readonly (readonly DriverValue[])[]): string[];
  /** How JSON is read. */
  readonly json: JsonDialect;
  /** The statements that create tables with their indexes, in an order that works. */
  createTables(tables: readonly TableBase[], options?: {
    /** Whether the tables are only described, and so may have what new ones cannot. @default {false} */
    isTrial?: boolean;
  }): string[];
  /** The statements that keep new views within the policies of tables that exist already. */
  guardViews?(models: readonly TableBase[]): string[];
}
