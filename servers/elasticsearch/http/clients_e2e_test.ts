// @ts-nocheck: tests need no type annotations
/** Clients and shippers of Elasticsearch and OpenSearch, unchanged. */
import "../../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals, assertRejects } from "@std/assert";
import { join } from "@std/path";
import { existsSync, readdirSync } from "node:fs";
import { Client as Elasticsearch, errors } from "npm:@elastic/elasticsearch@8.19.1";
import { Client as OpenSearch } from "npm:@opensearch-project/opensearch@3.9.0";
import { Client as Elasticsearch7 } from "npm:@elastic/elasticsearch@7.17.14";
import { Client as Elasticsearch9 } from "npm:@elastic/elasticsearch@9.4.3";
import { Client as OpenSearch2 } from "npm:@opensearch-project/opensearch@2.13.0";
import Searchkit from "npm:@searchkit/api@4.14.0";
import pinoElasticsearch from "npm:pino-elasticsearch@9.0.0";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { findProgram } from "../../../_internal/testing/programs.ts";
import { sleep } from "../../../_internal/time.ts";
import { Client } from "./_test_client.ts";
import { SearchServer } from "./server.ts";

const BOOKS = [
  { title: "Dune", genre: "science fiction", year: 1965, shops: [{ city: "Oslo" }] },
  { title: "Children of Dune", genre: "science fiction", year: 1976, shops: [{ city: "Rome" }] },
  { title: "Emma", genre: "romance", year: 1815, shops: [{ city: "Rome" }, { city: "Oslo" }] },
];
const mappings = {
  properties: {
    title: { type: "text" },
    genre: { type: "keyword" },
    year: { type: "integer" },
    shops: { type: "nested", properties: { city: { type: "keyword" } } },
  },
};
const index = "books", byTitle = ({ title }) => ({ index: { _index: index, _id: title } });
// These clients keep sockets and timers that they give no way to wait for.
const LEAKY = { sanitizeOps: false, sanitizeResources: false };

Deno.test("@elastic/elasticsearch and its helpers write, search and page", LEAKY, async () => {
  await using server = await SearchServer.start({ port: 0, token: "secret" });
  const auth = { apiKey: { id: "any", api_key: "secret" } };
  const client = new Elasticsearch({ node: server.url, auth, compression: true }),
    { helpers } = client;
  assertEquals([await client.ping(), await client.indices.exists({ index })], [true, false]);
  await client.indices.create({ index, mappings, aliases: { shelf: {} } });
  const dropped = [];
  const { successful } = await helpers.bulk({
    datasource: [...BOOKS, { title: "Undated", year: "soon" }],
    onDocument: byTitle,
    onDrop: ({ error }) => dropped.push(error.type),
    refreshOnCompletion: true,
  });
  assertEquals([successful, dropped], [3, ["document_parsing_exception"]]);

  const { hits, aggregations } = await client.search({
    index: "shelf",
    query: { match: { title: "dune" } },
    highlight: { fields: { title: {} } },
    aggs: { first: { min: { field: "year" } } },
  });
  assertEquals(hits.hits.map((hit) => hit.highlight.title[0]), [
    "<em>Dune</em>",
    "Children of <em>Dune</em>",
  ]);
  assertEquals(aggregations.first.value, 1965);
  assertEquals((await helpers.search({ index, q: "year:<1900" })).map(({ title }) => title), [
    "Emma",
  ]);
  const scrolled = await Array.fromAsync(helpers.scrollDocuments({ index, size: 2, sort: "year" }));
  assertEquals(scrolled.map(({ year }) => year), [1815, 1965, 1976]);
  const multi = helpers.msearch({ flushInterval: 1 });
  assertEquals((await multi.search({ index }, { query: { term: { year: 1815 } } })).documents, [
    BOOKS[2],
  ]);
  multi.stop();

  const { id } = await client.openPointInTime({ index, keep_alive: "1m" });
  await client.update({ index, id: "Emma", doc: { year: 2000 }, refresh: true });
  const first = await client.search({ pit: { id }, size: 1, sort: ["year"] });
  const rest = await client.search({
    pit: { id },
    sort: ["year"],
    search_after: first.hits.hits[0].sort,
  });
  assertEquals([first, rest].map(({ hits }) => hits.hits.map(({ _id }) => _id)), [["Emma"], [
    "Dune",
    "Children of Dune",
  ]]);
  await client.closePointInTime({ id });
  assertEquals(
    (await client.deleteByQuery({ index, query: { range: { year: { lt: 1970 } } } })).deleted,
    1,
  );
  const { docs } = await client.mget({ index, ids: ["Dune", "Emma"] });
  assertEquals(docs.map((doc) => doc._source?.year), [undefined, 2000]);
  const error = await assertRejects(
    () => client.get({ index: "none", id: "1" }),
    errors.ResponseError,
  );
  assertEquals([error.statusCode, error.body.error.type], [404, "index_not_found_exception"]);
  assertEquals(server.stats().openContexts, 0);
  await client.close();
});

