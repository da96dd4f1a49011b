/** Bounds on KV Connect requests. */
export interface KvConnectLimits {
  /** The size of an encoded key. */
  keyBytes: number;
  /** The size of an encoded value. */
  valueBytes: number;
  /** The ranges of one read. */
  ranges: number;
  /** The entries that one read asks for. */
  entries: number;
  /** The checks of one atomic write. */
  checks: number;
  /** The mutations of one atomic write. */
  mutations: number;
  /** The total size of the keys and values of one atomic write. */
  writeBytes: number;
  /** The keys of one watch. */
  watchedKeys: number;
  /** The watches that are open at once. */
  watches: number;
  /** What the responses to large reads may hold together. Further ones wait for their turn. */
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
