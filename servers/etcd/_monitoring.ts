/** `/version` and `/metrics`, with etcd's names. */
import { Metrics, type MetricSnapshot } from "../../web/telemetry/mod.ts";
import type { Dispatcher } from "./_dispatcher.ts";
import type { Backend } from "./_backend.ts";
import { CLUSTER_VERSION, ETCD_VERSION } from "./_messages.ts";

type Sample = [
  name: string,
  help: string,
  value: number | boolean,
  labels?: Record<string, string>,
];

/** Responds to one of the two paths; undefined for any other. */
export async function monitor(
  path: string,
  backend: Backend,
  dispatcher: Dispatcher,
): Promise<Response | undefined> {
  if (path === "/version") {
    return Response.json({ etcdserver: ETCD_VERSION, etcdcluster: `${CLUSTER_VERSION}.0` });
  }
  if (path === "/metrics") {
    const metrics = new Metrics({ log: backend.options.log ?? (() => {}) });
    metrics.register(
      () => [
        ...gauges(backend),
        ...counters(backend),
        ...backend.latencies.snapshots(backend.state.members),
        ...dispatcher.calls.snapshots(dispatcher.grpc.services.flatMap(({ methods }) => methods)),
      ],
    );
    return new Response(await metrics.text(), {
      headers: { "content-type": "text/plain; version=0.0.4; charset=utf-8" },
    });
  }
  return undefined;
}

function snapshotsOf(type: "gauge" | "counter", samples: readonly Sample[]): MetricSnapshot[] {
  return samples.map(([name, help, value, labels = {}]) => (
    { name, help, type, points: [{ value: Number(value), labels }] }
  ));
}

function gauges({ node, state, hub, limits }: Backend): MetricSnapshot[] {
  const { id, role, leader, commit, applied, lastIndex, members } = node.status();
  const { store } = state;
  return snapshotsOf("gauge", [
    ["etcd_cluster_version", "The cluster's version.", 1, { cluster_version: CLUSTER_VERSION }],
    ["etcd_server_version", "The server's version.", 1, { server_version: ETCD_VERSION }],
    ["etcd_server_id", "The member's id.", 1, { server_id: id.toString(16) }],
    ["etcd_server_has_leader", "1 if a leader is known.", leader !== undefined],
    ["etcd_server_is_leader", "1 if this member leads.", role === "leader"],
    ["etcd_server_is_learner", "1 if this member is a learner.", members.learners.includes(id)],
    ["etcd_server_proposals_committed_total", "The last committed index.", commit],
    ["etcd_server_proposals_applied_total", "The last applied index.", applied],
    ["etcd_server_proposals_pending", "Entries not yet applied.", lastIndex - applied],
    ["etcd_server_quota_backend_bytes", "The storage quota.", limits.quotaBytes],
    ["etcd_mvcc_db_total_size_in_bytes", "The size of the store.", store.sizeBytes],
    ["etcd_mvcc_db_total_size_in_use_in_bytes", "The size in use.", store.sizeBytes],
    ["etcd_debugging_mvcc_current_revision", "The current revision.", store.revision],
    ["etcd_debugging_mvcc_compact_revision", "The compacted revision.", store.compactRevision],
    ["etcd_debugging_mvcc_keys_total", "The number of keys.", store.keyCount],
    ["etcd_debugging_mvcc_watcher_total", "The number of watches.", hub.size],
    ["etcd_debugging_lease_total", "The number of leases.", state.leases.size],
    ["process_resident_memory_bytes", "The resident memory.", Deno.memoryUsage().rss],
  ]);
}

function counters({ leaderChanges, state }: Backend): MetricSnapshot[] {
  return snapshotsOf("counter", [
    ["etcd_server_leader_changes_seen_total", "Leader changes seen.", leaderChanges],
    ["etcd_mvcc_put_total", "Keys written.", state.store.puts],
    ["etcd_mvcc_delete_total", "Keys deleted.", state.store.deletes],
  ]);
}
