/** The names and attributes of spans, by OpenTelemetry's semantic conventions for HTTP. */
import type { Attributes, Span } from "../../_internal/trace/span.ts";
import { methodLabel } from "../request/method_label.ts";

/** The name of a request's span. */
export function spanNameOf(method: string, route?: string): string {
  const known = methodLabel(method) === method && method !== "_OTHER" ? method : "HTTP";
  return route === undefined ? known : `${known} ${route}`;
}

/** The attributes for a request's method. */
export function methodAttributes(method: string): Attributes {
  const label = methodLabel(method);
  return {
    "http.request.method": label,
    ...label !== method && { "http.request.method_original": method },
  };
}

/** Marks a span as failed by its response's status, or by the error that led to that status. */
export function failWithStatus(span: Span, status: number, thrown?: unknown): void {
  if (!(thrown instanceof Error)) span.setAttributes({ "error.type": String(status) });
  span.fail(thrown ?? `HTTP ${status}`);
}
