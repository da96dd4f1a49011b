import { getOrInsert } from "../_internal/get_or_insert.ts";
import { checkOptions, oneOf } from "../_internal/options.ts";
import { containsSum, markFraction, markSum } from "./values/integer_sums.ts";
import { REFERENCE_RULES } from "./_options.ts";
import { BAD_QUERY, guarding } from "./base/options.ts";
import type { AlsoTaken } from "./values/temporal.ts";
import { Column, ColumnBuilder, type InsertMode, type ReferenceOptions } from "./column.ts";
import { noteTable } from "./columns/bare_names.ts";
import { DECLARED_TABLES } from "./columns/references.ts";
import { DatabaseError } from "./errors.ts";
import type { Order } from "./expressions/order.ts";
import { AS_SOURCE, describe, identifier, type Sql, sql, type SqlChunk } from "./sql.ts";
import { withValuesOf } from "./values/units.ts";

/**
 * The property under which a table keeps its description, out of the way of the columns' names.
 *
 * @category Tables and columns
 */
export const TABLE: unique symbol = Symbol("table");

/**
 * The columns of a table as they are declared.
 *
 * @category Tables and columns
 */
export type ColumnMap = { [name: string]: ColumnBuilder<unknown, InsertMode> };

/**
 * An index.
 *
 * @category Tables and columns
 */
export interface IndexDefinition {
  /**
   * Its name. An index on an expression needs one.
   *
   * @default {made of the names of the table and the columns}
   */
  name?: string;
  /**
   * Its columns or expressions, each with an order if it needs one: `desc(t.createdAt)`. On
   * PostgreSQL, plain SQL may end in an operator class: ``sql`${t.title} gin_trgm_ops` ``.
   */
  columns: readonly (Sql | Order)[];
  /** Whether it is a unique index. */
  unique?: boolean;
  /** The condition of a partial index. */
  where?: Sql;
  /**
   * PostgreSQL's index method, such as `gin` or `brin`. SQLite makes an ordinary index.
   *
   * @default {"btree"}
   */
  using?: string;
  /** Further columns that PostgreSQL stores in the index. SQLite leaves them out. @default {none} */
  include?: readonly Column[];
  /**
   * Makes a generated migration build it without blocking writes to an existing table of
   * PostgreSQL, after the migration's other changes are committed.
   *
   * @default {false}
   */
  concurrently?: boolean;
}

/**
 * The privileges of PostgreSQL's roles on a table or a view, by the roles' names. `public` is every
 * role.
 *
 * @category Tables and columns
 */
export type Grants = Readonly<
  Record<
    string,
    readonly ("select" | "insert" | "update" | "delete" | "truncate" | "references" | "trigger")[]
  >
>;

/**
 * A foreign key of several columns.
 *
 * @category Tables and columns
 */
export interface ForeignKeyDefinition {
  /** The columns in this table. */
  columns: readonly Column[];
  /**
   * The referenced columns, one for each of `columns`. A function, since tables may point at each
   * other.
   */
  references: () => readonly Column[];
  /** How it behaves. */
  options?: ReferenceOptions;
}

/**
 * A policy of row-level security, as {@linkcode policy} makes it.
 *
 * @category Tables and columns
 */
export interface Policy {
  /** Its name, which is unique within its table. */
  readonly name: string;
  /** Returns the clauses that follow the table's name in its `CREATE POLICY`. */
  clauses(): Sql;
}

/**
 * Options of a view on PostgreSQL. If one is left out, migrations keep what the database has, unless
 * an earlier model turned it on. SQLite ignores `grants` and refuses the others; see
 * {@linkcode allowUnguarded}.
 *
 * @category Tables and columns
 */
export interface ViewOptions {
  /**
   * Applies the privileges and policies of the role that reads the view. Otherwise those of its
   * owner apply, who usually sees every row. Needs PostgreSQL 15.
   *
   * @default {on if the view reads a table with row-level security, also through another view}
   */
  securityInvoker?: boolean;
  /**
   * Filters the view's rows before a query's own functions can see them.
   *
   * @default {as the database has it}
   */
  securityBarrier?: boolean;
  /**
   * Refuses to write a row that the view would not show: by its own condition (`local`), or also by
   * those of the views that it reads (`cascaded`).
   *
   * @default {as the database has it}
   */
  checkOption?: "local" | "cascaded" | false;
  /** The privileges to grant; see {@linkcode TableOptions.grants}. @default {none} */
  grants?: Grants;
}

