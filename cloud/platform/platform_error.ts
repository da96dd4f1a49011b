import { CodedError } from "../../_internal/coded_error.ts";

/** The kinds of {@linkcode PlatformError}. */
export type PlatformErrorCode =
  | "invalid_argument"
  | "not_found"
  | "in_use"
  | "too_large"
  | "unauthorized"
  | "unavailable"
  | "unsupported"
  | "failed";

/** A failure of the platform, or a request that it refuses. */
export class PlatformError extends CodedError {
  /** The name of the class. */
  override readonly name = "PlatformError";
  /** The kind of failure. */
  readonly code: PlatformErrorCode;

  /** Creates an error whose message says what failed and what to do. */
  constructor(code: PlatformErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
