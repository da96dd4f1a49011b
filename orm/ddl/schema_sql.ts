import { borrowedKeyOf } from "./borrowed_key.ts";
import { activeGuards, FORCED, ROW_SECURITY } from "./declared_guards.ts";
import { relationsIn } from "./relations_in.ts";
import { fit } from "../statements/assignments.ts";
import { namesIn, qualified } from "../sql_text/sql_tokens.ts";
import { Column, type ColumnDefinition, type ReferenceOptions } from "../column.ts";
import type { Dialect } from "../dialect.ts";
import type { ValueKind } from "../values/value_kind.ts";
import { DatabaseError } from "../errors.ts";
import type { Order } from "../expressions/order.ts";
import { Sql } from "../sql.ts";
import {
  type IndexDefinition,
  infoOf,
  nameOf,
  primaryKeyOf,
  TABLE,
  type TableBase,
  type TableInfo,
  tablesReadBy,
} from "../table.ts";

/** PostgreSQL cuts a longer name off. */
export const MAX_NAME_BYTES = 63;

/** The length of a name in UTF-8. */
export const nameBytes = (name: string): number => new TextEncoder().encode(name).length;

const nameText = (dialect: Dialect, info: TableInfo) => nameOf(info).prepare(dialect).text;

function names(dialect: Dialect, columns: readonly Column[]): string {
  if (columns.some((column) => typeof column?.name !== "string")) {
    throw new DatabaseError(
      "bad_query",
      "A key takes only columns, and so does `include`. For an expression or an order, declare " +
        "an index, with unique: true if it is a key.",
    );
  }
  return columns.map((column) => dialect.identifier(column.name)).join(", ");
}

/** A constant or an expression as text: a definition cannot have parameters. */
export function inline(dialect: Dialect, content: Sql): string {
  return withLiterals(dialect, content.unqualified());
}

function withLiterals(dialect: Dialect, content: Sql): string {
  const { parameters } = content.compile(dialect);
  const text = content.prepare({
    ...dialect,
    placeholder: (number) => dialect.literal(parameters[number - 1]!),
    // Other programs evaluate a schema too, and SQLite's own functions cannot sort the keys of JSON.
    comparable: (kind) => kind === "json" ? undefined : dialect.comparable(kind),
    fastLike: undefined,
  }).text;
  return dialect.schemaText?.(text) ?? text;
}

function literal(dialect: Dialect, content: Sql): string {
  return dialect.literal(content.compile(dialect).parameters[0] ?? null);
}

function referenceClause(
  dialect: Dialect,
  targets: readonly Column[],
  { onDelete, onUpdate }: ReferenceOptions,
  cleared: readonly Column[] = [],
): string {
  const target = qualified({
    name: targets[0]!.origin?.name ?? targets[0]!.table,
    // SQLite's foreign keys stay within their file.
    schema: dialect.name === "sqlite" ? undefined : targets[0]!.origin?.schema,
  });
  const clause = (when: string, action: string | undefined) =>
    action === undefined || action === "no action" ? "" : ` ON ${when} ${action.toUpperCase()}`;
  const list = cleared.length === 0 ? "" : ` (${names(dialect, cleared)})`;
  const tail = clause("DELETE", onDelete) + list + clause("UPDATE", onUpdate);
  return `REFERENCES ${target} (${names(dialect, targets)})${tail}`;
}

/** SQLite's words for the present moment give a text that does not compare with ours. */
const PRESENT = /^\s*(?:CURRENT_TIMESTAMP|datetime\s*\(\s*'now'\s*\))\s*$/i;

function defaultText(dialect: Dialect, kind: ValueKind, text: string): string {
  if (text === dialect.now) return dialect.nowAs?.(kind) ?? text;
  return kind === "timestamp" && PRESENT.test(text) ? dialect.now : text;
}

/** A column's type. */
function typeOf(
  dialect: Dialect,
  { kind, precision, scale, length, databaseType, values }: ColumnDefinition,
): string {
  // The name of an enum would give SQLite's column a numeric affinity.
  if (databaseType !== undefined && (values === undefined || dialect.hasEnums)) return databaseType;
  if (length !== undefined && kind === "text") {
    return dialect.varchar?.(length) ?? dialect.typeName(kind);
  }
  return dialect.typeName(kind, precision, scale);
}

const COLLATION = / COLLATE .*|$/is;
const SQLITE_COLLATION = /^(?:BINARY|NOCASE|RTRIM)$/i;

