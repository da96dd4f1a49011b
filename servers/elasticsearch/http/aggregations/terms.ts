/** The `terms` aggregation, and the order of buckets. */
import type { TermsFacet } from "../../facet.ts";
import { defined } from "../../query_string/leaves.ts";
import type { FieldType, FieldValue, QueryValue } from "../../schema.ts";
import {
  type AggregationReader,
  ALL_VALUES,
  byKey,
  countBucket,
  facetsOf,
  type Level,
  type Part,
  pipe,
  renderBucket,
  type RenderContext,
  Source,
  total,
  valueAt,
} from "./aggregation.ts";
import { illegal } from "../_failure.ts";
import { compareValues, jsonValue } from "../_hits.ts";
import { isObject, type Json, Reader } from "../_reader.ts";

export type Order = { path: string; descending: boolean }[];

export function readOrder(reader: Reader): Order | undefined {
  return reader.list("order")?.flatMap((item) => {
    const criteria = new Reader("order", item);
    return criteria.unread().map((path) => ({
      path,
      descending: criteria.choice(path, "asc", "desc") === "desc",
    }));
  });
}

/** Orders rendered buckets. Those without a value come last, and ties are ordered by key. */
export function compareBuckets(order: Order, type?: FieldType): (one: Json, other: Json) => number {
  return (one, other) => {
    const byKeys = () => compareValues(one.key as QueryValue, other.key as QueryValue, type);
    for (const { path, descending } of order) {
      if (path === "_key") return descending ? -byKeys() : byKeys();
      const left = valueAt(one, path), right = valueAt(other, path);
      if (left === right) continue;
      if (left === null || right === null) return left === null ? 1 : -1;
      return descending ? right - left : left - right;
    }
    return byKeys();
  };
}

/** Returns the order for a facet, unless only rendering computes one of its values. */
function facetOrder(order: Order, level: Level): TermsFacet["order"] {
  const criteria = order.flatMap<NonNullable<TermsFacet["order"]>[0]>(({ path, descending }) => {
    if (path === "_count" || path === "_key") return { by: path.slice(1) as "key", descending };
    const at = level.aggregations.findIndex(({ name }) =>
      path.startsWith(name) && /^(?:$|[.>[])/.test(path.slice(name.length))
    );
    const { name, inner } = level.aggregations[at] ?? {};
    if (!inner) throw illegal(`Invalid aggregation order path [${path}]: it names no aggregation`);
    const rest = path.slice(name!.length);
    const property = !/^[>[]/.test(rest) && inner.property?.(rest.slice(1) || undefined);
    return property ? { by: [`${at}`, property], descending } : [];
  });
  return criteria.length === order.length ? criteria : undefined;
}

export function readSelection(reader: Reader, name: string): QueryValue[] | string | undefined {
  return typeof reader.json[name] === "string" ? reader.string(name) : reader.values(name);
}

function readPartition(reader: Reader): TermsFacet["partition"] {
  const index = reader.integer("partition") ?? reader.missing("partition");
  const count = reader.integer("num_partitions", index + 1) ?? reader.missing("num_partitions");
  return { index, count };
}

/** The members of a bucket that show its value. */
export function keyJson(value: FieldValue, source: Source, context: RenderContext): Json {
  const key = typeof value === "boolean" ? Number(value) : value;
  const print = source.printer(context);
  return { key: jsonValue(key, source.type(context)), ...print && { key_as_string: print(key) } };
}

export function termsTypeOf(source: Source, context: RenderContext): string {
  const type = source.type(context) ?? "keyword";
  if (/keyword|text|ip/.test(type)) return "sterms";
  return /float|double/.test(type) ? "dterms" : "lterms";
}

export const readTerms: AggregationReader = (reader, level) => {
  const source = new Source(reader), size = reader.integer("size", 1) ?? 10;
  const shardSize = Math.max(size, reader.integer("shard_size", -1) ?? Math.ceil(size * 1.5 + 10));
  const minCount = reader.integer("min_doc_count") ?? 1;
  const order = readOrder(reader) ?? [{ path: "_count", descending: true }];
  const partition = isObject(reader.json.include)
    ? reader.inner("include", readPartition)
    : undefined;
  const include = partition ? undefined : readSelection(reader, "include");
  const exclude = readSelection(reader, "exclude");
  const [{ path: first, descending } = { path: "_key" }] = order;
  const isByCount = first === "_count" && descending;
  reader.ignore("value_type");
  const showsError = reader.boolean("show_term_doc_count_error");
  return {
    facet(context) {
      const { isMerged } = context, native = facetOrder(order, level);
      // Only for these orders is a shard's top a good guess at the top of all.
      const isCut = native && (!isMerged || isByCount || (first === "_key" && minCount <= 1));
      return defined<TermsFacet>({
        type: "terms",
        ...source.facet(context),
        size: !isCut ? ALL_VALUES : isMerged ? Math.min(shardSize, ALL_VALUES) : size,
        minCount: isMerged ? Math.min(minCount, 1) : minCount,
        order: native,
        include,
        exclude,
        partition,
        facets: facetsOf(level, context),
      });
    },
    render(parts, context) {
      const isByValue = order.some(({ path }) => path[0] !== "_");
      const candidates = [...byKey(parts)].map(([value, shares]) => {
        const key = typeof value === "boolean" ? Number(value) : value;
        const head = keyJson(value, source, context);
        // Buckets that are only rendered to be compared do not count against the limit.
        const values = isByValue ? renderBucket(level, shares, { ...context }) : {};
        return { head, shares, rank: { ...values, key, doc_count: total(shares, "count") } };
      }).filter(({ rank }) => rank.doc_count >= minCount);
      const compare = compareBuckets(order, source.type(context));
      const dropped = candidates.sort((one, other) => compare(one.rank, other.rank)).splice(size);
      const cut = parts.filter(({ result }) => context.isMerged && isByCount && result.otherCount);
      /** The most that the shards which have not sent a share can have. */
      const errorOf = (shares: Part[]) =>
        cut.filter(({ shard }) => !shares.some((share) => share.shard === shard))
          .reduce((sum, { result }) => sum + (result.buckets!.at(-1)?.count ?? 0), 0);
      const buckets = candidates.map(({ head, shares }) => {
        countBucket(context);
        const error = showsError && { doc_count_error_upper_bound: errorOf(shares) };
        return { ...head, ...error, ...renderBucket(level, shares, context) };
      });
      return {
        doc_count_error_upper_bound: errorOf([]),
        sum_other_doc_count: dropped
          .reduce((sum, { rank }) => sum + rank.doc_count, total(parts, "otherCount")),
        buckets: pipe(level, buckets, context),
      };
    },
    typeName: (context) => termsTypeOf(source, context),
  };
};
