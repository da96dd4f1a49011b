/** The command `agent`. */
import { printable, UsageError } from "../../_internal/cli/command_line.ts";
import type { Given, LazyCommand } from "../../_internal/cli/commands.ts";
import { formatTextLog, type LogEntry } from "../../_internal/log.ts";
import { collectGarbage } from "../../_internal/memory.ts";
import { systemClock, type Timer } from "../../_internal/time.ts";
import { announce, type CommandContext, formatLines } from "./_cli_context.ts";
import { LogAgent, type LogAgentOptions } from "./agent/log_agent.ts";
import { DEFAULT_PORT } from "./protocol.ts";

const OPTIONS = {
  "--config <file>": "A YAML file with the sources and the aggregators, or Promtail's.",
  "--expand-env": "Replace ${NAME} and ${NAME:-default} in that file.",
  "--once": "Send what is there, and exit.",
  "--repair": "Start without the missing or shortened files of the state.",
  "--url <url>": `The server. [default: GROUNDWORK_LOGS_URL, or 127.0.0.1:${DEFAULT_PORT}]`,
  "--password-file <file>": "The file with its token. [default: GROUNDWORK_LOGS_TOKEN]",
  "--name <name>": "The source that the lines show. [default: the host name]",
  "--state-dir <folder>":
    "The folder for offsets. [default: ~/.local/state/groundwork/log-agent/NAME]",
} as const;

const DETAILS =
  `A path may be a pattern; - is standard input. --config takes the place of the paths, --url,
--password-file, --name and --state-dir.

A configuration:
  name: web-01
  aggregators: [logs.example.com:9000]
  sources:
    - /var/log/nginx/access.log
    - path: /var/log/app/*.log
      exclude: ["debug-*.log"]
      multiline: { start: '^\\d{4}-' }`;

const SHORT_FLAGS = ["url", "password-file", "name", "state-dir"] as const;
const TARGET_BYTES = 77e6, MEMORY_CHECK_MS = 500, SHORT_PAUSE_CHECKS = 6, LONG_PAUSE_CHECKS = 20;
const STATES = { streaming: "streaming", watching: "watching for new files" } as const;

function optionsOf(
  words: readonly string[],
  text: Record<"config" | typeof SHORT_FLAGS[number], string | undefined>,
  { env }: CommandContext,
): LogAgentOptions {
  if (text.config !== undefined) {
    const other = words[0] ?? SHORT_FLAGS.filter((flag) => text[flag]).map((it) => `--${it}`)[0];
    if (other) throw new UsageError(`With --config, ${other} belongs in that file.`);
    return { configFile: text.config };
  }
  if (words.length === 0) throw new UsageError("Give --config, or the files to follow.");
  const token = env("GROUNDWORK_LOGS_TOKEN"), tokenFile = text["password-file"];
  const aggregator = {
    url: text.url ?? env("GROUNDWORK_LOGS_URL") ?? "127.0.0.1",
    ...tokenFile ? { token_file: tokenFile } : token !== undefined && { token },
  };
  const config = {
    ...text.name && { name: text.name },
    ...text["state-dir"] && { state_dir: text["state-dir"] },
    sources: words.map((word) => word === "-" ? { stdin: "lines" } : word),
    aggregators: [aggregator],
  };
  return { config };
}

/**
 * V8 lets a young generation that is hardly used grow to 30 MB and more, and a process cannot limit
 * it once it runs. A full collection shrinks it again, but takes 40 ms, so it runs only when needed.
 */
function keepMemorySmall(): Timer {
  let pause = 0;
  collectGarbage();
  return systemClock.every(MEMORY_CHECK_MS, () => {
    if (--pause > 0 || Deno.memoryUsage().rss < TARGET_BYTES) return;
    collectGarbage();
    // An agent with much traffic or many files needs more.
    pause = Deno.memoryUsage().rss < TARGET_BYTES ? SHORT_PAUSE_CHECKS : LONG_PAUSE_CHECKS;
  }).unref();
}

async function run(read: Given<typeof OPTIONS>, context: CommandContext): Promise<number> {
  const { signal } = context, listed = Promise.withResolvers<void>();
  let isStreaming = false;
  const log = (entry: LogEntry) =>
    void listed.promise.then(() => {
      if (entry.message !== "connected") return context.error(formatTextLog(entry));
      announce(context, `Connected to aggregator at ${entry.address}`);
      if (!isStreaming) announce(context, "Streaming...");
      isStreaming = true;
    });
  const options = {
    ...optionsOf(read.words, read.text, context),
    repair: read.flags.repair,
    expandEnv: read.flags["expand-env"],
    log,
  };
  await using agent = await LogAgent.start(options);
  const { sources } = agent.stats(), empty = sources.filter(({ files }) => files === 0);
  if (read.flags.once && empty.length === sources.length) {
    listed.resolve();
    throw new Error(`Cannot send anything: no readable file matches ${empty[0]!.name}`);
  }
  const rows = sources.map(({ name, state }) => `  - ${printable(name)} (${STATES[state]})\n`);
  announce(context, `Watching:\n${rows.join("")}`);
  for (const { name } of empty) context.error(`No readable file matches ${name} yet.`);
  listed.resolve();
  signal.addEventListener("abort", () => void agent.close());
  if (signal.aborted) await agent.close();
  const isFinite = read.flags.once || sources.every(({ name }) => name === "standard input");
  const collector = keepMemorySmall();
  await (isFinite ? agent.flush() : agent.finished).finally(() => collector.cancel());
  if (!isFinite) return 0;
  const { aggregators } = agent.stats();
  for (const { lines, address } of aggregators) {
    await context.write(`Sent ${formatLines(lines)} to ${address}\n`);
  }
  const isWhole = aggregators.every((it) =>
    it.refusedBatches + it.droppedLines + it.lostBytes + it.unreadableFiles === 0
  );
  if (!isWhole) throw new Error("Some lines were not stored; see the messages above");
  return 0;
}

export const AGENT: LazyCommand<CommandContext, typeof OPTIONS> = {
  usage: "[PATH...]",
  words: [0, Infinity],
  options: OPTIONS,
  details: DETAILS,
  examples: ["--url logs.example.com:9000 '/var/log/app/*.log'", "--config /etc/logagent.yaml"],
  run,
};
