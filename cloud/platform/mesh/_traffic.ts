/** The requests of one application that have entered the cluster at this node. */
import { systemClock } from "../../../_internal/time.ts";
import { ExponentialHistogram, type ExponentialPoint } from "../../../web/telemetry/mod.ts";

/** The ticks that make up "the last seconds". */
const RECENT_TICKS = 5;
const IN_FLIGHT_TICKS = 2;

/** An application's traffic at one node, as JSON. Durations are in seconds, to the end of the response. */
export interface Traffic {
  app: string;
  /** Responses since the start, by the first digit of their status. */
  responses: Record<string, number>;
  durations: ExponentialPoint;
  inFlight: number;
  /** The last seconds. */
  recent: { requestsPerSecond: number; errorsPerSecond: number; durations: ExponentialPoint };
}

/** The time between two ticks. */
class Period {
  readonly durations = new ExponentialHistogram();
  readonly responses = [0, 0, 0, 0, 0, 0];
  /** The sum of the times that requests have spent in flight. */
  busyMs = 0;
  lengthMs = 0;
}

function sumOf(periods: readonly Period[], read: (period: Period) => number): number {
  return periods.reduce((sum, period) => sum + read(period), 0);
}

export class TrafficMeter {
  readonly #total = new Period();
  readonly #recent: Period[] = [];
  #current = new Period();
  #active = 0;
  #changedMs = systemClock.monotonic();
  #tickedMs = this.#changedMs;

  #advance(change: number): number {
    const nowMs = systemClock.monotonic();
    this.#current.busyMs += this.#active * (nowMs - this.#changedMs);
    this.#active += change;
    return this.#changedMs = nowMs;
  }

  /** Counts a request as in flight, and returns the time. */
  begin(): number {
    return this.#advance(1);
  }

  end(startMs: number, status: number): void {
    this.#current.durations.observe((this.#advance(-1) - startMs) / 1_000);
    this.#current.responses[Math.floor(status / 100)]!++;
  }

  tick(): void {
    const period = this.#current, nowMs = this.#advance(0);
    period.lengthMs = nowMs - this.#tickedMs;
    this.#tickedMs = nowMs;
    this.#current = new Period();
    if (this.#recent.push(period) > RECENT_TICKS) this.#recent.shift();
    if (period.durations.count === 0) return;
    this.#total.durations.merge(period.durations);
    period.responses.forEach((count, digit) => this.#total.responses[digit]! += count);
  }

  get inFlight(): number {
    const periods = this.#recent.slice(-IN_FLIGHT_TICKS);
    return sumOf(periods, (each) => each.busyMs) / sumOf(periods, (each) => each.lengthMs) || 0;
  }

  /** Includes the period that is still open. */
  snapshot(app: string): Traffic {
    const current = this.#current, periods = [...this.#recent, current];
    const lengthMs = sumOf(this.#recent, (each) => each.lengthMs) + systemClock.monotonic() -
      this.#tickedMs;
    const rate = (read: (period: Period) => number) =>
      sumOf(periods, read) * 1_000 / Math.max(lengthMs, 1);
    const merged = (all: readonly Period[]) => {
      const histogram = new ExponentialHistogram();
      for (const { durations } of all) if (durations.count > 0) histogram.merge(durations);
      return histogram.snapshot();
    };
    return {
      app,
      responses: Object.fromEntries(
        [2, 3, 4, 5].map((
          digit,
        ) => [digit, this.#total.responses[digit]! + current.responses[digit]!]),
      ),
      durations: merged([this.#total, current]),
      inFlight: this.inFlight,
      recent: {
        requestsPerSecond: rate((each) => each.durations.count),
        errorsPerSecond: rate((each) => each.responses[5]!),
        durations: merged(periods),
      },
    };
  }
}
