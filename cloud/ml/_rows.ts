/** Rows of features, as the models without layers take them. */
import { describeValue } from "../../_internal/options.ts";
import { MlError } from "./errors.ts";

/** The features of one example. Trees take `null` and NaN for a missing value. */
export type Row = ArrayLike<number | null>;

/** Rows with the value or class number of each. */
export interface LabeledRows {
  /** The features of each example. */
  rows: readonly Row[];
  /** The number to predict for each. */
  targets: ArrayLike<number>;
}

/** Rows of one width, one after the other. */
export interface Grid {
  readonly values: Float64Array;
  readonly count: number;
  readonly width: number;
}

export function invalidData(owner: string, reason: string): MlError {
  return new MlError("invalid_data", `Cannot use ${owner}: ${reason}`);
}

/** Copies rows, of the first one's width unless `width` is given. Missing values become NaN where they are allowed. */
export function gridOf(
  owner: string,
  rows: readonly Row[],
  { width, mayMiss = false }: { width?: number | undefined; mayMiss?: boolean } = {},
): Grid {
  if (!Array.isArray(rows) || (rows.length === 0 && width === undefined)) {
    throw invalidData(owner, "it needs an array of rows, with at least one");
  }
  const wanted: number = width ?? rows[0]?.length ?? 0;
  const values = new Float64Array(rows.length * wanted);
  rows.forEach((row: Row, index) => {
    if (typeof row !== "object" || !row?.length) {
      throw invalidData(owner, `row ${index} is not an array with at least one number`);
    }
    if (row.length !== wanted) {
      throw new MlError(
        "shape_mismatch",
        `Cannot use ${owner}: row ${index} has shape [${row.length}], not [${wanted}]`,
      );
    }
    for (let i = 0; i < wanted; i++) {
      const value = row[i] ?? NaN;
      const isUsable = typeof value === "number" &&
        (Number.isFinite(Math.fround(value)) || (mayMiss && Number.isNaN(value)));
      if (!isUsable) {
        throw invalidData(owner, `feature ${i} of row ${index} is ${describeValue(row[i])}`);
      }
      values[index * wanted + i] = value;
    }
  });
  return { values, count: rows.length, width: wanted };
}

const MAX_CLASSES = 1_000;

/** Copies one finite target for each row; class numbers must be whole and below `classes`. */
export function targetsOf(
  owner: string,
  targets: ArrayLike<number>,
  count: number,
  classes?: number,
): Float64Array {
  if (targets?.length !== count) {
    throw invalidData(owner, `there are ${count} rows and ${targets?.length ?? 0} targets`);
  }
  const end = Math.min(classes ?? 0, MAX_CLASSES);
  return Float64Array.from(targets, (target, row) => {
    const isClass = Number.isInteger(target) && target >= 0 && target < end;
    if (classes === undefined ? Number.isFinite(target) : isClass) return target;
    const wanted = classes === undefined ? "a finite number" : `an integer from 0 to ${end - 1}`;
    throw invalidData(owner, `target ${row} is ${describeValue(target)}, not ${wanted}`);
  });
}

export function meanOf(values: ArrayLike<number>): number {
  let sum = 0;
  for (let i = 0; i < values.length; i++) sum += values[i]!;
  return sum / values.length;
}

/** Returns the index of the first largest value. */
export function indexOfLargest(values: readonly number[]): number {
  return values.reduce((best, value, index) => value > values[best]! ? index : best, 0);
}

/** Returns the number of classes that some class numbers imply, at least two. */
export function countClasses(targets: Float64Array): number {
  return targets.reduce((most, target) => Math.max(most, target + 1), 2);
}

/** Turns scores into probabilities; a single score is the logit of the second of two classes. */
export function probabilitiesOf(scores: ArrayLike<number>): number[] {
  const all = scores.length === 1 ? [0, scores[0]!] : Array.from(scores);
  const largest = Math.max(...all), powers = all.map((score) => Math.exp(score - largest));
  const sum = powers.reduce((a, b) => a + b);
  return powers.map((power) => power / sum);
}
