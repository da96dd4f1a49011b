/** Reads the rows that an update is about to change, for the hooks that ask for them. */
import type { Executor, Hook } from "../execution/executor.ts";
import { join, raw, type Sql, sql } from "../sql.ts";
import { primaryKeyOf, sourceSql, type TableInfo } from "../table.ts";
import { layOutTable, listOf } from "./mapper.ts";

/** The hooks that were added with `oldRows`. */
export const OLD_ROW_HOOKS: WeakSet<Hook> = /* @__PURE__ */ new WeakSet();

/** Whether an update hook of a table asks for the old rows. */
export function needsOldRows(executor: Executor, info: TableInfo): boolean {
  return (["before", "after"] as const).some((moment) =>
    executor.hooks(moment, "update", info)?.some((hook) => OLD_ROW_HOOKS.has(hook))
  );
}

/** The lock that the update will take. A weaker or a stronger one could cause a deadlock. */
function chooseLock(info: TableInfo, set: Readonly<Record<string, unknown>>): Sql {
  const { uniques = [], indexes = [] } = info.options;
  const indexed = indexes.flatMap(({ unique, where, columns }) => unique && !where ? columns : []);
  const keys = [...primaryKeyOf(info), ...uniques.flat(), ...indexed];
  const setsKey = info.columns.values().some((column) =>
    set[column.key] !== undefined && (column.definition.unique || keys.includes(column))
  );
  return raw(setsKey ? " FOR UPDATE" : " FOR NO KEY UPDATE");
}

/** The select that reads and locks the whole rows which meet an update's condition. */
export function selectOldRows(
  { dialect }: Executor,
  info: TableInfo,
  { sources, set }: { sources: readonly TableInfo[]; set: Readonly<Record<string, unknown>> },
  condition: Sql,
): Sql {
  const where = sources.length === 0
    ? condition
    : sql`EXISTS (SELECT 1 FROM ${join(sources.map(sourceSql))} WHERE ${condition})`;
  const lock = dialect.hasRowLocks ? chooseLock(info, set) : sql``;
  return sql`SELECT ${listOf(layOutTable(info))} FROM ${sourceSql(info)} WHERE ${where}${lock}`;
}
