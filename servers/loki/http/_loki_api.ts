/**
 * The reading side of Loki's API: https://grafana.com/docs/loki/latest/reference/loki-http-api/
 *
 * A tail lists up to 1,000 `dropped_entries`, without their labels, and gives their number as
 * `dropped_total`.
 */
import { compareText, formatDecimal } from "../../../_internal/go_text.ts";
import { Failure } from "../../../web/api/internal.ts";
import { badParameter, type Parameters } from "../../series/http/internal.ts";
import { compareLabels, getLabel } from "../../series/internal.ts";
import { defaultStepMs } from "../_metric_query.ts";
import { parseLogQuery, scanLines, type Selection, selectionOf } from "../_selection.ts";
import { tail } from "../_tail.ts";
import { LogsError } from "../errors.ts";
import type { Line } from "../logql/line.ts";
import { detectLevel, LEVEL_LABEL } from "../logql/stages.ts";
import { evaluateMetric, type MetricRequest } from "../logql/metrics.ts";
import { parseQuery } from "../logql/parse.ts";
import {
  decodeMetadata,
  formatNanoseconds,
  parseNanoseconds,
  type Position,
  positionAt,
  sizeOf,
} from "../storage/entry.ts";
import { partsOf } from "../storage/scan.ts";
import type { Endpoint, Exchange } from "./_context.ts";
import { checkHeap, malformed, parseRfc3339 } from "./_intake.ts";
import { toJsonBytes } from "./_json_body.ts";

/** The version of Loki whose API it follows. Grafana enables features by it. */
export { LOKI_VERSION } from "../../common/versions.ts";
export const HOUR_MS = 3_600_000;
const DEFAULT_LIMIT = 100;
/** A tail lists this many of the lines that it dropped. */
const MAX_DROPPED_ENTRIES = 1_000;
/** The levels of a response above one line. */
const RESULT_DEPTH = 5;
/** The memory of a line or a label in a response, beside its text. */
const ITEM_BYTES = 128;
const CATEGORIZED = "categorize-labels";

/** Nanoseconds; seconds if they have a point or at most ten digits; or RFC 3339. */
function timeOf(parameters: Parameters, name: string): Position | undefined {
  const text = parameters.text(name);
  if (text === undefined) return undefined;
  const [, seconds, fraction = ""] = /^(\d{1,10})(?:\.(\d*))?$/.exec(text) ?? [];
  const time = parseNanoseconds(seconds ? seconds + fraction.padEnd(9, "0").slice(0, 9) : text) ??
    parseRfc3339(text);
  if (!time) {
    throw badParameter(
      name,
      `cannot parse ${JSON.stringify(text.slice(0, 100))} to a valid timestamp`,
    );
  }
  return time;
}

function nowOf({ store }: Exchange): Position {
  return positionAt(Math.floor(store.settings.clock.now()) + 1);
}

export function periodOf(
  exchange: Exchange,
  parameters: Parameters,
  defaultMs: number,
): { low: Position; high: Position } {
  const now = nowOf(exchange), high = timeOf(parameters, "end") ?? now;
  const sinceMs = parameters.durationMs("since") ?? defaultMs;
  const low = timeOf(parameters, "start") ??
    positionAt(Math.min(high.timeMs, now.timeMs) - sinceMs);
  if (high.timeMs < low.timeMs) {
    throw malformed("end timestamp must not be before or equal to start time");
  }
  return { low, high };
}

export function limitOf({ limits }: Exchange, parameters: Parameters, name = "limit"): number {
  const limit = parameters.integer(name) ?? DEFAULT_LIMIT;
  if (limit <= 0) throw malformed("limit must be a positive value");
  if (limit <= limits.maxLokiLines) return limit;
  throw malformed(
    `max entries limit per query exceeded, limit > maxLokiLines (${limit} > ${limits.maxLokiLines})`,
  );
}

function withLevels({ store }: Exchange, selection: Selection): Selection {
  if (!store.settings.discoverLabels) return selection;
  return { ...selection, stages: [detectLevel, ...selection.stages] };
}

function wantsCategories({ call }: Exchange): boolean {
  return call.header("x-loki-response-encoding-flags").includes(CATEGORIZED);
}

