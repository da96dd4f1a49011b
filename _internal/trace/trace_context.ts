/**
 * The span in which a value was measured. A {@linkcode Span} has this shape.
 *
 * @category Metrics, tracing and logs
 */
export interface SpanIds {
  /** The trace's id: 32 hexadecimal digits. */
  readonly traceId: string;
  /** The span's id: 16 hexadecimal digits. */
  readonly spanId: string;
}

/**
 * The part of a span that travels between services: W3C Trace Context.
 *
 * @category Metrics, tracing and logs
 */
export interface TraceContext extends SpanIds {
  /** The trace flags: 1 for sampled, 2 for a random trace id. */
  readonly flags: number;
  /** The vendors' `tracestate`; empty if there is none. */
  readonly traceState: string;
}

export const SAMPLED_FLAG = 1;
export const RANDOM_FLAG = 2;

const TRACEPARENT =
  /^(?!ff)([\da-f]{2})-(?!0{32})([\da-f]{32})-(?!0{16})([\da-f]{16})-([\da-f]{2})(-[^,]*)?$/;
const STATE_MEMBER = /^[a-z\d][a-z\d_*/@-]{0,255}=[\x20-\x3c\x3e-\x7e]{1,256}$/;
const MAX_STATE_MEMBERS = 32;

/**
 * Reads `traceparent` and `tracestate`. Returns `undefined` if the first is missing or invalid; an
 * invalid `tracestate` alone is dropped.
 *
 * @example
 * ```ts
 * import { readTraceContext } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const traceparent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
 * assertEquals(readTraceContext(new Headers({ traceparent }))?.spanId, "00f067aa0ba902b7");
 * ```
 *
 * @category Metrics, tracing and logs
 */
export function readTraceContext(
  headers: { get(name: string): string | null | undefined },
): TraceContext | undefined {
  const match = TRACEPARENT.exec(headers.get("traceparent") ?? "");
  // Only later versions may have more fields.
  if (match === null || (match[1] === "00" && match[5] !== undefined)) return undefined;
  return {
    traceId: match[2]!,
    spanId: match[3]!,
    flags: parseInt(match[4]!, 16) & (SAMPLED_FLAG | RANDOM_FLAG),
    traceState: readTraceState(headers.get("tracestate") ?? ""),
  };
}

function readTraceState(field: string): string {
  const members = field.split(",").map((member) => member.trim()).filter((member) => member !== "");
  const isValid = members.length <= MAX_STATE_MEMBERS &&
    members.every((member) => STATE_MEMBER.test(member));
  return isValid ? members.join(",") : "";
}

/**
 * Sets `traceparent` and `tracestate`, replacing any existing values.
 *
 * @example
 * ```ts
 * import { readTraceContext, writeTraceContext } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const traceparent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
 * const outgoing = new Headers();
 * writeTraceContext(outgoing, readTraceContext(new Headers({ traceparent }))!);
 * assertEquals(outgoing.get("traceparent"), traceparent);
 * ```
 *
 * @category Metrics, tracing and logs
 */
export function writeTraceContext(
  headers: Pick<Headers, "set" | "delete">,
  { traceId, spanId, flags, traceState }: TraceContext,
): void {
  headers.set("traceparent", `00-${traceId}-${spanId}-0${flags}`);
  if (traceState === "") headers.delete("tracestate");
  else headers.set("tracestate", traceState);
}
