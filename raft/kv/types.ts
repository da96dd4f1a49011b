import type { DatabaseIterator } from "../../kv/iterator.ts";
import type { Encoded, Encoding, NamespaceOptions, NamespaceRange } from "../../kv/namespace.ts";

/** The outcome of a command: its result, or what it threw. */
export type CommandOutcome<Result> =
  | { readonly ok: true; readonly result: Result }
  | { readonly ok: false; readonly error: unknown };

/** A class of errors. */
export type ErrorClass = abstract new (...args: never[]) => Error;

/** A write to one key. */
export type StoreChange<K, V> =
  | { readonly type: "put"; readonly key: K; readonly value: V }
  | { readonly type: "delete"; readonly key: K };

/** The writes of one command to a range that is watched. */
export interface StoreEvent<K, V> {
  /** The epoch and the index, from which a watch can resume on any member. */
  readonly id: string;
  /** The index of the command. */
  readonly index: number;
  /** The writes, in order. It is empty in an event that only tells a quiet watcher its position. */
  readonly changes: readonly StoreChange<K, V>[];
}

/** Options of {@linkcode ReplicatedStore.watch}: a namespace's encodings, a range and a start. */
export interface StoreWatchOptions<KE, VE>
  extends NamespaceOptions<KE, VE>, NamespaceRange<Encoded<KE>> {
  /** The `id` of the last event seen, or the `index` of a read. @default {the present} */
  readonly after?: string | number | undefined;
  /** Ends the watch, which throws the signal's reason. @default {in an RPC method, its `shutdownSignal()`} */
  readonly signal?: AbortSignal | undefined;
}

/** An iterator of `kv`, whose `next()` is synchronous. */
export interface StoreIterator<Item, K> extends
  IterableIterator<Item>,
  Disposable,
  Pick<
    DatabaseIterator<Item, K>,
    "nextSync" | "nextMany" | "toArray" | "map" | "filter" | "seek" | "close"
  > {}

/** The end of an entry's life, by the log's time. Give one of the two. */
export interface Expiry {
  /** The TTL in milliseconds. @default {no expiry} */
  readonly ttlMs?: number | undefined;
  /** The time at which the entry expires, as a `Date` or epoch milliseconds. @default {no expiry} */
  readonly expires?: number | Date | undefined;
}

/** Options of {@linkcode NamespaceReader.iterator}. */
export interface ScanOptions<K> extends NamespaceRange<K> {
  /** Begins with the last key. @default {false} */
  readonly reverse?: boolean | undefined;
  /** The most entries. @default {no limit} */
  readonly limit?: number | undefined;
}

/** The reads of a namespace. All are synchronous. */
export interface NamespaceReader<K, V> {
  /**
   * Returns a key's value, or `undefined` if it has none.
   *
   * @example
   * ```ts
   * import type { NamespaceReader } from "@groundwork/std/raft/kv";
   *
   * const stockOf = (stock: NamespaceReader<string, number>, sku: string) => stock.get(sku) ?? 0;
   * ```
   */
  get(key: K): V | undefined;
  /**
   * Tells whether a key has a value.
   *
   * @example
   * ```ts
   * import type { NamespaceReader } from "@groundwork/std/raft/kv";
   *
   * const isTaken = (users: NamespaceReader<string, number>, name: string) => users.has(name);
   * ```
   */
  has(key: K): boolean;
  /**
   * Iterates over the `[key, value]` entries, in the order of their keys.
   *
   * @example
   * ```ts
   * import type { NamespaceReader } from "@groundwork/std/raft/kv";
   *
   * const firstTen = (users: NamespaceReader<string, number>) => [...users.iterator({ limit: 10 })];
   * ```
   */
  iterator(
    options?: ScanOptions<K>,
  ): StoreIterator<[K, V], K>;
  /** Iterates over the keys in order. */
  keys(options?: ScanOptions<K>): StoreIterator<K, K>;
  /** Iterates over the values, in the order of their keys. */
  values(options?: ScanOptions<K>): StoreIterator<V, K>;
  /** Returns the values of several keys, in their order. */
  getMany(keys: readonly K[]): (V | undefined)[];
  /** Returns the time at which a key expires, in epoch milliseconds: `Infinity` for never, and `undefined` for a missing key. */
  expires(key: K): number | undefined;
}

/** The reads and writes of a namespace. All are synchronous, and reads see earlier writes. */
export interface NamespaceWriter<K, V> extends NamespaceReader<K, V> {
  /**
   * Sets a key.
   *
   * @example
   * ```ts
   * import type { NamespaceWriter } from "@groundwork/std/raft/kv";
   *
   * const hold = (seats: NamespaceWriter<number, string>, seat: number, name: string) =>
   *   seats.put(seat, name, { ttlMs: 60_000 });
   * ```
   */
  put(key: K, value: V, expiry?: Expiry): void;
  /** Adds to a stored number or bigint, and returns the sum. A missing key counts as 0. The key keeps its expiry. */
  sum(key: K, amount: V & (number | bigint)): V;
  /** Stores the smaller of `value` and the stored number, and returns it. The key keeps its expiry. */
  min(key: K, value: V & (number | bigint)): V;
  /** Stores the greater of `value` and the stored number, and returns it. The key keeps its expiry. */
  max(key: K, value: V & (number | bigint)): V;
  /** Removes a key, if it is there. */
  delete(key: K): void;
  /** Removes the keys of a range, or all keys for `{}`. */
  deleteRange(range: NamespaceRange<K>): void;
}

/** A consistent view of the state. It ends when the function that got it returns. */
export interface StoreReader {
  /** The index of the last command, or of the one that is being applied. */
  readonly index: number;
  /**
   * The time at which the leader took the last command, in epoch milliseconds, by the median of the
   * voters' clocks. It goes back only if that has gone back by over 10 seconds.
   *
   * In a read it is 0 before the first command, and moves on without commands only while an entry
   * can expire.
   */
  readonly nowMs: number;
  /**
   * Returns a part of the state with its own encodings, like `Database.namespace()` of `kv`.
   *
   * @example
   * ```ts
   * import type { StoreReader } from "@groundwork/std/raft/kv";
   *
   * const flagsOf = (tx: StoreReader) =>
   *   tx.namespace("flags", { keyEncoding: "utf8", valueEncoding: "json" });
   * ```
   */
  namespace<KE extends Encoding<unknown> = "bytes", VE extends Encoding<unknown> = "bytes">(
    name: string,
    options?: NamespaceOptions<KE, VE>,
  ): NamespaceReader<Encoded<KE>, Encoded<VE>>;
}

/** The transaction of one command. Its writes are stored together, or not at all if the command throws. */
export interface StoreTransaction extends StoreReader {
  /**
   * Returns a part of the state with its own encodings, like `Database.namespace()` of `kv`.
   *
   * @example
   * ```ts
   * import type { StoreTransaction } from "@groundwork/std/raft/kv";
   *
   * const turnOn = (tx: StoreTransaction, name: string) =>
   *   tx.namespace("flags", { keyEncoding: "utf8", valueEncoding: "json" }).put(name, true);
   * ```
   */
  namespace<KE extends Encoding<unknown> = "bytes", VE extends Encoding<unknown> = "bytes">(
    name: string,
    options?: NamespaceOptions<KE, VE>,
  ): NamespaceWriter<Encoded<KE>, Encoded<VE>>;
}
