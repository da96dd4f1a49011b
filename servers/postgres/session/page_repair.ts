// Saves what can be read of the pages of a damaged folder.
import { CorruptionError } from "../../../kv/mod.ts";
import type { Tree } from "../storage/btree.ts";
import { isEntry, type Item, PagedTuple, type Tuple } from "../storage/items.ts";
import { LargeValue, largeValuesOf } from "../storage/large_value.ts";
import { cellsOf, rowOfCells } from "../storage/lazy_row.ts";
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

  const { valueBytes = 0 } = record;
  remains.tree = Node.at({ ...record, file, valueBytes }, record.items);
  const onDamage = (error: unknown, node: Node<Item>) => {
    ignoreDamage(error);
    remains.damaged.push(node);
    remains.reason ??= (error as Error).message;
  };
  const columns = valueBytes > 0 ? undefined : [];
  for (const items of leavesOf(remains.tree, { columns, onDamage })) {
    for (const item of valueBytes > 0 ? items : []) remains.reason ??= damageOfValues(item);
  }
  return remains;
}

function damageOf(value: LargeValue): string | undefined {
  try {
    value.verify();
  } catch (error) {
    ignoreDamage(error);
    return (error as Error).message;
  }
}

/** The first error that reading the large values of a row gives. */
export function damageOfValues(item: Item): string | undefined {
  return isEntry(item) ? undefined : largeValuesOf(item.values).map(damageOf).find(Boolean);
}

/** A row with all values that its table needs, or `undefined` if one of them is lost. */
export function intactRow(tuple: Tuple, dropped: readonly number[] = []): Tuple | undefined {
  if (largeValuesOf(tuple.values).length === 0) return tuple;
  const cells = cellsOf(tuple.values).map((cell, i) => dropped.includes(i) ? null : cell);
  if (cells.some((cell) => cell instanceof LargeValue && damageOf(cell))) return undefined;
  const { position, rowId, xmin, root } = tuple;
  return new PagedTuple(position, rowId, xmin, rowOfCells(cells), root);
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

/** Writes what is left of a tree to another file. `mend` gives the row to write in place of each, if any. */
export async function salvage(
  remains: Remains,
  target: PageFile,
  mend: (tuple: Tuple) => Tuple | undefined,
): Promise<Tree<Item>> {
  if (!remains.reason) return await inSteps(copyTree(remains.tree!, target));
  const builder = new TreeBuilder<Item>(target);
  for (const tuple of mergedRows(remains)) {
    const mended = mend(tuple);
    if (mended) builder.add(mended);
  }
  return builder.finish();
}
