/**
 * OpenTelemetry's spans as ours. Its API keeps the context manager and the tracer provider in a global,
 * which all its versions 1.x and `OTEL_DENO` share, so nothing has to be imported.
 */
import { messageOf } from "../message_of.ts";
import { type Attributes, Span, type SpanExporter, type SpanKind } from "./span.ts";
import { RANDOM_FLAG, SAMPLED_FLAG } from "./trace_context.ts";

const API = Symbol.for("opentelemetry.js.api.1");
const SPAN_KEY = Symbol.for("OpenTelemetry Context Key SPAN");
export const STATUS_OK = 1;
export const STATUS_ERROR = 2;
/** In the order of OpenTelemetry's numbers. */
const KINDS: readonly SpanKind[] = ["internal", "server", "client", "producer", "consumer"];

/** The part of OpenTelemetry's `Span` that we call. */
export interface OtelSpan {
  spanContext(): {
    traceId: string;
    spanId: string;
    traceFlags: number;
    traceState?: { serialize(): string } | undefined;
  };
  setAttributes(attributes: Attributes): unknown;
  addEvent(name: string, attributes?: Attributes): unknown;
  setStatus(status: { code: number; message?: string }): unknown;
  updateName(name: string): unknown;
  isRecording(): boolean;
  end(): void;
}

interface OtelContext {
  getValue(key: symbol): OtelSpan | undefined;
  setValue(key: symbol, span: OtelSpan): OtelContext;
  deleteValue(key: symbol): OtelContext;
}

/** The part of OpenTelemetry's `Meter` that we call. */
export interface OtelMeter {
  createCounter(name: string, options: object): OtelSum;
  createUpDownCounter(name: string, options: object): OtelSum;
  createGauge(name: string, options: object): OtelRecorder;
  createHistogram(name: string, options: object): OtelRecorder;
  createObservableCounter(name: string, options: object): OtelObservable;
  createObservableGauge(name: string, options: object): OtelObservable;
}

type Measure = (value: number, attributes: Attributes) => void;
type OtelSum = { add: Measure };
type OtelRecorder = { record: Measure };
type OtelObservable = { addCallback(callback: (result: { observe: Measure }) => unknown): void };

/** The parts that a program has registered with OpenTelemetry's API. */
export interface OtelApi {
  context: {
    active(): OtelContext;
    with<Result>(context: OtelContext, work: () => Result): Result;
  };
  trace?: {
    getTracer(name: string): {
      startSpan(name: string, options: object, context: OtelContext): OtelSpan;
    };
  };
}

/** Returns OpenTelemetry's API if it can have an active span. */
export function otelApi(): OtelApi | undefined {
  const api = (globalThis as { [API]?: Partial<OtelApi> })[API];
  return api?.context === undefined ? undefined : api as OtelApi;
}

/** Returns a meter of the registered meter provider, if there is one. */
export function otelMeter(): OtelMeter | undefined {
  const api = (globalThis as { [API]?: { metrics?: { getMeter(name: string): OtelMeter } } })[API];
  return api?.metrics?.getMeter("groundwork");
}

/** Whether `OTEL_DENO` is on, which asks for a span of every request. */
export function isDenoTracing(): boolean {
  const provider = otelApi()?.trace;
  return provider !== undefined && provider === globalThis.Deno?.telemetry?.tracerProvider;
}

/** Returns the active context with another span, or with none. */
export function contextWith({ context }: OtelApi, span: OtelSpan | undefined): OtelContext {
  return span ? context.active().setValue(SPAN_KEY, span) : context.active().deleteValue(SPAN_KEY);
}

/** A tracer provider that is switched off makes spans whose ids are zeros. */
function isValid(span: OtelSpan): boolean {
  return /[^0]/.test(span.spanContext().traceId);
}

/** Our span for each of OpenTelemetry's, whichever of the two records. */
export const counterparts: WeakMap<OtelSpan, Span> = new WeakMap();

/** The names that we have given to spans of OpenTelemetry, which does not tell them. */
export const spanNames: WeakMap<OtelSpan, string> = /* @__PURE__ */ new WeakMap();

/** Returns what OpenTelemetry's context holds as its span. */
export function spanInContext({ context }: OtelApi): OtelSpan | undefined {
  return context.active().getValue(SPAN_KEY);
}

/** Returns the span that is active in OpenTelemetry's context, through `adopt` if we do not know it. */
export function activeOtelSpan<Adopted>(
  api: OtelApi,
  adopt: (span: OtelSpan) => Adopted,
): Span | Adopted | undefined {
  const span = spanInContext(api);
  if (span === undefined) return undefined;
  return counterparts.get(span) ?? (isValid(span) ? adopt(span) : undefined);
}

/** Makes our span for one that OpenTelemetry records. */
export function adoptSpan(span: OtelSpan): Span {
  return new AdoptedSpan(span, { name: spanNames.get(span) ?? "" });
}

/** The details of a span that OpenTelemetry is to record. */
interface OtelStart {
  name?: string;
  kind?: SpanKind | undefined;
  attributes?: Attributes | undefined;
  parent?: OtelSpan | undefined;
  /** Also gets the span when it ends. */
  observer?: SpanExporter | undefined;
}

/** Starts a span with the registered tracer provider, if there is one that works. */
export function startOtelSpan(api: OtelApi, start: OtelStart & { name: string }): Span | undefined {
  const { name, kind = "internal", attributes = {}, parent } = start;
  const options = { kind: KINDS.indexOf(kind), attributes };
  const span = api.trace?.getTracer("groundwork").startSpan(
    name,
    options,
    contextWith(api, parent),
  );
  return span && isValid(span) ? new AdoptedSpan(span, start) : undefined;
}

/** A span that OpenTelemetry records. */
export class AdoptedSpan extends Span {
  readonly original: OtelSpan;
  #hasEnded = false;

  constructor(original: OtelSpan, start: OtelStart = {}) {
    const { name = "", kind = "internal", attributes = {}, parent, observer } = start;
    const { traceId, spanId, traceFlags, traceState } = original.spanContext();
    super({
      name,
      kind,
      traceId,
      spanId,
      parentSpanId: parent?.spanContext().spanId,
      flags: traceFlags & (SAMPLED_FLAG | RANDOM_FLAG),
      traceState: traceState?.serialize() ?? "",
    }, observer);
    super.setAttributes(attributes);
    this.original = original;
    counterparts.set(original, this);
  }

  override get isRecording(): boolean {
    return this.original.isRecording();
  }

  override setAttributes(attributes: Attributes): void {
    super.setAttributes(attributes);
    this.original.setAttributes(attributes);
  }

  override updateName(name: string): void {
    super.updateName(name);
    this.original.updateName(name);
  }

  override addEvent(name: string, attributes?: Attributes): void {
    super.addEvent(name, attributes);
    this.original.addEvent(name, attributes);
  }

  override fail(reason: unknown): void {
    super.fail(reason);
    this.original.setStatus({ code: STATUS_ERROR, message: messageOf(reason) });
  }

  override end(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    super.end();
    this.original.end();
  }
}
