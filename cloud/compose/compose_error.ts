import { CodedError } from "../../_internal/coded_error.ts";

/** The kinds of {@linkcode ComposeError}. */
export type ComposeErrorCode = "invalid_argument" | "not_found" | "too_large" | "unsupported";

/** A Compose file that cannot be used. The message begins with file, line and key, where it has them. */
export class ComposeError extends CodedError {
  override readonly name = "ComposeError";
  readonly code: ComposeErrorCode;

  constructor(code: ComposeErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
