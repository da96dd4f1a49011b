/**
 * One node's view of its cluster: the members, their roles, the owners of slots, and the epochs that decide between
 * conflicting claims. It does no I/O. Source: the Redis cluster specification, "Configuration handling, propagation,
 * and failovers".
 */
import { SLOTS } from "../../../cache/internal.ts";
import { randomId } from "../replication/history.ts";
import { ClusterNode } from "./node.ts";
import { hasSlot, markSlot, slotsOf } from "./slots.ts";

/** The state that nodes.conf keeps. */
export class Topology {
  /** All nodes by ID, this one included. */
  readonly nodes: Map<string, ClusterNode> = new Map<string, ClusterNode>();
  /** The owner of each slot. */
  readonly owners: (ClusterNode | undefined)[] = new Array(SLOTS).fill(undefined);
  /** The targets of slots that are leaving this node. */
  readonly migrating: Map<number, ClusterNode> = new Map<number, ClusterNode>();
  /** The sources of slots that are coming to this node. */
  readonly importing: Map<number, ClusterNode> = new Map<number, ClusterNode>();
  /** The IDs that gossip must not bring back, and until when, in epoch milliseconds. */
  readonly forgotten: Map<string, number> = new Map<string, number>();
  /** Slots that were taken from this node and whose keys it may still have. */
  readonly lost: Set<number> = new Set<number>();
  /** The highest epoch that was seen. */
  currentEpoch = 0;
  /** The last epoch in which this node voted. */
  lastVoteEpoch = 0;
  /** Counts changes, so that the file and the clients can follow. */
  version = 0;

  /** @param myself This node. */
  constructor(readonly myself: ClusterNode = new ClusterNode(randomId())) {
    this.nodes.set(myself.id, myself);
  }

  /** The node whose slots this one holds: its primary, or itself. */
  get shardPrimary(): ClusterNode {
    return this.myself.primary ?? this.myself;
  }

  /** The other nodes whose IDs are known. */
  get peers(): ClusterNode[] {
    return [...this.nodes.values()].filter((node) => node !== this.myself && !node.handshake);
  }

  /** The primaries that have slots. */
  get voters(): ClusterNode[] {
    return [...this.nodes.values()].filter((node) => node.isVoter);
  }

  /** The size of a majority of the voters. */
  get quorum(): number {
    return Math.floor(this.voters.length / 2) + 1;
  }

  /** Lists the replicas of a node. */
  replicasOf(primary: ClusterNode): ClusterNode[] {
    return [...this.nodes.values()].filter((node) => node.primary === primary);
  }

  /** Adds a node. */
  add(id: string): ClusterNode {
    const node = new ClusterNode(id);
    this.nodes.set(id, node);
    this.version++;
    return node;
  }

  /** Gives a node its real ID. */
  rename(node: ClusterNode, id: string): void {
    this.nodes.delete(node.id);
    node.id = node.shardId = id;
    this.nodes.set(id, node);
    this.version++;
  }

  /** Removes a node and all that refers to it. */
  remove(node: ClusterNode): void {
    this.release(node);
    this.nodes.delete(node.id);
    for (const open of [this.migrating, this.importing]) {
      for (const [slot, other] of open) if (other === node) open.delete(slot);
    }
    for (const other of this.nodes.values()) {
      other.reports.delete(node);
      if (other.primary === node) other.primary = undefined;
    }
    this.version++;
  }

  /** Gives a slot to a node, or to none. */
  assign(slot: number, node: ClusterNode | undefined): void {
    const old = this.owners[slot];
    if (old !== undefined) {
      markSlot(old.slots, slot, false);
      old.slotCount--;
    }
    this.owners[slot] = node;
    if (node !== undefined) {
      markSlot(node.slots, slot, true);
      if (node.claimed !== undefined) markSlot(node.claimed, slot, true);
      node.slotCount++;
    }
    this.version++;
  }

  /** Takes all slots from a node, and gives them to another or to none. */
  release(node: ClusterNode, heir?: ClusterNode): void {
    if (node.slotCount > 0) { for (const slot of slotsOf(node.slots)) this.assign(slot, heir); }
  }

  /** Makes a node a primary. */
  promote(node: ClusterNode): void {
    if (!node.isReplica) return;
    node.isReplica = false;
    node.wantsReplicas = true;
    node.primary = undefined;
    this.version++;
  }

  /** Makes a node a replica, of a primary that may not be known yet. */
  demote(node: ClusterNode, primary: ClusterNode | undefined): void {
    if (node.isReplica && node.primary === primary) return;
    this.release(node);
    node.isReplica = true;
    node.primary = primary;
    node.claimed = undefined;
    if (primary !== undefined) primary.wantsReplicas = true;
    node.shardId = primary?.shardId ?? node.shardId;
    if (node === this.myself) {
      this.migrating.clear();
      this.importing.clear();
    }
    this.version++;
  }

  /** Sets the shard ID of a primary and its replicas. */
  nameShard(primary: ClusterNode, shardId: string): void {
    if (primary.shardId === shardId) return;
    for (const node of [primary, ...this.replicasOf(primary)]) node.shardId = shardId;
    this.version++;
  }

  /** Returns the owner of a slot if that still claims it. */
  #defender(slot: number): ClusterNode | undefined {
    const owner = this.owners[slot];
    return owner?.claimed === undefined || hasSlot(owner.claimed, slot) ? owner : undefined;
  }

  /** Finds a node that holds one of some slots under a later epoch, which makes a claim to them stale. */
  findLaterOwner(slots: Uint8Array, configEpoch: number): ClusterNode | undefined {
    for (const slot of slotsOf(slots)) {
      const owner = this.#defender(slot);
      if (owner !== undefined && owner.configEpoch > configEpoch) return owner;
    }
    return undefined;
  }

  /**
   * Gives a primary the slots of its claim that are free or held under an earlier epoch.
   *
   * @returns Whether that took the last slot of this node's shard.
   */
  claim(node: ClusterNode, configEpoch: number, slots: Uint8Array): boolean {
    const mine = this.shardPrimary;
    const hadSlots = mine.slotCount > 0;
    node.claimed = slots;
    for (const slot of slotsOf(slots)) {
      const owner = this.owners[slot];
      if (owner === node || (this.#defender(slot)?.configEpoch ?? -1) >= configEpoch) continue;
      if (owner === this.myself) {
        this.lost.add(slot);
        this.migrating.delete(slot);
      }
      // After a failover at the source, the rest of the slot comes from the new primary.
      if (this.importing.get(slot)?.shardId === node.shardId) this.importing.set(slot, node);
      this.assign(slot, node);
    }
    return hadSlots && mine.slotCount === 0;
  }

  /** Takes a new epoch without a vote, unless this node has the highest already. Returns whether it did. */
  bumpEpoch(): boolean {
    for (const node of this.nodes.values()) {
      this.currentEpoch = Math.max(this.currentEpoch, node.configEpoch);
    }
    if (this.currentEpoch > 0 && this.myself.configEpoch === this.currentEpoch) return false;
    this.takeNextEpoch();
    return true;
  }

  /** Gives this node the next epoch. */
  takeNextEpoch(): void {
    this.myself.configEpoch = ++this.currentEpoch;
    this.version++;
  }
}
