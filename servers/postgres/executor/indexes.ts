import { detach } from "../../../_internal/detach.ts";
import { tableEntry } from "../analyzer/columns.ts";
import { executeGuard } from "../analyzer/privileges.ts";
import { indexExprs, rootScope } from "../analyzer/stored.ts";
import type { CatalogContext } from "../catalog/context.ts";
import { storedSqlOf } from "../catalog/dependencies.ts";
import {
  type Constraint,
  type Index,
  isUsable,
  ownsIndex,
  type Table,
} from "../catalog/objects.ts";
import { baseType, contains, type Expr, familyOf, isNativelyOrdered } from "../plan/expr.ts";
import { printExpr } from "../plan/print.ts";
import { ascendingOrder, type Row, rowHasher } from "../plan/rows.ts";
import { SqlError, type SqlErrorFields } from "../sql_error.ts";
import { completeTuple } from "../state/missing_values.ts";
import { noteSize } from "../state/relation_activity.ts";
import type { Task } from "../state/wait.ts";
import { Cursor, difference, find, fromSorted, type Probe, type Tree } from "../storage/btree.ts";
import { type Terms, termsOf } from "../storage/index_terms.ts";
import { IndexEntry } from "../storage/items.ts";
import { ROW_LOCKS } from "../storage/locks.ts";
import { leavesOf } from "../storage/tree_pages.ts";
import { heapOf, keptKeysOf, type TreeHandle, type Tuple, tupleAt } from "../storage/versions.ts";
import { inCategory } from "../types/categories.ts";
import type { Type } from "../types/mod.ts";
import { compareText } from "../types/text.ts";
import { compiledOnce } from "./basis.ts";
import { rowFunction } from "./compiler.ts";
import type { ExecutorContext } from "./context.ts";
import { entryBytes, isMeasured, MAX_BTREE_ENTRY_BYTES, MAX_ENTRY_BYTES } from "./entry_size.ts";
import { type EntryOrder, EntrySorter } from "./sorters/entry_sorter.ts";
import { sortWithPauses } from "./sorters/paused_sort.ts";
import { classesOfIndex, refuseDefaultClass } from "../catalog/default_classes.ts";
import { lacksOrder } from "../types/collation.ts";

const ENTRY_BYTES = 128;
/** The memory that sorting entries and making a tree of them take beside each entry itself. */
const SORTED_ENTRY_BYTES = 32;
/** A smaller table is indexed in memory, even if it is in pages. */
const MIN_PAGED_ROWS = 256;
const MAX_RANK = 2 ** 30 - 1;
const LEFT_OUT: Row = [];
/** The key in the entries of terms, which would otherwise each store the whole value. */
const NO_KEY: Row = [null];

const byTerm = (a: IndexEntry, b: IndexEntry) => a.rank - b.rank || a.position - b.position;

function keptKey(key: Row | undefined, { position, rowId, xmin }: Tuple): Tuple {
  return { position, rowId, xmin, values: key ?? LEFT_OUT };
}

/** A key may be a slice of a long value, which it must not keep in memory once the row has gone to a page. */
function detached(key: Row): Row {
  return key.map((value) => typeof value === "string" ? detach(value) : value);
}

/** Larger values and NULL share the outermost ranks. */
function isExactRank(rank: number): boolean {
  return Math.abs(rank) < MAX_RANK;
}

/** Values as the detail of an error lists them. */
export function describeValues(
  backend: CatalogContext,
  columns: readonly { type: Type }[],
  values: Row,
): string[] {
  return values.map((value, i) =>
    value === null ? "null" : columns[i]!.type.format(value, backend)
  );
}

/** The violation of a constraint of `table`. */
export function violation(
  backend: CatalogContext,
  table: Table,
  code: string,
  message: string,
  fields: SqlErrorFields,
): SqlError {
  return new SqlError(code, message, {
    schema: backend.catalog.get(table.schema).name,
    table: table.name,
    ...fields,
    ...!backend.names.rights.seesAllOf(table) && { detail: undefined },
  });
}

interface FillOptions {
  /** Loading a folder may use more of the heap. */
  isLoading?: boolean;
  /** The key that a row already has, if any, as `keptKeys` would hold it. */
  knownKey?: (tuple: Tuple) => Row | undefined;
}

