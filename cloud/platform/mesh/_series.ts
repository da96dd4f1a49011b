/** The cluster's metrics as Prometheus sees them. Counters have a `node` label, since each node restarts its own. */
import type {
  ExponentialPoint,
  HistogramPoint,
  Labels,
  MetricSnapshot,
} from "../../../web/telemetry/mod.ts";
import type { StatusReport } from "../api.ts";
import type { Traffic } from "./_traffic.ts";

/** The measurements of one node. */
export interface Reading {
  node: string;
  traffic: Traffic[];
  /** One for each replica. */
  usage: { app: string; cpus: number; memoryBytes: number }[];
}

/** The bounds of buckets are powers of two, from about 1 ms to 32 s: no exponential bucket crosses one. */
const FIRST_POWER = -10;
const BOUNDS = Array.from({ length: 16 }, (_, i) => 2 ** (FIRST_POWER + i));

export function sumOf<Key extends string>(items: readonly Record<Key, number>[], key: Key): number {
  return items.reduce((sum, item) => sum + item[key], 0);
}

function withFixedBuckets(
  { count, sum, scale, zeroCount, positive }: ExponentialPoint,
): HistogramPoint {
  const counts = [zeroCount, ...BOUNDS.map(() => 0)];
  positive.counts.forEach((inBucket, i) => {
    const power = Math.ceil((positive.offset + i + 1) / 2 ** scale);
    counts[Math.min(Math.max(power - FIRST_POWER, 0), BOUNDS.length)]! += inBucket;
  });
  return { count, sum, bounds: BOUNDS, counts, exemplars: [] };
}

function metric(name: string, help: string, values: [Labels, number][]): MetricSnapshot {
  const points = values.map(([labels, value]) => ({ labels, value }));
  return {
    name: `platform_${name}`,
    help,
    type: name.endsWith("_total") ? "counter" : "gauge",
    points,
  };
}

export function seriesOf(
  { nodes, apps }: StatusReport,
  readings: readonly Reading[],
): MetricSnapshot[] {
  const traffic = readings.flatMap(({ node, traffic }) =>
    traffic.filter((each) => each.durations.count > 0 || each.inFlight > 0)
      .map((each) => ({ ...each, labels: { app: each.app, node } }))
  );
  const usage = (key: "cpus" | "memoryBytes") =>
    readings.flatMap(({ node, usage }) =>
      [...Map.groupBy(usage, ({ app }) => app)].map((
        [app, all],
      ): [Labels, number] => [{ app, node }, sumOf(all, key)])
    );
  const ofNodes = (read: (node: StatusReport["nodes"][number]) => number) =>
    nodes.map((node): [Labels, number] => [{ node: node.name }, read(node)]);
  const ofApps = (read: (app: StatusReport["apps"][number]) => number) =>
    apps.map((app): [Labels, number] => [{ app: app.name }, read(app)]);
  return [
    metric(
      "requests_total",
      "Responses, by the node at which the request entered.",
      traffic.flatMap(({ labels, responses }) =>
        Object.entries(responses).map((
          [digit, count],
        ): [Labels, number] => [{ ...labels, status: `${digit}xx` }, count])
      ),
    ),
    {
      name: "platform_request_duration_seconds",
      help: "Time to the end of a response.",
      type: "histogram",
      points: traffic.map(({ labels, durations }) => ({ labels, ...withFixedBuckets(durations) })),
    },
    metric(
      "requests_in_flight",
      "Requests that run, on average.",
      traffic.map((each) => [each.labels, each.inFlight]),
    ),
    metric("replicas_wanted", "Replicas that should run.", ofApps((app) => app.wanted)),
    metric("replicas_ready", "Replicas that get requests.", ofApps((app) => app.ready)),
    metric(
      "replica_failures",
      "Crashes of the present replicas.",
      ofApps((app) => sumOf(app.replicas, "failures")),
    ),
    metric("cpu_cores", "Cores that replicas use.", usage("cpus")),
    metric("memory_bytes", "Memory that replicas use.", usage("memoryBytes")),
    metric(
      "node_up",
      "1 unless the node is lost.",
      ofNodes((node) => Number(node.state !== "lost")),
    ),
    metric(
      "node_memory_bytes",
      "Memory that the node offers.",
      ofNodes((node) => node.memoryBytes),
    ),
    metric(
      "node_reserved_memory_bytes",
      "Memory that replicas have reserved.",
      ofNodes((node) => node.reservedMemoryBytes),
    ),
    metric(
      "node_storage_bytes",
      "Releases, volumes and logs.",
      ofNodes((node) => node.storageBytes),
    ),
  ];
}
