/** The command `server`. */
import {
  readArguments,
  readNumber,
  readPort,
  readSize,
  UsageError,
} from "../../_internal/cli/command_line.ts";
import { readSecret, readText, Settings } from "../../_internal/cli/yaml.ts";
import { formatTextLog, type LogEntry } from "../../_internal/log.ts";
import { authorityOf, isAnyAddress } from "../../_internal/net/address.ts";
import { systemClock } from "../../_internal/time.ts";
import { readDuration } from "../tsdb/_cli_common.ts";
import {
  announce,
  type Command,
  type CommandContext,
  formatCount,
  formatSize,
} from "./_cli_context.ts";
import { parseYaml } from "./_yaml.ts";
import {
  DEFAULT_LOG_HTTP_LIMITS,
  type LogAlertRule,
  type LogServerOptions,
} from "./http/options.ts";
import { LogServer } from "./http/server.ts";
import { DEFAULT_LOG_STORE_LIMITS } from "./options.ts";

/** The flag of each limit: `maxLineBytes` is `--max-line-bytes`, `queryTimeoutMs` is `--query-timeout`. */
const LIMIT_FLAGS: ReadonlyMap<string, string> = new Map(
  [...Object.keys({ ...DEFAULT_LOG_STORE_LIMITS, ...DEFAULT_LOG_HTTP_LIMITS }), "maxConnections"]
    .map((name) => [name.replace(/Ms$/, "").replace(/[A-Z]/g, "-$&").toLowerCase(), name]),
);
const TEXT_FLAGS = [
  ..."port hostname storage retention retention-size when-full compression syslog-port".split(" "),
  ..."token-file agent-tokens alerts tls-cert tls-key external-url".split(" "),
  ...LIMIT_FLAGS.keys(),
];
const LIMITS = [...LIMIT_FLAGS.keys()].map((flag) => `--${flag}`).join(" ")
  .replace(/(.{1,84})(?: |$)/g, "\n  $1");

const HELP = `[options]

  --port <number>             0 picks a free one.                           [default: 9000]
  --hostname <address>        0.0.0.0 lets other machines connect.     [default: 127.0.0.1]
  --storage <dir>             The data folder.                         [default: in memory]
  --retention <duration>      The age at which lines go, such as 30d.      [default: never]
  --retain <source=duration>  Another age for some sources: 'debug-*=1d'. Repeatable.
  --retention-size <size>     The size that the folder may have, such as 50gb.
  --when-full <action>        drop_oldest or refuse.                 [default: drop_oldest]
  --compression <codec>       zstd, or deflate, which Node.js 20 reads too. [default: zstd]
  --syslog-port <number>      Also take syslog, by UDP and TCP.
  --token-file <file>         Require this token.          [default: GROUNDWORK_LOGS_TOKEN]
  --agent-tokens <file>       YAML with a line "NAME: TOKEN" for each agent; they only send.
  --tls-cert <file>           Serve HTTPS, with --tls-key <file>.
  --external-url <url>        The URL at which users reach the server through a proxy.
  --allow-origin <origin>     A site whose pages may use the API. Repeatable.
  --alerts <file>             YAML with "alerts:", a list of name, query, webhook,
                              and optionally interval, for and labels.
  --repair                    Start without the lines of missing or shortened files.
  --admin                     Allow deleting lines.

Limits, each with a number, a size or a duration:${LIMITS}`;

const TERMINAL_INTERVAL_MS = 1000, PIPE_INTERVAL_MS = 10_000;

function readChoice<Choice extends string>(
  flag: string,
  text: string | undefined,
  ...choices: Choice[]
): Choice | undefined {
  const choice = choices.find((choice) => choice === text?.replace("-", "_"));
  if (text === undefined || choice) return choice;
  throw new UsageError(`--${flag} needs ${choices.join(" or ")}, not "${text}".`);
}

function readRetained(text: string): [source: string, ageMs: number] {
  const [, source, age] = /^(.+)=(\w+)$/s.exec(text) ?? [];
  if (source) return [source, readDuration("retain", age)!];
  throw new UsageError("--retain needs SOURCE=DURATION, such as 'debug-*=1d'.");
}

function readLimits(text: Record<string, string | undefined>): Record<string, number> {
  return Object.fromEntries([...LIMIT_FLAGS].flatMap(([flag, name]) => {
    const read = name.endsWith("Ms") ? readDuration : /Bytes/.test(name) ? readSize : readNumber;
    const value = read(flag, text[flag]);
    if (value === 0) throw new UsageError(`--${flag} must be above 0.`);
    return value === undefined ? [] : [[name, value]];
  }));
}

function readSettings(path: string, keys: string | undefined): Settings {
  return new Settings(parseYaml(readText(path), path), keys, { name: path, folder: "." });
}

function readAgentTokens(path: string): Record<string, string> {
  const file = readSettings(path, undefined);
  if (file.keys().length === 0) file.fail("", 'expected lines such as "web-01: TOKEN"');
  return Object.fromEntries(file.keys().map((name) => [name, file.text(name)]));
}

