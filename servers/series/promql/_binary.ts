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

/** The result of a comparison that holds. */
const TRUE = 1;

function matchedLabels({ isOn, labels: names }: Matching, labels: LabelList): LabelList {
  return filterLabels(labels, isOn ? names : [...names, METRIC_NAME], isOn);
}

function signatureOf(matching: Matching, { labels }: Column): string {
  return labelsKey(matchedLabels(matching, labels));
}

function isFilter({ operator, matching }: Binary): boolean {
  return COMPARISONS.includes(operator) && !matching.isBool;
}

function hasSample(column: Column, step: number): boolean {
  return column.kinds[step] !== 0;
}

async function* withScalar(context: Context, expr: Binary, grid: Grid): Columns {
  const isScalarFirst = expr.left.type === "scalar";
  const [scalar, vector] = isScalarFirst ? [expr.left, expr.right] : [expr.right, expr.left];
  const scalars = await context.scalar(scalar, grid);

  const operate = operationOf(expr, context.annotations);
  const filters = isFilter(expr);
  const dropsName = isArithmetic(expr.operator) || expr.matching.isBool;

  for await (const column of context.columns(vector, grid)) {
    for (let step = 0; step < grid.count; step++) {
      const value = column.get(step);
      if (value === undefined) continue;

      const operand = scalars[step]!;
      const result = isScalarFirst ? operate(operand, value) : operate(value, operand);
      if (!filters) column.set(step, result);
      else if (result !== TRUE) column.set(step, undefined);
    }

    column.dropsName ||= dropsName;
    if (!column.isEmpty) yield column;
  }
}

/** The steps at which one side of a set operator has a series with each signature. */
class Presence {
  readonly #steps = new Map<string, Uint8Array>();

  constructor(readonly matching: Matching, readonly count: number, readonly holding: Holding) {}

  add(column: Column): void {
    const signature = signatureOf(this.matching, column);
    let steps = this.#steps.get(signature);
    if (steps === undefined) {
      this.holding.add(this.count);
      steps = new Uint8Array(this.count);
      this.#steps.set(signature, steps);
    }

    for (let step = 0; step < this.count; step++) {
      if (hasSample(column, step)) steps[step] = 1;
    }
  }

  /** Keeps those samples of the other side's series that have a partner here, or that lack one. */
  keep(column: Column, wanted: "matched" | "unmatched"): void {
    const steps = this.#steps.get(signatureOf(this.matching, column));
    const keepsMatched = wanted === "matched";
    for (let step = 0; step < this.count; step++) {
      const isMatched = steps?.[step] === 1;
      if (isMatched !== keepsMatched) column.set(step, undefined);
    }
  }
}

/** Evaluates `and` and `unless`. */
async function* filterByPresence(context: Context, expr: Binary, grid: Grid): Columns {
  using holding = context.hold();
  const right = new Presence(expr.matching, grid.count, holding);
  for await (const column of context.columns(expr.right, grid)) right.add(column);

  for await (const column of context.columns(expr.left, grid)) {
    right.keep(column, expr.operator === "and" ? "matched" : "unmatched");
    if (!column.isEmpty) yield column;
  }
}

/** Evaluates `or`. */
async function* union(context: Context, expr: Binary, grid: Grid): Columns {
  using holding = context.hold();
  const results = new ColumnSet(grid.count, holding);
  const left = new Presence(expr.matching, grid.count, holding);
  for await (const column of context.columns(expr.left, grid)) {
    left.add(column);
    results.merge(column);
  }

  for await (const column of context.columns(expr.right, grid)) {
    left.keep(column, "unmatched");
    results.merge(column);
  }
  yield* results.columns;
}

/** The series of the side that must be unique, for one signature. They may take turns over time. */
interface Match {
  readonly labels: LabelList;
  readonly columns: Column[];
  /** At which steps a series of the other side has met one of them. */
  readonly met: Uint8Array;
}

/** Two series of the unique side that have the same signature at one step. */
interface Clash {
  readonly labels: LabelList;
  readonly columns: readonly [Column, Column];
}

function formatSeries({ labels, dropsName }: Column): string {
  return formatLabels(dropsName ? filterLabels(labels, SCHEMA_LABELS, false) : labels);
}

function clashError({ group }: Matching, { labels, columns }: Clash): Error {
  const side = group === "right" ? "left" : "right";
  const series = columns.map(formatSeries).sort().join(", ");
  return executionError(
    `found duplicate series for the match group ${formatLabels(labels)} ` +
      `on the ${side} hand-side of the operation: [${series}];` +
      "many-to-many matching not allowed: matching labels must be unique on one side",
  );
}

function multipleMatchesError({ group }: Matching): Error {
  const reason = group
    ? "grouping labels must ensure unique matches"
    : "many-to-one matching must be explicit (group_left/group_right)";
  return executionError(`multiple matches for labels: ${reason}`);
}

/** Pairs the series of two vectors. All series of the unique side are added first. */
class Join {
  readonly #expr: Binary;
  readonly #operate: (a: Value, b: Value) => Value | undefined;
  readonly #matches = new Map<string, Match>();
  readonly #results: ColumnSet;
  /** At which steps each result has had a pair, kept or filtered out. */
  readonly #paired = new Map<Column, Uint8Array>();
  /** Steps at which two series of the unique side meet, which is an error if the other side has any. */
  readonly #clashes = new Map<number, Clash>();

