/** A server's own metrics as rows. */
import type { Labels, MetricSnapshot } from "../../web/telemetry/metric_types.ts";

/** A name that ends in `_total` is a counter, and any other a gauge. */
export type MetricRow = [name: string, value: number, labels?: Labels];

export function toRows(prefix: string, values: object, labels: Labels = {}): MetricRow[] {
  return Object.entries(values).map(([name, value]) => [prefix + name, value, labels]);
}

export function toSnapshots(rows: readonly MetricRow[]): MetricSnapshot[] {
  return Array.from(Map.groupBy(rows, ([name]) => name), ([name, own]) => ({
    name,
    help: `${name.replace(/^[a-z]+_|_total$/g, "").replaceAll("_", " ")}.`,
    type: name.endsWith("_total") ? "counter" : "gauge",
    points: own.map(([, value, labels = {}]) => ({ labels, value })),
  }));
}
