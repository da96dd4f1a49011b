/**
 * Near-duplicates, by the share of their runs of three words that two texts have in common (Broder,
 * "On the resemblance and containment of documents", 1997).
 */

const BANDS = 8;
const ROWS = 4;

function mix(hash: number): number {
  hash = Math.imul(hash ^ hash >>> 16, 0x85ebca6b);
  hash = Math.imul(hash ^ hash >>> 13, 0xc2b2ae35);
  return hash ^ hash >>> 16;
}

/** Returns the hashes of a text's runs of three words. */
export function shinglesOf(text: string): Set<number> {
  const shingles = new Set<number>();
  let first = 0;
  let second = 0;
  for (
    const [word] of text.toLowerCase().matchAll(
      /\p{Ideographic}|[^\P{L}\p{Ideographic}]{1,99}|\p{N}{1,99}/gu,
    )
  ) {
    let third = 0;
    for (let at = 0; at < word.length; at++) {
      third = Math.imul(third ^ word.charCodeAt(at), 0x01000193) + 1;
    }
    shingles.add(mix(mix(mix(first) + second) + third));
    first = second;
    second = third;
  }
  return shingles;
}

/**
 * Returns the bands of a MinHash signature. Texts with a resemblance of 0.9 share one with a
 * probability of 0.9998, and those with 0.2 with one of 0.01. Indexes store them, so they must not change.
 */
export function bandsOf(shingles: ReadonlySet<number>): string[] {
  if (shingles.size === 0) return [];
  return Array.from({ length: BANDS }, (_, band) => {
    let hash = band;
    for (let row = 0; row < ROWS; row++) {
      const seed = mix(band * ROWS + row + 1);
      let least = Infinity;
      for (const shingle of shingles) least = Math.min(least, mix(shingle ^ seed));
      hash = mix(hash + least);
    }
    return (hash >>> 0).toString(36);
  });
}

/** Returns the Jaccard index of two sets of shingles. */
export function resemblance(one: ReadonlySet<number>, other: ReadonlySet<number>): number {
  let shared = 0;
  for (const shingle of one) if (other.has(shingle)) shared++;
  return shared / (one.size + other.size - shared);
}
