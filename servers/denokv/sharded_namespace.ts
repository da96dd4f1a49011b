import {
  type DeleteOperation,
  type DeleteRangeOperation,
  type Encoded,
  type Encoding,
  EncodingError,
  LimitError,
  type NamespaceOptions,
  type NamespaceRange,
  type PutOperation,
  type PutOptions,
  type WriteOptions,
} from "../../kv/mod.ts";
import { findRangeToClear, startWrite } from "../../kv/internal.ts";
import { type Access, checkWriteOptions } from "./_access.ts";
import { successor } from "./_keys.ts";
import type { Layout } from "./_layout.ts";
import { ShardedReader } from "./sharded_reader.ts";

type Amount = number | bigint;

/** Returns the same namespace on other access. */
export let within: <K, V>(
  namespace: ShardedNamespace<K, V>,
  access: Access,
) => ShardedNamespace<K, V>;

/** Typed keys and values under a name, with the encodings and the stored form of `kv`'s `Namespace`. */
export class ShardedNamespace<K, V> extends ShardedReader<K, V> {
  /** Its name, after those of the namespaces around it. */
  readonly path: readonly string[];
  readonly #access: Access;
  readonly #layout: Layout<K, V>;

  /** @internal */
  constructor(access: Access, layout: Layout<K, V>) {
    super(access, layout);
    this.path = layout.encoder.path;
    this.#access = access;
    this.#layout = layout;
  }

  /** Returns a namespace inside this one. */
  namespace<KE extends Encoding<unknown> = "bytes", VE extends Encoding<unknown> = "bytes">(
    name: string,
    options: NamespaceOptions<KE, VE> = {},
  ): ShardedNamespace<Encoded<KE>, Encoded<VE>> {
    return new ShardedNamespace(this.#access, this.#layout.namespace(name, options));
  }

  /** Stores a value, with `ttlMs` or `expires` for a limited time. */
  put(key: K, value: V, options?: PutOptions): Promise<void> {
    return startWrite(
      this.#access,
      () => this.#access.write([this.putOperation(key, value, options)]),
    );
  }

  /** Removes a key. */
  delete(key: K, options?: WriteOptions): Promise<void> {
    return startWrite(this.#access, () => {
      checkWriteOptions(options);
      return this.#access.write([this.deleteOperation(key)]);
    });
  }

  /** Removes the keys of a range in one transaction, whose limits apply. */
  deleteRange(range: NamespaceRange<K>, options?: WriteOptions): Promise<void> {
    return startWrite(this.#access, () => {
      checkWriteOptions(options);
      return this.#access.write([this.deleteRangeOperation(range)]);
    });
  }

  /**
   * Removes all its keys and those of the namespaces inside it, in one transaction. With a bound, it
   * does what {@linkcode ShardedNamespace.deleteRange} does.
   */
  clear(options?: NamespaceRange<K> & WriteOptions): Promise<void> {
    return startWrite(this.#access, () => {
      const range = findRangeToClear<NamespaceRange<K>>(options);
      if (range !== undefined) return this.#access.write([this.deleteRangeOperation(range)]);

      const from = this.deleteRangeOperation().from.subarray(0, -1);
      return this.#access.write([{
        type: "deleteRange",
        from,
        to: successor(from).fill(0xff, -1),
      }]);
    });
  }

  /** Adds to a number atomically, and returns the result. A missing key counts as zero. */
  sum(key: K, amount: V & (number | bigint), options?: WriteOptions): Promise<V> {
    return this.#combine(key, amount, options, (a, b) => {
      const total = (a as number) + (b as number);
      if (Number.isInteger(a) && Number.isInteger(b) && !Number.isSafeInteger(total)) {
        throw new LimitError("sum", Number.MAX_SAFE_INTEGER, Math.abs(total));
      }
      return total;
    });
  }

  /** Stores the smaller of two numbers atomically, and returns it. */
  min(key: K, value: V & (number | bigint), options?: WriteOptions): Promise<V> {
    return this.#combine(key, value, options, (a, b) => b < a ? b : a);
  }

  /** Stores the greater of two numbers atomically, and returns it. */
  max(key: K, value: V & (number | bigint), options?: WriteOptions): Promise<V> {
    return this.#combine(key, value, options, (a, b) => b > a ? b : a);
  }

  #combine(
    key: K,
    amount: V & Amount,
    options: WriteOptions | undefined,
    combine: (old: Amount, amount: Amount) => Amount,
  ): Promise<V> {
    let result: V = amount;
    const change = (stored: Uint8Array | undefined): Uint8Array => {
      const old = stored === undefined ? amount : this.#layout.decodeValue(stored);
      const kinds = `${typeof old} and ${typeof amount}`;
      if (kinds !== "number and number" && kinds !== "bigint and bigint") {
        throw new EncodingError("number", `${kinds} are not two numbers of one kind`);
      }
      result = stored === undefined ? amount : combine(old as Amount, amount) as V;
      return this.putOperation(key, result).value;
    };
    return startWrite(this.#access, () => {
      checkWriteOptions(options);
      const encoded = this.encodeKey(key);
      return this.#access.update(encoded, change, this.#layout.originOf(key)).then(() => result);
    });
  }

  /** Returns a put for `write()`. */
  putOperation(key: K, value: V, options?: PutOptions): PutOperation {
    return this.#layout.putOperation(key, value, options);
  }

  /** Returns a deletion for `write()`. */
  deleteOperation(key: K): DeleteOperation {
    return this.#layout.deleteOperation(key);
  }

  /** Returns the deletion of a range for `write()`. */
  deleteRangeOperation(range?: NamespaceRange<K>): DeleteRangeOperation {
    return this.#layout.deleteRangeOperation(range);
  }

  static {
    within = (namespace, access) => new ShardedNamespace(access, namespace.#layout);
  }
}
