import { whole } from "../_options.ts";
import { checkOptions, checkValue, type OptionRules } from "../../_internal/options.ts";
import { listOf } from "../request/headers.ts";
import { type OtelMeter, otelMeter } from "../../_internal/trace/open_telemetry.ts";
import { type AnyInstrument, forwardCollector, forwardMetric } from "./_forward_metrics.ts";
import { formatMetrics } from "./_metrics_text.ts";
import { ExponentialHistogram } from "./exponential_histogram.ts";
import { Counter, Gauge, Histogram } from "./instruments.ts";
import { consoleLog, type Log, logEntry } from "../../_internal/log.ts";
import { ownHandler } from "../../_internal/net/request_stand_in.ts";
import { MetricFamily } from "./metric_family.ts";
import type { Collector, Labels, MetricSnapshot } from "./metric_types.ts";

const RULES: OptionRules<MetricOptions<string>> = {
  help: "string",
  labels: "strings",
  maxSeries: whole(1),
};

/**
 * Options of one metric.
 *
 * @category Metrics, tracing and logs
 */
export interface MetricOptions<Label extends string> {
  /** The description that is exported with it. */
  help: string;
  /** The names of its labels. @default {none} */
  labels?: readonly Label[];
  /**
   * The most combinations of label values; see {@linkcode MetricFamily.labels}.
   *
   * @default {2000}
   */
  maxSeries?: number;
}

/**
 * A registered metric: the instrument itself, or with labels a family of them.
 *
 * @category Metrics, tracing and logs
 */
export type Metric<Instrument, Label extends string> = [Label] extends [never] ? Instrument
  : MetricFamily<Instrument, Label>;

/** Prometheus' usual bounds, for durations in seconds. */
const DEFAULT_BUCKETS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];
const METRIC_NAME = /^[a-zA-Z_:][\w:]*$/;
const LABEL_NAME = /^(?!__|le$)[a-zA-Z_]\w*$/;
const CONTENT_TYPES = {
  prometheus: "text/plain; version=0.0.4; charset=utf-8",
  openmetrics: "application/openmetrics-text; version=1.0.0; charset=utf-8",
};

/**
 * A registry of metrics, which Prometheus scrapes from {@linkcode Metrics.fetch} and an
 * {@linkcode OtlpExporter} pushes.
 *
 * Registering throws a `TypeError` if a name is taken or not valid in Prometheus' data model.
 *
 * @example
 * ```ts
 * import { App, Metrics } from "@groundwork/std/web";
 * import { assertStringIncludes } from "@std/assert";
 *
 * const metrics = new Metrics();
 * const jobs = metrics.counter("jobs_total", { help: "Finished jobs.", labels: ["queue"] });
 * jobs.labels({ queue: "mail" }).inc();
 *
 * const app = new App().get("/metrics", (c) => metrics.fetch(c.req));
 * assertStringIncludes(await (await app.request("/metrics")).text(), 'jobs_total{queue="mail"} 1');
 * ```
 *
 * @category Metrics, tracing and logs
 */
export class Metrics {
  readonly #collectors = new Set<Collector>();
  readonly #names = new Set<string>();
  readonly #log: Log;
  readonly #meter: OtelMeter | undefined;

  /** Makes an empty registry. `log` takes the failures of collectors; standard output by default. */
  constructor(options: {
    /** Receives the failures of collectors. @default {standard output} */
    log?: Log;
    /**
     * Also records with the meter provider of `OTEL_DENO=true`, or of an OpenTelemetry SDK that is
     * already registered. Without a provider it has no effect.
     *
     * @default {false}
     */
    openTelemetry?: boolean;
  } = {}) {
    options = checkOptions("Metrics", options, { log: "log", openTelemetry: "boolean" });
    this.#meter = options.openTelemetry ? otelMeter() : undefined;
    this.#log = options.log ?? consoleLog();
    ownHandler(this.fetch);
  }

  /** Registers a counter. Its name must end in `_total`, so that it is the same in both text formats. */
  counter<Label extends string = never>(
    name: string,
    options: MetricOptions<Label>,
  ): Metric<Counter, Label> {
    return this.#add("counter", name, options, () => new Counter());
  }

  /** Registers a gauge. */
  gauge<Label extends string = never>(
    name: string,
    options: MetricOptions<Label>,
  ): Metric<Gauge, Label> {
    return this.#add("gauge", name, options, () => new Gauge());
  }

  /** Registers a histogram. `buckets` are inclusive upper bounds, by default from 0.005 to 10. */
  histogram<Label extends string = never>(
    name: string,
    options: MetricOptions<Label> & {
      /**
       * The upper bounds of the buckets.
       *
       * @default {[0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10]}
       */
      buckets?: readonly number[];
    },
  ): Metric<Histogram, Label> {
    const { buckets = DEFAULT_BUCKETS, ...rest } = options;
    checkValue(`metric "${name}"`, "buckets", buckets, "array");
    return this.#add("histogram", name, rest, () => new Histogram(buckets));
  }

