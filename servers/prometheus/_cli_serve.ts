/** The command `serve`. */
import { readDuration, readSize, UsageError } from "../../_internal/cli/command_line.ts";
import { type Command, command, type Given } from "../../_internal/cli/commands.ts";
import {
  limitFlags,
  readLimitFlags,
  readSecretFile,
  readServerFlags,
  serverFlags,
} from "../../_internal/cli/server_options.ts";
import { logEntry } from "../../_internal/log.ts";
import type { CommandContext } from "./_cli_common.ts";
import { DEFAULT_TIME_SERIES_HTTP_LIMITS } from "./http/limits.ts";
import { TimeSeriesServer, type TimeSeriesServerOptions } from "./http/server.ts";
import { DEFAULT_TIME_SERIES_LIMITS, type RetentionRule } from "./options.ts";

const LIMITS = [
  ...Object.keys({ ...DEFAULT_TIME_SERIES_LIMITS, ...DEFAULT_TIME_SERIES_HTTP_LIMITS }),
  "maxConnections",
];
const FOLDER_FLAGS = ["retention-size", "pack-after", "downsample-5m", "downsample-1h"] as const;

const OPTIONS = {
  ...serverFlags(9_090),
  "--config <file>": "A prometheus.yml. SIGHUP reads it again.",
  "--alertmanager <file>": "An alertmanager.yml, by which alerts go to people.",
  "--retention <duration>": "The age at which samples go, such as 15d. [default: never]",
  "--retention-size <size>": "The size beyond which the oldest blocks go, such as 10gb.",
  "--retain <selector=duration>...": `Another age for some series: '{job="debug"}=1d'.`,
  "--downsample-5m <duration>": "Keep summaries of five minutes for this long.",
  "--downsample-1h <duration>": "Keep summaries of one hour for this long.",
  "--pack-after <duration>": "Compress blocks of this age further; Prometheus needs an export.",
  "--late-window <duration>": "How late a sample may be. [default: 10m]",
  "--max-future <duration>": "How far ahead of the clock it may be. [default: 10m]",
  "--lookback <duration>": "How long it stays the current value. [default: 5m]",
  "--repair": "Start without the samples of missing or damaged files.",
  "--sync": "Respond to writes only when they are on disk.",
  "--admin": "Allow deleting series, snapshots and reloads over HTTP.",
  "--token-file <file>": "Require the bearer token in this file.",
  "--external-url <url>": "The URL at which users reach the server.",
  "--route-prefix <path>": "Also serve below this path. [default: that of --external-url]",
  "--allow-origin <origin>...": "A site whose pages may use the API.",
  "--peer <url>...": "A server whose series queries see too.",
  "--replica-label <name>...": "A label that tells replicas apart.",
} as const;

function retentionRuleOf(text: string): RetentionRule {
  const [, match, age] = /^(.+)=([\w.]+)$/s.exec(text) ?? [];
  if (match) return { match, ttlMs: readDuration("retain", age)! };
  throw new UsageError(`--retain needs SELECTOR=DURATION, such as '{job="debug"}=1d'.`);
}

function optionsOf({ text, flags, lists }: Given<typeof OPTIONS>): TimeSeriesServerOptions {
  const duration = (flag: keyof typeof text) => readDuration(flag, text[flag]);
  const needy = FOLDER_FLAGS.find((flag) => text[flag]) ?? (flags.repair && "repair");
  if (needy && !text.data) throw new UsageError(`--${needy} needs --data.`);
  const fiveMinutesTtlMs = duration("downsample-5m");
  const oneHourTtlMs = duration("downsample-1h");
  const isDownsampled = (fiveMinutesTtlMs ?? oneHourTtlMs) !== undefined;
  return {
    configFile: text.config,
    alertmanager: text.alertmanager,
    retentionMs: duration("retention"),
    retentionBytes: readSize("retention-size", text["retention-size"]),
    retentionRules: lists.retain.map(retentionRuleOf),
    packAfterMs: duration("pack-after"),
    downsampling: isDownsampled ? { fiveMinutesTtlMs, oneHourTtlMs } : undefined,
    lateWindowMs: duration("late-window"),
    maxFutureMs: duration("max-future"),
    lookbackMs: duration("lookback"),
    repair: flags.repair || undefined,
    limits: readLimitFlags(LIMITS, text),
    ...text["token-file"] && { token: readSecretFile(text["token-file"]) },
    admin: flags.admin,
    sync: flags.sync,
    externalUrl: text["external-url"],
    routePrefix: text["route-prefix"],
    allowedOrigins: lists["allow-origin"],
    peers: lists.peer,
    replicaLabels: lists["replica-label"],
  };
}

export const SERVE: Command<CommandContext> = command({
  summary: "Run the server; with --config it scrapes and evaluates rules.",
  options: { ...OPTIONS, ...limitFlags(LIMITS) },
  examples: ["--data metrics --config prometheus.yml --retention 15d"],
  async run(given, context) {
    const common = readServerFlags(given.text, context.error);
    const { signal } = context;
    await using server = await TimeSeriesServer.start({ ...common, ...optionsOf(given), signal });
    context.reload = () =>
      server.monitor?.reload().then(
        () => common.log(logEntry("info", "configuration reloaded", {})),
        (error) => common.log(logEntry("error", "reload failed", { reason: error.message })),
      );
    const place = server.db.path ?? "memory; give --data to keep it";
    context.print(`Listening on ${server.url}, with the data in ${place}`);
    await server.finished;
  },
});
