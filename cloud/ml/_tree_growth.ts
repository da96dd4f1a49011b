/**
 * The growth of one regression tree from gradients and Hessians, on histograms of binned features
 * (Chen and Guestrin, "XGBoost", 2016). Each split learns which way missing values go.
 *
 * A node is four floats: the feature (-1 in a leaf), the threshold or the leaf's value, the index of
 * the left child, which the right one follows, and 1 if missing values go left.
 */
import type { Grid } from "./_rows.ts";

export const NODE_SIZE = 4;
const BINS = 256;
const MISSING = BINS - 1;
/** A bin holds the sums of gradients and Hessians, and a count. */
const SUMS = 3;
/** Gains below this share of the squared gradients are rounding errors, whatever the unit of the target. */
const MIN_GAIN = 1e-9;

export interface GrowthOptions {
  readonly maxDepth: number;
  readonly minLeafRows: number;
  readonly l2: number;
  readonly learningRate: number;
}

/** Returns the value of the leaf that the features from `at` on lead to. */
export function descend(
  nodes: ArrayLike<number>,
  root: number,
  values: Float64Array,
  at: number,
): number {
  for (let node = root * NODE_SIZE;;) {
    const feature = nodes[node]!;
    if (feature < 0) return nodes[node + 1]!;
    const value = values[at + feature]!;
    const goesLeft = Number.isNaN(value) ? nodes[node + 3] === 1 : value <= nodes[node + 1]!;
    node = (nodes[node + 2]! + (goesLeft ? 0 : 1)) * NODE_SIZE;
  }
}

/** Returns the upper bounds of bins that hold about equally many values. The last is infinite. */
function boundsOf(column: Float64Array): number[] {
  const sorted = column.filter((value) => !Number.isNaN(value)).sort(), gaps: number[] = [];
  for (let i = 1; i < sorted.length; i++) if (sorted[i] !== sorted[i - 1]) gaps.push(i);
  const spacing = gaps.length < MISSING ? 0 : sorted.length / (MISSING - 1), bounds: number[] = [];
  let last = 0;
  for (const gap of gaps) {
    if (gap - last < spacing) continue;
    last = gap;
    const middle = (sorted[gap - 1]! + sorted[gap]!) / 2;
    bounds.push(middle < sorted[gap]! ? middle : sorted[gap - 1]!);
  }
  return [...bounds.slice(0, MISSING - 1), Infinity];
}

function binOf(bounds: readonly number[], value: number): number {
  if (Number.isNaN(value)) return MISSING;
  let low = 0;
  for (let high = bounds.length - 1; low < high;) {
    const middle = (low + high) >> 1;
    if (value <= bounds[middle]!) high = middle;
    else low = middle + 1;
  }
  return low;
}

interface Split {
  gain: number;
  feature: number;
  bin: number;
  isMissingLeft: boolean;
}

/** Grows trees on one set of rows. */
export class TreeGrower {
  /** The nodes of all trees so far. */
  readonly nodes: number[] = [];
  readonly #grid: Grid;
  readonly #options: GrowthOptions;
  readonly #features: { bounds: number[]; bins: Uint8Array }[] = [];
  readonly #histogram = new Float64Array(BINS * SUMS);

  constructor(grid: Grid, options: GrowthOptions) {
    this.#grid = grid;
    this.#options = options;
  }

  /** Bins the features, and yields after each. */
  *prepare(): Generator<void> {
    const { values, count, width } = this.#grid, column = new Float64Array(count);
    for (let feature = 0; feature < width; feature++) {
      for (let row = 0; row < count; row++) column[row] = values[row * width + feature]!;
      const bounds = boundsOf(column), bins = new Uint8Array(count);
      for (let row = 0; row < count; row++) bins[row] = binOf(bounds, column[row]!);
      this.#features.push({ bounds, bins });
      yield;
    }
  }

