/** The endpoints with which Grafana's Explore and Logs Drilldown find out what the logs hold. */
import { detach } from "../../../_internal/detach.ts";
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import { formatDuration, parseFloat64 } from "../../../_internal/go_text.ts";
import { filterLabels, getLabel, labelsKey, toLabelObject } from "../../series/internal.ts";
import { defaultStepMs } from "../_metric_query.ts";
import { samplePatterns } from "../_patterns.ts";
import { parseLogQuery, scanSome, selectionOf } from "../_selection.ts";
import { type JsonPath, scanJson, scanLogfmt, toLabelName } from "../logql/fields.ts";
import { formatQuery } from "../logql/format.ts";
import type { Line } from "../logql/line.ts";
import { detectLevel, LEVEL_LABEL, LEVEL_NAMES } from "../logql/stages.ts";
import { parseBytes, parseGoSeconds } from "../logql/units.ts";
import { SERVICE_LABELS } from "../storage/admission.ts";
import { CHUNK_WORK } from "../storage/contents.ts";
import { decodeMetadata } from "../storage/entry.ts";
import { type Part, partsOf } from "../storage/scan.ts";
import type { Endpoint, Exchange } from "./_context.ts";
import * as loki from "./_loki_api.ts";

type Field = { values: Set<string>; parsers: Set<string>; type?: string; jsonPath?: JsonPath };
type Query = Awaited<ReturnType<typeof requestOf>>;
type Steps = Record<"startMs" | "endMs" | "stepMs", number>;
type Volume = { metric: object; size: number; steps: Map<number, number> };
type VisitField = (name: string, value: string, parser?: string, path?: JsonPath) => void;

const DEFAULT_FIELD_LIMIT = 1_000, MAX_PATTERNS = 300, MIN_STEP_MS = 10_000, MAX_STEPS = 1_500;
/** The memory of one step of a volume. */
const STEP_BYTES = 64;
const DIGITS = /^\d+$/;
/** The first test that a value passes gives its type. */
const TYPES: readonly (readonly [type: string, test: (value: string) => boolean])[] = [
  ["int", (value) => /^[+-]?\d{1,19}$/.test(value)],
  ["float", (value) => parseFloat64(value) !== undefined],
  ["boolean", (value) => /^(?:[tf]|true|false)$/i.test(value)],
  ["duration", (value) => parseGoSeconds(value) !== undefined],
  ["bytes", (value) => parseBytes(value) !== undefined],
  ["string", () => true],
];

async function requestOf(exchange: Exchange) {
  const { call, store: { contents } } = exchange, parameters = await call.parameters();
  const query = parseLogQuery(contents, parameters.text("query") ?? "");
  const period = loki.periodOf(exchange, parameters, loki.HOUR_MS), { signal } = call.request;
  const selection = { ...selectionOf(query), ...period, signal };
  return { parameters, query, selection, startMs: period.low.timeMs, endMs: period.high.timeMs };
}

/**
 * Visits the bytes of a part within a period, with the number of their step since 1970. Those of a
 * chunk count as evenly spread over its time.
 */
function visitBytes({ of }: Part, steps: Steps, visit: (step: number, size: number) => void): void {
  const { startMs, endMs, stepMs } = steps;
  if ("entries" in of) {
    for (const { timeMs, line } of of.entries) {
      if (timeMs >= startMs && timeMs < endMs) visit(Math.floor(timeMs / stepMs), line.length);
    }
    return;
  }
  const lastMs = Math.min(of.maxMs + 1, endMs);
  for (let fromMs = Math.max(of.minMs, startMs); fromMs < lastMs;) {
    const step = Math.floor(fromMs / stepMs), toMs = Math.min(lastMs, (step + 1) * stepMs);
    visit(step, Math.ceil(of.textBytes * (toMs - fromMs) / (of.maxMs + 1 - of.minMs)));
    fromMs = toMs;
  }
}

/** The bytes by the values of the selector's labels, or by label, largest first. It reads no chunk. */
async function volumesOf(exchange: Exchange, request: Query, stepMs: number): Promise<Volume[]> {
  const { parameters, query, selection, startMs, endMs } = request;
  const isByName = parameters.choice("aggregateBy", ["series", "labels"]) === "labels";
  const targets = parameters.text("targetLabels")?.split(",");
  const names = targets ?? (isByName ? [] : query.matchers.map(({ name }) => name));
  const all = new Map<string, Volume>();
  for (const part of partsOf(exchange.store.contents, selection)) {
    await turnIfDue(CHUNK_WORK);
    const own = part.of.stream.labels, kept = filterLabels(own, names, names.length > 0);
    if (targets?.some((name) => getLabel(own, name) === "")) continue;
    for (const labels of isByName ? kept.flatMap((it, i) => i % 2 ? [] : [[it, ""]]) : [kept]) {
      const empty = () => ({ metric: toLabelObject(labels), size: 0, steps: new Map() });
      const volume = getOrInsert(all, labelsKey(labels), empty), known = volume.steps.size;
      visitBytes(part, { startMs, endMs, stepMs }, (step, size) => {
        volume.size += size;
        volume.steps.set(step, (volume.steps.get(step) ?? 0) + size);
      });
      exchange.call.hold(STEP_BYTES * (volume.steps.size - known));
    }
  }
  return [...all.values()].filter(({ size }) => size > 0).sort((a, b) => b.size - a.size)
    .slice(0, parameters.integer("limit") || 100);
}

