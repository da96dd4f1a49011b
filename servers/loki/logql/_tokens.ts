/** The tokens of LogQL, and the errors that point at them. */
import { parseFloat64, unquote } from "../../../_internal/go_text.ts";
import { LogsError } from "../errors.ts";

export interface Token {
  /** A quantity is a number with a unit, such as `1h30m` or `20KB`. */
  readonly kind: "name" | "string" | "number" | "quantity" | "symbol" | "end";
  readonly text: string;
  readonly start: number;
}

const SPACE = /(?:\s+|#[^\n]*)/y;
const HEX_FLOAT = /^0x([\da-f]+)(?:\.([\da-f]*))?p(.+)/i;
const PATTERNS = [
  ["name", /[\p{L}_][\p{L}\d_]*/uy],
  ["number", /0[box][\da-f.]+(?:p[+-]?\d+)?/iy],
  ["number", /(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?(?![\wµμ.])/iy],
  ["quantity", /\.?\d[\wµμ.]*/y],
  ["symbol", /--[a-z-]+|\|[=~>]|![=~>]|=[=~]|[<>]=|[-+*/%^|=<>(){}[\],]/y],
] as const;

export class Tokens {
  readonly #source: string;
  readonly #tokens: Token[] = [];
  #at = 0;

  constructor(source: string) {
    this.#source = source;
    for (let start = 0; start < source.length;) {
      SPACE.lastIndex = start;
      if (SPACE.test(source)) start = SPACE.lastIndex;
      else {
        const token = this.#read(start);
        this.#tokens.push(token);
        start += token.text.length;
      }
    }
    this.#tokens.push({ kind: "end", text: "", start: source.length });
  }

  #read(start: number): Token {
    const source = this.#source, first = source[start]!;
    if (first === '"' || first === "`") {
      for (let i = start + 1; i < source.length; i++) {
        if (source[i] === first) return { kind: "string", text: source.slice(start, i + 1), start };
        if (first === '"' && source[i] === "\\") i++;
      }
      this.fail("literal not terminated", { start });
    }
    for (const [kind, pattern] of PATTERNS) {
      pattern.lastIndex = start;
      const text = pattern.exec(source)?.[0];
      if (text) return { kind, text, start };
    }
    this.fail(`syntax error: unexpected character ${JSON.stringify(first)}`, { start });
  }

  peek(ahead = 0): Token {
    return this.#tokens[this.#at + ahead] ?? this.#tokens.at(-1)!;
  }

  next(): Token {
    return this.#tokens[this.#at++] ?? this.#tokens.at(-1)!;
  }

  /** Takes the next token if it is one of some symbols or keywords. */
  accept(...texts: readonly string[]): string | undefined {
    return texts.includes(this.peek().text) ? this.next().text : undefined;
  }

  expect(...texts: readonly string[]): string {
    return this.accept(...texts) ?? this.unexpected(texts.join(" or "));
  }

  name(): string {
    return this.peek().kind === "name" ? this.next().text : this.unexpected("IDENTIFIER");
  }

  /** Of Go's literals that are not decimal, only a hexadecimal one with an exponent is a float. */
  number(): number {
    if (this.peek().kind !== "number") this.unexpected("NUMBER");
    const token = this.next(),
      [, whole, fraction = "", exponent] = HEX_FLOAT.exec(token.text) ?? [];
    if (whole) {
      return parseInt(whole + fraction, 16) * 2 ** (Number(exponent) - 4 * fraction.length);
    }
    return parseFloat64(token.text) ?? this.fail("unable to parse literal as a float", token);
  }

  string(): string {
    if (this.peek().kind !== "string") this.unexpected("a string");
    const token = this.next();
    return unquote(token.text, (reason) => this.fail(reason, token)).toWellFormed();
  }

  /** Reads a string and compiles it. A failure points at the string. */
  compiled<Result>(compile: (text: string) => Result): Result {
    const token = this.peek(), text = this.string();
    try {
      return compile(text);
    } catch (error) {
      const { message } = error as Error;
      this.fail(
        message.replace(/^Cannot compile the regular expression/, "error parsing regexp"),
        token,
      );
    }
  }

  /** Reads items with commas between them. */
  list<Item>(item: () => Item): Item[] {
    const items = [item()];
    while (this.accept(",")) items.push(item());
    return items;
  }

  unexpected(wanted: string): never {
    const { kind, text } = this.peek();
    const found = kind === "end" ? "end of the query" : text.slice(0, 40);
    this.fail(`syntax error: unexpected ${found}, expecting ${wanted}`);
  }

  fail(reason: string, { start }: { start: number } = this.peek()): never {
    const lines = this.#source.slice(0, start).split("\n");
    const place = `line ${lines.length}, col ${lines.at(-1)!.length + 1}`;
    throw new LogsError("bad_data", `parse error at ${place}: ${reason}`);
  }
}
