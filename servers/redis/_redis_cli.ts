/** The commands `redis serve` and `redis repair`. */
import { readChoice, UsageError } from "../../_internal/cli/command_line.ts";
import { readVersion } from "../common/cli/read_version.ts";
import { type Command, command, type Given } from "../../_internal/cli/commands.ts";
import { readCommand } from "../../_internal/cli/run_commands.ts";
import { readLog, readServerFlags, serverFlags } from "../../_internal/cli/server_options.ts";
import type { LogEntry } from "../../_internal/log.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { decodeText } from "../../_internal/decode_text.ts";
import { onStopSignal } from "../../_internal/platform.ts";
import { startOnFreePort } from "../../_internal/net/free_port.ts";
import { REDIS_VERSIONS } from "../common/versions.ts";
import { joinValues, SUMMARIES } from "./_redis_words.ts";
import { checkStart } from "./_check_start.ts";
import { Config } from "./_config.ts";
import { parametersOf } from "./_config_rewrite.ts";
import { quote } from "./_quote.ts";
import { formatLogEntry } from "./_log.ts";
import { RedisServer, type RedisServerOptions } from "./mod.ts";
import { utf8ByteString } from "./resp.ts";

const DEFAULT_PORT = 6379;

/** The parsed arguments of `redis`. */
export interface RedisArguments {
  /** Options of the server. */
  options: RedisServerOptions;
  /** Whether the port was asked for, rather than the default. */
  portIsAsked: boolean;
  /** Path of the redis.conf, if any. */
  configFile: string | undefined;
}

const OPTION_FLAGS = ["port", "dir", "appendfsync", "requirepass", "save"];
const PARAMETER_FLAGS = new Config().entries().map(([name]) => name)
  .filter((name) => !OPTION_FLAGS.includes(name));

/** The options of both commands: a repair is given those that the server is started with. */
const REDIS_OPTIONS: Readonly<Record<string, string | null>> = {
  ...serverFlags(DEFAULT_PORT),
  "--data <folder>": "Keep every acknowledged write in this folder: turns on appendonly, with " +
    "appendfsync always. [default: in memory]",
  "--dir <folder>": "As in redis.conf: the folder of the snapshot, without an append-only file.",
  "--aof <file>": "The append-only file; its multi-part set lives in appendonlydir beside it.",
  "--appendfsync <when>": "always, everysec or no. [default: everysec; always with --data]",
  "--redis-version <version>": "The version of Redis, such as 8 or 7.4. [default: 7.2]",
  "--json": "Add the JSON.* commands.",
  "--requirepass <text>": null,
  "--save <value>...": null,
  "--include <file>...": null,
  "--rename-command <value>...": null,
  ...Object.fromEntries(PARAMETER_FLAGS.map((name) => [`--${name} <value>`, null])),
};
const MAY_BE_EMPTY = ["save", "logfile", "notify-keyspace-events"];

function readRedisArguments({ text, flags, lists, words }: Given): RedisArguments {
  const { log: _, ...common } = readServerFlags(text, console.error);
  const options: RedisServerOptions = common;
  const appendfsync = readChoice("appendfsync", text.appendfsync, ["always", "everysec", "no"]);
  if (text.data && (text.dir || text.aof)) {
    throw new UsageError("--data goes with neither --dir nor --aof.");
  }
  if (options.password !== undefined) {
    if (text.requirepass) throw new UsageError("Give --password-file or --requirepass, not both.");
    options.rewriteExcludes = ["requirepass"];
  }
  for (const name of PARAMETER_FLAGS) {
    const value = text[name];
    if (value !== undefined) (options.parameters ??= {})[name] = value;
  }
  for (const points of lists.save!) {
    const parameters = options.parameters ??= {};
    parameters.save = points && `${parameters.save ?? ""} ${points}`.trim();
  }
  const lines = [
    ...lists.include!.map((path) => `include ${quote(utf8ByteString(path))}`),
    ...lists["rename-command"]!.map((names) => `rename-command ${names}`),
  ];
  const version = readVersion("redis-version", text["redis-version"], REDIS_VERSIONS);
  if (version !== undefined) options.version = version;
  if (flags.json) options.json = true;
  if (lines.length > 0) options.config = lines.join("\n");
  // As with redis-server, this must not leave a port without TLS open.
  if (options.port === 0 && options.parameters?.["tls-port"]) {
    options.parameters.port = "0";
    delete options.port;
  }
  if (appendfsync !== undefined) options.appendfsync = appendfsync;
  if (text.aof !== undefined) options.aof = text.aof;
  if (text.dir !== undefined) options.dir = text.dir;
  if (text.requirepass !== undefined) options.password = text.requirepass;
  return { options, portIsAsked: text.port !== undefined, configFile: words[0] };
}

/**
 * Reads the arguments after `redis serve`.
 *
 * @throws {UsageError} for an unknown option or a bad value.
 */
