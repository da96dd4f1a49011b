/**
 * Optimistic transactions over the versions that the database keeps.
 *
 * A transaction reads from a snapshot and keeps its writes to itself. To commit, it checks what was
 * committed since its snapshot and writes its batch in the same tick, so nothing comes between. What
 * was committed lately is remembered only while transactions are open, up to a bound; one that is
 * older than the memory conflicts. After Kung and Robinson, "On Optimistic Methods for Concurrency
 * Control" (1981), with backward validation; the isolation levels are those of Berenson et al.,
 * "A Critique of ANSI SQL Isolation Levels" (1995).
 *
 * @module
 */
import { checkOptions } from "../_internal/options.ts";
import { callerClock, type Clock } from "../_internal/time.ts";
import { checkBytes, checkOperations, ITERATOR_RULES, POLICY } from "./_arguments.ts";
import { putOperation, rangeOperation } from "./engine/operations.ts";
import { addTransaction, admitOperations } from "./engine/owners.ts";
import { textOf } from "./_bytes.ts";
import { DatabaseClosedError, LimitError } from "./errors.ts";
import type { Database } from "./database.ts";
import { DatabaseIterator, type IteratorOptions, type KeyRange } from "./iterator.ts";
import type { Namespace } from "./namespace.ts";
import type { Operation } from "./operation.ts";
import type { Snapshot } from "./snapshot.ts";
import { boundsOf, holding, joined, rangeOf, type TextRange } from "./reads/range.ts";
import {
  noteFailure,
  rejectWrite,
  unwatchWrites,
  watchWrites,
} from "./transactions/failed_writes.ts";
import { copyOf, mapped, MergedSource, ObservedRange, WriteSet } from "./transactions/write_set.ts";

/**
 * The isolation level of a transaction.
 *
 * @category Batches and transactions
 */
export type TransactionIsolation = "snapshot" | "serializable";

/**
 * Options of `Database.transaction()`.
 *
 * @category Batches and transactions
 */
export interface TransactionOptions {
  /**
   * With `"serializable"`, transactions behave as if they ran one after another: a commit checks
   * every key and range that was read, including missing keys. With `"snapshot"`, it checks only
   * the keys that were written, which allows write skew.
   *
   * @default {"serializable"}
   */
  readonly isolation?: TransactionIsolation | undefined;
  /** Resolve only once the commit is durable. Default `false`. */
  readonly sync?: boolean | undefined;
  /**
   * How often to run again after a conflict. From the third retry on, other transactions wait with
   * their commits, so only writes outside transactions can use up the retries.
   *
   * @default {16}
   */
  readonly retries?: number | undefined;
  /**
   * Ends it before the next run, and before the commit, with the signal's reason.
   *
   * @default {none}
   */
  readonly signal?: AbortSignal | undefined;
  /** Refuse writes, and check nothing. Default `false`. */
  readonly readOnly?: boolean | undefined;
}

const MAX_READS = 2 ** 20;

/** The reads and writes of a transaction. */
export interface TransactionUse {
  readonly writes: WriteSet;
  readonly reads: ReadonlySet<string> | undefined;
  readonly ranges: TextRange[];
}

/** Ends a transaction and gives what it has used: only the manager may. */
export let end: (transaction: Transaction) => TransactionUse;
/** Whether there is anything to commit. */
export let hasWrites: (transaction: Transaction) => boolean;

/**
 * The handle through which a transaction's function reads and writes. Reads see the state at which the transaction
 * began and its own writes on top; nobody else sees them before it commits. Made by
 * `Database.transaction()`, and of no use once that has returned.
 *
 * A write that fails makes the transaction fail with its error, unless the program catches that.
 *
 * Iterators see the writes that came before they were made. A transaction may write 1 GiB,
 * including keys and 64 bytes for each write. If its reads are checked for conflicts, it may read
 * 2^20 individual keys. Beyond either limit, it throws `LimitError`.
 *
 * @example
 * ```ts
 * import { Database, MemoryFileSystem, Transaction } from "@groundwork/std/kv";
 * import { assertEquals } from "@std/assert";
 *
 * await using db = await Database.open("/db", { fileSystem: new MemoryFileSystem() });
 * const stock = db.namespace("stock", { keyEncoding: "utf8", valueEncoding: "number" });
 * await stock.put("apple", 3);
 *
 * await db.transaction(async (tx: Transaction) => {
 *   const left = await tx.namespace(stock).get("apple") ?? 0;
 *   await tx.namespace(stock).put("apple", left - 1);
 * });
 * assertEquals(await stock.get("apple"), 2);
 * ```
 *
 * @category Start here
 */
