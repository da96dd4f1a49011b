/** Range functions over downsampled data. They give the results that the raw samples would. */
import type { Summary } from "../source.ts";
import type { Column, Grid } from "./_column.ts";
import { extrapolation, zeroPoint } from "./_rates.ts";
import { sumOver } from "./sums.ts";

type SummaryFunction = (
  periods: readonly Summary[],
  startMs: number,
  endMs: number,
) => number | undefined;

function totalOf(periods: readonly Summary[], field: "count" | "sum" | "lost"): number {
  return sumOver(0, periods.length, (i) => periods[i]![field]);
}

function extreme(field: "min" | "max"): SummaryFunction {
  return (periods) =>
    periods.reduce((best, { [field]: value }) => {
      return Number.isNaN(best) ? value : Number.isNaN(value) ? best : Math[field](best, value);
    }, NaN);
}

function changeOf(isCounter: boolean, isRate: boolean): SummaryFunction {
  return (periods, startMs, endMs) => {
    const { first, firstMs } = periods[0]!, { last, lastMs } = periods.at(-1)!;
    const count = totalOf(periods, "count");
    if (count < 2) return undefined;
    const lostBefore = (i: number) =>
      periods[i]!.first < periods[i - 1]!.last ? periods[i - 1]!.last : 0;
    const change = last - first +
      (isCounter ? totalOf(periods, "lost") + sumOver(1, periods.length, lostBefore) : 0);
    const zeroAt = isCounter ? zeroPoint(first, change) : Infinity;
    const factor = extrapolation(
      firstMs - startMs,
      lastMs - firstMs,
      endMs - lastMs,
      count,
      zeroAt,
    );
    return change * (isRate ? factor / ((endMs - startMs) / 1000) : factor);
  };
}

const FUNCTIONS: Readonly<Record<string, SummaryFunction>> = {
  count_over_time: (periods) => totalOf(periods, "count"),
  sum_over_time: (periods) => totalOf(periods, "sum"),
  avg_over_time: (periods) => totalOf(periods, "sum") / totalOf(periods, "count"),
  min_over_time: extreme("min"),
  max_over_time: extreme("max"),
  present_over_time: () => 1,
  first_over_time: (periods) => periods[0]!.first,
  last_over_time: (periods) => periods.at(-1)!.last,
  rate: changeOf(true, true),
  increase: changeOf(true, false),
  delta: changeOf(false, false),
};

/** The coarsest resolution whose periods make up every window exactly, if the function can use it. */
export function chooseResolution(
  name: string,
  ends: Grid,
  rangeMs: number,
  resolutionsMs: readonly number[],
): number | undefined {
  if (!Object.hasOwn(FUNCTIONS, name)) return undefined;
  const times = [ends.startMs, ends.count > 1 ? ends.stepMs : 0, rangeMs];
  return resolutionsMs.toSorted((a, b) => b - a).find((resolutionMs) =>
    times.every((time) => time % resolutionMs === 0)
  );
}

export function applyToSummaries(
  name: string,
  periods: readonly Summary[],
  ends: Grid,
  rangeMs: number,
  into: Column,
): void {
  for (let i = 0, from = 0, to = 0; i < ends.count; i++) {
    const endMs = ends.startMs + i * ends.stepMs, startMs = endMs - rangeMs;
    while (to < periods.length && periods[to]!.endMs <= endMs) to++;
    while (from < to && periods[from]!.endMs <= startMs) from++;
    if (to > from) into.set(i, FUNCTIONS[name]!(periods.slice(from, to), startMs, endMs));
  }
}