/**
 * Options that apply to a whole table.
 *
 * @category Tables and columns
 */
export interface TableOptions {
  /**
   * The schema that holds the table, such as `auth` for `auth.users`. On SQLite, the name of an
   * attached database.
   *
   * @default {the connection's schema}
   */
  schema?: string;
  /**
   * The primary key, where it has several columns.
   *
   * @default {the column with `primaryKey()`, if any}
   */
  primaryKey?: readonly Column[];
  /** Unique constraints, each a list of columns. @default {none} */
  uniques?: readonly (readonly Column[])[];
  /** The indexes. @default {none} */
  indexes?: readonly IndexDefinition[];
  /** Conditions by their constraint's name. @default {none} */
  checks?: Readonly<Record<string, Sql>>;
  /** Foreign keys of several columns. @default {none} */
  foreignKeys?: readonly ForeignKeyDefinition[];
  /**
   * A timestamp column that a delete sets instead of removing the row. Selects, updates and
   * deletes then leave out such rows.
   *
   * @default {a delete removes the row}
   */
  softDelete?: Column;
  /** An integer column that every update adds one to. @default {none} */
  version?: Column;
  /**
   * Turns PostgreSQL's row-level security on or off. While it is on, a role reaches only the rows
   * that a policy allows. SQLite refuses it; see {@linkcode allowUnguarded}.
   *
   * @default {on with `policies` or `forceRowSecurity`, and otherwise as the database has it}
   */
  rowSecurity?: boolean;
  /**
   * Applies row-level security to the table's owner too. A superuser always bypasses it.
   *
   * @default {as the database has it}
   */
  forceRowSecurity?: boolean;
  /** The table's policies. Migrations keep further ones that were written by hand. @default {none} */
  policies?: readonly Policy[];
  /**
   * The privileges to grant on PostgreSQL: `{ app: ["select", "insert"] }`. The roles must exist.
   * Migrations revoke only what a model once granted. SQLite has no roles, and ignores this.
   *
   * @default {none}
   */
  grants?: Grants;
}

/**
 * The description of a table, of an alias of one, or of a subquery.
 *
 * @category Tables and columns
 */
export interface TableInfo {
  /** The name in the database. */
  readonly name: string;
  /** The name in the statement: the alias where there is one. */
  readonly alias: string;
  /** The columns by their properties' names. */
  readonly columns: ReadonlyMap<string, Column>;
  /** The options that apply to the whole table. */
  readonly options: TableOptions;
  /** The query behind it, if it is not a table. */
  readonly source?: Sql;
  /** Whether that query reads itself. */
  readonly recursive?: boolean;
  /** Set for a view: its query, unless it is managed elsewhere. */
  readonly view?: { readonly query: Sql | undefined; readonly options?: ViewOptions | undefined };
  /** Whether SQLite may create it without its guards. */
  readonly allowsUnguarded?: boolean;
}

/**
 * The base type of all tables, whatever their columns.
 *
 * @category Tables and columns
 */
export interface TableBase<N extends string = string, C extends ColumnMap = ColumnMap> {
  /** The description. */
  readonly [TABLE]: TableInfo & { readonly types?: { readonly name: N; readonly columns: C } };
}

/**
 * A table: each column is a property. Annotate a model that you publish with it:
 * `Table<"users", { id: ColumnBuilder<number, "default">; name: ColumnBuilder<string, "required"> }>`.
 *
 * @category Tables and columns
 */
export type Table<N extends string, C extends ColumnMap> =
  & TableBase<N, C>
  & { readonly [K in keyof C]: Column<C[K]["valueType"], N, AlsoTaken<C[K]>> };

/**
 * A table's name as a type.
 *
 * @category Tables and columns
 */
