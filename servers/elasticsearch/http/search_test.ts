// @ts-nocheck: tests need no type annotations
import { assertAlmostEquals, assertEquals, assertMatch } from "@std/assert";
import { DEEP } from "../../../_internal/testing/depth.ts";
import { idsOf, open } from "./_test_client.ts";

async function openShop(options = {}) {
  const api = await open(options);
  const parts = { type: "nested", properties: { color: { type: "keyword" } } };
  const properties = { kind: { type: "keyword" }, name: { type: "completion" }, parts };
  await api.ok("PUT /shop", { mappings: { properties } });
  await api.load("shop", [
    {
      title: "red <b> kettle",
      name: "Kettle",
      kind: "pot",
      price: 30,
      at: "2024-01-15",
      parts: [{ color: "red" }],
    },
    {
      title: "blue kettle with lid",
      kind: "pot",
      price: 10,
      at: "2024-03-02",
      parts: [{ color: "blue" }, { color: "red" }],
    },
    { title: "red mug", name: "Mug", kind: "cup", price: 5, at: "2024-03-20" },
    { title: "plain mug", kind: "cup" },
  ]);
  return Object.assign(api, {
    search: (body, query = "") => api.ok(`POST /shop/_search${query}`, body),
  });
}

Deno.test("_search refuses what it does not support, by name", async () => {
  await using api = await openShop();
  for (
    const [body, message] of [
      [{ query: { script_score: {} } }, /^400 parsing_exception.*\[script_score\]/],
      [{ query: { match: { title: { query: "x", fuzzyness: 1 } } } }, /^400.*\[fuzzyness\]/],
      [{ query: { term: { a: 1, b: 2 } } }, /^400.*\[a\], \[b\]/],
      [{ query: { terms: { kind: { index: "other" } } } }, /^400.*lookup/],
      [{ query: { term: { price: "cheap" } } }, /^400 query_shard_exception/],
      [{ query: { regexp: { kind: "(a{999}){999}" } } }, /^400.*states/],
      [{ query: { constructor: {} } }, /^400.*\[constructor\]/],
      [{ aggs: { a: { geohash_grid: {} } } }, /^400.*\[geohash_grid\]/],
      [{ aggs: { a: { terms: { field: "title" } } } }, /^400.*Fielddata/],
      [{ aggs: { a: { avg: { field: "kind" } } } }, /^400.*\[keyword\]/],
      [{ aggs: { a: { histogram: { field: "price", interval: 1e-9 } } } }, /^400 too_many_buckets/],
      [{ sort: "weight" }, /^400.*No mapping found for \[weight\]/],
      [{ knn: { field: "v" } }, /^400.*\[knn\]/],
      [{ size: -1 }, /^400.*\[size\]/],
      [`{"query":${"[".repeat(DEEP)}${"]".repeat(DEEP)}}`, /^400.*nested more than/],
    ]
  ) assertMatch(await api.error("POST /shop/_search", body), message);
  assertMatch(await api.error("GET /shop/_search?profile=true"), /^400.*\[profile\]/);
  assertMatch(await api.error("PUT /_snapshot/x", {}), /^400.*_snapshot/);
  assertMatch(await api.error("DELETE /shop/_search"), /^405/);
  const { responses } = await api.ok("POST /shop/_msearch", [
    {},
    { size: 1 },
    { index: "none" },
    {},
  ]);
  assertEquals(responses.map(({ status }) => status), [200, 404]);
});

Deno.test("hits have highlights, fields, names of queries, inner hits and explanations", async () => {
  await using api = await openShop();
  const should = [
    { match: { title: { query: "kettle", _name: "word" } } },
    { nested: { path: "parts", query: { term: { "parts.color": "red" } }, inner_hits: {} } },
    { range: { price: { gt: 20, _name: "dear" } } },
  ];
  const { hits: { hits: [first, second], max_score } } = await api.search({
    query: { bool: { should } },
    highlight: { encoder: "html", pre_tags: ["["], post_tags: ["]"], fields: { title: {} } },
    fields: ["pri*", { field: "at", format: "MMM d" }],
    _source: false,
  });
  assertEquals(first.highlight, { title: ["red &lt;b&gt; [kettle]"] });
  assertEquals([first.fields, first._source], [{ price: [30], at: ["Jan 15"] }, undefined]);
  assertEquals([first.matched_queries, second.matched_queries], [["word", "dear"], ["word"]]);
  assertEquals(second.inner_hits.parts.hits.hits.map(({ _nested }) => _nested.offset), [1]);
  const query = { bool: { should } };
  assertAlmostEquals(
    (await api.ok("POST /shop/_explain/0", { query })).explanation.value,
    max_score,
    1e-5,
  );
  assertEquals((await api.ok("POST /shop/_explain/3", { query })).matched, false);
  assertEquals((await api.search({ query, from: 1 })).hits.max_score, max_score);
  assertEquals(await api.search({ track_total_hits: 2 }, "?filter_path=hits.total,**._id&size=1"), {
    hits: { total: { value: 2, relation: "gte" }, hits: [{ _id: "0" }] },
  });
});

