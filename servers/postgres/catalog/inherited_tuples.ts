import type { Tuple } from "../storage/versions.ts";
import type { Table } from "./objects.ts";

/** Where a tuple that was read through `table` is stored. */
export function homeOf(table: Table, tuple: Tuple & { home?: Home }): Home {
  return tuple.home ?? { table, tuple };
}

/** A stored tuple and its table. */
export interface Home {
  table: Table;
  tuple: Tuple;
}

/** A row of a view, which is stored nowhere. */
export function viewTuple(values: Tuple["values"]): Tuple {
  return { position: 0, rowId: 0, xmin: 0, values };
}
