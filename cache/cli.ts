/**
 * The command line of `cache`.
 *
 * @module
 */
import {
  readArguments,
  readPort,
  runCommand,
  UsageError,
  VERSION,
} from "../_internal/cli/command_line.ts";
import { commandName } from "../_internal/cli/command_name.ts";
import { decodeText } from "../_internal/text_file.ts";
import { onStopSignal } from "../_internal/platform.ts";
import { startOnFreePort } from "../_internal/net/free_port.ts";
import { parseGroupArguments, startGroup } from "./_group_cli.ts";
import { Config } from "./redis/_config.ts";
import { formatLogEntry, RedisServer, type RedisServerOptions } from "./redis/mod.ts";

const USAGE = `Run the servers of cache.

Usage:
  ${commandName("cache", "redis")} [--port 6379] [--aof FILE] [--dir DIR] [options] [redis.conf]
  ${
  commandName("cache", "group")
} [--port 8001] [--peers URL,URL,...] [options]   one peer of a distributed cache (a demo store)

Options of redis:
  --port <number>       Port to listen on; 0 for any. A default port that is taken moves to the
                        next free one.                                      [default: 6379]
  --host <address>      Address to listen on.                          [default: 127.0.0.1]
  --aof <file>          Append-only file; its multi-part set lives in appendonlydir beside it.
  --appendfsync <when>  always, everysec or no.                        [default: everysec]
  --dir <folder>        Folder of the snapshot.                     [default: nothing saved]
  --repair              Make damaged files loadable with the data that is left, and exit.
  --requirepass <text>  Password that clients have to give.
  --replicaof <host> <port>
                        Primary to follow; --masterauth and --masteruser log in there.
  --unixsocket <path>   Unix socket to listen on too; --unixsocketperm sets its mode.
  --tls-port <number>   Port for TLS; with --port 0 it is the only one. As in redis.conf, it goes
                        with --tls-cert-file, --tls-key-file, --tls-key-file-pass,
                        --tls-ca-cert-file, --tls-auth-clients, --tls-replication,
                        --tls-client-cert-file and --tls-client-key-file.
  --cluster-enabled yes Run as a node of a cluster; --dir keeps its nodes.conf. As in redis.conf,
                        it goes with --cluster-config-file, --cluster-node-timeout, --cluster-port,
                        --cluster-announce-ip, --cluster-announce-hostname, --cluster-announce-port,
                        --cluster-announce-bus-port and --tls-cluster.
  --<parameter> <value> Any other parameter of redis.conf. Quote a value of several words.
  --help                Show this.

Options of group:
  --port <number>       Port to listen on; a default port that is taken moves to the next free one.
                                                                             [default: 8001]
  --host <address>      Address to listen on.                          [default: 127.0.0.1]
  --peers <urls>        Base URLs of all peers, parted by commas.
  --secret <text>       What peers have to present to each other.

Permissions: --allow-net; --allow-read --allow-write with --aof, --dir or redis.conf
`;

const DEFAULT_PORT = 6379;

export { UsageError };

/** The parsed arguments of `redis`. */
export interface RedisArguments {
  /** Options of the server. */
  options: RedisServerOptions;
  /** Whether the port was asked for, rather than the default. */
  portIsAsked: boolean;
  /** Path of the redis.conf, if any. */
  configFile: string | undefined;
}

const SYNC_MODES = ["always", "everysec", "no"] as const;
const OPTION_FLAGS = ["port", "host", "aof", "dir", "appendfsync", "requirepass"];

/** Makes one word of the host and the port after `--replicaof`, which redis-server takes as two. */
function joinPrimary(args: readonly string[]): readonly string[] {
  const at = args.indexOf("--replicaof") + 1;
  if (at === 0 || !/^\d+$/.test(args[at + 1] ?? "")) return args;
  return args.toSpliced(at, 2, `${args[at]} ${args[at + 1]}`);
}

/**
 * Reads the arguments after `redis`.
 *
 * @throws {UsageError} for an unknown option or a bad value.
 */