  /** Registers an exponential histogram. OTLP carries its buckets, the text formats only count and sum. */
  exponentialHistogram<Label extends string = never>(
    name: string,
    options: MetricOptions<Label> & {
      /** The maximum number of buckets; at least 4. @default {160} */
      maxBuckets?: number;
    },
  ): Metric<ExponentialHistogram, Label> {
    const { maxBuckets, ...rest } = options;
    return this.#add(
      "exponential_histogram",
      name,
      rest,
      () => new ExponentialHistogram(maxBuckets),
    );
  }

  /** Adds a collector, such as {@linkcode processMetrics}, until the result is disposed. */
  register(collector: Collector): Disposable {
    this.#collectors.add(collector);
    if (this.#meter !== undefined) {
      forwardCollector(this.#meter, collector, () => this.#collectors.has(collector))
        .catch((error) => this.#log(logEntry("error", "metrics collector failed", { error })));
    }
    return { [Symbol.dispose]: () => void this.#collectors.delete(collector) };
  }

  /**
   * Reads all metrics that have a series. A collector that throws, or reports a name that is invalid
   * or taken, is logged and skipped: Prometheus would reject the whole scrape.
   */
  async collect(): Promise<MetricSnapshot[]> {
    const snapshots: MetricSnapshot[] = [];
    const names = new Set<string>();
    for (const collector of this.#collectors) {
      try {
        for (const metric of await collector()) {
          if (metric.points.length === 0) continue;
          claimName(names, metric, Object.keys(metric.points[0]!.labels));
          snapshots.push(metric);
        }
      } catch (error) {
        this.#log(logEntry("error", "metrics collector failed", { error }));
      }
    }
    return snapshots;
  }

  /** Formats all metrics as Prometheus text 0.0.4, or as OpenMetrics 1.0 with exemplars. */
  async text(format: "prometheus" | "openmetrics" = "prometheus"): Promise<string> {
    return formatMetrics(await this.collect(), format === "openmetrics");
  }

  /** Responds to a scrape, in OpenMetrics if the request accepts it. Bound to the registry. */
  readonly fetch = async (request: Request): Promise<Response> => {
    const isAccepted = listOf(request.headers.get("accept") ?? "").some((range) =>
      range.startsWith("application/openmetrics-text") && !/; ?q=0(?:\.0*)?$/.test(range)
    );
    const format = isAccepted ? "openmetrics" : "prometheus";
    return new Response(await this.text(format), {
      headers: { "content-type": CONTENT_TYPES[format], "cache-control": "no-store" },
    });
  };

  #add<Instrument extends AnyInstrument, Label extends string>(
    type: MetricSnapshot["type"],
    name: string,
    options: MetricOptions<Label>,
    create: () => Instrument,
  ): Metric<Instrument, Label> {
    const owner = `metric "${name}"`;
    options = checkOptions(owner, options, RULES);
    const { help, labels = [], maxSeries = 2_000 } = options;
    // Made with labels too, so that wrong buckets fail here and not at the first observation.
    const single = create();
    claimName(this.#names, { name, type, help }, labels);

    const forward = this.#meter && forwardMetric(this.#meter, name, help, single);
    const createSeries = (values: Labels) => {
      const series = create();
      forward?.(series, values);
      return series;
    };
    forward?.(single, {});
    const family = labels.length > 0
      ? new MetricFamily(labels, maxSeries, createSeries)
      : undefined;
    this.#collectors.add(() => {
      const series = [...family ?? [[{}, single] as const]];
      const points = series.map(([labels, instrument]) => ({ labels, ...instrument.snapshot() }));
      return [{ name, help, type, points } as unknown as MetricSnapshot];
    });
    return (family ?? single) as Metric<Instrument, Label>;
  }
}

/** Checks a metric, and adds all names that it has in the text formats to `taken`. */
function claimName(
  taken: Set<string>,
  { name, type, help }: Omit<MetricSnapshot, "points">,
  labels: readonly string[],
): void {
  const refuse = (reason: string) => new TypeError(`Cannot register metric "${name}": ${reason}`);
  if (!METRIC_NAME.test(name)) throw refuse("a name has letters, digits, _ and : only");
  if (type === "counter" && !/._total$/.test(name)) throw refuse('a counter must end in "_total"');
  if (typeof help !== "string" || help === "") throw refuse('"help" is missing');
  const wrong = labels.find((label, i) => !LABEL_NAME.test(label) || labels.indexOf(label) < i);
  if (wrong !== undefined) throw refuse(`label "${wrong}" is invalid, reserved or repeated`);
  const names = [name];
  if (type === "counter") names.push(name.replace(/_total$/, ""));
  else if (type !== "gauge") names.push(`${name}_bucket`, `${name}_count`, `${name}_sum`);
  const clash = names.find((each) => taken.has(each));
  if (clash !== undefined) throw refuse(`the name "${clash}" is taken`);
  for (const each of names) taken.add(each);
}
