import { assertEquals } from "@std/assert";
import { SearchIndex } from "../../../kv/search/mod.ts";
import { loadServices } from "../../stack/load_services.ts";
import { Stack } from "../../stack/stack.ts";

Deno.test("the search service loads at its first request, asks for the password, and is backed up", async () => {
  await using cleanup = new AsyncDisposableStack();
  const folder = cleanup.adopt(
    await Deno.makeTempDir(),
    (path) => Deno.remove(path, { recursive: true }),
  );
  const services = await loadServices({ search: { port: 0 }, console: { port: 0 } });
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
