// The text and CSV formats of COPY.
import { isOn } from "../../state/settings.ts";
import { SqlError, unsupported } from "../../sql_error.ts";
import { unescapeCopyText } from "../../syntax/lexer.ts";
import { needsVersion } from "../../versions.ts";
import { encodingName } from "../../types/encodings.ts";

type Direction = "FROM" | "TO";
type Fields = (string | null)[];

const OPTIONS = [
  "format",
  "delimiter",
  "null",
  "header",
  "quote",
  "escape",
  "freeze",
  "encoding",
  "force_quote",
  "force_null",
  "force_not_null",
];
/** The versions that have added further options. */
const LATER_OPTIONS = new Map(
  Object.entries({ default: 16, on_error: 17, log_verbosity: 17, reject_limit: 18 }),
);
const LETTERS = "bfnrtv";
const CONTROLS = "\b\f\n\r\t\v";
const END_MARKER = /\\\.\r?(?:\n|$)/y;

/** For each column, whether one of the FORCE options names it. */
function forcedColumns(
  options: ReadonlyMap<string, string>,
  option: string,
  columns: readonly string[],
  direction: Direction,
): boolean[] {
  if (!options.has(option)) return [];
  const words = `COPY ${option.replaceAll("_", " ")}`;
  const only = option === "force_quote" ? "TO" : "FROM";
  if (options.get("format") !== "csv") {
    throw new SqlError("0A000", `${words} available only in CSV mode`);
  }
  if (direction !== only) throw new SqlError("0A000", `${words} only available using COPY ${only}`);
  const given = JSON.parse(options.get(option)!);
  const names: readonly string[] = given === true ? columns : given;
  const stray = names.find((name) => !columns.includes(name));
  if (stray) {
    throw new SqlError("42P10", `${option.toUpperCase()} column "${stray}" not referenced by COPY`);
  }
  return columns.map((name) => names.includes(name));
}

function choiceOf(options: ReadonlyMap<string, string>, name: string, choices: string[]): string {
  const value = options.get(name) ?? choices[0]!;
  if (choices.includes(value.toLowerCase())) return value.toLowerCase();
  throw new SqlError("22023", `COPY ${name.toUpperCase()} "${value}" not recognized`);
}

function encodingOption(options: ReadonlyMap<string, string>): string | undefined {
  const written = options.get("encoding");
  if (written === undefined) return undefined;

  const name = encodingName(written);
  if (name) return name;
  throw new SqlError("22023", 'argument to option "encoding" must be a valid encoding name');
}

/** The number of rows with malformed values that may be skipped. */
function rejectLimitOf(options: ReadonlyMap<string, string>): number {
  const ignores = choiceOf(options, "on_error", ["stop", "ignore"]) === "ignore";
  const limit = options.get("reject_limit");
  if (limit === undefined) return ignores ? Infinity : 0;
  if (!ignores) {
    throw new SqlError("22023", "COPY REJECT_LIMIT requires ON_ERROR to be set to IGNORE");
  }
  if (Number(limit) > 0) return Number(limit);
  throw new SqlError("22023", `REJECT_LIMIT (${limit}) must be greater than zero`);
}

const LINE_END = "newline or carriage return";
const PART_OF_ESCAPE = /[\\.a-z\d]/;

const ESCAPE_OR_RETURN = /[\\\r]/g;

/** Where the next backslash or carriage return is, or else the end of the data. */
function endOfPlainText(data: string, start: number): number {
  ESCAPE_OR_RETURN.lastIndex = start;
  return ESCAPE_OR_RETURN.test(data) ? ESCAPE_OR_RETURN.lastIndex - 1 : data.length;
}

export class CopyFormat {
  readonly rejectLimit: number;
  readonly verbosity: string;
  /** The name of the encoding of the data, unless it is the client's. */
  readonly encoding: string | undefined;
  readonly #default: string | undefined;
  /** Where the latest record was read. */
  readonly #record = { data: "", start: 0, end: 0 };
  readonly header: boolean;
  readonly binary: boolean;
  readonly #csv: boolean;
  readonly #delimiter: string;
  readonly #null: string;
  readonly #quote: string;
  readonly #escape: string;
  readonly #matchesHeader: boolean;
  readonly #forceQuote: boolean[];
  readonly #forceNull: boolean[];
  readonly #forceNotNull: boolean[];

