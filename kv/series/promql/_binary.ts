/** Binary operators on vectors, and the matching of their series. */
import {
  filterLabels,
  formatLabels,
  getLabel,
  type LabelList,
  labelsKey,
  METRIC_NAME,
  setLabel,
} from "../labels.ts";
import { type Binary, COMPARISONS, type Matching, SET_OPERATORS } from "./_ast.ts";
import {
  Column,
  type Columns,
  ColumnSet,
  executionError,
  type Grid,
  type Holding,
  SCHEMA_LABELS,
  type Value,
} from "./_column.ts";
import type { Context } from "./_context.ts";
import { isArithmetic, operationOf } from "./_operations.ts";

function matchedLabels({ isOn, labels: names }: Matching, labels: LabelList): LabelList {
  return filterLabels(labels, isOn ? names : [...names, METRIC_NAME], isOn);
}

function signatureOf(matching: Matching, { labels }: Column): string {
  return labelsKey(matchedLabels(matching, labels));
}

function isFilter({ operator, matching }: Binary): boolean {
  return COMPARISONS.includes(operator) && !matching.isBool;
}

async function* withScalar(context: Context, expr: Binary, grid: Grid): Columns {
  const isSwapped = expr.left.type === "scalar", filters = isFilter(expr);
  const scalars = await context.scalar(isSwapped ? expr.left : expr.right, grid);
  const operate = operationOf(expr, context.annotations);
  const dropsName = isArithmetic(expr.operator) || expr.matching.isBool;
  for await (const column of context.columns(isSwapped ? expr.right : expr.left, grid)) {
    for (let i = 0; i < grid.count; i++) {
      const value = column.get(i);
      if (value === undefined) continue;
      const result = isSwapped ? operate(scalars[i]!, value) : operate(value, scalars[i]!);
      column.set(i, !filters ? result : result === 1 ? value : undefined);
    }
    column.dropsName ||= dropsName;
    if (!column.isEmpty) yield column;
  }
}

async function* setOperation(
  context: Context,
  { operator, left, right, matching }: Binary,
  grid: Grid,
): Columns {
  using holding = context.hold();
  const isUnion = operator === "or", union = new ColumnSet(grid.count, holding);
  // At which steps the deciding side has a series with each signature.
  const present = new Map<string, Uint8Array>();
  for await (const column of context.columns(isUnion ? left : right, grid)) {
    const key = signatureOf(matching, column);
    if (!present.has(key)) holding.add(grid.count);
    const steps = present.get(key) ?? present.set(key, new Uint8Array(grid.count)).get(key)!;
    for (let i = 0; i < grid.count; i++) steps[i]! |= column.kinds[i]!;
    if (isUnion) union.merge(column);
  }
  for await (const column of context.columns(isUnion ? right : left, grid)) {
    const steps = present.get(signatureOf(matching, column));
    for (let i = 0; i < grid.count; i++) {
      if (Boolean(steps?.[i]) !== (operator === "and")) column.set(i, undefined);
    }
    if (isUnion) union.merge(column);
    else if (!column.isEmpty) yield column;
  }
  yield* union.columns;
}

/** The series of the side that must be unique, for one signature. They may take turns over time. */
interface Match {
  readonly labels: LabelList;
  readonly columns: Column[];
  /** At which steps a series of the other side has met one of them. */
  readonly met: Uint8Array;
}

class Join {
  readonly #expr: Binary;
  readonly #operate: (a: Value, b: Value) => Value | undefined;
  readonly #matches = new Map<string, Match>();
  readonly #results: ColumnSet;
  /** At which steps each result has had a pair, kept or filtered out. */
  readonly #paired = new Map<Column, Uint8Array>();
  /** Steps at which two series of the unique side meet, which is an error if the other side has any. */
  readonly #clashes = new Map<number, () => Error>();

  constructor(context: Context, expr: Binary, readonly count: number, readonly holding: Holding) {
    this.#expr = expr;
    this.#operate = operationOf(expr, context.annotations);
    this.#results = new ColumnSet(count, holding);
  }

  addOne(column: Column): void {
    const { matching } = this.#expr,
      labels = matchedLabels(matching, column.labels),
      key = labelsKey(labels);
    const match = this.#matches.get(key) ??
      { labels, columns: [], met: new Uint8Array(this.count) };
    this.holding.add(this.count);
    this.#matches.set(key, match);
    for (let i = 0; i < this.count && match.columns.length > 0; i++) {
      const other = column.kinds[i] !== 0 && match.columns.find(({ kinds }) => kinds[i] !== 0);
      if (other && !this.#clashes.has(i)) {
        this.#clashes.set(i, () => this.#clash(labels, column, other));
      }
    }
    match.columns.push(column);
  }

