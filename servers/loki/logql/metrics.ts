/** Evaluates metric queries: https://grafana.com/docs/loki/latest/query/metric_queries/ */
import { Buffer } from "node:buffer";
import { anySignal } from "../../../_internal/any_signal.ts";
import { detach } from "../../../_internal/detach.ts";
import { compareText } from "../../../_internal/go_text.ts";
import { heapLimitBytes } from "../../../_internal/memory.ts";
import { timeoutSignal } from "../../../_internal/time.ts";
import {
  formatLabels,
  type LabelList,
  labelsKey,
  setLabel,
  TimeSeriesError,
  toLabelList,
} from "../../series/internal.ts";
import {
  byLabels,
  Column,
  type Columns,
  Evaluation,
  type EvaluationSettings,
  type Expr,
  type Grid,
  meanOf,
  quantileOf,
  type QueryValue,
  sumOver,
  valueOf,
} from "../../series/promql/internal.ts";
import { scanLines, selectionOf } from "../_selection.ts";
import { LogsError } from "../errors.ts";
import type { Contents } from "../storage/contents.ts";
import { positionAt, type Stream } from "../storage/entry.ts";
import { ERROR_LABEL, type Line } from "./line.ts";
import { faultOf } from "./units.ts";
import { isAdditive, isLogRange, type LogRange } from "./parse.ts";

export interface MetricRequest {
  readonly expr: Expr;
  readonly startMs: number;
  readonly endMs: number;
  /** 0 for an instant query at `startMs`. */
  readonly stepMs: number;
  readonly signal?: AbortSignal | undefined;
  warn(message: string): void;
}

interface Series {
  readonly labels: LabelList;
  readonly timesMs: number[];
  readonly values: number[];
}

interface Window {
  readonly timesMs: readonly number[];
  readonly values: Float64Array;
  from: number;
  to: number;
  endMs: number;
}

const MAX_POINTS = 11_000;
const MAX_SHOWN_LABELS = 30, MAX_SHOWN_LENGTH = 200;
/** A sample takes 16 bytes in arrays that are copied as they grow, and the heap has other uses. */
const HEAP_BYTES_PER_SAMPLE = 100;
const NO_SERIES = { select: () => [], [Symbol.dispose]() {} };

function total({ values, from, to }: Window): number {
  return sumOver(from, to, (i) => values[i]!);
}

function variance({ values, from, to }: Window): number {
  const mean = meanOf(values, from, to);
  return sumOver(from, to, (i) => (values[i]! - mean) ** 2) / (to - from);
}

function extreme(sign: number) {
  return ({ values, from, to }: Window) =>
    values.subarray(from, to).reduce((best, it) =>
      sign * it > sign * best || Number.isNaN(best) ? it : best
    );
}

/** The increase per second, extrapolated towards the window's ends as in Prometheus. */
function counterRate({ timesMs, values, from, to, endMs }: Window, { rangeMs }: LogRange): number {
  const first = values[from]!, spanMs = timesMs[to - 1]! - timesMs[from]!;
  if (spanMs === 0) return 0;
  const lost = sumOver(from + 1, to, (i) => values[i]! < values[i - 1]! ? values[i - 1]! : 0);
  const increase = values[to - 1]! - first + lost, gapMs = spanMs / (to - from - 1);
  const reach = (distanceMs: number) => distanceMs >= 1.1 * gapMs ? gapMs / 2 : distanceMs;
  const toZeroMs = increase > 0 && first >= 0 ? spanMs * first / increase : Infinity;
  const beforeMs = Math.min(reach(timesMs[from]! - endMs + rangeMs), toZeroMs);
  return increase * (spanMs + beforeMs + reach(endMs - timesMs[to - 1]!)) / spanMs /
    (rangeMs / 1000);
}

const REDUCERS: Readonly<Record<string, (window: Window, range: LogRange) => number>> = {
  count_over_time: total,
  bytes_over_time: total,
  sum_over_time: total,
  absent_over_time: total,
  rate: (window, { rangeMs }) => total(window) / (rangeMs / 1000),
  bytes_rate: (window, { rangeMs }) => total(window) / (rangeMs / 1000),
  rate_counter: counterRate,
  avg_over_time: ({ values, from, to }) => meanOf(values, from, to),
  min_over_time: extreme(-1),
  max_over_time: extreme(1),
  first_over_time: ({ values, from }) => values[from]!,
  last_over_time: ({ values, to }) => values[to - 1]!,
  stdvar_over_time: variance,
  stddev_over_time: (window) => Math.sqrt(variance(window)),
  quantile_over_time: ({ values, from, to }, { quantile }) =>
    quantileOf(quantile, values.slice(from, to).sort()),
};