Deno.test("@opensearch-project/opensearch writes, searches and pages", LEAKY, async () => {
  await using server = await SearchServer.start({ port: 0, password: "secret" });
  const client = new OpenSearch({
    node: server.url,
    auth: { username: "admin", password: "secret" },
  });
  await client.indices.create({ index, body: { mappings, settings: { number_of_shards: 2 } } });
  await client.helpers.bulk({ datasource: BOOKS, onDocument: byTitle, refreshOnCompletion: true });
  const { body: { pit_id: id } } = await client.createPit({ index, keep_alive: "1m" });
  await client.delete({ index, id: "Emma", refresh: true });
  const aggs = { genres: { terms: { field: "genre" } } };
  const { body } = await client.search({ body: { pit: { id }, aggs } });
  assertEquals(body.aggregations.genres.buckets.map(({ doc_count }) => doc_count), [2, 1]);
  await client.deletePit({ body: { pit_id: [id] } });
  const scrolled = await Array.fromAsync(
    client.helpers.scrollDocuments({ index, size: 1, body: {} }),
  );
  assertEquals(scrolled, BOOKS.slice(0, 2));
  assertEquals((await client.cat.indices({ format: "json" })).body[0]["docs.count"], "2");
  assertEquals((await client.cluster.health()).body.status, "green");
  await client.close();
});

Deno.test("@searchkit/api gets hits, highlights, facets and pinned documents", LEAKY, async () => {
  await using server = await SearchServer.start({ port: 0 });
  const http = new Client(server.url);
  await http.ok("PUT /books", { mappings });
  await http.load(index, BOOKS);
  const searchkit = Searchkit({
    connection: { host: server.url },
    search_settings: {
      search_attributes: [{ field: "title", weight: 2 }],
      result_attributes: ["title"],
      highlight_attributes: ["title"],
      facet_attributes: [
        { attribute: "genre", field: "genre", type: "string" },
        { attribute: "year", field: "year", type: "numeric" },
        { attribute: "city", field: "city", type: "string", nestedPath: "shops" },
      ],
      query_rules: [{
        id: "advert",
        conditions: [[{ context: "query", value: "dune", match_type: "exact" }]],
        actions: [{ action: "PinnedResult", documentIds: ["2"] }],
      }],
    },
  });
  const tags = { highlightPreTag: "[", highlightPostTag: "]" };
  const ask = (params, type?) => ({
    indexName: index,
    type,
    params: { facets: ["*"], ...tags, ...params },
  });
  const { results: [typo, filtered, pinned, values] } = await searchkit.handleRequest([
    ask({ query: "chidren" }),
    ask({ facetFilters: [["city:Oslo"]], numericFilters: ["year>=1900"] }),
    ask({ query: "dune" }),
    ask({ facetName: "genre", facetQuery: "rom" }, "facet"),
  ]);
  assertEquals(typo.hits.map((hit) => hit._highlightResult.title.value), ["[Children] of Dune"]);
  assertEquals([typo.facets.city, typo.facets_stats.year.max], [{ Rome: 1 }, 1976]);
  assertEquals(filtered.hits.map(({ title }) => title), ["Dune"]);
  assertEquals(filtered.hits[0].inner_hits.shops.hits.hits[0]._source, { city: "Oslo" });
  assertEquals(pinned.hits.map(({ objectID }) => objectID), ["2", "0", "1"]);
  assertEquals(values.facetHits.map(({ value }) => value), ["romance"]);
});

