/** The queries of the DSL that analyze a text. */
import type { FuzzyOptions, MatchQuery, Query } from "../query.ts";
import { defined } from "../query_string/leaves.ts";
import { parseWith } from "../query_string/parse.ts";
import {
  type QueryStringOptions,
  SIMPLE_OPERATORS,
  type SimpleOperator,
} from "../query_string/options.ts";
import { type Example, moreLikeThis, type MoreLikeThisOptions } from "../text/more_like_this.ts";
import { decideIndexInParts, INDEX, unfitForIndex, withIndexField } from "./_index_field.ts";
import { searchableFields } from "./fields/searchable.ts";
import type { QueryContext } from "./_query_context.ts";
import { isValue, readAll, type Reader } from "./_reader.ts";

type Mode = NonNullable<MatchQuery["mode"]>;

const TYPES = {
  best_fields: ["words", "best"],
  most_fields: ["words", "most"],
  cross_fields: ["words", "cross"],
  phrase: ["phrase", "best"],
  phrase_prefix: ["phrasePrefix", "best"],
  bool_prefix: ["wordsPrefix", "most"],
} as const;

export function readFuzziness(reader: Reader): FuzzyOptions["fuzziness"] {
  const text = reader.string("fuzziness")?.toLowerCase();
  if (text === undefined || /^auto(?::\d+,\d+)?$/.test(text)) return text as "auto" | undefined;
  if (/^[012](?:\.0)?$/.test(text)) return Number(text);
  throw reader.error(`[fuzziness] must be 0, 1, 2 or AUTO, not [${text}]`);
}

/** The ways to run a pattern that give all its matches the same score. */
export const CONSTANT_REWRITES = [
  "constant_score",
  "constant_score_blended",
  "constant_score_boolean",
];

/** The ways to run a fuzzy word that keep its best terms. Each name is followed by their number. */
const TOP_TERMS: Readonly<Record<string, FuzzyOptions["fuzzyScoring"]>> = {
  top_terms_: "own",
  top_terms_blended_: "blended",
  top_terms_blended_freqs_: "blended",
  top_terms_boost_: "likeness",
};

/** Reads the way in which a fuzzy word is expanded and scored. */
export function readRewrite(reader: Reader, name: string): FuzzyOptions {
  const method = reader.string(name);
  if (method === undefined) return {};
  if (CONSTANT_REWRITES.includes(method)) return { fuzzyScoring: "constant" };
  if (method === "scoring_boolean") {
    return { fuzzyScoring: "own", maxExpansions: Number.MAX_SAFE_INTEGER };
  }

  const { kind = "", size } = /^(?<kind>top_terms_\D*)(?<size>\d+)$/.exec(method)?.groups ?? {};
  const fuzzyScoring = TOP_TERMS[kind];
  if (fuzzyScoring !== undefined) return { fuzzyScoring, maxExpansions: Number(size) };
  throw reader.error(`does not support [${name}] with the value [${method}]`);
}

function readText(reader: Reader, mode: Mode, fields: string[] | undefined): MatchQuery {
  const query = defined<MatchQuery>({
    type: "match",
    text: reader.value("query") ?? reader.missing("query"),
    fields,
    mode,
    analyzer: reader.string("analyzer"),
    zeroTerms: reader.choice("zero_terms_query", "none", "all"),
    lenient: reader.boolean("lenient"),
    maxExpansions: reader.integer("max_expansions", 1),
  });
  const isPhrase = mode.startsWith("phrase"), isMulti = reader.owner === "multi_match";
  // Builders of `multi_match` send the options of all its types.
  const slop = isPhrase || isMulti ? reader.integer("slop") : undefined;
  const words = (!isPhrase || isMulti) && {
    operator: reader.choice("operator", "or", "and"),
    minimumShouldMatch: reader.string("minimum_should_match"),
    fuzziness: readFuzziness(reader),
    prefixLength: reader.integer("prefix_length"),
    transpositions: reader.boolean("fuzzy_transpositions"),
    synonymPhrases: reader.boolean("auto_generate_synonyms_phrase_query"),
    ...readRewrite(reader, "fuzzy_rewrite"),
  };
  if (isPhrase && words && words.fuzziness !== undefined) {
    throw reader.error("does not allow [fuzziness] for phrases");
  }
  return Object.assign(query, defined<object>(isPhrase ? { slop } : words || {}));
}

export function readMatch(field: string, reader: Reader, mode: Mode): Query {
  const query = readText(reader, mode, [field]);
  if (field === "_id") return { type: "term", field, value: query.text };
  // Only `multi_match` takes patterns.
  return field.includes("*") ? { type: "none" } : query;
}

export function readMultiMatch(reader: Reader, { defaultFields }: QueryContext): Query {
  const type = reader.choice("type", ...Object.keys(TYPES) as (keyof typeof TYPES)[]);
  const [mode, combine] = TYPES[type ?? "best_fields"], given = reader.strings("fields");
  const fields = given?.length ? given : defaultFields, query = readText(reader, mode, fields);
  if (fields?.includes("*")) query.lenient ??= true;
  return defined<MatchQuery>({ ...query, combine, tieBreaker: reader.number("tie_breaker") });
}

