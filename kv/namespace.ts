/**
 * Namespaces: parts of a database with keys and values of their own types.
 *
 * ## The format of keys
 *
 * The namespace `users` holds its entries at `!users!=` followed by the encoded key; the namespace
 * `posts` inside it is at `!users!!posts!`, so its entries are at `!users!!posts!=`. Names hold no
 * `!`, hence no namespace's keys are another's, and the entries of one stand together in the order of
 * its keys. Keys of the database itself that begin with `!` should be left to namespaces.
 *
 * A sublevel is what the packages around `level` make: its entries are at `!users!` followed by the key,
 * without the `=`, and those of `posts` inside it at `!users!!posts!`.
 *
 * @module
 */
import { concat } from "@std/bytes";
import { turnIfDue } from "../_internal/event_loop.ts";
import { checkOptions, either, type OptionRules } from "../_internal/options.ts";
import {
  DELETION_POLICY,
  findRangeToClear,
  ITERATOR_RULES,
  POLICY,
  RANGE_RULES,
  WATCH_RULES,
} from "./_arguments.ts";
import { EMPTY } from "./_bytes.ts";
import { type Bounds, boundsOf, endOf, isBounded } from "./reads/range.ts";
import { type DecodingReader, decodingReaders } from "./reads/decoding_readers.ts";
import { KeySource, PairSource } from "./reads/scan.ts";
import { ScanDecoder } from "./reads/scan_decoder.ts";
import {
  type Codec,
  codecOf,
  codecs,
  type CodecTypes,
  describeType,
  encodeBehind,
  encodePooled,
  rangeDecoderOf,
} from "./codec.ts";
import type { WatchEvent, WatchOptions } from "./changes.ts";
import { putOperation } from "./engine/operations.ts";
import { checkOwner, encodingsOf, noteUses, ownPut, shareOwner } from "./engine/owners.ts";
import type { EncodingRecord } from "./engine/encoding_record.ts";
import { type EncodingUse, usesOf } from "./engine/encoding_use.ts";
import { hasNegativeZero, throughNegativeZero, withPlainZero } from "./reads/negative_zero.ts";
import { rejectWrite } from "./transactions/failed_writes.ts";
import { DatabaseOptionsError, EncodingError, LimitError } from "./errors.ts";
import {
  bareSourceOf,
  DatabaseIterator,
  type IteratorOptions,
  type IteratorSource,
  type ReadOptions,
} from "./iterator.ts";
import type {
  DeleteOperation,
  DeleteRangeOperation,
  Operation,
  PutOperation,
  PutOptions,
  WriteOptions,
} from "./operation.ts";

/**
 * An encoding: the name of one of the codecs, or a codec.
 *
 * @category Namespaces and encodings
 */
export type Encoding<T> = Codec<T> | { [Name in keyof CodecTypes]: Name }[keyof CodecTypes];

/**
 * The type of the values of an encoding.
 *
 * @category Namespaces and encodings
 */
export type Encoded<E> = E extends keyof CodecTypes ? CodecTypes[E]
  : E extends Codec<infer T> ? T
  : never;

/**
 * Options of `Database.namespace()`.
 *
 * @category Namespaces and encodings
 */
export interface NamespaceOptions<K, V> {
  /** How keys become bytes, which decides their order. Default `"bytes"`. */
  readonly keyEncoding?: K;
  /** How values become bytes. Default `"bytes"`. */
  readonly valueEncoding?: V;
}

/**
 * A range of keys of a namespace. Of several lower bounds, or upper ones, the narrowest counts.
 *
 * @category Namespaces and encodings
 */
export interface NamespaceRange<K> {
  /** The first key, as `gte`. @default {no bound} */
  readonly from?: K | undefined;
  /** The end, which is not part of it, as `lt`. @default {no bound} */
  readonly to?: K | undefined;
  /** Keys greater than this one. @default {no bound} */
  readonly gt?: K | undefined;
  /** Keys greater than or equal to this one. @default {no bound} */
  readonly gte?: K | undefined;
  /** Keys less than this one. @default {no bound} */
  readonly lt?: K | undefined;
  /** Keys less than or equal to this one. @default {no bound} */
  readonly lte?: K | undefined;
  /**
   * Keys that begin with this one: a text's beginning, or a tuple's first elements. A deletion
   * refuses `undefined`.
   *
   * @default {no bound}
   */
  readonly prefix?: K | undefined;
}