  constructor(
    options: ReadonlyMap<string, string>,
    readonly columns: readonly string[],
    direction: Direction,
    version: number,
  ) {
    for (const name of options.keys()) {
      const since = LATER_OPTIONS.get(name);
      if (!since && !OPTIONS.includes(name)) throw unsupported(`COPY option "${name}"`);
      if (since && since > version) {
        throw needsVersion(new SqlError("42601", `option "${name}" not recognized`), since);
      }
      if (direction === "TO" && (name === "default" || name === "on_error")) {
        throw new SqlError(
          name === "default" ? "0A000" : "22023",
          `COPY ${name.toUpperCase()} cannot be used with COPY TO`,
        );
      }
    }
    this.rejectLimit = rejectLimitOf(options);
    this.verbosity = choiceOf(options, "log_verbosity", ["default", "verbose", "silent"]);
    this.encoding = encodingOption(options);
    this.#default = options.get("default");
    const format = options.get("format") ?? "text";
    if (!["text", "csv", "binary"].includes(format)) {
      throw new SqlError("22023", `COPY format "${format}" not recognized`);
    }
    this.binary = format === "binary";
    const textual = this.binary &&
      [...options.keys()].find((name) => !["format", "freeze", "encoding"].includes(name));
    if (textual) {
      throw new SqlError("42601", `cannot specify ${textual.toUpperCase()} in BINARY mode`);
    }
    const character = (name: string, otherwise: string) => {
      const value = options.get(name) ?? otherwise;
      if (name === "delimiter" && /^[\r\n]$/.test(value)) {
        throw new SqlError("22023", "COPY delimiter cannot be newline or carriage return");
      }
      if (!/^[^\r\n\x80-\uffff]$/.test(value)) {
        throw new SqlError("0A000", `COPY ${name} must be a single one-byte character`);
      }
      if (format === "text" && name !== "delimiter" && options.has(name)) {
        throw new SqlError("0A000", `COPY ${name} available only in CSV mode`);
      }
      return value;
    };
    this.#csv = format === "csv";
    this.#matchesHeader = direction === "FROM" && options.get("header") === "match";
    this.header = this.#matchesHeader || isOn(options.get("header") ?? "off", "header");
    this.#null = options.get("null") ?? (this.#csv ? "" : "\\N");
    if (this.#default === this.#null) {
      throw new SqlError(
        "0A000",
        "NULL specification and DEFAULT specification cannot be the same",
      );
    }
    this.#delimiter = character("delimiter", this.#csv ? "," : "\t");
    this.#quote = character("quote", '"');
    this.#escape = character("escape", this.#quote);
    this.#checkAmbiguity(version);
    this.#forceQuote = forcedColumns(options, "force_quote", columns, direction);
    this.#forceNull = forcedColumns(options, "force_null", columns, direction);
    this.#forceNotNull = forcedColumns(options, "force_not_null", columns, direction);
  }