function readAlerts(path: string): LogAlertRule[] {
  const file = readSettings(path, "alerts");
  if (!file.has("alerts")) file.fail("alerts", "expected a list");
  return file.children("alerts", "name query webhook interval for labels").map((rule) => ({
    name: rule.text("name"),
    query: rule.text("query"),
    webhook: rule.text("webhook"),
    intervalMs: rule.has("interval") ? rule.durationMs("interval") : undefined,
    forMs: rule.durationMs("for"),
    labels: Object.fromEntries(rule.pairs("labels")),
  }));
}

function optionsOf(args: readonly string[], { env }: CommandContext) {
  const lists = ["retain", "allow-origin"] as const;
  const read = readArguments(args, {
    text: TEXT_FLAGS,
    flags: ["admin", "repair"],
    lists,
    words: [0, 0],
  });
  if (typeof read === "string") return read;
  const { text } = read, certFile = text["tls-cert"], keyFile = text["tls-key"];
  if (!certFile !== !keyFile) throw new UsageError("--tls-cert and --tls-key go together.");
  const token = text["token-file"] ? readSecret(text["token-file"]) : env("GROUNDWORK_LOGS_TOKEN");
  if (text["agent-tokens"] && token === undefined) {
    throw new UsageError("--agent-tokens needs --token-file too, or anyone could read the logs.");
  }
  if (token === "") throw new UsageError("GROUNDWORK_LOGS_TOKEN is set but empty.");
  return {
    port: readPort("port", text.port),
    hostname: text.hostname,
    ...text.storage && { dataDir: text.storage },
    retentionMs: readDuration("retention", text.retention),
    retentionMsBySource: Object.fromEntries(read.lists.retain.map(readRetained)),
    retentionBytes: readSize("retention-size", text["retention-size"]),
    whenFull: readChoice("when-full", text["when-full"], "drop_oldest", "refuse"),
    compression: readChoice("compression", text.compression, "zstd", "deflate"),
    syslogPort: readPort("syslog-port", text["syslog-port"]),
    ...token && { token },
    ...text["agent-tokens"] && { agentTokens: readAgentTokens(text["agent-tokens"]) },
    tls: certFile && keyFile ? { certFile, keyFile } : undefined,
    externalUrl: text["external-url"],
    allowedOrigins: read.lists["allow-origin"],
    alerts: text.alerts === undefined ? undefined : readAlerts(text.alerts),
    repair: read.flags.repair,
    admin: read.flags.admin,
    limits: readLimits(text),
  } satisfies LogServerOptions;
}

function notesOf(options: LogServerOptions, server: LogServer): string[] {
  const isLocal = /^(?:127\.|::1$|localhost$)/.test(server.hostname);
  return [
    options.hostname === undefined && "Only this machine can connect; see --hostname.",
    !isLocal && !options.token &&
    "Warning: anyone who reaches the port can read and write logs; see --token-file.",
    options.dataDir === undefined && "The lines are in memory; give --storage to keep them.",
    server.syslogPort !== undefined && `Syslog is on port ${server.syslogPort}, UDP and TCP.`,
  ].filter((note) => note !== false);
}

function figuresOf(server: LogServer): string[] {
  const { connectedAgents, linesPerSecond, storageBytes, isFull } = server.stats();
  return [
    `Connected agents: ${formatCount(connectedAgents)}`,
    `Logs/second: ${formatCount(linesPerSecond)}`,
    `Storage used: ${formatSize(storageBytes)}${isFull ? " (full: lines are refused)" : ""}`,
  ];
}

async function run(args: readonly string[], context: CommandContext) {
  const options = optionsOf(args, context);
  if (typeof options === "string") return options;
  // A message has moved the cursor, so the figures are written anew below it.
  let isAtFigures = false;
  const log = (entry: LogEntry) => {
    isAtFigures = false;
    context.error(formatTextLog(entry));
  };
  await using server = await LogServer.start({ ...options, log, signal: context.signal });
  for (const note of notesOf(options, server)) context.error(note);
  const isNamed = options.hostname !== undefined && !isAnyAddress(server.hostname);
  announce(context, `Listening on ${authorityOf(isNamed ? server.hostname : "", server.port)}`);
  let shown = figuresOf(server);
  announce(context, shown.map((figure) => `  ${figure}`).join("\n"));
  isAtFigures = true;
  const timer = systemClock.every(
    context.isTerminal ? TERMINAL_INTERVAL_MS : PIPE_INTERVAL_MS,
    () => {
      const figures = figuresOf(server);
      if (figures.join() === shown.join()) return;
      shown = figures;
      if (!context.isTerminal) return announce(context, figures.join(", "));
      const up = isAtFigures ? `\x1b[${figures.length}F` : "";
      announce(context, up + figures.map((figure) => `  ${figure}\x1b[K`).join("\n"));
      isAtFigures = true;
    },
  );
  try {
    await server.finished;
    return 0;
  } finally {
    timer.cancel();
  }
}

export const COMMANDS: Record<string, Command> = { server: { help: HELP, run } };
