// CSV files as tables: the delimiter and the header are found, and columns are matched by name.
import { SqlError } from "../sql_error.ts";
import { isOn } from "../state/settings.ts";
import { ColumnGuess, inferReading } from "./column_guess.ts";
import { findName, GUESSED_LENGTH, holds, misfit, requireName, sampleOf } from "./columns.ts";
import { CsvReader, type CsvRecord } from "./csv_records.ts";
import { badFile, linesOf } from "./lines.ts";
import { type FileFormat, forcedFields, type Request, type Scan } from "./source.ts";
import { parseWritten, typeOfWritten } from "./written_values.ts";

/** The comma is last because it also occurs in numbers and in prose. */
const DELIMITERS = ["\t", ";", "|", ","];
/** The number of lines in which the delimiter and the header are looked for. */
const HEAD_LINES = 50;

/** The delimiter that occurs equally often in the most lines. */
function findDelimiter(lines: string[]): string {
  if (lines.some((line) => line.includes(",")) && hasDecimalCommas(lines)) return ";";

  const unquoted = lines.join("").replace(/"[^"]*"/g, "").split(/[\r\n]+/).filter(Boolean);
  const scores = DELIMITERS.map((delimiter) => {
    const counts = unquoted.map((line) => line.split(delimiter).length);
    return Math.max(
      0,
      ...counts.map((count) => count > 1 ? counts.filter((one) => one === count).length : 0),
    );
  });
  const best = Math.max(...scores);
  return best * 2 > unquoted.length ? DELIMITERS[scores.indexOf(best)]! : ",";
}

function isFilled(cell: string | null): boolean {
  return Boolean(cell?.trim());
}

function namesOf(cells: CsvRecord["cells"]): string[] {
  return cells.map((cell, i) => cell?.trim() || `column${i + 1}`);
}

/** The first record with all declared names, or else the first that is too wide for a title. */
function findHeader(head: CsvRecord[], declared: string[]): CsvRecord | undefined {
  const widths = head.map(({ cells }) => cells.filter(isFilled).length);
  const named = declared.length > 0 &&
    head.find(({ cells }) => declared.every((name) => findName(namesOf(cells), name).length > 0));
  // A header may lack its first name, as that of an index, but a title does not stand at the far right.
  const widest = Math.max(...widths);
  const endsRight = ({ cells }: CsvRecord) => cells.length === widest && isFilled(cells.at(-1)!);
  return named || head.find((record, i) => widths[i]! * 2 > widest || endsRight(record));
}

/** Whether the lines are one column of numbers with a decimal comma, below their header. */
function hasDecimalCommas([header = "", ...rest]: string[]): boolean {
  return !header.includes(",") && rest.length > 0 &&
    rest.every((line) => /^\s*(?:-?[\d.]+(?:,\d+)?)?\s*$/.test(line));
}

class CsvFile {
  readonly options: Request["options"];
  readonly names: string[];
  readonly header: CsvRecord | undefined;
  /** The number of records with nothing but delimiters that were left out so far. */
  emptyRecords = 0;
  readonly #skip: number;

