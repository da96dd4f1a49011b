import { checkOptions, oneOf } from "../_internal/options.ts";
import { refuseMembers } from "../_internal/refuse_members.ts";
import type { StandardSchema } from "../_internal/standard_schema.ts";
import { noteColumn } from "./columns/bare_names.ts";
import { readColumnArguments } from "./columns/column_arguments.ts";
import { MISSING_IN_COLUMN } from "./base/missing_members.ts";
import { REFERENCE_RULES } from "./_options.ts";
import { BAD_QUERY } from "./base/options.ts";
import { type MappingOptions, readMapping, scaledColumnCodec } from "./columns/mapping_options.ts";
import { declaredMapping, type Mapping, withMapping } from "./values/mappings.ts";
import type { TemporalValue } from "./values/temporal.ts";
import { TIMESTAMP_FORMATS } from "./values/times.ts";
import type { ScalarKind, ValueKind } from "./values/value_kind.ts";
import { DatabaseError } from "./errors.ts";
import { type Codec, Sql, type StoredColumn, type TableName } from "./sql.ts";
import { DECLARED_VIEWS } from "./values/scales.ts";

/**
 * The values that an insert may give a column: nothing or NULL (`optional`), always a value (`required`),
 * a value or else the default (`default`), never anything (`never`: the database computes it).
 *
 * @category Tables and columns
 */
export type InsertMode = "optional" | "required" | "default" | "never";

/**
 * The part that a column has in keys, as far as it decides whether an insert must give a value: the
 * database numbers it, or it refers to another column.
 *
 * @category Tables and columns
 */
export type KeyRole = "numbered" | "reference" | "none";

/**
 * The action on a row when the row that it references is updated or deleted.
 *
 * @category Tables and columns
 */
export type ReferentialAction = "cascade" | "restrict" | "set null" | "set default" | "no action";

/**
 * Options of a foreign key.
 *
 * @category Tables and columns
 */
export interface ReferenceOptions {
  /** The action when the referenced row is deleted. @default {"no action"} */
  onDelete?: ReferentialAction;
  /** The action when the referenced key changes. @default {"no action"} */
  onUpdate?: ReferentialAction;
  /**
   * Lets a row refer to another tenant's row. Otherwise, if policies confine both tables by the same
   * setting, creating or migrating them fails with `bad_query` unless the key pairs their tenant
   * columns.
   *
   * @default {false}
   */
  acrossTenants?: boolean;
}

/**
 * Everything a column's declaration said.
 *
 * @category Tables and columns
 */
export interface ColumnDefinition {
  /** How values are stored and read. */
  readonly kind: ValueKind;
  /** The name in the database, where it differs from the property's. */
  readonly name?: string;
  /** Whether NULL is refused. */
  readonly notNull?: boolean;
  /** Whether it is the primary key by itself. */
  readonly primaryKey?: boolean;
  /** Whether values are unique. */
  readonly unique?: boolean;
  /** A constant or an expression that the database puts in. */
  readonly default?: unknown;
  /** Computes the value for an insert that omits the column. */
  readonly makeDefault?: () => unknown;
  /** Computes the value for an update that omits the column. */
  readonly makeOnUpdate?: () => unknown;
  /** The column that this one points at; a function, since tables may point at each other. */
  readonly references?: () => Column;
  /** How the reference behaves. */
  readonly referenceOptions?: ReferenceOptions;
  /** A condition on the column. */
  readonly check?: Sql;
  /** The expression of a generated column. */
  readonly generated?: Sql;
  /** Whether a generated column is stored rather than computed at each read. */
  readonly stored?: boolean;
  /** The only values allowed. */
  readonly values?: readonly string[];
  /** How many digits a decimal may have, before and after the point together. */
  readonly precision?: number;
  /** How many of a decimal's digits are after the point. */
  readonly scale?: number;
  /** How many characters a text may have. */
  readonly length?: number;
  /** The type in the database, where it is not the kind's own. */
  readonly databaseType?: string;
  /** The name of its collation, if the model names one. */
  readonly collation?: string;
  /** The conversion to a type of the program's. */
  readonly codec?: Codec;
  /** The validator of a JSON value, for `insertSchema()` and `updateSchema()`. */
  readonly validator?: StandardSchema;
}

