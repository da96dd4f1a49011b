/** Turns `config`, `args` and `password` into the lines of a redis.conf that is safe on this machine. */
import { readFileSync } from "node:fs";
import { defined } from "../../../_internal/defined.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { decodeText } from "../../../_internal/decode_text.ts";
import { canonicalName, Config, quote } from "../../../servers/redis/internal.ts";
import { splitArguments, utf8ByteString } from "../../../servers/redis/internal.ts";
import type { RedisSettings } from "./definition.ts";

/** Files, addresses and the process, which the service chooses itself. Nearly every redis.conf has some. */
const OWN_PARAMETER =
  /^(?:dir|\w+(?:file|dir)name|logfile|pidfile|cluster-config-file|appendonly|port|bind|unixsocket\w*|protected-mode|daemonize|supervised|syslog-.*)$/;
/** These have no effect without `tls-port`. */
const TLS_PARAMETER = /^tls-/;
/** Parameters that only an image's reader can follow, with the value that turns each off. */
const FIXED: ReadonlyMap<string, string> = new Map([
  ["cluster-enabled", "no"],
  // A client could set `dir`.
  ["enable-protected-configs", "no"],
  ["replicaof", "no one"],
  ["tls-port", "0"],
]);

const REFUSED = new Map([
  ["aclfile", 'give its lines as "user" lines'],
  ["include", "give the text of that file"],
]);
/** The commands with which the service logs in and looks after its server. */
const NEEDED_COMMAND = /^(?:auth|client|info|bgsave)$/i;

/** The configuration of a server. */
export interface RedisSetup {
  /** Lines of a redis.conf. */
  readonly lines: readonly string[];
  /** That of the default user. */
  readonly password: string | undefined;
  /** The settings that are options of the server, since a redis.conf has no line for them. */
  readonly options: Pick<RedisSettings, "version" | "json">;
  /** Whether the user has turned persistence off: `save ""`, without `appendonly yes`. */
  readonly isVolatile: boolean;
}

/** Returns what a line sets: a parameter's name, or `user NAME`. */
export function keyOf(line: string): string {
  const [word = "", user] = splitArguments(utf8ByteString(line.trim())) ?? [];
  const name = canonicalName(word);
  return name === "user" ? `user ${user}` : name;
}

function valueOf(line: string): string {
  return (splitArguments(utf8ByteString(line.trim())) ?? []).slice(1).join(" ").toLowerCase();
}

/** Returns the line that asks for a password. */
export function requirePassword(password: string): string {
  return `requirepass ${quote(utf8ByteString(password))}`;
}

/** As for redis-server, each `--name` begins a line, unless it is the first value of the one before. */
function linesOfArguments(args: readonly string[]): string[] {
  const lines: string[] = [];
  for (const arg of args) {
    const last = lines.at(-1);
    const needsValue = last !== undefined && !last.includes(" ") && last !== "save";
    if (arg.startsWith("--") && !needsValue) lines.push(...arg.slice(2).split(/\s+--/));
    else if (last !== undefined) lines[lines.length - 1] += ` ${quote(utf8ByteString(arg))}`;
    else throw new Error(`"${arg}" is not a flag such as --maxmemory. A file is given as config`);
  }
  return lines;
}

/** Empties the lines that must have no effect, which keeps the numbers of the others for errors. */
function keepSafe(lines: readonly string[], needed: RegExp): string[] {
  return lines.map((line, index) => {
    const name = keyOf(line);
    const isNeeded = name === "rename-command" &&
      needed.test(splitArguments(line.trim())?.[1] ?? "");
    const reason = isNeeded ? 'the service needs it; deny it in a "user" line' : REFUSED.get(name);
    if (reason) throw new Error(`Line ${index + 1}: ${name} is not supported: ${reason}`);
    return FIXED.has(name) || TLS_PARAMETER.test(name) || OWN_PARAMETER.test(name) ? "" : line;
  });
}

function passwordOf(config: Config): string | undefined {
  const rules = config.users.find(({ words }) => words[1] === "default")?.words;
  if (rules !== undefined && !config.passwordOverrides) {
    return rules.find((rule) => rule.startsWith(">"))?.slice(1);
  }
  return config.path("requirepass") || undefined;
}

/**
 * Reads the settings, whose `config` is a path.
 *
 * @param needed Matches the commands that must keep their names.
 * @param isChecked Tells whether our server is to understand a line. An installed one judges for itself.
 * @param onLine Hears each line as it was given, including those that have no effect.
 * @throws {Error} For a parameter that is unknown or has a bad value, with its file and line.
 */
export function readSetup(
  settings: RedisSettings,
  needed = NEEDED_COMMAND,
  isChecked: (line: string) => boolean = () => true,
  onLine: (line: string) => void = () => {},
): RedisSetup {
  const { config: path, args, password } = settings;
  const options = defined({ version: settings.version, json: settings.json });
  if ((path ?? args ?? password) === undefined) {
    return { lines: [], password, options, isVolatile: false };
  }
  const config = new Config(settings.version);
  const lastValues = new Map<string, string>();
  const load = (source: string, read: () => string[]): string[] => {
    try {
      const given = read();
      for (const line of given) {
        onLine(line);
        lastValues.set(keyOf(line), valueOf(line));
      }
      const lines = keepSafe(given, needed);
      config.load(lines.map((line) => isChecked(line) ? line : "").join("\n"));
      return lines;
    } catch (cause) {
      const [, line, reason] = /^(?:Line (\d+): )?(.*)$/s.exec(messageOf(cause))!;
      const place = source === path && line !== undefined ? `${path}:${line}` : source;
      throw new Error(`Cannot use ${place}: ${reason}`, { cause });
    }
  };
  const readFile = () => decodeText(readFileSync(path!), String(path)).split(/\r\n?|\n/);
  const lines = [
    ...path === undefined ? [] : load(String(path), readFile),
    ...load("the args of redis", () => linesOfArguments(args ?? [])),
    ...password === undefined ? [] : [requirePassword(password)],
  ];

  for (const [name, off] of FIXED) {
    const value = lastValues.get(name) || off;
    if (value === off) continue;
    throw new Error(
      `Cannot use the settings of redis: ${name} ${value} is not supported; leave it out`,
    );
  }
  const isVolatile = lastValues.get("save") === "" && lastValues.get("appendonly") !== "yes";
  return { lines, password: password ?? passwordOf(config), options, isVolatile };
}
