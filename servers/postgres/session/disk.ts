// The durable copy of one database. Its keys in the folder (see folder.ts), after the database's prefix:
//
//   1, OID, 0       an object of the catalog
//   2, counter, 0   [last value as a string, whether it was used]
//   6, tree, 0      the root of a tree in the pages; see root_record.ts
//   7, number, 0    a commit since the last checkpoint; see commit_record.ts. It alone is not JSON.
//   8, 0, 0         the runtime that has ordered the indexes; see index_loader.ts
//
// A tree is its root, if it has one, with the changes of the later commits. A table or an index has the tree
// of its OID, and the keys that an index keeps have the next. Those of replication slots have fixed ids (see
// state/change_log.ts). Other trees without an owner count for nothing.
import type { Operation } from "../../../kv/mod.ts";
import { BY_OID, type Catalog, CATALOG_TREES } from "../catalog/catalog.ts";
import type { CatalogObject } from "../catalog/objects.ts";
import { SqlError } from "../sql_error.ts";
import { isFeedTree } from "../state/change_log.ts";
import { collect } from "../storage/btree.ts";
import type { Draft } from "../storage/draft.ts";
import type { Item } from "../storage/items.ts";
import type { LargeValue } from "../storage/large_value.ts";
import { Node } from "../storage/node.ts";
import { saveTree } from "../storage/tree_pages.ts";
import {
  bytesOfForest,
  changesOf,
  type Forest,
  type ForestEntry,
  heapOf,
  isCatalog,
  Snapshot,
  type TreeHandle,
  type TreeLog,
  treeOf,
  withTrees,
  type WriteSet,
} from "../storage/versions.ts";
import { Backend } from "./backend.ts";
import {
  decodeCommit,
  encodeCommit,
  pagesOfCommit,
  type TreeChanges,
  valuesOfCommit,
} from "./commit_record.ts";
import type { Database } from "./database.ts";
import type { Folder } from "./folder.ts";
import {
  COUNTER,
  keyOf,
  LAST_TAG,
  LOG,
  numbersOf,
  OBJECT,
  operation,
  parseJson,
  rangeOf,
  ROOT,
  RUNTIME,
} from "./folder_keys.ts";
import { loadIndexes, runtimeOf } from "./index_loader.ts";
import type { Extent } from "./leftovers.ts";
import { openFile, openRoot, type RootRecord, rootRecord } from "./root_record.ts";

/** With more changes to a tree than these, a commit stores its pages in place of the changes. */
const MAX_LOGGED_CHANGES = 4_096, MAX_LOGGED_BYTES = 2 ** 20;

function isStored(catalog: Catalog, id: number): boolean {
  if (isFeedTree(id)) return true;
  const owner = catalog.find(id) ?? catalog.find(id - 1);
  return owner !== undefined && !catalog.isTemporary(owner);
}

function isLarge({ isSpilled, replacement, length, pendingBytes }: TreeLog): boolean {
  return isSpilled || replacement !== undefined || pendingBytes > MAX_LOGGED_BYTES ||
    length > MAX_LOGGED_CHANGES;
}

/** The trees of tables and indexes. */
export function rowTrees(forest: Forest): (ForestEntry & { tree: Node<Item> })[] {
  return collect(forest).filter((entry): entry is ForestEntry & { tree: Node<Item> } =>
    !isCatalog(entry.id)
  );
}

export class Disk {
  readonly changedCounters = new Set<number>();
  /** The trees that the folder has roots for, as they are stored. */
  readonly roots = new Map<number, Node<Item>>();
  /** The roots as they were at the start. */
  readonly #records = new Map<number, RootRecord>();
  /** The numbers of the records in the log. */
  #logged: number[] = [];
  #lastLogged = 0;
  /** The version of the database at the last checkpoint. */
  #savedVersion: number | undefined;

  constructor(readonly folder: Folder, readonly database: Database, readonly prefix: Uint8Array) {}