/**
 * The declaration of a column, immutable: each method returns a new one. `T` is the type that a
 * select gives, `M` what an insert must provide, `Also` the other values that the column takes, and
 * `Role` its part in keys.
 *
 * @example
 * ```ts
 * import {
 *   bigint,
 *   blob,
 *   boolean,
 *   dynamic,
 *   enumeration,
 *   integer,
 *   json,
 *   memory,
 *   numeric,
 *   real,
 *   table,
 *   text,
 *   uuid,
 *   varchar,
 * } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * const products = table("products", {
 *   id: integer().primaryKey(),
 *   key: uuid().defaultWith(() => crypto.randomUUID()),
 *   name: text().notNull(),
 *   code: varchar(8).unique(),
 *   size: enumeration("small", "large"),
 *   price: numeric(10, 2),
 *   weight: real(),
 *   views: bigint().default(0n),
 *   isListed: boolean("is_listed").default(true),
 *   photo: blob(),
 *   tags: json<string[]>(),
 *   extra: dynamic(),
 * });
 * await using db = memory();
 * await db.createTables(products);
 *
 * const row = await db.insert(products).values({ name: "Tea", price: "4.5" }).returning().first();
 * assertEquals([row?.price, row?.views, row?.isListed], ["4.50", 0n, true]);
 * ```
 *
 * @category Tables and columns
 */
export class ColumnBuilder<
  out T = unknown,
  out M extends InsertMode = InsertMode,
  Also = never,
  out Role extends KeyRole = KeyRole,
