/** Bounds on KV Connect requests. */
export interface KvConnectLimits {
  /** The size of an encoded key. @default {2048} */
  keyBytes: number;
  /** The size of an encoded value. @default {65536} */
  valueBytes: number;
  /** The ranges of one read. @default {10} */
  ranges: number;
  /** The entries that one read asks for. @default {1000} */
  entries: number;
  /** The checks of one atomic write. @default {100} */
  checks: number;
  /** The mutations of one atomic write. @default {1000} */
  mutations: number;
  /** The total size of the keys and values of one atomic write. @default {819200} */
  writeBytes: number;
  /** The keys of one watch. @default {10} */
  watchedKeys: number;
  /** The watches that are open at once. @default {10000} */
  watches: number;
  /**
   * The total size of the responses to large reads that are in progress. Further ones wait for
   * their turn.
   *
   * @default {134217728}
   */
  responseBytes: number;
}

/** The default limits. Those on a single request are the ones that Deno's client enforces. */
export const DEFAULT_KV_CONNECT_LIMITS: Readonly<KvConnectLimits> = Object.freeze({
  keyBytes: 2_048,
  valueBytes: 65_536,
  ranges: 10,
  entries: 1_000,
  checks: 100,
  mutations: 1_000,
  writeBytes: 819_200,
  watchedKeys: 10,
  watches: 10_000,
  responseBytes: 128 * 2 ** 20,
});
