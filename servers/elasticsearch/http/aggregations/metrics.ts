/**
 * The aggregations that compute values.
 *
 * `cardinality` and `percentiles` of one index on one server are exact. Otherwise they are exact up
 * to 10,000 different values and 1,000 values in each shard, and beyond that within about 1 % and
 * 0.1 % of the rank.
 */
import { shortestFloat32 } from "../../../../_internal/float_text.ts";
import { datePrinter } from "../../_dates.ts";
import { parseExact } from "../../_exact_json.ts";
import type { FieldFacet } from "../../facet.ts";
import { customFacet, type FacetScope } from "../../facets/runner.ts";
import { FieldValues } from "../../facets/values.ts";
import { printNanos } from "../../fields/nanos.ts";
import { IntList } from "../../storage/packing.ts";
import {
  type AggregationReader,
  type FacetContext,
  javaDouble,
  type Part,
  Source,
  total,
} from "./aggregation.ts";
import { illegal } from "../_failure.ts";
import {
  compareHits,
  hitJson,
  jsonValue,
  type RankedHit,
  readHitOptions,
  scoreJson,
  showObjectSource,
  sortFor,
  type SortKey,
  sortValueOf,
} from "../_hits.ts";
import { numberPrinter } from "./number_format.ts";
import { type Json, readAll, Reader } from "../_reader.ts";

/** The sizes of samples. Up to them results are exact, and beyond them within about 1 % and 0.1 %. */
const HASHES = 10_000, RANKS = 1_000;
const STATS = ["count", "min", "max", "avg", "sum"];
export const PERCENTS = [1, 5, 25, 50, 75, 95, 99];

function statsOf(parts: Part[]) {
  const count = total(parts, "count"), sum = total(parts, "sum");
  const extreme = (name: "min" | "max") =>
    count === 0 ? null : Math[name](...parts.flatMap(({ result }) => result[name] ?? []));
  return { count, min: extreme("min"), max: extreme("max"), avg: count ? sum / count : null, sum };
}

export function spreadOf(parts: Part[], sigma: number): Json {
  const { count, sum, avg } = statsOf(parts), squares = total(parts, "sumOfSquares");
  const variance = (divisor: number) =>
    divisor > 0 ? Math.max(0, (squares - sum * sum / count) / divisor) : null;
  const deviation = (divisor: number) => divisor > 0 ? Math.sqrt(variance(divisor)!) : null;
  const bound = (sign: number, divisor: number) =>
    divisor > 0 ? avg! + sign * sigma * deviation(divisor)! : null;
  const kinds = [["", count], ["_population", count], ["_sampling", count - 1]] as const;
  // A sample of one has no spread.
  const each = (name: string, compute: (divisor: number) => number | null) =>
    Object.fromEntries(
      kinds.map((
        [suffix, divisor],
      ) => [name + suffix, compute(divisor) ?? (count > 0 ? "NaN" : null)]),
    );
  return {
    sum_of_squares: count > 0 ? squares : null,
    ...each("variance", variance),
    ...each("std_deviation", deviation),
    std_deviation_bounds: {
      ...each("upper", (divisor) => bound(1, divisor)),
      ...each("lower", (divisor) => bound(-1, divisor)),
    },
  };
}

function numeric(source: Source, kind: string, context: FacetContext) {
  const facet = source.facet(context), type = source.type(context);
  if (type !== "keyword" && type !== "text" && type !== "ip") return facet;
  throw illegal(
    `Field [${source.field}] of type [${type}] is not supported for aggregation [${kind}]`,
  );
}

function single(name: "min" | "max" | "avg" | "sum" | "count"): AggregationReader {
  return (reader) => {
    const source = new Source(reader);
    return {
      facet: (context) => ({
        type: "stats",
        ...name === "count" ? source.facet(context) : numeric(source, name, context),
      }),
      render(parts, context) {
        const value = statsOf(parts)[name], print = name !== "count" && source.printer(context);
        return { value, ...print && value !== null && { value_as_string: print(value) } };
      },
      property: () => name,
    };
  };
}

function stats(isExtended: boolean): AggregationReader {
  return (reader) => {
    const source = new Source(reader), sigma = isExtended ? reader.number("sigma") ?? 2 : 0;
    return {
      facet: (context) => ({ type: "stats", ...numeric(source, reader.owner, context) }),
      render(parts, context) {
        const result: Json = statsOf(parts), print = source.printer(context);
        for (const name of print && result.count ? STATS.slice(1) : []) {
          result[`${name}_as_string`] = print!(result[name] as number);
        }
        return isExtended ? { ...result, ...spreadOf(parts, sigma) } : result;
      },
      property: (metric) => STATS.find((name) => name === metric),
    };
  };
}