Deno.test("_search collapses, rescores, finds similar documents and suggests", async () => {
  await using api = await openShop();
  assertEquals(
    await api.ids("shop", { collapse: { field: "kind" }, sort: { at: "desc" }, size: 2 }),
    "2 1",
  );
  const rescore = { query: { rescore_query: { match: { title: "plain" } } } };
  assertEquals(await api.ids("shop", { query: { match: { title: "mug" } }, rescore }), "3 2");
  const like = { like: { _id: "3" }, fields: ["title"], min_term_freq: 1, min_doc_freq: 1 };
  assertEquals(await api.ids("shop", { query: { more_like_this: like } }), "2");
  const stemmed = { query: "mugs", analyzer: "english", default_field: "title" };
  assertEquals(await api.ids("shop", { query: { query_string: stemmed } }), "2 3");
  const { suggest } = await api.search({
    suggest: {
      text: "blue ketle",
      words: { term: { field: "title" } },
      whole: { phrase: { field: "title", highlight: { pre_tag: "[", post_tag: "]" } } },
      start: { prefix: "ke", completion: { field: "name" } },
    },
  }, "?typed_keys");
  assertEquals(suggest["term#words"].map(({ options }) => options[0]?.text), [undefined, "kettle"]);
  assertEquals(suggest["phrase#whole"][0].options[0].highlighted, "blue [kettle]");
  assertEquals(suggest["completion#start"][0].options.map(({ text }) => text), ["Kettle"]);
});

Deno.test("aggregations have Elasticsearch's keys, gaps, pipelines and top hits", async () => {
  await using api = await openShop();
  const sum = { sum: { field: "price" } };
  const { aggregations: { months, best, ranges, kinds, middle } } = await api.search({
    size: 0,
    aggs: {
      months: {
        date_histogram: { field: "at", calendar_interval: "month", format: "yyyy-MM" },
        aggs: { sum, total: { cumulative_sum: { buckets_path: "sum" } } },
      },
      best: { max_bucket: { buckets_path: "months>sum" } },
      ranges: { range: { field: "price", keyed: true, ranges: [{ from: 10 }, { to: 10 }] } },
      kinds: {
        terms: { field: "kind", size: 1, order: { "spread.variance": "desc" } },
        aggs: {
          spread: { extended_stats: { field: "price" } },
          top: { top_hits: { sort: "price", size: 1 } },
        },
      },
      middle: { percentiles: { field: "price", percents: [50] } },
    },
  });
  assertEquals(months.buckets.map((one) => [one.key_as_string, one.doc_count, one.total.value]), [
    ["2024-01", 1, 30],
    ["2024-02", 0, 30],
    ["2024-03", 2, 45],
  ]);
  assertEquals([best, middle], [{ value: 30, keys: ["2024-01"] }, { values: { "50.0": 10 } }]);
  assertEquals(ranges.buckets, {
    "*-10.0": { to: 10, doc_count: 1 },
    "10.0-*": { from: 10, doc_count: 2 },
  });
  const [{ key, spread, top }] = kinds.buckets;
  assertEquals([key, spread.variance, idsOf(top), kinds.sum_other_doc_count], ["pot", 100, "1", 2]);
  const typed = await api.search(
    { aggs: { a: { terms: { field: "kind" }, aggs: { sum } } } },
    "?typed_keys",
  );
  assertEquals(typed.aggregations["sterms#a"].buckets[0]["sum#sum"], { value: 5 });
});

Deno.test("search_after continues behind documents without a value, over several indexes", async () => {
  await using api = await openShop();
  await api.load("other", [{ title: "no price" }]);
  const { id } = await api.ok("POST /shop,other/_pit?keep_alive=1m"), seen = [];
  const sort = [{ price: { order: "desc", unmapped_type: "long" } }];
  let search_after = undefined;
  while (true) {
    const [hit] =
      (await api.ok("POST /_search", { pit: { id }, size: 1, sort, search_after })).hits.hits;
    if (!hit) break;
    seen.push(hit._index + hit._id);
    search_after = hit.sort;
  }
  assertEquals(seen, ["shop0", "shop1", "shop2", "other0", "shop3"]);
  assertEquals((await api.ok("DELETE /_pit", { id })).num_freed, 2);
  assertMatch(await api.error("POST /_search", { pit: { id } }), /^404 search_context_missing/);
});

