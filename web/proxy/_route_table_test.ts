// @ts-nocheck: tests need no type annotations
import { assertEquals, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { ReverseProxy, serve } from "../mod.ts";
import { configOf } from "./_config.ts";

ifAllowed.test("a route that refuses also takes other spellings of its path", async () => {
  await using upstream = serve({ port: 0 }, () => new Response("in"));
  const routes = [{ path: "/internal", respond: { status: 403 } }];
  await using proxy = await ReverseProxy.start({ upstreams: [upstream.url], routes });
  await using server = serve({ port: 0 }, proxy);

  const statuses = { "/internal%2fx": 403, "/a/..%2finternal": 403, "/internals%2fx": 200 };
  for (const [path, status] of Object.entries(statuses)) {
    const response = await fetch(server.url + path);
    await response.text();
    assertEquals(response.status, status, path);
  }
});

const loginFor = (user) => ({ basicAuth: { users: { [user]: "secret" } } });

/** Returns the status of each URL, for one user, from routes that respond themselves. */
async function statusesOf(options, urls, user = "nobody") {
  await using proxy = await ReverseProxy.start(options);
  const headers = { authorization: `Basic ${btoa(`${user}:secret`)}` };
  const info = { remoteAddr: { transport: "tcp", hostname: "192.0.2.1", port: 1 } };
  const statuses = [];
  for (const url of urls) {
    statuses.push((await proxy.fetch(new Request(`http://${url}`, { headers }), info)).status);
  }
  return statuses;
}

const responding = (...routes) => routes.map((route) => ({ respond: { status: 200 }, ...route }));

ifAllowed.test("a route inherits the login of the route around it", async () => {
  const routes = responding(
    { path: "/admin", ...loginFor("ada") },
    { path: "/admin/export", limits: { bodyTimeoutMs: 600_000 } },
    { path: "/admin/export/all" },
    { path: "/admin/own", host: "b" },
    { path: "/admin/login", basicAuth: false },
    { path: "/admin/login/help" },
    { path: "/administrator" },
  );
  const guarded = ["a/admin", "a/admin/export", "a/admin/export/all", "b/admin/own"];
  const open = ["a/admin/login", "a/admin/login/help", "a/administrator"];

  assertEquals(await statusesOf({ routes }, guarded), [401, 401, 401, 401]);
  assertEquals(await statusesOf({ routes }, guarded, "ada"), [200, 200, 200, 200]);
  assertEquals(await statusesOf({ routes }, open), [200, 200, 200]);
});

ifAllowed.test("an enclosing route's login comes before the site's and the top level's", async () => {
  const routes = responding({ path: "/admin", ...loginFor("ada") }, { path: "/admin/export" });
  const inSite = configOf({ sites: [{ host: "a", routes, ...loginFor("bob") }] }, "/").proxy;
  for (const options of [{ routes, ...loginFor("bob") }, inSite]) {
    assertEquals(await statusesOf(options, ["a/admin/export"], "bob"), [401]);
    assertEquals(await statusesOf(options, ["a/admin/export"], "ada"), [200]);
  }
});

ifAllowed.test("a route shares the rate limit of the route around it", async () => {
  const rateLimit = { rate: 1, windowMs: 3_600_000 };
  const routes = responding({ path: "/api", rateLimit }, { path: "/api/export" });
  assertEquals(await statusesOf({ routes }, ["a/api", "a/api/export"]), [200, 429]);
});

Deno.test("a route that would inherit a login on only one of its hosts is refused", () => {
  const routes = responding({ host: "a", ...loginFor("ada") }, { host: ["a", "b"], path: "/x" });
  assertThrows(() => ReverseProxy.check({ routes }), TypeError, "from host to host");
});

ifAllowed.test("a route that refuses leaves a spelling that has its own route", async () => {
  await using upstream = serve({ port: 0 }, () => new Response("in"));
  const routes = [
    { path: "/Docs", respond: { status: 410 } },
    { path: "/docs" },
    { path: "/docs/drafts", respond: { status: 403 } },
  ];
  await using proxy = await ReverseProxy.start({ upstreams: [upstream.url], routes });
  await using server = serve({ port: 0 }, proxy);

  const statuses = { "/docs/a": 200, "/Docs/a": 410, "/docs/..%2fDocs": 410, "/docs/Drafts": 403 };
  for (const [path, status] of Object.entries(statuses)) {
    const response = await fetch(server.url + path);
    await response.text();
    assertEquals(response.status, status, path);
  }
});

const LOGIN = { basicAuth: { users: { ada: "secret" } } };

ifAllowed.test("a guard with another program's pattern is refused", () => {
  const places = {
    "the web framework": ["/users/:id/admin", "/:id?", "/admin/*", "/users/:id{[0-9]+}"],
    nginx: ["/admin$", "^/admin", "= /admin", "~ /admin", "/(admin)", "/admin/.+", "/users/$id"],
    Caddy: ["/admin*", "*.php", "/users/{id}", "/admin /api", "@admin"],
    typos: ["admin", "//admin", "/a/../admin", "/./admin", "/admin,/api"],
  };
  const routes = [
    ...Object.values(places).flat().map((path) => ({ path })),
    ...[".example.com", "_", "example.*", "~^www", "example.com:80"].map((host) => ({ host })),
  ];
  for (const guard of [LOGIN, { rateLimit: { rate: 1 } }, { respond: { status: 403 } }]) {
    for (const route of routes) {
      const options = { upstreams: ["unix:unused"], routes: [{ ...route, ...guard }] };
      assertThrows(() => ReverseProxy.check(options), TypeError, "", JSON.stringify(route));
    }
  }
});

ifAllowed.test("a literal path with unusual characters is accepted", () => {
  const paths = ["/v1/jobs:cancel", "/~ada", "/.well-known", "/@scope/a", "/c++", "/admin/"];
  const routes = [...paths.map((path) => ({ path, ...LOGIN })), { path: "/odata/$metadata" }];
  ReverseProxy.check({ upstreams: ["unix:unused"], routes });
});

ifAllowed.test("a route for `/` takes the place of the one that `upstreams` implies", async () => {
  await using upstream = serve({ port: 0 }, () => new Response("in"));
  const routes = [{ path: "/", ...LOGIN }];
  await using proxy = await ReverseProxy.start({ upstreams: [upstream.url], routes });
  await using server = serve({ port: 0 }, proxy);
  for (const [password, expected] of [["wrong", 401], ["secret", 200]]) {
    const headers = { authorization: `Basic ${btoa(`ada:${password}`)}` };
    const response = await fetch(server.url, { headers });
    await response.body.cancel();
    assertEquals(response.status, expected);
  }
});
