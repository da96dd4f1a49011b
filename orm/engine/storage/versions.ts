// Multi-version storage. The committed state is one immutable forest of B-trees, so a snapshot is a
// pointer and the garbage collector frees old versions. A transaction logs its changes for each tree,
// and sees a tree as that log applied to a committed version of it.
import type { Value } from "../types/mod.ts";
import { find, newBatch, type Tree, update } from "./btree.ts";

/** One version of a row. */
export interface Tuple {
  /** The place in the table's tree. Each version gets a new one. */
  readonly position: number;
  /** The position of the row's first version, which row locks refer to. */
  readonly rowId: number;
  readonly values: readonly Value[];
}

export interface IndexEntry {
  readonly key: readonly Value[];
  readonly tuple: Tuple;
}

/** The identity and the order of a tree. The id of a table or an index is its OID. */
export interface TreeHandle<T> {
  readonly id: number;
  compare(a: T, b: T): number;
}

export function heapOf(oid: number): TreeHandle<Tuple> {
  return { id: oid, compare: (a, b) => a.position - b.position };
}

export type Forest = Tree<{ readonly id: number; readonly tree: Tree<unknown> }>;

export function treeOf<T>(forest: Forest, { id }: TreeHandle<T>): Tree<T> {
  return find(forest, (entry) => entry.id - id)?.tree as Tree<T>;
}

export interface Change {
  readonly previous: Change | undefined;
  readonly item: unknown;
  readonly removed: boolean;
}

/** A transaction's changes to one tree. */
export interface TreeLog {
  handle: TreeHandle<unknown>;
  /** Whether the changes start from an empty tree. */
  readonly cleared: boolean;
  last: Change | undefined;
  /** Earlier results for at most two bases: the snapshot and the latest commit. */
  applied: readonly { base: Tree<unknown>; last: Change | undefined; tree: Tree<unknown> }[];
  /** The write set that may still append to this log. */
  readonly generation: number;
}

export type WriteSet = ReadonlyMap<number, TreeLog>;

/** The changes of a log after `since`, oldest first. */
export function changesOf(log: TreeLog, since?: Change): Change[] {
  const changes = [];
  for (let change = log.last; change !== since; change = change!.previous) changes.push(change!);
  return changes.reverse();
}

function apply(log: TreeLog, forest: Forest): Tree<unknown> {
  const base = log.cleared ? undefined : treeOf(forest, log.handle);
  const known = log.applied.find((one) => one.base === base);
  if (known && known.last === log.last) return known.tree;
  let tree = known ? known.tree : base;
  const batch = newBatch();
  const { compare } = log.handle;
  for (const { item, removed } of changesOf(log, known?.last)) {
    tree = update(tree, (other) => compare(other, item), removed ? undefined : item, batch);
  }
  const result = { base, last: log.last, tree };
  const other = log.applied.find((one) => one !== known);
  log.applied = other ? [result, other] : [result];
  return tree;
}

/** A committed state with a transaction's changes on top. */
export class Snapshot {
  constructor(readonly forest: Forest, readonly writes: WriteSet) {}

  tree<T>(handle: TreeHandle<T>): Tree<T> {
    const log = this.writes.get(handle.id);
    return log ? apply(log, this.forest) as Tree<T> : treeOf(this.forest, handle);
  }

  /** The forest in which the changes are committed. */
  merged(): Forest {
    let { forest } = this;
    const batch = newBatch();
    for (const [id, log] of this.writes) {
      const tree = apply(log, this.forest);
      forest = update(forest, (entry) => entry.id - id, tree && { id, tree }, batch);
    }
    return forest;
  }
}

export const NO_WRITES: WriteSet = new Map();

/** The uncommitted changes of a transaction, copied on the first write after each `freeze()`. */
export class Writes {
  #frozen = NO_WRITES;
  #open: Map<number, TreeLog> | undefined;
  #generation = 0;

  /** The changes so far; valid until the next one. */
  get current(): WriteSet {
    return this.#open ?? this.#frozen;
  }

  /** The changes so far, unaffected by later ones. */
  freeze(): WriteSet {
    this.restore(this.current);
    return this.#frozen;
  }

  restore(frozen: WriteSet): void {
    this.#frozen = frozen;
    this.#open = undefined;
    this.#generation++;
  }

  put<T>(handle: TreeHandle<T>, item: T): void {
    this.#append(handle, item, false);
  }

  remove<T>(handle: TreeHandle<T>, item: T): void {
    this.#append(handle, item, true);
  }

  clear(id: number): void {
    this.#start(heapOf(id), true);
  }

  #start(handle: TreeHandle<unknown>, cleared: boolean, from?: TreeLog): TreeLog {
    const log = {
      handle,
      cleared,
      last: from?.last,
      applied: from?.applied ?? [],
      generation: this.#generation,
    };
    (this.#open ??= new Map(this.#frozen)).set(handle.id, log);
    return log;
  }

  #append(handle: TreeHandle<unknown>, item: unknown, removed: boolean): void {
    let log = this.current.get(handle.id);
    if (log?.generation !== this.#generation) log = this.#start(handle, log?.cleared ?? false, log);
    log.handle = handle;
    log.last = { previous: log.last, item, removed };
  }
}
