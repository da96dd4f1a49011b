// @ts-nocheck: tests need no type annotations
import { assertEquals, assertStringIncludes } from "@std/assert";
import { readFileSync } from "node:fs";
import { join } from "@std/path";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { type Client, open, startCluster } from "./_test_client.ts";

const POINTS = [
  { v: [1, 0, 0], kind: "a", text: "red" },
  { v: [0.6, 0.8, 0], kind: "b", text: "green" },
  { v: [0, 0, 1], kind: "a", text: "blue" },
  { v: [-1, 0, 0], kind: "b", text: "red" },
  { kind: "a", text: "none" },
];
const KNN = { field: "v", query_vector: [1, 0, 0], k: 2 };

async function create(client: Client, v: object, index = "i", documents: object[] = POINTS) {
  await client.ok(`PUT /${index}`, { mappings: { properties: { v, kind: { type: "keyword" } } } });
  await client.load(index, documents);
}

async function scores(client: Client, search: object): Promise<string> {
  const { hits } = await client.ok("POST /i/_search", search);
  return hits.hits.map((hit) => `${hit._id}=${Number(hit._score.toFixed(4))}`).join(" ");
}

Deno.test("`knn` filters before it chooses, and adds its scores to the query's", async () => {
  await using client = await open();
  await create(client, { type: "dense_vector" });
  assertEquals(await scores(client, { knn: KNN }), "0=1 1=0.8");
  assertEquals(
    await scores(client, { knn: { ...KNN, filter: { term: { kind: "b" } } } }),
    "1=0.8 3=0",
  );
  assertEquals(await scores(client, { knn: { ...KNN, k: 9, similarity: 0.5 } }), "0=1 1=0.8");
  const red = { constant_score: { filter: { match: { text: "red" } } } };
  assertEquals(await scores(client, { knn: { ...KNN, boost: 2 }, query: red }), "0=3 1=1.6 3=1");
  // As a query it chooses first, and a filter beside it comes later.
  const bool = { must: { knn: KNN }, filter: { term: { kind: "b" } } };
  assertEquals(await scores(client, { query: { bool } }), "1=0.8");
  assertEquals(await client.ids("i", { query: { exists: { field: "v" } } }), "0 1 2 3");
  assertEquals(await client.ids("i", { query: { query_string: { query: "blue" } } }), "2");

  await client.ok("PUT /i/_alias/b", { filter: { term: { kind: "b" } } });
  assertEquals(await client.ids("b", { knn: KNN }), "1 3");
  await client.ok("DELETE /i/_doc/0?refresh");
  assertEquals(await scores(client, { knn: KNN }), "1=0.8 2=0.5");
});

Deno.test("OpenSearch's `knn` takes a least score or a greatest distance in place of `k`", async () => {
  await using client = await open({ version: 2 });
  await create(client, { type: "knn_vector", dimension: 3 });
  const near = (options: object) => ({ query: { knn: { v: { vector: [1, 0, 0], ...options } } } });
  assertEquals(await scores(client, near({ max_distance: 2 })), "0=1 1=0.5556 2=0.3333");
  assertEquals(await scores(client, near({ min_score: 0.5, boost: 2 })), "0=2 1=1.1111");
  assertEquals(await scores(client, near({ k: 1, filter: { term: { kind: "b" } } })), "1=0.5556");
  assertStringIncludes(await client.error("POST /i/_search", near({})), "exactly one of k");
});

ifAllowed.test("a search's `knn` has `k` hits over all indexes and servers", async () => {
  await using cluster = await startCluster(2);
  const [client] = cluster.clients;
  await create(client, { type: "dense_vector", dims: 3 });
  await create(client, { type: "dense_vector", dims: 3 }, "j", [{ v: [9, 1, 0] }, {
    v: [0, 1, 0],
  }]);
  const { hits } = await client.ok("POST /i,j/_search", { knn: { ...KNN, k: 3 } });
  assertEquals(hits.hits.map((hit) => hit._index + hit._id), ["i0", "j0", "i1"]);
  assertEquals(hits.total.value, 3);
});

