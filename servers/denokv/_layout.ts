/** How typed keys and values become bytes. `kv` does the encoding, so a folder and a cluster hold the same keys. */
import {
  type Codec,
  codecs,
  type CodecTypes,
  DatabaseOptionsError,
  type DeleteOperation,
  type DeleteRangeOperation,
  type Encoding,
  Namespace,
  type NamespaceOptions,
  type NamespaceRange,
  type NamespaceTarget,
  type Operation,
  type PutOperation,
  type PutOptions,
} from "../../kv/mod.ts";
import { hasNegativeZero, usesOf, withPlainZero } from "../../kv/internal.ts";
import { type Encodings, recordKeyOf } from "./_encodings.ts";
import { EMPTY } from "./_keys.ts";
import type { Span } from "./store/contract.ts";

const NO_KEYS: Span = { start: Uint8Array.of(0), end: Uint8Array.of(0) };

function codecOf<T>(encoding: Encoding<unknown> = "bytes"): Codec<T> {
  return (typeof encoding === "string" ? codecs[encoding as keyof CodecTypes] : encoding) as Codec<
    T
  >;
}

/** The facts about a namespace's operation that its bytes do not tell. */
export interface Origin {
  readonly encodings: Encodings | undefined;
  /** The key with its -0, under which older versions stored the entry. A write removes it. */
  readonly signedKey?: Uint8Array | undefined;
}

export const ORIGINS: WeakMap<Operation, Origin> = new WeakMap();

/** Returns a bound that also has a stored -0 on the side of 0. At the end of a key, the two are neighbours. */
function beforeZero(bound: unknown): unknown {
  if (!Array.isArray(bound)) return bound;
  const plain = withPlainZero(bound) as unknown[];
  return Object.is(bound.at(-1), -0) ? plain.with(-1, -0) : plain;
}

export class Layout<K, V> {
  /** Set for a namespace whose encodings are recorded. */
  readonly encodings: Encodings | undefined;
  /** Only its methods that encode may be called: it has no database. */
  readonly encoder: Namespace<K, V>;
  readonly #key: Codec<K>;
  readonly #value: Codec<V>;
  readonly #prefixBytes: number;

  constructor(encoder: Namespace<K, V>, key: Codec<K>, value: Codec<V>) {
    this.encoder = encoder;
    this.#key = key;
    this.#value = value;
    const entries = this.spanOf({});
    this.#prefixBytes = entries.start.length;

    const uses = usesOf(encoder.path, key, value);
    if (uses.length > 0) this.encodings = { uses, recordKey: recordKeyOf(encoder.path), entries };
  }

  namespace<Key, Value>(
    name: string,
    options: NamespaceOptions<Encoding<unknown>, Encoding<unknown>>,
  ): Layout<Key, Value> {
    const encoder = this.encoder.namespace(name, options) as Namespace<Key, Value>;
    return new Layout(
      encoder,
      codecOf(options.keyEncoding ?? undefined),
      codecOf(options.valueEncoding ?? undefined),
    );
  }

  /** Whether a key has -0, which stands for 0. Call it once the codec has checked the key's depth. */
  #isSigned(key: unknown): boolean {
    const codec: unknown = this.#key;
    return (codec === codecs.number || codec === codecs.tuple) && hasNegativeZero(key);
  }

  encodeKey(key: K): Uint8Array {
    const encoded = this.encoder.encodeKey(key);
    return this.#isSigned(key) ? this.encoder.encodeKey(withPlainZero(key) as K) : encoded;
  }

  /** Returns the origin of an operation on a key that has been encoded. */
  originOf(key: K): Origin {
    const signedKey = this.#isSigned(key) ? this.encoder.encodeKey(key) : undefined;
    return { encodings: this.encodings, signedKey };
  }

  #onKey<Write extends PutOperation | DeleteOperation>(key: K, operation: Write): Write {
    const origin = this.originOf(key);
    if (origin.signedKey !== undefined) operation = { ...operation, key: this.encodeKey(key) };
    ORIGINS.set(operation, origin);
    return operation;
  }

  putOperation(key: K, value: V, options?: PutOptions): PutOperation {
    return this.#onKey(key, this.encoder.putOperation(key, value, options));
  }

  deleteOperation(key: K): DeleteOperation {
    return this.#onKey(key, this.encoder.deleteOperation(key));
  }

  deleteRangeOperation(range?: NamespaceRange<K>): DeleteRangeOperation {
    const operation = this.#rangeOf(range);
    ORIGINS.set(operation, { encodings: this.encodings });
    return operation;
  }

  #rangeOf(range: NamespaceRange<K> | undefined): DeleteRangeOperation {
    const asGiven = this.encoder.deleteRangeOperation(range);
    const bounds = Object.entries(range ?? {});
    if (!bounds.some(([, bound]) => this.#isSigned(bound))) return asGiven;

    const encode = (plainBounds: readonly string[]) =>
      this.encoder.deleteRangeOperation(Object.fromEntries(
        bounds.map((
          [name, bound],
        ) => [name, plainBounds.includes(name) ? withPlainZero(bound) : beforeZero(bound)]),
      ));
    // A prefix begins before the zeros, and ends behind them.
    return { ...encode(["gt", "lte"]), to: encode(["gt", "lte", "prefix"]).to };
  }

  decodeKey(key: Uint8Array): K {
    return this.#key.decode(key.subarray(this.#prefixBytes));
  }

  decodeValue(value: Uint8Array): V {
    return this.#value.decode(value);
  }

  spanOf(range: NamespaceRange<K>): Span {
    const bounds = Object.entries(range).filter(([, bound]) => bound !== undefined);
    const { from, to } = this.#rangeOf(Object.fromEntries(bounds));
    return spanOf(from, to);
  }
}

/** The keys from `from` up to `to`. In a span, an empty end stands for `undefined`. */
export function spanOf(from: Uint8Array, to: Uint8Array | undefined): Span {
  return to?.length === 0 ? NO_KEYS : { start: from, end: to ?? EMPTY };
}

/** Refuses other types as `Database` does. */
const AS_GIVEN: Codec<Uint8Array> = {
  name: "bytes",
  encode(value) {
    if (value instanceof Uint8Array) return value;
    throw new DatabaseOptionsError(
      "Keys and values are Uint8Arrays; `namespace()` takes other types",
    );
  },
  decode: (bytes) => codecs.bytes.decode(bytes),
};

/** All keys, as bytes. */
export const BYTES: Layout<Uint8Array, Uint8Array> = new Layout(
  new Namespace({} as NamespaceTarget, [], EMPTY, AS_GIVEN, AS_GIVEN, EMPTY),
  AS_GIVEN,
  AS_GIVEN,
);
