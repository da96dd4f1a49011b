/** Translates Elasticsearch's query DSL into the library's queries. */
import { Buffer } from "node:buffer";
import { stringifyExact } from "../_exact_json.ts";
import type { BestQuery, BoolQuery, FuzzyQuery, NestedQuery, Query, RangeQuery } from "../query.ts";
import { boosted, defined } from "../query_string/leaves.ts";
import { remarkOn } from "./_classes.ts";
import { Failure, malformed, unsupported } from "./_failure.ts";
import { readFunctionScore } from "./_function_score.ts";
import { GEO_QUERIES } from "./fields/geo.ts";
import { decideIndex, INDEX, unfitForIndex } from "./_index_field.ts";
import { readHasChild, readHasParent, readParentId } from "./fields/join.ts";
import { readKnn } from "./fields/knn.ts";
import type { InnerHits, QueryContext } from "./_query_context.ts";
import { readRankFeature } from "./fields/rank_feature.ts";
import { checkSearchable } from "./fields/searchable.ts";
import { isObject, isValue, own, parseObject, readAll, Reader } from "./_reader.ts";
import { readScriptQuery, readScriptScore } from "./fields/scripts.ts";
import {
  CONSTANT_REWRITES,
  readCombinedFields,
  readFuzziness,
  readMatch,
  readMoreLikeThis,
  readMultiMatch,
  readQueryString,
  readRewrite,
} from "./_text_queries.ts";

type Translator = (reader: Reader, context: QueryContext) => Query;

const ALL: Query = { type: "all" }, NONE: Query = { type: "none" };

const REGEXP_FLAGS = {
  all: "~#<&@",
  none: "",
  complement: "~",
  empty: "#",
  interval: "<",
  intersection: "&",
  anystring: "@",
};

/** Far above any score that a match gets. */
const PINNED_SCORE = 1e30;

/** Reads the members that every query may have, around those of its kind. */
function withCommon(reader: Reader, context: QueryContext, read: () => Query): Query {
  const boost = reader.number("boost") ?? 1, name = reader.string("_name");
  if (boost < 0) throw reader.error("does not allow a negative [boost]");
  const query = boosted(decideIndex(checkSearchable(read(), context), context), boost);
  if (name !== undefined) context.named.set(name, query);
  reader.finish();
  return query;
}

/** A query of the form `{ field: value }` or `{ field: { [main]: value, … } }`. */
function onField(
  main: string,
  read: (field: string, options: Reader, context: QueryContext) => Query,
): Translator {
  return (reader, context) => {
    const [field, value] = reader.only("field");
    const options = new Reader(reader.owner, isValue(value) ? { [main]: value } : value);
    const query = withCommon(options, context, () => read(field, options, context));
    // Nothing is indexed for an object that is not enabled.
    const { type, definition } = context.mapping.field(field) ?? {};
    return type === "object" && definition!.enabled === false ? NONE : query;
  };
}

function inner(reader: Reader, name: string, context: QueryContext): Query {
  return translateQuery(reader.any(name) ?? reader.missing(name), context);
}

function innerList(reader: Reader, name: string, context: QueryContext): Query[] | undefined {
  return reader.list(name)?.map((query) => translateQuery(query, context));
}

function pattern(type: "prefix" | "wildcard" | "regexp"): Translator {
  return onField("value", (field, options) => {
    const value = options.string(type) ?? options.string("value") ?? options.missing("value");
    const caseInsensitive = options.boolean("case_insensitive") ?? false;
    options.choice("rewrite", ...CONSTANT_REWRITES);
    const text = type === "regexp" ? withFlags(value, options) : value;
    return { type, field, value: text, caseInsensitive };
  });
}

/** Escapes the optional operators of a regular expression that its `flags` leave out. */
function withFlags(expression: string, options: Reader): string {
  const flags = (options.string("flags") || "all").toLowerCase().split("|");
  const enabled = flags.map((flag) => {
    const operators = own(REGEXP_FLAGS, flag);
    if (operators === undefined) throw options.error(`does not support the flag [${flag}]`);
    return operators;
  }).join("");
  // Escapes, sets and quotes are passed over.
  return expression.replace(
    /\\.|\[(?:\\.|[^\]\\])*\]?|"[^"]*"?|[~#<&@]/gs,
    (part) => /^[~#<&@]/.test(part) && !enabled.includes(part) ? `\\${part}` : part,
  );
}

