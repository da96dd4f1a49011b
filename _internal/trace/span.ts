import { callSafely } from "../call_safely.ts";
import { systemClock } from "../time.ts";
import { SAMPLED_FLAG, type TraceContext } from "./trace_context.ts";

/**
 * Attributes of a span, an event or a service. Those that are `undefined` are left out.
 *
 * @category Metrics, tracing and logs
 */
export type Attributes = Readonly<Record<string, string | number | boolean | undefined>>;

/**
 * The role of a span in its trace.
 *
 * @category Metrics, tracing and logs
 */
export type SpanKind = "internal" | "server" | "client" | "producer" | "consumer";

/**
 * Something that happened during a span.
 *
 * @category Metrics, tracing and logs
 */
export interface SpanEvent {
  /** The event's name. */
  readonly name: string;
  /** Its time, in epoch milliseconds. */
  readonly timeMs: number;
  /** Its details. */
  readonly attributes: Attributes;
}

/**
 * The properties that a span has from its start.
 *
 * @category Metrics, tracing and logs
 */
export interface SpanStart extends TraceContext {
  /** The operation, from a small set: `GET /users/:id`. */
  readonly name: string;
  /** Its role. */
  readonly kind: SpanKind;
  /** The id of its parent; `undefined` for the root of a trace. */
  readonly parentSpanId: string | undefined;
}

/**
 * A span that has ended.
 *
 * @category Metrics, tracing and logs
 */
export interface FinishedSpan extends SpanStart {
  /** Its start, in epoch milliseconds with a fraction. */
  readonly startMs: number;
  /** Its duration by the monotonic clock, in milliseconds. */
  readonly durationMs: number;
  /** Its attributes. */
  readonly attributes: Attributes;
  /** Its events, oldest first. */
  readonly events: readonly SpanEvent[];
  /** Why it failed; `undefined` if it did not. */
  readonly error: string | undefined;
  /** Present if OpenTelemetry's API gave it the status `OK`. */
  readonly isOk?: true;
}

/**
 * The destination of sampled spans, such as an {@linkcode OtlpExporter}.
 *
 * @category Metrics, tracing and logs
 */
export interface SpanExporter {
  /** Takes a span. It must neither throw nor wait. */
  export(span: FinishedSpan): void;
}

/** The global under which the profiler puts a function that sees every sampled span while it records. */
export const SPAN_OBSERVER: symbol = Symbol.for("groundwork.spanObserver");

const MAX_ITEMS = 128;
const MAX_TEXT_LENGTH = 4_096;

let originMs = 0;

/** Epoch time with the monotonic clock's resolution; it follows when the wall clock is set. */
function toEpochMs(monotonicMs: number): number {
  const driftMs = systemClock.now() - (originMs + monotonicMs);
  if (Math.abs(driftMs) > 100) originMs += driftMs;
  return originMs + monotonicMs;
}

/** The attributes of an `exception` event. */
export function exceptionAttributes({ name, message, stack }: Partial<Error>): Attributes {
  return { "exception.type": name, "exception.message": message, "exception.stacktrace": stack };
}

/** The value of `error.type`: an error's code or class, of which there are few. */
function errorTypeOf(reason: unknown): string {
  if (!(reason instanceof Error)) return "_OTHER";
  const { code } = reason as { code?: unknown };
  return typeof code === "string" ? code : reason.name;
}

function bounded(attributes: Attributes): Attributes {
  return Object.fromEntries(
    Object.entries(attributes).filter(([, value]) => value !== undefined).slice(0, MAX_ITEMS).map(
      (
        [name, value],
      ) => [name, typeof value === "string" ? value.slice(0, MAX_TEXT_LENGTH) : value],
    ),
  );
}

/**
 * A timed operation in a trace, started by a {@linkcode Tracer}. It keeps up to 128 attributes and
 * 128 events, with texts of up to 4,096 characters, and nothing if it is not sampled.
 *
 * @example
 * ```ts
 * import { activeSpan, type FinishedSpan, Tracer } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const spans: FinishedSpan[] = [];
 * const tracer = new Tracer({ exporter: { export: (span) => spans.push(span) } });
 *
 * await tracer.run("checkout", () => activeSpan()?.setAttributes({ items: 3 }));
 * assertEquals(spans[0]!.attributes, { items: 3 });
 * ```
 *
 * @category Metrics, tracing and logs
 */
