/**
 * Applies what peers say about roles and slots, and moves this node to the primary that has its shard's slots.
 * Source: the Redis cluster specification, "Hash slots configuration propagation". The rules for empty
 * shards, stale packets and replicas of replicas are those of Valkey 8.
 */
import { equals } from "@std/bytes";
import type { ClusterContext } from "./context.ts";
import type { ClusterNode } from "./node.ts";
import type { Header } from "./packet.ts";

/** The slots that a primary has under an epoch. */
type Claim = Pick<Header, "configEpoch" | "slots">;

/** Takes a primary's claim, whether it comes from that node or from another. */
export function applyClaim(context: ClusterContext, node: ClusterNode, claim: Claim): void {
  const { topology, config } = context;
  const { myself, shardPrimary: mine } = topology;
  if (node === myself) return;
  const isSibling = node.shardId === myself.shardId;
  // A shard without slots has nothing to lose, so its failover shows only in the epoch.
  const hasTakenEmptyShard = isSibling && node.isReplica && mine.slotCount === 0 &&
    claim.configEpoch > mine.configEpoch;
  topology.promote(node);
  if (claim.configEpoch > node.configEpoch) {
    node.configEpoch = claim.configEpoch;
    topology.version++;
  }
  const hasTakenAll = topology.claim(node, claim.configEpoch, claim.slots);
  if (!hasTakenAll && !hasTakenEmptyShard) return;
  if (isSibling || config.yes("cluster-allow-replica-migration")) {
    context.log(
      "notice",
      `${node.label} has taken over the slots; following it`,
    );
    context.replicate(node);
  } else if (mine === myself) {
    context.log("notice", `${node.label} took the last slot of this primary`);
  }
}

function applyPrimary(
  context: ClusterContext,
  sender: ClusterNode,
  header: Header,
  shardId: string,
): void {
  const { topology, bus } = context;
  const { myself } = topology;
  // A replica that turns up as a primary without slots has been reset, unless it says that it is in its old shard.
  if (sender.isReplica && header.slots.every((bits) => bits === 0)) {
    sender.shardId = shardId || sender.id;
  }
  const isKnown = !sender.isReplica && header.configEpoch <= sender.configEpoch &&
    equals(header.slots, sender.slots);
  if (isKnown) sender.claimed = header.slots;
  else {
    applyClaim(context, sender, header);
    const later = topology.findLaterOwner(header.slots, header.configEpoch);
    if (later !== undefined && later !== sender) {
      const { id, configEpoch, slots } = later;
      bus.sendTo([sender], { type: "update", id, configEpoch, slots });
    }
  }
  if (shardId !== "") topology.nameShard(sender, shardId);
  // Epochs must differ for conflicts to have a winner. Of two equal ones, that of the smaller ID moves on.
  if (!myself.isReplica && header.configEpoch === myself.configEpoch && myself.id < sender.id) {
    topology.takeNextEpoch();
  }
}

function applyReplica(context: ClusterContext, sender: ClusterNode, header: Header): void {
  const { topology } = context;
  const { myself } = topology;
  const primary = topology.nodes.get(header.primaryId);
  if (primary === sender) return;
  if (sender.isVoter && primary !== undefined) {
    // Its two links are not in step: this packet was sent before its promotion.
    if (primary.shardId === sender.shardId && header.configEpoch < sender.configEpoch) return;
    // It tells the claim of its successor, so its slots need not be without an owner until that is heard from.
    if (header.configEpoch > sender.configEpoch && header.configEpoch >= primary.configEpoch) {
      applyClaim(context, primary, header);
    }
  }
  topology.demote(sender, primary);
  if (
    myself.primary === sender && primary !== undefined && primary !== myself && !primary.isReplica
  ) {
    context.log(
      "notice",
      `The primary has become a replica; following ${primary.label}`,
    );
    context.replicate(primary);
  }
}

/** Takes the role and the slots in a heartbeat; `shardId` is empty if the sender announces none. */
export function applyRole(
  context: ClusterContext,
  sender: ClusterNode,
  header: Header,
  shardId: string,
): void {
  if (header.primaryId === "") applyPrimary(context, sender, header, shardId);
  else applyReplica(context, sender, header);
}
