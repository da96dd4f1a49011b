/**
 * The reason for an {@linkcode HttpClientError}. {@linkcode HttpClientLimits} has the limits.
 *
 * - `name_not_resolved`: the DNS lookup failed;
 * - `address_refused`: `checkAddress` allowed none of the host's addresses;
 * - `connect_failed`: the connection or its TLS handshake failed;
 * - `connect_timeout`: connecting took longer than `connectTimeoutMs`;
 * - `queue_full`: `queuedRequests` requests are already waiting for this origin;
 * - `queue_timeout`: no connection became free within `queueTimeoutMs`;
 * - `write_timeout`: the server read nothing for `writeTimeoutMs`;
 * - `head_timeout`: the response's headers did not arrive within `headTimeoutMs`;
 * - `body_timeout`: the response's body stalled for `bodyTimeoutMs`;
 * - `connection_lost`: the connection ended before the response did;
 * - `invalid_response`: the response is not valid HTTP;
 * - `body_too_large`: the body exceeds `bodyBytes`;
 * - `closed`: the client is closed.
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
    options: ErrorOptions & {
      /** Whether the server certainly did not process the request. @default {false} */
      unprocessed?: boolean;
    } = {},
  ) {
    super(message, options);
    this.code = code;
    this.unprocessed = options.unprocessed ?? false;
  }
}