  /** Appends a tree for some rows, which it reorders. Yields the number of cells read after each node. */
  *grow(sample: Int32Array, gradients: Float64Array, hessians: Float64Array): Generator<number> {
    const { nodes } = this, { maxDepth, minLeafRows, l2, learningRate } = this.#options;
    const pending = [{ at: nodes.length, rows: sample, depth: 0 }];
    nodes.push(-1, 0, 0, 0);
    for (const { at, rows, depth } of pending) {
      let gradient = 0, hessian = 0, squares = 0;
      for (let i = 0; i < rows.length; i++) {
        gradient += gradients[rows[i]!]!;
        squares += gradients[rows[i]!]! ** 2;
        hessian += hessians[rows[i]!]!;
      }
      nodes[at + 1] = -learningRate * gradient / (hessian + l2);
      if (depth >= maxDepth || rows.length < 2 * minLeafRows) continue;
      const gain = MIN_GAIN * squares / (hessian + l2);
      const best: Split = { gain, feature: -1, bin: 0, isMissingLeft: false };
      for (const [feature, { bins }] of this.#features.entries()) {
        this.#count(bins, rows, gradients, hessians);
        this.#improve(best, feature, gradient, hessian, rows.length);
      }
      yield rows.length * this.#features.length;
      if (best.feature < 0) continue;
      const middle = this.#partition(rows, best), left = nodes.length;
      const threshold = this.#features[best.feature]!.bounds[best.bin]!;
      nodes.splice(at, NODE_SIZE, best.feature, threshold, left / NODE_SIZE, +best.isMissingLeft);
      nodes.push(-1, 0, 0, 0, -1, 0, 0, 0);
      pending.push(
        { at: left, rows: rows.subarray(0, middle), depth: depth + 1 },
        { at: left + NODE_SIZE, rows: rows.subarray(middle), depth: depth + 1 },
      );
    }
  }

  #count(
    bins: Uint8Array,
    rows: Int32Array,
    gradients: Float64Array,
    hessians: Float64Array,
  ): void {
    const histogram = this.#histogram.fill(0);
    for (let i = 0; i < rows.length; i++) {
      const row = rows[i]!, at = bins[row]! * SUMS;
      histogram[at]! += gradients[row]!;
      histogram[at + 1]! += hessians[row]!;
      histogram[at + 2]!++;
    }
  }

  /** Replaces `best` if the histogram has a split with a larger gain. */
  #improve(best: Split, feature: number, gradient: number, hessian: number, count: number): void {
    const histogram = this.#histogram, { minLeafRows, l2 } = this.#options;
    const bins = this.#features[feature]!.bounds.length, missing = MISSING * SUMS;
    const hasMissing = histogram[missing + 2]! > 0, unsplit = gradient * gradient / (hessian + l2);
    for (let side = 0; side <= +hasMissing; side++) {
      let g = side * histogram[missing]!, h = side * histogram[missing + 1]!;
      let n = side * histogram[missing + 2]!;
      for (let bin = 0; bin < bins; bin++) {
        g += histogram[bin * SUMS]!;
        h += histogram[bin * SUMS + 1]!;
        n += histogram[bin * SUMS + 2]!;
        if (n < minLeafRows || count - n < minLeafRows) continue;
        const rest = gradient - g;
        const gain = g * g / (h + l2) + rest * rest / (hessian - h + l2) - unsplit;
        if (gain <= best.gain) continue;
        best.gain = gain;
        best.feature = feature;
        best.bin = bin;
        // Where training saw no missing value, one follows the majority.
        best.isMissingLeft = hasMissing ? side === 1 : n * 2 > count;
      }
    }
  }

  /** Moves the rows that go left to the front, and returns their number. */
  #partition(rows: Int32Array, { feature, bin, isMissingLeft }: Split): number {
    const { bins } = this.#features[feature]!;
    let middle = 0;
    for (let i = 0; i < rows.length; i++) {
      const row = rows[i]!, own = bins[row]!;
      if (own === MISSING ? !isMissingLeft : own > bin) continue;
      rows[i] = rows[middle]!;
      rows[middle++] = row;
    }
    return middle;
  }
}
