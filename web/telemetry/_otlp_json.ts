/**
 * OTLP's JSON encoding: the JSON mapping of opentelemetry-proto, with ids in hexadecimal, enums as
 * numbers and 64-bit integers as text.
 */
import { systemClock } from "../../_internal/time.ts";
import { VERSION } from "../../_internal/version.ts";
import type { BucketRange, Exemplar, Labels, MetricSnapshot } from "./metric_types.ts";
import type { Attributes, FinishedSpan } from "../../_internal/trace/span.ts";

const SCOPE = { name: "@groundwork/std", version: VERSION };
const SPAN_KINDS = { internal: 1, server: 2, client: 3, producer: 4, consumer: 5 };
const STATUS_OK = 1;
const STATUS_ERROR = 2;
const CUMULATIVE = { aggregationTemporality: 2 };

/** An `ExportTraceServiceRequest`. */
export function encodeSpans(service: Attributes, spans: readonly FinishedSpan[]): string {
  const scopeSpans = [{ scope: SCOPE, spans: spans.map(toSpan) }];
  return stringify({ resourceSpans: [{ resource: toAttributes(service), scopeSpans }] });
}

/** An `ExportMetricsServiceRequest`. */
export function encodeMetrics(service: Attributes, snapshots: readonly MetricSnapshot[]): string {
  const metrics = snapshots.map((metric) => ({
    name: metric.name,
    description: metric.help,
    ...toData(metric),
  }));
  const scopeMetrics = [{ scope: SCOPE, metrics }];
  return stringify({ resourceMetrics: [{ resource: toAttributes(service), scopeMetrics }] });
}

/** Protobuf's strings are valid Unicode, and it writes numbers that JSON lacks as text. */
function stringify(message: object): string {
  return JSON.stringify(message, (_, value) => {
    if (typeof value === "string") return value.toWellFormed();
    return typeof value === "number" && !Number.isFinite(value) ? String(value) : value;
  });
}

function toNanos(epochMs: number): string {
  return `${Math.round(epochMs * 1_000)}000`;
}

function toAttributes(attributes: Attributes): object {
  const given = Object.entries(attributes).filter(([, value]) => value !== undefined);
  return { attributes: given.map(([key, value]) => ({ key, value: toValue(value) })) };
}

function toValue(value: unknown): object {
  if (typeof value === "boolean") return { boolValue: value };
  if (typeof value !== "number") return { stringValue: String(value) };
  return Number.isSafeInteger(value) ? { intValue: String(value) } : { doubleValue: value };
}

function toStatus({ error, isOk }: FinishedSpan): object {
  if (error !== undefined) return { code: STATUS_ERROR, message: error };
  return isOk ? { code: STATUS_OK } : {};
}

function toSpan(span: FinishedSpan): object {
  const { traceId, spanId, parentSpanId, traceState, flags, name } = span;
  return {
    traceId,
    spanId,
    parentSpanId,
    traceState,
    flags,
    name,
    kind: SPAN_KINDS[span.kind],
    startTimeUnixNano: toNanos(span.startMs),
    endTimeUnixNano: toNanos(span.startMs + span.durationMs),
    ...toAttributes(span.attributes),
    events: span.events.map(({ name, timeMs, attributes }) => ({
      name,
      timeUnixNano: toNanos(timeMs),
      ...toAttributes(attributes),
    })),
    status: toStatus(span),
  };
}

function toData(metric: MetricSnapshot): object {
  if (metric.type === "histogram") {
    const dataPoints = metric.points.map((point) => ({
      ...toPoint(point.labels, point.exemplars),
      count: String(point.count),
      sum: point.sum,
      bucketCounts: point.counts.map(String),
      explicitBounds: point.bounds,
    }));
    return { histogram: { ...CUMULATIVE, dataPoints } };
  }
  if (metric.type === "exponential_histogram") {
    const dataPoints = metric.points.map((point) => ({
      ...toPoint(point.labels, []),
      count: String(point.count),
      sum: point.sum,
      scale: point.scale,
      zeroCount: String(point.zeroCount),
      positive: toBuckets(point.positive),
      negative: toBuckets(point.negative),
    }));
    return { exponentialHistogram: { ...CUMULATIVE, dataPoints } };
  }
  const dataPoints = metric.points.map(({ labels, exemplar, value }) => ({
    ...toPoint(labels, [exemplar]),
    asDouble: value,
  }));
  if (metric.type === "gauge") return { gauge: { dataPoints } };
  return { sum: { ...CUMULATIVE, isMonotonic: true, dataPoints } };
}

function toPoint(labels: Labels, exemplars: readonly (Exemplar | undefined)[]): object {
  return {
    ...toAttributes(labels),
    startTimeUnixNano: toNanos(performance.timeOrigin),
    timeUnixNano: toNanos(systemClock.now()),
    exemplars: exemplars.filter((exemplar) => exemplar !== undefined).map(
      ({ timeMs, value, ...ids }) => ({ ...ids, timeUnixNano: toNanos(timeMs), asDouble: value }),
    ),
  };
}

function toBuckets({ offset, counts }: BucketRange): object {
  return { offset, bucketCounts: counts.map(String) };
}
