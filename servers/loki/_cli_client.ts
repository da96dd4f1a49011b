/** The commands that talk to a running server. */
import { format as formatBytes } from "@std/fmt/bytes";
import {
  readChoice,
  readDuration,
  readNumber,
  UsageError,
} from "../../_internal/cli/command_line.ts";
import type { Given, LazyCommand, Options } from "../../_internal/cli/commands.ts";
import { readSecretFile } from "../../_internal/cli/server_options.ts";
import { formatLabels, toLabelList } from "../series/internal.ts";
import { type CommandContext, formatCount, formatLines } from "./_cli_context.ts";
import { formatTime, linePrinter, tableText, toJson } from "./_cli_output.ts";
import type { ExportResult } from "./_export.ts";
import { parseServerUrl } from "./_server_url.ts";
import { LogClient } from "./client.ts";
import { LogsError } from "./errors.ts";
import { parseTime } from "./parse_time.ts";
import type { LogFilter } from "./protocol.ts";

const FILTER = {
  "--pattern <regexp>": "A regular expression (RE2); also without the flag, as with grep.",
  "--text <text>": "Text as it is.",
  "-i, --ignore-case": "Ignore case in both of these.",
  "--source <name>...": "A source, with * and ?.",
  "--query <logql>": `LogQL, such as '{filename=~".*access.log"} | json | status >= 500'.`,
  "--from <time>": '"1h ago", "yesterday", "2025-01-10 14:32" or RFC 3339.',
};
const TO = { "--to <time>": "The first time that no longer counts." };
const LINES = {
  "--json": "Print a JSON object for each line, with its labels and fields.",
  "--raw": "Print the text alone.",
};
const COMMON = {
  "--utc": "Read and print times in UTC, not in this machine's zone.",
  "--url <url>": "The server. [default: GROUNDWORK_LOGS_URL, or 127.0.0.1:9000]",
  "--password-file <file>": "The file with its token. [default: GROUNDWORK_LOGS_TOKEN]",
  "--ca-file <file>": "A certificate authority to trust.",
};
const DAY_MS = 86_400_000;

/** The arguments of a command, and its connection. */
interface Call extends Given {
  readonly context: CommandContext;
  /** Whether times are in this machine's zone. */
  readonly local: boolean;
  readonly filter: LogFilter;
  connect(): Promise<LogClient>;
}

interface Definition extends Omit<LazyCommand<CommandContext>, "run"> {
  readonly options: Options;
  readonly hasFilter?: boolean;
  run(call: Call): Promise<number | void>;
}

function readTime(flag: string, text: string | undefined, local: boolean): number | undefined {
  try {
    return text === undefined ? undefined : parseTime(text, { local });
  } catch (error) {
    throw error instanceof LogsError ? new UsageError(`--${flag}: ${error.message}`) : error;
  }
}

function readDay(text: string, local: boolean): { from: number; to: number } {
  const from = readTime("date", text, local)!;
  if (!/^(?:\d{4}-\d\d-\d\d|today|yesterday)$/i.test(text)) {
    throw new UsageError(`--date needs a day such as 2025-01-09, not "${text}".`);
  }
  // A day has 23 or 25 hours when the clocks change.
  const next = formatTime(from + 1.5 * DAY_MS, local).slice(0, 10);
  return { from, to: parseTime(next, { local }) };
}

function connect(text: Call["text"], { env }: CommandContext): Promise<LogClient> {
  const url = parseServerUrl(text.url ?? env("GROUNDWORK_LOGS_URL") ?? "127.0.0.1");
  if (url === undefined) throw new UsageError("--url needs HOST:PORT, or an HTTP or HTTPS URL.");
  const tokenFile = text["password-file"];
  const token = tokenFile ? readSecretFile(tokenFile) : env("GROUNDWORK_LOGS_TOKEN");
  const tls = text["ca-file"] && { caCerts: [readSecretFile(text["ca-file"])] };
  return LogClient.connect(url, { ...token && { token }, ...tls && { tls } });
}