/** The sample of each shard holds its lowest hashes, and the density of the lowest of all tells their number. */
function distinctOf(parts: Part[]): number {
  const hashes = Float64Array.from(new Set(parts.flatMap(({ result }) => result.sample!))).sort();
  if (parts.every(({ result }) => result.count! <= HASHES)) return hashes.length;
  return Math.round((HASHES - 1) / hashes[HASHES - 1]!);
}

/** Percentiles of the shards' samples, in which each value stands for an equal share of its shard's. */
function percentilesOf(parts: Part[], percents: number[]): (number | null)[] {
  const counted = parts
    .flatMap(({ result: { count, sample = [] } }) =>
      sample.map((value) => [value, count! / sample.length] as const)
    )
    .sort((one, other) => one[0] - other[0]);
  const count = total(parts, "count");
  const valueAt = (rank: number) => counted.find((entry) => (rank -= entry[1]) < 0)![0];
  return percents.map((percent) => {
    if (count === 0) return null;
    const rank = percent / 100 * (count - 1), below = valueAt(Math.floor(rank));
    return below + (valueAt(Math.ceil(rank)) - below) * (rank % 1);
  });
}

function valuesFor(scope: FacetScope, facet: FieldFacet): FieldValues {
  scope.requireInScope(facet.field);
  if (scope.context.computed?.get(facet.field)?.needsScores) scope.keepScores();
  return new FieldValues(scope.context, facet);
}

/** The result of its facet has the weighted values as its `sum`, and the weights as its `count`. */
const readWeightedAverage: AggregationReader = (reader) => {
  const [value, weight] = ["value", "weight"].map((name) =>
    reader.inner(name, (options) => new Source(options)) ?? reader.missing(name)
  ) as [Source, Source];
  const format = reader.string("format");
  reader.ignore("value_type");
  return {
    facet(context) {
      const facets = [value, weight].map((source) => numeric(source, reader.owner, context));
      return customFacet((scope) => {
        const [values, weights] = facets.map((facet) => valuesFor(scope, facet));
        return (documents) => {
          const result = { sum: 0, count: 0 };
          for (const [index, docs] of documents.entries()) {
            const weighed = new IntList();
            const factors = weights!.read(index, docs, undefined, weighed);
            const byDoc = new Map(Array.from(weighed.view(), (doc, at) => [doc, factors[at]!]));
            if (byDoc.size < factors.length) {
              throw illegal("Encountered more than one weight for a single document.");
            }
            const owners = new IntList();
            for (
              const [at, number] of values!.read(index, weighed.view(), undefined, owners).entries()
            ) {
              const factor = byDoc.get(owners.values[at]!)!;
              result.sum += number * factor;
              result.count += factor;
            }
          }
          return result;
        };
      });
    },
    render(parts) {
      const value = total(parts, "count") === 0
        ? null
        : total(parts, "sum") / total(parts, "count");
      const isPrinted = format !== undefined && value !== null;
      return { value, ...isPrinted && { value_as_string: numberPrinter(format)(value) } };
    },
  };
};

/** The rank of a number is the share of the values below it, and half of those that equal it. */
const readPercentileRanks: AggregationReader = (reader) => {
  const source = new Source(reader);
  const isKeyed = reader.boolean("keyed") ?? true;
  const keys = (reader.values("values") ?? reader.missing("values")).map(Number).sort((a, b) =>
    a - b
  );
  if (keys.length === 0 || keys.some(Number.isNaN)) {
    throw reader.error("[values] must have numbers");
  }
  return {
    facet(context) {
      const facet = numeric(source, reader.owner, context);
      return customFacet((scope) => {
        const values = valuesFor(scope, facet);
        return (documents) => {
          const numbers = documents.map((docs, index) => values.read(index, docs));
          const below = (key: number) =>
            numbers.reduce(
              (sum, part) => part.reduce((sum, one) => sum + (1 + Math.sign(key - one)) / 2, sum),
              0,
            );
          return {
            count: numbers.reduce((sum, { length }) => sum + length, 0),
            values: keys.map(below),
          };
        };
      });
    },
    render(parts) {
      const count = total(parts, "count");
      const pairs = keys.map((key, at) => {
        const below = parts.reduce((sum, { result }) => sum + result.values![at]!, 0);
        return { key, value: count === 0 ? null : 100 * below / count };
      });
      return percentilesJson(pairs, isKeyed);
    },
    typeName: () => "tdigest_percentile_ranks",
  };
};

function percentilesJson(pairs: { key: number; value: number | null }[], isKeyed: boolean): Json {
  if (!isKeyed) return { values: pairs };
  return { values: Object.fromEntries(pairs.map(({ key, value }) => [javaDouble(key), value])) };
}

