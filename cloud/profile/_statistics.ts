/** Statistics that assume no distribution, since timings have outliers. */

const ALPHA = 0.05;

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  return (sorted[sorted.length - 1 >> 1]! + sorted[sorted.length >> 1]!) / 2;
}

/** Returns P(U ≤ u) for each u, for samples of sizes `m` and `n` from one distribution. */
function distributionOfU(m: number, n: number): number[] {
  // The largest of all values is one of the i with probability i / (i + j), and then exceeds all j.
  let row: number[][] = Array.from({ length: n + 1 }, () => [1]);
  for (let i = 1; i <= m; i++) {
    const next = [[1]];
    for (let j = 1; j <= n; j++) {
      next.push(Array.from(
        { length: i * j + 1 },
        (_, u) => (i * (row[j]![u - j] ?? 0) + j * (next[j - 1]![u] ?? 0)) / (i + j),
      ));
    }
    row = next;
  }
  let sum = 0;
  return row[n]!.map((probability) => sum += probability);
}

/**
 * Compares two samples of positive values: the Hodges-Lehmann estimate of `after / before`, its 95 %
 * interval if the samples are large enough for one, and the p-value of the Mann-Whitney U test. A tie
 * counts as half, which errs towards "no change".
 */
export function compareSamples(
  before: readonly number[],
  after: readonly number[],
): { ratio: number; interval: [number, number] | undefined; pValue: number } {
  const ratios = before.flatMap((a) => after.map((b) => a === b ? 1 : b / a)).sort((a, b) => a - b);
  const u = ratios.reduce((sum, ratio) => sum + (ratio > 1 ? 1 : ratio === 1 ? 0.5 : 0), 0);
  const atMost = distributionOfU(before.length, after.length);
  const outside = atMost.findLastIndex((probability) => probability <= ALPHA / 2);
  return {
    ratio: median(ratios),
    interval: outside < 0 ? undefined : [ratios[outside]!, ratios.at(-1 - outside)!],
    pValue: Math.min(1, 2 * atMost[Math.ceil(Math.min(u, ratios.length - u))]!),
  };
}
