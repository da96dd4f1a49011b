/** `_terms_enum`: the values of a keyword field that start with a text. */
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { mappingOf } from "../_internals.ts";
import { fromIndexed } from "../_values.ts";
import { compareTerms } from "../storage/dictionary.ts";
import type { Endpoint } from "./_call.ts";
import type { Entry } from "./_catalog.ts";
import { indexesMatching } from "./_indexes.ts";
import { readAll } from "./_reader.ts";

export interface TermsRequest {
  index: string;
  field: string;
  prefix: string;
  isCaseInsensitive: boolean;
  after: string | undefined;
  size: number;
}

export async function listTerms({ index }: Entry, request: TermsRequest): Promise<string[]> {
  const { prefix, isCaseInsensitive, after, size } = request;
  using snapshot = index.snapshot();
  const field = mappingOf(snapshot).field(request.field);
  if (field?.type !== "keyword" && field?.type !== "ip") return [];

  // Only an exact prefix of the terms themselves tells where in their order to look.
  const isScan = isCaseInsensitive || field.type === "ip";
  const start = isScan ? prefix.toLowerCase() : field.analyzer?.normalize(prefix) ?? prefix;
  const found: string[] = [];
  for (const { term } of snapshot.terms(field.name, { prefix: isScan ? "" : start })) {
    const text = `${fromIndexed(field, term)}`;
    const fits = !isScan || text.toLowerCase().startsWith(start);
    const isNew = after === undefined || compareTerms(text, after) > 0;
    if (fits && isNew && found.push(text) === size && field.type !== "ip") break;
    const turn = turnIfDue();
    if (turn) await turn;
  }
  return found.sort(compareTerms).slice(0, size);
}

export const termsEnum: Endpoint = async (call, context) => {
  const { filter, size, ...wanted } = readAll("terms_enum", await call.json(), (body) => {
    body.duration("timeout");
    return {
      field: body.string("field") ?? body.missing("field"),
      prefix: body.string("string") ?? "",
      isCaseInsensitive: body.boolean("case_insensitive") ?? false,
      after: body.string("search_after"),
      size: body.integer("size", 1) ?? 10,
      filter: body.any("index_filter"),
    };
  });
  const { results, counts } = await context.cluster.each(
    await indexesMatching(call, filter, context),
    "terms",
    (index) => ({ index, ...wanted, size: size + 1 }),
  );
  const terms = [...new Set(results.flat(2))].sort(compareTerms);
  const complete = terms.length <= size && counts.failed === 0;
  return { _shards: counts, terms: terms.slice(0, size), complete };
};
