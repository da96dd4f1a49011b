/** The reason of a {@linkcode ConcurrencyError}. */
export type ConcurrencyErrorCode = "closed" | "not_held" | "too_large" | "overloaded";

/** An operation that the state of a channel, a lock or a group does not allow. */
export class ConcurrencyError extends Error {
  /** Always `"ConcurrencyError"`. */
  override readonly name = "ConcurrencyError";
  /** The reason, for programs. */
  readonly code: ConcurrencyErrorCode;

  /** Makes the error. */
  constructor(code: ConcurrencyErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}
