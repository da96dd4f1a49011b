/** The `composite` aggregation: pages of all combinations of some fields' values, from facets inside facets. */
import type { Facet, HistogramFacet } from "../facet.ts";
import { defined } from "../query_string/_leaves.ts";
import type { QueryValue } from "../schema.ts";
import {
  type AggregationReader,
  ALL_VALUES,
  byKey,
  countBucket,
  type FacetContext,
  facetsOf,
  innerParts,
  type Part,
  pipe,
  renderBucket,
  type RenderContext,
  Source,
} from "./_aggregation.ts";
import { unsupported } from "./_failure.ts";
import { compareValues, jsonValue } from "./_hits.ts";
import { readDateInterval } from "./_range_aggregations.ts";
import { dictionary, type Json, readAll, Reader } from "./_reader.ts";

/** Each source is a level of facets. */
const MAX_SOURCES = 20;

function readSource(json: unknown) {
  const [name, body] = new Reader("sources", json).only("source");
  const [kind, options] = new Reader(name, body).only("type of source");
  if (!/^(?:terms|(?:date_)?histogram)$/.test(kind)) throw unsupported(`the source [${kind}]`);
  return readAll(kind, options, (reader) => {
    reader.choice("missing_bucket", "false");
    const interval = kind === "date_histogram"
      ? readDateInterval(reader)
      : kind === "histogram"
      ? reader.number("interval") ?? reader.missing("interval")
      : undefined;
    const sign = reader.choice("order", "asc", "desc") === "desc" ? -1 : 1;
    return { name, interval, sign, source: new Source(reader), hasFormat: "format" in reader.json };
  });
}

export const readComposite: AggregationReader = (reader, level) => {
  const sources = (reader.array("sources") ?? []).map(readSource);
  if (sources.length === 0) reader.missing("sources");
  if (sources.length > MAX_SOURCES) throw reader.error(`allows at most ${MAX_SOURCES} [sources]`);
  const size = reader.integer("size", 1) ?? 10;
  const after = reader.inner(
    "after",
    (key) => sources.map(({ name }) => key.value(name) ?? key.missing(name)),
  );

  const facetAt = (depth: number, context: FacetContext): Facet => {
    const { source, interval } = sources[depth]!, { timeZone } = source;
    const facets = depth + 1 < sources.length
      ? { 0: facetAt(depth + 1, context) }
      : facetsOf(level, context);
    const common = { ...source.facet(context), facets };
    if (interval === undefined) return { type: "terms", size: ALL_VALUES, ...common };
    return defined<HistogramFacet>({
      type: "histogram",
      interval,
      timeZone,
      minCount: 1,
      ...common,
    });
  };

  /** `isOnEdge` tells that the keys so far are those of `after`. */
  function* walk(
    parts: Part[],
    keys: [string, QueryValue][],
    isOnEdge: boolean,
    context: RenderContext,
  ): Generator<Json> {
    const { name, source, sign, hasFormat } = sources[keys.length]!, type = source.type(context);
    const given = after?.[keys.length], isLast = keys.length + 1 === sources.length;
    const isText = type === "keyword" || type === "text";
    const edge = isOnEdge && type === "date"
      ? source.parseDate(given!, context)
      : isText
      ? `${given}`
      : given;
    const compare = (one: QueryValue, other: QueryValue) => sign * compareValues(one, other, type);
    for (const [value, shares] of [...byKey(parts)].sort(([one], [other]) => compare(one, other))) {
      const side = isOnEdge ? compare(value, edge!) : 1;
      if (side < 0 || (side === 0 && isLast)) continue;
      const shown = hasFormat ? source.datePrinter(context)(Number(value)) : jsonValue(value, type);
      const longer: typeof keys = [...keys, [name, shown]];
      if (isLast) yield { key: dictionary(longer), ...renderBucket(level, shares, context) };
      else yield* walk(innerParts(shares, 0), longer, side === 0, context);
    }
  }

  return {
    facet: (context) => facetAt(0, context),
    render(parts, context) {
      const buckets: Json[] = [];
      for (const bucket of walk(parts, [], after !== undefined, context)) {
        countBucket(context);
        if (buckets.push(bucket) === size) break;
      }
      return { after_key: buckets.at(-1)?.key, buckets: pipe(level, buckets, context) };
    },
  };
};
