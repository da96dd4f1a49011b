/** The tables of cluster mode's commands, and the changes that it makes to other commands. */
import { systemClock } from "../../../_internal/time.ts";
import { slotOfByteString } from "../../../cache/internal.ts";
import type { CommandTable } from "../_command.ts";
import { help } from "../commands/help.ts";
import { type Caller, type CommandRow, NO_KEYS } from "../commands/caller.ts";
import { parseInteger } from "../data/numbers.ts";
import { CommandError } from "../data/values.ts";
import { type ClusterCommand, clusterOf, nodeOf } from "./arguments.ts";
import type { Cluster } from "./cluster.ts";
import * as members from "./member_commands.ts";
import * as reports from "./reports.ts";
import {
  changeSlots,
  countKeys,
  flushSlots,
  listKeys,
  setSlot,
  slotStats,
} from "./slot_commands.ts";

/** Makes the row of a command that only reads the cluster's state. */
function reading(
  name: string,
  arity: number,
  flags: string,
  run: ClusterCommand,
  summary: string,
): CommandRow {
  return [
    name,
    arity,
    flags,
    NO_KEYS,
    (client, args) => run(clusterOf(client), client, args),
    summary,
  ];
}

/** Makes the row of a command that changes it. The change is in force, and on the disk, before the reply leaves. */
function changing(name: string, arity: number, run: ClusterCommand, summary: string): CommandRow {
  return reading(name, arity, "ast", (cluster, client, args) => {
    run(cluster, client, args);
    cluster.settle();
  }, summary);
}

function countReports(cluster: Cluster, client: Caller, args: string[]): void {
  client.int(cluster.detector.countReports(nodeOf(cluster, args[2]!), systemClock.now()));
}

function setMode(mode: "asking" | "readsReplica", value: boolean): ClusterCommand {
  return (_, client) => {
    client[mode] = value;
    client.ok();
  };
}

const SUBCOMMANDS: readonly CommandRow[] = [
  changing("addslots", -3, changeSlots, "Gives free slots to this node"),
  changing("addslotsrange", -4, changeSlots, "Gives ranges of free slots to this node"),
  changing("bumpepoch", 2, members.bumpEpoch, "Takes a new config epoch"),
  reading(
    "count-failure-reports",
    3,
    "alt",
    countReports,
    "Counts the primaries that cannot reach a node",
  ),
  reading("countkeysinslot", 3, "t", countKeys, "Counts the keys of a slot"),
  changing("delslots", -3, changeSlots, "Forgets the owners of slots"),
  changing("delslotsrange", -4, changeSlots, "Forgets the owners of ranges of slots"),
  changing("failover", -2, members.failover, "Makes this replica the primary"),
  changing("flushslots", 2, flushSlots, "Gives up all slots"),
  changing("forget", 3, members.forget, "Removes a node"),
  reading("getkeysinslot", 4, "t", listKeys, "Lists keys of a slot"),
  reading("info", 2, "lt", reports.info, "State of the cluster"),
  reading("keyslot", 3, "lt", (_, c, a) => c.int(slotOfByteString(a[2]!)), "Slot of a key"),
  reading("links", 2, "lt", reports.links, "Connections of the bus"),
  changing("meet", -4, members.meet, "Asks a node to join"),
  reading("myid", 2, "lt", ({ topology }, c) => c.bulk(topology.myself.id), "ID of this node"),
  reading(
    "myshardid",
    2,
    "lt",
    ({ topology }, c) => c.bulk(topology.myself.shardId),
    "ID of this shard",
  ),
  reading("nodes", 2, "lt", reports.nodes, "Describes all nodes"),
  reading("replicas", 3, "alt", reports.replicas, "Describes the replicas of a node"),
  changing("replicate", 3, members.replicate, "Makes this node a replica"),
  changing("reset", -2, members.reset, "Leaves the cluster"),
  changing("saveconfig", 2, members.saveConfig, "Writes nodes.conf"),
  changing("set-config-epoch", 3, members.setEpoch, "Sets the config epoch of a new node"),
  changing("setslot", -4, setSlot, "Starts or ends the migration of a slot"),
  reading("shards", 2, "lt", reports.shards, "Slots and nodes of each shard"),
  reading("slaves", 3, "alt", reports.replicas, "Describes the replicas of a node"),
  reading("slots", 2, "lt", reports.slots, "Nodes of each range of slots"),
];

