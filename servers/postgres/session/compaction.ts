// Frees the pages that no root reaches, by copying the others to a new file. Sessions go on meanwhile, and
// write to the old file. It costs as much as is live, and so waits until at least as much is garbage.
import { turnIfDue } from "../../../_internal/event_loop.ts";
import type { Item } from "../storage/items.ts";
import { isLeafPage, type Node } from "../storage/node.ts";
import type { PageFile } from "../storage/page_file.ts";
import type { Pager } from "../storage/pager.ts";
import { copyTree } from "../storage/tree_pages.ts";
import { isCatalog } from "../storage/versions.ts";
import type { Cluster } from "./cluster.ts";
import { rowTrees } from "./disk.ts";

/** The work of copying the pages under an inner page, in the units of `turnIfDue()`. */
const STEP_UNITS = 64;
/** Later passes copy what has been written during the one before. */
const PASSES = 2;

/** Runs a copy with pauses for other work. It throws once `signal` is aborted. */
export async function inSteps<T>(steps: Generator<void, T>, signal?: AbortSignal): Promise<T> {
  for (;;) {
    signal?.throwIfAborted();
    const step = steps.next();
    if (step.done) return step.value;
    const pause = turnIfDue(STEP_UNITS);
    if (pause) await pause;
  }
}

/** The stored trees of all databases, each once. */
export function storedTrees({ databases }: Cluster): Node<Item>[] {
  const roots = [...databases.values()].flatMap(({ disk }) => [...disk?.roots.values() ?? []]);
  return [...new Map(roots.map((root) => [root.page!.offset, root])).values()];
}

/** To be asked right after a checkpoint. Pages that databases share may count more than once. */
export function hasMuchGarbage(cluster: Cluster, pager: Pager): boolean {
  // The pages of an open transaction are not garbage, although no root reaches them yet.
  let settledBytes = pager.sizeBytes;
  for (const backend of cluster.backends()) {
    if (backend.transactionId === undefined) continue;
    const { writes, firstPageBytes, draft } = backend.transaction;
    const mayHavePages = draft?.hasPages ||
      [...writes.current].some(([id, log]) => log.isSpilled || log.cleared || isCatalog(id));
    if (mayHavePages) settledBytes = Math.min(settledBytes, firstPageBytes);
  }

  const trees = [...cluster.databases.values()].flatMap(({ forest }) => rowTrees(forest));
  const sizes = new Map(
    trees.map(({ tree: { page } }) => [page?.offset, page ? page.treeBytes + page.valueBytes : 0]),
  );
  let liveBytes = 0;
  for (const sizeBytes of sizes.values()) liveBytes += sizeBytes;
  return settledBytes - liveBytes > Math.max(liveBytes, pager.dirtyBytes / 2);
}

/**
 * Returns a new file that has nearly all live pages. No tree refers to it yet; a checkpoint into it finds the
 * copies, and adds the rest. If it fails, the file is gone.
 */
export async function copyLivePages(
  cluster: Cluster,
  pager: Pager,
  signal: AbortSignal,
): Promise<PageFile> {
  const target = pager.create();
  try {
    for (let pass = 0; pass < PASSES; pass++) {
      for (const tree of storedTrees(cluster)) {
        // The checkpoint would not find the copy of a single leaf, but does find those of its large values.
        const page = tree.page!;
        if (!isLeafPage(page) || page.valueBytes > 0) await inSteps(copyTree(tree, target), signal);
      }
      await target.sync();
    }
    return target;
  } catch (error) {
    target.close();
    pager.remove(target.number);
    throw error;
  }
}
