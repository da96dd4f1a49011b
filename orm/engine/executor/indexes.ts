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
import { collect, type Probe } from "../storage/btree.ts";
import { ROW_LOCKS } from "../storage/locks.ts";
import { heapOf, type IndexEntry, type TreeHandle, type Tuple } from "../storage/versions.ts";
import type { Type } from "../types/mod.ts";
import { rowFunction } from "./compiler.ts";
import type { ExecutorContext } from "./context.ts";

const ENTRY_BYTES = 128;
/** The memory that sorting, logging and committing an entry take beside the entry itself. */
const LOGGED_ENTRY_BYTES = 80;
const MAX_RANK = 2 ** 30 - 1;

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
    this.compare = (a, b) =>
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

  entry(key: Row, tuple: Tuple): IndexEntry {
    return { rank: this.#rankOf(key, 0), secondRank: this.#rankOf(key, 1), key, tuple };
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

  /** Fills the index from its table. Loading a folder may use more of the heap for it. */
  build(isLoading = false): void {
    const { transaction, memory } = this.backend;
    const unordered = this.keys.find(({ type }) => !type.compare);
    if (unordered && !(unordered.type.category === "G" && this.index.method.endsWith("gist"))) {
      throw new SqlError(
        "42704",
        `data type ${unordered.type.sqlName} has no default operator class for access method "${this.index.method}"`,
      );
    }
    transaction.writes.clear(this.id);
    const check = (bytes: number) =>
      isLoading ? memory.checkLoading(bytes) : memory.checkHeadroom(bytes);
    const entries = [];
    for (const tuple of collect(transaction.latest(heapOf(this.index.parent)))) {
      const key = this.keyOf(this.complete(tuple).values);
      if (key) entries.push(this.entry(key, tuple));
      check(0);
      this.backend.tick();
    }
    check(entries.length * LOGGED_ENTRY_BYTES);
    for (const entry of entries.sort(this.compare)) transaction.writes.put(this, entry);
    const twin = entries.find(({ key }, i, all) =>
      this.mustBeUnique(key) && this.sameKey(key, all[i + 1]?.key)
    );
    if (twin) throw this.#duplicate("could not create unique index", twin.key, "is duplicated");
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
