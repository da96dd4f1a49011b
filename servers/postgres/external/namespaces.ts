// `kv` namespaces as tables. Filters on the key become the range that is read.
import { Buffer } from "node:buffer";
import { codecs } from "../../../kv/internal.ts";
import type { Codec, Namespace, NamespaceRange } from "../../../kv/mod.ts";
import * as t from "../types/mod.ts";
import { type Filter, ordersAlike } from "./source.ts";

type Entry = [key: unknown, value: unknown];
type Encoder = Pick<Namespace<unknown, unknown>, "encodeKey">;
type KeyColumns = string | readonly string[];
type Range = NamespaceRange<unknown>;
type Entries = Encoder & {
  iterator(options: Range & { limit?: number }): Iterable<Entry> | AsyncIterable<Entry>;
};

const BOUNDS = { "=": ["gte", "lte"], "<": ["lt"], "<=": ["lte"], ">": ["gt"], ">=": ["gte"] };
const ORDERED_CODECS: Record<string, Codec<unknown>> = {
  string: codecs.utf8,
  number: codecs.number,
  bigint: codecs.bigint,
  object: codecs.tuple,
};

/** The value of a filter as a key like `sample`, if both have the same order. */
function asKey({ field: { type, typmod }, value }: Filter, sample: unknown): unknown {
  if (typeof sample === "string") {
    return ordersAlike(type, t.text) && typmod < 0 ? value : undefined;
  }
  if (!ordersAlike(type, t.int8)) return undefined;
  if (typeof sample === "bigint") return BigInt(value as bigint);
  return typeof sample === typeof value ? value : undefined;
}

function boundsOf(filters: readonly Filter[], column: string, sample: unknown): Range {
  return Object.fromEntries(filters.flatMap((filter) => {
    const key = filter.field.name === column ? asKey(filter, sample) : undefined;
    return key === undefined ? [] : BOUNDS[filter.operator].map((bound) => [bound, key]);
  }));
}

function tupleRange(
  filters: readonly Filter[],
  columns: readonly string[],
  sample: unknown[],
): Range {
  const prefix: unknown[] = [];
  const extended = (element: unknown) => element === undefined ? undefined : [...prefix, element];
  for (const [i, column] of columns.entries()) {
    const { gt, gte, lt, lte } = boundsOf(filters, column, sample[i]);
    if (gte === undefined || gte !== lte) {
      const last = i === sample.length - 1 ? extended(lte) : undefined;
      return { prefix, gte: extended(gte ?? gt), lt: extended(lt), lte: last };
    }
    prefix.push(gte);
  }
  return { prefix };
}

/** Whether the namespace encodes this key with one of the codecs that preserve order. */
function keepsOrder(entries: Encoder, key: unknown): boolean {
  try {
    const bytes = ORDERED_CODECS[typeof key]!.encode(key);
    return Buffer.compare(entries.encodeKey(key).subarray(-bytes.length), bytes) === 0;
  } catch {
    return false;
  }
}

/** `sample`, the first key, shows which JavaScript types the keys have. */
function rangeOf(
  entries: Encoder,
  sample: unknown,
  columns: KeyColumns,
  filters: readonly Filter[],
): Range {
  if (!keepsOrder(entries, sample)) return {};
  if (typeof columns === "string") return boundsOf(filters, columns, sample);
  return Array.isArray(sample) ? tupleRange(filters, columns, sample) : {};
}

/** The key and the properties of the value, or a column `value` if that is not a plain object. */
function rowOf([key, value]: Entry, columns: KeyColumns): object {
  const isPlain = value && Object.getPrototypeOf(value) === Object.prototype;
  if (typeof columns !== "string" && !Array.isArray(key)) {
    throw new TypeError("the key is not a tuple");
  }
  const parts = typeof columns === "string"
    ? { [columns]: key }
    : Object.fromEntries(columns.map((name, i) => [name, (key as unknown[])[i]]));
  // The key comes first, and wins over a property of the same name.
  return { ...parts, ...isPlain ? value : { value }, ...parts };
}

/** A row for each entry: at once from a folder, and asynchronously from a cluster. */
export function rowsOfNamespace(
  entries: Entries,
  columns: KeyColumns,
  filters: readonly Filter[] = [],
): Iterable<object> | AsyncIterable<object> {
  const rest = ([sample]: Entry) => entries.iterator(rangeOf(entries, sample, columns, filters));
  function* now(): Generator<object> {
    const [first] = entries.iterator({ limit: 1 }) as Iterable<Entry>;
    for (const entry of first ? rest(first) as Iterable<Entry> : []) yield rowOf(entry, columns);
  }
  async function* later(): AsyncGenerator<object> {
    for await (const first of entries.iterator({ limit: 1 })) {
      for await (const entry of rest(first)) yield rowOf(entry, columns);
    }
  }
  const probe = entries.iterator({ limit: 0 });
  (probe as Partial<Disposable>)[Symbol.dispose]?.();
  return Symbol.iterator in probe ? now() : later();
}
