// The extension `pgrowlocks` (PostgreSQL 15, appendix F.31).
import type { Relation } from "../../catalog/objects.ts";
import { PREDEFINED_ROLES } from "../../catalog/shared_objects.ts";
import { SqlError } from "../../sql_error.ts";
import type { Task } from "../../state/wait.ts";
import { ROW_LOCKS } from "../../storage/locks.ts";
import { leavesOf } from "../../storage/tree_pages.ts";
import { heapOf, type Tuple } from "../../storage/versions.ts";
import { type Field, SqlArray, SqlRow, type Value } from "../../types/mod.ts";
import type { SystemContext } from "../context.ts";

const XID_RANGE = 2 ** 32;
/** From the strongest mode down, each with the weakest request that it keeps waiting. */
const MODES = [
  { name: "For Update", blocks: ROW_LOCKS["key share"] },
  { name: "For No Key Update", blocks: ROW_LOCKS.share },
  { name: "For Share", blocks: ROW_LOCKS["no key update"] },
  { name: "For Key Share", blocks: ROW_LOCKS.update },
];

function describeLocks({ database }: SystemContext, { position, rowId }: Tuple): Value[] {
  const { locks, backends } = database;
  const pids = [...new Set(locks.holdersOfRow(rowId))];
  const xids = pids.map((pid) => (backends.get(pid)?.transactionId ?? 0) % XID_RANGE);
  const modes = pids.map((pid) =>
    MODES.find(({ blocks }) => locks.holdersOfRow(rowId, blocks).includes(pid))!.name
  );
  const lists = [xids, modes, pids].map((values) => new SqlArray(values));
  return [position, xids[0]!, pids.length > 1, ...lists];
}

/** Lists the rows of a table that any open transaction has locked. */
export function* lockedRows(
  backend: SystemContext,
  relation: Relation,
  fields: readonly Field[],
): Task<SqlRow[]> {
  const { names: { rights }, scheduler, transaction } = backend;
  if (relation.kind !== "table" || relation.partitionKey) {
    const problem = relation.kind === "table" ? "a partitioned table" : "not a table";
    throw new SqlError("42809", `"${relation.name}" is ${problem}`);
  }
  if (!rights.hasPrivilegesOf(PREDEFINED_ROLES.pg_stat_scan_tables)) {
    rights.require(relation, "select");
  }

  const found: SqlRow[] = [];
  for (const leaf of leavesOf(transaction.latest(heapOf(relation.oid)))) {
    for (const tuple of leaf) {
      const { position, rowId, xmin } = tuple;
      const isLocked = transaction.lockerOf({ table: relation.oid, position, rowId, xmin }) !== 0;
      if (isLocked) found.push(new SqlRow(fields, describeLocks(backend, tuple)));
    }
    if ((scheduler.fuel -= leaf.length) < 0) yield* scheduler.pause();
  }
  return found;
}
