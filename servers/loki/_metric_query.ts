import { timeOf } from "./_selection.ts";
import { LogsError } from "./errors.ts";
import { evaluateMetric } from "./logql/metrics.ts";
import { parseQuery } from "./logql/parse.ts";
import type { LogSeries, MetricOptions, MetricResult } from "./protocol.ts";
import type { Contents } from "./storage/contents.ts";

const DEFAULT_STEPS = 250;

/** Loki's default: whole seconds, for about 250 points. */
export function defaultStepMs(spanMs: number): number {
  return 1000 * Math.max(1, Math.floor(spanMs / 1000 / DEFAULT_STEPS));
}

/** Parses a query that must have numbers as its result. */
export function parseMetricQuery(contents: Contents, text: string) {
  const query = parseQuery(text, contents.settings.limits.maxQueryBytes);
  if ("metric" in query) return query.metric;
  throw new LogsError(
    "bad_data",
    "this takes a metric query: count the lines with count_over_time(… [5m])",
  );
}

export async function queryMetric(
  contents: Contents,
  text: string,
  options: MetricOptions,
): Promise<MetricResult> {
  contents.checkOpen();
  const { time, from, to, signal } = options, expr = parseMetricQuery(contents, text);
  if (from === undefined ? to !== undefined || options.stepMs !== undefined : time !== undefined) {
    throw new LogsError(
      "bad_data",
      'a query takes either "time", or "from" with "to" and "stepMs"',
    );
  }
  // Lines of the current millisecond have nanoseconds after its start.
  const endMs = timeOf(contents, time ?? to ?? contents.settings.clock.now() + 1);
  const startMs = from === undefined ? endMs : timeOf(contents, from);
  const stepMs = from === undefined ? 0 : options.stepMs ?? defaultStepMs(endMs - startMs);
  const warnings = new Set<string>(), warn = (message: string) => void warnings.add(message);
  const value = await evaluateMetric(contents, { expr, startMs, endMs, stepMs, signal, warn });
  const series = value.type === "matrix" ? value.result : [value.result].flat().map((sample) => (
    {
      labels: "labels" in sample ? sample.labels : {},
      timesMs: [sample.timeMs],
      values: [sample.value],
    }
  ));
  return { series: series as LogSeries[], ...warnings.size > 0 && { warnings: [...warnings] } };
}
