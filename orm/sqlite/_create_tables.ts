import { refuseGuards } from "../ddl/declared_guards.ts";
import { createTableSql, indexSql, tablesAmong, viewSql } from "../ddl/schema_sql.ts";
import { withExactDefinitions } from "./_definitions.ts";
import { refuseAmbiguousKeys } from "./_unique_keys.ts";
import { refuseOwnFunctions } from "./own_functions.ts";
import type { Dialect } from "../dialect.ts";
import { TABLE, type TableBase } from "../table.ts";

/** Returns the statements that create models on SQLite, with their indexes and views. */
export function createTables(
  dialect: Dialect,
  models: readonly TableBase[],
  { isTrial = false }: { isTrial?: boolean } = {},
): string[] {
  const tables = tablesAmong(refuseGuards(models)).flatMap((model) => {
    refuseAmbiguousKeys(model[TABLE]);
    const table = withExactDefinitions(dialect, model);
    const statement = createTableSql(dialect, table);
    if (!isTrial) refuseOwnFunctions(table[TABLE].name, statement);
    return [statement, ...indexSql(dialect, table[TABLE]).values()];
  });
  return [...tables, ...viewSql(dialect, models)];
}
