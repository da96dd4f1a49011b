/** Turns the evaluation of a query into its result. */
import { labelsBytes } from "../heap.ts";
import { filterLabels, type LabelList, labelsKey, toLabelObject } from "../labels.ts";
import { childrenOf, type Expr, type Selector, stringOf, type Subquery, unwrap } from "./_ast.ts";
import {
  byLabels,
  claimHeap,
  type Grid,
  sameLabelsError,
  SCHEMA_LABELS,
  type Value,
} from "./_column.ts";
import type { Evaluation } from "./_evaluation.ts";
import { rangeVector } from "./_ranges.ts";
import { printAggregator, printOperator, printQuery } from "./print.ts";
import type { QueryPlan, QueryValue } from "./result.ts";

/** The size of a series in a result, without its samples. */
const RESULT_BYTES = 150;

interface Series {
  readonly labels: LabelList;
  readonly timesMs: number[];
  readonly values: Value[];
}

function toResultLabels(labels: LabelList): Record<string, string> {
  claimHeap(labelsBytes(labels));
  return toLabelObject(labels);
}

/** Joins series whose labels became equal when their names were dropped. */
function merge(a: Series, b: Series): Series {
  const timesMs = [...a.timesMs, ...b.timesMs], values = [...a.values, ...b.values];
  if (new Set(timesMs).size < timesMs.length) throw sameLabelsError();
  const order = [...timesMs.keys()].sort((i, j) => timesMs[i]! - timesMs[j]!);
  return {
    labels: a.labels,
    timesMs: order.map((i) => timesMs[i]!),
    values: order.map((i) => values[i]!),
  };
}

async function seriesOf(evaluation: Evaluation, expr: Expr, grid: Grid): Promise<Series[]> {
  const all = new Map<string, Series>();
  using holding = evaluation.hold();
  const add = (
    source: { labels: LabelList; dropsName: boolean },
    timesMs: number[],
    values: Value[],
  ) => {
    const labels = source.dropsName
      ? filterLabels(source.labels, SCHEMA_LABELS, false)
      : source.labels;
    const key = labelsKey(labels), other = all.get(key), series = { labels, timesMs, values };
    holding.add(values.length);
    claimHeap(8 * values.length + 2 * key.length);
    all.set(key, other ? merge(other, series) : series);
  };
  if (expr.type === "matrix") {
    for await (const series of rangeVector(evaluation, unwrap(expr) as Selector | Subquery, grid)) {
      add(
        series,
        series.points.map(({ timeMs }) => timeMs),
        series.points.map(({ value }) => value),
      );
    }
    return [...all.values()];
  }
  for await (const column of evaluation.columns(expr, grid)) {
    const timesMs: number[] = [], values: Value[] = [];
    for (let i = 0; i < grid.count; i++) {
      if (column.kinds[i] === 0) continue;
      timesMs.push(grid.startMs + i * grid.stepMs);
      values.push(column.get(i)!);
    }
    add(column, timesMs, values);
    await evaluation.pause(grid.count);
  }
  return [...all.values()];
}

export async function valueOf(evaluation: Evaluation, expr: Expr, grid: Grid): Promise<QueryValue> {
  const timeMs = grid.startMs;
  if (expr.type === "string") return { type: "string", result: { timeMs, value: stringOf(expr) } };
  const series = await seriesOf(evaluation, expr, grid);
  claimHeap(RESULT_BYTES * series.length);
  if (grid.stepMs > 0 || expr.type === "matrix") {
    const result = series.sort(byLabels).map((one) => ({
      ...one,
      labels: toResultLabels(one.labels),
    }));
    return { type: "matrix", result };
  }
  if (expr.type === "scalar") {
    return { type: "scalar", result: { timeMs, value: series[0]!.values[0] as number } };
  }
  const result = series.map(({ labels, values }) => ({
    labels: toResultLabels(labels),
    timeMs,
    value: values[0]!,
  }));
  return { type: "vector", result };
}

function operationOf(expr: Expr): string {
  if (expr.kind === "call") return `${expr.name}()`;
  if (expr.kind === "aggregation") return printAggregator(expr).trim();
  if (expr.kind === "binary") return printOperator(expr);
  if (expr.kind === "subquery") {
    return `subquery ${printQuery(expr).slice(printQuery(expr.operand).length)}`;
  }
  return expr.kind === "unary" ? expr.operator : printQuery(expr);
}

export function planOf(evaluation: Evaluation, wrapped: Expr): QueryPlan {
  const expr = unwrap(wrapped), inputs = childrenOf(expr).map((child) => planOf(evaluation, child));
  return { operation: operationOf(expr), ...evaluation.reads.get(expr), inputs };
}
