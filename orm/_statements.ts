import type { DriverConnection } from "./driver.ts";

/** Quoted parts, comments, words and single characters. What is not closed reaches to the end. */
const COMMON = /'[^']*'?|"[^"]*"?|--[^\n]*|[\p{L}\p{N}_][\p{L}\p{N}_$]*|\S/u.source;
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
export const END_OF_DATA = /^\\\.\r?$/m;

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

/** Runs one statement of a script, with its data. */
export async function runStatement(
  connection: DriverConnection,
  { text, data }: ScriptStatement,
): Promise<void> {
  const copy = data === undefined ? undefined : connection.copyIn?.(text);
  if (copy === undefined) return await connection.script(text);
  await ReadableStream.from([data!]).pipeTo(copy.writable);
}
