/** The `redis.conf` of an installed Redis or Valkey. */
import { basename } from "node:path";
import { quote } from "../../servers/redis/internal.ts";
import { splitArguments, utf8ByteString } from "../../servers/redis/internal.ts";
import { type DriverContext, settingsReader } from "../drivers/driver.ts";
import { TestServiceError } from "../drivers/test_service_error.ts";
import type { RedisSettings, RedisTopologySettings } from "../services/redis/definition.ts";
import { keyOf, readSetup, type RedisSetup } from "../services/redis/settings.ts";
import type { Copy, InstalledSettings } from "./_data_folders.ts";
import { expand } from "./_expand.ts";
import { majorOf, prefixOf, type Program } from "./_find_program.ts";

export type InstalledRedisSettings = RedisSettings & RedisTopologySettings & InstalledSettings;
export type RedisContext = DriverContext<InstalledRedisSettings, Copy>;

/** How the driver commands its server, whatever clients do to the default user. */
export interface Access {
  /** {@linkcode ADMIN_USER}, until clients take that away. */
  readonly user: string;
  readonly secret: string;
  /** Whether the project has given the default user rules, or another password than at the start. */
  readonly hasDefaultRules: boolean;
  readonly hasNewPassword: boolean;
  /** The names of the commands that it needs. Those that clients must not have are secrets too. */
  readonly commands: Readonly<Record<Command, string>>;
}

export interface ProjectSetup extends RedisSetup {
  readonly isAppendOnly: boolean;
}

type Command = "config" | "debug" | "save" | "script";

export const ADMIN_USER = "groundwork";

const NEEDED_COMMAND = /^(?:auth|client|info)$/i;
const LOGIN_LINE = /^(?:requirepass|user .*)$/;
/** The lines of a rewritten file that belong to one process. */
const OF_PROCESS = /^(?:dir|port|pidfile|logfile)$/;
/** The lines that ask for files or sockets which the server does not get. */
const DROPPED_LINE = /^\s*(?:save\s+["']?\d|(?:unixsocket|logfile)\s+["']?[^"'\s])/i;
/** Before version 6.2, Redis has these only if it is given no file. */
const DEFAULT_SAVE_POINTS = ["save 3600 1", "save 300 100", "save 60 10000"];
const FIRST_WITH_MODULES = 8;
const FIRST_TO_PROTECT_DEBUG = 7;
const MODULE = /^(?:rejson|redisearch|redistimeseries|redisbloom)\.so$/;

/** Reads the project's lines. The program checks them itself, so only those of logins are read here. */
export const readProjectSetup: (context: RedisContext) => ProjectSetup = settingsReader(
  ({ settings, folder, warn }) => {
    if (settings.sentinel !== undefined) {
      throw new TestServiceError("unsupported", "A Sentinel cannot run on an installed Redis");
    }
    const { version: _, ...others } = settings;
    const dropped = new Set<string>();
    let isAppendOnly = settings.installed?.isAppendOnly ?? false;
    const isLogin = (line: string) => LOGIN_LINE.test(keyOf(line));
    const setup = readSetup(others, NEEDED_COMMAND, isLogin, (line) => {
      if (keyOf(line) === "appendonly") isAppendOnly = /^yes$/i.test(wordsOf(line)[1] ?? "");
      if (DROPPED_LINE.test(line)) dropped.add(keyOf(line));
    });
    if (folder !== undefined) dropped.delete("save");
    if (dropped.size > 0) {
      warn(`these settings have no effect with --real: ${[...dropped].join(", ")}`);
    }
    return { ...setup, isAppendOnly };
  },
);

/** Redis Stack and Redis 8 come with modules, which not every package of them has. */
function moduleLines({ settings, warn }: RedisContext, program: Program): string[] {
  const { json = parseInt(String(settings.version)) >= FIRST_WITH_MODULES } = settings;
  if (!json) return [];

  const paths = ["lib/*.so", "lib/redis/modules/*.so"]
    .flatMap((pattern) => expand(prefixOf(program), pattern))
    .filter((path) => MODULE.test(basename(path)));
  if (paths.length === 0) warn(`${program.path} has no modules, so JSON.* and FT.* commands fail`);
  return paths.map((path) => `loadmodule ${quote(utf8ByteString(path))}`);
}

function replicaLines(
  { settings: { replicaOf, addresses }, folder }: RedisContext,
): string[] {
  if (replicaOf === undefined) return [];
  if (folder === undefined && addresses?.[replicaOf] === undefined) {
    // On this machine, that address may be the developer's own server.
    throw new TestServiceError("unsupported", `replicaof ${replicaOf} needs --docker`);
  }
  return [`replicaof ${(addresses?.[replicaOf] ?? replicaOf).replace(/:(?=\d+$)/, " ")}`];
}

export function adminRulesOf({ secret }: Access): string[] {
  return ["on", `>${secret}`, "~*", "+@all"];
}

function wordsOf(line: string): string[] {
  return splitArguments(utf8ByteString(line.trim())) ?? [];
}

/** Returns the lines with a secret name for each needed command that they remove, and the commands' names. */
function keepCommands(
  given: readonly string[],
): { lines: string[]; commands: Record<Command, string> } {
  const commands = { config: "config", debug: "debug", save: "save", script: "script" };
  const lines = given.map((line) => {
    const [, written = "", name] = keyOf(line) === "rename-command" ? wordsOf(line) : [];
    const command = written.toLowerCase() as Command;
    if (name === undefined || !Object.hasOwn(commands, command)) return line;

    commands[command] = name || crypto.randomUUID();
    return `rename-command ${command} ${quote(commands[command])}`;
  });
  return { lines, commands };
}

/** Returns the file of a server that is not a fork. */
export function newConfig(
  context: RedisContext,
  setup: RedisSetup,
  program: Program,
): { text: string; access: Access } {
  const { lines, commands } = keepCommands(setup.lines);
  const [, debugMode = "no"] = wordsOf(
    lines.findLast((line) => keyOf(line) === "enable-debug-command") ?? "",
  );
  if (majorOf(program) >= FIRST_TO_PROTECT_DEBUG && debugMode.toLowerCase() === "no") {
    const name = crypto.randomUUID();
    lines.push("enable-debug-command yes", `rename-command ${quote(commands.debug)} ${name}`);
    commands.debug = name;
  }

  const keys = lines.map(keyOf);
  if (context.folder !== undefined && !keys.includes("save")) lines.push(...DEFAULT_SAVE_POINTS);

  const access = {
    user: ADMIN_USER,
    secret: crypto.randomUUID(),
    hasDefaultRules: keys.includes("user default"),
    hasNewPassword: false,
    commands,
  };
  const text = [
    ...lines,
    ...moduleLines(context, program),
    ...replicaLines(context),
    `user ${ADMIN_USER} ${adminRulesOf(access).join(" ")}`,
  ].join("\n");
  return { text: `${text}\n`, access };
}

/** Returns a fork's file, given the one that CONFIG REWRITE has written. Of two lines, the later one counts. */
export function forkConfig(rewritten: string, more: readonly string[]): string {
  const kept = rewritten.split("\n").filter((line) => !OF_PROCESS.test(keyOf(line)));
  return `${[...kept, ...more].join("\n")}\n`;
}
