// Exclusion constraints. A new key is compared with all that share its leading `=` columns.
import { coerce } from "../analyzer/coercion.ts";
import { applyOperator } from "../analyzer/operators.ts";
import { rootScope } from "../analyzer/stored.ts";
import type { Table } from "../catalog/objects.ts";
import type { Row } from "../plan/rows.ts";
import { SqlError } from "../sql_error.ts";
import type { DatabaseState } from "../state/database_state.ts";
import type { Transaction } from "../state/transaction.ts";
import type { Task } from "../state/wait.ts";
import { collect, Cursor, type Tree } from "../storage/btree.ts";
import { TABLE_LOCKS } from "../storage/locks.ts";
import { type IndexEntry, treeOf, type Tuple } from "../storage/versions.ts";
import * as t from "../types/mod.ts";
import { compiledOnce, idOf } from "./basis.ts";
import { rowFunction } from "./compiler.ts";
import type { ExecutorContext } from "./context.ts";
import { type IndexAccess, violation } from "./indexes.ts";

/** The transactions that have changed such an index. Each holds a lock of its own until it ends. */
const writers = new WeakMap<DatabaseState, Set<Transaction>>();

function resourceOf({ id }: Transaction): string {
  return `exclusion ${id}`;
}

export class ExclusionGuard {
  readonly #compare: (pair: Row) => Row;
  readonly #prefixLength: number;

  constructor(readonly backend: ExecutorContext, readonly access: IndexAccess) {
    const scope = rootScope(backend).with({ seesAllExtensions: true });
    const operators = access.index.exclusion!;
    const [left, right] = [0, 1].map(() => access.keys.map(({ type }) => scope.newSlot(type)));
    this.#compare = rowFunction(
      scope,
      [...left!, ...right!],
      operators.map((operator, i) =>
        coerce(scope, applyOperator(scope, operator, [left![i]!, right![i]!]), t.bool)
      ),
    );
    this.#prefixLength = [...operators, ""].findIndex((operator) => operator !== "=");
  }

  get #writers(): Set<Transaction> {
    const { database } = this.backend;
    if (!writers.has(database)) writers.set(database, new Set());
    return writers.get(database)!;
  }

  /** Lets others see, and wait for, this transaction's changes of the index. */
  announce(): void {
    const { transaction } = this.backend;
    transaction.lock(resourceOf(transaction), TABLE_LOCKS.exclusive);
    this.#writers.add(transaction);
  }

  /** An entry that conflicts with a key, once no open transaction can change the answer. */
  *findRival(key: Row, own?: Tuple): Task<IndexEntry | undefined> {
    const { transaction, names } = this.backend, { index } = this.access;
    if (index.unbuilt) {
      throw new SqlError(
        "55000",
        `the index of exclusion constraint "${index.name}" is not built`,
        {
          hint: `Run REINDEX INDEX ${names.print(index, true)}.`,
        },
      );
    }
    for (let other; (other = this.#openWriters().find((one) => this.#affects(one, key)));) {
      const { lockCount } = transaction;
      yield* transaction.acquire(resourceOf(other), TABLE_LOCKS.share);
      transaction.releaseLocks(lockCount);
    }
    return this.#rivals(transaction.latest(this.access), key).find((entry) => {
      // The version that an UPDATE replaces has left the table, but not yet the index.
      const tuple = this.access.tupleOf(entry);
      return tuple !== undefined && tuple.rowId !== own?.rowId;
    });
  }

  *check(key: Row, tuple: Tuple): Task {
    if (!this.backend.transaction.isLatest(this.#table, tuple)) return;
    if (this.access.constraint?.period) this.#checkPeriod(key);
    const rival = yield* this.findRival(key, tuple);
    if (rival) {
      throw this.#violation("conflicting key value violates", key, "existing key", rival.key);
    }
  }

  /** Checks the rows of a table that nobody else is changing. */
  *validate(): Task {
    const { transaction, scheduler } = this.backend;
    const tree = transaction.latest(this.access);
    for (let cursor = new Cursor(tree), entry; (entry = cursor.next());) {
      const { position } = entry;
      const rival = this.#rivals(tree, entry.key).find((one) => one.position !== position);
      if (rival) throw this.#violation("could not create", entry.key, "key", rival.key);
      if ((scheduler.fuel -= 16) < 0) yield* scheduler.pause();
    }
  }

  get #table(): Table {
    return this.backend.catalog.get(this.access.index.parent);
  }

  /** An empty period overlaps nothing, and so would let a key repeat. */
  #checkPeriod(key: Row): void {
    const { type } = this.access.keys.at(-1)!;
    if (key.at(-1) === null || !["empty", "{}"].includes(type.format(key.at(-1)!, this.backend))) {
      return;
    }
    const { name, columns } = this.#table;
    const column = columns[this.access.constraint!.columns.at(-1)!]!.name;
    throw new SqlError(
      "23514",
      `empty WITHOUT OVERLAPS value found in column "${column}" in relation "${name}"`,
    );
  }

  #openWriters(): Transaction[] {
    const { database: { locks }, pid, transaction } = this.backend;
    const others = [...this.#writers].filter((one) => one !== transaction);
    for (const other of others) {
      const probe = { pid, resource: resourceOf(other), mode: TABLE_LOCKS.share };
      if (!locks.tryAcquire(probe)) continue;
      locks.release([probe]);
      this.#writers.delete(other);
    }
    return others.filter((one) => this.#writers.has(one));
  }

  #affects(other: Transaction, key: Row): boolean {
    if (!other.writes.current.has(this.access.id)) return false;
    const [before, after] = [
      treeOf(this.backend.database.forest, this.access),
      other.latest(this.access),
    ].map((tree) => this.#rivals(tree, key).map(({ position }) => position).join());
    return before !== after;
  }

  #rivals(tree: Tree<IndexEntry>, key: Row): IndexEntry[] {
    return collect(tree, this.access.probe(key.slice(0, this.#prefixLength))).filter((entry) => {
      this.backend.tick();
      return this.#compare([...key, ...entry.key]).every(Boolean);
    });
  }

  #violation(message: string, key: Row, noun: string, rival: Row): SqlError {
    const { access, access: { index: { name } } } = this;
    return violation(
      this.backend,
      this.#table,
      "23P01",
      `${message} exclusion constraint "${name}"`,
      {
        constraint: name,
        detail: `Key ${access.describe(key)} conflicts with ${noun} ${access.describe(rival)}.`,
      },
    );
  }
}

export function exclusionGuard(access: IndexAccess): ExclusionGuard | undefined {
  const { backend, index: { exclusion } } = access;
  return exclusion &&
    compiledOnce(
      backend,
      `exclusion ${idOf(access)}`,
      (shared) => new ExclusionGuard(shared, access),
    );
}
