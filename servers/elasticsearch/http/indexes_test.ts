// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { join } from "@std/path";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { SearchError } from "../errors.ts";
import { SearchIndex } from "../search_index.ts";
import { open } from "./_test_client.ts";

const KEYWORDS = [{ strings: { match_mapping_type: "string", mapping: { type: "keyword" } } }];

ifAllowed.test("mappings, settings, aliases and templates outlive a restart", async () => {
  using folder = temporaryFolder();
  const properties = { title: { type: "text", analyzer: "folded" }, at: { type: "date_nanos" } };
  const analysis = { analyzer: { folded: { tokenizer: "standard", filter: ["asciifolding"] } } };
  {
    await using api = await open({ dataDir: folder.path });
    await api.ok("PUT /_component_template/strings", {
      template: { mappings: { dynamic_templates: KEYWORDS } },
    });
    await api.ok("PUT /_index_template/logs", {
      index_patterns: "logs-*",
      composed_of: ["strings"],
      template: {
        settings: { index: { analysis } },
        mappings: { properties },
        aliases: { logs: {} },
      },
    });
    await api.load("logs-1", [{ title: "café" }]);
    await api.ok("PUT /logs-1/_settings", { index: { max_result_window: 20 } });
    await api.ok("PUT /gone");
    await api.ok("DELETE /gone");
  }
  await using api = await open({ dataDir: folder.path });
  await api.ok("POST /logs/_doc", { host: { name: "a b" } });
  await api.ok("POST /logs-2/_doc", {});
  const all = await api.ok("GET /_all"), { mappings, settings } = all["logs-1"];
  assertEquals(Object.keys(all), ["logs-1", "logs-2"]);
  assertEquals(mappings, {
    dynamic_templates: KEYWORDS,
    properties: { ...properties, host: { properties: { name: { type: "keyword" } } } },
  });
  assertEquals([settings.index.analysis, settings.index.max_result_window], [analysis, "20"]);
  assertEquals(await api.ids("logs", { query: { match: { title: "cafe" } } }), "0");
  assertMatch(await api.error("GET /logs-1/_search?size=21"), /^400.*20/);
  const { tokens } = await api.ok("POST /logs-1/_analyze", { field: "title", text: "a é" });
  assertEquals(tokens[1], {
    token: "e",
    start_offset: 2,
    end_offset: 3,
    type: "<ALPHANUM>",
    position: 1,
  });
});

ifAllowed.test("a definition that is not supported is refused by name, and leaves no index", async () => {
  using folder = temporaryFolder();
  await using api = await open({ dataDir: folder.path, limits: { maxIndexes: 1 } });
  const field = (a) => ({ mappings: { properties: { a } } });
  for (
    const [body, message] of [
      [field({ type: "geo_shape" }), /mapper_parsing.*\[geo_shape\]/],
      [field({ type: "long", analyzer: "english" }), /\[analyzer\]/],
      [field({ type: "text", analyzer: "elvish" }), /elvish/],
      [field({ type: "date", format: "qq" }), /qq/],
      [{ mappings: { enabled: false } }, /\[enabled\]/],
      [{ settings: { mode: "time_series" } }, /\[index.mode\]/],
      [{ mapping: {} }, /\[mapping\]/],
    ]
  ) assertMatch(await api.error("PUT /a", body), message);
  for (const name of ["A", "a%2Fb", "..%2Fa", "-a", "a%00", ".a"]) {
    assertMatch(await api.error(`PUT /${name}`), /^400 invalid_index_name/);
  }
  await api.ok("PUT /a", field({ type: "long" }));
  assertMatch(await api.error("PUT /a"), /^400 resource_already_exists/);
  assertMatch(await api.error("PUT /b"), /maxIndexes/);
  assertMatch(
    await api.error("PUT /a/_mapping", field({ type: "text" }).mappings),
    /^400.*cannot change/,
  );
  const wide = Object.fromEntries(Array.from({ length: 1_000 }, (_, at) => [`f${at}`, at]));
  // Fields that a document adds cost far more than those of a mapping.
  const mapped = Object.keys(wide).slice(10).map((name) => [name, { type: "long" }]);
  await api.ok("PUT /a/_mapping", { properties: Object.fromEntries(mapped) });
  assertMatch(await api.error("POST /a/_doc", wide), /^400.*1000/);
  await api.ok("PUT /a/_settings", { "blocks.write": true });
  assertMatch(await api.error("POST /a/_doc", {}), /^403 cluster_block/);
  assertMatch(await api.error("DELETE /*"), /^400/);
});

