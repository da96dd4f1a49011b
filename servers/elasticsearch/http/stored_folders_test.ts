// @ts-nocheck: tests need no type annotations
/** Stored folders with what the contracts do not write: rounded numbers, vectors and data streams. */
import { assert, assertEquals } from "@std/assert";
import { join } from "@std/path";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import {
  checkFixtures,
  newFixture,
  packFolder,
  recordFixtures,
  saveFixture,
  unpackFixture,
} from "../../../_internal/testing/store/fixtures.ts";
import { check } from "../_test_store.ts";
import { VECTOR_FORMAT } from "../storage/folder.ts";
import { open } from "./_test_client.ts";

const FOLDERS = new URL("../testdata/folders/", import.meta.url);
const VECTORS = { folder: new URL("vectors_and_streams/", FOLDERS), format: VECTOR_FORMAT };
const BIG = "1234567890123456789";
const LONG_NUMBER = "-?[0-9]{16,}|-?[0-9.]+e[+][0-9]+";
/** Finds the documents whose numbers format 1 may have rounded. */
const SUSPECTS = {
  bool: {
    should: [
      { regexp: { _id: LONG_NUMBER } },
      { regexp: { code: LONG_NUMBER } },
      { range: { user: { gte: 2 ** 53 } } },
      { range: { user: { lte: -(2 ** 53) } } },
    ],
  },
};
const EVENT = { "@timestamp": "2024-01-01T00:00:00Z", message: "first" };

// The index `orders`, with the alias `live`, got `BIG` as an ID, as a keyword and as a double.
ifAllowed.test("a folder of format 1 opens, takes 64-bit longs, and shows what was rounded", async () => {
  using folder = temporaryFolder();
  const dataDir = folder.path;
  unpackFixture(new URL("rounded/format_1_0.1.0-build.2_killed.json.gz", FOLDERS), dataDir);
  Deno.removeSync(join(dataDir, "removed"), { recursive: true });
  {
    await using api = await open({ dataDir });
    assertEquals((await api.ok("GET /_cluster/health")).status, "green");
    const { hits } = await api.ok("POST /live/_search?sort=_id", { query: SUSPECTS });
    assertEquals(hits.hits.map(({ _id }) => _id), ["1234567890123456800", "double", "keyword"]);
    await api.ok("PUT /orders/_doc/long", `{"n":${BIG}}`);
    await api.ok("POST /orders/_update_by_query?refresh", {});
    await api.ok("POST /orders/_forcemerge");
  }

  assert(await check("--data", dataDir));
  await using api = await open({ dataDir });
  assertEquals(await api.ids("live", { query: { term: { code: BIG } } }), "keyword");
  assertEquals(await api.ids("live", { query: { term: { n: BIG } } }), "long");
  assertEquals(await api.ids("live", { query: { range: { n: { lt: BIG } } } }), "sound");
});

recordFixtures("vectors and data streams", async () => {
  using folder = temporaryFolder();
  {
    await using api = await open({ dataDir: folder.path });
    await api.ok("PUT /points", { mappings: { properties: { v: { type: "dense_vector" } } } });
    await api.load("points", [{ v: [0, 1] }, { v: [1, 0] }]);
    await api.ok("PUT /_index_template/events", { index_patterns: ["events"], data_stream: {} });
    await api.ok("POST /events/_doc", EVENT);
  }
  saveFixture(newFixture(VECTORS), packFolder(folder.path));
});

ifAllowed.test("stored vectors and data streams are found, and take further documents", () =>
  checkFixtures(VECTORS, async (fixture) => {
    using folder = temporaryFolder();
    unpackFixture(fixture, folder.path);
    const later = { "@timestamp": "2024-01-02T00:00:00Z", message: "second" };
    {
      await using api = await open({ dataDir: folder.path });
      await api.ok("PUT /points/_doc/2", { v: [1, 1] });
      await api.ok("POST /events/_doc", later);
    }

    await using api = await open({ dataDir: folder.path });
    const knn = { field: "v", query_vector: [1, 0], k: 9 };
    assertEquals(await api.ids("points", { knn }), "1 2 0");
    const { hits } = await api.ok("POST /events/_search?sort=@timestamp", {});
    assertEquals(hits.hits.map(({ _source }) => _source), [EVENT, later]);
    assertEquals((await api.ok("GET /_data_stream")).data_streams.map(({ name }) => name), [
      "events",
    ]);
  }));
