/** Suggestions for misspelt names. Every module loads this file, so it imports nothing. */

const MAX_WORD_LENGTH = 100;

/** Levenshtein's distance, in which swapping two neighbours takes `swapEdits` edits. */
export function editDistance(one: string, other: string, swapEdits: 1 | 2): number {
  let before: number[] = [];
  let row = Array.from({ length: other.length + 1 }, (_, index) => index);
  for (let i = 0; i < one.length; i++) {
    const next = [i + 1];
    for (let j = 0; j < other.length; j++) {
      const isSwapped = i > 0 && j > 0 && one[i] === other[j - 1] && one[i - 1] === other[j];
      const changed = row[j]! + (one[i] === other[j] ? 0 : 1);
      const swapped = isSwapped ? before[j - 1]! + swapEdits : Infinity;
      next.push(Math.min(next[j]! + 1, row[j + 1]! + 1, changed, swapped));
    }
    before = row;
    row = next;
  }
  return row[other.length]!;
}

function plain(name: string): string {
  return name.replaceAll(/[-_]/g, "").toLowerCase();
}

/**
 * Suggests the known name that was probably meant, as ` Did you mean "status"?`. Returns an empty
 * string if none is close. Letter case, dashes and underscores make no difference.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals(didYouMean("statsu", ["start", "status"]), ' Did you mean "status"?');
 * assertEquals(didYouMean("deploy", ["start", "status"]), "");
 * ```
 */
export function didYouMean(word: string, known: readonly string[]): string {
  const closest = closestName(word, known);
  return closest === undefined ? "" : ` Did you mean "${closest}"?`;
}

/** Returns the known name that is closest to a word, if any is close. */
export function closestName(word: string, known: readonly string[]): string | undefined {
  if (known.length === 0 || word.length > MAX_WORD_LENGTH) return undefined;
  const distances = known.map((name) => editDistance(plain(word), plain(name), 1));
  const least = Math.min(...distances);
  const closest = known[distances.indexOf(least)]!;
  const most = closest.length < 5 ? 1 : Math.max(2, Math.floor(closest.length / 3));
  return least <= most ? closest : undefined;
}
