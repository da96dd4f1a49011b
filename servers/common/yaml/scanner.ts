/** The characters of a YAML text: blanks, comments, and the five styles of scalars (YAML 1.2, chapters 6 to 8). */

/** A text that is not YAML. The message never quotes it, since it may hold a password. */
export class YamlError extends Error {
  override readonly name = "YamlError";
  readonly offset: number;

  constructor(message: string, offset: number) {
    super(message);
    this.offset = offset;
  }

  /** Returns the number of its line, from 1. */
  lineIn(text: string): number {
    return text.slice(0, this.offset).split("\n").length;
  }
}

const ODD_SPACE = "a tab or a no-break space, where YAML needs plain spaces";
/** A no-break space at the start of a scalar, or where it was meant to follow `key:` or `-`. */
const MISPLACED_NO_BREAK = /^(?:[\w-]+:|-)?\u00a0/;
const FLOW_INDICATORS = ",[]{}";
const RESERVED_STARTS = ",[]{}#&*!|>'\"%@`";
const BLOCK_HEADER = /[|>](?:[-+][1-9]?|[1-9][-+]?)?/y;
const HEX_DIGITS: Readonly<Record<string, number>> = { x: 2, u: 4, U: 8 };
const MAX_CODE_POINT = 0x10ffff;
const ESCAPES: Readonly<Record<string, string>> = {
  "0": "\0",
  "a": "\x07",
  "b": "\b",
  "t": "\t",
  "\t": "\t",
  "n": "\n",
  "v": "\v",
  "f": "\f",
  "r": "\r",
  "e": "\x1b",
  " ": " ",
  '"': '"',
  "'": "'",
  "/": "/",
  "\\": "\\",
  "N": "\x85",
  "_": "\xa0",
  "L": "\u2028",
  "P": "\u2029",
};

function isSpace(char: string | undefined): boolean {
  return char === " " || char === "\t";
}

/** One line break is a space, and each further one stays. */
function folded(breaks: number): string {
  return breaks === 1 ? " " : "\n".repeat(breaks - 1);
}

/** Joins the lines of `>`. Those that are indented further keep their breaks. */
function foldLines(lines: readonly string[]): string {
  let text = "";
  let previous: string | undefined;
  let breaks = 0;
  for (const line of lines) {
    if (line !== "") {
      const isFolded = previous !== undefined && !isSpace(previous[0]) && !isSpace(line[0]);
      text += (isFolded ? folded(breaks) : "\n".repeat(breaks)) + line;
      previous = line;
      breaks = 0;
    }
    breaks++;
  }
  return text;
}

/** A position in a text whose lines end in `\n`. */
export class Scanner {
  readonly #text: string;
  at = 0;
  /** The start of the line, as of the last `skipBlanks()`. */
  #lineStart = 0;
  /** The offset of the first token of that line, if blanks have been skipped up to it. */
  #firstToken = -1;

  constructor(text: string) {
    this.#text = text;
  }

  get char(): string | undefined {
    return this.#text[this.at];
  }

  /** Its column, after `skipBlanks()`. */
  get column(): number {
    return this.at - this.#lineStart;
  }

  get isFirstOnLine(): boolean {
    return this.at === this.#firstToken;
  }

  /** Whether the text ends here, or has `---` or `...`. */
  get isAtDocumentEnd(): boolean {
    return this.at >= this.#text.length || this.#isMarker(this.at);
  }

  fail(reason: string, offset: number = this.at): never {
    throw new YamlError(`not YAML: ${reason}`, offset);
  }

