/**
 * Records of delimited text (RFC 4180, with any line end), and the choice of the delimiter.
 *
 * The SQL engine has its own reader, which streams a file and keeps cells exact. This one tidies
 * cells, and reads on past broken quotes while it tries each delimiter.
 */
import { MlError, type MlErrorPlace } from "./errors.ts";

/** A record that is not empty. Cells are trimmed. */
export interface CsvRecord {
  readonly cells: string[];
  readonly line: number;
}

export const DELIMITERS = ["\t", ";", ",", "|"] as const;
/** The number of records from which the layout is inferred. */
export const SAMPLE_RECORDS = 200;

export function tableError(name: string, reason: string, place: MlErrorPlace = {}): MlError {
  const at = place.line === undefined ? "" : `, line ${place.line}`;
  return new MlError("invalid_data", `Cannot use ${name}${at}: ${reason}`, place);
}

/** Splits text whose lines end in LF. `name` is for errors; without it, an unclosed quote ends the records. */
export function* recordsOf(text: string, delimiter: string, name?: string): Generator<CsvRecord> {
  for (let at = 0, line = 1; at < text.length; line++) {
    const record: CsvRecord = { cells: [], line };
    do {
      while (text[at] === " ") at++;
      let quoted = "";
      const isQuoted = text[at] === '"';
      while (text[at] === '"') {
        const close = text.indexOf('"', at + 1);
        if (close < 0 && name === undefined) return;
        if (close < 0) throw tableError(name!, "a quote is never closed", { line });
        quoted += text.slice(at + 1, text[close + 1] === '"' ? close + 1 : close);
        at = close + 1;
      }
      const start = at;
      while (at < text.length && text[at] !== delimiter && text[at] !== "\n") at++;
      const rest = text.slice(start, at);
      if (isQuoted && name !== undefined && rest.trim() !== "") {
        throw tableError(name, "text follows a closing quote; a quote may be missing", { line });
      }
      if (isQuoted) line += quoted.split("\n").length - 1;
      // Spreadsheets protect leading zeros as ="007".
      record.cells.push((quoted + rest).trim().replace(/^="(.*)"$/, "$1"));
    } while (text[at++] === delimiter);
    if (record.cells.some((cell) => cell !== "")) yield record;
  }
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
  for (const delimiter of DELIMITERS) {
    const sample: CsvRecord[] = [];
    for (const record of recordsOf(text, delimiter)) {
      if (sample.push(record) === SAMPLE_RECORDS) break;
    }
    const [width, count] = usualWidth(sample);
    // Decimal commas split the rows evenly too, but not the header.
    const header = sample.find(({ cells }) => cells.length === width);
    const isNamed = header?.cells.some((cell) => /\p{L}/u.test(cell));
    if (width > 1 && isNamed && count > mostRecords) [best, mostRecords] = [delimiter, count];
  }
  return best;
}
