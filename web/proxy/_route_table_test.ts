// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { collectWarnings } from "../../_internal/testing/warnings.ts";
import { ReverseProxy, serve } from "../mod.ts";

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

ifAllowed.test("a route that drops the login of the path above it gets a warning", async () => {
  const basicAuth = { users: { ada: "secret" } };
  const respond = { status: 200 };

  for (const [own, count] of [[{}, 1], [{ basicAuth: false }, 0], [{ basicAuth }, 0]]) {
    using warnings = collectWarnings();
    const login = { path: "/admin/login", rateLimit: { rate: 1 }, respond, ...own };
    await using _proxy = await ReverseProxy.start({
      routes: [{ path: "/admin", basicAuth, respond }, login],
    });
    assertEquals(warnings.messages.length, count);
  }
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

ifAllowed.test("a guard with another program's pattern is refused, or causes a warning", async () => {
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
      using warnings = collectWarnings();
      const options = { upstreams: ["unix:unused"], routes: [{ ...route, ...guard }] };
      await using proxy = await ReverseProxy.start(options).catch(() => undefined);
      assertEquals(warnings.messages.length, proxy ? 1 : 0, JSON.stringify(route));
    }
  }
});

ifAllowed.test("a literal path with unusual characters causes no warning", async () => {
  using warnings = collectWarnings();
  const paths = ["/v1/jobs:cancel", "/~ada", "/.well-known", "/@scope/a", "/c++", "/admin/"];
  const routes = [...paths.map((path) => ({ path, ...LOGIN })), { path: "/odata/$metadata" }];
  await using _proxy = await ReverseProxy.start({ upstreams: ["unix:unused"], routes });
  assertEquals(warnings.messages, []);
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
