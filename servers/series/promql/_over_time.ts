/**
 * The range functions other than rates. Each is called once for a series, and returns the function that reads
 * its windows. Those only move forward, so work is kept from one to the next.
 */
import type { NativeHistogram } from "../histogram.ts";
import { isReset, sameHistogram } from "../histogram_math.ts";
import { IGNORED_IN_RANGE, MIXED_TYPES } from "./_annotations.ts";
import { executionError, type Value } from "./_column.ts";
import { pointsAround } from "./_edges.ts";
import { slidingMoments, slidingOrder, slidingSum } from "./_sliding.ts";
import type { Point, RangeFunction, Window } from "./_window.ts";
import { meanOf, quantileOf, totalOfHistograms } from "./sums.ts";

const SECOND_MS = 1000;

/** The value of one of the call's scalar arguments at the window's step. */
function scalarArgument(window: Window, index: number): number {
  return window.scalars[index]![window.step]!;
}

/** Makes a function of floats pass over histograms, and over windows with too few floats. */
function ofFloats(minFloats: number, start: RangeFunction): RangeFunction {
  return (series) => {
    const read = start(series);
    return (window) => {
      if (window.floatCount > 0 && window.histogramCount > 0) {
        window.annotations.about(IGNORED_IN_RANGE, window.labels, window.at);
      }
      return window.floatCount < minFloats ? undefined : read(window);
    };
  };
}

function total(kind: "sum" | "mean"): RangeFunction {
  const isMean = kind === "mean";
  return () => {
    const sumOf = slidingSum();
    return (window) => {
      const { floatCount } = window;
      if (window.histogramCount > 0) {
        if (floatCount > 0) return window.annotations.about(MIXED_TYPES, window.labels, window.at);
        const histograms = window.histograms.slice(window.histogramFrom, window.histogramTo);
        return totalOfHistograms(histograms, isMean, window);
      }

      const sum = sumOf(window);
      if (!isMean) return sum;
      if (Number.isFinite(sum)) return sum / floatCount;
      // The mean can be finite although the sum overflows.
      return meanOf(window.floats.values, window.from, window.to);
    };
  };
}

/** The value or the time of the least or greatest sample. Among equal samples, the last counts. */
function extreme(kind: "min" | "max", result: "time" | "value"): RangeFunction {
  const sign = kind === "max" ? 1 : -1;
  return ofFloats(1, ({ floats: { times, values } }) => {
    // A monotonic queue: from `head` to `tail`, the indexes of the samples that can still win, best first.
    const queue: number[] = [];
    let head = 0;
    let tail = 0;
    let next = 0;

    return ({ from, to }) => {
      // A sample that enters the window displaces all that are equal or worse.
      for (next = Math.max(next, from); next < to; next++) {
        const score = sign * values[next]!;
        if (Number.isNaN(score)) continue;
        while (tail > head && sign * values[queue[tail - 1]!]! <= score) tail--;
        queue[tail] = next;
        tail++;
      }
      while (head < tail && queue[head]! < from) head++;

      const isAllNaN = head === tail;
      const index = isAllNaN ? to - 1 : queue[head]!;
      return result === "time" ? times[index]! / SECOND_MS : values[index];
    };
  });
}

/** Counts the neighbouring samples that have a relation. A change of kind always counts. */
function countPairs(
  ofNumbers: (before: number, after: number) => boolean,
  ofHistograms: (before: NativeHistogram, after: NativeHistogram) => boolean,
): RangeFunction {
  const holds = (before: Value, after: Value): boolean => {
    if (typeof before === "number" && typeof after === "number") return ofNumbers(before, after);
    if (typeof before === "object" && typeof after === "object") return ofHistograms(before, after);
    return true;
  };

  return ({ floats: { values, length } }) => {
    // With these prefix sums, a window of floats costs one subtraction.
    const pairsUpTo = [0];
    let pairs = 0;
    for (let i = 1; i < length; i++) {
      if (ofNumbers(values[i - 1]!, values[i]!)) pairs++;
      pairsUpTo.push(pairs);
    }

    return (window) => {
      if (!window.edges && window.histogramCount === 0) {
        return pairsUpTo[window.to - 1]! - pairsUpTo[window.from]!;
      }

      const points = window.edges ? pointsAround(window) : window.list();
      if (points.length === 0) return undefined;
      return points.filter(({ value }, i) => i > 0 && holds(points[i - 1]!.value, value)).length;
    };
  };
}

/** Whether two floats differ. One NaN after another is not a change. */
function isChange(before: number, after: number): boolean {
  return before !== after && !Object.is(before, after);
}

function floatPoint({ floats }: Window, index: number): Point {
  return { timeMs: floats.times[index]!, value: floats.values[index]! };
}