> {
  /** Never set: it carries the type only. */
  declare readonly valueType: T;
  /** Never set: it carries the type only. */
  declare readonly insertMode: M;
  /** Never set: it carries the type only. As a method's parameter, it never blocks an assignment. */
  declare readonly alsoTakes: { value(value: Also): void };
  /** Never set: it carries the type only. */
  declare readonly keyRole: Role;
  /** What was declared. */
  readonly definition: ColumnDefinition;

  /** Makes a declaration; programs call {@linkcode integer}, {@linkcode text} and so on. */
  constructor(definition: ColumnDefinition) {
    this.definition = definition;
  }

  #with<U, N extends InsertMode, A, R extends KeyRole>(
    more: Partial<ColumnDefinition>,
  ): ColumnBuilder<U, N, A, R> {
    return new ColumnBuilder<U, N, A, R>({ ...this.definition, ...more });
  }

  /**
   * Gives the column another name in the database.
   *
   * @example
   * ```ts
   * import { table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { email: text().named("mail") });
   * assertEquals(users.email.name, "mail");
   * ```
   */
  named(name: string): ColumnBuilder<T, M, Also, Role> {
    return this.#with({ name });
  }

  /**
   * Makes the column an array of its type. SQLite keeps it as JSON.
   *
   * @example
   * ```ts
   * import { open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const notes = table("notes", {
   *   tags: text().array(),
   * });
   * await using db = open("sqlite::memory:");
   * await db.createTables(notes);
   *
   * const note = await db.insert(notes).values({ tags: ["a", "b"] }).returning().first();
   * assertEquals(note?.tags, ["a", "b"]);
   * ```
   */
  array(): ColumnBuilder<
    NonNullable<T>[] | Extract<T, null>,
    M,
    [Also] extends [never] ? never : (NonNullable<T> | Also)[]
  > {
    const { kind, databaseType, codec } = this.definition;
    if (kind.endsWith("[]") || kind === "dynamic") {
      throw new DatabaseError("bad_query", `There are no arrays of ${kind}`);
    }
    const each = (convert: Codec["read"]) => (list: unknown[]) =>
      list.map((one) => one === null ? null : convert(one));
    const listCodec = codec &&
      withMapping({ read: each(codec.read), write: each(codec.write) }, declaredMapping(codec));
    return this.#with({
      kind: `${kind as Exclude<ScalarKind, "dynamic">}[]`,
      ...(databaseType !== undefined && { databaseType: `${databaseType}[]` }),
      ...(listCodec && { codec: listCodec }),
    });
  }

  /**
   * Gives the column a type of the program's, in rows, conditions and defaults:
   * `text().mapped({ read: (text) => new URL(text), write: (url) => url.href })`.
   *
   * The column can be read, written and tested for equality. Order and arithmetic fail with
   * `bad_query`, unless the options declare them. For the stored values, use {@linkcode Sql.reads}.
   *
   * @example
   * ```ts
   * import { open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const notes = table("notes", {
   *   url: text().mapped({ read: (text) => new URL(text), write: (url) => url.href }),
   * });
   * await using db = open("sqlite::memory:");
   * await db.createTables(notes);
   *
   * const note = await db.insert(notes).values({ url: new URL("a:b") }).returning().first();
   * assertEquals(note?.url?.protocol, "a:");
   * ```
   */
  mapped<U>(
    codec: Codec<U, NonNullable<T>>,
    options: MappingOptions = {},
  ): ColumnBuilder<U | Extract<T, null>, M, never, Role> {
    if (typeof codec?.read !== "function" || typeof codec.write !== "function") {
      throw new DatabaseError("bad_query", "mapped() takes the functions read and write");
    }

    const bound = { read: codec.read.bind(codec), write: codec.write.bind(codec) };
    return this.#withCodec(bound, { ...readMapping(this.definition.kind, options), source: codec });
  }

  /**
   * Stores `scale` times the program's number, such as cents for euros. A column of integers rounds
   * the product. Conditions and arithmetic are in the program's unit.
   *
   * @throws {DatabaseError} With code `bad_query` unless the column has numbers, and the scale is
   * above 0.
   *
   * @example
   * ```ts
   * import { integer, memory, sql, table } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const teas = table("teas", { price: integer().scaled(100) });
   * await using db = memory();
   * await db.createTables(teas);
   * await db.insert(teas).values({ price: 19.99 }).run();
   *
   * assertEquals(await db.query(sql`SELECT price FROM teas`), [{ price: 1999 }]);
   * ```
   */
  scaled(scale: number): ColumnBuilder<number | Extract<T, null>, M, never, Role> {
    const { kind } = this.definition;
    const mapping = readMapping(kind, { scale: scale ?? NaN });
    return this.#withCodec(scaledColumnCodec(kind, scale), { ...mapping, isNumber: true });
  }

  #withCodec<U>(codec: Codec, mapping: Mapping): ColumnBuilder<U, M, never, Role> {
    const { codec: earlier, default: preset, makeDefault } = this.definition;
    if ((earlier ?? preset ?? makeDefault) !== undefined) {
      throw new DatabaseError(
        "bad_query",
        "mapped() or scaled() is called once, before any default",
      );
    }
    return this.#with({ codec: withMapping(codec, mapping) });
  }

  /**
   * Gives a `json()` column a synchronous [Standard Schema](https://standardschema.dev), such as one
   * of zod, and the type of its output. `insertSchema()` and `updateSchema()` run it; inserts and
   * selects do not.
   *
   * @throws {DatabaseError} With code `bad_query` unless it is called on `json()`, before `array()`
   * and `mapped()`.
   *
   * @example
   * ```ts
   * import { insertSchema, json, table } from "@groundwork/std/orm";
   * import { JsonSchema } from "@groundwork/std/parser/json";
   * import { assertEquals } from "@std/assert";
   *
   * const Seats = JsonSchema.strict({ type: "array", items: { type: "integer" } });
   * const rooms = table("rooms", { seats: json().validatedBy(Seats) });
   * const { issues } = insertSchema(rooms)["~standard"].validate({ seats: ["a"] });
   * assertEquals(issues?.length, 1);
   * ```
   */
  validatedBy<U>(
    validator: StandardSchema<unknown, U>,
  ): ColumnBuilder<U | (null extends T ? null : never), M> {
    if (typeof validator?.["~standard"]?.validate !== "function") {
      throw new DatabaseError("bad_query", "validatedBy() takes a Standard Schema");
    }
    if (this.definition.kind !== "json" || this.definition.codec !== undefined) {
      throw new DatabaseError(
        "bad_query",
        "validatedBy() is called on json(), before array() and mapped()",
      );
    }
    return this.#with({ validator });
  }

  /**
   * Gives the column a database type instead of its kind's default: `citext`, `char(2)`
   * or a user-defined type. On PostgreSQL, an {@linkcode enumeration} becomes a native
   * enum of that name, and an integer key of type `serial` uses a sequence. The text is inserted into
   * the statement verbatim. An empty string declares a column without a type, which SQLite allows.
   *
   * @example
   * ```ts
   * import { open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const notes = table("notes", {
   *   title: text().databaseType("varchar(40)"),
   * });
   * await using db = open("sqlite::memory:");
   * await db.createTables(notes);
   *
   * const note = await db.insert(notes).values({ title: "Tea" }).returning().first();
   * assertEquals(note?.title, "Tea");
   * ```
   */
  databaseType(type: string): ColumnBuilder<T, M, Also, Role> {
    if (typeof type !== "string" || !/^(?:[\p{L}\w\s.,()'[\]]|-(?!-)|"[^"\0]*")*$/u.test(type)) {
      throw new DatabaseError(
        "bad_query",
        "A type of the database is its name, with what belongs to it",
      );
    }
    return this.#with({ databaseType: type });
  }

  /**
   * Names the collation by which a text column sorts and compares: `"de-x-icu"`, `"C"` for the order
   * of bytes, or `"default"` for the database's. Without one, a new column has the database's, and an
   * existing column keeps its own. SQLite takes `BINARY`, `NOCASE` and `RTRIM`, and ignores others.
   *
   * @throws {DatabaseError} With code `bad_query` if the column is not of text, or the name is empty.
   *
   * @example
   * ```ts
   * import { eq, memory, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const tags = table("tags", { name: text().collate("NOCASE") });
   * await using db = memory();
   * await db.createTables(tags);
   * await db.insert(tags).values({ name: "Tea" }).run();
   *
   * assertEquals(await db.select().from(tags).where(eq(tags.name, "TEA")).count(), 1);
   * ```
   */
  collate(name: string): ColumnBuilder<T, M, Also, Role> {
    if (this.definition.kind !== "text" || typeof name !== "string" || name === "") {
      throw new DatabaseError("bad_query", "collate() takes a collation's name, on a text column");
    }
    return this.#with({ collation: name });
  }

  /**
   * Adds a NOT NULL constraint.
   *
   * @example
   * ```ts
   * import { open, sql, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const notes = table("notes", {
   *   title: text().notNull(),
   * });
   * await using db = open("sqlite::memory:");
   * await db.createTables(notes);
   *
   * const error = await db.insert(notes).values({ title: sql<string>`NULL` }).run().catch((error) => error);
   * assertEquals(error.code, "not_null");
   * ```
   */
  notNull(): ColumnBuilder<NonNullable<T>, M extends "optional" ? "required" : M, Also, Role> {
    return this.#with({ notNull: true });
  }

  /**
   * Makes it the primary key. An integer key auto-increments, and never reuses a number, unless it
   * is a foreign key too: an insert must then give it.
   *
   * @example
   * ```ts
   * import { integer, open, table } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const notes = table("notes", {
   *   id: integer().primaryKey(),
   * });
   * await using db = open("sqlite::memory:");
   * await db.createTables(notes);
   *
   * const note = await db.insert(notes).values({}).returning().first();
   * assertEquals(note?.id, 1);
   * ```
   */
  primaryKey<R extends KeyRole>(this: ColumnBuilder<T, M, Also, R>): ColumnBuilder<
    NonNullable<T>,
    [NonNullable<T>, "numbered"] extends [number | bigint, R] ? "default"
      : M extends "optional" ? "required"
      : M,
    Also,
    M extends "default" | "never" ? R : [R] extends ["reference"] ? R : "numbered"
  > {
    // drizzle's `autoIncrement` is what an integer key does anyway.
    checkOptions("primaryKey()", arguments[0], { autoIncrement: "any" }, BAD_QUERY);
    return this.#with({ primaryKey: true, notNull: true });
  }

  /**
   * Adds a unique constraint.
   *
   * @example
   * ```ts
   * import { open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const notes = table("notes", {
   *   slug: text().unique(),
   * });
   * await using db = open("sqlite::memory:");
   * await db.createTables(notes);
   *
   * const error = await db.insert(notes).values([{ slug: "a" }, { slug: "a" }]).run().catch((error) => error);
   * assertEquals(error.code, "unique");
   * ```
   */
  unique(): ColumnBuilder<T, M, Also, Role> {
    if (arguments[1]?.nulls === "not distinct") {
      throw new DatabaseError(
        "bad_query",
        "unique() lets NULL repeat: add a constraint with NULLS NOT DISTINCT in a migration",
      );
    }
    return this.#with({ unique: true });
  }

  /**
   * Sets the default value: a constant, or an expression that the database computes.
   *
   * @example
   * ```ts
   * import { open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const notes = table("notes", {
   *   status: text().default("draft"),
   * });
   * await using db = open("sqlite::memory:");
   * await db.createTables(notes);
   *
   * const note = await db.insert(notes).values({}).returning().first();
   * assertEquals(note?.status, "draft");
   * ```
   */
  default(content: NonNullable<T> | Also | Sql<T | null>): ColumnBuilder<T, "default", Also> {
    return this.#with({ default: content });
  }

  /**
   * Sets a default value that the program computes for each row.
   *
   * @example
   * ```ts
   * import { open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const notes = table("notes", {
   *   token: text().defaultWith(() => crypto.randomUUID()),
   * });
   * await using db = open("sqlite::memory:");
   * await db.createTables(notes);
   *
   * const note = await db.insert(notes).values({}).returning().first();
   * assertEquals(note?.token?.length, 36);
   * ```
   */
  defaultWith(make: () => NonNullable<T> | Also): ColumnBuilder<T, "default", Also> {
    return this.#with({ makeDefault: make });
  }

  /**
   * Computes the value at each update or insert that does not set the column.
   *
   * @example
   * ```ts
   * import { open, table, timestamp } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const notes = table("notes", {
   *   updatedAt: timestamp().onUpdateWith(() => new Date()),
   * });
   * await using db = open("sqlite::memory:");
   * await db.createTables(notes);
   *
   * const note = await db.insert(notes).values({}).returning().first();
   * assertEquals(note?.updatedAt instanceof Date, true);
   * ```
   */
  onUpdateWith(make: () => NonNullable<T> | Also): ColumnBuilder<T, "default", Also> {
    return this.#with({
      makeOnUpdate: make,
      makeDefault: this.definition.makeDefault ?? make,
    });
  }

  /**
   * Makes it a foreign key. One to its own table needs a return type: `(): Column => users.id`.
   *
   * @example
   * ```ts
   * import { integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * const posts = table("posts", {
   *   userId: integer().references(() => users.id, { onDelete: "cascade" }),
   * });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users, posts);
   *
   * const error = await db.insert(posts).values({ userId: 7 }).run().catch((error) => error);
   * assertEquals(error.code, "foreign_key");
   * ```
   */
  references<R extends KeyRole>(
    this: ColumnBuilder<T, M, Also, R>,
    target: () => Column,
    options: ReferenceOptions = {},
  ): ColumnBuilder<T, [R] extends ["numbered"] ? "required" : M, Also, "reference"> {
    options = checkOptions("references()", options, REFERENCE_RULES, BAD_QUERY);
    if (typeof target !== "function") {
      throw new DatabaseError("bad_query", "references() takes a function: () => users.id");
    }
    return this.#with({ references: target, referenceOptions: options });
  }

  /**
   * Adds a check constraint.
   *
   * @example
   * ```ts
   * import { integer, open, sql, table } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const notes = table("notes", {
   *   stars: integer().check(sql`stars <= 5`),
   * });
   * await using db = open("sqlite::memory:");
   * await db.createTables(notes);
   *
   * const error = await db.insert(notes).values({ stars: 6 }).run().catch((error) => error);
   * assertEquals(error.code, "check");
   * ```
   */
  check(condition: Sql): ColumnBuilder<T, M, Also, Role> {
    return this.#with({ check: condition });
  }

  /**
   * Lets the database compute the column from others.
   *
   * @example
   * ```ts
   * import { integer, open, sql, table } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const notes = table("notes", {
   *   hours: integer(),
   *   minutes: integer().generatedAs(sql`hours * 60`),
   * });
   * await using db = open("sqlite::memory:");
   * await db.createTables(notes);
   *
   * const note = await db.insert(notes).values({ hours: 2 }).returning().first();
   * assertEquals(note?.minutes, 120);
   * ```
   */
  generatedAs(expression: Sql, options: {
    /**
     * Stores the value instead of computing it on reads. PostgreSQL always does.
     *
     * @default {false}
     */
    stored?: boolean;
  } = {}): ColumnBuilder<T, "never", Also> {
    const { stored = false } = checkOptions(
      "generatedAs()",
      options,
      { stored: "boolean" },
      BAD_QUERY,
    );
    return this.#with({
      generated: expression instanceof Sql ? expression : expression,
      stored,
    });
  }
}

