// A persistent B+tree: a change returns a new root that shares all other nodes with the old one.
import { Node, readPage } from "./node.ts";

export const MAX_ITEMS = 32;

/** A tree; `undefined` is the empty one. */
export type Tree<T> = Node<T> | undefined;

/** Places an item relative to a sought range: negative before it, zero within it, positive after it. */
export type Probe<T> = (item: T) => number;

let batches = 0;
let copiedPageBytes = 0;

/** The size of all pages whose nodes have been copied for a change. It only grows. */
export function changedPageBytes(): number {
  return copiedPageBytes;
}

/** Starts a series of changes whose intermediate trees nobody keeps. */
export function newBatch(): number {
  return ++batches;
}

/** The number of the latest batch. */
export function lastBatch(): number {
  return batches;
}

/** The index of the first item for which the probe is at least `threshold`. */
export function search<T>(items: readonly T[], probe: Probe<T>, threshold = 0): number {
  let low = 0;
  for (let high = items.length; low < high;) {
    const middle = (low + high) >>> 1;
    if (probe(items[middle]!) < threshold) low = middle + 1;
    else high = middle;
  }
  return low;
}

function createNode<T>(items: T[], children: Node<T>[] | undefined, batch: number): Node<T> {
  const size = children?.reduce((sum, child) => sum + child.size, 0) ?? items.length;
  return new Node(items, children, batch, size);
}

function split<T>(parent: Node<T>, index: number, added: T | undefined): void {
  const right = parent.children![index]!;
  // Appending leaves full nodes behind.
  const count = right.loaded!.at(-1) === added && index === parent.loaded!.length - 1
    ? MAX_ITEMS
    : MAX_ITEMS / 2;
  const left = createNode(
    right.loaded!.splice(0, count),
    right.children?.splice(0, count),
    right.batch,
  );
  right.size -= left.size;
  parent.children!.splice(index, 0, left);
  parent.loaded!.splice(index, 0, left.loaded!.at(-1)!);
}

function copyNode<T>(node: Node<T>, batch: number): Node<T> {
  const { page, loaded, size } = node;
  if (page) copiedPageBytes += page.sizeBytes;
  if (loaded) return new Node(loaded.slice(), node.children?.slice(), batch, size);
  // The copy takes its place, so the cache has no use for it.
  const { items, children } = readPage(page!);
  return new Node(items, children, batch, size) as Node<unknown> as Node<T>;
}

/** `splice()` takes several times as long for so few items. */
function removeAt(items: unknown[], index: number): void {
  for (let i = index + 1; i < items.length; i++) items[i - 1] = items[i];
  items.pop();
}

function insertAt<T>(items: T[], index: number, item: T): void {
  for (let i = items.push(item) - 1; i > index; i--) items[i] = items[i - 1]!;
  items[index] = item;
}

function updateNode<T>(
  old: Node<T>,
  probe: Probe<T>,
  item: T | undefined,
  batch: number,
  replaced: Node<T>[] | undefined,
): Node<T> {
  const node = old.batch === batch ? old : copyNode(old, batch);
  if (replaced && node !== old && old.page && old.loaded && !old.children) replaced.push(old);
  const items = node.loaded!, { children } = node;
  // Most changes append.
  let index = items.length > 0 && probe(items[items.length - 1]!) < 0
    ? items.length
    : search(items, probe);
  if (!children) {
    const isFound = index < items.length && probe(items[index]!) === 0;
    if (item === undefined) {
      if (isFound) removeAt(items, index);
    } else if (isFound) items[index] = item;
    else insertAt(items, index, item);
    node.size = items.length;
    return node;
  }
  if (index === items.length) index--;
  // Reading the child may fail, which must leave this node as it is.
  const { size } = children[index]!;
  const child = children[index] = updateNode(children[index]!, probe, item, batch, replaced);
  node.size += child.size - size;
  const { length } = child.loaded!;
  if (length > 0) items[index] = child.loaded![length - 1]!;
  if (length > MAX_ITEMS) split(node, index, item);
  // As in PostgreSQL, a node is removed when it is empty and never merged.
  if (child.size === 0) {
    items.splice(index, 1);
    children.splice(index, 1);
  }
  return node;
}

/**
 * Inserts or replaces the item at the probe's place, or removes it if `item` is `undefined`. `replaced` gets a leaf
 * in the cache that the result has a copy of.
 */
export function update<T>(
  tree: Tree<T>,
  probe: Probe<T>,
  item: T | undefined,
  batch: number,
  replaced?: Node<T>[],
): Tree<T> {
  const root = updateNode(tree ?? createNode([], undefined, batch), probe, item, batch, replaced);
  if (root.size === 0) return undefined;
  if (root.loaded!.length <= MAX_ITEMS) {
    return root.children?.length === 1 ? root.children[0] : root;
  }
  const parent = createNode([root.loaded!.at(-1)!], [root], batch);
  split(parent, 0, item);
  return parent;
}

/** The tree of items that are in order, in linear time. */
export function fromSorted<T>(sorted: T[]): Tree<T> {
  const batch = newBatch();
  let items = sorted;
  let nodes: Node<T>[] | undefined;
  while (items.length > MAX_ITEMS) {
    const level: Node<T>[] = [];
    for (let start = 0; start < items.length; start += MAX_ITEMS) {
      const end = start + MAX_ITEMS;
      level.push(createNode(items.slice(start, end), nodes?.slice(start, end), batch));
    }
    nodes = level;
    items = level.map((node) => node.loaded!.at(-1)!);
  }
  return items.length > 0 ? createNode(items.slice(), nodes, batch) : undefined;
}

