// Multi-version storage. The committed state is one immutable forest of B-trees, so a snapshot is a
// pointer and the garbage collector frees old versions. A transaction logs its changes for each tree,
// and sees a tree as that log applied to a committed version of it.
import {
  changedPageBytes,
  Cursor,
  difference,
  find,
  fromSorted,
  itemAt,
  newBatch,
  type Tree,
  update,
} from "./btree.ts";
import { applyRuns, areScattered, type EntryChange, IndexRun } from "./index_runs.ts";
import type { IndexEntry, Tuple } from "./items.ts";
import type { Draft } from "./draft.ts";
import type { Node } from "./node.ts";
import type { Pager } from "./pager.ts";
import { heldBytes, rowBytes } from "./sizes.ts";
import { saveTree } from "./tree_pages.ts";

export type { IndexEntry, Tuple };

/** The identity and the order of a tree. The id of a table or an index is its OID. */
export interface TreeHandle<T> {
  /** Whether `compare` calls a user's function, which needs a running session and may throw. */
  readonly mayFail?: boolean;
  readonly id: number;
  compare(a: T, b: T): number;
  /** The memory of an item. Only tables and indexes count. */
  sizeOf?(item: T): number;
}

export const TUPLE_BYTES = 64;
/** How much more memory a node takes than its page, and the least that a change adds to that. */
const MEMORY_PER_PAGE_BYTE = 5, CHANGE_BYTES = 64;
/** The entry of a forest that has the size of all its trees. */
const TOTAL = -(2 ** 29);
const MAX_CATALOG_ID = 99;
/** A longer log is not applied again to a new base; the base's changes are applied to the result. */
const MAX_REPLAYED_CHANGES = 256;
/** A log of this length is likely to outlive several collections of the young generation. */
const MIN_LASTING_CHANGES = 10_000;

const byPosition = (a: Tuple, b: Tuple) => a.position - b.position;
const storedValues = (tuple: Tuple) => (tuple.stored ?? tuple).values;
const tupleBytes = (tuple: Tuple) => TUPLE_BYTES + rowBytes(storedValues(tuple));

export function tupleAt(heap: Tree<Tuple>, position: number): Tuple | undefined {
  while (heap) {
    const tuples = heap.items();
    let low = 0;
    for (let high = tuples.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (tuples[middle]!.position < position) low = middle + 1;
      else high = middle;
    }
    if (low === tuples.length) return undefined;
    if (!heap.children) return tuples[low]!.position === position ? tuples[low] : undefined;
    heap = heap.children[low];
  }
}

export function hasTuple(heap: Tree<Tuple>, tuple: Tuple): boolean {
  return tupleAt(heap, tuple.position) !== undefined;
}

/** The catalog's trees are always in memory. The trees of tables and indexes have OIDs, which are greater. */
export function isCatalog(id: number): boolean {
  return id <= MAX_CATALOG_ID;
}

export function heapOf(oid: number): TreeHandle<Tuple> {
  return { id: oid, compare: byPosition, sizeOf: tupleBytes };
}

/** The keys that an index has given the rows of its table, each under the position of its row. */
export function keptKeysOf(indexOid: number): TreeHandle<Tuple> {
  return heapOf(indexOid + 1);
}

export interface ForestEntry {
  readonly id: number;
  readonly tree: Tree<unknown>;
  readonly bytes: number;
}

export type Forest = Tree<ForestEntry>;

/** The forest with other trees, or without those that are `undefined`. */
export function withTrees(forest: Forest, entries: Iterable<ForestEntry>): Forest {
  const batch = newBatch();
  let bytes = bytesOfForest(forest);
  for (const entry of entries) {
    bytes += entry.bytes - bytesOfForest(forest, entry.id);
    forest = update(forest, ({ id }) => id - entry.id, entry.tree && entry, batch);
  }
  return update(forest, ({ id }) => id - TOTAL, { id: TOTAL, tree: undefined, bytes }, batch);
}

