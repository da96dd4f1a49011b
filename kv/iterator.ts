/** Iteration over a range of keys. */
import { turnIfDue } from "../_internal/event_loop.ts";
import { DatabaseClosedError } from "./errors.ts";
import type { Snapshot } from "./snapshot.ts";

/**
 * A range of keys. Of two lower bounds, or two upper ones, the narrower counts.
 *
 * @category Scans and changes
 */
export interface KeyRange {
  /** The first key, inclusive. @default {no bound} */
  readonly from?: Uint8Array | undefined;
  /** The end, exclusive. @default {no bound} */
  readonly to?: Uint8Array | undefined;
  /** Keys greater than this one. @default {no bound} */
  readonly gt?: Uint8Array | undefined;
  /** Keys greater than or equal to this one, as `from`. @default {no bound} */
  readonly gte?: Uint8Array | undefined;
  /** Keys less than this one, as `to`. @default {no bound} */
  readonly lt?: Uint8Array | undefined;
  /** Keys less than or equal to this one. @default {no bound} */
  readonly lte?: Uint8Array | undefined;
  /** Keys that begin with these bytes. A deletion refuses `undefined`. @default {no bound} */
  readonly prefix?: Uint8Array | undefined;
}

/**
 * Options of a read.
 *
 * @category Scans and changes
 */
export interface ReadOptions {
  /** Read as of this snapshot. Default: now. */
  readonly snapshot?: Snapshot | undefined;
}

/**
 * Options of an iterator.
 *
 * @category Scans and changes
 */
export interface IteratorOptions extends KeyRange, ReadOptions {
  /** From the greatest key to the smallest. Default `false`. */
  readonly reverse?: boolean | undefined;
  /** The most entries; a negative number means all, which is the default. @default {no limit} */
  readonly limit?: number | undefined;
  /** Ends the iteration: the next step throws the signal's reason. @default {none} */
  readonly signal?: AbortSignal | undefined;
}

/**
 * The source of an iterator: a position in a state of the database.
 *
 * @category Scans and changes
 */
export interface IteratorSource<T, K = Uint8Array> {
  /** The next entry, or undefined at the end of the range. */
  next(): T | undefined;
  /** Goes to the first entry, in the order of the iteration, at or after `key`. */
  seek(key: K): void;
  /** Releases the position's files and memory. */
  close(): void;
}

/** Returns the source of an iterator that adds neither a limit nor a signal to it. */
export let bareSourceOf: (iterator: object) => unknown;

/**
 * Iterates over the entries of a range as they were when it was made. Works with `for` (cheap) and
 * `for await`; both close it when they end. Otherwise close it: until then it keeps files and
 * memory. Every array handed out is the caller's own. Throws `CorruptionError` for a damaged file,
 * and `DatabaseClosedError` once it or the database is closed.
 *
 * @example
 * ```ts
 * import { Database } from "@groundwork/std/kv";
 * import { assertEquals } from "@std/assert";
 *
 * const bytes = (text: string) => new TextEncoder().encode(text);
 * await using db = await Database.open(await Deno.makeTempDir());
 * for (const key of ["a", "b", "c"]) await db.put(bytes(key), bytes("1"));
 * using iterator = db.iterator({ gt: bytes("a") });
 * assertEquals(iterator.nextSync(), [bytes("b"), bytes("1")]);
 * iterator.seek(bytes("c"));
 * assertEquals(iterator.nextMany(10), [[bytes("c"), bytes("1")]]);
 * ```
 *
 * @category Scans and changes
 */
export class DatabaseIterator<T = [Uint8Array, Uint8Array], K = Uint8Array> implements Disposable {
  #source: IteratorSource<T, K>;
  #left: number;
  #signal: AbortSignal | undefined;
  #closed = false;

  static {
    bareSourceOf = (iterator) => {
      const isBare = #source in iterator && iterator.#left === Infinity &&
        iterator.#signal === undefined;
      return isBare ? iterator.#source : undefined;
    };
  }

  /** Made by `Database.iterator()`, `keys()` and `values()`. */
  constructor(
    source: IteratorSource<T, K>,
    options: Pick<IteratorOptions, "limit" | "signal"> = {},
  ) {
    this.#source = source;
    const { limit = Infinity } = options;
    this.#left = limit < 0 ? Infinity : limit;
    this.#signal = options.signal;
  }

