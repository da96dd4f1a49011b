// Writes trees to pages, and reads them as a whole.
import type { Buffer } from "node:buffer";
import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import { invariant } from "../../../_internal/invariant.ts";
import type { Value } from "../types/mod.ts";
import { MAX_ITEMS, type Tree } from "./btree.ts";
import type { Draft } from "./draft.ts";
import { separatorOf } from "./item_codec.ts";
import { isEntry, type Item } from "./items.ts";
import { largeValuesOf } from "./large_value.ts";
import { isLeafPage, leafReader, Node, PageEncoder, readPage, siblingReader } from "./node.ts";
import type { Page, PageFile } from "./page_file.ts";

type Row = readonly Value[];

/** A larger leaf is divided, since it is read and written as a whole. */
const MAX_LEAF_BYTES = 32 * 1024;

const encoder = new PageEncoder();

/** A stored node, with the greatest item under it. */
interface Child {
  node: Node<Item>;
  last: Item;
}

/** Writes items to one leaf, or to several if they are large. */
function appendLeaves(file: PageFile, items: Item[], draft?: Draft): Child[] {
  const count = Math.min(
    items.length,
    Math.ceil(encoder.leaf(items, file).sizeBytes / MAX_LEAF_BYTES),
  );
  const leaves: Child[] = [], share = items.length / count;
  for (let i = 0; i < count; i++) {
    const part = count === 1
      ? items
      : items.slice(Math.round(i * share), Math.round((i + 1) * share));
    if (count > 1) encoder.leaf(part, file);
    const node = Node.at<Item>(encoder.appendTo(file, draft), part.length);
    leaves.push({ node, last: separatorOf(part.at(-1)!) });
  }
  return leaves;
}

function appendInner(file: PageFile, children: Child[], draft?: Draft): Child {
  const nodes = children.map(({ node }) => node);
  invariant(
    nodes.every(({ page }) => page?.file === file),
    "a page refers only to pages of its own file",
  );

  const page = encoder.inner(children.map(({ last }) => last), nodes).appendTo(file, draft);
  const size = nodes.reduce((sum, node) => sum + node.size, 0);
  return { node: Node.at(page, size), last: children.at(-1)!.last };
}

/** Copies the large values of a leaf to a file in steps, so that writing the leaf there finds them. */
export function* copyValues(items: readonly Item[], target: PageFile): Generator<void, void> {
  for (const item of items) {
    for (const value of isEntry(item) ? [] : largeValuesOf(item.values)) {
      value.offsetIn(target);
      yield;
    }
  }
}

/** A leaf with large values is encoded anew, since they have other offsets there. */
function* copyLeaf(page: Page, target: PageFile, bytes: Buffer): Generator<void, Page> {
  if (page.valueBytes === 0) return target.append(bytes, 0, page.checksum);
  const { items } = readPage(page, undefined, bytes);
  yield* copyValues(items, target);
  return encoder.leaf(items, target).appendTo(target);
}

/** Copies a page and those under it to another file. It yields after each inner page and each large value. */
function* copyPage(page: Page, target: PageFile): Generator<void, Page> {
  const { file } = page;
  if (file === target) return page;
  if (isLeafPage(page)) return yield* copyLeaf(page, target, file.read(page));

  // Databases that were made from one template go on sharing their pages.
  const copies = getOrInsert(file.copies, target, () => new Map<number, Page>());
  let copy = copies.get(page.offset);
  if (copy) return copy;
  const { items, children } = readPage(page);
  const read = siblingReader(children!);
  for (const child of children!) {
    const old = child.page!;
    child.page = yield* read ? copyLeaf(old, target, read(old)) : copyPage(old, target);
  }
  copy = encoder.inner(items, children!).appendTo(target);
  copies.set(page.offset, copy);
  yield;
  return copy;
}

function* copyNode(node: Node<Item>, target: PageFile): Generator<void, Child[]> {
  const { loaded, children } = node;
  if (!children) {
    yield* copyValues(loaded!, target);
    return appendLeaves(target, loaded!);
  }

  const copies: Child[] = [];
  for (const [i, child] of children.entries()) {
    if (!child.page) copies.push(...yield* copyNode(child, target));
    else {
      const node = Node.at<Item>(yield* copyPage(child.page, target), child.size);
      copies.push({ node, last: loaded![i]! });
    }
  }
  yield;
  return [appendInner(target, copies)];
}

/** Writes a copy of a tree to a file, in steps. The tree stays as it is. */
export function* copyTree(root: Node<Item>, target: PageFile): Generator<void, Node<Item>> {
  if (root.page) return Node.at(yield* copyPage(root.page, target), root.size);
  const copies = yield* copyNode(root, target);
  return (copies.length === 1 ? copies[0]! : appendInner(target, copies)).node;
}

/** Puts a node that has just been encoded into the cache, or else frees its items. */
function settle(node: Node<Item>, page: Page, { isCached = true, cached }: SaveOptions): void {
  node.page = page;
  node.batch = 0;
  node.extract = undefined;
  if (!isCached && !node.children) return node.evict();
  for (const item of node.loaded!) if (isEntry(item)) item.tuple = undefined;
  page.file.cache.add(node, encoder.memoryBytes);
  cached?.push(node);
}

/** Options of {@linkcode saveTree}. */
export interface SaveOptions {
  /** Whether the new leaves stay in the cache, which is the default, or are freed at once. */
  isCached?: boolean;
  /** If present, it gets the new nodes that stay in the cache. */
  cached?: Node<unknown>[];
  /** The transaction whose tree it is. The tree may share nodes with committed ones. */
  draft?: Draft | undefined;
}

function ownerOf(node: Node<Item>, { draft }: SaveOptions): Draft | undefined {
  return draft?.hasMade(node.batch) ? draft : undefined;
}

