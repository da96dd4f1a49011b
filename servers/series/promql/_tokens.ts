/** PromQL's tokens, and errors in Prometheus' words. */
import { quote, unquote } from "../../../_internal/go_text.ts";
import { Lexer, type TokenRule, TokenStream } from "../../../parser/mod.ts";
import { TimeSeriesError } from "../errors.ts";

const MODES = ["main", "brackets"];
const SYMBOLS = "( ) { } , @ + - * / % ^ = == != =~ !~ < <= > >= </ >/".split(" ");
const DIGITS = "\\d+(_\\d+)*";
const DECIMAL = `(${DIGITS}(\\.(${DIGITS})?)?|\\.${DIGITS})([eE][+-]?${DIGITS})?`;
const RULES: readonly TokenRule[] = [
  { name: "space", pattern: "[ \\t\\r\\n]+|#[^\\r\\n]*", skip: true },
  { name: "number", pattern: `0[xX][\\da-fA-F]+|${DECIMAL}`.replaceAll("(", "(?:") },
  { name: "duration", pattern: "(?:\\d+(?:ms|[smhdwy]))+" },
  { name: "bad number", pattern: "\\.?\\d[\\w.]*" },
  { name: "word", pattern: "[a-zA-Z_:][\\w:]*", modes: ["main"] },
  // Between brackets, a colon separates the range from the step.
  { name: "word", pattern: "[a-zA-Z_]\\w*", modes: ["brackets"] },
  { name: ":", literal: ":", modes: ["brackets"] },
  { name: "string", pattern: `"(?:[^"\\\\\\n]|\\\\.)*"|'(?:[^'\\\\\\n]|\\\\.)*'|\`[^\`]*\`` },
  { name: "open string", pattern: `"(?:[^"\\\\\\n]|\\\\.)*|'(?:[^'\\\\\\n]|\\\\.)*|\`[^\`]*` },
  { name: "[", literal: "[", push: "brackets" },
  { name: "]", literal: "]", pop: true },
  ...SYMBOLS.map((name) => ({ name, literal: name })),
  { name: "other", pattern: "[\\s\\S]" },
];
const KEYWORDS = /^(?:by|without|on|ignoring|group_left|group_right|offset|bool)$/i;
const OPERATORS = /^(?:[-+*/%^]|[<>][=/]?|[=!][=~]|and|or|unless|atan2)$/i;

let lexer: Lexer | undefined;

/** A place in a query as Prometheus names it: the line and the byte in it. */
export function positionIn(query: string, offset: number): string {
  const lines = query.slice(0, offset).split("\n");
  return `${lines.length}:${new TextEncoder().encode(lines.at(-1)).length + 1}`;
}

export function parseError(query: string, offset: number, reason: string): TimeSeriesError {
  return new TimeSeriesError("bad_data", `${positionIn(query, offset)}: parse error: ${reason}`);
}

export class Tokens extends TokenStream {
  constructor(query: string) {
    super(lexer ??= new Lexer(RULES.map((rule) => ({ modes: MODES, ...rule }))), query);
  }

  /** The current word in lower case, since keywords have any case, or the current symbol. */
  get key(): string {
    return this.text().toLowerCase();
  }

  /** Takes the current token if it is this keyword or symbol. */
  take(key: string): boolean {
    if (this.key !== key) return false;
    this.advance();
    return true;
  }

  takeString(): string {
    const { start } = this;
    return unquote(this.text(this.advance()), (reason) => this.fail(reason, start));
  }

  require(symbol: string, context?: string, expected?: string): void {
    if (!this.accept(symbol)) this.refuse(context, expected);
  }

  fail(reason: string, offset: number = this.start): never {
    throw parseError(this.source.text, offset, reason);
  }

  /** Fails because of the current token. */
  refuse(context?: string, expected?: string): never {
    const where = (context ? ` in ${context}` : "") + (expected ? `, expected ${expected}` : "");
    this.fail(this.#lexicalFault() ?? `unexpected ${this.#describe()}${where}`);
  }

  #lexicalFault(): string | undefined {
    const text = this.text();
    const open = (opener: string, closer: string) => {
      let count = 0;
      for (let i = 0; i < this.index; i++) {
        count += Number(this.text(i) === opener) - Number(this.text(i) === closer);
      }
      return count > 0;
    };
    if (this.at("bad number")) return `bad number or duration syntax: ${quote(text)}`;
    if (this.at("open string")) return `unterminated ${text[0] === "`" ? "raw" : "quoted"} string`;
    if (this.at("other")) {
      return `unexpected character${open("{", "}") ? " inside braces" : ""}: '${text}'`;
    }
    if (this.at(")") && !open("(", ")")) return "unexpected right parenthesis ')'";
    if (!this.atEnd) return undefined;
    if (open("{", "}")) return "unexpected end of input inside braces";
    if (open("(", ")")) return "unclosed left parenthesis";
    return open("[", "]") ? "unclosed left bracket" : undefined;
  }

  #describe(): string {
    const text = this.text();
    if (this.atEnd) return "end of input";
    if (KEYWORDS.test(text)) return `<${text}>`;
    if (OPERATORS.test(text)) return `<op:${text}>`;
    const kind = ["number", "duration", "string", "word"].find((name) => this.at(name));
    return kind ? `${kind === "word" ? "identifier" : kind} ${quote(text)}` : quote(text);
  }
}