/** The clause for the collation that a model names, with a space before it; empty if it has none. */
export function collateClause(dialect: Dialect, definition: ColumnDefinition): string {
  const { collation, databaseType = "" } = definition;
  if (collation === undefined) return COLLATION.exec(databaseType)![0];

  const isKnown = dialect.name !== "sqlite" || SQLITE_COLLATION.test(collation);
  return isKnown ? ` COLLATE ${dialect.identifier(collation)}` : "";
}

/** A column's type. On PostgreSQL, a reference takes its key's collation: an index serves no other. */
function collatedType(dialect: Dialect, definition: ColumnDefinition): string {
  let key = definition;
  const visited = new Set<ColumnDefinition>();
  const followsKey = dialect.name === "postgres" && definition.kind === "text";
  while (followsKey && (key.databaseType ?? key.collation) === undefined && key.references) {
    if (visited.has(key)) break;
    visited.add(key);
    key = key.references().definition;
  }
  return typeOf(dialect, definition).replace(COLLATION, () => collateClause(dialect, key));
}

/** The condition that a column, or each item of an array, has one of some values. */
function enumerationCheck(dialect: Dialect, column: Column, values: readonly string[]): string {
  const name = dialect.identifier(column.name);
  const list = values.map((value) => dialect.literal(value)).join(", ");
  if (column.definition.kind === "text") return `${name} IN (${list})`;
  if (dialect.name !== "sqlite") return `array_remove(${name}, NULL)::text[] <@ ARRAY[${list}]`;

  // SQLite's checks take no subquery, so the items are counted in the text of the JSON.
  const counts = [...values, null].map((value) => dialect.literal(JSON.stringify(value)))
    .map((item) => `(length(${name}) - length(replace(${name}, ${item}, ''))) / length(${item})`);
  return `json_array_length(${name}) <= ${counts.join(" + ")}`;
}

/** The definition of one column. */
function columnSql(dialect: Dialect, info: TableInfo, column: Column, references: boolean): string {
  const { definition } = column;
  const isBorrowed = borrowedKeyOf(info)?.key === column.key;
  // SQLite numbers every key whose type is spelled INTEGER.
  const needsOtherType = isBorrowed && dialect.name === "sqlite" && !definition.databaseType;
  const type = needsOtherType ? "INT" : collatedType(dialect, definition);
  const parts = [
    dialect.identifier(column.name),
    dialect.kindComment?.(definition, definition.collation ? typeOf(dialect, definition) : type) ??
      "",
    type,
  ];
  const numbered = !isBorrowed && (definition.kind === "integer" || definition.kind === "bigint") &&
    (definition.databaseType === undefined || dialect.numbersItself(definition.databaseType));
  if (definition.primaryKey) parts.push(numbered ? dialect.identity : "PRIMARY KEY");
  const isNotNull = definition.notNull || needsOtherType;
  if (isNotNull && !(definition.primaryKey && numbered)) parts.push("NOT NULL");
  if (definition.unique) parts.push("UNIQUE");
  if (definition.default !== undefined) {
    const { kind, default: given } = definition;
    const content = given instanceof Sql || given === null ? given : fit(given, definition);
    parts.push(
      content instanceof Sql
        ? `DEFAULT (${defaultText(dialect, kind, inline(dialect, content))})`
        : `DEFAULT ${literal(dialect, new Sql([{ type: "parameter", value: content, kind }]))}`,
    );
  }
  // An enum of the database's own sees to it by itself.
  if (definition.values !== undefined && !(dialect.hasEnums && definition.databaseType)) {
    parts.push(`CHECK (${enumerationCheck(dialect, column, definition.values)})`);
  }
  if (definition.check) parts.push(`CHECK (${inline(dialect, definition.check)})`);
  if (definition.generated) {
    const how = dialect.generated(definition.stored ?? false);
    parts.push(`GENERATED ALWAYS AS (${inline(dialect, definition.generated)}) ${how}`);
  }
  if (definition.references && references) {
    const options = definition.referenceOptions ?? {};
    parts.push(referenceClause(dialect, [definition.references()], options));
  }
  return parts.filter((part) => part !== "").join(" ");
}

