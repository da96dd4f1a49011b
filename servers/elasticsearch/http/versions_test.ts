// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { open, startCluster } from "./_test_client.ts";

const DENSE = { mappings: { properties: { v: { type: "dense_vector", dims: 2 } } } };
const KNN = { mappings: { properties: { v: { type: "knn_vector", dimension: 2 } } } };

Deno.test("`version` decides the product, and which of its features exist", async () => {
  const found: Record<string, string> = {};
  for (const version of [undefined, "7.9.3", 8, "2.11", 3]) {
    await using client = await open({ version });
    const { number, distribution = "elasticsearch" } = (await client.ok("GET /")).version;
    const statuses = [
      await client.send("PUT /dense", DENSE),
      await client.send("PUT /knn", KNN),
      await client.send("POST /_search", { runtime_mappings: {} }),
      await client.send("GET /_license"),
      await client.send("DELETE /none-*"),
    ].map(({ status }) => status);
    found[`${distribution} ${number}`] = statuses.join(" ");
  }
  assertEquals(found, {
    "elasticsearch 8.17.0": "200 200 200 200 200",
    "elasticsearch 7.9.3": "200 400 400 200 200",
    "elasticsearch 8.19.0": "200 400 200 200 400",
    "opensearch 2.11.0": "400 200 400 400 200",
    "opensearch 3.8.0": "400 200 400 400 200",
  });
  await assertRejects(() => open({ version: 6 }), TypeError, "Elasticsearch from 7.0");
});

Deno.test("a version refuses the media type of a client for a later one", async () => {
  const type = "application/vnd.elasticsearch+json; compatible-with=9";
  const statuses = [];
  for (const version of [undefined, 8, 9, 3]) {
    await using client = await open({ version });
    statuses.push(
      (await client.send("POST /_search", {}, { "accept": type, "content-type": type })).status,
    );
  }
  assertEquals(statuses, [200, 400, 200, 406]);
});

Deno.test("a version ignores a list of media types, which clients send without a body", async () => {
  const accept = "application/vnd.elasticsearch+json; compatible-with=9,text/plain";
  await using client = await open({ version: 8 });
  assertEquals((await client.send("PUT /people", undefined, { accept })).status, 200);
});

Deno.test("version 7 takes mapping types in paths and bodies", async () => {
  await using client = await open({ version: 7 });
  const mappings = { article: { properties: { n: { type: "integer" } } } };
  await client.ok("PUT /a?include_type_name=true", { mappings });
  await client.ok("PUT /a/_mapping/article?include_type_name=true", {
    article: { properties: { k: { type: "keyword" } } },
  });
  assertEquals((await client.ok("PUT /a/article/1", { n: 1 }))._type, "_doc");
  await client.ok("POST /a/_doc/1/_update?refresh", { doc: { k: "x" } });
  const [hit] = (await client.ok("GET /a/article/_search?q=k:x")).hits.hits;
  assertEquals([hit._type, hit._source], ["_doc", { n: 1, k: "x" }]);
  const { a } = await client.ok("GET /a/_mapping?include_type_name=true");
  assertEquals(Object.keys(a.mappings._doc.properties), ["k", "n"]);
  assertStringIncludes(await client.error("PUT /a/_doc/2", { n: "x" }), "mapper_parsing_exception");
});

