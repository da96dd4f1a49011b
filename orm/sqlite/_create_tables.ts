import { refuseGuards } from "../ddl/declared_guards.ts";
import { createTableSql, indexSql, tablesAmong, viewSql } from "../ddl/schema_sql.ts";
import { withExactDefinitions } from "./_definitions.ts";
import { refuseAmbiguousKeys } from "./_unique_keys.ts";
import type { Dialect } from "../dialect.ts";
import { TABLE, type TableBase } from "../table.ts";

/** Returns the statements that create models on SQLite, with their indexes and views. */
export function createTables(
  dialect: Dialect,
  models: readonly TableBase[],
): string[] {
  const tables = tablesAmong(refuseGuards(models)).flatMap((model) => {
    refuseAmbiguousKeys(model[TABLE]);
    const table = withExactDefinitions(dialect, model);
    return [createTableSql(dialect, table), ...indexSql(dialect, table[TABLE]).values()];
  });
  return [...tables, ...viewSql(dialect, models)];
}
