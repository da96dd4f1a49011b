import { temporalKindOf } from "./values/temporal.ts";
import { refuseMembers } from "../_internal/refuse_members.ts";
import { MISSING_IN_EXPRESSION } from "./base/missing_members.ts";
import { isDated } from "./values/times.ts";
import type { Dialect, DriverValue } from "./dialect.ts";
import type { Codec } from "./values/codec.ts";
import type { ValueKind } from "./values/value_kind.ts";
import { DatabaseError } from "./errors.ts";

/**
 * A value that is sent beside the statement, never inside its text.
 *
 * @category Expressions
 */
export interface Parameter {
  /** The kind of chunk. */
  readonly type: "parameter";
  /** The value. */
  readonly value: unknown;
  /** How it is stored. */
  readonly kind: ValueKind | undefined;
  /** Whether it has one number wherever it stands, so that the database sees the same expression. */
  readonly shared?: boolean;
  /** The expression that it is assigned to or compared with, for errors. */
  readonly target?: Sql;
}

/**
 * A value that is given when a prepared query runs.
 *
 * @category Expressions
 */
export interface NamedPlaceholder {
  /** The kind of chunk. */
  readonly type: "placeholder";
  /** Its name. */
  readonly name: string;
  /** How its value is stored. */
  readonly kind: ValueKind | undefined;
  /** Computes its value, in place of the caller. */
  readonly make?: () => unknown;
  /** Converts its value, other than null, to the one that is stored. */
  readonly write?: (content: unknown) => unknown;
  /** The expression that it is assigned to or compared with, for errors. */
  readonly target?: Sql;
}

/**
 * Many values that are sent as one.
 *
 * @category Expressions
 */
export interface ParameterList {
  /** The kind of chunk. */
  readonly type: "list";
  /** The values. */
  readonly values: readonly unknown[];
  /** How they are stored. */
  readonly kind: ValueKind | undefined;
  /** Whether the test is `NOT IN`. */
  readonly negated: boolean;
  /** The expression that it is assigned to or compared with, for errors. */
  readonly target?: Sql;
}

/**
 * One or more names, joined by dots.
 *
 * @category Expressions
 */
export interface Identifier {
  /** The kind of chunk. */
  readonly type: "identifier";
  /** The names, unquoted. */
  readonly names: readonly string[];
  /** The column behind it, where other programs may have stored values in another form. */
  readonly stored?: StoredColumn;
}

/**
 * The place of a table in the database.
 *
 * @category Expressions
 */
export interface TableName {
  /** Its name. */
  readonly name: string;
  /** Its schema; the connection's own by default. */
  readonly schema?: string | undefined;
}

/**
 * A column as it is stored, whatever alias its table has in a statement.
 *
 * @category Expressions
 */
export interface StoredColumn {
  /** Its table. */
  readonly table: TableName;
  /** Its name. */
  readonly name: string;
  /** The kind of its values. */
  readonly kind: ValueKind;
  /** The digits after the point, of a decimal that has a scale. */
  readonly scale?: number | undefined;
  /** Whether the database computes values for it, by a default or as a generated column. */
  readonly isComputed?: boolean;
}

export type { Codec };

/**
 * Text that depends on the dialect.
 *
 * @category Expressions
 */
export interface DialectText {
  /** The kind of chunk. */
  readonly type: "dialect";
  /** Gives the text. When a statement is compiled, it also gets all parts, and its own index. */
  readonly render: (dialect: Dialect, chunks?: readonly SqlChunk[], at?: number) => string;
  /** What a table's definition has in place of the `length` parts that start with this one. */
  readonly inDefinition?: { readonly length: number; readonly chunks: readonly SqlChunk[] };
}

/**
 * A part of a statement.
 *
 * @category Expressions
 */
export type SqlChunk =
  | string
  | Parameter
  | ParameterList
  | NamedPlaceholder
  | Identifier
  | DialectText;

