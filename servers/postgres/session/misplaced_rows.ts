// Functions and operators had other OIDs before format 10. A row whose partition key holds one
// therefore belongs to another partition once upgrade.ts has renewed it, and is moved there.
// The header does not say whether that has been done, so every start checks.
import type { Table } from "../catalog/objects.ts";
import { rowsOf } from "../commands/catalog_changes.ts";
import { holdsType } from "../commands/held_types.ts";
import { replaceRows } from "../commands/tables.ts";
import { convertRow, leafOf, leavesOf, partitionMap } from "../executor/partitions.ts";
import type { Row } from "../plan/rows.ts";
import type { Task } from "../state/wait.ts";
import { Backend } from "./backend.ts";
import type { Database } from "./database.ts";
import { ALIASES, aliasParts, attempt } from "./upgrade.ts";

function dependsOnOids(backend: Backend, table: Table): boolean {
  if (!table.partitionKey || aliasParts(backend.catalog, table).length === 0) return false;
  // The key of a hash may be any expression of such a column.
  return table.partitionKey.strategy === "hash" ||
    partitionMap(backend, table).keys.some(({ type }) =>
      ALIASES.some(({ oid }) => holdsType(type, oid))
    );
}

function* moveRows(backend: Backend, table: Table): Task {
  // A row that no partition takes stays, where a scan of the whole table still finds it.
  const homeOf = (leaf: Table, row: Row) =>
    leafOf(backend, table, convertRow(backend, row, leaf, table)) ?? leaf;

  const leaves = leavesOf(backend, table);
  const arrivals = new Map<number, Row[]>();
  for (const leaf of leaves) {
    for (const row of rowsOf(backend, leaf)) {
      const home = homeOf(leaf, row);
      if (home.oid === leaf.oid) continue;
      if (!arrivals.has(home.oid)) arrivals.set(home.oid, []);
      arrivals.get(home.oid)!.push(convertRow(backend, row, leaf, home));
    }
  }
  if (arrivals.size === 0) return;

  for (const leaf of leaves) {
    const staying = [...rowsOf(backend, leaf)].filter((row) => homeOf(leaf, row).oid === leaf.oid);
    yield* replaceRows(backend, leaf.oid, staying.concat(arrivals.get(leaf.oid) ?? []));
  }
}

function tablesToCheck(database: Database): Table[] {
  using backend = new Backend(database);
  return [...backend.catalog.ofKind("table")].filter((table) => dependsOnOids(backend, table));
}

/** Returns the tables whose rows could not be moved, as when a key has been inserted again. */
export function placeRows(database: Database): Table[] {
  return tablesToCheck(database).filter((table) =>
    !attempt(database, (backend) => backend.complete(moveRows(backend, table)))
  );
}