export type NameOf<T extends TableBase> = T extends TableBase<infer N, ColumnMap> ? N : never;

/**
 * The declared columns of a table.
 *
 * @category Tables and columns
 */
export type ColumnsOf<T extends TableBase> = T extends TableBase<string, infer C> ? C : never;

/**
 * A row of a table as a select gives it.
 *
 * @category Tables and columns
 */
export type InferSelect<T extends TableBase> = RowOf<ColumnsOf<T>>;

/**
 * A row of these columns.
 *
 * @category Tables and columns
 */
export type RowOf<C extends ColumnMap> = { [K in keyof C]: C[K]["valueType"] };

/**
 * The names of the columns that have this {@linkcode InsertMode}.
 *
 * @category Tables and columns
 */
export type KeysOf<C extends ColumnMap, M extends InsertMode> = {
  [K in keyof C]: C[K]["insertMode"] extends M ? K : never;
}[keyof C];

/**
 * A row of these columns as an insert takes it. Each value may also be an `Expression`.
 *
 * @category Tables and columns
 */
export type InsertOf<C extends ColumnMap, Expression = Sql> =
  & { [K in KeysOf<C, "required">]: C[K]["valueType"] | Expression }
  & { [K in KeysOf<C, "optional" | "default">]?: C[K]["valueType"] | Expression };

/**
 * The values of a new row of a table. An insert also takes expressions: see {@linkcode InsertOf}.
 *
 * @category Tables and columns
 */
export type InferInsert<T extends TableBase> = InsertOf<ColumnsOf<T>, never>;

/**
 * New values of these columns.
 *
 * @category Tables and columns
 */
export type UpdateOf<C extends ColumnMap> = {
  [K in KeysOf<C, "required" | "optional" | "default">]?: C[K]["valueType"] | Sql;
};

/**
 * The values that an update of a table may set.
 *
 * @category Tables and columns
 */
export type InferUpdate<T extends TableBase> = UpdateOf<ColumnsOf<T>>;

/**
 * The values of an insert or an update, with the other types that the table's columns take.
 *
 * @internal
 */
export type Written<Values, T extends TableBase> =
  | OrUndefined<Values>
  | OrUndefined<
    { [K in keyof Values]: Values[K] | AlsoTaken<ColumnsOf<T>[K & keyof ColumnsOf<T>]> }
  >;

/**
 * Values whose optional properties may be `undefined`, also under `exactOptionalPropertyTypes`.
 *
 * @internal
 */
export type OrUndefined<Values> =
  | Values
  | { [K in keyof Values]: Values[K] | (undefined extends Values[K] ? undefined : never) };

/**
 * The columns as the options of their table get them, each with its property's name in its type.
 *
 * @internal
 */
type KeyedColumns<N extends string, C extends ColumnMap> = {
  readonly [K in keyof C]: Column<C[K]["valueType"], N, AlsoTaken<C[K]>> & { readonly key: K };
};

/**
 * The columns of a table whose options make those named `F` foreign keys, which are never numbered.
 *
 * @internal
 */
type WithReferences<C extends ColumnMap, F> = [F] extends [never] ? C : string extends F ? C : {
  [K in keyof C]: [K, C[K]["keyRole"]] extends [F, "numbered"]
    ? ColumnBuilder<C[K]["valueType"], "required">
    : C[K];
};

const PRIVILEGES = ["select", "insert", "update", "delete", "truncate", "references", "trigger"];

/** The rule of the option `grants`. */
export const GRANTS_RULE = {
  expected: 'lists of privileges by role, such as { app: ["select", "insert"] }',
  test: (grants: unknown): boolean =>
    typeof grants === "object" && grants !== null && !Array.isArray(grants) &&
    Object.values(grants).every((list) =>
      Array.isArray(list) && list.every((privilege) => PRIVILEGES.includes(privilege))
    ),
} as const;

