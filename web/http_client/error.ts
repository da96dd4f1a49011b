/**
 * The reason for an {@linkcode HttpClientError}. The timeouts are named after their limits in
 * {@linkcode HttpClientLimits}.
 *
 * @category Clients
 */
export type HttpClientErrorCode =
  | "name_not_resolved"
  | "address_refused"
  | "connect_failed"
  | "connect_timeout"
  | "queue_full"
  | "queue_timeout"
  | "write_timeout"
  | "head_timeout"
  | "body_timeout"
  | "connection_lost"
  | "invalid_response"
  | "body_too_large"
  | "closed";

/**
 * A request that failed in the network or at the server's end.
 *
 * @example
 * ```ts
 * import { HttpClient, HttpClientError } from "@groundwork/std/web";
 * import { assertEquals, assertRejects } from "@std/assert";
 *
 * await using client = new HttpClient({ checkAddress: () => false });
 * const error = await assertRejects(() => client.request("http://127.0.0.1:9/"), HttpClientError);
 * assertEquals(error.unprocessed, true);
 * ```
 *
 * @category Clients
 */
export class HttpClientError extends Error {
  /** `HttpClientError`. */
  override readonly name = "HttpClientError";
  /** The reason. */
  readonly code: HttpClientErrorCode;
  /** Whether the server has certainly not acted on the request, so that any method can be retried. */
  readonly unprocessed: boolean;

  /** Makes an error. */
  constructor(
    code: HttpClientErrorCode,
    message: string,
    options: ErrorOptions & { unprocessed?: boolean } = {},
  ) {
    super(message, options);
    this.code = code;
    this.unprocessed = options.unprocessed ?? false;
  }
}
