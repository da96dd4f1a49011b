/** The options of the two query syntaxes. */
import type { FuzzyOptions } from "../query.ts";

/** Options of {@linkcode parseQueryString}. Those of fuzziness apply to `word~`. */
export interface QueryStringOptions extends FuzzyOptions {
  /** The fields of words that name none: names or patterns, each with an optional `^boost`. Default: all. */
  fields?: string[];
  /** The operator between words that have none. Default `"or"`. */
  operator?: "or" | "and";
  /**
   * Reads the syntax for search boxes, which has no field names and no errors: `+`, `|`, `-`,
   * quotes, parentheses, `prefix*` and `~2`. A list allows only some of its operators. Default false.
   */
  simple?: boolean | SimpleOperator[];
  /** The score of several fields: that of the `best`, the sum (`most`), or the best for each word (`cross`). Default: `best`, or `most` with `simple`. */
  combine?: "best" | "most" | "cross";
  /** The share that the other fields add to the best one's score. */
  tieBreaker?: number;
  /** The number of optional parts that must match: `2`, `-1` or `"75%"`. */
  minimumShouldMatch?: number | string;
  /** Pass over fields whose type a value does not fit. Default: true for all fields, otherwise false. */
  lenient?: boolean;
  /** An analyzer of the index, in place of each field's. */
  analyzer?: string;
  /** The slop of phrases that name none. Default 0. */
  slop?: number;
  /** Phrases are looked for in the variant with this suffix, such as `.exact`, where a field has one. */
  phraseSuffix?: string;
  /** Analyze the word of `foxes*` like any other, and take its last term as the prefix. Default false. */
  analyzePrefixes?: boolean;
  /** Allow patterns that start with `*` or `?`, which read all terms of a field. Default true. */
  leadingWildcards?: boolean;
  /** Match a synonym of several words as a phrase. Default true. */
  synonymPhrases?: boolean;
  /** Keep the gaps that stop words leave in a phrase. Default true. */
  positionIncrements?: boolean;
  /** The time zone of dates in ranges. Default UTC. */
  timeZone?: string;
}

/** An operator of the simple syntax. */
export type SimpleOperator =
  | "and"
  | "or"
  | "not"
  | "prefix"
  | "phrase"
  | "precedence"
  | "escape"
  | "whitespace"
  | "fuzzy"
  | "slop";

export const SIMPLE_OPERATORS: readonly SimpleOperator[] = [
  "and",
  "or",
  "not",
  "prefix",
  "phrase",
  "precedence",
  "escape",
  "whitespace",
  "fuzzy",
  "slop",
];
