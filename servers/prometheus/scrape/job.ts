/** One of the `scrape_configs`, and the targets that it makes of discovered labels. */
import type { Keys, Settings } from "../../common/yaml/settings.ts";
import { formatDuration, parsePrometheusDuration, quote } from "../../../_internal/go_text.ts";
import { Endpoint, ENDPOINT_KEYS, urlOf } from "../../series/http/internal.ts";
import {
  getLabel,
  type LabelList,
  labelsKey,
  readRelabeller,
  type Relabeller,
  setLabel,
} from "../../series/internal.ts";
import { ADDRESS, Discovery, DISCOVERY_KEYS } from "./discovery.ts";
import type { ExpositionFormat } from "./exposition.ts";

/** The keys that a job inherits from `global`. */
export const INHERITED_KEYS: Keys = [
  "scrape_interval",
  "scrape_timeout",
  "scrape_protocols",
  "body_size_limit",
  "sample_limit",
  "label_limit",
  "label_name_length_limit",
  "label_value_length_limit",
  "target_limit",
  "keep_dropped_targets",
  "scrape_native_histograms",
  { ignored: "always_scrape_classic_histograms" },
  { ignored: "scrape_failure_log_file" },
  { unsupported: "convert_classic_histograms_to_nhcb", unless: "false" },
  { unsupported: "extra_scrape_metrics", unless: "false" },
  { unsupported: "metric_name_validation_scheme", unless: "utf8" },
  { unsupported: "metric_name_escaping_scheme", unless: "allow-utf-8" },
];
export const JOB_KEYS: Keys = [
  "job_name",
  "metrics_path",
  "scheme",
  "params",
  "honor_labels",
  "honor_timestamps",
  "track_timestamps_staleness",
  "enable_compression",
  "fallback_scrape_protocol",
  "relabel_configs",
  { ignored: "native_histogram_bucket_limit" },
  { ignored: "native_histogram_min_bucket_factor" },
  "metric_relabel_configs",
  ...INHERITED_KEYS,
  ...DISCOVERY_KEYS,
  ...ENDPOINT_KEYS,
];

const PROTOCOLS = new Map([
  ["OpenMetricsText1.0.0", "application/openmetrics-text;version=1.0.0;escaping=allow-utf-8"],
  ["OpenMetricsText0.0.1", "application/openmetrics-text;version=0.0.1"],
  ["PrometheusText1.0.0", "text/plain;version=1.0.0;escaping=allow-utf-8"],
  ["PrometheusText0.0.4", "text/plain;version=0.0.4"],
]);
const PARAMETER = "__param_";

/** A limit of 0 in the file is `Infinity` here. */
export interface InheritedSettings {
  readonly intervalMs: number;
  readonly timeoutMs: number;
  readonly accept: string;
  readonly maxBodyBytes: number;
  readonly maxSamples: number;
  readonly maxLabels: number;
  readonly maxNameBytes: number;
  readonly maxValueBytes: number;
  readonly maxTargets: number;
  readonly maxDroppedTargets: number;
}

function acceptOf(types: readonly string[]): string {
  return [...types, "*/*"].map((type, i) => `${type};q=0.${9 - i}`).join(",");
}

const DEFAULTS: InheritedSettings = {
  intervalMs: 60_000,
  timeoutMs: 10_000,
  accept: acceptOf([...PROTOCOLS.values()]),
  maxBodyBytes: 100 * 2 ** 20,
  maxSamples: Infinity,
  maxLabels: Infinity,
  maxNameBytes: Infinity,
  maxValueBytes: Infinity,
  maxTargets: Infinity,
  maxDroppedTargets: Infinity,
};

export function readInherited(settings: Settings, base = DEFAULTS): InheritedSettings {
  const intervalMs = settings.durationMs("scrape_interval") || base.intervalMs;
  const timeoutMs = settings.durationMs("scrape_timeout") || Math.min(base.timeoutMs, intervalMs);
  if (timeoutMs > intervalMs) settings.fail("scrape_timeout", "it exceeds the scrape interval");
  const names = new Set(settings.texts("scrape_protocols"));
  if (names.size > 1) names.delete("PrometheusProto");
  const types = [...names].map((name) =>
    PROTOCOLS.get(name) ?? settings.fail(
      "scrape_protocols",
      `${quote(name)} is not supported; choose from ${[...PROTOCOLS.keys()].join(", ")}`,
    )
  );
  // Prometheus' own sample file has it in the job that scrapes the server, and this server has no such histograms.
  const isOwnJob = settings.text("job_name", "") === "prometheus";
  if (settings.flag("scrape_native_histograms", false) && !isOwnJob) {
    settings.fail("scrape_native_histograms", "native histograms are not supported; leave it out");
  }
  return {
    intervalMs,
    timeoutMs,
    accept: types.length > 0 ? acceptOf(types) : base.accept,
    maxBodyBytes: settings.sizeBytes("body_size_limit") || base.maxBodyBytes,
    maxSamples: settings.count("sample_limit") || base.maxSamples,
    maxLabels: settings.count("label_limit") || base.maxLabels,
    maxNameBytes: settings.count("label_name_length_limit") || base.maxNameBytes,
    maxValueBytes: settings.count("label_value_length_limit") || base.maxValueBytes,
    maxTargets: settings.count("target_limit") || base.maxTargets,
    maxDroppedTargets: settings.count("keep_dropped_targets") || base.maxDroppedTargets,
  };
}