export class Transaction {
  /** The isolation level. */
  readonly isolation: TransactionIsolation;
  /** Whether it refuses writes. */
  readonly readOnly: boolean;
  #db: Database;
  #snapshot: Snapshot;
  #read: { readonly snapshot: Snapshot };
  #writes = new WriteSet();
  #tracks: boolean;
  #reads: Set<string> | undefined;
  #observed: ObservedRange[] = [];
  #open: Set<MergedSource> | undefined;
  #ended = false;
  readonly #clock: Clock;

  /** Made by `Database.transaction()`. */
  constructor(db: Database, options: TransactionOptions, clock: Clock = callerClock) {
    this.#clock = clock;
    this.#db = db;
    addTransaction(db, this);
    watchWrites(this);
    this.isolation = options.isolation ?? "serializable";
    this.readOnly = options.readOnly ?? false;
    this.#tracks = this.isolation === "serializable" && !this.readOnly;
    this.#snapshot = db.snapshot();
    this.#read = { snapshot: this.#snapshot };
  }

  /** The sequence number of the last write of others that it sees. */
  get sequence(): number {
    return this.#snapshot.sequence;
  }

  #usable(): void {
    if (this.#ended) throw new DatabaseClosedError("transaction");
  }

  #track(text: string): void {
    this.#reads ??= new Set();
    this.#reads.add(text);
    if (this.#reads.size > MAX_READS) {
      throw new LimitError("set of keys that a transaction reads", MAX_READS, this.#reads.size);
    }
  }

  /** Returns a copy of a key's value, or `undefined` if the key is missing. */
  getSync(key: Uint8Array): Uint8Array | undefined {
    this.#usable();
    checkBytes("key", key);
    const { writes, ranges } = this.#writes;
    if (this.#tracks || !this.#writes.isEmpty) {
      const text = textOf(key);
      const own = writes.get(text);
      if (own) return own.value?.slice();
      if (ranges.length > 0 && holding(ranges, text)) return undefined;
      if (this.#tracks) this.#track(text);
    }
    return this.#db.getSync(key, this.#read);
  }

  /** As {@linkcode Transaction.getSync}, in a promise. */
  // deno-lint-ignore require-await -- errors must reject
  async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return this.getSync(key);
  }

  /** The values of several keys, in their order. */
  getManySync(keys: readonly Uint8Array[]): (Uint8Array | undefined)[] {
    return keys.map((key) => this.getSync(key));
  }

