// Saves what can be read of the pages of a damaged folder.
import { CorruptionError } from "../../../kv/mod.ts";
import type { Tree } from "../storage/btree.ts";
import type { Item, Tuple } from "../storage/items.ts";
import { Node } from "../storage/node.ts";
import type { PageFile } from "../storage/page_file.ts";
import type { Pager } from "../storage/pager.ts";
import { copyTree, leavesOf, TreeBuilder } from "../storage/tree_pages.ts";
import { inSteps } from "./compaction.ts";
import type { RootRecord } from "./root_record.ts";

/** The part of a tree that can be read. */
export interface Remains {
  /** Absent if its file is. */
  tree: Tree<Item>;
  /** The nodes whose pages cannot be read. */
  damaged: Node<Item>[];
  /** The nodes under those that a scan of the file has found. */
  found: Node<Tuple>[];
  /** The first error. */
  reason: string | undefined;
}

/** Another error, such as a failing disk or a lack of descriptors, says nothing about the page. */
function ignoreDamage(error: unknown): void {
  if ((error as { code?: string }).code !== "XX001") throw error;
}

/** Reads all pages of a tree. */
export function examine(pager: Pager, record: RootRecord): Remains {
  const remains: Remains = { tree: undefined, damaged: [], found: [], reason: undefined };
  const file = pager.open(record.file);
  if (!file) {
    const { message } = new CorruptionError(pager.pathOf(record.file), 0, "the file is missing");
    return { ...remains, reason: message };
  }

  remains.tree = Node.at({ ...record, file }, record.items);
  const onDamage = (error: unknown, node: Node<Item>) => {
    ignoreDamage(error);
    remains.damaged.push(node);
    remains.reason ??= (error as Error).message;
  };
  for (const _ of leavesOf(remains.tree, { columns: [], onDamage }));
  return remains;
}

/** The rows under a node that can still be read. */
export function* rowsUnder(tree: Tree<Item>, columns?: number[]): Generator<Tuple, undefined> {
  for (const leaf of leavesOf(tree as Tree<Tuple>, { columns, onDamage: ignoreDamage })) {
    yield* leaf;
  }
}

/** The rows that the root reaches and those that were found, in the order of their positions. */
function* mergedRows({ tree, found }: Remains): Generator<Tuple> {
  const reached = rowsUnder(tree);
  let next = reached.next().value;
  const starts = found.map((node) => ({ node, first: rowsUnder(node, []).next().value }));
  starts.sort((a, b) => (a.first?.position ?? 0) - (b.first?.position ?? 0));

  let lastPosition = -1;
  for (const { node } of starts) {
    for (const row of rowsUnder(node)) {
      for (; next && next.position < row.position; next = reached.next().value) yield next;
      if (row.position <= lastPosition || row.position === next?.position) continue;
      lastPosition = row.position;
      yield row;
    }
  }
  if (next) yield next;
  yield* reached;
}

/** Writes what is left of a tree to another file. */
export async function salvage(remains: Remains, target: PageFile): Promise<Tree<Item>> {
  if (!remains.reason) return await inSteps(copyTree(remains.tree!, target));
  const builder = new TreeBuilder<Item>(target);
  for (const tuple of mergedRows(remains)) builder.add(tuple);
  return builder.finish();
}
