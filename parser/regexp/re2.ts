import { checkOptions } from "../../_internal/options.ts";
import { POLICY } from "../internal.ts";
import { codeBefore } from "./_nfa.ts";
import { Re2Syntax } from "./_re2_syntax.ts";
import { Automaton } from "./automaton.ts";
import { Re2Error } from "./re2_error.ts";

/** Options of a {@linkcode Re2}. All are false by default. */
export interface Re2Options {
  /** Ignore case, by Unicode's simple case folding, as `(?i)` does. */
  ignoreCase?: boolean;
  /** Let `^` and `$` match at line feeds too, as `(?m)` does. */
  multiline?: boolean;
  /** Let `.` match a line feed, as `(?s)` does. */
  dotAll?: boolean;
  /** Of the leftmost matches, find the longest (POSIX), not the first in order of preference (Perl). */
  longest?: boolean;
}

/** A match of a {@linkcode Re2}. Offsets count UTF-16 code units. */
export interface Re2Match {
  /** The offset of the first character. */
  readonly start: number;
  /** The offset after the last character. */
  readonly end: number;
  /** The matched text, then that of each group; `undefined` for a group that took no part. */
  readonly captures: readonly (string | undefined)[];
  /** The offsets of each entry of `captures`. */
  readonly spans: readonly (readonly [start: number, end: number] | undefined)[];
  /** The text of each named group. */
  readonly groups: Readonly<Record<string, string | undefined>>;
}

const MAX_STATES = 100_000;
const OPTION_RULES = {
  ignoreCase: "boolean",
  multiline: "boolean",
  dotAll: "boolean",
  longest: "boolean",
} as const;

function checkString(name: string, value: unknown): void {
  if (typeof value !== "string") {
    throw new TypeError(`Cannot use the regular expression: the ${name} must be a string`);
  }
}

/**
 * A regular expression in the syntax of RE2, which Go, Prometheus and Loki use. A search takes time
 * linear in the text (times the size of the pattern at worst), so patterns may come from users.
 * There is no lookaround, no back-reference and no `\C`. A character is a code point.
 *
 * @example
 * ```ts
 * import { Re2 } from "@groundwork/std/parser/regexp";
 * import { assertEquals } from "@std/assert";
 *
 * const request = new Re2("(?P<method>GET|POST) (?P<path>\\S+)");
 * assertEquals(request.exec("12:00 GET /users 200")?.groups.path, "/users");
 * assertEquals(request.testWhole("12:00 GET /users 200"), false);
 * assertEquals(new Re2("(a*)*b").test("a".repeat(100_000)), false);
 * ```
 */
export class Re2 {
  /** The pattern. */
  readonly source: string;
  /** The number of capturing groups. */
  readonly groupCount: number;
  /** The number of each named group, in the order of the pattern. */
  readonly groupNames: ReadonlyMap<string, number>;
  readonly #automaton: Automaton;

