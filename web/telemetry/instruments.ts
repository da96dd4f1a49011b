import { callerClock } from "../../_internal/time.ts";
import type { Exemplar, HistogramPoint, NumberPoint, SpanIds } from "./metric_types.ts";

function exemplarOf({ traceId, spanId }: SpanIds, value: number): Exemplar {
  return { traceId, spanId, value, timeMs: callerClock.now() };
}

/** One `NaN` or string would spoil a sum for the life of the process. */
export function checkFinite(value: number): void {
  if (!Number.isFinite(value)) throw new RangeError(`Cannot record ${value}: not a finite number`);
}

/**
 * A number that only grows; see {@linkcode Metrics.counter}.
 *
 * @see {@linkcode Metrics} for an example.
 *
 * @category Metrics, tracing and logs
 */
export class Counter {
  #value = 0;
  #exemplar: Exemplar | undefined;

  /**
   * Adds to the counter. A span becomes its exemplar.
   *
   * @throws {RangeError} If the amount is negative or not a finite number.
   */
  inc(amount = 1, span?: SpanIds): void {
    checkFinite(amount);
    if (amount < 0) throw new RangeError(`Cannot add ${amount} to a counter: it only grows`);
    this.#value += amount;
    if (span !== undefined) this.#exemplar = exemplarOf(span, amount);
  }

  /** Returns the current state. */
  snapshot(): NumberPoint {
    return { value: this.#value, exemplar: this.#exemplar };
  }
}

/**
 * A number that goes up and down; see {@linkcode Metrics.gauge}.
 *
 * @example
 * ```ts
 * import { Gauge, Metrics } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const metrics = new Metrics();
 * const queued: Gauge = metrics.gauge("jobs_queued", { help: "Jobs that wait." });
 * queued.set(5);
 * queued.dec();
 * assertEquals(queued.snapshot().value, 4);
 * ```
 *
 * @category Metrics, tracing and logs
 */
export class Gauge {
  #value = 0;

  /**
   * Sets the value, which may be infinite or `NaN`.
   *
   * @throws {TypeError} If it is not a number.
   */
  set(value: number): void {
    if (typeof value !== "number") throw new TypeError(`Cannot set a gauge to a ${typeof value}`);
    this.#value = value;
  }

  /**
   * Adds to the value.
   *
   * @throws {RangeError} If the amount is not a finite number.
   */
  inc(amount = 1): void {
    checkFinite(amount);
    this.#value += amount;
  }

  /** Subtracts from the value; see {@linkcode Gauge.inc}. */
  dec(amount = 1): void {
    this.inc(-amount);
  }

  /** Returns the current state. */
  snapshot(): NumberPoint {
    return { value: this.#value };
  }
}

/**
 * A distribution over fixed buckets; see {@linkcode Metrics.histogram}.
 *
 * @example
 * ```ts
 * import { Histogram, Metrics } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const metrics = new Metrics();
 * const seconds: Histogram = metrics.histogram("job_seconds", {
 *   help: "Time per job.",
 *   buckets: [1, 10],
 * });
 * seconds.observe(0.5);
 * seconds.observe(4);
 * assertEquals(seconds.snapshot().sum, 4.5);
 * ```
 *
 * @category Metrics, tracing and logs
 */
export class Histogram {
  readonly #bounds: readonly number[];
  readonly #counts: Float64Array;
  readonly #exemplars: (Exemplar | undefined)[] = [];
  #sum = 0;

  /**
   * Makes an empty histogram with these inclusive upper bounds.
   *
   * @throws {RangeError} If they are not finite and strictly ascending.
   */
  constructor(bounds: readonly number[]) {
    if (
      !bounds.every((bound, i) => Number.isFinite(bound) && (i === 0 || bound > bounds[i - 1]!))
    ) {
      throw new RangeError(`Cannot use the buckets ${bounds}: they must be finite and ascending`);
    }
    this.#bounds = [...bounds];
    this.#counts = new Float64Array(bounds.length + 1);
  }

  /**
   * Counts a value. A span becomes the exemplar of its bucket.
   *
   * @throws {RangeError} If the value is not a finite number.
   */
  observe(value: number, span?: SpanIds): void {
    checkFinite(value);
    const bounds = this.#bounds;
    let bucket = 0;
    while (bucket < bounds.length && value > bounds[bucket]!) bucket++;
    this.#counts[bucket]!++;
    this.#sum += value;
    if (span !== undefined) this.#exemplars[bucket] = exemplarOf(span, value);
  }

  /** Starts a timer. The returned function observes the seconds since then. */
  startTimer(): () => void {
    const startMs = callerClock.monotonic();
    return () => this.observe((callerClock.monotonic() - startMs) / 1_000);
  }

  /** Returns the current state. */
  snapshot(): HistogramPoint {
    const counts = [...this.#counts];
    const count = counts.reduce((sum, each) => sum + each);
    return { count, sum: this.#sum, bounds: this.#bounds, counts, exemplars: [...this.#exemplars] };
  }
}