/** The estimated memory of a tree, or of all. */
export function bytesOfForest(forest: Forest, id = TOTAL): number {
  return find(forest, (entry) => entry.id - id)?.bytes ?? 0;
}

export function treeOf<T>(forest: Forest, { id }: TreeHandle<T>): Tree<T> {
  return find(forest, (entry) => entry.id - id)?.tree as Tree<T>;
}

/** It is a class for the reason that items.ts gives. */
export class Change {
  declare readonly previous: Change | undefined;
  declare readonly item: unknown;
  declare readonly removed: boolean;

  constructor(previous: Change | undefined, item: unknown, removed: boolean) {
    this.previous = previous;
    this.item = item;
    this.removed = removed;
  }
}

/** The result of applying a log up to the change `last`. */
interface Applied {
  readonly base: Tree<unknown>;
  readonly last: Change | undefined;
  /** Changes to an index that have gone to pages, and that the tree lacks. They come before those of the log. */
  readonly runs: readonly IndexRun[];
  tree: Tree<unknown>;
  /** While nobody else has the tree, the batch whose nodes further changes may alter in place. Otherwise 0. */
  batch: number;
}

const NO_RUNS: readonly IndexRun[] = [];

/** A transaction's changes to one tree. */
export interface TreeLog {
  handle: TreeHandle<unknown>;
  /** Whether the changes start from `replacement` rather than from the committed tree. */
  readonly cleared: boolean;
  /** What takes the place of the committed tree, which is usually nothing. */
  readonly replacement: Tree<unknown>;
  last: Change | undefined;
  length: number;
  /** The size of the added items less that of the removed ones. */
  bytes: number;
  /** Earlier results for at most two bases: the snapshot and the latest commit. */
  applied: readonly Applied[];
  /** Whether earlier changes have gone to pages. Only the trees of `applied` have them then. */
  readonly isSpilled: boolean;
  /** What the next spill evicts: the inner nodes that the last one wrote, and the leaves that were copied since. */
  readonly outdated: Node<unknown>[] | undefined;
  /** Where the tree goes when too much of it has changed. */
  readonly pager: Pager | undefined;
  readonly draft: Draft | undefined;
  /** The estimated memory of the changes in the log. */
  pendingBytes: number;
  /** The same for the nodes that applying them has made, and that have no pages yet. */
  dirtyBytes: number;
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

/** The items of a log that only adds them, each after the last, as loading a table does. */
function ascendingItems({ handle, last, length }: TreeLog): unknown[] | undefined {
  const items = new Array(length);
  for (let change = last, i = length - 1; change; change = change.previous, i--) {
    if (change.removed || (i < length - 1 && handle.compare(change.item, items[i + 1]) >= 0)) {
      return;
    }
    items[i] = change.item;
  }
  return items;
}

/** Writes the tree that a log is making, once too many of its nodes are only in memory. */
function noteChange(log: TreeLog, tree: Tree<unknown>, pageBytes: number): void {
  log.dirtyBytes += CHANGE_BYTES + pageBytes * MEMORY_PER_PAGE_BYTE;
  if (log.dirtyBytes < log.pager!.dirtyBytes / 2) return;
  saveTree(tree, log.pager!.current, { draft: log.draft });
  log.dirtyBytes = 0;
}

/** From now on, the results so far stay as they are. */
function seal(applied: readonly Applied[]): void {
  for (let i = 0; i < applied.length; i++) applied[i]!.batch = 0;
}

function baseOf(log: TreeLog, forest: Forest): Tree<unknown> {
  return log.cleared ? log.replacement : treeOf(forest, log.handle);
}

function resultFor({ applied }: TreeLog, base: Tree<unknown>): Applied | undefined {
  for (let i = 0; i < applied.length; i++) if (applied[i]!.base === base) return applied[i];
}

/** Gives a result its runs, in steps. */
function* mergeRuns(log: TreeLog, result: Applied): Generator<void, Applied> {
  const target = { pager: log.pager!, draft: log.draft };
  const start = result.tree as Tree<IndexEntry>;
  const tree = yield* applyRuns(start, result.runs, log.handle.compare, target);
  const merged = { ...result, runs: NO_RUNS, tree, batch: 0 };
  log.applied = log.applied.map((one) => one === result ? merged : one);
  return merged;
}

function withoutPauses<T>(steps: Generator<void, T>): T {
  let step = steps.next();
  while (!step.done) step = steps.next();
  return step.value;
}

/** The tree with the changes. Unless it `isKept`, it is valid only until the next change. */
function apply(log: TreeLog, forest: Forest, isKept = true): Tree<unknown> {
  const base = baseOf(log, forest);
  let result = resultFor(log, base);
  if (!result || result.last !== log.last || result.runs.length > 0) {
    result = log.draft ? log.draft.make(() => applyTo(base, log)) : applyTo(base, log);
  }
  if (isKept) result.batch = 0;
  return result.tree;
}

function applyTo(base: Tree<unknown>, log: TreeLog): Applied {
  const { compare, sizeOf } = log.handle;
  // Locks keep other transactions away from the rows and index entries that the log touches.
  const isLong = log.isSpilled || (sizeOf && log.length > MAX_REPLAYED_CHANGES);
  let start = resultFor(log, base) ?? (isLong ? log.applied[0] : undefined);
  if (start?.runs.length) start = withoutPauses(mergeRuns(log, start));
  const known = start?.base === base ? start : undefined;
  // The result for the other base is kept, and shares its nodes with this one.
  if (start && !known) start.batch = 0;

  let tree = start ? start.tree : base;
  const batch = known?.batch || newBatch();
  const change = (item: unknown, removed: boolean) => {
    const before = changedPageBytes();
    const probe = (other: unknown) => compare(other, item);
    tree = update(tree, probe, removed ? undefined : item, batch, log.outdated);
    // It has been altered in place. After a failure, applying the same changes again does no harm.
    if (known?.batch) known.tree = tree;
    if (log.pager) noteChange(log, tree, changedPageBytes() - before);
  };
  if (start && !known) {
    for (const item of difference(start.base, base, compare)) change(item, true);
    for (const item of difference(base, start.base, compare)) change(item, false);
  }

  const sorted = !start && !base && ascendingItems(log);
  if (sorted) tree = fromSorted(sorted);
  else {
    const changes = changesOf(log, start?.last);
    // In order, they visit each page once. Changes to one item keep their order.
    if (log.pager && changes.length > MAX_REPLAYED_CHANGES) sortChanges(changes, log);
    for (const { item, removed } of changes) change(item, removed);
  }

  const result = { base, last: log.last, runs: NO_RUNS, tree, batch };
  const other = log.applied[0] === known ? log.applied[1] : log.applied[0];
  log.applied = other ? [result, other] : [result];
  return result;
}

function sortChanges(changes: Change[], { handle: { compare } }: TreeLog): Change[] {
  return changes.sort((a, b) => compare(a.item, b.item));
}

/** For the log of an index. */
function isScattered(log: TreeLog, tree: Tree<unknown>): boolean {
  const changes = changesOf(log) as EntryChange[];
  return areScattered(changes, tree as Tree<IndexEntry>, log.handle.compare);
}

/**
 * Makes a run of the changes to an index, if they are scattered and nobody has read it since they began. Returns the
 * result that has this run. See index_runs.ts.
 */
function deferChanges(log: TreeLog, pager: Pager): Applied | undefined {
  const { applied: [result], handle: { compare }, draft } = log;
  if (!log.isSpilled || !result || log.applied.some(({ last }) => last)) return undefined;
  if (result.runs.length === 0 && !isScattered(log, result.tree)) return undefined;
  const changes = sortChanges(changesOf(log), log) as EntryChange[];
  return { ...result, runs: [...result.runs, new IndexRun(changes, compare, { pager, draft })] };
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
      const bytes = log.bytes + (log.cleared ? 0 : bytesOfForest(forest, id));
      forest = update(forest, (entry) => entry.id - id, tree && { id, tree, bytes }, batch);
    }
    const total = { id: TOTAL, tree: undefined, bytes: bytesOfForest(forest) + this.growthBytes };
    return update(forest, (entry) => entry.id - TOTAL, total, batch);
  }

  /** How much larger the changes make the forest. */
  get growthBytes(): number {
    let growth = 0;
    for (const { bytes, cleared, handle } of this.writes.values()) {
      growth += bytes - (cleared ? bytesOfForest(this.forest, handle.id) : 0);
    }
    return growth;
  }
}

