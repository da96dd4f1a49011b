// ADD COLUMN and DROP COLUMN leave the stored rows as they are. The table's `missing` has the value that they lack
// for each added column, and null for each dropped one, whose old values they may still have. Whatever takes a
// tuple from a tree completes it before its values are used.
import type { Catalog } from "../catalog/catalog.ts";
import type { Table } from "../catalog/objects.ts";
import type { Row } from "../plan/rows.ts";
import { cellsOf, rowOfCells } from "../storage/lazy_row.ts";
import type { Tuple } from "../storage/versions.ts";
import type { StateContext } from "./context.ts";
import { neutralContext } from "./neutral_context.ts";

const parsed = new WeakMap<Table, Row>();

/** For each column, the value of the rows that end before it. `catalog` has the types that it was written with. */
export function missingValues(backend: StateContext, table: Table, catalog?: Catalog): Row {
  let values = parsed.get(table);
  if (values) return values;
  values = table.columns.map((column, i) => {
    const text = table.missing?.[i];
    if (typeof text !== "string" || column.dropped) return null;
    const type = (catalog ?? backend.catalog).type(column.type);
    return type.labels ? text : type.parse(text, neutralContext(backend));
  });
  parsed.set(table, values);
  return values;
}

function hasDroppedValues({ missing, columns }: Table, cells: Row): boolean {
  if (!missing) return false;
  for (let i = 0; i < columns.length; i++) {
    if (columns[i]!.dropped && cells[i] !== null) return true;
  }
  return false;
}

/** The tuple with a value for each column of its table, which is null for those that were dropped. */
export function completeTuple(backend: StateContext, table: Table, tuple: Tuple): Tuple {
  const { position, rowId, xmin, values } = tuple;
  const cells = cellsOf(values);
  if (cells.length >= table.columns.length && !hasDroppedValues(table, cells)) return tuple;

  const whole = missingValues(backend, table)
    .map((missing, i) => i < cells.length && !table.columns[i]!.dropped ? cells[i]! : missing);
  return { position, rowId, xmin, values: rowOfCells(whole), stored: tuple.stored ?? tuple };
}
