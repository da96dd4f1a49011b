/** The fields and paths that upstreams receive, and who shares a cached response. */
import { assertEquals, assertRejects } from "@std/assert";
import { writeAll } from "../../_internal/net/byte_stream.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { App } from "../app.ts";
import type { Handler } from "../internal.ts";
import { Http2Client } from "../http2/mod.ts";
import { startRig, startServer } from "./_test_rig.ts";
import { ReverseProxy } from "./proxy.ts";

const mirror: Handler = ({ headers }) => Response.json(Object.fromEntries(headers));

ifAllowed.test("a field that is set or removed cannot come back in another spelling or route", async () => {
  await using upstream = startServer(mirror);
  await using rig = await startRig({
    upstreams: [upstream.url],
    requestHeaders: { "X-Remote-User": null },
    routes: [{ path: "/own", requestHeaders: { "x-role": "guest" } }],
  });
  const names = ["x-remote-user", "X_Remote_User", "x.remote.user", "x_role", "x.real.ip", "x_own"];
  const headers = Object.fromEntries(names.map((name) => [name, "admin"]));
  const passed = async (path: string) =>
    Object.entries(JSON.parse(await rig.text(path, { headers })))
      .filter(([, value]) => value === "admin").map(([name]) => name);
  assertEquals([await passed("/"), await passed("/own")], [["x_own", "x_role"], ["x_own"]]);
});

ifAllowed.test("`Host` can be set for requests and for health checks", async () => {
  const hosts = new Map<string, string | null>();
  await using upstream = startServer(({ url, headers }) => {
    hosts.set(new URL(url).pathname, headers.get("host"));
    return new Response();
  });
  const upstreams = [upstream.url];
  await using rig = await startRig({
    upstreams,
    healthCheck: { path: "/a", host: "probe.test" },
    routes: [{ path: "/set", requestHeaders: { Host: "shop.test" }, healthCheck: { path: "/b" } }],
  });
  await rig.text("/set");
  await until(() => hosts.size === 3);
  assertEquals(Object.fromEntries(hosts), {
    "/a": "probe.test",
    "/b": "shop.test",
    "/set": "shop.test",
  });
  for (const host of [null, "a b"]) {
    await assertRejects(
      () => ReverseProxy.start({ upstreams, requestHeaders: { host } }),
      TypeError,
    );
  }
});

ifAllowed.test("`preservePath` passes a path on as it came, and caches it apart", async () => {
  await using upstream = startServer(({ url }) =>
    new Response(url.replace(/^.*?\/\/[^/]*/, ""), { headers: { "cache-control": "max-age=600" } })
  );
  await using rig = await startRig({
    upstreams: [upstream.url],
    cache: true,
    routes: [{ path: "/bucket", preservePath: true }],
  });
  async function get(path: string): Promise<string | undefined> {
    const conn = await Deno.connect({ hostname: "127.0.0.1", port: rig.server.port });
    const head = `GET ${path} HTTP/1.1\r\nhost: a.test\r\nconnection: close\r\n\r\n`;
    await writeAll(conn, new TextEncoder().encode(head));
    const response = await new Response(conn.readable).text();
    return response.startsWith("HTTP/1.1 200")
      ? response.split("\r\n\r\n")[1]
      : response.slice(9, 12);
  }
  for (const path of ["/bucket/a/b", "/bucket/a//b", "/bucket/%61/./b"]) {
    assertEquals(await get(path), path);
  }
  assertEquals(await get("/other//b"), "/other/b");
  for (const path of ["/x/../bucket/a", "/bucket/%2e%2e/bucket/a", "/bucket/..%2fx"]) {
    assertEquals(await get(path), "400", path);
  }
});

ifAllowed.test("a mounted proxy adds its prefix to `Location`", async () => {
  await using upstream = startServer(({ headers }) =>
    new Response(null, { status: 302, headers: { location: headers.get("x-to")! } })
  );
  await using proxy = await ReverseProxy.start({ upstreams: [upstream.url] });
  const app = new App().mount("/v1", new App().mount("/api", proxy));
  const cases = {
    "/login?a": "/v1/api/login?a",
    "/v1/api/login": "/v1/api/login",
    "https://other.test/login": "https://other.test/login",
    "login": "login",
  };
  for (const [to, expected] of Object.entries(cases)) {
    const response = await app.request("/v1/api/me", { headers: { "x-to": to } });
    assertEquals(response.headers.get("location"), expected);
  }
});

ifAllowed.test("the cache guesses no lifetime unless asked, and a route can turn it off", async () => {
  await using upstream = startServer(({ url, headers }) =>
    new Response(headers.get("x-api-key") ?? "nobody", {
      headers: url.endsWith("/off")
        ? { "cache-control": "max-age=600" }
        : { "last-modified": new Date(0).toUTCString() },
    })
  );
  const upstreams = [upstream.url];
  const routes = [{ path: "/off", cache: false }];
  for (
    const [cache, expected] of [[true, "nobody"], [{ heuristicFreshness: true }, "ada"]] as const
  ) {
    await using rig = await startRig({ upstreams, routes, cache });
    for (const path of ["/me", "/off"]) await rig.text(path, { headers: { "x-api-key": "ada" } });
    assertEquals([await rig.text("/me"), await rig.text("/off")], [expected, "nobody"]);
  }
  await assertRejects(
    () => ReverseProxy.start({ upstreams, routes: [{ cache: true }] }),
    TypeError,
  );
});

ifAllowed.test("a request for a new URL does not wait for another user's", async () => {
  const held = Promise.withResolvers<Response>();
  await using upstream = startServer(({ headers }) =>
    headers.get("cookie") === "user=ada" ? held.promise : new Response("bob")
  );
  await using rig = await startRig({
    upstreams: [upstream.url],
    cache: { lockTimeoutMs: 600_000 },
  });
  const first = rig.text("/", { headers: { cookie: "user=ada" } });
  await until(() => upstream.stats().active === 1);
  assertEquals(await rig.text("/", { headers: { cookie: "user=bob" } }), "bob");
  held.resolve(new Response("ada"));
  assertEquals(await first, "ada");
});

ifAllowed.test("the body of a GET is passed on from HTTP/2 without a stated length", async () => {
  await using upstream = startServer(async (request) => new Response(await request.text()));
  await using rig = await startRig({ upstreams: [upstream.url] });
  await using client = await Http2Client.connect(rig.server.url);
  const stream = client.request({ method: "GET", path: "/" });
  await stream.write(new TextEncoder().encode("query"), true);
  assertEquals(new TextDecoder().decode(await stream.read() ?? undefined), "query");
});

ifAllowed.test("an upstream's `Alt-Svc` is dropped, and a route can set its own", async () => {
  await using upstream = startServer(() =>
    new Response(null, { headers: { "alt-svc": 'h3=":9"' } })
  );
  await using rig = await startRig({
    upstreams: [upstream.url],
    routes: [{ path: "/own", responseHeaders: { "alt-svc": "clear" } }],
  });
  assertEquals((await rig.request("/")).headers.get("alt-svc"), null);
  assertEquals((await rig.request("/own")).headers.get("alt-svc"), "clear");
});