/** Whether no setting and no definition affects what built-in functions make of its value. */
function isPlain(expr: Expr): boolean {
  // It follows quote_all_identifiers.
  if (expr.kind === "call" && expr.id === "function quote_ident") return false;
  const type = baseType(expr.type);
  return inCategory(type, "boolean", "datetime", "enum", "string") ||
    /^(?:int[248]|numeric|uuid|jsonb?)$/.test(type.name);
}

/** Whether computing the key of a row again might give another result, or fail. */
function mayVary(index: Index, exprs: Expr[]): boolean {
  const uses = storedSqlOf(index).flatMap(({ uses }) => uses);
  return uses.some(([oid]) => oid !== index.parent) ||
    exprs.some((expr) => expr.kind !== "slot" && contains(expr, (part) => !isPlain(part)));
}

/** An index with its expressions compiled. Entries ascend by key, NULL last, and then by position. */
export class IndexAccess implements TreeHandle<IndexEntry> {
  readonly id: number;
  readonly sizeOf = () => ENTRY_BYTES;
  readonly keys: Expr[];
  readonly where: Expr | undefined;
  readonly constraint: Constraint | undefined;
  readonly compare: (a: IndexEntry, b: IndexEntry) => number;
  /** The key of a row, unless a partial index leaves the row out. */
  readonly keyOf: (values: Row) => Row | undefined;
  /** If present, a row has an entry for each term of its key, with the term as its rank. */
  readonly terms: Terms | undefined;
  /**
   * If the keys may vary, the tree that keeps them, also on disk. An entry is then found without computing
   * anything. A row that a partial index leaves out has an empty key there.
   */
  readonly keptKeys: TreeHandle<Tuple> | undefined;
  readonly mayFail: boolean;
  readonly #table: Table;
  readonly #hasLongKeys: boolean;
  /** How many of the first two keys are integers in JavaScript. */
  readonly #ranked: number;
  /** The order by the first n keys. */
  readonly #orders: ((a: Row, b: Row) => number)[];
  /** Throws unless the current role may call the functions of its expressions. */
  readonly guardExecute: () => void;
  readonly #hash: (key: Row) => unknown;

