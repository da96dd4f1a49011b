/** Measures of a model on held-out rows, each beside that of the best constant guess. */
import { indexOfLargest, type LabeledRows, meanOf } from "./_rows.ts";
import type { BoostedTrees } from "./boosted_trees.ts";

/** One measure on rows that training never saw. */
export interface Measure {
  /** The name: `accuracy`, `log loss` and, for two classes, `AUC`; or `RMSE`, `MAE` and `R²`. */
  readonly name: string;
  /** The model's value. */
  readonly model: number;
  /** The value of always guessing the training rows' mean, or their classes' frequencies. */
  readonly baseline: number;
}

/** The chance that a random row of class 1 scores above one of class 0; ties count half. */
function areaUnderCurve(scores: readonly number[], labels: readonly number[]): number {
  const order = [...scores.keys()].sort((a, b) => scores[a]! - scores[b]!);
  let negatives = 0, wins = 0;
  for (let at = 0; at < order.length;) {
    const score = scores[order[at]!], tied: [number, number] = [0, 0];
    for (; at < order.length && scores[order[at]!] === score; at++) tied[labels[order[at]!]!]!++;
    wins += tied[1] * (negatives + tied[0] / 2);
    negatives += tied[0];
  }
  return wins / negatives / (order.length - negatives);
}

function ofValues(guesses: number[], targets: number[]): Record<string, number> {
  const errors = guesses.map((guess, row) => guess - targets[row]!), mean = meanOf(targets);
  const squared = meanOf(errors.map((error) => error ** 2));
  const variance = meanOf(targets.map((target) => (target - mean) ** 2));
  return {
    "RMSE": Math.sqrt(squared),
    "MAE": meanOf(errors.map(Math.abs)),
    "R²": 1 - squared / variance,
  };
}

function ofClasses(shares: number[][], labels: number[]): Record<string, number> {
  return {
    "accuracy": meanOf(shares.map((row, i) => Number(indexOfLargest(row) === labels[i]))),
    "log loss": meanOf(shares.map((row, i) => -Math.log(Math.max(row[labels[i]!] ?? 0, 1e-15)))),
    "AUC": shares[0]!.length > 2 ? NaN : areaUnderCurve(shares.map((row) => row[1]!), labels),
  };
}

/** Returns the measures that are defined for the test rows. */
export function measure(trees: BoostedTrees, training: LabeledRows, test: LabeledRows): Measure[] {
  const seen = Array.from(training.targets), targets = Array.from(test.targets);
  let model: Record<string, number>, baseline: Record<string, number>;
  if (trees.task === "regression") {
    const mean = meanOf(seen);
    model = ofValues(test.rows.map((row) => trees.predict(row)), targets);
    baseline = ofValues(targets.map(() => mean), targets);
  } else {
    const shares = test.rows.map((row) => trees.probabilities(row));
    const frequencies = shares[0]!.map((_, label) => meanOf(seen.map((own) => +(own === label))));
    model = ofClasses(shares, targets);
    baseline = ofClasses(targets.map(() => frequencies), targets);
  }
  return Object.keys(model).filter((name) => Number.isFinite(model[name]))
    .map((name) => ({ name, model: model[name]!, baseline: baseline[name]! }));
}
