/** Analyzers, which turn a text into the terms that an index holds and a query looks for. */
import { SearchError } from "../errors.ts";
import type { Chain } from "./_chain.ts";
import { Library } from "./_library.ts";
import { Parameters } from "./parameters.ts";
import type { AnalysisDefinition, AnalysisSettings } from "./settings.ts";

/**
 * The receiver of tokens. Offsets are UTF-16 indexes into the original text. Positions count from 0
 * and never decrease; `length` is the number of positions that the token spans, which is 1 except
 * for synonyms of several words, shingles and the like.
 */
export type TokenSink = (
  term: string,
  position: number,
  start: number,
  end: number,
  length: number,
) => void;

/** An analyzer or a normalizer. */
export interface Analyzer {
  /**
   * Reports the tokens of a text, and returns the number of positions used, trailing stop words
   * included. Terms have no lone surrogates. They may be slices that keep the whole text alive.
   */
  analyze(text: string, sink: TokenSink): number;
  /**
   * Applies only the steps that work on single characters, for prefix, wildcard, fuzzy and range
   * queries. A normalizer has no other steps.
   */
  normalize(text: string): string;
}

/** An analyzer or normalizer by name, or a chain of parts. An empty object stands for the default analyzer. */
export interface AnalysisChain {
  /** The name of an analyzer. */
  analyzer?: string | undefined;
  /** The name of a normalizer. */
  normalizer?: string | undefined;
  /** The tokenizer; `keyword` if there are only filters. */
  tokenizer?: string | AnalysisDefinition | undefined;
  /** The token filters, in order. */
  filter?: readonly (string | AnalysisDefinition)[] | undefined;
  /** The character filters, in order. */
  char_filter?: readonly (string | AnalysisDefinition)[] | undefined;
}

/** A token, with all that is known of it. */
export interface AnalyzedToken {
  /** The term. */
  term: string;
  /** The position, from 0. */
  position: number;
  /** The number of positions that it spans. */
  length: number;
  /** The UTF-16 offset of its first character in the original text. */
  start: number;
  /** The offset after its last character. */
  end: number;
  /** Lucene's name for its kind, such as `<ALPHANUM>`, `<NUM>`, `SYNONYM` or `word`. */
  type: string;
}

/** The analyzers of an index. */
export interface Analysis {
  /**
   * Returns an analyzer that is loaded: one of the settings, one that was named, or `standard`,
   * `simple`, `whitespace`, `keyword`, `default` or `default_search`.
   *
   * @throws {SearchError} `invalid_argument` for any other name.
   */
  analyzer(name: string): Analyzer;
  /**
   * Returns a normalizer of the settings, or `lowercase`.
   *
   * @throws {SearchError} `invalid_argument` for any other name.
   */
  normalizer(name: string): Analyzer;
  /**
   * Loads further built-in analyzers, such as those that a query names.
   *
   * @throws {SearchError} `invalid_argument` for an unknown name.
   */
  load(names: Iterable<string>): Promise<void>;
  /**
   * Lists the tokens of a text, or of the values of one field.
   *
   * @throws {SearchError} `invalid_argument` for a malformed chain, or for more than 10,000 tokens.
   */
  tokens(text: string | readonly string[], chain?: AnalysisChain): Promise<AnalyzedToken[]>;
}

const MAX_LISTED_TOKENS = 10_000;
/** The number of empty positions between two values of a field. */
const POSITION_GAP = 100;
const ALWAYS_LOADED = ["standard", "simple", "whitespace", "keyword", "default", "default_search"];

class LoadedAnalysis implements Analysis {
  readonly #library: Library;
  readonly #analyzers = new Map<string, Chain>();
  readonly #normalizers = new Map<string, Chain>();

  constructor(library: Library) {
    this.#library = library;
  }

  analyzer(name: string): Chain {
    return find("analyzer", this.#analyzers, name);
  }

  normalizer(name: string): Chain {
    return find("normalizer", this.#normalizers, name);
  }

  async load(names: Iterable<string>): Promise<void> {
    for (const name of names) {
      if (this.#analyzers.has(name)) continue;
      const fallback = name === "default"
        ? "standard"
        : name === "default_search"
        ? "default"
        : undefined;
      const isDefined = fallback === undefined || this.#library.names("analyzer").includes(name);
      this.#analyzers.set(
        name,
        isDefined ? await this.#library.analyzer(name) : this.analyzer(fallback),
      );
    }
  }

  async loadNormalizers(): Promise<void> {
    for (const name of ["lowercase", ...this.#library.names("normalizer")]) {
      this.#normalizers.set(name, await this.#library.normalizer(name));
    }
  }

  async tokens(
    text: string | readonly string[],
    chain: AnalysisChain = {},
  ): Promise<AnalyzedToken[]> {
    const parameters = new Parameters("the analysis", chain);
    const analyzer = await this.#resolve(parameters);
    const tokens: AnalyzedToken[] = [];
    let first = 0;
    let offset = 0;
    for (const value of Array.isArray(text) ? text : [text]) {
      if (typeof value !== "string") {
        throw parameters.error("the text must be a string or a list of strings");
      }
      const used = analyzer.run(value, ({ term, length, start, end, type }, position) => {
        if (tokens.length === MAX_LISTED_TOKENS) {
          throw parameters.error(`the text has more than ${MAX_LISTED_TOKENS} tokens`);
        }
        tokens.push({
          term,
          position: first + position,
          length,
          start: offset + start,
          end: offset + end,
          type,
        });
      });
      first += used + POSITION_GAP;
      offset += value.length + 1;
    }
    return tokens;
  }

  async #resolve(parameters: Parameters): Promise<Chain> {
    const analyzer = parameters.string("analyzer", "");
    const normalizer = parameters.string("normalizer", "");
    const tokenizer = parameters.value("tokenizer");
    const parts = {
      filter: parameters.list("filter"),
      char_filter: parameters.list("char_filter"),
    };
    parameters.finish();
    const hasParts = tokenizer !== undefined || parts.filter.length + parts.char_filter.length > 0;
    if ([analyzer, normalizer, hasParts].filter(Boolean).length > 1) {
      throw parameters.error(
        "give only one of an analyzer, a normalizer, and a tokenizer with filters",
      );
    }
    if (hasParts) {
      return await this.#library.analyzer({ ...parts, tokenizer: tokenizer ?? "keyword" });
    }
    if (normalizer) return this.normalizer(normalizer);
    await this.load([analyzer || "default"]);
    return this.analyzer(analyzer || "default");
  }
}

function find(kind: string, loaded: ReadonlyMap<string, Chain>, name: string): Chain {
  const found = loaded.get(name);
  if (found) return found;
  throw new SearchError(
    "invalid_argument",
    `Cannot use the ${kind} "${name}": the index has none of that name`,
  );
}

/**
 * Checks the settings, and loads the stemmers that they and the named built-in analyzers need.
 *
 * @throws {SearchError} `invalid_argument` for an unknown name, type or parameter, or a malformed value.
 */
export async function loadAnalysis(
  settings?: AnalysisSettings,
  names: Iterable<string> = [],
): Promise<Analysis> {
  const library = new Library(settings ?? {});
  await library.check();
  const analysis = new LoadedAnalysis(library);
  await analysis.load([...ALWAYS_LOADED, ...library.names("analyzer"), ...names]);
  await analysis.loadNormalizers();
  return analysis;
}
