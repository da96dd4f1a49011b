/** Checks the options of a server, and turns them into its parameters. */
import { basename, dirname } from "@std/path";
import { refuseLiteralSecrets } from "../../_internal/net/literal_secret.ts";
import { checkServerTls } from "../../_internal/net/server_tls.ts";
import {
  checkLimits,
  checkOptions,
  type CustomRule,
  type OptionRules,
  refuseBoth,
} from "../../_internal/options.ts";
import { REDIS_VERSIONS, versionRule } from "../common/versions.ts";
import { Config } from "./_config.ts";
import { DEFAULT_REDIS_LIMITS, type RedisLimits, type RedisServerOptions } from "./options.ts";

/** Allows an object of names and values. The entries of a `Map` or the result of a promise would be ignored. */
export const RECORD: CustomRule = {
  expected: "a plain object",
  test: (value) => /^\[object (?:Object|Module)\]$/.test(Object.prototype.toString.call(value)),
};

const RULES: OptionRules<RedisServerOptions> = {
  port: "port",
  hostname: "string",
  dataDir: "string",
  dir: "string",
  aof: "string",
  appendfsync: "string",
  password: "string",
  version: versionRule(REDIS_VERSIONS),
  json: "boolean",
  config: "string",
  parameters: RECORD,
  configFile: "string",
  rewriteExcludes: "strings",
  onLoading: "function",
  log: "log",
  signal: "signal",
  tls: "object",
  limits: RECORD,
  clock: "clock",
};

/** The parameter behind each limit, and the largest value that it takes. */
const LIMIT_PARAMETERS: Record<keyof RedisLimits, [string, number]> = {
  maxConnections: ["maxclients", 1_000_000],
  maxBulkBytes: ["proto-max-bulk-len", Number.MAX_SAFE_INTEGER],
  maxRequestBytes: ["client-query-buffer-limit", Number.MAX_SAFE_INTEGER],
  maxMemoryBytes: ["maxmemory", Number.MAX_SAFE_INTEGER],
};

/** Returns the options to go on with. @throws {Error} for one that is unknown or of the wrong type. */
export function checkServerOptions(given: RedisServerOptions): RedisServerOptions {
  const options = checkOptions("RedisServer.start()", given, RULES, { guards: ["password"] });
  refuseBoth("RedisServer.start()", options, "dataDir", "dir");
  refuseBoth("RedisServer.start()", options, "dataDir", "aof");
  checkLimits("RedisServer.start({ limits })", DEFAULT_REDIS_LIMITS, options.limits);
  if (options.tls === undefined) return options;
  return { ...options, tls: checkServerTls("RedisServer.start({ tls })", options.tls) };
}

/** Refuses the parameters that `owner` has to choose itself, unless they have the value that it needs. */
export function checkReserved(
  owner: string,
  parameters: Readonly<Record<string, string>>,
  needed: Readonly<Record<string, string>>,
): void {
  for (const [name, value] of Object.entries(needed)) {
    if (String(parameters[name] ?? value).toLowerCase() === value) continue;
    throw new TypeError(`Cannot use ${owner}: it sets the parameter "${name}" itself`);
  }
}

/** A password as it was given: one that is missing would let everybody in. */
function secret(name: string, value: string | undefined): string {
  if (typeof value === "string" && value !== "") return value;
  throw new Error(
    `${name} is ${value === "" ? "empty" : value}: leave it out for a server without password`,
  );
}

/** The parameters that options and a redis.conf give. @throws {Error} for one that is refused. */
export function configure(options: RedisServerOptions): Config {
  const config = new Config(options.version);
  if (options.config !== undefined) config.load(options.config);
  if (options.port !== undefined) config.give("port", String(options.port));
  if (options.dir !== undefined) config.give("dir", options.dir);
  if (options.dataDir !== undefined) {
    config.give("dir", options.dataDir);
    if (!config.isGiven("appendonly")) config.give("appendonly", "yes");
    if (!config.isGiven("appendfsync")) config.give("appendfsync", "always");
  }
  if ("password" in options) config.give("requirepass", secret("password", options.password));
  if (options.appendfsync !== undefined) config.give("appendfsync", options.appendfsync);
  for (const [name, value] of Object.entries(options.parameters ?? {})) {
    if (!config.has(name)) throw new Error(`unknown parameter "${name}"`);
    if (name === "requirepass") secret(name, value);
    if (typeof value !== "string") throw new Error(`${name} needs a string, not ${value}`);
    try {
      config.give(name, value);
    } catch (cause) {
      throw new Error(`${name}: ${(cause as Error).message}`, { cause });
    }
  }
  for (const [name, [parameter, most]] of Object.entries(LIMIT_PARAMETERS)) {
    const value = options.limits?.[name as keyof RedisLimits];
    if (value == null) continue;
    const isOff = parameter === "maxmemory" && value === Infinity;
    config.give(parameter, isOff ? "0" : String(Math.min(Math.ceil(value), most)));
  }
  if (options.aof !== undefined) {
    config.give("appendonly", "yes");
    const name = basename(options.aof);
    config.give("appendfilename", name);
    config.give("dir", name === options.aof ? options.dir ?? "." : dirname(options.aof));
  }
  if (options.hostname !== undefined) config.give("bind", options.hostname);
  else if (!config.isGiven("bind")) config.set("bind", "127.0.0.1");
  if (config.yes("cluster-enabled")) {
    if (config.text("replicaof") !== "") {
      throw new Error("replicaof is not allowed in cluster mode: use CLUSTER REPLICATE");
    }
    if (options.tls !== undefined) {
      throw new Error(
        "tls is not allowed in cluster mode: use tls-port, tls-cluster and tls-replication",
      );
    }
    config.set("databases", "1");
  }
  // `requirepass` is any text, as it is in Redis.
  refuseLiteralSecrets("Redis", { password: options.password });
  return config;
}
