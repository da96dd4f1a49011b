/** `_terms_enum`: the values of a keyword field that start with a text. */
import { compareTerms } from "../storage/dictionary.ts";
import type { Endpoint } from "./_call.ts";
import { indexesMatching } from "./_indexes.ts";
import { readAll } from "./_reader.ts";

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
