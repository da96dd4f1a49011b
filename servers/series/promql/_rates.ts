/** The functions that measure change: `rate`, `increase`, `delta`, `irate` and `idelta`. */
import type { NativeHistogram } from "../histogram.ts";
import { isCustom } from "../histogram_buckets.ts";
import { add, divide, isReset, multiply, subtract, toSchema } from "../histogram_math.ts";
import { MIXED_SCHEMAS, MIXED_TYPES, NOT_COUNTER, NOT_GAUGE } from "./_annotations.ts";
import type { Value } from "./_column.ts";
import { extendToEdges, pointsAround } from "./_edges.ts";
import type { RangeFunction, Window } from "./_window.ts";

/**
 * The factor from the change between the first and the last of some samples to that in the whole
 * range. Where the series begins or ends inside the range, it is extended by half an interval, and
 * never to before `zeroAt`, the part of the sampled time that a counter needed to rise from zero.
 */
export function extrapolation(
  gapBeforeMs: number,
  sampledMs: number,
  gapAfterMs: number,
  count: number,
  zeroAt: number,
): number {
  // In seconds, so that a gap at the very threshold is rounded as in Prometheus.
  const sampled = sampledMs / 1000, interval = sampled / (count - 1), threshold = interval * 1.1;
  const before = gapBeforeMs / 1000 >= threshold ? interval / 2 : gapBeforeMs / 1000;
  const after = gapAfterMs / 1000 >= threshold ? interval / 2 : gapAfterMs / 1000;
  return (sampled + (sampled * zeroAt < before ? sampled * zeroAt : before) + after) / sampled;
}

export function zeroPoint(first: number, change: number): number {
  return change > 0 && first >= 0 ? first / change : Infinity;
}

function checkKind(
  window: Window,
  histograms: readonly NativeHistogram[],
  isCounter: boolean,
): void {
  const isGauge = ({ resetHint }: NativeHistogram) => resetHint === "gauge";
  const isWrong = isCounter
    ? histograms.some(isGauge)
    : !isGauge(histograms[0]!) || !isGauge(histograms.at(-1)!);
  if (isWrong) {
    window.annotations.about(isCounter ? NOT_COUNTER : NOT_GAUGE, window.labels, window.at);
  }
}

function checkSchemas(window: Window, histograms: readonly NativeHistogram[]): boolean {
  if (histograms.every((one) => isCustom(one) === isCustom(histograms[0]!))) return true;
  window.annotations.about(MIXED_SCHEMAS, window.labels, window.at);
  return false;
}

/** The change from the first histogram to the last, with all that resets took away. */
function histogramChange(
  window: Window,
  histograms: readonly NativeHistogram[],
  isCounter: boolean,
): NativeHistogram {
  const { annotations, at } = window, first = histograms[0]!, last = histograms.at(-1)!;
  annotations.checkBounds(last, first, "subtraction", at);
  let change = subtract(last, first);
  for (let i = 1; isCounter && i < histograms.length; i++) {
    const previous = histograms[i - 1]!;
    if (!isReset(previous, histograms[i]!)) continue;
    annotations.checkBounds(change, previous, "addition", at);
    change = add(change, previous);
  }
  return { ...change, resetHint: "gauge" };
}

function histogramIncrease(window: Window, isCounter: boolean): NativeHistogram | undefined {
  const { histogramFrom: from, histogramTo: to, histogramTimes: times } = window;
  if (to - from < 2) return undefined;
  const histograms = window.histograms.slice(from, to), firstCount = histograms[0]!.count;
  checkKind(window, histograms, isCounter);
  // Nothing of a sample before a reset counts, not even its layout.
  if (isCounter && isReset(histograms[0]!, histograms[1]!)) {
    histograms[0] = { ...multiply(histograms[1]!, 0), sum: 0, zeroThreshold: 0 };
  }
  if (!checkSchemas(window, isCounter ? histograms : [histograms[0]!, histograms.at(-1)!])) {
    return undefined;
  }
  const schema = histograms.reduce((least, one) => Math.min(least, one.schema), Infinity);
  const exact = histogramChange(window, histograms, isCounter);
  const change = isCounter ? toSchema(exact, schema) : exact;
  const firstMs = times[from]!, lastMs = times[to - 1]!;
  const zeroAt = isCounter ? zeroPoint(firstCount, change.count) : Infinity;
  return multiply(
    change,
    extrapolation(
      firstMs - window.startMs,
      lastMs - firstMs,
      window.endMs - lastMs,
      to - from,
      zeroAt,
    ),
  );
}