  /** The next entry, or undefined at the end. */
  nextSync(): T | undefined {
    if (this.#closed) throw new DatabaseClosedError("iterator");
    if (this.#signal?.aborted) throw this.#signal.reason;
    if (this.#left <= 0) return undefined;
    this.#left--;
    return this.#source.next();
  }

  /** As {@linkcode DatabaseIterator.nextSync}, in a promise and in the shape of an async iterator. */
  async next(): Promise<IteratorResult<T, undefined>> {
    const turn = turnIfDue();
    if (turn) await turn;
    const value = this.nextSync();
    return value === undefined ? { done: true, value: undefined } : { done: false, value };
  }

  /** Up to `count` entries at once; an empty array at the end. */
  nextMany(count: number): T[] {
    const entries: T[] = [];
    while (entries.length < count) {
      const entry = this.nextSync();
      if (entry === undefined) break;
      entries.push(entry);
    }
    return entries;
  }

  /** Reads the remaining entries into an array, and closes the iterator. */
  toArray(): T[] {
    return [...this];
  }

  /**
   * Transforms each entry as it is read. The end of a loop over the result closes the iterator.
   *
   * @example
   * ```ts
   * import { Database } from "@groundwork/std/kv";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = await Database.open(await Deno.makeTempDir());
   * const prices = db.namespace("prices", { keyEncoding: "utf8", valueEncoding: "json" });
   * await prices.put("tea", 3);
   * assertEquals([...prices.keys().map((name) => name.toUpperCase())], ["TEA"]);
   * ```
   */
  *map<U>(transform: (entry: T, index: number) => U): Generator<U, undefined> {
    let index = 0;
    for (const entry of this) yield transform(entry, index++);
  }

  /** Yields the entries that pass a test. The end of a loop over the result closes the iterator. */
  *filter(test: (entry: T, index: number) => unknown): Generator<T, undefined> {
    let index = 0;
    for (const entry of this) {
      if (test(entry, index++)) yield entry;
    }
  }

  /**
   * Moves to `key`, or to the next key in the order of the iteration. A key outside the range moves
   * it to the end. It does not reset the count of `limit`.
   *
   * @example
   * ```ts
   * import { Database } from "@groundwork/std/kv";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = await Database.open(await Deno.makeTempDir());
   * for (const key of [1, 3]) await db.put(Uint8Array.of(key), Uint8Array.of(0));
   * using keys = db.keys();
   * keys.seek(Uint8Array.of(2));
   * assertEquals([...keys], [Uint8Array.of(3)]);
   * ```
   */
  seek(key: K): void {
    if (this.#closed) throw new DatabaseClosedError("iterator");
    this.#source.seek(key);
  }

  /** Releases its files and memory. Closing again does nothing. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#source.close();
  }

  /** As {@linkcode DatabaseIterator.close}. */
  [Symbol.dispose](): void {
    this.close();
  }

  /** For `for`; closes the iterator at the end of the loop. */
  [Symbol.iterator](): IterableIterator<T> {
    const iterator: IterableIterator<T> = {
      next: () => {
        if (this.#closed) return { done: true, value: undefined };
        let value: T | undefined;
        try {
          value = this.nextSync();
        } finally {
          if (value === undefined) this.close(); // `for` does not, when a step throws or ends
        }
        if (value !== undefined) return { done: false, value };
        return { done: true, value: undefined };
      },
      return: () => {
        this.close();
        return { done: true, value: undefined };
      },
      [Symbol.iterator]: () => iterator,
    };
    return iterator;
  }

  /** For `for await`; closes the iterator at the end of the loop. */
  [Symbol.asyncIterator](): AsyncIterableIterator<T> {
    const sync = this[Symbol.iterator]();
    const iterator: AsyncIterableIterator<T> = {
      next: async () => {
        const turn = turnIfDue();
        if (turn) await turn;
        return sync.next();
      },
      // deno-lint-ignore require-await -- errors must reject
      return: async () => sync.return!(),
      [Symbol.asyncIterator]: () => iterator,
    };
    return iterator;
  }
}
