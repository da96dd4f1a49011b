import { heapGuard } from "../../../_internal/memory.ts";
import { BY_OID } from "../catalog/catalog.ts";
import type { CatalogObject, Constraint, Table, Trigger } from "../catalog/objects.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import { find, type Tree } from "../storage/btree.ts";
import { detachRow } from "../storage/detach_values.ts";
import { BulkLock } from "../storage/bulk_lock.ts";
import { Draft } from "../storage/draft.ts";
import { PagedTuple } from "../storage/items.ts";
import { storeLargeValues } from "../storage/large_value.ts";
import {
  isRowMode,
  type Lock,
  type LockMode,
  type Resource,
  ROW_LOCKS,
  TABLE_LOCKS,
} from "../storage/locks.ts";
import type { Footprint } from "../storage/serializable.ts";
import { BYTES_PER_ROW_OF_WORK, heldBytes, MIN_LARGE_BYTES, rowBytes } from "../storage/sizes.ts";
import {
  changesOf,
  type Forest,
  hasTuple,
  heapOf,
  Snapshot,
  type TreeHandle,
  treeOf,
  type Tuple,
  TUPLE_BYTES,
  tupleAt,
  Writes,
} from "../storage/versions.ts";
import type { Locking, RowLockMode, TableLockMode } from "../syntax/ast.ts";
import type { SettingChanges } from "../syntax/statement_ast.ts";
import type { ChangeRecorder } from "./change_log.ts";
import type { StateContext } from "./context.ts";
import { PendingCounts } from "./relation_activity.ts";
import { type Task, Wait } from "./wait.ts";
import { inSession } from "./running_session.ts";

/** A check or a trigger that is put off until the commit. */
interface Deferred {
  source: Constraint | Trigger;
  table: number;
  partition: number | undefined;
  run(): Task<unknown>;
}

/** The mode that SET CONSTRAINTS has given a constraint. */
export interface ConstraintMode {
  deferred?: boolean;
  /** For a foreign key, the partitions of its target that have their own modes, by OID. */
  byPartition?: ReadonlyMap<number, boolean>;
}

/** Returns a transaction to an earlier point. With `keepLocks`, its later locks last until the statement ends. */
export type Rollback = (keepLocks?: boolean) => void;

/** The facts from which the system columns of a row are computed. `table` is an OID. */
export type RowVersion = Pick<Tuple, "position" | "rowId" | "xmin"> & { readonly table: number };

/** The key of `deferrals` for SET CONSTRAINTS ALL. */
export const ALL_CONSTRAINTS = 0;
const MIN_EXACT_LOCKS = 1_000, LOCK_BYTES = 256;
const DEFERRAL_POLL_MS = 10;
const NO_DEFERRALS: ReadonlyMap<number, ConstraintMode> = new Map();

function concurrentUpdate(): SqlError {
  return new SqlError("40001", "could not serialize access due to concurrent update");
}

/** A cursor, or a routine's loop over a query. */
export interface OpenReader {
  /** Its query, which keeps some tables from being changed. */
  readonly query: { readonly openTables: readonly Table[] } | undefined;
  /** Computes the rows that it needs after a routine has ended the transaction. */
  readRest(): Task;
}

/** The snapshot, changes and locks of one transaction. */
export class Transaction {
  readonly id: number;
  startMicros: number;
  readonly writes: Writes;
  /** The size of the page files at its start. Its own pages come after that. */
  readonly firstPageBytes: number;
  /** Present if the database has a folder. */
  readonly draft: Draft | undefined;
  /** The first has no name and stands for the start. */
  readonly savepoints: { name?: string; readOnly?: string; rollback: Rollback }[];
  /** The relations of the statements that are running, outermost first. */
  readonly running: (readonly [Table, unknown][])[] = [];
  readonly notifications: [channel: string, payload: string][] = [];
  deferred: Deferred[] = [];
  deferrals = NO_DEFERRALS;
  /** The channels that the session listens on once this commits. */
  channels: ReadonlySet<string>;
  footprint: Footprint | undefined;
  /** Its changes for replication slots, once it has any. */
  recorder: ChangeRecorder | undefined;
  hasQueried = false;
  /** Whether it has called `nextval()` or `setval()`, whose effects its commit makes durable. */
  usesSequences = false;
  /** Whether a function has returned its id. */
  isIdShown = false;
  /** The snapshot of the innermost query that is running. */
  activeSnapshot: Snapshot | undefined;
  /** The modes that BEGIN gave it. */
  modes: SettingChanges = [];
  /** The snapshot of repeatable read and serializable. */
  #pinned: Forest;
  #pinnedHorizon: readonly number[] | undefined;
  readonly #locks: Lock[] = [];
  /** With more locks than these, those on rows and keys go to a `BulkLock`, which is at `#bulkIndex`. */
  readonly #maxLocks: number;
  #bulkIndex = 0;
  /** Locks that end with the statement unless it requests them again. */
  #provisional: Set<Lock> | undefined;
  #openQueries: Set<{ close(): void }> | undefined;
  #readers: Set<OpenReader> | undefined;
  #undoActions: (() => unknown)[] | undefined;
  #counts: Map<number, PendingCounts> | undefined;
  /** The position of the first row of each statement that has stored rows. */
  #commandStarts: number[] | undefined;
  #isNewCommand = true;