export const NO_WRITES: WriteSet = new Map();

/** Each statement that writes makes a copy, and `new Map(writes)` allocates a pair for each entry. */
function copyOf(writes: WriteSet): Map<number, TreeLog> {
  const copy = new Map<number, TreeLog>();
  for (const log of writes.values()) copy.set(log.handle.id, log);
  return copy;
}

/** The means to move a transaction's changes to pages. */
export interface Overflow {
  readonly pager: Pager;
  /** Absent for changes that are part of no transaction. */
  readonly draft?: Draft | undefined;
  /** The latest commit. */
  forest(): Forest;
  /** Is told when the changes so far have left the memory. */
  spilled(): void;
}

/** The uncommitted changes of a transaction, copied on the first write after each `freeze()`. */
export class Writes {
  #frozen = NO_WRITES;
  #open: Map<number, TreeLog> | undefined;
  #generation = 0;
  readonly #overflow: Overflow | undefined;
  /** The estimated memory of the changes since they last went to pages. */
  pendingBytes = 0;
  /** The most runs that an index has got since the last call of `mergeRuns()`. */
  runCount = 0;

  constructor(overflow?: Overflow) {
    this.#overflow = overflow;
  }

  /** The changes so far; valid until the next one. */
  get current(): WriteSet {
    return this.#open ?? this.#frozen;
  }

