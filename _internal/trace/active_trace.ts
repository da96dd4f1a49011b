/** Reads the active trace without importing a `node:` module, for clients that also run in a browser. */
import type { AsyncLocalStorage } from "node:async_hooks";
import type { Span } from "./span.ts";
import type { Tracer } from "./tracer.ts";

/** The span that code runs in, and its tracer. */
export interface ActiveTrace {
  tracer: Tracer;
  span: Span;
}

/** Unset until `tracer.ts` is loaded: no trace can be active before that. */
let active: AsyncLocalStorage<ActiveTrace | undefined> | undefined;

/** Sets the storage that holds the active trace. */
export function setTraceStorage(storage: AsyncLocalStorage<ActiveTrace | undefined>): void {
  active = storage;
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
