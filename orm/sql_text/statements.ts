/** Quoted parts, comments, words and single characters. What is not closed reaches to the end. */
const COMMON = /'[^']*'?|"[^"]*"?|--[^\r\n]*|[\p{L}\p{N}_][\p{L}\p{N}_$]*|\S/u.source;
const SQLITE = /`[^`]*`?|\[[^\]]*\]?|\/\*[^]*?(?:\*\/|$)/.source;
const POSTGRES =
  /[eE]'[^'\\]*(?:(?:\\[^]|'')[^'\\]*)*'?|(\$(?:[\p{L}_][\p{L}\p{N}_]*)?\$)[^]*?(?:\1|$)|\/\*|\\(?:un)?restrict .*/u
    .source;

/** Returns a new global pattern for the tokens of a dialect. */
export function tokenPattern(dialect: string): RegExp {
  return new RegExp(`${dialect === "postgres" ? POSTGRES : SQLITE}|${COMMON}`, "gu");
}

/** The end of a comment of PostgreSQL's, where they nest; -1 if it is still open. */
export function commentEnd(text: string, from: number): number {
  const marks = /\/\*|\*\//g;
  marks.lastIndex = from;
  for (let depth = 1, mark; (mark = marks.exec(text)) !== null;) {
    depth += mark[0] === "/*" ? 1 : -1;
    if (depth === 0) return marks.lastIndex;
  }
  return -1;
}

/** Follows the tokens of one statement to tell the semicolon that ends it from those within it. */
export class Nesting {
  readonly #isPostgres: boolean;
  #head = "";
  #last = "";
  #blocks = 0;
  #parentheses = 0;
  /** Whether lines of data follow the statement. */
  hasData = false;

  constructor(isPostgres: boolean) {
    this.#isPostgres = isPostgres;
  }

  /** Takes a token in capitals; returns whether it ends the statement. */
  take(word: string): boolean {
    const pair = `${this.#last} ${word}`;
    this.#last = word;
    if (this.#head.length < 40) this.#head += `${word} `;
    if (!this.#isPostgres) {
      if (/^CREATE (?:TEMP |TEMPORARY )?TRIGGER $/.test(this.#head)) this.#blocks = 1;
    } else if (word === "(") this.#parentheses++;
    else if (word === ")") this.#parentheses--;
    else if (pair === "BEGIN ATOMIC") this.#blocks = 1;
    else if (pair === "FROM STDIN") this.hasData = this.#head.startsWith("COPY ");
    // The END of a CASE never follows a semicolon.
    if (pair === "; END" || pair === "ATOMIC END") this.#blocks = 0;
    return word === ";" && this.#blocks === 0 && this.#parentheses <= 0;
  }
}

/** A complete statement of a script. */
export interface ScriptStatement {
  /** Its text, without the comments before it. */
  readonly text: string;
  /** The lines that follow `COPY … FROM stdin`; the last ones may lack their end mark. */
  readonly data?: string;
}

/** The line that ends the data of a COPY. */
const END_OF_DATA = /^\\\.\r?$/m;

/** Splits a script of the named dialect after each complete statement; `rest` has no end yet. */
export function splitStatements(
  script: string,
  dialect: string,
): { statements: ScriptStatement[]; rest: string } {
  const isPostgres = dialect === "postgres";
  const tokens = tokenPattern(dialect);
  const statements: ScriptStatement[] = [];
  let start: number | undefined;
  let nesting = new Nesting(isPostgres);
  for (let match; (match = tokens.exec(script)) !== null;) {
    const [token] = match;
    if (token.startsWith("/*")) {
      const end = isPostgres
        ? commentEnd(script, tokens.lastIndex)
        : token.endsWith("*/")
        ? tokens.lastIndex
        : -1;
      if (end < 0) return { statements, rest: script.slice(start ?? match.index) };
      tokens.lastIndex = end;
      continue;
    }
    if (/^(?:--|\\\w)/.test(token) || (token === ";" && start === undefined)) continue;
    start ??= match.index;
    if (!nesting.take(token.slice(0, 16).toUpperCase())) continue;
    const text = script.slice(start, tokens.lastIndex);
    if (nesting.hasData) {
      const from = script.indexOf("\n", tokens.lastIndex) + 1 || script.length;
      const data = script.slice(from).split(END_OF_DATA, 1)[0]!;
      tokens.lastIndex = from + data.length + 2;
      statements.push({ text, data });
    } else statements.push({ text });
    start = undefined;
    nesting = new Nesting(isPostgres);
  }
  return { statements, rest: start === undefined ? "" : script.slice(start) };
}

/** All statements of a script; the last one needs no semicolon. */
export function statementsIn(script: string, dialect: string): ScriptStatement[] {
  const { statements, rest } = splitStatements(script, dialect);
  return rest === "" ? statements : [...statements, { text: rest }];
}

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

/** Sorts a shell's input, as its lines arrive, into statements, data of `COPY`, and commands. */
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

  /** Discards an unfinished statement. */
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
