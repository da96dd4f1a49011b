/**
 * Scores for the terms of a cell: the value of a category, or the words of a text. A ridge regression
 * predicts the target from the terms, and the trees get its prediction as a feature. So rare terms with
 * like targets fall on one side of a split. For a category this is target encoding.
 */
import { categoryOf, codeOf } from "./_cells.ts";
import { meanOf } from "./_rows.ts";
import { pause } from "./_training.ts";

/** These scripts have no spaces, so each character is a word. */
const UNSPACED = String.raw`\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Thai}`;
const WORD = new RegExp(
  String.raw`[${UNSPACED}\p{Sc}\p{Extended_Pictographic}]|(?:(?![${UNSPACED}])[\p{L}\p{M}\p{N}])+`,
  "gu",
);
const MAX_PHRASE_LENGTH = 64;
const FOLDS = 5;
const SWEEPS = 8;
/** The weight of a term is that of its rows and of this many more with the mean target. */
const PRIOR_ROWS = 1;

/** Returns the distinct terms of a cell. Long numbers, such as telephone numbers, count by their length. */
export function termsOf(cell: string, isText: boolean): string[] {
  const key = categoryOf(cell);
  if (key === "") return [];
  if (!isText) return [codeOf(key)];
  const words = key.replace(/\d{5,}/g, (digits) => "0".repeat(digits.length)).match(WORD) ?? [];
  return [...new Set(key.length > MAX_PHRASE_LENGTH ? words : [key, ...words])];
}

/** Returns the numbers of each cell's known terms. */
export function indexTerms(
  cells: readonly string[],
  terms: readonly string[],
  isText: boolean,
): number[][] {
  const numbers = new Map(terms.map((term, at) => [term, at]));
  return cells.map((cell) => termsOf(cell, isText).flatMap((term) => numbers.get(term) ?? []));
}

/** Scales a row to length 1, so that a long text does not outweigh a short one. */
const scaleOf = (terms: readonly number[]): number => 1 / Math.sqrt(terms.length || 1);

export function scoreOf(terms: readonly number[], weights: readonly number[]): number {
  return scaleOf(terms) * terms.reduce((sum, term) => sum + weights[term]!, 0);
}

/** Fits a weight to each term by coordinate descent. */
export function fitWeights(rows: readonly number[][], targets: number[], count: number): number[] {
  const mean = meanOf(targets);
  const errors = Float64Array.from(targets, (target) => target - mean);
  const scales = Float64Array.from(rows, scaleOf);
  const rowsOf = Array.from({ length: count }, (): number[] => []);
  rows.forEach((terms, row) => terms.forEach((term) => rowsOf[term]!.push(row)));
  const weights = rowsOf.map(() => 0);
  for (let sweep = 0; sweep < SWEEPS; sweep++) {
    for (const [term, own] of rowsOf.entries()) {
      let slope = -PRIOR_ROWS * weights[term]!;
      let curvature = PRIOR_ROWS;
      for (const row of own) {
        slope += scales[row]! * errors[row]!;
        curvature += scales[row]! ** 2;
      }
      const step = slope / curvature;
      weights[term]! += step;
      for (const row of own) errors[row]! -= step * scales[row]!;
    }
  }
  return weights.map((weight) => Number(weight.toPrecision(6)));
}

/** Scores each row by weights that were fitted without it. Otherwise the trees would trust the scores too much. */
export async function crossFit(
  rows: readonly number[][],
  targets: number[],
  count: number,
  signal: AbortSignal | undefined,
): Promise<number[]> {
  const weights: number[][] = [];
  for (let fold = 0; fold < FOLDS; fold++) {
    const isOther = (_: unknown, row: number) => row % FOLDS !== fold;
    weights.push(fitWeights(rows.filter(isOther), targets.filter(isOther), count));
    await pause(signal);
  }
  return rows.map((terms, row) => scoreOf(terms, weights[row % FOLDS]!));
}
