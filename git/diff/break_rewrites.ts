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
  const minChanged = options.minChanged || FULL_SCORE / 2;
  const minRemoved = options.minRemoved || FULL_SCORE * 0.6;

  const turnovers = new Map([
    ...pairs.filter(({ status, old }) => status === "M" && isFileMode(old.mode))
      .map((pair) => [pair, turnoverOf(store, pair)] as const)
      .filter(([, { isTelling, changed }]) => isTelling && changed >= minChanged),
    ...pairs.filter(({ status }) => status === "T").map((pair) => [pair, COMPLETE] as const),
  ]);

  return pairs.flatMap((pair) => {
    const removed = turnovers.get(pair)?.removed;
    if (removed === undefined) return pair;
    const score = removed < minRemoved ? 0 : removed;
    return halvesOf(pair, store).map((half) => ({ ...half, score, broken: true }));
  });
}

/** How much of a file an edit has replaced. */
interface Turnover {
  /** The removed and added bytes, as a score of the larger side. */
  readonly changed: number;
  /** The removed bytes, as a score of the old side. */
  readonly removed: number;
  /** Whether the file is large enough for the scores to mean something. */
  readonly isTelling: boolean;
}

const COMPLETE: Turnover = { changed: FULL_SCORE, removed: FULL_SCORE, isTelling: true };

function turnoverOf(store: ObjectStore, pair: DiffPair): Turnover {
  const { kept, removed, added } = changedBytes(
    fileContent(store, pair.old),
    fileContent(store, pair.new),
  );
  const larger = kept + Math.max(removed, added);
  return {
    changed: (removed + added) * FULL_SCORE / larger,
    removed: Math.floor(removed * FULL_SCORE / (kept + removed)),
    isTelling: kept + removed > 0 && larger >= MIN_REWRITE_BYTES,
  };
}

/** A pair as the removal of its old file and the addition of its new one. */
export function halvesOf(pair: DiffPair, { algorithm }: ObjectStore): DiffPair[] {
  const absent = ({ path }: DiffFile) => ({ path, mode: 0, id: algorithm.zero, idKnown: false });
  return [makePair(pair.old, absent(pair.new)), makePair(absent(pair.old), pair.new)];
}

/** Puts the parts of pairs together for which no rename was found. */
export function rejoinHalves(pairs: readonly DiffPair[]): DiffPair[] {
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
