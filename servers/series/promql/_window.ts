/** The part of a series that a range function sees at one step. */
import type { Span } from "../../../parser/mod.ts";
import type { NativeHistogram } from "../histogram.ts";
import { type LabelList, NO_LABELS } from "../labels.ts";
import { Samples } from "../samples.ts";
import type { Annotations } from "./_annotations.ts";
import type { Timing } from "./_ast.ts";
import type { Value } from "./_column.ts";

/** Computes a value of a window that is not empty. The window only moves forwards. */
export type WindowReader = (window: Window) => Value | undefined;

/** Starts a function for one series. The reader may keep what it has learnt from step to step. */
export type RangeFunction = (window: Window) => WindowReader;

export class Window {
  labels: LabelList = NO_LABELS;
  /** All floats of the series, of which those from `from` up to `to` are in the window. */
  readonly floats: Samples = new Samples();
  from = 0;
  to = 0;
  /** The same for its histograms. */
  histograms: NativeHistogram[] = [];
  histogramTimes: number[] = [];
  histogramFrom = 0;
  histogramTo = 0;
  /** The range is `(startMs, endMs]`. With `edges`, the window also has the samples around it. */
  startMs = 0;
  endMs = 0;
  /** The number of the step, and its time without any offset. */
  step = 0;
  timeMs = 0;

  constructor(
    readonly annotations: Annotations,
    /** The place of the function's first argument. */
    readonly at: Span,
    /** The scalar arguments, for each step. */
    readonly scalars: readonly Float64Array[],
    readonly edges: Timing["edges"],
  ) {}

  get floatCount(): number {
    return this.to - this.from;
  }

  get histogramCount(): number {
    return this.histogramTo - this.histogramFrom;
  }

  /** Begins with the samples that were put into `floats`: moves histograms out, and drops stale markers. */
  begin(labels: LabelList): void {
    const { floats } = this, { times, values, histograms, length } = floats;
    this.labels = labels;
    this.from =
      this.to =
      this.histogramFrom =
      this.histogramTo =
        0;
    if (this.histograms.length > 0) [this.histograms, this.histogramTimes] = [[], []];
    let kept = 0;
    if (!histograms) { while (kept < length && !Number.isNaN(values[kept])) kept++; }
    for (let i = kept; i < length; i++) {
      const histogram = histograms?.[i];
      if (histogram) {
        this.histograms.push(histogram);
        this.histogramTimes.push(times[i]!);
      } else if (!floats.isStale(i)) {
        times[kept] = times[i]!;
        values[kept++] = values[i]!;
      }
    }
    floats.length = kept;
  }

  /** Moves to the samples in `(afterMs, lastMs]`, and returns whether there are any. */
  slide(afterMs: number, lastMs: number): boolean {
    const { times, length } = this.floats, { histogramTimes } = this;
    let { from, to } = this;
    while (to < length && times[to]! <= lastMs) to++;
    while (from < to && times[from]! <= afterMs) from++;
    this.from = from;
    this.to = to;
    if (histogramTimes.length === 0) return to > from;
    while (histogramTimes[this.histogramTo]! <= lastMs) this.histogramTo++;
    while (histogramTimes[this.histogramFrom]! <= afterMs) this.histogramFrom++;
    return to > from || this.histogramCount > 0;
  }

  /** The samples of both kinds in the order of time. It allocates, so it is for the rarer cases. */
  list(): Point[] {
    const { times, values } = this.floats, points: Point[] = [];
    for (let i = this.from; i < this.to; i++) points.push({ timeMs: times[i]!, value: values[i]! });
    for (let i = this.histogramFrom; i < this.histogramTo; i++) {
      points.push({ timeMs: this.histogramTimes[i]!, value: this.histograms[i]! });
    }
    return this.floatCount > 0 && this.histogramCount > 0
      ? points.sort((a, b) => a.timeMs - b.timeMs)
      : points;
  }
}

export interface Point<Type = Value> {
  readonly timeMs: number;
  readonly value: Type;
}