/**
 * Options of a namespace's iterator.
 *
 * @category Namespaces and encodings
 */
export interface NamespaceIteratorOptions<K>
  extends NamespaceRange<K>, Pick<IteratorOptions, "snapshot" | "reverse" | "limit" | "signal"> {}

/**
 * One operation on a key of a namespace that is watched.
 *
 * @category Namespaces and encodings
 */
export type NamespaceEvent<K, V> =
  & ({ readonly type: "put"; readonly key: K; readonly value: V } | {
    readonly type: "delete";
    readonly key: K;
  })
  & {
    /** The sequence number of this operation. */
    readonly sequence: number;
  };

/**
 * The store behind a namespace: a database or a transaction.
 *
 * @category Namespaces and encodings
 */
export interface NamespaceTarget {
  /** As `Database.getSync()`. */
  getSync(key: Uint8Array, options?: ReadOptions): Uint8Array | undefined;
  /** As `Database.iterator()`. */
  iterator(options?: IteratorOptions): DatabaseIterator;
  /** As `Database.keys()`. */
  keys(options?: IteratorOptions): DatabaseIterator<Uint8Array>;
  /** As `Database.expiresSync()`; without it, `sum()` and its like don't keep a lifetime. */
  expiresSync?(key: Uint8Array): number | undefined;
  /** As `Database.write()`. */
  write(operations: readonly Operation[], options?: WriteOptions): Promise<void>;
  /** As `Database.watch()`; a transaction has none. */
  watch?(options: WatchOptions): AsyncIterableIterator<WatchEvent> & AsyncDisposable;
}

const ENCODING = either("string", "object", "function");
const NAMESPACE_RULES: OptionRules<NamespaceOptions<unknown, unknown>> = {
  keyEncoding: ENCODING,
  valueEncoding: ENCODING,
};
const OPEN = 0x21;
const ENTRIES = 0x3d;
const MAX_NAME_BYTES = 255;
const ENTRY_MARK = Uint8Array.of(ENTRIES);

/** The beginning of the keys of a namespace's entries, by its name in an `EncodingUse`. */
export function entryPrefixOf(namespace: string): Uint8Array {
  return concat([...namespace.split("!").map(nameBytes), ENTRY_MARK]);
}

/** Whether any key begins with a prefix. */
export function hasKeys(
  target: NamespaceTarget,
  prefix: Uint8Array,
  options?: ReadOptions,
): boolean {
  using keys = target.keys({ prefix, snapshot: options?.snapshot });
  return keys.nextSync() !== undefined;
}

function nameBytes(name: string): Uint8Array {
  const bytes = codecOf<string>("utf8").encode(name);
  if (bytes.length === 0 || bytes.length > MAX_NAME_BYTES || bytes.includes(OPEN)) {
    throw new EncodingError(
      "namespace",
      `a name has 1 to ${MAX_NAME_BYTES} bytes and no "!", unlike ${JSON.stringify(name)}`,
    );
  }
  return concat([Uint8Array.of(OPEN), bytes, Uint8Array.of(OPEN)]);
}

/**
 * A part of a database whose keys and values have their own encodings, apart from all others. Made
 * by `Database.namespace()`; it holds nothing and needs no closing.
 *
 * Reads throw `EncodingError` for bytes that the encoding has no value for, and everything that the
 * database throws.
 *
 * @example
 * ```ts
 * import { Database } from "@groundwork/std/kv";
 * import { assertEquals } from "@std/assert";
 *
 * await using db = await Database.open(await Deno.makeTempDir());
 * const users = db.namespace("users", { keyEncoding: "utf8", valueEncoding: "json" });
 * const scores = db.namespace("scores", { keyEncoding: "tuple", valueEncoding: "number" });
 *
 * await users.put("ada", { born: 1815 });
 * assertEquals(users.getSync("ada"), { born: 1815 });
 *
 * await db.write([
 *   users.putOperation("alan", { born: 1912 }),
 *   scores.putOperation(["chess", -3], 1),
 *   scores.putOperation(["chess", 20], 2),
 * ]);
 * assertEquals([...users.keys()], ["ada", "alan"]);
 * assertEquals([...scores.iterator({ prefix: ["chess"], reverse: true })], [
 *   [["chess", 20], 2],
 *   [["chess", -3], 1],
 * ]);
 *
 * await db.transaction({}, (tx) => {
 *   const inside = tx.namespace(scores);
 *   inside.put(["chess", 20], inside.getSync(["chess", 20])! + 1);
 * });
 * assertEquals(scores.getSync(["chess", 20]), 3);
 * ```
 *
 * @category Start here
 */