/** A document matches if it has as many of the terms as a number, or one of its fields, demands. */
function readTermsSet(field: string, options: Reader): Query {
  const values = options.values("terms") ?? options.missing("terms");
  const should = values.map((value): Query => ({ type: "term", field, value }));
  const minimumShouldMatch = options.string("minimum_should_match");
  if (should.length > 0 && minimumShouldMatch !== undefined) {
    return { type: "bool", should, minimumShouldMatch };
  }
  const counter = options.string("minimum_should_match_field");
  if (counter === undefined && options.json.minimum_should_match_script) options.finish();
  if (counter === undefined) options.missing("minimum_should_match_field");
  const queries = should.map((_, at): Query => ({
    type: "bool",
    should,
    minimumShouldMatch: at + 1,
    filter: [{ type: "range", field: counter, lte: at + 1 }],
  }));
  return { type: "best", queries };
}

function readRange(field: string, options: Reader, { mapping }: QueryContext): Query {
  const dates = { format: options.string("format"), timeZone: options.string("time_zone") };
  const [from, to] = [options.value("from"), options.value("to")];
  const lower = options.boolean("include_lower") === false ? "gt" : "gte";
  const upper = options.boolean("include_upper") === false ? "lt" : "lte";
  const definition = mapping.field(field)?.definition;
  const range = defined<RangeQuery>({
    type: "range",
    field,
    // Dashboards send these for any field that they take for the time.
    ...(definition?.of ?? definition?.type) === "date" && dates,
    relation: options.choice("relation", "intersects", "contains", "within"),
    [lower]: from,
    [upper]: to,
  });
  // Of `gt` and `gte`, the later one counts.
  for (const name of options.unread()) {
    if (name !== "gt" && name !== "gte" && name !== "lt" && name !== "lte") continue;
    const value = options.value(name);
    for (const side of name[0] === "g" ? ["gt", "gte"] as const : ["lt", "lte"] as const) {
      delete range[side];
    }
    if (value !== undefined) range[name] = value;
  }
  const isOpen = (range.gt ?? range.gte ?? range.lt ?? range.lte) === undefined;
  return isOpen ? { type: "exists", field } : range;
}

function readNested(reader: Reader, context: QueryContext): Query {
  const path = reader.string("path") ?? reader.missing("path"), named = new Map<string, Query>();
  const inside: InnerHits[] = [];
  const query = defined<NestedQuery>({
    type: "nested",
    path,
    query: inner(reader, "query", { ...context, named, innerHits: inside }),
    scoreMode: reader.choice("score_mode", "avg", "max", "min", "sum", "none"),
  });
  const innerHits = reader.object("inner_hits"), mayLack = reader.boolean("ignore_unmapped");
  if (context.mapping.field(path)?.type !== "nested") {
    if (mayLack) return NONE;
    const reason = `[nested] failed to find nested object under path [${path}]`;
    throw new Failure(400, "query_shard_exception", reason);
  }
  const ofObjects = innerHits && stringifyExact(reader.json.query).includes('"knn"')
    ? { ...query, query: filterOf(reader.json.query, { ...context, isForInnerHits: true }) }
    : query;
  context.innerHits.push(
    ...innerHits ? [{ query: ofObjects, options: innerHits, inside }] : inside,
  );
  for (const [name, part] of named) context.named.set(name, { ...query, query: part });
  return query;
}

function joined(reader: Reader, context: QueryContext): Query {
  const innerHits: InnerHits[] = [];
  const query = inner(reader, "query", { ...context, innerHits });
  if (innerHits.length > 0) throw unsupported(`[inner_hits] inside the query of [${reader.owner}]`);
  return query;
}

function readSpanNear(reader: Reader, context: QueryContext): Query {
  const terms = (innerList(reader, "clauses", context) ?? []).map((clause) => {
    if (clause.type === "term") return clause;
    throw unsupported("a clause of [span_near] other than [span_term]");
  });
  const { field } = terms[0] ?? reader.missing("clauses");
  if (terms.some((term) => term.field !== field)) throw reader.error("requires a single field");
  return {
    type: "near",
    field,
    terms: terms.map(({ value }) => `${value}`),
    distance: reader.integer("slop") ?? 0,
    ordered: reader.boolean("in_order") ?? true,
  };
}

const readTerm = onField("value", (field, options) => {
  const value = options.value("value") ?? options.missing("value");
  const caseInsensitive = options.boolean("case_insensitive") ?? false;
  if (field === INDEX && options.owner === "span_term") throw unfitForIndex("span queries");
  return { type: "term", field, value, ...caseInsensitive && { caseInsensitive } };
});

