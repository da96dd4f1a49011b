/** The reason of an {@linkcode ExploreError}. */
export type ExploreErrorCode = "failed" | "deadlock" | "too_long";

/** A schedule under which a test fails. The message lists its steps, and `cause` is the test's error. */
export class ExploreError extends Error {
  /** Always `"ExploreError"`. */
  override readonly name = "ExploreError";
  /** Whether the test threw, stopped for good, or went past `maxSteps`. */
  readonly code: ExploreErrorCode;
  /** The value of the `replay` option that runs this schedule again. */
  readonly schedule: string;

  /** Makes the error. */
  constructor(code: ExploreErrorCode, message: string, schedule: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
    this.schedule = schedule;
  }
}
