/** Tables as people save them. */
import { didYouMean } from "../../_internal/did_you_mean.ts";
import { checkOptions, checkValue, describeValue, oneOf } from "../../_internal/options.ts";
import { decodeText } from "../../_internal/decode_text.ts";
import {
  type Decimal,
  decimalOf,
  isMissing,
  keyOf,
  readNumber,
  type Spelling,
  withoutUnit,
} from "./_cells.ts";
import {
  type CsvRecord,
  DELIMITERS,
  findDelimiter,
  recordsOf,
  SAMPLE_RECORDS,
  tableError,
  usualWidth,
} from "./_csv.ts";
import { MlError } from "./errors.ts";

/** One row as an object, by column name. */
export type TableRecord = Readonly<
  Record<string, string | number | bigint | boolean | Date | null | undefined>
>;

/** Options of {@linkcode Table.parse}. */
export interface TableOptions {
  /** The file's name, for messages. */
  name?: string;
  /** The character between cells. Default: inferred. */
  delimiter?: "," | ";" | "\t" | "|";
  /** The decimal separator. Default: that of the model, or inferred for each column. */
  decimal?: "." | ",";
  /** Names of columns, by which the header is told from the titles above it. */
  expect?: readonly string[];
}

const RULES = {
  name: "string",
  delimiter: oneOf(...DELIMITERS),
  decimal: oneOf(".", ","),
  expect: "strings",
} as const;
const TOTAL = /^(?:(?:grand |sub)?totals?|sum|summe|gesamt):?$/i;

const countFilled = (cells: readonly string[]): number => cells.filter(Boolean).length;

/** Returns the index of the record with the most expected names, or else of the first that is about full. */
function findHeader(records: readonly CsvRecord[], expect: readonly string[]): number {
  const sample = records.slice(0, SAMPLE_RECORDS), keys = new Set(expect.map(keyOf));
  const most = Math.max(...sample.map(({ cells }) => countFilled(cells)));
  const isFull = (cells: string[]) => countFilled(cells) >= Math.min(most, Math.max(2, most * 0.6));
  const matches = sample.map(({ cells }) =>
    isFull(cells) ? cells.filter((cell) => keys.has(keyOf(cell))).length : 0
  );
  if (matches.some(Boolean)) return matches.indexOf(Math.max(...matches));
  const [width] = usualWidth(sample);
  return Math.max(0, sample.findIndex(({ cells }) => cells.length >= width && isFull(cells)));
}

/** R leaves the column of row labels out of the header, and quotes both. */
function nameRowLabels(text: string, [header, ...rows]: readonly CsvRecord[]): void {
  const isShort = /^".*"\n"/.test(text) &&
    rows.every(({ cells }) => cells.length === header!.cells.length + 1);
  const areLabels = new Set(rows.map(({ cells }) => cells[0])).size === rows.length;
  if (isShort && areLabels && header!.cells.length > 1 && rows.some(({ cells }) => cells.at(-1))) {
    header!.cells.unshift("");
  }
}

/** Refuses rows that are not data, and rows whose cells cannot be matched to the header. */
function checkRows(name: string, header: CsvRecord, rows: readonly CsvRecord[]): void {
  const width = header.cells.findLastIndex(Boolean) + 1;
  for (const { cells, line } of rows) {
    if (cells.length >= width && !cells.slice(width).some(Boolean)) continue;
    const cause = cells.length < width
      ? "Remove the line if it is a note, or add the missing delimiters"
      : "Quote cells that contain the delimiter, such as numbers with a comma";
    const counts =
      `the header in line ${header.line} has ${width} cells, and this row ${cells.length}`;
    throw tableError(name, `${counts}. ${cause}`, { line });
  }
  const last = rows.at(-1), at = last?.cells.findIndex(Boolean) ?? 0;
  if (last === undefined || rows.length < 2) return;
  const label = last.cells[at]!, isLone = width > 2 && countFilled(last.cells) === 1;
  const isNote = TOTAL.test(label) || (isLone && /\p{L}.*\s/u.test(label));
  if (isNote && rows.filter(({ cells }) => cells[at] === label).length === 1) {
    const reason = `${describeValue(label)} starts a summary or a note, not data; remove the line`;
    throw tableError(name, reason, { line: last.line });
  }
}

function cellOf(value: TableRecord[string], column: string): string {
  if (value instanceof Date) return value.toISOString();
  if (value == null || !/^(?:object|function)$/.test(typeof value)) return `${value ?? ""}`.trim();
  throw tableError("the records", `"${column}" is ${describeValue(value)}`, { column });
}

/** Named columns of text, read from a CSV or TSV file or from objects. */
export class Table {
  /** The name in messages. */
  readonly name: string;
  /** The names of the columns. */
  readonly columns: readonly string[];
  /** The line of each row in the file, or its number among the objects, from 1. */
  readonly lines: readonly number[];
  readonly #rows: readonly (readonly string[])[];
  readonly #options: TableOptions;
  /** For a table of objects: whether each cell was a string. A number has no spelling. */
  #isString: readonly (readonly boolean[])[] | undefined;

  private constructor(columns: string[], rows: string[][], lines: number[], options: TableOptions) {
    this.name = options.name ?? "the table";
    this.columns = columns;
    this.lines = lines;
    this.#rows = rows;
    this.#options = options;
    const keys = columns.map(keyOf), twice = columns.find((_, i) => keys.indexOf(keys[i]!) !== i);
    if (twice === undefined) return;
    throw tableError(this.name, `two columns are named "${twice}"`, { column: twice });
  }

