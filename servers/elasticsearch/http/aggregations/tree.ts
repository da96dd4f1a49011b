/** Reads a tree of aggregations. Those whose buckets are queries or scopes are defined here. */
import type { Facet } from "../../facet.ts";
import {
  type Aggregation,
  type AggregationReader,
  countBucket,
  type FacetContext,
  facetsOf,
  innerParts,
  type Level,
  pipe,
  renderBucket,
} from "./aggregation.ts";
import { remarkOn } from "../_classes.ts";
import { readComposite, readMultiTerms } from "./composite.ts";
import { malformed } from "../_failure.ts";
import { GEO_BUCKET_AGGREGATIONS, GEO_METRIC_AGGREGATIONS } from "../fields/geo_aggregations.ts";
import { METRIC_AGGREGATIONS } from "./metrics.ts";
import { PIPELINE_AGGREGATIONS } from "./pipelines.ts";
import { filterOf } from "../_query_dsl.ts";
import { RANGE_AGGREGATIONS } from "./ranges.ts";
import { RARE_AGGREGATIONS } from "./rare.ts";
import { dictionary, isObject, type Json, own, readAll, Reader } from "../_reader.ts";
import { readTerms } from "./terms.ts";

function oneBucket(level: Level, facet: (context: FacetContext) => Facet): Aggregation {
  if (level.parents.length > 0) throw malformed("a pipeline needs a parent with several buckets");
  return {
    facet: (context) => ({ ...facet(context), facets: facetsOf(level, context) }) as Facet,
    render: (parts, context) => renderBucket(level, parts, context),
    property: (metric) => metric === undefined || metric === "doc_count" ? "count" : undefined,
  };
}

const readFilters: AggregationReader = (reader, level) => {
  const given = reader.any("filters") ?? reader.missing("filters"), isNamed = !Array.isArray(given);
  const filters = isNamed
    ? Object.entries(new Reader("filters", given).json).sort(([a], [b]) => a < b ? -1 : 1)
    : Object.entries(given);
  const otherKey = reader.string("other_bucket_key"), isKeyed = reader.boolean("keyed") ?? true;
  const hasOther = reader.boolean("other_bucket") ?? otherKey !== undefined;
  const keys = [...filters.map(([key]) => key), ...hasOther ? [otherKey ?? "_other_"] : []];
  return {
    facet(context) {
      const queries = filters.map(([, json]) => filterOf(json, context));
      if (hasOther) queries.push({ type: "bool", mustNot: [...queries] });
      const facets = facetsOf(level, context);
      const each = queries.map((query, at) => [at, { type: "filter", query, facets }]);
      return { type: "filter", query: { type: "all" }, facets: Object.fromEntries(each) };
    },
    render(parts, context) {
      const all = keys.map((key, at) => {
        countBucket(context);
        return { ...isNamed && { key }, ...renderBucket(level, innerParts(parts, at), context) };
      });
      const buckets = pipe(level, all, context);
      if (!isNamed || !isKeyed) return { buckets };
      return { buckets: dictionary(buckets.map(({ key, ...rest }) => [`${key}`, rest])) };
    },
  };
};

const BUCKET_AGGREGATIONS: Readonly<Record<string, AggregationReader>> = {
  ...RANGE_AGGREGATIONS,
  ...GEO_BUCKET_AGGREGATIONS,
  ...RARE_AGGREGATIONS,
  terms: readTerms,
  composite: readComposite,
  multi_terms: readMultiTerms,
  filters: readFilters,
  filter(reader, level) {
    const json = Object.fromEntries([reader.only("type of query")]);
    return oneBucket(level, (context) => ({ type: "filter", query: filterOf(json, context) }));
  },
  missing(reader, level) {
    const field = reader.string("field") ?? reader.missing("field");
    const json = { bool: { must_not: { exists: { field } } } };
    return oneBucket(level, (context) => ({ type: "filter", query: filterOf(json, context) }));
  },
  global(_, level) {
    const scoped = oneBucket(level, ({ scope }) => ({ type: "filter", query: scope }));
    return {
      facet: (context) => ({ type: "global", facets: { 0: scoped.facet(context) } }),
      render: (parts, context) => scoped.render(innerParts(parts, 0), context),
    };
  },
  nested(reader, level) {
    const path = reader.string("path") ?? reader.missing("path");
    return oneBucket(level, () => ({ type: "nested", path }));
  },
  reverse_nested(reader, level) {
    const path = reader.string("path");
    return oneBucket(level, () => ({ type: "parent", ...path !== undefined && { path } }));
  },
};

/** Reads the `aggs` of a search or of an aggregation. */
export function readLevel(outer: Reader): Level {
  const level: Level = { aggregations: [], siblings: [], parents: [] };
  const all = outer.object("aggs") ?? outer.object("aggregations") ?? {};
  for (const [name, json] of Object.entries(all)) {
    if (/[[\]>]/.test(name)) {
      throw malformed(`Invalid aggregation name [${name}]: it has [, ] or >`);
    }
    const reader = new Reader(name, json), inside = readLevel(reader), meta = reader.object("meta");
    const [kind, body] = reader.only("type of aggregation");
    const pipeline = own(PIPELINE_AGGREGATIONS, kind), bucket = own(BUCKET_AGGREGATIONS, kind);
    const read = bucket ?? own(METRIC_AGGREGATIONS, kind) ?? own(GEO_METRIC_AGGREGATIONS, kind);
    if (!read && !pipeline) {
      throw malformed(
        `Unknown aggregation type [${kind}]: ${remarkOn("aggregation_type", kind)}`,
      );
    }
    if (!bucket && Object.values(inside).some((list) => list.length > 0)) {
      throw malformed(`Aggregator [${name}] of type [${kind}] cannot accept sub-aggregations`);
    }
    readAll(kind, body, (options) => {
      if (read) level.aggregations.push({ name, kind, meta, inner: read(options, inside) });
      else pipeline!(options, name, level);
    });
  }
  return level;
}

/** Puts each result's type in front of its name, as `typed_keys` asks. */
export function withTypedKeys(value: unknown, types: Map<object, string>): unknown {
  if (Array.isArray(value)) return value.map((item) => withTypedKeys(item, types));
  if (!isObject(value)) return value;
  return dictionary(
    Object.entries(value).map(([name, inner]) => {
      const type = types.get(inner as Json);
      return [type ? `${type}#${name}` : name, withTypedKeys(inner, types)];
    }),
  );
}
