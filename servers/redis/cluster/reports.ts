/** The subcommands of `CLUSTER` that describe it. */
import type { Caller } from "../commands/caller.ts";
import { CommandError, toBytes } from "../data/values.ts";
import { nodeOf } from "./arguments.ts";
import type { Cluster } from "./cluster.ts";
import type { ClusterNode } from "./node.ts";
import { describeNode } from "./nodes_file.ts";
import { PACKET_TYPES } from "./packet.ts";
import { rangesOf } from "./slots.ts";

function replyFields(client: Caller, fields: Record<string, string | number | undefined>): void {
  const given = Object.entries(fields).filter(([, value]) => value !== undefined);
  client.map(given.length);
  for (const [name, value] of given) {
    client.bulk(name);
    if (typeof value === "number") client.int(value);
    else client.bulk(value!);
  }
}

/** Whether a client, or the one whose script it runs, is connected by TLS. */
function usesTls(router: Cluster["router"], client: Caller): boolean {
  return router.usesTls(client.engine.script?.client ?? client);
}

function offsetOf(cluster: Cluster, node: ClusterNode): number {
  return node === cluster.topology.myself ? cluster.offset : node.offset;
}

function healthOf(cluster: Cluster, node: ClusterNode): "online" | "loading" | "fail" {
  if (node.health === "failed") return "fail";
  return node.isReplica && offsetOf(cluster, node) === 0 ? "loading" : "online";
}

function byId(a: ClusterNode, b: ClusterNode): number {
  return a.id < b.id ? -1 : 1;
}

function lineOf({ topology, router, bus }: Cluster, client: Caller, node: ClusterNode): string {
  return describeNode(topology, node, {
    port: router.portOf(node, usesTls(router, client)),
    suffix: node.hostname && `,${node.hostname}`,
    isConnected: bus.linkTo(node)?.isOpen ?? false,
  });
}

/** `CLUSTER NODES`. */
export function nodes(cluster: Cluster, client: Caller): void {
  const lines = [...cluster.topology.nodes.values()].map((node) =>
    `${lineOf(cluster, client, node)}\n`
  );
  client.verbatim(new TextDecoder().decode(toBytes(lines.join(""))));
}

/** `CLUSTER REPLICAS`. */
export function replicas(cluster: Cluster, client: Caller, args: string[]): void {
  const primary = nodeOf(cluster, args[2]!);
  if (primary.isReplica) throw new CommandError("ERR The specified node is not a master");
  client.bulks(cluster.topology.replicasOf(primary).map((node) => lineOf(cluster, client, node)));
}

/** `CLUSTER SLOTS`. */
export function slots(cluster: Cluster, client: Caller): void {
  const { topology, router, config } = cluster;
  const type = config.text("cluster-preferred-endpoint-type");
  const isTls = usesTls(router, client);
  const rows = topology.voters.flatMap((primary) => {
    const serving = topology.replicasOf(primary).filter((node) =>
      healthOf(cluster, node) === "online"
    );
    const members = [primary, ...serving.sort(byId)];
    return rangesOf(primary.slots).map(([first, last]) => ({ first, last, members }));
  });
  client.array(rows.length);
  for (const { first, last, members } of rows.sort((a, b) => a.first - b.first)) {
    client.array(2 + members.length);
    client.int(first);
    client.int(last);
    for (const node of members) {
      client.array(4);
      client.bulkOrNull(type === "unknown-endpoint" ? null : router.endpointOf(node));
      client.int(router.portOf(node, isTls));
      client.bulk(node.id);
      replyFields(client, {
        ip: type === "ip" ? undefined : node.ip,
        hostname: type === "hostname" ? undefined : node.hostname || undefined,
      });
    }
  }
}

/** `CLUSTER SHARDS`. */
export function shards(cluster: Cluster, client: Caller): void {
  const { topology, router, config } = cluster;
  const isTls = config.yes("tls-cluster");
  const all = [topology.myself, ...topology.peers].sort((a, b) =>
    b.slotCount - a.slotCount || byId(a, b)
  );
  const groups = Map.groupBy(all, ({ shardId }) => shardId);
  client.array(groups.size);
  for (const members of groups.values()) {
    const bounds = members.flatMap((node) => rangesOf(node.slots)).flat();
    client.map(2);
    client.bulk("slots");
    client.array(bounds.length);
    for (const slot of bounds) client.int(slot);
    client.bulk("nodes");
    client.array(members.length);
    for (const node of members) {
      replyFields(client, {
        id: node.id,
        port: (isTls ? node.otherPort : node.port) || undefined,
        "tls-port": (isTls ? node.port : node.otherPort) || undefined,
        ip: node.ip,
        endpoint: router.endpointOf(node),
        hostname: node.hostname || undefined,
        role: node.isReplica ? "replica" : "master",
        "replication-offset": offsetOf(cluster, node),
        health: healthOf(cluster, node),
      });
    }
  }
}

/** `CLUSTER LINKS`. */
export function links({ bus }: Cluster, client: Caller): void {
  const known = [...bus.links].filter(({ node }) => node !== undefined);
  client.array(known.length);
  for (const { direction, node, createdMs, pendingBytes } of known) {
    replyFields(client, {
      direction,
      node: node!.id,
      "create-time": createdMs,
      events: pendingBytes > 0 ? "rw" : "r",
      "send-buffer-allocated": pendingBytes,
      "send-buffer-used": pendingBytes,
    });
  }
}

/** `CLUSTER INFO`. */
export function info({ topology, router, bus }: Cluster, client: Caller): void {
  const { voters } = topology;
  const countSlots = (health: ClusterNode["health"]): number =>
    voters.reduce((sum, node) => node.health === health ? sum + node.slotCount : sum, 0);
  const fields: Record<string, string | number> = {
    cluster_state: router.isDown ? "fail" : "ok",
    cluster_slots_assigned: voters.reduce((sum, node) => sum + node.slotCount, 0),
    cluster_slots_ok: countSlots("up"),
    cluster_slots_pfail: countSlots("suspected"),
    cluster_slots_fail: countSlots("failed"),
    cluster_known_nodes: topology.nodes.size,
    cluster_size: voters.length,
    cluster_current_epoch: topology.currentEpoch,
    cluster_my_epoch: topology.shardPrimary.configEpoch,
  };
  for (const direction of ["sent", "received"] as const) {
    const counts = bus[direction];
    for (const type of PACKET_TYPES) {
      if (counts.has(type)) {
        fields[`cluster_stats_messages_${type}_${direction}`] = counts.get(type)!;
      }
    }
    fields[`cluster_stats_messages_${direction}`] = [...counts.values()].reduce(
      (sum, count) => sum + count,
      0,
    );
  }
  fields.total_cluster_links_buffer_limit_exceeded = bus.overflows;
  client.verbatim(Object.entries(fields).map(([name, value]) => `${name}:${value}\r\n`).join(""));
}
