/**
 * The patterns that a lexer's automaton can match. Any other is left to its `RegExp`.
 *
 * The pattern language is the regular part of ECMAScript's with the flag `u`: literals, `.`, `[…]`, `[^…]`, `\d \w \s` and their
 * negations, `\p{…}`, escapes, `(…)`, `|`, `* + ?`, `{m}`, `{m,}`, `{m,n}` and their lazy forms. A character is a code point.
 */
import { repetition } from "./_nonempty_rounds.ts";
import { BEYOND, type Range, rangeSet, type RegexpNode } from "./regexp/internal.ts";

/**
 * Thrown when a table of token rules is wrong.
 *
 * @example
 * ```ts
 * import { Lexer, LexerDefinitionError } from "@groundwork/std/parser";
 * import { assertThrows } from "@std/assert";
 *
 * assertThrows(() => new Lexer([{ name: "word", pattern: "[a-z" }]), LexerDefinitionError);
 * ```
 *
 * @category Lexers and parsers
 */
export class LexerDefinitionError extends Error {
  /** Always `"LexerDefinitionError"`. */
  override readonly name = "LexerDefinitionError";
  /** Stable identifier of this kind of error. */
  readonly code = "lexer-definition";
}

const MAX_NESTING = 64;
const MAX_REPEAT = 256;
/** What follows the `(` of a group that has a name or does not capture. */
const GROUP_PREFIX = /^\?(?::|<\w+>)/;
const LINE_BREAKS: Range[] = [[10, 10], [13, 13], [0x2028, 0x2029]];
const DIGITS: Range[] = [[48, 57]];
const WORDS: Range[] = [[48, 57], [65, 90], [95, 95], [97, 122]];
const SPACES: Range[] = [
  [9, 13],
  [32, 32],
  [160, 160],
  [0x1680, 0x1680],
  [0x2000, 0x200a],
  [0x2028, 0x2029],
  [0x202f, 0x202f],
  [0x205f, 0x205f],
  [0x3000, 0x3000],
  [0xfeff, 0xfeff],
];
const CONTROL: Record<string, number> = { n: 10, r: 13, t: 9, f: 12, v: 11, "0": 0 };

/** The letters that count as `s` and `k` with the flags `iu`. */
const FOLDED_WORDS: Range[] = [...WORDS, [0x17f, 0x17f], [0x212a, 0x212a]];

const NEAR_ASCII_LETTERS = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ\u017f\u212a";

/** The flags that change what a pattern matches. */
export interface PatternFlags {
  readonly ignoreCase: boolean;
  readonly unicode: boolean;
  readonly dotAll: boolean;
}

/** Ends the reading of a pattern that is malformed, or has no automaton. */
class UnsupportedPattern extends Error {}

/** Reads a pattern. Returns `undefined` if it is malformed, or if only a `RegExp` can match it. */
export function parsePattern(text: string, flags: PatternFlags): RegexpNode | undefined {
  try {
    return new PatternParser(text, flags).parse();
  } catch (error) {
    if (error instanceof UnsupportedPattern) return undefined;
    throw error;
  }
}

/** Returns the node for a text that stands for exactly itself. */
export function parseLiteral(text: string, ignoreCase: boolean): RegexpNode {
  const parts = Array.from(text, (char) => {
    const point = char.codePointAt(0)!;
    return rangeSet(ignoreCase ? inAnyCase([[point, point]], point > 0xffff) : [[point, point]]);
  });
  return { kind: "sequence", parts };
}

class PatternParser {
  readonly #text: string;
  readonly #flags: PatternFlags;
  #at = 0;
  #depth = 0;

  constructor(text: string, flags: PatternFlags) {
    this.#flags = flags;
    this.#text = text;
  }

  parse(): RegexpNode {
    const pattern = this.#choice();
    if (this.#at < this.#text.length) this.#fail("unexpected ')'");
    return pattern;
  }

  #fail(reason: string): never {
    throw new UnsupportedPattern(reason);
  }

