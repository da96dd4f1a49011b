/** The aggregations that choose series: `topk`, `bottomk`, `limitk` and `limit_ratio`. */
import { BinaryHeap } from "@std/data-structures";
import { formatGeneral } from "../../../_internal/go_text.ts";
import { type LabelList, labelsKey } from "../labels.ts";
import { groupLabels } from "./_aggregations.ts";
import { type Aggregation, unwrap } from "./_ast.ts";
import { Column, type Columns, executionError, type Grid } from "./_column.ts";
import type { Context } from "./_context.ts";
import { labelsHash } from "./_labels_hash.ts";

interface Candidate {
  readonly labels: LabelList;
  readonly dropsName: boolean;
  result?: Column;
}

interface Entry {
  readonly value: number;
  readonly series: Candidate;
}

/** Orders values, the highest first if `sign` is 1 and the lowest if it is -1. NaN is always last. */
export function compareRanks(a: number, b: number, sign: number): number {
  return Number(Number.isNaN(a)) - Number(Number.isNaN(b)) || (a < b ? sign : a > b ? -sign : 0);
}

async function countsOf(context: Context, expr: Aggregation, grid: Grid): Promise<Float64Array> {
  const counts = await context.scalar(expr.parameter!, grid);
  if (counts.every((count) => count < 1)) return counts;
  if (counts.includes(NaN)) throw executionError("Parameter value is NaN");
  const huge = counts.find((count) => Math.abs(count) >= 2 ** 63);
  if (huge === undefined) return counts.map(Math.trunc);
  throw executionError(
    `Scalar value ${formatGeneral(huge)} ${huge < 0 ? "under" : "over"}flows int64`,
  );
}

/** Keeps the best entries of each group and step in a heap, whose top is the worst of them. */
export async function* chooseBest(context: Context, expr: Aggregation, grid: Grid): Columns {
  const counts = await countsOf(context, expr, grid), sign = expr.name === "topk" ? 1 : -1;
  const worstFirst = (a: Entry, b: Entry) => compareRanks(b.value, a.value, sign);
  const groups = new Map<string, BinaryHeap<Entry>[]>();
  using holding = context.hold();
  for await (const { labels, dropsName, values, kinds } of context.columns(expr.operand, grid)) {
    const key = labelsKey(groupLabels(expr, labels)), series = { labels, dropsName };
    const heaps = groups.get(key) ?? groups.set(key, []).get(key)!;
    if (kinds.includes(2)) {
      context.annotations.add(`info: ignored histogram in ${expr.name} aggregation`, expr);
    }
    for (let i = 0; i < grid.count; i++) {
      if (kinds[i] !== 1 || counts[i]! < 1) continue;
      const heap = heaps[i] ??= new BinaryHeap(worstFirst);
      // An entry is an object on the heap, several times the size of a sample.
      if (heap.length < counts[i]!) holding.add(4);
      else if (compareRanks(values[i]!, heap.peek()!.value, sign) < 0) heap.pop();
      else continue;
      heap.push({ value: values[i]!, series });
    }
  }
  for (const heaps of groups.values()) {
    const results: Column[] = [];
    heaps.forEach((heap, i) => {
      for (
        const { value, series } of Array.from({ length: heap.length }, () => heap.pop()!).reverse()
      ) {
        if (!series.result) {
          holding.add(grid.count);
          results.push(series.result = new Column(series.labels, grid.count, series.dropsName));
        }
        series.result.set(i, value);
      }
    });
    await context.pause(10 * grid.count * results.length);
    yield* results;
  }
}

export async function* chooseFirst(context: Context, expr: Aggregation, grid: Grid): Columns {
  const counts = await countsOf(context, expr, grid), groups = new Map<string, Float64Array>();
  using holding = context.hold();
  for await (const column of context.columns(expr.operand, grid)) {
    const key = labelsKey(groupLabels(expr, column.labels));
    if (!groups.has(key)) holding.add(grid.count);
    const left = groups.get(key) ?? groups.set(key, counts.slice()).get(key)!;
    for (let i = 0; i < grid.count; i++) {
      if (column.kinds[i] !== 0 && left[i]!-- < 1) column.set(i, undefined);
    }
    if (!column.isEmpty) yield column;
  }
}

/** Chooses by a hash of the labels, so that a ratio and the ratio minus one divide the series. */
export async function* chooseRatio(context: Context, expr: Aggregation, grid: Grid): Columns {
  const ratios = await context.scalar(expr.parameter!, grid);
  if (ratios.includes(NaN)) throw executionError("Ratio value is NaN");
  for (const ratio of ratios.filter((ratio) => Math.abs(ratio) > 1)) {
    const detail = `got ${formatGeneral(ratio)}, capping to ${Math.sign(ratio)}`;
    context.annotations.add(
      `warning: ratio value should be between -1 and 1, ${detail}`,
      unwrap(expr.parameter!),
    );
  }
  for await (const column of context.columns(expr.operand, grid)) {
    const place = labelsHash(column.labels);
    ratios.forEach((ratio, i) => {
      if (ratio >= 0 ? place >= ratio : place < 1 + ratio) column.set(i, undefined);
    });
    if (!column.isEmpty) yield column;
  }
}
