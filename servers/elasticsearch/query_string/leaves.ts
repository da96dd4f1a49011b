/** The queries for single words, phrases, patterns and ranges, in all the fields that they address. */
import { isIP } from "node:net";
import { dateParser } from "../_dates.ts";
import type { FieldInfo } from "../_field_info.ts";
import type { Analysis } from "../analysis/analyzer.ts";
import { SearchError } from "../errors.ts";
import type { FuzzyOptions, MatchQuery, Query, RangeQuery } from "../query.ts";
import type { QueryStringOptions } from "./options.ts";

/** The part of an index's mapping that a parser needs. */
export interface FieldLookup {
  field(name: string): FieldInfo | undefined;
  matching(pattern: string): FieldInfo[];
  readonly analysis: Analysis;
}

export type Bounds = Pick<RangeQuery, "gt" | "gte" | "lt" | "lte">;
type Target = [field: FieldInfo, boost: number];

/** Parentheses may nest this deeply. */
export const MAX_DEPTH = 100;

export function syntaxError(reason: string): SearchError {
  return new SearchError("invalid_query", `Cannot parse the query: ${reason}`);
}

export function boosted(query: Query, boost: number): Query {
  return boost === 1 ? query : { ...query, boost: (query.boost ?? 1) * boost };
}

/** Leaves out the properties that are undefined, which optional properties do not allow. */
export function defined<Shape extends object>(
  object: { [Name in keyof Shape]: Shape[Name] | undefined },
): Shape {
  const result: Partial<typeof object> = {};
  for (const name in object) if (object[name] !== undefined) result[name] = object[name];
  return result as Shape;
}

function hasTerms({ type }: FieldInfo): boolean {
  return type === "text" || type === "keyword";
}

function fits(field: FieldInfo, value: string): boolean {
  if (hasTerms(field)) return true;
  if (field.type === "ip") return isIP(value) !== 0;
  if (field.type === "boolean") return value === "true" || value === "false";
  if (field.type !== "date") return value.trim() !== "" && Number.isFinite(Number(value));
  return !Number.isNaN(dateParser(field.definition.format)(value, { nowMs: 0 }));
}

export class Leaves {
  readonly #mapping: FieldLookup;
  readonly #options: QueryStringOptions;
  readonly #defaults: string[];
  readonly #isLenient: boolean;
  readonly #combine: "best" | "most" | "cross";

  constructor(mapping: FieldLookup, options: QueryStringOptions) {
    this.#mapping = mapping;
    this.#options = options;
    this.#defaults = options.fields?.length ? options.fields : ["*"];
    this.#isLenient = options.lenient ?? this.#defaults.some((name) => /^\*(?:\^|$)/.test(name));
    this.#combine = options.combine ?? (options.simple ? "most" : "best");
  }

  /** Whether words without a field name are looked for in just one field. */
  get hasOneField(): boolean {
    return this.#targets(undefined).length === 1;
  }

