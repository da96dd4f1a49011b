/** The facets that compute numbers. */
import { checkValue } from "../../../_internal/options.ts";
import type { CardinalityFacet, PercentilesFacet, StatsFacet } from "../facet.ts";
import { INVALID_QUERY } from "../query/check.ts";
import type { FacetScope, Runner } from "./runner.ts";
import { FieldValues } from "./values.ts";

const PERCENT = {
  expected: "numbers from 0 to 100",
  test: (value: unknown): boolean => typeof value === "number" && value >= 0 && value <= 100,
};

export function statsFacet({ context }: FacetScope, facet: StatsFacet): Runner {
  const values = new FieldValues(context, facet);
  return (documents) => {
    let [count, sum, lost, sumOfSquares, min, max] = [0, 0, 0, 0, Infinity, -Infinity];
    documents.forEach((docs, index) => {
      const numbers = values.read(index, docs);
      count += numbers.length;
      for (let i = 0; i < numbers.length; i++) {
        const value = numbers[i]!;
        // Kahan's summation.
        const next = sum + (value - lost);
        lost = Number.isFinite(next) ? next - sum - (value - lost) : 0;
        sum = next;
        sumOfSquares += value * value;
        if (value < min) min = value;
        if (value > max) max = value;
      }
    });
    if (values.hasTerms) return { count };
    if (count === 0) return { count, sum, sumOfSquares, min: null, max: null, avg: null };
    return { count, sum, sumOfSquares, min, max, avg: sum / count };
  };
}

export function percentilesFacet({ context }: FacetScope, facet: PercentilesFacet): Runner {
  const values = new FieldValues(context, facet);
  values.requireNumbers("a percentile");
  for (const percent of facet.percents) {
    checkValue("a facet", "percents", percent, PERCENT, INVALID_QUERY);
  }
  return (documents) => {
    const parts = documents.map((docs, index) => values.read(index, docs));
    const all = new Float64Array(parts.reduce((sum, { length }) => sum + length, 0));
    let filled = 0;
    for (const part of parts) {
      all.set(part, filled);
      filled += part.length;
    }
    all.sort();
    const length = Math.min(facet.sampleSize ?? 0, all.length);
    const step = (all.length - 1) / Math.max(1, length - 1);
    const sample = Array.from({ length }, (_, i) => all[Math.round(i * step)]!);
    return {
      ...facet.sampleSize && { count: all.length, sample },
      values: facet.percents.map((percent) => {
        if (all.length === 0) return null;
        const rank = percent / 100 * (all.length - 1);
        const below = all[Math.floor(rank)]!;
        return below + (all[Math.ceil(rank)]! - below) * (rank % 1);
      }),
    };
  };
}

/** Two multiplicative hashes of 32 bits, with MurmurHash3's final mix, as one number from 0 to 1. */
function hashOf(text: string): number {
  let [high, low] = [0x811c_9dc5, 0x9e37_79b9];
  for (let i = 0; i < text.length; i++) {
    high = Math.imul(high ^ text.charCodeAt(i), 0x0100_0193);
    low = Math.imul(low ^ low >>> 15 ^ text.charCodeAt(i), 0x5bd1_e995);
  }
  const mix = (bits: number): number => {
    bits = Math.imul(bits ^ bits >>> 16, 0x85eb_ca6b);
    bits = Math.imul(bits ^ bits >>> 13, 0xc2b2_ae35);
    return (bits ^ bits >>> 16) >>> 0;
  };
  return (mix(high) + (mix(low) >>> 11) / 2 ** 21) / 2 ** 32;
}

export function cardinalityFacet({ context }: FacetScope, facet: CardinalityFacet): Runner {
  const values = new FieldValues(context, facet);
  return (documents) => {
    const { sampleSize } = facet;
    let [count, sample, bound] = [0, [] as number[], 1];
    const cut = (): number[] => sample = sample.sort((a, b) => a - b).slice(0, sampleSize);
    values.count(documents, (key) => {
      count++;
      const hash = sampleSize ? hashOf(String(key)) : bound;
      if (hash < bound && sample.push(hash) === 2 * sampleSize!) bound = cut().at(-1)!;
    });
    return { count, ...sampleSize && { sample: cut() } };
  };
}
