import { assertEquals, assertStringIncludes } from "@std/assert";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { SearchIndex } from "../../../servers/elasticsearch/mod.ts";
import { loadServices } from "../load_services.ts";
import { Stack } from "../../stack/stack.ts";

ifAllowed.test("the search service loads at its first request, asks for the password, and is backed up", async () => {
  await using cleanup = new AsyncDisposableStack();
  const folder = cleanup.adopt(
    await Deno.makeTempDir(),
    (path) => Deno.remove(path, { recursive: true }),
  );
  const services = await loadServices({ elasticsearch: { port: 0 }, console: { port: 0 } });
  await cleanup.use(new Stack(services, { dataDir: `${folder}/data`, password: "secret" })).start();
  const [search] = services;
  const put = async (headers: HeadersInit) => {
    const response = await fetch(`${search!.endpoints[0]!.url}/books/_doc/1`, {
      method: "PUT",
      headers,
      body: '{"title":"Dune"}',
    });
    await response.body?.cancel();
    return response.status;
  };
  const authorization = `Basic ${btoa("elastic:secret")}`;
  assertEquals(await put({}), 401);
  assertEquals(await put({ authorization, origin: "https://example.com" }), 403);
  assertEquals(await put({ authorization, "content-type": "application/json" }), 201);

  await Deno.mkdir(`${folder}/copy`);
  await search!.backup!(`${folder}/copy`);
  await using copy = await SearchIndex.open(`${folder}/copy/books`);
  assertEquals((await copy.search("dune")).hits.map(({ id }) => id), ["1"]);
});

ifAllowed.test("the search page takes `field:value` and queries in JSON", async () => {
  using folder = temporaryFolder();
  const services = await loadServices({ elasticsearch: { port: 0 }, console: { port: 0 } });
  await using stack = new Stack(services, { dataDir: folder.path });
  await stack.start();
  const [api, console] = services.map(({ endpoints }) => endpoints[0]!.url);
  const put = async (path: string, body: object) => {
    const headers = { "content-type": "application/json" };
    await (await fetch(api + path, { method: "PUT", headers, body: JSON.stringify(body) })).text();
  };
  await put("/shop", { mappings: { properties: { brand: { type: "keyword" } } } });
  for (const [price, brand] of ["north", "north", "south"].entries()) {
    await put(`/shop/_doc/${price}?refresh`, { brand, price });
  }

  const expected = {
    "brand:north": "2 matches",
    "north": "2 matches",
    "north OR south": "3 matches",
    "brand:north price:>0": "1 match ",
    '{"query":{"term":{"brand":"north"}}}': "2 matches",
    '{"range":{"price":{"gte":2}}}': "1 match ",
    '{"size":0,"aggs":{"all":{"sum":{"field":"price"}}}}': 'id="aggregations"',
    '{"query":{"trem":{}}}': "unknown query [trem]",
    '{"query":': 'role="alert"',
  };
  for (const [q, text] of Object.entries(expected)) {
    const response = await fetch(`${console}search?${new URLSearchParams({ index: "shop", q })}`);
    assertStringIncludes(await response.text(), text, q);
  }
});