const TABLE_RULES = {
  schema: "string",
  primaryKey: "array",
  uniques: "array",
  indexes: "array",
  checks: "object",
  foreignKeys: "array",
  softDelete: "object",
  version: "object",
  rowSecurity: "boolean",
  forceRowSecurity: "boolean",
  grants: GRANTS_RULE,
  policies: {
    expected: "a list of what policy() returns",
    test: (list: unknown) =>
      Array.isArray(list) && list.every((entry) => typeof entry?.clauses === "function"),
  },
} as const;
const TABLE_POLICY = guarding(
  "softDelete",
  "version",
  "rowSecurity",
  "forceRowSecurity",
  "policies",
);
const INDEX_RULES = {
  name: "string",
  columns: "array",
  unique: "boolean",
  where: "object",
  using: "string",
  include: "array",
  concurrently: "boolean",
} as const;
const FOREIGN_KEY_RULES = { columns: "array", references: "function", options: "object" } as const;

function checkTableOptions(name: string, given: TableOptions): TableOptions {
  const options = { ...checkOptions(`the table ${name}`, given, TABLE_RULES, TABLE_POLICY) };
  if (options.forceRowSecurity && options.rowSecurity === false) {
    throw new DatabaseError("bad_query", `Table ${name} forces row security, but turns it off`);
  }
  if (options.indexes) {
    options.indexes = options.indexes.map((index) =>
      checkOptions("an index", index, INDEX_RULES, BAD_QUERY)
    );
  }
  if (options.foreignKeys) {
    options.foreignKeys = options.foreignKeys.map((definition) => {
      const key = checkOptions("a foreign key", definition, FOREIGN_KEY_RULES, BAD_QUERY);
      const actions = checkOptions("a foreign key", key.options, REFERENCE_RULES, BAD_QUERY);
      return actions ? { ...key, options: actions } : key;
    });
  }
  return options;
}

/** drizzle also takes a function that returns the columns. */
function entriesOf<C extends ColumnMap>(name: string, columns: C): [string, C[string]][] {
  if (typeof columns !== "function") return Object.entries(columns) as [string, C[string]][];
  throw new DatabaseError("bad_query", `The table ${name} needs an object of columns`);
}

/** drizzle has a list in place of the options. */
function refuseList(name: string, options: TableOptions): TableOptions {
  if (!Array.isArray(options)) return options;
  throw new DatabaseError(
    "bad_query",
    `The options of the table ${name} are an object, not a list: ` +
      "write (t) => ({ primaryKey: [t.a, t.b], indexes: [{ columns: [t.c] }], checks: { name } })",
  );
}

function checkName(what: string, name: string): void {
  if (name === "" || name.includes("\0")) {
    throw new DatabaseError("bad_query", `A ${what}'s name must not be empty or hold NUL`);
  }
}

/**
 * Declares a table. It allocates one object for each column.
 *
 * Other programs may write to a SQLite file, so there a table's checks, defaults and generated
 * columns are translated into SQLite's own functions.
 *
 * - Decimals with a scale can be compared, added, subtracted, multiplied and rounded, up to 15
 *   digits. A quotient must be the last step, or be rounded. To ask for doubles, write
 *   `CAST(price AS REAL)`.
 * - Plain SQL can compare dates, times and intervals, subtract dates, and add days to a date.
 * - `dateAdd()` takes a constant interval, and neither it nor `dateTrunc()` takes a time zone.
 * - What could give another result than on PostgreSQL fails with `bad_query` when the table is
 *   created. SQL that is meant for SQLite alone is kept as written in `raw(…).reads("dynamic")`.
 * - `cast()` from text neither checks nor normalizes it, and `jsonText()` prints objects, arrays and
 *   huge numbers as SQLite does. A view cannot have `jsonText()`, or a cast from text to a time or an
 *   interval.
 * - `gt()` and the like on intervals or on timestamps in different formats, `jsonContains()`,
 *   `lower()`, `upper()` and `ilike()` without `{ unicode: false }`, and
 *   `like()` with a computed pattern need groundwork's own SQL functions. A new check or generated
 *   column with one of them is refused, since SQLite's tools could not restore its table from a dump.
 *   A check of intervals in plain SQL needs no function.
 *
 * @throws {DatabaseError} With code `bad_query` if a name is empty, two columns have one name, or
 * two primary keys are declared.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { eq, integer, memory, table, text } from "@groundwork/std/orm";
 *
 * const users = table("users", {
 *   id: integer().primaryKey(),
 *   name: text().notNull(),
 *   age: integer(),
 * });
 *
 * await using db = memory();
 * await db.createTables(users);
 * await db.insert(users).values([{ name: "Tom", age: 30 }, { name: "Sam" }]).run();
 * const found = await db.select().from(users).where(eq(users.name, "Tom")).first();
 * assertEquals(found, { id: 1, name: "Tom", age: 30 });
 * ```
 *
 * @category Start here
 */
