/** The subcommands of `CLUSTER` that assign slots, move them, and list their keys. */
import { SLOTS } from "../../../cache/internal.ts";
import { integer } from "../commands/args.ts";
import type { Caller } from "../commands/caller.ts";
import { CommandError, SYNTAX_ERROR } from "../data/values.ts";
import { nodeOf, slotOf, wrongArguments } from "./arguments.ts";
import type { Cluster } from "./cluster.ts";
import type { ClusterNode } from "./node.ts";
import { slotsOf } from "./slots.ts";

function rangesIn(args: string[]): [number, number][] {
  const isRanges = /range$/i.test(args[1]!);
  if (isRanges && args.length % 2 !== 0) throw wrongArguments(args);
  const slots = args.slice(2).map(slotOf);
  if (!isRanges) return slots.map((slot) => [slot, slot]);
  return slots.filter((_, at) => at % 2 === 0).map((first, at) => [first, slots[2 * at + 1]!]);
}

/** `CLUSTER ADDSLOTS`, `DELSLOTS` and their forms with ranges: all of the slots, or none. */
export function changeSlots(cluster: Cluster, client: Caller, args: string[]): void {
  const { topology } = cluster;
  const adds = /^add/i.test(args[1]!);
  const chosen = new Set<number>();
  for (const [first, last] of rangesIn(args)) {
    if (first > last) {
      throw new CommandError(
        `ERR start slot number ${first} is greater than end slot number ${last}`,
      );
    }
    for (let slot = first; slot <= last; slot++) {
      if (adds === (topology.owners[slot] !== undefined)) {
        throw new CommandError(`ERR Slot ${slot} is already ${adds ? "busy" : "unassigned"}`);
      }
      if (chosen.has(slot)) throw new CommandError(`ERR Slot ${slot} specified multiple times`);
      chosen.add(slot);
    }
  }
  if (adds && topology.myself.isReplica) {
    throw new CommandError("ERR Please use ADDSLOTS only with masters.");
  }
  for (const slot of chosen) {
    topology.importing.delete(slot);
    topology.assign(slot, adds ? topology.myself : undefined);
  }
  cluster.announceSoon();
  client.ok();
}

/** `CLUSTER FLUSHSLOTS`. */
export function flushSlots({ topology }: Cluster, client: Caller): void {
  if (client.db.size > 0) {
    throw new CommandError("ERR DB must be empty to perform CLUSTER FLUSHSLOTS.");
  }
  topology.release(topology.myself);
  client.ok();
}

function primaryOf(cluster: Cluster, id: string, error?: string): ClusterNode {
  const node = nodeOf(cluster, id, error);
  if (node.isReplica) throw new CommandError("ERR Target node is not a master");
  return node;
}

/** Ends the migration of a slot, or assigns it outright. */
function giveSlot(cluster: Cluster, slot: number, node: ClusterNode): void {
  const { topology, keys, config } = cluster;
  const { myself } = topology;
  const isLeaving = topology.owners[slot] === myself && node !== myself;
  if (isLeaving && keys.count(slot) > 0) {
    throw new CommandError(
      `ERR Can't assign hashslot ${slot} to a different node while I still hold keys for this hash slot.`,
    );
  }
  if (keys.count(slot) === 0) topology.migrating.delete(slot);
  topology.assign(slot, node);
  if (isLeaving && myself.slotCount === 0) {
    if (config.yes("cluster-allow-replica-migration")) cluster.replicate(node);
    else {cluster.log(
        "notice",
        `${node.label} took the last slot of this primary`,
      );}
  }
  if (node !== myself || !topology.importing.delete(slot)) return;
  // The claim must beat that of the source, and a vote for every slot would be too slow.
  topology.bumpEpoch();
  cluster.announce();
}

