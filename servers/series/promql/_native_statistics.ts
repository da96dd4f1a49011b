/**
 * Estimates from native histograms. Observations are taken to be spread evenly on a bucket's own scale.
 * The formulas are Prometheus', from its manual ("Query functions") and promql/quantile.go.
 */
import type { HistogramBuckets, NativeHistogram } from "../histogram.ts";
import { type Bucket, isCustom, listBuckets } from "../histogram_buckets.ts";
import type { Message } from "./_annotations.ts";
import { sumOver } from "./sums.ts";

/** A bucket with the bounds that its observations probably lie between. */
interface Stretch extends Bucket {
  readonly isLinear: boolean;
}

/**
 * The zero bucket ends at zero on a side without other buckets, and the first custom bucket starts
 * at zero unless it ends there or below.
 */
function stretchesOf(histogram: NativeHistogram): Stretch[] {
  const buckets = listBuckets(histogram), custom = isCustom(histogram);
  const hasNegative = buckets[0]?.side === "negative",
    hasPositive = buckets.at(-1)?.side === "positive";
  return buckets.map((bucket) => {
    let { lower, upper } = bucket;
    if (
      custom
        ? lower === -Infinity && upper > 0
        : bucket.side === "zero" && hasPositive && !hasNegative
    ) lower = 0;
    if (bucket.side === "zero" && hasNegative && !hasPositive) upper = 0;
    return { ...bucket, lower, upper, isLinear: custom || bucket.side === "zero" };
  });
}

/** The part of a bucket's observations that are below a value. An open bucket has them all at its infinite end. */
function partBelow({ lower, upper, isLinear }: Stretch, value: number): number {
  if (value <= lower) return 0;
  if (value >= upper || lower === -Infinity) return 1;
  return isLinear
    ? (value - lower) / (upper - lower)
    : Math.log2(value / lower) / Math.log2(upper / lower);
}

function middleOf(lower: number, upper: number, isLinear: boolean): number {
  return isLinear ? (lower + upper) / 2 : Math.sign(upper) * Math.sqrt(lower * upper);
}

function countIn(buckets: readonly Bucket[]): number {
  return buckets.reduce((sum, { count }) => sum + count, 0);
}

/** The inverse of {@linkcode partBelow}. An open bucket has only its finite bound to offer. */
function valueAt({ lower, upper, isLinear }: Stretch, part: number): number {
  if (lower === -Infinity) return upper;
  if (upper === Infinity) return lower;
  return isLinear ? lower + (upper - lower) * part : lower * (upper / lower) ** part;
}

/** The bucket that holds a quantile, or else the last one, and the part of it below the quantile. */
function locate(
  buckets: readonly Stretch[],
  quantile: number,
  { count, sum }: NativeHistogram,
): [bucket: Stretch | undefined, part: number] {
  // A rank between two buckets belongs to the outer one, so the upper half is counted from the top.
  // That takes a known top, which observations of NaN don't have.
  const isFromTop = quantile >= 0.5 && !Number.isNaN(sum);
  const ordered = isFromTop ? buckets.toReversed() : buckets;
  const rank = (isFromTop ? 1 - quantile : quantile) * count;

  let passed = 0;
  for (const bucket of ordered) {
    const within = rank - passed;
    passed += bucket.count;
    if (passed >= rank) {
      return [bucket, (isFromTop ? bucket.count - within : within) / bucket.count];
    }
  }
  return [ordered.at(-1), 1];
}

export function nativeQuantile(
  quantile: number,
  histogram: NativeHistogram,
  note: (message: Message) => void,
): number {
  if (quantile < 0 || quantile > 1) return quantile * Infinity;
  if (histogram.count === 0 || Number.isNaN(quantile)) return NaN;

  const buckets = stretchesOf(histogram).filter(({ count }) => count !== 0);
  const [bucket, part] = locate(buckets, quantile, histogram);
  const estimate = bucket && valueAt(bucket, part);

  // Observations of NaN are in no bucket and rank above all others. An open bucket ignores them.
  const isOpen = bucket !== undefined && bucket.upper - bucket.lower === Infinity;
  const numbers = Number.isNaN(histogram.sum) ? countIn(buckets) : histogram.count;
  if (isOpen || numbers >= histogram.count) return estimate ?? 0;

  const isAmongNumbers = quantile * histogram.count <= numbers;
  const result = isAmongNumbers ? "skewed higher" : "NaN";
  note(`info: input to histogram_quantile has NaN observations, result is ${result}`);
  return isAmongNumbers ? estimate ?? NaN : NaN;
}

export function nativeFraction(
  from: number,
  to: number,
  histogram: NativeHistogram,
  note: (message: Message) => void,
): number {
  if (histogram.count === 0 || Number.isNaN(from) || Number.isNaN(to)) return NaN;
  if (from >= to) return 0;
  const buckets = stretchesOf(histogram);
  const numbers = Number.isNaN(histogram.sum) ? countIn(buckets) : histogram.count;
  if (numbers < histogram.count) {
    note(
      "info: input to histogram_fraction has NaN observations, which are excluded from all fractions",
    );
  }
  const rankOf = (value: number) =>
    buckets.every(({ lower, upper }) => upper <= value && lower < value) ? numbers : Math.min(
      numbers,
      buckets.reduce((sum, bucket) => sum + bucket.count * partBelow(bucket, value), 0),
    );
  return (rankOf(to) - rankOf(from)) / histogram.count;
}

export function nativeVariance(histogram: NativeHistogram): number {
  const buckets = listBuckets(histogram), mean = histogram.sum / histogram.count;
  return sumOver(0, buckets.length, (i) => {
    const { lower, upper, count, side } = buckets[i]!;
    return count * (middleOf(lower, upper, isCustom(histogram) || side === "zero") - mean) ** 2;
  }) / histogram.count;
}

/** Keeps the observations below a limit, or those above it. The sum is estimated from what remains. */
export function trim(
  histogram: NativeHistogram,
  limit: number,
  keepsBelow: boolean,
): NativeHistogram {
  const buckets = stretchesOf(histogram);
  const kept = buckets.map((bucket) => {
    // Prometheus keeps nothing of the first custom bucket above a limit that it cannot place in it.
    const isUnplaced = !keepsBelow && isCustom(histogram) && bucket.index === 0 &&
      limit > -Infinity &&
      (limit < 0 || bucket.upper === Infinity);
    const part = isUnplaced ? 1 : partBelow(bucket, limit),
      count = bucket.count * (keepsBelow ? part : 1 - part);
    const lower = keepsBelow ? bucket.lower : Math.max(bucket.lower, limit);
    const upper = keepsBelow ? Math.min(bucket.upper, limit) : bucket.upper;
    const middle = lower === -Infinity
      ? upper
      : upper === Infinity
      ? lower
      : middleOf(lower, upper, bucket.isLinear);
    return { ...bucket, count, middle };
  }).filter(({ count }) => count !== 0);
  if (kept.length === buckets.length && kept.every(({ count }, i) => count === buckets[i]!.count)) {
    return histogram;
  }
  const on = (side: Bucket["side"]) => kept.filter((bucket) => bucket.side === side);
  const pack = (list: Bucket[]): HistogramBuckets => ({
    indexes: list.map(({ index }) => index),
    counts: list.map(({ count }) => count),
  });
  return {
    ...histogram,
    count: countIn(kept),
    sum: kept.reduce((sum, { count, middle }) => sum + count * middle, 0),
    zeroCount: countIn(on("zero")),
    positive: pack(on("positive")),
    negative: pack(on("negative").reverse()),
  };
}
