// The syntax of CSV (RFC 4180). As in spreadsheets, a quote within an unquoted field is an ordinary
// character. Unlike the forgiving reader of `cloud/ml`, this one streams, tells NULL from an empty
// string, and takes COPY's options for quotes and escapes.
import { badFile, MAX_RECORD_LENGTH } from "./lines.ts";

export interface Dialect {
  filename: string;
  delimiter: string;
  quote: string;
  escape: string;
  null: string;
}

export interface CsvRecord {
  /** The number of its first line. */
  line: number;
  cells: (string | null)[];
  /** The indexes of the cells that are in quotes. */
  quoted: number[];
}

export class CsvReader {
  #text = "";
  #at = 0;
  #line = 0;

  constructor(readonly lines: Iterator<string>, readonly dialect: Dialect) {}

  /** The records after the first `skip` lines. */
  *records(skip: number): Generator<CsvRecord> {
    while (this.#nextLine()) {
      if (this.#line <= skip) continue;
      const record: CsvRecord = { line: this.#line, cells: [], quoted: [] };
      do record.cells.push(this.#cell(record)); while (
        this.#text[this.#at++] === this.dialect.delimiter
      );
      yield record;
    }
  }

  #nextLine(): boolean {
    const { done, value } = this.lines.next();
    this.#text = value;
    this.#at = 0;
    this.#line++;
    return !done;
  }

  #cell(record: CsvRecord): string | null {
    const { quote, filename } = this.dialect;
    const start = this.#at;
    const plain = this.#unquoted();
    if (plain.trimStart()[0] !== quote) return plain === this.dialect.null ? null : plain;
    this.#at = start + plain.indexOf(quote) + 1;
    record.quoted.push(record.cells.length);
    const quoted = this.#quoted();
    if (this.#unquoted().trim() === "") return quoted;
    throw badFile(
      filename,
      this.#line,
      "has text after a closing quote",
      "Double the quotes within a field, or add the option escape.",
    );
  }

  #unquoted(): string {
    const text = this.#text, start = this.#at;
    let end = text.indexOf(this.dialect.delimiter, start);
    if (end < 0) {
      for (end = text.length; text[end - 1] === "\n" || text[end - 1] === "\r";) end--;
    }
    return text.slice(start, this.#at = end);
  }

  #quoted(): string {
    const { quote, escape, filename } = this.dialect;
    const line = this.#line;
    let cell = "";
    do {
      const text = this.#text;
      for (let at = this.#at; at < text.length; at++) {
        const isEscape = text[at] === escape && (text[at + 1] === quote || text[at + 1] === escape);
        if (!isEscape && text[at] !== quote) continue;
        cell += text.slice(this.#at, at);
        this.#at = ++at;
        if (!isEscape) return cell;
      }
      cell += text.slice(this.#at);
    } while (cell.length <= MAX_RECORD_LENGTH && this.#nextLine());
    throw badFile(filename, line, "has an unterminated quoted field");
  }
}
