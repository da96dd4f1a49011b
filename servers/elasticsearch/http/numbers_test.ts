// @ts-nocheck: tests need no type annotations
/** Numbers keep their digits and their kind. The expected values are OpenSearch 3.5's, except where noted. */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { type Client, idsOf, open, startCluster } from "./_test_client.ts";

const [A, B] = ["1234567890123456788", "1234567890123456789"];
const [MIN, MAX] = ["-9223372036854775808", "9223372036854775807"];
const LONGS = {
  b: `{"l":${B}}`,
  a: `{"l":${A}}`,
  both: `{"l":[${MAX},5]}`,
  min: `{"l":${MIN}}`,
  none: "{}",
  text: '{"l":"9007199254740993"}',
};

function bulk(documents: Record<string, string>): string {
  return Object.entries(documents).map(([id, json]) => `{"index":{"_id":"${id}"}}\n${json}\n`)
    .join("");
}

async function found(api: Client, index: string, query: string): Promise<string> {
  return idsOf(await api.ok(`POST /${index}/_search`, `{"query":${query},"sort":"_id"}`));
}

async function checkLongs(api: Client): Promise<void> {
  await api.ok("PUT /n", { mappings: { properties: { l: { type: "long" } } } });
  assertEquals((await api.ok("POST /n/_bulk?refresh", bulk(LONGS))).errors, false);
  for (
    const [query, ids] of [
      [`{"term":{"l":${B}}}`, "b"],
      [`{"term":{"l":"${A}"}}`, "a"],
      ['{"term":{"l":9007199254740992}}', ""],
      ['{"term":{"l":5.0}}', "both"],
      [`{"match":{"l":${A}}}`, "a"],
      [`{"terms":{"l":[${A},5]}}`, "a both"],
      [`{"range":{"l":{"gt":${A}}}}`, "b both"],
      [`{"range":{"l":{"gte":4.5,"lte":${A}}}}`, "a both text"],
      [`{"query_string":{"query":"l:>${A}"}}`, "b both"],
    ]
  ) assertEquals(await found(api, "n", query), ids, query);
  const search = (path: string, body: string) =>
    api.text(`POST /n/_search?filter_path=${path}`, body).then((text) =>
      text.match(/(?<=[:,[])-?\d+/g)!.join(" ")
    );
  const sorted = `${MIN} 5 9007199254740993 ${A} ${B}`;
  assertEquals(await search("**.sort", '{"sort":"l"}'), `${sorted} ${MAX}`);
  assertEquals(await search("**.sort", `{"sort":"l","search_after":[${A}]}`), `${B} ${MAX}`);
  assertEquals(
    await search("**.sort", `{"sort":{"l":"desc"},"search_after":[${MAX}]}`),
    `${B} ${A} 9007199254740993 ${MIN} ${MIN}`,
  );
  const pair = '"query":{"ids":{"values":["a","b"]}},"sort":"l"';
  for (const part of ['"docvalue_fields":["l"]', '"fields":["l"]', '"collapse":{"field":"l"}']) {
    assertEquals(await search("**.fields", `{${pair},${part}}`), `${A} ${B}`, part);
  }
  const aggregate = (json: string) =>
    search("**.key,**.value", `{"size":0,"track_total_hits":false,"aggs":{"x":${json}}}`);
  assertEquals(await aggregate('{"terms":{"field":"l"}}'), `${sorted} ${MAX}`);
  assertEquals(await aggregate('{"cardinality":{"field":"l"}}'), "6");
  assertEquals(await aggregate(`{"terms":{"field":"l","include":[${A},7],"missing":7}}`), `7 ${A}`);
  const sources = '[{"l":{"terms":{"field":"l"}}}]';
  assertEquals(
    await aggregate(`{"composite":{"after":{"l":${A}},"sources":${sources}}}`),
    `${B} ${MAX}`,
  );
  const top = '{"terms":{"field":"l"},"aggs":{"top":{"top_hits":{}}}}';
  assertEquals(
    await search("aggregations.**._source", `{${pair},"aggs":{"x":${top}}}`),
    `${A} ${B}`,
  );
  // A real value at the end of the range ties with the missing ones, so paging passes over none.
  const paged: string[] = [];
  for (let after = ""; paged.length < 6;) {
    const page = await api.text(
      "POST /n/_search",
      `{"size":1,"sort":[{"l":"desc"},"_id"]${after}}`,
    );
    paged.push(idsOf(JSON.parse(page)));
    after = `,"search_after":${/"sort":(\[.*?\])/.exec(page)![1]}`;
  }
  assertEquals(paged.join(" "), "both b a text min none");
}

Deno.test("a long has 64 bits in queries, orders, fields and buckets", async () => {
  await using api = await open();
  await checkLongs(api);
  assertMatch(await api.error("PUT /n/_doc/1", '{"l":9223372036854775808}'), /^400.*64 bits/);
  await api.ok("PUT /n/_mapping", { properties: { u: { type: "unsigned_long" } } });
  await api.ok("PUT /n/_doc/u?refresh", '{"u":18446744073709551615}');
  assertEquals(await found(api, "n", '{"term":{"u":18446744073709551615}}'), "u");
  assertEquals(await found(api, "n", '{"term":{"u":18446744073709551614}}'), "");
  assertMatch(await api.error("PUT /n/_doc/1", '{"u":18446744073709551616}'), /^400/);
});

ifAllowed.test("a long has 64 bits between several servers", async () => {
  await using cluster = await startCluster(3);
  await checkLongs(cluster.clients[0]);
  for (const api of cluster.clients) {
    await api.ok("POST /n/_update/a", `{"doc":{"x":[10.0,${B}]},"detect_noop":false}`);
    assertEquals(await api.text("GET /n/_source/a"), `{"l":${A},"x":[10.0,${B}]}`);
  }
});

Deno.test("ids, keywords and texts are indexed as they were sent", async () => {
  await using api = await open();
  const k = { type: "keyword" };
  await api.ok("PUT /n", { mappings: { properties: { k, t: { type: "text" } } } });
  const rows = [[B, B], [A, "1.50"], ["1.50", "1e3"], ["10.0", "-0"]];
  const lines = rows.map(([id, value]) => `{"index":{"_id":${id}}}\n{"k":${value},"t":${value}}\n`);
  await api.ok("POST /n/_bulk?refresh", lines.join(""));
  for (const [id, value] of rows) {
    assertEquals(await found(api, "n", `{"term":{"k":"${value}"}}`), id);
    assertEquals(await found(api, "n", `{"ids":{"values":[${id}]}}`), id);
    assertEquals((await api.ok("POST /n/_mget", `{"ids":[${id}]}`)).docs[0].found, true);
  }
  assertEquals(await found(api, "n", `{"term":{"k":${B}}}`), B);
  const { hits } = await api.ok("POST /n/_search", {
    query: { match: { t: "1.50" } },
    highlight: { fields: { t: {} } },
  });
  assertEquals(hits.hits[0].highlight, { t: ["<em>1.50</em>"] });
});

Deno.test("a new field takes its type from the way in which its number is written, on every route", async () => {
  await using api = await open();
  const json = `{"o":{"price":1},"price":10.0,"id":${B},"e":1e3}`;
  await api.ok("PUT /put/_doc/1?refresh", json);
  await api.ok("POST /upsert/_update/1", `{"doc":${json},"doc_as_upsert":true}`);
  await api.ok("POST /bulk/_bulk", `{"update":{"_id":1}}\n{"doc":{},"upsert":${json}}\n`);
  const source = { index: "put", _source: { excludes: ["other"] } };
  await api.ok("POST /_reindex", { source, dest: { index: "copy" } });
  for (const index of ["put", "upsert", "bulk", "copy"]) {
    assertEquals((await api.ok(`GET /${index}/_mapping`))[index].mappings.properties, {
      e: { type: "float" },
      id: { type: "long" },
      o: { properties: { price: { type: "long" } } },
      price: { type: "float" },
    }, index);
    assertEquals(await api.text(`GET /${index}/_source/1`), json, index);
  }
  const search = { fields: ["price"], sort: "price", aggs: { t: { terms: { field: "price" } } } };
  const text = await api.text("POST /put/_search?filter_path=**.fields,**.sort,**.key", search);
  assertEquals(text.match(/\d[\d.]*/g), ["10.0", "10.0", "10.0"]);
});

ifAllowed.test("numbers in inner hits, suggestions, aliases and mappings keep their digits, also after a restart", async () => {
  using folder = temporaryFolder();
  const properties =
    `{"n":{"type":"nested"},"c":{"type":"completion"},"l":{"type":"long","null_value":${B}}}`;
  {
    await using api = await open({ dataDir: folder.path });
    const aliases = `{"mine":{"filter":{"term":{"l":${B}}}}}`;
    await api.ok(
      "PUT /n",
      `{"aliases":${aliases},"mappings":{"_meta":{"id":${A}},"properties":${properties}}}`,
    );
    const mine = `{"l":null,"c":"word","n":[{"id":${A}},{"id":${B},"price":1.50}]}`;
    await api.ok("POST /n/_bulk", bulk({ mine, other: `{"l":${A}}` }));
  }
  await using api = await open({ dataDir: folder.path });
  assertEquals(await api.ids("mine", {}), "mine");
  const { id } = await api.ok("POST /mine/_pit?keep_alive=1m");
  assertEquals(idsOf(await api.ok("POST /_search", { pit: { id } })), "mine");
  const mappings = await api.text("GET /n/_mapping");
  for (const part of [`"id":${A}`, `"null_value":${B}`]) assertStringIncludes(mappings, part);
  const nested = `{"nested":{"path":"n","query":{"term":{"n.id":${B}}},"inner_hits":{}}}`;
  const inner = await api.text("POST /n/_search", `{"_source":false,"query":${nested}}`);
  assertEquals(inner.match(/"_source":\{.*?\}/g), [`"_source":{"id":${B},"price":1.50}`]);
  const suggest = { s: { prefix: "wo", completion: { field: "c" } } };
  assertStringIncludes(await api.text("POST /n/_search", { suggest }), `{"id":${B},"price":1.50}`);
});

Deno.test("a whole number with a fraction of zeros still serves as a setting, a size or a date", async () => {
  await using api = await open();
  const filter = '{"cut":{"type":"truncate","length":2.0}}';
  await api.ok(
    "PUT /n",
    `{"settings":{"analysis":{"filter":${filter},"analyzer":{"default":{"tokenizer":"standard","filter":["cut"]}}}},
      "mappings":{"properties":{"at":{"type":"date"}}}}`,
  );
  await api.ok("PUT /n/_doc/1?refresh", '{"at":1700000000000.0,"t":"word"}');
  const { hits, aggregations } = await api.ok(
    "POST /n/_search",
    `{"size":1.0,"sort":"at","search_after":[1.6e12],
      "query":{"bool":{"should":{"match":{"t":"wow"}},"minimum_should_match":1.0,"filter":{"range":{"at":{"gte":1.7e12}}}}},
      "aggs":{"r":{"date_range":{"field":"at","ranges":[{"from":1.7e12}]}},"s":{"sum":{"field":"absent","missing":2.0}}}}`,
  );
  assertEquals([hits.hits.length, aggregations.r.buckets[0].doc_count, aggregations.s.value], [
    1,
    1,
    2,
  ]);
});

// These follow Elasticsearch's reference, and were not recorded.
Deno.test("`scaled_float` and `half_float` are rounded in sums and terms", async () => {
  await using api = await open();
  const properties = {
    s: { type: "scaled_float", scaling_factor: 100 },
    h: { type: "half_float" },
  };
  await api.ok("PUT /a", { mappings: { properties } });
  await api.ok("PUT /a/_doc/1?refresh", { s: 1.004, h: 0.1 });

  const aggs = { s: { sum: { field: "s" } }, h: { sum: { field: "h" } } };
  const { aggregations, hits } = await api.ok("POST /a/_search", { aggs });
  assertEquals([aggregations.s.value, aggregations.h.value], [1, 0.0999755859375]);
  assertEquals(hits.hits[0]._source, { s: 1.004, h: 0.1 });
  for (const term of ['{"s":1.004}', '{"s":1}', '{"h":0.1}']) {
    assertEquals(await found(api, "a", `{"term":${term}}`), "1", term);
  }
  assertEquals(await found(api, "a", '{"range":{"s":{"gt":1}}}'), "");
});
