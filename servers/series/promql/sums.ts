/** Sums, means and quantiles that lose as little precision as Prometheus' do. */
import type { Span } from "../../../parser/mod.ts";
import type { NativeHistogram } from "../histogram.ts";
import { isCustom } from "../histogram_buckets.ts";
import { add, combine, divide } from "../histogram_math.ts";
import type { LabelList } from "../labels.ts";
import { type Annotations, MIXED_SCHEMAS } from "./_annotations.ts";

/** The part of `a + b` that rounding loses (Neumaier's summation). */
export function lostInSum(a: number, b: number): number {
  const sum = a + b;
  if (!Number.isFinite(sum)) return 0;
  return Math.abs(a) >= Math.abs(b) ? a - sum + b : b - sum + a;
}

/** The sum of `term(i)` for each `i` from `from` up to `to`. */
export function sumOver(from: number, to: number, term: (index: number) => number): number {
  let sum = 0, lost = 0;
  for (let i = from; i < to; i++) {
    const value = term(i);
    lost += lostInSum(sum, value);
    sum += value;
  }
  return sum + lost;
}

/** Scaling terms by this power of two is exact, and keeps their sum from overflowing. */
export const SHRINK = 2 ** -64;

export function meanOf(values: Float64Array, from: number, to: number): number {
  const mean = sumOver(from, to, (i) => values[i]!) / (to - from);
  if (Number.isFinite(mean)) return mean;
  return sumOver(from, to, (i) => values[i]! * SHRINK) / (to - from) / SHRINK;
}

/**
 * Interpolates between the nearest ranks, with NaN as the least value, by the formula of Prometheus'
 * promql/quantile.go. `values` are sorted, with NaN last.
 */
export function quantileOf(quantile: number, values: Float64Array): number {
  if (!(quantile >= 0 && quantile <= 1)) return quantile * Infinity;
  const { length } = values;
  let numbers = length;
  while (numbers > 0 && Number.isNaN(values[numbers - 1])) numbers--;
  const at = (rank: number) => values[(Math.min(rank, length - 1) + numbers) % length]!;
  const rank = quantile * (length - 1), below = Math.floor(rank), weight = rank - below;
  return at(below) * (1 - weight) + at(below + 1) * weight;
}

function addAll(histograms: readonly NativeHistogram[]): NativeHistogram {
  let sum = histograms[0]!, lost: NativeHistogram | undefined;
  for (const histogram of histograms.slice(1)) {
    const error = combine(sum, histogram, lostInSum);
    lost = lost ? add(lost, error) : error;
    sum = add(sum, histogram);
  }
  return lost ? add(sum, lost) : sum;
}

/** The sum or the mean of at least one histogram, unless their kinds of buckets differ. */
export function totalOfHistograms(
  histograms: readonly NativeHistogram[],
  isMean: boolean,
  place: { annotations: Annotations; labels: LabelList; at: Span },
): NativeHistogram | undefined {
  const { annotations, labels, at } = place, first = histograms[0]!;
  if (histograms.some((other) => isCustom(other) !== isCustom(first))) {
    return annotations.about(MIXED_SCHEMAS, labels, at);
  }
  annotations.checkHints(histograms.map(({ resetHint }) => resetHint), "aggregation", at);
  for (const other of histograms) annotations.checkBounds(first, other, "aggregation", at);
  const sum = addAll(histograms);
  if (!isMean) return sum;
  const numbers = [
    sum.sum,
    sum.count,
    sum.zeroCount,
    ...sum.positive.counts,
    ...sum.negative.counts,
  ];
  if (numbers.every(Number.isFinite)) return divide(sum, histograms.length);
  return addAll(histograms.map((histogram) => divide(histogram, histograms.length)));
}