  #clash(labels: LabelList, ...columns: Column[]): Error {
    const side = this.#expr.matching.group === "right" ? "left" : "right";
    const series = columns.map((column) =>
      formatLabels(
        column.dropsName ? filterLabels(column.labels, SCHEMA_LABELS, false) : column.labels,
      )
    );
    return executionError(
      `found duplicate series for the match group ${
        formatLabels(labels)
      } on the ${side} hand-side of the operation: ` +
        `[${
          series.sort().join(", ")
        }];many-to-many matching not allowed: matching labels must be unique on one side`,
    );
  }

  addMany(column: Column): void {
    for (const [step, clash] of this.#clashes) if (column.kinds[step] !== 0) throw clash();
    const { matching } = this.#expr, match = this.#matches.get(signatureOf(matching, column));
    for (const one of match?.columns ?? []) this.#pair(column, one, match!.met);
    if (matching.fillRight === undefined) return;
    const isAlone = (step: number) => !match?.columns.some(({ kinds }) => kinds[step] !== 0);
    const filler = this.#filler(
      matchedLabels(matching, column.labels),
      matching.fillRight,
      isAlone,
    );
    this.#pair(column, filler, new Uint8Array(this.count));
  }

  finish(): Column[] {
    const { fillLeft } = this.#expr.matching;
    for (const clash of fillLeft === undefined ? [] : this.#clashes.values()) throw clash();
    for (const { labels, columns, met } of fillLeft === undefined ? [] : this.#matches.values()) {
      const filler = this.#filler(labels, fillLeft!, (step) => met[step] === 0);
      for (const one of columns) this.#pair(filler, one, met);
    }
    return this.#results.columns;
  }

  #filler(labels: LabelList, value: number, isMissing: (step: number) => boolean): Column {
    const filler = new Column(labels, this.count);
    for (let i = 0; i < this.count; i++) if (isMissing(i)) filler.set(i, value);
    return filler;
  }

  #resultLabels(many: LabelList, one: LabelList): LabelList {
    const { operator, matching: { group, isOn, labels: names, include } } = this.#expr;
    let labels = isArithmetic(operator) ? filterLabels(many, SCHEMA_LABELS, false) : many;
    if (!group) labels = filterLabels(labels, names, isOn);
    return include.reduce((all, name) => setLabel(all, name, getLabel(one, name)), labels);
  }

  #pair(many: Column, one: Column, met: Uint8Array): void {
    const { group, isBool } = this.#expr.matching, filters = isFilter(this.#expr);
    const [left, right] = group === "right" ? [one, many] : [many, one];
    const result = this.#results.find(
      this.#resultLabels(many.labels, one.labels),
      isBool || many.dropsName,
    );
    const paired = this.#paired.get(result) ?? new Uint8Array(this.count);
    this.#paired.set(result, paired);
    for (let i = 0; i < this.count; i++) {
      if (many.kinds[i] === 0 || one.kinds[i] === 0) continue;
      const value = this.#operate(left.get(i)!, right.get(i)!);
      if (value === undefined) continue;
      if (group ? paired[i] : met[i]) {
        const reason = group
          ? "grouping labels must ensure unique matches"
          : "many-to-one matching must be explicit (group_left/group_right)";
        throw executionError(`multiple matches for labels: ${reason}`);
      }
      paired[i] = met[i] = 1;
      if (!filters || value === 1) result.set(i, filters ? left.get(i) : value);
    }
  }
}

/** Keeps the side that must be unique, and lets the other pass series by series. */
async function* join(context: Context, expr: Binary, grid: Grid): Columns {
  const [many, one] = expr.matching.group === "right"
    ? [expr.right, expr.left]
    : [expr.left, expr.right];
  using holding = context.hold();
  const join = new Join(context, expr, grid.count, holding);
  for await (const column of context.columns(one, grid)) join.addOne(column);
  for await (const column of context.columns(many, grid)) join.addMany(column);
  yield* join.finish();
}

/** Evaluates an operator with a vector on at least one side. */
export function binary(context: Context, expr: Binary, grid: Grid): Columns {
  if (expr.left.type === "scalar" || expr.right.type === "scalar") {
    return withScalar(context, expr, grid);
  }
  return (SET_OPERATORS.includes(expr.operator) ? setOperation : join)(context, expr, grid);
}