/** The statement that creates a table; with its foreign keys unless that is said. */
export function createTableSql(
  dialect: Dialect,
  table: TableBase,
  { references = true }: { references?: boolean } = {},
): string {
  const info = table[TABLE];
  const { options } = info;
  const lines = [...info.columns.values()].map((column) =>
    columnSql(dialect, info, column, references)
  );
  if (options.primaryKey) lines.push(`PRIMARY KEY (${names(dialect, primaryKeyOf(info))})`);
  for (const unique of options.uniques ?? []) lines.push(`UNIQUE (${names(dialect, unique)})`);
  for (const [constraint, condition] of Object.entries(options.checks ?? {})) {
    lines.push(
      `CONSTRAINT ${dialect.identifier(constraint)} CHECK (${inline(dialect, condition)})`,
    );
  }
  for (const key of references ? options.foreignKeys ?? [] : []) {
    const clause = referenceClause(dialect, key.references(), key.options ?? {});
    lines.push(`FOREIGN KEY (${names(dialect, key.columns)}) ${clause}`);
  }
  const mark = dialect.kindsMark?.() ?? "";
  return `CREATE TABLE ${nameText(dialect, info)} (${mark}\n  ${lines.join(",\n  ")}\n)`;
}

/** The statement that adds a foreign key. `cleared` limits the columns that a delete sets to NULL. */
export function referenceSql(
  dialect: Dialect,
  info: TableInfo,
  columns: readonly Column[],
  targets: readonly Column[],
  options: ReferenceOptions,
  cleared?: readonly Column[],
): string {
  return `ALTER TABLE ${nameText(dialect, info)} ADD FOREIGN KEY (${names(dialect, columns)}) ` +
    referenceClause(dialect, targets, options, cleared);
}

/** An index's own name, or else one made of the names of its table and its columns. */
export function indexName(info: TableInfo, { name, columns }: IndexDefinition): string {
  if (name !== undefined) return name;

  const keys = columns.map(expressionIn);
  if (keys.every((key) => key instanceof Column)) {
    return [info.name, ...keys.map((column) => column.name), "index"].join("_");
  }
  throw new DatabaseError("bad_query", `An index of ${info.name} on an expression needs a name`);
}

function expressionIn(key: Sql | Order): Sql {
  const expression = key instanceof Sql ? key : key?.expression;
  if (expression instanceof Sql) return expression;
  throw new DatabaseError("bad_query", "An index takes columns, expressions, asc() and desc()");
}

/** What may follow an expression in plain SQL: an operator class, and an order. */
const KEY_OPTIONS =
  /(?:\s+[\w.]+_ops(?:\s*\([^()]*\))?)?(?:\s+(?:ASC|DESC))?(?:\s+NULLS\s+(?:FIRST|LAST))?\s*$/i;

const BYTEWISE_CALL = /^\((?<call>(?:lower|upper)\(.*\)) COLLATE "C"\)$/s;

/** A column or an expression as an index has it, which is how an upsert must name it. */
export function conflictKey(dialect: Dialect, key: Sql): string {
  if (key instanceof Column) return dialect.identifier(key.name);

  // PostgreSQL keeps the collation of a key apart from its expression.
  const text = inline(dialect, key);
  return `(${BYTEWISE_CALL.exec(text)?.groups?.call ?? text})`;
}

/** One key of an index. It puts NULL where a query with the same order does, which can then use it. */
function indexKey(dialect: Dialect, key: Sql | Order): string {
  const expression = expressionIn(key);
  const isColumn = expression instanceof Column;
  const text = isColumn ? dialect.identifier(expression.name) : inline(dialect, expression);
  const { index: end } = KEY_OPTIONS.exec(text)!;
  const written = isColumn ? text : `(${text.slice(0, end)})${text.slice(end)}`;
  if (key instanceof Sql) return written;

  const { direction, nulls } = key;
  const isNotNull = isColumn && expression.definition.notNull;
  const usual = isNotNull ? "" : dialect.nullOrder(direction);
  // SQLite's indexes have no choice.
  const place = dialect.name === "sqlite" ? "" : nulls === undefined ? usual : ` NULLS ${nulls}`;
  return `${written} ${direction}${place}`;
}

/** The part of a `CREATE INDEX` between its table and its condition. */
function indexContent(dialect: Dialect, { columns, using, include = [] }: IndexDefinition): string {
  const keys = `(${columns.map((key) => indexKey(dialect, key)).join(", ")})`;
  if (dialect.name === "sqlite") return keys;

  const method = using === undefined ? "" : `USING ${dialect.identifier(using.toLowerCase())} `;
  return method + keys + (include.length === 0 ? "" : ` INCLUDE (${names(dialect, include)})`);
}

