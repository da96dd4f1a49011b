import { checkOptions } from "../_internal/options.ts";
import { callerClock } from "../_internal/time.ts";
import { OUTLIER_RULES } from "./balancing/balance_options.ts";

/**
 * Options of outlier ejection, which leaves out endpoints that fail more often than the others.
 *
 * @category Balancing and discovery
 */
export interface OutlierEjectionOptions {
  /** How often the endpoints are compared, in milliseconds. @default {10000} */
  intervalMs?: number;
  /** Calls that an endpoint needs within an interval to be judged. @default {20} */
  minCalls?: number;
  /**
   * How much worse than the mean an endpoint may be: 0.2 means a failure rate that is 20 percentage
   * points higher.
   *
   * @default {0.2}
   */
  margin?: number;
  /** How long an endpoint is left out, in milliseconds; longer each time in a row. @default {30000} */
  ejectionMs?: number;
  /** The largest fraction of the endpoints that may be left out. @default {0.3} */
  maxPart?: number;
  /** A monotonic clock in milliseconds. @default {performance.now} */
  now?: () => number;
}

interface Record {
  calls: number;
  failures: number;
  untilMs: number;
  times: number;
}

/**
 * Leaves out endpoints whose calls fail clearly more often than those of the others, for a while. Where all fail alike, the fault is
 * elsewhere, and none is left out.
 */
export class OutlierEjection {
  readonly #options: Required<OutlierEjectionOptions>;
  readonly #records = new Map<string, Record>();
  #comparedMs: number;

  /** Makes a detector with no recorded calls. */
  constructor(options: OutlierEjectionOptions = {}) {
    const {
      intervalMs = 10_000,
      minCalls = 20,
      margin = 0.2,
      ejectionMs = 30_000,
      maxPart = 0.3,
      now = callerClock.monotonic,
    } = checkOptions("OutlierEjection", options, OUTLIER_RULES);
    this.#options = { intervalMs, minCalls, margin, ejectionMs, maxPart, now };
    this.#comparedMs = this.#options.now();
  }

  /** Counts a call to an endpoint. */
  add(url: string, failed: boolean): void {
    let record = this.#records.get(url);
    if (record === undefined) {
      this.#records.set(url, record = { calls: 0, failures: 0, untilMs: 0, times: 0 });
    }
    record.calls++;
    if (failed) record.failures++;
    const now = this.#options.now();
    if (now - this.#comparedMs >= this.#options.intervalMs) this.#compare(now);
  }

  /** Whether an endpoint is left out now. */
  isEjected(url: string): boolean {
    const untilMs = this.#records.get(url)?.untilMs ?? 0;
    return untilMs > 0 && this.#options.now() < untilMs;
  }

  /** Forgets all endpoints other than these. */
  keep(urls: ReadonlySet<string>): void {
    for (const url of this.#records.keys()) if (!urls.has(url)) this.#records.delete(url);
  }

  #compare(now: number): void {
    this.#comparedMs = now;
    const { minCalls, margin, maxPart, ejectionMs } = this.#options;
    const judged = [...this.#records.values()].filter((record) => record.calls >= minCalls);
    const rate = (record: Record) => record.failures / record.calls;
    const mean = judged.reduce((sum, record) => sum + rate(record), 0) / Math.max(1, judged.length);
    let out = [...this.#records.values()].filter((record) => record.untilMs > now).length;
    // The worst go first, since not all may go.
    for (const record of judged.sort((a, b) => rate(b) - rate(a))) {
      if (rate(record) <= mean + margin) {
        record.times = Math.max(0, record.times - 1);
        continue;
      }
      // One may always go, or a service with three endpoints could eject none.
      if (maxPart === 0 || out > 0 && out + 1 > this.#records.size * maxPart) break;
      record.untilMs = now + ejectionMs * ++record.times;
      out++;
    }
    for (const record of this.#records.values()) record.calls = record.failures = 0;
  }
}
