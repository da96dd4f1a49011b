/** The node as the parts of the cluster protocol see it. */
import type { Config } from "../_config.ts";
import type { RedisLogEntry } from "../_log.ts";
import type { Bus } from "./bus.ts";
import type { ClusterNode } from "./node.ts";
import type { Topology } from "./topology.ts";

/** The state and services that gossip, failure detection and elections share. */
export interface ClusterContext {
  readonly config: Config;
  readonly topology: Topology;
  readonly bus: Pick<Bus, "connect" | "disconnect" | "identify" | "linkTo" | "send" | "sendTo">;
  /** The value of `cluster-node-timeout`. */
  readonly timeoutMs: number;
  /** This node's replication offset; 0 while it has nothing of its shard's stream. */
  readonly offset: number;
  /** Whether this is a replica that gets its primary's stream now. */
  readonly isFollowing: boolean;
  log(level: RedisLogEntry["level"], message: string): void;
  /** Makes the topology durable; false if that has failed. */
  save(): boolean;
  /** Makes this node a replica. */
  replicate(primary: ClusterNode): void;
  /** Tells nodes, by default all, of this node's state now. */
  announce(nodes?: readonly ClusterNode[]): void;
}
