/** `raft etcd`: a member that is started, and logs, like etcd. */
import { logEntry } from "../../_internal/log.ts";
import { VERSION } from "../../_internal/cli/command_line.ts";
import { textOf } from "../_node_lines.ts";
import type { RaftStreams } from "../cli.ts";
import { ETCD_USAGE, Flags, serverOptionsOf } from "./_flags.ts";
import { CLUSTER_VERSION, ETCD_VERSION } from "./_messages.ts";
import { EtcdServer } from "./mod.ts";
import type { NodeLogEntry } from "../node_options.ts";

const LEVELS = ["debug", "info", "warn", "error", "panic", "fatal"];

export async function runEtcd(
  args: readonly string[],
  streams: RaftStreams,
  signal: AbortSignal,
): Promise<number> {
  const flags = Flags.parse(args);
  if (typeof flags === "string") {
    streams.output(
      flags === "help"
        ? ETCD_USAGE
        : `etcd Version: ${ETCD_VERSION}\ngroundwork Version: ${VERSION}`,
    );
    return 0;
  }
  const least = flags.isOn("debug")
    ? 0
    : LEVELS.indexOf(flags.choice("log-level", "info", ...LEVELS));
  const log = (entry: NodeLogEntry): void => {
    const { time, level } = entry;
    if (LEVELS.indexOf(level) >= least) {
      streams.error(`${time.toISOString()} ${level} ${textOf(entry)}`);
    }
  };
  const file = flags.text("config-file");
  if (file) {
    log(logEntry("info", `configured by ${file}; other flags and variables are ignored`, {}));
  }
  const options = await serverOptionsOf(flags);
  await using server = await EtcdServer.start({ ...options, log, signal });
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
  return 0;
}