  constructor(context: Context, expr: Binary, readonly count: number, readonly holding: Holding) {
    this.#expr = expr;
    this.#operate = operationOf(expr, context.annotations);
    this.#results = new ColumnSet(count, holding);
  }

  addUnique(column: Column): void {
    this.holding.add(this.count);
    const labels = matchedLabels(this.#expr.matching, column.labels);
    const signature = labelsKey(labels);
    const match = this.#matches.get(signature);
    if (match === undefined) {
      this.#matches.set(signature, { labels, columns: [column], met: new Uint8Array(this.count) });
      return;
    }

    for (let step = 0; step < this.count; step++) {
      if (!hasSample(column, step) || this.#clashes.has(step)) continue;
      const rival = match.columns.find((earlier) => hasSample(earlier, step));
      if (rival) this.#clashes.set(step, { labels, columns: [column, rival] });
    }
    match.columns.push(column);
  }

  addMany(column: Column): void {
    const { matching } = this.#expr;
    for (const [step, clash] of this.#clashes) {
      if (hasSample(column, step)) throw clashError(matching, clash);
    }

    const labels = matchedLabels(matching, column.labels);
    const match = this.#matches.get(labelsKey(labels));
    if (match !== undefined) {
      for (const unique of match.columns) this.#pair(column, unique, match.met);
    }

    if (matching.fillRight !== undefined) {
      const isAlone = (step: number) => !match?.columns.some((unique) => hasSample(unique, step));
      const filler = this.#filler(labels, matching.fillRight, isAlone);
      this.#pair(column, filler, new Uint8Array(this.count));
    }
  }

  finish(): Column[] {
    const { matching } = this.#expr;
    if (matching.fillLeft === undefined) return this.#results.columns;

    // With a value to fill in, the other side has a sample at every step.
    const [clash] = this.#clashes.values();
    if (clash !== undefined) throw clashError(matching, clash);

    for (const { labels, columns, met } of this.#matches.values()) {
      const filler = this.#filler(labels, matching.fillLeft, (step) => met[step] === 0);
      for (const unique of columns) this.#pair(filler, unique, met);
    }
    return this.#results.columns;
  }

  /** A series that stands in for a missing partner. */
  #filler(labels: LabelList, value: number, isMissing: (step: number) => boolean): Column {
    const filler = new Column(labels, this.count);
    for (let step = 0; step < this.count; step++) {
      if (isMissing(step)) filler.set(step, value);
    }
    return filler;
  }

  #resultLabels(many: LabelList, unique: LabelList): LabelList {
    const { operator, matching } = this.#expr;
    let labels = isArithmetic(operator) ? filterLabels(many, SCHEMA_LABELS, false) : many;
    if (!matching.group) labels = filterLabels(labels, matching.labels, matching.isOn);
    for (const name of matching.include) labels = setLabel(labels, name, getLabel(unique, name));
    return labels;
  }

  #pair(many: Column, unique: Column, met: Uint8Array): void {
    const { matching } = this.#expr;
    const filters = isFilter(this.#expr);
    const [left, right] = matching.group === "right" ? [unique, many] : [many, unique];

    const labels = this.#resultLabels(many.labels, unique.labels);
    const result = this.#results.find(labels, matching.isBool || many.dropsName);
    const paired = this.#paired.get(result) ?? new Uint8Array(this.count);
    this.#paired.set(result, paired);
    // With grouping, a series may have many partners, as long as their results differ in labels.
    const taken = matching.group ? paired : met;

    for (let step = 0; step < this.count; step++) {
      if (!hasSample(many, step) || !hasSample(unique, step)) continue;
      const value = this.#operate(left.get(step)!, right.get(step)!);
      if (value === undefined) continue;

      if (taken[step]) throw multipleMatchesError(matching);
      paired[step] = 1;
      met[step] = 1;

      if (!filters) result.set(step, value);
      else if (value === TRUE) result.set(step, left.get(step));
    }
  }
}

/** Keeps the side that must be unique, and lets the other pass series by series. */
async function* join(context: Context, expr: Binary, grid: Grid): Columns {
  const { left, right, matching } = expr;
  const [many, unique] = matching.group === "right" ? [right, left] : [left, right];

  using holding = context.hold();
  const join = new Join(context, expr, grid.count, holding);
  for await (const column of context.columns(unique, grid)) join.addUnique(column);
  for await (const column of context.columns(many, grid)) join.addMany(column);
  yield* join.finish();
}

/** Evaluates an operator with a vector on at least one side. */
export function binary(context: Context, expr: Binary, grid: Grid): Columns {
  if (expr.left.type === "scalar" || expr.right.type === "scalar") {
    return withScalar(context, expr, grid);
  }
  if (expr.operator === "or") return union(context, expr, grid);
  if (SET_OPERATORS.includes(expr.operator)) return filterByPresence(context, expr, grid);
  return join(context, expr, grid);
}
