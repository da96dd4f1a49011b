/** Counts the code points from an index on; half a surrogate pair counts as one. */
export function countCodePoints(text: string, from = 0): number {
  let count = 0;
  for (let at = from; at < text.length; count++) at += text.codePointAt(at)! > 0xffff ? 2 : 1;
  return count;
}