Deno.test("aliases filter, choose the index of writes, and are swapped at once", async () => {
  await using api = await open();
  await api.load("v1", [{ n: 1 }, { n: 2 }]);
  await api.load("v2", [{ n: 3 }]);
  const act = (...actions) => api.send("POST /_aliases", { actions });
  await api.ok("PUT /v1/_alias/live", { filter: { term: { n: 2 } } });
  const aggs = { all: { global: {} } };
  const { hits, aggregations } = await api.ok("POST /live/_search", { aggs });
  assertEquals([hits.total.value, aggregations.all.doc_count], [1, 1]);
  const swap = [{ remove: { index: "*", alias: "live" } }, { add: { index: "v2", alias: "live" } }];
  assertEquals((await act(...swap, { add: { index: "v3", alias: "x" } })).status, 404);
  assertEquals(Object.keys(await api.ok("GET /_alias/live")), ["v1"]);
  await act(...swap);
  assertEquals(await api.ok("GET /_cat/aliases?h=alias,index&v"), "alias index\nlive  v2\n");
  await act({ add: { index: "v1", alias: "live" } });
  assertMatch(await api.error("POST /live/_doc", {}), /no write index/);
  await act({ add: { index: "v1", alias: "live", is_write_index: true } });
  assertEquals((await api.ok("POST /live/_doc", {}))._index, "v1");
  assertMatch(await api.error("DELETE /live"), /matches an alias/);
  await api.ok("DELETE /li*");
  assertEquals((await api.ok("GET /v*,-v1/_count")).count, 1);
  assertEquals((await act({ add: { index: "v1", alias: "x", filter: { nope: {} } } })).status, 400);
  assertEquals((await api.send("HEAD /_alias/x")).status, 404);
});

ifAllowed.test("a folder's indexes are the library's, and a damaged one fails alone", async () => {
  using folder = temporaryFolder();
  for (const name of ["good", "bad"]) {
    await using index = await SearchIndex.open(join(folder.path, name));
    await index.put("1", { text: "hello" });
  }
  Deno.writeTextFileSync(join(folder.path, "bad", "manifest"), "torn");
  await assertRejects(
    () => open({ dataDir: join(folder.path, "good") }),
    SearchError,
    "folder above",
  );
  await using given = await SearchIndex.open();
  await assertRejects(() => open({ indexes: { Given: given } }), SearchError, "lowercase");
  {
    await using api = await open({ dataDir: folder.path, indexes: { given } });
    await api.ok("PUT /given/_doc/2", { text: "hello" });
    const { count, _shards } = await api.ok("GET /_count?q=hello");
    assertEquals([count, _shards.failures[0].index], [2, "bad"]);
    assertEquals(
      await api.ok("GET /_cat/indices?h=index,health&s=index:desc"),
      "good  green\ngiven green\nbad   red\n",
    );
    await api.ok("DELETE /bad");
    assertEquals((await api.ok("GET /_cluster/health")).status, "green");
    assertMatch(await api.error("DELETE /given"), /^400/);
    assertEquals(await (await api.handler.index("good")).count(), 1);
  }
  assertEquals(await given.count(), 1);
  const nodes = ["http://127.0.0.1:1", "http://127.0.0.1:2"];
  await assertRejects(
    () => open({ dataDir: folder.path, nodes, node: 1 }),
    SearchError,
    "node 0 of 1",
  );
  using other = temporaryFolder();
  Deno.writeTextFileSync(join(other.path, "notes.txt"), "");
  await assertRejects(() => open({ dataDir: other.path }), SearchError, "notes.txt");
});

Deno.test("clients learn that an index is open, and is not a data stream", async () => {
  await using api = await open();
  await api.ok("PUT /blog");
  const { metadata } = await api.ok("GET /_cluster/state/metadata/blog");
  assertEquals([metadata.stored_scripts, metadata.ingest], [{}, { pipeline: [] }]);
  assertEquals([metadata.indices.blog.state, metadata.indices.blog.aliases], ["open", []]);
  assertMatch(await api.error("GET /_data_stream/blog?expand_wildcards=all"), /^404/);
  assertEquals(await api.ok("GET /_data_stream/*"), { data_streams: [] });
});