export function parseRedisArguments(args: readonly string[]): RedisArguments | "help" | "version" {
  const given = readCommand(SERVE, joinValues(args));
  return typeof given === "string" ? given : readRedisArguments(given);
}

/** Returns the options of the server, with the text of its redis.conf. */
function redisOptionsOf(given: Given): RedisServerOptions {
  const { options, configFile } = readRedisArguments(given);
  if (configFile === undefined) return options;
  const config = decodeText(Deno.readFileSync(configFile), configFile);
  return { ...options, config: `${config}\n${options.config ?? ""}`, configFile };
}

async function repair(given: Given): Promise<void> {
  const options = redisOptionsOf(given);
  for (const change of RedisServer.repair(options)) console.log(change);

  try {
    await checkStart(options);
  } catch (cause) {
    throw new Error(`The server still cannot start. ${messageOf(cause)}`, { cause });
  }
  console.log("The server can start with the data that is left");
}

async function serve(given: Given): Promise<void> {
  const options = redisOptionsOf(given);
  // The server reports a file that does not load.
  const file = parametersOf(options.config ?? "");
  const portIsAsked = given.text.port !== undefined || file?.isGiven("port");
  let loaded = "";
  options.onLoading = (commands) =>
    loaded = ` (loading ${commands.toLocaleString("en-US")} commands)`;
  const isLoggedToFile = Boolean(options.parameters?.logfile ?? file?.text("logfile"));
  const jsonLog = given.text["log-format"] === "json" && readLog("json", console.error);
  options.log = (entry) => {
    if (jsonLog) jsonLog(entry as object as LogEntry);
    else if (!isLoggedToFile) console.error(formatLogEntry(entry, Deno.pid));
  };
  const server = portIsAsked
    ? await RedisServer.start(options)
    : await startOnFreePort(DEFAULT_PORT, (port) => RedisServer.start({ ...options, port }));
  using _ = onStopSignal((signal) => {
    // A server that cannot save has logged why, and goes on.
    server.closeOnSignal(signal === "SIGINT" ? signal : "SIGTERM").catch(() => {});
  }, { stopNow: () => Deno.exit(1) });
  console.log(`Listening on ${server.url}`);
  if (!portIsAsked && server.port !== DEFAULT_PORT) {
    console.log(`  Port ${DEFAULT_PORT} is taken; using the next free one`);
  }
  console.log(server.port === 0 ? `  Socket: ${server.hostname}` : `  Port: ${server.port}`);
  if (server.tlsPort !== 0) console.log(`  TLS port: ${server.tlsPort}`);
  if (options.aof !== undefined) console.log(`  AOF: ${options.aof}${loaded}`);
  if (options.dataDir !== undefined) console.log(`  Data: ${options.dataDir}${loaded}`);
  console.log("Ready to accept connections");
  await server.finished;
}

export const SERVE: Command<void> = command<void, typeof REDIS_OPTIONS>({
  summary: SUMMARIES.serve,
  usage: "[redis.conf]",
  words: [0, 1],
  options: {
    ...REDIS_OPTIONS,
    "--replicaof <value>":
      "Follow a primary: HOST PORT. --masterauth and --masteruser log in there.",
    "--unixsocket <value>": "Also listen on this Unix socket; --unixsocketperm sets its mode.",
    "--tls-port <value>": "A second port, for TLS; with --port 0 it is the only one. As in " +
      "redis.conf, it goes with --tls-cert-file, --tls-key-file, --tls-key-file-pass, " +
      "--tls-ca-cert-file, --tls-auth-clients, --tls-replication, --tls-client-cert-file and " +
      "--tls-client-key-file.",
    "--cluster-enabled <value>": "yes runs a node of a cluster, with its nodes.conf in the data " +
      "folder. It goes with --cluster-config-file, --cluster-node-timeout, --cluster-port, " +
      "--cluster-announce-ip, --cluster-announce-hostname, --cluster-announce-port, " +
      "--cluster-announce-bus-port and --tls-cluster.",
  },
  mayBeEmpty: MAY_BE_EMPTY,
  details: `Every other parameter of redis.conf is an option too.
If the default port is taken, the next free one is used.
Needs --allow-net, and for files --allow-read and --allow-write.`,
  examples: ["--data cache --maxmemory 512mb", "--port 6380 --replicaof '127.0.0.1 6379'"],
  run: serve,
});

export const REPAIR: Command<void> = command<void, typeof REDIS_OPTIONS>({
  summary: SUMMARIES.repair,
  usage: "[redis.conf]",
  words: [0, 1],
  options: {
    ...Object.fromEntries(Object.keys(REDIS_OPTIONS).map((spec) => [spec, null])),
    "--data <folder>": "The data folder.",
  },
  mayBeEmpty: MAY_BE_EMPTY,
  details: "Give it the options that the server is started with.",
  examples: ["--data cache", "--dir data --appendonly yes"],
  run: repair,
});
