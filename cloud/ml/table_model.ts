/** A model that predicts one column of a table from the others. */
import { checkOptions, oneOf } from "../../_internal/options.ts";
import { defined } from "../../_internal/defined.ts";
import { categoryOf, keyOf, MISSING_WORDS, type Spelling } from "./_cells.ts";
import { tableError } from "./_csv.ts";
import {
  areNumbers,
  countKeys,
  describeColumn,
  encodeRows,
  isColumn,
  type TableColumn,
  widthOf,
} from "./_encoding.ts";
import { type Measure, measure } from "./_quality.ts";
import { indexOfLargest } from "./_rows.ts";
import { crossFit, fitWeights, indexTerms } from "./_terms.ts";
import type { History } from "./_training.ts";
import {
  BoostedTrees,
  decodeTrees,
  encodeTrees,
  TREE_RULES,
  type TreeOptions,
} from "./boosted_trees.ts";
import { Random } from "./random.ts";
import { damaged } from "./safetensors.ts";
import { Table, type TableRecord } from "./table.ts";

/** Options of {@linkcode TableModel.train}. Here `rounds` is at most 500 by default, with early stopping. */
export interface TableModelOptions extends TreeOptions, Omit<Spelling, "unit" | "decimal"> {
  /** The column to predict. */
  target: string;
  /** Default: regression if the target has more than two different numbers, otherwise classification. */
  task?: "regression" | "classification";
  /** Columns to leave out, such as ids. */
  ignore?: readonly string[];
  /** Columns that are categories although they look like numbers, such as postal codes. */
  categories?: readonly string[];
}

/** The course and the result of training. */
export interface TrainingReport {
  /** The number of rows for learning, for early stopping and for `quality`, and of those without a target. */
  readonly rows: { training: number; validation: number; test: number; skipped: number };
  /** The measures on the test rows. */
  readonly quality: readonly Measure[];
  /** The losses after each round. */
  readonly history: History;
  /** Doubts about the table or the model, such as that it is no better than a constant guess. */
  readonly warnings: readonly string[];
}

/** The prediction for one row. */
export interface Prediction {
  /** The number, or the likeliest class. */
  value: number | string;
  /** For classification: the probability of each class. */
  probabilities?: Record<string, number>;
}

const KIND = "TableModel";
const RULES = {
  ...TREE_RULES,
  target: "string",
  task: oneOf("regression", "classification"),
  ignore: "strings",
  categories: "strings",
  missing: "strings",
  keep: "strings",
} as const;
const MIN_ROWS = 20;
const MAX_CLASSES = 100;
const PATIENCE = 20;
/** A loss above this share of the baseline's may be chance. */
const BARELY_BETTER = 0.98;
/** A feature for each value tells so few apart. */
const FEW_VALUES = 4;
/** Among many categories, a leaf must be able to hold a rare one alone. */
const RARE_LEAF_ROWS = 5;
/** The most weights of a column. With many classes, its rarest terms are left out. */
const MAX_WEIGHTS = 200_000;

const tableOf = (data: Table | readonly TableRecord[]): Table =>
  data instanceof Table ? data : Table.from(data);

/** Refuses a word such as `NA` among the classes, which may mean North America or a missing cell. */
function checkClassNames(table: Table, target: string, spelling: Spelling): void {
  const named = new Set(spelling.missing?.map(keyOf));
  const cells = table.cells(target, spelling);
  const written = table.cells(target, { keep: MISSING_WORDS });
  const row = written.findIndex((word, at) =>
    word !== "" && cells[at] === "" && !named.has(keyOf(word))
  );
  if (row < 0) return;

  const reason = `"${written[row]}" in column "${target}" may be a class or a missing cell. ` +
    'Name it with --keep or --missing, or the option "keep" or "missing"';
  throw tableError(table.name, reason, { line: table.lines[row]!, column: target });
}