Deno.test("pino-elasticsearch ships log lines", LEAKY, async () => {
  await using server = await SearchServer.start({ port: 0 });
  const stream = pinoElasticsearch({
    node: server.url,
    index: "app-%{DATE}",
    esVersion: 8,
    opType: "create",
  });
  const inserted = new Promise((resolve, reject) =>
    stream.on("insert", resolve).on("error", reject)
  );
  const lines = ["started", "disk full"].map((msg, at) =>
    JSON.stringify({ level: 30 + 20 * at, time: 1e12, msg })
  );
  // The client refreshes the index of today when it is done, and any index will do for that.
  stream.end(`${lines.join("\n")}\n${JSON.stringify({ msg: "now" })}\n`);
  assertEquals((await inserted).successful, 3);
  const http = new Client(server.url);
  await http.ok("POST /_refresh");
  const { hits } = await http.ok("GET /app-2001*/_search?q=level:>=50");
  assertEquals(hits.hits.map(({ _index, _source }) => [_index, _source.msg]), [[
    "app-2001-09-09",
    "disk full",
  ]]);
});

const rsyslogd = findProgram("rsyslogd");
const hasModule = rsyslogd !== undefined && ["", ...readdirSync("/usr/lib")]
  .some((folder) => existsSync(join("/usr/lib", folder, "rsyslog", "omelasticsearch.so")));

Deno.test(
  `rsyslog ships a file, singly and in bulk${
    hasModule ? "" : " (ignored: needs rsyslog-elasticsearch)"
  }`,
  { ignore: !hasModule },
  async () => {
    using folder = temporaryFolder();
    await using server = await SearchServer.start({ port: 0, password: "secret" });
    const [input, config, pid] = ["in.log", "rsyslog.conf", "pid"].map((name) =>
      join(folder.path, name)
    );
    const action = (name: string, bulk: string) =>
      `action(type="omelasticsearch" server="127.0.0.1" serverport="${server.port}" uid="rsyslog"
        pwd="secret" searchIndex="${name}" searchType="_doc" esVersion.major="8" bulkmode="${bulk}")`;
    Deno.writeTextFileSync(input, 'link is up\nlink is "down"\n');
    Deno.writeTextFileSync(
      config,
      `global(workDirectory="${folder.path}") module(load="imfile") module(load="omelasticsearch")
      ruleset(name="ship") { ${action("single", "off")} ${action("bulk", "on")} }
      input(type="imfile" file="${input}" tag="test" ruleset="ship")\n`,
    );
    const args = ["-n", "-f", config, "-i", pid];
    await using child = new Deno.Command(rsyslogd, { args, stdin: "null" }).spawn();
    let hasEnded = false;
    child.status.then(() => hasEnded = true);
    while (server.stats().documentsWritten < 4 && !hasEnded) await sleep(20);
    for (const name of ["single", "bulk"]) {
      const shipped = await server.index(name);
      shipped.refresh();
      assertEquals((await shipped.search("down")).hits.map(({ document }) => document.message), [
        'link is "down"',
      ]);
    }
  },
);

const CLIENTS = [
  ["7.10.2", Elasticsearch7],
  [7, Elasticsearch7],
  [8, Elasticsearch],
  [9, Elasticsearch9],
  [2, OpenSearch2],
  [3, OpenSearch],
] as const;

for (const [version, OfficialClient] of CLIENTS) {
  Deno.test(`the official client of version ${version} indexes and searches`, LEAKY, async () => {
    await using server = await SearchServer.start({ port: 0, version });
    const client = new OfficialClient({ node: server.url });
    // The older clients keep bodies apart from parameters, in both directions.
    const isFlat = version === 8 || version === 9;
    const request = (body: object) => ({ index, ...isFlat ? body : { body } });
    await client.indices.create(request({ mappings }));
    await client.helpers.bulk({
      datasource: BOOKS,
      onDocument: byTitle,
      refreshOnCompletion: true,
    });
    const response = await client.search(request({ query: { match: { title: "dune" } } }));
    const { hits } = isFlat ? response : response.body;
    assertEquals(hits.hits.map(({ _id }) => _id), ["Dune", "Children of Dune"]);
    await client.close();
  });
}