/**
 * Something that can stand in a statement as a whole: a query in parentheses. A class, since data
 * with a method of that name must stay data.
 *
 * @see {@linkcode exists} for an example.
 *
 * @category Expressions
 */
export abstract class SqlSource {
  /** The piece. */
  abstract toSql(): Sql;
}

/**
 * A statement as a driver gets it.
 *
 * @category Expressions
 */
export interface CompiledQuery {
  /** The text, with the dialect's placeholders. */
  readonly text: string;
  /** One value for each placeholder. */
  readonly parameters: readonly DriverValue[];
}

/**
 * A statement whose named placeholders are still open.
 *
 * @category Expressions
 */
export interface CompiledTemplate {
  /** The text, with the dialect's placeholders. */
  readonly text: string;
  /** Fills in the placeholders. */
  bind(values: Readonly<Record<string, unknown>>): CompiledQuery;
}

/**
 * A piece of SQL: text, names and values, kept apart until it is compiled for a dialect. Immutable.
 * `T` is the type of its value where it is an expression.
 *
 * @see {@linkcode sql} for an example.
 *
 * @category Expressions
 */
export class Sql<T = unknown> {
  /** Never set: it carries the type only. */
  declare readonly valueType: T;
  /** The parts. */
  readonly chunks: readonly SqlChunk[];
  /** How the value is read from a row; as the driver gives it where it is not set. */
  readonly kind: ValueKind | undefined;

  /** The conversion to a type of the program's, where there is one. */
  readonly codec: Codec | undefined;

  /** Makes a piece of SQL; programs write {@linkcode sql} instead. */
  constructor(chunks: readonly SqlChunk[], kind?: ValueKind, codec?: Codec) {
    this.chunks = chunks;
    this.kind = kind;
    this.codec = codec;
  }

  /**
   * Compiles the piece.
   *
   * @throws {DatabaseError} With code `bad_value` or `bad_query` if a value does not fit or a named
   * placeholder is open.
   */
  compile(dialect: Dialect): CompiledQuery {
    return this.prepare(dialect).bind({});
  }

  /** Compiles everything but the values of named placeholders. */
  prepare(dialect: Dialect): CompiledTemplate {
    return prepareChunks(dialect, this.chunks);
  }

  /** Returns a copy whose column names have no table name, as constraints need them. */
  unqualified(): Sql<T> {
    const chunks = asWritten(this.chunks).map((chunk) =>
      typeof chunk === "object" && chunk.type === "identifier"
        ? { ...chunk, names: chunk.names.slice(-1) }
        : chunk
    );
    return new Sql<T>(chunks, this.kind);
  }

  /**
   * Says how the value is read from a row.
   *
   * @example
   * ```ts
   * import { integer, open, sql, table } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const items = table("items", { qty: integer() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(items);
   * await db.insert(items).values({ qty: 3 }).run();
   *
   * const isOdd = sql<boolean>`${items.qty} % 2 = 1`.reads("boolean");
   * assertEquals(await db.select({ isOdd }).from(items).find(), [{ isOdd: true }]);
   * ```
   */
  reads<U = T>(kind: ValueKind): Sql<U> {
    return new Sql<U>(this.chunks, kind);
  }
}

