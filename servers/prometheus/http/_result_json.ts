/** Query results in the JSON of Prometheus' API, a series at a time. */
import { inclusionOf, listBuckets, type NativeHistogram } from "../../series/internal.ts";
import type { MatrixSeries, QueryResult, QueryValue } from "../../series/promql/internal.ts";

export const TRUNCATED = "results truncated due to limit";

/** One series can have millions of points, whose text would not fit the heap. */
const PIECE_LENGTH = 65_536, MAX_KNOWN_TIMES = 16_384;

export interface ResultOptions {
  /** The most series. */
  readonly limit: number;
  readonly hasStats: boolean;
}

/** Go's shortest form, which has an exponent where JavaScript's has, but of two digits. */
export function formatValue(value: number): string {
  const size = Math.abs(value);
  if (size >= 1e-6 && size < 1e21) return `${value}`;
  if (size === Infinity) return value > 0 ? "+Inf" : "-Inf";
  return Object.is(value, -0) ? "-0" : `${value}`.replace(/e-(\d)$/, "e-0$1");
}

function histogramJson(histogram: NativeHistogram): string {
  const buckets = listBuckets(histogram).map((bucket) => {
    const [hasLower, hasUpper] = inclusionOf(bucket, histogram);
    const rule = hasLower ? (hasUpper ? 3 : 1) : hasUpper ? 0 : 2;
    return [rule, ...[bucket.lower, bucket.upper, bucket.count].map(formatValue)];
  });
  const [count, sum] = [histogram.count, histogram.sum].map(formatValue);
  return JSON.stringify({ count, sum, ...buckets.length > 0 && { buckets } });
}

function pointJson(timeMs: number, value: number | NativeHistogram): string {
  const text = typeof value === "number" ? `"${formatValue(value)}"` : histogramJson(value);
  return `[${timeMs / 1000},${text}]`;
}

function* matrixJson(matrix: readonly MatrixSeries[]): Generator<string> {
  // The series of a range query mostly have the same times, so their text is made once.
  const knownMs: number[] = [], openings: string[] = [];
  for (const [index, { labels, timesMs, values }] of matrix.entries()) {
    let text = `${index > 0 ? "," : ""}{"metric":${JSON.stringify(labels)}`, floats = 0;
    for (let i = 0; i < values.length; i++) {
      const value = values[i]!, timeMs = timesMs[i]!, slot = i % MAX_KNOWN_TIMES;
      if (typeof value !== "number") continue;
      if (knownMs[slot] !== timeMs) {
        knownMs[slot] = timeMs;
        openings[slot] = ['"],[', timeMs / 1000, ',"'].join("");
      }
      const opening = floats++ > 0 ? openings[slot] : `,"values":[[${timeMs / 1000},"`;
      text += opening + formatValue(value);
      if (text.length < PIECE_LENGTH) continue;
      yield text;
      text = "";
    }
    yield floats > 0 ? `${text}"]]` : text;
    let separator = ',"histograms":[';
    for (let i = 0; floats < values.length && i < values.length; i++) {
      if (typeof values[i] === "number") continue;
      yield separator + pointJson(timesMs[i]!, values[i]!);
      separator = ",";
    }
    yield floats < values.length ? "]}" : "}";
  }
}

function* valueJson({ type, result }: QueryValue, limit: number): Generator<string> {
  if (type === "string") return yield JSON.stringify([result.timeMs / 1000, result.value]);
  if (type === "scalar") return yield pointJson(result.timeMs, result.value);
  yield "[";
  if (type === "matrix") yield* matrixJson(result.slice(0, limit));
  else {
    for (const [index, { labels, timeMs, value }] of result.slice(0, limit).entries()) {
      const name = typeof value === "number" ? "value" : "histogram";
      yield `${index > 0 ? "," : ""}{"metric":${JSON.stringify(labels)},` +
        `"${name}":${pointJson(timeMs, value)}}`;
    }
  }
  yield "]";
}

function statsOf({ stats: { queuedMs, elapsedMs, series, samples, peakSamples } }: QueryResult) {
  return {
    timings: {
      evalTotalTime: elapsedMs / 1000,
      execQueueTime: queuedMs / 1000,
      execTotalTime: (queuedMs + elapsedMs) / 1000,
    },
    samples: { totalQueryableSamples: samples, peakSamples, totalSeries: series },
  };
}

function field(name: string, value: unknown): string {
  const isEmpty = !value || (Array.isArray(value) && value.length === 0);
  return isEmpty ? "" : `,"${name}":${JSON.stringify(value)}`;
}

export function* resultJson(result: QueryResult, options: ResultOptions): Generator<string, void> {
  const { limit, hasStats } = options;
  const isCut = Array.isArray(result.result) && result.result.length > limit;
  yield `{"status":"success","data":{"resultType":"${result.type}","result":`;
  yield* valueJson(result, limit);
  yield `${field("stats", hasStats && statsOf(result))}${field("plan", result.plan)}}`;
  yield field("warnings", isCut ? [...result.warnings, TRUNCATED] : result.warnings);
  yield `${field("infos", result.infos)}}`;
}

/** A successful response with a list as its data. */
export function* listJson(
  items: readonly unknown[],
  limit: number,
  warnings: readonly string[],
): Generator<string, void> {
  yield '{"status":"success","data":[';
  for (let i = 0; i < Math.min(items.length, limit); i++) {
    yield (i > 0 ? "," : "") + JSON.stringify(items[i]);
  }
  yield `]${field("warnings", items.length > limit ? [...warnings, TRUNCATED] : warnings)}}`;
}
