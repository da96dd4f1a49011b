import { checkOptions, either, integer, oneOf } from "../../_internal/options.ts";
import type { NamespaceRange } from "../../kv/mod.ts";
import { type Access, POLICY, READ_RULES, type ShardedReadOptions } from "./_access.ts";
import type { Layout } from "./_layout.ts";
import type { Entry } from "./_requests.ts";
import { ShardedIterator } from "./sharded_iterator.ts";

/** Options of iterators: a range as in `kv`, and how to read it. */
export interface ShardedIteratorOptions<K = Uint8Array>
  extends NamespaceRange<K>, ShardedReadOptions {
  /** Goes from the greatest key to the smallest. */
  readonly reverse?: boolean | undefined;
  /** The most entries to return. */
  readonly limit?: number | undefined;
}

const ITERATOR_RULES = {
  ...READ_RULES,
  from: "any",
  to: "any",
  gt: "any",
  gte: "any",
  lt: "any",
  lte: "any",
  prefix: "any",
  reverse: "boolean",
  limit: either(integer(-1), oneOf(Infinity)),
} as const;

/** The reads that a client, a namespace and a transaction share. Each call sees one snapshot. */
export abstract class ShardedReader<K, V> {
  readonly #access: Access;
  readonly #layout: Layout<K, V>;

  /** @internal */
  constructor(access: Access, layout: Layout<K, V>) {
    this.#access = access;
    this.#layout = layout;
  }

  /** Returns the bytes under which a key is stored, for placement rules and splits. */
  encodeKey(key: K): Uint8Array {
    return this.#layout.encodeKey(key);
  }

  async #entries(keys: readonly K[], options: ShardedReadOptions): Promise<(Entry | undefined)[]> {
    options = checkOptions("a read", options, READ_RULES, POLICY);
    const encoded = keys.map((key) => this.encodeKey(key));
    const signed = keys.map((key) => this.#layout.originOf(key).signedKey);
    for (const key of signed) if (key !== undefined) encoded.push(key);

    const entries = await this.#checked(this.#access.getMany(encoded, options), options);
    if (encoded.length === keys.length) return entries;
    // An entry that was stored with -0 in its key comes first.
    const older = entries.slice(keys.length).values();
    return signed.map((key, at) => (key && older.next().value) ?? entries[at]);
  }

  /** Checks the encodings while a read is on its way. */
  #checked<T>(read: Promise<T>, options: ShardedReadOptions): Promise<T> {
    const checked = this.#access.encodings.check(this.#layout.encodings, options);
    return checked ? Promise.all([read, checked]).then(([result]) => result) : read;
  }

  /** Returns the value of a key, or `undefined`. */
  async get(key: K, options: ShardedReadOptions = {}): Promise<V | undefined> {
    const [entry] = await this.#entries([key], options);
    return entry && this.#layout.decodeValue(entry.value);
  }

  /** Returns the values of several keys, in their order. */
  async getMany(keys: readonly K[], options: ShardedReadOptions = {}): Promise<(V | undefined)[]> {
    const entries = await this.#entries(keys, options);
    return entries.map((entry) => entry && this.#layout.decodeValue(entry.value));
  }

  /** Tells whether a key has a value. */
  async has(key: K, options: ShardedReadOptions = {}): Promise<boolean> {
    return (await this.#entries([key], options))[0] !== undefined;
  }

  #iterate<T>(
    options: ShardedIteratorOptions<K>,
    decode: (entry: Entry) => T,
  ): ShardedIterator<T, K> {
    options = checkOptions("an iterator", options, ITERATOR_RULES, POLICY);
    const { reverse = false, limit = Infinity, signal, maxStalenessMs, ...range } = options;
    const span = this.#layout.spanOf(range);
    const reading = { maxStalenessMs, signal };
    const source = this.#checked(this.#access.pages(reading), reading);
    const encodeKey = (key: K) => this.encodeKey(key);
    return new ShardedIterator({ source, span, reverse, limit, signal, decode, encodeKey });
  }

  /** Iterates over the entries of a range, in the order of their keys. */
  iterator(options: ShardedIteratorOptions<K> = {}): ShardedIterator<[K, V], K> {
    const layout = this.#layout;
    return this.#iterate(
      options,
      ({ key, value }) => [layout.decodeKey(key), layout.decodeValue(value)],
    );
  }

  /** Iterates over the keys of a range. */
  keys(options: ShardedIteratorOptions<K> = {}): ShardedIterator<K, K> {
    return this.#iterate(options, ({ key }) => this.#layout.decodeKey(key));
  }

  /** Iterates over the values of a range. */
  values(options: ShardedIteratorOptions<K> = {}): ShardedIterator<V, K> {
    return this.#iterate(options, ({ value }) => this.#layout.decodeValue(value));
  }
}
