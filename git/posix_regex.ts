/**
 * POSIX regular expressions, basic and extended, with the extensions of the GNU C library (`\+`,
 * `\|`, `\w`, `\b`, `\<`), matched in time linear in the text times the size of the expression.
 *
 * This file has the syntax; the automaton is that of `parser/regexp`, run over byte strings.
 * Back-references are refused: nothing linear has them.
 *
 * @module
 */
import { ASSERTIONS, Automaton, literal, type RegexpNode } from "../parser/regexp/automaton.ts";
import type { ByteString } from "./_bytes.ts";
import { GitError } from "./errors.ts";

/** Options of a POSIX regular expression. */
export interface PosixRegexOptions {
  /** Extended syntax (`+ ? | ( ) { }` without backslashes). Default basic. */
  extended?: boolean;
  /** Case of letters does not count. @default {false} */
  ignoreCase?: boolean;
  /**
   * `^` and `$` match at line feeds as well, and `.` and `[^…]` do not match them.
   *
   * @default {false}
   */
  multiline?: boolean;
}

/** Where an expression matched: `[start, end)`. */
export interface RegexMatch {
  /** First byte. */
  readonly start: number;
  /** After the last byte. */
  readonly end: number;
}

const MAX_REPEAT = 32767;
const MAX_STATES = 200_000;
const MAX_DEPTH = 500;

const ESCAPED_ASSERTIONS: Record<string, RegexpNode> = {
  "b": ASSERTIONS.boundary,
  "B": ASSERTIONS.notBoundary,
  "<": ASSERTIONS.wordStart,
  ">": ASSERTIONS.wordEnd,
  "`": ASSERTIONS.textStart,
  "'": ASSERTIONS.textEnd,
};

const CLASSES: Record<string, (c: number) => boolean> = {
  alpha: (c) => (c >= 65 && c <= 90) || (c >= 97 && c <= 122),
  digit: (c) => c >= 48 && c <= 57,
  alnum: (c) => (c >= 48 && c <= 57) || (c >= 65 && c <= 90) || (c >= 97 && c <= 122),
  upper: (c) => c >= 65 && c <= 90,
  lower: (c) => c >= 97 && c <= 122,
  space: (c) => c === 32 || (c >= 9 && c <= 13),
  blank: (c) => c === 32 || c === 9,
  punct: (c) =>
    (c >= 33 && c <= 47) || (c >= 58 && c <= 64) || (c >= 91 && c <= 96) || (c >= 123 && c <= 126),
  print: (c) => c >= 32 && c <= 126,
  graph: (c) => c > 32 && c <= 126,
  cntrl: (c) => c < 32 || c === 127,
  xdigit: (c) => (c >= 48 && c <= 57) || (c >= 65 && c <= 70) || (c >= 97 && c <= 102),
};

/** The members of the classes beyond ASCII. */
const WIDE_CLASSES: Record<string, RegExp> = {
  alpha: /\p{Alphabetic}/u,
  alnum: /[\p{Alphabetic}\p{Nd}]/u,
  upper: /\p{Uppercase}/u,
  lower: /\p{Lowercase}/u,
  space: /(?![\xa0\u2007\u202f])\p{Z}/u,
  blank: /(?![\xa0\u2007\u202f])\p{Zs}/u,
  punct: /[\p{P}\p{S}]/u,
  print: /\P{Cc}/u,
  graph: /[^\p{Cc}\p{Z}]/u,
  cntrl: /\p{Cc}/u,
};
const ASCII_END = 0x80;

/** The number of UTF-16 units of a code point. */
function widthOf(code: number): number {
  return code > 0xffff ? 2 : 1;
}

export function isWord(c: number): boolean {
  return (c >= 48 && c <= 57) || (c >= 65 && c <= 90) || (c >= 97 && c <= 122) || c === 95;
}

function characters(test: (c: number) => boolean): RegexpNode {
  return { kind: "character", test };
}

class Parser {
  groupCount = 0;
  #at = 0;
  #depth = 0;
  readonly #text: ByteString;
  readonly #extended: boolean;
  readonly #ignoreCase: boolean;
  readonly #multiline: boolean;
  /** Whether the pattern and its subjects are decoded text rather than bytes. */
  readonly #isDecoded: boolean;

