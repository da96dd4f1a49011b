/**
 * A text's length in one byte: exact up to 40, and with four significant bits beyond. This is the
 * encoding of Lucene's `SmallFloat`, on which scores and stored indexes depend.
 */

const EXACT = 24;

export function encodeNorm(length: number): number {
  const rest = length - EXACT;
  if (rest < 8) return length;
  const shift = 28 - Math.clz32(rest);
  return EXACT + (rest >>> shift & 7 | shift + 1 << 3);
}

export function decodeNorm(norm: number): number {
  const rest = norm - EXACT;
  return rest < 8 ? norm : EXACT + (rest & 7 | 8) * 2 ** ((rest >>> 3) - 1);
}
