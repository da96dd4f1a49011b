/** `etcd serve`: a member that is started, and logs, like etcd. */
import { formatJsonLog, logEntry } from "../../../_internal/log.ts";
import { VERSION } from "../../../_internal/cli/command_line.ts";
import type { Command, Outcome } from "../../../_internal/cli/commands.ts";
import type { NodeLogEntry } from "../../../raft/internal.ts";
import { textOf } from "../_node_lines.ts";
import type { RaftContext } from "../raft_cli.ts";
import { ETCD_OPTIONS, Flags, serverOptionsOf } from "./flags.ts";
import { CLUSTER_VERSION, ETCD_VERSION } from "../_messages.ts";
import { EtcdServer } from "../mod.ts";

const LEVELS = ["debug", "info", "warn", "error", "panic", "fatal"];

export const SERVE_ETCD: Command<RaftContext> = {
  summary: "Run a member, with etcd's flags and those of every server.",
  options: ETCD_OPTIONS,
  isRaw: true,
  details: `ETCD_DATA_DIR and the like stand for those of etcd's flags that are not given.
With --port or --password-file, a member that is alone opens no port for other members.
Members that have RAFT_PEER_SECRET set require it of each other.`,
  examples: ["--port 2379 --data etcd-data --auto-compaction-retention 1h"],
  run: ({ args }, context) => serve(args, context),
};

async function serve(args: readonly string[], { streams, signal }: RaftContext): Promise<Outcome> {
  const flags = Flags.parse(args);
  if (flags === "help") return flags;
  if (flags === "version") {
    return streams.output(`etcd Version: ${ETCD_VERSION}\ngroundwork Version: ${VERSION}`);
  }
  const isJson = flags.choice("log-format", "text", "json") === "json";
  const least = flags.isOn("debug")
    ? 0
    : LEVELS.indexOf(flags.choice("log-level", "info", ...LEVELS));
  const log = (entry: NodeLogEntry): void => {
    const { time, level } = entry;
    if (LEVELS.indexOf(level) < least) return;
    streams.error(
      isJson ? formatJsonLog(entry) : `${time.toISOString()} ${level} ${textOf(entry)}`,
    );
  };
  const file = flags.text("config-file");
  if (file) {
    log(logEntry("info", `configured by ${file}; other flags and variables are ignored`, {}));
  }
  const options = await serverOptionsOf(flags);
  await using server = await EtcdServer.start({ ...options, log, signal });
  streams.output(`Listening on ${server.url}${options.password ? ", for the user root" : ""}`);
  if (await server.member.published) {
    // Scripts and test harnesses wait for these words of etcd's.
    const lines = [
      `published ${options.name} to cluster ${options.clusterId!.toString(16)}`,
      `enabled capabilities for version ${CLUSTER_VERSION}`,
      `ready to serve client requests on ${server.hostname}:${server.port}`,
    ];
    for (const message of lines) log(logEntry("info", message, {}));
  }
  await server.finished;
}
