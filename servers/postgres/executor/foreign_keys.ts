import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import { assignValue, findConversion } from "../analyzer/coercion.ts";
import { columnDefault, rootScope } from "../analyzer/stored.ts";
import { describeAction } from "../catalog/key_actions.ts";
import { ownerOf } from "../catalog/acl.ts";
import {
  attachedTree,
  columnMap,
  indexCopies,
  referencesInto,
  rootKey,
} from "../catalog/inheritance.ts";
import { type ForeignKey, type Index, isUsable, type Table } from "../catalog/objects.ts";
import { permissionDenied } from "../catalog/rights.ts";
import { baseType, familyOf, unchanged } from "../plan/expr.ts";
import { ascendingOrder, hasNull, type Row, rowHasher } from "../plan/rows.ts";
import { SqlError, type SqlErrorFields } from "../sql_error.ts";
import { inFrame } from "../state/frames.ts";
import { sessionOf } from "../state/running_session.ts";
import { completeTuple } from "../state/missing_values.ts";
import type { Task } from "../state/wait.ts";
import { Cursor, find, MAX_ITEMS, type Tree } from "../storage/btree.ts";
import { OrderedPass } from "../storage/page_cache.ts";
import { leavesOf } from "../storage/tree_pages.ts";
import { heapOf, type IndexEntry, type Tuple, tupleAt } from "../storage/versions.ts";
import type { RowLockMode } from "../syntax/ast.ts";
import type { Field, Type, Value } from "../types/mod.ts";
import type { RangeFamily, Span, Spans } from "../types/range.ts";
import { rowFunction } from "./compiler.ts";
import type { ExecutorContext } from "./context.ts";
import { derivedKeyName } from "./derived_keys.ts";
import type { Effects } from "./effects.ts";
import { describeValues, type IndexAccess, indexAccess } from "./indexes.ts";
import { KeySorter } from "./sorters/key_sorter.ts";
import { convertRow, leafOf, refuseMovedRow } from "./partitions.ts";
import { sortWithPauses } from "./sorters/paused_sort.ts";
import type { TableWriter } from "./table_writer.ts";
import { keyColumn } from "../catalog/index_columns.ts";

/** A larger table in a folder is scanned for each key, as in PostgreSQL. */
const MAX_HASHED_ROWS = 500_000;
const MAX_SORTED_KEYS = 32_768;
/** Each holds its row in memory until the end of the statement. */
const MAX_SINGLE_CHECKS = 10_000;
/** Beyond so many deleted parents, the children of all further ones are changed in the order of their table. */
const MAX_SINGLE_ACTIONS = 256;

/** The parents that a statement has deleted. */
interface Deletions {
  count: number;
  /** Whether their actions may be joined, once that has been asked. */
  mayJoin?: boolean;
  /** The keys of the joined action that has yet to start. */
  keys?: Row[] | undefined;
}

/** The conversion of a referencing value for comparison with the referenced ones, if there is one. */
export function keyConversion(
  backend: ExecutorContext,
  from: Type,
  to: Type,
): ((value: Value) => Value) | undefined {
  return familyOf(from).oid === familyOf(to).oid
    ? unchanged
    : findConversion(backend, from, to, "implicit")?.run;
}

/** Enforces one foreign key. Keys are in the order and the types of the referenced index. */
export class ForeignKeyGuard {
  readonly #child: Table;
  readonly #parent: Table;
  readonly #index: IndexAccess;
  /** The referenced index and its copies on partitions. */
  readonly #indexes: IndexAccess[];
  #byPartition: Map<number, IndexAccess[]> | undefined;
  readonly #childIndex: IndexAccess | undefined;
  readonly #childKey: (values: Row) => Row;
  /** With PERIOD, the kind of ranges that the last value of a key is. */
  readonly #periods: RangeFamily | undefined;
  readonly #inserted = new WeakMap<Effects, { count: number; last: number }>();
  readonly #deleted = new WeakMap<Effects, Deletions>();
  /** Without an index: the positions in a version of the child table by key. */
  readonly #hashed = new WeakMap<NonNullable<Tree<Tuple>>, Map<unknown, number[]>>();

