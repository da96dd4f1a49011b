/**
 * `histogram_quantile`, `histogram_quantiles` and `histogram_fraction`, for classic and native histograms.
 * The formulas and tolerances are Prometheus', from its manual ("Query functions") and promql/quantile.go.
 */
import { formatGeneral, parseFloat64, quote } from "../../../_internal/go_text.ts";
import type { NativeHistogram } from "../histogram.ts";
import { getLabel, type LabelList, labelsKey, setLabel } from "../labels.ts";
import type { Message, Repair } from "./_annotations.ts";
import { type Call, type Expr, stringOf, unwrap } from "./_ast.ts";
import {
  type Column,
  type Columns,
  ColumnSet,
  type Grid,
  type Holding,
  sameLabelsError,
} from "./_column.ts";
import type { Context } from "./_context.ts";
import { nativeFraction, nativeQuantile } from "./_native_statistics.ts";

/** Counts that differ by less than this part of their size differ only by rounding. */
const TOLERANCE = 1e-12;

/** The series of one histogram: a native one, or a classic one's buckets in ascending order. */
interface Family {
  readonly labels: LabelList;
  readonly buckets: { bound: number; column: Column }[];
  native?: Column;
}

/** A classic histogram at one step, with cumulative counts. */
interface Classic {
  readonly bounds: number[];
  readonly counts: number[];
}

interface Estimator {
  classic(histogram: Classic, step: number, repaired: (repair: Repair) => void): number;
  native(histogram: NativeHistogram, step: number, note: (message: Message) => void): number;
  /** The labels of the result, if they can differ from the histogram's. */
  label?(labels: LabelList, step: number): LabelList;
}

async function familiesOf(
  context: Context,
  operand: Expr,
  grid: Grid,
  holding: Holding,
): Promise<Family[]> {
  const families = new Map<string, Family>();
  const find = (labels: LabelList) => {
    const key = labelsKey(labels);
    return families.get(key) ?? families.set(key, { labels, buckets: [] }).get(key)!;
  };
  for (const column of await context.collect(operand, grid, holding)) {
    const { labels, kinds } = column;
    if (kinds.includes(2)) find(labels).native = column;
    if (!kinds.includes(1)) continue;
    const text = getLabel(labels, "le"), bound = parseFloat64(text);
    if (bound !== undefined) find(setLabel(labels, "le", "")).buckets.push({ bound, column });
    else {
      const message: Message = `warning: bucket label "le" is missing or has a malformed value of ${
        quote(text)
      }`;
      context.annotations.maybeAbout(message, labels, operand);
    }
  }
  for (const { buckets } of families.values()) buckets.sort((a, b) => a.bound - b.bound || 0);
  return [...families.values()];
}

function classicAt({ buckets }: Family, step: number): Classic | undefined {
  const bounds: number[] = [], counts: number[] = [];
  for (const { bound, column } of buckets) {
    if (column.kinds[step] !== 1) continue;
    if (bound === bounds.at(-1)) counts[counts.length - 1]! += column.values[step]!;
    else {
      bounds.push(bound);
      counts.push(column.values[step]!);
    }
  }
  return bounds.length > 0 ? { bounds, counts } : undefined;
}

/** Raises each count that is lower than the one before it. */
function makeMonotonic({ bounds, counts }: Classic): Repair | undefined {
  let repair: Repair | undefined;
  for (let i = 1; i < counts.length; i++) {
    const drop = counts[i - 1]! - counts[i]!;
    const isRounding =
      Math.abs(drop) < TOLERANCE * (Math.abs(counts[i]!) + Math.abs(counts[i - 1]!));
    if (drop > 0 && !isRounding) {
      const maxDifference = Math.max(drop, repair?.maxDifference ?? 0);
      repair = { minBound: repair?.minBound ?? bounds[i]!, maxBound: bounds[i]!, maxDifference };
    }
    if (drop > 0 || isRounding) counts[i] = counts[i - 1]!;
  }
  return repair;
}

