/** Series over time, from Prometheus' or Loki's API. */
import { type Period, SECOND } from "./period.ts";

export interface Series {
  name: string;
  /** A value for each step; a gap is null. */
  values: (number | null)[];
  labels?: Record<string, string>;
  isNegative?: boolean;
  isOwnStack?: boolean;
  className?: string;
}

export interface SeriesSet {
  startMs: number;
  stepMs: number;
  series: Series[];
}

type Sample = [seconds: number, value: string];

interface Result {
  metric: Record<string, string>;
  value?: Sample;
  values?: Sample[];
}

/** Asks Prometheus' or Loki's API for the series of a query, in the form that a chart takes. */
export async function fetchSeries(
  api: string,
  query: string,
  { fromMs, toMs, stepMs }: Period,
  isInstant = false,
  signal: AbortSignal | null = null,
): Promise<SeriesSet> {
  const startMs = isInstant ? toMs : Math.ceil(fromMs / stepMs) * stepMs;
  const start = new Date(startMs).toISOString();
  const end = new Date(Math.max(startMs, toMs)).toISOString();
  const search = new URLSearchParams(
    isInstant ? { query, time: end } : { query, start, end, step: String(stepMs / SECOND) },
  );
  const response = await fetch(api + (isInstant ? "/query?" : "/query_range?") + search, {
    signal,
  });
  const text = await response.text();
  const body = text.startsWith("{") ? JSON.parse(text) : {};
  if (!response.ok) throw new Error(body.error ?? body.message ?? text);

  const { resultType, result } = body.data;
  if (resultType === "streams") throw new Error("This query gives log lines, not numbers.");
  const results: Result[] = resultType === "scalar" ? [{ metric: {}, value: result }] : result;
  const series = results.map(({ metric, value, values = value ? [value] : [] }) => {
    const points = Array(Math.max(0, Math.floor((toMs - startMs) / stepMs)) + 1).fill(null);
    for (const [seconds, figure] of values) {
      const at = Math.round((seconds * SECOND - startMs) / stepMs);
      if (Number.isFinite(Number(figure)) && at in points) points[at] = Number(figure);
    }
    const { __name__ = "", ...labels } = metric;
    const pairs = Object.entries(labels).map(([name, value]) => name + "=" + JSON.stringify(value))
      .join(", ");
    return {
      name: __name__ + (pairs || !__name__ ? "{" + pairs + "}" : ""),
      labels: metric,
      values: points,
    };
  });
  return { startMs, stepMs, series };
}