refuseMembers("column", ColumnBuilder.prototype, MISSING_IN_COLUMN);

/** Aliases of a table share these, so that what is known about a column is found out once. */
const STORED = new WeakMap<TableName, Map<string, StoredColumn>>();

function storedColumn(
  table: TableName,
  name: string,
  { kind, primaryKey, scale, generated, default: preset }: ColumnDefinition,
): StoredColumn | undefined {
  // SQLite lets nothing but integers into such a key.
  if (primaryKey && (kind === "integer" || kind === "bigint")) return undefined;
  const columns = STORED.get(table) ?? new Map<string, StoredColumn>();
  if (!columns.has(name)) {
    const isComputed = generated !== undefined || preset instanceof Sql;
    if (DECLARED_VIEWS.has(table)) scale = undefined;
    STORED.set(table, columns.set(name, { table, name, kind, scale, isComputed }));
  }
  return columns.get(name);
}

/**
 * A column of a table, an expression wherever one is expected. `N` is the table's name.
 *
 * @see {@linkcode ColumnBuilder} for an example.
 *
 * @category Tables and columns
 */
export class Column<out T = unknown, out N extends string = string, Also = never> extends Sql<T> {
  /**
   * Never set: it carries the type of the other values that the column takes. Beside `object`, it
   * never blocks an assignment.
   */
  declare readonly alsoTakes: { value(value: Also): void } | object;
  /** The table's name, or its alias. */
  readonly table: N;
  /** The property's name. */
  readonly key: string;
  /** The name in the database. */
  readonly name: string;
  /** What was declared. */
  readonly definition: ColumnDefinition;

