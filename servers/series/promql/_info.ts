/** `info()`, which adds the labels of info metrics such as `target_info` to the series of the same target. */
import {
  filterLabels,
  formatLabels,
  getLabel,
  type LabelList,
  labelsKey,
  METRIC_NAME,
  setLabel,
} from "../labels.ts";
import { Matcher, matchesAll } from "../matcher.ts";
import { type Call, childrenOf, type Expr, type Selector, type Timing } from "./_ast.ts";
import { type Column, type Columns, ColumnSet, executionError, type Grid } from "./_column.ts";
import type { Context } from "./_context.ts";
import { instantVector, shiftedGrid } from "./_selectors.ts";

const IDENTIFYING = ["instance", "job"];

function targetOf(labels: LabelList): string {
  return labelsKey(filterLabels(labels, IDENTIFYING, true));
}

/** The first selector of an expression, after the subqueries around it. */
function timingsOf(expr: Expr): Timing[] | undefined {
  if (expr.kind === "selector") return [expr];
  const inner = childrenOf(expr).map(timingsOf).find(Boolean);
  return inner && expr.kind === "subquery" ? [expr, ...inner] : inner;
}

function nameMatchersOf(matchers: readonly Matcher[]): Matcher[] {
  const given = matchers.filter(({ name }) => name === METRIC_NAME);
  if (given.length === 0) return [new Matcher(METRIC_NAME, "=", "target_info")];
  return given.every(({ isNegative }) => isNegative)
    ? [new Matcher(METRIC_NAME, "=~", ".+_info"), ...given]
    : given;
}

/** For each info metric, its series with the newest sample. The columns hold the samples' times. */
function newestAt(infos: readonly Column[], step: number): Column[] {
  const newest = new Map<string, Column>();
  for (const info of infos) {
    if (info.kinds[step] === 0) continue;
    const name = getLabel(info.labels, METRIC_NAME),
      rival = newest.get(name),
      time = info.values[step]!;
    if (rival?.values[step] === time) {
      const [old, added] = [rival, info].map(({ labels }) =>
        `${formatLabels(labels)} @ ${Math.round(time * 1000)}`
      );
      throw executionError(`found duplicate series for info metric: existing ${old}, new ${added}`);
    }
    if (!rival || rival.values[step]! < time) newest.set(name, info);
  }
  return [...newest.values()];
}

function enrich(base: LabelList, infos: readonly Column[], wanted: readonly Matcher[]): LabelList {
  let labels = base;
  for (const { labels: data } of infos) {
    for (let i = 0; i < data.length; i += 2) {
      const name = data[i]!, value = data[i + 1]!;
      const isWanted = wanted.length === 0 || wanted.some((matcher) => matcher.name === name);
      if (name === METRIC_NAME || !isWanted || getLabel(base, name) !== "") continue;
      if (!["", value].includes(getLabel(labels, name))) {
        throw executionError(`conflicting label: ${name}`);
      }
      labels = setLabel(labels, name, value);
    }
  }
  return labels;
}

export async function* info(context: Context, call: Call, grid: Grid): Columns {
  const operand = call.args[0]!, given = (call.args[1] as Selector | undefined)?.matchers ?? [];
  const names = nameMatchersOf(given), wanted = given.filter(({ name }) => name !== METRIC_NAME);
  const matchers = [...names, ...wanted];
  const selector: Selector = {
    kind: "selector",
    type: "vector",
    name: "",
    matchers,
    start: call.start,
    end: call.end,
  };
  const times = (timingsOf(operand) ?? []).reduce(
    (outer, timing) => shiftedGrid(context, timing, outer),
    grid,
  );
  using holding = context.hold();
  const byTarget = new Map<string, Column[]>(), results = new ColumnSet(grid.count, holding);
  for await (const column of instantVector(context, selector, times, "times")) {
    if (column.kinds.includes(2)) {
      throw executionError(
        `this should be an info metric, with float samples: ${formatLabels(column.labels)}`,
      );
    }
    const target = targetOf(column.labels);
    holding.add(grid.count);
    if (target !== "") (byTarget.get(target) ?? byTarget.set(target, []).get(target)!).push(column);
  }
  const mayLack = wanted.every((matcher) => matcher.matches(""));
  for await (const column of context.columns(operand, grid)) {
    const { labels, dropsName } = column, isInfo = matchesAll(names, labels);
    const infos = isInfo ? [] : byTarget.get(targetOf(labels)) ?? [];
    const parts = new ColumnSet(grid.count, holding);
    for (let i = 0; i < grid.count; i++) {
      const current = column.kinds[i] === 0 ? undefined : newestAt(infos, i);
      if (!current || (current.length === 0 && !mayLack && !isInfo)) continue;
      parts.find(enrich(labels, current, wanted), dropsName).set(i, column.get(i));
    }
    for (const part of parts.columns) results.merge(part);
    await context.pause(50 * grid.count);
  }
  yield* results.columns;
}
