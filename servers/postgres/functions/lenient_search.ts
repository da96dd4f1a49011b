/** Searches under a nondeterministic collation, where a match may differ from what is sought even in length. */
import { SqlError } from "../sql_error.ts";
import { inputCollation } from "../types/collation.ts";
import { widthAt } from "../types/text.ts";
import type { CallSite } from "./registry.ts";

/** Gives equal strings the same text. */
export type Fold = (text: string) => string;

/**
 * The equality of a call's collation, unless only identical strings are equal.
 *
 * @throws {SqlError} 0A000 if the operation can follow such a collation only from a later version on.
 */
export function foldOf(site: CallSite, operation: string, since = Infinity): Fold | undefined {
  const fold = inputCollation(site.args)?.order.fold;
  if (!fold || site.context.version >= since) return fold;
  throw new SqlError("0A000", `nondeterministic collations are not supported for ${operation}`);
}

/** The offsets at which a part of `text` that begins at `start` and equals `sought` can end, in order. */
export function matchEnds(fold: Fold, text: string, start: number, sought: string): number[] {
  const wanted = fold(sought);
  const ends: number[] = [];
  for (let end = start; end <= text.length; end += widthAt(text, end)) {
    const found = fold(text.slice(start, end));
    if (found.length > wanted.length) break;
    if (found === wanted) ends.push(end);
  }
  return ends;
}

/** The longest matches that do not overlap, as pairs of offsets. */
export function* findAll(fold: Fold, text: string, sought: string): Generator<[number, number]> {
  for (let start = 0; start < text.length;) {
    const end = matchEnds(fold, text, start, sought).at(-1) ?? start;
    if (end > start) yield [start, end];
    start = Math.max(end, start + widthAt(text, start));
  }
}
