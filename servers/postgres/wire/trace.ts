// The protocol has no place for a trace context, so clients append sqlcommenter's comment to a statement:
// SELECT 1 /*controller='index',traceparent='00-…-…-01'*/
import { readTraceContext, type TraceContext } from "../../../_internal/trace/trace_context.ts";
import { inServerSpan, type Tracer } from "../../../_internal/trace/tracer.ts";
import { operationOf } from "../../../orm/internal.ts";
import type { Outcome } from "./outcome.ts";

const SPACE = 0x20, SEMICOLON = 0x3b;

function field(comment: string, name: string): string | undefined {
  const value = new RegExp(`(?:^|,)\\s*${name}='([^']*)'`).exec(comment)?.[1];
  try {
    return value && decodeURIComponent(value);
  } catch {
    // A comment that cannot be read does not fail its statement.
    return undefined;
  }
}

/** Returns the trace context in the comment at the end of a statement, if there is one. */
function callerOf(sql: string): TraceContext | undefined {
  let end = sql.length;
  while (sql.charCodeAt(end - 1) <= SPACE || sql.charCodeAt(end - 1) === SEMICOLON) end--;
  if (!sql.endsWith("*/", end)) return undefined;
  const comment = sql.slice(sql.lastIndexOf("/*", end) + 2, end - 2);
  return readTraceContext({ get: (name) => field(comment, name) });
}

/** Runs a statement in a server span if there is a tracer or a caller's context, and else as it is. */
export function traceStatement(
  tracer: Tracer | undefined,
  sql: string,
  database: string,
  run: () => Outcome,
): Outcome {
  const caller = callerOf(sql);
  if (tracer === undefined && caller === undefined) return run();
  const attributes = {
    "db.system.name": "postgresql",
    "db.namespace": database,
    "db.query.text": sql,
  };
  return inServerSpan(tracer, caller, operationOf(sql), attributes, run);
}
