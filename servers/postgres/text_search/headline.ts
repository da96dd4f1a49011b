/**
 * `ts_headline`: excerpts of a document with the terms of a query marked (PostgreSQL 15, section
 * 12.3.4). The rules that choose and trim an excerpt are PostgreSQL's, since results depend on them.
 */
import { SqlError } from "../sql_error.ts";
import { encodeUtf8 } from "../types/binary.ts";
import { checkLength, invalidParameter } from "../types/errors.ts";
import { int4 } from "../types/integer.ts";
import { Scanner } from "../types/scanner.ts";
import { termsOf, type TsQuery } from "../types/tsquery.ts";
import type { CallContext } from "../types/type.ts";
import { findCover, hasLexeme, type Hit } from "./match.ts";
import type { Configuration, Token } from "./tokens.ts";

const DEFAULTS = {
  startsel: "<b>",
  stopsel: "</b>",
  fragmentdelimiter: " ... ",
  maxwords: 35,
  minwords: 15,
  shortword: 3,
  maxfragments: 0,
  highlightall: false,
};

type Options = typeof DEFAULTS;
/** The indexes of a first and a last word. One that was cut to its minimum keeps what precedes the next word. */
type Span = [first: number, last: number, isCut?: boolean];

/** The names and values of a list such as `a = 1, b = "x"`. */
export function* optionPairs(text: string): Generator<[name: string, value: string]> {
  for (const scanner = new Scanner(text); !scanner.skipSpace().done;) {
    const match = scanner.match(/(\w+)\s*=\s*(?:(["'])((?:\2\2|(?!\2).)*)\2|([^\s,]+))[\s,]*/sy);
    if (!match) throw new SqlError("42601", `invalid parameter list format: "${text}"`);
    const [, name, quote = "", quoted, bare] = match;
    yield [name!, bare ?? quoted!.replaceAll(quote + quote, quote)];
  }
}

const MAX_MARKER_BYTES = 32_767;
const MARKER_NAMES = {
  startsel: "StartSel",
  stopsel: "StopSel",
  fragmentdelimiter: "FragmentDelimiter",
};

function parseOptions(text: string, context: CallContext): Options {
  const options = { ...DEFAULTS };
  for (const [spelled, value] of optionPairs(text)) {
    const name = spelled.toLowerCase() as keyof Options;
    if (!Object.hasOwn(DEFAULTS, name)) {
      throw invalidParameter(`unrecognized headline parameter: "${spelled}"`);
    }
    if (name === "highlightall") options[name] = /^(?:1|on|t|true|y|yes)$/i.test(value);
    else if (name === "startsel" || name === "stopsel" || name === "fragmentdelimiter") {
      if (encodeUtf8(value).length > MAX_MARKER_BYTES) {
        throw invalidParameter(`value for "${MARKER_NAMES[name]}" is too long`);
      }
      options[name] = value;
    } else options[name] = int4.parse(value, context);
  }
  if (options.highlightall) return options;
  if (options.minwords >= options.maxwords) {
    throw invalidParameter("MinWords should be less than MaxWords");
  }
  if (options.minwords <= 0) throw invalidParameter("MinWords should be positive");
  if (options.shortword < 0) throw invalidParameter("ShortWord should be >= 0");
  if (options.maxfragments < 0) throw invalidParameter("MaxFragments should be >= 0");
  return options;
}

/** A word, and the index of its token. */
type Word = Token & Hit & { readonly index: number };

/** Chooses the spans of a document to show. */
class Excerpts {
  /** `end` is the index of the last word, or one more if punctuation follows it. */
  constructor(readonly words: readonly Word[], readonly end: number, readonly options: Options) {}

  #hits([first, last]: Span): number {
    return this.words.slice(first, last + 1).filter(({ terms }) => terms.length > 0).length;
  }

  #isGoodEdge(at: number): boolean {
    if (at === this.words.length) return false;
    const { kind, text, terms } = this.words[at]!;
    return terms.length > 0 ||
      kind !== "number" && kind !== "markup" && text.length > this.options.shortword;
  }

  /** Grows a cover to a good last word, and backwards where the document ends too soon. */
  #fit([first, last]: Span): Span {
    const { minwords, maxwords } = this.options;
    const length = () => Math.min(last + 1, this.words.length) - first;
    if (length() >= maxwords) {
      last = first + maxwords - 1;
      while (length() > minwords && !this.#isGoodEdge(last)) last--;
      return [first, last, length() === minwords];
    }
    const isDone = (edge: number) =>
      length() >= maxwords || length() >= minwords && this.#isGoodEdge(edge);
    while (last < this.end && !isDone(last)) last++;
    if (length() < minwords) { while (first > 0 && !isDone(first)) first--; }
    return [first, last];
  }

  /** The span that holds a whole cover and the most terms. */
  best(covers: Span[]): Span[] {
    return covers.map((cover) => {
      const span = this.#fit(cover);
      const score = 2 * this.#hits(span) + Number(!span[2] && this.#isGoodEdge(span[1]));
      return { span, score, whole: Number(span[1] >= cover[1]) };
    }).sort((a, b) => b.whole - a.whole || b.score - a.score).slice(0, 1).map(({ span }) => span);
  }

  /** Cuts a cover into pieces of at most MaxWords that start and end with a term. */
  #pieces([first, last]: Span): Span[] {
    const pieces: Span[] = [];
    for (let at = first; at <= last; at++) {
      if (this.words[at]!.terms.length === 0) continue;
      const open = pieces.at(-1);
      if (open && at - open[0] < this.options.maxwords) open[1] = at;
      else pieces.push([at, at]);
    }
    return pieces;
  }

  /** The densest pieces, each with words on both sides, in the order of the document. */
  fragments(covers: Span[]): Span[] {
    const { maxwords, maxfragments } = this.options;
    const pieces = covers.flatMap((cover) => this.#pieces(cover))
      .sort((a, b) => this.#hits(b) - this.#hits(a) || a[1] - a[0] - (b[1] - b[0]));
    const isFree = this.words.map(() => true);
    const chosen: Span[] = [];
    for (let [first, last] of pieces) {
      if (chosen.length === maxfragments) break;
      if (isFree.slice(first, last + 1).includes(false)) continue;
      for (let room = maxwords - (last - first + 1) >> 1; room > 0 && isFree[first - 1]; room--) {
        first--;
      }
      while (!this.#isGoodEdge(first)) first++;
      while (last - first + 1 < maxwords && isFree[last + 1]) last++;
      while (!this.#isGoodEdge(last)) last--;
      isFree.fill(false, first, last + 1);
      chosen.push([first, last]);
    }
    return chosen.sort(([a], [b]) => a - b);
  }
}

function findCovers(words: Word[], query: TsQuery, options: Options, context: CallContext): Span[] {
  const reach = Math.max(5 * options.maxwords, 50) * (options.maxfragments || 1);
  const covers = words.flatMap(({ terms }, first): Span[] => {
    if (terms.length === 0) return [];
    context.checkInterrupt();
    const last = findCover(query.root!, words, first, Math.min(first + reach, words.length) - 1);
    return last === undefined ? [] : [[first, last]];
  });
  // Since version 16, a cover holds no other one.
  return covers.filter(([, last], i) => context.version < 16 || covers[i + 1]?.[1] !== last);
}

/** The tokens of a document, each with the terms of the query that it matches. */
function matchTokens(configuration: Configuration, document: string, query: TsQuery): Word[] {
  const terms = termsOf(query);
  return Array.from(configuration.tokens(document), (token, index): Word => ({
    ...token,
    index,
    at: token.position ?? 0,
    terms: terms.filter((term) => token.lexeme !== undefined && hasLexeme(term, token.lexeme)),
  }));
}

/** The text of a token in a headline. A compound or a URL is printed by the tokens of its parts. */
function markUp({ kind, text, terms }: Word, options: Options): string {
  if (kind === "compound" || kind === "url") return "";
  if (kind === "tag" && !options.highlightall) return " ";
  return terms.length > 0 ? options.startsel + text + options.stopsel : text;
}

function isShownWord({ kind }: Word): boolean {
  return !["blank", "tag", "compound", "url"].includes(kind);
}

/** The text of a span of `words`, with what lies between them. `texts` has that of each token. */
function textOfSpan(texts: string[], words: Word[], [first, last, isCut]: Span): string {
  const start = words[first]?.index;
  const end = isCut ? words[last + 1]?.index : (words[last]?.index ?? Infinity) + 1;
  return texts.slice(start, end).join("");
}

export function headline(
  configuration: Configuration,
  document: string,
  query: TsQuery,
  optionList = "",
): string {
  const options = parseOptions(optionList, configuration.context);
  const { highlightall, maxfragments, minwords } = options;

  const tokens = matchTokens(configuration, document, query);
  const texts = tokens.map((token) => markUp(token, options));
  checkLength(texts.reduce((sum, { length }) => sum + length, 0));
  if (highlightall) return texts.join("");

  const words = tokens.filter((token) => token.terms.length > 0 || isShownWord(token));
  const covers = findCovers(words, query, options, configuration.context);
  if (covers.length === 0) return textOfSpan(texts, words, [-1, minwords - 1]);
  if (maxfragments === 0 && words.filter(isShownWord).length < minwords) return texts.join("");

  const endsWithWord = words.at(-1) === tokens.at(-1);
  const excerpts = new Excerpts(words, endsWithWord ? words.length - 1 : words.length, options);
  const spans = maxfragments > 0 ? excerpts.fragments(covers) : excerpts.best(covers);
  return spans.map((span) => textOfSpan(texts, words, span)).join(options.fragmentdelimiter);
}
