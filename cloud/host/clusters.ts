/** Finds the servers of a project that are nodes of one cluster. */
import { LOCAL_NAMES } from "../host/surroundings.ts";
import type { Reading } from "./container.ts";

/** A server that may be a node. */
export interface ClusterNode extends Pick<Reading, "peers" | "isCoordinator"> {
  /** Only nodes of one kind form a cluster. */
  readonly kind: string;
  readonly hostnames: readonly string[];
}

function namesOf({ hostnames, peers = [] }: ClusterNode): string[] {
  const others = peers.filter((peer) => peer !== "" && !LOCAL_NAMES.test(peer));
  return [...hostnames, ...others].map((name) => name.toLowerCase());
}

/**
 * Returns the nodes of a node's cluster: those that name each other, or the same coordinator. The first is the
 * one that answers for all: the first in the file that serves clients.
 */
export function clusterOf<Node extends ClusterNode>(node: Node, all: readonly Node[]): Node[] {
  const members = new Set([node]);
  for (const member of members) {
    const names = namesOf(member);
    for (const other of all) {
      const isNamed = Boolean(member.peers?.length || other.peers?.length) &&
        namesOf(other).some((name) => names.includes(name));
      if (isNamed && other.kind === node.kind) members.add(other);
    }
  }
  return all.filter((other) => members.has(other))
    .sort((a, b) => Number(a.isCoordinator ?? false) - Number(b.isCoordinator ?? false));
}
