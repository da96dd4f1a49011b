/** The limits of the HTTP client, for the code that names them without sending a request. */

/**
 * Bounds on what servers may make a client hold or wait for. `Infinity` disables a limit.
 *
 * @category Clients
 */
export interface HttpClientLimits {
  /** Connections to one origin; further requests queue. @default {1024} */
  maxConnections: number;
  /** Requests that queue for one origin. @default {4096} */
  queuedRequests: number;
  /** The head of a response in bytes, interim responses included. @default {65536} */
  headerBytes: number;
  /** The number of header fields. @default {256} */
  headerCount: number;
  /** A body that is read at once, by `bytes()`, `text()` or `json()`. @default {104857600} */
  bodyBytes: number;
  /** Time in the queue, in milliseconds. @default {30000} */
  queueTimeoutMs: number;
  /** Time to resolve the name, connect and finish the TLS handshake. @default {10000} */
  connectTimeoutMs: number;
  /** How long a server may go without reading any of a request. @default {60000} */
  writeTimeoutMs: number;
  /** Time from the end of the request to the end of the response's head. @default {60000} */
  headTimeoutMs: number;
  /** How long the response's body may stall. @default {60000} */
  bodyTimeoutMs: number;
  /**
   * Time that an unused connection is kept: below the 5 s of Node.js and Apache, or both ends would
   * close it at once. A shorter `Keep-Alive: timeout` is respected. @default {4000}
   */
  idleTimeoutMs: number;
}
