/** The server's own metrics, under Loki's names wherever Loki has one. */
import { type Labels, Metrics, processMetrics } from "../../../web/telemetry/mod.ts";
import type { AgentStatus } from "../protocol.ts";
import type { Context } from "./_context.ts";
import { LOKI_VERSION } from "./_loki_api.ts";

type Point = { labels: Labels; value: number };
type Row = [name: string, help: string, points: number | Point[]];

const BUCKETS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100];
const DURATIONS = "loki_request_duration_seconds", OWN = "groundwork_loki";

function rowsOf({ store, agents }: Context): Row[] {
  const stats = store.stats(), build = [{ labels: { version: LOKI_VERSION }, value: 1 }];
  // Loki's name for the only tenant of a server without authentication.
  const ofTenant = (value: number) => [{ labels: { tenant: "fake" }, value }];
  const ofAgents = (key: keyof AgentStatus) =>
    agents.list().map((it) => ({ labels: { agent: it.name }, value: Number(it[key]) }));
  return [
    ["loki_build_info", "The version of Loki whose API it follows.", build],
    ["loki_distributor_lines_received_total", "Lines stored.", ofTenant(stats.linesWritten)],
    ["loki_distributor_bytes_received_total", "Their length.", ofTenant(store.bytesWritten)],
    ["loki_discarded_samples_total", "Lines refused for good.", ofTenant(stats.linesRefused)],
    ["loki_ingester_memory_streams", "Streams with stored lines.", ofTenant(stats.streams)],
    ["loki_querier_tail_active", "Open tails.", stats.tails],
    [`${OWN}_writable`, "0 while it refuses new lines.", Number(!stats.isFull && !stats.failure)],
    [`${OWN}_storage_bytes`, "The size of the store.", stats.storageBytes],
    [`${OWN}_evicted_lines_total`, "Lines dropped to make room.", stats.linesEvicted],
    [`${OWN}_damaged_chunks_total`, "Damaged chunks and files met.", stats.damagedChunks],
    [`${OWN}_agent_up`, "1 if the agent was heard in the last 30 s.", ofAgents("isConnected")],
    [`${OWN}_agent_lag_bytes`, "Bytes that the agent has yet to send.", ofAgents("lagBytes")],
    [`${OWN}_agent_lines_total`, "Lines stored for the agent.", ofAgents("lines")],
  ];
}

export function monitor(context: Context) {
  const registry = new Metrics({ log: context.store.settings.log });
  registry.register(processMetrics);
  registry.register(() =>
    rowsOf(context).map(([name, help, value]) => {
      const points = typeof value === "number" ? [{ labels: {}, value }] : value;
      return { name, help, type: name.endsWith("_total") ? "counter" : "gauge", points };
    })
  );
  const panics = registry.counter("loki_panic_total", { help: "Requests with an internal error." });
  const labels = ["method", "route", "status_code"], help = "The time until a response begins.";
  const durations = registry.histogram(DURATIONS, { help, labels, buckets: BUCKETS });
  return { respond: registry.fetch, panics, durations };
}
