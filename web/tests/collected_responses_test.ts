// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { collectAndFinalize } from "../../_internal/testing/finalizers.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { App, compress, cors, etag, HttpError, proxy, requestId, serve } from "../mod.ts";
import { bodyOf, readResponse } from "../server/http1_response.ts";

const HANDLERS = {
  "proxy()": (c, url) => proxy(c, url),
  "fetch()": (_c, url) => fetch(url),
  "c.body()": async (c, url) => {
    const response = await fetch(url);
    return c.body(response.body, response);
  },
  "c.res": async (c, url) => {
    c.header("x-early", "1");
    c.res = await fetch(url);
    c.header("x-late", "1");
    return c.res;
  },
  "HttpError": async (_c, url) => {
    throw new HttpError(502, { res: await fetch(url) });
  },
};

ifAllowed.test("an upstream's body outlives a garbage collection before it is read", async () => {
  const headers = { "content-type": "text/plain" };
  await using upstream = serve({ port: 0 }, () => new Response("Hello", { headers }));
  const chains = [[], [requestId(), cors()], [etag({ maxBytes: 1 })], [compress()]];

  const responses = new Map();
  for (const [name, handler] of Object.entries(HANDLERS)) {
    for (const [index, middleware] of chains.entries()) {
      const app = new App().use(...middleware).get("/", (c) => handler(c, upstream.url));
      responses.set(`${name} behind chain ${index}`, await app.request("/"));
    }
  }
  await collectAndFinalize();

  const lost = [];
  for (const [name, response] of responses) {
    if (await response.text().catch(() => "") !== "Hello") lost.push(name);
  }
  assertEquals(lost, []);
});

ifAllowed.test("the body that a server has taken from a response outlives that response", async () => {
  await using upstream = serve({ port: 0 }, () => new Response("Hello"));
  const takers = [bodyOf, (response) => readResponse(response).body];
  const bodies = await Promise.all(takers.map((take) => fetch(upstream.url).then(take)));
  await collectAndFinalize();

  for (const body of bodies) assertEquals(await new Response(body).text(), "Hello");
});