function readFlags(reader: Reader): SimpleOperator[] {
  return (reader.string("flags") ?? "all").toLowerCase().split("|").flatMap((flag) => {
    if (flag === "all" || flag === "-1") return SIMPLE_OPERATORS;
    const operator = flag === "near" ? "slop" : SIMPLE_OPERATORS.find((one) => one === flag);
    if (operator || flag === "none") return operator ?? [];
    throw reader.error(`does not support the flag [${flag}]`);
  });
}

export function readQueryString(reader: Reader, context: QueryContext, isSimple: boolean): Query {
  const given = reader.string("query") ?? reader.missing("query");
  const isEscaped = !isSimple && reader.boolean("escape");
  // floor-ignore: the result is in Lucene's syntax
  const text = isEscaped ? given.replace(/[-\\+!():^[\]"{}~*?|&/]/g, "\\$&") : given;
  const listed = reader.array("fields") && reader.strings("fields");
  const single = isSimple ? undefined : reader.string("default_field");
  if (listed?.length && single !== undefined) {
    throw reader.error("cannot use [fields] together with [default_field]");
  }
  const type = reader.choice("type", "best_fields", "most_fields", "cross_fields");
  if (!isSimple) reader.choice("rewrite", ...CONSTANT_REWRITES);
  const options = defined<QueryStringOptions>({
    fields: listed?.length ? listed : single === undefined ? context.defaultFields : [single],
    simple: isSimple && readFlags(reader),
    operator: reader.choice("default_operator", "or", "and"),
    combine: type && TYPES[type][1],
    tieBreaker: reader.number("tie_breaker"),
    minimumShouldMatch: reader.string("minimum_should_match"),
    lenient: reader.boolean("lenient"),
    analyzer: reader.string("analyzer"),
    slop: reader.integer("phrase_slop"),
    phraseSuffix: reader.string("quote_field_suffix"),
    analyzePrefixes: reader.boolean("analyze_wildcard"),
    leadingWildcards: reader.boolean("allow_leading_wildcard"),
    synonymPhrases: reader.boolean("auto_generate_synonyms_phrase_query"),
    positionIncrements: isSimple ? undefined : reader.boolean("enable_position_increments"),
    timeZone: reader.string("time_zone"),
    fuzziness: readFuzziness(reader),
    prefixLength: reader.integer("fuzzy_prefix_length"),
    maxExpansions: reader.integer("fuzzy_max_expansions", 1),
    transpositions: reader.boolean("fuzzy_transpositions"),
    ...!isSimple && readRewrite(reader, "fuzzy_rewrite"),
  });
  const { analyzer, fields = ["*"], lenient = fields.includes("*") } = options;
  const mapping = withIndexField(searchableFields(context.mapping, lenient));
  const parse = () => decideIndexInParts(parseWith(text, mapping, options), context, lenient);
  if (analyzer === undefined) return parse();
  return context.defer(() => context.mapping.analysis.load([analyzer]).then(parse));
}

export function readMoreLikeThis(reader: Reader, context: QueryContext): Query {
  const examples = (name: string) =>
    reader.list(name)?.map((item): Example =>
      isValue(item) ? `${item}` : readAll(name, item, (example) => {
        const index = example.string("_index") ?? context.index;
        const document = example.object("doc");
        const id = example.string("_id");
        const isOwn = id !== undefined && [context.index, ...context.aliases].includes(index);
        return document && !isOwn ? { document } : { id: id ?? example.missing("_id") };
      })
    );
  const options = defined<MoreLikeThisOptions>({
    like: examples("like") ?? reader.missing("like"),
    unlike: examples("unlike"),
    fields: reader.strings("fields") ?? context.defaultFields,
    maxTerms: reader.integer("max_query_terms", 1),
    minOccurrences: reader.integer("min_term_freq") ?? 2,
    minDocuments: reader.integer("min_doc_freq") ?? 5,
    maxDocuments: reader.integer("max_doc_freq"),
    minWordLength: reader.integer("min_word_length"),
    maxWordLength: reader.integer("max_word_length") || undefined,
    analyzer: reader.string("analyzer"),
    stopWords: reader.strings("stop_words"),
    minimumShouldMatch: reader.string("minimum_should_match"),
    boostTerms: reader.number("boost_terms"),
    include: reader.boolean("include"),
  });
  if (options.fields?.includes(INDEX)) throw unfitForIndex("[more_like_this]");
  // A field that the index lacks has no terms.
  if (options.fields) {
    options.fields = options.fields.filter((name) => context.mapping.matching(name).length > 0);
  }
  return context.defer((snapshot) => moreLikeThis(snapshot, options));
}

export function readCombinedFields(reader: Reader): Query {
  const fields = reader.strings("fields") ?? reader.missing("fields");
  if (fields.some((name) => Number(name.split("^")[1]) < 1)) {
    throw reader.error("requires field boosts to be >= 1.0");
  }
  return defined<MatchQuery>({
    type: "match",
    text: reader.value("query") ?? reader.missing("query"),
    fields,
    combine: "joined",
    operator: reader.choice("operator", "or", "and"),
    minimumShouldMatch: reader.string("minimum_should_match"),
    zeroTerms: reader.choice("zero_terms_query", "none", "all"),
    synonymPhrases: reader.boolean("auto_generate_synonyms_phrase_query"),
  });
}
