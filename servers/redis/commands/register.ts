/** Puts the tables of all groups together. */
import type { Engine } from "../_engine.ts";
import {
  CLUSTER_COMMANDS,
  CLUSTER_SUBCOMMANDS,
  REFUSED_MIGRATIONS,
  SLOT_STATS,
} from "../cluster/commands.ts";
import { MIGRATE_COMMANDS } from "../cluster/migrate.ts";
import { REPLICATION_COMMANDS } from "../replication/commands.ts";
import { ACL_COMMANDS } from "./acl.ts";
import { ARRAY_COMMANDS } from "./array.ts";
import { ARRAY_QUERIES } from "./array_query.ts";
import type { CommandRow } from "./caller.ts";
import { BITFIELD_COMMANDS } from "./bitfield.ts";
import { BITMAP_COMMANDS } from "./bitmap.ts";
import { EXPIRY_COMMANDS } from "./expiry.ts";
import { FUNCTION_CALLS, FUNCTION_COMMANDS } from "./function.ts";
import { GEO_COMMANDS } from "./geo.ts";
import { HASH_COMMANDS } from "./hash.ts";
import { FIELD_COMMANDS, FIELD_EXPIRY_COMMANDS } from "./hash_expiry.ts";
import { HOTKEYS_COMMANDS, HOTKEYS_SUBCOMMANDS } from "./hot_keys.ts";
import { HYPERLOGLOG_COMMANDS } from "./hyperloglog.ts";
import { KEY_COMMANDS, OBJECT_COMMANDS } from "./keys.ts";
import { LIST_COMMANDS } from "./list.ts";
import { COMMAND_COMMANDS } from "./command.ts";
import { MODULE_COMMANDS } from "./debug.ts";
import {
  CONFIG_COMMANDS,
  LATENCY_COMMANDS,
  MEMORY_COMMANDS,
  SERVER_COMMANDS,
  SLOWLOG_COMMANDS,
} from "./server.ts";
import {
  CLIENT_COMMANDS,
  CONNECTION_COMMANDS,
  PUBSUB_COMMANDS,
  SUBSCRIPTION_COMMANDS,
  TRANSACTION_COMMANDS,
} from "./session.ts";
import { SCRIPT_COMMANDS, SCRIPT_SUBCOMMANDS } from "./script.ts";
import { SET_COMMANDS } from "./set.ts";
import { SORT_COMMANDS } from "./sort.ts";
import { STREAM_COMMANDS } from "./stream.ts";
import { STREAM_ADMIN_COMMANDS, XGROUP_COMMANDS, XINFO_COMMANDS } from "./stream_admin.ts";
import { DELETION_COMMANDS, RELEASE_COMMANDS } from "./stream_pending.ts";
import { PRODUCER_COMMANDS } from "./stream_producers.ts";
import { STRING_COMMANDS } from "./string.ts";
import { BOUNDED_COMMANDS, CONDITIONAL_COMMANDS } from "./string_conditions.ts";
import { TRANSFER_COMMANDS } from "./transfer.ts";
import { ZSET_COMMANDS } from "./zset.ts";
import { ZSET_ALGEBRA_COMMANDS } from "./zset_algebra.ts";

/** The commands that came after Redis 7.2. */
const NEWER: readonly [
  since: string,
  group: string,
  rows: readonly CommandRow[],
  container?: string,
][] = [
  ["7.4", "hash", FIELD_EXPIRY_COMMANDS],
  ["8.0", "hash", FIELD_COMMANDS],
  ["8.2", "stream", DELETION_COMMANDS],
  ["8.4", "string", CONDITIONAL_COMMANDS],
  ["8.6", "stream", PRODUCER_COMMANDS],
  ["8.6", "server", HOTKEYS_COMMANDS],
  ["8.6", "server", HOTKEYS_SUBCOMMANDS, "hotkeys"],
  ["8.8", "string", BOUNDED_COMMANDS],
  ["8.8", "stream", RELEASE_COMMANDS],
  ["8.8", "array", [...ARRAY_COMMANDS, ...ARRAY_QUERIES]],
];

/** Registers every command. */
export function registerCommands(engine: Engine): void {
  const { commands, config: { version } } = engine;
  commands.register("string", STRING_COMMANDS);
  commands.register("list", LIST_COMMANDS);
  commands.register("hash", HASH_COMMANDS);
  commands.register("set", SET_COMMANDS);
  commands.register("sorted-set", ZSET_COMMANDS);
  commands.register("sorted-set", ZSET_ALGEBRA_COMMANDS);
  commands.register("stream", STREAM_COMMANDS);
  commands.register("stream", STREAM_ADMIN_COMMANDS);
  commands.register("stream", XGROUP_COMMANDS, "xgroup");
  commands.register("stream", XINFO_COMMANDS, "xinfo");
  commands.register("bitmap", BITMAP_COMMANDS);
  commands.register("bitmap", BITFIELD_COMMANDS);
  commands.register("hyperloglog", HYPERLOGLOG_COMMANDS);
  commands.register("geo", GEO_COMMANDS);
  commands.register("generic", KEY_COMMANDS);
  commands.register("generic", EXPIRY_COMMANDS);
  commands.register("generic", TRANSFER_COMMANDS);
  commands.register("generic", SORT_COMMANDS);
  commands.register("generic", MIGRATE_COMMANDS);
  commands.register("generic", OBJECT_COMMANDS, "object");
  commands.register("transactions", TRANSACTION_COMMANDS);
  commands.register("pubsub", SUBSCRIPTION_COMMANDS);
  commands.register("pubsub", PUBSUB_COMMANDS, "pubsub");
  commands.register("connection", CONNECTION_COMMANDS);
  commands.register("connection", CLIENT_COMMANDS, "client");
  commands.register("server", SERVER_COMMANDS);
  commands.register("server", REPLICATION_COMMANDS);
  commands.register("server", CONFIG_COMMANDS, "config");
  commands.register("server", ACL_COMMANDS, "acl");
  commands.register("cluster", CLUSTER_COMMANDS);
  commands.register("cluster", CLUSTER_SUBCOMMANDS, "cluster");
  commands.register("server", COMMAND_COMMANDS, "command");
  commands.register("server", SLOWLOG_COMMANDS, "slowlog");
  commands.register("server", LATENCY_COMMANDS, "latency");
  commands.register("server", MEMORY_COMMANDS, "memory");
  commands.register("server", MODULE_COMMANDS, "module");
  commands.register("scripting", SCRIPT_COMMANDS);
  commands.register("scripting", SCRIPT_SUBCOMMANDS, "script");
  commands.register("scripting", FUNCTION_CALLS);
  commands.register("scripting", FUNCTION_COMMANDS, "function");

  for (const [since, group, rows, container] of NEWER) {
    (version.has(since) ? commands : commands.later(engine)).register(group, rows, container);
  }
  if (version.has("8.2")) commands.register("cluster", [SLOT_STATS], "cluster");
  if (version.has("8.4")) commands.register("cluster", REFUSED_MIGRATIONS, "cluster");
}
