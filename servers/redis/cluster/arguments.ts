/** Reads the arguments of `CLUSTER`, with the errors that it replies. */
import { SLOTS } from "../../../cache/internal.ts";
import type { Caller } from "../commands/caller.ts";
import { parseInteger } from "../data/numbers.ts";
import { CommandError } from "../data/values.ts";
import type { Cluster } from "./cluster.ts";
import type { ClusterNode } from "./node.ts";

/** A command that exists only in cluster mode. */
export type ClusterCommand = (cluster: Cluster, client: Caller, args: string[]) => void;

/** Returns the cluster of a client's server. @throws the reply if there is none. */
export function clusterOf({ engine }: Caller): Cluster {
  if (engine.cluster !== null) return engine.cluster;
  throw new CommandError("ERR This instance has cluster support disabled");
}

/** Reads a slot. @throws the reply. */
export function slotOf(text: string): number {
  const slot = parseInteger(text) ?? -1;
  if (slot < 0 || slot >= SLOTS) throw new CommandError("ERR Invalid or out of range slot");
  return slot;
}

/** Finds a node by its ID. @throws the reply, which starts with `error`. */
export function nodeOf({ topology }: Cluster, id: string, error = "Unknown node"): ClusterNode {
  const node = topology.nodes.get(id);
  if (node !== undefined && node.handshake === undefined) return node;
  throw new CommandError(`ERR ${error} ${id.slice(0, 128)}`);
}

/** Returns the reply for a subcommand with too many or too few arguments. */
export function wrongArguments(args: readonly string[]): CommandError {
  return new CommandError(
    `ERR wrong number of arguments for 'cluster|${args[1]!.toLowerCase()}' command`,
  );
}
