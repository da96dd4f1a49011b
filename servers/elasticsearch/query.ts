/** The queries of the search engine, as plain JSON. They match and score as Lucene's do. */
import type { QueryValue } from "./schema.ts";

/** The part that all queries share. */
export interface BoostedQuery {
  /** Multiplies the score. Default 1. */
  boost?: number;
}

/** The tolerance of typing errors. */
export interface FuzzyOptions {
  /** The number of edits, up to 2. `"auto"` allows one from 3 characters on and two from 6; `"auto:4,8"` sets those lengths. */
  fuzziness?: number | "auto" | `auto:${number},${number}`;
  /** The number of first characters that must be right. Default 0. */
  prefixLength?: number;
  /** Count two swapped characters as one edit. Default true. */
  transpositions?: boolean;
  /** The number of terms that one word may stand for. Default 50. */
  maxExpansions?: number;
  /**
   * The score of a term that a word stands for. `"blended"`, the default, is its likeness times its
   * relevance as if it were the most common of them; `"own"` uses its own frequency. `"likeness"` is
   * the likeness alone. `"constant"` is 1 for the word, and takes all terms.
   */
  fuzzyScoring?: "blended" | "own" | "likeness" | "constant";
}

/** Analyzes a text and looks for its words. */
export interface MatchQuery extends BoostedQuery, FuzzyOptions {
  /** The kind of query. */
  type: "match";
  /** The text. */
  text: QueryValue;
  /** Names or patterns, each with an optional boost: `["title^3", "body.*"]`. Default: all fields. */
  fields?: string[];
  /**
   * `words` (the default) finds them anywhere, and `phrase` in order. With `wordsPrefix` and
   * `phrasePrefix` the last word may be unfinished.
   */
  mode?: "words" | "wordsPrefix" | "phrase" | "phrasePrefix";
  /** The score of several fields: that of the `best` (the default), the sum (`most`), the best for each word (`cross`), or that of their texts as one (`joined`, which is BM25F). */
  combine?: "best" | "most" | "cross" | "joined";
  /** The share that the other fields add to the best one's score. Default 0, or 1 with `most`. */
  tieBreaker?: number;
  /** Whether any word (the default) or all must occur. */
  operator?: "or" | "and";
  /** The number of words that must occur: `2`, `-1`, `"75%"` or `"3<90%"`. */
  minimumShouldMatch?: number | string;
  /** For phrases: the number of moves that may bring the words into order. Default 0. */
  slop?: number;
  /** An analyzer in place of the field's. */
  analyzer?: string;
  /** The result of a text without words. Default `"none"`. */
  zeroTerms?: "none" | "all";
  /** Pass over fields whose type the text does not fit. Default: true for all fields, otherwise false. */
  lenient?: boolean;
  /** Match a synonym of several words as a phrase. Default true. */
  synonymPhrases?: boolean;
  /** Keep the gaps that stop words leave in a phrase. Default true. */
  positionIncrements?: boolean;
}

/** Finds terms that stand close together. */
export interface NearQuery extends BoostedQuery {
  /** The kind of query. */
  type: "near";
  /** A text field. */
  field: string;
  /** The terms, as they are indexed. */
  terms: string[];
  /** The number of other words that may stand between them, in all. */
  distance: number;
  /** Require the given order. Default false. */
  ordered?: boolean;
}

/** Finds an exact value, or a term as it is indexed. An `ip` field also takes a CIDR block. */
export interface TermQuery extends BoostedQuery {
  /** The kind of query. */
  type: "term";
  /** The field; `_id` is the document's id. */
  field: string;
  /** The value. */
  value: QueryValue;
  /** Ignore the case of ASCII letters, with a constant score. Default false. */
  caseInsensitive?: boolean;
}

/** Finds any of several exact values, with a constant score. */
export interface TermsQuery extends BoostedQuery {
  /** The kind of query. */
  type: "terms";
  /** The field; `_id` is the document's id. */
  field: string;
  /** The values. */
  values: QueryValue[];
}

/** Finds terms by a pattern, with a constant score. Matching takes linear time. */
export interface PatternQuery extends BoostedQuery {
  /** A `wildcard` has `*` and `?`; a `regexp` has Lucene's syntax and matches the whole term. */
  type: "prefix" | "wildcard" | "regexp";
  /** A text or keyword field. */
  field: string;
  /** The pattern, which is not analyzed. */
  value: string;
  /** Ignore the case of ASCII letters. Default false. */
  caseInsensitive?: boolean;
}

/** Finds terms that are spelt like a given one. Default `fuzziness`: `"auto"`. */
export interface FuzzyQuery extends BoostedQuery, FuzzyOptions {
  /** The kind of query. */
  type: "fuzzy";
  /** A text or keyword field. */
  field: string;
  /** The term, which is not analyzed. */
  value: string;
}