/** Groups lines by their labels. With categories, only a stream's own labels group, as Grafana asks. */
function toStreams(lines: readonly Line[], isCategorized: boolean) {
  const streams = new Map<string, { stream: object; values: unknown[] }>();
  for (const line of lines) {
    const { entry } = line, value: unknown[] = [formatNanoseconds(entry), line.text];
    let { key, labelObject: stream } = entry.stream;
    const pairs = line.isPlain ? [] : [...line.labels].sort(([a], [b]) => compareText(a, b));
    const isOwn = ([name, text]: [string, string]) => entry.stream.labelObject[name] === text;
    if (!line.isPlain) {
      const grouping = isCategorized ? pairs.filter(isOwn) : pairs;
      [key, stream] = [grouping.flat().join("\ud800"), Object.fromEntries(grouping)];
    }
    if (isCategorized) {
      const metadata = decodeMetadata(entry.metadata);
      const kinds = Map.groupBy(pairs.filter((pair) => !isOwn(pair)), ([name, text]) => (
        name === LEVEL_LABEL || (text && getLabel(metadata, name) === text)
          ? "structuredMetadata"
          : "parsed"
      ));
      value.push(
        Object.fromEntries([...kinds].map(([kind, list]) => [kind, Object.fromEntries(list)])),
      );
    }
    if (!streams.has(key)) streams.set(key, { stream, values: [] });
    streams.get(key)!.values.push(value);
  }
  return [...streams].sort(([a], [b]) => compareText(a, b)).map(([, stream]) => stream);
}

/** The memory that `toStreams()` takes for a line. Its labels are copied into a key. */
function resultBytes(line: Line): number {
  let sizeBytes = ITEM_BYTES;
  if (line.isPlain) return sizeBytes;
  for (const [name, value] of line.labels) {
    sizeBytes += ITEM_BYTES + 2 * (name.length + value.length);
  }
  return sizeBytes;
}

export function respondWith(
  call: Exchange["call"],
  data: unknown,
  warnings: string[] = [],
): Response {
  const body = { status: "success", data, ...warnings.length > 0 && { warnings } };
  return call.whole("application/json", toJsonBytes(body, RESULT_DEPTH));
}

async function respondWithLines(
  exchange: Exchange,
  parameters: Parameters,
  given: Selection,
): Promise<Response> {
  const { call, store } = exchange,
    limit = limitOf(exchange, parameters),
    warnings: string[] = [],
    found: Line[] = [];
  const isBackward = parameters.choice("direction", ["forward", "backward"]) !== "forward";
  const intervalMs = parameters.durationMs("interval") ?? 0,
    isCategorized = wantsCategories(exchange);
  const selection = {
    ...withLevels(exchange, given),
    isBackward,
    signal: call.request.signal,
    warn: (text: string) => void warnings.push(text),
  };
  for await (const lines of scanLines(store.contents, selection)) {
    let sizeBytes = 0;
    for (const line of lines) {
      if (
        found.length === limit ||
        Math.abs(line.entry.timeMs - (found.at(-1)?.entry.timeMs ?? -Infinity)) < intervalMs
      ) continue;
      // A slice would keep the text of its whole chunk alive.
      line.detach();
      found.push(line);
      sizeBytes += sizeOf(line.entry) + line.text.length;
    }
    call.hold(sizeBytes);
    if (found.length === limit) break;
  }
  const flags = isCategorized && { encodingFlags: [CATEGORIZED] };
  checkHeap(found.reduce((sum, line) => sum + resultBytes(line), 0));
  return respondWith(call, {
    resultType: "streams",
    ...flags,
    result: toStreams(found, isCategorized),
    stats: {},
  }, warnings);
}

async function respondWithSeries(
  { call, store }: Exchange,
  request: Omit<MetricRequest, "warn">,
): Promise<Response> {
  const warnings = new Set<string>(), warn = (message: string) => void warnings.add(message);
  const { type, result } = await evaluateMetric(store.contents, {
    ...request,
    signal: call.request.signal,
    warn,
  });
  const point = (timeMs: number, value: unknown) => [timeMs / 1000, formatDecimal(value as number)];
  const encoded = type === "matrix"
    ? result.map(({ labels, timesMs, values }) => ({
      toJSON: () => ({ metric: labels, values: timesMs.map((ms, i) => point(ms, values[i])) }),
    }))
    : type === "vector"
    ? result.map(({ labels, timeMs, value }) => ({ metric: labels, value: point(timeMs, value) }))
    : point(result.timeMs, result.value);
  return respondWith(call, { resultType: type, result: encoded, stats: {} }, [...warnings]);
}

export function queryOf({ store }: Exchange, parameters: Parameters) {
  return parseQuery(parameters.text("query") ?? "", store.settings.limits.maxQueryBytes);
}

export const queryRange: Endpoint = async (exchange) => {
  const parameters = await exchange.call.parameters(), query = queryOf(exchange, parameters);
  const { low, high } = periodOf(exchange, parameters, HOUR_MS);
  if ("logs" in query) {
    return await respondWithLines(exchange, parameters, { ...selectionOf(query.logs), low, high });
  }
  const stepMs = parameters.stepMs(defaultStepMs(high.timeMs - low.timeMs));
  return await respondWithSeries(exchange, {
    expr: query.metric,
    startMs: low.timeMs,
    endMs: high.timeMs,
    stepMs,
  });
};