  /**
   * Compiles a pattern.
   *
   * @throws {Re2Error} If it is invalid, nests more than 500 groups or needs more than 100,000 states.
   * @throws {TypeError} If it is not a string, or an option is unknown or not a boolean.
   */
  constructor(source: string, options: Re2Options = {}) {
    checkString("pattern", source);
    const { ignoreCase = false, multiline = false, dotAll = false, longest = false } = checkOptions(
      "Re2",
      options,
      OPTION_RULES,
      POLICY,
    );
    const syntax = new Re2Syntax(source, { i: ignoreCase, m: multiline, s: dotAll, U: false });
    this.source = source;
    this.groupCount = syntax.groupCount;
    this.groupNames = syntax.names;
    this.#automaton = new Automaton(syntax.root, {
      longest,
      maxStates: MAX_STATES,
      tooLarge() {
        throw new Re2Error("too_large", 0, `more than ${MAX_STATES} states for the pattern`);
      },
    });
  }

  /** Returns the pattern that matches exactly `text`. */
  static escape(text: string): string {
    checkString("text", text);
    // floor-ignore: the pattern is RE2's
    return text.replace(/[\\.+*?()|[\]{}^$]/g, "\\$&");
  }

  /** Tells whether some part of the text matches. It is faster than {@linkcode exec}. */
  test(text: string): boolean {
    checkString("text", text);
    return this.#automaton.test(text);
  }

  /**
   * Tells whether the whole text matches, as a label matcher of Prometheus requires.
   *
   * @example
   * ```ts
   * import { Re2 } from "@groundwork/std/parser/regexp";
   * import { assertEquals } from "@std/assert";
   *
   * assertEquals(["503", "5030"].map((text) => new Re2("5..").testWhole(text)), [true, false]);
   * ```
   */
  testWhole(text: string): boolean {
    checkString("text", text);
    return this.#automaton.testWhole(text);
  }

  /**
   * Finds the leftmost match that begins at `from` or later. `^` and `\b` see the text before `from`.
   *
   * @throws {TypeError} If `from` is negative or not an integer.
   *
   * @example
   * ```ts
   * import { Re2 } from "@groundwork/std/parser/regexp";
   * import { assertEquals } from "@std/assert";
   *
   * assertEquals(new Re2("id=(?P<id>\\d+)").exec("?id=7")?.groups.id, "7");
   * ```
   */
  exec(text: string, from = 0): Re2Match | undefined {
    checkString("text", text);
    if (!Number.isInteger(from) || from < 0) {
      throw new TypeError(
        "Cannot use the regular expression: from must be an integer of at least 0",
      );
    }
    // No match begins inside a surrogate pair.
    if (codeBefore(text, from + 1) > 0xffff) from++;
    const found = this.#automaton.find(text, from);
    return found && this.#match(text, found.start, found.end);
  }

  /** Matches the whole text, and returns its groups. */
  execWhole(text: string): Re2Match | undefined {
    return this.testWhole(text) ? this.#match(text, 0, text.length) : undefined;
  }

  /**
   * Yields the matches that do not overlap. As in Go, an empty match right after another match is
   * left out. Each match is a search of its own, so a pattern that reads far beyond every match
   * (`a*b|a`) takes quadratic time in all.
   *
   * @example
   * ```ts
   * import { Re2 } from "@groundwork/std/parser/regexp";
   * import { assertEquals } from "@std/assert";
   *
   * assertEquals([...new Re2("a+").matchAll("a aa")].map(({ start }) => start), [0, 2]);
   * ```
   */
  *matchAll(text: string): Generator<Re2Match, undefined> {
    let previousEnd = -1;
    for (let match = this.exec(text); match !== undefined;) {
      const { start, end } = match;
      if (end !== previousEnd) yield match;
      previousEnd = end;
      match = this.exec(text, start === end ? end + 1 : end);
    }
  }

  /**
   * Replaces every match. In a template, `$1`, `$name`, `${1}` and `${name}` stand for a group (for
   * nothing if there is none) and `$$` for a dollar sign. As in Go, `$1x` means `${1x}`.
   *
   * @example
   * ```ts
   * import { Re2 } from "@groundwork/std/parser/regexp";
   * import { assertEquals } from "@std/assert";
   *
   * assertEquals(new Re2("(\\d+)px").replaceAll("1px 2px", "${1}em"), "1em 2em");
   * ```
   */
  replaceAll(text: string, replacement: string | ((match: Re2Match) => string)): string {
    if (typeof replacement !== "function") checkString("replacement", replacement);
    let result = "";
    let copied = 0;
    for (const match of this.matchAll(text)) {
      result += text.slice(copied, match.start) +
        (typeof replacement === "string" ? expand(replacement, match) : replacement(match));
      copied = match.end;
    }
    return result + text.slice(copied);
  }

  #match(text: string, start: number, end: number): Re2Match {
    const slots = this.#automaton.captures(text, start, end, this.groupCount);
    const spans: ([number, number] | undefined)[] = [];
    for (let slot = 0; slot < slots.length; slot += 2) {
      spans.push(slots[slot + 1]! < 0 ? undefined : [slots[slot]!, slots[slot + 1]!]);
    }
    const captures = spans.map((span) => span && text.slice(span[0], span[1]));
    const groups: Record<string, string | undefined> = Object.create(null);
    for (const [name, index] of this.groupNames) groups[name] = captures[index];
    return { start, end, captures, spans, groups };
  }
}

function expand(template: string, { captures, groups }: Re2Match): string {
  return template.replace(/\$(?:\$|(\w+)|\{(\w+)\})/g, (_, bare?: string, braced?: string) => {
    const name = bare ?? braced;
    if (name === undefined) return "$";
    return (/^(?:0|[1-9]\d*)$/.test(name) ? captures[Number(name)] : groups[name]) ?? "";
  });
}