  /** Gives each special character a single meaning, without which the rows could not be read back. */
  #checkAmbiguity(version: number): void {
    const meanings = new Map([["\r", LINE_END], ["\n", LINE_END]]);
    if (this.#csv) meanings.set(this.#quote, "CSV quote character");

    const isTaken = this.#csv
      ? meanings.has(this.#delimiter)
      : PART_OF_ESCAPE.test(this.#delimiter);
    if (isTaken) {
      throw new SqlError(
        "22023",
        `COPY delimiter ${
          this.#csv ? "and quote must be different" : `cannot be "${this.#delimiter}"`
        }`,
      );
    }
    meanings.set(this.#delimiter, "COPY delimiter");

    for (const character of this.#null) {
      const meaning = meanings.get(character);
      if (meaning === LINE_END) {
        throw new SqlError("22023", `COPY null representation cannot use ${meaning}`);
      }
      if (meaning) {
        throw new SqlError(
          version >= 17 ? "22023" : "0A000",
          `${meaning} must not appear in the NULL specification`,
        );
      }
    }
  }

  checkHeader(names: readonly unknown[]): void {
    const { columns } = this;
    if (!this.#matchesHeader) return;
    if (names.length !== columns.length) {
      throw new SqlError(
        "22P04",
        `wrong number of fields in header line: got ${names.length}, expected ${columns.length}`,
      );
    }
    const i = columns.findIndex((name, i) => name !== names[i]);
    if (i >= 0) {
      throw new SqlError(
        "22P04",
        `column name mismatch in header line field ${i + 1}: got "${names[i]}", expected "${
          columns[i]
        }"`,
      );
    }
  }

  /** One line, with its line feed. */
  write(fields: Fields, forced = this.#forceQuote): string {
    return fields.map((text, i) =>
      text === null ? this.#null : this.#csv ? this.#quoted(text, forced[i]) : this.#escaped(text)
    ).join(this.#delimiter) + "\n";
  }

  /**
   * A field that asks for its column's default is `undefined`. All parts but the last must end in a
   * line feed. A part that has yet to arrive is `undefined`, and is passed on.
   */
  *read(parts: Iterable<string | undefined>): Generator<(string | null | undefined)[] | undefined> {
    let rest = "", triedLength = 0;
    for (const part of parts) {
      if (part === undefined) {
        yield;
        continue;
      }
      rest += part;
      // A long record with line feeds is not read again for each part.
      if (rest.length < 2 * triedLength || !rest.endsWith("\n")) continue;
      const end = yield* this.#readPart(rest, false);
      if (end === undefined) return;
      rest = rest.slice(end);
      triedLength = rest.length;
    }
    yield* this.#readPart(rest, true);
  }

  /** The text of the record that was read last. */
  get latestRecord(): string {
    const { data, start, end } = this.#record;
    return data.slice(start, end);
  }

  #noteRecord(data: string, start: number, end: number): void {
    this.#record.data = data;
    this.#record.start = start;
    this.#record.end = end;
  }

  /**
   * Returns where a record starts that may go on in the next part, or `undefined` at the end
   * marker.
   */
  *#readPart(
    data: string,
    isLast: boolean,
  ): Generator<(string | null | undefined)[], number | undefined> {
    const maySplit = !this.#csv && this.#default === undefined;
    // Up to here, lines are simply split.
    let plainEnd = 0;
    let at = 0;

    while (at < data.length) {
      if (maySplit && plainEnd <= at) plainEnd = endOfPlainText(data, at);
      const lineEnd = plainEnd > at ? data.indexOf("\n", at) : -1;
      if (lineEnd >= 0 && lineEnd < plainEnd) {
        this.#noteRecord(data, at, lineEnd);
        yield this.#split(data, at, lineEnd);
        at = lineEnd + 1;
        continue;
      }

      END_MARKER.lastIndex = at;
      if (END_MARKER.test(data)) return undefined;

      const fields: (string | null | undefined)[] = [];
      const end = this.#readFields(data, at, isLast, fields);
      if (end === undefined) return at;

      this.#noteRecord(data, at, end);
      at = end + (data.startsWith("\r\n", end) ? 2 : 1);
      yield fields;
    }
    return data.length;
  }

  /** Adds a record's fields to `fields`. Returns its end, unless it may go on in the next part. */
  #readFields(
    data: string,
    start: number,
    isLast: boolean,
    fields: (string | null | undefined)[],
  ): number | undefined {
    let at = start;
    while (true) {
      const [text, end] = this.#csv ? this.#readCsv(data, at, isLast) : this.#readText(data, at);
      if (!isLast && end >= data.length) return undefined;

      fields.push(this.#fieldValue(data.slice(at, end), text, fields.length));
      if (data[end] !== this.#delimiter) return end;
      at = end + 1;
    }
  }

  /** `raw` is a field as it is written, and `text` is the same without quotes and escapes. */
  #fieldValue(raw: string, text: string, column: number): string | null | undefined {
    const isNull = raw === this.#null
      ? !this.#forceNotNull[column]
      : text === this.#null && this.#forceNull[column];
    if (isNull) return null;
    return raw === this.#default ? undefined : text;
  }

  /** The fields of a line of text without escapes. */
  #split(data: string, start: number, end: number): Fields {
    // An array that grows from nothing gets room for 17 fields.
    const fields: Fields = new Array(this.columns.length);
    let count = 0;
    // A search in the line alone does not run through the rest of the data.
    const line = data.slice(start, end);
    for (let at = 0; at <= line.length;) {
      const found = line.indexOf(this.#delimiter, at), next = found < 0 ? line.length : found;
      const text = line.slice(at, next);
      fields[count++] = text === this.#null ? null : text;
      at = next + 1;
    }
    return count < fields.length ? fields.slice(0, count) : fields;
  }

  #endsField(character: string | undefined): boolean {
    return character === undefined || character === this.#delimiter || character === "\n" ||
      character === "\r";
  }

  #readText(data: string, start: number): [string, number] {
    let end = start;
    while (!this.#endsField(data[end])) end += data[end] === "\\" ? 2 : 1;
    const field = data.slice(start, end);
    return [field.includes("\\") ? unescapeCopyText(field) : field, end];
  }

  #readCsv(data: string, at: number, isLast: boolean): [string, number] {
    const start = at;
    while (!this.#endsField(data[at]) && data[at] !== this.#quote) at++;
    let text = data.slice(start, at);
    for (let isQuoted = false; isQuoted || !this.#endsField(data[at]); at++) {
      if (at >= data.length && !isLast) break;
      if (at >= data.length) throw new SqlError("22P04", "unterminated CSV quoted field");
      if (
        isQuoted && data[at] === this.#escape &&
        (data[at + 1] === this.#quote || data[at + 1] === this.#escape)
      ) text += data[++at];
      else if (data[at] === this.#quote) isQuoted = !isQuoted;
      else text += data[at];
    }
    return [text, at];
  }

  #escaped(text: string): string {
    const escaped = text.replace(
      /[\\\b\f\n\r\t\v]/g,
      (found) => `\\${LETTERS[CONTROLS.indexOf(found)] ?? found}`,
    );
    // floor-ignore: it escapes COPY's delimiter
    return escaped.replaceAll(this.#delimiter, "\\$&");
  }

  #quoted(text: string, isForced = false): string {
    const characters = [...text];
    if (
      !isForced && text !== this.#null && (text !== "\\." || this.columns.length > 1) &&
      !characters.some((one) => one === this.#quote || this.#endsField(one))
    ) return text;
    return this.#quote +
      characters.map((one) =>
        one === this.#quote || one === this.#escape ? this.#escape + one : one
      ).join("") + this.#quote;
  }
}
