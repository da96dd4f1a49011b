import { tableEntry } from "../analyzer/columns.ts";
import { indexExprs, rootScope } from "../analyzer/stored.ts";
import type { CatalogContext } from "../catalog/context.ts";
import { type Constraint, type Index, ownsIndex, type Table } from "../catalog/objects.ts";
import { type Expr, isNativelyOrdered } from "../plan/expr.ts";
import { printExpr } from "../plan/print.ts";
import { ascendingOrder, type Row, rowHasher } from "../plan/rows.ts";
import { SqlError, type SqlErrorFields } from "../sql_error.ts";
import { completeTuple } from "../state/missing_values.ts";
import type { Task } from "../state/wait.ts";
import { collect, Cursor, difference, type Probe, type Tree } from "../storage/btree.ts";
import { type Terms, termsOf } from "../storage/index_terms.ts";
import { ROW_LOCKS } from "../storage/locks.ts";
import { heapOf, type IndexEntry, type TreeHandle, type Tuple } from "../storage/versions.ts";
import type { Type } from "../types/mod.ts";
import { rowFunction } from "./compiler.ts";
import type { ExecutorContext } from "./context.ts";
import { sortWithPauses } from "./paused_sort.ts";

const ENTRY_BYTES = 128;
/** The memory that sorting, logging and committing an entry take beside the entry itself. */
const LOGGED_ENTRY_BYTES = 80;
const MAX_RANK = 2 ** 30 - 1;

const byTerm = (a: IndexEntry, b: IndexEntry) =>
  a.rank - b.rank || a.tuple.position - b.tuple.position;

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
  readonly #table: Table;
  /** How many of the first two keys are integers in JavaScript. */
  readonly #ranked: number;
  /** The order by the first n keys. */
  readonly #orders: ((a: Row, b: Row) => number)[];
  readonly #hash: (key: Row) => unknown;

  constructor(readonly backend: ExecutorContext, readonly index: Index) {
    const scope = rootScope(backend);
    this.id = index.oid;
    this.#table = backend.catalog.get(index.parent);
    const { slots } = tableEntry(scope, this.#table);
    ({ keys: this.keys, where: this.where } = indexExprs(scope, index, this.#table, slots));
    const [read, test] = [
      rowFunction(scope, slots, this.keys),
      this.where && rowFunction(scope, slots, [this.where]),
    ];
    this.keyOf = test ? (values) => test(values)[0] ? read(values) : undefined : read;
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
        a.tuple.position - b.tuple.position;
    const [first, second] = this.keys.map(({ type }) => isNativelyOrdered(type));
    this.#ranked = !first ? 0 : second ? 2 : 1;
    this.#hash = rowHasher(this.keys);
    this.constraint = backend.catalog.children(index.parent, "constraint").find((one) =>
      ownsIndex(one) && one.index === index.oid
    );
  }

  /** A stored tuple with all columns of the table. */
  complete(tuple: Tuple): Tuple {
    return completeTuple(this.backend, this.#table, tuple);
  }

  add(key: Row, tuple: Tuple): void {
    const { writes } = this.backend.transaction;
    if (!this.terms) return writes.put(this, this.#entry(key, tuple));
    for (const entry of this.#entries(key, tuple)) writes.put(this, entry);
  }

  remove(key: Row, tuple: Tuple): void {
    const { writes } = this.backend.transaction;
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
    return collect(this.backend.transaction.latest(this), this.probe(key)).map(({ tuple }) =>
      this.complete(tuple)
    );
  }

  *checkUnique(key: Row): Task {
    yield* this.lockKey(key);
    if (this.lookUp(key).length <= 1) return;
    this.backend.transaction.checkSerializable();
    throw this.#duplicate("duplicate key value violates unique constraint", key, "already exists");
  }

  /** Fails if the type of a key has no order. */
  checkKeyTypes(): void {
    const unordered = this.keys.find(({ type }) => !type.compare);
    if (unordered && !(unordered.type.category === "G" && this.index.method.endsWith("gist"))) {
      throw new SqlError(
        "42704",
        `data type ${unordered.type.sqlName} has no default operator class for access method "${this.index.method}"`,
      );
    }
  }

  /** Like `fill()`, for callers that cannot be suspended. */
  build(isLoading = false): void {
    this.backend.complete(this.fill(isLoading));
  }

  /**
   * Fills the index from its table, and returns the version of the table that it has read. Loading a
   * folder may use more of the heap for it.
   */
  *fill(isLoading = false): Task<Tree<Tuple>> {
    const { transaction, memory, scheduler } = this.backend;
    this.checkKeyTypes();
    transaction.writes.clear(this.id);
    const check = (bytes: number) =>
      isLoading ? memory.checkLoading(bytes) : memory.checkHeadroom(bytes);
    const heap = transaction.latest(heapOf(this.index.parent));
    const found: IndexEntry[] = [];
    for (let cursor = new Cursor(heap), tuple; (tuple = cursor.next());) {
      const key = this.keyOf(this.complete(tuple).values);
      if (key) { for (const entry of this.#entries(key, tuple)) found.push(entry); }
      check(0);
      if (--scheduler.fuel < 0) yield* scheduler.pause();
    }
    check(found.length * LOGGED_ENTRY_BYTES);
    const entries = yield* sortWithPauses(scheduler, found, this.compare);
    for (let i = 0; i < entries.length; i++) {
      const { key } = entries[i]!;
      if (this.mustBeUnique(key) && this.sameKey(key, entries[i + 1]?.key)) throw this.#twin(key);
      transaction.writes.put(this, entries[i]!);
      if (--scheduler.fuel >= 0) continue;
      // Otherwise the commit would build the whole tree, without a pause.
      transaction.latest(this);
      yield* scheduler.pause();
    }
    return heap;
  }

  /** Applies what has been committed to the table since its version `since`. Returns the new version. */
  *catchUp(since: Tree<Tuple>): Task<Tree<Tuple>> {
    const { transaction, memory, scheduler } = this.backend;
    const handle = heapOf(this.index.parent), heap = transaction.latest(handle);
    for (const [tree, other] of [[since, heap], [heap, since]]) {
      for (const tuple of difference(tree, other, handle.compare)) {
        const key = this.keyOf(this.complete(tuple).values);
        if (key && tree === since) this.remove(key, tuple);
        else if (key) {
          this.add(key, tuple);
          if (this.mustBeUnique(key) && this.lookUp(key).length > 1) throw this.#twin(key);
        }
        memory.checkHeadroom(0);
        if (--scheduler.fuel < 0) yield* scheduler.pause();
      }
    }
    return heap;
  }

  #entry(key: Row, tuple: Tuple): IndexEntry {
    return { rank: this.#rankOf(key, 0), secondRank: this.#rankOf(key, 1), key, tuple };
  }

  #entries(key: Row, tuple: Tuple): IndexEntry[] {
    if (!this.terms) return [this.#entry(key, tuple)];
    if (key[0] === null) return [];
    return Array.from(this.terms(key[0]!), (rank) => ({ rank, secondRank: 0, key, tuple }));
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
  return backend.names.cached(index, () => new IndexAccess(backend, index));
}
