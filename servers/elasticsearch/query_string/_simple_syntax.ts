/**
 * The syntax of Lucene's `SimpleQueryParser`. Operators apply from left to right, and one that is
 * misplaced or not closed is passed over.
 */
import type { Query } from "../query.ts";
import { type Leaves, MAX_DEPTH } from "./leaves.ts";
import { type QueryStringOptions, SIMPLE_OPERATORS, type SimpleOperator } from "./options.ts";

type Occurrence = "must" | "should";

/** An operand, and how it is joined to everything before it. */
interface Term {
  occurrence: Occurrence;
  query: Query;
}

/** The edits of `word~` and the slop of `"a phrase"~`. */
const DEFAULT_DISTANCE = 2;
const MAX_EDITS = 2;

const JOINERS: Partial<Record<SimpleOperator, Occurrence>> = { and: "must", or: "should" };
/** The operators that need no white space before them. */
const DELIMITERS: ReadonlySet<SimpleOperator | undefined> = new Set([
  "and",
  "or",
  "phrase",
  "precedence",
  "whitespace",
]);

const SIGNS: Readonly<Record<string, SimpleOperator>> = {
  "+": "and",
  "|": "or",
  "-": "not",
  '"': "phrase",
  "(": "precedence",
  ")": "precedence",
  "\\": "escape",
  " ": "whitespace",
  "\t": "whitespace",
  "\n": "whitespace",
  "\r": "whitespace",
};

function negated(query: Query): Query {
  return { type: "bool", mustNot: [query], should: [{ type: "all" }] };
}

/** Makes one query of each run of terms with the same operator: `a + b | c | d` has two. */
function joined(terms: readonly Term[]): Query | undefined {
  let result = terms[0]?.query;

  for (let start = 1, end = 1; start < terms.length; start = end) {
    const { occurrence } = terms[start]!;
    while (terms[end]?.occurrence === occurrence) end++;
    const run = terms.slice(start, end).map(({ query }) => query);
    result = { type: "bool", [occurrence]: [result, ...run] };
  }

  return result;
}

export class SimpleParser {
  readonly #text: string;
  readonly #leaves: Leaves;
  readonly #allowed: readonly SimpleOperator[];
  readonly #default: Occurrence;
  /** The position of the closing parenthesis for each opening one that has one. */
  readonly #partners = new Map<number, number>();
  #at = 0;

  constructor(text: string, leaves: Leaves, { simple, operator }: QueryStringOptions) {
    this.#text = text;
    this.#leaves = leaves;
    this.#allowed = Array.isArray(simple) ? simple : SIMPLE_OPERATORS;
    this.#default = operator === "and" ? "must" : "should";
    for (let at = 0, open: number[] = []; at < text.length; at++) {
      if (this.#operatorAt(at) === "escape") at++;
      else if (text[at] === "(") open.push(at);
      else if (text[at] === ")" && open.length > 0) this.#partners.set(open.pop()!, at);
    }
  }

  parse(): Query | undefined {
    return this.#text.trim() === "*" ? { type: "all" } : joined(this.#terms(this.#text.length, 0));
  }

  #operatorAt(at: number): SimpleOperator | undefined {
    const operator = SIGNS[this.#text[at]!];
    return operator && this.#allowed.includes(operator) ? operator : undefined;
  }

  #terms(end: number, depth: number): Term[] {
    const terms: Term[] = [];
    // Of several operators between two operands, the first counts.
    const between: Occurrence[] = [];

    while (this.#at < end) {
      const minuses = this.#read(end, (at) => this.#operatorAt(at) !== "not").length;
      if (this.#at === end) break;

      const operator = this.#operatorAt(this.#at);
      const joiner = operator && JOINERS[operator];
      if (joiner !== undefined) between.push(joiner);

      const query = this.#operand(end, depth);
      if (query === undefined) continue;
      const [occurrence = this.#default] = between.splice(0);
      terms.push({ occurrence, query: minuses % 2 === 1 ? negated(query) : query });
    }

    return terms;
  }

  /** Reads a word, a phrase or a group. Where none starts, it passes one character. */
  #operand(end: number, depth: number): Query | undefined {
    const start = this.#at;
    const operator = this.#operatorAt(start);
    if (!DELIMITERS.has(operator)) return this.#word(end);

    this.#at++;
    if (operator === "phrase") return this.#phrase(end);
    const close = this.#partners.get(start);
    if (close === undefined || depth >= MAX_DEPTH) return undefined;

    const terms = this.#terms(close, depth + 1);
    this.#at = close + 1;
    return joined(terms);
  }

  /** Reads characters up to one where `stops` holds, and takes the backslashes out. */
  #read(end: number, stops: (at: number) => boolean): string {
    let text = "";
    for (; this.#at < end && !stops(this.#at); this.#at++) {
      if (this.#operatorAt(this.#at) === "escape" && ++this.#at === end) break;
      text += this.#text[this.#at];
    }
    return text;
  }

  #isDelimiter(at: number): boolean {
    return DELIMITERS.has(this.#operatorAt(at));
  }

  #isTilde(at: number, meaning: "fuzzy" | "slop"): boolean {
    return this.#text[at] === "~" && this.#allowed.includes(meaning);
  }

  /** Reads the `~N` behind an operand. Returns 0 if there is none, or if `N` is not a count. */
  #distance(end: number, meaning: "fuzzy" | "slop"): number {
    if (this.#at >= end || !this.#isTilde(this.#at, meaning)) return 0;

    const count = this.#read(end, (at) => this.#isDelimiter(at)).slice("~".length);
    if (count === "") return DEFAULT_DISTANCE;
    return /^\d+$/.test(count) ? Number(count) : 0;
  }

  /** Reads what follows an opening quote. Without a closing one, it reads nothing. */
  #phrase(end: number): Query | undefined {
    const start = this.#at;
    const text = this.#read(end, (at) => this.#text[at] === '"');
    if (this.#at >= end) {
      this.#at = start;
      return undefined;
    }

    this.#at++;
    const slop = this.#distance(end, "slop");
    return text === "" ? undefined : this.#leaves.match(undefined, text, slop);
  }

  #word(end: number): Query | undefined {
    const start = this.#at;
    const text = this.#read(
      end,
      (at) => this.#isDelimiter(at) || (at > start && this.#isTilde(at, "fuzzy")),
    );
    if (text === "") return undefined;

    const hasStar = /[^\\]\*$/.test(this.#text.slice(start, this.#at));
    const edits = Math.min(this.#distance(end, "fuzzy"), MAX_EDITS);
    if (edits > 0) return this.#leaves.fuzzy(undefined, text, edits);
    return hasStar && this.#allowed.includes("prefix")
      ? this.#leaves.pattern(undefined, "prefix", text.slice(0, -1))
      : this.#leaves.match(undefined, text);
  }
}
