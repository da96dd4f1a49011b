import { DEFAULT_SEARCH_LIMITS, type SearchLimits } from "../options.ts";

/** The limits of the HTTP API, and those of each index unless its settings have others. */
export interface SearchHttpLimits extends SearchLimits {
  /** The body of a request, before and after decompression; 413 beyond. @default {104857600} */
  maxBodyBytes: number;
  /** The bodies and responses that are being worked on; 429 beyond. @default {536870912} */
  maxPendingBytes: number;
  /** The number of indexes. @default {1000} */
  maxIndexes: number;
  /**
   * The number of snapshots and cursors that scrolls and points in time keep; 429 beyond.
   *
   * @default {1000}
   */
  maxOpenContexts: number;
  /** The longest `scroll` or `keep_alive`. @default {86400000} */
  maxKeepAliveMs: number;
  /**
   * The time that another server has for a read, after which it counts as missing. Writes have ten
   * times as long.
   *
   * @default {30000}
   */
  nodeTimeoutMs: number;
}

/** The default {@linkcode SearchHttpLimits}. */
export const DEFAULT_SEARCH_HTTP_LIMITS: Readonly<SearchHttpLimits> = {
  ...DEFAULT_SEARCH_LIMITS,
  maxBodyBytes: 100 * 2 ** 20,
  maxPendingBytes: 512 * 2 ** 20,
  maxIndexes: 1_000,
  maxOpenContexts: 1_000,
  maxKeepAliveMs: 24 * 3_600_000,
  nodeTimeoutMs: 30_000,
};
