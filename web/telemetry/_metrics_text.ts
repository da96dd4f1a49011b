/** The text formats of metrics: Prometheus 0.0.4 and OpenMetrics 1.0. */
import type { Exemplar, HistogramPoint, Labels, MetricSnapshot } from "./metric_types.ts";

type Sample = [suffix: string, labels: Labels, value: number, exemplar?: Exemplar | undefined];

export function formatMetrics(metrics: readonly MetricSnapshot[], isOpenMetrics: boolean): string {
  let text = "";
  for (const metric of metrics) {
    const { name, help } = metric;
    const type = metric.type === "exponential_histogram" ? "histogram" : metric.type;
    const family = isOpenMetrics && type === "counter" ? name.replace(/_total$/, "") : name;
    text += `# HELP ${family} ${escape(help, isOpenMetrics)}\n# TYPE ${family} ${type}\n`;
    for (const [suffix, labels, value, exemplar] of samplesOf(metric, isOpenMetrics)) {
      text += `${name}${suffix}${formatLabels(labels)} ${formatNumber(value)}`;
      text += isOpenMetrics && exemplar !== undefined ? ` # ${formatExemplar(exemplar)}\n` : "\n";
    }
  }
  return isOpenMetrics ? `${text}# EOF\n` : text;
}

function samplesOf(metric: MetricSnapshot, isOpenMetrics: boolean): Sample[] {
  switch (metric.type) {
    case "histogram":
      return metric.points.flatMap((point) => histogramSamples(point, isOpenMetrics));
    case "exponential_histogram":
      return metric.points.flatMap((point) =>
        histogramSamples(
          { ...point, bounds: [], counts: [point.count], exemplars: [] },
          isOpenMetrics,
        )
      );
    default:
      return metric.points.map(({ labels, value, exemplar }) => ["", labels, value, exemplar]);
  }
}

function histogramSamples(
  { labels, bounds, counts, exemplars, count, sum }: HistogramPoint & { labels: Labels },
  isOpenMetrics: boolean,
): Sample[] {
  let cumulative = 0;
  const buckets = counts.map((inBucket, i): Sample => {
    const le = formatNumber(bounds[i] ?? Infinity);
    return ["_bucket", { ...labels, le }, cumulative += inBucket, exemplars[i]];
  });
  // OpenMetrics treats the sum as a counter, and forbids it where values can be negative.
  if (isOpenMetrics && Math.min(sum, ...bounds) < 0) return buckets;
  return [...buckets, ["_sum", labels, sum], ["_count", labels, count]];
}

function formatExemplar({ traceId, spanId, value, timeMs }: Exemplar): string {
  return `${formatLabels({ trace_id: traceId, span_id: spanId })} ${value} ${timeMs / 1_000}`;
}

function formatLabels(labels: Labels): string {
  const pairs = Object.entries(labels).map(([name, value]) => `${name}="${escape(value, true)}"`);
  return pairs.length === 0 ? "" : `{${pairs.join(",")}}`;
}

function formatNumber(value: number): string {
  return value === Infinity ? "+Inf" : value === -Infinity ? "-Inf" : String(value);
}

function escape(text: string, quotesToo: boolean): string {
  // floor-ignore: it escapes for Prometheus' text format
  return text.replace(quotesToo ? /[\\"]/g : /\\/g, "\\$&").replaceAll("\n", "\\n");
}