function classicQuantile(
  quantile: number,
  histogram: Classic,
  repaired: (repair: Repair) => void,
): number {
  const { bounds, counts } = histogram, last = bounds.length - 1;
  if (!(quantile >= 0 && quantile <= 1)) return quantile * Infinity;
  if (bounds[last] !== Infinity || last === 0) return NaN;
  const repair = makeMonotonic(histogram);
  if (repair) repaired(repair);
  if (counts[last] === 0) return NaN;
  const rank = quantile * counts[last]!, index = counts.findIndex((count) => count >= rank);
  if (index < 0 || index === last) return bounds[last - 1]!;
  if (index === 0 && bounds[0]! <= 0) return bounds[0]!;
  const lower = index === 0 ? 0 : bounds[index - 1]!, below = index === 0 ? 0 : counts[index - 1]!;
  return lower + (bounds[index]! - lower) * ((rank - below) / (counts[index]! - below));
}

function classicFraction(from: number, to: number, { bounds, counts }: Classic): number {
  const total = counts.at(-1)!;
  if (bounds.at(-1) !== Infinity || total === 0 || Number.isNaN(from) || Number.isNaN(to)) {
    return NaN;
  }
  const rankOf = (value: number) => {
    const index = bounds.findIndex((bound) => bound > value);
    if (index < 0) return total;
    const lower = bounds[index - 1] ?? (bounds[0]! > 0 ? 0 : -Infinity),
      below = counts[index - 1] ?? 0;
    if (value <= lower) return below;
    const part = lower === -Infinity ? 1 : (value - lower) / (bounds[index]! - lower);
    return below + (counts[index]! - below) * part;
  };
  return from >= to ? 0 : (Math.min(rankOf(to), total) - Math.min(rankOf(from), total)) / total;
}

async function quantileEstimator(
  context: Context,
  arg: Expr,
  grid: Grid,
  label?: string,
): Promise<Estimator> {
  const quantiles = await context.scalar(arg, grid);
  for (const quantile of quantiles) context.annotations.checkQuantile(quantile, unwrap(arg));
  const text = (step: number) => formatGeneral(quantiles[step]!).replace(/^-?\d+$/, "$&.0");
  return {
    classic: (histogram, step, repaired) => classicQuantile(quantiles[step]!, histogram, repaired),
    native: (histogram, step, note) => nativeQuantile(quantiles[step]!, histogram, note),
    ...label !== undefined && { label: (labels, step) => setLabel(labels, label, text(step)) },
  };
}

async function estimatorsOf(
  context: Context,
  { name, args }: Call,
  grid: Grid,
): Promise<Estimator[]> {
  if (name === "histogram_quantile") return [await quantileEstimator(context, args[0]!, grid)];
  if (name === "histogram_quantiles") {
    const estimators: Estimator[] = [];
    for (const arg of args.slice(2)) {
      estimators.push(await quantileEstimator(context, arg, grid, stringOf(args[1]!)));
    }
    return estimators;
  }
  const from = await context.scalar(args[0]!, grid), to = await context.scalar(args[1]!, grid);
  return [{
    classic: (histogram, step) => classicFraction(from[step]!, to[step]!, histogram),
    native: (histogram, step, note) => nativeFraction(from[step]!, to[step]!, histogram, note),
  }];
}

export async function* distribution(context: Context, call: Call, grid: Grid): Columns {
  const { annotations } = context,
    operand = unwrap(call.args.find(({ type }) => type === "vector")!);
  const estimators = await estimatorsOf(context, call, grid);
  using holding = context.hold();
  const results = new ColumnSet(grid.count, holding);
  for (const family of await familiesOf(context, operand, grid, holding)) {
    const { labels } = family,
      note = (message: Message) => annotations.maybeAbout(message, labels, operand);
    for (const estimator of estimators) {
      const plain = estimator.label ? undefined : results.find(labels, true);
      for (let i = 0; i < grid.count; i++) {
        const classic = classicAt(family, i),
          native = family.native?.get(i),
          isNative = typeof native === "object";
        if (classic && isNative) {
          note("warning: vector contains a mix of classic and native histograms");
        }
        if (Boolean(classic) === isNative) continue;
        const repaired = (repair: Repair) =>
          annotations.repaired(repair, labels, grid.startMs + i * grid.stepMs, operand);
        const result = plain ?? results.find(estimator.label!(labels, i), true);
        if (result.kinds[i] !== 0) throw sameLabelsError();
        result.set(
          i,
          isNative ? estimator.native(native, i, note) : estimator.classic(classic!, i, repaired),
        );
      }
      await context.pause(20 * grid.count);
    }
  }
  yield* results.columns;
}
