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

/** Options of a {@linkcode PosixRegex}. */
export interface PosixRegexOptions {
  /** Extended syntax (`+ ? | ( ) { }` without backslashes). Default basic. */
  extended?: boolean;
  /** Case of letters does not count. */
  ignoreCase?: boolean;
  /** `^` and `$` match at line feeds as well, and `.` and `[^…]` do not match them. */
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

  constructor(text: ByteString, options: PosixRegexOptions) {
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

  #literal(c: number): RegexpNode {
    if (!this.#ignoreCase || !CLASSES.alpha!(c)) return literal(c);
    return characters((other) => (other | 32) === (c | 32));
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
    this.#at++;
    return this.#literal(c.charCodeAt(0));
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
        return characters(isWord);
      case "W":
        return characters((other) => !isWord(other));
      case "s":
        return characters(CLASSES.space!);
      case "S":
        return characters((other) => !CLASSES.space!(other));
    }
    if (c >= "1" && c <= "9") this.#fail("Back-references are not supported");
    return ESCAPED_ASSERTIONS[c] ?? this.#literal(c.charCodeAt(0));
  }

  #bracket(): RegexpNode {
    let at = this.#at + 1;
    const text = this.#text;
    const negated = text[at] === "^";
    if (negated) at++;
    const set = new Uint8Array(256);
    const add = (c: number): void => {
      set[c] = 1;
    };
    for (let first = true;; first = false) {
      if (at >= text.length) this.#fail("A set of characters lacks its ']'");
      if (text[at] === "]" && !first) break;
      let low: number;
      const named = /^\[([:.=])(.*?)\1\]/s.exec(text.slice(at, at + 40));
      if (named !== null) {
        at += named[0].length;
        if (named[1] === ":") {
          const test = CLASSES[named[2]!];
          if (test === undefined) this.#fail(`There is no class ${named[0]}`);
          for (let c = 0; c < 256; c++) if (test(c)) add(c);
          continue;
        }
        if (named[2]!.length !== 1) this.#fail(`${named[0]} must hold a single character`);
        low = named[2]!.charCodeAt(0);
      } else low = text.charCodeAt(at++);
      if (text[at] === "-" && at + 1 < text.length && text[at + 1] !== "]") {
        const end = /^\[[.=](.)[.=]\]/s.exec(text.slice(at + 1, at + 7));
        const high = end === null ? text.charCodeAt(at + 1) : end[1]!.charCodeAt(0);
        at += 1 + (end === null ? 1 : end[0].length);
        if (high < low) this.#fail("A range of characters runs backwards");
        for (let c = low; c <= high; c++) add(c);
      } else add(low);
    }
    this.#at = at + 1;
    // Case is folded before the set is turned around.
    const folded = this.#ignoreCase ? foldSet(set) : set;
    if (negated && this.#multiline) folded[10] = 1;
    return characters((c) => (folded[c] === 1) !== negated);
  }
}

function foldSet(set: Uint8Array): Uint8Array {
  const out = set.slice();
  for (let c = 65; c <= 90; c++) if (set[c] === 1 || set[c + 32] === 1) out[c] = out[c + 32] = 1;
  return out;
}

/**
 * A compiled expression over byte strings.
 *
 * @example
 * ```ts
 * import { PosixRegex } from "@groundwork/std/git";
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
    this.#automaton = new Automaton(parser.parse(), {
      longest: true,
      maxStates: MAX_STATES,
      tooLarge() {
        throw new GitError("limit", "The pattern is too big to compile");
      },
    });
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