/** The names and the statements of a table's indexes. `shorten` may change a default name. */
export function indexSql(
  dialect: Dialect,
  info: TableInfo,
  shorten = (name: string): string => name,
): Map<string, string> {
  const result = new Map<string, string>();
  for (const index of info.options.indexes ?? []) {
    const name = index.name ?? shorten(indexName(info, index));
    const unique = index.unique ? "UNIQUE " : "";
    const where = index.where ? ` WHERE ${inline(dialect, index.where)}` : "";
    // SQLite names the schema with the index, PostgreSQL with the table.
    const place = dialect.name === "sqlite"
      ? `${qualified({ name, schema: info.options.schema })} ON ${dialect.identifier(info.name)}`
      : `${dialect.identifier(name)} ON ${nameText(dialect, info)}`;
    const statement = `CREATE ${unique}INDEX ${place} ${indexContent(dialect, index)}${where}`;
    if ((result.get(name) ?? statement) !== statement) {
      throw new DatabaseError(
        "bad_query",
        `Two indexes of ${info.name} are named ${name}: give one of them another name`,
      );
    }
    result.set(name, statement);
  }
  return result;
}

/** The statements that turn a table's row-level security on, and create its policies. */
export function rowSecuritySql(dialect: Dialect, info: TableInfo): string[] {
  const guards = activeGuards(info);
  const table = nameText(dialect, info);
  const policies = (info.options.policies ?? []).map(({ name, clauses }) =>
    `CREATE POLICY ${dialect.identifier(name)} ON ${table} ${withLiterals(dialect, clauses())}`
  );
  return [
    ...guards.has(ROW_SECURITY) ? [`ALTER TABLE ${table} ENABLE ROW LEVEL SECURITY`] : [],
    ...guards.has(FORCED) ? [`ALTER TABLE ${table} FORCE ROW LEVEL SECURITY`] : [],
    ...policies,
  ];
}

/** The models that are tables. */
export function tablesAmong(models: readonly TableBase[]): TableBase[] {
  return models.filter((model) => infoOf(model).view === undefined);
}

/** Whether a model is a table with row-level security, or a view that reads one. */
function isGuarded(
  dialect: Dialect,
  info: TableInfo,
  models: readonly TableInfo[],
  visited: Set<TableInfo>,
): boolean {
  if (visited.has(info)) return false;
  visited.add(info);
  const query = info.view?.query;
  if (query === undefined) return activeGuards(info).has(ROW_SECURITY);

  const named = relationsIn(withLiterals(dialect, query));
  return [...tablesReadBy(query), ...models.filter(({ name }) => named.includes(name))]
    .some((other) => isGuarded(dialect, other, models, visited));
}

/** Whether a view needs `security_invoker`, since its owner's rights would bypass the policies. */
function impliesInvoker(dialect: Dialect, info: TableInfo, models: readonly TableBase[]): boolean {
  return dialect.name === "postgres" && info.view?.options?.securityInvoker === undefined &&
    isGuarded(dialect, info, models.map(infoOf), new Set());
}

const REQUIRE_INVOKER = `DO $$ BEGIN IF current_setting('server_version_num')::int < 150000 THEN
  RAISE 'A view over a table with policies needs PostgreSQL 15. To let it show every row, give it securityInvoker: false';
END IF; END $$`;

/** The statements that create the views among the models, each after those that it reads. */
export function viewSql(dialect: Dialect, models: readonly TableBase[]): string[] {
  const left = new Map(
    models.map(infoOf).filter(({ view }) => view?.query).map((info) => [info.name, info]),
  );
  const create = (name: string): string[] => {
    const info = left.get(name);
    if (info === undefined) return [];
    left.delete(name);
    const query = withLiterals(dialect, info.view!.query!);
    const columns = [...info.columns].map(([key, column]) =>
      dialect.identifier(column.name ?? key)
    );
    const guards = dialect.name === "sqlite" ? [] : [...activeGuards(info)];
    const isInvoker = impliesInvoker(dialect, info, models);
    if (isInvoker) guards.unshift(["security_invoker", true]);
    const options = guards.map((option) => option.join("=")).join(", ");
    const head = `${nameText(dialect, info)} (${columns.join(", ")})`;
    return [
      ...namesIn(query).flatMap(create),
      ...isInvoker ? [REQUIRE_INVOKER] : [],
      `CREATE VIEW ${head}${options && ` WITH (${options})`} AS ${query}`,
    ];
  };
  return [...left.keys()].flatMap(create);
}