/** Returns each row's value or class number, NaN where it is missing, and the names of the classes. */
function readTarget(
  table: Table,
  { target, task }: TableModelOptions,
  spelling: Spelling,
): { targets: number[]; classes: string[] } {
  let cells = table.cells(target, spelling);
  if (task === "regression" || (task === undefined && areNumbers(cells))) {
    const targets = table.numbers(target, spelling);
    cells = targets.map((value, row) => {
      if (Number.isNaN(value)) return "";
      // Two long codes could be rounded to the same class.
      return /^-?\d+$/.test(cells[row]!) ? String(BigInt(cells[row]!)) : String(value);
    });
    if (task === "regression" || countKeys(cells).length > 2) return { targets, classes: [] };
  }
  if (!areNumbers(cells)) checkClassNames(table, target, spelling);
  const own = cells.map(categoryOf);
  const keys = countKeys(own).map(([key]) => key).sort();
  if (keys.length < 2 || keys.length > MAX_CLASSES) {
    const reason = `"${target}" has ${keys.length} different values, and needs 2 to ${MAX_CLASSES}`;
    throw tableError(table.name, reason, { column: target });
  }
  return {
    targets: own.map((key) => key === "" ? NaN : keys.indexOf(key)),
    classes: keys.map((key) => cells[own.indexOf(key)]!),
  };
}

/** Deals the rows out for training, validation and test as 7 : 1 : 2, with each class in proportion. */
function split(targets: readonly number[], isByClass: boolean, seed: number): number[][] {
  const known = [...targets.keys()].filter((row) => !Number.isNaN(targets[row]));
  const order = Array.from(new Random(seed).permutation(known.length), (at) => known[at]!);
  if (isByClass) order.sort((a, b) => targets[a]! - targets[b]!);
  const parts: number[][] = [[], [], []], deal = [0, 0, 2, 0, 0, 1, 0, 2, 0, 0];
  order.forEach((row, at) => parts[deal[at % deal.length]!]!.push(row));
  return parts;
}

/**
 * Learns the weights of terms from the training rows, and encodes all rows. `outputs` has the target of
 * each training row, or for each class whether the row has it.
 */
async function learnTerms(
  table: Table,
  described: readonly TableColumn[],
  training: readonly number[],
  outputs: readonly number[][],
  { signal }: TreeOptions,
): Promise<{ columns: TableColumn[]; rows: Float64Array[] }> {
  const columns: TableColumn[] = [];
  const crossFitted: [feature: number, scores: number[]][] = [];
  let width = 0;
  for (const column of described) {
    const { name, kind } = column;
    const terms = column.terms?.slice(0, MAX_WEIGHTS / outputs.length) ?? [];
    const weights: number[][] = [];
    width += widthOf(column);
    if (kind === "text" || terms.length > FEW_VALUES) {
      const cells = table.cells(name, column);
      const known = indexTerms(training.map((row) => cells[row]!), terms, kind === "text");
      for (const targets of outputs) {
        weights.push(fitWeights(known, targets, terms.length));
        crossFitted.push([width++, await crossFit(known, targets, terms.length, signal)]);
      }
    }
    columns.push(weights.length > 0 ? { ...column, terms, weights } : column);
  }
  const rows = encodeRows(table, columns);
  for (const [feature, scores] of crossFitted) {
    for (const [at, row] of training.entries()) {
      if (!Number.isNaN(rows[row]![feature])) rows[row]![feature] = scores[at]!;
    }
  }
  return { columns, rows };
}

function* warningsOf(quality: readonly Measure[]): Generator<string> {
  const loss = quality.find(({ name }) => name === "log loss" || name === "RMSE")!;
  if (loss.model >= BARELY_BETTER * loss.baseline) {
    yield "The model is no better than a constant guess.";
  }
}

/** Boosted trees together with the encoding of a table's numbers, dates, times, categories, texts and missing cells. */
export class TableModel {
  /** The name of the predicted column. */
  readonly target: string;
  /** The other columns of the training table. */
  readonly columns: readonly TableColumn[];
  /** The classes; empty for regression. */
  readonly classes: readonly string[];
  readonly #trees: BoostedTrees;

  private constructor(
    trees: BoostedTrees,
    target: string,
    columns: TableColumn[],
    classes: string[],
  ) {
    this.#trees = trees;
    this.target = target;
    this.columns = columns;
    this.classes = classes;
  }

