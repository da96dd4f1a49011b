/** Failures as each protocol's clients expect them. */
import { Failure } from "../../../web/api/internal.ts";
import { TimeSeriesError } from "../../series/internal.ts";
import { LogsError, type LogsErrorCode } from "../errors.ts";
import type { ErrorBody } from "../protocol.ts";

export type Dialect = "loki" | "elasticsearch" | "otlp" | "own";

const STATUSES: Readonly<Record<LogsErrorCode, number>> = {
  bad_data: 400,
  unauthorized: 401,
  forbidden: 403,
  not_found: 404,
  too_large: 413,
  rate_limited: 429,
  corrupt: 500,
  unsupported: 500,
  unavailable: 503,
  full: 503,
  locked: 503,
  closed: 503,
  timeout: 504,
};
const ELASTICSEARCH_TYPES: Readonly<Record<number, string>> = {
  400: "illegal_argument_exception",
  401: "security_exception",
  403: "security_exception",
  429: "es_rejected_execution_exception",
};

/** The failure with its status, and a code of `LogsError` as its type; nothing for an unexpected error. */
export function toFailure(error: unknown): Failure | undefined {
  if (error instanceof LogsError) {
    return new Failure(STATUSES[error.code], error.code, error.message);
  }
  // The readers of bodies and parameters are shared with the time-series server.
  if (error instanceof TimeSeriesError) return new Failure(400, "bad_data", error.message);
  if (!(error instanceof Failure)) return undefined;
  return error.status === 413 ? new Failure(413, "too_large", error.message) : error;
}

export const INTERNAL_FAILURE: Failure = new Failure(
  500,
  "unavailable",
  "internal error; the server's log has the details",
);

export function toErrorBody({ type, message }: Failure): ErrorBody {
  return { type: "error", code: type, message };
}

export function failureResponse(failure: Failure, dialect: Dialect): Response {
  const { status, message } = failure, headers = new Headers(failure.headers);
  if (status === 429) headers.set("retry-after", "1");
  if (dialect === "loki") return new Response(`${message}\n`, { status, headers });
  const cause = { type: ELASTICSEARCH_TYPES[status] ?? "exception", reason: message };
  const bodies = {
    own: toErrorBody(failure),
    otlp: { message },
    elasticsearch: { error: { root_cause: [cause], ...cause }, status },
  };
  return Response.json(bodies[dialect], { status, headers });
}
