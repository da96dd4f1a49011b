import type { NativeHistogram } from "./histogram.ts";

/** The two halves of the NaN with which Prometheus marks the end of a series. */
export const STALE_HIGH = 0x7ff0_0000, STALE_LOW = 2;

/**
 * The samples of one series in the order of time, in buffers that are used again for the next.
 * A NaN may lose its payload as a JavaScript number, so whatever must keep it copies `words`.
 */
export class Samples {
  length = 0;
  /** Milliseconds since 1970. */
  times: Float64Array<ArrayBuffer>;
  values: Float64Array<ArrayBuffer>;
  /** The bits of `values`: the low half of value `i` is at `2 * i`, the high half after it. */
  words: Int32Array<ArrayBuffer>;
  /** Absent while all samples are floats. A stale histogram is a stale float here. */
  histograms: (NativeHistogram | undefined)[] | undefined;

  constructor(capacity = 128) {
    this.times = new Float64Array(capacity);
    this.values = new Float64Array(capacity);
    this.words = new Int32Array(this.values.buffer);
  }

  clear(): void {
    this.length = 0;
    this.histograms = undefined;
  }

  /** Makes room for more samples, which may replace the arrays. */
  reserve(extra: number): void {
    if (this.length + extra <= this.times.length) return;
    const { times, words } = this, capacity = Math.max(this.length + extra, 2 * times.length);
    this.times = new Float64Array(capacity);
    this.values = new Float64Array(capacity);
    this.words = new Int32Array(this.values.buffer);
    this.times.set(times);
    this.words.set(words);
  }

  push(timeMs: number, value: number | NativeHistogram): void {
    this.reserve(1);
    if (typeof value !== "number") (this.histograms ??= [])[this.length] = value;
    this.times[this.length] = timeMs;
    this.values[this.length++] = typeof value === "number" ? value : 0;
  }

  /** Adds a float by its bits. */
  pushBits(timeMs: number, high: number, low: number): void {
    this.reserve(1);
    this.words[2 * this.length] = low;
    this.words[2 * this.length + 1] = high;
    this.times[this.length++] = timeMs;
  }

  pushStale(timeMs: number): void {
    this.pushBits(timeMs, STALE_HIGH, STALE_LOW);
  }

  isStale(index: number): boolean {
    return this.words[2 * index + 1] === STALE_HIGH && this.words[2 * index] === STALE_LOW;
  }
}

/** A time in the APIs of Prometheus and Alertmanager. Go's zero time stands for "never". */
export function formatApiTime(timeMs: number | undefined): string {
  return timeMs === undefined ? "0001-01-01T00:00:00Z" : new Date(timeMs).toISOString();
}