export const queryInstant: Endpoint = async (exchange) => {
  const parameters = await exchange.call.parameters(), query = queryOf(exchange, parameters);
  if ("logs" in query) {
    throw malformed(
      "log queries are not supported as an instant query type; send this one to query_range",
    );
  }
  const { timeMs } = timeOf(parameters, "time") ?? nowOf(exchange);
  return await respondWithSeries(exchange, {
    expr: query.metric,
    startMs: timeMs,
    endMs: timeMs,
    stepMs: 0,
  });
};

/** The chunks and heads of the period that one of the selectors chooses. */
async function partsFor(exchange: Exchange, ...names: string[]) {
  const { contents } = exchange.store, parameters = await exchange.call.parameters();
  const texts = names.flatMap((name) => parameters.all(name)).filter(Boolean);
  if (texts.length > 100) throw malformed("there are more than 100 selectors");
  const selections = (texts.length > 0 ? texts : ["{}"]).map((text) =>
    selectionOf(parseLogQuery(contents, text))
  );
  const includes: Selection["includes"] = (stream) => selections.some((it) => it.includes(stream));
  return partsOf(contents, {
    ...selections[0]!,
    ...periodOf(exchange, parameters, 6 * HOUR_MS),
    includes,
  });
}

export async function streamsFor(exchange: Exchange, ...names: string[]) {
  return [...new Set((await partsFor(exchange, ...names)).map(({ of }) => of.stream))];
}

/** The names of labels, or with a name in the path its values. */
export const labels: Endpoint = async (exchange) => {
  const { name, call } = exchange;
  const texts = (await streamsFor(exchange, "query")).flatMap(({ labels, labelObject }) => (
    name === undefined ? Object.keys(labelObject) : getLabel(labels, name) || []
  ));
  return respondWith(call, [...new Set(texts)].sort(compareText));
};

export const series: Endpoint = async (exchange) => {
  const streams = (await streamsFor(exchange, "match[]", "match")).sort((a, b) =>
    compareLabels(a.labels, b.labels)
  );
  return respondWith(exchange.call, streams.map(({ labelObject }) => labelObject));
};

export const indexStats: Endpoint = async (exchange) => {
  const parts = (await partsFor(exchange, "query")).map(({ of }) => of);
  let entries = 0, bytes = 0;
  for (const part of parts) {
    entries += "entries" in part ? part.entries.length : part.lines;
    bytes += "entries" in part
      ? part.entries.reduce((sum, { line }) => sum + line.length, 0)
      : part.textBytes;
  }
  return Response.json({
    streams: new Set(parts.map(({ stream }) => stream)).size,
    chunks: parts.length,
    entries,
    bytes,
  });
};

export const tailBySocket: Endpoint = (exchange) => {
  const { call, store, info, options: { upgrade }, closing } = exchange, parameters = call.query;
  if (!upgrade || !info) {
    throw new Failure(501, "unsupported", "this handler was made without the option upgrade");
  }
  if ((parameters.integer("delay_for") ?? 0) > 5) {
    throw malformed("delay_for can't be greater than 5");
  }
  const left = new AbortController(), isCategorized = wantsCategories(exchange);
  const selection = selectionOf(parseLogQuery(store.contents, parameters.text("query") ?? ""));
  const { low } = periodOf(exchange, parameters, HOUR_MS), last = limitOf(exchange, parameters);
  const followed = { ...withLevels(exchange, selection), low, signal: left.signal };
  const groups = tail(store, followed, { last });
  return upgrade(call.request, info, async (socket) => {
    const stop = () => left.abort();
    const leave = () => {
      socket.close(1001, "the server is shutting down");
      stop();
    };
    closing.addEventListener("abort", leave);
    socket.onMessage(() => {});
    socket.closed.then(stop, stop);
    try {
      for await (const { lines, missed } of groups) {
        if (lines.length + missed === 0) continue;
        const timestamp = formatNanoseconds(lines.at(-1)?.entry ?? nowOf(exchange));
        const dropped = missed > 0 && {
          dropped_entries: Array.from(
            { length: Math.min(missed, MAX_DROPPED_ENTRIES) },
            () => ({ labels: {}, timestamp }),
          ),
          dropped_total: missed,
        };
        const flags = isCategorized && { encodingFlags: [CATEGORIZED] };
        if (
          !socket.send(
            JSON.stringify({ streams: toStreams(lines, isCategorized), ...dropped, ...flags }),
          )
        ) await socket.drain();
      }
    } catch (error) {
      if (left.signal.aborted || !socket.isOpen) return;
      if (!(error instanceof LogsError)) throw error;
      await socket.close(1011, error.message.slice(0, 100));
    } finally {
      closing.removeEventListener("abort", leave);
    }
  });
};
