/** Changes to buffers of samples that keep every bit of a value. */
import { Samples } from "../../series/internal.ts";

/** A period with both ends. */
export type Interval = readonly [minMs: number, maxMs: number];

export function copySample(from: Samples, index: number, into: Samples): void {
  const histogram = from.histograms?.[index];
  if (histogram) into.push(from.times[index]!, histogram);
  else into.pushBits(from.times[index]!, from.words[2 * index + 1]!, from.words[2 * index]!);
}

/** The first index from `from` on whose time is not before `timeMs`. */
export function findTime({ times, length }: Samples, timeMs: number, from = 0): number {
  for (let to = length; from < to;) {
    const middle = (from + to) >>> 1;
    if (times[middle]! < timeMs) from = middle + 1;
    else to = middle;
  }
  return from;
}

/** Removes the samples of an interval from those after the first `from`, which must be in order. */
export function removeInterval(samples: Samples, [minMs, maxMs]: Interval, from = 0): void {
  const start = findTime(samples, minMs, from), end = findTime(samples, maxMs + 1, start);
  if (end === start) return;
  samples.times.copyWithin(start, end, samples.length);
  samples.words.copyWithin(2 * start, 2 * end, 2 * samples.length);
  samples.length -= end - start;
  samples.histograms?.splice(start, end - start);
  // The hint spoke of a sample that is gone.
  const next = samples.histograms?.[start];
  if (next?.resetHint === "not_reset" && start > from) {
    samples.histograms![start] = { ...next, resetHint: "unknown" };
  }
}

export function keepInterval(samples: Samples, [minMs, maxMs]: Interval, from = 0): void {
  removeInterval(samples, [maxMs + 1, Infinity], from);
  removeInterval(samples, [-Infinity, minMs - 1], from);
}

const spare = new Samples();

/** Merges the samples after the first `middle` into those. Of two at one time, the earlier in the buffer stays. */
export function mergeRuns(samples: Samples, middle: number): void {
  const { times, length } = samples;
  if (middle === 0 || middle === length || times[middle - 1]! < times[middle]!) return;
  spare.clear();
  for (let i = 0, j = middle; i < middle || j < length;) {
    if (i < middle && j < length && times[i] === times[j]) j++;
    else {copySample(
        samples,
        j === length || (i < middle && times[i]! < times[j]!) ? i++ : j++,
        spare,
      );}
  }
  samples.clear();
  for (let i = 0; i < spare.length; i++) copySample(spare, i, samples);
  samples.histograms &&= samples.histograms.map((one) =>
    one?.resetHint === "not_reset" ? { ...one, resetHint: "unknown" } : one
  );
}
