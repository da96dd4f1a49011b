// @ts-nocheck: tests need no type annotations
/** The field `_index`. The expected values are OpenSearch 3.5's. */
import { assertEquals, assertMatch } from "@std/assert";
import { open } from "./_test_client.ts";

async function twoIndexes() {
  const api = await open();
  const mappings = { properties: { t: { type: "text" }, n: { type: "nested" } } };
  await api.ok("PUT /books", { mappings, aliases: { live: {} } });
  await api.ok("PUT /films", { mappings });
  for (const name of ["books", "films"]) {
    await api.ok(`PUT /${name}/_doc/${name[0]}?refresh`, { t: "hello", n: [{ k: "a" }] });
  }
  return api;
}

const string = (query: string, options = {}) => ({ query_string: { query, ...options } });

Deno.test("_index matches the name and the aliases of an index in every query", async () => {
  await using api = await twoIndexes();
  const fields = ["_index"];
  const expected = {
    "b": [
      ...["books", "live", "li*"].map((_index) => ({ term: { _index } })),
      { term: { _index: { value: "LIVE", case_insensitive: true } } },
      { terms: { _index: ["live", "x"] } },
      { prefix: { _index: "li" } },
      { prefix: { _index: { value: "LI", case_insensitive: true } } },
      { wildcard: { _index: "l*e" } },
      { match: { _index: "live" } },
      { match_phrase: { _index: "live" } },
      { multi_match: { query: "live", fields: ["_index^2", "t"] } },
      { multi_match: { query: "live", fields: ["_index", "t"], type: "cross_fields" } },
      ...["_index:books", '_index:"live"', "_index:li*", "hello AND _index:live"].map((text) =>
        string(text)
      ),
      string("live", { default_field: "_index" }),
      string("live", { fields: ["_index", "t"] }),
      { simple_query_string: { query: "li*", fields } },
      { nested: { path: "n", query: { term: { _index: "live" } } } },
    ],
    "f": [string("NOT _index:live"), { bool: { must_not: { match: { _index: "live" } } } }],
    "b f": [
      { term: { _index: "_all" } },
      { range: { _index: {} } },
      { exists: { field: "_ind*" } },
      { match: { _index: { query: "LIVE films", analyzer: "standard" } } },
      { multi_match: { query: "hello", fields: ["_index", "t"] } },
      ...["_index:*", "_exists_:_index", "_index:(live OR films)"].map((text) => string(text)),
      { simple_query_string: { query: "live films", fields } },
    ],
    "": [
      ...["BOOKS", "books,films", "l?ve"].map((_index) => ({ term: { _index } })),
      { wildcard: { _index: "b?oks" } },
      { match: { _index: "live films" } },
      { match: { _index: { query: "bookz", fuzziness: 1, lenient: true } } },
      ...["books", "_index:LIVE", "_index:/bo.*/", "_index:[a TO c]"].map((text) => string(text)),
    ],
  };
  for (const [ids, queries] of Object.entries(expected)) {
    for (const query of queries) {
      assertEquals(
        await api.ids("books,films", { query, sort: "_id" }),
        ids,
        JSON.stringify(query),
      );
    }
  }
  for (
    const query of [
      { regexp: { _index: "bo.*" } },
      { fuzzy: { _index: "bookz" } },
      { range: { _index: { gte: "a" } } },
      { match: { _index: { query: "bookz", fuzziness: 1 } } },
      { match_phrase_prefix: { _index: "li" } },
      { span_term: { _index: "live" } },
      { more_like_this: { fields, like: "books" } },
    ]
  ) assertMatch(await api.error("POST /_search", { query }), /^400.*_index/, JSON.stringify(query));
  const { hits } = await api.ok("POST /_search", {
    query: { multi_match: { query: "live", fields: ["_index^2", "t"], _name: "named" } },
  });
  assertEquals([hits.max_score, hits.hits[0].matched_queries], [2, ["named"]]);
});

Deno.test("_delete_by_query spares the index that an alias in must_not names", async () => {
  await using api = await twoIndexes();
  const query = { bool: { must_not: { term: { _index: "live" } } } };
  assertEquals((await api.ok("POST /live/_delete_by_query", { query })).deleted, 0);
  assertEquals((await api.ok("POST /_all/_delete_by_query?refresh", { query })).deleted, 1);
  assertEquals(await api.ids("_all", {}), "b");
});

Deno.test("_index can be sorted by, aggregated and shown", async () => {
  await using api = await twoIndexes();
  const { hits, aggregations } = await api.ok("POST /_search", {
    sort: { _index: "desc" },
    docvalue_fields: ["_index"],
    aggs: {
      lacking: { missing: { field: "_index" } },
      live: { filter: { term: { _index: "live" } } },
      all: { terms: { field: "_index" } },
    },
  });
  assertEquals(hits.hits.map(({ sort, fields }) => [sort, fields._index]), [
    [["films"], ["films"]],
    [["books"], ["books"]],
  ]);
  const { lacking, live, all } = aggregations;
  assertEquals([lacking.doc_count, live.doc_count, all.buckets.length], [0, 1, 2]);
  assertEquals(await api.ids("_all", { sort: "_index", search_after: ["books"] }), "f");
  const aggs = { most: { max: { field: "_index" } } };
  assertMatch(await api.error("POST /_search", { aggs }), /^400.*not supported for aggregation/);
});
