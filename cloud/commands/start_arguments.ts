/** The arguments of `start`. */
import {
  readChoice,
  readDuration,
  readPort,
  readSize,
  UsageError,
} from "../../_internal/cli/command_line.ts";
import type { Given, Options } from "../../_internal/cli/commands.ts";
import { defined } from "../../_internal/defined.ts";
import { CATALOG, serviceNamed } from "../services/catalog.ts";
import type { DefaultServicesOptions } from "../services/default_services.ts";
import { portsOf } from "../stack/defined_service.ts";
import type { LogFormat } from "../stack/log.ts";
import { defaultDataDir } from "../stack/stack_folder.ts";

/** The parsed arguments of `start`. A service's port is present if its option is given. */
export interface StartArguments extends DefaultServicesOptions {
  /** The services that were named, without aliases: `broker` for `kafka`. */
  services?: string[];
  /** The configuration file, if one was named. */
  config?: string;
  /** `--port`: that of the console, or 0 to give every service any. */
  port: number | undefined;
  /** Port of the console alone, if asked for. */
  consolePort?: number;
  /** Port of the file host, if asked for. */
  filesPort: number | undefined;
  /** Port of the Redis server. */
  redisPort: number | undefined;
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

const PORTS = CATALOG.flatMap(portsOf);
const MAX_STOP_MS = 86_400_000;

/** The option of every command that has a stack's folder. */
export const DATA_OPTION = {
  "--data <folder>": "The data folder. [default: data, beside groundwork.yaml if there is one]",
} as const;

/** The options of `start`, and of `install`, which passes them on. */
export const START_OPTIONS: Options = {
  ...DATA_OPTION,
  "--config <file>":
    "Services, ports, databases and first-start scripts. [default: the nearest groundwork.yaml]",
  "--host <address>": "The address to listen on. [default: 127.0.0.1]",
  "--password-file <file>": "Require the password in this file for every service. " +
    "Without one, anyone who reaches a port can change everything.",
  "--password <text>": "The same as an argument, which other users can see.",
  "--public-url <url>": "Where browsers reach the console through a proxy.",
  "--maxmemory <size>":
    "Memory for what the databases keep: 512mb, 2gb. [default: half of the JavaScript engine's limit]",
  "--stop-timeout <duration>": "The time that running requests get at the end. [default: 5s]",
  "--log <file>":
    "Where requests, errors and changes go; - for standard output. [default: stack.log in --data]",
  "--log-format <format>": "text or json. [default: text]",
  "--port <number>": "The console's port. 0 picks a free port for every service whose port " +
    "neither its own option nor the configuration file sets.",
  ...Object.fromEntries(PORTS.map(({ name, flag, defaultPort }) => [
    `--${flag} <number>`,
    `The port of ${name}. [default: ${defaultPort}]`,
  ])),
};

/** Returns the names of the services that the words stand for. */
export function readServices(words: readonly string[]): string[] {
  try {
    return [...new Set(words.map((word) => serviceNamed(word).name))];
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}

/** @throws {UsageError} For an unknown service or a bad value. */
export function readStart({ text, words }: Given): StartArguments {
  const { password, "password-file": passwordFile } = text;
  if (password !== undefined && passwordFile !== undefined) {
    throw new UsageError("--password and --password-file exclude each other");
  }
  const logFormat = readChoice("log-format", text["log-format"], ["text", "json"]);
  const memoryBytes = readSize("maxmemory", text.maxmemory);
  if (memoryBytes === 0) throw new UsageError("--maxmemory needs a size above 0");
  const stopTimeoutMs = readDuration("stop-timeout", text["stop-timeout"], "s");
  if (stopTimeoutMs !== undefined && !(stopTimeoutMs > 0 && stopTimeoutMs <= MAX_STOP_MS)) {
    throw new UsageError("--stop-timeout needs a duration above 0 and of at most a day");
  }
  const options = {
    services: words.length === 0 ? undefined : readServices(words),
    config: text.config,
    ...Object.fromEntries(PORTS.map(({ field, flag }) => [field, readPort(flag, text[flag])])),
    password,
    passwordFile,
    publicUrl: text["public-url"],
    memoryBytes,
    stopTimeoutMs,
    log: text.log,
    logFormat,
  };
  return {
    port: readPort("port", text.port),
    filesPort: undefined,
    redisPort: undefined,
    hostname: text.host ?? "127.0.0.1",
    dataDir: text.data ?? defaultDataDir(),
    ...defined(options),
  };
}