const HELP = help(
  "CLUSTER",
  SUBCOMMANDS.flatMap((row) => [row[0].toUpperCase(), `    ${row[5]}.`]),
);

/** The subcommands of `CLUSTER`. */
export const CLUSTER_SUBCOMMANDS: readonly CommandRow[] = [
  ...SUBCOMMANDS,
  reading("help", 2, "lt", (_, client) => HELP(client), "Describes the subcommands"),
];

/** The subcommand of Redis 8.2. */
export const SLOT_STATS: CommandRow = reading(
  "slot-stats",
  -4,
  "lt",
  slotStats,
  "Keys in each slot",
);

function refuseMigration(): never {
  throw new CommandError("ERR atomic slot migration is not supported. Use SETSLOT and MIGRATE");
}

/** The subcommands of Redis 8.4. */
export const REFUSED_MIGRATIONS: readonly CommandRow[] = [
  reading("migration", -4, "at", refuseMigration, "Moves slots atomically (not supported)"),
  reading("syncslots", -3, "at", refuseMigration, "Takes part in such a move (not supported)"),
];

/** The table. */
export const CLUSTER_COMMANDS: readonly CommandRow[] = [
  [
    "cluster",
    -2,
    "",
    NO_KEYS,
    (c) => c.error("ERR syntax error"),
    "Nodes and slots of the cluster",
  ],
  reading(
    "asking",
    1,
    "F",
    setMode("asking", true),
    "Lets the next command into a slot that is being imported",
  ),
  reading("readonly", 1, "ltF", setMode("readsReplica", true), "Allows reads from this replica"),
  reading(
    "readwrite",
    1,
    "ltF",
    setMode("readsReplica", false),
    "Redirects reads to the primary again",
  ),
];

/** Why `SORT` may not use its patterns: their keys must be in the slot of the sorted key. */
function sortRefusal(args: string[]): string | undefined {
  for (let at = 2; at + 1 < args.length; at++) {
    const option = args[at]!.toUpperCase();
    if (option === "STORE") at++;
    if (option !== "BY" && option !== "GET") continue;
    const pattern = args[++at]!;
    if (!pattern.includes("*")) continue;
    const isTagged = /^[^*{]*\{[^*}]+\}/.test(pattern);
    if (!isTagged || slotOfByteString(pattern) !== slotOfByteString(args[1]!)) {
      return `${option} option of SORT denied in Cluster mode.`;
    }
  }
  return undefined;
}

function namesOtherDb(args: string[]): boolean {
  return args.some((arg, at) =>
    at > 2 && arg.toLowerCase() === "db" && Boolean(parseInteger(args[at + 1] ?? ""))
  );
}

/** Commands that a cluster refuses in some or all forms, with the reason. */
const REFUSALS: Record<string, (args: string[]) => string | false | undefined> = {
  select: (args) => Boolean(parseInteger(args[1]!)) && "SELECT is not allowed in cluster mode",
  copy: (args) =>
    namesOtherDb(args) && "Copying to another database is not allowed in cluster mode",
  move: () => "MOVE is not allowed in cluster mode",
  swapdb: () => "SWAPDB is not allowed in cluster mode",
  replicaof: () => "REPLICAOF not allowed in cluster mode.",
  slaveof: () => "REPLICAOF not allowed in cluster mode.",
  failover: () => "FAILOVER not allowed in cluster mode. Use CLUSTER FAILOVER command instead.",
  sort: sortRefusal,
  sort_ro: sortRefusal,
};

/** Adapts a server's commands to cluster mode, so that other servers pay nothing for it. */
export function adaptCommands(commands: CommandTable, { channels }: Cluster): void {
  for (const [name, refusal] of Object.entries(REFUSALS)) {
    const command = commands.get(name)!;
    const { run } = command;
    command.run = (client, args) => {
      const reason = refusal(args);
      if (reason) throw new CommandError(`ERR ${reason}`);
      run(client, args);
    };
  }
  // Replicas get messages on the bus, not in the stream.
  for (const [name, type] of [["publish", "publish"], ["spublish", "publishshard"]] as const) {
    commands.get(name)!.run = (client, [, channel, message]) =>
      client.int(channels.publish({ type, channel: channel!, message: message! }));
  }
}
