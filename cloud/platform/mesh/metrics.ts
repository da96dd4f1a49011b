/** The traffic and usage of applications on all nodes: as a report, for Prometheus, and as a history. */
import { join } from "@std/path";
import { type Log, logEntry } from "../../../_internal/log.ts";
import { systemClock, timeoutSignal } from "../../../_internal/time.ts";
import { ExponentialHistogram, Metrics } from "../../../web/telemetry/mod.ts";
import type { AppMetrics, StatusReport } from "../api.ts";
import type { Member, Peers, Usage } from "../contract.ts";
import { PlatformError } from "../platform_error.ts";
import { type Reading, seriesOf, sumOf } from "./_series.ts";
import type { MeasuredMesh } from "./mesh.ts";

export interface MetricsOptions {
  /** The node's folder; the history is kept below it. */
  folder: string;
  peers: Peers;
  mesh: Pick<MeasuredMesh, "traffic">;
  usage(): Promise<Usage[]>;
  status(): StatusReport;
  /** Returns the application of a replica on this node. */
  appOf(id: string): string | undefined;
  vanished?: Member["vanished"];
  log: Log;
}

export interface PlatformMetrics {
  /** @throws {PlatformError} `not_found` for a name that no application has. */
  report(name?: string): Promise<AppMetrics[]>;
  /** Serves `/metrics` and the queries below `/api/v1/`. Returns nothing for other paths. */
  handle(request: Request): Promise<Response | undefined>;
  close(): Promise<void>;
}

interface History {
  query(request: Request): Promise<Response>;
  close(): Promise<void>;
}

const PEER_PATH = "/metrics/reading";
const PEER_TIMEOUT_MS = 2_000, INTERVAL_MS = 15_000;
const RETENTION = { retentionMs: 7 * 86_400_000, retentionBytes: 268_435_456 };
const QUERIES =
  /^\/api\/v1\/(?:query|query_range|query_exemplars|format_query|series|labels|label\/[^/]+\/values|metadata|status\/buildinfo)$/;

export function openMetrics(options: MetricsOptions): PlatformMetrics {
  const { folder, peers, mesh, log } = options;
  let history: Promise<History> | undefined;
  let isClosed = false;

  async function readHere(): Promise<Reading> {
    const usage = (await options.usage()).flatMap(({ id, cpus, memoryBytes }) => {
      const app = options.appOf(id);
      return app === undefined ? [] : { app, cpus, memoryBytes };
    });
    return { node: peers.name, traffic: mesh.traffic(), usage };
  }

  /** A node that does not respond is left out. */
  async function readAll(): Promise<Reading[]> {
    using timeout = timeoutSignal(PEER_TIMEOUT_MS);
    const others = Promise.allSettled(
      peers.others().map(async (node): Promise<Reading[]> => {
        const response = await peers.fetch(node, PEER_PATH, { signal: timeout.signal });
        const text = await response.text();
        return response.ok ? [JSON.parse(text)] : [];
      }),
    );
    return [
      await readHere(),
      ...(await others).flatMap((each) => each.status === "fulfilled" ? each.value : []),
    ];
  }

  const registry = new Metrics({ log });
  registry.register(async () => seriesOf(options.status(), await readAll()));
  peers.handle("/metrics/", async () => Response.json(await readHere()));

  /** The database takes memory that a node without applications should not. */
  function openHistory(): Promise<History> {
    return history ??= (async () => {
      const vanished = options.vanished?.();
      if (vanished) throw vanished;
      const { createHandler, recordMetrics, TimeSeries } = await import(
        "../../../servers/prometheus/mod.ts"
      );
      const db = await TimeSeries.open(join(folder, "metrics"), { ...RETENTION, log });
      const recorder = recordMetrics(db, registry, { intervalMs: INTERVAL_MS }),
        handler = createHandler(db);
      await recorder.record().catch((error) =>
        log(logEntry("warn", "recording metrics failed", { error }))
      );
      return {
        query: handler,
        async close() {
          for (const each of [recorder, handler, db]) await each.close();
        },
      };
    })().catch((error) => {
      history = undefined;
      throw error;
    });
  }

  const starter = systemClock.every(INTERVAL_MS, () => {
    if (history !== undefined || options.status().apps.length === 0) return;
    openHistory().catch((error) =>
      log(logEntry("warn", "the history of metrics was not opened", { error }))
    );
  });

  return {
    async report(name) {
      const apps = options.status().apps.filter((app) => name === undefined || app.name === name);
      if (name !== undefined && apps.length === 0) {
        throw new PlatformError("not_found", `There is no application "${name}"`);
      }
      const readings = await readAll();
      return apps.map(({ name, wanted, ready }) => ({
        name,
        wanted,
        ready,
        ...summaryOf(name, readings),
      }));
    },
    async handle(request) {
      const { pathname } = new URL(request.url);
      if (pathname === "/metrics") return await registry.fetch(request);
      if (!QUERIES.test(pathname) || isClosed) return undefined;
      return await (await openHistory()).query(request);
    },
    async close() {
      isClosed = true;
      starter.cancel();
      await history?.then((opened) => opened.close(), () => {});
    },
  };
}

function summaryOf(
  app: string,
  readings: readonly Reading[],
): Omit<AppMetrics, "name" | "wanted" | "ready"> {
  const recent = readings.flatMap(({ traffic }) =>
    traffic.find((each) => each.app === app)?.recent ?? []
  );
  const usage = readings.flatMap(({ usage }) => usage.filter((each) => each.app === app));
  const durations = new ExponentialHistogram();
  for (const each of recent) durations.merge(ExponentialHistogram.from(each.durations));
  return {
    requestsPerSecond: sumOf(recent, "requestsPerSecond"),
    errorsPerSecond: sumOf(recent, "errorsPerSecond"),
    p50Ms: (durations.quantile(0.5) ?? 0) * 1_000,
    p99Ms: (durations.quantile(0.99) ?? 0) * 1_000,
    cpuPercent: sumOf(usage, "cpus") * 100 / usage.length || 0,
    memoryBytes: Math.round(sumOf(usage, "memoryBytes") / usage.length) || 0,
  };
}
