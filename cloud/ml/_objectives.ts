/** The losses that boosting minimizes. Scores and derivatives have one array for each output. */
import { meanOf, probabilitiesOf } from "./_rows.ts";

/** A loss on one set of targets. */
export interface Objective {
  /** Returns the best constant scores. */
  start(): number[];
  /** Returns the mean loss, and writes its first and second derivatives by the scores. */
  evaluate(scores: Float64Array[], gradients: Float64Array[], hessians: Float64Array[]): number;
}

/** The number of hits that ranking is measured on. */
const CUTOFF = 10;
/** Pairs count if one of the two is among this many hits. */
const PAIR_DEPTH = 30;

export function squaredError(targets: Float64Array): Objective {
  return {
    start: () => [meanOf(targets)],
    evaluate([scores], [gradients], [hessians]) {
      hessians!.fill(1);
      return meanOf(targets.map((target, row) => (gradients![row] = scores![row]! - target) ** 2));
    },
  };
}

/** The cross-entropy, with one output for two classes and otherwise one for each. */
export function logLoss(targets: Float64Array, classes: number): Objective {
  const firstClass = classes === 2 ? 1 : 0;
  return {
    start() {
      const counts = Array<number>(classes).fill(1);
      for (const target of targets) counts[target]!++;
      return counts.slice(firstClass).map((count) => Math.log(count / counts[0]!));
    },
    evaluate: (scores, gradients, hessians) =>
      meanOf(targets.map((target, row) => {
        const shares = probabilitiesOf(scores.map((output) => output[row]!));
        for (let output = 0; output < scores.length; output++) {
          const share = shares[output + firstClass]!;
          gradients[output]![row] = share - (output + firstClass === target ? 1 : 0);
          hessians[output]![row] = share * (1 - share);
        }
        return -Math.log(Math.max(shares[target]!, 1e-15));
      })),
  };
}

/**
 * LambdaRank (Burges, "From RankNet to LambdaRank to LambdaMART", 2010): a logistic loss on each pair
 * of a query's rows, weighted by the change of nDCG if they swapped. It reports 1 − nDCG@10.
 */
export function lambdaRank(grades: Float64Array, groups: readonly number[]): Objective {
  const gains = grades.map((grade) => 2 ** grade - 1);
  const discounts = new Float64Array(gains.length).map((_, rank) => 1 / Math.log2(rank + 2));
  const gainOf = (order: number[]) =>
    order.slice(0, CUTOFF).reduce((sum, row, rank) => sum + gains[row]! * discounts[rank]!, 0);
  let next = 0;
  const queries = groups.map((size) => {
    const rows = Array.from({ length: size }, () => next++);
    return { rows, ideal: gainOf(rows.toSorted((a, b) => gains[b]! - gains[a]!)) };
  }).filter(({ ideal }) => ideal > 0);
  return {
    start: () => [0],
    evaluate(allScores, allGradients, allHessians) {
      const scores = allScores[0]!;
      const gradients = allGradients[0]!.fill(0), hessians = allHessians[0]!.fill(0);
      let sum = 0;
      for (const { rows, ideal } of queries) {
        const order = rows.toSorted((a, b) => scores[b]! - scores[a]!);
        sum += gainOf(order) / ideal;
        for (let i = 0; i < Math.min(PAIR_DEPTH, order.length); i++) {
          for (let j = i + 1; j < order.length; j++) {
            const a = order[i]!, b = order[j]!, difference = gains[a]! - gains[b]!;
            if (difference === 0) continue;
            const sign = Math.sign(difference);
            const weight = Math.abs(difference) * (discounts[i]! - discounts[j]!) / ideal;
            const wrong = 1 / (1 + Math.exp(sign * (scores[a]! - scores[b]!)));
            gradients[a]! -= sign * weight * wrong;
            gradients[b]! += sign * weight * wrong;
            hessians[a]! += weight * wrong * (1 - wrong);
            hessians[b]! += weight * wrong * (1 - wrong);
          }
        }
      }
      return 1 - sum / Math.max(1, queries.length);
    },
  };
}