  /** Fails where a key must begin, but none does. */
  failForKey(): never {
    if (MISPLACED_NO_BREAK.test(this.#text.slice(this.at))) throw new YamlError(ODD_SPACE, this.at);
    this.fail('expected a key with ":" and a space');
  }

  /** Whether an indicator such as `-` is here, with a blank after it. */
  hasIndicator(indicator: string, isInFlow = false): boolean {
    return this.#text.startsWith(indicator, this.at) &&
      this.#isBreak(this.at + indicator.length, isInFlow);
  }

  /** Takes what a sticky pattern matches here. */
  take(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.at;
    const found = pattern.exec(this.#text)?.[0];
    this.at += found?.length ?? 0;
    return found;
  }

  /** Skips white space and comments. */
  skipBlanks(isInFlow = false): void {
    let isNewLine = this.at === 0 || this.#text[this.at - 1] === "\n";
    if (isNewLine) this.#lineStart = this.at;
    for (;; this.at++) {
      if (this.char === "#") this.at = this.#lineEnd(this.at);
      if (this.char === "\n") {
        isNewLine = true;
        this.#lineStart = this.at + 1;
      } else if (!isSpace(this.char)) break;
    }
    if (!isNewLine) return;

    this.#firstToken = this.at;
    const hasTab = this.#text.slice(this.#lineStart, this.at).includes("\t");
    if (hasTab && !isInFlow && this.char !== undefined) throw new YamlError(ODD_SPACE, this.at);
  }

  /** Returns the end of the part of a plain scalar that is on one line, without the blanks after it. */
  plainEnd(start: number, isInFlow: boolean): number {
    let end = start;
    for (let at = start; at < this.#text.length; at++) {
      const char = this.#text[at]!;
      const isComment = char === "#" && (at === start || isSpace(this.#text[at - 1]));
      if (char === "\n" || isComment || isInFlow && FLOW_INDICATORS.includes(char)) break;
      if (char === ":" && this.#isBreak(at + 1, isInFlow)) break;
      if (!isSpace(char)) end = at + 1;
    }
    return end;
  }

  /** Reads a scalar without quotes. Its further lines are indented more than `indent`; a key has none. */
  plain(indent: number, isInFlow: boolean): string {
    const start = this.at;
    const isIndicator = this.hasIndicator("-") || this.hasIndicator("?");
    if (isIndicator || RESERVED_STARTS.includes(this.char ?? "#")) {
      this.fail(
        this.char === undefined
          ? "the text ends too soon"
          : `a value cannot begin with ${this.char}`,
      );
    }
    this.at = this.plainEnd(start, isInFlow);
    let text = this.#text.slice(start, this.at);
    if (MISPLACED_NO_BREAK.test(text)) throw new YamlError(ODD_SPACE, start);

    for (;;) {
      const { end, breaks, spaces } = this.#gap(this.at);
      const partEnd = breaks > 0 && spaces > indent && !this.#isMarker(end)
        ? this.plainEnd(end, isInFlow)
        : end;
      if (partEnd === end) return text;
      if (this.#text[end] === "\u00a0") throw new YamlError(ODD_SPACE, end);
      text += folded(breaks) + this.#text.slice(end, partEnd);
      this.at = partEnd;
    }
  }

  /** Reads a scalar in single or double quotes. */
  quoted(): string {
    const start = this.at;
    const quote = this.#text[this.at++];
    let text = "";
    for (;;) {
      if (this.isAtDocumentEnd) this.fail("a quote is not closed", start);
      const char = this.char!;
      if (isSpace(char) || char === "\n") {
        const { end, breaks } = this.#gap(this.at);
        text += breaks > 0 ? folded(breaks) : this.#text.slice(this.at, end);
        this.at = end;
        continue;
      }

      this.at++;
      if (char === "\\" && quote === '"') text += this.#escape();
      else if (char !== quote) text += char;
      else if (quote === "'" && this.char === "'") text += this.#text[this.at++];
      else return text;
    }
  }

  /** Reads a scalar that begins with `|` or `>`, in a collection at the column `indent`. */
  block(indent: number): string {
    const header = this.take(BLOCK_HEADER)!;
    this.take(/[ \t]*(?:#[^\n]*)?/y);
    if (this.char !== undefined && this.char !== "\n") {
      this.fail(`the text of ${header[0]} begins on the next line`);
    }

    const digit = /\d/.exec(header)?.[0];
    const width = digit
      ? Math.max(indent, 0) + Number(digit)
      : Math.max(this.#firstIndent(), indent + 1);
    const lines: string[] = [];
    while (this.at + 1 < this.#text.length && !this.#isMarker(this.at + 1)) {
      const line = this.#text.slice(this.at + 1, this.#lineEnd(this.at + 1));
      if (/[^ ]/.test(line.slice(0, width))) break;
      lines.push(line.slice(width));
      this.at += 1 + line.length;
    }

    const filled = lines.slice(0, lines.findLastIndex(Boolean) + 1);
    const text = header[0] === "|" ? filled.join("\n") : foldLines(filled);
    const breaks = lines.length - Math.max(filled.length - 1, 0) - Number(this.char === undefined);
    if (header.includes("+")) return text + "\n".repeat(Math.max(breaks, 0));
    return header.includes("-") || filled.length === 0 || breaks === 0 ? text : `${text}\n`;
  }

  /** Returns the spaces before the first of the next lines that has anything else. */
  #firstIndent(): number {
    let spaces = 0;
    for (let at = this.at; this.#text[at] === " " || this.#text[at] === "\n"; at++) {
      spaces = this.#text[at] === " " ? spaces + 1 : 0;
      if (at + 1 === this.#text.length) return Infinity;
    }
    return spaces;
  }

  #escape(): string {
    if (this.char === "\n") {
      const { end, breaks } = this.#gap(this.at);
      this.at = end;
      return "\n".repeat(breaks - 1);
    }
    const letter = this.#text[this.at++] ?? "";
    const length = HEX_DIGITS[letter];
    if (length === undefined) {
      return ESCAPES[letter] ?? this.fail("an unknown escape in double quotes");
    }

    const digits = this.#text.slice(this.at, this.at + length);
    const code = /^[\da-f]+$/i.test(digits) ? parseInt(digits, 16) : Infinity;
    if (code > MAX_CODE_POINT) this.fail(`\\${letter} needs ${length} hexadecimal digits`);
    this.at += length;
    return String.fromCodePoint(code);
  }

  /** Measures white space: its end, its line breaks, and the spaces with which its last line begins. */
  #gap(start: number): { end: number; breaks: number; spaces: number } {
    let end = start;
    let breaks = 0;
    let lineStart = start;
    for (; isSpace(this.#text[end]) || this.#text[end] === "\n"; end++) {
      if (this.#text[end] !== "\n") continue;
      breaks++;
      lineStart = end + 1;
    }
    return { end, breaks, spaces: this.#text.slice(lineStart, end).split("\t")[0]!.length };
  }

  #lineEnd(start: number): number {
    const end = this.#text.indexOf("\n", start);
    return end < 0 ? this.#text.length : end;
  }

  #isBreak(at: number, isInFlow: boolean): boolean {
    const char = this.#text[at];
    return char === undefined || char === "\n" || isSpace(char) ||
      isInFlow && FLOW_INDICATORS.includes(char);
  }

  #isMarker(at: number): boolean {
    if (at > 0 && this.#text[at - 1] !== "\n") return false;
    return (this.#text.startsWith("---", at) || this.#text.startsWith("...", at)) &&
      this.#isBreak(at + 3, false);
  }
}