/** Compiles a statement, or the rest of one that already has `numbered` parameters. */
export function prepareChunks(
  dialect: Dialect,
  chunks: readonly SqlChunk[],
  numbered = 0,
): CompiledTemplate {
  let text = "";
  const parameters: (Parameter | ParameterList | NamedPlaceholder)[] = [];
  let shared: Map<SqlChunk, string> | undefined;
  for (let index = 0; index < chunks.length; index++) {
    const chunk = chunks[index]!;
    if (typeof chunk === "string") {
      text += chunk;
      continue;
    }
    switch (chunk.type) {
      case "dialect":
        text += chunk.render(dialect, chunks, index);
        break;
      case "identifier":
        for (let at = 0; at < chunk.names.length; at++) {
          text += at === 0
            ? dialect.identifier(chunk.names[at]!)
            : `.${dialect.identifier(chunk.names[at]!)}`;
        }
        break;
      case "list": {
        const number = numbered + parameters.push(chunk);
        const kind = chunk.kind ?? inferKind(chunk.values[0]);
        text += dialect.membership(
          kind,
          chunk.negated,
          dialect.placeholder(number, undefined, 0),
        );
        break;
      }
      default: {
        const known = shared?.get(chunk);
        if (known !== undefined) {
          text += known;
          break;
        }
        const number = numbered + parameters.push(chunk);
        const loose = chunk.kind === undefined && chunk.type === "parameter" &&
            chunk.value !== null && chunk.value !== undefined
          ? inferKind(chunk.value)
          : undefined;
        const written = dialect.placeholder(
          number,
          loose,
          chunk.type === "parameter" ? chunk.value : undefined,
        );
        text += written;
        if (chunk.type === "parameter" && chunk.shared && written !== "?") {
          (shared ??= new Map()).set(chunk, written);
        }
      }
    }
  }
  if (parameters.length > dialect.maxParameters) {
    throw new DatabaseError(
      "bad_query",
      `A statement may have ${dialect.maxParameters} parameters: this one has ${parameters.length}`,
    );
  }
  return { text, bind: (values) => ({ text, parameters: bindAll(dialect, parameters, values) }) };
}

/** The parts without the edits that templates have for a query. */
function asWritten(chunks: readonly SqlChunk[]): SqlChunk[] {
  const written: SqlChunk[] = [];
  for (let at = 0; at < chunks.length;) {
    const chunk = chunks[at]!;
    const other = typeof chunk === "object" && chunk.type === "dialect" && chunk.inDefinition;
    written.push(...other ? asWritten(other.chunks) : [chunk]);
    at += other ? other.length : 1;
  }
  return written;
}

/** The values of a statement's parameters, as a driver takes them. */
export function bindAll(
  dialect: Dialect,
  parameters: readonly (Parameter | ParameterList | NamedPlaceholder)[],
  values: Readonly<Record<string, unknown>>,
): DriverValue[] {
  const bound = new Array<DriverValue>(parameters.length);
  for (let at = 0; at < bound.length; at++) {
    const parameter = parameters[at]!;
    try {
      bound[at] = bindOne(dialect, parameter, values);
    } catch (error) {
      throw withColumn(error, parameter.target);
    }
  }
  return bound;
}

function bindOne(
  dialect: Dialect,
  parameter: Parameter | ParameterList | NamedPlaceholder,
  values: Readonly<Record<string, unknown>>,
): DriverValue {
  if (parameter.type === "parameter") return encode(dialect, parameter.value, parameter.kind);
  if (parameter.type === "list") {
    return dialect.encodeList(parameter.kind ?? inferKind(parameter.values[0]), parameter.values);
  }

  if (parameter.make === undefined && !Object.hasOwn(values, parameter.name)) {
    throw new DatabaseError("bad_query", `No value for the placeholder ${parameter.name}`);
  }
  const content = parameter.make === undefined ? values[parameter.name] : parameter.make();
  return encode(dialect, converted(content, parameter.write), parameter.kind);
}

/** Names the column in the error of a refused value, if the value's target is a column. */
export function withColumn(error: unknown, target: Sql | undefined): unknown {
  if (!(error instanceof DatabaseError) || error.code !== "bad_value") return error;
  const [chunk, more] = target?.chunks ?? [];
  if (typeof chunk !== "object" || chunk.type !== "identifier" || more !== undefined) return error;

  const { names } = chunk;
  const details = { table: names.at(-2), column: names.at(-1), cause: error };
  return new DatabaseError("bad_value", `${error.message} (column ${names.join(".")})`, details);
}

refuseMembers("expression", Sql.prototype, MISSING_IN_EXPRESSION);

