import { assertEquals, assertRejects } from "@std/assert";
import { gzipSync } from "node:zlib";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { App } from "../app.ts";
import { serve } from "../server/mod.ts";
import { HttpError } from "../internal.ts";
import { proxy } from "./proxy_fetch.ts";

ifAllowed.test("`proxy()` sends both ways what belongs to the message, and nothing of the connection (Deno)", async () => {
  await using upstream = serve({ port: 0 }, async (request) => {
    const { headers, method, url } = request;
    const names = [
      "connection",
      "x-hop",
      "te",
      "x-forwarded-for",
      "x-forwarded-proto",
      "x-own",
      "cookie",
    ];
    const body = await request.text();
    const seen = [method, new URL(url).pathname + new URL(url).search, body];
    return Response.json([...seen, ...names.map((name) => headers.get(name))], {
      headers: [["set-cookie", "a=1"], ["set-cookie", "b=2"], ["proxy-authenticate", "x"]],
      status: 207,
    });
  });
  const app = new App();
  app.all(
    "/api/*",
    (c) => proxy(c, `${upstream.url}/v1/`, { headers: { "x-own": "1", cookie: undefined } }),
  );
  await using server = serve({ port: 0 }, app);
  const response = await fetch(`${server.url}/api//a%2Fb?q=ä`, {
    method: "PUT",
    body: "content",
    headers: {
      "x-forwarded-for": "6.6.6.6",
      connection: "x-hop",
      "x-hop": "1",
      te: "trailers",
      cookie: "c=1",
    },
  });
  assertEquals(await response.json(), [
    "PUT",
    "/v1/api/a%2Fb?q=%C3%A4",
    "content",
    null,
    null,
    null,
    "127.0.0.1",
    "http",
    "1",
    null,
  ]);
  assertEquals([response.status, response.headers.getSetCookie()], [207, ["a=1", "b=2"]]);
  assertEquals(response.headers.has("proxy-authenticate"), false);
});

ifAllowed.test("`proxy()` passes on redirects, and bodies that were compressed all the same", async () => {
  await using upstream = serve(
    { port: 0 },
    ({ url }) =>
      url.endsWith("/old")
        ? new Response(null, { status: 302, headers: { location: "/new" } })
        : new Response(new Uint8Array(gzipSync("text")), {
          headers: { "content-encoding": "gzip" },
        }),
  );
  await using server = serve({ port: 0 }, (request) => proxy(request, upstream.url));
  const response = await fetch(server.url);
  assertEquals(await response.text(), "text");
  const redirect = await fetch(`${server.url}/old`, { redirect: "manual" });
  assertEquals([redirect.status, redirect.headers.get("location")], [302, "/new"]);
  await redirect.body?.cancel();
});

Deno.test("`proxy()` answers 502 and 504 for an upstream that does not", async () => {
  const ask = async (options: Parameters<typeof proxy>[2]) => {
    const request = new Request("http://a.test/");
    return (await assertRejects(() => proxy(request, "http://b.test", options), HttpError)).status;
  };
  assertEquals(await ask({ fetch: () => Promise.reject(new TypeError("refused")) }), 502);
  const silent = (request: Request) =>
    new Promise<Response>((_, reject) => {
      request.signal.addEventListener("abort", () => reject(request.signal.reason));
    });
  assertEquals(await ask({ fetch: silent, timeoutMs: 5 }), 504);
  await assertRejects(() => proxy(new Request("http://a.test/"), "file:///etc"), TypeError);
});
