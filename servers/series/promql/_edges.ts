/** Values between samples, for the modifiers `anchored` and `smoothed`. */
import type { NativeHistogram } from "../histogram.ts";
import { isCustom } from "../histogram_buckets.ts";
import { add, isReset, multiply, subtract } from "../histogram_math.ts";
import { MIXED_SCHEMAS, MIXED_TYPES } from "./_annotations.ts";
import type { Value } from "./_column.ts";
import type { Point, Window } from "./_window.ts";

/** The value at a time between two samples of one kind. A counter that was reset rises from zero. */
function interpolate(
  window: Window,
  before: Point,
  after: Point,
  timeMs: number,
  isCounter: boolean,
): Value {
  const part = (timeMs - before.timeMs) / (after.timeMs - before.timeMs);
  if (typeof before.value === "number") {
    const end = after.value as number, start = isCounter && end < before.value ? 0 : before.value;
    return start + (end - start) * part;
  }
  const start = before.value, end = after.value as NativeHistogram;
  if (isCounter && isReset(start, end)) return multiply(end, part);
  for (const operation of ["subtraction", "addition"]) {
    window.annotations.checkBounds(end, start, operation, window.at);
  }
  return add(multiply(subtract(end, start), part), start);
}

/**
 * The samples of the range, with the nearest before it and, if smoothed, the nearest after it.
 * There are none unless one is after the start and one is not after the end.
 */
export function pointsAround(window: Window): Point[] {
  const points = window.list();
  const inside = points.findIndex(({ timeMs }) => timeMs > window.startMs);
  if (inside < 0 || points[0]!.timeMs > window.endMs) return [];
  const last = points.findIndex(({ timeMs }) => timeMs >= window.endMs);
  return points.slice(Math.max(inside - 1, 0), last < 0 ? undefined : last + 1);
}

/** Makes samples from `pointsAround()` begin and end exactly at the range's edges. */
export function extendToEdges(
  window: Window,
  points: readonly Point[],
  isCounter: boolean,
): Point[] {
  const { startMs, endMs } = window, first = points[0]!, last = points.at(-1)!;
  const isSmoothed = window.edges === "smoothed";
  const left = isSmoothed && first.timeMs < startMs
    ? interpolate(window, first, points[1]!, startMs, isCounter)
    : first.value;
  const right = isSmoothed && last.timeMs > endMs
    ? interpolate(window, points.at(-2)!, last, endMs, isCounter)
    : last.value;
  const inside = points.filter(({ timeMs }) => timeMs > startMs && timeMs < endMs);
  return [{ timeMs: startMs, value: left }, ...inside, { timeMs: endMs, value: right }];
}

/** The value of a smoothed instant selector. */
export function smoothedValue(window: Window): Value | undefined {
  const { annotations, labels, at, endMs } = window;
  if (window.floatCount > 0 && window.histogramCount > 0) {
    return annotations.about(MIXED_TYPES, labels, at);
  }
  const points = window.list(), index = points.findLastIndex(({ timeMs }) => timeMs <= endMs);
  const before = points[index], after = points[index + 1];
  if (!before || before.timeMs === endMs) return before?.value;
  if (typeof before.value === "number") {
    return after ? interpolate(window, before, after, endMs, false) : before.value;
  }
  if (!after) return { ...before.value, resetHint: "unknown" };
  const next = after.value as NativeHistogram;
  if (isCustom(next) !== isCustom(before.value)) {
    return annotations.about(MIXED_SCHEMAS, labels, at);
  }
  const isCounter = before.value.resetHint !== "gauge" || next.resetHint !== "gauge";
  return interpolate(window, before, after, endMs, isCounter);
}