export function table<const N extends string, C extends ColumnMap, F = never>(
  name: N,
  columns: C,
  options?: (
    table: KeyedColumns<N, C>,
  ) => TableOptions & {
    foreignKeys?: readonly { columns: readonly { readonly key: F & string }[] }[];
  },
): Table<N, WithReferences<C, F>> {
  checkName("table", name);
  const map = new Map<string, Column>();
  const names = new Set<string>();
  const origin = { name, schema: undefined as string | undefined };
  for (const [key, builder] of entriesOf(name, columns)) {
    if (!(builder instanceof ColumnBuilder)) {
      throw new DatabaseError(
        "bad_query",
        `${name}.${key} is not a column: call text(), integer() or the like`,
      );
    }
    const column = new Column(name, key, builder.definition, origin);
    checkName("column", column.name);
    if (names.has(column.name.toLowerCase())) {
      throw new DatabaseError("bad_query", `Table ${name} has two columns ${column.name}`);
    }
    names.add(column.name.toLowerCase());
    map.set(key, column);
  }
  const references = Object.fromEntries(map) as KeyedColumns<N, C>;
  const resolved = checkTableOptions(name, refuseList(name, options?.(references) ?? {}));
  origin.schema = resolved.schema;
  const own = [...map.values()].filter((column) => column.definition.primaryKey);
  if (own.length + (resolved.primaryKey === undefined ? 0 : 1) > 1) {
    throw new DatabaseError("bad_query", `Table ${name} has more than one primary key`);
  }

  const info = { name, alias: name, columns: map, options: resolved };
  DECLARED_TABLES.set(origin, info);
  return makeTable<N, WithReferences<C, F>>(info);
}

/**
 * Conventions that several tables share.
 *
 * @category Tables and columns
 */
export interface TableConventions {
  /** The spelling of columns' names in the database, unless `named()` gives one; the property's by default. */
  casing?: "snake_case" | "camelCase";
  /** The schema of the tables; see {@linkcode TableOptions.schema}. */
  schema?: string;
}

const CASINGS = {
  snake_case: (key: string) =>
    key.replaceAll(/(?<=[\p{Ll}\d])(?=\p{Lu})|(?<=\p{Lu})(?=\p{Lu}\p{Ll})/gu, "_").toLowerCase(),
  camelCase: (key: string) =>
    key.replaceAll(/(?<=[^_])_+(.)/gu, (_, next: string) => next.toUpperCase()),
};

/**
 * Makes a {@linkcode table} function that follows conventions.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { tableWith, text } from "@groundwork/std/orm";
 *
 * const table = tableWith({ casing: "snake_case" });
 * assertEquals(table("users", { avatarURL: text() }).avatarURL.name, "avatar_url");
 * ```
 *
 * @category Tables and columns
 */
export function tableWith(conventions: TableConventions): typeof table {
  const rules = { casing: oneOf(...Object.keys(CASINGS)), schema: "string" } as const;
  const { casing, ...shared } = checkOptions("tableWith()", conventions, rules, guarding("schema"));
  return (name, columns, options) => {
    const named = entriesOf(name, columns).map(([key, builder]) => [
      key,
      casing && builder instanceof ColumnBuilder
        ? builder.named(builder.definition.name ?? CASINGS[casing](key))
        : builder,
    ]);
    return table(
      name,
      Object.fromEntries(named) as typeof columns,
      (own) => ({ ...shared, ...refuseList(name, options?.(own) ?? {}) }) as never,
    );
  };
}