  /** The table that stores it; none for a column of a query. */
  readonly origin: TableName | undefined;

  /** Makes a reference; {@linkcode table} does it for every column. */
  constructor(table: N, key: string, definition: ColumnDefinition, origin?: TableName) {
    const { name = key, kind, codec } = definition;
    const stored = origin && storedColumn(origin, name, definition);
    super([{ type: "identifier", names: [table, name], ...(stored && { stored }) }], kind, codec);
    noteColumn(name, definition);
    this.origin = origin;
    this.table = table;
    this.key = key;
    this.name = name;
    this.definition = definition;
  }
}

/** Declares a column of a type that has no options of its own. */
function plainColumn<T, Also>(
  kind: ValueKind,
  given: readonly unknown[],
): ColumnBuilder<T, "optional", Also> {
  return new ColumnBuilder({ kind, ...readColumnArguments(kind, given).named });
}

/**
 * A safe integer. As with the other types, the optional argument is the column's name in the
 * database.
 *
 * @see {@linkcode ColumnBuilder} for an example.
 *
 * @category Tables and columns
 */
export function integer(...given: [name?: string]): ColumnBuilder<number | null, "optional"> {
  return plainColumn("integer", given);
}

/**
 * A 64-bit integer, read as `bigint`.
 *
 * @see {@linkcode ColumnBuilder} for an example.
 *
 * @category Tables and columns
 */
