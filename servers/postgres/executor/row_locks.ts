// At READ COMMITTED, a statement that finds a row changed by a later commit goes on with the newest
// version, if that still meets its conditions (PostgreSQL 15, section 13.2.1).
//
// The innermost statement is rolled back and run again with a new snapshot if code that does not
// yield meets a lock, or if the changed row is on the preserved side of an outer join or has left
// its partition. The rerun gets the same sequence values and takes no advisory lock twice. If the
// statement has already sent rows or read an attached source, it fails with 40001 instead.
import { homeOf } from "../catalog/inherited_tuples.ts";
import type { Table } from "../catalog/objects.ts";
import type { Plan, Recheck } from "../plan/plan.ts";
import { completeTuple } from "../state/missing_values.ts";
import { type Task, Wait } from "../state/wait.ts";
import { difference, type Tree } from "../storage/btree.ts";
import { heapOf, treeOf, type Tuple } from "../storage/versions.ts";
import type { Locking, Of, RowLockMode } from "../syntax/ast.ts";
import type { Code } from "./code_builder.ts";
import type { Compiler, Operator } from "./compiler.ts";
import type { Execution } from "./execution.ts";
import { seenThrough } from "./hierarchy_writer.ts";
import { refuseMovedRow } from "./partitions.ts";
import { alreadyModified, tableWriter } from "./table_writer.ts";

/** Locks the rows of a table for one run of a statement. */
export class RowLocker {
  /** The last version that was returned in place of an older one. */
  substitute: Tuple | undefined;
  /** For each table, the versions committed between the snapshot and `heap`, by row id. */
  #newer: Map<number, { heap: Tree<Tuple>; versions: Map<number, Tuple> }> | undefined;

  constructor(readonly execution: Execution, readonly table: Table) {}

  /**
   * Returns the newest version of a row: `null` if another transaction has deleted it, `undefined` if it
   * is skipped or this transaction has replaced it.
   */
  *lock(seen: Tuple, mode: RowLockMode, wait?: Locking["wait"]): Task<Tuple | null | undefined> {
    const { backend, backend: { transaction }, snapshot } = this.execution;
    if (this.table.kind === "view") return seen;
    const { table, tuple } = homeOf(this.table, seen);
    const isUnaffected = () => mode === "key share" && this.#keepsKeys(table, tuple);
    const isLatest = yield* transaction.lockRow(table, tuple, mode, wait, isUnaffected);
    if (isLatest !== false) return isLatest && seen;
    if (
      transaction.isCommitted(table, tuple) ||
      !transaction.isCommitted(table, tuple, snapshot.forest)
    ) return undefined;
    if (isUnaffected()) return seen;
    const newest = this.#versionsOf(table).get(tuple.rowId);
    if (!newest || !transaction.isCommitted(table, newest)) {
      refuseMovedRow(backend, table, tuple, snapshot.forest);
      return null;
    }
    if (!transaction.isLatest(table, newest)) return undefined;
    return this.substitute = seenThrough(backend, this.table, { table, tuple: newest });
  }

  /** Like `lock()` for a row to update or delete, which a routine of this statement must not have changed. */
  *claim(seen: Tuple, mode: RowLockMode): Task<Tuple | null | undefined> {
    const newest = yield* this.lock(seen, mode);
    const { rowId } = homeOf(this.table, seen).tuple, { changedRows } = this.execution;
    if (newest === seen) changedRows.add(rowId);
    if (newest !== undefined || changedRows.has(rowId)) return newest;
    throw alreadyModified(mode === "update" ? "deleted" : "updated");
  }

  #keepsKeys(table: Table, old: Tuple): boolean {
    const { backend } = this.execution;
    const newest = this.#versionsOf(table).get(old.rowId);
    return newest !== undefined && backend.transaction.isCommitted(table, newest) &&
      !tableWriter(backend, table).changesKey(old.values, newest.values);
  }

  #versionsOf(table: Table): Map<number, Tuple> {
    const { backend, snapshot } = this.execution;
    const handle = heapOf(table.oid), heap = treeOf(backend.database.forest, handle);
    const { heap: known, versions } = this.#newer?.get(table.oid) ??
      { heap: treeOf(snapshot.forest, handle), versions: new Map<number, Tuple>() };
    for (const tuple of difference(heap, known, handle.compare)) {
      versions.set(tuple.rowId, completeTuple(backend, table, tuple));
    }
    (this.#newer ??= new Map()).set(table.oid, { heap, versions });
    return versions;
  }
}

/**
 * If `tuple` is the locker's substitute, puts it in place of the scanned row, and runs `reject` unless
 * it meets the conditions. A join may come back to that row with another match, which is checked too.
 */
export function compileRecheck(
  c: Compiler,
  recheck: Recheck | undefined,
  locker: Code,
  tuple: Code,
  reject: Code,
): Code {
  const isSubstitute = `${tuple} === ${locker}.substitute`;
  if (!recheck) return c.js`if (${isSubstitute}) throw new ${Wait}(0);`;
  const { open, next } = c.plan(recheck.plan);
  return `if (${isSubstitute}) {
    ${c.load(recheck.slots.slice(0, -1), `${tuple}.values`)}
    ${c.assign(recheck.slots.slice(-1), () => tuple)} ${open} ${next(reject)}
  }`;
}

/** FOR UPDATE and the other locking clauses. */
export function lockRows(c: Compiler, plan: Of<Plan, "lock">): Operator {
  const { table, locking } = plan;
  const locker = c.local(), newest = c.local(), search = c.label();
  const lock = c.js`${locker}.lock(${c.expr(plan.tuple)}, ${locking}.mode, ${locking}.wait)`;
  const recheck = compileRecheck(c, plan.recheck, locker, newest, `continue ${search};`);
  const { open, next } = c.plan(plan.inputs[0]!);
  return {
    open: c.js`${locker} = new ${RowLocker}(x, ${table}); ${open}`,
    next: (end) =>
      `${search}: for (;;) { ${next(end)} if (${newest} = yield* ${lock}) { ${recheck} break; } }`,
  };
}
