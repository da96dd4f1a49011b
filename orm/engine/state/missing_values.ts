// ADD COLUMN leaves the stored rows as they are, and the table records the value that they lack. Whatever
// takes a tuple from a tree completes it before its values are used.
import type { Table } from "../catalog/objects.ts";
import type { Row } from "../plan/rows.ts";
import type { Tuple } from "../storage/versions.ts";
import type { StateContext } from "./context.ts";
import { neutralContext } from "./neutral_context.ts";

const parsed = new WeakMap<Table, Row>();

/** For each column, the value of the rows that end before it. */
export function missingValues(backend: StateContext, table: Table): Row {
  let values = parsed.get(table);
  if (values) return values;
  values = table.columns.map((column, i) => {
    const text = table.missing?.[i];
    if (typeof text !== "string" || column.dropped) return null;
    const type = backend.catalog.type(column.type);
    // RENAME VALUE reads the rows when the enum no longer has the old label.
    return type.labels ? text : type.parse(text, neutralContext(backend));
  });
  parsed.set(table, values);
  return values;
}

/** The tuple with a value for each column of its table. */
export function completeTuple(backend: StateContext, table: Table, tuple: Tuple): Tuple {
  const { position, rowId, xmin, values } = tuple;
  if (values.length >= table.columns.length) return tuple;
  const rest = missingValues(backend, table).slice(values.length);
  return { position, rowId, xmin, values: [...values, ...rest], stored: tuple };
}
