import { isWorkerd } from "../../_internal/runtime.ts";
import { outsideTrace } from "../../_internal/trace/tracer.ts";
import { type Clock, sleep, systemClock, timeoutSignal } from "../../_internal/time.ts";
import { HEADERS, whole } from "../_options.ts";
import { checkOptions, either, type OptionRules } from "../../_internal/options.ts";
import { encodeMetrics, encodeSpans } from "./_otlp_json.ts";
import { type OtlpReply, postBatch } from "./_otlp_reply.ts";
import { retryDelayMs } from "../http_client/retry_delay.ts";
import { consoleLog, type Log, logEntry } from "../../_internal/log.ts";
import type { Metrics } from "./metrics.ts";
import type { Attributes, FinishedSpan, SpanExporter } from "../../_internal/trace/span.ts";

/** Its timers do not keep the process alive. */
const BACKGROUND: Clock = {
  ...systemClock,
  after: (delayMs, run) => systemClock.after(delayMs, run).unref(),
};

const RULES: OptionRules<OtlpExporterOptions> = {
  url: either("string", "url"),
  serviceName: "string",
  resource: "object",
  headers: HEADERS,
  metrics: "object",
  intervalMs: whole(1),
  timeoutMs: whole(1),
  maxQueuedSpans: whole(1),
  log: "log",
};
const POLICY = { required: ["url", "serviceName"] };

/**
 * Options of an {@linkcode OtlpExporter}.
 *
 * @category Metrics, tracing and logs
 */
export interface OtlpExporterOptions {
  /** The collector's base URL, without `/v1/traces`: `http://localhost:4318`. */
  url: string | URL;
  /** The resource attribute `service.name`. */
  serviceName: string;
  /** Further resource attributes. @default {none} */
  resource?: Attributes;
  /** Headers of each request, for authentication. @default {none} */
  headers?: HeadersInit;
  /** A registry to push at each interval. @default {none} */
  metrics?: Metrics;
  /** The time between exports; 5,000 by default. A full batch of spans goes out at once. */
  intervalMs?: number;
  /** The time for one batch, retries included; 10,000 by default. */
  timeoutMs?: number;
  /** The most spans that wait; further ones are dropped and counted. 2,048 by default. */
  maxQueuedSpans?: number;
  /** Takes a warning for each batch that is lost in whole or in part; standard output by default. */
  log?: Log;
}

/**
 * The counts of an {@linkcode OtlpExporter}.
 *
 * @category Metrics, tracing and logs
 */
export interface OtlpExporterStats {
  /** Spans that wait to be sent. */
  readonly queuedSpans: number;
  /** Spans that the collector accepted. */
  readonly exportedSpans: number;
  /** Spans lost to a full queue or a failed batch, or rejected by the collector. */
  readonly droppedSpans: number;
}

const BATCH_SPANS = 512;
const RETRIES = 4;
const RETRYABLE = new Set([429, 502, 503, 504]);

/**
 * Sends spans and metrics to an OpenTelemetry collector by OTLP/HTTP with JSON, in batches and in the
 * background. It does not keep the process alive: close it to send what is left.
 *
 * @example
 * ```ts
 * import { OtlpExporter, serve, Tracer } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * await using collector = serve({ port: 0 }, () => Response.json({}));
 * await using exporter = new OtlpExporter({ url: collector.url, serviceName: "shop" });
 * await new Tracer({ exporter }).run("import", () => {});
 * await exporter.flush();
 * assertEquals(exporter.stats().exportedSpans, 1);
 * ```
 *
 * @category Metrics, tracing and logs
 */
export class OtlpExporter implements SpanExporter, AsyncDisposable {
  readonly #url: URL;
  readonly #resource: Attributes;
  readonly #headers: Headers;
  readonly #metrics: Metrics | undefined;
  readonly #timeoutMs: number;
  readonly #maxQueuedSpans: number;
  readonly #log: Log;
  readonly #queue: FinishedSpan[] = [];
  readonly #closed = new AbortController();
  #finished: Promise<void> | undefined;
  #sending: Promise<void> = Promise.resolve();
  #exportedSpans = 0;
  #droppedSpans = 0;

