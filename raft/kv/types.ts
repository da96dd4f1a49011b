import type { Encoded, Encoding, NamespaceOptions, NamespaceRange } from "../../kv/namespace.ts";

/** The outcome of a command: its result, or what it threw. */
export type CommandOutcome<Result> =
  | { readonly ok: true; readonly result: Result }
  | { readonly ok: false; readonly error: unknown };

/** The end of an entry's life, by the log's time. Give one of the two. */
export interface Expiry {
  /** The TTL in milliseconds. @default {no expiry} */
  readonly ttlMs?: number | undefined;
  /** The time at which the entry expires, in epoch milliseconds. @default {no expiry} */
  readonly expires?: number | undefined;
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
  ): IterableIterator<[K, V]>;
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
   * The latest time at which any command so far was proposed, in epoch milliseconds. If that is over 10
   * seconds ahead of the last proposer's clock, it is the time by that clock.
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