/**
 * The names of the tables that an expression is known to read.
 *
 * @internal
 */
export type TablesOf<E> = E extends { readonly table: infer N extends string } ? N
  : keyof E extends infer Key ? Key extends `~${infer N}` ? N : never
  : never;

/**
 * `null` if one of the operands may be. One that could be anything says nothing.
 *
 * @internal
 */
type NullOf<Operands> = SqlSource extends Operands ? never
  : Operands extends Sql<infer T> ? unknown extends T ? never : Extract<T, null>
  : never;

/**
 * An expression that is NULL where one of its operands is, also by an outer join. The marks of its
 * tables are optional, so that it stays interchangeable with any other of its type.
 *
 * @category Expressions
 */
export type Derived<T, Operands> =
  & Sql<T | NullOf<Operands>>
  & { readonly [N in TablesOf<Operands> as string extends N ? never : `~${N}`]?: true };

/**
 * Stands for a value that is given when a prepared query runs.
 *
 * @example
 * ```ts
 * import { eq, integer, memory, placeholder, table, text } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * const users = table("users", { id: integer().primaryKey(), name: text() });
 * await using db = memory();
 * await db.createTables(users);
 *
 * const add = db.insert(users).values({ name: placeholder<string>("name") }).prepare();
 * const byId = db.select().from(users).where(eq(users.id, placeholder<number>("id"))).prepare();
 * await add.run({ name: "Ada" });
 * assertEquals(await byId.first({ id: 1 }), { id: 1, name: "Ada" });
 * ```
 *
 * @category Expressions
 */
export function placeholder<T = unknown>(name: string, kind?: ValueKind): Sql<T> {
  return new Sql([{ type: "placeholder", name, kind }], kind);
}

/**
 * A name in the statement's text, quoted for the dialect: a table or a column that is not a
 * model's.
 *
 * @example
 * ```ts
 * import { identifier, join, raw, sql, sqliteDialect, value } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * const ids = join([1, 2].map((id) => value(id)));
 * const query = sql`SELECT * FROM ${identifier("users")} WHERE id IN (${ids}) ${raw("LIMIT 5")}`;
 * assertEquals(
 *   query.compile(sqliteDialect).text,
 *   'SELECT * FROM "users" WHERE id IN (?, ?) LIMIT 5',
 * );
 * ```
 *
 * @category Expressions
 */
export function identifier(...names: string[]): Sql {
  if (names.length === 0 || names.some((name) => name === "" || name.includes("\0"))) {
    throw new DatabaseError("bad_query", "A name must not be empty or hold NUL");
  }
  return new Sql([{ type: "identifier", names }]);
}

/**
 * Makes a parameter of a value. A piece of SQL is returned as it is.
 *
 * @see {@linkcode identifier} for an example.
 *
 * @category Expressions
 */
export function value<T>(content: T | Sql<T> | SqlSource, kind?: ValueKind): Sql<T> {
  if (content instanceof SqlSource) {
    const result = queryValue<T>(content, kind);
    if (result.codec !== undefined || onlyFieldOf(content)?.codec === undefined) return result;
    throw new DatabaseError(
      "bad_query",
      `Cannot read a mapped column as ${kind}: leave out the kind, or select it with reads()`,
    );
  }
  if (content instanceof Sql) {
    const open = content.chunks.length === 1 ? content.chunks[0] : undefined;
    if (
      kind !== undefined && typeof open === "object" && open.type === "placeholder" &&
      open.kind === undefined
    ) {
      return new Sql([{ ...open, kind }], kind);
    }
    return content;
  }
  // SQLite would return these as a number and as a text.
  const hasKind = typeof content === "boolean" || content instanceof Date ||
    temporalKindOf(content) !== undefined;
  const read = kind ?? (hasKind ? inferKind(content) : undefined);
  return new Sql([{ type: "parameter", value: content, kind }], read);
}