const HINTS: Readonly<Record<string, string>> = {
  unavailable: "is the server running? --url names another",
  unauthorized: "give its token by --password-file or GROUNDWORK_LOGS_TOKEN",
};

function define({ hasFilter, run, ...definition }: Definition): LazyCommand<CommandContext> {
  return {
    ...hasFilter && { usage: "[PATTERN]", words: [0, 1], details: "A line must meet all filters." },
    ...definition,
    options: { ...hasFilter && FILTER, ...definition.options, ...COMMON },
    async run(read, context) {
      const given = read.text;
      const local = !read.flags.utc;
      const word = hasFilter ? read.words[0] : undefined;
      const { source = [] } = read.lists;
      if (word !== undefined && given.pattern) {
        throw new UsageError(`Unexpected argument "${word}".`);
      }
      const [from, to] = ["from", "to"].map((flag) => readTime(flag, given[flag], local));
      if (from! >= to!) throw new UsageError("--from must be before --to.");
      const filter: LogFilter = {
        pattern: given.pattern ?? word,
        text: given.text,
        query: given.query,
        ignoreCase: read.flags["ignore-case"] || undefined,
        source: source.length > 0 ? source : undefined,
        from,
        ...to !== undefined && { to },
        signal: context.signal,
      };
      await using resources = new AsyncDisposableStack();
      const open = async () => resources.use(await connect(given, context));
      try {
        return await run({ ...read, context, local, filter, connect: open }) ?? 0;
      } catch (error) {
        if (context.signal.aborted) return 130;
        if (!(error instanceof LogsError && HINTS[error.code])) throw error;
        throw new Error(`${error.message}; ${HINTS[error.code]}`);
      }
    },
  };
}

function printerOf({ flags, context, local }: Call) {
  if (flags.json && flags.raw) throw new UsageError("--json and --raw exclude each other.");
  return linePrinter(context, flags.json ? "json" : flags.raw ? "raw" : "text", local);
}

/** Reports why a result is incomplete, and returns the exit code. */
function warn(context: CommandContext, warnings: readonly string[] = []): number {
  for (const warning of warnings) context.error(`Warning: ${warning}`);
  return warnings.length > 0 ? 1 : 0;
}

async function count(call: Call): Promise<number> {
  const other = ["limit", "context", "before", "after"].find((flag) => call.text[flag]) ??
    ["raw", "newest-first"].find((flag) => call.flags[flag]);
  if (other) throw new UsageError(`--count and --${other} exclude each other.`);
  const counts = await (await call.connect()).count(call.filter);
  const rows = Object.entries(counts.sources).sort(([, a], [, b]) => b - a).concat([[
    "total",
    counts.lines,
  ]]);
  const table = tableText(rows.map(([source, lines]) => [formatCount(lines), source]), [0]);
  await call.context.write(call.flags.json ? `${toJson(counts)}\n` : table);
  return warn(call.context, counts.warnings);
}

export const SEARCH: LazyCommand<CommandContext> = define({
  hasFilter: true,
  options: {
    ...TO,
    "-n, --limit <number>": "The most matches. [default: all]",
    "--newest-first": "Start with the newest line.",
    "-C, --context <lines>": 'Also print lines of the same file around each match, marked by "- ".',
    "-B, --before <lines>": "Only those before it.",
    "-A, --after <lines>": "Only those after it.",
    "-c, --count": "Print the number of matches for each source.",
    ...LINES,
  },
  examples: ["ERROR --source 'web-*' --from '1h ago'"],
  async run(call) {
    if (call.flags.count) return await count(call);
    const { text, flags, filter } = call, print = printerOf(call);
    const around = readNumber("context", text.context);
    const options = {
      ...filter,
      limit: readNumber("limit", text.limit, 1),
      newestFirst: flags["newest-first"] || undefined,
      before: readNumber("before", text.before) ?? around,
      after: readNumber("after", text.after) ?? around,
    };
    let isWhole = true;
    for await (const events of (await call.connect()).search(options)) {
      isWhole &&= events.every(({ type }) => type === "line");
      await print(events);
    }
    return isWhole ? 0 : 1;
  },
});

