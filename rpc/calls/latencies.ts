/**
 * The call counts and latencies of a method.
 *
 * @category Balancing and discovery
 */
export interface MethodStats {
  /** Calls that have ended. */
  calls: number;
  /** Of these, those that failed. */
  errors: number;
  /** Calls that run. */
  active: number;
  /** The mean time of a call, in milliseconds. */
  meanMs: number;
  /** The median latency, in milliseconds, within 20 %. */
  p50Ms: number;
  /** The 99th percentile of the latency, in milliseconds, within 20 %. */
  p99Ms: number;
}

/** Each step is 1.2 times the one before, from 1 µs on. */
const STEP = Math.log(1.2);
const BUCKETS = 128;

/** Counts calls and the time that they took. */
export class Latencies {
  calls = 0;
  errors = 0;
  active = 0;
  #sumMs = 0;
  readonly #buckets = new Uint32Array(BUCKETS);

  /** Counts a call that ended. */
  add(durationMs: number, failed: boolean): void {
    this.calls++;
    if (failed) this.errors++;
    this.#sumMs += durationMs;
    const step = durationMs <= 0.001 ? 0 : Math.ceil(Math.log(durationMs * 1_000) / STEP);
    this.#buckets[step < BUCKETS ? step : BUCKETS - 1]!++;
  }

  /** The time that a part of the calls did not pass. */
  quantileMs(part: number): number {
    let left = Math.ceil(this.calls * part);
    for (let step = 0; step < BUCKETS; step++) {
      left -= this.#buckets[step]!;
      if (left <= 0) return this.calls === 0 ? 0 : Math.exp(step * STEP) / 1_000;
    }
    return 0;
  }

  /** All figures. */
  stats(): MethodStats {
    const { calls, errors, active } = this;
    return {
      calls,
      errors,
      active,
      meanMs: calls === 0 ? 0 : this.#sumMs / calls,
      p50Ms: this.quantileMs(0.5),
      p99Ms: this.quantileMs(0.99),
    };
  }
}

/**
 * Counts of a running server.
 *
 * @category Server
 */
export interface RpcServerStats {
  /** Open connections. */
  connections: number;
  /** Calls that run. */
  active: number;
  /** Calls that have ended. */
  calls: number;
  /** Each method by its name, `Service.method`. */
  methods: Record<string, MethodStats>;
}
