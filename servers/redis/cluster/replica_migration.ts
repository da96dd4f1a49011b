/**
 * Moves a spare replica to a primary that has lost all of its own. Source: the Redis cluster specification, "Replica
 * migration algorithm".
 */
import type { ClusterContext } from "./context.ts";
import type { ClusterNode } from "./node.ts";

/** How long a primary is alone before it gets a replica: after a failover, its own are about to follow it. */
const ORPHAN_MS = 5_000;

/** Makes this node the replica of an orphaned primary if it is the one that should move. */
export function migrateIfSpare(context: ClusterContext, nowMs: number): void {
  const { topology, config } = context;
  const { myself } = topology;
  if (myself.primary === undefined || !config.yes("cluster-allow-replica-migration")) return;
  const working = new Map<ClusterNode, ClusterNode[]>();
  for (const voter of topology.voters) if (voter.health !== "failed") working.set(voter, []);
  for (const node of topology.nodes.values()) {
    if (node.primary !== undefined && node.health !== "failed") {
      working.get(node.primary)?.push(node);
    }
  }
  let orphan: ClusterNode | undefined;
  for (const [primary, replicas] of working) {
    // A primary that was set up without replicas is meant to be alone.
    const isOrphan = replicas.length === 0 && primary.wantsReplicas;
    primary.orphanedMs = isOrphan ? primary.orphanedMs || nowMs : 0;
    if (isOrphan && nowMs - primary.orphanedMs > ORPHAN_MS) orphan ??= primary;
  }
  const staying = working.get(myself.primary)?.filter(({ health }) => health === "up").length ?? 0;
  if (orphan === undefined || staying <= Math.max(1, config.number("cluster-migration-barrier"))) {
    return;
  }
  // Every replica comes to the same choice: the smallest ID among those of the primaries that have the most.
  const most = Math.max(...[...working.values()].map(({ length }) => length));
  const spare = [...working.values()].filter(({ length }) => length === most).flat();
  if (spare.map(({ id }) => id).sort()[0] !== myself.id) return;
  context.log("notice", `Following ${orphan.label}, which had no replica`);
  context.replicate(orphan);
}
