/** The endpoints that describe the server. */
import { OPTIONAL_APIS } from "../../common/prometheus_apis.ts";
import { isEnabled } from "./options.ts";
import { VERSION } from "../../../_internal/cli/command_line.ts";
import { formatDuration } from "../../../_internal/go_text.ts";
import { PROMETHEUS_VERSION } from "../../common/versions.ts";
import { Metrics, type MetricSnapshot, processMetrics } from "../../../web/telemetry/mod.ts";
import { badParameter, type Call } from "../../series/http/internal.ts";
import { toRows, toSnapshots } from "../../series/internal.ts";
import type { Context } from "./_context.ts";

const MAX_RANKED = 10_000;

export function buildInfo(call: Call): Response {
  // Grafana takes a server that lists `features` for Mimir.
  return call.data({
    version: PROMETHEUS_VERSION,
    revision: `groundwork-${VERSION}`,
    branch: "",
    buildUser: "",
    buildDate: "",
    goVersion: "",
  });
}

function retentionOf({ store: { settings } }: Context): { time: string; size: string } {
  return {
    time: settings.retentionMs < Infinity ? formatDuration(settings.retentionMs) : "",
    size: settings.retentionBytes < Infinity ? `${settings.retentionBytes}B` : "",
  };
}

export function runtimeInfo(call: Call, context: Context): Response {
  const reloads = context.monitoring?.reloads;
  return call.data({
    reloadConfigSuccess: reloads?.isSuccessful ?? true,
    lastConfigTime: new Date(reloads?.lastSuccessMs ?? context.startedAtMs),
    startTime: new Date(context.startedAtMs),
    serverTime: new Date(context.clock.now()),
    timeSeriesCount: context.store.head.series.size,
    storageRetention: Object.values(retentionOf(context)).filter(Boolean).join(" or "),
  });
}

/** The settings that Prometheus has flags for, under their names. */
export function flags(call: Call, context: Context): Response {
  const { db, options, store: { settings } } = context, { time, size } = retentionOf(context);
  const { queryTimeoutMs, maxConcurrentQueries, maxSamples } = settings.limits;
  return call.data({
    "query.lookback-delta": formatDuration(settings.lookbackMs ?? 300_000),
    "query.max-concurrency": String(maxConcurrentQueries),
    "query.max-samples": String(maxSamples),
    "query.timeout": formatDuration(queryTimeoutMs < Infinity ? queryTimeoutMs : 0),
    "storage.tsdb.path": db.path ?? "",
    "storage.tsdb.retention.size": size || "0B",
    "storage.tsdb.retention.time": time || "0s",
    ...Object.fromEntries(
      OPTIONAL_APIS.map((api) => [`web.enable-${api}`, String(isEnabled(options, api))]),
    ),
  });
}

export function tsdbStatus(call: Call, { db }: Context): Response {
  const limit = call.query.integer("limit") ?? 10;
  if (limit < 1 || limit > MAX_RANKED) {
    throw badParameter("limit", `it must be from 1 to ${MAX_RANKED}`);
  }
  const { labelPairs, ...lists } = db.cardinality(limit), stats = db.stats();
  const headStats = {
    numSeries: stats.headSeries,
    numLabelPairs: labelPairs,
    chunkCount: stats.headChunks,
    minTime: stats.headMinMs ?? 0,
    maxTime: stats.headMaxMs ?? 0,
  };
  return call.data({ headStats, ...lists });
}

function ownMetrics(
  { db, counts, peers, liveQueries }: Omit<Context, "metrics">,
): MetricSnapshot[] {
  const stats = db.stats();
  const rows: [name: string, value: number, help: string][] = [
    ["prometheus_tsdb_head_series", stats.headSeries, "Series in memory."],
    ["prometheus_tsdb_head_chunks", stats.headChunks, "Chunks in memory."],
    ["prometheus_tsdb_head_samples_appended_total", stats.appendedSamples, "Samples stored."],
    ["prometheus_tsdb_blocks_loaded", stats.blocks, "Blocks on disk."],
    ["prometheus_tsdb_storage_blocks_bytes", stats.blockBytes, "Size of the blocks."],
    ["tsdb_head_bytes", stats.headBytes, "Size of the chunks in memory."],
    ["tsdb_http_samples_written_total", counts.samplesWritten, "Samples taken from requests."],
    ["tsdb_http_samples_refused_total", counts.samplesRefused, "Samples of requests refused."],
    ["tsdb_live_queries", liveQueries.used, "Live queries that are open."],
    ["tsdb_peer_failures_total", peers.failures, "Requests to peers that failed."],
  ];
  return rows.map(([name, value, help]) => {
    const type = name.endsWith("_total") ? "counter" : "gauge";
    return { name, help, type, points: [{ labels: {}, value }] };
  });
}

/** The server's own metrics, under Prometheus' names where they mean the same. */
export class ServerMetrics {
  readonly #registry: Metrics;
  readonly #requests;
  readonly #durations;

  constructor(context: Omit<Context, "metrics">) {
    this.#registry = new Metrics({ log: context.log });
    this.#requests = this.#registry.counter("prometheus_http_requests_total", {
      help: "HTTP requests.",
      labels: ["handler", "code"],
    });
    this.#durations = this.#registry.histogram("prometheus_http_request_duration_seconds", {
      help: "Time until the response begins.",
      labels: ["handler"],
    });
    this.#registry.register(() => ownMetrics(context));
    this.#registry.register(() =>
      toSnapshots(toRows("prometheus_", context.store.failures.counts))
    );
    this.#registry.register(() => toSnapshots(context.monitoring?.metrics() ?? []));
    this.#registry.register(processMetrics);
  }

  record(handler: string, code: number, elapsedMs: number): void {
    this.#requests.labels({ handler, code }).inc();
    this.#durations.labels({ handler }).observe(elapsedMs / 1000);
  }

  respond({ request }: Call): Promise<Response> {
    return this.#registry.fetch(request);
  }
}