export function bigint(...given: [name?: string]): ColumnBuilder<bigint | null, "optional"> {
  return plainColumn("bigint", given);
}

/**
 * A double.
 *
 * @see {@linkcode ColumnBuilder} for an example.
 *
 * @category Tables and columns
 */
export function real(...given: [name?: string]): ColumnBuilder<number | null, "optional"> {
  return plainColumn("real", given);
}

/**
 * An exact decimal, read as text: with every digit that was stored, or, if precision and scale are
 * given, rounded to `scale` digits after the point (half away from zero) and refused with code
 * `bad_value` if it has more than `precision` in all. Comparisons, orders, groups and aggregates go
 * by the value on every database. On SQLite, a unique key needs a scale.
 *
 * On SQLite: a decimal that hand-written SQL has left with other digits, such as
 * `10.655499999999998`, is read and compared at its column's scale.
 *
 * @throws {DatabaseError} With code `bad_query` unless `1 <= precision <= 1000` and
 * `0 <= scale <= precision`.
 *
 * @see {@linkcode ColumnBuilder} for an example.
 *
 * @category Tables and columns
 */
export function numeric(
  ...given:
    | [precision?: number, scale?: number]
    | [name: string, options?: { precision?: number; scale?: number }]
    | [options: { precision?: number; scale?: number }]
): ColumnBuilder<string | null, "optional"> {
  const isPositional = typeof given[0] === "number";
  const { named, options: { precision, scale = 0 } } = readColumnArguments<Digits>(
    "numeric",
    isPositional ? [{ precision: given[0], scale: given[1] }] : given,
    { precision: "any", scale: "any" },
  );
  if (precision === undefined) return new ColumnBuilder({ kind: "numeric", ...named });

  const fits = Number.isSafeInteger(precision) && precision >= 1 && precision <= MAX_PRECISION &&
    Number.isSafeInteger(scale) && scale >= 0 && scale <= precision;
  if (!fits) throw new DatabaseError("bad_query", "There is no such precision and scale");
  return new ColumnBuilder({ kind: "numeric", precision, scale, ...named });
}

