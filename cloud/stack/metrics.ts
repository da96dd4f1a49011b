/**
 * Counts and latencies of the stack's requests: totals in a registry, which `/metrics` exports, and an
 * exponential histogram for each of the last seconds, from which the console reads percentiles.
 *
 * @module
 */
import { checkOptions } from "../../_internal/options.ts";
import { systemClock } from "../../_internal/time.ts";
import type { Middleware } from "../../web/context.ts";
import { ExponentialHistogram, Metrics } from "../../web/telemetry/mod.ts";

/** A request that was answered. */
export interface RequestRecord {
  /** Counts up from 1. */
  readonly sequence: number;
  /** When it was answered, in epoch milliseconds. */
  readonly timeMs: number;
  /** The service that answered. */
  readonly service: string;
  /** The method. */
  readonly method: string;
  /** The raw path without the query, cut to 200 characters. */
  readonly path: string;
  /** The status. */
  readonly status: number;
  /** Time until the answer's head was ready, in milliseconds. */
  readonly durationMs: number;
}

/** One second. */
export interface SecondSummary {
  /** Requests and commands answered. */
  readonly requests: number;
  /** Answers of status 500 and above. */
  readonly errors: number;
  /** Median latency in milliseconds; undefined when there were no requests. */
  readonly p50: number | undefined;
  /** 90th percentile. */
  readonly p90: number | undefined;
  /** 99th percentile. */
  readonly p99: number | undefined;
}

/** A summary of the measurements so far. */
export interface MetricsSummary {
  /** Requests and commands since the start. */
  readonly totalRequests: number;
  /** Answers of status 500 and above since the start. */
  readonly totalErrors: number;
  /** The last full second, and percentiles over the whole window. */
  readonly window: SecondSummary;
  /** Requests each second over the window, on average. */
  readonly requestsPerSecond: number;
}

/** Options of {@linkcode RequestMetrics}. */
export interface RequestMetricsOptions {
  /**
   * Seconds that are kept.
   *
   * @default {60}
   */
  windowSeconds?: number;
  /**
   * Requests that are kept.
   *
   * @default {100}
   */
  recentLimit?: number;
  /** A monotonic clock in milliseconds; `performance.now` unless given. */
  now?: () => number;
}

/** Latencies are clamped to this range, which keeps percentiles within five percent. */
const SHORTEST_MS = 0.01;
const LONGEST_MS = 160_000;
const MAX_BUCKETS = 200;
const MAX_PATH = 200;

/** The requests of one second since the start. */
interface Second {
  readonly number: number;
  readonly latencies: ExponentialHistogram;
  errors: number;
  /** Commands of other protocols than HTTP, which have no latencies. */
  commands: number;
}

/**
 * Measures HTTP requests: as middleware of an `App`, or by {@linkcode RequestMetrics.record}.
 *
 * Memory is bounded: a histogram of 200 buckets for each second of the window, and the last requests.
 * Recording is O(1).
 *
 * @example
 * ```ts
 * import { RequestMetrics } from "@groundwork/std/cloud";
 * import { App } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const metrics = new RequestMetrics();
 * const app = new App();
 * app.use(metrics.middleware("shop"));
 * app.get("/", (c) => c.text("hello"));
 * await app.request("/");
 * assertEquals(metrics.summary().totalRequests, 1);
 * assertEquals(metrics.recent()[0]?.path, "/");
 * ```
 */
