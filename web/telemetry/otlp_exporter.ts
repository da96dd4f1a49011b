import { isWorkerd } from "../../_internal/runtime.ts";
import { outsideTrace } from "../../_internal/trace/tracer.ts";
import { type Clock, sleep, systemClock, timeoutSignal } from "../../_internal/time.ts";
import { HEADERS, whole } from "../_options.ts";
import { checkOptions, either, oneOf, type OptionRules } from "../../_internal/options.ts";
import { encodeMetrics, encodeSpans } from "./_otlp_json.ts";
import { type OtlpReply, postBatch } from "./_otlp_reply.ts";
import { OTLP_LIMITS, RETRYABLE_STATUSES, type Signal } from "./otlp_rules.ts";
import { isSdkDisabled, type Target, targetOf } from "./_otlp_target.ts";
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
  tracesUrl: either("string", "url"),
  metricsUrl: either("string", "url"),
  compression: oneOf("gzip", "none"),
  serviceName: "string",
  resource: "object",
  headers: HEADERS,
  metrics: "object",
  intervalMs: whole(1),
  timeoutMs: whole(1),
  maxQueuedSpans: whole(1),
  log: "log",
};
const POLICY = { required: ["serviceName"] };

/**
 * Options of an {@linkcode OtlpExporter}.
 *
 * @category Metrics, tracing and logs
 */
export interface OtlpExporterOptions {
  /**
   * The collector's base URL, such as `http://localhost:4318`. Without any of the three URLs, the
   * variables `OTEL_EXPORTER_OTLP_*` give the addresses, and the defaults of `headers`, `timeoutMs`
   * and `compression`.
   *
   * @default {OTEL_EXPORTER_OTLP_ENDPOINT}
   */
  url?: string | URL;
  /** The address for spans, which is used as it is. @default {`url` with `/v1/traces`} */
  tracesUrl?: string | URL;
  /** The address for metrics, which is used as it is. @default {`url` with `/v1/metrics`} */
  metricsUrl?: string | URL;
  /** The compression of each request. @default {"none"} */
  compression?: "gzip" | "none";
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

const BATCH_SPANS = OTLP_LIMITS.batchSpans;

function gzip(text: string): Promise<ArrayBuffer> {
  const stream = new Blob([text]).stream().pipeThrough(new CompressionStream("gzip"));
  return new Response(stream).arrayBuffer();
}

type Targets = { readonly [Kind in Signal]?: Target | undefined };

function targetsOf(options: OtlpExporterOptions, log: Log): Targets {
  const traces = targetOf("traces", options, log);
  if (traces !== undefined && !options.metrics) return { traces };

  const metrics = targetOf("metrics", options, log);
  if (metrics !== undefined) return { traces, metrics };
  throw new TypeError(
    'Cannot use OtlpExporter: "url" is required, unless each signal has an address of its own ' +
      "or OTEL_EXPORTER_OTLP_ENDPOINT is set and may be read",
  );
}

/**
 * Sends spans and metrics to an OpenTelemetry collector by OTLP/HTTP with JSON, in batches and in the
 * background. It does not keep the process alive: close it to send what is left. With
 * `OTEL_SDK_DISABLED=true`, it sends nothing and needs no address.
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
  readonly #targets: Targets;
  readonly #resource: Attributes;
  readonly #metrics: Metrics | undefined;
  readonly #maxQueuedSpans: number;
  readonly #log: Log;
  readonly #queue: FinishedSpan[] = [];
  readonly #isDisabled = isSdkDisabled();
  readonly #closed = new AbortController();
  #finished: Promise<void> | undefined;
  #sending: Promise<void> = Promise.resolve();
  #exportedSpans = 0;
  #droppedSpans = 0;

  /**
   * Starts exporting.
   *
   * @throws {TypeError} If an option is unknown, an address invalid or missing, or the service's name
   * missing.
   * @throws {RangeError} If a time or a size is not a positive integer.
   */
  constructor(options: OtlpExporterOptions) {
    const owner = "OtlpExporter";
    options = checkOptions(owner, options, RULES, POLICY);
    const { serviceName, intervalMs = 5_000, maxQueuedSpans = 2_048 } = options;
    this.#log = options.log ?? consoleLog();
    this.#targets = this.#isDisabled ? {} : targetsOf(options, this.#log);
    this.#resource = { ...options.resource, "service.name": serviceName };
    this.#metrics = this.#isDisabled ? undefined : options.metrics;
    this.#maxQueuedSpans = maxQueuedSpans;
    // On workerd, no timer outlives a request.
    if (!isWorkerd()) this.#finished = outsideTrace(() => this.#flushEvery(intervalMs));
  }

  /** Queues a span. */
  export(span: FinishedSpan): void {
    if (this.#isDisabled) return;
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
  async #send(kind: Signal, encode: () => string): Promise<number> {
    try {
      const target = this.#targets[kind];
      if (target === undefined) throw new Error(`No address is set for ${kind}`);
      using timeout = timeoutSignal(target.timeoutMs);
      const maxPausesMs = this.#closed.signal.aborted ? OTLP_LIMITS.closingPausesMs : Infinity;
      const body = target.isCompressed ? await gzip(encode()) : encode();
      const reply = await this.#post(target, body, maxPausesMs, timeout.signal);
      const { rejected, message: reason } = reply;
      if (rejected > 0 || reason !== "") {
        this.#log(logEntry("warn", "OTLP export partly succeeded", { kind, rejected, reason }));
      }
      return rejected;
    } catch (error) {
      this.#log(logEntry("warn", "OTLP export failed", { kind, error }));
      return Infinity;
    }
  }

  async #post(
    { url, headers }: Target,
    body: BodyInit,
    maxPausesMs: number,
    signal: AbortSignal,
  ): Promise<OtlpReply> {
    let pausesMs = 0;
    for (let attempt = 0;; attempt++) {
      const isClosing = this.#closed.signal.aborted;
      let reply: OtlpReply | undefined;
      let failure: unknown;
      try {
        reply = await postBatch(url, headers, body, signal);
        if (reply.isAccepted) return reply;
        const { status, message } = reply;
        failure = new Error(
          `The collector responded with status ${status}${message && `: ${message}`}`,
        );
      } catch (error) {
        failure = error;
      }

      // A program whose collector is down ends without a pause.
      const pauseMs = isClosing && !reply ? 0 : retryDelayMs(attempt, reply?.retryAfter);
      pausesMs += pauseMs;
      const isFinal = reply !== undefined && !RETRYABLE_STATUSES.includes(reply.status);
      const isLast = attempt === OTLP_LIMITS.retries || pausesMs > maxPausesMs;
      if (isFinal || isLast) throw failure;

      await sleep(pauseMs, { signal });
      // The collector's words say more than the timeout does.
      if (signal.aborted) throw failure;
    }
  }
}
