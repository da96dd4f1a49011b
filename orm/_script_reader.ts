/** Sorts the lines of a SQL shell's input into statements, the data of `COPY`, and commands. */
import { END_OF_DATA, splitStatements } from "./_statements.ts";

/** Comments, and the lines with which pg_dump guards psql's own commands. */
const SKIPPED_LINE = /^\s*(?:--|\\(?:un)?restrict )/;

/** Something for a shell to do. */
export type ScriptStep =
  /** A line for the shell itself, without the space around it. */
  | { readonly kind: "command"; readonly text: string }
  | { readonly kind: "statement"; readonly text: string }
  /** A `COPY … FROM stdin`. Steps of `data` follow, and then one `endOfData`. */
  | { readonly kind: "copy"; readonly text: string }
  | { readonly kind: "data"; readonly text: string }
  | { readonly kind: "endOfData" }
  /** A statement has passed `maxCharacters`, and its text so far was dropped. */
  | { readonly kind: "tooLong" };

/** The options of a {@linkcode ScriptReader}. */
export interface ScriptReaderOptions {
  /** The name of the SQL dialect. */
  readonly dialect: string;
  /** Matches a line that is a command of the shell, unless it is part of a statement. */
  readonly commands: RegExp;
  /** How much text may wait for its semicolon. */
  readonly maxCharacters: number;
}

/** Reads a script as its lines arrive, and keeps the statement that has not ended yet. */
export class ScriptReader {
  readonly #options: ScriptReaderOptions;
  #unfinished = "";
  #isInData = false;

  constructor(options: ScriptReaderOptions) {
    this.#options = options;
  }

  /** The text of a statement that has begun and not ended. */
  get unfinished(): string {
    return this.#unfinished;
  }

  /** Whether the next line continues a statement or the data of a `COPY`. */
  get pending(): boolean {
    return this.#isInData || this.#unfinished.trim() !== "";
  }

  /** Yields the steps that some lines complete. A caller that stops leaves the rest unread. */
  *read(lines: string): Generator<ScriptStep> {
    for (const line of lines.split(/(?<=\n)/)) {
      if (this.#isInData) {
        this.#isInData = !END_OF_DATA.test(line);
        yield this.#isInData ? { kind: "data", text: line } : { kind: "endOfData" };
      } else if (!this.pending && SKIPPED_LINE.test(line)) {
        continue;
      } else if (!this.pending && this.#options.commands.test(line)) {
        yield { kind: "command", text: line.trim() };
      } else {
        yield* this.#readSql(line);
      }
    }
  }

  /** Drops what was begun and not ended. */
  forget(): void {
    this.#unfinished = "";
    this.#isInData = false;
  }

  *#readSql(line: string): Generator<ScriptStep> {
    this.#unfinished += line;
    if (this.#unfinished.length > this.#options.maxCharacters) {
      this.forget();
      yield { kind: "tooLong" };
      return;
    }

    // Only a semicolon can end a statement, so a long statement is not read again at each line.
    if (!line.includes(";")) return;
    const { statements, rest } = splitStatements(this.#unfinished, this.#options.dialect);
    this.#unfinished = rest;

    for (const { text, data } of statements) {
      this.#isInData = data !== undefined;
      yield { kind: this.#isInData ? "copy" : "statement", text };
    }
  }
}