export class RequestMetrics {
  /** The registry that `/metrics` exports. Services may register metrics of their own in it. */
  readonly registry: Metrics = new Metrics();
  readonly #requests = this.registry.counter("groundwork_http_requests_total", {
    help: "HTTP requests by service and status.",
    labels: ["service", "status"],
  });
  readonly #durations = this.registry.histogram("groundwork_http_request_duration_seconds", {
    help: "Time until the response began.",
    labels: ["service"],
    buckets: [0.001, 0.005, 0.025, 0.1, 0.5, 2.5, 10],
  });
  readonly #commands = this.registry.counter("groundwork_client_commands_total", {
    help: "Commands and statements of clients, by service.",
    labels: ["service"],
  });
  readonly #windowSeconds: number;
  readonly #recentLimit: number;
  readonly #now: () => number;
  readonly #startMs: number;
  /** One slot a second, one more than the window for the second that runs. */
  readonly #seconds: Second[] = [];
  readonly #recent: RequestRecord[] = [];
  #sequence = 0;
  #totalCommands = 0;
  #totalErrors = 0;

  /** Starts measuring. */
  constructor(options: RequestMetricsOptions = {}) {
    options = checkOptions("RequestMetrics", options, {
      windowSeconds: "positive",
      recentLimit: "nonNegative",
      now: "function",
    });
    this.#windowSeconds = options.windowSeconds ?? 60;
    this.#recentLimit = options.recentLimit ?? 100;
    this.#now = options.now ?? (() => systemClock.monotonic());
    this.#startMs = this.#now();
  }

  /** Seconds that are kept. */
  get windowSeconds(): number {
    return this.#windowSeconds;
  }

  /** Full seconds since the start. */
  get uptimeSeconds(): number {
    return Math.floor((this.#now() - this.#startMs) / 1000);
  }

  /** The number of the last request. */
  get sequence(): number {
    return this.#sequence;
  }

  /** Counts a request that was answered now. */
  record(request: Omit<RequestRecord, "sequence" | "timeMs">): void {
    const { service, path, status, durationMs } = request;
    this.recordOwn(request);
    const second = this.#currentSecond();
    second.latencies.observe(Math.min(Math.max(durationMs, SHORTEST_MS), LONGEST_MS));
    if (status >= 500) {
      second.errors++;
      this.#totalErrors++;
    }
    this.#sequence++;
    const entry: RequestRecord = {
      sequence: this.#sequence,
      timeMs: systemClock.now(),
      service,
      method: request.method,
      path: path.length > MAX_PATH ? path.slice(0, MAX_PATH - 1) + "…" : path,
      status,
      durationMs,
    };
    this.#recent[(this.#sequence - 1) % this.#recentLimit] = entry;
  }

  /** Counts a request in the registry only: the stack has caused it, so it is not traffic. */
  recordOwn(request: Omit<RequestRecord, "sequence" | "timeMs">): void {
    const { service, status, durationMs } = request;
    this.#requests.labels({ service, status: `${Math.floor(status / 100)}xx` }).inc();
    this.#durations.labels({ service }).observe(durationMs / 1_000);
  }

  /** Counts commands of a protocol other than HTTP. They add to rates and totals, not to latencies. */
  countCommands(service: string, count: number): void {
    this.#commands.labels({ service }).inc(count);
    this.#currentSecond().commands += count;
    this.#totalCommands += count;
  }

  /** Middleware that records each request as answered by `service`. */
  middleware(service: string): Middleware {
    return async (c, next) => {
      const start = this.#now();
      let status = 500;
      try {
        await next();
        status = c.res.status;
      } finally {
        const durationMs = this.#now() - start;
        this.record({ service, method: c.method, path: c.path, status, durationMs });
      }
    };
  }

  /** The requests after number `sequence` that are still kept, oldest first. */
  recent(sequence = 0): RequestRecord[] {
    const first = Math.max(sequence, this.#sequence - this.#recentLimit) + 1;
    const records: RequestRecord[] = [];
    for (let number = first; number <= this.#sequence; number++) {
      records.push(this.#recent[(number - 1) % this.#recentLimit]!);
    }
    return records;
  }

  /** The last `count` full seconds, oldest first; seconds before the start are empty. */
  series(count: number = this.#windowSeconds): SecondSummary[] {
    const current = this.uptimeSeconds;
    const seconds: SecondSummary[] = [];
    for (let second = current - Math.min(count, this.#windowSeconds); second < current; second++) {
      seconds.push(this.#summarize([second]));
    }
    return seconds;
  }

  /** Totals, and the window as one. */
  summary(): MetricsSummary {
    const current = this.uptimeSeconds;
    const seconds: number[] = [];
    for (let second = current - this.#windowSeconds + 1; second <= current; second++) {
      seconds.push(second);
    }
    const window = this.#summarize(seconds);
    const elapsed = Math.min(this.#windowSeconds, Math.max(1, current + 1));
    return {
      totalRequests: this.#sequence + this.#totalCommands,
      totalErrors: this.#totalErrors,
      window,
      requestsPerSecond: window.requests / elapsed,
    };
  }

  #currentSecond(): Second {
    const number = this.uptimeSeconds;
    const slot = number % (this.#windowSeconds + 1);
    if (this.#seconds[slot]?.number !== number) {
      const latencies = new ExponentialHistogram(MAX_BUCKETS);
      this.#seconds[slot] = { number, errors: 0, commands: 0, latencies };
    }
    return this.#seconds[slot]!;
  }

  #summarize(numbers: readonly number[]): SecondSummary {
    const latencies = new ExponentialHistogram(MAX_BUCKETS);
    let errors = 0;
    let commands = 0;
    for (const number of numbers) {
      const second = this.#seconds[number % (this.#windowSeconds + 1)];
      if (second?.number !== number) continue;
      latencies.merge(second.latencies);
      errors += second.errors;
      commands += second.commands;
    }
    const [p50, p90, p99] = [0.5, 0.9, 0.99].map((share) => latencies.quantile(share));
    return { requests: latencies.count + commands, errors, p50, p90, p99 };
  }
}
