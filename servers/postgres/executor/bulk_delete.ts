// A DELETE takes a lock and logs a change for each row, for which a full heap has no room. It can lock the
// table against other writers instead, and replace its trees by copies without those rows.
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import { partitionPoint } from "../../../_internal/partition_point.ts";
import { childrenOf, referencesInto } from "../catalog/inheritance.ts";
import { isVolatile, type Plan } from "../plan/plan.ts";
import type { Row } from "../plan/rows.ts";
import { completeTuple } from "../state/missing_values.ts";
import type { Task } from "../state/wait.ts";
import { retain, type Tree } from "../storage/btree.ts";
import type { Item } from "../storage/items.ts";
import { leavesOf, saveTree } from "../storage/tree_pages.ts";
import { heapOf, type TreeHandle } from "../storage/versions.ts";
import type { Of } from "../syntax/ast.ts";
import { Compiler } from "./compiler.ts";
import { indexAccess } from "./indexes.ts";
import type { CompiledQuery } from "./query.ts";
import { BATCH_ROWS, QueryRun } from "./query_run.ts";

type Deletion = Of<Plan, "modify">;

/** The memory that deleting a row takes until the commit, for the table and for each index. */
const DELETION_BYTES = 600;

function hasRoomFor(
  { compiler: { backend } }: CompiledQuery,
  { table }: Deletion,
  rows: number,
): boolean {
  const trees = 1 + backend.catalog.children(table.oid, "index").length;
  return backend.memory.hasRoomFor(rows * trees * DELETION_BYTES);
}

function findsOneRow(plan: Plan): boolean {
  if (plan.kind === "filter") return findsOneRow(plan.inputs[0]!);
  const range = plan.kind === "scan" ? plan.range : undefined;
  return range !== undefined && range.index.unique &&
    range.equal.length === range.index.keys.length;
}

/** The node of a query that does nothing but delete rows, if there may be no room to do so one by one. */
export function bulkDeletion(query: CompiledQuery): Deletion | undefined {
  const plan = query.plan.kind === "project" ? query.plan.inputs[0]! : query.plan;
  if (plan.kind !== "modify" || plan.merge || plan.actions[0]?.kind !== "delete") return undefined;
  if (findsOneRow(plan.inputs[0]!)) return undefined;
  const { transaction, catalog } = query.compiler.backend;
  const { table } = plan;
  const size = transaction.latest(heapOf(table.oid))?.size ?? 0;
  const isPlain = !hasRoomFor(query, plan, size) && !isVolatile(plan) &&
    catalog.children(table.oid, "trigger").length === 0 &&
    referencesInto(catalog, table).length === 0 && childrenOf(catalog, table).length === 0 &&
    transaction.running.length === 0 && transaction.deferred.length === 0;
  return isPlain ? plan : undefined;
}

/** The positions of the rows to delete, ascending. They are kept outside the heap. */
function* doomedPositions(
  { compiler: { scope } }: CompiledQuery,
  { inputs: [input], tuple }: Deletion,
  params: Row,
): Task<Float64Array> {
  const c = new Compiler(scope);
  const rows = c.subroutine(() => c.forEach(input!, `yield [${c.expr(tuple!)}.position];`));
  const run = new QueryRun(scope.analysis, c.link(rows), params);
  const found = new ByteWriter();
  while (!run.isDone) {
    const batch = yield* run.fetch(BATCH_ROWS);
    found.append(
      new Uint8Array(Float64Array.from(batch, ([position]) => position as number).buffer),
    );
  }
  return new Float64Array(Uint8Array.from(found.view()).buffer).sort();
}

/** Returns the number of deleted rows, or `undefined` if they should be deleted one by one. */
export function* deleteInBulk(
  query: CompiledQuery,
  plan: Deletion,
  params: Row,
): Task<number | undefined> {
  const { backend, backend: { transaction, catalog } } = query.compiler;
  const heap = heapOf(plan.table.oid);
  const rows = transaction.visible(heap);
  const doomed = yield* doomedPositions(query, plan, params);
  if (hasRoomFor(query, plan, doomed.length)) return undefined;
  transaction.lockTable(plan.table, "exclusive");
  if (rows !== transaction.latest(heap)) return undefined;
  const survives = ({ position }: Item) =>
    doomed[partitionPoint(0, doomed.length, (i) => doomed[i]! < position)] !== position;
  const { pager } = backend.database;
  const { draft } = transaction;
  const remainderOf = <T extends Item>(handle: TreeHandle<T>) => {
    const tree = transaction.latest(handle);
    if (!pager || !draft) return retain(tree, survives);
    const save = (node: Tree<T>) => saveTree(node, pager.current, { draft });
    return draft.make(() => retain(tree, survives, save));
  };
  for (const index of catalog.children(plan.table.oid, "index")) {
    const access = indexAccess(backend, index);
    const { keptKeys } = access;
    transaction.writes.replace(access, remainderOf(access));
    if (keptKeys) transaction.writes.replace(keptKeys, remainderOf(keptKeys));
  }
  const remainder = remainderOf(heap);
  if (backend.database.feed.isRecording) {
    for (const tuples of leavesOf(rows)) {
      for (const tuple of tuples.filter((one) => !survives(one))) {
        backend.recordRow(plan.table, completeTuple(backend, plan.table, tuple).values, undefined);
      }
    }
  }
  transaction.writes.replace(heap, remainder);
  const count = rows!.size - (remainder?.size ?? 0);
  transaction.countsOf(plan.table.oid).deleted += count;
  return count;
}