/**
 * The tree with only the items that pass a test. It shares the nodes that lose nothing, and gives each new
 * inner node to `onNode`.
 */
export function retain<T>(
  tree: Tree<T>,
  test: (item: T) => boolean,
  onNode?: (node: Tree<T>) => void,
): Tree<T> {
  if (!tree) return undefined;
  const old = tree.items(), all = tree.children;
  const kept = all?.map((child) => retain(child, test, onNode));
  const children = kept?.filter((child) => child !== undefined);
  const items = kept
    ? kept.flatMap((child, i) =>
      !child ? [] : [child === all![i] ? old[i]! : child.items().at(-1)!]
    )
    : old.filter(test);
  if (items.length === 0) return undefined;
  const node = createNode(items.slice(), children, newBatch());
  if (node.size === tree.size) return tree;
  if (children) onNode?.(node);
  return node;
}

/** The first item in the probe's range. */
export function find<T>(tree: Tree<T>, probe: Probe<T>): T | undefined {
  while (tree) {
    const items = tree.items();
    const index = search(items, probe);
    if (!tree.children) {
      return index < items.length && probe(items[index]!) === 0 ? items[index] : undefined;
    }
    tree = tree.children[index];
  }
}

/** The item that has `rank` items before it. */
export function itemAt<T>(tree: Tree<T>, rank: number): T {
  const items = tree!.items();
  for (const child of tree!.children ?? []) {
    if (rank < child.size) return itemAt(child, rank);
    rank -= child.size;
  }
  return items[rank]!;
}

/** The number of items for which the probe is below `threshold`. */
function countBelow<T>(tree: Tree<T>, probe: Probe<T>, threshold: number): number {
  if (!tree) return 0;
  const index = search(tree.items(), probe, threshold);
  const { children } = tree;
  if (!children) return index;
  let count = countBelow(children[index], probe, threshold);
  for (let i = 0; i < index; i++) count += children[i]!.size;
  return count;
}

/** The number of items in the probe's range, in logarithmic time. */
export function countOf<T>(tree: Tree<T>, probe: Probe<T>): number {
  return countBelow(tree, probe, Number.MIN_VALUE) - countBelow(tree, probe, 0);
}

/** Whether an item that compares as equal to another is the same version. A page can be read twice. */
function isSameVersion(a: unknown, b: unknown): boolean {
  if (a === b || typeof a !== "object" || b === undefined) return a === b;
  return "rowId" in a! ? a.rowId === (b as typeof a).rowId : "secondRank" in a!;
}

/** Whether a tree has a node, to which the probe leads. */
function hasNode<T>(tree: Tree<T>, sought: Node<T>, probe: Probe<T>): boolean {
  while (tree && tree.size >= sought.size) {
    if (tree.isSame(sought)) return true;
    const index = search(tree.items(), probe);
    tree = tree.children?.[index];
  }
  return false;
}

/** The items of `tree` that `other`, another version of it, lacks. Shared nodes are skipped. */
export function* difference<T>(
  tree: Tree<T>,
  other: Tree<T>,
  compare: (a: T, b: T) => number,
): Generator<T, void> {
  if (!tree || tree === other) return;
  const at = (sought: T) => (item: T) => compare(item, sought);
  const items = tree.items(), { children } = tree;
  for (let i = 0; i < items.length; i++) {
    const item = items[i]!;
    if (!children) {
      if (!isSameVersion(item, find(other, at(item)))) yield item;
    } else if (!hasNode(other, children[i]!, at(item))) {
      yield* difference(children[i], other, compare);
    }
  }
}

interface Place<T> {
  readonly items: readonly T[];
  readonly children: readonly Node<T>[] | undefined;
  index: number;
  readonly parent: Place<T> | undefined;
}

/** Steps through the probe's range, or the whole tree. */
export class Cursor<T> {
  readonly #probe: Probe<T> | undefined;
  readonly #step: number;
  #place: Place<T> | undefined;

  constructor(tree: Tree<T>, probe?: Probe<T>, backward = false) {
    this.#probe = probe;
    this.#step = backward ? -1 : 1;
    this.#place = tree && this.#enter(tree, undefined);
  }

  next(): T | undefined {
    for (let place; (place = this.#place);) {
      const { items, children, index } = place;
      place.index += this.#step;
      if (index < 0 || index >= items.length) this.#place = place.parent;
      else if (children) this.#place = this.#enter(children[index]!, place);
      else if (!this.#probe || this.#probe(items[index]!) === 0) return items[index];
      else this.#place = undefined;
    }
  }

  #enter(node: Node<T>, parent: Place<T> | undefined): Place<T> {
    const items = node.items(), { children } = node;
    return { items, children, index: this.#first(items, children !== undefined), parent };
  }

  #first(items: readonly T[], isInner: boolean): number {
    if (this.#step > 0) return this.#probe ? search(items, this.#probe) : 0;
    const after = this.#probe ? search(items, this.#probe, Number.MIN_VALUE) : items.length;
    return isInner && after < items.length ? after : after - 1;
  }
}

function collectInto<T>(found: T[], node: Node<T>, probe: Probe<T>): void {
  const items = node.items(), { children } = node;
  for (let i = search(items, probe); i < items.length; i++) {
    if (children) collectInto(found, children[i]!, probe);
    // An inner node has the last item of each child.
    if (probe(items[i]!) !== 0) return;
    if (!children) found.push(items[i]!);
  }
}

/** The items of the probe's range, or of the whole tree. */
export function collect<T>(tree: Tree<T>, probe: Probe<T> = () => 0): T[] {
  const items: T[] = [];
  if (tree) collectInto(items, tree, probe);
  return items;
}
