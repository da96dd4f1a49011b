// @ts-nocheck: tests need no type annotations
/** The quality of the ranking, on the Cranfield collection. */
import { assert, assertEquals } from "@std/assert";
import { hasCranfield, judge, readCranfield } from "./_test_cranfield.ts";
import { SearchIndex } from "./mod.ts";

async function measure(schema, fields) {
  const { documents, queries } = readCranfield();
  await using index = await SearchIndex.open(undefined, { ...schema, dynamic: false });
  assertEquals([await index.putAll(documents), queries.length], [1_400, 225]);
  let [ndcg, map] = [0, 0];
  for (const { text, relevant } of queries) {
    const query = { type: "match", text, fields, combine: "most" };
    const quality = judge(
      (await index.search({ query, limit: 1_000, documents: "none" })).hits,
      relevant,
    );
    ndcg += quality.ndcg / queries.length;
    map += quality.precision / queries.length;
  }
  console.log(`nDCG@10 ${ndcg.toFixed(4)}, MAP ${map.toFixed(4)}`);
  return { ndcg, map };
}

const ignore = !hasCranfield();

Deno.test("Cranfield with the analyzer `english`: nDCG@10 0.39, MAP 0.31", { ignore }, async () => {
  const text = { type: "text", analyzer: "english" };
  const { ndcg, map } = await measure({ fields: { title: text, text } }, ["title", "text"]);
  assert(ndcg >= 0.39 && map >= 0.31, `nDCG@10 ${ndcg}, MAP ${map}`);
});

Deno.test(
  "Cranfield with the manual's schema for prose: nDCG@10 0.40, MAP 0.32",
  { ignore },
  async () => {
    const steps = ["lowercase", "common", "snowball"];
    const analysis = {
      filter: {
        common: { type: "stop", stopwords: "_snowball_english_" },
        neighbours: { type: "shingle", output_unigrams: false },
      },
      analyzer: {
        words: { tokenizer: "standard", filter: steps },
        pairs: { tokenizer: "standard", filter: [...steps, "neighbours"] },
      },
    };
    const title = { type: "text", analyzer: "words" };
    const text = { ...title, variants: { pairs: { type: "text", analyzer: "pairs" } } };
    const { ndcg, map } = await measure({ analysis, fields: { title, text } }, [
      "title^0.5",
      "text",
      "text.pairs^0.2",
    ]);
    assert(ndcg >= 0.4 && map >= 0.32, `nDCG@10 ${ndcg}, MAP ${map}`);
  },
);