  /** As {@linkcode Transaction.getManySync}, in a promise. */
  // deno-lint-ignore require-await -- errors must reject
  async getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    return this.getManySync(keys);
  }

  /** Whether the key has a value. */
  hasSync(key: Uint8Array): boolean {
    return this.getSync(key) !== undefined;
  }

  /**
   * Returns a key's expiry time, like `Database.expiresSync()`. A TTL set in this transaction is
   * counted from now.
   */
  expiresSync(key: Uint8Array): number | undefined {
    if (this.getSync(key) === undefined) return undefined;
    const own = this.#writes.writes.get(textOf(key));
    if (own === undefined) return this.#db.expiresSync(key, this.#read);
    const { ttlMs, expires } = own.lifetime ?? {};
    return ttlMs === undefined ? expires ?? Infinity : this.#clock.now() + ttlMs;
  }

  /** As {@linkcode Transaction.hasSync}, in a promise. */
  // deno-lint-ignore require-await -- errors must reject
  async has(key: Uint8Array): Promise<boolean> {
    return this.hasSync(key);
  }

  #writable(): void {
    this.#usable();
    if (this.readOnly) throw new TypeError("Cannot write: the transaction is read-only");
  }

  /**
   * Sets a key. `ttlMs` is a lifetime in milliseconds, which begins with the commit; `expires` is
   * its end, as a `Date` or epoch milliseconds.
   */
  put(
    key: Uint8Array,
    value: Uint8Array,
    options?: {
      /** The entry's lifetime in milliseconds. @default {no expiry} */
      readonly ttlMs?: number | undefined;
      /** The time at which the entry expires. @default {no expiry} */
      readonly expires?: number | Date | undefined;
    },
  ): void {
    try {
      this.#writable();
      checkBytes("key", key);
      checkBytes("value", value);
      this.#writes.set({
        text: textOf(key),
        key: copyOf(key),
        value: copyOf(value),
        lifetime: options && putOperation(key, value, options),
      });
    } catch (error) {
      throw noteFailure(this, error);
    }
  }

  /** Removes a key, if it is there. */
  delete(key: Uint8Array): void {
    try {
      this.#writable();
      checkBytes("key", key);
      this.#writes.set({
        text: textOf(key),
        key: copyOf(key),
        value: undefined,
        lifetime: undefined,
      });
    } catch (error) {
      throw noteFailure(this, error);
    }
  }

  /**
   * Removes the keys from `from` (inclusive) to `to` (exclusive), including any that others add
   * before the commit.
   */
  deleteRange(from: Uint8Array, to: Uint8Array): void;
  /** Removes the keys of a range that has a bound. */
  deleteRange(range: KeyRange): void;
  deleteRange(first: Uint8Array | KeyRange, end?: Uint8Array): void {
    try {
      this.#writable();
      const { from, to } = rangeOperation(first, end);
      checkBytes("beginning of the range", from);
      checkBytes("end of the range", to);
      this.#writes.deleteRange(from, to);
    } catch (error) {
      throw noteFailure(this, error);
    }
  }

  /** Applies the operations of a batch, such as those that a namespace makes. */
  write(operations: readonly Operation[]): Promise<void> {
    try {
      this.#apply(operations);
      return Promise.resolve();
    } catch (error) {
      return rejectWrite(this, error);
    }
  }

  #apply(operations: readonly Operation[]): void {
    this.#writable();
    checkOperations(operations);
    admitOperations(this, operations);
    for (const operation of operations) {
      if (operation.type === "put") {
        const { key, value, ttlMs, expires } = operation;
        this.put(
          key,
          value,
          ttlMs === undefined && expires === undefined ? undefined : { ttlMs, expires },
        );
      } else if (operation.type === "delete") this.delete(operation.key);
      else this.deleteRange(operation.from, operation.to);
    }
  }

  #source(options: Omit<IteratorOptions, "snapshot">): MergedSource {
    this.#usable();
    const reverse = options.reverse ?? false;
    const bounds = boundsOf(options);
    const source = new MergedSource(
      this.#db.iterator({ ...bounds, reverse, snapshot: this.#snapshot }),
      this.#writes,
      rangeOf(bounds),
      reverse,
      this.#tracks
        ? (range) => {
          const observed = new ObservedRange(range, reverse);
          if (this.#observed.push(observed) > MAX_READS) {
            throw new LimitError(
              "set of ranges that a transaction reads",
              MAX_READS,
              MAX_READS + 1,
            );
          }
          return observed;
        }
        : undefined,
      (closed) => this.#open!.delete(closed),
    );
    this.#open ??= new Set();
    this.#open.add(source);
    return source;
  }

  /** Iterates over the entries in key order, including the transaction's own writes. */
  iterator(options: Omit<IteratorOptions, "snapshot"> = {}): DatabaseIterator {
    options = checkOptions("an iterator", options, ITERATOR_RULES, POLICY);
    return new DatabaseIterator(this.#source(options), options);
  }

  /** Iterates over the keys in order. */
  keys(options: Omit<IteratorOptions, "snapshot"> = {}): DatabaseIterator<Uint8Array> {
    options = checkOptions("an iterator", options, ITERATOR_RULES, POLICY);
    return new DatabaseIterator(mapped(this.#source(options), (entry) => entry[0]), options);
  }

  /** Iterates over the values, in the order of their keys. */
  values(options: Omit<IteratorOptions, "snapshot"> = {}): DatabaseIterator<Uint8Array> {
    options = checkOptions("an iterator", options, ITERATOR_RULES, POLICY);
    return new DatabaseIterator(mapped(this.#source(options), (entry) => entry[1]), options);
  }

  /**
   * Returns a namespace whose reads and writes belong to this transaction.
   *
   * @example
   * ```ts
   * import { Database } from "@groundwork/std/kv";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = await Database.open(await Deno.makeTempDir());
   * const stock = db.namespace("stock", { keyEncoding: "utf8", valueEncoding: "number" });
   * await db.transaction((tx) => tx.namespace(stock).put("tea", 3));
   * assertEquals(await stock.get("tea"), 3);
   * ```
   */
  namespace<K, V>(namespace: Namespace<K, V>): Namespace<K, V> {
    this.#usable();
    return namespace.within(this);
  }

  static {
    hasWrites = (transaction) => !transaction.#writes.isEmpty;
    end = (transaction) => {
      transaction.#ended = true;
      unwatchWrites(transaction);
      if (transaction.#open) { for (const source of [...transaction.#open]) source.close(); }
      transaction.#snapshot[Symbol.dispose]();
      const ranges = transaction.#observed.map((observed) => observed.range())
        .filter((range) => range !== undefined);
      return { writes: transaction.#writes, reads: transaction.#reads, ranges: joined(ranges) };
    };
  }
}
