/** Turns the text of a query into a query, given the fields of an index. */
import type { Query } from "../query.ts";
import { type FieldLookup, Leaves, syntaxError } from "./leaves.ts";
import { LuceneParser } from "./_lucene_syntax.ts";
import { SimpleParser } from "./_simple_syntax.ts";
import type { QueryStringOptions } from "./options.ts";

/** Elasticsearch's and OpenSearch's bound. */
const MAX_LENGTH = 32_000;

export function parseWith(text: string, mapping: FieldLookup, options: QueryStringOptions): Query {
  if (text.length > MAX_LENGTH) throw syntaxError(`it is longer than ${MAX_LENGTH} characters`);
  const Parser = options.simple ? SimpleParser : LuceneParser, { minimumShouldMatch } = options;
  const leaves = new Leaves(mapping, options), query = new Parser(text, leaves, options).parse();
  if (query === undefined) return { type: "none" };
  const hasClauses = query.type === "bool" ||
    (query.type === "match" && query.fields!.length === 1 && query.mode !== "phrase");
  if (minimumShouldMatch === undefined || !hasClauses || query.boost !== undefined) return query;
  return { ...query, minimumShouldMatch };
}