  #targets(name: string | undefined): Target[] {
    if (name !== undefined && name !== "*") {
      return this.#mapping.matching(name).map((field) => [field, 1]);
    }
    const boosts = new Map<FieldInfo, number>();
    for (const one of name === undefined ? this.#defaults : [name]) {
      const [pattern, boost = 1] = one.split("^");
      for (const field of this.#mapping.matching(pattern!)) {
        boosts.set(field, (boosts.get(field) ?? 1) * Number(boost));
      }
    }
    return [...boosts];
  }

  #analyzerOf(field: FieldInfo) {
    const { analyzer } = this.#options;
    if (analyzer !== undefined && hasTerms(field)) return this.#mapping.analysis.analyzer(analyzer);
    return field.searchAnalyzer ?? field.analyzer;
  }

  #hasWords(field: FieldInfo, text: string): boolean {
    let count = field.type === "text" ? 0 : 1;
    if (count === 0) this.#analyzerOf(field)!.analyze(text, () => count++);
    return count > 0;
  }

  /** Builds a query for each field. `build` returns undefined where the field's type does not fit. */
  #each(
    name: string | undefined,
    text: string,
    build: (field: FieldInfo, normalize: (text: string) => string) => Query | undefined,
  ): Query {
    const queries = this.#targets(name).flatMap(([field, boost]) => {
      const query = build(field, (text) => this.#analyzerOf(field)?.normalize(text) ?? text);
      if (query) return [boosted(query, boost)];
      if (this.#isLenient) return [];
      throw syntaxError(`"${text}" does not fit the ${field.type} field "${field.name}"`);
    });
    if (queries.length < 2) return queries[0] ?? { type: "none" };
    const { tieBreaker = this.#combine === "most" ? 1 : 0 } = this.#options;
    return { type: "best", queries, tieBreaker };
  }

  /** Looks for words, or with a `slop` for a phrase. Returns undefined if there are only stop words. */
  match(name: string | undefined, text: string, slop?: number): Query | undefined {
    if (name === "_id") return { type: "term", field: name, value: text };
    if (name === "_exists_") return { type: "exists", field: text };
    const { operator, tieBreaker, analyzer, synonymPhrases, phraseSuffix } = this.#options;
    const all = this.#targets(name).map(([field, boost]): Target => {
      const exact = slop !== undefined && phraseSuffix && field.name + phraseSuffix;
      return [exact && this.#mapping.field(exact) || field, boost];
    });
    if (all.length === 0) return { type: "none" };
    const targets = all.filter(([field]) => this.#hasWords(field, text));
    if (targets.length === 0) return undefined;
    const fields = targets.map(([{ name }, boost]) => boost === 1 ? name : `${name}^${boost}`);
    const lenient = this.#isLenient, combine = this.#combine;
    const common = { type: "match", text, fields, lenient, analyzer, tieBreaker } as const;
    return defined<MatchQuery>(
      slop === undefined ? { ...common, combine, operator, synonymPhrases } : {
        ...common,
        mode: "phrase",
        slop,
        positionIncrements: this.#options.positionIncrements,
      },
    );
  }

  /** `value` keeps the backslashes of a wildcard pattern or a regular expression. */
  pattern(name: string | undefined, type: "prefix" | "wildcard" | "regexp", value: string): Query {
    if (type === "wildcard" && value === "*") {
      const fields = name === undefined ? this.#defaults.map((one) => one.split("^")[0]!) : [name];
      if (fields.includes("*")) return { type: "all" };
      const should = fields.map((field): Query => ({ type: "exists", field }));
      return { type: "constant", query: { type: "bool", should } };
    }
    if (type === "wildcard" && this.#options.leadingWildcards === false && /^[*?]/.test(value)) {
      throw syntaxError(`"${value}" starts with a wildcard, which is not allowed`);
    }
    // Normalizing leaves the operators alone: \W must not become \w.
    const plain = type === "prefix" ? /.+/gs : type === "wildcard" ? /[^*?\\]+/g : /\\.|[^\\]+/gs;
    return this.#each(name, value, (field, normalize) => {
      if (!hasTerms(field)) return undefined;
      if (type === "prefix" && this.#options.analyzePrefixes && field.type === "text") {
        return this.#analyzedPrefix(field, value);
      }
      const isEscape = (part: string) => type === "regexp" && part[0] === "\\";
      const normal = value.replace(plain, (part) => isEscape(part) ? part : normalize(part));
      return { type, field: field.name, value: normal };
    });
  }

  #analyzedPrefix(info: FieldInfo, text: string): Query {
    const field = info.name;
    const tokens: { value: string; position: number }[] = [];
    this.#analyzerOf(info)!.analyze(text, (value, position) => tokens.push({ value, position }));
    const places = [...Map.groupBy(tokens, ({ position }) => position).values()];
    const parts = places.map((place, at): Query => {
      const type = at === places.length - 1 ? "prefix" : "term";
      return { type: "bool", should: place.map(({ value }) => ({ type, field, value })) };
    });
    if (parts.length < 2) return parts[0] ?? { type: "none" };
    const needsAll = this.#options.operator === "and";
    return needsAll ? { type: "bool", must: parts } : { type: "bool", should: parts };
  }

  fuzzy(name: string | undefined, text: string, edits: number | undefined): Query {
    const { fuzziness, prefixLength, transpositions, maxExpansions, fuzzyScoring } = this.#options;
    const options = {
      fuzziness: edits ?? fuzziness,
      prefixLength,
      transpositions,
      maxExpansions,
      fuzzyScoring,
    };
    return this.#each(name, text, (field, normalize) => {
      if (!hasTerms(field)) return undefined;
      const value = normalize(text);
      return { type: "fuzzy", field: field.name, value, ...defined<FuzzyOptions>(options) };
    });
  }

  range(name: string | undefined, bounds: Bounds): Query {
    const entries = Object.entries(bounds) as [string, string][], { timeZone } = this.#options;
    return this.#each(name, Object.values(bounds).join(" TO "), (field, normalize) => {
      if (!entries.every(([, value]) => fits(field, value))) return undefined;
      if (entries.length === 0) return { type: "exists", field: field.name };
      const normal = Object.fromEntries(entries.map(([side, value]) => [side, normalize(value)]));
      const zone = field.type === "date" && timeZone !== undefined && { timeZone };
      return { type: "range", field: field.name, ...normal, ...zone };
    });
  }
}
