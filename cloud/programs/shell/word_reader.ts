/** Reads the words of a script: quotes, escapes and expansions. */
import { unescape } from "../_text.ts";
import { EXIT_CODE, Failure, Unsupported } from "../errors.ts";
import { type Command, type Part, textPart, type Word } from "./syntax.ts";

const MAX_NESTING = 100;
const WORD_END = /[ \t\n;&|<>()]/y;
const PARAMETER_OPERATOR = /:?[-=+?]|##?|%%?|\/[/#%]?|\^\^?|,,?|:/y;

/** Which characters a backslash protects, and whether quotes have a meaning. */
const CONTEXTS = {
  bare: { escapes: /[^]/, quotes: "'\"" },
  quoted: { escapes: /[$`"\\]/, quotes: "" },
  quotedOperand: { escapes: /[$`"\\}]/, quotes: '"' },
  document: { escapes: /[$`\\]/, quotes: "" },
};
type Context = keyof typeof CONTEXTS;

/** The text ends in the middle of a command. */
export class Incomplete extends Failure {
  constructor(line: number) {
    super(`line ${line}: syntax error: unexpected end of file`, EXIT_CODE.usage);
  }
}

export abstract class WordReader {
  protected at = 0;
  #depth: number;
  #counted: { at: number; line: number };

  constructor(protected readonly text: string, firstLine = 1, depth = 0) {
    this.#counted = { at: 0, line: firstLine };
    this.#depth = depth;
  }

  /** Reads commands up to a closing parenthesis or the end. */
  abstract list(): Command;

  protected abstract readerOf(text: string, firstLine: number, depth: number): WordReader;

  protected get line(): number {
    let { at, line } = this.#counted;
    for (; at < this.at; at++) if (this.text[at] === "\n") line++;
    this.#counted = { at, line };
    return line;
  }

  protected peek(sticky: RegExp): string | undefined {
    sticky.lastIndex = this.at;
    return sticky.exec(this.text)?.[0];
  }

  protected take(sticky: RegExp): string | undefined {
    const text = this.peek(sticky);
    this.at += text?.length ?? 0;
    return text;
  }

  protected expect(text: string): void {
    if (!this.text.startsWith(text, this.at)) this.fail();
    this.at += text.length;
  }

  protected fail(): never {
    if (this.at >= this.text.length) throw new Incomplete(this.line);
    const token = this.peek(/[^\s;&|()]+|;;|./y) ?? "newline";
    const message = `line ${this.line}: syntax error near unexpected token \`${token}'`;
    throw new Failure(message, EXIT_CODE.usage);
  }

  protected nested<Result>(read: () => Result): Result {
    if (++this.#depth > MAX_NESTING) throw new Unsupported("a script that is nested so deeply");
    const result = read();
    this.#depth--;
    return result;
  }

  /** Returns an empty word if there is none. */
  protected word(end: RegExp = WORD_END): Word {
    return this.#parts(end, "bare");
  }

  protected document(text: string, firstLine: number): Word {
    return this.readerOf(text, firstLine, this.#depth + 1).#parts(/(?!)/y, "document");
  }

  /** Reads up to `))` or `;`. */
  protected expression(): Word {
    const parts: Part[] = [];
    for (let open = 0;;) {
      parts.push(...this.#parts(/[();]/y, "quotedOperand"));
      const mark = this.text[this.at] ?? this.fail();
      if (open === 0 && mark !== "(") return parts;
      open += mark === "(" ? 1 : -1;
      parts.push(textPart(mark, true));
      this.at++;
    }
  }

  #parts(end: RegExp, context: Context): Part[] {
    const parts: Part[] = [];
    while (this.at < this.text.length && this.peek(end) === undefined) {
      for (const part of this.#next(context)) {
        const last = parts.at(-1);
        if (part.kind === "text" && last?.kind === "text" && last.isQuoted === part.isQuoted) {
          parts[parts.length - 1] = textPart(last.text + part.text, part.isQuoted);
        } else parts.push(part);
      }
    }
    return parts;
  }

  #next(context: Context): Word {
    const { escapes, quotes } = CONTEXTS[context];
    const isQuoted = context !== "bare";
    const character = this.text[this.at++]!;
    if (character === "$") return this.nested(() => this.#dollar(isQuoted));
    if (character === "`") return [this.#backquoted(isQuoted)];
    if (character === "\\") {
      if (this.take(/\n/y)) return [];
      return [textPart(escapes.test(this.text[this.at] ?? "") ? this.take(/[^]/y)! : "\\", true)];
    }
    if (!quotes.includes(character)) return [textPart(character + this.take(/\w*/y), isQuoted)];

    const parts = character === "'"
      ? [textPart(this.take(/[^']*/y)!, true)]
      : this.#parts(/"/y, "quoted");
    this.expect(character);
    return parts.length > 0 ? parts : [textPart("", true)];
  }

  #dollar(isQuoted: boolean): Word {
    if (this.take(/\(\(/y)) {
      const expression = this.expression();
      this.expect("))");
      return [{ kind: "expression", expression, isQuoted }];
    }
    if (this.take(/\(/y)) {
      const body = this.list();
      this.expect(")");
      return [{ kind: "substitution", body, isQuoted }];
    }
    if (this.take(/\{/y)) return [this.#braced(isQuoted)];

    const escaped = isQuoted ? undefined : this.take(/'(?:[^'\\]|\\[^])*'/y);
    if (escaped !== undefined) return [textPart(unescape(escaped.slice(1, -1), "c"), true)];
    const name = this.take(/[A-Za-z_]\w*|[\d@*#?$!-]/y);
    return [name ? { kind: "parameter", name, operands: [], isQuoted } : textPart("$", isQuoted)];
  }

  #braced(isQuoted: boolean): Part {
    const start = this.at;
    const refuse = (): never => {
      throw new Unsupported(`\${${/^[^}\n]*/.exec(this.text.slice(start))![0]}}`);
    };
    const prefix = this.take(/[#!](?=[\w@*])/y);
    const name = this.take(/[A-Za-z_]\w*|\d+|[@*#?$!-]/y) ?? refuse();
    const index = this.index();
    const operator = this.take(PARAMETER_OPERATOR);

    const operands: Word[] = [];
    if (operator === ":" || operator?.[0] === "/") {
      operands.push(this.#parts(operator === ":" ? /[:}]/y : /[/}]/y, "bare"));
      if (this.take(/[:/]/y)) operands.push(this.#parts(/\}/y, "bare"));
    } else if (operator !== undefined) {
      const isValue = isQuoted && /[-=+?]/.test(operator);
      operands.push(this.#parts(/\}/y, isValue ? "quotedOperand" : "bare"));
    }
    if (this.at === this.text.length) this.fail();
    if (!this.take(/\}/y)) refuse();
    return { kind: "parameter", name, prefix, index, operator, operands, isQuoted };
  }

  /** Reads `[…]`, if it follows. */
  protected index(): Word | undefined {
    if (!this.take(/\[/y)) return undefined;
    const index = this.word(/\]/y);
    this.expect("]");
    return index;
  }

  #backquoted(isQuoted: boolean): Part {
    const { line } = this;
    const text = this.take(/(?:[^`\\]|\\[^])*/y)!.replace(
      isQuoted ? /\\([$`"\\])/g : /\\([$`\\])/g,
      "$1",
    );
    this.expect("`");
    const reader = this.readerOf(text, line, this.#depth + 1);
    const body = reader.list();
    if (reader.at < text.length) reader.fail();
    return { kind: "substitution", body, isQuoted };
  }
}
