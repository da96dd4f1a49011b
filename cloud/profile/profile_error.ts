import { CodedError } from "../../_internal/coded_error.ts";

/** The reason of a {@linkcode ProfileError}. */
export type ProfileErrorCode =
  | "unknown_format"
  | "truncated"
  | "malformed"
  | "cyclic"
  | "too_large"
  | "not_found"
  | "mismatch"
  | "run_failed";

/** A profile that cannot be read, recorded or compared. */
export class ProfileError extends CodedError {
  /** Always `"ProfileError"`. */
  override readonly name = "ProfileError";
  /** The reason, for programs. */
  readonly code: ProfileErrorCode;

  /** Makes the error. */
  constructor(code: ProfileErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
