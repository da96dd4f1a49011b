/** A cache of the short ASCII words that the standard tokenizer has last found, and of their ids in buffers. */

const RECENT_BITS = 15;
const recentWords = new Array<string>(1 << RECENT_BITS).fill("");
/** For each recent word its characters, four to a number, and from `NOTES` on two pairs of an owner and an id. */
const recentKeys = new Int32Array(8 << RECENT_BITS);
const NOTES = 4;
let lastWord: string | undefined;
let lastAt = 0;

/**
 * Returns the same string object for an ASCII word of up to 12 characters as the last time, if it can.
 * V8 hashes each new string outside of compiled code, which made a look-up in a `Map` cost twice as
 * much as the scan. A slice this short is a copy, and keeps no text alive.
 */
export function intern(
  text: string,
  start: number,
  end: number,
  high: number,
  middle: number,
  low: number,
): string {
  const hash = Math.imul(Math.imul(high, 0x01000193) + middle | 0, 0x01000193) + low | 0;
  const slot = Math.imul(hash, 0x9e3779b1) >>> 32 - RECENT_BITS;
  const at = 8 * slot;
  lastAt = at;
  if (recentKeys[at] === low && recentKeys[at + 1] === middle && recentKeys[at + 2] === high) {
    lastWord = recentWords[slot]!;
    return lastWord;
  }
  recentKeys[at] = low;
  recentKeys[at + 1] = middle;
  recentKeys[at + 2] = high;
  recentKeys[at + NOTES] = 0;
  recentKeys[at + NOTES + 2] = 0;
  lastWord = text.slice(start, end);
  recentWords[slot] = lastWord;
  return lastWord;
}

/**
 * Returns the id of a term. That of the word which was just interned is noted beside its characters, which
 * are in the processor's cache by then. That spares most look-ups, and about a tenth of the time of indexing.
 *
 * @param owner A positive number that stands for `idOf`, whose results must never change.
 */
export function cachedId(term: string, owner: number, idOf: (term: string) => number): number {
  if (term !== lastWord) return idOf(term);
  const at = lastAt + NOTES + 2 * (owner & 1);
  if (recentKeys[at] !== owner) {
    recentKeys[at + 1] = idOf(term);
    recentKeys[at] = owner;
  }
  return recentKeys[at + 1]!;
}
