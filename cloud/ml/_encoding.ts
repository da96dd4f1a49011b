/** The way from a table's columns to rows of features. */
import { describeValue } from "../../_internal/options.ts";
import {
  categoryOf,
  codeOf,
  dateOrderOf,
  DAY_MS,
  looksLikeDate,
  readDates,
  readNumber,
  readTime,
  type Spelling,
  unitOf,
  withoutUnit,
} from "./_cells.ts";
import { tableError } from "./_csv.ts";
import { indexTerms, scoreOf, termsOf } from "./_terms.ts";
import type { Table } from "./table.ts";

/** A column as a model reads it. */
export interface TableColumn extends Spelling {
  /** Its name. */
  readonly name: string;
  /** The way in which its cells become features. An `ignored` column has none. */
  readonly kind: "number" | "date" | "time" | "category" | "text" | "ignored";
  /** The values of a category that have a feature of their own, in lower case. */
  readonly values?: readonly string[];
  /** Whether the hour, weekday, day and month of a date are features beside the point in time. */
  readonly hasParts?: boolean;
  /** The order of a date such as `01/02/2024`, if the training table had such dates. */
  readonly dateOrder?: "day-first" | "month-first";
  /** The values of a category or the words of a text that the model knows. */
  readonly terms?: readonly string[];
  /** The weight of each term, for the target or for each class. Each list gives one feature. */
  readonly weights?: readonly (readonly number[])[];
  /** The reason why it is ignored. */
  readonly reason?: string;
}

const DATE_PARTS: readonly ((date: Date) => number)[] = [
  (date) => date.getUTCHours() + date.getUTCMinutes() / 60,
  // From Monday, so that one split sets the weekend apart.
  (date) => (date.getUTCDay() + 6) % 7,
  (date) => date.getUTCDate(),
  (date) => date.getUTCMonth(),
];
const WANTED_DATES = {
  "day-first": "a date like 31/03/2024, as in training, or 2024-03-31",
  "month-first": "a date like 03/31/2024, as in training, or 2024-03-31",
  unknown: "an unambiguous date like 2024-03-31",
};
const MAX_TERMS = 20_000;
/** More different numbers than this are measures, and not codes. */
const MANY_NUMBERS = 10;
const MAX_CATEGORIES = 64;
/** The share of numbers or dates from which the other cells count as mistakes. */
const MOSTLY = 0.8;

/** Returns the distinct keys but the empty one with their counts, the most frequent first. */
export function countKeys(keys: readonly string[]): [key: string, count: number][] {
  const counts = new Map<string, number>();
  for (const key of keys) if (key !== "") counts.set(key, (counts.get(key) ?? 0) + 1);
  return [...counts].sort((a, b) => b[1] - a[1] || (a[0] < b[0] ? -1 : 1));
}

function repeated(keys: readonly string[], most: number): string[] {
  return countKeys(keys).filter(([, count]) => count > 1).slice(0, most).map(([key]) => key);
}

function areMostly(cells: readonly string[], test: (cell: string) => boolean): boolean {
  const filled = cells.filter(Boolean);
  return filled.filter(test).length >= MOSTLY * filled.length;
}

function isNumber(cell: string): boolean {
  return !Number.isNaN(readNumber(cell, ".")) || !Number.isNaN(readNumber(cell, ","));
}

export function areNumbers(cells: readonly string[]): boolean {
  return areMostly(cells, isNumber);
}

/** Refuses a column of numbers with a word such as `unknown`, which as categories would teach nothing. */
function refusePlaceholder(table: Table, name: string, cells: readonly string[]): void {
  const numbers = new Set(cells.filter(isNumber));
  const others = countKeys(cells.filter((cell) => !numbers.has(cell)));
  const word = others[0]?.[0];
  // Codes such as `A/5 21171` stand for no missing number.
  if (word === undefined || /\d/.test(word)) return;
  if (numbers.size <= Math.max(MANY_NUMBERS, others.length)) return;

  const reason = `${describeValue(word)} in column "${name}" is not a number. If it means a ` +
    `missing cell, pass --missing ${JSON.stringify(word)} or the option "missing". If the ` +
    `numbers are codes, pass --category ${JSON.stringify(name)} or the option "categories"`;
  throw tableError(table.name, reason, { line: table.lines[cells.indexOf(word)]!, column: name });
}

/** `18.00.00` is a time only in a column that cannot be dates or versions. */
function areTimes(filled: readonly string[]): boolean {
  const isClear = (cell: string) => /:|^\d\d?\.00\.|^00\./.test(cell);
  return filled.some(isClear) && areMostly(filled, (cell) => !Number.isNaN(readTime(cell)));
}

/** Texts have several words a cell, and seldom repeat. */
function areTexts(filled: readonly string[]): boolean {
  const hasWords = (cell: string) => /\s|\p{sc=Han}{4}|\p{sc=Hiragana}|\p{sc=Thai}/u.test(cell);
  return new Set(filled).size > Math.min(MAX_CATEGORIES, filled.length / 2) &&
    filled.filter(hasWords).length >= filled.length / 2;
}

function measureOf(filled: readonly string[]): Omit<TableColumn, "name"> | undefined {
  if (areNumbers(filled)) return { kind: "number" };
  if (areTimes(filled)) return { kind: "time" };
  const unit = new Set(filled).size > MANY_NUMBERS ? unitOf(filled[0]!) : undefined;
  if (unit && filled.every((cell) => isNumber(withoutUnit(cell, unit)))) {
    return { kind: "number", unit };
  }
  if (!areMostly(filled, looksLikeDate)) return undefined;
  const dateOrder = dateOrderOf(filled);
  return { kind: "date", hasParts: true, ...dateOrder && { dateOrder } };
}