Deno.test("scrolls are limited in number and time, and can be cleared", async () => {
  await using api = await openShop({ limits: { maxOpenContexts: 3 } });
  const { _scroll_id: scroll_id } = await api.search({ size: 3 }, "?scroll=1m");
  assertMatch(await api.error("GET /shop/_search?scroll=1m"), /^429.*maxOpenContexts/);
  assertMatch(await api.error("GET /shop/_search?scroll=2d"), /^400.*too large/);
  await api.ok("DELETE /shop/_doc/3?refresh");
  assertEquals(idsOf(await api.ok("POST /_search/scroll", { scroll_id })), "3");
  await api.ok("DELETE /_search/scroll/_all");
  assertEquals(api.handler.stats().openContexts, 0);
  assertMatch(await api.error("POST /_search/scroll", { scroll_id }), /^404/);
});

Deno.test("composite pages through the combinations of values", async () => {
  await using api = await openShop();
  const sources = [
    { kind: { terms: { field: "kind", order: "desc" } } },
    { month: { date_histogram: { field: "at", calendar_interval: "month", format: "yyyy-MM" } } },
  ];
  const page = async (after) =>
    (await api.search({ aggs: { all: { composite: { sources, size: 2, after } } } })).aggregations
      .all;
  assertEquals((await page()).after_key, { kind: "pot", month: "2024-03" });
  assertEquals((await page({ kind: "pot", month: "2024-03" })).buckets, [
    { key: { kind: "cup", month: "2024-03" }, doc_count: 1 },
  ]);
});

Deno.test("cardinality and percentiles of several indexes are merged from samples", async () => {
  await using api = await open();
  const numbers = (from, length) => ({ n: Array.from({ length }, (_, at) => from + at) });
  await api.load("a", [numbers(0, 30_000), { m: [1, 2, 30] }]);
  await api.load("b", [numbers(20_000, 20_000), { m: [2, 4] }]);
  const of = async (field) =>
    (await api.ok("POST /a,b/_search?size=0", {
      aggs: {
        distinct: { cardinality: { field } },
        ranks: { percentiles: { field, percents: [62.5, 100], keyed: false } },
        names: { terms: { field: "_index" } },
      },
    })).aggregations;
  const few = await of("m"), many = await of("n");
  assertEquals([few.distinct.value, ...few.ranks.values.map(({ value }) => value)], [4, 3, 30]);
  assertEquals(few.names.buckets, [{ key: "a", doc_count: 2 }, { key: "b", doc_count: 2 }]);
  assertAlmostEquals(many.distinct.value, 40_000, 1_000);
  assertAlmostEquals(many.ranks.values[0].value, 25_625, 50);
  assertEquals(many.ranks.values[1].value, 39_999);
});

Deno.test("queries have Elasticsearch's meaning in its corners", async () => {
  await using api = await openShop();
  const score = async (query) => (await api.search({ query })).hits.max_score;
  const mustNot = { must_not: { term: { kind: "pot" } }, minimum_should_match: 1 };
  assertEquals(await api.ids("shop", { query: { bool: mustNot }, sort: { _id: "desc" } }), "3 2");
  assertEquals(await api.ids("shop", { query: { match_bool_prefix: { title: "ket " } } }), "");
  assertEquals(await api.ids("shop", { query: { range: { price: {} } } }), "0 1 2");
  assertEquals(await score({ function_score: { weight: 2, score_mode: "avg" } }), 2);
  assertEquals(await score({ function_score: { weight: 2, boost_mode: "sum", boost: 3 } }), 5);
  assertMatch(await api.error("POST /none*/_search", { query: { nope: {} } }), /^400.*\[nope\]/);
  await api.ok("POST /shop/_doc", '{"weight": 20.0, "eight": 8}');
  const { weight, eight } = (await api.ok("GET /shop/_mapping")).shop.mappings.properties;
  assertEquals([weight.type, eight.type], ["float", "long"]);
});

Deno.test("the total is a lower bound only if more documents match than are counted", async () => {
  await using api = await openShop();
  const total = async (track_total_hits) =>
    (await api.search({ query: { match: { title: "mug plain" } }, track_total_hits })).hits.total;
  assertEquals([await total(1), await total(2)], [{ value: 1, relation: "gte" }, {
    value: 2,
    relation: "eq",
  }]);
  await api.ok("DELETE /shop/_doc/2?refresh");
  assertEquals(await total(1), { value: 1, relation: "eq" });
});

