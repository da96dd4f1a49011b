/** Range vectors: functions over them, and their plain samples. */
import { getLabel, type LabelList, METRIC_NAME } from "../labels.ts";
import { type Call, type Selector, type Subquery, unwrap } from "./_ast.ts";
import { claimHeap, Column, type Columns, executionError, type Grid } from "./_column.ts";
import type { Context } from "./_context.ts";
import { extendToEdges, pointsAround } from "./_edges.ts";
import { OVER_TIME, READS_WINDOW } from "./_over_time.ts";
import { RATES } from "./_rates.ts";
import { lastTimeOf, load, shiftedGrid } from "./_selectors.ts";
import { applyToSummaries, chooseResolution } from "./_summaries.ts";
import { type Point, Window, type WindowReader } from "./_window.ts";

const WITH_EDGES = {
  anchored: ["changes", "delta", "increase", "rate", "resets"],
  smoothed: ["delta", "increase", "rate"],
};
const COUNTER_NAME = /^$|_(?:total|sum|count|bucket)$/;
const MAYBE_GAUGE =
  "info: metric might not be a counter, name does not end in _total/_sum/_count/_bucket:";
/** About how many samples a function reads between two chances for others to run. */
const SLICE_SAMPLES = 100_000;
/** The size of a sample as an object, and in the result. */
const POINT_BYTES = 120;

/** The windows of a range vector at all steps. */
class Windows {
  readonly ends: Grid;
  readonly rangeMs: number;
  /** How far a window reaches back from its end, and beyond it. */
  readonly #backMs: number;
  readonly #aheadMs: number;

  constructor(context: Context, source: Selector | Subquery, readonly grid: Grid) {
    this.ends = shiftedGrid(context, source, grid);
    this.rangeMs = context.durationMs(source.range);
    this.#backMs = this.rangeMs + (source.edges ? context.lookbackMs : 0);
    this.#aheadMs = source.edges === "smoothed" ? context.lookbackMs : 0;
  }

  get period(): { afterMs: number; lastMs: number } {
    return {
      afterMs: this.ends.startMs - this.#backMs,
      lastMs: lastTimeOf(this.ends) + this.#aheadMs,
    };
  }

  moveTo(window: Window, step: number): boolean {
    const endMs = window.endMs = this.ends.startMs + step * this.ends.stepMs;
    window.startMs = endMs - this.rangeMs;
    window.step = step;
    window.timeMs = this.grid.startMs + step * this.grid.stepMs;
    return window.slide(endMs - this.#backMs, endMs + this.#aheadMs);
  }

  fill(column: Column, window: Window, read: WindowReader, from: number, to: number): void {
    for (let i = from; i < to; i++) if (this.moveTo(window, i)) column.set(i, read(window));
  }
}

/** Evaluates a function with a range vector among its arguments. Each series is read once. */
export async function* rangeFunction(context: Context, { name, args }: Call, grid: Grid): Columns {
  const source = unwrap(args.find(({ type }) => type === "matrix")!) as Selector | Subquery;
  const { edges } = source, { annotations, reader } = context;
  if (edges && !WITH_EDGES[edges].includes(name)) {
    throw executionError(
      `${edges} modifier can only be used with: ${WITH_EDGES[edges].join(", ")} - not with ${name}`,
    );
  }
  const scalars: Float64Array[] = [];
  for (const arg of args) if (arg.type === "scalar") scalars.push(await context.scalar(arg, grid));
  const windows = new Windows(context, source, grid), { ends, rangeMs } = windows;
  const window = new Window(annotations, unwrap(args[0]!), scalars, edges);
  const resolutionMs = edges
    ? undefined
    : chooseResolution(name, ends, rangeMs, reader.resolutionsMs ?? []);
  const keepsName = name === "last_over_time" || name === "first_over_time";
  const start = RATES[name] ?? OVER_TIME[name]!,
    rereads = edges !== undefined || READS_WINDOW.test(name);
  for await (
    const series of load(context, source, { ...windows.period, resolutionMs }, window.floats)
  ) {
    const { labels, summaries } = series;
    const column = new Column(labels, grid.count, series.dropsName || !keepsName);
    if (summaries) applyToSummaries(name, summaries, ends, rangeMs, column);
    else {
      window.begin(labels);
      const read = start(window);
      const cost = 1 + (rereads ? window.floats.length : 0) + 50 * window.histograms.length;
      for (let i = 0, slice = Math.ceil(SLICE_SAMPLES / cost); i < grid.count; i += slice) {
        const to = Math.min(i + slice, grid.count);
        windows.fill(column, window, read, i, to);
        const pause = context.pause((to - i) * cost);
        if (pause) await pause;
      }
    }
    const needsCounter = (name === "rate" || name === "increase") && column.kinds.includes(1);
    if (needsCounter && !isCounter(labels)) annotations.about(MAYBE_GAUGE, labels, window.at);
    if (!column.isEmpty) yield column;
  }
}

function isCounter(labels: LabelList): boolean {
  return COUNTER_NAME.test(getLabel(labels, METRIC_NAME)) ||
    ["counter", "histogram"].includes(getLabel(labels, "__type__"));
}

/** The samples of a range vector that is the whole query. */
export async function* rangeVector(
  context: Context,
  source: Selector | Subquery,
  grid: Grid,
): AsyncGenerator<{ labels: LabelList; dropsName: boolean; points: Point[] }> {
  const windows = new Windows(context, source, grid), { edges } = source;
  const window = new Window(context.annotations, source, [], edges);
  for await (const { labels, dropsName } of load(context, source, windows.period, window.floats)) {
    window.begin(labels);
    if (!windows.moveTo(window, 0)) continue;
    if (edges && window.histogramCount > 0) {
      throw executionError(`${edges} modifier is not supported with histograms`);
    }
    claimHeap(POINT_BYTES * (window.floatCount + window.histogramCount));
    const points = edges ? pointsAround(window) : window.list();
    if (points.length === 0) continue;
    yield { labels, dropsName, points: edges ? extendToEdges(window, points, false) : points };
  }
}
