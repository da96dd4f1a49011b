import type { Samples, Summary } from "../../series/internal.ts";
import { lostInSum } from "../../series/promql/internal.ts";
import { findTime, type Interval } from "./sample_edits.ts";

/** Summarizes floats, period by period. */
function summarize(
  samples: Samples,
  resolutionMs: number,
  [minMs, maxMs]: Interval = [-Infinity, Infinity],
): Summary[] {
  const { times, values } = samples;
  const length = findTime(samples, maxMs + 1);
  const summaries: Summary[] = [];
  for (let i = findTime(samples, minMs); i < length;) {
    const endMs = Math.ceil(times[i]! / resolutionMs) * resolutionMs;
    let count = 0, sum = 0, error = 0, min = NaN, max = NaN, lost = 0, first = 0, last = 0;
    for (; i < length && times[i]! <= endMs; i++) {
      if (samples.isStale(i)) continue;
      const value = values[i]!;
      if (count++ === 0) first = i;
      else if (value < values[last]!) lost += values[last]!;
      error += lostInSum(sum, value);
      sum += value;
      if (value < min || Number.isNaN(min)) min = value;
      if (value > max || Number.isNaN(max)) max = value;
      last = i;
    }
    if (count === 0) continue;
    const [firstMs, lastMs] = [times[first]!, times[last]!];
    summaries.push({
      endMs,
      count,
      sum: sum + error,
      min,
      max,
      firstMs,
      first: values[first]!,
      lastMs,
      last: values[last]!,
      lost,
    });
  }
  return summaries;
}

/** Joins two summaries of one period, of which the first has only earlier samples. */
function join(early: Summary, late: Summary): Summary {
  return {
    ...early,
    count: early.count + late.count,
    sum: early.sum + late.sum,
    min: Number.isNaN(early.min) || late.min < early.min ? late.min : early.min,
    max: Number.isNaN(early.max) || late.max > early.max ? late.max : early.max,
    lastMs: late.lastMs,
    last: late.last,
    lost: early.lost + late.lost + (late.first < early.last ? early.last : 0),
  };
}

/** Whether the samples from which a summary was made are still there. */
export function hasOriginals({ firstMs, lastMs, count }: Summary, samples: Samples): boolean {
  const from = findTime(samples, firstMs);
  const to = findTime(samples, lastMs + 1);
  return to - from >= count && samples.times[from] === firstMs && samples.times[to - 1] === lastMs;
}

/**
 * Brings stored summaries up to date with the samples of their time. A summary whose samples have
 * expired is their only trace. It takes new samples before its first and after its last, but none
 * in between, which it may have counted already.
 */
export function updateSummaries(
  stored: readonly Summary[],
  samples: Samples,
  resolutionMs: number,
): Summary[] {
  const byEnd = new Map(summarize(samples, resolutionMs).map((fresh) => [fresh.endMs, fresh]));
  for (const summary of stored) {
    if (hasOriginals(summary, samples)) continue;

    const { endMs, firstMs, lastMs } = summary;
    const before = summarize(samples, resolutionMs, [endMs - resolutionMs + 1, firstMs - 1]);
    const after = summarize(samples, resolutionMs, [lastMs + 1, endMs]);
    byEnd.set(endMs, [...before, summary, ...after].reduce(join));
  }
  return [...byEnd.values()];
}

/** Stands for a series with histograms in a downsampled block: its samples must be read. */
export function notSummarized([firstMs, lastMs]: readonly [number, number]): Summary {
  return {
    endMs: lastMs,
    count: 0,
    sum: 0,
    min: 0,
    max: 0,
    firstMs,
    first: 0,
    lastMs,
    last: 0,
    lost: 0,
  };
}
