import {
  checkOptions,
  checkValue,
  either,
  integer,
  oneOf,
  type OptionRules,
} from "../../../_internal/options.ts";
import { mappingOf } from "../_internals.ts";
import type { Query } from "../query.ts";
import type { SearchIndex } from "../search_index.ts";
import { parseWith } from "./parse.ts";
import { type QueryStringOptions, SIMPLE_OPERATORS } from "./options.ts";

const OWNER = "parseQueryString()";
const RULES: OptionRules<QueryStringOptions> = {
  fields: "strings",
  operator: oneOf("or", "and"),
  simple: either("boolean", {
    expected: `a list of ${SIMPLE_OPERATORS.join(", ")}`,
    test: (value) => Array.isArray(value) && value.every((one) => SIMPLE_OPERATORS.includes(one)),
  }),
  combine: oneOf("best", "most", "cross"),
  tieBreaker: "nonNegative",
  minimumShouldMatch: either("number", "string"),
  lenient: "boolean",
  analyzer: "string",
  slop: integer(0),
  phraseSuffix: "string",
  analyzePrefixes: "boolean",
  leadingWildcards: "boolean",
  synonymPhrases: "boolean",
  positionIncrements: "boolean",
  timeZone: "string",
  fuzziness: either(integer(0, 2), "string"),
  prefixLength: integer(0),
  transpositions: "boolean",
  maxExpansions: integer(1),
  fuzzyScoring: oneOf("blended", "own", "likeness", "constant"),
};

/**
 * Parses Lucene's query syntax as Elasticsearch's `query_string` does, or with `simple` that of
 * `simple_query_string`. The index supplies the fields and their analyzers.
 *
 * @throws {SearchError} `invalid_query` for a syntax error, with its position.
 * @throws {TypeError} If an option is unknown or has the wrong type.
 *
 * @example
 * ```ts
 * import { parseQueryString, SearchIndex } from "@groundwork/std/servers/elasticsearch";
 * import { assertEquals } from "@std/assert";
 *
 * await using index = await SearchIndex.open();
 * await index.put("1", { title: "The quick brown fox", year: 1999 });
 * const query = parseQueryString('title:"brown fox" AND year:<2000 -lazy', index);
 * assertEquals(await index.count(query), 1);
 * ```
 */
export function parseQueryString<Document extends object>(
  text: string,
  index: SearchIndex<Document>,
  options: QueryStringOptions = {},
): Query {
  checkValue(OWNER, "text", text, "string");
  return parseWith(text, mappingOf(index), checkOptions(OWNER, options, RULES));
}
