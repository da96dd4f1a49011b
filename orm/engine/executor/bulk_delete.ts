// A DELETE takes a lock and logs a change for each row, for which a full heap has no room. If it deletes
// all rows, it can lock the table against other writers instead, and replace its trees by empty ones.
import { referencesInto } from "../catalog/inheritance.ts";
import type { Table } from "../catalog/objects.ts";
import { pathConditions, type Plan } from "../plan/plan.ts";
import { TableActivity } from "../state/database_state.ts";
import { heapOf } from "../storage/versions.ts";
import type { ExecutorContext } from "./context.ts";

/** The memory that deleting a row takes until the commit, for the table and for each index. */
const DELETION_BYTES = 600;

/** The table of a plan that does nothing but delete all its rows. */
export function emptiedTable(plan: Plan): Table | undefined {
  if (plan.kind === "project" && plan.exprs.length === 0) return emptiedTable(plan.inputs[0]!);
  if (plan.kind !== "modify" || plan.merge) return undefined;
  const { table, inputs: [input], actions: [action] } = plan;
  const isWhole = input!.kind === "scan" && input!.table === table && !pathConditions(input!);
  return isWhole && action!.kind === "delete" && !table.partitionKey ? table : undefined;
}

/** Returns the number of deleted rows, or `undefined` if they should be deleted one by one. */
export function deleteInBulk(backend: ExecutorContext, table: Table): number | undefined {
  const { transaction, catalog, memory } = backend, heap = heapOf(table.oid);
  const rows = transaction.latest(heap), indexes = catalog.children(table.oid, "index");
  if (
    !rows || memory.hasRoomFor(rows.size * (1 + indexes.length) * DELETION_BYTES) ||
    catalog.children(table.oid, "trigger").length > 0 ||
    referencesInto(catalog, table).length > 0 ||
    transaction.running.length > 0 || transaction.deferred.length > 0 ||
    rows !== transaction.visible(heap)
  ) return undefined;
  transaction.lockTable(table, "exclusive");
  transaction.footprint?.read(heap);
  transaction.writes.clear(table.oid);
  for (const { oid } of indexes) transaction.writes.clearIndex(oid);
  TableActivity.of(backend.database, table.oid).deleted += rows.size;
  return rows.size;
}
