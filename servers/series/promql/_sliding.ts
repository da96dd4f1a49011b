/**
 * Statistics of a window's floats that follow it as it moves, at a constant cost for each sample.
 *
 * Nothing is ever subtracted, so an infinity or a huge value leaves no trace once it has passed: the
 * window's older part has a result from each of its samples on, and the newer part a running one.
 */
import type { Window } from "./_window.ts";
import { lostInSum } from "./sums.ts";

export function slidingSum(): (window: Window) => number {
  const suffixSums: number[] = [], suffixLosses: number[] = [];
  let middle = 0, end = 0, sum = 0, lost = 0;
  return ({ from, to, floats: { values } }) => {
    if (from >= middle) {
      sum = lost = 0;
      for (let i = to - 1; i >= from; i--) {
        suffixLosses[to - 1 - i] = lost += lostInSum(sum, values[i]!);
        suffixSums[to - 1 - i] = sum += values[i]!;
      }
      middle = end = to;
      sum = lost = 0;
    }
    for (; end < to; end++) {
      lost += lostInSum(sum, values[end]!);
      sum += values[end]!;
    }
    const older = suffixSums[middle - 1 - from]!;
    return older + sum + (lostInSum(older, sum) + suffixLosses[middle - 1 - from]! + lost);
  };
}

/** The means of some samples' times and values, and the sums of the products of their distances from those. */
export interface Moments {
  readonly count: number;
  readonly timeMs: number;
  readonly value: number;
  readonly timeTime: number;
  readonly timeValue: number;
  readonly valueValue: number;
}

/** After Chan, Golub and LeVeque, "Algorithms for computing the sample variance" (1983). */
function join(a: Moments | undefined, b: Moments): Moments {
  if (!a) return b;
  const count = a.count + b.count, share = b.count / count, weight = a.count * share;
  const time = b.timeMs - a.timeMs, value = b.value - a.value;
  return {
    count,
    timeMs: a.timeMs + time * share,
    value: a.value + value * share,
    timeTime: a.timeTime + b.timeTime + time * time * weight,
    timeValue: a.timeValue + b.timeValue + time * value * weight,
    valueValue: a.valueValue + b.valueValue + value * value * weight,
  };
}

/** The mean time and value of the result count from those of the sample `origin`, which keeps them precise. */
export function slidingMoments(
  { floats: { times, values } }: Window,
): (window: Window) => Moments & { origin: number } {
  const suffixes: Moments[] = [];
  let middle = 0, end = 0, newer: Moments | undefined;
  // The last of the older part stays in the window for as long as that part is used.
  const at = (i: number): Moments => {
    const value = values[i]! - values[middle - 1]!, timeMs = times[i]! - times[middle - 1]!;
    return { count: 1, timeMs, value, timeTime: 0, timeValue: 0, valueValue: value - value };
  };
  return ({ from, to }) => {
    if (from >= middle) {
      middle = end = to;
      newer = undefined;
      for (let i = 0; i < to - from; i++) {
        suffixes[i] = join(i > 0 ? suffixes[i - 1] : undefined, at(to - 1 - i));
      }
    }
    for (; end < to; end++) newer = join(newer, at(end));
    return { ...join(newer, suffixes[middle - 1 - from]!), origin: middle - 1 };
  };
}

/** Moving more samples than this one by one costs more than sorting the window again. */
const MAX_MOVES = 64;

/** The window's floats in ascending order with NaN last, valid until the next call. */
export function slidingOrder(
  { floats: { values, length } }: Window,
): (window: Window) => Float64Array {
  const sorted = new Float64Array(length);
  let start = 0, end = 0;
  const placeOf = (value: number) => {
    let low = 0;
    for (let high = end - start; low < high;) {
      const middle = (low + high) >>> 1, other = sorted[middle]!;
      if (other < value || (Number.isNaN(value) && !Number.isNaN(other))) low = middle + 1;
      else high = middle;
    }
    return low;
  };
  return ({ from, to }) => {
    if (from >= end || from - start + to - end > MAX_MOVES) {
      sorted.set(values.subarray(start = from, end = to));
      return sorted.subarray(0, to - from).sort();
    }
    for (; start < from; start++) {
      const place = placeOf(values[start]!);
      sorted.copyWithin(place, place + 1, end - start);
    }
    for (; end < to; end++) {
      const place = placeOf(values[end]!);
      sorted.copyWithin(place + 1, place, end - start)[place] = values[end]!;
    }
    return sorted.subarray(0, to - from);
  };
}