/** Adds the decimal separator with which the table reads a column of numbers, if it has any. */
function withDecimal(table: Table, column: TableColumn): TableColumn {
  const cells = table.cells(column.name, column).map((cell) => withoutUnit(cell, column.unit));
  const row = cells.findIndex((cell) => /[.,]/.test(cell));
  if (row < 0) return column;
  const value = table.numbers(column.name, column)[row];
  return { ...column, decimal: readNumber(cells[row]!, ".") === value ? "." : "," };
}

/** Infers how a column is read. The weights of its terms are learnt later. */
export function describeColumn(
  table: Table,
  name: string,
  isCategory: boolean,
  spelling: Spelling,
): TableColumn {
  const { keep: _keep, ...ofMeasures } = spelling;
  const filled = table.cells(name, spelling).filter(Boolean);
  if (filled.length === 0) return { name, kind: "ignored", reason: "it is empty" };
  const measures = isCategory ? [] : table.cells(name, ofMeasures).filter(Boolean);
  const measure = measures.length > 0 ? measureOf(measures) : undefined;
  if (measure) {
    const column = { name, ...measure, ...ofMeasures };
    return column.kind === "number" ? withDecimal(table, column) : column;
  }
  if (!isCategory) refusePlaceholder(table, name, table.cells(name, ofMeasures));

  const isText = !isCategory && areTexts(filled);
  const terms = repeated(filled.flatMap((cell) => termsOf(cell, isText)), MAX_TERMS);
  if (terms.length === 0) return { name, kind: "ignored", reason: "no value occurs twice" };
  if (isText) return { name, kind: "text", terms, ...spelling };
  const values = repeated(filled.map(categoryOf), MAX_CATEGORIES);
  return { name, kind: "category", values, terms, ...spelling };
}

/** Reads dates as days since 1970, or times as hours. */
function momentsOf(table: Table, column: TableColumn): number[] {
  const { name, kind, dateOrder } = column;
  const cells = table.cells(name, column);
  const wanted = kind === "date" ? WANTED_DATES[dateOrder ?? "unknown"] : "a time like 14:35";
  return (kind === "date" ? readDates(cells, dateOrder) : cells.map(readTime)).map(
    (moment, row) => {
      const cell = cells[row];
      if (cell === "" || !Number.isNaN(moment)) return moment;
      const reason = `${describeValue(cell)} in column "${name}" is not ${wanted}. ` +
        "Correct it, or ignore the column";
      throw tableError(table.name, reason, { line: table.lines[row]!, column: name });
    },
  );
}

export function isColumn(value: unknown): value is TableColumn {
  const { name, kind, values = [], terms = [], weights = [], missing = [], keep = [] } = Object(
    value,
  );
  const { dateOrder = "day-first", decimal = "." } = Object(value);
  const areWords = (list: unknown) =>
    Array.isArray(list) && list.every((word) => typeof word === "string");
  return [[name], values, terms, missing, keep].every(areWords) &&
    ["number", "date", "time", "category", "text", "ignored"].includes(kind) &&
    ["day-first", "month-first"].includes(dateOrder) && [".", ","].includes(decimal) &&
    Array.isArray(weights) && weights.every((own) => own?.length === terms.length);
}

export function widthOf({ kind, values = [], hasParts, weights = [] }: TableColumn): number {
  if (kind === "category") return values.length + weights.length;
  return kind === "ignored" ? 0 : 1 + (hasParts ? DATE_PARTS.length : weights.length);
}

/** Yields the features of a column, each with a value for every row. Those of its weights come last. */
function* featuresOf(table: Table, column: TableColumn): Generator<number[]> {
  const { name, kind, values = [], hasParts, terms, weights = [] } = column;
  if (kind === "number") return yield table.numbers(name, column);
  if (kind === "date" || kind === "time") {
    const moments = momentsOf(table, column);
    const dates = moments.map((days) => new Date(Math.round(days * DAY_MS)));
    return yield* [moments, ...hasParts ? DATE_PARTS.map((part) => dates.map(part)) : []];
  }
  const cells = table.cells(name, column);
  const ifFilled = (valueOf: (row: number) => number) =>
    cells.map((cell, row) => cell === "" ? NaN : valueOf(row));
  // Models of versions 1 and 2 have no terms, and tell `7.0` from `7`.
  const formOf = (key: string) => terms ? codeOf(key) : key;
  const keys = cells.map((cell) => formOf(categoryOf(cell)));
  if (kind === "text") yield ifFilled((row) => keys[row]!.length);
  for (const value of values.map(formOf)) yield ifFilled((row) => Number(keys[row] === value));
  const known = weights.length > 0 ? indexTerms(cells, terms!, kind === "text") : [];
  for (const own of weights) yield ifFilled((row) => scoreOf(known[row]!, own));
}

/** Returns the features of each row. A missing cell is NaN; an unknown category is none of the known ones. */
export function encodeRows(table: Table, columns: readonly TableColumn[]): Float64Array[] {
  const width = columns.reduce((sum, column) => sum + widthOf(column), 0);
  const all = new Float64Array(table.lines.length * width);
  let at = 0;
  for (const column of columns.filter(widthOf)) {
    for (const feature of featuresOf(table, column)) {
      feature.forEach((value, row) => all[row * width + at] = value);
      at++;
    }
  }
  return table.lines.map((_, row) => all.subarray(row * width, (row + 1) * width));
}
