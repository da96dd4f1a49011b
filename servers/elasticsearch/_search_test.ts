// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import { stub } from "@std/testing/mock";
import { heapGuard } from "../../_internal/memory.ts";
import { hasRoom } from "./_room.ts";
import { withVisitor } from "./_search.ts";
import { SearchError, SearchIndex } from "./mod.ts";

async function sample() {
  const nested = (fields: object) => ({ type: "nested", fields });
  const index = await SearchIndex.open(undefined, {
    fields: {
      text: "text",
      title: { type: "alias", path: "text" },
      tag: "keyword",
      n: "long",
      day: "date",
      a: nested({ n: "long", b: nested({ n: "long" }) }),
      c: nested({ n: "long" }),
    },
    limits: { maxQueryDepth: 3 },
  });
  await index.putAll([
    { id: "gone", text: "red fox", n: -1 },
    { id: 1, text: "red red fox", tag: "x", n: [1, 2, 9], a: [{ n: 1, b: { n: 2 } }] },
    { id: 2, text: "red hen", tag: "y", n: [3, 4] },
    { id: 3, text: "a red old hen", n: 3 },
  ]);
  index.refresh();
  await index.delete("gone");
  return index;
}

Deno.test("SearchIndex.search() names what is wrong with a request", async () => {
  await using index = await sample();
  const all = { type: "all" },
    match = (rest: object) => ({ query: { type: "match", text: "a", ...rest } });
  const scored = (one: object) => ({ query: { type: "function", functions: [one] } });
  const facet = (a: object) => ({ facets: { a } }), rerank = { window: 1, score: () => 1 };
  const inside = (path: string, b: object) => ({ type: "nested", path, facets: { b } });
  const statistics = (rest: object) => ({
    statistics: { text: { documents: 1, length: 1, terms: [], ...rest } },
  });
  const cases: [request: object, reason: string][] = [
    [{ rerank, sort: [{ field: "n" }] }, "goes with neither"],
    [{ rerank, after: [1] }, "goes with neither"],
    ...[{ documents: -1 }, { length: -1 }, { terms: 1 }, { terms: [1] }, { terms: [["a", -1]] }]
      .map((rest) => [statistics(rest), "statistics of snapshots"]),
    [{ statistics: 1 }, "statistics of snapshots"],
    [{ after: [] }, "is not the cursor"],
    [{ after: [1, "x"] }, "is not the cursor"],
    [{ after: ["x"] }, "is not a number"],
    [{ sort: [{ field: "_doc" }], after: ["x"] }, "is not a number"],
    [{ sort: [{ field: "a.n" }] }, "another level"],
    [{ sort: [{ field: "tag", mode: "sum" }] }, "has no sum"],
    [{ query: { ...all, boost: -1 } }, "from 0 on"],
    [{ query: { ...all, boost: Infinity } }, "from 0 on"],
    [{ query: { ...all, boost: 1e39 } }, "too large"],
    [match({ tieBreaker: 2 }), "from 0 to 1"],
    [match({ fuzziness: 3 }), '"auto"'],
    [match({ fuzziness: 1, mode: "phrase" }), "cannot be fuzzy"],
    [match({ slop: 1 }), "is for phrases"],
    [match({ fields: [] }), "is empty"],
    [{ query: { type: "near", field: "text", terms: [], distance: 0 } }, "is empty"],
    [{ query: { type: "nested", path: "tag", query: all } }, "not a nested field"],
    [
      { query: { type: "nested", path: "a", query: { type: "nested", path: "c", query: all } } },
      "does not lie inside",
    ],
    [scored({ field: { name: "n" }, randomSeed: 1 }), "only one of"],
    [scored({ field: { name: "n", factor: -1 } }), "give the score -1"],
    [
      scored({ field: { name: "n", factor: 0, modifier: "reciprocal" } }),
      "give the score Infinity",
    ],
    [scored({ decay: { field: "none", scale: 1 } }), "not a numeric field"],
    [scored({ decay: { field: "tag", scale: 1 } }), "not a numeric field"],
    [scored({ decay: { field: "n", scale: 1, decay: 0 } }), "between 0 and 1"],
    [scored({ decay: { field: "n", scale: 1, decay: "0.5" } }), "between 0 and 1"],
    [facet({ type: "nested", path: "tag" }), "nested"],
    [facet(inside("a", { type: "nested", path: "c" })), '"c"'],
    [facet({ type: "composite", sources: [] }), "sources"],
    [facet({ type: "composite", sources: [{ field: "n" }], after: [1, 2] }), "after"],
    [facet({ type: "histogram", field: "n", interval: "day" }), "date"],
    [facet({ type: "histogram", field: "n", interval: 1, timeZone: "UTC" }), "date"],
    ...[-1, 101, "5"].map((
      percent,
    ) => [facet({ type: "percentiles", field: "n", percents: [percent] }), "percents"]),
    [{
      facets: [1, 2, 3, 4].reduce((facets) => ({ a: { type: "filter", query: all, facets } }), {}),
    }, "deep"],
  ];
  for (const [request, reason] of cases) {
    await assertRejects(() => index.search(request), SearchError, reason, JSON.stringify(request));
  }
});