/** Finds numbers, dates, addresses or terms between bounds, with a constant score. Dates may be `now-1d/d`. */
export interface RangeQuery extends BoostedQuery {
  /** The kind of query. */
  type: "range";
  /** The field. */
  field: string;
  /** Greater than. */
  gt?: QueryValue;
  /** At least. */
  gte?: QueryValue;
  /** Less than. */
  lt?: QueryValue;
  /** At most. */
  lte?: QueryValue;
  /** The format of dates, in place of the field's. */
  format?: string;
  /** The time zone of dates that name none. Default UTC. */
  timeZone?: string;
  /** For a `range` field: whether its value `intersects` this range (the default), `contains` it, or lies `within` it. */
  relation?: "intersects" | "contains" | "within";
}

/** Finds documents that have a value in a field, with a constant score. */
export interface ExistsQuery extends BoostedQuery {
  /** The kind of query. */
  type: "exists";
  /** A name or a pattern. */
  field: string;
}

/** Matches every document with the score 1, or none. */
export interface AllOrNoneQuery extends BoostedQuery {
  /** The kind of query. */
  type: "all" | "none";
}

/** Combines queries; the score is the sum of `must` and `should`. */
export interface BoolQuery extends BoostedQuery {
  /** The kind of query. */
  type: "bool";
  /** Queries that must match. */
  must?: Query[];
  /** Queries that must match, and add nothing to the score. */
  filter?: Query[];
  /** Queries that add to the score. Without `must` and `filter`, one of them must match. */
  should?: Query[];
  /** Queries that must not match. */
  mustNot?: Query[];
  /** The number of `should` queries that must match: `2`, `-1`, `"75%"` or `"3<90%"`. */
  minimumShouldMatch?: number | string;
}

/** Matches any of some queries, with the best one's score. */
export interface BestQuery extends BoostedQuery {
  /** The kind of query. */
  type: "best";
  /** The queries. */
  queries: Query[];
  /** The share that the others add to the score. Default 0. */
  tieBreaker?: number;
}

/** Matches as another query does, with the score 1. */
export interface ConstantQuery extends BoostedQuery {
  /** The kind of query. */
  type: "constant";
  /** The query. */
  query: Query;
}

/** Finds documents with a nested object that matches. */
export interface NestedQuery extends BoostedQuery {
  /** The kind of query. */
  type: "nested";
  /** The nested field. */
  path: string;
  /** The query for one object, with fields by their full names. */
  query: Query;
  /** The way in which the objects' scores are combined. Default `"avg"`. */
  scoreMode?: "avg" | "max" | "min" | "sum" | "none";
}

/** A factor of a {@linkcode FunctionQuery}: at most one of `field`, `decay` and `randomSeed`, times `weight`. */
export interface ScoreFunction {
  /** The documents to which it applies. Default: all. */
  filter?: Query;
  /** Default 1. */
  weight?: number;
  /** A number in the document, such as its popularity: `modifier(factor × value)`. */
  field?: {
    name: string;
    factor?: number;
    modifier?:
      | "none"
      | "log"
      | "log1p"
      | "log2p"
      | "ln"
      | "ln1p"
      | "ln2p"
      | "square"
      | "sqrt"
      | "reciprocal";
    missing?: number;
  };
  /**
   * Closeness to a number or a date (by default now): 1 within `offset` of `origin`, and `decay`
   * (default 0.5) at `scale` beyond that. Dates count in milliseconds.
   */
  decay?: {
    field: string;
    scale: number;
    origin?: number | string;
    offset?: number;
    decay?: number;
    shape?: "gauss" | "exp" | "linear";
  };
  /** A number from 0 to 1 that depends on the seed and the document. */
  randomSeed?: number;
}

/** Changes the scores of a query by values of the documents. Boosts apply to `query`, before the factors join it. */
export interface FunctionQuery extends BoostedQuery {
  /** The kind of query. */
  type: "function";
  /** Default: all documents. */
  query?: Query;
  /** The factors. */
  functions: ScoreFunction[];
  /** The way in which the factors are combined. Default `"multiply"`. */
  scoreMode?: "multiply" | "sum" | "avg" | "first" | "max" | "min";
  /** The way in which their result joins the query's score. Default `"multiply"`. */
  boostMode?: "multiply" | "replace" | "sum" | "avg" | "max" | "min";
  /** The most that the factors together may be. */
  maxBoost?: number;
  /** Documents with a lower score do not match. */
  minScore?: number;
}

/** A query. A field that the index lacks matches nothing. */
export type Query =
  | MatchQuery
  | NearQuery
  | TermQuery
  | TermsQuery
  | PatternQuery
  | FuzzyQuery
  | RangeQuery
  | ExistsQuery
  | AllOrNoneQuery
  | BoolQuery
  | BestQuery
  | ConstantQuery
  | NestedQuery
  | FunctionQuery;