type Digits = Pick<ColumnDefinition, "precision" | "scale">;

/** PostgreSQL's limit. */
const MAX_PRECISION = 1_000;

/**
 * Text without NUL.
 *
 * @see {@linkcode ColumnBuilder} for an example.
 *
 * @category Tables and columns
 */
export function text(...given: [name?: string]): ColumnBuilder<string | null, "optional"> {
  return plainColumn("text", given);
}

/**
 * One of a fixed set of strings, enforced by a check constraint. Comparisons, orders, `min()` and
 * `max()` follow the order in which they are listed.
 *
 * @see {@linkcode ColumnBuilder} for an example.
 *
 * @category Tables and columns
 */
export function enumeration<const V extends string>(
  ...values: readonly V[]
): ColumnBuilder<V | null, "optional"> {
  return new ColumnBuilder({ kind: "text", values });
}

/**
 * True or false.
 *
 * @see {@linkcode ColumnBuilder} for an example.
 *
 * @category Tables and columns
 */
export function boolean(...given: [name?: string]): ColumnBuilder<boolean | null, "optional"> {
  return plainColumn("boolean", given);
}

/**
 * Options of {@linkcode timestamp}.
 *
 * @category Tables and columns
 */
export interface TimestampOptions {
  /**
   * How SQLite keeps it, for columns that other programs write: as ISO 8601 with `Z` (`iso`, the
   * default) or with `+00:00` (`offset`), as SQLite's own functions write it (`datetime`), or as a
   * number of `milliseconds` or `seconds` since 1970. It changes nothing on PostgreSQL.
   *
   * @default {"iso"}
   */
  format?: "iso" | "offset" | "datetime" | "milliseconds" | "seconds";
}

const TIMESTAMP_RULES = { format: oneOf(...TIMESTAMP_FORMATS) };

/**
 * A moment, to the millisecond, in UTC. See {@linkcode instant} for one to the microsecond. It is
 * read as a `Date`, and also takes `Temporal.Instant` and `Temporal.ZonedDateTime`.
 *
 * A column without a zone is read as UTC. `now()` is stored cut off at the millisecond. If a
 * PostgreSQL column's default rounds instead, `lte(column, now())` still finds its new rows.
 *
 * The ORM reads the common formats of times, booleans and numbers that other programs write into
 * SQLite. If the stored format differs from the model's, comparisons cannot use an index. Declare
 * the stored format with `timestamp({ format })` to avoid that.
 *
 * @example
 * ```ts
 * import {
 *   date,
 *   instant,
 *   interval,
 *   memory,
 *   now,
 *   table,
 *   time,
 *   timestamp,
 * } from "@groundwork/std/orm";
 * import { assert, assertEquals } from "@std/assert";
 *
 * const talks = table("talks", {
 *   createdAt: timestamp().default(now()),
 *   publishedAt: instant(),
 *   day: date(),
 *   start: time(),
 *   length: interval(),
 * });
 * await using db = memory();
 * await db.createTables(talks);
 *
 * const talk = { day: "2025-01-15", start: "10:00:00", length: "PT45M" };
 * const row = await db.insert(talks).values(talk).returning().first();
 * assert(row?.createdAt instanceof Date);
 * assertEquals([row.day, row.start, row.length], ["2025-01-15", "10:00:00", "PT45M"]);
 * ```
 *
 * @category Tables and columns
 */
export function timestamp(
  ...given: [options?: TimestampOptions] | [name: string, options?: TimestampOptions]
): ColumnBuilder<Date | null, "optional", TemporalValue<"Instant" | "ZonedDateTime">> {
  const { named, options: { format = "iso" } } = readColumnArguments<TimestampOptions>(
    "timestamp",
    given,
    TIMESTAMP_RULES,
  );
  return new ColumnBuilder({ kind: format === "iso" ? "timestamp" : format, ...named });
}