/** The key of the method that gives the field of a query, if it has only one. */
export const ONLY_FIELD = Symbol("onlyField");

/** The field of a query that has only one. */
export function onlyFieldOf(query: SqlSource): Sql | undefined {
  return (query as { [ONLY_FIELD]?: () => Sql | undefined })[ONLY_FIELD]?.();
}

/** Like {@linkcode value}, for one that the program does not read: a query keeps its mapping. */
export function innerValue(content: unknown, kind?: ValueKind): Sql {
  return content instanceof SqlSource ? queryValue(content, kind) : value(content, kind);
}

/** A query as a value, which is read like its only field. */
function queryValue<T>(source: SqlSource, kind?: ValueKind): Sql<T> {
  const query = source.toSql();
  const chunks = ["(", ...query.chunks, ")"];
  const field = onlyFieldOf(source);
  if (field?.codec !== undefined && (kind ?? field.kind) === field.kind) {
    return new Sql<T>(chunks, field.kind, field.codec);
  }

  const result = new Sql<T>(chunks, kindOfQuery(query.kind, kind));
  if (field !== undefined && field.codec === undefined) FIELDS_OF_VALUES.set(result, field);
  return result;
}

/** The fields behind the queries that were made values. */
export const FIELDS_OF_VALUES: WeakMap<Sql, Sql> = /* @__PURE__ */ new WeakMap();

/** The kind of a query as a value. Its own counts where SQLite's stored form depends on it. */
function kindOfQuery(
  own: ValueKind | undefined,
  given: ValueKind | undefined,
): ValueKind | undefined {
  if (given === undefined) return own === "numeric" || own === "interval" ? own : undefined;
  return isDated(own) && isDated(given) ? own : given;
}

/** A value as it is stored. */
export function converted(content: unknown, write: Codec["write"] | undefined): unknown {
  return write === undefined || content === null || content === undefined
    ? content
    : write(content);
}

/** An expression as it is compared with another, or stored in it. Only plain SQL changes. */
export function forTarget(content: Sql, target: Sql, isStored: boolean): Sql {
  type Adaptable = { forTarget?: (target: Sql, isStored: boolean) => Sql };
  return (content as Adaptable).forTarget?.(target, isStored) ?? content;
}

/** A value, or a placeholder's, in the form of the expression that it is compared with or assigned to. */
export function valueFor(
  target: Sql,
  content: unknown,
  write: Codec["write"] | undefined = target.codec?.write,
): Sql {
  const { kind } = target;
  if (content instanceof SqlSource) return queryValue(content, kind);
  if (content instanceof Sql) {
    const typed = value(content, kind);
    const [open, more] = typed.chunks;
    if (typeof open !== "object" || open.type !== "placeholder" || more !== undefined) {
      return forTarget(content, target, false);
    }
    return write === undefined
      ? new Sql([{ ...open, target }], typed.kind)
      : new Sql([{ ...open, write, target }], kind);
  }

  try {
    return new Sql([{ type: "parameter", value: converted(content, write), kind, target }], kind);
  } catch (error) {
    throw withColumn(error, target);
  }
}

/** Refuses a name or a value where a column belongs. */
export function expressionOf<T>(content: Sql<T>): Sql<T> {
  if (content instanceof Sql) return content;
  throw new DatabaseError(
    "bad_query",
    `Expected a column or an expression, not ${describe(content)}`,
  );
}

/**
 * Text that is pasted into the statement as it is. Never pass it user input.
 *
 * @see {@linkcode identifier} for an example.
 *
 * @category Expressions
 */
export function raw(text: string): Sql {
  return new Sql([text]);
}

/** Text that depends on the dialect. */
export function dialectText(render: (dialect: Dialect) => string): Sql {
  return new Sql([{ type: "dialect", render }]);
}

/**
 * Joins pieces with a separator between them.
 *
 * @see {@linkcode identifier} for an example.
 *
 * @category Expressions
 */
