// `kv` namespaces as tables. Filters on the key become the range that is read.
import { Buffer } from "node:buffer";
import { type Codec, codecs, type Namespace, type NamespaceRange } from "../../../kv/mod.ts";
import * as t from "../types/mod.ts";
import { type Filter, ordersAlike } from "./source.ts";

type Entries = Pick<Namespace<unknown, unknown>, "iterator" | "encodeKey">;
type KeyColumns = string | readonly string[];
type Range = NamespaceRange<unknown>;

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
function keepsOrder(entries: Entries, key: unknown): boolean {
  try {
    const bytes = ORDERED_CODECS[typeof key]!.encode(key);
    return Buffer.compare(entries.encodeKey(key).subarray(-bytes.length), bytes) === 0;
  } catch {
    return false;
  }
}

/** The first key shows which JavaScript types the keys have. */
function rangeOf(entries: Entries, columns: KeyColumns, filters: readonly Filter[]): Range {
  const [[sample] = []] = entries.iterator({ limit: 1 });
  if (!keepsOrder(entries, sample)) return {};
  if (typeof columns === "string") return boundsOf(filters, columns, sample);
  return Array.isArray(sample) ? tupleRange(filters, columns, sample) : {};
}

/** Each entry as its key and the properties of its value, or a column `value` if that is not a plain object. */
export function* rowsOfNamespace(
  entries: Entries,
  columns: KeyColumns,
  filters: readonly Filter[] = [],
): Generator<object> {
  for (const [key, value] of entries.iterator(rangeOf(entries, columns, filters))) {
    const isPlain = value && Object.getPrototypeOf(value) === Object.prototype;
    if (typeof columns !== "string" && !Array.isArray(key)) {
      throw new TypeError("the key is not a tuple");
    }
    const parts = typeof columns === "string"
      ? { [columns]: key }
      : Object.fromEntries(columns.map((name, i) => [name, (key as unknown[])[i]]));
    // The key comes first, and wins over a property of the same name.
    yield { ...parts, ...isPlain ? value : { value }, ...parts };
  }
}
