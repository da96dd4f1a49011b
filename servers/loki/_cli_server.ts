/** The command `serve`. */
import { format as formatBytes } from "@std/fmt/bytes";
import {
  readChoice,
  readDuration,
  readPort,
  readSize,
  UsageError,
} from "../../_internal/cli/command_line.ts";
import type { Given, LazyCommand } from "../../_internal/cli/commands.ts";
import {
  limitFlags,
  readLimitFlags,
  readServerFlags,
  serverFlags,
} from "../../_internal/cli/server_options.ts";
import { type Keys, readText, Settings, toTree } from "../common/yaml/settings.ts";
import { logEntry } from "../../_internal/log.ts";
import { systemClock } from "../../_internal/time.ts";
import { announce, type CommandContext, formatCount } from "./_cli_context.ts";
import { DEFAULT_LOG_HTTP_LIMITS, type LogServerOptions } from "./http/options.ts";
import { LogServer } from "./http/server.ts";
import { DEFAULT_LOG_STORE_LIMITS } from "./options.ts";
import { DEFAULT_PORT } from "./protocol.ts";

const LIMITS = [
  ...Object.keys({ ...DEFAULT_LOG_STORE_LIMITS, ...DEFAULT_LOG_HTTP_LIMITS }),
  "maxConnections",
];

const OPTIONS = {
  ...serverFlags(DEFAULT_PORT),
  "--password-file <file>": "Require the token in this file. [default: GROUNDWORK_LOGS_TOKEN]",
  "--retention <duration>": "The age at which lines go, such as 30d. [default: never]",
  "--retain <source=duration>...": "Another age for some sources: 'debug-*=1d'.",
  "--retention-size <size>": "The size beyond which the oldest lines go, such as 50gb.",
  "--compression <codec>": "zstd or deflate. [default: zstd, and deflate before Node.js 22.15]",
  "--discover-labels": "Add service_name and detected_level, for Grafana's Logs Drilldown.",
  "--syslog-port <number>": "Also take syslog, by UDP and TCP.",
  "--agent-tokens <file>": 'YAML with a line "NAME: TOKEN" for each agent; they only send.',
  "--external-url <url>": "The URL at which users reach the server through a proxy.",
  "--allow-origin <origin>...": "A site whose pages may use the API.",
  "--alerts <file>": 'Alert rules: a rule file of Loki, or YAML with a list "alerts".',
  "--alertmanager <file>": "An alertmanager.yml, by which alerts go to people.",
  "--alertmanager-url <url>...": "An Alertmanager that gets all alerts.",
  "--repair": "Start without the lines of missing, shortened or damaged files.",
  "--admin": "Allow deleting lines.",
} as const;

const TERMINAL_INTERVAL_MS = 1000, PIPE_INTERVAL_MS = 10_000;

function readRetained(text: string): [source: string, ageMs: number] {
  const [, source, age] = /^(.+)=([\w.]+)$/s.exec(text) ?? [];
  if (source) return [source, readDuration("retain", age)!];
  throw new UsageError("--retain needs SOURCE=DURATION, such as 'debug-*=1d'.");
}

function readSettings(path: string, keys: Keys | undefined): Settings {
  return new Settings(toTree(readText(path), path), keys, { name: path, folder: "." });
}

function readAgentTokens(path: string): Record<string, string> {
  const file = readSettings(path, undefined);
  if (file.keys().length === 0) file.fail("", 'expected lines such as "web-01: TOKEN"');
  return Object.fromEntries(file.keys().map((name) => [name, file.text(name)]));
}

function optionsOf(
  { text, flags, lists }: Given<typeof OPTIONS>,
  { env }: CommandContext,
  writeLog: (line: string) => void,
) {
  const { password, ...common } = readServerFlags(text, writeLog);
  const token = password ?? env("GROUNDWORK_LOGS_TOKEN");
  if (text["agent-tokens"] && token === undefined) {
    throw new UsageError(
      "--agent-tokens needs --password-file too, or anyone could read the logs.",
    );
  }
  if (token === "") throw new UsageError("GROUNDWORK_LOGS_TOKEN is set but empty.");
  return {
    ...common,
    retentionMs: readDuration("retention", text.retention),
    retentionMsBySource: Object.fromEntries(lists.retain.map(readRetained)),
    retentionBytes: readSize("retention-size", text["retention-size"]),
    compression: readChoice("compression", text.compression, ["zstd", "deflate"]),
    syslogPort: readPort("syslog-port", text["syslog-port"]),
    ...token && { token },
    ...text["agent-tokens"] && { agentTokens: readAgentTokens(text["agent-tokens"]) },
    externalUrl: text["external-url"],
    allowedOrigins: lists["allow-origin"],
    alerts: text.alerts,
    alertmanager: text.alertmanager,
    alertmanagerUrls: lists["alertmanager-url"],
    discoverLabels: flags["discover-labels"],
    repair: flags.repair,
    admin: flags.admin,
    limits: readLimitFlags(LIMITS, text),
  } satisfies LogServerOptions;
}

function notesOf(options: LogServerOptions, server: LogServer): string[] {
  const isLocal = /^(?:127\.|::1$|localhost$)/.test(server.hostname);
  return [
    `Agents and clients take --url ${server.url}`,
    options.hostname === undefined && "Only this machine can connect; see --host.",
    !isLocal && !options.token &&
    "Warning: anyone who reaches the port can read and write logs; see --password-file.",
    options.dataDir === undefined && "The lines are in memory; give --data to keep them.",
    server.syslogPort !== undefined && `Syslog is on port ${server.syslogPort}, UDP and TCP.`,
  ].filter((note) => note !== false);
}

function figuresOf(server: LogServer): string[] {
  const { connectedAgents, linesPerSecond, storageBytes, isFull } = server.stats();
  return [
    `Connected agents: ${formatCount(connectedAgents)}`,
    `Logs/second: ${formatCount(linesPerSecond)}`,
    `Storage used: ${formatBytes(storageBytes)}${isFull ? " (full: lines are refused)" : ""}`,
  ];
}

async function run(given: Given<typeof OPTIONS>, context: CommandContext): Promise<number> {
  // A message has moved the cursor, so the figures are written anew below it.
  let isAtFigures = false;
  const options = optionsOf(given, context, (line) => {
    isAtFigures = false;
    context.error(line);
  });
  await using server = await LogServer.start({ ...options, signal: context.signal });
  for (const note of notesOf(options, server)) {
    if (given.text["log-format"] === "json") options.log(logEntry("info", note, {}));
    else context.error(note);
  }
  announce(context, `Listening on ${server.url}`);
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

export const SERVE: LazyCommand<CommandContext, typeof OPTIONS> = {
  options: { ...OPTIONS, ...limitFlags(LIMITS) },
  examples: ["--data logs --retention 30d", "--host 0.0.0.0 --data logs --password-file token"],
  run,
};
