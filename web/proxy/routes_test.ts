/** Routes that guard, compress, cache by their own rules, or respond themselves. */
import { assertEquals, assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import { gunzipSync } from "node:zlib";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { until } from "../../_internal/testing/until.ts";
import { App } from "../app.ts";
import { connectWebSocket } from "../websocket/mod.ts";
import type { ConnectionInfo } from "../internal.ts";
import { Metrics } from "../telemetry/internal.ts";
import { startRig, startServer } from "./_test_rig.ts";
import { ReverseProxy, type ReverseProxyOptions } from "./proxy.ts";

/** The hash of `lovelace`, by libxcrypt. */
const HASH = "$2y$04$abcdefghijklmnopqrstuuhiTVLHQPvYzPykOsCOnc5I00eOfh33K";
const login = (pair: string) => ({ authorization: `Basic ${btoa(pair)}` });

function ask(proxy: ReverseProxy, url: string, headers = {}, hostname = "10.0.0.1") {
  const info = { remoteAddr: { transport: "tcp", hostname, port: 1 } } as ConnectionInfo;
  return proxy.fetch(new Request(url, { headers }), info);
}

ifAllowed.test("a route requires a login, by password or bcrypt hash, and names the user", async () => {
  await using upstream = startServer(({ headers }) =>
    new Response(headers.get("x-user") ?? "nobody", { headers: { "cache-control": "max-age=60" } })
  );
  await using rig = await startRig({
    upstreams: [upstream.url],
    cache: true,
    basicAuth: { users: { ada: HASH, bob: "builder" } },
    requestHeaders: { "x-user": "$remote_user", authorization: null },
    routes: [{ path: "/open", basicAuth: false }],
  });
  const as = (pair: string) => rig.text("/", { headers: login(pair) });
  for (const pair of ["ada:lovelace", "bob:builder", "ada:lovelace"]) {
    assertEquals(await as(pair), pair.slice(0, 3));
  }
  for (const pair of ["ada:builder", "eve:lovelace", `ada:${HASH}`, "bob:", ":"]) {
    assertEquals(await as(pair), "Unauthorized");
  }
  assertEquals(await rig.text("/open", { headers: { "x-user": "ada" } }), "nobody");
});

ifAllowed.test("no spelling of a path gets past its route's guard", async () => {
  await using upstream = startServer(() => new Response("in"));
  await using rig = await startRig({
    upstreams: [upstream.url],
    routes: [{ path: "/admin", basicAuth: { users: { ada: "lovelace" } } }],
  });
  const expected = {
    "/admin/a": 401,
    "//%61dmin": 401,
    "/admin%2fa": 400,
    "/admin;x/a": 400,
    "/ADMIN/a": 400,
    "/x/..%2fadmin": 400,
    "/x/..;/admin": 400,
    "/administer": 200,
    "/a%2fb": 200,
  };
  for (const [path, status] of Object.entries(expected)) {
    const response = await rig.request(path);
    await response.text();
    assertEquals([path, response.status], [path, status]);
  }
});

Deno.test("a rate limit is shared by hosts and heirs, and outlasts a reload", async () => {
  const respond = { status: 200 };
  const options = (rate: number): ReverseProxyOptions => ({
    rateLimit: { rate, windowMs: 3_600_000 },
    responseHeaders: { "x-to": "$remote_addr" },
    routes: [{ host: ["a.test", "b.test"], respond }, { respond }],
  });
  await using proxy = await ReverseProxy.start(options(2));
  const status = async (url: string, from?: string) => (await ask(proxy, url, {}, from)).status;
  assertEquals([await status("http://a.test/"), await status("http://c.test/")], [200, 200]);
  await proxy.reload(options(2));
  const { status: refused, headers } = await ask(proxy, "http://b.test/");
  assertEquals([refused, headers.get("x-to"), headers.has("ratelimit")], [429, "10.0.0.1", true]);
  assertEquals(await status("http://b.test/", "10.0.0.2"), 200);
  await proxy.reload(options(3));
  assertEquals(await status("http://b.test/"), 200);
});

ifAllowed.test("routes serve files, redirect and compress", async () => {
  using folder = temporaryFolder();
  const text = "body { color: red }\n".repeat(200);
  Deno.writeTextFileSync(`${folder.path}/a.css`, text);
  await using upstream = startServer(() => new Response(text));
  await using proxy = await ReverseProxy.start({
    upstreams: [upstream.url],
    compress: true,
    responseHeaders: { "x-site": "$scheme://$host" },
    routes: [
      { path: "/static", files: folder.path },
      { host: "www.a.test", redirect: "https://a.test" },
      { path: "/old", redirect: "/new/" },
    ],
  });
  for (const path of ["/static/a.css", "/page"]) {
    const response = await ask(proxy, `http://a.test:81${path}`, { "accept-encoding": "gzip" });
    const unpacked = gunzipSync(await response.bytes()).toString();
    assertEquals([unpacked, response.headers.get("x-site")], [text, "http://a.test"]);
  }
  assertEquals((await ask(proxy, "http://a.test/static/b.css")).status, 404);
  const location = async (url: string) => (await ask(proxy, url)).headers.get("location");
  assertEquals(await location("http://www.a.test/x?y=1"), "https://a.test/x?y=1");
  assertEquals(await location("http://a.test/old/x"), "/new/x");
  assertEquals(await location("http://a.test/old"), "/new/");
});

ifAllowed.test("WebSockets pass a route's layers", async () => {
  const app = new App().ws("/", (socket) => socket.readable.pipeTo(socket.writable));
  await using upstream = startServer(app);
  await using rig = await startRig({
    upstreams: [upstream.url],
    compress: { thresholdBytes: 0 },
    rateLimit: { rate: 100 },
    basicAuth: { users: { ada: "lovelace" } },
  });
  const headers = { ...login("ada:lovelace"), "accept-encoding": "gzip" };
  for (const http2 of [false, true]) {
    await assertRejects(() => connectWebSocket(rig.server.url, { http2 }), Error, "401");
    const socket = await connectWebSocket(rig.server.url, { http2, headers });
    socket.send("hello");
    assertEquals([await socket.receive(), (await socket.close()).wasClean], ["hello", true]);
  }
});

Deno.test("the proxy's own errors get `responseHeaders`, and count in its metrics", async () => {
  const metrics = new Metrics();
  await using proxy = await ReverseProxy.start({
    metrics,
    dial: () => Promise.reject(new Error("down")),
    responseHeaders: { "strict-transport-security": "max-age=60" },
    routes: [{ path: "/api", upstreams: ["127.0.0.1:1"] }],
  });
  for (const [path, expected] of [["/api", 502], ["/other", 404], ["/%zz", 400]] as const) {
    const { status, headers } = await ask(proxy, `http://a.test${path}`);
    assertEquals([status, headers.get("strict-transport-security")], [expected, "max-age=60"]);
  }
  const text = await metrics.text();
  assertStringIncludes(text, '_seconds_count{route="/api",method="GET",status="502"} 1');
  assertStringIncludes(text, 'upstream_failures_total{route="/api",upstream="127.0.0.1:1"} 1');
});

ifAllowed.test("a route has its own cache rules, and is purged by itself", async () => {
  let count = 0;
  const clock = new ManualClock();
  await using upstream = startServer(() => new Response(`${++count}`));
  await using proxy = await ReverseProxy.start({
    upstreams: [upstream.url],
    cache: true,
    clock,
    routes: [
      {
        host: ["a.test", "b.test"],
        path: "/news",
        cache: { ttlMs: 60_000, bypassCookies: ["id"] },
      },
      { host: "a.test", path: "/news/images", cache: { ttlMs: 600_000 } },
    ],
  });
  const text = async (url: string, headers = {}) =>
    await (await ask(proxy, `http://${url}`, headers)).text();
  const all = async () =>
    [await text("a.test/news"), await text("b.test/news/1"), await text("a.test/news/images/1")]
      .join();
  assertEquals([await all(), await all()], ["1,2,3", "1,2,3"]);
  assertEquals(await text("a.test/news", { cookie: "theme=dark; id=7" }), "4");
  assertEquals([proxy.purgeRoute("a.test/news"), proxy.purgeRoute("/typo")], [true, false]);
  assertEquals(await all(), "5,6,3");
  await clock.advance(120_000);
  assertEquals(await all(), "7,8,3");
  const personal = () => text("a.test/news/me", { cookie: "other=1" });
  assertEquals([await personal(), await personal()], ["9", "10"]);
});

ifAllowed.test("a request for a new URL does not wait for one with another API key", async () => {
  const held = Promise.withResolvers<Response>();
  await using upstream = startServer(({ headers }) =>
    headers.get("x-api-key") === "ada" ? held.promise : new Response("bob")
  );
  await using rig = await startRig({
    upstreams: [upstream.url],
    cache: { lockTimeoutMs: 600_000 },
  });
  const first = rig.text("/", { headers: { "x-api-key": "ada" } });
  await until(() => upstream.stats().active === 1);
  assertEquals(await rig.text("/", { headers: { "x-api-key": "bob" } }), "bob");
  held.resolve(new Response("ada"));
  assertEquals(await first, "ada");
});

ifAllowed.test("reloads keep the connections to an upstream", async () => {
  await using upstream = startServer((_, { remoteAddr }) => Response.json(remoteAddr));
  await using rig = await startRig({ upstreams: [upstream.url] });
  const first = await rig.text();
  for (const retries of [0, 1]) await rig.proxy.reload({ upstreams: [upstream.url], retries });
  assertEquals(await rig.text(), first);
});

ifAllowed.test("`ReverseProxy.check()` says what is wrong with a route", () => {
  const cases: [object, string][] = [
    [{ basicAuth: null }, '"basicAuth" is null'],
    [{ basicAuth: { users: {} } }, '"users" is empty'],
    [{ basicAuth: { users: { ada: "" } } }, "the password"],
    [{ basicAuth: { users: { ada: "$apr1$a$b" } } }, "must be bcrypt"],
    [{ rateLimit: { limit: 5 } }, "(in the route /a)"],
    [{ rateLimit: { rate: 5, key: "ip" } }, "rateLimit.key"],
    [{ compress: { level: 9 } }, '"level"'],
    [{ cache: { ttl: 5 } }, 'Did you mean "ttlMs"'],
    [{ files: "/no/such/folder" }, 'Cannot serve "/no/such/folder"'],
    [{ files: ".", upstreams: ["127.0.0.1:1"] }, "only one"],
    [{ redirect: "a.test" }, "a URL or a path"],
    [{ respond: { status: 204, text: "a" } }, "respond.text"],
    [{ host: [] }, "host must be"],
    [{ requestHeaders: { "x-for": "$proxy_add_x_forwarded_for" } }, "is not one of $remote_addr"],
  ];
  for (const [route, message] of cases) {
    const options = { upstreams: ["127.0.0.1:1"], cache: true, routes: [{ path: "/a", ...route }] };
    assertThrows(() => ReverseProxy.check(options), TypeError, message);
  }
});

ifAllowed.test("the page of a rewritten folder is redirected to its slash", async () => {
  await using upstream = startServer(({ headers }) =>
    new Response("index", { headers: { "content-type": headers.get("x-type")! } })
  );
  const routes = [{ path: "/docs/", rewrite: "/", upstreams: [upstream.url] }];
  await using rig = await startRig({ routes });

  const page = { headers: { "x-type": "text/html; charset=utf-8" } };
  using moved = await rig.request("/docs?a=1", page);
  assertEquals([moved.status, moved.headers.get("location")], [301, "./docs/?a=1"]);
  assertEquals(await rig.text("/docs/", page), "index");
  assertEquals(await rig.text("/docs", { headers: { "x-type": "application/json" } }), "index");
});

Deno.test("a route with only a login is told that it needs its own files", () => {
  const routes = [{ path: "/private", basicAuth: { users: { a: "b" } } }];
  assertThrows(() => ReverseProxy.check({ routes }), Error, "its own files");
});
