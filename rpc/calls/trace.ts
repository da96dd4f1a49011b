/** Spans of calls, named as OpenTelemetry's conventions for RPC have it. */
import type { Attributes, Span } from "../../_internal/trace/span.ts";
import { type TraceContext, writeTraceContext } from "../../_internal/trace/trace_context.ts";
import { startClientSpan } from "../../_internal/trace/active_trace.ts";

/** The protocol of a call. */
type System = "groundwork" | "grpc";

/** Returns the attributes of the span of a call; `name` is `Service/method`. */
export function callAttributes(system: System, name: string): Attributes {
  const slash = name.lastIndexOf("/");
  return {
    "rpc.system": system,
    "rpc.service": name.slice(0, slash),
    "rpc.method": name.slice(slash + 1),
  };
}

/**
 * Starts a client's span as a child of the active one, if there is one. The caller ends it, since a
 * stream outlives the promise of its call.
 */
export function startCallSpan(system: System, name: string): Span | undefined {
  return startClientSpan(name, callAttributes(system, name));
}

/** Returns `traceparent`, and `tracestate` if there is one. */
export function traceFields(context: TraceContext): Record<string, string> {
  const fields: Record<string, string> = {};
  writeTraceContext({ set: (name, value) => fields[name] = value, delete() {} }, context);
  return fields;
}
