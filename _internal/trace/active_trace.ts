/** The active trace. It is apart from `Tracer`, which a client that only continues traces does not need. */
import { builtIn } from "../built_in.ts";
import type { Attributes, Span } from "./span.ts";
import type { Tracer } from "./tracer.ts";

/** The span that code runs in, and its tracer. */
export interface ActiveTrace {
  tracer: Tracer;
  span: Span;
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

/** Calls `work` with a span as the active span. */
export function runInTrace<Result>(trace: ActiveTrace, work: () => Result): Result {
  if (active === undefined) {
    const hooks = builtIn("node:async_hooks");
    active = hooks ? new hooks.AsyncLocalStorage<ActiveTrace | undefined>() : synchronousStorage();
  }
  return active.run(trace, work);
}

/**
 * Returns the span that the calling code runs in, across `await`; `undefined` outside of any.
 *
 * @see {@linkcode Span} for an example.
 */
export function activeSpan(): Span | undefined {
  return active?.getStore()?.span;
}

/** Returns the tracer of the active span; `undefined` outside of any. */
export function activeTracer(): Tracer | undefined {
  return active?.getStore()?.tracer;
}

/** Starts work that outlives the request at hand, such as a connection's read loop, in no trace. */
export function outsideTrace<Result>(start: () => Result): Result {
  return active?.getStore() === undefined ? start() : active.run(undefined, start);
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
