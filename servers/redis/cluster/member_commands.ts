/** The subcommands of `CLUSTER` that change its members, their roles and their epochs, and those of `DEBUG`. */
import { isIP } from "node:net";
import { systemClock } from "../../../_internal/time.ts";
import { integer } from "../commands/args.ts";
import type { Caller } from "../commands/caller.ts";
import { parseInteger } from "../data/numbers.ts";
import { CommandError, SYNTAX_ERROR } from "../data/values.ts";
import { clusterOf, nodeOf, wrongArguments } from "./arguments.ts";
import { BUS_PORT_OFFSET, type Cluster } from "./cluster.ts";
import { PACKET_TYPES } from "./packet.ts";

function portOf(text: string, kind: string): number {
  const port = parseInteger(text);
  if (port === undefined) {
    throw new CommandError(`ERR Invalid TCP ${kind} port specified: ${text.slice(0, 128)}`);
  }
  return port;
}

/** Reads the optional last word of a subcommand. */
function choiceOf(args: string[], choices: readonly string[]): string | undefined {
  if (args.length > 3) throw wrongArguments(args);
  const word = args[2]?.toLowerCase();
  if (word !== undefined && !choices.includes(word)) throw SYNTAX_ERROR;
  return word;
}

/** `CLUSTER MEET`. */
export function meet({ gossiper }: Cluster, client: Caller, args: string[]): void {
  if (args.length > 5) throw wrongArguments(args);
  const ip = args[2]!;
  const port = portOf(args[3]!, "base");
  const busPort = args[4] === undefined ? port + BUS_PORT_OFFSET : portOf(args[4], "bus");
  if (isIP(ip) === 0 || [port, busPort].some((each) => each < 1 || each > 65_535)) {
    throw new CommandError(`ERR Invalid node address specified: ${ip.slice(0, 128)}:${args[3]}`);
  }
  gossiper.greet({ ip, port, otherPort: 0, busPort }, true, systemClock.now());
  client.ok();
}

/** `CLUSTER FORGET`. */
export function forget(cluster: Cluster, client: Caller, args: string[]): void {
  const { myself, nodes, forgotten } = cluster.topology;
  // Tools tell every node, and gossip may have been faster.
  if (forgotten.has(args[2]!) && !nodes.has(args[2]!)) return client.ok();
  const node = nodes.get(args[2]!) ?? nodeOf(cluster, args[2]!);
  if (node === myself) throw new CommandError("ERR I tried hard but I can't forget myself...");
  if (node === myself.primary) throw new CommandError("ERR Can't forget my master!");
  cluster.gossiper.forget(node, systemClock.now());
  cluster.announceSoon();
  client.ok();
}

/** `CLUSTER REPLICATE`. */
export function replicate(cluster: Cluster, client: Caller, args: string[]): void {
  const { myself } = cluster.topology;
  const primary = nodeOf(cluster, args[2]!);
  if (primary === myself) throw new CommandError("ERR Can't replicate myself");
  if (primary.isReplica) {
    throw new CommandError("ERR I can only replicate a master, not a replica.");
  }
  if (!myself.isReplica && (myself.slotCount > 0 || client.db.size > 0)) {
    throw new CommandError(
      "ERR To set a master the node must be empty and without assigned slots.",
    );
  }
  cluster.replicate(primary);
  client.ok();
}

/** `CLUSTER FAILOVER`. */
export function failover(cluster: Cluster, client: Caller, args: string[]): void {
  const mode = choiceOf(args, ["force", "takeover"]);
  const { isReplica, primary } = cluster.topology.myself;
  if (!isReplica) throw new CommandError("ERR You should send CLUSTER FAILOVER to a replica");
  if (primary === undefined) {
    throw new CommandError("ERR I'm a replica but my master is unknown to me");
  }
  if (mode === undefined && (primary.health === "failed" || !cluster.bus.linkTo(primary)?.isOpen)) {
    throw new CommandError("ERR Master is down or failed, please use CLUSTER FAILOVER FORCE");
  }
  cluster.log("notice", `Taking over on request${mode ? ` (${mode})` : ""}`);
  if (mode === "takeover") cluster.failover.takeOver();
  else cluster.failover.request(mode === "force", systemClock.now());
  client.ok();
}

/** `CLUSTER RESET`. A replica drops its data. */
export function reset(cluster: Cluster, client: Caller, args: string[]): void {
  const isHard = choiceOf(args, ["hard", "soft"]) === "hard";
  const { db, engine } = client;
  if (!cluster.topology.myself.isReplica && db.size > 0) {
    throw new CommandError("ERR CLUSTER RESET can't be called with master nodes containing keys");
  }
  cluster.reset(isHard);
  cluster.settle();
  if (db.size > 0) {
    engine.dirty += db.clear();
    engine.tracking.invalidateAll();
    engine.effects.add(db.index, ["FLUSHALL"]);
  }
  client.ok();
}

/** `CLUSTER BUMPEPOCH`. */
export function bumpEpoch({ topology }: Cluster, client: Caller): void {
  client.simple(`${topology.bumpEpoch() ? "BUMPED" : "STILL"} ${topology.myself.configEpoch}`);
}

/** `CLUSTER SET-CONFIG-EPOCH`. */
export function setEpoch({ topology }: Cluster, client: Caller, args: string[]): void {
  const epoch = integer(args[2]!);
  // Room is left for the epochs that follow, which are counted in doubles.
  if (epoch < 0 || epoch >= 1e14) {
    throw new CommandError(`ERR Invalid config epoch specified: ${args[2]}`);
  }
  if (topology.nodes.size > 1) {
    throw new CommandError(
      "ERR The user can assign a config epoch only when the node does not know any other node.",
    );
  }
  if (topology.myself.configEpoch !== 0) {
    throw new CommandError("ERR Node config epoch is already non-zero");
  }
  topology.myself.configEpoch = epoch;
  topology.currentEpoch = Math.max(topology.currentEpoch, epoch);
  topology.version++;
  client.ok();
}

/** `CLUSTER SAVECONFIG`. */
export function saveConfig(cluster: Cluster, client: Caller): void {
  cluster.topology.version++;
  if (!cluster.save()) {
    throw new CommandError("ERR error saving the cluster node config: see the log");
  }
  client.ok();
}

/** The subcommands of `DEBUG` that disturb the bus. */
export function debugBus(client: Caller, args: string[]): void {
  const cluster = clusterOf(client);
  const { bus } = cluster;
  const [, what, value = "", direction] = args.map((arg) => arg.toLowerCase());
  if (what === "drop-cluster-packet-filter") bus.droppedType = PACKET_TYPES[integer(value)];
  else if (what === "close-cluster-link-on-packet-drop") bus.closesOnDrop = integer(value) !== 0;
  else if (
    value === "kill" && (direction === "to" || direction === "from" || direction === "all")
  ) {
    bus.disconnect(nodeOf(cluster, args[4] ?? ""), direction);
  } else throw SYNTAX_ERROR;
  client.ok();
}
