// The extension `amcheck` (PostgreSQL 15, appendix F.2), on the engine's own trees.
import { messageOf } from "../../../../_internal/message_of.ts";
import type { Index, Relation } from "../../catalog/objects.ts";
import { type IndexAccess, indexAccess } from "../../executor/indexes.ts";
import { SqlError } from "../../sql_error.ts";
import type { Task } from "../../state/wait.ts";
import { find, type Tree } from "../../storage/btree.ts";
import type { IndexEntry } from "../../storage/items.ts";
import { leavesOf } from "../../storage/tree_pages.ts";
import { heapOf } from "../../storage/versions.ts";
import { type Field, SqlRow } from "../../types/mod.ts";
import type { SystemContext } from "../context.ts";

function btreeOf({ catalog, version }: SystemContext, relation: Relation): Index {
  const { name } = relation;
  if (relation.kind !== "index") throw new SqlError("42809", `"${name}" is not an index`);
  if (relation.method !== "btree" || catalog.get(relation.parent).partitionKey) {
    const message = version >= 18
      ? 'expected "btree" index as targets for verification'
      : "only B-Tree indexes are supported as targets for verification";
    throw new SqlError("0A000", message, { detail: `"${name}" is another kind of index.` });
  }
  if (relation.unbuilt) throw new SqlError("0A000", `cannot check index "${name}"`);
  return relation;
}

function* checkOrder(
  { scheduler }: SystemContext,
  access: IndexAccess,
  entries: Tree<IndexEntry>,
  isUnique: boolean,
): Task {
  const { name } = access.index;
  let previous: IndexEntry | undefined;
  for (const leaf of leavesOf(entries, { rereads: true })) {
    for (const entry of leaf) {
      if (previous && access.compare(previous, entry) >= 0) {
        throw new SqlError("XX002", `item order invariant violated for index "${name}"`);
      }
      if (isUnique && access.mustBeUnique(entry.key) && access.sameKey(previous?.key, entry.key)) {
        throw new SqlError("XX002", `index uniqueness is violated for index "${name}"`);
      }
      previous = entry;
      if (--scheduler.fuel < 0) yield* scheduler.pause();
    }
  }
}

/**
 * Fails unless the entries are in order, and on request, unless they are unique and each row has
 * one.
 */
export function* checkIndex(
  backend: SystemContext,
  relation: Relation,
  { hasAllRows, isUnique }: Record<"hasAllRows" | "isUnique", boolean>,
): Task {
  const { catalog, scheduler, transaction } = backend;
  const index = btreeOf(backend, relation);
  const access = indexAccess(backend, index);
  // Both trees are taken before the first pause, so that they are of the same moment.
  const entries = transaction.latest(access);
  const rows = transaction.latest(heapOf(index.parent));
  yield* checkOrder(backend, access, entries, isUnique);
  if (!hasAllRows) return;

  for (const leaf of leavesOf(rows)) {
    for (const tuple of leaf) {
      const key = access.keyOf(access.complete(tuple).values);
      const byKey = key && access.probe(key);
      if (byKey && !find(entries, (entry) => byKey(entry) || entry.position - tuple.position)) {
        throw new SqlError(
          "XX001",
          `heap tuple from table "${catalog.get(index.parent).name}" lacks matching index tuple ` +
            `within index "${index.name}"`,
        );
      }
      if (--scheduler.fuel < 0) yield* scheduler.pause();
    }
  }
}

/**
 * Reads the pages of a table, and returns a row for each that is damaged. It has only a message.
 */
export function* checkTable(
  { scheduler, transaction }: SystemContext,
  relation: Relation,
  fields: readonly Field[],
): Task<SqlRow[]> {
  if (relation.kind === "sequence") return [];
  if (relation.kind !== "table" && relation.kind !== "materialized view" || relation.partitionKey) {
    throw new SqlError("42809", `cannot check relation "${relation.name}"`, {
      detail: "It stores no rows.",
    });
  }

  const faults: SqlRow[] = [];
  const onDamage = (error: unknown) =>
    faults.push(new SqlRow(fields, [null, null, null, messageOf(error)]));
  const rows = transaction.latest(heapOf(relation.oid));
  for (const leaf of leavesOf(rows, { rereads: true, onDamage })) {
    if ((scheduler.fuel -= leaf.length) < 0) yield* scheduler.pause();
  }
  return faults;
}
