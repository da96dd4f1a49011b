/** The aggregations that work on the results of others. */
import { JsonNumber } from "../../_exact_json.ts";
import { asBoolean, asDouble, type Value } from "../../painless/values.ts";
import { javaDouble, type Level, valueAt } from "./aggregation.ts";
import { illegal } from "../_failure.ts";
import { PERCENTS, spreadOf } from "./metrics.ts";
import { numberPrinter } from "./number_format.ts";
import { isObject, type Json, own, readAll, Reader } from "../_reader.ts";
import { readScript } from "../fields/scripts.ts";
import { compareBuckets } from "./terms.ts";

type PipelineReader = (reader: Reader, name: string, level: Level) => void;

/** Returns a function that gives a bucket's value, or null for a gap that is skipped. */
function readValue(reader: Reader, path: string): (bucket: Json) => number | null {
  const policy = reader.choice("gap_policy", "skip", "insert_zeros", "keep_values") ?? "skip";
  const first = path.split(/[>.[]/)[0]!, isCount = first === "_count" || first === "_key";
  return (bucket) => {
    // A derivative is absent from the first bucket.
    const value = isCount || first in bucket || path in bucket ? valueAt(bucket, path) : null;
    const isGap = value === null ||
      (bucket.doc_count === 0 && !isCount && policy !== "keep_values");
    return !isGap ? value : policy === "insert_zeros" ? 0 : null;
  };
}

function pathOf(reader: Reader): string {
  return reader.strings("buckets_path")?.[0] ?? reader.missing("buckets_path");
}

/** Returns the function that adds `value_as_string` to a result, if there is a `format`. */
function readFormat(reader: Reader): (result: Json) => Json {
  const format = reader.string("format");
  if (format === undefined) return (result) => result;
  const print = numberPrinter(format);
  return (result) => {
    for (const name of ["value", "min", "max", "avg", "sum"]) {
      if (typeof result[name] === "number") result[`${name}_as_string`] = print(result[name]);
    }
    return result;
  };
}

function sibling(type: string, reduce: (values: number[], keys: string[]) => Json): PipelineReader {
  return (reader, name, level) => {
    const formatted = readFormat(reader);
    const [outer, ...rest] = pathOf(reader).split(">"), valueOf = readValue(reader, rest.join(">"));
    level.siblings.push((results, context) => {
      const { buckets } = (own(results, outer!) ?? {}) as Json;
      if (typeof buckets !== "object" || rest.length === 0) {
        throw illegal(`[buckets_path] of [${name}] must start at an aggregation with buckets`);
      }
      const values: number[] = [], keys: string[] = [];
      for (const [at, bucket] of Object.entries(buckets as Record<string, Json>)) {
        const value = valueOf(bucket), key = bucket.key_as_string ?? bucket.key ?? at;
        if (value === null) continue;
        const isDouble = (typeof key === "number" || key instanceof JsonNumber) &&
          context.types.get(results[outer!] as Json) !== "lterms";
        values.push(value);
        keys.push(isDouble ? javaDouble(Number(key)) : `${key}`);
      }
      context.types.set(results[name] = formatted(reduce(values, keys)), type);
    });
  };
}

function statsOf(values: number[]) {
  const count = values.length, sum = values.reduce((sum, value) => sum + value, 0);
  const extreme = (pick: typeof Math.min) => count ? values.reduce((a, b) => pick(a, b)) : null;
  const avg = count ? sum / count : null;
  return { count, min: extreme(Math.min), max: extreme(Math.max), avg, sum };
}

function extreme(name: "min" | "max"): PipelineReader {
  return sibling("bucket_metric_value", (values, keys) => {
    const value = statsOf(values)[name];
    return { value, keys: keys.filter((_, at) => values[at] === value) };
  });
}

function difference(type: string, readLag: (reader: Reader) => number): PipelineReader {
  return (reader, name, level) => {
    const valueOf = readValue(reader, pathOf(reader)), lag = readLag(reader);
    const formatted = readFormat(reader);
    level.parents.push((buckets, context) => {
      const values = buckets.map(valueOf);
      for (const [at, bucket] of buckets.entries()) {
        const now = values[at]!, before = values[at - lag];
        const value = now === null || before == null ? null : now - before;
        if (before === undefined || (value === null && type !== "derivative")) continue;
        context.types.set(bucket[name] = formatted({ value }), type);
      }
      return buckets;
    });
  };
}

/** Returns the function that runs a script on the values of a bucket. It gives undefined for one with a gap. */
function readBucketScript(reader: Reader, skipsGaps: boolean): (bucket: Json) => Value | undefined {
  const given = reader.any("buckets_path") ?? reader.missing("buckets_path");
  const paths = Object.entries(typeof given === "string" ? { _value: given } : given as Json)
    .map(([name, path]) =>
      [Array.isArray(given) ? `_value${name}` : name, readValue(reader, `${path}`)] as const
    );
  const script = readScript(reader.any("script") ?? reader.missing("script"), ["_value"]);
  return (bucket) => {
    const values = new Map(paths.map(([name, valueOf]) => [name, valueOf(bucket) ?? NaN]));
    if (skipsGaps && [...values.values()].some(Number.isNaN)) return undefined;
    return script([values.get("_value") ?? null], values);
  };
}

export const PIPELINE_AGGREGATIONS: Readonly<Record<string, PipelineReader>> = {
  avg_bucket: sibling("simple_value", (values) => ({ value: statsOf(values).avg })),
  sum_bucket: sibling("simple_value", (values) => ({ value: statsOf(values).sum })),
  min_bucket: extreme("min"),
  max_bucket: extreme("max"),
  stats_bucket: sibling("stats_bucket", statsOf),
  extended_stats_bucket(reader, name, level) {
    const sigma = reader.number("sigma") ?? 2;
    sibling("extended_stats_bucket", (values) => {
      const stats = statsOf(values);
      const sumOfSquares = values.reduce((sum, value) => sum + value * value, 0);
      const shard = { index: "", fields: {} };
      return { ...stats, ...spreadOf([{ shard, result: { ...stats, sumOfSquares } }], sigma) };
    })(reader, name, level);
  },
  percentiles_bucket(reader, name, level) {
    const percents = reader.values("percents")?.map(Number) ?? PERCENTS;
    sibling("percentiles_bucket", (values) => {
      values.sort((one, other) => one - other);
      const at = (percent: number) =>
        values[Math.round(percent / 100 * (values.length - 1))] ?? null;
      return { values: Object.fromEntries(percents.map((one) => [javaDouble(one), at(one)])) };
    })(reader, name, level);
  },
  derivative: difference("derivative", () => 1),
  serial_diff: difference("simple_value", (reader) => reader.integer("lag", 1) ?? 1),
  cumulative_sum(reader, name, level) {
    const valueOf = readValue(reader, pathOf(reader));
    const formatted = readFormat(reader);
    level.parents.push((buckets, context) => {
      let value = 0;
      for (const bucket of buckets) {
        value += valueOf(bucket) ?? 0;
        context.types.set(bucket[name] = formatted({ value }), "simple_value");
      }
      return buckets;
    });
  },
  bucket_script(reader, name, level) {
    const run = readBucketScript(reader, true);
    level.parents.push((buckets, context) => {
      for (const bucket of buckets) {
        const result = run(bucket) ?? null;
        if (result === null) continue;
        const value = asDouble(result);
        context.types.set(
          bucket[name] = { value: Number.isFinite(value) ? value : null },
          "simple_value",
        );
      }
      return buckets;
    });
  },
  bucket_selector(reader, _, level) {
    const run = readBucketScript(reader, false);
    level.parents.push((buckets) => buckets.filter((bucket) => asBoolean(run(bucket))));
  },
  bucket_sort(reader, _, level) {
    const from = reader.integer("from") ?? 0, size = reader.integer("size", 1) ?? Infinity;
    const order = (reader.list("sort") ?? []).map((item) => {
      const [path, how] = isObject(item) ? new Reader("sort", item).only("path") : [`${item}`, {}];
      const read = (options: Reader) => options.choice("order", "asc", "desc") === "desc";
      return { path, descending: readAll("sort", isObject(how) ? how : { order: how }, read) };
    });
    const readers = order.map(({ path }) => path === "_key" ? undefined : readValue(reader, path));
    const compare = compareBuckets(
      order.map(({ path, descending }, at) => ({
        path: path === "_key" ? path : `${at}`,
        descending,
      })),
    );
    reader.ignore("gap_policy");
    level.parents.push((buckets) => {
      const ranked = buckets.map((bucket) => ({
        bucket,
        values: readers.map((read) => read?.(bucket)),
      }))
        .filter(({ values }) => !values.includes(null))
        .map(({ bucket, values }) => ({
          bucket,
          rank: { ...Object.fromEntries(values.entries()), key: bucket.key },
        }));
      if (order.length > 0) ranked.sort((one, other) => compare(one.rank, other.rank));
      return ranked.slice(from, from + size).map(({ bucket }) => bucket);
    });
  },
};
