/**
 * Splits Lua into tokens, one at a time. Source and texts are byte strings.
 *
 * Written by hand rather than as a table for the toolkit's lexer: a long bracket ends at the one that has as many
 * equals signs, which no regular pattern says.
 */
import { parseNumber } from "./_number.ts";

const KEYWORDS = new Set(
  ("and break do else elseif end false for function if in local nil not or repeat return then true until while")
    .split(" "),
);
const ESCAPES: Record<string, string> = {
  a: "\x07",
  b: "\b",
  f: "\f",
  n: "\n",
  r: "\r",
  t: "\t",
  v: "\v",
};

const isDigit = (code: number): boolean => code >= 48 && code <= 57;
const isWord = (code: number): boolean =>
  (code >= 97 && code <= 122) || (code >= 65 && code <= 90) || isDigit(code) || code === 95;

/** A syntax error; the message is complete. */
export class LuaSyntaxFault extends Error {
  /**
   * @param message The complete message.
   * @param incomplete Whether more text could complete the program.
   * @param isFinal Whether it is wrong whatever follows.
   */
  constructor(message: string, readonly incomplete: boolean, readonly isFinal = false) {
    super(message);
  }
}

/** The current token of a text, and the one after it. */
export class Lexer {
  /** Kind of the current token: its text for keywords and symbols. */
  kind = "";
  /** Text of a name or a string. */
  text = "";
  /** Value of a number. */
  value = 0;
  /** Line of the current token. */
  line = 1;
  /** Line of the token before. */
  previousLine = 1;
  #at = 0;
  #start = 0;
  #next:
    | { kind: string; text: string; value: number; line: number; start: number; at: number }
    | undefined;
  /** Line of the place that was read last. */
  #readLine = 1;

  /**
   * @param source The program.
   * @param name Its name in errors.
   */
  constructor(readonly source: string, readonly name: string) {
    // The first line of a script may say which program runs it.
    if (source.startsWith("#")) {
      const end = source.search(/[\r\n]/);
      this.#at = end < 0 ? source.length : end;
    }
  }

  /** Offset of the current token. */
  get start(): number {
    return this.#start;
  }

  /** Goes to the next token. */
  advance(): void {
    this.previousLine = this.line;
    const next = this.#next;
    if (next !== undefined) {
      this.#next = undefined;
      this.kind = next.kind;
      this.text = next.text;
      this.value = next.value;
      this.line = next.line;
      this.#start = next.start;
      return;
    }
    this.kind = this.#read();
    this.line = this.#readLine;
  }

