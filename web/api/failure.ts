/** A request's failure with its status. Each API writes it in the form that its clients expect. */
export class Failure extends Error {
  override readonly name = "Failure";

  /** @param type A code in lower case, such as `bad_data`, `forbidden` or `unavailable`. */
  constructor(
    readonly status: number,
    readonly type: string,
    message: string,
    readonly headers: Record<string, string> = status === 503 ? { "retry-after": "1" } : {},
  ) {
    super(message);
  }
}

/** The failure of a body that is larger than `maxBodyBytes`. */
export function tooLarge(limitBytes: number): Failure {
  return new Failure(413, "bad_data", `the body is larger than maxBodyBytes, ${limitBytes} bytes`);
}