export class Namespace<K, V> {
  /** Its name and those of the namespaces around it, the outermost first. */
  readonly path: readonly string[];
  #target: NamespaceTarget;
  #root: Uint8Array;
  #mark: Uint8Array;
  /** What the entries' keys begin with. */
  #prefix: Uint8Array;
  #end: Uint8Array;
  #key: Codec<K>;
  #value: Codec<V>;
  /** Set if the values' encoding keeps none of the bytes that it decodes. */
  #reader: DecodingReader | undefined;
  /** The database's record of encodings, if it applies. */
  #record: EncodingRecord | undefined;
  #knownUses: readonly EncodingUse[] | undefined;
  /** The revisions of the record at which it last allowed a read and a write. */
  #checkedRevision = -1;
  #notedRevision = -1;

  /**
   * Made by `Database.namespace()` and `Database.sublevel()`; `root` is the prefix of all its keys.
   * In its own entries, as opposed to those of nested namespaces, `mark` follows that prefix.
   */
  constructor(
    target: NamespaceTarget,
    path: readonly string[],
    root: Uint8Array,
    key: Codec<K>,
    value: Codec<V>,
    mark: Uint8Array = ENTRY_MARK,
  ) {
    this.#target = target;
    this.path = path;
    this.#root = root;
    this.#mark = mark;
    this.#prefix = concat([root, mark]);
    this.#end = endOf(this.#prefix)!;
    this.#key = key;
    this.#value = value;
    // Programs that use `level` may give one sublevel several encodings.
    this.#record = mark.length === 0 ? undefined : encodingsOf(target);
    this.#reader = rangeDecoderOf(value) && decodingReaders.get(target);
  }