  /** The uses of the two tables that their owners' rights allow, while the catalog stays the same. */
  #authorized: { names: object; uses: Set<string> } | undefined;

  /** `writerOf` gives the writer that referential actions use, which has guards of its own. */
  constructor(
    readonly backend: ExecutorContext,
    readonly key: ForeignKey,
    readonly writerOf: (backend: ExecutorContext, table: Table) => TableWriter,
  ) {
    const { catalog } = backend;
    this.#child = catalog.get(key.parent);
    this.#parent = catalog.get(key.target);
    this.#index = indexAccess(backend, catalog.get<Index>(key.index));
    const attached = new Set(attachedTree(catalog, this.#parent).map(({ oid }) => oid));
    this.#indexes = [
      this.#index,
      ...indexCopies(catalog, this.#index.index).filter(({ parent }) => attached.has(parent)).map((
        one,
      ) => indexAccess(backend, one)),
    ];
    const columns = this.#index.index.keys.map((indexed) =>
      key.columns[key.targetColumns.indexOf(keyColumn(indexed)!)]!
    );
    const conversions = this.#fields(this.#child, columns).map(({ type }, i) =>
      keyConversion(backend, type, this.#index.keys[i]!.type)!
    );
    this.#childKey = (values) =>
      columns.map((column, i) => values[column] === null ? null : conversions[i]!(values[column]!));
    if (key.period) {
      this.#periods = baseType(this.#index.keys.at(-1)!.type).rangeTypes!() as RangeFamily;
    }
    const isComparable = this.#fields(this.#child, columns).every(({ type }, i) =>
      familyOf(type).oid === familyOf(this.#index.keys[i]!.type).oid
    );
    const covering = catalog.children(key.parent, "index").find(({ keys, where, method }) =>
      isComparable && !where && method !== "gin" &&
      this.#equalPart(columns).every((column, i) => keys[i]?.source === column)
    );
    this.#childIndex = covering && indexAccess(backend, covering);
  }

  /** Checks that a row of the child table has its parent, and locks the parent's key. */
  *checkParent(values: Row): Task {
    const key = this.#childKey(values);
    const message = this.#orphanMessage;
    if (key.includes(null)) {
      if (this.key.matchFull && key.some((value) => value !== null)) {
        this.#fail(message, "With MATCH FULL, the key's columns are all NULL or none is.");
      }
      return;
    }
    if (yield* this.#hasParent(key)) return;
    const subject = this.#describe(this.#child, this.key.columns, values);
    this.#fail(message, `${subject} is not present in table "${this.#parent.name}".`);
  }

  get #orphanMessage(): string {
    return `insert or update on table "${this.#child.name}" violates foreign key constraint ` +
      `"${this.key.name}"`;
  }

  /** Fails for a key without a parent, which the current role has read itself. */
  refuseOrphan(key: Row): never {
    const fields = this.#fields(this.#child, this.key.columns);
    const names = fields.map(({ name }) => name).join(", ");
    const values = key.map((value, i) =>
      value === null ? "null" : fields[i]!.type.format(value, this.backend)
    ).join(", ");
    const detail = `Key (${names})=(${values}) is not present in table "${this.#parent.name}".`;
    this.#fail(this.#orphanMessage, detail);
  }

  /** Whether any row of the child table needs a parent. */
  hasReferences(): boolean {
    for (const keys of this.#childKeys()) {
      if (keys.some((key) => !key.includes(null))) return true;
    }
    return false;
  }

  /**
   * Whether all rows of the child table have their parents, as far as a quick look tells. It takes no locks on
   * rows, so the parent table must be locked against writers, or the key be enforced already.
   */
  *isPlainlyValid(): Task<boolean> {
    const { backend, backend: { transaction, scheduler } } = this;
    if (this.#periods || this.#indexes.length > 1 || this.key.matchFull) return false;
    transaction.lockTable(this.#parent, "row share");
    const parents = transaction.latest(this.#index);
    const order = ascendingOrder(this.#index.keys);
    const index = this.#childIndex;
    const children = index && isUsable(index.index, backend)
      ? transaction.latest(index)
      : undefined;
    if (children && children.size * MAX_ITEMS >= (parents?.size ?? 0)) {
      return yield* this.#isSubset(children, parents, order);
    }

    for (const keys of this.#childKeys()) {
      let last: Row | undefined;
      // In order, they visit each page of the index once.
      for (const key of keys.sort(order)) {
        if (--scheduler.fuel < 0) yield* scheduler.pause();
        if ((last && order(last, key) === 0) || key.includes(null)) continue;
        if (!find(parents, this.#index.probe(last = key))) return false;
      }
    }
    return true;
  }

  /** Walks through both indexes in step. */
  *#isSubset(
    children: Tree<IndexEntry>,
    parents: Tree<IndexEntry>,
    order: (a: Row, b: Row) => number,
  ): Task<boolean> {
    const { scheduler } = this.backend, { length } = this.key.columns;
    const leaves = leavesOf(parents);
    let leaf: readonly IndexEntry[] = [], at = 0;
    for (const entries of leavesOf(children)) {
      if ((scheduler.fuel -= entries.length) < 0) yield* scheduler.pause();
      for (const { key } of entries) {
        if (hasNull(key, length)) continue;
        for (let sign = -1; sign < 0;) {
          if (at === leaf.length) [leaf, at] = [leaves.next().value ?? [], 0];
          sign = at < leaf.length ? order(leaf[at]!.key, key) : 1;
          if (sign > 0) return false;
          if (sign < 0) at++;
        }
      }
    }
    return true;
  }

  /** The keys of all rows of the child table, in parts. */
  *#childKeys(): Generator<Row[]> {
    const { backend, backend: { transaction }, key: { columns } } = this;
    let keys: Row[] = [];
    for (const tuples of leavesOf(transaction.latest(heapOf(this.#child.oid)), { columns })) {
      for (const tuple of tuples) {
        keys.push(this.#childKey(completeTuple(backend, this.#child, tuple).values));
      }
      if (keys.length < MAX_SORTED_KEYS) continue;
      yield keys;
      keys = [];
    }
    yield keys;
  }

  childChanged(effects: Effects, old: Tuple | undefined, tuple: Tuple): void {
    if (old) {
      const key = this.#childKey(tuple.values);
      if (key.every((value) => value === null)) return;
      // The check of a version that this transaction wrote may be pending, and will find it replaced.
      const isChecked = old.xmin !== this.backend.transaction.id;
      if (isChecked && this.#index.sameKey(this.#childKey(old.values), key)) return;
    } else if (this.backend.database.pager && this.#joinsInserted(effects, tuple)) return;
    effects.after(
      () => this.#checkIfCurrent(tuple),
      this.key,
    );
  }

  /** Once a statement has inserted many rows, one check reads all further ones back. Returns whether it has the row. */
  #joinsInserted(effects: Effects, { position, rowId }: Tuple): boolean {
    // A row that has moved here from another partition would be taken for an updated one.
    if (rowId !== position) return false;
    const inserted = getOrInsert(this.#inserted, effects, () => ({ count: 0, last: 0 }));
    inserted.last = position;
    if (++inserted.count === MAX_SINGLE_CHECKS) {
      effects.after(() => this.#checkInserted(position, inserted.last), this.key);
    }
    return inserted.count >= MAX_SINGLE_CHECKS;
  }

  /** Whether the rows at some positions have their parents, which it locks. In order, each is looked up once. */
  *#haveParents(first: number, last: number): Task<boolean> {
    const { transaction, scheduler, database: { pager } } = this.backend;
    const order = ascendingOrder(this.#index.keys);
    using keys = new KeySorter(pager!, scheduler, order, rowHasher(this.#index.keys));
    const heap = transaction.latest(heapOf(this.#child.oid));
    for (const tuples of leavesOf(heap, { columns: this.key.columns, from: first })) {
      for (const { position, rowId, xmin, values } of tuples) {
        if (position < first || position > last || xmin !== transaction.id || rowId !== position) {
          continue;
        }
        const key = this.#childKey(values);
        if (!key.includes(null)) keys.add(key);
        else if (this.key.matchFull && key.some((value) => value !== null)) return false;
      }

      if (tuples.at(-1)!.position >= last) break;
      if (keys.isFull) yield* keys.spill();
      if ((scheduler.fuel -= tuples.length) < 0) yield* scheduler.pause();
    }
    return yield* this.#lockAll(yield* keys.finish());
  }

  /** Returns whether all keys, which come in order, have their parents. */
  *#lockAll(keys: Iterable<Row>): Task<boolean> {
    const { scheduler, database: { pager } } = this.backend;
    const pass = new OrderedPass(pager!.cache);
    for (const key of keys) {
      if (!(yield* this.#hasParent(key))) return false;
      pass.step();
      if ((scheduler.fuel -= 8) < 0) yield* scheduler.pause();
    }
    return true;
  }

  *#checkInserted(first: number, last: number): Task {
    if (!this.#periods && (yield* this.#haveParents(first, last))) return;

    // The error is to name the first row that has no parent.
    const { transaction, scheduler } = this.backend;
    const range = ({ position }: Tuple) => position < first ? -1 : position > last ? 1 : 0;
    const cursor = new Cursor(transaction.latest(heapOf(this.#child.oid)), range);
    for (let tuple; (tuple = cursor.next());) {
      if (tuple.xmin === transaction.id && tuple.rowId === tuple.position) {
        yield* this.checkParent(tuple.values);
      }
      if ((scheduler.fuel -= 8) < 0) yield* scheduler.pause();
    }
  }

  /** A row of the parent table was updated, or without `values` deleted. */
  parentChanged(effects: Effects, home: Table, old: Row, values: Row | undefined): void {
    old = convertRow(this.backend, old, home, this.#parent);
    values &&= convertRow(this.backend, values, home, this.#parent);
    const key = this.#index.keyOf(old)!;
    const action = values ? this.key.onUpdate : this.key.onDelete;
    if (key.includes(null) || (values && this.#keepsKey(key, this.#index.keyOf(values)!, action))) {
      return;
    }
    if (!values && this.#joinsDeleted(effects, home, key)) return;
    effects.after(
      () => this.#enforce(effects, action, home, old, values),
      action === "no action" ? this.key : undefined,
      this.key.target,
      home.oid,
    );
  }

  /** An action also follows a change to an equal value that is written differently, as from 1.0 to 1.00. */
  #keepsKey(old: Row, key: Row, action: string): boolean {
    if (!this.#index.sameKey(old, key)) return false;
    return action === "no action" ||
      this.#index.keys.every(({ type }, i) =>
        old[i] === key[i] ||
        type.format(old[i]!, this.backend) === type.format(key[i]!, this.backend)
      );
  }

  /** The indexes that may have a key. It includes that of the partitions, and so tells which one has it. */
  #indexesFor(key: Row): IndexAccess[] {
    if (this.#indexes.length === 1 || this.#periods) return this.#indexes;
    const { keys } = this.#index.index;
    const row = this.#parent.columns.map((_, column) =>
      key[keys.findIndex((indexed) => keyColumn(indexed) === column)] ?? null
    );
    this.#byPartition ??= Map.groupBy(this.#indexes, ({ index }) => index.parent);
    return this.#byPartition.get(leafOf(this.backend, this.#parent, row)?.oid ?? 0) ?? [];
  }

  /** Once a statement has deleted many parents, one action serves all further ones. Returns whether it has the key. */
  #joinsDeleted(effects: Effects, home: Table, key: Row): boolean {
    const { onDelete } = this.key;
    if (onDelete !== "cascade" && onDelete !== "set null") return false;
    // A row of a partition may have to move, which fires further triggers.
    if (onDelete === "set null" && this.key.copyOf) return false;

    const deleted = getOrInsert(this.#deleted, effects, () => ({ count: 0 }));
    if (++deleted.count <= MAX_SINGLE_ACTIONS) return false;
    if (!(deleted.mayJoin ??= this.#hasFreeOrder(home))) return false;

    if (!deleted.keys) {
      const keys = deleted.keys = [], { catalog, settings } = this.backend;
      effects.after(() => {
        deleted.keys = undefined;
        const owner = ownerOf(catalog, this.#child);
        const work = () => this.#inAction(onDelete, false, this.#propagateAll(effects, keys));
        return settings.asRole(owner, work);
      });
    }
    deleted.keys.push(key);
    return true;
  }

  /** Whether no trigger and no other foreign key can tell in which order the children of deleted rows change. */
  #hasFreeOrder(home: Table): boolean {
    const { catalog } = this.backend;
    const keys = referencesInto(catalog, home);
    const triggersOf = (oid: number, event: "delete" | "update") =>
      catalog.children(oid, "trigger").filter(({ events }) => events.includes(event));
    const firesTriggers = ({ parent, onDelete }: ForeignKey) =>
      onDelete !== "no action" && onDelete !== "restrict" &&
      triggersOf(parent, onDelete === "cascade" ? "delete" : "update").length > 0;

    return !this.#periods && !keys.some(firesTriggers) &&
      keys.filter(({ parent }) => parent === this.#child.oid).length === 1 &&
      !triggersOf(home.oid, "delete").some((one) => one.forEachRow && one.timing === "after");
  }

  /** Deletes the children of many deleted parents, or sets their keys to NULL. It visits each page once. */
  *#propagateAll(effects: Effects, given: Row[]): Task {
    const { backend, backend: { transaction, scheduler, database } } = this;
    const isDeletion = this.key.onDelete === "cascade";
    const columns = this.key.resetColumns || this.key.columns, nulls = columns.map(() => null);
    transaction.lockTable(this.#child, "row exclusive");
    this.#authorize(isDeletion ? "delete" : "update", columns);
    const writer = this.writerOf(backend, this.#child), heap = heapOf(this.#child.oid);
    const keys = yield* sortWithPauses(scheduler, given, ascendingOrder(this.#index.keys));

    // Others cannot add children, but may change one before it is locked, which gives it another position.
    for (let isComplete = false; !isComplete;) {
      const { forest } = database;
      let hasMissed = false;
      for (const position of yield* this.#childPositions(keys)) {
        const stored = tupleAt(transaction.peek(heap), position);
        const tuple = stored && completeTuple(backend, this.#child, stored);
        const mode = isDeletion ? "update" : "no key update";
        if (!tuple || !(yield* transaction.lockRow(this.#child, tuple, mode))) hasMissed = true;
        else if (isDeletion) yield* writer.delete(effects, tuple);
        else yield* writer.update(effects, tuple, columns, nulls);
        if ((scheduler.fuel -= 8) < 0) yield* scheduler.pause();
      }
      isComplete = !hasMissed || database.forest === forest;
    }
  }

  /** The positions of the rows that have one of some keys, ascending. */
  *#childPositions(keys: readonly Row[]): Task<Float64Array> {
    const { backend, backend: { transaction, scheduler, database: { pager } } } = this;
    const index = this.#childIndex, positions: number[] = [];
    if (index && isUsable(index.index, backend)) {
      const entries = transaction.latest(index), pass = pager && new OrderedPass(pager.cache);
      const counts = transaction.countsOf(index.index.oid);
      for (const key of keys) {
        counts.scans++;
        for (let cursor = new Cursor(entries, index.probe(key)), entry; (entry = cursor.next());) {
          counts.rowsFetched++;
          positions.push(entry.position);
          pass?.step();
          if (--scheduler.fuel < 0) yield* scheduler.pause();
        }
        if ((scheduler.fuel -= 4) < 0) yield* scheduler.pause();
      }
      return Float64Array.from(positions).sort();
    }

    const hash = rowHasher(this.#index.keys), sought = new Set(keys.map(hash));
    const heap = transaction.latest(heapOf(this.#child.oid));
    for (const tuples of leavesOf(heap, { columns: this.key.columns })) {
      for (const tuple of tuples) {
        const key = this.#childKey(completeTuple(backend, this.#child, tuple).values);
        if (!key.includes(null) && sought.has(hash(key))) positions.push(tuple.position);
      }
      if ((scheduler.fuel -= tuples.length) < 0) yield* scheduler.pause();
    }
    return Float64Array.from(positions);
  }

  /** The part of a key that is compared for equality. */
  #equalPart<T>(key: readonly T[]): T[] {
    return key.slice(0, this.key.period ? -1 : undefined);
  }

  #overlaps(a: Row, b: Row): boolean {
    const [first, second] = [a.at(-1), b.at(-1)] as (Spans | null)[];
    return Boolean(first && second && this.#periods!.intersection(first, second).length > 0);
  }

  /** With PERIOD, the periods of several parents together may cover that of the key. */
  *#hasParent(key: Row): Task<boolean> {
    this.#authorize("lock parent");
    if (!this.#periods) {
      if (this.#parent.partitionKey) this.backend.transaction.lockTable(this.#parent, "row share");
      for (const index of this.#indexesFor(key)) {
        const isFound = yield* this.#lockParent(index, key);
        index.countSearch(isFound ? 1 : 0);
        if (isFound) return true;
      }
      return false;
    }
    const covered: Span[] = [];
    this.backend.transaction.lockTable(this.#parent, "row share");
    for (const index of this.#indexes) {
      for (const { values } of index.lookUp(this.#equalPart(key))) {
        const own = index.keyOf(values)!;
        if (!this.#overlaps(own, key)) continue;
        if (yield* this.#lockParent(index, own)) covered.push(...own.at(-1) as Spans);
        // It has changed during the wait, and may still cover a part.
        else if (index.lookUp(own).length === 0) return yield* this.#hasParent(key);
      }
    }
    return covered.length > 0 &&
      this.#periods.difference(key.at(-1) as Spans, covered).length === 0;
  }

  /** Whether a row of the child table depends on a key that has been changed or deleted. */
  *#hasOrphan(key: Row): Task<boolean> {
    this.#authorize("lock child");
    if (!this.#periods) return (yield* this.#lockChildren(key, "key share", 1)).length > 0;
    for (const { values } of yield* this.#lockChildren(key, "key share")) {
      if (!(yield* this.#hasParent(this.#childKey(values)))) return true;
    }
    return false;
  }

  /** Returns whether an index has the key. */
  *#lockParent(index: IndexAccess, key: Row): Task<boolean> {
    const { transaction, catalog } = this.backend;
    const table = index === this.#index ? this.#parent : catalog.get(index.index.parent);
    transaction.lockTable(table, "row share");
    // At any isolation level, PostgreSQL looks for the key of a partitioned table in the latest snapshot.
    const snapshot = this.#parent.partitionKey ? "latest" : "visible";
    for (let found; (found = find(transaction[snapshot](index), index.probe(key)));) {
      const tuple = index.tupleOf(found, snapshot);
      if (!tuple) break;
      // A concurrent change of the parent matters only if it changed the key.
      const hasKey = () => index.lookUp(key)[0]?.rowId === tuple.rowId;
      const { forest } = this.backend.database;
      if ((yield* transaction.lockRow(table, tuple, "key share", undefined, hasKey)) || hasKey()) {
        return true;
      }
      refuseMovedRow(this.backend, table, tuple, forest);
    }
    return false;
  }

  *#checkIfCurrent(tuple: Tuple): Task {
    if (this.backend.transaction.isLatest(this.#child, tuple)) {
      yield* this.checkParent(tuple.values);
    }
  }

  *#enforce(
    effects: Effects,
    action: string,
    home: Table,
    old: Row,
    values: Row | undefined,
  ): Task {
    const key = this.#index.keyOf(old)!;
    if (action !== "no action" && action !== "restrict") {
      // The action, with the defaults and BEFORE triggers that it runs, belongs to the child's owner.
      const owner = ownerOf(this.backend.catalog, this.#child);
      yield* this.backend.settings.asRole(
        owner,
        () =>
          this.#inAction(
            action,
            values !== undefined,
            this.#propagate(effects, key, action, values),
          ),
      );
    }
    if (action === "cascade" || action === "set null") return;
    if (
      action !== "restrict" && this.#indexesFor(key).some((index) => index.lookUp(key).length > 0)
    ) {
      return;
    }
    if (!(yield* this.#hasOrphan(key))) return;
    const { catalog } = this.backend;
    const child = catalog.get(rootKey(catalog, this.key).parent);
    const name = derivedKeyName(this.backend, this.key, home);
    if (action === "restrict" && this.backend.version >= 18) {
      const message =
        `update or delete on table "${home.name}" violates RESTRICT setting of foreign key constraint "${name}" on table "${child.name}"`;
      const detail = `${
        this.#describe(this.#parent, this.key.targetColumns, old)
      } is referenced from table "${child.name}".`;
      throw this.#violation(child, "23001", message, { detail, constraint: name });
    }
    this.#fail(
      `update or delete on table "${home.name}" violates foreign key constraint "${name}" on table "${child.name}"`,
      `${
        this.#describe(this.#parent, this.key.targetColumns, old)
      } is still referenced from table "${child.name}".`,
      child,
      name,
    );
  }

  /** Looks again if any of them has changed while it waited. */
  *#lockChildren(key: Row, mode: RowLockMode, limit?: number): Task<Tuple[]> {
    const children = this.#children(this.#equalPart(key))
      .filter(({ values }) => !this.#periods || this.#overlaps(this.#childKey(values), key))
      .slice(0, limit);
    let changed = 0;
    for (const tuple of children) {
      if (!(yield* this.backend.transaction.lockRow(this.#child, tuple, mode))) changed++;
    }
    return changed > 0 ? yield* this.#lockChildren(key, mode, limit) : children;
  }

  #children(key: Row): Tuple[] {
    this.backend.transaction.lockTable(this.#child, "row share");
    if (this.#childIndex) {
      const children = this.#childIndex.lookUp(key);
      this.#childIndex.countSearch(children.length);
      return children;
    }

    const heap = this.backend.transaction.latest(heapOf(this.#child.oid));
    const counts = this.backend.transaction.countsOf(this.#child.oid);
    counts.scans++;
    if (!heap) return [];
    const hash = rowHasher(this.#equalPart(this.#index.keys));
    const isHashed = !this.backend.database.pager || heap.size <= MAX_HASHED_ROWS;
    const sought = hash(key);
    let positions = this.#hashed.get(heap);
    if (!positions) {
      positions = new Map();
      counts.rowsRead += heap.size;
      for (const tuples of leavesOf(heap, { columns: this.key.columns })) {
        for (const tuple of tuples) {
          const { values } = completeTuple(this.backend, this.#child, tuple);
          const own = hash(this.#equalPart(this.#childKey(values)));
          if (isHashed || own === sought) {
            getOrInsert(positions, own, () => []).push(tuple.position);
          }
          this.backend.tick();
        }
      }
      if (isHashed) this.#hashed.set(heap, positions);
    }
    return (positions.get(sought) ?? [])
      .map((position) => completeTuple(this.backend, this.#child, tupleAt(heap, position)!));
  }

  #replacement(action: string, columns: number[], parent: Row | undefined): Row {
    const { backend, key: { targetColumns } } = this;
    if (action === "set null") return columns.map(() => null);
    const scope = rootScope(backend);
    if (action === "set default") {
      // The defaults are those of the table that declares the key, and not of its partition.
      const { catalog } = this.backend;
      let key = this.key;
      while (key.copyOf) key = catalog.get<ForeignKey>(key.copyOf);
      const declarer = catalog.get(key.parent);
      const map = columnMap(declarer, this.#child);

      return rowFunction(
        scope,
        [],
        columns.map((column) => columnDefault(scope, declarer, map[column]!)),
      )([]);
    }
    const sources = this.#fields(this.#parent, targetColumns);
    return this.#fields(this.#child, columns).map((field, i) =>
      assignValue(backend, parent![targetColumns[i]!]!, sources[i]!.type, field)
    );
  }

  /** PostgreSQL finds and changes the rows of each table with the rights of that table's owner. */
  #authorize(use: "lock parent" | "lock child" | "update" | "delete", changed?: number[]): void {
    const { names } = this.backend;
    if (this.#authorized?.names !== names) this.#authorized = { names, uses: new Set() };
    if (this.#authorized.uses.has(use)) return;

    const [table, columns] = use === "lock parent"
      ? [this.#parent, this.key.targetColumns]
      : [this.#child, this.key.columns];
    const rights = names.rights.ofOwner(table);
    const schema = names.catalog.find(table.schema);
    if (schema && !names.catalog.isTemporary(table)) rights.require(schema, "usage");
    const mayWrite = use === "delete"
      ? rights.has(table, "delete")
      : rights.hasOnColumns(table, "update", changed);
    if (!mayWrite || !rights.hasOnColumns(table, "select", columns)) throw permissionDenied(table);
    this.#authorized.uses.add(use);
  }

  #inAction(action: string, isUpdate: boolean, work: Task): Task {
    const backend = sessionOf(this.backend);
    return inFrame(
      backend,
      () => describeAction(backend.catalog, this.key, action, isUpdate),
      work,
    );
  }

  *#propagate(effects: Effects, key: Row, action: string, parent: Row | undefined): Task {
    const columns = !parent && this.key.resetColumns || this.key.columns;
    this.backend.transaction.lockTable(this.#child, "row exclusive");
    const event = action === "cascade" && !parent ? "delete" : "update";
    this.#authorize(event, columns);
    const writer = this.writerOf(this.backend, this.#child);
    yield* writer.triggers.beforeStatement(event, columns);
    for (
      const tuple of yield* this.#lockChildren(key, event === "delete" ? "update" : "no key update")
    ) {
      if (!this.backend.transaction.isLatest(this.#child, tuple)) continue;
      if (event === "delete") yield* writer.delete(effects, tuple);
      else {yield* writer.update(
          effects,
          tuple,
          columns,
          this.#replacement(action, columns, parent),
          this.#mover(effects, tuple),
        );}
    }
    writer.triggers.afterStatement(effects, event, columns);
  }

  /** The key of a partitioned table may move a row from one of its partitions to another. */
  #mover(effects: Effects, tuple: Tuple): ((values: Row) => Task<Tuple | undefined>) | undefined {
    if (!this.key.copyOf) return undefined;
    const { backend, backend: { catalog } } = this;
    const root = catalog.get(rootKey(catalog, this.key).parent);
    return (values) => backend.moveRow(effects, root, { table: this.#child, tuple }, values);
  }

  #fields(table: Table, columns: number[]): Field[] {
    return columns.map((column) => this.backend.catalog.field(table.columns[column]!));
  }

  #describe(table: Table, columns: number[], values: Row): string {
    const { rights } = this.backend.names;
    if (rights.isRestricted(table) || !rights.hasOnColumns(table, "select", columns)) return "Key";
    const fields = this.#fields(table, columns);
    return `Key (${fields.map(({ name }) => name).join(", ")})=(${
      describeValues(this.backend, fields, columns.map((column) => values[column]!)).join(", ")
    })`;
  }

  #fail(message: string, detail: string, table = this.#child, constraint = this.key.name): never {
    throw this.#violation(table, "23503", message, { detail, constraint });
  }

  /** Unlike that of other constraints, the detail is shown to everybody; `#describe()` hides the key. */
  #violation(table: Table, code: string, message: string, fields: SqlErrorFields): SqlError {
    const schema = this.backend.catalog.get(table.schema).name;
    return new SqlError(code, message, { schema, table: table.name, ...fields });
  }
}
