/**
 * Stemming by tables, for the languages whose algorithm is published only as lists of suffixes inside a
 * program. The lists are data, credited in NOTICE; this file is what applies them.
 */
import { type Suffixes, suffixTable, type Word } from "./word.ts";

/** The offsets at which the regions of a word begin. */
export type Regions = Readonly<Partial<Record<"r1" | "r2" | "rv", number>>>;

/** The replacement of some suffixes. */
export interface Rule {
  /** Separated by white space. */
  readonly suffixes: string;
  /** The region that the suffix must lie in. By default it may lie anywhere. */
  readonly region?: keyof Regions;
  /** By default the suffix is removed. */
  readonly replacement?: string;
}

/** Prepares rules of which a word gets the one with its longest suffix. */
export function step<Kind extends Pick<Rule, "suffixes"> = Rule>(
  rules: readonly Kind[],
): Suffixes<Kind> {
  return suffixTable(rules.map((rule) => [rule, rule.suffixes]));
}

/** Applies the rule of a word's longest suffix, and tells whether there was one that its region allows. */
export function applyStep(word: Word, table: Suffixes<Rule>, regions: Regions = {}): boolean {
  const rule = word.find(table);
  return rule !== undefined && word.cut(rule.region && regions[rule.region], rule.replacement);
}
