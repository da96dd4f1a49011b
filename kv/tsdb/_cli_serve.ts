/** The command `serve`. */
import {
  readArguments,
  readNumber,
  readPort,
  readSize,
  UsageError,
} from "../../_internal/cli/command_line.ts";
import { formatTextLog, type LogEntry, logEntry } from "../../_internal/log.ts";
import { type CommandContext, readDuration } from "./_cli_common.ts";
import { DEFAULT_TIME_SERIES_HTTP_LIMITS } from "./http/limits.ts";
import { TimeSeriesServer, type TimeSeriesServerOptions } from "./http/server.ts";
import { DEFAULT_TIME_SERIES_LIMITS, type RetentionRule } from "./options.ts";
import { readSecret } from "./scrape/settings.ts";

/** The flag of each limit: `maxHeadBytes` is `--max-head-bytes`, `queryTimeoutMs` is `--query-timeout`. */
export const LIMIT_FLAGS: ReadonlyMap<string, string> = new Map(
  [
    ...Object.keys({ ...DEFAULT_TIME_SERIES_LIMITS, ...DEFAULT_TIME_SERIES_HTTP_LIMITS }),
    "maxConnections",
  ]
    .map((name) => [name.replace(/Ms$/, "").replace(/[A-Z]/g, "-$&").toLowerCase(), name]),
);
const FOLDER_FLAGS = ["retention-size", "pack-after", "downsample-5m", "downsample-1h"];
const TEXT_FLAGS = [
  ..."port hostname storage config retention late-window max-future lookback".split(" "),
  ..."password-file token-file tls-cert tls-key external-url".split(" "),
  ...FOLDER_FLAGS,
  ...LIMIT_FLAGS.keys(),
];

function retentionRuleOf(text: string): RetentionRule {
  const [, match, age] = /^(.+)=(\w+)$/s.exec(text) ?? [];
  if (match) return { match, ttlMs: readDuration("retain", age)! };
  throw new UsageError(`--retain needs SELECTOR=DURATION, such as '{job="debug"}=1d'.`);
}

function limitsOf(text: Record<string, string | undefined>): Record<string, number> {
  return Object.fromEntries([...LIMIT_FLAGS].flatMap(([flag, name]) => {
    const read = name.endsWith("Ms")
      ? readDuration
      : name.endsWith("Bytes")
      ? readSize
      : readNumber;
    const value = read(flag, text[flag]);
    if (value === 0) throw new UsageError(`--${flag} must be above 0.`);
    return value === undefined ? [] : [[name, value]];
  }));
}

function optionsOf(args: readonly string[]): TimeSeriesServerOptions | "help" | "version" {
  const read = readArguments(args, {
    text: TEXT_FLAGS,
    flags: ["admin", "sync", "repair"],
    lists: ["retain", "allow-origin", "peer", "replica-label"],
    words: [0, 0],
  });
  if (typeof read === "string") return read;
  const { text, flags, lists } = read, duration = (flag: string) => readDuration(flag, text[flag]);
  const needy = FOLDER_FLAGS.find((flag) => text[flag]) ?? (flags.repair && "repair");
  if (needy && !text.storage) throw new UsageError(`--${needy} needs --storage.`);
  const certFile = text["tls-cert"], keyFile = text["tls-key"];
  if (!certFile !== !keyFile) throw new UsageError("--tls-cert and --tls-key go together.");
  const fiveMinutesTtlMs = duration("downsample-5m"), oneHourTtlMs = duration("downsample-1h");
  const isDownsampled = (fiveMinutesTtlMs ?? oneHourTtlMs) !== undefined;
  return {
    port: readPort("port", text.port),
    hostname: text.hostname,
    ...text.storage && { dataDir: text.storage },
    configFile: text.config,
    retentionMs: duration("retention"),
    retentionBytes: readSize("retention-size", text["retention-size"]),
    retentionRules: lists.retain.map(retentionRuleOf),
    packAfterMs: duration("pack-after"),
    downsampling: isDownsampled ? { fiveMinutesTtlMs, oneHourTtlMs } : undefined,
    lateWindowMs: duration("late-window"),
    maxFutureMs: duration("max-future"),
    lookbackMs: duration("lookback"),
    repair: flags.repair || undefined,
    limits: limitsOf(text),
    ...text["password-file"] && { password: readSecret(text["password-file"]) },
    ...text["token-file"] && { token: readSecret(text["token-file"]) },
    tls: certFile && keyFile ? { certFile, keyFile } : undefined,
    admin: flags.admin,
    sync: flags.sync,
    externalUrl: text["external-url"],
    allowedOrigins: lists["allow-origin"],
    peers: lists.peer,
    replicaLabels: lists["replica-label"],
  };
}

export async function serve(args: readonly string[], context: CommandContext) {
  const options = optionsOf(args);
  if (typeof options === "string") return options;
  const log = (entry: LogEntry) => context.error(formatTextLog(entry));
  await using server = await TimeSeriesServer.start({ ...options, log, signal: context.signal });
  context.reload = () =>
    server.monitor?.reload().then(
      () => log(logEntry("info", "configuration reloaded", {})),
      (error) => log(logEntry("error", "reload failed", { reason: error.message })),
    );
  const place = server.db.path ?? "memory; give --storage to keep it";
  context.print(`Listening on ${server.url}, with the data in ${place}`);
  await server.finished;
  return 0;
}
