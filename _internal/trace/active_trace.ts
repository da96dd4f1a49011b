/** The active trace. It is apart from `Tracer`, which a client that only continues traces does not need. */
import { builtIn } from "../built_in.ts";
import { toOtelSpan } from "./lent_span.ts";
import {
  activeOtelSpan,
  adoptSpan,
  contextWith,
  otelApi,
  type OtelSpan,
  spanInContext,
  startOtelSpan,
} from "./open_telemetry.ts";
import { type Attributes, Span, type SpanKind } from "./span.ts";
import type { TraceContext } from "./trace_context.ts";
import type { Tracer } from "./tracer.ts";

/** The methods of a tracer. */
export type SpanStarter = Pick<Tracer, "startSpan" | "run">;

/** The span that code runs in, and its tracer. */
interface ActiveTrace {
  tracer: SpanStarter;
  span: Span;
  /** Whether OpenTelemetry's context has the span too. If that has none later, the code has left the trace. */
  isShared?: boolean;
}

/** The part of `AsyncLocalStorage` that holds the active trace. */
interface TraceStorage {
  getStore(): ActiveTrace | undefined;
  run<Result>(trace: ActiveTrace | undefined, work: () => Result): Result;
}

/** Unset until the first span becomes active. */
let active: TraceStorage | undefined;

/** Without `AsyncLocalStorage`, a span is active until the first `await`. Any longer would mix up requests. */
function synchronousStorage(): TraceStorage {
  let current: ActiveTrace | undefined;
  return {
    getStore: () => current,
    run(trace, work) {
      const outer = current;
      current = trace;
      try {
        return work();
      } finally {
        current = outer;
      }
    },
  };
}

function runInTrace<Result>(trace: ActiveTrace, work: () => Result): Result {
  if (active === undefined) {
    const hooks = builtIn("node:async_hooks");
    active = hooks ? new hooks.AsyncLocalStorage<ActiveTrace | undefined>() : synchronousStorage();
  }
  const api = otelApi();
  if (api === undefined) return active.run(trace, work);

  const context = contextWith(api, toOtelSpan(trace.span));
  return api.context.with(context, () => {
    // A context manager that is switched off holds nothing.
    const isShared = api.context.active() === context;
    return active!.run({ ...trace, isShared }, work);
  });
}

/** Runs `work` with a span as the active one, which ends when it settles and fails if it throws. */
export async function runInSpan<Result>(
  tracer: SpanStarter,
  span: Span,
  work: (span: Span) => Result | Promise<Result>,
): Promise<Result> {
  try {
    return await runInTrace({ tracer, span }, () => work(span));
  } catch (error) {
    span.fail(error);
    throw error;
  } finally {
    span.end();
  }
}

/** Without a tracer provider, a span only passes on its parent's ids. */
function passOn(parent: TraceContext, name: string, kind: SpanKind): Span {
  return new Span({ ...parent, name, kind, parentSpanId: undefined }, undefined);
}

/** Continues a trace that OpenTelemetry began, outside of any span of a `Tracer`. */
export const OTEL_TRACER: SpanStarter = {
  startSpan(name, { kind = "internal", attributes, parent = activeSpan() } = {}) {
    const api = otelApi();
    const start = { name, kind, attributes, parent: parent ? toOtelSpan(parent) : undefined };
    return (api && startOtelSpan(api, start)) ?? passOn(parent ?? activeSpan()!, name, kind);
  },
  run: (name, work, options) => runInSpan(OTEL_TRACER, OTEL_TRACER.startSpan(name, options), work),
};

/**
 * Returns the span that the calling code runs in, across `await`; `undefined` outside of any. It may
 * be a span that was made with OpenTelemetry's API.
 *
 * @see {@linkcode Span} for an example.
 *
 * @category Metrics, tracing and logs
 */
export function activeSpan(): Span | undefined {
  return findActiveSpan(adoptSpan);
}

/** Like {@linkcode activeSpan}, for a caller that needs no `Span` and keeps that class out of bundles. */
export function findActiveSpan<Adopted>(
  adopt: (span: OtelSpan) => Adopted,
): Span | Adopted | undefined {
  const api = otelApi();
  const trace = active?.getStore();
  if (api === undefined) return trace?.span;
  return activeOtelSpan(api, adopt) ?? (trace?.isShared ? undefined : trace?.span);
}

/** Returns the tracer of the active span; `undefined` outside of any. */
export function activeTracer(): SpanStarter | undefined {
  const tracer = active?.getStore()?.tracer;
  return otelApi() === undefined ? tracer : activeSpan() && (tracer ?? OTEL_TRACER);
}

/**
 * Starts a client's span as a child of the active one, if there is one. Unlike
 * {@linkcode activeTracer}, it keeps the code that makes a span active out of bundles.
 */
export function startClientSpan(name: string, attributes: Attributes): Span | undefined {
  const parent = activeSpan();
  if (parent === undefined) return undefined;

  const kind = "client";
  const tracer = active?.getStore()?.tracer;
  if (tracer !== undefined) return tracer.startSpan(name, { kind, attributes });

  // A span without a tracer is OpenTelemetry's.
  const api = otelApi()!;
  return startOtelSpan(api, { name, kind, attributes, parent: spanInContext(api) }) ??
    passOn(parent, name, kind);
}

/** Starts work that outlives the request at hand, such as a connection's read loop, in no trace. */
export function outsideTrace<Result>(start: () => Result): Result {
  const api = otelApi();
  const leave = api ? () => api.context.with(contextWith(api, undefined), start) : start;
  return active?.getStore() === undefined ? leave() : active.run(undefined, leave);
}

/**
 * Runs a client's request in a child of the active span. Outside of a trace it only calls `send`,
 * without a span; a hot path asks {@linkcode activeSpan} first and saves the attributes too.
 */
export function inClientSpan<Result>(
  name: string,
  attributes: Attributes,
  send: (span: Span | undefined) => Promise<Result>,
): Promise<Result> {
  const tracer = activeTracer();
  return tracer ? tracer.run(name, send, { kind: "client", attributes }) : send(undefined);
}
