/** The columns that foreign keys tie together, whether a column or its table declares them. */
import type { Column, ColumnDefinition } from "../column.ts";
import type { Sql, TableName } from "../sql.ts";
import type { ForeignKeyDefinition, TableInfo } from "../table.ts";

/** Each table, by its columns' `origin`. */
export const DECLARED_TABLES: WeakMap<TableName, TableInfo> = new WeakMap();

/** By the definition of a subquery's column, which aliases and views share, the column that it selects. */
export const SELECTED_COLUMNS: WeakMap<ColumnDefinition, Column> = new WeakMap();

/** The foreign keys in the options of a table. */
function foreignKeysOf(origin: TableName | undefined): readonly ForeignKeyDefinition[] {
  return origin && DECLARED_TABLES.get(origin)?.options.foreignKeys || [];
}

/** Whether a column is a foreign key, or a part of one. */
export function isReference({ definition, origin, name }: Column): boolean {
  const keys = foreignKeysOf(origin);
  return definition.references !== undefined ||
    keys.some(({ columns }) => columns.some((column) => column.name === name));
}

/** The table's column behind an expression, and the columns that it refers to. */
function withTargets(expression: Sql): Column[] {
  let column = expression as Column;
  while (SELECTED_COLUMNS.has(column.definition)) column = SELECTED_COLUMNS.get(column.definition)!;
  if (column.origin === undefined) return [];

  const targets = foreignKeysOf(column.origin).flatMap(({ columns, references }) =>
    references().filter((_, at) => columns[at]?.name === column.name)
  );
  const { references } = column.definition;
  return [column, ...targets, ...references ? [references()] : []];
}

/** Whether one column refers to the other, or both to a third. They then share stored values. */
export function areTied(first: Sql, second: Sql): boolean {
  const others = withTargets(second);
  return withTargets(first).some(({ origin, name }) =>
    others.some((other) => other.origin === origin && other.name === name)
  );
}