/** `CLUSTER SETSLOT`. */
export function setSlot(cluster: Cluster, client: Caller, args: string[]): void {
  const { topology } = cluster;
  if (topology.myself.isReplica) {
    throw new CommandError("ERR Please use SETSLOT only with masters.");
  }
  const slot = slotOf(args[2]!);
  const isMine = topology.owners[slot] === topology.myself;
  switch (`${args[3]!.toLowerCase()} ${args.length}`) {
    case "migrating 5":
      if (!isMine) throw new CommandError(`ERR I'm not the owner of hash slot ${slot}`);
      topology.migrating.set(slot, primaryOf(cluster, args[4]!, "I don't know about node"));
      break;
    case "importing 5":
      if (isMine) throw new CommandError(`ERR I'm already the owner of hash slot ${slot}`);
      topology.importing.set(slot, primaryOf(cluster, args[4]!, "I don't know about node"));
      break;
    case "stable 4":
      topology.migrating.delete(slot);
      topology.importing.delete(slot);
      break;
    case "node 5":
      giveSlot(cluster, slot, primaryOf(cluster, args[4]!));
      break;
    default:
      throw new CommandError(
        "ERR Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP",
      );
  }
  topology.version++;
  client.ok();
}

/** `CLUSTER COUNTKEYSINSLOT`. */
export function countKeys({ keys }: Cluster, client: Caller, args: string[]): void {
  const slot = integer(args[2]!);
  if (slot < 0 || slot >= SLOTS) throw new CommandError("ERR Invalid slot");
  client.int(keys.count(slot));
}

/** `CLUSTER GETKEYSINSLOT`. */
export function listKeys({ keys }: Cluster, client: Caller, args: string[]): void {
  const slot = integer(args[2]!);
  const limit = integer(args[3]!);
  if (slot < 0 || slot >= SLOTS || limit < 0) {
    throw new CommandError("ERR Invalid slot or number of keys");
  }
  client.bulks(keys.list(slot, limit));
}

/** Reads `ORDERBY KEY-COUNT [LIMIT limit] [ASC | DESC]`. Redis has other metrics only if it is configured for them. */
function readOrder([metric, ...words]: string[]): { limit: number; sign: number } {
  if (metric!.toLowerCase() !== "key-count") {
    throw new CommandError("ERR Unrecognized sort metric for ORDERBY.");
  }
  const order = { limit: SLOTS, sign: -1 };
  for (let at = 0; at < words.length; at++) {
    const word = words[at]!.toLowerCase();
    if (word === "asc" || word === "desc") order.sign = word === "asc" ? 1 : -1;
    else if (word === "limit" && at + 1 < words.length) order.limit = integer(words[++at]!);
    else throw SYNTAX_ERROR;
  }
  if (order.limit >= 1 && order.limit <= SLOTS) return order;
  throw new CommandError("ERR Limit has to lie in between 1 and 16384 (maximum number of slots).");
}

/** `CLUSTER SLOT-STATS`, for the slots of this node's shard. */
export function slotStats({ topology, keys }: Cluster, client: Caller, args: string[]): void {
  const { myself } = topology;
  const kind = args[2]!.toLowerCase();
  let slots = slotsOf((myself.primary ?? myself).slots);
  if (kind === "slotsrange" && args.length === 5) {
    const [first, last] = [slotOf(args[3]!), slotOf(args[4]!)];
    if (first > last) {
      throw new CommandError(
        `ERR Start slot number ${first} is greater than end slot number ${last}`,
      );
    }
    slots = slots.filter((slot) => slot >= first && slot <= last);
  } else if (kind === "orderby") {
    const { limit, sign } = readOrder(args.slice(3));
    slots = slots.sort((a, b) => sign * (keys.count(a) - keys.count(b))).slice(0, limit);
  } else throw SYNTAX_ERROR;

  client.array(slots.length);
  for (const slot of slots) {
    client.array(2);
    client.int(slot);
    client.map(1);
    client.field("key-count", keys.count(slot));
  }
}