  /**
   * Reads delimited text in UTF-8. Title rows, empty rows, repeated headers and columns
   * without a name are skipped.
   *
   * @throws {MlError} `invalid_data`, with the `line`.
   */
  static parse(file: Uint8Array | string, options: TableOptions = {}): Table {
    options = checkOptions("Table.parse()", options, RULES);
    const { name = "the table", expect = [] } = options;
    if (typeof file !== "string") {
      checkValue("Table.parse()", "file", file, "bytes");
      if (file[0] === 0x50 && file[1] === 0x4b && file[2] === 3) {
        throw tableError(name, "it is a workbook or a ZIP archive; save the sheet as CSV");
      }
      try {
        file = decodeText(file, name);
      } catch (error) {
        throw new MlError("invalid_data", (error as Error).message);
      }
    }
    // deno-lint-ignore no-control-regex
    const text = file.replace(/^\ufeff+|\x1a\s*$/g, "").replace(/\r\r?\n|\r/g, "\n");
    const declared = /^sep=([^"\n])\n/.exec(text)?.[1];
    const delimiter = options.delimiter ?? declared ?? findDelimiter(text);
    const records = recordsOf(text, delimiter, name).slice(declared ? 1 : 0);
    nameRowLabels(text, records);
    const headerAt = findHeader(records, expect), header = records[headerAt];
    if (header === undefined) throw tableError(name, "it is empty");
    const rows = records.slice(headerAt + 1)
      .filter(({ cells }) => !header.cells.every((cell, i) => cell === cells[i]));
    checkRows(name, header, rows);
    const named = (cells: string[]) => cells.filter((_, i) => header.cells[i]);
    return new Table(
      named(header.cells),
      rows.map(({ cells }) => named(cells)),
      rows.map(({ line }) => line),
      { ...options, delimiter: delimiter as "," },
    );
  }

  /** Makes a table of objects, such as the rows of a database query. */
  static from(records: readonly TableRecord[]): Table {
    checkValue("Table.from()", "records", records, "array");
    for (const record of records) checkValue("Table.from()", "record", record, "object");
    const columns = [...new Set(records.flatMap(Object.keys))];
    const rows = records.map((record) => columns.map((column) => cellOf(record[column], column)));
    const lines = rows.map((_, index) => index + 1);
    const table = new Table(columns, rows, lines, { name: "the records" });
    table.#isString = records.map((record) =>
      columns.map((column) => typeof record[column] === "string")
    );
    return table;
  }

  /** Returns the cells of a column, whose name may differ in case. Missing ones (`NA`, `null`, `?` …) are empty. */
  cells(column: string, spelling: Spelling = {}): string[] {
    const index = this.#indexOf(column);
    return this.#rows.map((row) => isMissing(row[index]!, spelling) ? "" : row[index]!);
  }

  #indexOf(column: string): number {
    const index = this.columns.findIndex((name) => keyOf(name) === keyOf(column));
    if (index >= 0) return index;
    const hint = didYouMean(column, this.columns) || ` It has ${this.columns.join(", ")}.`;
    throw tableError(this.name, `there is no column "${column}".${hint}`, { column });
  }

  /**
   * Returns a column as numbers, with NaN for missing cells.
   *
   * @throws {MlError} `invalid_data` for a cell that is not a number, or whose separator is ambiguous.
   */
  numbers(column: string, spelling: Spelling = {}): number[] {
    const cells = this.cells(column, spelling).map((cell) => withoutUnit(cell, spelling.unit));
    const decimalAt = this.#decimalsOf(column, cells, spelling.decimal);
    return cells.map((cell, row) => {
      const decimal = decimalAt(row);
      const value = readNumber(cell, decimal);
      if (cell === "" || Number.isFinite(Math.fround(value))) return value;
      const reason = `${describeValue(cell)} in column "${column}" is not a number like ` +
        `1234${decimal}5. ${this.#remedyFor(cell, decimal)}`;
      throw tableError(this.name, reason, { line: this.lines[row]!, column });
    });
  }

  #remedyFor(cell: string, decimal: Decimal): string {
    if (Number.isNaN(readNumber(cell, decimal === "." ? "," : "."))) {
      return 'Correct it, or name it with --missing or the option "missing"';
    }
    return this.#isString === undefined
      ? 'Correct it, or name the table\'s separator with --decimal or the option "decimal"'
      : "Pass a number instead of a string";
  }

  /** Returns a function that gives the decimal separator of each row of a column. */
  #decimalsOf(
    column: string,
    cells: readonly string[],
    known: Decimal | undefined,
  ): (row: number) => Decimal {
    if (this.#isString !== undefined) {
      const index = this.#indexOf(column);
      const isString = this.#isString;
      return (row) => isString[row]![index] ? known ?? "." : ".";
    }

    const decimal = this.#options.decimal ?? known ?? decimalOf(cells) ??
      this.#decimalFor(column, cells);
    return () => decimal;
  }

  /** Chooses the separator of a column that does not show it, as with 1,234, by the other columns. */
  #decimalFor(column: string, cells: readonly string[]): Decimal {
    const row = cells.findIndex((cell) =>
      /[.,]/.test(cell) && Math.abs(readNumber(cell, ".") - readNumber(cell, ",")) > 0
    );
    if (row < 0) return ".";
    const decimal = decimalOf(this.#rows.flat());
    if (decimal !== undefined) return decimal;
    if (this.#options.delimiter === "," && cells[row]!.includes(".")) return ".";
    const reason = `"${cells[row]}" in column "${column}" may have a decimal or a thousands ` +
      'separator. Name the decimal one with --decimal, or the option "decimal"';
    throw tableError(this.name, reason, { line: this.lines[row]!, column });
  }
}
