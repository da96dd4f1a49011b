/** Hands the metrics of a registry to the meter provider of OpenTelemetry. */
import type { OtelMeter } from "../../_internal/trace/open_telemetry.ts";
import type { ExponentialHistogram } from "./exponential_histogram.ts";
import { Counter, Gauge, Histogram } from "./instruments.ts";
import type { Collector, Labels } from "./metric_types.ts";

/** Anything that a registry makes. */
export type AnyInstrument = Counter | Gauge | Histogram | ExponentialHistogram;

/** Makes a series of the metric also record with OpenTelemetry. */
export type Forward = (series: AnyInstrument, labels: Labels) => void;

/** Calls `then` with the first argument of each call of a method that succeeds. */
function after<Name extends string>(
  owner: Record<Name, (value: number) => void>,
  name: Name,
  then: (value: number | undefined) => void,
): void {
  const method = owner[name];
  owner[name] = (...args) => {
    method.apply(owner, args);
    then(args[0]);
  };
}

/** Creates the counterpart of a metric, of which `sample` is a series. */
export function forwardMetric(
  meter: OtelMeter,
  name: string,
  description: string,
  sample: AnyInstrument,
): Forward {
  if (sample instanceof Counter) {
    const counter = meter.createCounter(name, { description });
    return (series, labels) =>
      after(series as Counter, "inc", (amount = 1) => counter.add(amount, labels));
  }

  if (sample instanceof Gauge) {
    const gauge = meter.createGauge(name, { description });
    return (series, labels) => {
      const record = () => gauge.record((series as Gauge).snapshot().value, labels);
      after(series as Gauge, "set", record);
      after(series as Gauge, "inc", record);
    };
  }

  const advice = sample instanceof Histogram
    ? { explicitBucketBoundaries: [...sample.snapshot().bounds] }
    : {};
  const histogram = meter.createHistogram(name, { description, advice });
  return (series, labels) =>
    after(series as Histogram, "observe", (value) => histogram.record(value!, labels));
}

/**
 * Lets OpenTelemetry observe the counters and gauges that a collector has now, while `isActive()`.
 * Its API cannot take a histogram that is already aggregated.
 */
export async function forwardCollector(
  meter: OtelMeter,
  collector: Collector,
  isActive: () => boolean,
): Promise<void> {
  // One export observes all metrics at once, and a collector may measure from call to call.
  let pending: Promise<Awaited<ReturnType<Collector>>> | undefined;
  const collect = () =>
    pending ??= (async () => await collector())().finally(() => pending = undefined);

  for (const { name, type, help: description } of await collect()) {
    if (type !== "counter" && type !== "gauge") continue;
    const observable = type === "counter"
      ? meter.createObservableCounter(name, { description })
      : meter.createObservableGauge(name, { description });

    observable.addCallback(async (result) => {
      // `Metrics.collect()` logs the failures of a collector.
      const metrics = isActive() ? await collect().catch(() => []) : [];
      const metric = metrics.find((found) => found.name === name);
      if (metric?.type !== "counter" && metric?.type !== "gauge") return;
      for (const { value, labels } of metric.points) result.observe(value, labels);
    });
  }
}