  /** A namespace inside this one, which has no entry in common with it. */
  namespace<
    KE extends Encoding<unknown> = "bytes",
    VE extends Encoding<unknown> = "bytes",
  >(name: string, options: NamespaceOptions<KE, VE> = {}): Namespace<Encoded<KE>, Encoded<VE>> {
    return namespaceOf("namespace", this.#target, name, options, this.path, this.#root);
  }

  /** Returns a nested sublevel, compatible with the npm package `level`. */
  sublevel<KE extends Encoding<unknown> = "utf8", VE extends Encoding<unknown> = "utf8">(
    name: string,
    options: NamespaceOptions<KE, VE> = {},
  ): Namespace<Encoded<KE>, Encoded<VE>> {
    return namespaceOf("sublevel", this.#target, name, options, this.path, this.#root);
  }

  /**
   * Returns a view of this namespace that reads and writes through `target`, such as a transaction.
   * Throws `DatabaseOptionsError` if that belongs to another database.
   */
  within(target: NamespaceTarget): Namespace<K, V> {
    checkOwner(target, this.#target);
    const view = new Namespace(target, this.path, this.#root, this.#key, this.#value, this.#mark);
    view.#knownUses = this.#uses;
    return view;
  }

  /** The key of the database that stands for a key of this namespace. */
  encodeKey(key: K): Uint8Array {
    return this.#pooledKey(key).slice();
  }

  /** Encodes a key that the program does not get to see. */
  #pooledKey(key: K, options?: ReadOptions): Uint8Array {
    const encoded = encodeBehind(this.#prefix, this.#key, key);
    const codec: unknown = this.#key;
    const isNumeric = codec === codecs.number || codec === codecs.tuple;
    // A namespace that only encodes keys has no store in which to look.
    if (!isNumeric || !hasNegativeZero(key) || !("keys" in this.#target)) return encoded;

    // Stored keys may have -0 in this place, and must stay within reach.
    const plain = encodeBehind(this.#prefix, this.#key, withPlainZero(key) as K);
    return hasKeys(this.#target, throughNegativeZero(encoded, plain), options) ? encoded : plain;
  }

  /** Its encodings that the database records. */
  get #uses(): readonly EncodingUse[] {
    return this.#knownUses ??= usesOf(this.path, this.#key, this.#value);
  }

  /** Refuses a read if the namespace has been written with other encodings since it was opened. */
  #checkEncodings(options?: ReadOptions): void {
    const record = this.#record;
    if (record === undefined || record.revision === this.#checkedRevision) return;
    // A snapshot may be older than the record.
    if (options?.snapshot !== undefined) return;

    let isRecorded = true;
    for (const use of this.#uses) isRecorded = record.check(use) && isRecorded;
    if (isRecorded) this.#checkedRevision = record.revision;
  }

  /** Records the encodings, before an entry is written with them. */
  #noteEncodings(): void {
    const record = this.#record;
    if (record === undefined || record.revision === this.#notedRevision) return;
    noteUses(this.#target, this.#uses);
    this.#notedRevision = record.revision;
  }

  /** Starts a write. A transaction learns of a failure, in case nobody waits for the result. */
  #write<T>(start: () => Promise<T>): Promise<T> {
    try {
      return start();
    } catch (error) {
      return rejectWrite(this.#target, error);
    }
  }

  /** The key of this namespace that a key of the database stands for. */
  #decodeKey(key: Uint8Array): K {
    return this.#key.decode(key.slice(this.#prefix.length));
  }

  /** The bounds in the database of a range, which lie inside the namespace. */
  #boundsOf(range: NamespaceRange<K>): Bounds & { from: Uint8Array; to: Uint8Array } {
    const encode = (name: keyof NamespaceRange<K>) => {
      const key = range[name];
      try {
        return key === undefined ? undefined : this.encodeKey(key);
      } catch (cause) {
        // The codec decides, since `null` is a key in `json`.
        if (key !== null || !(cause instanceof EncodingError)) throw cause;
        throw new EncodingError(this.#key.name, `the bound \`${name}\` is null`, { cause });
      }
    };

    const { prefix } = range;
    const start = encode("prefix") ?? this.#prefix;
    let end = prefix === undefined ? this.#end : endOf(start) ?? this.#end;
    // 0xff behind the last element of a tuple would be a part of that element.
    if (prefix !== undefined && this.#key.name === "tuple") {
      end = concat([start, Uint8Array.of(0xff)]);
    }
    const inner = boundsOf({ from: start, to: end, gte: encode("from"), lt: encode("to") });
    const { from, to } = boundsOf({
      ...inner,
      gt: encode("gt"),
      gte: encode("gte"),
      lt: encode("lt"),
      lte: encode("lte"),
    });
    return { from: from!, to: to! };
  }

  /**
   * Reads the value of a key without a promise.
   *
   * @example
   * ```ts
   * import { Database } from "@groundwork/std/kv";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = await Database.open(await Deno.makeTempDir());
   * const stock = db.namespace("stock", { keyEncoding: "utf8", valueEncoding: "number" });
   * await stock.put("tea", 3);
   * assertEquals(stock.getSync("tea"), 3);
   * ```
   */
  getSync(key: K, options?: ReadOptions): V | undefined {
    this.#checkEncodings(options);
    const encoded = this.#pooledKey(key, options);
    const value = this.#reader === undefined
      ? this.#target.getSync(encoded, options)
      : this.#reader.getPooled(encoded, options);
    return value && this.#value.decode(value);
  }

  /**
   * Reads the value of a key, or `undefined` if it has none.
   *
   * @example
   * ```ts
   * import { Database } from "@groundwork/std/kv";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = await Database.open(await Deno.makeTempDir());
   * const stock = db.namespace("stock", { keyEncoding: "utf8", valueEncoding: "number" });
   * await stock.put("tea", 3);
   * assertEquals([await stock.get("tea"), await stock.get("cake")], [3, undefined]);
   * ```
   */
  async get(key: K, options?: ReadOptions): Promise<V | undefined> {
    const value = this.getSync(key, options);
    const turn = turnIfDue();
    if (turn) await turn;
    return value;
  }

  /** The values of several keys, in their order. */
  getManySync(keys: readonly K[], options?: ReadOptions): (V | undefined)[] {
    return keys.map((key) => this.getSync(key, options));
  }

  /**
   * Reads several keys; a missing one gives `undefined`.
   *
   * @example
   * ```ts
   * import { Database } from "@groundwork/std/kv";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = await Database.open(await Deno.makeTempDir());
   * const stock = db.namespace("stock", { keyEncoding: "utf8", valueEncoding: "number" });
   * await stock.put("tea", 3);
   * assertEquals(await stock.getMany(["tea", "cake"]), [3, undefined]);
   * ```
   */
  async getMany(keys: readonly K[], options?: ReadOptions): Promise<(V | undefined)[]> {
    const values = this.getManySync(keys, options);
    const turn = turnIfDue(keys.length);
    if (turn) await turn;
    return values;
  }

  /** Whether the key has a value, which is not decoded. */
  hasSync(key: K, options?: ReadOptions): boolean {
    this.#checkEncodings(options);
    return this.#target.getSync(this.#pooledKey(key, options), options) !== undefined;
  }

  /**
   * Tells whether a key has a value.
   *
   * @example
   * ```ts
   * import { Database } from "@groundwork/std/kv";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = await Database.open(await Deno.makeTempDir());
   * const stock = db.namespace("stock", { keyEncoding: "utf8", valueEncoding: "number" });
   * assertEquals(await stock.has("tea"), false);
   * ```
   */
  async has(key: K, options?: ReadOptions): Promise<boolean> {
    const isThere = this.hasSync(key, options);
    const turn = turnIfDue();
    if (turn) await turn;
    return isThere;
  }

  /**
   * Sets a key. Visible at once; see `Database.write()` for `sync` and errors.
   *
   * @example
   * ```ts
   * import { Database } from "@groundwork/std/kv";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = await Database.open(await Deno.makeTempDir());
   * const stock = db.namespace("stock", { keyEncoding: "utf8", valueEncoding: "number" });
   * await stock.put("tea", 3, { sync: true });
   * assertEquals(await stock.get("tea"), 3);
   * ```
   */
  put(key: K, value: V, options?: PutOptions): Promise<void> {
    return this.#write(() => {
      const operation = putOperation(
        this.#pooledKey(key),
        encodePooled(this.#value, value),
        options,
      );
      this.#noteEncodings();
      return this.#target.write([operation], options && { sync: options.sync });
    });
  }

  /**
   * Atomically adds to a stored number or bigint, and returns the sum. A missing key counts as 0.
   * The key keeps its expiry time.
   *
   * @throws {EncodingError} For a value of another kind.
   * @throws {LimitError} Where whole numbers would grow beyond what a double holds exactly: use the
   * encoding `bigint`.
   *
   * @example
   * ```ts
   * import { Database } from "@groundwork/std/kv";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = await Database.open(await Deno.makeTempDir());
   * const stock = db.namespace("stock", { keyEncoding: "utf8", valueEncoding: "number" });
   * await stock.put("tea", 3);
   * assertEquals(await stock.sum("tea", -1), 2);
   * ```
   */
  sum(key: K, amount: V & (number | bigint), options?: WriteOptions): Promise<V> {
    return this.#combine(key, amount, options, (a, b) => {
      const sum = (a as number) + (b as number);
      const isWhole = Number.isInteger(a) && Number.isInteger(b);
      if (!isWhole || Number.isSafeInteger(sum)) return sum;
      throw new LimitError("sum", Number.MAX_SAFE_INTEGER, Math.abs(sum));
    });
  }

  /**
   * Atomically stores the smaller of `value` and the stored number, and returns it. As
   * {@linkcode Namespace.sum}.
   */
  min(key: K, value: V & (number | bigint), options?: WriteOptions): Promise<V> {
    return this.#combine(key, value, options, (a, b) => a < b ? a : b);
  }

  /**
   * Atomically stores the greater of `value` and the stored number, and returns it. As
   * {@linkcode Namespace.sum}.
   */
  max(key: K, value: V & (number | bigint), options?: WriteOptions): Promise<V> {
    return this.#combine(key, value, options, (a, b) => a > b ? a : b);
  }

  #combine(
    key: K,
    value: V & (number | bigint),
    options: WriteOptions | undefined,
    combine: (old: number | bigint, value: number | bigint) => number | bigint,
  ): Promise<V> {
    return this.#write(() => {
      const old = this.getSync(key);
      if (
        typeof value !== "number" && typeof value !== "bigint" ||
        old !== undefined && typeof old !== typeof value
      ) {
        const kind = `${old === undefined ? "nothing" : describeType(old)} and ${
          describeType(value)
        }`;
        throw new EncodingError(this.#value.name, `${kind} are not two numbers of one kind`);
      }
      const result = (old === undefined ? value : combine(old as number | bigint, value)) as V;
      // The read and the write are in one step: only the way to the disk is waited for.
      const expires = this.#target.expiresSync?.(this.#pooledKey(key));
      const lives = expires !== undefined && expires !== Infinity;
      return this.put(key, result, { ...options, ...(lives ? { expires } : {}) }).then(() =>
        result
      );
    });
  }

  /**
   * Removes a key, if it is there.
   *
   * @example
   * ```ts
   * import { Database } from "@groundwork/std/kv";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = await Database.open(await Deno.makeTempDir());
   * const stock = db.namespace("stock", { keyEncoding: "utf8", valueEncoding: "number" });
   * await stock.put("tea", 3);
   * await stock.delete("tea");
   * assertEquals(await stock.has("tea"), false);
   * ```
   */
  delete(key: K, options?: WriteOptions): Promise<void> {
    return this.#write(() => this.#target.write([this.deleteOperation(key)], options));
  }

  /**
   * Removes the keys of a range, or all keys for `{}`. Nested namespaces are kept. A range whose
   * given bounds are all `undefined` is an error.
   *
   * @example
   * ```ts
   * import { Database } from "@groundwork/std/kv";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = await Database.open(await Deno.makeTempDir());
   * const stock = db.namespace("stock", { keyEncoding: "utf8", valueEncoding: "number" });
   * await stock.put("tea", 3);
   * await stock.deleteRange({ prefix: "t" });
   * assertEquals([...stock.keys()], []);
   * ```
   */
  deleteRange(range: NamespaceRange<K>, options?: WriteOptions): Promise<void> {
    return this.#write(() => this.#target.write([this.deleteRangeOperation(range)], options));
  }

  /**
   * Removes all entries, including those of nested namespaces. It writes one batch, so the batch
   * size limit applies. With a bound, as in `clear({ gte: "b" })`, it does what
   * {@linkcode Namespace.deleteRange} does. It has no `limit` or `reverse`.
   */
  clear(options?: NamespaceRange<K> & WriteOptions): Promise<void> {
    return this.#write(() => {
      const range = findRangeToClear<NamespaceRange<K>>(options);
      const operation: Operation = range === undefined
        ? { type: "deleteRange", from: this.#root, to: endOf(this.#root)! }
        : this.deleteRangeOperation(range);
      return this.#target.write([operation], options && { sync: options.sync });
    });
  }

  /**
   * Makes a put for `write()` of a database or a transaction.
   *
   * @example
   * ```ts
   * import { Database } from "@groundwork/std/kv";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = await Database.open(await Deno.makeTempDir());
   * const stock = db.namespace("stock", { keyEncoding: "utf8", valueEncoding: "number" });
   * await db.write([stock.putOperation("tea", 3), stock.putOperation("cake", 1)]);
   * assertEquals([...stock.keys()], ["cake", "tea"]);
   * ```
   */
  putOperation(key: K, value: V, options?: PutOptions): PutOperation {
    const encodedKey = this.encodeKey(key);
    // A codec may return the caller's bytes, or a buffer that it reuses.
    const encoded = encodePooled(this.#value, value);
    const fixed = encoded instanceof Uint8Array ? new Uint8Array(encoded) : encoded;
    this.#noteEncodings();
    const operation = putOperation(encodedKey, fixed, options);
    if (this.#record === undefined) return shareOwner(this.#target, operation);
    return ownPut(this.#target, operation, this.#uses);
  }

  /**
   * Makes a deletion for `Database.write()`.
   *
   * @example
   * ```ts
   * import { Database } from "@groundwork/std/kv";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = await Database.open(await Deno.makeTempDir());
   * const stock = db.namespace("stock", { keyEncoding: "utf8", valueEncoding: "number" });
   * await stock.put("tea", 3);
   * await db.write([stock.deleteOperation("tea")]);
   * assertEquals(await stock.has("tea"), false);
   * ```
   */
  deleteOperation(key: K): DeleteOperation {
    this.#checkEncodings();
    return shareOwner(this.#target, { type: "delete", key: this.encodeKey(key) });
  }

  /** What {@linkcode Namespace.deleteRange} does, for a batch; without a range, for all keys. */
  deleteRangeOperation(range?: NamespaceRange<K>): DeleteRangeOperation {
    range = checkOptions("deleteRange()", range, RANGE_RULES, DELETION_POLICY);
    // `{}` says "all", but bounds that turned out undefined don't.
    if (range !== undefined && Object.keys(range).length > 0 && !isBounded(range)) {
      throw new DatabaseOptionsError(
        "Every bound of the range to delete is undefined; for all keys there is `deleteRange({})`",
      );
    }
    this.#checkEncodings();
    return shareOwner(this.#target, { type: "deleteRange", ...this.#boundsOf(range ?? {}) });
  }

  /**
   * Decodes the entries of the target's iterator: by `fromScan` if it is a plain scan of a database,
   * and otherwise, as in a transaction, by `fromCopy`.
   */
  #source<S, T>(
    base: DatabaseIterator<S>,
    fromScan: (decoder: ScanDecoder<K, V>) => T,
    fromCopy: (entry: S) => T,
  ): IteratorSource<T, K> {
    const seek = (key: K) => base.seek(this.encodeKey(key));
    const close = () => base.close();

    const source = bareSourceOf(base);
    if (source instanceof PairSource || source instanceof KeySource) {
      const { scan } = source;
      const decoder = new ScanDecoder(scan, this.#prefix.length, this.#key, this.#value);
      return { next: () => scan.advance() ? fromScan(decoder) : undefined, seek, close };
    }

    const next = () => {
      const entry = base.nextSync();
      return entry === undefined ? undefined : fromCopy(entry);
    };
    return { next, seek, close };
  }

  #options(options: NamespaceIteratorOptions<K>): IteratorOptions {
    this.#checkEncodings(options);
    const { snapshot, reverse } = options;
    return { ...this.#boundsOf(options), snapshot, reverse };
  }

  /**
   * Iterates over the `[key, value]` entries, in the order of their keys.
   *
   * @example
   * ```ts
   * import { Database } from "@groundwork/std/kv";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = await Database.open(await Deno.makeTempDir());
   * const stock = db.namespace("stock", { keyEncoding: "utf8", valueEncoding: "number" });
   * await stock.put("tea", 3);
   * assertEquals([...stock.iterator({ gte: "t", limit: 10 })], [["tea", 3]]);
   * ```
   */
  iterator(options: NamespaceIteratorOptions<K> = {}): DatabaseIterator<[K, V], K> {
    options = checkOptions("an iterator", options, ITERATOR_RULES, POLICY);
    const base = this.#target.iterator(this.#options(options));
    return new DatabaseIterator(
      this.#source(
        base,
        (decoder): [K, V] => [decoder.key(), decoder.value()],
        ([key, value]): [K, V] => [
          this.#decodeKey(key),
          this.#value.decode(value),
        ],
      ),
      options,
    );
  }

  /**
   * Iterates over the keys in order.
   *
   * @example
   * ```ts
   * import { Database } from "@groundwork/std/kv";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = await Database.open(await Deno.makeTempDir());
   * const stock = db.namespace("stock", { keyEncoding: "utf8", valueEncoding: "number" });
   * await stock.put("tea", 3);
   * assertEquals([...stock.keys({ prefix: "t" })], ["tea"]);
   * ```
   */
  keys(options: NamespaceIteratorOptions<K> = {}): DatabaseIterator<K, K> {
    options = checkOptions("an iterator", options, ITERATOR_RULES, POLICY);
    const base = this.#target.keys(this.#options(options));
    return new DatabaseIterator(
      this.#source(base, (decoder) => decoder.key(), (key) => this.#decodeKey(key)),
      options,
    );
  }

  /**
   * Iterates over the values, in the order of their keys.
   *
   * @example
   * ```ts
   * import { Database } from "@groundwork/std/kv";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = await Database.open(await Deno.makeTempDir());
   * const stock = db.namespace("stock", { keyEncoding: "utf8", valueEncoding: "number" });
   * await stock.put("tea", 3);
   * assertEquals([...stock.values()], [3]);
   * ```
   */
  values(options: NamespaceIteratorOptions<K> = {}): DatabaseIterator<V, K> {
    options = checkOptions("an iterator", options, ITERATOR_RULES, POLICY);
    const base = this.#target.iterator(this.#options(options));
    return new DatabaseIterator(
      this.#source(base, (decoder) => decoder.value(), (entry) => this.#value.decode(entry[1])),
      options,
    );
  }

  /**
   * Yields each later put or delete of a key in a range; those on namespaces inside are not
   * among them. As `Database.watch()`; `TypeError` in a transaction.
   *
   * @example
   * ```ts
   * import { Database } from "@groundwork/std/kv";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = await Database.open(await Deno.makeTempDir());
   * const stock = db.namespace("stock", { keyEncoding: "utf8", valueEncoding: "number" });
   * await using changes = stock.watch();
   * await stock.put("tea", 3);
   * assertEquals((await changes.next()).value.key, "tea");
   * ```
   */
  watch(
    options: NamespaceRange<K> & {
      /** Cancels the operation. @default {none} */
      readonly signal?: AbortSignal | undefined;
    } = {},
  ): AsyncIterableIterator<NamespaceEvent<K, V>> & AsyncDisposable {
    if (!this.#target.watch) throw new TypeError("A transaction cannot be watched");
    options = checkOptions("watch()", options, WATCH_RULES, POLICY);
    this.#checkEncodings();
    const { signal } = options;
    const events = this.#target.watch({
      ...this.#boundsOf(options),
      ...(signal === undefined ? {} : { signal }),
    });
    const decoded = (event: WatchEvent): NamespaceEvent<K, V> => {
      const { sequence } = event;
      const key = this.#decodeKey(event.key);
      return event.type === "delete"
        ? { type: "delete", key, sequence }
        : { type: "put", key, value: this.#value.decode(event.value), sequence };
    };
    const result: AsyncIterableIterator<NamespaceEvent<K, V>> & AsyncDisposable = {
      async next() {
        const { done, value } = await events.next();
        return done ? { done, value: undefined } : { done: false, value: decoded(value) };
      },
      async return() {
        await events.return!();
        return { done: true, value: undefined };
      },
      [Symbol.asyncIterator]: () => result,
      [Symbol.asyncDispose]: () => events[Symbol.asyncDispose](),
    };
    return result;
  }
}

/** The namespace or sublevel `name` of a database, or of the one whose path and root are given. */
export function namespaceOf<K, V>(
  kind: "namespace" | "sublevel",
  target: NamespaceTarget,
  name: string,
  options: NamespaceOptions<unknown, unknown>,
  path: readonly string[] = [],
  root: Uint8Array = EMPTY,
): Namespace<K, V> {
  options = checkOptions(`${kind}()`, options, NAMESPACE_RULES, POLICY);
  const encoding = kind === "namespace" ? "bytes" : "utf8";
  const ownRoot = concat([root, nameBytes(name)]);
  const ownPath = [...path, name];
  const key = codecOf((options.keyEncoding ?? encoding) as Codec<K>);
  const value = codecOf((options.valueEncoding ?? encoding) as Codec<V>);
  if (kind === "sublevel") return new Namespace(target, ownPath, ownRoot, key, value, EMPTY);

  for (const use of usesOf(ownPath, key, value)) encodingsOf(target)?.check(use);
  return new Namespace(target, ownPath, ownRoot, key, value);
}