function changeBetweenEdges(window: Window, isCounter: boolean): Value | undefined {
  const points = pointsAround(window);
  if (points.length === 0) return undefined;
  if (window.floatCount > 0) {
    const values = extendToEdges(window, points, isCounter).map(({ value }) => value as number);
    const lost = values.filter((value, i) => isCounter && values[i + 1]! < value);
    return lost.reduce((sum, value) => sum + value, values.at(-1)! - values[0]!);
  }
  const originals = points.map(({ value }) => value as NativeHistogram);
  if (!checkSchemas(window, originals)) return undefined;
  checkKind(window, originals, isCounter);
  const histograms = extendToEdges(window, points, isCounter).map(({ value }) =>
    value as NativeHistogram
  );
  // A sample that is its own edge, or whose edge was scaled from it, was not reset since that edge.
  if (
    window.edges === "smoothed" && points[0]!.timeMs < window.startMs ||
    histograms[0] === histograms[1]
  ) {
    histograms[1] = { ...histograms[1]!, resetHint: "not_reset" };
  }
  if (points.at(-1)!.timeMs < window.endMs) histograms.pop();
  return histogramChange(window, histograms, isCounter);
}

/** The indexes of a series' floats that are lower than the one before. */
function findResets({ floats: { values, length } }: Window): number[] {
  const resets: number[] = [];
  for (let i = 1; i < length; i++) if (values[i]! < values[i - 1]!) resets.push(i);
  return resets;
}

function changeOf(isCounter: boolean, isRate: boolean): RangeFunction {
  return (series) => {
    const resets = isCounter ? findResets(series) : [];
    let passed = 0;
    return (window) => {
      const { from, to, startMs, endMs, floats: { times, values } } = window;
      const seconds = isRate ? (endMs - startMs) / 1000 : 1;
      if (window.edges || window.histogramCount > 0) {
        if (to > from && window.histogramCount > 0) {
          return window.annotations.about(MIXED_TYPES, window.labels, window.at);
        }
        const change = (window.edges ? changeBetweenEdges : histogramIncrease)(window, isCounter);
        return typeof change === "number" ? change / seconds : change && divide(change, seconds);
      }
      if (to - from < 2) return undefined;
      let change = values[to - 1]! - values[from]!;
      while (passed < resets.length && resets[passed]! <= from) passed++;
      for (let i = passed; i < resets.length && resets[i]! < to; i++) {
        change += values[resets[i]! - 1]!;
      }
      const firstMs = times[from]!, lastMs = times[to - 1]!;
      const zeroAt = isCounter ? zeroPoint(values[from]!, change) : Infinity;
      return change *
        (extrapolation(firstMs - startMs, lastMs - firstMs, endMs - lastMs, to - from, zeroAt) /
          seconds);
    };
  };
}

function lastChangeOf(isRate: boolean): RangeFunction {
  const ofFloats = (before: number, last: number, seconds: number) =>
    isRate ? (last < before ? last : last - before) / seconds : last - before;
  return () => (window) => {
    const { to, floats: { times, values }, annotations, labels, at } = window;
    if (window.floatCount + window.histogramCount < 2) return undefined;
    if (window.histogramCount === 0) {
      return ofFloats(values[to - 2]!, values[to - 1]!, (times[to - 1]! - times[to - 2]!) / 1000);
    }
    const points = window.list(), before = points.at(-2)!.value, last = points.at(-1)!.value;
    const seconds = (points.at(-1)!.timeMs - points.at(-2)!.timeMs) / 1000;
    if (typeof before === "number" && typeof last === "number") {
      return ofFloats(before, last, seconds);
    }
    if (typeof before === "number" || typeof last === "number") {
      return annotations.about(MIXED_TYPES, labels, at);
    }
    checkKind(window, [before, last], isRate);
    const wasReset = isRate && isReset(before, last);
    if (!wasReset && !checkSchemas(window, [before, last])) return undefined;
    const change = wasReset ? last : histogramChange(window, [before, last], false);
    return divide({ ...change, resetHint: "gauge" }, isRate ? seconds : 1);
  };
}

export const RATES: Readonly<Record<string, RangeFunction>> = {
  rate: changeOf(true, true),
  increase: changeOf(true, false),
  delta: changeOf(false, false),
  irate: lastChangeOf(true),
  idelta: lastChangeOf(false),
};