  /** The part of `checkpoint()` that needs room. If it fails, the log still has everything. */
  savePages(hasNewFile: boolean): void {
    const { forest, version } = this.database;
    if (version !== this.#savedVersion || hasNewFile) this.#save(rowTrees(forest));
  }

  /** Forgets what it had queued, after the folder has refused that. */
  resume(): void {
    this.roots.clear();
    this.#openRoots();
    this.#logged = Array.from(this.#entries(LOG), ([key]) => numbersOf(key)[0]);
    this.#savedVersion = undefined;
    for (const id of this.database.counters.keys()) this.changedCounters.add(id);
  }

  /** Queues a commit that is about to become visible. If it throws, it has queued nothing. */
  write(catalog: Catalog, writes: WriteSet): void {
    const { forest } = this.database, snapshot = new Snapshot(forest, writes);
    const operations: Operation[] = [], logged: TreeChanges[] = [], saved: ForestEntry[] = [];
    let dirtyBytes = 0, draft: Draft | undefined;
    for (const [id, log] of writes) {
      if (id === BY_OID.id) { for (const one of this.#definitions(log)) operations.push(one); }
      if (isCatalog(id)) continue;
      // Applying the changes may read a damaged page, which must fail the commit while it still can.
      const tree = snapshot.tree(log.handle);
      if (log.cleared) dirtyBytes += bytesOfForest(forest, id);
      if (tree && isLarge(log) && isStored(catalog, id)) {
        draft = log.draft;
        saved.push({ id, tree, bytes: log.bytes + (log.cleared ? 0 : bytesOfForest(forest, id)) });
        continue;
      }
      // The large values of deleted rows take no memory, but only a checkpoint notices that their room is free.
      dirtyBytes += log.dirtyBytes + Math.max(log.pendingBytes, -log.bytes);
      if (!isStored(catalog, id)) continue;
      const changes = tree ? changesOf(log) as unknown as TreeChanges["changes"] : [];
      logged.push({ id, cleared: log.cleared || !tree, changes });
    }

    this.folder.noteDirty(dirtyBytes);
    if (operations.length + logged.length + saved.length + this.changedCounters.size === 0) return;
    this.folder.checkWritable();
    const record = logged.length > 0 ? this.#record(logged) : undefined;
    this.#save(saved, draft);
    for (const entry of saved) operations.push(this.storeRoot(entry));
    if (record) {
      this.#logged.push(++this.#lastLogged);
      operations.push({ type: "put", key: this.#key(LOG, this.#lastLogged), value: record });
      this.folder.noteLogged(record.length);
    }
    this.folder.enqueue(operations, this.database);
  }

  /** Makes a checkpoint due, which starts a compaction if there is enough garbage. */
  requestCheckpoint(): void {
    this.folder.noteDirty(Infinity);
  }

  /** Runs `action` once all commits so far are durable, and never if one of them is refused. */
  whenDurable(action: () => void): void {
    if (this.folder.failure) action();
    else this.folder.flushed.then(action, () => {});
  }

  /**
   * Writes the nodes that have no pages yet, and returns the operations that replace the log by the new roots.
   * With `hasNewFile`, it also moves those that have.
   */
  checkpoint(hasNewFile = false): Operation[] {
    const { forest, version } = this.database;
    if (version === this.#savedVersion && !hasNewFile) return [];
    const catalog = this.database.committedCatalog();
    const trees = rowTrees(forest);
    this.#save(trees);

    const operations = this.#logged.splice(0).map((number) => operation(this.#key(LOG, number)));
    const unused = new Set(this.roots.keys());
    for (const entry of trees.filter(({ id }) => isStored(catalog, id))) {
      unused.delete(entry.id);
      if (!this.roots.get(entry.id)?.isSame(entry.tree)) operations.push(this.storeRoot(entry));
    }
    for (const id of unused) {
      this.roots.delete(id);
      operations.push(operation(this.#key(ROOT, id)));
    }
    this.#savedVersion = version;
    return operations;
  }

  /** The operations that store the committed catalog. The counters go with the next flush. */
  definitions(): Operation[] {
    const { forest, counters, cluster } = this.database;
    for (const id of counters.keys()) this.changedCounters.add(id);
    return [
      ...collect(treeOf(forest, BY_OID)).map((one) => operation(this.#key(OBJECT, one.oid), one)),
      operation(this.#key(RUNTIME), runtimeOf(cluster.config)),
    ];
  }

  /** Returns the operation that stores the root of a tree, which must be in pages. */
  storeRoot({ id, tree, bytes }: ForestEntry): Operation {
    const { page, size } = tree!;
    this.roots.set(id, Node.at(page!, size));
    this.folder.syncFirst(page!.file);
    return operation(this.#key(ROOT, id), rootRecord(tree!, bytes, this.#lastLogged));
  }

  /** The first step of opening, which finds the page files that are in use. Returns what it needs of them. */
  openPages(): Extent[] {
    this.#openRoots();
    // A root is the last page of its tree.
    const needed: Extent[] = Array.from(this.roots.values(), ({ page }) => page!);
    for (const [, record] of this.#entries(LOG)) {
      const pages = pagesOfCommit(record);
      if (!pages) continue;
      const file = openFile(this.folder.pager, pages.file, pages.endBytes);
      needed.push({ file, offset: 0, sizeBytes: pages.endBytes });
    }
    return needed;
  }

  /** The large values in the log, which no root may reach yet. */
  loggedValues(): LargeValue[] {
    return [...this.#entries(LOG)].filter(([, record]) => pagesOfCommit(record))
      .flatMap(([, record]) => valuesOfCommit(this.#decode(record)));
  }

  #openRoots(): void {
    for (const [key, json] of this.#entries(ROOT)) {
      const [id] = numbersOf(key), record: RootRecord = parseJson(json);
      this.#records.set(id, record);
      this.roots.set(id, openRoot(this.folder.pager, record));
      this.#lastLogged = Math.max(this.#lastLogged, record.logged);
    }
  }

  /**
   * Fills the database, which is new, and returns what has to be stored for it. `convert` writes the rows
   * of an earlier format to pages.
   */
  async load(convert?: (backend: Backend) => Promise<ForestEntry[]>): Promise<Operation[]> {
    using backend = new Backend(this.database);
    try {
      const unused = this.#loadCatalog(backend);
      const trees = convert ? await convert(backend) : this.#storedTrees(backend);
      this.database.forest = withTrees(this.database.forest, trees);
      const hasBuilt = this.#replay(backend);
      backend.commit();
      return hasBuilt ? [...unused, ...this.definitions(), ...this.checkpoint()] : unused;
    } catch (error) {
      if (!(error instanceof SqlError) || error.code !== "53200") throw error;
      throw new SqlError(
        "53200",
        "out of memory: the heap is too small to open the database; raise V8's --max-old-space-size",
        error.fields,
      );
    }
  }

  /** Queues the removal of the whole database. */
  erase(): void {
    const [from, to] = [this.#key(OBJECT), this.#key(LAST_TAG + 1)];
    this.folder.enqueue([{ type: "deleteRange", from, to }]);
    this.folder.noteDirty(bytesOfForest(this.database.forest));
  }

  /** The sequences that have moved since the last call. */
  takeCounters(): Operation[] {
    const operations = [...this.changedCounters].map((id) => {
      const { last, called } = this.database.counters.get(id)!;
      return operation(this.#key(COUNTER, id), [String(last), called]);
    });
    this.changedCounters.clear();
    return operations;
  }

  #key(tag: number, first?: number): Uint8Array {
    return keyOf(tag, first, 0, this.prefix);
  }

  #entries(tag: number): Iterable<[Uint8Array, Uint8Array]> {
    return this.folder.store.iterator(rangeOf(tag, this.prefix));
  }

  #definitions(log: TreeLog): Operation[] {
    return changesOf(log).map(({ item, removed }) =>
      operation(this.#key(OBJECT, (item as CatalogObject).oid), removed ? undefined : item)
    );
  }

  /** Encodes a commit for the log. The pages of its large values become durable before it does. */
  #record(trees: readonly TreeChanges[]): Uint8Array {
    const { pager } = this.folder;
    const record = encodeCommit(trees, () => pager.current);
    if (pagesOfCommit(record)) {
      pager.current.flush();
      this.folder.syncFirst(pager.current);
    }
    return record;
  }

  #decode(record: Uint8Array): Iterable<TreeChanges> {
    return decodeCommit(record, (number) => openFile(this.folder.pager, number, 0));
  }

  /** A full disk shows here, and not only when the pages are synced. */
  #save(trees: readonly ForestEntry[], draft?: Draft): void {
    if (trees.length === 0) return;
    const file = this.folder.pager.current;
    for (const { tree } of trees) saveTree(tree, file, { draft });
    file.flush();
  }

  /** Returns the deletions of the counters that no sequence has. */
  #loadCatalog(backend: Backend): Operation[] {
    const { writes } = backend.transaction;
    for (const { id } of CATALOG_TREES) writes.clear(id);
    for (const [, json] of this.#entries(OBJECT)) {
      const object = parseJson(json);
      for (const tree of CATALOG_TREES) writes.put(tree, object);
    }

    const used = new Set(backend.catalog.ofKind("sequence").map(({ counter }) => counter));
    const unused: Operation[] = [];
    for (const [key, json] of this.#entries(COUNTER)) {
      const [id] = numbersOf(key), [last, called] = parseJson(json);
      if (used.has(id)) this.database.counters.set(id, { last: BigInt(last), called });
      else unused.push(operation(this.#key(COUNTER, id)));
    }
    return unused;
  }

  #storedTrees({ catalog }: Backend): ForestEntry[] {
    return [...this.#records].filter(([id]) => isStored(catalog, id))
      .map(([id, record]) => ({
        id,
        tree: openRoot(this.folder.pager, record),
        bytes: record.bytes,
      }));
  }

  /** For each tree, the changes that its root lacks. Those before it was emptied may be of other types. */
  #readLog(): Map<number, TreeChanges[]> {
    const trees = new Map<number, TreeChanges[]>();
    for (const [key, record] of this.#entries(LOG)) {
      const [number] = numbersOf(key);
      this.#logged.push(number);
      this.#lastLogged = Math.max(this.#lastLogged, number);
      this.folder.noteLogged(record.length);
      for (const tree of this.#decode(record)) {
        if (number <= (this.#records.get(tree.id)?.logged ?? 0)) continue;
        if (tree.cleared || !trees.has(tree.id)) trees.set(tree.id, []);
        trees.get(tree.id)!.push(tree);
      }
    }
    return trees;
  }

  /** Applies the log. Returns whether the indexes have changed beyond that, or the runtime has. */
  #replay(backend: Backend): boolean {
    const { catalog, transaction: { writes } } = backend;
    const log = this.#readLog();
    const replay = (handle: TreeHandle<Item>) => {
      for (const { cleared, changes } of log.get(handle.id) ?? []) {
        if (cleared) writes.clear(handle.id);
        for (const { item, removed } of changes) writes[removed ? "remove" : "put"](handle, item);
      }
      backend.transaction.latest(handle);
    };
    for (const id of log.keys()) {
      if (isStored(catalog, id) && catalog.find(id)?.kind !== "index") replay(heapOf(id));
    }

    const json = this.folder.store.getSync(this.#key(RUNTIME));
    const runtime = json && parseJson(json);
    const hasBuilt = loadIndexes(backend, { runtime, changed: log, replay });
    return hasBuilt || runtime !== runtimeOf(this.database.config);
  }
}