export interface Job extends InheritedSettings {
  readonly name: string;
  readonly scheme: string;
  readonly path: string;
  readonly params: readonly (readonly [name: string, values: readonly string[]])[];
  readonly honorsLabels: boolean;
  readonly honorsTimestamps: boolean;
  readonly tracksTimestamps: boolean;
  readonly acceptsGzip: boolean;
  /** The format of a response whose content type names neither. */
  readonly fallbackFormat: ExpositionFormat;
  readonly relabelTarget: Relabeller;
  readonly relabelMetric: Relabeller;
  readonly discovery: Discovery;
  readonly endpoint: Endpoint;
}

export function readJob(settings: Settings, global: InheritedSettings): Job {
  const params = settings.child("params", undefined);
  const fallback = settings.choice("fallback_scrape_protocol", [...PROTOCOLS.keys()].reverse());
  const job: Job = {
    ...readInherited(settings, global),
    name: settings.text("job_name"),
    scheme: settings.choice("scheme", ["http", "https"]),
    path: settings.text("metrics_path", "/metrics"),
    params: params.keys().map((name) => [name, params.texts(name)]),
    honorsLabels: settings.flag("honor_labels", false),
    honorsTimestamps: settings.flag("honor_timestamps", true),
    tracksTimestamps: settings.flag("track_timestamps_staleness", false),
    acceptsGzip: settings.flag("enable_compression", true),
    fallbackFormat: fallback.startsWith("OpenMetrics") ? "openmetrics" : "prometheus",
    relabelTarget: readRelabeller(settings, "relabel_configs"),
    relabelMetric: readRelabeller(settings, "metric_relabel_configs"),
    discovery: new Discovery(settings),
    endpoint: new Endpoint(settings),
  };
  for (const labels of job.discovery.staticTargets) {
    settings.attempt("static_configs", () => targetOf(job, withDefaults(job, labels)));
  }
  return job;
}

export interface Target {
  /** Equal for targets that write the same series from the same URL. */
  readonly key: string;
  readonly discovered: LabelList;
  readonly labels: LabelList;
  readonly url: URL;
  readonly intervalMs: number;
  readonly timeoutMs: number;
}

/** The labels of a target before relabelling. */
export function withDefaults(job: Job, labels: LabelList): LabelList {
  const defaults = [
    ["job", job.name],
    ["__scheme__", job.scheme],
    ["__metrics_path__", job.path],
    ["__scrape_interval__", formatDuration(job.intervalMs)],
    ["__scrape_timeout__", formatDuration(job.timeoutMs)],
    ...job.params.map(([name, values]) => [PARAMETER + name, values[0] ?? ""] as const),
  ] as const;
  return defaults.reduce(
    (all, [name, value]) => setLabel(all, name, getLabel(all, name) || value),
    labels,
  );
}

/** Returns nothing for a target that relabelling drops, and throws for a malformed one. */
export function targetOf(job: Job, discovered: LabelList): Target | undefined {
  const all = job.relabelTarget(discovered);
  if (!all) return undefined;
  const address = getLabel(all, ADDRESS);
  const url = urlOf(getLabel(all, "__scheme__"), address, getLabel(all, "__metrics_path__"));
  const params = new Map(job.params);
  for (let i = 0; i < all.length; i += 2) {
    if (!all[i]!.startsWith(PARAMETER)) continue;
    const name = all[i]!.slice(PARAMETER.length);
    params.set(name, [all[i + 1]!, ...params.get(name)?.slice(1) ?? []]);
  }
  for (const [name, values] of params) values.forEach((it) => url.searchParams.append(name, it));
  url.searchParams.sort();
  const intervalMs = parsePrometheusDuration(getLabel(all, "__scrape_interval__"));
  const timeoutMs = parsePrometheusDuration(getLabel(all, "__scrape_timeout__"));
  if (!intervalMs || !timeoutMs || timeoutMs > intervalMs) {
    throw new Error(`${address} needs a scrape interval, and a timeout that does not exceed it`);
  }
  const labels = setLabel(all, "instance", getLabel(all, "instance") || address)
    .filter((_, i, list) => !list[i & ~1]!.startsWith("__"));
  return { key: labelsKey([url.href, ...labels]), discovered, labels, url, intervalMs, timeoutMs };
}
