// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import { TestAuthority } from "../../_internal/testing/certificates.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { HttpClient } from "../http_client/mod.ts";
import { configOf, readConfig } from "./_config.ts";
import { ProxyServer } from "./_server.ts";
import { startServer } from "./_test_rig.ts";

const authority = new TestAuthority();

function siteIn(folder: string, host: string, issuer = authority) {
  const { cert, key } = issuer.issue(host, [host]);
  const file = `${host}.pem`;
  Deno.writeTextFileSync(`${folder}/${file}`, cert + key);
  return {
    host,
    certificate: { certFile: file, keyFile: file },
    respond: { status: 200, text: host },
  };
}

/** Returns the status with the location or the text. Every name leads to 127.0.0.1. */
async function ask(base: string, place: string, trusted = authority): Promise<string> {
  const tls = { caCerts: [trusted.cert] };
  await using client = new HttpClient({ tls, resolve: () => ["127.0.0.1"] });
  const [, host, path] = /^([^/]+)(.*)$/.exec(place)!;
  const response = await client.request(base.replace("127.0.0.1", host!) + path);
  const text = await response.text();
  return `${response.status} ${response.headers.get("location") ?? text}`;
}

ifAllowed.test("`ProxyServer` gives each site its certificate, and reloads all or nothing", async () => {
  using folder = temporaryFolder();
  const sites = [
    siteIn(folder.path, "a.test"),
    { ...siteIn(folder.path, "b.test"), redirectToHttps: false },
    { host: "plain.test", respond: { status: 200, text: "plain" } },
  ];
  const listen = { port: 0, httpPort: 0, publicPort: 443 };
  const config = (more: object) => () => configOf({ listen, sites, ...more }, folder.path);
  await using server = await ProxyServer.start(config({})(), { log() {} });
  const { main, http } = server.urls as Required<ProxyServer["urls"]>;
  assertEquals([await ask(main, "a.test"), await ask(main, "b.test")], [
    "200 a.test",
    "200 b.test",
  ]);
  assertEquals(
    await Promise.all(["a.test/x?y", "b.test", "plain.test", "c.test"].map((it) => ask(http, it))),
    ["308 https://a.test/x?y", "200 b.test", "200 plain", "404 Not Found"],
  );

  const added = siteIn(folder.path, "c.test");
  const refused: [object, string][] = [
    [{ sites: [added, { host: "a.test", upstreams: ["a b"] }] }, "in the route a.test/"],
    [{ sites: [{ ...added, host: "a.test" }] }, "not a certificate for a.test"],
    [{ listen: { ...listen, port: 1 } }, "without a restart"],
  ];
  for (const [more, reason] of refused) {
    await assertRejects(() => server.reload(config(more)), Error, reason);
    assertEquals(await ask(main, "a.test"), "200 a.test");
    await assertRejects(() => ask(main, "c.test"));
  }
  const next = new TestAuthority();
  siteIn(folder.path, "b.test", next);
  await server.reload(config({ sites: [...sites, added] }));
  assertEquals(await ask(main, "b.test", next), "200 b.test");
  assertEquals(await ask(main, "c.test"), "200 c.test");
});

ifAllowed.test("`ProxyServer` starts while its authority is down, and reports that", async () => {
  using folder = temporaryFolder();
  await using down = startServer(() => new Response("Down", { status: 503 }));
  const acme = { directoryUrl: down.url, folder: ".", agreesToTerms: true };
  const file = {
    listen: { port: 0, httpPort: 0 },
    admin: { port: 0 },
    acme,
    sites: [{ host: "new.test", respond: { status: 200 } }],
  };
  const messages: string[] = [];
  const log = ({ message }: { message: string }) => void messages.push(message);
  await using server = await ProxyServer.start(configOf(file, folder.path), { log });
  await until(() => messages.includes("certificate was not obtained"));
  assertStringIncludes(
    await ask(server.urls.admin!, "localhost/metrics"),
    'proxy_certificate_expiry_seconds{site="new.test"} 0',
  );
  const { certificate: _, ...stored } = siteIn(folder.path, "old.test");
  await server.reload(() => configOf({ ...file, sites: [stored] }, folder.path));
  assertEquals(await ask(server.urls.main, "old.test"), "200 old.test");
});

ifAllowed.test("the admin port purges, but not for web pages or without its token", async () => {
  let count = 0;
  await using upstream = startServer(() => new Response(`${++count}`));
  const sites = [{ host: "a.test", upstreams: [upstream.url], cache: { ttlMs: 600_000 } }];
  const config = (admin: object) =>
    configOf({ listen: { port: 0 }, admin, cache: true, sites }, ".");
  await using server = await ProxyServer.start(config({ port: 0 }), { log() {} });
  const { main, admin } = server.urls;
  async function purge(query: string, headers = {}): Promise<string> {
    const response = await fetch(`${admin}/purge?${query}`, { method: "POST", headers });
    await response.text();
    return `${response.status}, then ${await ask(main, "a.test")}`;
  }
  assertEquals(await purge("route=b.test/"), "404, then 200 1");
  assertEquals(await purge("rout=a.test/"), "400, then 200 1");
  assertEquals(await purge("all", { origin: "https://page.test" }), "403, then 200 1");
  assertStringIncludes(await ask(admin!, "rebound.test/stats"), "403");
  assertEquals(await purge("route=a.test/"), "204, then 200 2");
  assertEquals(await purge("prefix=http://a.test"), "204, then 200 3");
  await server.reload(() => config({ port: 0, token: "secret" }));
  assertEquals(await purge("all"), "401, then 200 3");
  assertEquals(await purge("all", { authorization: "Bearer secret" }), "204, then 200 4");
  assertEquals(await purge("route=a.test", { authorization: "Bearer secret" }), "204, then 200 5");
});

