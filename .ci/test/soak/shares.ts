/** How the generators share the time of a soak. */

/** The tests of what keeps data. */
const STORES: readonly RegExp[] = [
  /^(?:kv\/|raft\/|servers\/(?!postgres\/))/,
  /^servers\/postgres\/(?:replication|session|storage)\//,
  /(?:contract|crash|life|nothing_lost)(?:_e2e)?_test\.ts$/,
];
const STORE_WEIGHT = 3;
const DEFAULT_SECONDS_PER_WEIGHT = 20;

function weightOf(file: string): number {
  return STORES.some((pattern) => pattern.test(file)) ? STORE_WEIGHT : 1;
}

/**
 * Returns the seconds for each generator of a file.
 *
 * @param all The file of every generator that can run, once for each.
 */
export function secondsFor(file: string, all: readonly string[], minutes?: number): number {
  if (minutes === undefined) return weightOf(file) * DEFAULT_SECONDS_PER_WEIGHT;

  const total = all.reduce((sum, other) => sum + weightOf(other), 0);
  return total === 0 ? 0 : minutes * 60 * weightOf(file) / total;
}
