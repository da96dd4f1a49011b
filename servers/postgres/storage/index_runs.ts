// A large statement changes an index in parts. If each part is scattered over the index, applying it rewrites a
// page for almost every entry. So while nobody reads the index, the parts are only sorted and written as runs. Those
// are merged in the end, which visits each page of the index once.
import { changedPageBytes, countOf, newBatch, type Tree, update } from "./btree.ts";
import type { Draft } from "./draft.ts";
import type { IndexEntry } from "./items.ts";
import type { Pager } from "./pager.ts";
import { RunMerge } from "./run_merge.ts";
import { leavesOf, saveTree, TreeBuilder } from "./tree_pages.ts";

type Compare = (a: IndexEntry, b: IndexEntry) => number;
export type EntryChange = { readonly item: IndexEntry; readonly removed: boolean };

/** Changes are scattered if the index has so many times as many entries between their first and their last. */
const MIN_SCATTER = 4;
/** The entries that a merge applies between two pauses. */
const STEP_ENTRIES = 256;
/** The memory of an entry, and that of a node for each byte of its page. */
const ENTRY_BYTES = 128, MEMORY_PER_PAGE_BYTE = 10;
/** With less, the path to one leaf would be enough to have the tree saved again. */
const MIN_DIRTY_BYTES = 256 * 1024;

/** Where the pages of a transaction go. */
export interface RunTarget {
  readonly pager: Pager;
  readonly draft: Draft | undefined;
}

/** Changes to an index, in pages. No entry is in both trees. */
export class IndexRun {
  readonly removed: Tree<IndexEntry>;
  readonly added: Tree<IndexEntry>;

  /** `sorted` has the changes to one entry in their order, and only the last of them counts. */
  constructor(sorted: readonly EntryChange[], compare: Compare, { pager, draft }: RunTarget) {
    const removed = new TreeBuilder<IndexEntry>(pager.current, draft);
    const added = new TreeBuilder<IndexEntry>(pager.current, draft);
    for (let i = 0; i < sorted.length; i++) {
      const change = sorted[i]!, next = sorted[i + 1]?.item;
      if (next?.position === change.item.position && compare(change.item, next) === 0) continue;
      (change.removed ? removed : added).add(change.item);
    }
    this.removed = removed.finish();
    this.added = added.finish();
  }
}

export function areScattered(
  changes: readonly EntryChange[],
  tree: Tree<IndexEntry>,
  compare: Compare,
): boolean {
  let first = changes[0]!.item, last = first;
  for (const { item } of changes) {
    if (compare(item, last) > 0) last = item;
    else if (compare(item, first) < 0) first = item;
  }

  const between = (entry: IndexEntry) =>
    compare(entry, first) < 0 ? -1 : Number(compare(entry, last) > 0);
  return countOf(tree, between) > MIN_SCATTER * changes.length;
}

/** Applies runs, oldest first, in steps. The tree that it is given stays as it is. */
export function* applyRuns(
  tree: Tree<IndexEntry>,
  runs: readonly IndexRun[],
  compare: Compare,
  { pager, draft }: RunTarget,
): Generator<void, Tree<IndexEntry>> {
  const sources = runs.flatMap(({ removed, added }) => [leavesOf(removed), leavesOf(added)]);
  const merge = new RunMerge(sources, compare, ({ rank }) => rank);
  const batch = draft ? draft.make(newBatch) : newBatch();

  let entry: IndexEntry | undefined;
  const probe = (other: IndexEntry) => compare(other, entry!);
  for (let count = 1, dirtyBytes = 0; (entry = merge.next()); count++) {
    const isRemoved = merge.source % 2 === 0, before = changedPageBytes();
    tree = update(tree, probe, isRemoved ? undefined : entry, batch);
    dirtyBytes += ENTRY_BYTES + (changedPageBytes() - before) * MEMORY_PER_PAGE_BYTE;
    if (dirtyBytes > Math.max(MIN_DIRTY_BYTES, pager.spillBytes)) {
      saveTree(tree, pager.current, { isCached: false, draft });
      dirtyBytes = 0;
    }
    if (count % STEP_ENTRIES === 0) yield;
  }

  saveTree(tree, pager.current, { isCached: false, draft });
  return tree;
}
