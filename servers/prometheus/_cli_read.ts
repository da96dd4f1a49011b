/** The commands `query` and `stats`. They use the HTTP API, of a server or of a folder in this process. */
import { Buffer } from "node:buffer";
import { readNumber, UsageError } from "../../_internal/cli/command_line.ts";
import { type Command, command, type Given } from "../../_internal/cli/commands.ts";
import { readSecretFile } from "../../_internal/cli/server_options.ts";
import { parsePrometheusDuration } from "../../_internal/go_text.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { systemClock } from "../../_internal/time.ts";
import { parseTime } from "../series/http/internal.ts";
import { formatLabels, METRIC_NAME, toLabelList } from "../series/internal.ts";
import type { QueryPlan } from "../series/promql/internal.ts";
import { type CommandContext, openStorage } from "./_cli_common.ts";
import { createHandler } from "./http/handler.ts";
import type { Cardinality } from "./stats.ts";

const SOURCE = {
  "--data <folder>": "A data folder that no server has open.",
  "--url <url>": "A running server.",
  "--password-file <file>": "A file with its password.",
  "--token-file <file>": "A file with its bearer token.",
  "--json": "Print the data as the HTTP API has it.",
} as const;
type Source = Given<typeof SOURCE>["text"];

interface Reply<Data> {
  readonly status: string;
  readonly error?: string;
  readonly data: Data;
  readonly warnings?: string[];
  readonly infos?: string[];
}

async function send(source: Source, path: string, signal: AbortSignal): Promise<[number, string]> {
  const { data, url, "password-file": passwordFile, "token-file": tokenFile } = source;
  if (!data === !url) throw new UsageError("Give either --data or --url.");
  if (url === undefined) {
    if (passwordFile ?? tokenFile) throw new UsageError("A password or a token needs --url.");
    await using db = await openStorage(data, { advice: "ask its server with --url" });
    await using handler = createHandler(db);
    const response = await handler(new Request(`http://127.0.0.1${path}`, { signal }));
    return [response.status, await response.text()];
  }
  if (!/^https?:\/\//.test(url) || !URL.canParse(url)) {
    throw new UsageError("--url needs a URL such as http://127.0.0.1:9090.");
  }
  const headers = new Headers(), basic = passwordFile && `:${readSecretFile(passwordFile)}`;
  if (basic) headers.set("authorization", `Basic ${Buffer.from(basic).toString("base64")}`);
  if (tokenFile) headers.set("authorization", `Bearer ${readSecretFile(tokenFile)}`);
  try {
    const response = await fetch(url.replace(/\/+$/, "") + path, { headers, signal });
    return [response.status, await response.text()];
  } catch (error) {
    const reason = messageOf((error as Error).cause ?? error);
    throw new Error(`Cannot reach ${new URL(url).origin}: ${reason}`);
  }
}

async function ask<Data>(
  source: Source,
  path: string,
  form: Record<string, string | undefined>,
  context: CommandContext,
): Promise<Data> {
  const given = Object.entries(form).filter((pair): pair is [string, string] => Boolean(pair[1]));
  const target = `/api/v1/${path}?${new URLSearchParams(given)}`;
  const [status, text] = await send(source, target, context.signal);
  let reply: Reply<Data> | undefined;
  try {
    reply = JSON.parse(text);
  } catch {
    // The status says more than the syntax error would.
  }
  if (reply?.status !== "success") {
    throw new Error(reply?.error ?? `The server is not a Prometheus API: HTTP status ${status}`);
  }
  for (const note of [...reply.warnings ?? [], ...reply.infos ?? []]) context.error(note);
  return reply.data;
}

/** Seconds, from seconds, RFC 3339, `now`, or a duration ago such as `-1h`. */
function readTime(flag: string, text: string | undefined, nowMs: number): string | undefined {
  if (text === undefined) return undefined;
  const agoMs = text === "now"
    ? 0
    : text[0] === "-"
    ? parsePrometheusDuration(text.slice(1))
    : undefined;
  const timeMs = agoMs === undefined ? parseTime(text) : nowMs - agoMs;
  if (timeMs !== undefined) return String(timeMs / 1000);
  throw new UsageError(
    `--${flag} needs a time such as 2025-01-31T12:00:00Z or -1h, not "${text}".`,
  );
}

