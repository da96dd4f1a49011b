import { HttpClientError } from "../http_client/internal.ts";
import { statusText } from "../internal.ts";

/** Why one URL could not be fetched, in a few words that are the same for the same cause. */
export class FetchFailure extends Error {
  /** Whether another attempt may succeed. */
  readonly isTransient: boolean;

  constructor(reason: string, isTransient = false, cause?: unknown) {
    super(reason, { cause });
    this.isTransient = isTransient;
  }

  static ofStatus(status: number): FetchFailure {
    const isTransient = status === 408 || status === 429 || status >= 500;
    return new FetchFailure(`${status} ${statusText(status).toLowerCase()}`, isTransient);
  }

  static from(error: unknown): FetchFailure {
    if (error instanceof FetchFailure) return error;
    if (!(error instanceof HttpClientError)) {
      return new FetchFailure("unreadable body", false, error);
    }
    if (error.code === "address_refused") return new FetchFailure("private address", false, error);
    return new FetchFailure(
      error.code.replaceAll("_", " "),
      error.code !== "invalid_response",
      error,
    );
  }
}