export const TAIL: LazyCommand<CommandContext> = define({
  hasFilter: true,
  options: {
    "-n, --limit <number>": "Start with this many of the newest matches, or with all since --from.",
    ...LINES,
  },
  examples: ["ERROR -n 10"],
  async run(call) {
    const print = printerOf(call), last = readNumber("limit", call.text.limit) || undefined;
    try {
      for await (const events of (await call.connect()).tail({ ...call.filter, last })) {
        await print(events);
      }
    } catch (error) {
      if (!call.context.signal.aborted) throw error;
    }
  },
});

export const EXPORT: LazyCommand<CommandContext> = define({
  hasFilter: true,
  options: {
    ...TO,
    "--output <file>":
      "The file, compressed if it ends in .gz. The same command continues an interrupted one.",
    "--date <day>": "One day, such as 2025-01-09 or yesterday.",
    "--format <name>": "text ([source] time line), json or raw. [default: text]",
  },
  examples: ["--date yesterday --output yesterday.gz"],
  async run({ text, filter, context, local, connect }) {
    const { output, date } = text;
    if (output === undefined) throw new UsageError("--output is missing.");
    const format = readChoice("format", text.format, ["text", "json", "raw"]) ?? "text";
    if (date && (text.from ?? text.to)) throw new UsageError("--date excludes --from and --to.");
    // As they were typed, so that "1h ago" names the same export when it is continued.
    const period = date ? readDay(date, local) : { from: text.from, to: text.to };
    const show = (text: string) =>
      context.isTerminal && context.write(`\r\x1b[K${text}`).catch(() => {});
    const onProgress = ({ lines }: ExportResult) => void show(`${formatLines(lines)} so far`);
    const options = { ...filter, ...period, format, local, onProgress } as const;
    const { lines, sizeBytes, resumedLines, warnings } = await (await connect())
      .export(output, options).finally(() => show(""));
    if (resumedLines > 0) context.error(`Continued after ${formatLines(resumedLines)}.`);
    const size = `${/\.gz$/i.test(output) ? "compressed: " : ""}${formatBytes(sizeBytes)}`;
    await context.write(`Exported ${formatLines(lines)} (${size})\n`);
    return warn(context, warnings);
  },
});

export const PATTERNS: LazyCommand<CommandContext> = define({
  hasFilter: true,
  options: {
    ...TO,
    "--new": "Print only the new patterns.",
    "--baseline-from <time>": "The start of the earlier period.",
    "-n, --limit <number>": "The most patterns. [default: 100]",
    "--json": "Print a JSON object for each, with an example.",
  },
  details: "It looks at the last 24 hours. A pattern is new if the 24 hours before --from lack it.",
  examples: ["--new"],
  async run({ text, flags, filter, context, local, connect }) {
    const options = {
      ...filter,
      onlyNew: flags.new,
      limit: readNumber("limit", text.limit, 1),
      baselineFrom: readTime("baseline-from", text["baseline-from"], local),
    };
    const found = await (await connect()).patterns(options);
    const rows = found.map((
      { lines, isNew, pattern },
    ) => [formatCount(lines), isNew ? "new" : "", pattern]);
    await context.write(
      flags.json ? found.map((it) => `${toJson(it)}\n`).join("") : tableText(rows, [0]),
    );
  },
});