/** The value that a line contributes, if any. */
function sampleOf(line: Line, { name, unwrap }: LogRange): number | undefined {
  if (!unwrap) return name.startsWith("bytes") ? Buffer.byteLength(line.text) : 1;
  const text = line.get(unwrap.name);
  if (!text) return undefined;
  const value = unwrap.parse(text);
  if (value === undefined) line.fail("SampleExtractionErr", faultOf(unwrap.parse, text));
  return unwrap.filters.every((filter) => filter(line)) ? value ?? 0 : undefined;
}

/** Returns the function that gives the labels of a line's series. */
function labeller({ name, groups, unwrap }: LogRange): (line: Line) => LabelList {
  const kept = name === "absent_over_time"
    ? []
    : groups && !groups.without && [...new Set(groups.grouping)].sort(compareText);
  const dropped = new Set([...groups?.grouping ?? [], unwrap?.name]);
  return (line) => {
    const labels: string[] = [];
    for (
      const label of kept ||
        [...line.labels.keys()].filter((it) => !dropped.has(it)).sort(compareText)
    ) {
      const value = line.get(label);
      if (value !== undefined) labels.push(label, value);
    }
    return labels;
  };
}

function pipelineError(line: Line): LogsError {
  const shown = [...line.labels].filter(([name], i) =>
    i < MAX_SHOWN_LABELS || name.startsWith("__error")
  );
  const series = formatLabels(shown.sort().flat().map((text) => text.slice(0, MAX_SHOWN_LENGTH)));
  return new LogsError(
    "bad_data",
    `pipeline error: '${line.get(ERROR_LABEL)}' for series: '${series}'. ` +
      `Add | __error__="" after the stage that fails to skip such lines`,
  );
}

class LogEvaluation extends Evaluation {
  constructor(
    readonly contents: Contents,
    readonly request: MetricRequest,
    settings: EvaluationSettings,
  ) {
    super(NO_SERIES, settings);
  }

  override columns(expr: Expr, grid: Grid): Columns {
    return isLogRange(expr) ? this.#aggregate(expr, grid) : super.columns(expr, grid);
  }

  async #collect(range: LogRange, grid: Grid, hold: (samples: number) => void): Promise<Series[]> {
    const { maxSeries } = this.contents.settings.limits, { rangeMs, query } = range;
    const firstEndMs = grid.startMs - range.offsetMs, stepMs = grid.stepMs || Infinity;
    const lastEndMs = firstEndMs + (grid.count - 1) * grid.stepMs;
    const all = new Map<string, Series>(), ofStreams = new Map<Stream, Series>();
    const labelsOf = labeller(range),
      merges = isAdditive(range) || range.name === "absent_over_time";
    const seriesOf = (line: Line) => {
      const labels = labelsOf(line), key = labelsKey(labels);
      let series = all.get(key);
      if (series) return series;
      if (all.size >= maxSeries) {
        const advice = "aggregate with sum by (…), or leave out fields with | keep";
        throw new LogsError(
          "bad_data",
          `maximum number of series (${maxSeries}) reached for a single query; ${advice}`,
        );
      }
      hold(key.length >> 2);
      all.set(detach(key), series = { labels: labels.map(detach), timesMs: [], values: [] });
      return series;
    };
    // The windows that contain a time are those from the first step to before the second.
    const stepOf = (timeMs: number) =>
      timeMs <= firstEndMs ? 0 : Math.max(1, Math.ceil((timeMs - firstEndMs) / stepMs));
    const needsLabels = range.unwrap || !range.groups || range.groups.without ||
      range.groups.grouping.length > 0;
    const selection = {
      ...selectionOf(query),
      low: positionAt(firstEndMs - rangeMs, 1),
      high: positionAt(lastEndMs, 1),
      skipsText: query.stages.length === 0 && !needsLabels && !range.name.startsWith("bytes"),
      signal: this.signal,
      warn: this.request.warn,
    };
    for await (const lines of scanLines(this.contents, selection)) {
      for (const line of lines) {
        const { entry, isPlain } = line, timeMs = entry.timeMs + (entry.nanos > 0 ? 0.5 : 0);
        const enters = stepOf(timeMs), leaves = stepOf(timeMs + rangeMs);
        const value = enters < leaves ? sampleOf(line, range) : undefined;
        if (value === undefined) continue;
        if (!line.isPlain && line.get(ERROR_LABEL)) throw pipelineError(line);
        let series = isPlain ? ofStreams.get(entry.stream) : undefined;
        if (!series) series = seriesOf(line);
        if (isPlain) ofStreams.set(entry.stream, series);
        const last = series.timesMs.length - 1, lastMs = series.timesMs[last] ?? NaN;
        if (merges && stepOf(lastMs) === enters && stepOf(lastMs + rangeMs) === leaves) {
          series.values[last]! += value;
        } else {
          hold(1);
          series.timesMs.push(timeMs);
          series.values.push(value);
        }
      }
    }
    return [...all.values()];
  }

  async *#aggregate(range: LogRange, grid: Grid): Columns {
    using holding = this.hold();
    const all = await this.#collect(range, grid, (samples) => holding.add(samples));
    const reduce = REDUCERS[range.name]!, isAbsent = range.name === "absent_over_time";
    if (isAbsent && all.length === 0) all.push({ labels: [], timesMs: [], values: [] });
    for (const { labels, timesMs, values } of all) {
      const column = new Column(labels, grid.count);
      const window = { timesMs, values: Float64Array.from(values), from: 0, to: 0, endMs: 0 };
      for (let i = 0; i < grid.count; i++) {
        window.endMs = grid.startMs + i * grid.stepMs - range.offsetMs;
        while (timesMs[window.to]! <= window.endMs) window.to++;
        while (timesMs[window.from]! <= window.endMs - range.rangeMs) window.from++;
        const isEmpty = window.from >= window.to;
        if (isEmpty === isAbsent) column.set(i, isAbsent ? 1 : reduce(window, range));
        const pause = this.pause(window.to - window.from);
        if (pause) await pause;
      }
      for (const { name, operator, value } of isAbsent ? range.query.matchers : []) {
        if (operator === "=") column.labels = setLabel(column.labels, name, value);
      }
      if (!column.isEmpty) yield column;
    }
  }
}

