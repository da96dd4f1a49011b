import { logEntry } from "../../_internal/log.ts";
import { checkOptions, checkValue, integer } from "../../_internal/options.ts";
import { sleep, systemClock } from "../../_internal/time.ts";
import type {
  BucketRange,
  ExponentialPoint,
  Labels,
  Metrics,
  MetricSnapshot,
} from "../../web/telemetry/mod.ts";
import {
  CUSTOM_SCHEMA,
  EMPTY_HISTOGRAM,
  type HistogramBuckets,
  METRIC_NAME,
  type NativeHistogram,
  setLabel,
  TimeSeriesError,
  toLabelList,
  toSchema,
} from "../series/internal.ts";
import { checkLabels } from "./_arguments.ts";
import { internalsOf } from "./_internals.ts";
import { formatBound, withTargetLabels } from "./scrape/series_labels.ts";
import { SeriesWriter } from "./scrape/series_writer.ts";
import type { TimeSeries } from "./time_series.ts";

/** Options of {@linkcode recordMetrics}. */
export interface RecordMetricsOptions {
  /** The time between samples. Default: 15 seconds. */
  intervalMs?: number | undefined;
  /** Labels for all series, such as `job`. A metric's own label of that name becomes `exported_job`. */
  labels?: Readonly<Record<string, string>> | undefined;
}

/** The running result of {@linkcode recordMetrics}. */
export interface MetricsRecorder extends AsyncDisposable {
  /**
   * Records the current values now.
   *
   * @throws {TimeSeriesError} If the database refuses a sample; it has stored the others.
   */
  record(): Promise<void>;
  /** Stops recording. Close it before the database. */
  close(): Promise<void>;
}

const MIN_SCHEMA = -4, MAX_SCHEMA = 8;

export function nativeOf(point: Omit<ExponentialPoint, "labels" | "exemplars">) {
  const { count, sum, zeroCount, scale: schema } = point;
  // OpenTelemetry numbers a bucket by its lower bound, Prometheus by its upper one.
  const side = ({ offset, counts }: BucketRange): HistogramBuckets => ({
    indexes: counts.flatMap((inBucket, i) => inBucket > 0 ? [offset + i + 1] : []),
    counts: counts.filter((inBucket) => inBucket > 0),
  });
  const sides = { positive: side(point.positive), negative: side(point.negative) };
  const histogram = { ...EMPTY_HISTOGRAM, count, sum, zeroCount, schema, ...sides };
  if (schema < MIN_SCHEMA) return undefined;
  return schema > MAX_SCHEMA ? toSchema(histogram, MAX_SCHEMA) : histogram;
}

type Sample = [suffix: string, labels: Labels, value: number | NativeHistogram];

function samplesOf(metric: MetricSnapshot): Sample[] {
  if (metric.type === "exponential_histogram") {
    return metric.points.map((point) => {
      // Buckets coarser than Prometheus allows become a single one.
      const { count, sum } = point, positive = { indexes: [0], counts: [count] };
      const whole = { ...EMPTY_HISTOGRAM, schema: CUSTOM_SCHEMA, count, sum, positive };
      return ["", point.labels, nativeOf(point) ?? whole];
    });
  }
  if (metric.type !== "histogram") return metric.points.map((it) => ["", it.labels, it.value]);
  return metric.points.flatMap(({ labels, bounds, counts, count, sum }): Sample[] => {
    let cumulative = 0;
    const buckets = counts.map((inBucket, i): Sample => {
      const le = formatBound(bounds[i] ?? Infinity);
      return ["_bucket", { ...labels, le }, cumulative += inBucket];
    });
    return [...buckets, ["_sum", labels, sum], ["_count", labels, count]];
  });
}

/**
 * Writes the `Metrics` of `web` into a database at an interval, without HTTP. The series are those
 * that a scrape would give, except that exponential histograms become native histograms. It does
 * not keep the process alive, and failures go to the database's log.
 *
 * @example
 * ```ts
 * import { recordMetrics, TimeSeries } from "@groundwork/std/servers/prometheus";
 * import { Metrics } from "@groundwork/std/web";
 *
 * const metrics = new Metrics();
 * metrics.counter("jobs_total", { help: "Finished jobs." }).inc();
 * await using db = await TimeSeries.open();
 * await using recorder = recordMetrics(db, metrics, { labels: { job: "worker" } });
 * await recorder.record();
 * console.log((await db.query('jobs_total{job="worker"}')).result);
 * ```
 *
 * @throws {TypeError} If an option is unknown or has the wrong type.
 */
export function recordMetrics(
  db: TimeSeries,
  metrics: Pick<Metrics, "collect">,
  options: RecordMetricsOptions = {},
): MetricsRecorder {
  const owner = "recordMetrics()", { store, clock, log, metadata } = internalsOf(db);
  const checked = checkOptions(owner, options, { intervalMs: integer(1), labels: "object" });
  checkValue(owner, "metrics.collect", metrics?.collect, "function");
  const common = checkLabels(checked.labels ?? {}), writer = new SeriesWriter(store);
  let last: Promise<unknown> = Promise.resolve(), waiting = 0, lastMs = -Infinity;

  async function write(): Promise<void> {
    const snapshots = await metrics.collect();
    // A series cannot have two values in one millisecond.
    while (clock.now() === lastMs && clock === systemClock) await sleep(1);
    const timeMs = lastMs = clock.now();
    let code: TimeSeriesError["code"] | undefined;
    for (const metric of snapshots) {
      const { name, help } = metric, type = metric.type.replace("exponential_", "");
      metadata.set(name, { type, help, unit: "" });
      for (const [suffix, labels, value] of samplesOf(metric)) {
        const all = withTargetLabels(toLabelList(labels), common, false);
        const refusal = writer.write(
          writer.series(setLabel(all, METRIC_NAME, name + suffix)),
          timeMs,
          value,
        );
        code ??= refusal;
      }
    }
    const { problem } = writer.endRound(timeMs);
    if (code) throw new TimeSeriesError(code, problem);
  }

  function record(): Promise<void> {
    waiting++;
    const written = last.then(write).finally(() => waiting--);
    last = written.catch(() => {});
    return written;
  }

  const timer = clock.every(checked.intervalMs ?? 15_000, () => {
    if (waiting > 0 || clock.now() === lastMs) return;
    record().catch((error) => {
      log(logEntry("warn", "recording metrics failed", { error }, clock));
      if (error instanceof TimeSeriesError && error.code === "closed") timer.cancel();
    });
  }).unref();

  async function close(): Promise<void> {
    timer.cancel();
    await last;
  }

  return { record, close, [Symbol.asyncDispose]: close };
}
