/**
 * Settles the collations of the text columns whose models name none. An existing column keeps its own.
 * A new reference takes its key's, since PostgreSQL uses an index only in the index's collation.
 *
 * @module
 */
import { columnDefinition, isText } from "../migrations/generate/postgres_diff.ts";
import { collateClause } from "../ddl/schema_sql.ts";
import type { Dialect } from "../dialect.ts";
import { infoOf, type TableBase } from "../table.ts";
import { keyOf } from "../migrations/schema_diff.ts";
import type {
  ColumnDescription,
  Renames,
  SchemaDescription,
  TableDescription,
} from "../ddl/schema_description.ts";

/** The column that a column's foreign key leads to. */
function referencedBy(table: TableDescription, column: string) {
  for (const { columns, target, targetColumns } of table.constraints.values()) {
    const name = targetColumns?.[columns.indexOf(column)];
    if (target !== null && name !== undefined) return { key: target, name };
  }
  return undefined;
}

/** Marks the columns of a description whose models name a collation, or the plain type `text`. */
export function withNamedCollations(
  dialect: Dialect,
  description: SchemaDescription,
  models: readonly TableBase[],
): SchemaDescription {
  const tables = new Map(description.tables);
  for (const info of models.map(infoOf)) {
    const key = keyOf({ name: info.name, schema: info.options.schema });
    const table = tables.get(key);
    if (table === undefined) continue;

    const named = [...info.columns.values()]
      .filter(({ definition }) =>
        collateClause(dialect, definition) !== "" || definition.databaseType === "text"
      )
      .map(({ name }) => name);
    const columns = table.columns.map((column) =>
      named.includes(column.name) ? { ...column, isCollationNamed: true } : column
    );
    tables.set(key, { ...table, columns });
  }
  return { ...description, tables };
}

/** Gives the target's new references their keys' collations. Other columns keep their own. */
export function withKeyCollations(
  present: SchemaDescription,
  target: SchemaDescription,
  { tables: renamedTables = {}, columns: renamedColumns = {} }: Renames = {},
): SchemaDescription {
  if (target.types === undefined) return target;

  const oldKeys = new Map(Object.entries(renamedTables).map(([old, key]) => [key, old]));
  const collationOf = (
    key: string,
    column: ColumnDescription,
    visited: readonly ColumnDescription[],
  ): string | undefined => {
    if (column.isCollationNamed) return column.collation;

    const oldTable = present.tables.get(oldKeys.get(key) ?? key);
    const old = oldTable?.columns.find(({ name, type }) =>
      (renamedColumns[`${key}.${name}`] ?? name) === column.name && isText(type)
    );
    const { collation } = old ?? column;

    const reference = referencedBy(target.tables.get(key)!, column.name);
    if (reference === undefined || visited.includes(column)) return collation;
    if (old !== undefined && referencedBy(oldTable!, old.name) !== undefined) return collation;

    const parent = target.tables.get(reference.key)?.columns
      .find(({ name, type }) => name === reference.name && isText(type));
    if (parent === undefined) return collation;
    return collationOf(reference.key, parent, [...visited, column]);
  };

  const tables = [...target.tables].map(([key, table]) => {
    let { sql } = table;
    const columns = table.columns.map((column) => {
      if (!isText(column.type)) return column;

      const { collation: _, ...plain } = column;
      const collation = collationOf(key, column, []);
      const changed = collation === undefined ? plain : { ...plain, collation };
      sql = sql.replace(
        `\n  ${columnDefinition(column)}`,
        () => `\n  ${columnDefinition(changed)}`,
      );
      return changed;
    });
    return [key, { ...table, sql, columns }] as const;
  });
  return { ...target, tables: new Map(tables) };
}
