/** The functions whose result is an instant vector. */
import { compareText } from "../../../_internal/go_text.ts";
import { Re2, Re2Error } from "../../../parser/regexp/mod.ts";
import type { NativeHistogram } from "../histogram.ts";
import {
  compareLabels,
  getLabel,
  type LabelList,
  METRIC_NAME,
  NO_LABELS,
  setLabel,
} from "../labels.ts";
import { type Call, childrenOf, type Expr, stringOf, unwrap } from "./_ast.ts";
import { compareRanks } from "./_choices.ts";
import {
  type Column,
  type Columns,
  ColumnSet,
  executionError,
  type Grid,
  scalarColumn,
} from "./_column.ts";
import type { Context } from "./_context.ts";
import { distribution } from "./_distributions.ts";
import { info } from "./_info.ts";
import { nativeVariance } from "./_native_statistics.ts";
import { rangeFunction } from "./_ranges.ts";
import { instantVector } from "./_selectors.ts";

type VectorFunction = (context: Context, call: Call, grid: Grid) => Columns;
type FloatFunction = (value: number, first: number, second: number) => number | undefined;

const DAY_MS = 86_400_000;

export function secondsOf({ startMs, stepMs, count }: Grid): Float64Array {
  return new Float64Array(count).map((_, i) => (startMs + i * stepMs) / 1000);
}

function ofDate(read: (date: Date) => number): FloatFunction {
  return (seconds) => read(new Date(Math.trunc(seconds) * 1000));
}

const OF_FLOATS: Readonly<Record<string, FloatFunction>> = {
  ...Object.fromEntries(
    "abs ceil floor exp sqrt log2 log10 sin cos tan asin acos atan sinh cosh tanh asinh acosh atanh"
      .split(" ").map((name) => [name, Math[name as "abs"]]),
  ),
  ln: Math.log,
  sgn: Math.sign,
  deg: (value) => value * 180 / Math.PI,
  rad: (value) => value * Math.PI / 180,
  // Dividing by the inverse is exact for steps such as 0.1.
  round: (value, nearest = 1) => Math.floor(value * (1 / nearest) + 0.5) / (1 / nearest),
  clamp: (value, min, max) => max < min ? undefined : Math.max(min, Math.min(max, value)),
  clamp_min: (value, min) => Math.max(min, value),
  clamp_max: (value, max) => Math.min(max, value),
  year: ofDate((date) => date.getUTCFullYear()),
  month: ofDate((date) => date.getUTCMonth() + 1),
  hour: ofDate((date) => date.getUTCHours()),
  minute: ofDate((date) => date.getUTCMinutes()),
  day_of_month: ofDate((date) => date.getUTCDate()),
  day_of_week: ofDate((date) => date.getUTCDay()),
  day_of_year: ofDate((date) => (date.getTime() - date.setUTCMonth(0, 0)) / DAY_MS),
  days_in_month: ofDate((date) =>
    new Date(date.setUTCMonth(date.getUTCMonth() + 1, 0)).getUTCDate()
  ),
};

const OF_HISTOGRAMS: Readonly<Record<string, (histogram: NativeHistogram) => number>> = {
  histogram_count: ({ count }) => count,
  histogram_sum: ({ sum }) => sum,
  histogram_avg: ({ sum, count }) => sum / count,
  histogram_stdvar: nativeVariance,
  histogram_stddev: (histogram) => Math.sqrt(nativeVariance(histogram)),
};

/** Prometheus looks for resets as it reads histograms of which only the totals are used. */
function askForResets(context: Context, expr: Expr): void {
  if (expr.kind === "selector") context.findsResets.add(expr);
  if (expr.kind !== "subquery") {
    for (const child of childrenOf(expr)) {
      askForResets(context, child);
    }
  }
}

/** Applies a function to each sample of the kind that it takes. Date functions default to the step's time. */
async function* eachSample(context: Context, { name, args }: Call, grid: Grid): Columns {
  const ofFloat = OF_FLOATS[name], ofHistogram = OF_HISTOGRAMS[name];
  if (/^histogram_(?:count|sum|avg)$/.test(name)) askForResets(context, args[0]!);
  const first = args[1] && await context.scalar(args[1], grid),
    second = args[2] && await context.scalar(args[2], grid);
  for await (
    const column of args[0] ? context.columns(args[0], grid) : [scalarColumn(secondsOf(grid))]
  ) {
    column.transform((value, i) =>
      typeof value === "number"
        ? ofFloat?.(value, first?.[i] as number, second?.[i] as number)
        : ofHistogram?.(value)
    );
    if (!column.isEmpty) yield column;
  }
}

async function* timestamp(context: Context, { args }: Call, grid: Grid): Columns {
  const operand = unwrap(args[0]!),
    isStored = operand.kind === "selector",
    seconds = secondsOf(grid);
  for await (
    const column of isStored
      ? instantVector(context, operand, grid, "times")
      : context.columns(operand, grid)
  ) {
    yield column.transform((_, i) => (isStored ? column.values : seconds)[i]);
  }
}

