// ON CONFLICT.
import { descendsFrom } from "../catalog/inheritance.ts";
import { checkReplicaIdentity } from "../catalog/publications.ts";
import type { Plan } from "../plan/plan.ts";
import type { Task } from "../state/wait.ts";
import { SqlError } from "../sql_error.ts";
import { hasTuple, heapOf, type Tuple } from "../storage/versions.ts";
import type { Of } from "../syntax/ast.ts";
import { exclusionGuard } from "./exclusion.ts";
import type { Execution } from "./execution.ts";
import { type RowWriter, seenThrough } from "./hierarchy_writer.ts";
import type { Row } from "../plan/rows.ts";
import type { TableWriter } from "./table_writer.ts";

/** The row that has one of the keys of `row`. If there is none, the keys stay locked for the insert. */
function* findRival(
  { backend: { catalog, transaction }, indexes }: TableWriter,
  arbiters: number[] | undefined,
  row: Row,
): Task<Tuple | undefined> {
  const { lockCount } = transaction;
  for (const index of indexes) {
    const key = (!arbiters || descendsFrom(catalog, index.id, arbiters)) && index.keyOf(row);
    const excluded = key && index.index.exclusion && (yield* exclusionGuard(index)!.findRival(key));
    if (excluded) return index.complete(index.tupleOf(excluded)!);
    if (!key || !index.mustBeUnique(key)) continue;
    yield* index.lockKey(key);
    const [rival] = index.lookUp(key);
    index.countSearch(rival ? 1 : 0);
    if (!rival) continue;
    transaction.releaseLocks(lockCount);
    return rival;
  }
}

/** Stands in for the move of an updated row to another partition. */
export function refuseMove(): never {
  throw new SqlError("0A000", "invalid ON UPDATE specification", {
    detail: "The new values belong in another partition.",
  });
}

/** The row that a new one conflicts with, locked if it is to be updated. */
export function* findConflict(
  { backend, backend: { transaction }, snapshot, changedRows }: Execution,
  plan: Of<Plan, "modify">,
  writer: RowWriter,
  row: Row,
): Task<Tuple | undefined> {
  const [destination, stored] = writer.destination(row);
  const { table } = destination;
  if (plan.table.partitionKey && plan.conflict!.update) {
    checkReplicaIdentity(backend.catalog, table, "update");
  }
  for (let tuple; (tuple = yield* findRival(destination, plan.conflict!.arbiters, stored));) {
    transaction.checkVisible(table, tuple);
    if (!plan.conflict!.update) return tuple;
    if (
      !transaction.isCommitted(table, tuple) && !hasTuple(snapshot.tree(heapOf(table.oid)), tuple)
    ) {
      throw new SqlError("21000", "ON CONFLICT DO UPDATE command cannot affect row a second time", {
        hint: "Two rows of this INSERT have the same key. Keep only one of them.",
      });
    }
    if (yield* transaction.lockRow(table, tuple, "no key update")) {
      changedRows.add(tuple.rowId);
      return seenThrough(backend, plan.table, { table, tuple });
    }
  }
}
