/** Selectors and subqueries: where samples enter a query. */
import type { NativeHistogram } from "../histogram.ts";
import { isReset } from "../histogram_math.ts";
import type { LabelList } from "../labels.ts";
import { Samples } from "../samples.ts";
import type { Summary } from "../source.ts";
import type { Selector, Subquery, Timing } from "./_ast.ts";
import { claimHeap, Column, type Columns, type Grid } from "./_column.ts";
import type { Context } from "./_context.ts";
import { smoothedValue } from "./_edges.ts";
import { Window } from "./_window.ts";

/** A series whose samples are in the caller's buffer, unless it comes with summaries. */
export interface LoadedSeries {
  readonly labels: LabelList;
  readonly dropsName: boolean;
  readonly summaries?: readonly Summary[] | undefined;
}

/** The times that a selector or a subquery looks at, after `@` and `offset`. */
export function shiftedGrid(context: Context, { at, offset }: Timing, grid: Grid): Grid {
  const fixedMs = at === "start" ? context.startMs : at === "end" ? context.endMs : at;
  return {
    startMs: (fixedMs ?? grid.startMs) - context.durationMs(offset, true),
    stepMs: fixedMs === undefined ? grid.stepMs : 0,
    count: grid.count,
  };
}

export function lastTimeOf({ startMs, stepMs, count }: Grid): number {
  return startMs + (count - 1) * stepMs;
}

function findResets(histograms: (NativeHistogram | undefined)[]): void {
  let previous: NativeHistogram | undefined;
  histograms.forEach((histogram, i) => {
    if (previous && histogram?.resetHint === "unknown") {
      histograms[i] = {
        ...histogram,
        resetHint: isReset(previous, histogram) ? "reset" : "not_reset",
      };
    }
    previous = histogram ?? previous;
  });
}

/** Reads the samples in `(afterMs, lastMs]` of one series after the other. */
export async function* load(
  context: Context,
  source: Selector | Subquery,
  period: { afterMs: number; lastMs: number; resolutionMs?: number | undefined },
  into: Samples,
): AsyncGenerator<LoadedSeries> {
  const { afterMs, lastMs, resolutionMs } = period;
  if (source.kind === "subquery") {
    return yield* loadSubquery(context, source, afterMs, lastMs, into);
  }
  const { reader, signal, annotations } = context, counts = context.countsOf(source);
  const warn = (message: string) => void annotations.plain.add(message);
  const { matchers } = source;
  for (
    const series of await reader.select({
      matchers,
      minMs: afterMs + 1,
      maxMs: lastMs,
      resolutionMs,
      signal,
      warn,
    })
  ) {
    const summaries = resolutionMs === undefined ? undefined : series.summaries?.();
    into.clear();
    if (summaries) counts.resolutionMs = resolutionMs!;
    else series.read(into);
    if (into.histograms && context.findsResets.has(source)) findResets(into.histograms);
    const count = summaries?.length ?? into.length;
    counts.series++;
    counts.samples += count;
    const pause = context.pause(count);
    if (pause) await pause;
    using holding = context.hold();
    holding.add(count);
    if (count > 0) yield { labels: series.labels, dropsName: false, summaries };
  }
}

async function* loadSubquery(
  context: Context,
  { operand, step }: Subquery,
  afterMs: number,
  lastMs: number,
  into: Samples,
): AsyncGenerator<LoadedSeries> {
  const stepMs = step ? context.durationMs(step) : context.defaultStepMs;
  const startMs = (Math.floor(afterMs / stepMs) + 1) * stepMs;
  const count = Math.floor((lastMs - startMs) / stepMs) + 1;
  if (count <= 0) return;
  using holding = context.hold();
  holding.add(count);
  for await (const column of context.columns(operand, { startMs, stepMs, count })) {
    into.clear();
    for (let i = 0; i < count; i++) {
      const value = column.get(i);
      if (value === undefined) continue;
      // A hint refers to the sample before it in storage, which the subquery may skip or repeat.
      const isPlain = typeof value === "number" || value.resetHint === "gauge";
      if (!isPlain) claimHeap(100);
      into.push(startMs + i * stepMs, isPlain ? value : { ...value, resetHint: "unknown" });
    }
    if (into.length > 0) yield column;
  }
}

/** The latest value of each series at each step, or with `"times"` its time in seconds as `values`, whatever its kind. */
export async function* instantVector(
  context: Context,
  selector: Selector,
  grid: Grid,
  field: "values" | "times" = "values",
): Columns {
  const shifted = shiftedGrid(context, selector, grid);
  if (selector.edges === "smoothed" && field === "values") {
    return yield* smoothedVector(context, selector, shifted);
  }
  const { lookbackMs } = context, samples = new Samples();
  const period = { afterMs: shifted.startMs - lookbackMs, lastMs: lastTimeOf(shifted) };
  for await (const { labels } of load(context, selector, period, samples)) {
    const column = new Column(labels, grid.count);
    if (fillLatest(column, samples, shifted, lookbackMs, field)) yield column;
    await context.pause(grid.count);
  }
}

function fillLatest(
  column: Column,
  samples: Samples,
  grid: Grid,
  lookbackMs: number,
  field: string,
): boolean {
  const { times, values, histograms, length } = samples;
  let isFilled = false;
  for (let i = 0, latest = -1; i < grid.count; i++) {
    const timeMs = grid.startMs + i * grid.stepMs;
    while (latest + 1 < length && times[latest + 1]! <= timeMs) latest++;
    if (latest < 0 || times[latest]! <= timeMs - lookbackMs || samples.isStale(latest)) continue;
    column.set(i, histograms?.[latest] ?? values[latest]!);
    if (field === "times") column.values[i] = times[latest]! / 1000;
    isFilled = true;
  }
  return isFilled;
}

async function* smoothedVector(context: Context, selector: Selector, grid: Grid): Columns {
  const { lookbackMs } = context,
    window = new Window(context.annotations, selector, [], "smoothed");
  const period = { afterMs: grid.startMs - lookbackMs, lastMs: lastTimeOf(grid) + lookbackMs };
  for await (const { labels } of load(context, selector, period, window.floats)) {
    const column = new Column(labels, grid.count);
    window.begin(labels);
    for (let i = 0; i < grid.count; i++) {
      const timeMs = window.endMs = grid.startMs + i * grid.stepMs;
      if (window.slide(timeMs - lookbackMs, timeMs + lookbackMs)) {
        column.set(i, smoothedValue(window));
      }
      await context.pause(window.floatCount + window.histogramCount);
    }
    if (!column.isEmpty) yield column;
  }
}