Deno.test("`knn` finds `k` documents by the nearest of their nested vectors", async () => {
  await using client = await open();
  const part = (...v: number[]) => ({ v });
  await create(client, { type: "nested", properties: { v: { type: "dense_vector" } } }, "i", [
    { kind: "a", v: [part(0, 1), part(1, 0), part(1, 0.1)] },
    { kind: "b", v: [part(-1, 0)] },
    { kind: "b", v: [part(0, 1), part(1, 1)] },
  ]);
  const knn = { field: "v.v", query_vector: [1, 0], k: 2 };
  assertEquals(await scores(client, { knn }), "0=1 2=0.8536");
  const filtered = { ...knn, filter: { term: { kind: "b" } }, inner_hits: { size: 1 } };
  const { hits } = await client.ok("POST /i/_search", { knn: filtered });
  assertEquals(
    hits.hits.map((hit) => [hit._id, hit.inner_hits.v.hits.hits[0]._source]),
    [["2", part(1, 1)], ["1", part(-1, 0)]],
  );
});

Deno.test("scripts compare vectors with the functions of both products", async () => {
  await using client = await open();
  await create(client, { type: "dense_vector", dims: 3, index: false });
  const scored = (source: string) => {
    const script = { source, params: { q: [2, 0, 0] } };
    return scores(client, {
      query: { script_score: { query: { ids: { values: ["1"] } }, script } },
    });
  };
  assertEquals(await scored("cosineSimilarity(params.q, 'v') + 1.0"), "1=1.6");
  assertEquals(await scored("dotProduct(params.q, 'v')"), "1=1.2");
  assertEquals(await scored("l2Squared(params.q, doc['v'])"), "1=2.6");
  assertEquals(await scored("l1norm(params.q, 'v') + doc['v'].vectorValue[1]"), "1=3");
  assertStringIncludes(await client.error("POST /i/_search", { knn: KNN }), "[index] true");
});

Deno.test("a vector that does not fit its field is refused", async () => {
  await using client = await open();
  await create(client, { type: "dense_vector", similarity: "dot_product" });
  for (
    const [v, reason] of [
      [[1, 0], "different number of dimensions [2] than the field [3]"],
      [[1, 1, 0], "not a unit-length vector"],
      [[1e39, 0, 0], "beyond the range of a float"],
      [[[1, 0, 0]], "not an array of numbers"],
      [1, "not an array of numbers"],
    ] as const
  ) {
    assertStringIncludes(await client.error("PUT /i/_doc/x", { v }), reason);
    const knn = { ...KNN, query_vector: v };
    assertStringIncludes(await client.error("POST /i/_search", { knn }), reason);
  }
  const properties = { v: { type: "dense_vector", similarity: "dot_product", dims: 4 } };
  assertStringIncludes(await client.error("PUT /i/_mapping", { properties }), "cannot change");
  assertStringIncludes(await client.error("POST /i/_search", { sort: "v" }), "cannot be sorted");
});

ifAllowed.test("vectors survive a merge and a restart, and only their index has format 3", async () => {
  await using folder = await temporaryFolder();
  const dataDir = folder.path;
  {
    await using client = await open({ dataDir });
    await create(client, { type: "dense_vector" });
    await client.ok("PUT /i/_doc/5?refresh", { v: [3, -1e-40, 1] });
    await client.ok("POST /i/_forcemerge?max_num_segments=1");
    await client.load("plain", [{ v: [1, 2] }]);
  }
  await using client = await open({ dataDir });
  assertEquals(await scores(client, { knn: { ...KNN, k: 3 } }), "0=1 5=0.9743 1=0.8");
  assertEquals((await client.ok("GET /i/_mapping")).i.mappings.properties.v.dims, 3);
  const formatOf = (index: string) =>
    JSON.parse(readFileSync(join(dataDir, index, "manifest"), "utf8").split("\n")[0]).format;
  assertEquals([formatOf("i"), formatOf("plain")], [3, 2]);
});