export function join(pieces: Iterable<Sql>, separator = ", "): Sql {
  const chunks: SqlChunk[] = [];
  let first = true;
  for (const piece of pieces) {
    if (!first) chunks.push(separator);
    first = false;
    chunks.push(...piece.chunks);
  }
  return new Sql(chunks);
}

/** The key of the method that renders a table inside {@linkcode sql}. */
export const AS_SOURCE = Symbol("asSource");

/** A value of a template as a piece of SQL. */
export function interpolated(content: unknown): Sql {
  if (content instanceof Sql) return content;
  return (content as { [AS_SOURCE]?: () => Sql } | null | undefined)?.[AS_SOURCE]?.() ??
    innerValue(content);
}

const isDecimal = (content: unknown) => content instanceof Sql && content.kind === "numeric";

/** Returns the texts of a template, which a dialect may have to rewrite around decimals. */
function textsOf(strings: readonly string[], values: readonly unknown[]): readonly SqlChunk[] {
  if (!values.some(isDecimal) || strings.join("") === "") return strings;

  const decimals = values.map(isDecimal);
  let last: { dialect: Dialect; texts: readonly string[] } | undefined;
  const textsFor = (dialect: Dialect) => {
    if (last?.dialect === dialect) return last.texts;
    last = { dialect, texts: dialect.decimalTemplate?.(strings, decimals) ?? strings };
    return last.texts;
  };
  return strings.map((_text, at) => ({
    type: "dialect",
    render: (dialect) => textsFor(dialect)[at]!,
  }));
}

/** The tag for the SQL that the builders write. Programs use that of `sqlite/sql_template.ts`. */
export function sql<T = unknown>(
  strings: TemplateStringsArray,
  ...values: readonly unknown[]
): Sql<T> {
  if (typeof strings === "string") {
    throw new DatabaseError(
      "bad_query",
      "sql is a template tag: write sql`…`, or raw() for trusted text",
    );
  }
  const chunks: SqlChunk[] = [];
  const texts = textsOf(strings, values);
  for (let at = 0; at < texts.length; at++) {
    if (texts[at] !== "") chunks.push(texts[at]!);
    if (at >= values.length) continue;
    for (const chunk of interpolated(values[at]).chunks) chunks.push(chunk);
  }
  return new Sql<T>(chunks);
}

/**
 * Brings a value into the form that a driver takes.
 *
 * @throws {DatabaseError} With code `bad_value` if it is not of the kind.
 */
export function encode(
  dialect: Dialect,
  content: unknown,
  kind: ValueKind | undefined,
): DriverValue {
  if (content === undefined) {
    throw new DatabaseError("bad_value", "undefined is not a value: use null, or leave it out");
  }
  if (content === null) return null;
  const encoded = dialect.encode(kind ?? inferKind(content), content);
  // The statement may wait for a connection while the caller fills its buffer again.
  return encoded instanceof Uint8Array ? new Uint8Array(encoded) : encoded;
}

/** The kind of a value that was given none. */
export function inferKind(content: unknown): ValueKind {
  switch (typeof content) {
    case "string":
      return "text";
    case "boolean":
      return "boolean";
    case "bigint":
      return "bigint";
    case "number":
      return Number.isSafeInteger(content) ? "integer" : "real";
  }
  if (content instanceof Date) return "timestamp";
  if (content instanceof Uint8Array) return "blob";
  const temporalKind = temporalKindOf(content);
  if (temporalKind !== undefined) return temporalKind;
  throw new DatabaseError(
    "bad_value",
    `Cannot use a value of type ${
      describe(content)
    } as a parameter: state its kind, or turn it into text`,
  );
}

/** Names a value's type for a message, without the value itself. */
export function describe(content: unknown): string {
  if (content === null) return "null";
  if (typeof content !== "object") return typeof content;
  return Array.isArray(content) ? "array" : content.constructor?.name ?? "object";
}