  constructor(readonly request: Pick<Request, "backend" | "options">, declared: string[]) {
    const { options } = request;
    const skip = Number(options.skip ?? 0);
    const lines = sampleOf(linesOf(request), skip + HEAD_LINES).slice(skip);
    const announced = /^"?sep=(.)"?\s*$/.exec(lines[0] ?? "")?.[1];
    this.#skip = skip + (announced ? 1 : 0);
    this.options = { delimiter: announced ?? findDelimiter(lines), ...options };
    const head = sampleOf(this.#all(), HEAD_LINES);
    if (isOn(options.header ?? "on", "header")) {
      this.header = options.skip ? head[0] : findHeader(head, declared);
      if (!this.header) {
        throw badFile(options.filename!, this.#skip + 1, "should be a header, but is empty");
      }
    }
    const unnamed = declared.length > 0 ? declared : head[0]?.cells.map(() => null) ?? [];
    this.names = namesOf(this.header?.cells ?? unnamed);
  }

  *records(): Generator<CsvRecord> {
    const width = this.names.length;
    for (const record of this.#all()) {
      const { line, cells, quoted } = record;
      if (line <= (this.header?.line ?? 0)) continue;
      if (width > 1 && !cells.some(isFilled) && !(quoted.length > 0 && cells.length === width)) {
        if (cells.length > 1) this.emptyRecords++;
        continue;
      }
      if (cells.length < width || cells.findLastIndex(isFilled) >= width) {
        throw badFile(
          this.options.filename!,
          line,
          `should have ${width} fields, but has ${cells.length}`,
        );
      }
      yield record;
    }
  }

  *column(index: number): Generator<string> {
    for (const { cells } of this.records()) yield cells[index] ?? "";
  }

  #all(): Generator<CsvRecord> {
    const { filename = "", delimiter = "", quote = '"', escape = quote } = this.options;
    const dialect = { filename, delimiter, quote, escape, null: this.options.null ?? "" };
    return new CsvReader(linesOf(this.request), dialect).records(this.#skip);
  }
}

function guessColumns(file: CsvFile): ColumnGuess[] {
  const guesses = file.names.map(() => new ColumnGuess(file.options));
  let length = 0;
  for (const { cells } of file.records()) {
    for (const [index, guess] of guesses.entries()) {
      const cell = cells[index] ?? "";
      guess.add(cell);
      length += cell.length + 1;
    }
    if (length > GUESSED_LENGTH) break;
  }
  return guesses;
}

export const csv: FileFormat = {
  extensions: [".csv", ".tsv"],
  options: [
    "encoding",
    "header",
    "skip",
    "delimiter",
    "quote",
    "escape",
    "null",
    "decimal",
    "dateorder",
  ],
  describe(request) {
    const file = new CsvFile(request, []);
    const { header, names, options } = file;
    if (header && header.line > 1 && !options.skip) {
      request.backend.notice("NOTICE", "00000", `taking line ${header.line} as the header`, {
        hint: "Add the option skip '0' if the lines above it are not a title.",
      });
    }

    const guesses = guessColumns(file);
    if (file.emptyRecords > 0) {
      const rows = file.emptyRecords === 1 ? "1 row" : `${file.emptyRecords} rows`;
      request.backend.notice("NOTICE", "00000", `leaving out ${rows} without values`);
    }

    return names.flatMap((name, i) => {
      const plain = guesses[i]!;
      const guess = plain.isUnread && inferReading(file.column(i), options) || plain;
      const type = guess.type();
      const isUnused = header && !isFilled(header.cells[i]!) && type === undefined;
      const option = guess.missingOption();
      if (option) {
        request.backend.notice("NOTICE", "00000", `taking column "${name}" as text`, {
          hint: `Add the option ${option} to read it as ${
            option === "decimal" ? "numbers" : "dates"
          }.`,
        });
      }
      return isUnused ? [] : [[name, type ?? "text"]];
    });
  },
  scan(request): Scan<CsvRecord> {
    const { declared, fields } = request;
    const file = new CsvFile(request, declared.map(({ name }) => name));
    const all = declared.map(({ name }) =>
      requireName(file.names, name, file.options.filename!, declared)
    );
    const indexes = fields.map((field) => all[declared.indexOf(field)]!);
    // Blanks are data, unless the header shows that one follows each delimiter.
    const isSpaced = file.header?.cells.slice(1).every((cell) => cell?.startsWith(" "));
    const text = ({ cells, quoted }: CsvRecord, at: number) =>
      isSpaced && at > 0 && !quoted.includes(at)
        ? cells[at]?.replace(/^ /, "") || null
        : cells[at]!;
    const notNull = forcedFields(request, "force_not_null");
    const nullable = forcedFields(request, "force_null");
    const nullText = file.options.null ?? "";
    const forced = (cell: string | null, i: number) => {
      if (cell === null) return notNull[i] ? nullText : null;
      return nullable[i] && cell === nullText ? null : cell;
    };
    const settled = { ...request, options: file.options };
    const parse = (reading: Request, i: number, cell: string | null) => {
      const guessed = request.guessed[i] ?? "text";
      if (guessed !== "text" && cell && !holds(guessed, typeOfWritten(cell, reading.options))) {
        throw misfit(cell, guessed);
      }
      return parseWritten(reading, fields[i]!, cell);
    };
    // A column is searched for its reading only once a cell needs one, since that reads the file again.
    const inferred: Request[] = [];
    return {
      records: file.records(),
      value(record, i) {
        const cell = forced(text(record, indexes[i]!), i);
        try {
          return parse(inferred[i] ?? settled, i, cell);
        } catch (error) {
          if (!(error instanceof SqlError) || inferred[i]) throw error;
          const guess = inferReading(file.column(indexes[i]!), file.options);
          if (guess === undefined) throw error;
          inferred[i] = { ...request, options: guess.options };
          return parse(inferred[i], i, cell);
        }
      },
      locate: ({ line }) => `line ${line}`,
    };
  },
};