Deno.test("composite pages through more combinations than maxBuckets, in both directions", async () => {
  await using api = await open({ limits: { maxBuckets: 400 } });
  const numbers = Array.from({ length: 900 }, (_, n) => n);
  // The first 300 values of the first source have no combination.
  await api.load("a", numbers.map((n) => ({ n, ...n >= 300 && { m: n % 7 } })));
  for (const order of ["asc", "desc"]) {
    const sources = [{ n: { terms: { field: "n", order } } }, { m: { terms: { field: "m" } } }];
    const seen = [];
    let after;
    do {
      const aggs = { c: { composite: { sources, size: 250, after } } };
      const { c } = (await api.ok("POST /a/_search", { size: 0, aggs })).aggregations;
      seen.push(...c.buckets.map(({ key }) => key.n));
      after = c.after_key;
    } while (after);
    assertEquals(order === "asc" ? seen : seen.reverse(), numbers.slice(300));
  }
});

Deno.test("errors speak of the request, and tell a lacking feature from an unknown name", async () => {
  await using api = await openShop();
  for (
    const [body, message] of [
      [{ from: 10_000 }, /Result window is too large.*search_after/],
      [{ aggs: { a: { terms: { field: "parts.color" } } } }, /inside a nested aggregation/],
      [
        { query: { bool: { should: { match_all: {} }, minimum_should_match: "x" } } },
        /\[minimum_should_match\]/,
      ],
      [{ query: { intervals: {} } }, /lacks that feature/],
      [{ query: { mtach: {} } }, /the name is unknown/],
    ]
  ) assertMatch(await api.error("POST /shop/_search", body), message);
});

Deno.test("every way of paging follows index.sort, also over several indexes", async () => {
  await using api = await open();
  const mappings = { properties: { rank: { type: "integer" }, group: { type: "keyword" } } };
  const settings = { "sort.field": "rank", "sort.order": "desc" };
  await api.ok("PUT /a", { mappings, settings });
  await api.ok("PUT /b", { mappings });
  for (const index of ["a", "b"]) {
    for (const [id, rank] of [2, 5, 1, 5, 4, 3, 2].entries()) {
      await api.ok(`PUT /${index}/_doc/${index}${id}?refresh`, { rank, group: "same" });
    }
  }
  type Found = { _id: string; sort: unknown[] };
  const readAll = async (next: (last: Found | undefined) => Promise<Found[]>) => {
    const all: Found[] = [];
    for (let page; all.length < 20 && (page = await next(all.at(-1))).length > 0;) {
      all.push(...page);
    }
    return all.map(({ _id }) => _id).join(" ");
  };
  const sorted = "a1 a3 a4 a5 a0 a6 a2";
  for (const [indexes, expected] of [["a", sorted], ["a,b", `${sorted} b0 b1 b2 b3 b4 b5 b6`]]) {
    for (const sort of ["_doc", "group", "_score"]) {
      let page = await api.ok(`POST /${indexes}/_search?scroll=1m`, { size: 2, sort });
      const scrolled = await readAll(async (last) => {
        if (last) page = await api.ok("POST /_search/scroll", { scroll_id: page._scroll_id });
        return page.hits.hits;
      });
      assertEquals(scrolled, expected, `a scroll of ${indexes} by ${sort}`);
    }
    const pit = { id: (await api.ok(`POST /${indexes}/_pit?keep_alive=1m`)).id };
    const paged = await readAll(async (last) => {
      const body = { size: 2, sort: "group", pit, search_after: last?.sort };
      return (await api.ok("POST /_search", body)).hits.hits;
    });
    assertEquals(paged, expected, `a point in time of ${indexes}`);
  }
  const continued = await readAll(async (last) => {
    const body = { size: 2, sort: "_doc", search_after: last?.sort };
    return (await api.ok("POST /a/_search", body)).hits.hits;
  });
  assertEquals(continued, sorted);
});

Deno.test("an index that requires routing does not show it in its mapping or its documents", async () => {
  await using api = await open();
  await api.ok("PUT /a", { mappings: { _routing: { required: true } } });
  await api.ok("PUT /a/_doc/1?routing=x&refresh", { n: 1 });
  await api.ok("POST /_reindex?refresh", { source: { index: "a" }, dest: { index: "b" } });
  assertEquals((await api.ok("GET /a/_mapping")).a.mappings, {
    _routing: { required: true },
    properties: { n: { type: "long" } },
  });
  assertEquals(await api.ok("GET /b/_source/1"), { n: 1 });
});

