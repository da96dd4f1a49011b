/** SQLite's unique keys compare the stored texts, of which equal values may have several. */
import { elementOf } from "../values/encode.ts";
import type { Column } from "../column.ts";
import { primaryKeyOf, type TableInfo } from "../table.ts";
import { refuseDifference } from "./_differences.ts";
import { affinityOf } from "./sqlite_table.ts";

/** Two texts that a column may store for one value. */
function spellingsOf({ definition }: Column): string | undefined {
  const { kind, scale, databaseType = "TEXT" } = definition;
  const scalar = elementOf(kind) ?? kind;
  if (scalar === "interval") return "P1D and PT24H";
  if (scalar === "json") return "objects whose keys are in another order";
  const isUnscaled = scalar === "numeric" && scale === undefined;
  return isUnscaled && affinityOf(databaseType) === "text" ? "1.0 and 1.00" : undefined;
}

/**
 * Refuses a primary key, unique constraint or unique index that would admit equal values.
 *
 * @throws {DatabaseError} With code `bad_query`.
 */
export function refuseAmbiguousKeys(info: TableInfo): void {
  const { uniques = [], indexes = [] } = info.options;
  const keys = new Set([
    ...primaryKeyOf(info),
    ...uniques.flat(),
    ...indexes.flatMap(({ unique, columns }) => unique ? columns : []),
  ]);
  for (const column of info.columns.values()) {
    const spellings = (column.definition.unique || keys.has(column)) && spellingsOf(column);
    if (spellings) {
      refuseDifference(
        `the unique key ${info.name}.${column.name}`,
        `it tells apart ${spellings}; give a decimal a scale, or declare the column as text()`,
      );
    }
  }
}
