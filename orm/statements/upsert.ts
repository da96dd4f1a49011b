/** The update of an upsert, which follows the table's rules for versions and soft deletes. */
import { addOnUpdate, assignments, isSet, nextVersion } from "./assignments.ts";
import type { Column } from "../column.ts";
import type { Dialect } from "../dialect.ts";
import type { Executor } from "../execution/executor.ts";
import { identifier, join, raw, Sql, sql, SqlSource } from "../sql.ts";
import { nameOf, primaryKeyOf, type TableInfo } from "../table.ts";

/** A column of the table that the model lacks. */
export interface ExtraColumn {
  readonly name: string;
  /** Whether the role may read and update it. */
  readonly isGranted: boolean;
}

/** Whether an upsert replaces a soft-deleted row. A `set` that deletes or restores it does not. */
export function mayRevive({ options }: TableInfo, set: Readonly<Record<string, unknown>>): boolean {
  return options.softDelete !== undefined && !isSet(set, options.softDelete.key);
}

/** Reads the columns that the model lacks, except for the primary key and the generated ones. */
export async function readExtraColumns(
  executor: Executor,
  info: TableInfo,
): Promise<ExtraColumn[]> {
  const { dialect } = executor;
  const isSqlite = dialect.name === "sqlite";
  const query = isSqlite
    ? {
      text: "SELECT name FROM pragma_table_info(?, ?) WHERE NOT pk",
      parameters: [info.name, info.options.schema ?? null],
    }
    : {
      text: `SELECT attname::text, has_column_privilege(attrelid, attnum, 'SELECT')
          AND has_column_privilege(attrelid, attnum, 'UPDATE')
        FROM pg_attribute JOIN pg_class ON oid = attrelid AND relkind IN ('r', 'p')
        WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped
        AND attgenerated = '' AND attidentity <> 'a' AND NOT EXISTS (SELECT 1 FROM pg_index
          WHERE indrelid = attrelid AND indisprimary AND attnum = ANY(indkey))`,
      parameters: [nameOf(info).prepare(dialect).text],
    };
  const { rows } = await executor.execute(query, false);

  const fold = (name: string) =>
    isSqlite ? name.replace(/[A-Z]/g, (letter) => letter.toLowerCase()) : name;
  const known = new Set(info.columns.values().map(({ name }) => fold(name)));
  return rows.map(([name, isGranted]) => ({ name: name as string, isGranted: isGranted !== false }))
    .filter(({ name }) => !known.has(fold(name)));
}

/** The `DO UPDATE` clause. */
export function doUpdate(
  dialect: Dialect,
  info: TableInfo,
  given: Readonly<Record<string, unknown>>,
  where: Sql | undefined,
  extraColumns: readonly ExtraColumn[] = [],
): Sql {
  const { version } = info.options;
  const set = { ...given };
  addOnUpdate(info, set);
  const isVersionGiven = version !== undefined && isSet(set, version.key) &&
    set[version.key] !== null;
  if (version !== undefined && !isVersionGiven) set[version.key] = nextVersion(info.name, version);

  // A soft-deleted row gives way to a live one, and leaves it only its key and its version.
  const isDeleted = mayRevive(info, set) ? revival(dialect, info, extraColumns) : undefined;
  const isReplaced = ({ key, name, definition }: Column) =>
    isDeleted !== undefined && key !== version?.key && !definition.generated &&
    !primaryKeyOf(info).some((column) => column.name === name);
  const unlessDeleted = ({ name }: { name: string }, value: Sql) =>
    sql`CASE WHEN ${isDeleted} THEN ${identifier("excluded", name)} ELSE ${value} END`;

  const terms = [assignments(info, set, (column, value) => {
    if (isVersionGiven && column.key === version.key) return laterVersion(info, version, value);
    if (!isReplaced(column) || isDefault(value)) return value;
    const type = dialect.name === "postgres" ? castFor(column, set[column.key]) : undefined;
    return unlessDeleted(column, type === undefined ? value : sql`CAST(${value} AS ${raw(type)})`);
  })];
  const unset = info.columns.values().filter((column) =>
    isReplaced(column) && !isSet(set, column.key)
  );
  for (const column of [...unset, ...extraColumns.filter(({ isGranted }) => isGranted)]) {
    const value = unlessDeleted(column, identifier(info.name, column.name));
    terms.push(sql`${identifier(column.name)} = ${value}`);
  }

  const update = sql`DO UPDATE SET ${join(terms)}`;
  return where === undefined ? update : sql`${update} WHERE ${where}`;
}

/** The condition that a deleted row is revived. It raises an error if the row would keep a value. */
function revival(dialect: Dialect, info: TableInfo, extraColumns: readonly ExtraColumn[]): Sql {
  const { name } = info.options.softDelete!;
  const deletedAt = identifier(info.name, name);
  const revives = sql`${deletedAt} IS NOT NULL AND ${identifier("excluded", name)} IS NULL`;
  const denied = extraColumns.find(({ isGranted }) => !isGranted);
  if (denied === undefined) return revives;

  // SQL has no RAISE. The row's time keeps the planner from evaluating the cast ahead.
  const message = dialect.literal(
    `Cannot reset a deleted row: grant SELECT and UPDATE on ${info.name}.${denied.name}, or ` +
      "hard-delete the row. It was deleted at ",
  );
  return sql`CASE WHEN ${revives} THEN CAST(${
    raw(message)
  } || CAST(${deletedAt} AS text) AS boolean) END`;
}

/** The given version if it is later than the row's, and otherwise the row's next one. */
function laterVersion(info: TableInfo, version: Column, given: Sql): Sql {
  const next = nextVersion(info.name, version);
  return isDefault(given)
    ? next
    : sql`CASE WHEN (${given}) > ${next} THEN ${given} ELSE ${next} END`;
}

/**
 * The type to cast an expression to. PostgreSQL assigns anything to a text, and `json` and `jsonb` to
 * each other, but does not mix them in a `CASE`.
 */
function castFor(
  { definition: { kind, databaseType } }: Column,
  given: unknown,
): string | undefined {
  if (!(given instanceof Sql || given instanceof SqlSource)) return undefined;
  if (given instanceof Sql && isPlaceholder(given)) return undefined;
  if (given instanceof Sql && given.kind === kind && databaseType === undefined) return undefined;
  if (kind === "json") return databaseType ?? "jsonb";

  const takesAnything = kind === "text" && /^(?:text|varchar|char)\b/i.test(databaseType ?? "text");
  return takesAnything ? "text" : undefined;
}

/** A placeholder, like a value, takes the type of its column. */
function isPlaceholder({ chunks: [only, more] }: Sql): boolean {
  return typeof only === "object" && only.type === "placeholder" && more === undefined;
}

/** PostgreSQL's keyword `DEFAULT` cannot stand inside an expression. */
function isDefault({ chunks }: Sql): boolean {
  return /^\s*DEFAULT\s*$/i.test(chunks.filter((chunk) => typeof chunk === "string").join(""));
}
