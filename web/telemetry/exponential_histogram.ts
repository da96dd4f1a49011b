import { whole } from "../_options.ts";
import { checkValue } from "../../_internal/options.ts";
import { checkFinite } from "./instruments.ts";
import type { BucketRange, ExponentialPoint } from "./metric_types.ts";

/** The finest scale at which the index of every double fits 32 bits. */
const MAX_SCALE = 20;

/** The buckets of one sign. */
class Buckets {
  counts = new Map<number, number>();
  first = Infinity;
  last = -Infinity;

  add(index: number, count: number): void {
    this.counts.set(index, (this.counts.get(index) ?? 0) + count);
    this.first = Math.min(this.first, index);
    this.last = Math.max(this.last, index);
  }

  addRange({ offset, counts }: BucketRange): void {
    for (const [i, count] of counts.entries()) if (count > 0) this.add(offset + i, count);
  }

  /** Adds buckets whose scale is finer by `shift`. */
  merge(other: Buckets, shift: number): this {
    for (const [index, count] of other.counts) this.add(index >> shift, count);
    return this;
  }

  toRange(): BucketRange {
    const counts: number[] = [];
    for (let i = this.first; i <= this.last; i++) counts.push(this.counts.get(i) ?? 0);
    return { offset: counts.length === 0 ? 0 : this.first, counts };
  }
}

/**
 * A distribution that needs no bounds: OpenTelemetry's base-2 exponential histogram. It halves its
 * resolution whenever the values span more than `maxBuckets`, so that 160 buckets cover 1 ms to
 * 100 s with an error below 5 percent.
 *
 * @example
 * ```ts
 * import { ExponentialHistogram } from "@groundwork/std/web";
 * import { assertAlmostEquals } from "@std/assert";
 *
 * const latencies = new ExponentialHistogram();
 * for (let ms = 1; ms <= 100; ms++) latencies.observe(ms);
 * assertAlmostEquals(latencies.quantile(0.9)!, 90, 2);
 * ```
 *
 * @category Metrics, tracing and logs
 */
export class ExponentialHistogram {
  readonly #maxBuckets: number;
  #positive = new Buckets();
  #negative = new Buckets();
  #scale = MAX_SCALE;
  #zeroCount = 0;
  #count = 0;
  #sum = 0;

  /**
   * Makes an empty histogram with at most `maxBuckets` for each sign.
   *
   * @throws {RangeError} If that is not an integer of at least 4.
   */
  constructor(maxBuckets = 160) {
    this.#maxBuckets = checkValue("ExponentialHistogram", "maxBuckets", maxBuckets, whole(4));
  }

  /** Makes a histogram from the result of {@linkcode snapshot}, such as one that another process has sent. */
  static from(point: ExponentialPoint): ExponentialHistogram {
    const histogram = new ExponentialHistogram();
    histogram.#positive.addRange(point.positive);
    histogram.#negative.addRange(point.negative);
    histogram.#scale = point.scale;
    histogram.#zeroCount = point.zeroCount;
    histogram.#count = point.count;
    histogram.#sum = point.sum;
    histogram.#fit();
    return histogram;
  }

  /** The number of observations. */
  get count(): number {
    return this.#count;
  }

  /**
   * Counts a value.
   *
   * @throws {RangeError} If it is not a finite number.
   */
  observe(value: number): void {
    checkFinite(value);
    this.#count++;
    this.#sum += value;
    if (value === 0) return void this.#zeroCount++;
    const index = Math.ceil(Math.log2(Math.abs(value)) * 2 ** this.#scale) - 1;
    (value > 0 ? this.#positive : this.#negative).add(index, 1);
    this.#fit();
  }

  /** Adds the observations of another histogram. */
  merge(other: ExponentialHistogram): void {
    if (other.#scale < this.#scale) this.#coarsen(this.#scale - other.#scale);
    this.#positive.merge(other.#positive, other.#scale - this.#scale);
    this.#negative.merge(other.#negative, other.#scale - this.#scale);
    this.#zeroCount += other.#zeroCount;
    this.#count += other.#count;
    this.#sum += other.#sum;
    this.#fit();
  }

  /** Estimates the value below which a share (0 to 1) of the observations lie; `undefined` if empty. */
  quantile(share: number): number | undefined {
    const middles = ({ counts }: Buckets, sign: number) =>
      [...counts].map(([i, count]) => ({
        value: sign * 2 ** ((i + 0.5) / 2 ** this.#scale),
        count,
      }));
    const buckets = [
      ...middles(this.#negative, -1),
      { value: 0, count: this.#zeroCount },
      ...middles(this.#positive, 1),
    ].sort((a, b) => a.value - b.value);
    let rank = Math.max(1, Math.ceil(this.#count * share));
    return buckets.find(({ count }) => (rank -= count) <= 0)?.value;
  }

  /** Returns the current state. */
  snapshot(): ExponentialPoint {
    return {
      count: this.#count,
      sum: this.#sum,
      scale: this.#scale,
      zeroCount: this.#zeroCount,
      positive: this.#positive.toRange(),
      negative: this.#negative.toRange(),
    };
  }

  #fit(): void {
    const isTooWide = ({ first, last }: Buckets) => last - first >= this.#maxBuckets;
    while (isTooWide(this.#positive) || isTooWide(this.#negative)) this.#coarsen(1);
  }

  #coarsen(shift: number): void {
    this.#positive = new Buckets().merge(this.#positive, shift);
    this.#negative = new Buckets().merge(this.#negative, shift);
    this.#scale -= shift;
  }
}
