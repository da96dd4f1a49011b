// The size of a relation: the estimated memory of its rows or keys, in whole pages of PostgreSQL.
import type { CatalogObject } from "../catalog/objects.ts";
import { indexAccess } from "../executor/indexes.ts";
import type { Item } from "../storage/items.ts";
import { rowBytes } from "../storage/sizes.ts";
import { sample } from "../storage/tree_pages.ts";
import { heapOf } from "../storage/versions.ts";
import type { SystemContext } from "./context.ts";
import { invalidParameter } from "../types/errors.ts";

export const PAGE_BYTES = 8192;
const MAX_MEASURED_ROWS = 1_000;

export function pagesOf(backend: SystemContext, object: CatalogObject): number {
  const tree = backend.transaction.latest<Item>(
    object.kind === "index" ? indexAccess(backend, object) : heapOf(object.oid),
  );
  if (!tree?.size) return 0;

  // Of a large tree, one row in so many stands for the others.
  const step = Math.ceil(tree.size / MAX_MEASURED_ROWS);
  const ranks = Array.from({ length: Math.ceil(tree.size / step) }, (_, i) => i * step);
  const bytes = sample(tree, ranks).reduce((sum, row) => sum + rowBytes(row), 0);
  return Math.ceil(bytes * tree.size / ranks.length / PAGE_BYTES);
}

export function checkFork(fork: string): void {
  if (["main", "fsm", "vm", "init"].includes(fork)) return;
  throw invalidParameter("invalid fork name", { hint: "The forks are main, fsm, vm and init." });
}