  constructor(text: string, options: PosixRegexOptions, isDecoded = false) {
    this.#isDecoded = isDecoded;
    this.#text = text;
    this.#extended = options.extended ?? false;
    this.#ignoreCase = options.ignoreCase ?? false;
    this.#multiline = options.multiline ?? false;
  }

  #fail(message: string): never {
    throw new GitError("invalid", message);
  }

  parse(): RegexpNode {
    const node = this.#alternatives();
    if (this.#at < this.#text.length) {
      this.#fail("The pattern closes a group that it never opened");
    }
    return node;
  }

  #looking(word: string): boolean {
    return this.#text.startsWith(word, this.#at);
  }

  #alternatives(): RegexpNode {
    if (++this.#depth > MAX_DEPTH) this.#fail("The pattern is too big: its groups nest too deeply");
    const bar = this.#extended ? "|" : "\\|";
    const parts: RegexpNode[] = [this.#sequence()];
    while (this.#looking(bar)) {
      this.#at += bar.length;
      parts.push(this.#sequence());
    }
    this.#depth--;
    return parts.length === 1 ? parts[0]! : { kind: "choice", parts };
  }

  #atEnd(): boolean {
    if (this.#at >= this.#text.length) return true;
    if (this.#extended) {
      return this.#text[this.#at] === "|" || this.#text[this.#at] === ")";
    }
    return this.#looking("\\|") || this.#looking("\\)");
  }

  #sequence(): RegexpNode {
    const parts: RegexpNode[] = [];
    while (!this.#atEnd()) {
      const first = parts.length === 0;
      const atom = this.#atom(first);
      parts.push(this.#repeats(atom, first));
    }
    return parts.length === 1 ? parts[0]! : { kind: "sequence", parts };
  }

  #repeats(atom: RegexpNode, first: boolean): RegexpNode {
    for (;;) {
      const c = this.#text[this.#at];
      let min: number, max: number;
      // In basic syntax `*` after an anchor at the start stands for itself.
      if (c === "*" && !(!this.#extended && first && atom.kind === "assertion")) {
        [min, max] = [0, Infinity];
        this.#at++;
      } else if (this.#extended && (c === "+" || c === "?")) {
        [min, max] = c === "+" ? [1, Infinity] : [0, 1];
        this.#at++;
      } else if (!this.#extended && (this.#looking("\\+") || this.#looking("\\?"))) {
        [min, max] = this.#text[this.#at + 1] === "+" ? [1, Infinity] : [0, 1];
        this.#at += 2;
      } else if (this.#extended ? c === "{" : this.#looking("\\{")) {
        const bounds = this.#bounds();
        if (bounds === undefined) return atom;
        [min, max] = bounds;
      } else return atom;
      atom = { kind: "repeat", body: atom, min, max };
    }
  }

  #bounds(): [number, number] | undefined {
    const open = this.#extended ? 1 : 2;
    const match = /^(\d*)(,?)(\d*)(\\?)\}/.exec(
      this.#text.slice(this.#at + open, this.#at + open + 16),
    );
    const closed = match !== null && (this.#extended ? match[4] === "" : match[4] === "\\");
    if (!closed || (match[1] === "" && match[2] === "")) {
      if (this.#extended && !/^[\d,]/.test(this.#text.slice(this.#at + 1))) return undefined;
      this.#fail(
        closed
          ? "The braces of a repetition need a number"
          : "A repetition needs numbers and a closing brace",
      );
    }
    const min = match[1] === "" ? 0 : Number(match[1]);
    const max = match[2] === "" ? min : match[3] === "" ? Infinity : Number(match[3]);
    if (min > MAX_REPEAT || (max !== Infinity && max > MAX_REPEAT) || min > max) {
      this.#fail(`The counts of a repetition must be in order, and at most ${MAX_REPEAT}`);
    }
    this.#at += open + match[0].length;
    return [min, max];
  }

  /** A character and, if case is ignored, its other forms. */
  #casesOf(c: number): number[] {
    if (!this.#ignoreCase) return [c];
    if (c < ASCII_END || !this.#isDecoded) return CLASSES.alpha!(c) ? [c, c ^ 32] : [c];

    const letter = String.fromCodePoint(c);
    return [letter, letter.toLowerCase(), letter.toUpperCase()]
      .filter((form) => form.length === letter.length)
      .map((form) => form.codePointAt(0)!);
  }

  #isIn(name: string, c: number): boolean {
    if (c < ASCII_END || !this.#isDecoded) return CLASSES[name]!(c);
    return WIDE_CLASSES[name]?.test(String.fromCodePoint(c)) ?? false;
  }

  #literal(c: number): RegexpNode {
    const forms = this.#casesOf(c);
    if (forms.every((form) => form === c)) return literal(c);
    return characters((other) => this.#casesOf(other).some((form) => forms.includes(form)));
  }

  /** Reads the character at a place as itself. */
  #literalAt(at: number): RegexpNode {
    const code = this.#text.codePointAt(at)!;
    this.#at = at + widthOf(code);
    return this.#literal(code);
  }

  #atom(first: boolean): RegexpNode {
    const c = this.#text[this.#at]!;
    if (this.#extended && c === "{" && !/^\{[\d,]/.test(this.#text.slice(this.#at))) {
      this.#at++;
      return this.#literal(123);
    }
    if (this.#extended && (c === "+" || c === "?" || c === "*" || c === "{")) {
      if (first && c === "*") {
        this.#at++;
        return this.#literal(42);
      }
      this.#fail(`The pattern has nothing for '${c}' to repeat`);
    }
    if (c === "[") return this.#bracket();
    if (c === ".") {
      this.#at++;
      return characters((other) => !(this.#multiline && other === 10));
    }
    if (c === "^" && (this.#extended || first)) {
      this.#at++;
      return this.#multiline ? ASSERTIONS.lineStart : ASSERTIONS.textStart;
    }
    if (c === "$") {
      const next = this.#at + 1;
      const last = next >= this.#text.length || this.#text.startsWith("\\)", next) ||
        this.#text.startsWith("\\|", next);
      if (this.#extended || last) {
        this.#at++;
        return this.#multiline ? ASSERTIONS.lineEnd : ASSERTIONS.textEnd;
      }
    }
    if (this.#extended && c === "(") {
      this.#at++;
      const index = ++this.groupCount;
      const body = this.#alternatives();
      if (this.#text[this.#at] !== ")") this.#fail("The pattern leaves a group open");
      this.#at++;
      return { kind: "group", body, index };
    }
    if (c === "\\") return this.#escape();
    return this.#literalAt(this.#at);
  }

  #escape(): RegexpNode {
    const c = this.#text[this.#at + 1];
    if (c === undefined) this.#fail("The pattern ends in the middle of an escape");
    this.#at += 2;
    if (!this.#extended && c === "(") {
      const index = ++this.groupCount;
      const body = this.#alternatives();
      if (!this.#looking("\\)")) this.#fail("The pattern leaves a group open");
      this.#at += 2;
      return { kind: "group", body, index };
    }
    switch (c) {
      case "w":
      case "W":
        return characters((other) => (isWord(other) || this.#isIn("alnum", other)) === (c === "w"));
      case "s":
      case "S":
        return characters((other) => this.#isIn("space", other) === (c === "s"));
    }
    if (c >= "1" && c <= "9") this.#fail("Back-references are not supported");
    return ESCAPED_ASSERTIONS[c] ?? this.#literalAt(this.#at - 1);
  }

  #bracket(): RegexpNode {
    let at = this.#at + 1;
    const text = this.#text;
    const negated = text[at] === "^";
    if (negated) at++;
    const members: ((c: number) => boolean)[] = [];
    for (let first = true;; first = false) {
      if (at >= text.length) this.#fail("A set of characters lacks its ']'");
      if (text[at] === "]" && !first) break;
      let low: number;
      const named = /^\[([:.=])(.*?)\1\]/s.exec(text.slice(at, at + 40));
      if (named !== null) {
        at += named[0].length;
        if (named[1] === ":") {
          if (!Object.hasOwn(CLASSES, named[2]!)) this.#fail(`There is no class ${named[0]}`);
          members.push((c) => this.#isIn(named[2]!, c));
          continue;
        }
        if (named[2]!.length !== 1) this.#fail(`${named[0]} must hold a single character`);
        low = named[2]!.charCodeAt(0);
      } else {
        low = text.codePointAt(at)!;
        at += widthOf(low);
      }
      if (text[at] === "-" && at + 1 < text.length && text[at + 1] !== "]") {
        const end = /^\[[.=](.)[.=]\]/s.exec(text.slice(at + 1, at + 7));
        const high = end === null ? text.codePointAt(at + 1)! : end[1]!.charCodeAt(0);
        at += 1 + (end === null ? widthOf(high) : end[0].length);
        if (high < low) this.#fail("A range of characters runs backwards");
        members.push((c) => c >= low && c <= high);
      } else members.push((c) => c === low);
    }
    this.#at = at + 1;
    if (negated && this.#multiline) members.push((c) => c === 10);

    // Case is folded before the set is turned around.
    const isMember = (c: number) => members.some((test) => test(c));
    const known: boolean[] = [];
    return characters((c) => known[c] ??= this.#casesOf(c).some(isMember) !== negated);
  }
}

function isWideWord(c: number): boolean {
  return c < ASCII_END ? isWord(c) : WIDE_CLASSES["alnum"]!.test(String.fromCodePoint(c));
}

function automatonOf(parser: Parser, isInWord: (c: number) => boolean = isWord): Automaton {
  return new Automaton(parser.parse(), {
    isWord: isInWord,
    longest: true,
    maxStates: MAX_STATES,
    tooLarge() {
      throw new GitError("limit", "The pattern is too big to compile");
    },
  });
}

/** Compiles an expression over decoded text, whose places count UTF-16 units. */
export function textAutomaton(source: string, options: PosixRegexOptions): Automaton {
  return automatonOf(new Parser(source, options, true), isWideWord);
}

/**
 * A compiled expression over byte strings.
 *
 * @example
 * ```ts
 * import { PosixRegex } from "./posix_regex.ts";
 * import { assertEquals } from "@std/assert";
 *
 * const words = new PosixRegex("(foo|ba[rz])+", { extended: true });
 * assertEquals(words.test("a bazfoo"), true);
 * assertEquals(words.exec("a bazfoo b"), { start: 2, end: 8 });
 * // No expression can make it slow.
 * assertEquals(new PosixRegex("(a*)*b", { extended: true }).test("a".repeat(100_000)), false);
 * ```
 */
export class PosixRegex {
  readonly #automaton: Automaton;
  readonly #groupCount: number;

  /**
   * Compiles `source`. Throws `GitError`: "invalid" for bad
   * syntax and for back-references, "limit" when it is too big.
   */
  constructor(source: ByteString, options: PosixRegexOptions = {}) {
    const parser = new Parser(source, options);
    this.#automaton = automatonOf(parser);
    this.#groupCount = parser.groupCount;
  }

  /** Whether the expression matches anywhere from `from` on. */
  test(text: ByteString, from = 0, end: number = text.length): boolean {
    return this.#automaton.test(text, from, end);
  }

  /** The leftmost longest match from `from` on, or `undefined`. */
  exec(text: ByteString, from = 0, end: number = text.length): RegexMatch | undefined {
    return this.#automaton.find(text, from, end);
  }

  /**
   * Where a group (from 1) of a match that {@linkcode exec} found lies; `undefined` when it took
   * no part. Among several ways to match, earlier alternatives and more repetitions win.
   */
  group(text: ByteString, match: RegexMatch, index: number): RegexMatch | undefined {
    if (!(index >= 1 && index <= this.#groupCount)) return undefined;
    const slots = this.#automaton.captures(text, match.start, match.end, index);
    const end = slots[index * 2 + 1]!;
    return end >= 0 ? { start: slots[index * 2]!, end } : undefined;
  }
}
