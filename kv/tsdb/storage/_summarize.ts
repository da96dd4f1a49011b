import type { Samples, Summary } from "../../series/internal.ts";
import { lostInSum } from "../../series/promql/internal.ts";

/** Summarizes floats, period by period. */
export function summarize(samples: Samples, resolutionMs: number): Summary[] {
  const { times, values, length } = samples, summaries: Summary[] = [];
  for (let i = 0; i < length;) {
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
