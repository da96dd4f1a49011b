/** The query for documents that resemble others. */
import { checkOptions, either, integer, type OptionRules } from "../../../_internal/options.ts";
import { parseExact } from "../_exact_json.ts";
import type { FieldInfo } from "../_field_info.ts";
import { mappingOf } from "../_internals.ts";
import { textsAt } from "../_json.ts";
import type { Analyzer } from "../analysis/analyzer.ts";
import { SearchError } from "../errors.ts";
import type { Query } from "../query.ts";
import type { SearchDocument } from "../schema.ts";
import type { SearchSnapshot } from "../snapshot.ts";
import { requiring } from "./_arguments.ts";
import { termField } from "./_fields.ts";

/** A text, a document of the index, or any other document. */
export type Example = string | { id: string } | { document: SearchDocument };

/** Options of {@linkcode SearchIndex.moreLikeThis}. */
export interface MoreLikeThisOptions {
  /** The examples. An id that the index lacks adds nothing. */
  like: Example | Example[];
  /** Examples whose terms are left out. */
  unlike?: Example | Example[];
  /** Names or patterns of text and keyword fields. Default: all text fields. */
  fields?: string[];
  /** The most terms in the query; those with the highest TF-IDF are taken. Default 25. */
  maxTerms?: number;
  /** The fewest times that a term must occur in the examples. Default 1; Elasticsearch's is 2. */
  minOccurrences?: number;
  /** The fewest documents that a term must be in. Default 1; Elasticsearch's is 5. */
  minDocuments?: number;
  /** The most documents that a term may be in. */
  maxDocuments?: number;
  /** The length of the shortest term that counts. */
  minWordLength?: number;
  /** The length of the longest term that counts. */
  maxWordLength?: number;
  /** An analyzer of the index for the examples that are texts, in place of each field's. */
  analyzer?: string;
  /** Terms that do not count. */
  stopWords?: string[];
  /** The number of the terms that a hit must have. Default `"30%"`. */
  minimumShouldMatch?: number | string;
  /** Weighs each term by its TF-IDF, times this factor. Default 0: all count alike. */
  boostTerms?: number;
  /** Let the examples themselves be hits. Default false. */
  include?: boolean;
}

const EXAMPLES = either("string", "object", "array");
const RULES: OptionRules<MoreLikeThisOptions> = {
  like: EXAMPLES,
  unlike: EXAMPLES,
  fields: "strings",
  maxTerms: integer(1),
  minOccurrences: integer(0),
  minDocuments: integer(0),
  maxDocuments: integer(0),
  minWordLength: integer(0),
  maxWordLength: integer(0),
  analyzer: "string",
  stopWords: "strings",
  minimumShouldMatch: either("number", "string"),
  boostTerms: "nonNegative",
  include: "boolean",
};

/** Returns the texts and documents that examples stand for, and the ids among them. */
async function resolve(snapshot: SearchSnapshot<unknown>, examples: Example | Example[]) {
  const sources: unknown[] = [];
  const ids: string[] = [];
  for (const example of [examples].flat()) {
    if (typeof example === "string") {
      sources.push(example);
      continue;
    }
    const given: { id?: string; document?: object } = example;
    const { id, document } = checkOptions(
      "an example",
      given,
      { id: "string", document: "object" },
      requiring(),
    );
    if ((id === undefined) === (document === undefined)) {
      throw new SearchError(
        "invalid_argument",
        'Cannot use an example: it needs either "id" or "document"',
      );
    }
    if (id !== undefined) ids.push(id);
    const stored = id === undefined ? undefined : await snapshot.get(id, { documents: "text" });
    sources.push(stored ? parseExact(stored.text!) : document);
  }
  return { sources, ids };
}

function countTerms(
  field: FieldInfo,
  sources: readonly unknown[],
  forTexts: Analyzer | undefined,
): Map<string, number> {
  const counts = new Map<string, number>();
  const add = (term: string) => counts.set(term, (counts.get(term) ?? 0) + 1);
  for (const source of sources) {
    for (
      const value of typeof source === "string" ? [source] : textsAt(source, field.sourcePath)
    ) {
      const analyzer = typeof source === "string" && forTexts || field.analyzer;
      if (analyzer) analyzer.analyze(value, add);
      else add(value);
    }
  }
  return counts;
}

/** Makes a query of the examples' most telling terms. */
export async function moreLikeThis(
  snapshot: SearchSnapshot<unknown>,
  options: MoreLikeThisOptions,
): Promise<Query> {
  options = checkOptions("moreLikeThis()", options, RULES, requiring("like"));
  const {
    minOccurrences = 1,
    minDocuments = 1,
    maxDocuments = Infinity,
    minWordLength = 0,
    boostTerms,
  } = options;
  const mapping = mappingOf(snapshot);
  const fields =
    options.fields?.flatMap((name) =>
      name.includes("*")
        ? mapping.matching(name).filter(({ type }) => type === "text" || type === "keyword")
        : termField(snapshot, name)
    ) ?? mapping.matching("*").filter(({ type, nestedPath }) =>
      type === "text" && nestedPath === ""
    );
  const { analyzer } = options;
  if (analyzer !== undefined) await mapping.analysis.load([analyzer]);
  const forTexts = analyzer === undefined ? undefined : mapping.analysis.analyzer(analyzer);
  const like = await resolve(snapshot, options.like);
  const unlike = await resolve(snapshot, options.unlike ?? []);
  const terms: { field: string; value: string; weight: number }[] = [];
  for (const field of new Set(fields)) {
    const unwanted = new Set([
      ...countTerms(field, unlike.sources, forTexts).keys(),
      ...options.stopWords ?? [],
    ]);
    for (const [value, count] of countTerms(field, like.sources, forTexts)) {
      if (count < minOccurrences || unwanted.has(value)) continue;
      if (value.length < minWordLength || value.length > (options.maxWordLength || Infinity)) {
        continue;
      }
      const documents = snapshot.documentFrequency(field.name, value);
      if (documents < Math.max(minDocuments, 1) || documents > maxDocuments) continue;
      // A term that only the example itself has would find nothing, and use up a place.
      if (
        documents === 1 && !options.include && like.sources.length === 1 && like.ids.length === 1
      ) continue;
      const rarity = 1 + Math.log((snapshot.documents + 1) / (documents + 1));
      terms.push({ field: field.name, value, weight: count * rarity });
    }
  }
  const best = terms.sort((one, other) => other.weight - one.weight).slice(
    0,
    options.maxTerms ?? 25,
  );
  if (best.length === 0) return { type: "none" };
  return {
    type: "bool",
    should: best.map(({ field, value, weight }) => {
      return {
        type: "term",
        field,
        value,
        boost: boostTerms ? boostTerms * weight / best.at(-1)!.weight : 1,
      };
    }),
    minimumShouldMatch: options.minimumShouldMatch ?? "30%",
    mustNot: options.include || like.ids.length === 0
      ? []
      : [{ type: "terms", field: "_id", values: like.ids }],
  };
}