export const QUERY: LazyCommand<CommandContext> = define({
  usage: "EXPRESSION",
  words: [1, 1],
  options: {
    "--time <time>": "The time of the evaluation. [default: now]",
    "--from <time>": "Evaluate at each step from this time on.",
    "--to <time>": "The end of the steps.",
    "--step <duration>": "The time between steps.",
    "--json": "Print the result as JSON.",
  },
  examples: [`'quantile_over_time(0.99, {source="api"} | json | unwrap ms [5m]) by (path)'`],
  async run({ text, flags, words, filter: { from, to, signal }, context, local, connect }) {
    const options = {
      from,
      to,
      signal,
      time: readTime("time", text.time, local),
      stepMs: readDuration("step", text.step),
    };
    const answer = await (await connect()).query(words[0]!, options);
    const rows = answer.series.flatMap(({ labels, timesMs, values }) =>
      values.map((value, i) => [
        formatLabels(toLabelList(labels)),
        ...from === undefined ? [] : [formatTime(timesMs[i]!, local)],
        String(value),
      ])
    );
    await context.write(flags.json ? `${toJson(answer)}\n` : tableText(rows));
    return warn(context, answer.warnings);
  },
});

export const STATUS: LazyCommand<CommandContext> = define({
  options: { "--json": "Print all figures as JSON." },
  examples: ["--url 127.0.0.1:9000"],
  async run({ flags, context, local, connect }) {
    const client = await connect();
    const [stats, agents, alerts] = await Promise.all([
      client.stats(),
      client.agents(),
      client.alerts(),
    ]);
    if (flags.json) return await context.write(`${toJson({ ...stats, agents, alerts })}\n`);
    const notes = [
      stats.isFull && "The storage is full, and new lines are refused.",
      stats.linesEvicted > 0 && `Dropped to make room: ${formatLines(stats.linesEvicted)}`,
      stats.linesRefused > 0 && `Refused: ${formatLines(stats.linesRefused)}`,
      stats.damagedChunks > 0 && `Damaged chunks: ${formatCount(stats.damagedChunks)}`,
    ].filter((note) => note !== false).map((note) => `${note}\n`);
    const table = (head: string, rows: string[][], numbers?: number[]) =>
      rows.length === 0 ? "" : `\n${tableText([head.split(","), ...rows], numbers)}`;
    const agentRows = agents.map(({ name, isConnected, address, lines, lagBytes, lastSeenMs }) => [
      name,
      isConnected ? "connected" : "away",
      address,
      formatCount(lines),
      formatBytes(lagBytes),
      formatTime(lastSeenMs, local),
    ]);
    await context.write(
      `${formatLines(stats.lines)} in ${formatBytes(stats.storageBytes)}, ` +
        `${formatCount(stats.linesPerSecond)} a second\n${notes.join("")}` +
        table("AGENT,STATE,ADDRESS,LINES,LAG,LAST SEEN", agentRows, [3, 4]) +
        table(
          "ALERT,STATE,PROBLEM",
          alerts.map(({ name, state, error }) => [name, state, error ?? ""]),
        ),
    );
  },
});

export const DELETE: LazyCommand<CommandContext> = define({
  hasFilter: true,
  options: { ...TO, "--yes": "Delete the lines. Without it, they are only counted." },
  details: "A line must meet all filters. The server must run with --admin.",
  examples: ["--text sk_live_123 --yes"],
  async run({ flags, filter, context, connect }) {
    const { signal: _, ignoreCase: __, ...conditions } = filter;
    if (Object.values(conditions).every((value) => value === undefined)) {
      throw new UsageError("Give at least one filter.");
    }
    const client = await connect();
    if (!flags.yes) {
      const { lines } = await client.count(filter);
      return await context.write(`Would delete ${formatLines(lines)}; add --yes to do it\n`);
    }
    const given = Object.entries(filter).filter(([, value]) => value !== undefined);
    const { lines, warnings } = await client.delete(Object.fromEntries(given));
    await context.write(`Deleted ${formatLines(lines)}\n`);
    return warn(context, warnings);
  },
});
