/** A namespace as a program's function sees it. */
import { describeType, type EncodingUse, toEpochMs } from "../../kv/internal.ts";
import {
  type DatabaseIterator,
  DatabaseOptionsError,
  EncodingError,
  LimitError,
  type Namespace,
  type NamespaceRange,
} from "../../kv/mod.ts";
import { RaftError } from "../errors.ts";
import type { EncodingRecords } from "./_encodings.ts";
import type { Opened } from "./_namespaces.ts";
import type { Scope } from "./_transaction.ts";
import type { Expiry, NamespaceWriter, ScanOptions, StoreIterator } from "./types.ts";

/** The methods of every format. A command before format 4 that asks for more fails, as it did when it was new. */
export class BasicNamespace<K, V> {
  protected readonly scope: Scope;
  readonly #namespace: Namespace<K, V>;
  readonly #records: EncodingRecords;
  readonly #uses: readonly EncodingUse[];

  constructor(scope: Scope, records: EncodingRecords, { namespace, uses }: Opened<K, V>) {
    this.scope = scope;
    this.#namespace = namespace.within(scope);
    this.#records = records;
    this.#uses = scope.isGuarded ? uses : [];
    this.checked();
  }

  /** Runs before each use, since the command may have opened the namespace with other encodings too. */
  protected checked(): Namespace<K, V> {
    this.#records.check(this.scope, this.#uses, this.#isEmpty);
    return this.#namespace;
  }

  readonly #isEmpty = (): boolean => {
    const { from, to } = this.#namespace.deleteRangeOperation();
    using keys = this.scope.keys({ from, to });
    return keys.nextSync() === undefined;
  };

  get(key: K): V | undefined {
    return this.checked().getSync(key);
  }

  has(key: K): boolean {
    return this.checked().hasSync(key);
  }

  iterator(options?: ScanOptions<K>): IterableIterator<[K, V]> {
    if (options && "prefix" in options && options.prefix === undefined) {
      throw new DatabaseOptionsError("The prefix of a scan is undefined");
    }
    return this.checked().iterator(options)[Symbol.iterator]();
  }

  put(key: K, value: V, expiry?: Expiry): void {
    this.write(key, value, () => expiry && this.scope.expiryOf(expiry));
  }

  /** Sets a key until a time of the log, which is asked for once the key and the value have passed. */
  protected write(key: K, value: V, findExpiry: () => number | undefined): void {
    const operation = this.checked().putOperation(key, value);
    this.scope.writable(operation.key);
    const expires = findExpiry();

    this.#records.note(this.scope, this.#uses);
    const isOver = expires !== undefined && expires <= this.scope.progress.timeMs;
    if (isOver) this.scope.delete(operation.key);
    else this.scope.put(operation.key, operation.value, expires);
  }

  delete(key: K): void {
    this.scope.delete(this.checked().encodeKey(key));
  }

  deleteRange(range: NamespaceRange<K>): void {
    if (range === undefined) {
      throw new RaftError("invalid_argument", "deleteRange() needs a range; `{}` means all keys");
    }

    // Key by key, so that a range too large for one batch fails the command, and not its commit.
    const { from, to } = this.checked().deleteRangeOperation(range);
    this.scope.writable();
    for (const key of this.scope.keys({ from, to })) this.scope.delete(key);
  }
}

type Numeric = number | bigint;

/** Makes `next()` synchronous, like all else in a transaction. */
function synchronous<Item, K>(base: DatabaseIterator<Item, K>): StoreIterator<Item, K> {
  return Object.assign(base[Symbol.iterator](), {
    nextSync: () => base.nextSync(),
    nextMany: (count: number) => base.nextMany(count),
    toArray: () => base.toArray(),
    map: <U>(transform: (item: Item, index: number) => U) => base.map(transform),
    filter: (test: (item: Item, index: number) => unknown) => base.filter(test),
    seek: (key: K) => base.seek(key),
    close: () => base.close(),
    [Symbol.dispose]: () => base.close(),
  });
}

export class ScopedNamespace<K, V> extends BasicNamespace<K, V> implements NamespaceWriter<K, V> {
  getMany(keys: readonly K[]): (V | undefined)[] {
    return this.checked().getManySync(keys);
  }

  override iterator(options?: ScanOptions<K>): StoreIterator<[K, V], K> {
    return synchronous(this.checked().iterator(options));
  }

  keys(options?: ScanOptions<K>): StoreIterator<K, K> {
    return synchronous(this.checked().keys(options));
  }

  values(options?: ScanOptions<K>): StoreIterator<V, K> {
    return synchronous(this.checked().values(options));
  }

  expires(key: K): number | undefined {
    const endMs = this.scope.expiresSync(this.checked().encodeKey(key));
    return endMs === undefined ? undefined : endMs - this.scope.progress.leadMs;
  }

  override put(key: K, value: V, expiry?: Expiry): void {
    const isDate = expiry?.expires instanceof Date;
    super.put(key, value, isDate ? { ...expiry, expires: toEpochMs(expiry.expires) } : expiry);
  }

  sum(key: K, amount: V & Numeric): V {
    return this.#combine(key, amount, (old) => {
      const sum = (old as number) + (amount as number);
      const isWhole = Number.isInteger(old) && Number.isInteger(amount);
      if (!isWhole || Number.isSafeInteger(sum)) return sum;
      throw new LimitError("sum", Number.MAX_SAFE_INTEGER, Math.abs(sum));
    });
  }

  min(key: K, value: V & Numeric): V {
    return this.#combine(key, value, (old) => old < value ? old : value);
  }

  max(key: K, value: V & Numeric): V {
    return this.#combine(key, value, (old) => old > value ? old : value);
  }

  #combine(key: K, value: Numeric, combine: (old: Numeric) => Numeric): V {
    const old = this.get(key);
    const isNumeric = typeof value === "number" || typeof value === "bigint";
    if (!isNumeric || old !== undefined && typeof old !== typeof value) {
      const kinds = `${old === undefined ? "nothing" : describeType(old)} and ${
        describeType(value)
      }`;
      throw new EncodingError("number", `${kinds} are not two numbers of one kind`);
    }

    const result = (old === undefined ? value : combine(old as Numeric)) as V;
    const endMs = this.scope.expiresSync(this.checked().encodeKey(key));
    this.write(key, result, () => endMs === Infinity ? undefined : endMs);
    return result;
  }
}
