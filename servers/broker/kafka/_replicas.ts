/** The replicas that clients are told of. Whatever they are, every broker stores every partition. */
import type { Replication } from "../log/replication.ts";
import { firstLeaderOf, logNameOf, type Topic } from "./topics.ts";

export interface ReplicaContext {
  readonly replication: Replication;
  readonly reportedReplicas: "all" | "requested";
}

/** Returns a topic's replication factor. */
export function replicaCountOf(context: ReplicaContext, topic: Pick<Topic, "replicas">): number {
  const all = context.replication.members.length;
  return context.reportedReplicas === "requested" ? topic.replicas ?? all : all;
}

/**
 * Returns a partition's replicas, which include its leader. A broker that stands for several is listed once for each,
 * since some clients fail for an id that has no address.
 */
export function replicasOf(
  context: ReplicaContext,
  topic: Topic,
  partition: number,
): readonly number[] {
  const { replication, reportedReplicas } = context;
  const { members } = replication;
  if (reportedReplicas === "all") return members;

  const first = members.indexOf(firstLeaderOf(topic, partition, members));
  const planned = topic.assignments?.[partition] ?? Array.from(
    { length: replicaCountOf(context, topic) },
    (_, index) => members.at((first + index) % members.length)!,
  );

  // Raft may elect any broker.
  const leader = replication.leader(logNameOf(topic, partition));
  return leader === undefined || planned.includes(leader)
    ? planned
    : [...planned.slice(0, -1), leader];
}
