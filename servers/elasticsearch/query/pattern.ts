/** Wildcards and Lucene's regular expressions, matched in time linear in the term. */
import { Automaton, literal, type RegexpNode } from "../../../parser/regexp/automaton.ts";
import { SearchError } from "../errors.ts";

/** A compiled pattern. */
export interface TermPattern {
  /** The text with which every match starts. */
  readonly prefix: string;
  /** Tells whether a whole term matches. */
  test(term: string): boolean;
}

type Test = (code: number) => boolean;
/** `&` and `~` have no place in an NFA, so they combine the verdicts of whole automata. */
type Expression = RegexpNode | { kind: "and" | "or" | "not"; operands: Expression[] };

const MAX_STATES = 10_000;
const MAX_DEPTH = 100;
const ANY: RegexpNode = { kind: "character", test: () => true };
const NOTHING: RegexpNode = { kind: "character", test: () => false };
const ANY_TEXT: RegexpNode = { kind: "repeat", body: ANY, min: 0, max: Infinity };
const isDigit: Test = (code) => code >= 48 && code <= 57;
const isLetter: Test = (code) => (code | 32) >= 97 && (code | 32) <= 122;
const CLASSES: Readonly<Record<string, Test>> = {
  d: isDigit,
  s: (code) => code === 32 || code === 9 || code === 10 || code === 13,
  w: (code) => isDigit(code) || isLetter(code) || code === 95,
};

function character(code: number, ignoreCase: boolean): RegexpNode {
  if (!ignoreCase || !isLetter(code)) return literal(code);
  return { kind: "character", test: (other) => (other | 32) === (code | 32) };
}

function sequence(...parts: RegexpNode[]): RegexpNode {
  return parts.length === 1 ? parts[0]! : { kind: "sequence", parts };
}

function digits(from: number, to: number): RegexpNode {
  return { kind: "character", test: (code) => code >= 48 + from && code <= 48 + to };
}

/** The numbers from `low` to `high`, which have the same number of digits. */
function between(low: string, high: string): RegexpNode {
  if (low === "") return sequence();
  const first = Number(low[0]), last = Number(high[0]), width = low.length - 1;
  if (first === last) return sequence(digits(first, first), between(low.slice(1), high.slice(1)));
  const rest: RegexpNode = { kind: "repeat", body: digits(0, 9), min: width, max: width };
  if (/^.0*$/.test(low) && /^.9*$/.test(high)) return sequence(digits(first, last), rest);
  const parts = [
    sequence(digits(first, first), between(low.slice(1), "9".repeat(width))),
    sequence(digits(first + 1, last - 1), rest),
    sequence(digits(last, last), between("0".repeat(width), high.slice(1))),
  ];
  return { kind: "choice", parts };
}

/** `<01-20>` has a fixed width; `<1-20>` allows any number of leading zeros. */
function interval(from: string, to: string): RegexpNode {
  const low = Math.min(+from, +to), high = Math.max(+from, +to), padded = from.length;
  if (padded === to.length) {
    return between(`${low}`.padStart(padded, "0"), `${high}`.padStart(padded, "0"));
  }
  const parts: RegexpNode[] = [];
  for (let width = `${low}`.length; width <= `${high}`.length; width++) {
    const least = width === 1 ? low : Math.max(low, 10 ** (width - 1));
    parts.push(between(`${least}`, `${Math.min(high, 10 ** width - 1)}`));
  }
  const zeros: RegexpNode = { kind: "repeat", body: digits(0, 0), min: 0, max: Infinity };
  return sequence(zeros, { kind: "choice", parts });
}

/** The grammar is that of `org.apache.lucene.util.automaton.RegExp`, with all optional operators. */
class RegexpParser {
  #at = 0;
  #depth = 0;
  /** The repetitions of a repetition, as in `a**`. */
  #stacked = 0;

  constructor(readonly text: string, readonly ignoreCase: boolean) {}

  parse(): Expression {
    if (this.text === "") return sequence();
    const expression = this.#union();
    if (this.#at < this.text.length) this.#fail("expected the end");
    return expression;
  }

  #fail(reason: string): never {
    const message = `Cannot use the regular expression: ${reason} at position ${this.#at}`;
    throw new SearchError("invalid_query", message);
  }

  #take(symbol: string): boolean {
    return this.text[this.#at] === symbol && ++this.#at > 0;
  }

