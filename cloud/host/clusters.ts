/** Finds the servers that are nodes of one cluster. */
import type { ClusterNode, ContainerSpec } from "./container_spec.ts";
import { LOCAL_NAMES } from "./surroundings.ts";

/** A server that may be a node. */
export interface NamedNode extends Partial<ClusterNode> {
  /** Only nodes of one kind form a cluster. */
  readonly kind: string;
  readonly hostnames: readonly string[];
}

function namesOf({ hostnames, peers = [] }: NamedNode): string[] {
  const others = peers.filter((peer) => peer !== "" && !LOCAL_NAMES.test(peer));
  return [...hostnames, ...others].map((name) => name.toLowerCase());
}

/**
 * Returns the nodes of a node's cluster: those that name each other, or the same coordinator. The first is the
 * one that answers for all: the first in the file that serves clients.
 */
export function clusterOf<Node extends NamedNode>(node: Node, all: readonly Node[]): Node[] {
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

/** Names resolve only in a network that the user has made, or in that of this machine. */
function sharesNetwork(one: ContainerSpec, other: ContainerSpec): boolean {
  const isShared = (name: string) =>
    other.networks?.includes(name) && !/^(?:bridge|none)$/.test(name);
  return one.networks?.some(isShared) ?? false;
}

/** Returns the containers outside any project that are in one cluster with a container, which is among them. */
export function nodesWith(spec: ContainerSpec, all: readonly ContainerSpec[]): ContainerSpec[] {
  const nodes = all
    .filter((other) => other === spec || other.server?.node && sharesNetwork(spec, other))
    .map((other) => ({
      ...other.server!.node,
      kind: other.server!.mainPort,
      hostnames: other.hostnames,
      spec: other,
    }));
  return clusterOf(nodes.find((node) => node.spec === spec)!, nodes).map((node) => node.spec);
}
