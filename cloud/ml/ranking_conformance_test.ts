// @ts-nocheck: tests need no type annotations
/** Learned ranking on Cranfield, by five-fold cross-validation over its 225 queries. */
import { assert } from "@std/assert";
import { hasCranfield, judge, readCranfield } from "../../servers/elasticsearch/_test_cranfield.ts";
import { SearchIndex } from "../../servers/elasticsearch/mod.ts";
import { LearnedRanking } from "./mod.ts";

const FOLDS = 5;
const ignore = !hasCranfield();
const note = ignore ? " (ignored: the suite search/cranfield is absent)" : "";

const match = (text, field) => ({ type: "match", text, fields: [field] });

/** The request of the manual: BM25, with each field's score and the likeness to the titles of the best hits. */
async function requestFor(index, text) {
  const query = { type: "match", text, combine: "most" };
  const { hits } = await index.search({ query, limit: 3 });
  const titles = hits.map(({ document }) => document.title).join(" ");
  return {
    query,
    features: {
      title: match(text, "title"),
      text: match(text, "text"),
      similar: match(titles, "text"),
    },
  };
}

Deno.test(
  `Cranfield: learned ranking on queries that it has not seen${note}`,
  { ignore },
  async () => {
    const { documents, queries } = readCranfield(), english = { type: "text", analyzer: "english" };
    await using index = await SearchIndex.open(undefined, {
      fields: { title: english, text: english },
      dynamic: false,
    });
    await index.putAll(documents);
    const request = (text) => requestFor(index, text);
    const before = [], after = [];
    for (let fold = 0; fold < FOLDS; fold++) {
      const training = queries.filter((_, at) => at % FOLDS !== fold);
      const { rerank } = await LearnedRanking.train(index, training, { request });
      for (const { text, relevant } of queries.filter((query) => !training.includes(query))) {
        const search = { ...await request(text), documents: "none" };
        before.push(judge((await index.search(search)).hits, relevant).ndcg);
        after.push(judge((await index.search({ ...search, rerank })).hits, relevant).ndcg);
      }
    }
    const mean = (values) => values.reduce((a, b) => a + b) / values.length;
    const gains = after.map((value, at) => value - before[at]), gain = mean(gains);
    const error = Math.sqrt(mean(gains.map((value) => (value - gain) ** 2)) / (gains.length - 1));
    const summary =
      `nDCG@10 ${mean(before).toFixed(4)} by BM25, ${mean(after).toFixed(4)} learned; ` +
      `standard error of the difference ${error.toFixed(4)}`;
    console.log(summary);
    assert(mean(before) >= 0.39 && gain > 0, summary);
  },
);