  /**
   * Learns from 70 % of the rows, stops early by 10 %, and measures itself on the other 20 %.
   *
   * @throws {MlError} `invalid_data`, with the `line` and `column` where there is one.
   */
  static async train(
    data: Table | readonly TableRecord[],
    options: TableModelOptions,
  ): Promise<{ model: TableModel; report: TrainingReport }> {
    options = checkOptions(`${KIND}.train()`, options, RULES, { required: ["target"] });
    const { target, task: _task, ignore = [], categories = [], missing, keep, ...boosting } =
      options;
    const spelling: Spelling = defined({ missing, keep });
    const table = tableOf(data), named = [target, ...ignore, ...categories];
    const checkCount = (count: number) => {
      if (count >= MIN_ROWS) return;
      throw tableError(table.name, `training needs ${MIN_ROWS} rows with a target, not ${count}`);
    };
    for (const name of named) table.cells(name);
    checkCount(table.cells(target, spelling).filter(Boolean).length);
    const { targets, classes } = readTarget(table, options, spelling);
    const isIn = (names: readonly string[], name: string) => names.map(keyOf).includes(keyOf(name));
    const described = table.columns.filter((name) => !isIn([target], name)).map((
      name,
    ): TableColumn =>
      isIn(ignore, name)
        ? { name, kind: "ignored", reason: "as requested" }
        : describeColumn(table, name, isIn(categories, name), spelling)
    );
    if (!described.some(widthOf)) throw tableError(table.name, "no column is left to learn from");
    const parts = split(targets, classes.length > 0, options.seed ?? 0);
    const seen = parts[0]!.map((row) => targets[row]!);
    const ofClass = (_: string, label: number) => seen.map((own) => Number(own === label));
    // Of two classes, one says all.
    const outputs = classes.length <= 2 ? [seen] : classes.map(ofClass);
    const { columns, rows } = await learnTerms(table, described, parts[0]!, outputs, boosting);
    const [training, validation, test] = parts.map(
      (part) => ({ rows: part.map((i) => rows[i]!), targets: part.map((i) => targets[i]!) }),
    );
    const trees = await BoostedTrees.train(training!, {
      ...columns.some(({ weights }) => weights) && { minLeafRows: RARE_LEAF_ROWS },
      ...boosting,
      rounds: boosting.rounds ?? 500,
      task: classes.length > 0 ? "classification" : "regression",
      validation: validation!,
      patience: PATIENCE,
    });
    const counts = {
      training: training!.rows.length,
      validation: validation!.rows.length,
      test: test!.rows.length,
      skipped: targets.filter(Number.isNaN).length,
    };
    const model = new TableModel(trees, target, columns, classes);
    const quality = measure(trees, training!, test!);
    const warnings = [...warningsOf(quality)];
    return { model, report: { rows: counts, quality, history: trees.history, warnings } };
  }

  /** Reads a file of `save()` or of the command line. Throws an {@linkcode MlError} (`invalid_weights`) if it is damaged. */
  static load(bytes: Uint8Array): TableModel {
    const [trees, { target, columns, classes }] = decodeTrees(KIND, bytes);
    const isSound = typeof target === "string" && Array.isArray(classes) &&
      Array.isArray(columns) && columns.every(isColumn) &&
      columns.reduce((sum, column) => sum + widthOf(column), 0) === trees.width;
    if (!isSound) throw damaged("the settings are malformed");
    return new TableModel(trees, target, columns, classes.map(String));
  }

  /**
   * Returns a prediction for each row. Columns are matched by name, and others are ignored.
   *
   * @throws {MlError} `invalid_data` for columns that are missing, or a cell that does not fit.
   */
  predict(data: Table | readonly TableRecord[]): Prediction[] {
    if (Array.isArray(data) && data.length === 0) return [];
    const table = tableOf(data), keys = table.columns.map(keyOf);
    const missing = this.columns.filter((own) => widthOf(own) && !keys.includes(keyOf(own.name)));
    if (missing.length > 0) {
      const list = (names: string[]) => names.map((name) => `"${name}"`).join(", ");
      const added = this.newColumns(table);
      const reason = `missing columns: ${list(missing.map(({ name }) => name))}` +
        (added.length > 0 ? `; new columns: ${list(added)}` : "");
      throw tableError(table.name, reason, { column: missing[0]!.name });
    }
    return encodeRows(table, this.columns).map((row) => {
      if (this.classes.length === 0) return { value: this.#trees.predict(row) };
      const shares = this.#trees.probabilities(row);
      return {
        value: this.classes[indexOfLargest(shares)]!,
        probabilities: Object.fromEntries(this.classes.map((name, i) => [name, shares[i] ?? 0])),
      };
    });
  }

  /** Returns the columns that the training table did not have. */
  newColumns(data: Table | readonly TableRecord[]): string[] {
    const known = [this.target, ...this.columns.map(({ name }) => name)].map(keyOf);
    return tableOf(data).columns.filter((name) => !known.includes(keyOf(name)));
  }

  /** Returns the model as a safetensors file. */
  save(): Uint8Array<ArrayBuffer> {
    const { target, columns, classes } = this;
    return encodeTrees(KIND, this.#trees, { target, columns, classes });
  }
}
