/** The update of an upsert, which follows the table's rules for versions and soft deletes. */
import { addOnUpdate, assignments, isSet, nextVersion } from "./assignments.ts";
import type { Column } from "../column.ts";
import type { Dialect } from "../dialect.ts";
import { identifier, join, raw, Sql, sql, SqlSource } from "../sql.ts";
import { primaryKeyOf, type TableInfo } from "../table.ts";

/** The `DO UPDATE` clause. */
export function doUpdate(
  dialect: Dialect,
  info: TableInfo,
  given: Readonly<Record<string, unknown>>,
  where: Sql | undefined,
): Sql {
  const { softDelete, version } = info.options;
  const set = { ...given };
  addOnUpdate(info, set);
  const isVersionGiven = version !== undefined && isSet(set, version.key) &&
    set[version.key] !== null;
  if (version !== undefined && !isVersionGiven) set[version.key] = nextVersion(info.name, version);

  // A soft-deleted row gives way to a live one, and leaves it only its key and its version. A `set`
  // that deletes or restores the row means the row as it is.
  const isDeleted = softDelete === undefined || isSet(set, softDelete.key)
    ? undefined
    : sql`${identifier(info.name, softDelete.name)} IS NOT NULL AND ${
      identifier("excluded", softDelete.name)
    } IS NULL`;
  const isReplaced = ({ key, name, definition }: Column) =>
    isDeleted !== undefined && key !== version?.key && !definition.generated &&
    !primaryKeyOf(info).some((column) => column.name === name);
  const unlessDeleted = ({ name }: Column, value: Sql) =>
    sql`CASE WHEN ${isDeleted} THEN ${identifier("excluded", name)} ELSE ${value} END`;

  const terms = [assignments(info, set, (column, value) => {
    if (isVersionGiven && column.key === version.key) return laterVersion(info, version, value);
    if (!isReplaced(column) || isDefault(value)) return value;
    const type = dialect.name === "postgres" ? castFor(column, set[column.key]) : undefined;
    return unlessDeleted(column, type === undefined ? value : sql`CAST(${value} AS ${raw(type)})`);
  })];
  for (const [key, column] of info.columns) {
    if (!isReplaced(column) || isSet(set, key)) continue;
    const value = unlessDeleted(column, identifier(info.name, column.name));
    terms.push(sql`${identifier(column.name)} = ${value}`);
  }

  const update = sql`DO UPDATE SET ${join(terms)}`;
  return where === undefined ? update : sql`${update} WHERE ${where}`;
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