  /**
   * A tree with the changes so far, for a look-up that is over before the next change. Looking after each change is
   * then cheap, since the nodes that the last one made are not copied again.
   */
  peek<T>(handle: TreeHandle<T>, forest: Forest): Tree<T> {
    const log = this.current.get(handle.id);
    return log ? apply(log, forest, false) as Tree<T> : treeOf(forest, handle);
  }

  /** Applies the runs of all indexes in steps. Otherwise the next reader of each does that at once. */
  *mergeRuns(): Generator<void, void> {
    for (const log of this.current.values()) {
      for (const result of log.applied) if (result.runs.length > 0) yield* mergeRuns(log, result);
    }
    this.runCount = 0;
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

  put<T>(handle: TreeHandle<T>, item: T, sizeBytes: number = handle.sizeOf?.(item) ?? 0): void {
    this.#append(handle, item, false, sizeBytes);
  }

  remove<T>(handle: TreeHandle<T>, item: T): void {
    this.#append(handle, item, true, handle.sizeOf?.(item) ?? 0);
  }

  clear(id: number): void {
    this.#start(heapOf(id), true);
  }

  /** Replaces a whole tree, which a lock must keep from changing. `sizeBytes` spares it a walk through the items. */
  replace<T>(handle: TreeHandle<T>, replacement: Tree<T>, sizeBytes?: number): void {
    const log = this.#start(handle, true, { replacement, bytes: sizeBytes ?? 0 });
    if (sizeBytes !== undefined) return;
    if (replacement && this.#overflow) {
      log.bytes = replacement.size * handle.sizeOf!(itemAt(replacement, 0));
      return;
    }
    for (let cursor = new Cursor(replacement), item; (item = cursor.next());) {
      log.bytes += handle.sizeOf!(item);
    }
  }

  /** Removes the entries of an index, and the keys that it keeps. */
  clearIndex(oid: number): void {
    this.clear(oid);
    this.clear(keptKeysOf(oid).id);
  }

  #start(handle: TreeHandle<unknown>, cleared: boolean, from?: Partial<TreeLog>): TreeLog {
    // The earlier log may still be read.
    if (from?.applied) seal(from.applied);
    const log = {
      handle,
      cleared,
      replacement: from?.replacement,
      last: from?.last,
      length: from?.length ?? 0,
      bytes: from?.bytes ?? 0,
      applied: from?.applied ?? [],
      isSpilled: from?.isSpilled ?? false,
      outdated: from?.outdated,
      pager: isCatalog(handle.id) ? undefined : this.#overflow?.pager,
      draft: this.#overflow?.draft,
      pendingBytes: from?.pendingBytes ?? 0,
      dirtyBytes: from?.dirtyBytes ?? 0,
      generation: this.#generation,
    };
    (this.#open ??= copyOf(this.#frozen)).set(handle.id, log);
    return log;
  }

  #append(handle: TreeHandle<unknown>, item: unknown, removed: boolean, sizeBytes: number): void {
    let log = this.current.get(handle.id);
    if (log?.generation !== this.#generation) log = this.#start(handle, log?.cleared ?? false, log);
    log.handle = handle;
    log.length++;
    log.bytes += removed ? -sizeBytes : sizeBytes;
    // A long log that stays in memory is best made in the old generation; see items.ts.
    log.last = !log.pager && log.length > MIN_LASTING_CHANGES
      ? { previous: log.last, item, removed }
      : new Change(log.last, item, removed);
    if (!log.pager) return;

    const isHeap = handle.compare === byPosition;
    const pendingBytes = isHeap ? heldBytes(storedValues(item as Tuple), sizeBytes) : sizeBytes;
    log.pendingBytes += pendingBytes;
    if ((this.pendingBytes += pendingBytes) > log.pager.spillBytes) this.#spill(this.#overflow!);
  }

  /** Applies the logs, writes the results, and starts new logs from them. */
  #spill({ pager, draft, forest, spilled }: Overflow): void {
    const logs = [...this.current.values()].filter((log) => log.pager && log.last);
    // Committed nodes get their pages first, so that a rollback can cut off all that follows.
    for (const log of logs) {
      if (!log.isSpilled && !log.cleared) saveTree(treeOf(forest(), log.handle), pager.current);
    }

    for (const log of logs) {
      const isHeap = log.handle.compare === byPosition;
      const deferred = isHeap ? undefined : deferChanges(log, pager);
      if (deferred) {
        const { handle, cleared, replacement, bytes, dirtyBytes } = log;
        const applied = [deferred];
        this.#start(handle, cleared, { replacement, bytes, applied, dirtyBytes, isSpilled: true });
        this.runCount = Math.max(this.runCount, deferred.runs.length);
        continue;
      }

      const tree = apply(log, forest());
      // Rows that are loaded in bulk would push all else out of the cache. An index whose changes are scattered is
      // soon changed again in the same places, so `noteChange()` decides when it is written.
      const isPassed = isHeap || (log.isSpilled && !isScattered(log, tree));
      const cached: Node<unknown>[] = [];
      if (isPassed) saveTree(tree, pager.current, { isCached: false, cached, draft });
      else for (const { item } of changesOf(log)) (item as IndexEntry).tuple = undefined;
      // Nor should the old versions fill the cache, from where only a full collection frees them.
      for (const node of log.outdated?.splice(0) ?? []) node.evict();

      const dirtyBytes = isPassed ? 0 : log.dirtyBytes + log.pendingBytes;
      const { handle, cleared, bytes } = log;
      const base = cleared ? tree : treeOf(forest(), handle);
      const applied = [{ base, last: undefined, runs: NO_RUNS, tree, batch: 0 }];
      this.#start(handle, cleared, {
        replacement: cleared ? tree : undefined,
        bytes,
        applied,
        dirtyBytes,
        isSpilled: true,
        outdated: cached,
      });
    }
    this.pendingBytes = 0;
    spilled();
  }
}