function firstPoint(window: Window): Point {
  return window.histogramCount > 0 ? window.list()[0]! : floatPoint(window, window.from);
}

function lastPoint(window: Window): Point {
  return window.histogramCount > 0 ? window.list().at(-1)! : floatPoint(window, window.to - 1);
}

function ofVariance(finish: (variance: number) => number): RangeFunction {
  return ofFloats(1, (series) => {
    const momentsOf = slidingMoments(series);
    return (window) => finish(momentsOf(window).valueValue / window.floatCount);
  });
}

/** The least-squares line: its slope for a second, or its value some seconds after the step. */
function regression(result: "slope" | "prediction"): RangeFunction {
  return ofFloats(2, (series) => {
    const momentsOf = slidingMoments(series);
    const { times, values } = series.floats;

    return (window) => {
      const moments = momentsOf(window);
      // An infinite sample could otherwise give an infinite slope, where Prometheus has NaN.
      if (Number.isNaN(moments.valueValue)) return NaN;

      const slope = moments.timeValue / moments.timeTime * SECOND_MS;
      if (result === "slope") return slope;

      // The line passes through the means, which are relative to the sample at `origin`.
      const { timeMs: meanTimeMs, value: meanValue, origin } = moments;
      const sinceMeanMs = window.timeMs - times[origin]! - meanTimeMs;
      const seconds = sinceMeanMs / SECOND_MS + scalarArgument(window, 0);
      return values[origin]! + (meanValue + slope * seconds);
    };
  });
}

/** Makes a function of a window's floats in ascending order. */
function ofOrder(read: (sorted: Float64Array, window: Window) => number): RangeFunction {
  return ofFloats(1, (series) => {
    const orderOf = slidingOrder(series);
    return (window) => read(orderOf(window), window);
  });
}

function windowQuantile(sorted: Float64Array, window: Window): number {
  const quantile = scalarArgument(window, 0);
  window.annotations.checkQuantile(quantile, window.at);
  return quantileOf(quantile, sorted);
}

function medianAbsoluteDeviation(sorted: Float64Array): number {
  const hasNaN = Number.isNaN(sorted.at(-1));
  const median = hasNaN ? NaN : quantileOf(0.5, sorted);
  const deviations = sorted.map((value) => Math.abs(value - median));
  return quantileOf(0.5, deviations.sort());
}

function checkFactor(factor: number, name: string, symbol: string): number {
  const isOutOfRange = factor <= 0 || factor >= 1;
  if (!isOutOfRange) return factor;
  throw executionError(
    `invalid ${name} factor. Expected: 0 < ${symbol} < 1, got: ${factor.toFixed(6)}`,
  );
}

/** Holt's linear method. */
function smooth(window: Window): number {
  const { from, to, floats: { values } } = window;
  const smoothing = checkFactor(scalarArgument(window, 0), "smoothing", "sf");
  const trending = checkFactor(scalarArgument(window, 1), "trend", "tf");

  let level = values[from]!;
  let trend = values[from + 1]! - level;
  for (let i = from + 1; i < to; i++) {
    const next = smoothing * values[i]! + (1 - smoothing) * (level + trend);
    trend = trending * (next - level) + (1 - trending) * trend;
    level = next;
  }
  return level;
}

export const OVER_TIME: Readonly<Record<string, RangeFunction>> = {
  sum_over_time: total("sum"),
  avg_over_time: total("mean"),
  count_over_time: () => (window) => window.floatCount + window.histogramCount,
  present_over_time: () => () => 1,

  min_over_time: extreme("min", "value"),
  max_over_time: extreme("max", "value"),
  ts_of_min_over_time: extreme("min", "time"),
  ts_of_max_over_time: extreme("max", "time"),

  first_over_time: () => (window) => firstPoint(window).value,
  last_over_time: () => (window) => lastPoint(window).value,
  ts_of_first_over_time: () => (window) => firstPoint(window).timeMs / SECOND_MS,
  ts_of_last_over_time: () => (window) => lastPoint(window).timeMs / SECOND_MS,

  changes: countPairs(isChange, (before, after) => !sameHistogram(before, after)),
  resets: countPairs((before, after) => after < before, isReset),

  stdvar_over_time: ofVariance((variance) => variance),
  stddev_over_time: ofVariance(Math.sqrt),
  quantile_over_time: ofOrder(windowQuantile),
  mad_over_time: ofOrder(medianAbsoluteDeviation),

  deriv: regression("slope"),
  predict_linear: regression("prediction"),
  double_exponential_smoothing: ofFloats(2, () => smooth),
};

/** The functions above whose cost at each step grows with the window. */
export const READS_WINDOW: RegExp = /^(?:quantile|mad|double)/;
