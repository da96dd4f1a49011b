/** The arguments of `start`. */
import {
  readArguments,
  readNumber,
  readPort,
  readSize,
  UsageError,
} from "../../_internal/cli/command_line.ts";
import { entryOf } from "./load_services.ts";
import type { LogFormat } from "./log.ts";

/** The parsed arguments of `start`. */
export interface StartArguments {
  /** The services that were named, by their names in routes and JSON: `sql` for `postgres`. */
  services?: string[];
  /** The configuration file, if one was named. */
  config?: string;
  /** Port of the console, if asked for. */
  port: number | undefined;
  /** Port of the file host, if asked for. */
  filesPort: number | undefined;
  /** Port of the Redis server. */
  redisPort: number | undefined;
  /** Port of gRPC and the registry, if asked for. */
  grpcPort?: number;
  /** Port of the replicated store, if asked for. */
  etcdPort?: number;
  /** Port of the SQL engine. */
  sqlPort?: number;
  /** Port of Prometheus, if asked for. */
  prometheusPort?: number;
  /** Port of the search service, if asked for. */
  searchPort?: number;
  /** Port of the log server, if asked for. */
  logsPort?: number;
  /** Port of the sharded store. */
  denokvPort?: number;
  /** Port of the broker for AMQP, if asked for. */
  amqpPort?: number;
  /** Port of the broker for Kafka, if asked for. */
  kafkaPort?: number;
  /** Address to listen on. */
  hostname: string;
  /** Folder for what is kept. */
  dataDir: string;
  /** The password, if it is an argument. */
  password?: string;
  /** The file that holds the password, if one does. */
  passwordFile?: string;
  /** Where browsers reach the console. */
  publicUrl?: string;
  /** Memory for what services keep, in bytes. */
  memoryBytes?: number;
  /** Time that running requests get at the end, in milliseconds. */
  stopTimeoutMs?: number;
  /** Path of the log, or `"-"` for standard output. */
  log?: string;
  /** How the log is written. */
  logFormat?: LogFormat;
}

/** The options of `start` that have a value. */
export const START_OPTIONS = [
  "port",
  "files-port",
  "redis-port",
  "grpc-port",
  "etcd-port",
  "sql-port",
  "prometheus-port",
  "search-port",
  "logs-port",
  "denokv-port",
  "amqp-port",
  "kafka-port",
  "host",
  "config",
  "data",
  "password",
  "password-file",
  "public-url",
  "maxmemory",
  "stop-timeout",
  "log",
  "log-format",
] as const;

/** Returns the names of the services that the words stand for. */
export function readServices(words: readonly string[]): string[] {
  try {
    return [...new Set(words.map((word) => entryOf(word).name))];
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}

export function parseStart(args: readonly string[]): StartArguments | "help" | "version" {
  const given = readArguments(args, { text: START_OPTIONS, words: [0, Infinity] });
  if (typeof given === "string") return given;
  const { text } = given;
  const { password, "password-file": passwordFile, "log-format": logFormat } = text;
  if (password !== undefined && passwordFile !== undefined) {
    throw new UsageError("--password and --password-file exclude each other");
  }
  if (logFormat !== undefined && logFormat !== "text" && logFormat !== "json") {
    throw new UsageError(`--log-format needs text or json, not "${logFormat}"`);
  }
  const memoryBytes = readSize("maxmemory", text.maxmemory);
  if (memoryBytes === 0) throw new UsageError("--maxmemory needs a size above 0");
  const seconds = readNumber("stop-timeout", text["stop-timeout"], 1, 86_400);
  const options = {
    services: given.words.length === 0 ? undefined : readServices(given.words),
    config: text.config,
    grpcPort: readPort("grpc-port", text["grpc-port"]),
    etcdPort: readPort("etcd-port", text["etcd-port"]),
    sqlPort: readPort("sql-port", text["sql-port"]),
    prometheusPort: readPort("prometheus-port", text["prometheus-port"]),
    searchPort: readPort("search-port", text["search-port"]),
    denokvPort: readPort("denokv-port", text["denokv-port"]),
    logsPort: readPort("logs-port", text["logs-port"]),
    amqpPort: readPort("amqp-port", text["amqp-port"]),
    kafkaPort: readPort("kafka-port", text["kafka-port"]),
    password,
    passwordFile,
    publicUrl: text["public-url"],
    memoryBytes,
    stopTimeoutMs: seconds === undefined ? undefined : seconds * 1_000,
    log: text.log,
    logFormat,
  };
  return {
    port: readPort("port", text.port),
    filesPort: readPort("files-port", text["files-port"]),
    redisPort: readPort("redis-port", text["redis-port"]),
    hostname: text.host ?? "127.0.0.1",
    dataDir: text.data ?? "data",
    ...Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined)),
  };
}
