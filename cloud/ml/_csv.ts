/** Tidy records of delimited text, with their lines, and the choice of the delimiter. */
import { parse, stringify } from "@std/csv";
import { MlError, type MlErrorPlace } from "./errors.ts";

/** A record that is not empty. Cells are trimmed. */
export interface CsvRecord {
  readonly cells: string[];
  readonly line: number;
}

export const DELIMITERS = ["\t", ";", ",", "|"] as const;
/** The number of records from which the layout is inferred. */
export const SAMPLE_RECORDS = 200;
/** The number of lines in which those records are looked for. */
const SAMPLE_LINES = 2_000;

export function tableError(name: string, reason: string, place: MlErrorPlace = {}): MlError {
  const at = place.line === undefined ? "" : `, line ${place.line}`;
  return new MlError("invalid_data", `Cannot use ${name}${at}: ${reason}`, place);
}

/**
 * Removes the blanks around quoted cells, which the parser would take for a part of them. The pattern
 * matches every quoted cell whole, so that it never begins inside one.
 */
function withoutPadding(text: string, delimiter: string): string {
  const edge = `${RegExp.escape(delimiter)}|\\n`;
  const blanks = delimiter === "\t" ? " *" : "[ \\t]*";
  const cell = `(?<=^|${edge})${blanks}(?<quoted>"[^"]*(?:""[^"]*)*")${blanks}(?=${edge}|$)`;
  return text.replace(new RegExp(cell, "g"), "$<quoted>");
}

/** Spreadsheets protect leading zeros as ="007". */
function tidy(cell: string): string {
  return cell.trim().replace(/^="(.*)"$/, "$1");
}

/** A stray quote makes one cell of the lines that follow it, so such a cell must be written as RFC 4180 says. */
function hasStrayQuote(record: string, cells: readonly string[]): boolean {
  return cells.some((cell) =>
    cell.includes("\n") && !record.includes(stringify([[cell]]).trimEnd())
  );
}

/**
 * Splits text whose lines end in LF.
 *
 * @param name For errors. Without it, broken quotes pass.
 */
export function recordsOf(text: string, delimiter: string, name?: string): CsvRecord[] {
  const unpadded = withoutPadding(text, delimiter);
  const lines = unpadded.split("\n");
  const records: CsvRecord[] = [];
  let at = 0;

  // With `lazyQuotes`, a cell may be `5" nail`.
  for (const written of parse(unpadded, { separator: delimiter, lazyQuotes: true })) {
    // The parser skips empty lines.
    while (lines[at] === "") at++;
    const line = at + 1;
    at += written.join("").split("\n").length;
    if (name !== undefined && hasStrayQuote(lines.slice(line - 1, at).join("\n"), written)) {
      throw tableError(name, "a quote is never closed, or text follows a closing quote", { line });
    }

    const cells = written.map(tidy);
    if (cells.some((cell) => cell !== "")) records.push({ cells, line });
  }
  return records;
}

/** Returns the most frequent number of cells, and how many records have it. */
export function usualWidth(records: readonly CsvRecord[]): [width: number, count: number] {
  const counts = new Map<number, number>();
  for (const { cells } of records) counts.set(cells.length, (counts.get(cells.length) ?? 0) + 1);
  return [...counts].sort((a, b) => b[1] - a[1] || b[0] - a[0])[0] ?? [0, 0];
}

/** Returns the delimiter that gives the most records the same number of cells. */
export function findDelimiter(text: string): string {
  // A single column may have decimal commas.
  let best = /^.*,/.test(text.trimStart()) ? "," : ";", mostRecords = 0;
  const start = text.split("\n", SAMPLE_LINES).join("\n");
  for (const delimiter of DELIMITERS) {
    const sample = recordsOf(start, delimiter).slice(0, SAMPLE_RECORDS);
    const [width, count] = usualWidth(sample);
    // Decimal commas split the rows evenly too, but not the header.
    const header = sample.find(({ cells }) => cells.length === width);
    const isNamed = header?.cells.some((cell) => /\p{L}/u.test(cell));
    if (width > 1 && isNamed && count > mostRecords) [best, mostRecords] = [delimiter, count];
  }
  return best;
}
