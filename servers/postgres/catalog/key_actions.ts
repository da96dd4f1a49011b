// PostgreSQL runs the action of a foreign key as an SQL statement, which the context of a message
// quotes.
import { baseOf } from "../types/identity.ts";
import * as t from "../types/mod.ts";
import type { Catalog } from "./catalog.ts";
import { rootKey } from "./inheritance.ts";
import type { Column, ForeignKey, Table } from "./objects.ts";

function quoted(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}

/** The cast to the type that has the column's equality operator, if that is another one. */
function castOf(catalog: Catalog, column: Column): string {
  const base = baseOf(catalog.type(column.type));
  const compared = base.oid === t.varchar.oid ? t.text : base;
  return compared.oid === column.type ? "" : `::pg_catalog.${compared.name}`;
}

/** The line for `action`, after an update or a deletion of a referenced row. */
export function describeAction(
  catalog: Catalog,
  given: ForeignKey,
  action: string,
  isUpdate: boolean,
): string {
  const key = rootKey(catalog, given);
  const child = catalog.get<Table>(key.parent), parent = catalog.get<Table>(key.target);
  const name = `${quoted(catalog.get(child.schema).name)}.${quoted(child.name)}`;
  const table = child.partitionKey ? name : `ONLY ${name}`;

  // The parameters for the new key come before those for the old one.
  const firstOld = action === "cascade" && isUpdate ? key.columns.length + 1 : 1;
  const where = key.columns.map((at, i) => {
    const own = child.columns[at]!, referenced = parent.columns[key.targetColumns[i]!]!;
    const parameter = `$${firstOld + i}${castOf(catalog, referenced)}`;
    return `${parameter} OPERATOR(pg_catalog.=) ${quoted(own.name)}${castOf(catalog, own)}`;
  }).join(" AND ");
  if (action === "cascade" && !isUpdate) {
    return `SQL statement "DELETE FROM ${table} WHERE ${where}"`;
  }

  const assignments = (!isUpdate && key.resetColumns || key.columns).map((at, i) => {
    const value = action === "cascade" ? `$${i + 1}` : action === "set null" ? "NULL" : "DEFAULT";
    return `${quoted(child.columns[at]!.name)} = ${value}`;
  });
  return `SQL statement "UPDATE ${table} SET ${assignments.join(", ")} WHERE ${where}"`;
}