/** Whether the order of a result is part of it. An operator with a number keeps the order. */
function hasOrder(expr: Expr): boolean {
  if (expr.kind !== "binary") return "name" in expr && /^(?:sort|topk|bottomk)/.test(expr.name);
  const { left, right } = expr;
  return left.type === "scalar" ? hasOrder(right) : right.type === "scalar" && hasOrder(left);
}

/** @throws {LogsError} With the code `bad_data` or `timeout`. */
export async function evaluateMetric(
  contents: Contents,
  request: MetricRequest,
): Promise<QueryValue> {
  const { expr, startMs, endMs, stepMs } = request, { limits, clock } = contents.settings;
  const count = stepMs > 0 ? Math.floor((endMs - startMs) / stepMs) + 1 : 1;
  if (count < 1) throw new LogsError("bad_data", "end timestamp must not be before start time");
  if (count > MAX_POINTS + 1) {
    const reason = "exceeded maximum resolution of 11,000 points per time series";
    throw new LogsError("bad_data", `${reason}; increase the step`);
  }
  using timeout = timeoutSignal(limits.queryTimeoutMs, clock);
  using either = anySignal([timeout.signal, ...request.signal ? [request.signal] : []]);
  const settings = {
    startMs,
    endMs,
    stepMs,
    lookbackMs: 0,
    defaultStepMs: 0,
    signal: either.signal,
  };
  const evaluation = new LogEvaluation(contents, request, {
    ...settings,
    maxSamples: Math.min(limits.maxSamples, heapLimitBytes() / HEAP_BYTES_PER_SAMPLE),
  });
  try {
    const value = await valueOf(evaluation, expr, { startMs, stepMs, count });
    if (value.type !== "vector" || hasOrder(expr)) return value;
    const keyed = value.result.map((sample) => ({ sample, labels: toLabelList(sample.labels) }));
    return { type: "vector", result: keyed.sort(byLabels).map(({ sample }) => sample) };
  } catch (error) {
    request.signal?.throwIfAborted();
    if (timeout.signal.aborted) {
      throw new LogsError("timeout", "the query took longer than queryTimeoutMs");
    }
    if (!(error instanceof TimeSeriesError)) throw error;
    const message = error.message.replace(
      /( for the match group .*)( on the \w+ hand-side of the operation)/s,
      "$2$1",
    );
    throw new LogsError(error.code === "full" ? "full" : "bad_data", message);
  }
}