export class Span implements TraceContext, Disposable {
  /** The trace's id. */
  readonly traceId: string;
  /** The span's id. */
  readonly spanId: string;
  /** The trace flags. */
  readonly flags: number;
  /** The vendors' `tracestate`. */
  readonly traceState: string;
  #start: SpanStart;
  readonly #monotonicStartMs = systemClock.monotonic();
  readonly #startMs = toEpochMs(this.#monotonicStartMs);
  readonly #events: SpanEvent[] = [];
  #attributes: Attributes = {};
  #error: string | undefined;
  #isOk = false;
  #hasErrorType = false;
  /** Set while the span is recording. */
  #exporter: SpanExporter | undefined;

  /** Starts a span; applications use {@linkcode Tracer.startSpan}. */
  constructor(start: SpanStart, exporter: SpanExporter | undefined) {
    this.traceId = start.traceId;
    this.spanId = start.spanId;
    this.flags = start.flags;
    this.traceState = start.traceState;
    this.#start = start;
    this.#exporter = this.isSampled ? exporter : undefined;
  }

  /** Whether the trace is recorded. */
  get isSampled(): boolean {
    return (this.flags & SAMPLED_FLAG) !== 0;
  }

  /** Whether the span is sampled, has somewhere to go and has not ended. */
  get isRecording(): boolean {
    return this.#exporter !== undefined;
  }

  /** The operation's name. */
  get name(): string {
    return this.#start.name;
  }

  /** Replaces the name. */
  updateName(name: string): void {
    this.#start = { ...this.#start, name };
  }

  /** Adds or replaces attributes. */
  setAttributes(attributes: Attributes): void {
    this.#hasErrorType ||= attributes["error.type"] !== undefined;
    if (this.#exporter === undefined) return;
    this.#attributes = bounded({ ...this.#attributes, ...attributes });
  }

  /** Records an event at the current time. */
  addEvent(name: string, attributes: Attributes = {}): void {
    this.addEventAt(undefined, name, attributes);
  }

  /**
   * Records an event at a time in epoch milliseconds, or else now.
   *
   * @internal
   */
  addEventAt(timeMs: number | undefined, name: string, attributes: Attributes): void {
    if (this.#exporter === undefined || this.#events.length >= MAX_ITEMS) return;
    timeMs ??= this.#startMs + systemClock.monotonic() - this.#monotonicStartMs;
    this.#events.push({ name, timeMs, attributes: bounded(attributes) });
  }

  /**
   * Marks the span as failed. An `Error` is also recorded as an `exception` event. A span that is
   * not internal gets the attribute `error.type`, unless it has one.
   */
  fail(reason: unknown): void {
    const isError = reason instanceof Error;
    this.recordStatus(String(isError ? reason.message : reason));
    if (isError) this.addEvent("exception", exceptionAttributes(reason));
    if (this.#start.kind !== "internal" && !this.#hasErrorType) {
      this.setAttributes({ "error.type": errorTypeOf(reason) });
    }
  }

  /**
   * Sets OpenTelemetry's status: an error's message, or `null` for `OK`, which is final.
   *
   * @internal
   */
  recordStatus(error: string | null): void {
    if (this.#isOk) return;
    this.#isOk = error === null;
    this.#error = error?.slice(0, MAX_TEXT_LENGTH);
  }

  /** Ends the span and exports it. Later calls do nothing. */
  end(): void {
    this.endAt(undefined);
  }

  /**
   * Ends the span at a time in epoch milliseconds, or else now.
   *
   * @internal
   */
  endAt(endMs: number | undefined): void {
    const exporter = this.#exporter;
    if (exporter === undefined) return;
    this.#exporter = undefined;
    const finished = {
      ...this.#start,
      startMs: this.#startMs,
      durationMs: endMs === undefined
        ? systemClock.monotonic() - this.#monotonicStartMs
        : Math.max(0, endMs - this.#startMs),
      attributes: this.#attributes,
      events: this.#events,
      error: this.#error,
      ...this.#isOk && { isOk: true as const },
    };
    callSafely(() => exporter.export(finished));
  }

  /** Ends the span. */
  [Symbol.dispose](): void {
    this.end();
  }
}
