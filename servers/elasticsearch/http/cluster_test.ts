// @ts-nocheck: tests need no type annotations
import { assert, assertEquals, assertMatch, assertThrows } from "@std/assert";
import { placeOf } from "./_cluster.ts";
import { rounds } from "../../../_internal/testing/depth.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { drawSeeds } from "../../../_internal/testing/seeds.ts";
import { idsOf, open, startCluster } from "./_test_client.ts";
import { compareSearches, makeDocuments, MAPPINGS } from "./_test_random.ts";

ifAllowed.test("three servers have the hits, scores and buckets of one (seeded)", async () => {
  await using cluster = await startCluster(3, { limits: { maxIndexes: 1 } });
  await using single = await open();
  for (const client of [single, cluster.clients[0]]) {
    await client.ok("PUT /random", { mappings: MAPPINGS });
    await client.load("random", makeDocuments(60));
  }

  for (const seed of drawSeeds(rounds(10), { first: 0 })) {
    assertEquals(await compareSearches([cluster.clients[1], single], [seed], false), []);
  }
});

ifAllowed.test("any server continues a scroll, and ties neither repeat nor lose a hit", async () => {
  await using cluster = await startCluster(3, { password: "secret" });
  const headers = { authorization: "Bearer secret" }, seen = [];
  const ask = async (node, line, body) =>
    (await cluster.clients[node % 3].send(line, body, headers)).body;
  const lines = Array.from({ length: 20 }, (_, n) => [{ index: { _id: n } }, { [`f${n}`]: n }])
    .flat();
  await ask(0, "POST /notes/_bulk?refresh", lines);
  assertEquals(
    Object.keys((await ask(1, "GET /notes/_mapping")).notes.mappings.properties).length,
    20,
  );
  let page = await ask(1, "GET /notes/_search?scroll=1m&size=3");
  for (let node = 0; page.hits.hits.length > 0; node++) {
    seen.push(...idsOf(page).split(" ").map(Number));
    page = await ask(node, "POST /_search/scroll", { scroll_id: page._scroll_id });
  }
  assertEquals(seen.sort((a, b) => a - b), [...Array(20).keys()]);
  await ask(2, "DELETE /_search/scroll", { scroll_id: page._scroll_id });
  assertEquals(cluster.handlers.map((handler) => handler.stats().openContexts), [0, 0, 0]);
});

ifAllowed.test("a missing server is reported, and fails only its own documents", async () => {
  await using cluster = await startCluster(3);
  const [api] = cluster.clients, documents = Array(30).fill({ text: "hello" });
  await api.load("notes", documents);
  const lost = cluster.handlers[2];
  cluster.handlers[2] = undefined;
  const { hits: { total: { value } }, _shards } = await api.ok("GET /notes/_search?q=hello");
  assert(value > 10 && value < 30, `${value}`);
  assertEquals([_shards.successful, _shards.failed, _shards.failures[0].shard], [2, 1, 2]);
  assertMatch(await api.error("GET /notes/_search?allow_partial_search_results=false"), /^503/);
  const { items } = await api.ok(
    "POST /notes/_bulk",
    documents.flatMap((one, _id) => [{ index: { _id } }, one]),
  );
  assertEquals(items.filter(({ index }) => index.status === 503).length, 30 - value);
  assertEquals((await api.ok("GET /_cluster/health")).status, "red");
  assertMatch(await api.error("DELETE /notes"), /^503 node_not_connected/);
  cluster.handlers[2] = cluster.handlers[1];
  assertMatch(
    (await api.ok("GET /notes/_count"))._shards.failures[0].reason.reason,
    /the same nodes/,
  );
  cluster.handlers[2] = lost;
  assertEquals((await api.ok("GET /notes/_count")).count, 30);
});

ifAllowed.test("ids stay on the servers that stored them in earlier versions", async () => {
  await using cluster = await startCluster(3);
  await cluster.clients[0].load("notes", Array(12).fill({}));
  const { hits } = (await cluster.clients[0].ok("POST /_search", { size: 12, sort: "_doc" })).hits;
  // By each shard's own order of writing, and then by shard.
  assertEquals(
    hits.map(({ _id, sort }) => `${_id}:${sort}`).join(" "),
    "2:0 1:0 0:0 4:1 8:1 3:1 11:2 10:2 5:2 6:3 7:4 9:5",
  );
});

Deno.test("placeOf() needs a list of distinct servers together with a place in it", () => {
  const nodes = ["http://a.test", "http://b.test"];
  assertEquals([placeOf({}), placeOf({ nodes, node: 1 })], [[0, 1], [1, 2]]);
  for (
    const options of [{ nodes }, { node: 0 }, { nodes, node: 2 }, {
      nodes: [nodes[0], `${nodes[0]}/`],
      node: 0,
    }]
  ) {
    assertThrows(() => placeOf(options), TypeError, '"nodes"');
  }
});
