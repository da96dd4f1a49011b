// @ts-nocheck: tests need no type annotations
// Needs Deno: it also hosts the application on `Deno.serve()`.
import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { App, FixedWindow, ipRules, rateLimit, serve } from "../mod.ts";

const DENIED = "203.0.113.7";
const OTHER = "198.51.100.1";

const HOSTS = {
  serve: (handler, options) => serve({ port: 0, ...options }, handler),
  deno(handler) {
    const server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, handler);
    return Object.assign(server, { url: `http://127.0.0.1:${server.addr.port}` });
  },
};

const WRAPPERS = {
  plain: (app) => (request) => app.fetch(request),
  complete: (app) => (request, info) => app.fetch(new Request(request), info),
  copying: (app) => (request) => app.fetch(new Request(request)),
};

/** Returns the body, or else the status, that each client gets through a proxy on this machine. */
async function visit({ url }, clients) {
  const seen = [];
  for (const client of clients) {
    const headers = { "x-forwarded-for": client, "x-forwarded-proto": "https" };
    const response = await fetch(url, { headers });
    const text = await response.text();
    seen.push(response.ok ? text : response.status);
  }
  return seen;
}

const describeClient = (c) => c.text(`${c.url.protocol} ${c.info.remoteAddr.hostname}`);

/** Sends a denied and another client through each pair of a host and a wrapper. */
async function throughWrappers(pairs, options = {}) {
  const seen = [];
  for (const [host, wrapper] of pairs) {
    const app = new App({ trustedProxies: ["loopback"], logError() {}, ...options })
      .use(ipRules({ deny: ["203.0.113.0/24"] })).get("/", describeClient);
    await using server = HOSTS[host](WRAPPERS[wrapper](app));
    seen.push(await visit(server, [DENIED, OTHER]));
  }
  return seen;
}

const KNOWN = [403, `https: ${OTHER}`];
const RECOVERABLE = [["serve", "complete"], ["deno", "complete"]];

ifAllowed.test("`trustedProxies` holds behind a wrapper around `app.fetch`", async () => {
  assertEquals(await throughWrappers(RECOVERABLE), RECOVERABLE.map(() => KNOWN));
});

ifAllowed.test("A wrapper that passes the same request on keeps its client under `serve()`", async () => {
  assertEquals(await throughWrappers([["serve", "plain"]]), [KNOWN]);
});

ifAllowed.test("A denied client stays out behind a proxy whose own address is unknown", async () => {
  const pairs = [["serve", "copying"], ["deno", "copying"], ["deno", "plain"]];
  assertEquals(await throughWrappers(pairs), pairs.map(() => [500, 500]));
});

const LOCAL = { fallbackAddress: "127.0.0.1" };

ifAllowed.test("`fallbackAddress` lets a proxy whose address is unknown be trusted", async () => {
  assertEquals(await throughWrappers([["deno", "copying"]], LOCAL), [KNOWN]);
});

ifAllowed.test("Behind a wrapper, each client has its own rate limit", async () => {
  const seen = [];
  for (const [host, wrapper] of RECOVERABLE) {
    const app = new App({ trustedProxies: ["loopback"] })
      .use(rateLimit(new FixedWindow(1, 3_600_000))).get("/", (c) => c.text("in"));
    await using server = HOSTS[host](WRAPPERS[wrapper](app));
    seen.push(await visit(server, [DENIED, OTHER, OTHER]));
  }
  assertEquals(seen, RECOVERABLE.map(() => ["in", "in", 429]));
});

ifAllowed.test("An `App` behind a wrapper keeps denied clients out", async () => {
  const app = new App().use(ipRules({ deny: [DENIED] })).get("/", describeClient);
  await using server = HOSTS.serve(WRAPPERS.complete(app), { trustedProxies: ["loopback"] });
  assertEquals(await visit(server, [DENIED, OTHER]), KNOWN);
});

/** Returns the status that a unit test gets from an application for local clients. */
async function unitTest(options) {
  const app = new App(options).use(ipRules({ allow: ["127.0.0.1"] })).get("/", (c) => c.text("in"));
  return (await app.fetch(new Request("http://localhost/"))).status;
}

Deno.test("A bare `app.fetch()` is not a local client", async () => {
  assertEquals(await unitTest({ logError() {} }), 500);
});

Deno.test("`fallbackAddress` makes a bare `app.fetch()` a local client", async () => {
  assertEquals(await unitTest(LOCAL), 200);
});

ifAllowed.test("Real clients whose address is unknown do not share one quota", async () => {
  const app = new App({ logError() {} }).use(rateLimit(new FixedWindow(1, 3_600_000)));
  await using server = HOSTS.deno(WRAPPERS.copying(app));
  assertEquals(await visit(server, [OTHER]), [500]);
});
