/** `composite` and `multi_terms`: buckets for the combinations of some fields' values. */
import type { CompositeFacet, CompositeSource } from "../../facet.ts";
import { defined } from "../../query_string/leaves.ts";
import type { FieldValue, QueryValue } from "../../schema.ts";
import {
  type AggregationReader,
  ALL_VALUES,
  countBucket,
  facetsOf,
  type Part,
  pipe,
  renderBucket,
  type RenderContext,
  Source,
  total,
} from "./aggregation.ts";
import { unsupported } from "../_failure.ts";
import { compareValues, jsonValue } from "../_hits.ts";
import { readDateInterval, readOffset } from "./ranges.ts";
import { dictionary, type Json, readAll, Reader } from "../_reader.ts";
import { compareBuckets, readOrder } from "./terms.ts";

type Keys = (FieldValue | null)[];

interface Dimension {
  source: Source;
  options: Omit<CompositeSource, "field">;
}

function readSource(json: unknown): Dimension & { name: string; hasFormat: boolean } {
  const [name, body] = new Reader("sources", json).only("source");
  const [kind, given] = new Reader(name, body).only("type of source");
  if (!/^(?:terms|(?:date_)?histogram)$/.test(kind)) throw unsupported(`the source [${kind}]`);
  return readAll(kind, given, (reader) => {
    const source = new Source(reader);
    reader.ignore("value_type");
    const descending = reader.choice("order", "asc", "desc") === "desc";
    const place = reader.choice("missing_order", "default", "first", "last") ?? "default";
    const usual = descending ? "last" : "first";
    const options = defined<Dimension["options"]>({
      descending,
      absent: !reader.boolean("missing_bucket") ? undefined : place === "default" ? usual : place,
      ...kind === "histogram" &&
        { interval: reader.number("interval") ?? reader.missing("interval") },
      ...kind === "date_histogram" &&
        {
          interval: readDateInterval(reader),
          timeZone: source.timeZone,
          offset: readOffset(reader),
        },
    });
    return { name, source, options, hasFormat: "format" in reader.json };
  });
}

/** Collects the shards' shares of each combination, in the order of the sources. */
function combine(parts: Part[], dimensions: Dimension[], context: RenderContext): [Keys, Part[]][] {
  const all = parts.flatMap(({ shard, result: { combinations = [] } }) =>
    combinations.map((result) => ({ shard, result }))
  );
  const compare = (one: Keys, other: Keys): number => {
    for (const [at, { source, options }] of dimensions.entries()) {
      const [left, right] = [one[at]!, other[at]!];
      if (left === right) continue;
      if (left === null || right === null) {
        return (left === null) === (options.absent === "first") ? -1 : 1;
      }
      return (options.descending ? -1 : 1) * compareValues(left, right, source.type(context));
    }
    return 0;
  };
  return [...Map.groupBy(all, ({ result }) => JSON.stringify(result.keys)).values()]
    .map((shares): [Keys, Part[]] => [shares[0]!.result.keys, shares])
    .sort(([one], [other]) => compare(one, other));
}

export const readComposite: AggregationReader = (reader, level) => {
  const sources = (reader.array("sources") ?? []).map(readSource);
  if (sources.length === 0) reader.missing("sources");
  const size = reader.integer("size", 1) ?? 10;
  const after = reader.inner(
    "after",
    (key) =>
      sources.map(({ name, options }): QueryValue | null =>
        key.value(name) ?? (options.absent && name in key.json ? null : key.missing(name))
      ),
  );
  return {
    facet: (context) =>
      defined<CompositeFacet>({
        type: "composite",
        size,
        sources: sources.map(({ source, options }) => ({ ...source.facet(context), ...options })),
        after: after?.map((value, at) => {
          const { source } = sources[at]!;
          const isDate = value !== null && source.type(context) === "date";
          return isDate ? source.parseDate(value, context) : value;
        }),
        facets: facetsOf(level, context),
      }),
    render(parts, context) {
      const buckets = combine(parts, sources, context).slice(0, size).map(([keys, shares]) => {
        countBucket(context);
        const key = dictionary(sources.map(({ name, source, hasFormat }, at) => {
          const value = keys[at]!;
          const print = hasFormat && source.printer(context);
          if (value === null) return [name, null];
          return [name, print ? print(Number(value)) : jsonValue(value, source.type(context))];
        }));
        return { key, ...renderBucket(level, shares, context) };
      });
      return { after_key: buckets.at(-1)?.key, buckets: pipe(level, buckets, context) };
    },
  };
};

export const readMultiTerms: AggregationReader = (reader, level) => {
  const dimensions = (reader.array("terms") ?? reader.missing("terms")).map((json): Dimension => (
    { source: readAll("terms", json, (one) => new Source(one)), options: {} }
  ));
  if (dimensions.length < 2) throw reader.error("requires at least two [terms]");
  const size = reader.integer("size", 1) ?? 10;
  const minCount = reader.integer("min_doc_count", 1) ?? 1;
  const order = readOrder(reader) ?? [{ path: "_count", descending: true }];
  const showsError = reader.boolean("show_term_doc_count_error");
  // Every shard sends all of its combinations, so the counts are exact.
  reader.ignore("shard_size");
  const headOf = (keys: Keys, context: RenderContext): Json => {
    const key = dimensions.map(({ source }, at) =>
      source.printer(context)?.(Number(keys[at])) ?? jsonValue(keys[at]!, source.type(context))
    );
    return {
      key,
      key_as_string: key.join("|"),
      ...showsError && { doc_count_error_upper_bound: 0 },
    };
  };
  return {
    facet: (context) => ({
      type: "composite",
      size: ALL_VALUES,
      sources: dimensions.map(({ source }) => source.facet(context)),
      facets: facetsOf(level, context),
    }),
    render(parts, context) {
      const isByValue = order.some(({ path }) => path[0] !== "_");
      const compare = compareBuckets(order);
      // A combination's place stands for its key.
      const candidates = combine(parts, dimensions, context).map(([keys, shares], key) => {
        const values = isByValue ? renderBucket(level, shares, { ...context }) : {};
        return { keys, shares, rank: { ...values, key, doc_count: total(shares, "count") } };
      }).filter(({ rank }) => rank.doc_count >= minCount);
      const dropped = candidates.sort((one, other) => compare(one.rank, other.rank)).splice(size);
      const buckets = candidates.map(({ keys, shares }) => {
        countBucket(context);
        return { ...headOf(keys, context), ...renderBucket(level, shares, context) };
      });
      return {
        doc_count_error_upper_bound: 0,
        sum_other_doc_count: dropped.reduce((sum, { rank }) => sum + rank.doc_count, 0),
        buckets: pipe(level, buckets, context),
      };
    },
  };
};
