/** Prepares a model's checks, defaults and generated columns for SQLite's CREATE TABLE. */
import { inKind, NOW } from "../values/kinds.ts";
import { tokensOf } from "../_sql_tokens.ts";
import { isDated } from "../_times.ts";
import { Column, type ColumnDefinition } from "../column.ts";
import type { Dialect } from "../dialect.ts";
import { DatabaseError } from "../errors.ts";
import { inline } from "../migrations/schema_sql.ts";
import { raw, Sql } from "../sql.ts";
import { TABLE, type TableBase } from "../table.ts";
import { type Columns, withExactDecimals } from "./_decimal_definition.ts";
import { affinityOf } from "./sqlite_table.ts";

/** SQLite stores the decimals of a column of type NUMERIC as doubles. */
function asStored(definition: ColumnDefinition): ColumnDefinition {
  const { kind, databaseType = "TEXT" } = definition;
  return kind === "numeric" && affinityOf(databaseType) !== "text" ? { kind: "real" } : definition;
}

function withoutQuery(expression: string): string {
  if (!tokensOf(expression).some((token) => /^SELECT$/i.test(token))) return expression;
  throw new DatabaseError(
    "bad_query",
    "Cannot use a query, arrayContains(), arrayContained() or arrayOverlaps() in a schema of SQLite",
  );
}

/** The same table, with expressions that give PostgreSQL's results. */
export function withExactDefinitions(dialect: Dialect, table: TableBase): TableBase {
  const info = table[TABLE];
  const stored: Columns = new Map(
    [...info.columns.values()].map(({ name, definition }) => [
      name.toLowerCase(),
      asStored(definition),
    ]),
  );
  const rewrite = (expression: Sql, target?: ColumnDefinition): Sql => {
    const schemaText = (text: string) => withExactDecimals(withoutQuery(text), stored, target);
    return raw(inline({ ...dialect, schemaText }, expression));
  };

  const columns = [...info.columns].map(([key, column]) => {
    const { check, generated, default: preset } = column.definition;
    const target = asStored(column.definition);
    const holdsTimes = isDated(column.kind) || column.kind === "time";
    const valueOf = (expression: Sql) => {
      const converts = holdsTimes && isDated(expression.kind);
      return rewrite(converts ? inKind(expression, column.kind!) : expression, target);
    };
    // `now()` has a spelling for each kind, and SQL of an unknown kind is as its author wants it.
    const isComputed = preset instanceof Sql && preset.kind !== undefined &&
      !(preset.chunks.length === 1 && preset.chunks[0] === NOW);
    const definition: ColumnDefinition = {
      ...column.definition,
      ...check && { check: rewrite(check) },
      ...generated && { generated: valueOf(generated) },
      ...isComputed && { default: valueOf(preset) },
    };
    return [key, new Column(column.table, key, definition, column.origin)] as const;
  });
  const checks = Object.entries(info.options.checks ?? {})
    .map(([name, condition]) => [name, rewrite(condition)]);

  for (const { where } of info.options.indexes ?? []) {
    if (where !== undefined) withoutQuery(inline(dialect, where));
  }

  const options = { ...info.options, checks: Object.fromEntries(checks) };
  return { [TABLE]: { ...info, columns: new Map(columns), options } };
}
