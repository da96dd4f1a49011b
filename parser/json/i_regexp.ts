import { getOrInsert } from "../../_internal/get_or_insert.ts";
import {
  ASSERTIONS,
  Automaton,
  characterClass,
  literal,
  type RegexpNode,
} from "../regexp/automaton.ts";

/**
 * A text that is not an I-Regexp, or one that is larger than the limits.
 *
 * @example
 * ```ts
 * import { IRegexp, IRegexpError } from "@groundwork/std/parser";
 * import { assertEquals, assertThrows } from "@std/assert";
 *
 * assertEquals(assertThrows(() => new IRegexp("(a"), IRegexpError).code, "syntax");
 * ```
 *
 * @category JSON queries and patches
 */
export class IRegexpError extends Error {
  /** Always `"IRegexpError"`. */
  override readonly name = "IRegexpError";
  /**
   * The kind of failure:
   *
   * - `syntax`: the pattern is not an I-Regexp;
   * - `too-large`: the pattern needs more than 20,000 states.
   */
  readonly code: "syntax" | "too-large";
  /** The position of the error, in UTF-16 units from 0. */
  readonly offset: number;

  /** Made by `IRegexp`. */
  constructor(code: "syntax" | "too-large", offset: number, message: string) {
    super(message);
    this.code = code;
    this.offset = offset;
  }
}

/** Most states of a compiled expression; `(a{100}){100}` has about ten thousand. */
const MAX_STATES = 20_000;
/** Most levels of groups. */
const MAX_GROUPS = 200;

/** Tells whether a code point is in a class. */
type Accepts = (point: number) => boolean;

const CATEGORY = /^(?:L[lmotu]?|M[cen]?|N[dlo]?|P[cdefios]?|Z[lps]?|S[ckmo]?|C[cfno]?)$/;
const SINGLE_ESCAPES: Record<string, number> = { n: 10, r: 13, t: 9 };
const ESCAPABLE = "()*+-.?[\\]^{|}";
/** Characters that stand for themselves only after a backslash. */
const SPECIAL = "()*+.?[\\]{|}";

const categories = new Map<string, Accepts>();

function category(name: string, negated: boolean): Accepts {
  const key = (negated ? "P" : "p") + name;
  return getOrInsert(categories, key, () => characterClass(`\\${key[0]}{${name}}`).test);
}

class Parser {
  #at = 0;
  #depth = 0;
  readonly #text: string;

  constructor(text: string) {
    this.#text = text;
  }

  parse(): RegexpNode {
    const node = this.#choice();
    if (this.#at < this.#text.length) this.#fail("unexpected ')'");
    return node;
  }

  #fail(why: string): never {
    throw new IRegexpError(
      "syntax",
      this.#at,
      `Cannot read the I-Regexp at position ${this.#at}: ${why}`,
    );
  }

  #choice(): RegexpNode {
    const parts = [this.#sequence()];
    while (this.#text[this.#at] === "|") {
      this.#at++;
      parts.push(this.#sequence());
    }
    return parts.length === 1 ? parts[0]! : { kind: "choice", parts };
  }

  #sequence(): RegexpNode {
    const parts: RegexpNode[] = [];
    while (this.#at < this.#text.length) {
      const character = this.#text[this.#at]!;
      if (character === "|" || character === ")") break;
      parts.push(this.#quantified(this.#atom(character)));
    }
    return parts.length === 1 ? parts[0]! : { kind: "sequence", parts };
  }

  #quantified(body: RegexpNode): RegexpNode {
    switch (this.#text[this.#at]) {
      case "*":
        this.#at++;
        return { kind: "repeat", body, min: 0, max: Infinity };
      case "+":
        this.#at++;
        return { kind: "repeat", body, min: 1, max: Infinity };
      case "?":
        this.#at++;
        return { kind: "repeat", body, min: 0, max: 1 };
      case "{": {
        const match = /^\{([0-9]+)(?:(,)([0-9]*))?\}/.exec(
          this.#text.slice(this.#at, this.#at + 64),
        );
        if (match === null) this.#fail("'{' does not start a repetition such as '{2,3}'");
        const min = Number(match[1]);
        const max = match[2] === undefined ? min : match[3] === "" ? Infinity : Number(match[3]);
        if (max < min) this.#fail("the repetition's bounds are in the wrong order");
        this.#at += match[0].length;
        return { kind: "repeat", body, min, max };
      }
      default:
        return body;
    }
  }

