/** An integer key that refers to another table takes its value from there, and has no number of its own. */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import type { Column } from "../column.ts";
import { primaryKeyOf, type TableInfo } from "../table.ts";

const BY_TABLE = new WeakMap<TableInfo, Column | null>();

function findBorrowedKey(info: TableInfo): Column | null {
  const [key, second] = primaryKeyOf(info);
  if (key === undefined || second !== undefined) return null;
  const { kind, references } = key.definition;
  if (kind !== "integer" && kind !== "bigint") return null;

  // A foreign key with a NULL in it refers to nothing, as in (id, current_version).
  const refers = (info.options.foreignKeys ?? []).some(({ columns }) =>
    columns.some((column) => column.key === key.key) &&
    columns.every((column) => column.key === key.key || column.definition.notNull)
  );
  return references !== undefined || refers ? key : null;
}

/** The table's primary key if it is one such column, and otherwise `null`. */
export function borrowedKeyOf(info: TableInfo): Column | null {
  return getOrInsert(BY_TABLE, info, () => findBorrowedKey(info));
}
