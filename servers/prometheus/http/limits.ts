/** The limits of the HTTP API. Those on queries and series belong to the database. */
export interface TimeSeriesHttpLimits {
  /** The body of a request, before and after decompression; 413 beyond. @default {33554432} */
  maxBodyBytes: number;
  /**
   * The bodies of all requests that are being handled, and their remote reads; 503 beyond.
   *
   * @default {268435456}
   */
  maxPendingBytes: number;
  /** The long responses that are being sent at once; 503 beyond. @default {64} */
  maxLongResponses: number;
  /** The live queries that are open at once; 503 beyond. @default {1000} */
  maxLiveQueries: number;
  /**
   * The response to a remote read that is not streamed, and each response of a peer.
   *
   * @default {134217728}
   */
  maxReadBytes: number;
  /**
   * The time that a peer has for a response, after which the query goes on without it.
   *
   * @default {10000}
   */
  peerTimeoutMs: number;
  /**
   * The memory in which remote write remembers the labels that it has decoded.
   *
   * @default {67108864}
   */
  seriesCacheBytes: number;
}

const MIB = 2 ** 20;

/** The default {@linkcode TimeSeriesHttpLimits}. */
export const DEFAULT_TIME_SERIES_HTTP_LIMITS: Readonly<TimeSeriesHttpLimits> = {
  maxBodyBytes: 32 * MIB,
  maxPendingBytes: 256 * MIB,
  maxLongResponses: 64,
  maxLiveQueries: 1_000,
  maxReadBytes: 128 * MIB,
  peerTimeoutMs: 10_000,
  seriesCacheBytes: 64 * MIB,
};