/** Returns the leaves that should take the place of this one, if it is too large. */
function saveNode(node: Node<Item>, file: PageFile, options: SaveOptions): Child[] | undefined {
  if (node.page?.file === file) return;
  if (node.page) {
    const steps = copyPage(node.page, file);
    let step = steps.next();
    while (!step.done) step = steps.next();
    node.page = step.value;
    // Its children in memory have the pages of the old file.
    if (node.children) node.evict();
    return;
  }

  if (!node.children) {
    const leaves = appendLeaves(file, node.loaded!, ownerOf(node, options));
    if (leaves.length > 1) return leaves;
    settle(node, leaves[0]!.node.page!, options);
    return;
  }

  const children = node.children.flatMap((child, i) =>
    saveNode(child, file, options) ?? { node: child, last: node.loaded![i]! }
  );
  saveInner(node, children, file, options);
}

function saveInner(
  node: Node<Item>,
  children: Child[],
  file: PageFile,
  options: SaveOptions,
): void {
  const { page } = appendInner(file, children, ownerOf(node, options)).node;
  node.loaded = children.map(({ last }) => separatorOf(last));
  node.children = children.map(({ node }) => node);
  settle(node, page!, options);
}

/**
 * Gives each node of a tree a page in `file`, after which the cache may free it. The items stay the same,
 * also if it fails half-way.
 */
export function saveTree(tree: Tree<unknown>, file: PageFile, options: SaveOptions = {}): void {
  const root = tree as Tree<Item>;
  const leaves = root && saveNode(root, file, options);
  if (leaves) saveInner(root!, leaves, file, options);
}

/** Makes a tree of items that come in order, and keeps only its right edge in memory. */
export class TreeBuilder<T extends Item> {
  #items: T[] = [];
  /** For each level, the nodes that have no parent yet. */
  readonly #levels: Child[][] = [];

  constructor(readonly file: PageFile, readonly draft?: Draft) {}

  add(item: T): void {
    if (this.#items.push(item) === MAX_ITEMS) this.#endLeaf();
  }

  finish(): Tree<T> {
    if (this.#items.length > 0) this.#endLeaf();
    for (const [level, nodes] of this.#levels.entries()) {
      if (nodes.length === 1 && level === this.#levels.length - 1) return nodes[0]!.node as Node<T>;
      if (nodes.length > 0) {
        this.#push(level + 1, appendInner(this.file, nodes.splice(0), this.draft));
      }
    }
  }

  #endLeaf(): void {
    for (const leaf of appendLeaves(this.file, this.#items, this.draft)) this.#push(0, leaf);
    this.#items = [];
  }

  #push(level: number, child: Child): void {
    const nodes = this.#levels[level] ??= [];
    if (nodes.push(child) < MAX_ITEMS) return;
    this.#push(level + 1, appendInner(this.file, nodes.splice(0), this.draft));
  }
}

export interface LeafOptions {
  /** The columns that the caller needs. The others may be null. */
  columns?: readonly number[] | undefined;
  /** For a table, a position. The leaves that end before it are passed over. */
  from?: number;
  /** If present, it gets the error of a node that cannot be read, which is then passed over. */
  onDamage?(error: unknown, node: Node<Item>): void;
  /** Is called for each page that has been read. */
  onRead?(): void;
  /** Whether to read the pages of the nodes that are in memory too. */
  rereads?: boolean;
}

/** Yields the items of each leaf. It leaves the cache as it is. */
export function* leavesOf<T extends Item>(
  tree: Tree<T>,
  { columns, from, onDamage, onRead, rereads }: LeafOptions = {},
): Generator<readonly T[], void> {
  for (let pending = [tree as Tree<Item>], node; (node = pending.pop());) {
    let { loaded: items, children } = node;
    try {
      if (node.page && (rereads || !items)) {
        ({ items, children } = readPage(node.page, columns));
        onRead?.();
      }
    } catch (error) {
      if (!onDamage) throw error;
      onDamage(error, node);
      continue;
    }
    if (from) children = children?.filter((_, i) => items![i]!.position >= from);
    if (children?.length === 0) continue;

    // Damage is to be met page by page.
    const read = children && !onDamage && siblingReader(children);
    if (read) {
      onRead?.();
      for (const page of children!.map(({ page }) => page!)) {
        yield readPage(page, columns, read(page)).items as T[];
      }
    } else if (children) pending.push(...children.toReversed());
    else yield items as T[];
  }
}

function sampleNode(
  node: Node<Item>,
  ranks: number[],
  first: number,
  found: Map<number, Row>,
): void {
  const { page, loaded } = node;
  if (!loaded && isLeafPage(page!)) {
    const reader = leafReader(page!.file.read(page!), page!.file)!;
    for (const rank of ranks) found.set(rank, reader.valuesAt(rank - first));
    return;
  }

  const children = loaded ? node.children : readPage(page!).children;
  if (!children) {
    for (const rank of ranks) {
      const item = loaded![rank - first]!;
      found.set(rank, isEntry(item) ? item.key : item.values);
    }
    return;
  }
  for (let i = 0, start = 0; start < ranks.length; first += children[i++]!.size) {
    let end = start;
    while (end < ranks.length && ranks[end]! < first + children[i]!.size) end++;
    if (end > start) sampleNode(children[i]!, ranks.slice(start, end), first, found);
    start = end;
  }
}

/** The rows or keys that have so many before them. It decodes no others, and leaves the cache as it is. */
export function sample(tree: Tree<Item>, ranks: readonly number[]): Row[] {
  const found = new Map<number, Row>();
  if (tree) sampleNode(tree, ranks.toSorted((a, b) => a - b), 0, found);
  return ranks.map((rank) => found.get(rank)!);
}
