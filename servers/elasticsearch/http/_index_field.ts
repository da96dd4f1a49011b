/**
 * The field `_index`, which no document holds. A query on it matches all documents or none, by the name
 * and the aliases of their index, so it is decided before the library sees it.
 */
import { fitsPattern } from "../_mapping.ts";
import type { MatchQuery, Query } from "../query.ts";
import { ID_FIELD } from "../query/context.ts";
import type { FieldLookup } from "../query_string/leaves.ts";
import { Failure } from "./_failure.ts";
import type { QueryContext } from "./_query_context.ts";

export const INDEX = "_index";

const FIELD = { ...ID_FIELD, name: INDEX, sourcePath: INDEX };
const WITH_BOOST = /^_index(?:\^(\d*\.?\d+))?$/;
const NONE: Query = { type: "none" };

/** Lets the parser of a query string find the field. Patterns such as `*` do not include it. */
export function withIndexField(mapping: FieldLookup): FieldLookup {
  return {
    analysis: mapping.analysis,
    field: (name) => name === INDEX ? FIELD : mapping.field(name),
    matching: (pattern) => pattern === INDEX ? [FIELD] : mapping.matching(pattern),
  };
}

/** As in Elasticsearch, every value is a pattern with `*`, also that of a `term` query. */
function isNamed({ index, aliases }: QueryContext, pattern: string): boolean {
  return pattern === "_all" || [index, ...aliases].some((name) => fitsPattern(pattern, name));
}

function allIf(matches: boolean, boost = 1): Query {
  return matches ? { type: "all", boost } : NONE;
}

export function unfitForIndex(what: string): Failure {
  return new Failure(400, "query_shard_exception", `Field [${INDEX}] does not support ${what}`);
}

function refuse(what: string, isLenient: boolean | undefined): Query {
  if (isLenient) return NONE;
  throw unfitForIndex(what);
}

function matchName(query: MatchQuery, boost: number, context: QueryContext): Query {
  const { analyzer, operator, lenient } = query, text = `${query.text}`;
  if (query.fuzziness !== undefined) return refuse("fuzzy queries", lenient);
  if (query.mode === "phrasePrefix") return refuse("phrase prefix queries", lenient);
  if (analyzer === undefined) return allIf(isNamed(context, text), boost);
  return context.defer(async () => {
    const { analysis } = context.mapping, words: Query[] = [];
    await analysis.load([analyzer]);
    analysis.analyzer(analyzer).analyze(text, (word) => {
      words.push(allIf(isNamed(context, word), boost));
    });
    if (words.length === 0) return allIf(query.zeroTerms === "all", boost);
    return operator === "and" ? { type: "bool", must: words } : { type: "bool", should: words };
  });
}

function decideMatch(query: MatchQuery, context: QueryContext): Query {
  const { fields = [], boost = 1, tieBreaker = query.combine === "most" ? 1 : 0 } = query;
  const others = fields.filter((name) => !WITH_BOOST.test(name));
  if (others.length === fields.length) return query;
  const factor = fields.reduce((all, name) => all * Number(WITH_BOOST.exec(name)?.[1] ?? 1), 1);
  const queries = [matchName(query, factor, context)];
  if (others.length > 0) queries.push({ ...query, fields: others, boost: 1 });
  return { type: "best", queries, tieBreaker, boost };
}

/** Replaces a query on `_index` by its outcome, and returns any other as it is. */
export function decideIndex(query: Query, context: QueryContext, isLenient = false): Query {
  if (query.type === "match") return decideMatch(query, context);
  if (!("field" in query)) return query;
  const { field, boost } = query;
  if (query.type === "exists") {
    return field[0] === "_" && fitsPattern(field, INDEX) ? allIf(true, boost) : query;
  }
  if (field !== INDEX) return query;
  switch (query.type) {
    case "terms":
      return allIf(query.values.some((value) => isNamed(context, `${value}`)), boost);
    case "term":
    case "wildcard":
    case "prefix": {
      const pattern = query.type === "prefix" ? `${query.value}*` : `${query.value}`;
      return allIf(
        isNamed(context, query.caseInsensitive ? pattern.toLowerCase() : pattern),
        boost,
      );
    }
    default:
      return refuse(`${query.type} queries`, isLenient);
  }
}

/** As {@linkcode decideIndex}, for all parts of what a query string has become. */
export function decideIndexInParts(query: Query, context: QueryContext, isLenient: boolean): Query {
  const decide = (part: Query) => decideIndexInParts(part, context, isLenient);
  switch (query.type) {
    case "bool": {
      const { must = [], filter = [], should = [], mustNot = [] } = query;
      return {
        ...query,
        must: must.map(decide),
        filter: filter.map(decide),
        should: should.map(decide),
        mustNot: mustNot.map(decide),
      };
    }
    case "best":
      return { ...query, queries: query.queries.map(decide) };
    case "constant":
      return { ...query, query: decide(query.query) };
    default:
      return decideIndex(query, context, isLenient);
  }
}