function metricOf({ hit, shard }: RankedHit, { sort }: SortKey, at: number): unknown {
  const value = sortValueOf({ hit, shard }, sort, at);
  const { type, format, nanos } = shard.fields[sort.field] ?? {};
  if (value === null) return null;
  if (nanos) return printNanos(BigInt(value), format);
  if (type === "date") return datePrinter(format)(Number(value));
  return jsonValue(type === "float" ? shortestFloat32(Number(value)) : value, type);
}

/** The metrics are read as further keys of the sort. */
const readTopMetrics: AggregationReader = (reader) => {
  const names = (reader.list("metrics") ?? reader.missing("metrics")).map((json) =>
    readAll("metrics", json, (metric) => metric.string("field") ?? metric.missing("field"))
  );
  const [first, second] = reader.list("sort") ?? reader.missing("sort");
  if (second !== undefined) throw reader.error("supports only one [sort]");
  const metrics = names.map((name) => ({ [name]: { unmapped_type: "keyword" } }));
  const { sort } = readHitOptions(new Reader(reader.owner, { sort: [first, ...metrics] }));
  const limit = reader.integer("size", 1) ?? 1;
  return {
    facet: (context) => ({ type: "hits", limit, sort: sortFor(sort, context) }),
    render(parts) {
      const top = rankedHits(parts, sort).slice(0, limit).map((ranked) => {
        const [key, ...values] = sort.map((one, at) => metricOf(ranked, one, at));
        return {
          sort: [key],
          metrics: Object.fromEntries(names.map((name, at) => [name, values[at]])),
        };
      });
      return { top: top.filter(({ sort: [key] }) => key !== null) };
    },
  };
};

function rankedHits(parts: Part[], sort: SortKey[]): RankedHit[] {
  const ranked = parts.flatMap(({ shard, result: { hits = [] } }) =>
    hits.map((hit) => ({ hit, shard, tiebreak: hit.sequence }))
  );
  return parts.length > 1 ? ranked.sort(compareHits(sort)) : ranked;
}

export const METRIC_AGGREGATIONS: Readonly<Record<string, AggregationReader>> = {
  min: single("min"),
  max: single("max"),
  avg: single("avg"),
  sum: single("sum"),
  value_count: single("count"),
  stats: stats(false),
  extended_stats: stats(true),
  weighted_avg: readWeightedAverage,
  percentile_ranks: readPercentileRanks,
  top_metrics: readTopMetrics,
  cardinality(reader) {
    const source = new Source(reader);
    return {
      facet: (context) => ({
        type: "cardinality",
        ...source.facet(context),
        ...context.isMerged && { sampleSize: HASHES },
      }),
      render: (parts, { isMerged }) => ({
        value: isMerged ? distinctOf(parts) : total(parts, "count"),
      }),
      property: () => "count",
    };
  },
  percentiles(reader) {
    const source = new Source(reader), isKeyed = reader.boolean("keyed") ?? true;
    const percents = (reader.values("percents")?.map(Number) ?? PERCENTS).toSorted((a, b) => a - b);
    if (!percents.every((percent) => percent >= 0 && percent <= 100)) {
      throw reader.error("[percents] must be from 0 to 100");
    }
    return {
      facet: (context) => ({
        type: "percentiles",
        percents,
        ...numeric(source, "percentiles", context),
        ...context.isMerged && { sampleSize: RANKS },
      }),
      render(parts, { isMerged }) {
        const values = isMerged ? percentilesOf(parts, percents) : parts[0]?.result.values;
        const pairs = percents.map((key, at) => ({ key, value: values?.[at] ?? null }));
        return percentilesJson(pairs, isKeyed);
      },
      typeName: () => "tdigest_percentiles",
    };
  },
  top_hits(reader) {
    const options = readHitOptions(reader), from = reader.integer("from") ?? 0;
    const limit = from + (reader.integer("size", 1) ?? 3);
    return {
      facet: (context) => ({
        type: "hits",
        limit,
        ...options.sort.length > 0 && { sort: sortFor(options.sort, context) },
      }),
      render(parts) {
        const ranked = rankedHits(parts, options.sort);
        const hits = ranked.slice(from, limit).map((one) => {
          const { nested } = one.hit;
          if (!nested) return parseExact(hitJson(one, options));
          const hit = { ...one.hit };
          showObjectSource(hit, nested.path, options.source);
          return parseExact(hitJson({ ...one, hit }, { ...options, source: true }));
        });
        const best = options.sort.length === 0 ? scoreJson(ranked[0]?.hit.score ?? null) : null;
        const count = { value: total(parts, "count"), relation: "eq" };
        return { hits: { total: count, max_score: best, hits } };
      },
    };
  },
};
