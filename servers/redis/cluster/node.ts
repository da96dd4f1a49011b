/** A member of a cluster, as one node sees it. */
import { NODE_FLAG, type NodeAddress } from "./packet.ts";
import { BITMAP_BYTES } from "./slots.ts";

/** A node. Times are epoch milliseconds, or 0 for never. */
export class ClusterNode implements NodeAddress {
  /** Its IP address, or empty while that is unknown. */
  ip = "";
  port = 0;
  otherPort = 0;
  busPort = 0;
  hostname = "";
  /** Its `cluster-announce-human-nodename`. */
  nodeName = "";
  /** The ID that a primary shares with its replicas. Redis 7.0 announces none, so it starts as the node's own. */
  shardId: string;
  isReplica = false;
  /** The primary of a replica, once that is known. */
  primary: ClusterNode | undefined;
  /** The version of its claim to slots: the highest one wins. */
  configEpoch = 0;
  /** The slots that it serves. */
  readonly slots: Uint8Array = new Uint8Array(BITMAP_BYTES);
  slotCount = 0;
  /** The slots that it last said it has. It may have given some away before their new owner is heard from. */
  claimed: Uint8Array | undefined;
  /** Its replication offset. */
  offset = 0;
  /** `suspected` is this node's own opinion; `failed` is that of most primaries. */
  health: "up" | "suspected" | "failed" = "up";
  failedMs = 0;
  /** The primaries that cannot reach it, and when they last said so. */
  readonly reports: Map<ClusterNode, number> = new Map<ClusterNode, number>();
  /** While its ID is only a placeholder: since when, and whether it has to be asked to join. */
  handshake: { sinceMs: number; mustMeet: boolean } | undefined;
  noFailover = false;
  /** Whether it knows the extensions that came after Redis 7.0, which logs a warning for each. */
  knowsExtensions = false;
  /** When the ping was sent that is still unanswered. */
  pingSentMs = 0;
  pongReceivedMs = 0;
  /** When any packet last came from it. */
  heardMs = 0;
  /** When this node last voted to replace it. */
  votedMs = 0;
  /** Whether it has had a replica or has been one, so that it should not stay alone. */
  wantsReplicas = false;
  /** Since when it has had slots and no working replica. */
  orphanedMs = 0;

  /** @param id Its 40 hexadecimal digits. */
  constructor(public id: string) {
    this.shardId = id;
  }

  /** Whether it counts for majorities: a primary with slots. */
  get isVoter(): boolean {
    return !this.isReplica && this.slotCount > 0;
  }

  /** Its name in the log. */
  get label(): string {
    return `${this.id} (${this.nodeName})`;
  }

  /** Its description on the bus. */
  get flags(): number {
    return (this.isReplica ? NODE_FLAG.replica : NODE_FLAG.primary) |
      (this.health === "up" ? 0 : NODE_FLAG[this.health]) |
      (this.ip === "" ? NODE_FLAG.noAddress : 0) |
      (this.noFailover ? NODE_FLAG.noFailover : 0);
  }

  /** Takes over an address, and returns whether it differs. */
  moveTo({ ip, port, otherPort, busPort }: NodeAddress): boolean {
    const isSame = ip === this.ip && port === this.port && otherPort === this.otherPort &&
      busPort === this.busPort;
    Object.assign(this, { ip, port, otherPort, busPort });
    return !isSame;
  }
}
