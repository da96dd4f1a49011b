/**
 * Bounds on what clients may make a server hold or wait for.
 *
 * @category Server
 */
export interface Http1Limits {
  /** The request line in bytes; 414 beyond. @default {8192} */
  requestLineBytes: number;
  /** All header fields of a request in bytes; 431 beyond. @default {32768} */
  headerBytes: number;
  /** The number of header fields; 431 beyond. @default {100} */
  headerCount: number;
  /** A body in bytes, after chunked decoding; 413 beyond. @default {104857600} */
  bodyBytes: number;
  /** Trailer fields in bytes; 431 beyond. @default {8192} */
  trailerBytes: number;
  /** The number of trailer fields; 431 beyond. @default {32} */
  trailerCount: number;
  /** Bytes that are read ahead of the current request. @default {32768} */
  readAheadBytes: number;
  /** Pipelined requests answered in a row before other connections get their turn. @default {64} */
  pipelinedRequests: number;
  /** Bytes of a body that are read and dropped when the handler left them; more ends the connection. @default {262144} */
  drainBytes: number;
  /** The total number of connections; 503 beyond. @default {16384} */
  connections: number;
  /**
   * Connections from one address; 503 beyond. Off by default: behind a proxy all clients have its
   * address. @default {Infinity}
   */
  connectionsPerAddress: number;
  /** Time for a TLS handshake, in milliseconds. Deno 2.9 frees the connection then but keeps its socket until the client closes it. @default {10000} */
  handshakeTimeoutMs: number;
  /** Time from the first byte of a request, or from the connection's start, to the end of its head, in milliseconds; 408 beyond. @default {15000} */
  headTimeoutMs: number;
  /**
   * Time a connection may be idle between requests, in milliseconds: longer than the 60 s of common
   * load balancers, or both ends would close it at once. @default {75000}
   */
  idleTimeoutMs: number;
  /** How long a request's body may stall, in milliseconds; 408 beyond. @default {15000} */
  bodyTimeoutMs: number;
  /**
   * The minimum rate of a request's body, in bytes per second, after five seconds; 408 below.
   *
   * @default {256}
   */
  bodyBytesPerSecond: number;
  /**
   * How long a client may go without reading any of a response, in milliseconds.
   *
   * @default {30000}
   */
  writeTimeoutMs: number;
}

/**
 * The default {@linkcode Http1Limits}.
 *
 * @category Server
 */
export const DEFAULT_HTTP1_LIMITS: Readonly<Http1Limits> = {
  requestLineBytes: 8_192,
  headerBytes: 32_768,
  headerCount: 100,
  bodyBytes: 104_857_600,
  trailerBytes: 8_192,
  trailerCount: 32,
  // With 64 KiB, the chunks of a large upload pile up three times as high between collections.
  readAheadBytes: 32_768,
  pipelinedRequests: 64,
  drainBytes: 262_144,
  connections: 16_384,
  connectionsPerAddress: Infinity,
  handshakeTimeoutMs: 10_000,
  headTimeoutMs: 15_000,
  idleTimeoutMs: 75_000,
  bodyTimeoutMs: 15_000,
  bodyBytesPerSecond: 256,
  writeTimeoutMs: 30_000,
};