  /** Kind of the token after the current one. */
  peek(): string {
    if (this.#next === undefined) {
      const { kind, text, value, line } = this;
      const start = this.#start;
      const nextKind = this.#read();
      this.#next = {
        kind: nextKind,
        text: this.text,
        value: this.value,
        line: this.#readLine,
        start: this.#start,
        at: this.#at,
      };
      this.kind = kind;
      this.text = text;
      this.value = value;
      this.line = line;
      this.#start = start;
    }
    return this.#next.kind;
  }

  /** Fails at the current token. */
  error(message: string): never {
    this.#fail(`${message} near '${this.#shown()}'`, this.line, this.kind === "<eof>");
  }

  /** The current token as messages show it: texts without their escapes, up to the first zero byte. */
  #shown(): string {
    const { source, kind } = this;
    if (kind === "<eof>") return kind;
    const first = source[this.#start]!;
    const isQuoted = kind === "string" && first !== "[";
    const end = this.#next === undefined ? this.#at : this.#endOfCurrent();
    const text = isQuoted ? first + this.text + first : source.slice(this.#start, end);
    return text.split("\0")[0]!;
  }

  #endOfCurrent(): number {
    const { source } = this;
    let end = this.#start;
    if (!isWord(source.charCodeAt(end))) return end + this.kind.length;
    while (isWord(source.charCodeAt(end))) end++;
    return end;
  }

  /** Fails with a message that names no token. */
  errorAt(message: string, line: number): never {
    this.#fail(message, line, false);
  }

  #fail(message: string, line: number, incomplete: boolean): never {
    throw new LuaSyntaxFault(
      `${this.name}:${line}: ${message}`,
      incomplete,
      this.#at < this.source.length,
    );
  }

  #near(message: string, incomplete = false): never {
    const shown = incomplete ? "<eof>" : this.source.slice(this.#start, this.#at);
    this.#fail(`${message} near '${shown}'`, this.#readLine, incomplete);
  }

  /** Passes a line break of one or two characters. */
  #lineBreak(): void {
    const { source } = this;
    const code = source.charCodeAt(this.#at++);
    const other = source.charCodeAt(this.#at);
    if ((other === 10 || other === 13) && other !== code) this.#at++;
    this.#readLine++;
  }

  #read(): string {
    const { source } = this;
    for (;;) {
      const at = this.#start = this.#at;
      const code = source.charCodeAt(at);
      if (Number.isNaN(code)) return "<eof>";
      if (code === 10 || code === 13) this.#lineBreak();
      else if (code === 32 || (code >= 9 && code <= 12)) this.#at++;
      else if (code === 45 && source.charCodeAt(at + 1) === 45) this.#comment();
      else if (isDigit(code) || (code === 46 && isDigit(source.charCodeAt(at + 1)))) {
        return this.#number();
      } else if (isWord(code)) {
        let end = at + 1;
        while (isWord(source.charCodeAt(end))) end++;
        this.#at = end;
        this.text = source.slice(at, end);
        return KEYWORDS.has(this.text) ? this.text : "name";
      } else if (code === 34 || code === 39) return this.#string(code);
      else if (code === 91) {
        const level = this.#bracketLevel();
        if (level >= 0) {
          this.text = this.#long(level, "string");
          return "string";
        }
        if (level < -1) this.#near("invalid long string delimiter");
        this.#at++;
        return "[";
      } else return this.#symbol();
    }
  }

  #symbol(): string {
    const { source } = this;
    for (const symbol of ["...", "..", "==", "~=", "<=", ">="]) {
      if (source.startsWith(symbol, this.#at)) {
        this.#at += symbol.length;
        return symbol;
      }
    }
    return source[this.#at++]!;
  }

  #comment(): void {
    this.#at += 2;
    if (this.source.charCodeAt(this.#at) === 91) {
      const level = this.#bracketLevel();
      if (level >= 0) {
        this.#long(level, "comment");
        return;
      }
    }
    const { source } = this;
    while (this.#at < source.length && !/[\r\n]/.test(source[this.#at]!)) this.#at++;
  }

  /** Equals signs of a long bracket that opens here; below 0 when there is none. */
  #bracketLevel(): number {
    const { source } = this;
    let end = this.#at + 1;
    while (source.charCodeAt(end) === 61) end++;
    const level = end - this.#at - 1;
    if (source.charCodeAt(end) === 91) return level;
    return -level - 1;
  }

  #long(level: number, what: string): string {
    const { source } = this;
    const close = `]${"=".repeat(level)}]`;
    this.#at += level + 2;
    if (/[\r\n]/.test(source[this.#at] ?? "")) this.#lineBreak();
    const end = source.indexOf(close, this.#at);
    if (end < 0) {
      this.#at = source.length;
      this.#near(`unfinished long ${what}`, true);
    }
    let text = "";
    while (this.#at < end) {
      let stop = this.#at;
      while (stop < end && source.charCodeAt(stop) !== 10 && source.charCodeAt(stop) !== 13) stop++;
      text += source.slice(this.#at, stop);
      this.#at = stop;
      if (stop < end) {
        this.#lineBreak();
        text += "\n";
      }
    }
    this.#at = end + close.length;
    return text;
  }

  #string(quote: number): string {
    const { source } = this;
    let text = "";
    let from = ++this.#at;
    for (;;) {
      const code = source.charCodeAt(this.#at);
      if (code === quote) break;
      if (Number.isNaN(code)) this.#near("unfinished string", true);
      if (code === 10 || code === 13) this.#near("unfinished string");
      if (code !== 92) {
        this.#at++;
        continue;
      }
      text += source.slice(from, this.#at);
      text += this.#escape();
      from = this.#at;
    }
    this.text = text + source.slice(from, this.#at++);
    return "string";
  }

  #escape(): string {
    const { source } = this;
    const char = source[++this.#at];
    if (char === undefined) this.#near("unfinished string", true);
    if (char === "\n" || char === "\r") {
      this.#lineBreak();
      return "\n";
    }
    if (!isDigit(char.charCodeAt(0))) {
      this.#at++;
      return ESCAPES[char] ?? char;
    }
    let value = 0;
    for (let i = 0; i < 3 && isDigit(source.charCodeAt(this.#at)); i++) {
      value = value * 10 + source.charCodeAt(this.#at++) - 48;
    }
    if (value > 255) this.#near("escape sequence too large");
    return String.fromCharCode(value);
  }

  #number(): string {
    const { source } = this;
    let end = this.#at;
    while (isDigit(source.charCodeAt(end)) || source[end] === ".") end++;
    if (source[end] === "e" || source[end] === "E") {
      end++;
      if (source[end] === "+" || source[end] === "-") end++;
    }
    while (isWord(source.charCodeAt(end))) end++;
    this.#at = end;
    const value = parseNumber(source.slice(this.#start, end));
    if (value === undefined) this.#near("malformed number");
    this.value = value;
    return "number";
  }
}