  constructor(readonly backend: StateContext) {
    const { database, database: { pager } } = backend;
    this.id = database.next.transaction++;
    this.#maxLocks = pager
      ? Math.max(MIN_EXACT_LOCKS, pager.dirtyBytes / 4 / LOCK_BYTES)
      : Infinity;
    this.firstPageBytes = pager?.sizeBytes ?? 0;
    const draft = this.draft = pager && new Draft();
    this.writes = new Writes(
      pager &&
        { pager, draft, forest: () => database.forest, spilled: () => backend.memory.spilled() },
    );
    this.startMicros = backend.statementMicros;
    this.channels = backend.channels;
    this.savepoints = [{ rollback: this.mark() }];
  }

  /** The snapshot for a statement that starts now. */
  snapshot(): Snapshot {
    const { database } = this.backend;
    this.#isNewCommand = true;
    if (!this.hasQueried) {
      const isolation = this.backend.setting("transaction_isolation");
      if (isolation === "serializable" && this.#mustDefer()) throw new Wait(DEFERRAL_POLL_MS);
      this.hasQueried = true;
      if (!isolation.startsWith("read")) this.#pin(database.forest, this.horizon);
      if (isolation === "serializable") {
        this.footprint = database.serializable.begin(
          this.savepoints.length === 1 && this.backend.setting("transaction_read_only") === "on",
        );
      }
    }
    return new Snapshot(this.#pinned ?? database.forest, this.writes.freeze());
  }

  /** The first id that was unassigned at its snapshot, then those of the other transactions that were open. */
  get horizon(): readonly number[] {
    if (this.#pinnedHorizon) return this.#pinnedHorizon;
    const { next, backends, preparedTransactions } = this.backend.database;
    const ids = [next.transaction];
    for (const { transactionId } of backends.values()) {
      if (transactionId !== undefined && transactionId !== this.id) ids.push(transactionId);
    }
    for (const { id } of preparedTransactions.values()) ids.push(id);
    return ids;
  }

  #pin(forest: Forest, horizon: readonly number[]): void {
    this.#pinned = forest;
    this.#pinnedHorizon = horizon;
  }

  /** Returns the name under which other transactions can take its snapshot until it ends. */
  exportSnapshot(): string {
    if (this.savepoints.length > 1) {
      throw new SqlError("25001", "cannot export a snapshot from a subtransaction");
    }
    const { pid, database: { forest, exportedSnapshots } } = this.backend;
    const stem = [pid, this.id].map((one) => one.toString(16).toUpperCase().padStart(8, "0")).join(
      "-",
    );
    const name = `${stem}-${
      [...exportedSnapshots.keys()].filter((one) => one.startsWith(stem)).length + 1
    }`;
    exportedSnapshots.set(name, {
      forest: this.#pinned ?? forest,
      horizon: [...this.horizon, this.id],
    });
    this.openQueries.add({ close: () => exportedSnapshots.delete(name) });
    return name;
  }

  importSnapshot(name: string): void {
    if (this.hasQueried || this.savepoints.length > 1) {
      throw new SqlError("25001", "SET TRANSACTION SNAPSHOT must be called before any query");
    }
    const isolation = this.backend.setting("transaction_isolation");
    if (isolation === "serializable") throw unsupported("importing a snapshot at serializable");
    if (isolation !== "repeatable read") {
      throw new SqlError(
        "0A000",
        "a snapshot-importing transaction must have isolation level SERIALIZABLE or REPEATABLE READ",
      );
    }
    const exported = this.backend.database.exportedSnapshots.get(name);
    if (!exported) throw new SqlError("22023", `invalid snapshot identifier: "${name}"`);
    this.hasQueried = true;
    this.#pin(exported.forest, exported.horizon);
  }

  /** A READ ONLY DEFERRABLE transaction waits for a snapshot on which it cannot fail. */
  #mustDefer(): boolean {
    return ["read_only", "deferrable"].every((mode) =>
      this.backend.setting(`transaction_${mode}`) === "on"
    ) &&
      this.backend.database.serializable.hasWriters;
  }

  /** A tree as of the transaction's snapshot, with its changes up to now. */
  visible<T>(handle: TreeHandle<T>): Tree<T> {
    return new Snapshot(this.#pinned ?? this.backend.database.forest, this.writes.current).tree(
      handle,
    );
  }

  /** A tree as of the latest commit, with the transaction's changes up to now. */
  latest<T>(handle: TreeHandle<T>): Tree<T> {
    return new Snapshot(this.backend.database.forest, this.writes.current).tree(handle);
  }

  /** Like `latest()`, but the tree is valid only until the transaction's next change. */
  peek<T>(handle: TreeHandle<T>): Tree<T> {
    return this.writes.peek(handle, this.backend.database.forest);
  }

  isLatest(table: Table, tuple: Tuple): boolean {
    return hasTuple(this.peek(heapOf(table.oid)), tuple);
  }

  /**
   * `cmin`: how many statements had stored rows before that of a version. Only its own transaction
   * knows.
   */
  commandOf({ xmin, position }: RowVersion): number {
    if (xmin !== this.id) return 0;
    return Math.max(0, this.#commandStarts?.findLastIndex((start) => start <= position) ?? 0);
  }

  /** `xmax`: an open transaction that has locked, replaced or deleted a version, or else 0. */
  lockerOf({ table, position, rowId, xmin }: RowVersion): number {
    const { locks, backends, preparedTransactions } = this.backend.database;
    const [pid] = locks.holdersOfRow(rowId);
    if (pid === undefined) return 0;

    const id = backends.get(pid)?.transactionId ??
      [...preparedTransactions.values()].find((one) => one.locks[0]?.pid === pid)?.id ?? 0;
    // All versions of a row share its lock, which an update has taken for the one before.
    const isResultOfUpdate = id === xmin && rowId !== position &&
      tupleAt(this.peek(heapOf(table)), position) !== undefined;
    return isResultOfUpdate ? 0 : id;
  }

  /** Applies the changes to indexes that a large statement has put off, with pauses for other sessions. */
  *updateIndexes(): Task {
    for (const _ of this.writes.mergeRuns()) yield* this.backend.scheduler.pause();
  }

  isCommitted(table: Table, tuple: Tuple, forest = this.backend.database.forest): boolean {
    return hasTuple(treeOf(forest, heapOf(table.oid)), tuple);
  }

  /** Fails for a row that was committed after the transaction's snapshot. */
  checkVisible(table: Table, tuple: Tuple): void {
    if (this.#pinned && !hasTuple(this.visible(heapOf(table.oid)), tuple)) throw concurrentUpdate();
  }

  checkSerializable(): void {
    if (this.footprint) {
      this.backend.database.serializable.validate(this.footprint, this.writes.current);
    }
  }

  /**
   * `like` is a stored row with which the new one may share values; see {@linkcode detachRow}. If it has large
   * values, it must be one of this database that the transaction can see.
   */
  addTuple(
    heap: TreeHandle<Tuple>,
    values: Tuple["values"],
    like: Tuple["values"] | undefined,
    rowId?: number,
    xmin = this.id,
    root?: number | "here",
  ): Tuple {
    const { database: { next, pager }, memory, scheduler } = this.backend;
    const position = next.position++;
    if (this.#isNewCommand) (this.#commandStarts ??= []).push(position);
    this.#isNewCommand = false;

    const sizeBytes = rowBytes(values), newBytes = heldBytes(values, sizeBytes);
    memory.write(newBytes);
    if (values !== like) detachRow(values, like);
    // The copy of the values is for the same reason as the class below.
    const stored = !pager
      ? values
      : sizeBytes < MIN_LARGE_BYTES
      ? values.slice()
      : storeLargeValues(values, pager.current, this.draft, like);
    if (sizeBytes >= MIN_LARGE_BYTES) {
      memory.spilled(newBytes - heldBytes(stored, sizeBytes));
      scheduler.fuel -= Math.floor(newBytes / BYTES_PER_ROW_OF_WORK);
    }

    rowId ??= position;
    if (root === "here") root = position;
    const tuple: Tuple = pager
      ? new PagedTuple(position, rowId, xmin, stored, root)
      : root === undefined
      ? { position, rowId, xmin, values }
      : { position, rowId, xmin, values, root };
    this.writes.put(heap, tuple, TUPLE_BYTES + sizeBytes);
    return tuple;
  }

  tryAcquire(resource: Resource, mode: LockMode): boolean {
    const { locks } = this.backend.database;
    const request = { pid: this.backend.pid, resource, mode };
    if (this.#locks.length >= this.#maxLocks && isRowMode(mode)) {
      // The filter of another transaction may seem to have a lock that this one holds.
      if (locks.tryAcquireInBulk(request, this.#bulkLock())) return true;
      if (!locks.findHeld(request)) return false;
    }

    const held = locks.findHeld(request);
    if (!held && !locks.tryAcquire(request)) return false;
    if (!held || this.#provisional?.delete(held)) this.#locks.push(held ?? request);
    return true;
  }

  #bulkLock(): BulkLock {
    const known = this.#locks[this.#bulkIndex];
    if (known instanceof BulkLock) return known;
    const bulk = new BulkLock(this.backend.pid);
    this.#bulkIndex = this.#locks.push(bulk) - 1;
    return bulk;
  }

  /** For code that cannot be suspended. */
  lock(resource: Resource, mode: LockMode): void {
    if (!this.tryAcquire(resource, mode)) throw new Wait({ pid: this.backend.pid, resource, mode });
  }

  *acquire(resource: Resource, mode: LockMode): Task {
    const { scheduler, pid } = this.backend;
    while (!this.tryAcquire(resource, mode)) yield* scheduler.acquire({ pid, resource, mode });
  }

  /** Fails if the table has been rewritten since `seen`, the committed state that is going to be read. */
  lockTable({ oid, name }: CatalogObject, mode: TableLockMode, seen = this.#pinned): void {
    this.lock(-oid, TABLE_LOCKS[mode]);
    if (!seen || seen === this.backend.database.forest) return;
    const [then, now] = [seen, this.backend.database.forest].map((forest) =>
      find(treeOf(forest, BY_OID), (object) => object.oid - oid) as Table | undefined
    );
    if (then && then.layout !== now?.layout) {
      throw new SqlError(
        "40001",
        `could not serialize access due to concurrent change of table "${name}"`,
      );
    }
  }

  /** Returns whether this version is still the latest, or `undefined` if the row is skipped. */
  *lockRow(
    table: Table,
    tuple: Tuple,
    mode: RowLockMode,
    wait?: Locking["wait"],
    toleratesUpdate?: () => boolean,
  ): Task<boolean | undefined> {
    if (!this.tryAcquire(tuple.rowId, ROW_LOCKS[mode])) {
      if (wait === "skip locked") return undefined;
      if (wait) {
        throw new SqlError("55P03", `could not obtain lock on row in relation "${table.name}"`);
      }
      yield* this.acquire(tuple.rowId, ROW_LOCKS[mode]);
    }
    const isLatest = this.isLatest(table, tuple);
    if (
      this.#pinned && isLatest !== hasTuple(this.visible(heapOf(table.oid)), tuple) &&
      !toleratesUpdate?.()
    ) throw concurrentUpdate();
    return isLatest;
  }

  get lockCount(): number {
    return this.#locks.length;
  }

  /** Releases all locks but the first `count`. */
  releaseLocks(count: number): void {
    this.backend.database.locks.release(this.#locks.splice(count));
  }

  /** Releases some locks early. No savepoint may have been set since they were taken. */
  unlock(resource: Resource, isReleased: (mode: LockMode) => boolean): void {
    const locks = this.#locks.filter((lock) => lock.resource === resource && isReleased(lock.mode));
    for (const lock of locks) this.#locks.splice(this.#locks.indexOf(lock), 1);
    this.backend.database.locks.release(locks);
  }

  /** Gives its locks to another holder. */
  handOverLocks(pid: number): Lock[] {
    return this.#locks.splice(0).map((lock) => Object.assign(lock, { pid }));
  }

  /** The OIDs of the objects that it has locked, created or changed. */
  touchedObjects(): number[] {
    const log = this.writes.current.get(BY_OID.id);
    return this.#locks.flatMap(({ resource }) =>
      typeof resource === "number" && resource < 0 ? -resource : []
    )
      .concat(log ? changesOf(log).map(({ item }) => (item as CatalogObject).oid) : []);
  }

  /** The cursors and loops that it has opened and not closed. */
  get readers(): Set<OpenReader> {
    return this.#readers ??= new Set();
  }

  /** The unfinished queries, which end with the transaction. */
  get openQueries(): Set<{ close(): void }> {
    return this.#openQueries ??= new Set();
  }

  /** Its work on each table and index, by OID. */
  get counts(): ReadonlyMap<number, PendingCounts> | undefined {
    return this.#counts;
  }

  countsOf(oid: number): PendingCounts {
    const all = this.#counts ??= new Map();
    let counts = all.get(oid);
    if (counts === undefined) all.set(oid, counts = new PendingCounts());
    return counts;
  }

  onRollback(undo: () => unknown): void {
    (this.#undoActions ??= []).push(undo);
  }

  holdForStatement(locks: Lock[]): void {
    for (const lock of locks) (this.#provisional ??= new Set()).add(lock);
  }

  endStatement(): void {
    if (this.#provisional) this.backend.database.locks.release([...this.#provisional]);
    this.#provisional = undefined;
  }

  isDeferred({ oid, deferrable, deferred }: Constraint | Trigger, partition = 0): boolean {
    if (!deferrable) return false;
    const mode = this.deferrals.get(oid);
    return mode?.byPartition?.get(partition) ?? mode?.deferred ??
      this.deferrals.get(ALL_CONSTRAINTS)?.deferred ?? deferred;
  }

  /** Runs the deferred work that is now immediate, or with `all` all of it. */
  *runDeferred(all: boolean): Task {
    if (this.deferred.length === 0) return;
    const isDue = ({ source, partition }: Deferred) => all || !this.isDeferred(source, partition);
    for (let due; (due = this.deferred.filter(isDue)).length > 0;) {
      this.deferred = this.deferred.filter((one) => !isDue(one));
      for (const { source, run } of due) if (this.backend.catalog.find(source.oid)) yield* run();
    }
  }

  mark(): Rollback {
    const { deferred, deferrals, channels, backend: { settings, settings: { state }, database } } =
      this;
    const writes = this.writes.freeze();
    const lockCount = this.#locks.length,
      deferredCount = deferred.length,
      undoCount = this.#undoActions?.length ?? 0,
      notificationCount = this.notifications.length;
    return (keepLocks) => {
      this.writes.restore(writes);
      this.#undoActions?.splice(undoCount).reverse().forEach((undo) => undo());
      Object.assign(this, { deferrals, channels, deferred: deferred.slice(0, deferredCount) });
      this.notifications.length = notificationCount;
      settings.state = state;
      const locks = this.#locks.splice(lockCount);
      if (keepLocks) this.holdForStatement(locks);
      else database.locks.release(locks);
    };
  }

  /** Makes the changes visible to everybody. */
  publish(): void {
    const { backend, backend: { database } } = this;
    const writes = this.writes.freeze();
    // Nothing may fail once the commit is in the log. Merging reuses these results.
    for (const { handle } of writes.values()) {
      if (handle.mayFail) {
        inSession(backend, () => new Snapshot(database.forest, writes).tree(handle));
      }
    }
    const growth = database.pager ? 0 : backend.uncommittedBytes;
    // Loading a folder replaces the catalog, and must succeed whatever the limit.
    if (growth > 0 && !writes.get(BY_OID.id)?.cleared) backend.memory.checkCommit(growth);
    if (growth < 0) heapGuard.released(-growth);
    if (this.footprint) database.serializable.commit(this.footprint, writes);
    // A transaction that only reads does not store the sequences of others, and so works on a full disk.
    if (writes.size > 0 || this.usesSequences) database.disk?.write(backend.catalog, writes);
    this.draft?.end(true);
    if (writes.size > 0) database.forest = new Snapshot(database.forest, writes).merged();
    backend.channels = this.channels;
    if (this.notifications.length > 0) this.#notify();
  }

  #notify(): void {
    const { pid, database } = this.backend;
    const distinct = new Map(this.notifications.map((one) => [one.join("\0"), one])).values();
    const listeners = Array.from(database.backends.values(), (one) => [one, one.channels] as const);
    const deliver = () => {
      for (const [channel, payload] of distinct) {
        for (const [{ client, scheduler }, channels] of listeners) {
          if (channels.has(channel) && !scheduler.ended) {
            client.notification?.(pid, channel, payload);
          }
        }
      }
    };
    if (database.disk) database.disk.whenDurable(deliver);
    else deliver();
  }

  end(): void {
    const { locks, serializable } = this.backend.database;
    this.#openQueries?.forEach((run) => run.close());
    this.endStatement();
    locks.release(this.#locks.splice(0));
    if (this.footprint) serializable.end(this.footprint);
    this.draft?.end(false);
  }
}

/** The state to which a statement returns in order to run again. */
export interface RestartPoint {
  rollback: Rollback;
  notices: number;
  effects: number;
}