ifAllowed.test("a data stream and its policy outlive a restart, and the policy is logged once", async () => {
  await using folder = await temporaryFolder();
  const warnings: string[] = [];
  const log = ({ level, message }) => void (level === "warn" && warnings.push(message));
  const options = { dataDir: folder.path, version: 8, log };
  const policy = { phases: { delete: { actions: { delete: {} } } } };
  {
    await using client = await open(options);
    await client.ok("PUT /_ilm/policy/p", { policy });
    await client.ok("PUT /_ilm/policy/p", { policy });
    await client.ok("POST /logs-app-default/_doc", { "@timestamp": 1 });
    await client.ok("POST /logs-app-default/_rollover");
    await client.ok("PUT /logs-app-default/_settings", { "lifecycle.name": "p" });
  }
  await using client = await open(options);
  assertEquals(warnings.length, 1);
  const [stream] = (await client.ok("GET /_data_stream")).data_streams;
  assertEquals([stream.generation, stream.ilm_policy, stream.template], [2, "p", "logs"]);
  assertEquals((await client.ok("GET /logs-*/_count")).count, 1);
  const { p } = await client.ok("GET /_ilm/policy/p");
  assertEquals([p.version, p.policy.phases.delete.min_age], [2, "0ms"]);
  assertStringIncludes(await client.error("DELETE /_ilm/policy/p"), "in use");
  const wrong = { policy: { phases: { hot: policy.phases.delete } } };
  assertStringIncludes(await client.error("PUT /_ilm/policy/q", wrong), "invalid action [delete]");
  await client.ok("DELETE /_data_stream/logs-app-default");
  await client.ok("DELETE /_ilm/policy/p");
});

Deno.test("OpenSearch's policies are replaced only with their sequence number", async () => {
  await using client = await open({ version: 2 });
  const body = { policy: { default_state: "hot", states: [{ name: "hot" }] } };
  const path = "/_plugins/_ism/policies/p";
  const statuses = [];
  for (const line of [`PUT ${path}`, `PUT ${path}`, `PUT ${path}?if_seq_no=0&if_primary_term=1`]) {
    statuses.push((await client.send(line, body)).status);
  }
  assertEquals(statuses, [201, 409, 200]);
  assertEquals((await client.ok(`GET ${path}`)).policy.states, body.policy.states);
});

Deno.test("the requests of set-up scripts and monitors are answered", async () => {
  await using client = await open();
  await client.load("i", [{ n: 1 }]);
  await client.ok("POST /i/_flush");
  await client.ok("PUT /_cluster/settings", {
    transient: { "indices.recovery.max_bytes_per_sec": "50mb" },
  });
  const limit = { transient: { "search.max_buckets": 5 } };
  assertStringIncludes(await client.error("PUT /_cluster/settings", limit), "lacks that feature");
  const state = await client.ok("GET /_cluster/state");
  assertEquals(state.routing_table.indices.i.shards[0][0].node, state.master_node);
  assertEquals(state.metadata.indices.i.mappings._doc.properties, { n: { type: "long" } });
  assertEquals((await client.ok("GET /_license")).license.type, "basic");
  assertEquals((await client.ok("GET /_xpack")).features.ml.available, false);
  assertEquals((await client.ok("GET /_nodes"))._nodes.total, 1);
  assertEquals((await client.ok("GET /i/_stats"))._all.total.flush.total, 1);
  assertEquals(await client.ok("GET /_cat/aliases?expand_wildcards=all"), "");
});

ifAllowed.test("`_terms_enum`, `top_metrics` and `rare_terms` merge the results of several servers", async () => {
  await using cluster = await startCluster(2);
  const [client] = cluster.clients;
  const words = ["kiwi", "Kite", "kind", "kiwi", "lime", "kin", "kiwi"];
  await client.load("i", words.map((word, n) => ({ word, n })));
  const list = async (more: object) => {
    const { terms, complete } = await client.ok("POST /i/_terms_enum", {
      field: "word.keyword",
      string: "ki",
      ...more,
    });
    return `${terms} ${complete}`;
  };
  assertEquals(await list({}), "kin,kind,kiwi true");
  assertEquals(await list({ case_insensitive: true, size: 2 }), "Kite,kin false");
  assertEquals(await list({ search_after: "kin" }), "kind,kiwi true");

  const { aggregations } = await client.ok("POST /i/_search", {
    aggs: {
      last: { top_metrics: { metrics: { field: "word.keyword" }, sort: { n: "desc" }, size: 2 } },
      rare: { rare_terms: { field: "word.keyword", max_doc_count: 2 } },
    },
  });
  assertEquals(aggregations.last.top, [
    { sort: [6], metrics: { "word.keyword": "kiwi" } },
    { sort: [5], metrics: { "word.keyword": "kin" } },
  ]);
  assertEquals(aggregations.rare.buckets.map(({ key }) => key), ["Kite", "kin", "kind", "lime"]);
});