  /**
   * Starts exporting.
   *
   * @throws {TypeError} If an option is unknown, the URL invalid or the service's name missing.
   * @throws {RangeError} If a time or a size is not a positive integer.
   */
  constructor(options: OtlpExporterOptions) {
    const owner = "OtlpExporter";
    options = checkOptions(owner, options, RULES, POLICY);
    const { serviceName, intervalMs = 5_000, timeoutMs = 10_000, maxQueuedSpans = 2_048 } = options;
    this.#url = new URL(options.url);
    this.#resource = { ...options.resource, "service.name": serviceName };
    this.#headers = new Headers(options.headers);
    this.#headers.set("content-type", "application/json");
    this.#metrics = options.metrics;
    this.#timeoutMs = timeoutMs;
    this.#maxQueuedSpans = maxQueuedSpans;
    this.#log = options.log ?? consoleLog();
    // On workerd, no timer outlives a request.
    if (!isWorkerd()) this.#finished = outsideTrace(() => this.#flushEvery(intervalMs));
  }

  /** Queues a span. */
  export(span: FinishedSpan): void {
    const isFull = this.#queue.length >= this.#maxQueuedSpans;
    if (isFull || this.#closed.signal.aborted) this.#droppedSpans++;
    else if (this.#queue.push(span) === BATCH_SPANS) this.#flushSpans();
  }

  /** Sends the queued spans and the metrics now. Failures are logged, not thrown. */
  async flush(): Promise<void> {
    await Promise.all([this.#flushSpans(), this.#flushMetrics()]);
  }

  /** Returns the counts of spans so far. */
  stats(): OtlpExporterStats {
    return {
      queuedSpans: this.#queue.length,
      exportedSpans: this.#exportedSpans,
      droppedSpans: this.#droppedSpans,
    };
  }

  /** Sends what is left, and stops. */
  close(): Promise<void> {
    this.#closed.abort();
    return this.#finished ??= this.flush();
  }

  /** Closes the exporter. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #flushEvery(intervalMs: number): Promise<void> {
    const { signal } = this.#closed;
    for (let isLast = false; !isLast;) {
      await sleep(intervalMs, { signal, clock: BACKGROUND });
      isLast = signal.aborted;
      await this.flush();
    }
  }

  #flushSpans(): Promise<void> {
    // On workerd, the previous flush may have ended with its request.
    const previous = isWorkerd() ? Promise.resolve() : this.#sending;
    return this.#sending = previous.then(async () => {
      // Only the spans that wait now, so that a flush ends under any load.
      const batches = Math.ceil(this.#queue.length / BATCH_SPANS);
      await Promise.all(Array.from({ length: batches }, () => this.#sendBatch()));
    });
  }

  async #sendBatch(): Promise<void> {
    const spans = this.#queue.splice(0, BATCH_SPANS);
    const rejected = await this.#send("traces", () => encodeSpans(this.#resource, spans));
    const dropped = Math.min(rejected, spans.length);
    this.#exportedSpans += spans.length - dropped;
    this.#droppedSpans += dropped;
  }

  async #flushMetrics(): Promise<void> {
    const metrics = await this.#metrics?.collect() ?? [];
    if (metrics.length > 0) {
      await this.#send("metrics", () => encodeMetrics(this.#resource, metrics));
    }
  }

  /** Returns the number of items that were lost: `Infinity` for the whole batch. */
  async #send(kind: "traces" | "metrics", encode: () => string): Promise<number> {
    const url = new URL(this.#url);
    url.pathname = `${url.pathname.replace(/\/$/, "")}/v1/${kind}`;
    try {
      using timeout = timeoutSignal(this.#timeoutMs);
      const { rejected, message: reason } = await this.#post(url, encode(), timeout.signal);
      if (rejected > 0 || reason !== "") {
        this.#log(logEntry("warn", "OTLP export partly succeeded", { kind, rejected, reason }));
      }
      return rejected;
    } catch (error) {
      this.#log(logEntry("warn", "OTLP export failed", { kind, error }));
      return Infinity;
    }
  }

  async #post(url: URL, body: string, signal: AbortSignal): Promise<OtlpReply> {
    for (let attempt = 0;; attempt++) {
      const isLast = attempt === RETRIES || this.#closed.signal.aborted;
      const reply = await postBatch(url, this.#headers, body, signal)
        .catch((error) => isLast ? Promise.reject(error) : undefined);
      if (reply?.isAccepted) return reply;
      if (reply !== undefined && (isLast || !RETRYABLE.has(reply.status))) {
        const { status, message } = reply;
        throw new Error(
          `The collector responded with status ${status}${message && `: ${message}`}`,
        );
      }
      await sleep(retryDelayMs(attempt, reply?.retryAfter), { signal });
      signal.throwIfAborted();
    }
  }
}
