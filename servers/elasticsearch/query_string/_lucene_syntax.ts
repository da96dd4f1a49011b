/**
 * The syntax of Lucene's classic query parser, with Elasticsearch's `>=` and `_exists_`. `AND` and
 * `OR` have no precedence there: they only make their neighbours required or optional.
 */
import type { Query } from "../query.ts";
import { boosted, type Bounds, type Leaves, MAX_DEPTH, syntaxError } from "./leaves.ts";
import type { QueryStringOptions } from "./options.ts";

type Kind = keyof typeof TOKENS | "AND" | "OR" | "NOT" | "pattern" | "end";
type Occurrence = "must" | "should" | "mustNot";

interface Token {
  kind: Kind;
  text: string;
  at: number;
}

/** A clause with the operators that bear on it. */
interface Operand {
  query: Query;
  sign: "+" | "-" | undefined;
  /** The `AND` and `OR` on both its sides, in the order of the text. */
  conjunctions: Kind[];
}

const TOKENS = {
  bare: /[+!-](?=\s)/y,
  sign: /[+!():-]/y,
  boost: /\^\d+(?:\.\d+)?/y,
  slop: /~[\d.]*/y,
  phrase: /"(?:[^"\\]|\\.)*"/sy,
  regexp: /\/(?:[^\/\\]|\\.)*\//sy,
  range: /[[{](?:[^\]}"]|"(?:[^"\\]|\\.)*")*[\]}]/sy,
  word: /(?:[^\s!():^[\]"{}~\\\/]|\\.)+/sy,
};
const KINDS = Object.entries(TOKENS) as [Kind, RegExp][];
const OPERATORS = new Map<string, Kind>([
  ["AND", "AND"],
  ["&&", "AND"],
  ["OR", "OR"],
  ["||", "OR"],
  ["NOT", "NOT"],
  ["!", "NOT"],
  ["-", "NOT"],
]);
const COMPARISONS = { ">": "gt", ">=": "gte", "<": "lt", "<=": "lte" } as const;

function unescape(text: string): string {
  return text.replace(
    /\\(?:u([\da-fA-F]{4})|(.))/gs,
    (_, hex, plain) => plain ?? String.fromCharCode(parseInt(hex, 16)),
  );
}

function tokenAt(text: string, at: number): Token {
  for (const [kind, pattern] of KINDS) {
    pattern.lastIndex = at;
    const found = pattern.exec(text)?.[0];
    if (found === undefined) continue;
    const isPattern = kind === "word" && /[*?]/.test(found.replace(/\\./gs, ""));
    const operator = kind === "bare" ? undefined : OPERATORS.get(found);
    return { kind: operator ?? (isPattern ? "pattern" : kind), text: found, at };
  }
  throw syntaxError(`${text[at]} at position ${at} is misplaced or not closed`);
}

function boundsOf({ text, at }: Token): Bounds {
  const parts = text.slice(1, -1).match(/"(?:[^"\\]|\\.)*"|\S+/gs) ?? [], bounds: Bounds = {};
  if (parts.length !== 3 || parts[1] !== "TO") {
    throw syntaxError(`the range at position ${at} is not of the form [a TO b]`);
  }
  const value = (part: string) => unescape(part.replace(/^"(.*)"$/s, "$1"));
  if (parts[0] !== "*") bounds[text[0] === "[" ? "gte" : "gt"] = value(parts[0]!);
  if (parts[2] !== "*") bounds[text.endsWith("]") ? "lte" : "lt"] = value(parts[2]!);
  return bounds;
}

function occurrenceOf({ sign, conjunctions }: Operand, isRequiredByDefault: boolean): Occurrence {
  if (sign === "-") return "mustNot";
  const isRequired = isRequiredByDefault
    ? conjunctions.at(-1) !== "OR"
    : sign === "+" || conjunctions.includes("AND");
  return isRequired ? "must" : "should";
}

export class LuceneParser {
  readonly #tokens: Token[] = [];
  readonly #leaves: Leaves;
  readonly #options: QueryStringOptions;
  #next = 0;

  constructor(text: string, leaves: Leaves, options: QueryStringOptions) {
    this.#leaves = leaves;
    this.#options = options;
    for (let at = 0; at < text.length;) {
      if (/\s/.test(text[at]!)) at++;
      else at += this.#tokens[this.#tokens.push(tokenAt(text, at)) - 1]!.text.length;
    }
    this.#tokens.push({ kind: "end", text: "", at: text.length });
  }

  parse(): Query | undefined {
    if (this.#peek().kind === "end") return undefined;
    const query = this.#clauses(undefined, 0);
    return this.#peek().kind === "end" ? query : this.#fail();
  }

  #peek(ahead = 0): Token {
    return this.#tokens[this.#next + ahead] ?? this.#tokens.at(-1)!;
  }

  #take(kind: Kind, text?: string): Token | undefined {
    const token = this.#peek();
    if (token.kind !== kind || (text !== undefined && token.text !== text)) return undefined;
    this.#next++;
    return token;
  }

  #fail(): never {
    const { kind, text, at } = this.#peek();
    throw syntaxError(kind === "end" ? "it ends early" : `unexpected ${text} at position ${at}`);
  }

  /** Tells whether a word lies ahead to which no operator binds. */
  #isPlainWord(ahead: number): boolean {
    const { kind, text } = this.#peek(ahead + 1);
    return this.#peek(ahead).kind === "word" && text !== ":" && text !== "*" &&
      !["slop", "boost", "AND", "OR"].includes(kind);
  }

  /** Plain words are analyzed together, so that synonyms and keywords may have spaces. */
  #words(): string | undefined {
    if (this.#peek().kind !== "word" || !this.#isPlainWord(1)) return undefined;
    let text = this.#take("word")!.text;
    while (this.#isPlainWord(0)) text += ` ${this.#take("word")!.text}`;
    return unescape(text);
  }

  /** Reads up to a closing parenthesis or the end. Clauses of nothing but stop words are left out. */
  #operands(field: string | undefined, depth: number): Operand[] {
    const operands: Operand[] = [];
    let conjunctions: Kind[] = [];
    // `minimumShouldMatch` counts the outermost clauses, and in a single field each word is one.
    const keepsWordsApart = depth === 0 && this.#options.minimumShouldMatch !== undefined &&
      this.#leaves.hasOneField;

    for (;;) {
      const words = conjunctions.length === 0 && !keepsWordsApart ? this.#words() : undefined;
      const sign = words === undefined ? this.#sign() : undefined;
      const query = words === undefined
        ? this.#clause(field, depth)
        : this.#leaves.match(field, words);
      if (query !== undefined) operands.push({ query, sign, conjunctions });

      const { kind, text } = this.#peek();
      if (kind === "end" || text === ")") return operands;
      conjunctions = this.#take("AND") ?? this.#take("OR") ? [kind] : [];
      operands.at(-1)?.conjunctions.push(...conjunctions);
    }
  }

  #sign(): Operand["sign"] {
    if (this.#take("NOT")) return "-";
    return this.#take("sign", "+") && "+";
  }

  #clauses(field: string | undefined, depth: number): Query | undefined {
    if (depth > MAX_DEPTH) throw syntaxError("it is nested too deeply");
    const operands = this.#operands(field, depth);
    if (operands.length <= 1 && operands[0]?.sign !== "-") return operands[0]?.query;

    const clauses: Partial<Record<Occurrence, Query[]>> = {};
    for (const operand of operands) {
      const occurrence = occurrenceOf(operand, this.#options.operator === "and");
      (clauses[occurrence] ??= []).push(operand.query);
    }
    return { type: "bool", ...clauses };
  }

  #clause(field: string | undefined, depth: number): Query | undefined {
    const { kind, text } = this.#peek();
    if ((kind === "word" || text === "*") && this.#peek(1).text === ":") {
      field = unescape(text);
      this.#next += 2;
    }
    if (this.#take("sign", "(")) {
      const query = this.#clauses(field, depth + 1);
      if (!this.#take("sign", ")")) this.#fail();
      const boost = Number(this.#take("boost")?.text.slice(1) ?? 1);
      return query && boosted(query, boost);
    }
    const token = this.#peek();
    if (!["word", "bare", "pattern", "regexp", "phrase", "range"].includes(token.kind)) {
      this.#fail();
    }
    this.#next++;
    const early = this.#take("slop"), boost = Number(this.#take("boost")?.text.slice(1) ?? 1);
    const query = this.#leaf(field, token, (early ?? this.#take("slop"))?.text.slice(1));
    return query && boosted(query, boost);
  }

  #leaf(field: string | undefined, token: Token, slop: string | undefined): Query | undefined {
    const leaves = this.#leaves, { kind, text } = token;
    if (kind === "range") return leaves.range(field, boundsOf(token));
    if (kind === "regexp") return leaves.pattern(field, "regexp", text.slice(1, -1));
    if (kind === "pattern") {
      if (!/^(?:[^*?\\]|\\.)+\*$/s.test(text)) return leaves.pattern(field, "wildcard", text);
      return leaves.pattern(field, "prefix", unescape(text.slice(0, -1)));
    }
    const number = slop ? Math.floor(Number(slop)) : undefined;
    if (Number.isNaN(number)) throw syntaxError(`~${slop} is not a number`);
    if (kind === "phrase") {
      return leaves.match(field, unescape(text.slice(1, -1)), number ?? this.#options.slop ?? 0);
    }
    if (slop !== undefined) return leaves.fuzzy(field, unescape(text), number);
    const sign = /^[<>]=?(?=.)/s.exec(text)?.[0] as keyof typeof COMPARISONS | undefined;
    if (sign === undefined) return leaves.match(field, unescape(text));
    return leaves.range(field, { [COMPARISONS[sign]]: unescape(text.slice(sign.length)) });
  }
}
