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
