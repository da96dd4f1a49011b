/** Aggregations. Each series is added to its group and dropped, so memory follows the result. */
import { formatDecimal, quote } from "../../../_internal/go_text.ts";
import type { Span } from "../../../parser/mod.ts";
import type { NativeHistogram } from "../histogram.ts";
import { formatHistogram } from "../histogram_buckets.ts";
import { filterLabels, type LabelList, labelsKey, METRIC_NAME, setLabel } from "../labels.ts";
import type { Annotations } from "./_annotations.ts";
import { type Aggregation, stringOf, unwrap } from "./_ast.ts";
import {
  Column,
  type Columns,
  ColumnSet,
  executionError,
  type Grid,
  type Holding,
} from "./_column.ts";
import type { Context } from "./_context.ts";
import { lostInSum, quantileOf, SHRINK, totalOfHistograms } from "./sums.ts";

/** The state of one group. Its column counts nothing until `finish()`. */
interface Accumulator {
  add(column: Column): void;
  finish(): void;
}

interface Group {
  readonly name: string;
  readonly result: Column;
  readonly annotations: Annotations;
  readonly at: Span;
  readonly holding: Holding;
  readonly parameter: Float64Array | undefined;
}

export function groupLabels({ grouping, without }: Aggregation, labels: LabelList): LabelList {
  return filterLabels(labels, without ? [...grouping, METRIC_NAME] : grouping, !without);
}

function total({ name, result, annotations, at, holding }: Group): Accumulator {
  const { values: sums, length } = result, isMean = name === "avg";
  const lost = new Float64Array(length), counts = new Float64Array(length);
  // The sums that overflow are replaced by these.
  const shrunk = new Float64Array(isMean ? length : 0);
  const histograms: NativeHistogram[][] = [];
  let labels = result.labels;
  return {
    add(column) {
      const { values, kinds } = column;
      for (let i = 0; i < length; i++) {
        if (kinds[i] === 1) {
          lost[i]! += lostInSum(sums[i]!, values[i]!);
          sums[i] = counts[i]!++ === 0 ? values[i]! : sums[i]! + values[i]!;
          if (isMean) shrunk[i]! += values[i]! * SHRINK;
        } else if (kinds[i] === 2) {
          holding.add(1);
          (histograms[i] ??= []).push(column.get(i) as NativeHistogram);
          labels = column.labels;
        }
      }
    },
    finish() {
      for (let i = 0; i < length; i++) {
        const sum = sums[i]! + lost[i]!, count = counts[i]!, others = histograms[i];
        if (others && count > 0) {
          annotations.add(
            "warning: encountered a mix of histograms and floats for aggregation",
            at,
          );
        } else if (others) {
          result.set(i, totalOfHistograms(others, isMean, { annotations, labels, at }));
        } else if (count === 0) continue;
        else if (!isMean) result.set(i, sum);
        else result.set(i, Number.isFinite(sum) ? sum / count : shrunk[i]! / count / SHRINK);
      }
    },
  };
}

function count({ name, result }: Group): Accumulator {
  return {
    add({ kinds }) {
      for (let i = 0; i < kinds.length; i++) {
        if (kinds[i] !== 0) result.set(i, name === "group" ? 1 : result.values[i]! + 1);
      }
    },
    finish() {},
  };
}

function extreme({ name, result }: Group): Accumulator {
  const sign = name === "max" ? 1 : -1, best = result.values.fill(NaN);
  return {
    add({ values, kinds }) {
      for (let i = 0; i < kinds.length; i++) {
        if (kinds[i] === 1 && (sign * values[i]! > sign * best[i]! || Number.isNaN(best[i]))) {
          result.set(i, values[i]!);
        }
      }
    },
    finish() {},
  };
}

/** Welford's method. */
function spread({ name, result }: Group): Accumulator {
  const { values: squares, length } = result;
  const means = new Float64Array(length), counts = new Float64Array(length);
  return {
    add({ values, kinds }) {
      for (let i = 0; i < length; i++) {
        if (kinds[i] !== 1) continue;
        const distance = values[i]! - means[i]!;
        means[i]! += distance / ++counts[i]!;
        squares[i]! += distance * (values[i]! - means[i]!);
      }
    },
    finish() {
      for (let i = 0; i < length; i++) {
        const variance = squares[i]! / counts[i]!;
        if (counts[i]! > 0) result.set(i, name === "stddev" ? Math.sqrt(variance) : variance);
      }
    },
  };
}

function quantile({ result, holding, parameter }: Group): Accumulator {
  const lists: number[][] = [];
  return {
    add({ values, kinds }) {
      holding.add(kinds.length);
      for (let i = 0; i < kinds.length; i++) if (kinds[i] === 1) (lists[i] ??= []).push(values[i]!);
    },
    finish: () =>
      lists.forEach((list, i) =>
        result.set(i, quantileOf(parameter![i]!, new Float64Array(list).sort()))
      ),
  };
}

const ACCUMULATORS: Readonly<Record<string, (group: Group) => Accumulator>> = {
  sum: total,
  avg: total,
  count,
  group: count,
  min: extreme,
  max: extreme,
  stddev: spread,
  stdvar: spread,
  quantile,
};

export async function* aggregate(context: Context, expr: Aggregation, grid: Grid): Columns {
  const { name } = expr, { annotations } = context, at = unwrap(expr.operand);
  const parameter = expr.parameter && await context.scalar(expr.parameter, grid);
  for (const value of parameter ?? []) annotations.checkQuantile(value, unwrap(expr.parameter!));
  const start = ACCUMULATORS[name]!, takesHistograms = start === total || start === count;
  const groups = new Map<string, { result: Column; accumulator: Accumulator }>();
  using holding = context.hold();
  for await (const column of context.columns(at, grid)) {
    const labels = groupLabels(expr, column.labels), key = labelsKey(labels);
    let group = groups.get(key);
    if (!group) {
      holding.add(grid.count);
      const result = new Column(labels, grid.count);
      groups.set(
        key,
        group = {
          result,
          accumulator: start({ name, result, annotations, at, holding, parameter }),
        },
      );
    }
    if (!takesHistograms && column.kinds.includes(2)) {
      annotations.add(`info: ignored histogram in ${name} aggregation`, at);
    }
    group.result.dropsName ||= column.dropsName;
    group.accumulator.add(column);
  }
  for (const { result, accumulator } of groups.values()) {
    accumulator.finish();
    await context.pause(grid.count);
    if (!result.isEmpty) yield result;
  }
}

export async function* countValues(context: Context, expr: Aggregation, grid: Grid): Columns {
  const name = stringOf(expr.parameter!);
  if (name === "" || !name.isWellFormed()) {
    throw executionError(`invalid label name ${quote(name)}`);
  }
  const grouped = expr.without ? expr : { ...expr, grouping: [...expr.grouping, name] };
  using holding = context.hold();
  const results = new ColumnSet(grid.count, holding);
  for await (const column of context.columns(expr.operand, grid)) {
    for (let i = 0; i < grid.count; i++) {
      const value = column.get(i);
      if (value === undefined) continue;
      const text = typeof value === "number" ? formatDecimal(value) : formatHistogram(value);
      const result = results.find(groupLabels(grouped, setLabel(column.labels, name, text)), false);
      result.set(i, result.values[i]! + 1);
      const pause = context.pause(50);
      if (pause) await pause;
    }
  }
  yield* results.columns;
}