const TRANSLATORS: Readonly<Record<string, Translator>> = {
  match_all: () => ALL,
  match_none: () => NONE,
  match: onField("query", (field, options) => readMatch(field, options, "words")),
  match_phrase: onField("query", (field, options) => readMatch(field, options, "phrase")),
  match_phrase_prefix: onField("query", (field, one) => readMatch(field, one, "phrasePrefix")),
  match_bool_prefix: onField("query", (field, one) => readMatch(field, one, "wordsPrefix")),
  multi_match: readMultiMatch,
  combined_fields: readCombinedFields,
  query_string: (reader, context) => readQueryString(reader, context, false),
  simple_query_string: (reader, context) => readQueryString(reader, context, true),
  more_like_this: readMoreLikeThis,
  term: readTerm,
  span_term: readTerm,
  span_near: readSpanNear,
  terms(reader) {
    const [field, list] = reader.only("field");
    if (isObject(list)) {
      throw reader.error("requires a lookup to have [index], [id] and [path], outside an alias");
    }
    if (!Array.isArray(list)) throw reader.error(`requires an array for [${field}]`);
    return { type: "terms", field, values: reader.values(field)! };
  },
  terms_set: onField("terms", readTermsSet),
  wrapper(reader, context) {
    const text = Buffer.from(reader.string("query") ?? reader.missing("query"), "base64");
    return translateQuery(parseObject(text.toString()), context);
  },
  ids: (reader) => ({ type: "terms", field: "_id", values: reader.strings("values") ?? [] }),
  prefix: pattern("prefix"),
  wildcard: pattern("wildcard"),
  regexp: pattern("regexp"),
  fuzzy: onField("value", (field, options) => {
    return defined<FuzzyQuery>({
      type: "fuzzy",
      field,
      value: options.string("value") ?? options.missing("value"),
      fuzziness: readFuzziness(options),
      prefixLength: options.integer("prefix_length"),
      maxExpansions: options.integer("max_expansions", 1),
      transpositions: options.boolean("transpositions"),
      ...readRewrite(options, "rewrite"),
    });
  }),
  range: onField("value", readRange),
  exists(reader) {
    const field = reader.string("field") ?? reader.missing("field");
    return field === "_id" ? ALL : { type: "exists", field };
  },
  bool(reader, context) {
    return defined<BoolQuery>({
      type: "bool",
      must: innerList(reader, "must", context),
      filter: innerList(reader, "filter", context),
      should: innerList(reader, "should", context),
      mustNot: innerList(reader, "must_not", context) ?? innerList(reader, "mustNot", context),
      minimumShouldMatch: reader.string("minimum_should_match"),
    });
  },
  dis_max: (reader, context) =>
    defined<BestQuery>({
      type: "best",
      queries: innerList(reader, "queries", context) ?? reader.missing("queries"),
      tieBreaker: reader.number("tie_breaker"),
    }),
  constant_score: (reader, context) => ({
    type: "constant",
    query: inner(reader, "filter", context),
  }),
  boosting: (reader, context) => ({
    type: "function",
    query: inner(reader, "positive", context),
    functions: [{
      filter: inner(reader, "negative", context),
      weight: reader.number("negative_boost") ?? reader.missing("negative_boost"),
    }],
  }),
  pinned(reader, context) {
    const ids = [...new Set(reader.strings("ids") ?? reader.missing("ids"))];
    const pins = ids.map((id, at): Query => (
      { type: "terms", field: "_id", values: [id], boost: PINNED_SCORE * (ids.length - at) }
    ));
    return { type: "best", queries: [...pins, inner(reader, "organic", context)] };
  },
  ...GEO_QUERIES,
  script: readScriptQuery,
  script_score: (reader, context) => readScriptScore(reader, inner(reader, "query", context)),
  rank_feature: readRankFeature,
  knn(reader, context) {
    const filter = (json: unknown) => filterOf(json, context);
    if (typeof reader.json.field === "string") return readKnn(undefined, reader, context, filter);
    const read = onField("vector", (field, options) => readKnn(field, options, context, filter));
    return read(reader, context);
  },
  has_child: (reader, context) => readHasChild(reader, context, joined(reader, context)),
  has_parent: (reader, context) => readHasParent(reader, context, joined(reader, context)),
  parent_id: readParentId,
  nested: readNested,
  function_score: (reader, context) =>
    readFunctionScore(reader, context, (query) => translateQuery(query, context)),
};

/** @throws {Failure} If the query is malformed, or uses something that is not supported. */
export function translateQuery(json: unknown, context: QueryContext): Query {
  const [type, body] = readAll("query", json, (reader) => reader.only("type of query"));
  const translate = own(TRANSLATORS, type);
  if (!translate) throw malformed(`unknown query [${type}]: ${remarkOn("query_type", type)}`);
  context.dialect?.require("query", type);
  const reader = new Reader(type, body), names = Object.keys(reader.json);
  // In `{ "term": { "boost": 3 } }`, that is the name of a field.
  const isField = names.length === 1 && /^(?:term|match$|range)/.test(type);
  if (isField) return decideIndex(checkSearchable(translate(reader, context), context), context);
  return withCommon(reader, context, () => translate(reader, context));
}

/** Translates a query whose names and inner hits have no place in the hits. */
export function filterOf(json: unknown, context: QueryContext): Query {
  return translateQuery(json, { ...context, named: new Map(), innerHits: [] });
}
