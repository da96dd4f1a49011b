/** The one active trace: every client of the package continues it, and every server accepts it. */
import { callSafely } from "../call_safely.ts";
import { checkOptions, either } from "../options.ts";
import { activeSpan, activeTracer, runInSpan, type SpanStarter } from "./active_trace.ts";
import { toOtelSpan } from "./lent_span.ts";
import { AdoptedSpan, otelApi, startOtelSpan } from "./open_telemetry.ts";
import { type Attributes, Span, SPAN_OBSERVER, type SpanExporter, type SpanKind } from "./span.ts";
import { RANDOM_FLAG, SAMPLED_FLAG, type TraceContext } from "./trace_context.ts";

export { activeSpan, activeTracer, inClientSpan, outsideTrace } from "./active_trace.ts";

/**
 * Options of a {@linkcode Tracer}.
 *
 * @category Metrics, tracing and logs
 */
export interface TracerOptions {
  /**
   * Takes sampled spans. Without one, they go to OpenTelemetry's tracer provider if the program has
   * registered one, and ids are propagated and logged in any case.
   *
   * @default {OpenTelemetry's provider, if one is registered}
   */
  exporter?: SpanExporter;
  /**
   * The share of new traces that are sampled, from 0 to 1, or a function that decides by the name of
   * the root span. A span with a parent follows its parent.
   *
   * @default {1}
   */
  sample?: number | ((name: string) => boolean);
}

/**
 * Options of one span.
 *
 * @category Metrics, tracing and logs
 */
export interface SpanOptions {
  /** Its role; `"internal"` by default. */
  kind?: SpanKind;
  /** Its first attributes. @default {none} */
  attributes?: Attributes;
  /** The parent span; `null` starts a new trace. @default {the active span} */
  parent?: TraceContext | null;
}

let digits = "";

/** Random digits are drawn in bulk, since one call costs more than the rest of a span. */
function randomId(length: number): string {
  if (digits.length < length) {
    digits = crypto.getRandomValues(new Uint8Array(1_024)).toHex();
  }
  const id = digits.slice(0, length);
  digits = digits.slice(length);
  return id;
}

function withObserver(exporter: SpanExporter | undefined): SpanExporter | undefined {
  const observe = (globalThis as Record<symbol, SpanExporter["export"]>)[SPAN_OBSERVER];
  if (observe === undefined) return exporter;
  return {
    export(span) {
      observe(span);
      exporter?.export(span);
    },
  };
}

/**
 * Starts spans, and decides which traces are sampled.
 *
 * @example
 * ```ts
 * import { App, type FinishedSpan, trace, Tracer } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const spans: FinishedSpan[] = [];
 * const tracer = new Tracer({ exporter: { export: (span) => spans.push(span) } });
 * const app = new App().use(trace(tracer));
 * app.get("/users/:id", async (c) => c.text(await tracer.run("load user", () => "Ada")));
 *
 * await app.request("/users/7");
 * assertEquals(spans.map(({ name }) => name), ["load user", "GET /users/:id"]);
 * assertEquals(spans[0]!.parentSpanId, spans[1]!.spanId);
 * ```
 *
 * @category Metrics, tracing and logs
 */
export class Tracer {
  readonly #exporter: SpanExporter | undefined;
  readonly #sample: NonNullable<TracerOptions["sample"]>;

  /**
   * Makes a tracer.
   *
   * @throws {RangeError} If `sample` is neither a function nor a number from 0 to 1.
   */
  constructor(options: TracerOptions = {}) {
    const { exporter, sample = 1 } = checkOptions("Tracer", options, {
      exporter: "object",
      sample: either("function", "number"),
    });
    if (typeof sample !== "function" && !(sample >= 0 && sample <= 1)) {
      throw new RangeError(`Cannot use Tracer: "sample" must be from 0 to 1, not ${sample}`);
    }
    this.#exporter = exporter;
    this.#sample = sample;
  }

  /** Starts a span that the caller ends. It does not become the active span. */
  startSpan(name: string, options: SpanOptions = {}): Span {
    const { kind = "internal", attributes, parent = activeSpan() } = options;
    const traceId = parent?.traceId ?? randomId(32);
    const flags = parent?.flags ?? RANDOM_FLAG | (this.#samples(name, traceId) ? SAMPLED_FLAG : 0);

    const api = this.#exporter === undefined && flags & SAMPLED_FLAG ? otelApi() : undefined;
    const adopted = api &&
      startOtelSpan(api, {
        name,
        kind,
        attributes,
        parent: parent ? toOtelSpan(parent) : undefined,
        observer: withObserver(undefined),
      });
    if (adopted !== undefined) return adopted;

    const span = new Span({
      name,
      kind,
      traceId,
      spanId: randomId(16),
      parentSpanId: parent?.spanId,
      flags,
      traceState: parent?.traceState ?? "",
    }, withObserver(this.#exporter));
    if (attributes !== undefined) span.setAttributes(attributes);
    return span;
  }

  /** Runs `work` in a new active span, which ends when it settles and fails if it throws. */
  async run<Result>(
    name: string,
    work: (span: Span) => Result | Promise<Result>,
    options?: SpanOptions,
  ): Promise<Result> {
    return await runInSpan(this, this.startSpan(name, options), work);
  }

  #samples(name: string, traceId: string): boolean {
    const sample = this.#sample;
    if (typeof sample === "number") return parseInt(traceId.slice(-12), 16) < sample * 2 ** 48;
    // A function that fails samples nothing, and does not fail the request.
    let verdict: unknown;
    callSafely(() => verdict = sample(name));
    return verdict === true;
  }
}

/** Chooses the parent of a server span: the span in which OpenTelemetry has the request, or the caller's. */
export function serverParent(caller: TraceContext | undefined): TraceContext | null {
  const host = otelApi() && activeSpan();
  const isSameTrace = caller === undefined || caller.traceId === host?.traceId;
  return host instanceof AdoptedSpan && isSameTrace ? host : caller ?? null;
}

/** Continues callers' traces, in logs and onward calls, for servers that export no spans. */
let propagating: Tracer | undefined;

/**
 * Runs a request in a server span that continues the caller's trace. A server calls it if it has a
 * `tracer` or the request has a trace context, and otherwise runs the request as it is.
 */
export function inServerSpan<Result>(
  tracer: SpanStarter | undefined,
  caller: TraceContext | undefined,
  name: string,
  attributes: Attributes,
  handle: (span: Span) => Result | Promise<Result>,
): Promise<Result> {
  const options = { kind: "server", parent: serverParent(caller), attributes } as const;
  // Behind `trace()`, a span that nobody exports would be the missing parent of those inside it.
  return (tracer ?? activeTracer() ?? (propagating ??= new Tracer())).run(name, handle, options);
}