Deno.test("SearchIndex.search() orders, ranks anew and highlights as it is asked", async () => {
  await using index = await sample();
  const ids = async (request: object) =>
    (await index.search(request)).hits.map(({ id }) => id).join("");
  const byN = { type: "function", functions: [{ field: { name: "n" } }] };
  const cases: [request: object, ids: string][] = [
    [{ sort: [{ field: "n", mode: "median" }] }, "132"],
    [{ sort: [{ field: "n", mode: "avg" }] }, "321"],
    [{ sort: [{ field: "none", missing: "last" }], after: ["x", 1] }, "123"],
    [{ query: { ...byN, minScore: 2 } }, "23"],
    [{ query: byN, minScore: 2, countUpTo: 0 }, "23"],
    [{ query: { type: "exists", field: "_id" } }, "123"],
    [{ query: { type: "term", field: "a", value: 1 } }, ""],
    [{ query: { type: "match", fields: ["text"], text: "-", zeroTerms: "all" } }, "123"],
    [{ query: "red", rerank: { window: 2, score: (score: number) => -score } }, "213"],
  ];
  for (const [request, expected] of cases) {
    assertEquals(await ids(request), expected, JSON.stringify(request));
  }
  assertEquals(await ids(withVisitor({}, ({ id }) => id !== "2")), "12");
  const random = async (randomSeed: number) =>
    (await index.search({ query: { type: "function", functions: [{ randomSeed }] } })).hits.map((
      { score },
    ) => score);
  assertEquals([await random(1), new Set([...await random(1), ...await random(2)]).size], [
    await random(1),
    6,
  ]);
  const { hits } = await index.search({
    query: "red",
    explain: true,
    rerank: { window: 1, score: () => 9 },
    limit: 2,
  });
  assertEquals(
    hits.map((hit) => [hit.explanation.description === "ranked anew, from:", "features" in hit]),
    [[true, false], [false, false]],
  );
  const highlighted = async (query: string, ...fields: string[]) =>
    Object.keys((await index.search({ query, highlight: { fields } })).hits[0].highlights).sort()
      .join();
  assertEquals([
    await highlighted("fox", "title"),
    await highlighted("fox", "title", "text"),
    await highlighted("x", "title"),
  ], ["title", "text,title", ""]);
  using snapshot = index.snapshot();
  for (const reader of [index, snapshot]) {
    assertEquals([
      (await reader.get("2", { documents: "none" })).document,
      await reader.get("gone"),
    ], [undefined, undefined]);
  }
});

Deno.test("hasRoom() asks the heap's guard for each half megabyte, and twice before it refuses", () => {
  const answers = [0, 1, 0, 1, 1];
  using asked = stub(heapGuard, "excessBytes", () => answers.shift());
  const results = [2 ** 19, 1, 2 ** 19, 2 ** 19, Infinity].map(hasRoom);
  assertEquals([results, asked.calls.length], [[true, true, true, false, false], 5]);
});
