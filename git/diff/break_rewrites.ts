/**
 * Files that were rewritten: `-B` takes them apart into a removal and an addition, so that renames
 * can be found for both, and puts together again what is left. See gitdiffcore(7).
 *
 * @module
 */
import type { ObjectStore } from "../objects/object_store.ts";
import { isFileMode } from "../objects/objects.ts";
import { changedBytes } from "./similarity.ts";
import { type DiffFile, type DiffPair, fileContent, FULL_SCORE, makePair } from "./tree_diff.ts";

/** How much of a file must have changed, 0 to 60000. */
export interface BreakOptions {
  /** To be taken apart. Default half. */
  minChanged?: number;
  /** To be shown as a rewrite when no rename comes of it. Default 60 %. */
  minRemoved?: number;
}

/** Any edit is a large share of a file smaller than this. Git is seen to draw the same line. */
const MIN_REWRITE_BYTES = 400;

/**
 * Takes pairs with largely different contents apart. The halves have the share of the old content
 * that is gone as their score, if that makes them a rewrite.
 */
export function breakRewrites(
  store: ObjectStore,
  pairs: readonly DiffPair[],
  options: BreakOptions = {},
): DiffPair[] {
  const absent = ({ path }: DiffFile) => ({
    path,
    mode: 0,
    id: store.algorithm.zero,
    idKnown: false,
  });

  return pairs.flatMap((pair) => {
    const score = rewriteScore(store, pair, options);
    if (score === undefined) return pair;
    return [makePair(pair.old, absent(pair.old)), makePair(absent(pair.new), pair.new)]
      .map((half) => ({ ...half, score, broken: true }));
  });
}

/** The score of a pair's halves; `undefined` if it stays whole. */
function rewriteScore(store: ObjectStore, pair: DiffPair, options: BreakOptions) {
  if (pair.status === "T") return FULL_SCORE;
  if (pair.status !== "M" || !isFileMode(pair.old.mode)) return undefined;

  const before = fileContent(store, pair.old);
  const after = fileContent(store, pair.new);
  if (before.length === 0 || Math.max(before.length, after.length) < MIN_REWRITE_BYTES) {
    return undefined;
  }

  const { kept, removed, added } = changedBytes(before, after);
  const extent = (removed + added) * FULL_SCORE / (kept + Math.max(removed, added));
  if (extent < (options.minChanged || FULL_SCORE / 2)) return undefined;

  const gone = Math.floor(removed * FULL_SCORE / (kept + removed));
  return gone >= (options.minRemoved || FULL_SCORE * 0.6) ? gone : 0;
}

/** Puts the parts of pairs together for which no rename was found. */
export function mergeBroken(pairs: readonly DiffPair[]): DiffPair[] {
  const halves = (status: string) =>
    new Map(
      pairs.filter((pair) => pair.broken && pair.status === status)
        .map((pair) => [pair.new.path, pair]),
    );
  const removals = halves("D");
  const additions = halves("A");

  return pairs.flatMap((pair) => {
    const removal = removals.get(pair.new.path);
    const addition = additions.get(pair.new.path);
    if (!pair.broken || removal === undefined || addition === undefined) return pair;
    return pair === removal ? { ...makePair(removal.old, addition.new), score: pair.score } : [];
  });
}