type Point = [seconds: number, value: string | { count: string; sum: string }];
type ApiSeries =
  & { metric: Record<string, string> }
  & Partial<Record<"value" | "histogram", Point> & Record<"values" | "histograms", Point[]>>;

interface QueryData {
  readonly resultType: string;
  readonly result: Point | ApiSeries[];
  readonly plan?: QueryPlan;
}

function valueOf([, value]: Point): string {
  return typeof value === "string" ? value : `{count:${value.count}, sum:${value.sum}}`;
}

function* linesOf({ resultType, result }: QueryData): Generator<string> {
  if (resultType === "scalar" || resultType === "string") return yield valueOf(result as Point);
  for (const { metric, value, histogram, values = [], histograms = [] } of result as ApiSeries[]) {
    const { [METRIC_NAME]: name = "", ...rest } = metric, labels = toLabelList(rest);
    const series = name + (name !== "" && labels.length === 0 ? "" : formatLabels(labels));
    const single = value ?? histogram;
    yield single ? `${series} ${valueOf(single)}` : series;
    for (const point of [...values, ...histograms].sort((a, b) => a[0] - b[0])) {
      yield `  ${new Date(Math.round(point[0] * 1000)).toISOString()} ${valueOf(point)}`;
    }
  }
}

function planLines({ operation, series, samples, inputs }: QueryPlan, indent = ""): string[] {
  const work = series === undefined ? "" : `  (${series} series, ${samples} samples)`;
  return [indent + operation + work, ...inputs.flatMap((it) => planLines(it, `${indent}  `))];
}

export const QUERY: Command<CommandContext> = command({
  summary: "Evaluate PromQL on a data folder or a server.",
  usage: "EXPRESSION",
  words: [1, 1],
  options: {
    ...SOURCE,
    "--time <time>": "Seconds, RFC 3339, or a time ago such as -1h. [default: now]",
    "--start <time>": "The start of a range query.",
    "--end <time>": "Its end. [default: now]",
    "--step <duration>": "Its step. [default: 1m]",
    "--explain": "Print the plan, with the series and samples read.",
  },
  examples: ["--url http://127.0.0.1:9090 'rate(http_requests_total[5m])'"],
  async run({ text, flags, words: [expression] }, context) {
    const nowMs = systemClock.now();
    if (text.start ? text.time : text.end ?? text.step) {
      throw new UsageError(
        "Give --time for one moment, or --start with --end and --step for a range.",
      );
    }
    const times = text.start
      ? {
        start: readTime("start", text.start, nowMs),
        end: readTime("end", text.end ?? "now", nowMs),
        step: text.step ?? "1m",
      }
      : { time: readTime("time", text.time, nowMs) };
    const form = { query: expression, ...times, explain: flags.explain ? "true" : undefined };
    const data = await ask<QueryData>(text, text.start ? "query_range" : "query", form, context);
    if (flags.json) return context.print(JSON.stringify(data));
    for (const line of linesOf(data)) context.print(line);
    for (const line of data.plan ? ["", ...planLines(data.plan)] : []) context.print(line);
  },
});

const LISTS = {
  labelValueCountByLabelName: "Labels with the most values",
  seriesCountByMetricName: "Metrics with the most series",
  seriesCountByLabelValuePair: "Label values in the most series",
  memoryInBytesByLabelName: "Labels with the most bytes",
} as const;

type StatusData = Pick<Cardinality, keyof typeof LISTS> & {
  readonly headStats: { numSeries: number; numLabelPairs: number; chunkCount: number };
};

export const STATS: Command<CommandContext> = command({
  summary: "Show which labels and metrics make the most series.",
  options: { ...SOURCE, "--limit <number>": "The length of the lists. [default: 10]" },
  examples: ["--url http://127.0.0.1:9090 --limit 5"],
  async run({ text, flags }, context) {
    const limit = String(readNumber("limit", text.limit, 1) ?? 10);
    const data = await ask<StatusData>(text, "status/tsdb", { limit }, context);
    if (flags.json) return context.print(JSON.stringify(data));
    const { numSeries, numLabelPairs, chunkCount } = data.headStats;
    context.print(`${numSeries} recent series, ${numLabelPairs} label pairs, ${chunkCount} chunks`);
    for (const [key, title] of Object.entries(LISTS)) {
      const list = data[key as keyof typeof LISTS];
      if (list.length > 0) context.print(`\n${title}`);
      for (const { name, value } of list) context.print(`${String(value).padStart(10)}  ${name}`);
    }
  },
});
