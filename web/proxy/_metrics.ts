/** A proxy's metrics. */
import { systemClock } from "../../_internal/time.ts";
import { methodLabel } from "../internal.ts";
import type { Metrics, MetricSnapshot } from "../telemetry/internal.ts";
import type { ReverseProxyStats, UpstreamStats } from "./stats.ts";

export class ProxyMetrics {
  readonly #durations;
  readonly #collector: Disposable;

  constructor(metrics: Metrics, stats: () => ReverseProxyStats) {
    this.#durations = metrics.histogram("proxy_request_duration_seconds", {
      help: "Time until the response began.",
      labels: ["route", "method", "status"],
    });
    this.#collector = metrics.register(() => snapshotsOf(stats()));
  }

  observe(route: string | undefined, method: string, response: Response, startMs: number): void {
    this.#durations
      .labels({ route: route ?? "", method: methodLabel(method), status: statusOf(response) })
      .observe((systemClock.monotonic() - startMs) / 1_000);
  }

  close(): void {
    this.#collector[Symbol.dispose]();
  }
}

/** The status that the client gets: a `Response` cannot have 101. */
export function statusOf(response: Response): number {
  return response.headers.has("upgrade") ? 101 : response.status;
}

function snapshotsOf({ routes, retries, cache }: ReverseProxyStats): MetricSnapshot[] {
  const typeOf = (name: string) => name.endsWith("_total") ? "counter" as const : "gauge" as const;
  const single = (name: string, help: string, value: number | undefined) => (
    { name, help, type: typeOf(name), points: value === undefined ? [] : [{ labels: {}, value }] }
  );
  const each = (name: string, help: string, read: (upstream: UpstreamStats) => number) => ({
    name,
    help,
    type: typeOf(name),
    points: routes.flatMap(({ name: route, upstreams }) =>
      upstreams.map((one) => ({ labels: { route, upstream: one.name }, value: read(one) }))
    ),
  });
  return [
    each("proxy_upstream_up", "1 if the upstream is healthy.", (one) => Number(one.state === "up")),
    each("proxy_upstream_active_requests", "Requests and tunnels that run.", (one) => one.active),
    each("proxy_upstream_requests_total", "Attempts.", (one) => one.requests),
    each("proxy_upstream_failures_total", "Attempts that failed.", (one) => one.failures),
    single("proxy_retries_total", "Attempts beyond a request's first.", retries),
    single("proxy_cache_hits_total", "Requests served from the cache.", cache?.hits),
    single("proxy_cache_misses_total", "Requests that the cache forwarded.", cache?.misses),
    single("proxy_cache_size_bytes", "Stored responses.", cache?.sizeBytes),
  ];
}
