/** A JSON parser with PostgreSQL's diagnostics, which leaves the representation to a builder. */
import { SqlError } from "../sql_error.ts";
import { tooDeep } from "./errors.ts";
import { checkParts } from "./room.ts";
import { Scanner } from "./scanner.ts";

/** The deepest nesting of arrays and objects. */
export const MAX_JSON_DEPTH = 1000;

/** Makes values from their members and their source text. */
export interface JsonBuilder<T> {
  /** Whether `\u0000` and unpaired surrogates are let through. */
  readonly lenient?: boolean;
  string(value: string, source: string): T;
  /** A number, `true`, `false` or `null`. */
  literal(source: string): T;
  array(items: T[], source: string): T;
  object(entries: [string, T][], source: string): T;
}

const LITERAL = /^(?:-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null)$/;
const WORD = /(?:-|(?=\d))\d*(?:\.\d*)?(?:[eE][+-]?)?[\w\x80-\uffff]*|[\w\x80-\uffff]+|./sy;
const PLAIN = /[ !#-[\]-\uffff]*/y;
const UNPAIRED = "A surrogate pair is incomplete.";

export class JsonParser<T> extends Scanner {
  /** The source of the current token; empty at the end. */
  #token = "";
  #previousEnd = 0;
  #valueCount = 0;

  constructor(text: string, readonly builder: JsonBuilder<T>) {
    super(text);
  }

  parse(): T {
    this.#advance();
    const value = this.#value(0);
    return this.#token === "" ? value : this.#expected("end of input");
  }

  #value(depth: number): T {
    if (depth > MAX_JSON_DEPTH) throw tooDeep();
    checkParts(++this.#valueCount);
    const token = this.#token;
    const start = this.at - token.length;
    if ("]},:".includes(token)) this.#expected("JSON value");
    this.#advance();
    if (token === "[") {
      return this.builder.array(this.#items(depth + 1), this.text.slice(start, this.#previousEnd));
    }
    if (token === "{") {
      return this.builder.object(
        this.#entries(depth + 1),
        this.text.slice(start, this.#previousEnd),
      );
    }
    return token[0] === '"'
      ? this.builder.string(unquote(token), token)
      : this.builder.literal(token);
  }

  #items(depth: number): T[] {
    const items: T[] = [];
    if (this.#take("]")) return items;
    do items.push(this.#value(depth)); while (this.#take(","));
    return this.#take("]") ? items : this.#expected('"," or "]"');
  }

  #entries(depth: number): [string, T][] {
    const entries: [string, T][] = [];
    if (this.#take("}")) return entries;
    do {
      const key = this.#token;
      if (key[0] !== '"') this.#expected(entries.length === 0 ? 'string or "}"' : "string");
      this.#advance();
      if (!this.#take(":")) this.#expected('":"');
      entries.push([unquote(key), this.#value(depth)]);
    } while (this.#take(","));
    return this.#take("}") ? entries : this.#expected('"," or "}"');
  }

  #take(token: string): boolean {
    if (this.#token !== token) return false;
    this.#advance();
    return true;
  }

  #advance(): void {
    this.#previousEnd = this.at;
    while (!this.done && " \t\n\r".includes(this.peek()!)) this.at++;
    const start = this.at;
    if (this.accept('"')) this.#string(start);
    else if (!this.done) {
      if ("[]{},:".includes(this.peek()!)) this.at++;
      else if (!LITERAL.test(this.match(WORD)![0])) this.#invalidToken(start);
    }
    this.#token = this.text.slice(start, this.at);
  }

  #string(start: number): void {
    while (this.match(PLAIN) && !this.accept('"')) {
      const escaped = this.accept("\\");
      if (this.done) this.#invalidToken(start);
      if (!escaped) {
        const code = this.text.charCodeAt(this.at).toString(16).padStart(2, "0");
        this.#fail(`The control character 0x${code} needs an escape.`);
      }
      const letter = this.next();
      if (letter === "u") this.#unicodeEscape();
      else if (!'"\\/bfnrt'.includes(letter)) {
        this.#fail(`JSON has no escape "\\${letter}".`);
      }
    }
  }

  #codeUnit(): number {
    const [digits] = this.match(/[\da-f]{0,4}/iy)!;
    if (digits.length === 4) return parseInt(digits, 16);
    this.next();
    this.#fail('"\\u" needs four hex digits.');
  }

  #unicodeEscape(): void {
    const unit = this.#codeUnit();
    if (this.builder.lenient) return;
    if (unit === 0) {
      this.#fail(
        "Text cannot hold the character \\u0000.",
        "22P05",
        "unsupported Unicode escape sequence",
      );
    }
    if ((unit & 0xfc00) === 0xdc00) this.#fail(UNPAIRED);
    if ((unit & 0xfc00) !== 0xd800) return;
    const second = this.next() === "\\" && this.next() === "u" ? this.#codeUnit() & 0xfc00 : 0;
    if (second === 0xd800) this.#fail("Two first halves of a surrogate pair follow each other.");
    if (second !== 0xdc00) this.#fail(UNPAIRED);
  }

  #invalidToken(start: number): never {
    this.#fail(`"${this.text.slice(start, this.at)}" is not JSON.`);
  }

  #expected(what: string): never {
    this.#fail(
      this.#token === ""
        ? "The text ends too early."
        : `Found "${this.#token}" in place of ${what}.`,
    );
  }

  #fail(detail: string, code = "22P02", message = "invalid input syntax for type json"): never {
    const lines = this.text.slice(0, this.at).split("\n");
    const line = lines.at(-1)!;
    const shown = line.length > 52 ? `...${line.slice(-49)}` : line;
    const more = this.done || "\r\n".includes(this.peek()!) ? "" : "...";
    throw new SqlError(code, message, {
      detail,
      where: `JSON data, line ${lines.length}: ${shown}${more}`,
    });
  }
}

function unquote(token: string): string {
  return token.includes("\\") ? JSON.parse(token) : token.slice(1, -1);
}