/** The labels that a selector's series would certainly have. */
function impliedLabels(expr: Expr): LabelList {
  if (expr.kind !== "selector") return NO_LABELS;
  const named = new Set<string>();
  return expr.matchers.reduce((labels, { name, operator, value }) => {
    const isCertain = operator === "=" && name !== METRIC_NAME && !named.has(name);
    if (isCertain) named.add(name);
    return setLabel(labels, name, isCertain ? value : "");
  }, NO_LABELS);
}

async function* absent(context: Context, call: Call, grid: Grid): Columns {
  const operand = unwrap(call.args[0]!),
    result = scalarColumn(new Float64Array(grid.count).fill(1));
  const present = operand.type === "matrix"
    ? rangeFunction(context, { ...call, name: "present_over_time" }, grid)
    : context.columns(operand, grid);
  for await (const { kinds } of present) {
    for (let i = 0; i < grid.count; i++) if (kinds[i] !== 0) result.set(i, undefined);
  }
  result.labels = impliedLabels(operand);
  if (!result.isEmpty) yield result;
}

function checkName(name: string, role: string, call: Call): void {
  if (name !== "" && name.isWellFormed()) return;
  throw executionError(`invalid ${role} label name in ${call.name}(): ${name.toWellFormed()}`);
}

/** Makes the function that gives the new value of a label, or nothing to leave the series alone. */
function relabeller(call: Call): (labels: LabelList) => string | undefined {
  const [text = "", ...rest] = call.args.slice(2).map(stringOf);
  if (call.name === "label_join") {
    for (const name of rest) checkName(name, "source", call);
    return (labels) => rest.map((name) => getLabel(labels, name)).join(text);
  }
  try {
    const pattern = new Re2(`^(?:${rest[1]})$`, { dotAll: true });
    return (labels) => {
      const value = getLabel(labels, rest[0]!);
      return pattern.test(value) ? pattern.replaceAll(value, text) : undefined;
    };
  } catch (error) {
    if (!(error instanceof Re2Error)) throw error;
    throw executionError(`invalid regular expression in label_replace(): ${rest[1]}`);
  }
}

/** Longer values are refused, since each level of nested calls can multiply the length. */
const MAX_LABEL_LENGTH = 1 << 20;

async function* relabel(context: Context, call: Call, grid: Grid): Columns {
  const name = stringOf(call.args[1]!), valueOf = relabeller(call);
  checkName(name, "destination", call);
  using holding = context.hold();
  const results = new ColumnSet(grid.count, holding);
  for await (const column of context.columns(call.args[0]!, grid)) {
    const value = valueOf(column.labels);
    if (value !== undefined) {
      if (value.length > MAX_LABEL_LENGTH) {
        throw executionError(`the result of ${call.name}() is longer than 1 MiB`);
      }
      holding.add(value.length >> 2);
      column.labels = setLabel(column.labels, name, value);
      column.dropsName &&= name !== METRIC_NAME;
    }
    results.merge(column);
  }
  yield* results.columns;
}

/** Orders text with runs of digits by their value. */
function compareNaturally(a: string, b: string): number {
  const left = a.match(/\d+|\D+/g) ?? [], right = b.match(/\d+|\D+/g) ?? [];
  for (let i = 0; i < Math.min(left.length, right.length); i++) {
    const areNumbers = /\d/.test(left[i]!) && /\d/.test(right[i]!);
    const order = areNumbers
      ? Number(left[i]) - Number(right[i])
      : compareText(left[i]!, right[i]!);
    if (order) return order;
  }
  return left.length - right.length;
}

async function* sort(context: Context, call: Call, grid: Grid): Columns {
  const sign = call.name.endsWith("_desc") ? -1 : 1, names = call.args.slice(1).map(stringOf);
  const byValue = !call.name.includes("label");
  if (grid.count > 1) {
    const message =
      "warning: sort is ineffective for range queries since results are always ordered by labels";
    context.annotations.add(message, call);
  }
  using holding = context.hold();
  const columns = await context.collect(call.args[0]!, grid, holding);
  const byLabel = ({ labels: a }: Column, { labels: b }: Column) =>
    names.reduce(
      (order, name) => order || compareNaturally(getLabel(a, name), getLabel(b, name)),
      0,
    ) || compareLabels(a, b);
  columns.sort((a, b) =>
    byValue ? compareRanks(a.values[0]!, b.values[0]!, -sign) : sign * byLabel(a, b)
  );
  for (const column of columns) {
    for (let i = 0; byValue && i < grid.count; i++) {
      if (column.kinds[i] === 2) column.set(i, undefined);
    }
    if (!column.isEmpty) yield column;
  }
}

const OTHERS: Readonly<Record<string, VectorFunction>> = {
  absent,
  absent_over_time: absent,
  histogram_fraction: distribution,
  histogram_quantile: distribution,
  histogram_quantiles: distribution,
  info,
  label_join: relabel,
  label_replace: relabel,
  sort,
  sort_desc: sort,
  sort_by_label: sort,
  sort_by_label_desc: sort,
  timestamp,
  vector: (context, { args }, grid) => context.columns(args[0]!, grid),
};

/** `start_timestamp()` gives nothing, as in Prometheus by default: start times are not stored. */
export function callFunction(context: Context, call: Call, grid: Grid): Columns {
  const takesRange = call.args.some(({ type }) => type === "matrix");
  return (OTHERS[call.name] ?? (takesRange ? rangeFunction : eachSample))(context, call, grid);
}
