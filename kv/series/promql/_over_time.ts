/** The range functions other than rates. */
import type { NativeHistogram } from "../histogram.ts";
import { isReset, sameHistogram } from "../histogram_math.ts";
import { IGNORED_IN_RANGE, MIXED_TYPES } from "./_annotations.ts";
import { executionError, type Value } from "./_column.ts";
import { pointsAround } from "./_edges.ts";
import { slidingMoments, slidingOrder, slidingSum } from "./_sliding.ts";
import type { Point, RangeFunction, Window } from "./_window.ts";
import { meanOf, quantileOf, totalOfHistograms } from "./sums.ts";

/** Makes a function of floats pass over histograms, and over windows with too few floats. */
function ofFloats(least: number, start: RangeFunction): RangeFunction {
  return (series) => {
    const read = start(series);
    return (window) => {
      if (window.floatCount > 0 && window.histogramCount > 0) {
        window.annotations.about(IGNORED_IN_RANGE, window.labels, window.at);
      }
      return window.floatCount < least ? undefined : read(window);
    };
  };
}

function total(isMean: boolean): RangeFunction {
  return () => {
    const sumOf = slidingSum();
    return (window) => {
      const { from, to, histogramFrom, histogramTo } = window;
      if (histogramTo > histogramFrom) {
        if (to > from) return window.annotations.about(MIXED_TYPES, window.labels, window.at);
        return totalOfHistograms(
          window.histograms.slice(histogramFrom, histogramTo),
          isMean,
          window,
        );
      }
      const sum = sumOf(window);
      if (!isMean) return sum;
      return Number.isFinite(sum) ? sum / (to - from) : meanOf(window.floats.values, from, to);
    };
  };
}

/** The last of the greatest values (`sign` 1) or of the least, from a queue of those that can still become it. */
function extreme(sign: 1 | -1, field: "times" | "values"): RangeFunction {
  return ofFloats(1, ({ floats }) => {
    const { values } = floats, queue: number[] = [];
    let head = 0, tail = 0, next = 0;
    return ({ from, to }) => {
      for (next = Math.max(next, from); next < to; next++) {
        if (Number.isNaN(values[next])) continue;
        while (tail > head && sign * values[queue[tail - 1]!]! <= sign * values[next]!) tail--;
        queue[tail++] = next;
      }
      while (head < tail && queue[head]! < from) head++;
      const index = head < tail ? queue[head]! : to - 1;
      return field === "times" ? floats.times[index]! / 1000 : values[index];
    };
  });
}

/** Counts the neighbouring samples that have a relation. A change of kind always counts. */
function countPairs(
  ofNumbers: (before: number, after: number) => boolean,
  ofHistograms: (before: NativeHistogram, after: NativeHistogram) => boolean,
): RangeFunction {
  const holds = (before: Value, after: Value) =>
    typeof before === "number"
      ? typeof after !== "number" || ofNumbers(before, after)
      : typeof after === "number" || ofHistograms(before, after);
  return ({ floats: { values, length } }) => {
    const before = [0];
    for (let i = 1; i < length; i++) {
      before.push(before[i - 1]! + Number(ofNumbers(values[i - 1]!, values[i]!)));
    }
    return (window) => {
      if (!window.edges && window.histogramCount === 0) {
        return before[window.to - 1]! - before[window.from]!;
      }
      const points = window.edges ? pointsAround(window) : window.list();
      if (points.length === 0) return undefined;
      return points.filter(({ value }, i) => i > 0 && holds(points[i - 1]!.value, value)).length;
    };
  };
}

function edgePoint(window: Window, isLast: boolean): Point {
  if (window.histogramCount > 0) return window.list().at(isLast ? -1 : 0)!;
  const index = isLast ? window.to - 1 : window.from;
  return { timeMs: window.floats.times[index]!, value: window.floats.values[index]! };
}

function ofVariance(finish: (variance: number) => number): RangeFunction {
  return ofFloats(1, (series) => {
    const momentsOf = slidingMoments(series);
    return (window) => finish(momentsOf(window).valueValue / window.floatCount);
  });
}

/** The least-squares line: its slope for a second, or its value some seconds after the step. */
function regression(predicts: boolean): RangeFunction {
  return ofFloats(2, (series) => {
    const momentsOf = slidingMoments(series), { times, values } = series.floats;
    return (window) => {
      const { timeMs, value, timeTime, timeValue, origin } = momentsOf(window),
        slope = timeValue / timeTime * 1000;
      if (!predicts) return slope;
      const seconds = (window.timeMs - times[origin]! - timeMs) / 1000 +
        window.scalars[0]![window.step]!;
      return values[origin]! + (value + slope * seconds);
    };
  });
}

function ofOrder(read: (sorted: Float64Array, window: Window) => number): RangeFunction {
  return ofFloats(1, (series) => {
    const orderOf = slidingOrder(series);
    return (window) => read(orderOf(window), window);
  });
}

function smoothingFactor(window: Window, index: 0 | 1): number {
  const factor = window.scalars[index]![window.step]!;
  if (!(factor <= 0 || factor >= 1)) return factor;
  const [name, short] = index === 0 ? ["smoothing", "sf"] : ["trend", "tf"];
  throw executionError(
    `invalid ${name} factor. Expected: 0 < ${short} < 1, got: ${factor.toFixed(6)}`,
  );
}

/** Holt's linear method. */
function smooth(window: Window): number {
  const { from, to, floats: { values } } = window;
  const smoothing = smoothingFactor(window, 0), trending = smoothingFactor(window, 1);
  let level = values[from]!, trend = values[from + 1]! - level;
  for (let i = from + 1; i < to; i++) {
    const next = smoothing * values[i]! + (1 - smoothing) * (level + trend);
    trend = trending * (next - level) + (1 - trending) * trend;
    level = next;
  }
  return level;
}

export const OVER_TIME: Readonly<Record<string, RangeFunction>> = {
  sum_over_time: total(false),
  avg_over_time: total(true),
  count_over_time: () => (window) => window.floatCount + window.histogramCount,
  present_over_time: () => () => 1,
  min_over_time: extreme(-1, "values"),
  max_over_time: extreme(1, "values"),
  ts_of_min_over_time: extreme(-1, "times"),
  ts_of_max_over_time: extreme(1, "times"),
  first_over_time: () => (window) => edgePoint(window, false).value,
  last_over_time: () => (window) => edgePoint(window, true).value,
  ts_of_first_over_time: () => (window) => edgePoint(window, false).timeMs / 1000,
  ts_of_last_over_time: () => (window) => edgePoint(window, true).timeMs / 1000,
  changes: countPairs((a, b) => a !== b && !Object.is(a, b), (a, b) => !sameHistogram(a, b)),
  resets: countPairs((a, b) => b < a, isReset),
  stdvar_over_time: ofVariance((variance) => variance),
  stddev_over_time: ofVariance(Math.sqrt),
  quantile_over_time: ofOrder((sorted, window) => {
    const quantile = window.scalars[0]![window.step]!;
    window.annotations.checkQuantile(quantile, window.at);
    return quantileOf(quantile, sorted);
  }),
  mad_over_time: ofOrder((sorted) => {
    const median = Number.isNaN(sorted.at(-1)) ? NaN : quantileOf(0.5, sorted);
    return quantileOf(0.5, sorted.map((value) => Math.abs(value - median)).sort());
  }),
  deriv: regression(false),
  predict_linear: regression(true),
  double_exponential_smoothing: ofFloats(2, () => smooth),
};

/** The functions above whose cost at each step grows with the window. */
export const READS_WINDOW: RegExp = /^(?:quantile|mad|double)/;