Deno.test("a get in another shard does not find a document that has a routing", async () => {
  await using api = await open();
  await api.ok("PUT /a", { settings: { number_of_shards: 8 }, mappings: { dynamic: "strict" } });
  await api.ok("PUT /a/_doc/1?routing=hello&refresh", {});

  const { _routing, _source } = await api.ok("GET /a/_doc/1?routing=hello");
  assertEquals([_routing, _source], ["hello", {}]);
  assertEquals((await api.send("GET /a/_doc/1?routing=hell")).status, 404);
  const { docs } = await api.ok("POST /a/_mget?routing=hell", { ids: ["1"] });
  assertEquals(docs[0].found, false);
  assertEquals((await api.ok("GET /a/_mapping")).a.mappings, { dynamic: "strict" });
});

Deno.test("a field without an index and without doc values cannot be searched", async () => {
  await using api = await open();
  const column = { type: "keyword", index: false };
  await api.ok("PUT /a", {
    mappings: { properties: { column, none: { ...column, doc_values: false } } },
  });
  await api.ok("PUT /a/_doc/1?refresh", { column: "x", none: "x" });

  for (
    const [kind, value] of [["term", "x"], ["terms", ["x"]], ["match", "x"], ["range", {
      gte: "x",
    }]]
  ) {
    assertEquals(await api.ids("a", { query: { [kind]: { column: value } } }), "1", kind);
    const { status } = await api.send("POST /a/_search", { query: { [kind]: { none: value } } });
    assertEquals(status, 400, kind);
  }
});

// With 8 shards, "hello", "hell" and "2" lead to three different ones.
Deno.test("searches and writes reach only the shard of their routing", async () => {
  await using api = await open();
  const aliases = { mine: { routing: "hello" } };
  await api.ok("PUT /a", { settings: { number_of_shards: 8 }, aliases });
  await api.ok("PUT /a/_doc/1?routing=hello", { n: 1 });
  await api.ok("PUT /a/_doc/2?refresh", { n: 2 });
  const found = async (path) => idsOf(await api.ok(`POST ${path}`, { sort: "n" }));

  assertEquals(await found("/a/_search?routing=hello"), "1");
  assertEquals(await found("/a/_search?routing=hell"), "");
  assertEquals(await found("/a/_search?routing=hello,2"), "1 2");
  assertEquals(await found("/a/_search?routing=2&scroll=1m"), "2");
  assertEquals(await found("/mine/_search"), "1");
  assertEquals(await found("/mine,a/_search"), "1 2");
  assertEquals((await api.ok("GET /a/_count?routing=hello")).count, 1);

  const requests = [
    ["GET /a/_doc/2?routing=hello", undefined, 404],
    ["DELETE /a/_doc/1?routing=hell", undefined, 404],
    ["DELETE /a/_doc/2?routing=hello", undefined, 404],
    ["POST /a/_update/1?routing=hell", { doc: { n: 9 } }, 404],
    ["POST /a/_update/1?routing=hell", { doc: {}, doc_as_upsert: true }, 400],
    ["PUT /a/_doc/1?routing=hell", { n: 9 }, 400],
    ["POST /a/_update/1?routing=hello&refresh", { doc: { m: 1 } }, 200],
  ];
  for (const [request, body, status] of requests) {
    assertEquals((await api.send(request, body)).status, status, request);
  }
  assertEquals(await api.ok("GET /mine/_source/1"), { n: 1, m: 1 });

  await api.ok("POST /a/_delete_by_query?routing=hello&refresh", { query: { match_all: {} } });
  assertEquals(await found("/a/_search"), "2");
});

Deno.test("a query string does not search a field without an index and without doc values", async () => {
  await using api = await open();
  const none = { type: "keyword", index: false, doc_values: false };
  await api.ok("PUT /a", { mappings: { properties: { none } } });
  await api.ok("PUT /a/_doc/1?refresh", { none: "x", other: "y" });

  for (const kind of ["query_string", "simple_query_string"]) {
    const query = { [kind]: { query: "x", fields: ["none"] } };
    assertEquals((await api.send("POST /a/_search", { query })).status, 400, kind);
    for (const more of [{}, { fields: ["n*"] }, { fields: ["none"], lenient: true }]) {
      assertEquals(await api.ids("a", { query: { [kind]: { query: "x", ...more } } }), "", kind);
    }
    assertEquals(await api.ids("a", { query: { [kind]: { query: "y" } } }), "1", kind);
  }
});