export function parseRedisArguments(args: readonly string[]): RedisArguments | "help" | "version" {
  const parameterFlags = new Config().entries().map(([name]) => name)
    .filter((name) => !OPTION_FLAGS.includes(name));
  const parsed = readArguments(joinPrimary(args), {
    text: [...OPTION_FLAGS, ...parameterFlags],
    mayBeEmpty: ["save", "logfile", "notify-keyspace-events"],
    words: [0, 1],
  });
  if (typeof parsed === "string") return parsed;
  const { host, aof, dir, requirepass: password } = parsed.text;
  const port = readPort("port", parsed.text.port);
  const appendfsync = SYNC_MODES.find((mode) => mode === parsed.text.appendfsync);
  if (appendfsync === undefined && parsed.text.appendfsync !== undefined) {
    throw new UsageError(
      `--appendfsync needs always, everysec or no, not "${parsed.text.appendfsync}"`,
    );
  }
  const options: RedisServerOptions = {};
  for (const name of parameterFlags) {
    const value = parsed.text[name];
    if (value !== undefined) (options.parameters ??= {})[name] = value;
  }
  // As with redis-server, this must not leave a port without TLS open.
  if (port === 0 && options.parameters?.["tls-port"]) options.parameters.port = "0";
  else if (port !== undefined) options.port = port;
  if (appendfsync !== undefined) options.appendfsync = appendfsync;
  if (host !== undefined) options.hostname = host;
  if (aof !== undefined) options.aof = aof;
  if (dir !== undefined) options.dir = dir;
  if (password !== undefined) options.password = password;
  return { options, portIsAsked: port !== undefined, configFile: parsed.words[0] };
}

async function group(args: readonly string[]): Promise<number> {
  const parsed = parseGroupArguments(args);
  if (typeof parsed === "string") return show(parsed);
  const server = await startGroup(parsed, (line) => console.log(line));
  using _ = onStopSignal(() => void server.shutdown(), { stopNow: () => Deno.exit(1) });
  await server.finished;
  return 0;
}

function show(what: "help" | "version"): number {
  console.log(what === "help" ? USAGE : VERSION);
  return 0;
}

async function redis(args: readonly string[]): Promise<number> {
  const parsed = parseRedisArguments(args.filter((arg) => arg !== "--repair"));
  if (typeof parsed === "string") return show(parsed);
  const { options, configFile } = parsed;
  let { portIsAsked } = parsed;
  let loaded = "";
  if (configFile !== undefined) {
    options.config = decodeText(await Deno.readFile(configFile), configFile).text;
    options.configFile = configFile;
    if (/^\s*port\s/mi.test(options.config)) portIsAsked = true;
  }
  if (args.includes("--repair")) {
    for (const change of RedisServer.repair(options)) console.log(change);
    console.log("The server can start with the data that is left");
    return 0;
  }
  options.onLoading = (commands) =>
    loaded = ` (loading ${commands.toLocaleString("en-US")} commands)`;
  const logfile = options.parameters?.logfile;
  const isLoggedToFile = logfile === undefined
    ? /^\s*logfile\s+(?!""|'')\S/mi.test(options.config ?? "")
    : logfile !== "";
  options.log = (entry) => {
    if (!isLoggedToFile) console.error(formatLogEntry(entry, Deno.pid));
  };
  console.log("MiniRedis server starting...");
  const server = portIsAsked
    ? await RedisServer.start(options)
    : await startOnFreePort(DEFAULT_PORT, (port) => RedisServer.start({ ...options, port }));
  if (!portIsAsked && server.port !== DEFAULT_PORT) {
    console.log(`  Port ${DEFAULT_PORT} is taken; using the next free one`);
  }
  console.log(server.port === 0 ? `  Socket: ${server.hostname}` : `  Port: ${server.port}`);
  if (server.tlsPort !== 0) console.log(`  TLS port: ${server.tlsPort}`);
  if (options.aof !== undefined) console.log(`  AOF: ${options.aof}${loaded}`);
  console.log("Ready to accept connections");
  using _ = onStopSignal((signal) => {
    // A server that cannot save has logged why, and goes on.
    server.closeOnSignal(signal === "SIGINT" ? signal : "SIGTERM").catch(() => {});
  }, { stopNow: () => Deno.exit(1) });
  await server.finished;
  return 0;
}

/**
 * Runs a command line; returns the exit code: 0, 1 when it failed, 2 for arguments that make no sense.
 */
export async function main(args: readonly string[]): Promise<number> {
  const [command, ...rest] = args;
  return await runCommand(() => {
    switch (command) {
      case "redis":
        return redis(rest);
      case "group":
        return group(rest);
      case "--help":
      case "-h":
      case "help":
        return show("help");
      case "--version":
        return show("version");
    }
    throw new UsageError(
      command === undefined ? "Choose redis or group" : `Unknown command "${command}"`,
    );
  });
}

export { main as runProgram };

if (import.meta.main) Deno.exit(await main(Deno.args));
