/** Splits a template into its texts and the tokens of its actions. */
import type { Dialect } from "./dialect.ts";

export interface Token {
  kind: "name" | "field" | "variable" | "literal" | "symbol";
  /** For a field its name; otherwise the source. */
  text: string;
  /** The value of a literal. */
  value?: unknown;
  offset: number;
  end: number;
  /** Whether white space came before. */
  spaced: boolean;
}

/** The part of a template between `{{` and `}}`. A comment has no tokens. */
export interface Action {
  offset: number;
  tokens: Token[];
}

const SPACE = /[ \t\r\n]/;
const NAME_START = /[\p{L}_]/uy;
const NAME = /[\p{L}\p{N}_]*/uy;
/** All that could belong to a number. The dialect decides whether it is one. */
const NUMBER = /[+-]?\.?\d(?:[eEpP][+-]|[\p{L}\p{N}_.])*/uy;
const SYMBOL = /:=|[|(),=]/y;
const COMMENT_START = /[ \t\r\n]*\/\*/y;
const COMMENT_CLOSER = /[ \t\r\n]+-\}\}|[ \t\r\n]*\}\}/y;
const CLOSER = /[ \t\r\n]-\}\}|\}\}/y;

export class ActionReader {
  readonly #text: string;
  readonly #dialect: Dialect;
  #at = 0;

  constructor(text: string, dialect: Dialect) {
    this.#text = text;
    this.#dialect = dialect;
  }

  /** Reads the text up to the next action, without the white space that a trim marker removes. */
  text(): { offset: number; text: string } {
    const source = this.#text;
    const offset = this.#at;
    const open = source.indexOf("{{", offset);
    let end = this.#at = open < 0 ? source.length : open;

    if (this.#isAtTrimMarker()) {
      while (end > offset && SPACE.test(source[end - 1]!)) end--;
    }
    return { offset, text: source.slice(offset, end) };
  }

  /** Reads the action that follows a text, unless the template has ended. */
  action(): Action | undefined {
    const offset = this.#at;
    if (offset === this.#text.length) return undefined;

    this.#at += this.#isAtTrimMarker() ? "{{-".length : "{{".length;
    if (this.#take(COMMENT_START) === "") return { offset, tokens: this.#tokens(offset) };

    const close = this.#text.indexOf("*/", this.#at);
    if (close < 0) this.#dialect.fail("this comment is not closed", offset);
    this.#at = close + "*/".length;
    if (!this.#close(COMMENT_CLOSER)) {
      this.#dialect.fail("a comment must be all of its action", offset);
    }
    return { offset, tokens: [] };
  }

  #isAtTrimMarker(): boolean {
    return this.#text.startsWith("{{-", this.#at) && SPACE.test(this.#text[this.#at + 3] ?? "");
  }

  /** Takes the end of an action, if it is here, and the white space that it trims. */
  #close(closer: RegExp): boolean {
    const found = this.#take(closer);
    if (found.endsWith("-}}")) {
      while (SPACE.test(this.#text[this.#at] ?? "")) this.#at++;
    }
    return found !== "";
  }

  #take(pattern: RegExp): string {
    pattern.lastIndex = this.#at;
    const found = pattern.exec(this.#text)?.[0] ?? "";
    this.#at += found.length;
    return found;
  }

  #tokens(open: number): Token[] {
    const tokens: Token[] = [];
    while (!this.#close(CLOSER)) {
      const offset = this.#at;
      const char = this.#text[offset] ?? this.#dialect.fail("this action is not closed", open);
      if (SPACE.test(char)) {
        this.#at++;
        continue;
      }
      const token = this.#token(char);
      tokens.push({ ...token, offset, end: this.#at, spaced: tokens.at(-1)?.end !== offset });
    }

    if (tokens.length === 0) this.#dialect.fail("this action is empty", open);
    return tokens;
  }

  #token(char: string): Pick<Token, "kind" | "text" | "value"> {
    const dialect = this.#dialect;
    const offset = this.#at;
    if (char === '"' || char === "`" || (char === "'" && dialect.hasAllForms)) {
      const text = this.#quoted(char);
      const value = dialect.quotedOf(text) ?? dialect.fail(`bad escape in ${text}`, offset);
      return { kind: "literal", text, value };
    }

    const number = this.#take(NUMBER);
    if (number !== "") {
      const value = dialect.numberOf(number) ?? dialect.fail(`bad number "${number}"`, offset);
      return { kind: "literal", text: number, value };
    }

    if (char === "." || char === "$") {
      this.#at++;
      const name = this.#take(NAME);
      return char === "." ? { kind: "field", text: name } : { kind: "variable", text: `$${name}` };
    }

    const start = this.#take(NAME_START);
    if (start !== "") return { kind: "name", text: start + this.#take(NAME) };
    return {
      kind: "symbol",
      text: this.#take(SYMBOL) || dialect.fail(`unexpected "${char}"`, offset),
    };
  }

  #quoted(quote: string): string {
    const text = this.#text;
    const offset = this.#at;
    const isRaw = quote === "`";
    let end = offset + 1;
    while (text[end] !== quote) {
      if (end >= text.length || (!isRaw && text[end] === "\n")) {
        this.#dialect.fail("this string is not closed", offset);
      }
      end += !isRaw && text[end] === "\\" ? 2 : 1;
    }
    this.#at = end + 1;
    return text.slice(offset, this.#at);
  }
}
