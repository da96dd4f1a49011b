/** How typed keys and values become bytes. `kv` does the encoding, so a folder and a cluster hold the same keys. */
import {
  type Codec,
  codecs,
  type CodecTypes,
  DatabaseOptionsError,
  type Encoding,
  Namespace,
  type NamespaceOptions,
  type NamespaceRange,
  type NamespaceTarget,
} from "../../kv/mod.ts";
import { EMPTY } from "./_keys.ts";
import type { Span } from "./store/contract.ts";

const NO_KEYS: Span = { start: Uint8Array.of(0), end: Uint8Array.of(0) };

function codecOf<T>(encoding: Encoding<unknown> = "bytes"): Codec<T> {
  return (typeof encoding === "string" ? codecs[encoding as keyof CodecTypes] : encoding) as Codec<
    T
  >;
}

export class Layout<K, V> {
  /** Only its methods that encode may be called: it has no database. */
  readonly encoder: Namespace<K, V>;
  readonly #key: Codec<K>;
  readonly #value: Codec<V>;
  readonly #prefixBytes: number;

  constructor(encoder: Namespace<K, V>, key: Codec<K>, value: Codec<V>) {
    this.encoder = encoder;
    this.#key = key;
    this.#value = value;
    this.#prefixBytes = this.spanOf({}).start.length;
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

  decodeKey(key: Uint8Array): K {
    return this.#key.decode(key.subarray(this.#prefixBytes));
  }

  decodeValue(value: Uint8Array): V {
    return this.#value.decode(value);
  }

  spanOf(range: NamespaceRange<K>): Span {
    const bounds = Object.entries(range).filter(([, bound]) => bound !== undefined);
    const { from, to } = this.encoder.deleteRangeOperation(Object.fromEntries(bounds));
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