/**
 * A moment to the microsecond, as text in ISO 8601 and UTC (`2025-01-15T10:00:00.123456Z`), which
 * is what PostgreSQL keeps: use it for paging and for optimistic locking. It takes text with a
 * zone, a `Date`, `Temporal.Instant` and `Temporal.ZonedDateTime`.
 *
 * @see {@linkcode timestamp} for an example.
 *
 * @category Tables and columns
 */
export function instant(
  ...given: [name?: string]
): ColumnBuilder<string | null, "optional", Date | TemporalValue<"Instant" | "ZonedDateTime">> {
  return plainColumn("instant", given);
}

/**
 * A day, as text: `2025-01-15`. It takes `Temporal.PlainDate`, too.
 *
 * @see {@linkcode timestamp} for an example.
 *
 * @category Tables and columns
 */
export function date(
  ...given: [name?: string]
): ColumnBuilder<string | null, "optional", TemporalValue<"PlainDate">> {
  return plainColumn("date", given);
}

/**
 * A time of day, as text: `10:00:00`, with up to six digits after the point. It takes
 * `Temporal.PlainTime`, too.
 *
 * @see {@linkcode timestamp} for an example.
 *
 * @category Tables and columns
 */
export function time(
  ...given: [name?: string]
): ColumnBuilder<string | null, "optional", TemporalValue<"PlainTime">> {
  return plainColumn("time", given);
}

/**
 * A span of time, as text in ISO 8601: `P1DT2H`. It takes `Temporal.Duration`, too.
 *
 * @see {@linkcode timestamp} for an example.
 *
 * @category Tables and columns
 */
export function interval(
  ...given: [name?: string]
): ColumnBuilder<string | null, "optional", TemporalValue<"Duration">> {
  return plainColumn("interval", given);
}

/**
 * A UUID, as lower-case text.
 *
 * @see {@linkcode ColumnBuilder} for an example.
 *
 * @category Tables and columns
 */
export function uuid(...given: [name?: string]): ColumnBuilder<string | null, "optional"> {
  return plainColumn("uuid", given);
}

/**
 * Text of at most `length` characters; longer text is refused with code `bad_value`.
 *
 * @throws {DatabaseError} With code `bad_query` unless the length is a whole number from 1 to
 * 10,485,760.
 *
 * @see {@linkcode ColumnBuilder} for an example.
 *
 * @category Tables and columns
 */
export function varchar(
  ...given:
    | [length: number]
    | [name: string, options: { length: number }]
    | [options: { length: number }]
): ColumnBuilder<string | null, "optional"> {
  const { named, options: { length } } = readColumnArguments<{ length: number }>(
    "varchar",
    typeof given[0] === "number" ? [{ length: given[0] }] : given,
    { length: "any" },
  );
  if (!(Number.isSafeInteger(length) && length >= 1 && length <= MAX_LENGTH)) {
    throw new DatabaseError(
      "bad_query",
      `varchar() takes a whole number from 1 to ${MAX_LENGTH}: give its length, or write text()`,
    );
  }
  return new ColumnBuilder({ kind: "text", length, ...named });
}

/** PostgreSQL's limit. */
const MAX_LENGTH = 10_485_760;

/**
 * Bytes.
 *
 * @see {@linkcode ColumnBuilder} for an example.
 *
 * @category Tables and columns
 */
export function blob(...given: [name?: string]): ColumnBuilder<Uint8Array | null, "optional"> {
  return plainColumn("blob", given);
}

/**
 * Anything that JSON can hold, of the type that the program says. Nothing checks that type unless
 * the column has a validator: see {@linkcode ColumnBuilder.validatedBy}.
 *
 * An integer beyond 2^53 is read as a `bigint`.
 *
 * @see {@linkcode ColumnBuilder} for an example.
 *
 * @category Tables and columns
 */
export function json<T>(...given: [name?: string]): ColumnBuilder<T | null, "optional"> {
  return plainColumn("json", given);
}

/**
 * A column of SQLite's whose values differ in type. Integers are `bigint`, so each is written back
 * as it was.
 *
 * @see {@linkcode ColumnBuilder} for an example.
 *
 * @category Tables and columns
 */
export function dynamic(
  ...given: [name?: string]
): ColumnBuilder<bigint | number | string | Uint8Array | null, "optional"> {
  return plainColumn("dynamic", given);
}
