/** `/health`, `/version` and `/metrics`, with etcd's names. */
import type { Dispatcher } from "./_dispatcher.ts";
import type { Backend } from "./_backend.ts";
import { CLUSTER_VERSION, ETCD_VERSION } from "./_messages.ts";

const HEALTH_TIMEOUT_MS = 1000;

type Sample = [name: string, value: number | boolean, labels?: string];

/** Responds to one of the three paths; undefined for any other. */
export async function monitor(
  path: string,
  backend: Backend,
  dispatcher: Dispatcher,
): Promise<Response | undefined> {
  if (path === "/version") {
    return Response.json({ etcdserver: ETCD_VERSION, etcdcluster: `${CLUSTER_VERSION}.0` });
  }
  if (path === "/metrics") {
    const text = format("gauge", gauges(backend)) +
      format("counter", counters(backend, dispatcher));
    return new Response(text, {
      headers: { "content-type": "text/plain; version=0.0.4; charset=utf-8" },
    });
  }
  if (path !== "/health") return undefined;
  const isHealthy = await checkHealth(backend).then(() => true, () => false);
  return Response.json({ health: String(isHealthy) }, { status: isHealthy ? 200 : 503 });
}

/** Rejects with the reason unless the member has a quorum and no alarm. */
export async function checkHealth(backend: Backend): Promise<void> {
  if (backend.alarms().length > 0) throw new Error("an alarm is active: see `etcdctl alarm list`");
  await backend.node.readIndex({ timeoutMs: HEALTH_TIMEOUT_MS }).catch((cause) => {
    throw new Error("there is no quorum", { cause });
  });
}

function gauges({ node, state, hub, limits }: Backend): Sample[] {
  const { id, role, leader, commit, applied, lastIndex, members } = node.status();
  const { store } = state;
  return [
    ["etcd_cluster_version", 1, `cluster_version="${CLUSTER_VERSION}"`],
    ["etcd_server_version", 1, `server_version="${ETCD_VERSION}"`],
    ["etcd_server_id", 1, `server_id="${id.toString(16)}"`],
    ["etcd_server_has_leader", leader !== undefined],
    ["etcd_server_is_leader", role === "leader"],
    ["etcd_server_is_learner", members.learners.includes(id)],
    ["etcd_server_proposals_committed_total", commit],
    ["etcd_server_proposals_applied_total", applied],
    ["etcd_server_proposals_pending", lastIndex - applied],
    ["etcd_server_quota_backend_bytes", limits.quotaBytes],
    ["etcd_mvcc_db_total_size_in_bytes", store.sizeBytes],
    ["etcd_mvcc_db_total_size_in_use_in_bytes", store.sizeBytes],
    ["etcd_debugging_mvcc_current_revision", store.revision],
    ["etcd_debugging_mvcc_compact_revision", store.compactRevision],
    ["etcd_debugging_mvcc_keys_total", store.keyCount],
    ["etcd_debugging_mvcc_watcher_total", hub.size],
    ["etcd_debugging_lease_total", state.leases.size],
  ];
}

function counters({ leaderChanges, state }: Backend, { grpc, calls }: Dispatcher): Sample[] {
  const handled = grpc.services.flatMap(({ methods }) =>
    methods.flatMap((one) => calls.samples(one))
  );
  return [
    ["etcd_server_leader_changes_seen_total", leaderChanges],
    ["etcd_mvcc_put_total", state.store.puts],
    ["etcd_mvcc_delete_total", state.store.deletes],
    ...handled.map((sample): Sample => ["grpc_server_handled_total", ...sample]),
  ];
}

function format(type: string, samples: readonly Sample[]): string {
  return samples.map(([name, value, labels], i) => {
    const head = samples[i - 1]?.[0] === name ? "" : `# TYPE ${name} ${type}\n`;
    return `${head}${name}${labels === undefined ? "" : `{${labels}}`} ${Number(value)}\n`;
  }).join("");
}
