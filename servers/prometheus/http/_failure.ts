/** The failures of requests, with the statuses and the `errorType` that Prometheus gives them. */
import { Failure } from "../../../web/api/internal.ts";
import { TimeSeriesError, type TimeSeriesErrorCode } from "../../series/internal.ts";

/** Senders repeat a write for ever after a 5xx, so only what can succeed later has one. */
const KINDS: Record<TimeSeriesErrorCode, readonly [status: number, type: string]> = {
  bad_data: [400, "bad_data"],
  out_of_bounds: [400, "bad_data"],
  duplicate_sample: [400, "bad_data"],
  too_many_series: [400, "bad_data"],
  execution: [422, "execution"],
  unsupported: [422, "execution"],
  canceled: [499, "canceled"],
  corrupt: [500, "internal"],
  timeout: [503, "timeout"],
  full: [503, "unavailable"],
  locked: [503, "unavailable"],
  closed: [503, "unavailable"],
};

export function failureOf(code: TimeSeriesErrorCode, message: string): Failure {
  return new Failure(...KINDS[code], message);
}

export function toFailure(error: unknown): Failure {
  if (error instanceof Failure) return error;
  if (error instanceof TimeSeriesError) return failureOf(error.code, error.message);
  return new Failure(500, "internal", "internal error; the server's log has the details");
}

export function failureJson({ type, message }: Failure): string {
  return JSON.stringify({ status: "error", errorType: type, error: message });
}