export const volume: Endpoint = async (exchange) => {
  const request = await requestOf(exchange);
  const result = (await volumesOf(exchange, request, Infinity))
    .map(({ metric, size }) => ({ metric, value: [request.endMs / 1000, String(size)] }));
  return loki.respondWith(exchange.call, { resultType: "vector", result, stats: {} });
};

/** As in Loki, steps start at multiples of their length, and a point is a step's last millisecond. */
export const volumeRange: Endpoint = async (exchange) => {
  const request = await requestOf(exchange), { parameters, startMs, endMs } = request;
  const askedMs = parameters.stepMs(defaultStepMs(endMs - startMs));
  const stepMs = Math.ceil(Math.max(1, askedMs, (endMs - startMs) / MAX_STEPS));
  const secondsOf = (nextMs: number) => (nextMs < endMs ? nextMs - 1 : endMs) / 1000;
  const result = (await volumesOf(exchange, request, stepMs)).map(({ metric, steps }) => ({
    metric,
    values: [...steps].sort(([a], [b]) => a - b)
      .map(([step, size]) => [secondsOf((step + 1) * stepMs), String(size)]),
  }));
  return loki.respondWith(exchange.call, { resultType: "matrix", result, stats: {} });
};

/** The labels with the number of their values. One that only numbers its streams, as `shard` does, is left out. */
export const detectedLabels: Endpoint = async (exchange) => {
  const valuesByLabel = new Map<string, Set<string>>();
  for (const { labelObject } of await loki.streamsFor(exchange, "query")) {
    for (const [label, value] of Object.entries(labelObject)) {
      getOrInsert(valuesByLabel, label, () => new Set()).add(value);
    }
  }

  const detectedLabels = [...valuesByLabel]
    .filter(([, values]) => ![...values].every((value) => DIGITS.test(value)))
    .map(([label, values]) => ({ label, cardinality: values.size }));
  return Response.json({ detectedLabels });
};

/** Visits the metadata of a line, and the fields that the query or a parser finds in it. */
function visitFields({ text, entry, labels }: Line, visit: VisitField): void {
  const own = entry.stream.labels, metadata = decodeMetadata(entry.metadata);
  const free = (name: string) => getLabel(own, name) ? `${name}_extracted` : name;
  const isJson = scanJson(text, (name, value, path) => visit(free(name), value, "json", path));
  if (!isJson) {
    scanLogfmt(text, false, (key, it) => it && visit(free(toLabelName(key)), it, "logfmt"));
  }
  for (const [name, value] of labels) {
    if (getLabel(own, name) || name.startsWith("__error")) continue;
    const isMetadata = name === LEVEL_LABEL || getLabel(metadata, name) === value;
    visit(name, value, isMetadata ? undefined : isJson ? "json" : "logfmt");
  }
}

/** The fields of the newest lines, or with a name in the path the values of one. */
export const detectedFields: Endpoint = async (exchange) => {
  const { parameters, selection } = await requestOf(exchange), all = new Map<string, Field>();
  const limit = Math.max(1, parameters.integer("limit") ?? DEFAULT_FIELD_LIMIT);
  const add: VisitField = (name, value, parser, path) => {
    if ((exchange.name ?? name) !== name || (!all.has(name) && all.size >= limit)) return;
    const empty = (): Field => ({ values: new Set(), parsers: new Set() });
    const field = getOrInsert(all, detach(name), empty);
    exchange.call.hold(value.length);
    field.values.add(detach(value));
    field.type = TYPES.find(([, test]) => test(value))![0];
    if (parser) field.parsers.add(parser);
    if (path) field.jsonPath ??= [...path];
  };
  const newest = { ...selection, stages: [detectLevel, ...selection.stages], isBackward: true };
  const count = loki.limitOf(exchange, parameters, "line_limit");
  for await (const lines of scanSome(exchange.store.contents, newest, count)) {
    for (const line of lines) visitFields(line, add);
  }
  if (all.size === 0) return Response.json({});
  const values = exchange.name && [...all.get(exchange.name)!.values].slice(0, limit);
  const fields = [...all].map(([label, { values, parsers, ...rest }]) => (
    { label, cardinality: values.size, parsers: parsers.size > 0 ? [...parsers] : null, ...rest }
  ));
  return Response.json(values ? { values, limit } : { fields, limit });
};

export const patterns: Endpoint = async (exchange) => {
  const { parameters, selection, startMs, endMs } = await requestOf(exchange);
  const stepMs = Math.max(MIN_STEP_MS, (endMs - startMs) / MAX_STEPS, parameters.stepMs(1));
  const found = await samplePatterns(exchange.store.contents, selection, Math.ceil(stepMs));
  return loki.respondWith(exchange.call, found.slice(0, MAX_PATTERNS));
};

export const format: Endpoint = async (exchange) => {
  const parameters = await exchange.call.parameters();
  loki.queryOf(exchange, parameters);
  return loki.respondWith(exchange.call, formatQuery(parameters.text("query")!));
};

/** The settings by which Drilldown chooses its tabs and bounds its queries. */
export const drilldownLimits: Endpoint = ({ store: { settings }, limits }) => {
  const retentionMs = settings.retentionMsOf("");
  return Response.json({
    limits: {
      discover_log_levels: true,
      discover_service_name: settings.discoverLabels ? SERVICE_LABELS : [],
      log_level_fields: LEVEL_NAMES,
      max_entries_limit_per_query: limits.maxLokiLines,
      max_query_series: settings.limits.maxSeries,
      retention_period: formatDuration(Number.isFinite(retentionMs) ? retentionMs : 0),
      volume_enabled: true,
    },
    pattern_ingester_enabled: true,
    version: loki.LOKI_VERSION,
  });
};