  constructor(readonly backend: ExecutorContext, readonly index: Index) {
    const scope = rootScope(backend);
    this.id = index.oid;
    this.#table = backend.catalog.get(index.parent);
    const { slots } = tableEntry(scope, this.#table);
    ({ keys: this.keys, where: this.where } = indexExprs(scope, index, this.#table, slots));
    this.guardExecute = executeGuard(scope);
    this.mayFail = classesOfIndex(backend.catalog, index).length > 0 ||
      this.keys.some(({ type }) => lacksOrder(type));
    const [read, test] = [
      rowFunction(scope, slots, this.keys),
      this.where && rowFunction(scope, slots, [this.where]),
    ];
    const compute = index.keys.every(({ source }) => typeof source === "number")
      ? read
      : (values: Row) => detached(read(values));
    this.keyOf = test ? (values) => test(values)[0] ? compute(values) : undefined : compute;
    const varies = mayVary(index, this.keys.concat(this.where ?? []));
    this.keptKeys = varies ? keptKeysOf(index.oid) : undefined;
    // Keys without an order, which GiST can have, count as equal.
    const keys = this.keys.map((key) =>
      key.type.compare ? key : { ...key, type: { ...key.type, compare: () => 0 } }
    );
    const whole = ascendingOrder(keys);
    this.#orders = [
      ...this.keys.map((_, length) => ascendingOrder(keys.slice(0, length))),
      whole,
    ];
    this.terms = termsOf(index, this.keys);
    this.compare = this.terms
      ? byTerm
      : (a, b) =>
        a.rank - b.rank || a.secondRank - b.secondRank || whole(a.key, b.key) ||
        a.position - b.position;
    const [first, second] = this.keys.map(({ type }) => isNativelyOrdered(type));
    this.#ranked = !first ? 0 : second ? 2 : 1;
    this.#hasLongKeys = index.method === "btree" && this.keys.some(({ type }) => isMeasured(type));
    this.#hash = rowHasher(this.keys);
    this.constraint = backend.catalog.children(index.parent, "constraint").find((one) =>
      ownsIndex(one) && one.index === index.oid
    );
  }

  /** A stored tuple with all columns of the table. */
  complete(tuple: Tuple): Tuple {
    return completeTuple(this.backend, this.#table, tuple);
  }

  /** The key under which a stored row was added. */
  storedKeyOf(tuple: Tuple): Row | undefined {
    if (!this.keptKeys) return this.index.unbuilt ? undefined : this.keyOf(tuple.values);
    const tree = this.backend.transaction.peek(this.keptKeys);
    const key = find(tree, ({ position }) => position - tuple.position)?.values;
    return key?.length ? key : undefined;
  }

  /** `key` is absent for a row that a partial index leaves out. */
  add(key: Row | undefined, tuple: Tuple): void {
    if (this.index.unbuilt) return;
    const { writes } = this.backend.transaction;
    if (this.keptKeys) writes.put(this.keptKeys, keptKey(key, tuple));
    if (!key) return;
    if (!this.terms) writes.put(this, this.#entry(key, tuple));
    else for (const entry of this.#entries(key, tuple)) writes.put(this, entry);
    // Changes are applied lazily, but an error of the comparison belongs to this statement.
    if (this.mayFail) this.backend.transaction.peek(this);
  }

  /** `key` is the result of `storedKeyOf()`. */
  remove(key: Row | undefined, tuple: Tuple): void {
    if (this.index.unbuilt) return;
    const { writes } = this.backend.transaction;
    if (this.keptKeys) writes.remove(this.keptKeys, keptKey(key, tuple));
    if (!key) return;
    if (!this.terms) return writes.remove(this, this.#entry(key, tuple));
    for (const entry of this.#entries(key, tuple)) writes.remove(this, entry);
  }

  probe(prefix: Row): Probe<IndexEntry> {
    const compare = this.#orders[prefix.length]!;
    if (prefix.length === 0) return () => 0;
    const hasSecond = prefix.length > 1;
    const rank = this.#rankOf(prefix, 0), second = hasSecond ? this.#rankOf(prefix, 1) : 0;
    const isExact = prefix.length <= this.#ranked && isExactRank(rank) && isExactRank(second);
    return (entry) =>
      entry.rank - rank || (hasSecond && entry.secondRank - second) ||
      (isExact ? 0 : compare(entry.key, prefix));
  }

  sameKey(a: Row | undefined, b: Row | undefined): boolean {
    return a && b ? this.#orders.at(-1)!(a, b) === 0 : a === b;
  }

  mustBeUnique(key: Row): boolean {
    return this.index.unique && (this.index.nullsNotDistinct || !key.includes(null));
  }

  /** Waits for any other transaction that has added or removed this key. */
  lockKey(key: Row): Task {
    return this.backend.transaction.acquire(`${this.id} ${this.#hash(key)}`, ROW_LOCKS.update);
  }

  /** The rows with a key, as of the latest commit and this transaction's changes. */
  lookUp(key: Row): Tuple[] {
    const { backend, backend: { transaction } } = this;
    if (isUsable(this.index, backend)) {
      const tuples: Tuple[] = [];
      const cursor = new Cursor(transaction.peek(this), this.probe(key));
      for (let entry; (entry = cursor.next());) {
        const tuple = this.tupleOf(entry);
        if (tuple) tuples.push(this.complete(tuple));
      }
      return tuples;
    }

    const found: Tuple[] = [];
    for (const leaf of leavesOf(transaction.latest(heapOf(this.index.parent)))) {
      for (const tuple of leaf.map((stored) => this.complete(stored))) {
        backend.tick();
        if (this.sameKey(this.keyOf(tuple.values), key)) found.push(tuple);
      }
    }
    return found;
  }

  /** The row of an entry. It is absent if the transaction has built the index from another version of the table. */
  tupleOf(entry: IndexEntry, version: "latest" | "visible" = "latest"): Tuple | undefined {
    if (entry.tuple) return entry.tuple;
    const { transaction } = this.backend, heap = heapOf(this.index.parent);
    const tree = version === "latest" ? transaction.peek(heap) : transaction.visible(heap);
    return tupleAt(tree, entry.position);
  }

  *checkUnique(key: Row): Task {
    yield* this.lockKey(key);
    if (this.#hasOneEntry(key) || this.lookUp(key).length <= 1) return;
    this.backend.transaction.checkSerializable();
    throw this.#duplicate("duplicate key value violates unique constraint", key, "already exists");
  }

  #hasOneEntry(key: Row): boolean {
    if (!isUsable(this.index, this.backend)) return false;
    const cursor = new Cursor(this.backend.transaction.peek(this), this.probe(key));
    return cursor.next() !== undefined && cursor.next() === undefined;
  }

  /** Fails for a new key that is too large for PostgreSQL's pages. */
  checkSize(key: Row): void {
    const size = this.#hasLongKeys ? entryBytes(this.keys, key) : 0;
    if (size <= MAX_BTREE_ENTRY_BYTES) return;
    if (size > MAX_ENTRY_BYTES) {
      throw new SqlError(
        "54000",
        `index row requires ${size} bytes, maximum size is ${MAX_ENTRY_BYTES}`,
      );
    }
    const { name } = this.index;
    throw violation(
      this.backend,
      this.#table,
      "54000",
      `index row size ${size} exceeds btree version 4 maximum ${MAX_BTREE_ENTRY_BYTES} for index "${name}"`,
      {
        constraint: name,
        hint: "An entry must fit in a third of a page. Index a hash of the value, or use text " +
          "search.",
      },
    );
  }

  /** Fails if the type of a key has no order. */
  checkKeyTypes(): void {
    const unordered = this.keys.find(({ type }) => !type.compare);
    if (unordered && this.index.method === "hash") {
      refuseDefaultClass(this.backend.catalog, unordered.type, "an index only");
    }
    if (unordered && !(unordered.type.category === "G" && this.index.method.endsWith("gist"))) {
      throw new SqlError(
        "42704",
        `data type ${unordered.type.sqlName} has no default operator class for access method "${this.index.method}"`,
      );
    }
  }

  /** Like `fill()`, for callers that cannot be suspended. */
  build(options?: FillOptions): void {
    this.backend.complete(this.fill(options));
  }

  /** Fills the index from its table, and returns the version of the table that it has read. */
  *fill({ isLoading = false, knownKey }: FillOptions = {}): Task<Tree<Tuple>> {
    const { transaction, memory, scheduler } = this.backend;
    this.checkKeyTypes();
    transaction.writes.clearIndex(this.id);
    const check = (bytes: number) =>
      isLoading ? memory.checkLoading(bytes) : memory.checkHeadroom(bytes);
    const heap = transaction.latest(heapOf(this.index.parent));
    if (this.index.unbuilt) return heap;

    const { pager } = this.backend.database, order = this.#entryOrder();
    using sorter = pager && heap && heap.size >= MIN_PAGED_ROWS
      ? new EntrySorter(pager, scheduler, order, transaction.draft)
      : undefined;
    const found: IndexEntry[] = [];
    let isResident = !pager;
    const options = { columns: this.#plainColumns(), onRead: () => isResident = false };
    for (const leaf of leavesOf(heap, options)) {
      for (const tuple of leaf) {
        const key = knownKey?.(tuple) ?? this.keyOf(this.complete(tuple).values) ?? LEFT_OUT;
        // A stored index may hold larger keys.
        if (!isLoading && !knownKey) this.checkSize(key);
        if (this.keptKeys) transaction.writes.put(this.keptKeys, keptKey(key, tuple));
        if (key.length === 0) continue;
        // For the copy, see the note on classes in items.ts.
        for (const entry of this.#entries(sorter ? key.slice() : key, tuple)) {
          // A row from a page has only the columns of the key.
          if (!isResident) entry.tuple = undefined;
          if (sorter) sorter.add(entry);
          else found.push(entry);
          if (sorter?.isFull) yield* sorter.spill();
        }
        if (!sorter) check(0);
      }
      if ((scheduler.fuel -= leaf.length) >= 0) continue;
      if (this.keptKeys) transaction.latest(this.keptKeys);
      yield* scheduler.pause();
    }

    check(found.length * SORTED_ENTRY_BYTES);
    const tree = yield* sorter?.finish() ?? this.#treeOf(found, order);
    transaction.writes.replace(this, tree, (tree?.size ?? 0) * ENTRY_BYTES);
    if (!isLoading) this.#countBuild(heap?.size ?? 0, tree?.size ?? 0);
    return heap;
  }

  /** Building an index is a scan, which also measures the table, unless that is new and empty. */
  #countBuild(rows: number, entries: number): void {
    const { backend, index: { oid, parent } } = this;
    const counts = backend.transaction.countsOf(parent);
    counts.scans++;
    counts.rowsRead += rows;

    const isNew = rows === 0 && backend.database.activity.get(parent)?.size === undefined;
    noteSize(backend, parent, isNew ? undefined : rows);
    // An index of terms has several entries for a row.
    noteSize(backend, oid, isNew ? undefined : Math.min(rows, entries));
  }

  /** Counts a search for the statistics views. A check of uniqueness is not one. */
  countSearch(foundRows: number): void {
    const counts = this.backend.transaction.countsOf(this.index.oid);
    counts.scans++;
    counts.rowsFetched += foundRows;
  }

  /** The columns of an index that has neither expressions nor a condition. */
  #plainColumns(): number[] | undefined {
    const sources = this.index.keys.map(({ source }) => source);
    return !this.where && sources.every((source) => typeof source === "number")
      ? sources
      : undefined;
  }

  #entryOrder(): EntryOrder {
    const { type } = this.keys[0]!;
    const isText = familyOf(type).compare === compareText;
    return {
      compare: this.compare,
      leading: this.terms ? "rank" : this.#ranked > 0 ? "number" : isText ? "text" : undefined,
      check: ({ key }, next) => {
        if (this.mustBeUnique(key) && this.sameKey(key, next.key)) throw this.#twin(key);
      },
    };
  }

  *#treeOf(unsorted: IndexEntry[], { compare, check }: EntryOrder): Task<Tree<IndexEntry>> {
    const { scheduler } = this.backend;
    const entries = yield* sortWithPauses(scheduler, unsorted, compare);
    for (let i = 1; i < entries.length; i++) {
      check(entries[i - 1]!, entries[i]!);
      if (--scheduler.fuel < 0) yield* scheduler.pause();
    }
    return fromSorted(entries);
  }

  /** Applies what has been committed to the table since its version `since`. Returns the new version. */
  *catchUp(since: Tree<Tuple>): Task<Tree<Tuple>> {
    const { transaction, memory, scheduler } = this.backend;
    const handle = heapOf(this.index.parent), heap = transaction.latest(handle);
    for (const [tree, other] of [[since, heap], [heap, since]]) {
      for (const tuple of difference(tree, other, handle.compare)) {
        if (tree === since) this.remove(this.storedKeyOf(this.complete(tuple)), tuple);
        else {
          const key = this.keyOf(this.complete(tuple).values);
          this.add(key, tuple);
          if (key && this.mustBeUnique(key) && this.lookUp(key).length > 1) throw this.#twin(key);
        }
        memory.checkHeadroom(0);
        if (--scheduler.fuel < 0) yield* scheduler.pause();
      }
    }
    return heap;
  }

  #entry(key: Row, tuple: Tuple): IndexEntry {
    return new IndexEntry(this.#rankOf(key, 0), this.#rankOf(key, 1), key, tuple.position, tuple);
  }

  #entries(key: Row, tuple: Tuple): IndexEntry[] {
    if (!this.terms) return [this.#entry(key, tuple)];
    if (key[0] === null) return [];
    return Array.from(
      this.terms(key[0]!),
      (rank) => new IndexEntry(rank, 0, NO_KEY, tuple.position, tuple),
    );
  }

  #twin(key: Row): SqlError {
    return this.#duplicate("could not create unique index", key, "is duplicated");
  }

  #rankOf(key: Row, at: 0 | 1): number {
    if (at >= this.#ranked || (at === 1 && !isExactRank(this.#rankOf(key, 0)))) return 0;
    return Math.max(-MAX_RANK, Math.min(MAX_RANK, Number(key[at] ?? MAX_RANK))) | 0;
  }

  describe(key: Row): string {
    const { backend, keys } = this;
    return `(${keys.map((expr) => printExpr(expr, backend, true)).join(", ")})=(${
      describeValues(backend, keys, key).join(", ")
    })`;
  }

  #duplicate(message: string, key: Row, state: string): SqlError {
    const { backend, index: { name } } = this;
    const detail = `Key ${this.describe(key)} ${state}.`;
    return violation(backend, this.#table, "23505", `${message} "${name}"`, {
      detail,
      constraint: name,
    });
  }
}

export function indexAccess(backend: ExecutorContext, index: Index): IndexAccess {
  return compiledOnce(backend, index, (shared) => new IndexAccess(shared, index));
}
