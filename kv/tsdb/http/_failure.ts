/** The failures of requests, with the statuses and the `errorType` that Prometheus gives them. */
import { TimeSeriesError, type TimeSeriesErrorCode } from "../../series/internal.ts";

/** A failure that has a status of its own. */
export class Failure extends Error {
  constructor(
    readonly status: number,
    readonly type: string,
    message: string,
    readonly headers: Record<string, string> = status === 503 ? { "retry-after": "1" } : {},
  ) {
    super(message);
  }

  toJSON(): object {
    return { status: "error", errorType: this.type, error: this.message };
  }
}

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

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

export function badData(message: string): TimeSeriesError {
  return new TimeSeriesError("bad_data", message);
}

export function badParameter(name: string, reason: string): TimeSeriesError {
  return badData(`invalid parameter "${name}": ${reason}`);
}

export function tooLarge(limitBytes: number): Failure {
  return new Failure(413, "bad_data", `the body is larger than maxBodyBytes, ${limitBytes} bytes`);
}

/** A number of things, such as bytes or streams, that requests share. */
export class Quota {
  used = 0;

  constructor(readonly name: string, readonly size: number) {}

  /** Returns a function that gives the amount back, once. */
  take(amount = 1): () => void {
    if (this.used + amount > this.size) {
      throw new Failure(503, "unavailable", `the server is at its limit ${this.name}`);
    }
    this.used += amount;
    return () => {
      this.used -= amount;
      amount = 0;
    };
  }
}