  #atom(character: string): RegexpNode {
    if (character === "(") {
      if (++this.#depth > MAX_GROUPS) this.#fail(`more than ${MAX_GROUPS} levels of groups`);
      this.#at++;
      const node = this.#choice();
      if (this.#text[this.#at] !== ")") this.#fail("')' is missing");
      this.#at++;
      this.#depth--;
      return node;
    }
    if (character === ".") {
      this.#at++;
      return { kind: "character", test: (point) => point !== 10 && point !== 13 };
    }
    if (character === "[") return { kind: "character", test: this.#class() };
    if (character === "\\") {
      const escape = this.#escape();
      return typeof escape === "number" ? literal(escape) : { kind: "character", test: escape };
    }
    if (character === "^" || character === "$") {
      this.#at++;
      return character === "^" ? ASSERTIONS.textStart : ASSERTIONS.textEnd;
    }
    if (SPECIAL.includes(character)) this.#fail(`'${character}' must be escaped`);
    return literal(this.#character());
  }

  /** Reads one code point. */
  #character(): number {
    const point = this.#text.codePointAt(this.#at)!;
    if (point >= 0xd800 && point <= 0xdfff) this.#fail("half of a surrogate pair");
    this.#at += point > 0xffff ? 2 : 1;
    return point;
  }

  #escape(): number | Accepts {
    const letter = this.#text[this.#at + 1] ?? "";
    if (letter === "p" || letter === "P") {
      const match = /^\{([A-Z][a-z]?)\}/.exec(this.#text.slice(this.#at + 2, this.#at + 6));
      if (match === null || !CATEGORY.test(match[1]!)) this.#fail("unknown character category");
      this.#at += 2 + match[0].length;
      return category(match[1]!, letter === "P");
    }
    const single = SINGLE_ESCAPES[letter];
    if (single === undefined && (letter === "" || !ESCAPABLE.includes(letter))) {
      this.#fail("unknown escape sequence");
    }
    this.#at += 2;
    return single ?? letter.charCodeAt(0);
  }

  #class(): Accepts {
    this.#at++;
    const negated = this.#text[this.#at] === "^";
    if (negated) this.#at++;
    const ranges: number[] = [];
    const others: Accepts[] = [];
    let first = true;
    for (;;) {
      const character = this.#text[this.#at];
      if (character === undefined) this.#fail("']' is missing");
      if (character === "]") {
        if (first) this.#fail("the class is empty");
        this.#at++;
        break;
      }
      if (character === "-" && !first && this.#text[this.#at + 1] !== "]") {
        this.#fail("'-' must be first, last or escaped");
      }
      const plain = character === "-";
      const low = this.#classItem();
      first = false;
      if (typeof low !== "number") {
        others.push(low);
        continue;
      }
      let high = low;
      if (!plain && this.#text[this.#at] === "-" && this.#text[this.#at + 1] !== "]") {
        this.#at++;
        const end = this.#text[this.#at] === "-"
          ? this.#fail("'-' must be escaped")
          : this.#classItem();
        if (typeof end !== "number" || end < low) this.#fail("the range is not in order");
        high = end;
      }
      ranges.push(low, high);
    }
    return (point) => {
      for (let i = 0; i < ranges.length; i += 2) {
        if (point >= ranges[i]! && point <= ranges[i + 1]!) return !negated;
      }
      for (const accepts of others) if (accepts(point)) return !negated;
      return negated;
    };
  }

  #classItem(): number | Accepts {
    const character = this.#text[this.#at];
    if (character === undefined) this.#fail("']' is missing");
    if (character === "\\") return this.#escape();
    if (character === "[") this.#fail("'[' must be escaped");
    return this.#character();
  }
}

/**
 * An I-Regexp (RFC 9485), the regular expressions of JSONPath: no back references, no look-around, no lazy
 * forms. Matching takes time proportional to the text (times the expression's size at worst), never exponential.
 *
 * Characters are Unicode code points; `.` is any but LF and CR. `^` and `$` hold at the start and the end of the text, as in the
 * mappings of section 5 and in JSONPath's conformance suite.
 *
 * @example
 * ```ts
 * import { IRegexp } from "@groundwork/std/parser/json";
 * import { assertEquals } from "@std/assert";
 *
 * const date = new IRegexp("[0-9]{4}-[0-9]{2}");
 * assertEquals(date.matches("2025-01"), true);
 * assertEquals(date.matches("on 2025-01-15"), false);
 * assertEquals(date.isFoundIn("on 2025-01-15"), true);
 * assertEquals(new IRegexp("(a*)*b").matches("a".repeat(100_000)), false);
 * ```
 *
 * @category JSON queries and patches
 */
export class IRegexp {
  /** The expression's text. */
  readonly source: string;
  readonly #automaton: Automaton;

  /**
   * Compiles an expression.
   *
   * @throws {IRegexpError} For anything that is not an I-Regexp, or needs more than 20,000 states.
   */
  constructor(source: string) {
    this.source = source;
    this.#automaton = new Automaton(new Parser(source).parse(), {
      maxStates: MAX_STATES,
      tooLarge() {
        throw new IRegexpError(
          "too-large",
          source.length,
          `Cannot compile the I-Regexp: it needs more than ${MAX_STATES} states`,
        );
      },
    });
  }

  /** Tells whether the expression matches the whole of `text`. */
  matches(text: string): boolean {
    return this.#automaton.testWhole(text);
  }

  /** Tells whether the expression matches some part of `text`. */
  isFoundIn(text: string): boolean {
    return this.#automaton.test(text);
  }
}
