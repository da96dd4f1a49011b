/**
 * Binary search: the first index from `start` up to `end` at which `isBefore` is false, or `end`.
 * It must be true for all indexes before that one and for none after it.
 */
export function partitionPoint(
  start: number,
  end: number,
  isBefore: (index: number) => boolean,
): number {
  while (start < end) {
    const middle = (start + end) >>> 1;
    if (isBefore(middle)) start = middle + 1;
    else end = middle;
  }
  return start;
}
