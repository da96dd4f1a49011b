/** Shared by the middleware that logs, counts and traces requests. */
import type { Context, Next } from "../context.ts";
import type { LogEntry } from "../../_internal/log.ts";

/** The ids that tie a log entry to its request and its trace. */
export function requestIds(c: Context): Pick<LogEntry, "requestId" | "traceId" | "spanId"> {
  const span = c.get("span");
  return {
    requestId: c.get("requestId"),
    ...span && { traceId: span.traceId, spanId: span.spanId },
  };
}

/** Runs the rest of the chain, and resolves to the response that the client gets, errors included. */
export function finalResponse(c: Context, next: Next): Promise<Response> {
  return next().catch((error) => c.errorResponse(error));
}