ifAllowed.test("a site's routes inherit its guards and fields, and no other site's routes", async () => {
  await using upstream = startServer(({ headers }) =>
    new Response(["x-top", "x-site", "x-own"].map((name) => headers.get(name) ?? "-").join())
  );
  const upstreams = [upstream.url];
  const sites = [
    { host: "*.a.test", upstreams },
    {
      host: "in.a.test",
      basicAuth: { users: { ada: "lovelace" } },
      requestHeaders: { "x-site": "site" },
      routes: [
        { path: "/api", upstreams },
        { path: "/open", upstreams, basicAuth: false },
        { path: "/own", upstreams, basicAuth: false, requestHeaders: { "x-own": "own" } },
      ],
    },
  ];
  const file = { listen: { port: 0 }, requestHeaders: { "x-top": "top" }, sites };
  await using server = await ProxyServer.start(configOf(file, "."), { log() {} });
  const places = ["x.a.test", "in.a.test/api", "in.a.test/", "in.a.test/open", "in.a.test/own"];
  assertEquals(
    await Promise.all(places.map((place) => ask(server.urls.main, place))),
    ["200 top,-,-", "401 Unauthorized", "401 Unauthorized", "200 -,site,-", "200 -,-,own"],
  );
});

ifAllowed.test("`ProxyServer.check()` names the mistake in a file", () => {
  using folder = temporaryFolder();
  const path = `${folder.path}/proxy.json`;
  const check = (text: string) => {
    Deno.writeTextFileSync(path, text);
    ProxyServer.check(readConfig(path));
  };
  const site = '"host": "a.test", "files": "."';
  const acme =
    '"acme": { "directoryUrl": "http://127.0.0.1:1", "folder": "acme", "agreesToTerms": true }';
  check(`\ufeff// A comment\r\n{ ${acme}, "sites": [{ ${site} },] }`);
  assertEquals([...Deno.readDirSync(folder.path)].length, 1);
  const cases = {
    "[]": "must be an object",
    '{\n"sites": [}': "line 2",
    '{ "cache": true, "cache": false }': "cache",
    '{ "site": [] }': 'Did you mean "sites"',
    '{ "sites": [{ "files": "." }] }': 'sites[0]: "host" is required',
    '{ "sites": [{ "host": "a.test" }] }': "nothing to serve",
    [`{ "sites": [{ ${site}, "routes": [{ "pth": "/" }] }] }`]: "sites[0].routes[0]: unknown",
    [`{ "sites": [{ ${site} }, { ${site} }] }`]: "a.test: it is listed twice",
    [`{ "sites": [{ ${site}, "certificate": "acme" }] }`]: 'needs "acme"',
    [`{ "sites": [{ ${site}, "certificate": { "certFile": "a", "keyFile": "a" } }] }`]:
      "Cannot read the certificate",
    [`{ ${acme}, "sites": [{ "host": "*.a.test", "files": "." }] }`]: 'certificate for "*.a.test"',
    [`{ ${acme}, "listen": { "httpPort": false }, "sites": [{ ${site} }] }`]: 'without "httpPort"',
    '{ "acme": { "folder": "acme", "agreesToTerms": true } }': '"directoryUrl" is required',
    '{ "admin": { "hostname": "0.0.0.0", "port": 9090 } }': 'needs a "token"',
  };
  for (const [text, message] of Object.entries(cases)) {
    assertThrows(() => check(text), Error, message);
  }
});

ifAllowed.test("a site's name may be international, or end with a dot", async () => {
  const hosts = ["Bücher.test", "*.bücher.test", "dot.test."];
  const sites = hosts.map((host) => ({ host, respond: { status: 200, text: host } }));
  const config = configOf({ listen: { port: 0 }, sites }, ".");
  assertEquals(config.sites[0]!.hosts, ["xn--bcher-kva.test"]);
  await using server = await ProxyServer.start(config, { log() {} });
  for (
    const [index, name] of ["xn--bcher-kva.test", "a.xn--bcher-kva.test", "dot.test"].entries()
  ) {
    assertEquals(await ask(server.urls.main, name), `200 ${hosts[index]}`);
  }
});

Deno.test("a site's routes inherit its health check, have their own, or turn it off", () => {
  const routes = [
    { path: "/same" },
    { path: "/own", healthCheck: { path: "/b" } },
    { path: "/off", healthCheck: null },
  ];
  const site = { host: "a.test", upstreams: ["http://127.0.0.1:1"], healthCheck: { path: "/a" } };
  const { proxy } = configOf({ sites: [{ ...site, routes }] }, ".");
  assertEquals(proxy.routes!.map(({ path = "/", healthCheck }) => [path, healthCheck]), [
    ["/same", { path: "/a" }],
    ["/own", { path: "/b" }],
    ["/off", null],
    ["/", { path: "/a" }],
  ]);
});

Deno.test("a site that serves `/` both itself and by a route is refused with both places", () => {
  const routes = [{ path: "/a", files: "a" }, { path: "/", upstreams: ["unix:unused"] }];
  for (const [name, value] of Object.entries({ files: "dist", respond: { status: 403 } })) {
    assertThrows(
      () => configOf({ sites: [{ host: "a.test", [name]: value, routes }] }, "."),
      TypeError,
      `sites[0]: both its "${name}" and its routes[1] serve "/"`,
    );
  }
});
