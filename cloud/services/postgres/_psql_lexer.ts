/** Reads a script as psql does: SQL with variables, and commands that begin with a backslash. */
import {
  commentEnd,
  END_OF_DATA,
  Nesting,
  quote,
  quoteText,
  tokenPattern,
} from "../../../orm/internal.ts";
import { countLineBreaks } from "./_script.ts";

/** `:name`, `:'name'`, `:"name"` and `:{?name}`. */
const VARIABLE = /:(?:(['"]?)([\p{L}\p{N}_]+)\1|\{\?([\p{L}\p{N}_]+)\})/uy;
/** One part of an argument: text in one of three kinds of quotes, or a plain character. */
const ARGUMENT_PART = /'(?:[^'\\\n]|\\.|'')*'|"[^"\n]*"|`[^`\n]*`|[^\s\\]/y;
const ESCAPES: Readonly<Record<string, string>> = { n: "\n", t: "\t", b: "\b", r: "\r", f: "\f" };

/** A statement that is complete, or the name of a backslash command. */
export type Step = { readonly sql: string } | { readonly command: string };

function unescape(quoted: string): string {
  return quoted.slice(1, -1).replace(
    /''|\\(?:x([\da-f]{1,2})|([0-7]{1,3})|(.))/gi,
    (_, hex?: string, octal?: string, other = "'") =>
      hex ?? octal
        ? String.fromCharCode(parseInt(hex ?? octal!, hex ? 16 : 8))
        : ESCAPES[other] ?? other,
  );
}

export class PsqlLexer {
  /** Whether statements are dropped, as in the branch of an `\if` that is not taken. */
  isSkipping = false;
  /** The line on which the latest statement or command begins. */
  line = 1;
  readonly #text: string;
  readonly #variables: ReadonlyMap<string, string>;
  readonly #tokens = tokenPattern("postgres");
  #at = 0;
  #counted = { at: 0, line: 1 };
  /** The statement so far, which a command does not end. */
  #pending = "";
  #pendingLine = 1;
  #nesting = new Nesting(true);

  /** Variables are looked up when they are reached, so the caller may change them between steps. */
  constructor(text: string, variables: ReadonlyMap<string, string>) {
    this.#text = text;
    this.#variables = variables;
  }

  /** Returns nothing at the end. The last statement needs no semicolon. */
  next(): Step | undefined {
    for (;;) {
      const from = this.#tokens.lastIndex = this.#at;
      const match = this.#tokens.exec(this.#text);
      if (match === null) return this.#pending === "" ? undefined : { sql: this.takeStatement() };
      this.#at = this.#tokens.lastIndex;
      if (match[0][0] === "\\" && this.#text[match.index + 1] !== ";") {
        this.#pending &&= `${this.#pending}${this.#text.slice(from, match.index)}`;
        this.#at = match.index + 1;
        this.line = this.#lineAt(match.index);
        return { command: this.#read(/[^\s\\]*/y)! };
      }
      const token = this.#complete(match[0], match.index);
      const isComment = /^(?:--|\/\*)/.test(token);
      if (this.isSkipping || (isComment && this.#pending === "")) continue;
      if (this.#pending === "") this.#pendingLine = this.#lineAt(match.index);
      else this.#pending += this.#text.slice(from, match.index);
      this.#pending += token;
      if (isComment || match[0] === "\\") continue;
      if (this.#nesting.take(token.slice(0, 16).toUpperCase())) {
        return { sql: this.takeStatement() };
      }
    }
  }

  /** Returns the statement so far, and begins the next. */
  takeStatement(): string {
    const sql = this.#pending;
    if (sql !== "") this.line = this.#pendingLine;
    this.#pending = "";
    this.#nesting = new Nesting(true);
    return sql;
  }

  /** Returns the rows that begin on the next line, and the number of that line. */
  takeData(): { data: string; line: number } {
    const from = this.#text.indexOf("\n", this.#at) + 1 || this.#text.length;
    const data = this.#text.slice(from).split(END_OF_DATA, 1)[0]!;
    this.#at = Math.min(from + data.length + "\\.".length, this.#text.length);
    return { data, line: this.#lineAt(from) };
  }

  takeLine(): string {
    return this.#read(/.*/y)!.trim();
  }

  /** Returns the arguments of a command. `runShell` gives the output of what stands in backquotes. */
  async takeArguments(runShell: (command: string) => Promise<string>): Promise<string[]> {
    const args: string[] = [];
    for (;;) {
      this.#read(/[^\S\n]*/y);
      const from = this.#at;
      let argument = "";
      for (let part; (part = await this.#argumentPart(runShell)) !== undefined;) argument += part;
      if (this.#at === from) break;
      args.push(argument);
    }
    // SQL may follow two backslashes.
    this.#read(/\\\\/y);
    return args;
  }

  async #argumentPart(runShell: (command: string) => Promise<string>): Promise<string | undefined> {
    const value = this.#readVariable();
    if (value !== undefined) return value;
    const part = this.#read(ARGUMENT_PART);
    if (part === "'" || part === '"' || part === "`") throw new Error("unterminated quoted string");
    if (part?.[0] === "`") {
      return this.isSkipping ? "" : await runShell(this.#expand(part.slice(1, -1)));
    }
    return part?.[0] === "'" ? unescape(part) : part;
  }

  /** Puts variables into a command for the shell, where `:'name'` has the shell's quotes. */
  #expand(command: string): string {
    return command.replace(new RegExp(VARIABLE, "gu"), (written, mark, name) => {
      const value = mark === '"' ? undefined : this.#variables.get(name);
      if (value === undefined) return written;
      return mark === "'" ? `'${value.replaceAll("'", `'"'"'`)}'` : value;
    });
  }

  /** Returns the text that a token begins: all of a comment or a cast, or a variable's value. */
  #complete(token: string, start: number): string {
    if (token === "\\") return this.#read(/;/y)!;
    if (token === "/*") {
      this.#at = commentEnd(this.#text, this.#at);
      if (this.#at >= 0) return this.#text.slice(start, this.#at);
      this.line = this.#lineAt(start);
      throw new Error("unterminated /* comment");
    }
    if (token !== ":") return token;
    this.#at = start;
    return this.#readVariable() ?? this.#read(/::?/y)!;
  }

  /** A variable that is not set stays as it is written. */
  #readVariable(): string | undefined {
    VARIABLE.lastIndex = this.#at;
    const [written, mark, name, tested] = VARIABLE.exec(this.#text) ?? [];
    if (written === undefined) return undefined;
    const value = tested === undefined
      ? this.#variables.get(name!)
      : String(this.#variables.has(tested)).toUpperCase();
    if (value === undefined) return undefined;
    this.#at += written.length;
    return mark === "'" ? quoteText(value) : mark === '"' ? quote(value) : value;
  }

  #read(sticky: RegExp): string | undefined {
    sticky.lastIndex = this.#at;
    const text = sticky.exec(this.#text)?.[0];
    this.#at += text?.length ?? 0;
    return text;
  }

  #lineAt(at: number): number {
    const line = this.#counted.line + countLineBreaks(this.#text.slice(this.#counted.at, at));
    this.#counted = { at, line };
    return line;
  }
}