  #match(pattern: RegExp): RegExpExecArray | null {
    pattern.lastIndex = this.#at;
    const found = pattern.exec(this.text);
    if (found) this.#at = pattern.lastIndex;
    return found;
  }

  #plain(expression: Expression): RegexpNode {
    if (!("operands" in expression)) return expression;
    this.#fail("& and ~ are supported only on whole expressions, as in @&~(abc.+)");
  }

  #union(): Expression {
    if (++this.#depth > MAX_DEPTH) this.#fail("it is nested too deeply");
    const operands = [this.#intersection()];
    while (this.#take("|")) operands.push(this.#intersection());
    this.#depth--;
    if (operands.length === 1) return operands[0]!;
    if (operands.some((operand) => "operands" in operand)) return { kind: "or", operands };
    return { kind: "choice", parts: operands as RegexpNode[] };
  }

  #intersection(): Expression {
    const operands = [this.#concatenation()];
    while (this.#take("&")) operands.push(this.#concatenation());
    return operands.length === 1 ? operands[0]! : { kind: "and", operands };
  }

  #concatenation(): Expression {
    const parts = [this.#repetition()];
    while (!")|&".includes(this.text[this.#at] ?? ")")) parts.push(this.#repetition());
    if (parts.length === 1) return parts[0]!;
    return { kind: "sequence", parts: parts.map((part) => this.#plain(part)) };
  }

  #repetition(): Expression {
    let isNegated = false;
    while (this.#take("~")) isNegated = !isNegated;
    let body = this.#atom();
    if (isNegated) body = { kind: "not", operands: [body] };
    for (let found; (found = this.#match(/[?*+]|\{(\d+)(,(\d*))?\}/y));) {
      const [sign, least, comma, most] = found;
      const min = least ? +least : sign === "+" ? 1 : 0;
      const max = sign === "?" ? 1 : most ? +most : least && !comma ? min : Infinity;
      if (min > max) this.#fail("the repetition's bounds are out of order");
      if (min > MAX_STATES || (max > MAX_STATES && max < Infinity)) this.#fail("it is too large");
      // The automaton recurses for each level, and may run out of stack before its own limit.
      if (body.kind === "repeat" && ++this.#stacked > MAX_DEPTH) {
        this.#fail("it is nested too deeply");
      }
      body = { kind: "repeat", body: this.#plain(body), min, max };
    }
    if (this.text[this.#at] === "{") this.#fail("expected {n}, {n,} or {n,m}");
    return body;
  }

  #atom(): Expression {
    if (this.#take(".")) return ANY;
    if (this.#take("#")) return NOTHING;
    if (this.#take("@")) return ANY_TEXT;
    if (this.#take("[")) return this.#set();
    if (this.#take('"')) {
      const [, text] = this.#match(/([^"]*)"/y) ?? this.#fail("the quote is not closed");
      const parts = [...text!].map((one) => character(one.codePointAt(0)!, this.ignoreCase));
      return { kind: "sequence", parts };
    }
    if (this.#take("<")) {
      const [, from, to] = this.#match(/(\d{1,10})-(\d{1,10})>/y) ?? this.#fail("expected <n-m>");
      return interval(from!, to!);
    }
    if (this.#take("(")) {
      if (this.#take(")")) return sequence();
      const inner = this.#union();
      return this.#take(")") ? inner : this.#fail("expected )");
    }
    const test = this.#class();
    return test ? { kind: "character", test } : character(this.#code(), this.ignoreCase);
  }

  #class(): Test | undefined {
    const name = this.#match(/\\([dsw])/iy)?.[1];
    if (name === undefined) return undefined;
    const test = CLASSES[name.toLowerCase()]!;
    return name in CLASSES ? test : (code) => !test(code);
  }

  #code(): number {
    this.#take("\\");
    const code = this.text.codePointAt(this.#at) ?? this.#fail("it ends early");
    this.#at += code > 0xffff ? 2 : 1;
    return code;
  }

  #range(): Test {
    const from = this.#code(), to = this.#take("-") ? this.#code() : from;
    if (from > to) this.#fail("the range is out of order");
    // As in Lucene, only single letters ignore their case, and ranges do not.
    if (from === to) return (character(from, this.ignoreCase) as { test: Test }).test;
    return (code) => code >= from && code <= to;
  }

  #set(): RegexpNode {
    const isNegated = this.#take("^"), tests: Test[] = [];
    do tests.push(this.#class() ?? this.#range()); while (!this.#take("]"));
    return { kind: "character", test: (code) => tests.some((test) => test(code)) !== isNegated };
  }
}

function parseWildcard(pattern: string, ignoreCase: boolean): RegexpNode {
  const parts = (pattern.match(/\*+|\\?./gsu) ?? []).map((part) => {
    if (part[0] === "*") return ANY_TEXT;
    if (part === "?") return ANY;
    return character(part.codePointAt(part[0] === "\\" && part.length > 1 ? 1 : 0)!, ignoreCase);
  });
  return { kind: "sequence", parts };
}

function prefixOf(expression: Expression): string {
  let prefix = "";
  for (const part of expression.kind === "sequence" ? expression.parts : [expression]) {
    if (part.kind !== "character" || part.code === undefined) break;
    prefix += String.fromCodePoint(part.code);
  }
  return prefix;
}

function tooLarge(): never {
  const message = `Cannot use the pattern: it needs more than ${MAX_STATES} states`;
  throw new SearchError("invalid_query", message);
}

function compile(expression: Expression): (term: string) => boolean {
  if (!("operands" in expression)) {
    const automaton = new Automaton(expression, { maxStates: MAX_STATES, tooLarge });
    return (term) => automaton.testWhole(term);
  }
  const tests = expression.operands.map(compile);
  if (expression.kind === "and") return (term) => tests.every((test) => test(term));
  const wanted = expression.kind === "or";
  return (term) => tests.some((test) => test(term)) === wanted;
}

/**
 * Compiles a pattern that must match a whole term.
 *
 * @throws {SearchError} `invalid_query` if it is malformed or too large.
 */
export function compilePattern(
  kind: "wildcard" | "regexp",
  pattern: string,
  caseInsensitive: boolean,
): TermPattern {
  const expression = kind === "wildcard"
    ? parseWildcard(pattern, caseInsensitive)
    : new RegexpParser(pattern, caseInsensitive).parse();
  return { prefix: prefixOf(expression), test: compile(expression) };
}
