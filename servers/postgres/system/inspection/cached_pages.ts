// The extensions `pg_prewarm` and `pg_buffercache` (PostgreSQL 15, appendices F.30 and F.27). The
// engine caches the nodes of trees, and counts them in the pages that `pg_relation_size()` gives.
import type { CatalogObject, Relation } from "../../catalog/objects.ts";
import { indexAccess } from "../../executor/indexes.ts";
import { SqlError } from "../../sql_error.ts";
import { sizeInBytes } from "../../state/planner_settings.ts";
import type { Task } from "../../state/wait.ts";
import type { Tree } from "../../storage/btree.ts";
import type { Item } from "../../storage/items.ts";
import { heapOf } from "../../storage/versions.ts";
import { invalidParameter } from "../../types/errors.ts";
import { type Field, SqlRow, type Value } from "../../types/mod.ts";
import { DEFAULT_TABLESPACE } from "../access_catalogs.ts";
import type { SystemContext } from "../context.ts";
import { checkFork, PAGE_BYTES, pagesOf } from "../relation_pages.ts";

const MAIN_FORK = 0;
const BUFFER_COLUMNS = 9;

function treeOf(backend: SystemContext, relation: CatalogObject): Tree<Item> {
  return backend.transaction.latest<Item>(
    relation.kind === "index" ? indexAccess(backend, relation) : heapOf(relation.oid),
  );
}

/** The number of a tree's items that are in memory. */
function countLoaded(node: Tree<Item>): number {
  if (!node?.loaded) return 0;
  return node.children?.reduce((sum, child) => sum + countLoaded(child), 0) ?? node.size;
}

function blockNumber(given: Value | undefined, end: string, pages: number): number | undefined {
  if (given === null || given === undefined) return undefined;
  if (Number(given) >= 0 && Number(given) < pages) return Number(given);
  throw invalidParameter(`${end} block number must be between 0 and ${pages - 1}`);
}

/**
 * Reads the share of a relation that the blocks stand for into the cache, and returns their number.
 */
export function* prewarm(
  backend: SystemContext,
  relation: Relation,
  [mode, fork, firstBlock, lastBlock]: Value[],
): Task<number> {
  const { catalog, names, scheduler } = backend;
  if (mode === null) throw invalidParameter("prewarm type cannot be null");
  if (!["buffer", "read", "prefetch"].includes(mode as string)) {
    throw invalidParameter("invalid prewarm type", { hint: "Use buffer, read or prefetch." });
  }
  if (fork === null) throw invalidParameter("relation fork cannot be null");
  checkFork(fork as string);
  names.rights.require(
    relation.kind === "index" ? catalog.get(relation.parent) : relation,
    "select",
  );
  if (fork !== "main") throw invalidParameter(`fork "${fork}" does not exist for this relation`);

  const pages = pagesOf(backend, relation);
  const first = blockNumber(firstBlock, "starting", pages) ?? 0;
  const end = (blockNumber(lastBlock, "ending", pages) ?? pages - 1) + 1;
  const root = treeOf(backend, relation);
  if (!root || end <= first) return 0;

  const [from, to] = [first, end].map((block) => root.size * block / pages) as [number, number];
  const pending = [{ node: root, start: 0 }];
  for (let next; (next = pending.pop());) {
    const { node } = next;
    let { start } = next;
    if (start >= to || start + node.size <= from) continue;
    scheduler.fuel -= node.items().length;
    for (const child of node.children ?? []) {
      pending.push({ node: child, start });
      start += child.size;
    }
    if (scheduler.fuel < 0) yield* scheduler.pause();
  }
  return end - first;
}

/**
 * A row for each of `shared_buffers`. Those in use have the pages of this database that are in
 * memory.
 */
export function cachedPages(backend: SystemContext, fields: readonly Field[]): SqlRow[] {
  if (fields.length < BUFFER_COLUMNS - 1 || fields.length > BUFFER_COLUMNS) {
    throw new SqlError("XX000", "incorrect number of output arguments");
  }
  const { catalog, names } = backend;
  const count = sizeInBytes(backend.setting("shared_buffers")) / PAGE_BYTES;
  const rows: SqlRow[] = [];
  const addRow = (...values: Value[]) => {
    const row = [rows.length + 1, ...values];
    rows.push(new SqlRow(fields, fields.map((_, i) => row[i] ?? null)));
  };

  const database = names.shared.currentDatabase.oid;
  for (const kind of ["table", "materialized view", "index"] as const) {
    for (const relation of catalog.ofKind(kind).filter((one) => !catalog.isTemporary(one))) {
      const tree = treeOf(backend, relation);
      if (!tree?.size) continue;
      const pages = Math.ceil(pagesOf(backend, relation) * countLoaded(tree) / tree.size);
      for (let block = 0; block < pages && rows.length < count; block++) {
        addRow(relation.oid, DEFAULT_TABLESPACE, database, MAIN_FORK, block);
      }
    }
  }
  while (rows.length < count) addRow();
  return rows;
}