/** The description of a table; refuses anything else. */
export function infoOf(source: TableBase): TableInfo {
  const info = source?.[TABLE];
  if (info !== undefined) return info;
  throw new DatabaseError(
    "bad_query",
    `Expected a table, a view or a query named by as(), not ${describe(source)}`,
  );
}

/** Puts a description and its columns into one object. */
export function makeTable<N extends string, C extends ColumnMap>(info: TableInfo): Table<N, C> {
  const result: Record<string | symbol, unknown> = Object.create(null);
  for (const [key, column] of info.columns) result[key] = column;
  result[TABLE] = info;
  Object.defineProperty(result, AS_SOURCE, {
    value: () => info.recursive ? identifier(info.alias) : sourceSql(info),
  });
  return Object.freeze(result) as Table<N, C>;
}

/**
 * The same table under another name, to join it with itself.
 *
 * @example
 * ```ts
 * import { alias, eq, integer, memory, table, text } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * const staff = table("staff", { id: integer().primaryKey(), name: text(), bossId: integer() });
 * await using db = memory();
 * await db.createTables(staff);
 * await db.insert(staff).values([{ name: "Ada" }, { name: "Bob", bossId: 1 }]).run();
 *
 * const boss = alias(staff, "boss");
 * const pairs = db.select({ name: staff.name, boss: boss.name }).from(staff).innerJoin(
 *   boss,
 *   eq(staff.bossId, boss.id),
 * );
 * assertEquals(await pairs.find(), [{ name: "Bob", boss: "Ada" }]);
 * ```
 *
 * @category Tables and columns
 */
export function alias<const A extends string, T extends TableBase>(
  original: T,
  name: A,
): Table<A, ColumnsOf<T>> {
  checkName("table", name);
  const info = infoOf(original);
  const move = (column: Column) => new Column(name, column.key, column.definition, column.origin);
  const columns = new Map([...info.columns].map(([key, column]: [string, Sql]) => [
    key,
    column instanceof Column ? move(column) : computedColumn(name, key, column),
  ]));
  const { softDelete, version } = info.options;
  return makeTable({
    ...info,
    alias: name,
    columns,
    options: {
      ...info.options,
      ...(softDelete && { softDelete: move(softDelete) }),
      ...(version && { version: move(version) }),
    },
  });
}

/** A field of a named query that is not a table's column: less is known about what the driver gives for it. */
export function computedColumn(table: string, key: string, field: Sql): Column {
  const column = withValuesOf(field, identifier(table, key).chunks) as Column;
  markFraction(column, [field]);
  return containsSum(field) ? markSum(column) : column;
}

/** A table's name in the database, with its schema where it has one. */
export function nameOf({ name, options, columns }: TableInfo): Sql {
  const names = options.schema === undefined ? [name] : [options.schema, name];
  return noteTable(identifier(...names), columns);
}

const NAMED_TABLES = new WeakMap<SqlChunk & object, TableInfo>();

/** The models that a query reads. Those that it names in plain text are not among them. */
export function tablesReadBy({ chunks }: Sql): TableInfo[] {
  return chunks.flatMap((chunk) => typeof chunk === "object" && NAMED_TABLES.get(chunk) || []);
}

const SOURCES = new WeakMap<TableInfo, Sql>();

/** A table, or the query behind it, as a FROM names it. */
export function sourceSql(info: TableInfo): Sql {
  return getOrInsert(SOURCES, info, () => writeSource(info));
}

function writeSource(info: TableInfo): Sql {
  const name = noteTable(identifier(info.alias), info.columns);
  if (info.source !== undefined) return sql`(${info.source}) AS ${name}`;

  const stored = nameOf(info);
  NAMED_TABLES.set(stored.chunks[0] as SqlChunk & object, info);
  return info.alias === info.name ? stored : sql`${stored} AS ${name}`;
}

/** The columns of a table's primary key; empty where it has none. */
export function primaryKeyOf(info: TableInfo): readonly Column[] {
  if (info.options.primaryKey) {
    return info.options.primaryKey.map((column) => info.columns.get(column.key)!);
  }
  return [...info.columns.values()].filter((column) => column.definition.primaryKey);
}