  #choice(): RegexpNode {
    if (++this.#depth > MAX_NESTING) this.#fail("too many nested groups");
    const parts = [this.#sequence()];
    while (this.#text[this.#at] === "|") {
      this.#at++;
      parts.push(this.#sequence());
    }
    this.#depth--;
    return parts.length === 1 ? parts[0]! : { kind: "choice", parts };
  }

  #sequence(): RegexpNode {
    const parts: RegexpNode[] = [];
    while (this.#at < this.#text.length && !"|)".includes(this.#text[this.#at]!)) {
      parts.push(this.#repeat());
    }
    return parts.length === 1 ? parts[0]! : { kind: "sequence", parts };
  }

  #repeat(): RegexpNode {
    const body = this.#atom();
    const bounds = this.#bounds();
    if (bounds === undefined) return body;

    const isLazy = this.#text[this.#at] === "?";
    if (isLazy) this.#at++;
    if (this.#bounds() !== undefined) this.#fail("a repetition of a repetition");
    return repetition(body, ...bounds, !isLazy);
  }

  #bounds(): [min: number, max: number] | undefined {
    const char = this.#text[this.#at];
    if (char === "*" || char === "+" || char === "?") {
      this.#at++;
      return [char === "+" ? 1 : 0, char === "?" ? 1 : Infinity];
    }
    if (char !== "{") return undefined;

    const bounds = /^\{(\d+)(,(\d*))?\}/.exec(this.#text.slice(this.#at, this.#at + 16));
    if (bounds === null) this.#fail("a bad repetition");
    const min = Number(bounds[1]);
    const max = bounds[2] === undefined ? min : bounds[3] === "" ? Infinity : Number(bounds[3]);
    if (min > MAX_REPEAT || (max !== Infinity && max > MAX_REPEAT) || min > max) {
      this.#fail(`a repetition beyond ${MAX_REPEAT}`);
    }
    this.#at += bounds[0].length;
    return [min, max];
  }

  #atom(): RegexpNode {
    const char = this.#text[this.#at]!;
    if (char === "(") {
      this.#at++;
      this.#at += GROUP_PREFIX.exec(this.#text.slice(this.#at))?.[0].length ?? 0;
      if (this.#text[this.#at] === "?") this.#fail("look-around or a modifier");
      const inner = this.#choice();
      if (this.#text[this.#at] !== ")") this.#fail("a group that is not closed");
      this.#at++;
      return inner;
    }
    if (char === "[") return this.#set();
    if (char === ".") {
      this.#at++;
      return rangeSet(complement(this.#flags.dotAll ? [] : LINE_BREAKS));
    }
    if (char === "^" || char === "$") this.#fail("an anchor");
    if (char === "\\") return rangeSet(this.#folded(this.#escape()));
    if ("*+?{}])".includes(char)) this.#fail(`an unescaped '${char}'`);
    const point = this.#text.codePointAt(this.#at)!;
    this.#at += point > 0xffff ? 2 : 1;
    return rangeSet(this.#folded([[point, point]]));
  }

  #folded(ranges: readonly Range[]): readonly Range[] {
    return this.#flags.ignoreCase ? inAnyCase(ranges, this.#flags.unicode) : ranges;
  }

  #set(): RegexpNode {
    this.#at++;
    const negated = this.#text[this.#at] === "^";
    if (negated) this.#at++;
    const ranges: Range[] = [];
    while (this.#text[this.#at] !== "]") {
      if (this.#at >= this.#text.length) this.#fail("a set that is not closed");
      const first = this.#member();
      const single = first.length === 1 && first[0]![0] === first[0]![1];
      if (single && this.#text[this.#at] === "-" && this.#text[this.#at + 1] !== "]") {
        this.#at++;
        // `[\uD800-\uDBFF\uDC00-\uDFFF]` is two ranges of surrogates, with no pair in it.
        const last = this.#member(first[0]![0] < 0xd800 || first[0]![0] > 0xdfff);
        const isCharacter = last.length === 1 && last[0]![0] === last[0]![1];
        if (!isCharacter || last[0]![1] < first[0]![0]) this.#fail("a bad range");
        ranges.push(this.#named(first[0]![0], last[0]![1]));
      } else ranges.push(...first);
    }
    this.#at++;
    // Case is folded first: `[^a]` excludes `A` too.
    return rangeSet(negated ? complement(this.#folded(ranges)) : this.#folded(ranges));
  }

  /** A range that the pattern spells out. One that goes on past U+FFFF is meant as code points. */
  #named(low: number, high: number): Range {
    if (!this.#flags.unicode && low <= 0xdfff && high >= 0xd800 && high <= 0xffff) {
      this.#fail("half of a character, which the automaton reads whole");
    }
    return [low, high];
  }

  #member(joinsPairs = true): readonly Range[] {
    if (this.#text[this.#at] === "\\") return this.#escape(joinsPairs);
    const point = this.#text.codePointAt(this.#at);
    if (point === undefined) this.#fail("a set that is not closed");
    this.#at += point > 0xffff ? 2 : 1;
    return [[point, point]];
  }

  #escape(joinsPairs = true): readonly Range[] {
    const rest = this.#text.slice(this.#at + 1, this.#at + 40);
    if (/^0\d/.test(rest)) this.#fail("an octal escape");

    const pair = joinsPairs &&
      /^u([dD][89abAB][\da-fA-F]{2})\\u([dD][c-fC-F][\da-fA-F]{2})/.exec(rest);
    if (pair) {
      this.#at += 1 + pair[0].length;
      const point = String.fromCharCode(parseInt(pair[1]!, 16), parseInt(pair[2]!, 16)).codePointAt(
        0,
      )!;
      return [[point, point]];
    }
    const code = /^(?:x([0-9a-fA-F]{2})|u([0-9a-fA-F]{4})|u\{([0-9a-fA-F]{1,6})\})/.exec(rest);
    if (code !== null) {
      this.#at += 1 + code[0].length;
      const point = parseInt(code[1] ?? code[2] ?? code[3]!, 16);
      if (point > 0x10ffff) this.#fail("a character beyond U+10FFFF");
      return [this.#named(point, point)];
    }
    const property = /^[pP]\{[A-Za-z_=]+\}/.exec(rest);
    if (property !== null) {
      this.#at += 1 + property[0].length;
      return propertyRanges(`\\${property[0]}`, (reason) => this.#fail(reason));
    }
    const char = rest[0];
    if (char === undefined) this.#fail("a lone backslash");
    this.#at += 2;
    if (char === "d") return DIGITS;
    if (char === "D") return complement(DIGITS);
    const words = this.#flags.ignoreCase && this.#flags.unicode ? FOLDED_WORDS : WORDS;
    if (char === "w") return words;
    if (char === "W") return complement(words);
    if (char === "s") return SPACES;
    if (char === "S") return complement(SPACES);
    const control = CONTROL[char];
    if (control !== undefined) return [[control, control]];
    if (/[A-Za-z0-9]/.test(char)) this.#fail(`an unknown escape '\\${char}'`);
    const point = rest.codePointAt(0)!;
    if (point > 0xffff) this.#at++;
    return [[point, point]];
  }
}

const properties = new Map<string, Range[]>();

const BLOCK = 2048;

/** The characters from `start` on. */
function blockText(start: number): string {
  const points = new Array<number>(BLOCK);
  for (let i = 0; i < BLOCK; i++) points[i] = start + i;
  return String.fromCodePoint.apply(null, points);
}

function test(pattern: RegExp, point: number): boolean {
  const found = pattern.test(String.fromCodePoint(point));
  pattern.lastIndex = 0;
  return found;
}

/** Asks the host's expressions for the code points of a property. */
function propertyRanges(source: string, fail: (reason: string) => never): Range[] {
  const known = properties.get(source);
  if (known !== undefined) return known;
  let runs: RegExp;
  try {
    runs = new RegExp(`${source}+`, "gu");
  } catch {
    fail(`an unknown property ${source}`);
  }
  const ranges: [number, number][] = [];
  const add = (low: number, high: number) => {
    const last = ranges.at(-1);
    if (last !== undefined && last[1] === low - 1) last[1] = high;
    else ranges.push([low, high]);
  };
  for (let start = 0; start < BEYOND;) {
    const plane = start >> 16;
    if (plane > 3 && plane !== 14) {
      // Nothing is assigned here, or all of it to private use: only the plane's last two may differ from the rest.
      if (test(runs, start)) add(start, start + 0xfffd);
      if (test(runs, start + 0xfffe)) add(start + 0xfffe, start + 0xffff);
      start += 0x10000;
      continue;
    }
    if (start === 0xd800) {
      // Surrogates would pair up in a text.
      if (test(runs, start)) add(start, 0xdfff);
    } else {
      const width = plane > 0 ? 2 : 1;
      for (const { 0: run, index } of blockText(start).matchAll(runs)) {
        add(start + index / width, start + (index + run.length) / width - 1);
      }
    }
    start += BLOCK;
  }
  properties.set(source, ranges);
  return ranges;
}

function complement(ranges: readonly Range[]): Range[] {
  const sorted = ranges.toSorted((a, b) => a[0] - b[0]);
  const out: Range[] = [];
  let next = 0;
  for (const [low, high] of sorted) {
    if (low > next) out.push([next, low - 1]);
    next = Math.max(next, high + 1);
  }
  if (next <= 0x10ffff) out.push([next, 0x10ffff]);
  return out;
}

/** Every letter that has another case. */
let casedLetters: string | undefined;

function listCasedLetters(): string {
  const ranges = propertyRanges("\\p{Changes_When_Casemapped}", (reason) => {
    throw new Error(reason);
  });
  return ranges
    .flatMap(([low, high]) => Array.from({ length: high - low + 1 }, (_, at) => low + at))
    .map((point) => String.fromCodePoint(point)).join("");
}

/** Adds the letters that the host's expressions take for those of a set, with or without the flag `u`. */
function inAnyCase(ranges: readonly Range[], unicode: boolean): readonly Range[] {
  const escape = (point: number): string =>
    unicode ? `\\u{${point.toString(16)}}` : `\\u${point.toString(16).padStart(4, "0")}`;
  const members = ranges.filter(([low]) => unicode || low <= 0xffff)
    .map(([low, high]) => `${escape(low)}-${escape(unicode ? high : Math.min(high, 0xffff))}`);

  // Keywords, the usual case, are spared the tables of Unicode.
  const isAscii = ranges.every(([, high]) => high < 128);
  const letters = isAscii ? NEAR_ASCII_LETTERS : casedLetters ??= listCasedLetters();
  const found = letters.match(new RegExp(`[${members.join("")}]`, unicode ? "giu" : "gi")) ?? [];
  const points = found.filter((letter) => letter.isWellFormed()).map((one) => one.codePointAt(0)!);
  return [...ranges, ...points.map((point): Range => [point, point])];
}
