import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ifAllowed } from "../_internal/testing/permissions.ts";
import { serve } from "../web/mod.ts";
import {
  BalancedClient,
  fileResolver,
  registerEndpoint,
  registryResolver,
  RpcError,
  RpcRegistry,
  RpcServer,
} from "./mod.ts";

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const never = new AbortController().signal;

ifAllowed.test("a server whose heartbeats stay out is dropped", async () => {
  await using registry = await RpcRegistry.start({ port: 0 });
  registry.register("Arith", "tcp://a:1", 60_000);
  registry.register("Arith", "tcp://b:1", 100);
  const { revision, endpoints } = registry.endpoints("Arith");
  assertEquals(endpoints.map(({ url }) => url), ["tcp://a:1", "tcp://b:1"]);
  const changed = await registry.changes("Arith", revision, never);
  assertEquals(changed.endpoints, [{ url: "tcp://a:1" }]);
});

ifAllowed.test("registerEndpoint() renews the lease until it is closed", async () => {
  await using registry = await RpcRegistry.start({ port: 0 });
  let renewals = 0;
  const counting = serve({ port: 0 }, (request) => {
    if (request.method === "PUT") renewals++;
    return registry.fetch(request);
  });
  const url = `http://127.0.0.1:${counting.addr.port}`;
  const lease = await registerEndpoint(url, "Arith", "tcp://a:1", { ttlMs: 100 });
  while (renewals < 4) await sleep(5);
  await lease.close();
  assertEquals(registry.services(), {});
  await counting.close();
});

ifAllowed.test("a resolver watches the registry, and keeps the last list while it is away", async () => {
  const registry = await RpcRegistry.start({ port: 0 });
  const { port } = new URL(registry.url);
  const endpoint = {
    url: "tcp://a:1",
    weight: 2,
    zone: "x",
    version: "1.2",
    metadata: { os: "linux" },
  };
  const lease = await registerEndpoint(registry.url, ["Arith", "Text"], endpoint, {
    ttlMs: 600_000,
  });
  const resolver = registryResolver(registry.url, "Arith", { restartGraceMs: 500 });
  assertEquals(await resolver.resolve(never), [endpoint]);
  const stop = new AbortController();
  const changes = resolver.watch!(stop.signal)[Symbol.asyncIterator]();
  assertEquals((await changes.next()).value, [endpoint]);
  const next = changes.next();
  registry.register("Arith", "tcp://b:1");
  assertEquals((await next).value.length, 2);
  const later = changes.next();
  await registry.close();
  await assertRejects(() => resolver.resolve(never), RpcError, "can't be reached");
  // A registry that starts anew knows nothing until the servers renew: they stay for a while.
  await using again = await RpcRegistry.start({ port: Number(port) });
  again.register("Arith", "tcp://c:1");
  assertEquals((await later).value, [{ url: "tcp://c:1" }, endpoint, { url: "tcp://b:1" }]);
  assertEquals((await changes.next()).value, [{ url: "tcp://c:1" }]);
  stop.abort();
  await changes.return?.();
  await lease.close();
});

ifAllowed.test("clients find servers through the registry and follow their coming and going", async () => {
  await using registry = await RpcRegistry.start({ port: 0 });
  const start = async (label: string) => {
    const server = await RpcServer.start({ services: { Place: { name: () => label } } });
    const lease = await registerEndpoint(registry.url, "Place", server.url);
    return { server, lease };
  };
  const a = await start("a");
  const resolver = registryResolver(registry.url, "Place");
  await using client = await BalancedClient.connect(resolver, {
    retryBudget: { minPerSecond: 100 },
  });
  assertEquals(await client.call("Place.name"), "a");
  const b = await start("b");
  while (client.endpoints.length < 2) await sleep(5);
  await a.lease.close();
  while (client.endpoints.length > 1) await sleep(5);
  await a.server.close();
  assertEquals(await client.call("Place.name"), "b");
  await b.lease.close();
  await b.server.close();
});

ifAllowed.test("the registry sends changes as events", async () => {
  await using registry = await RpcRegistry.start({ port: 0 });
  const response = await fetch(`${registry.url}/services/Arith`, {
    headers: { accept: "text/event-stream" },
  });
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  const first = (await reader.read()).value!;
  assertEquals(first.includes('"endpoints":[]'), true, first);
  registry.register("Arith", "tcp://a:1");
  const second = (await reader.read()).value!;
  assertEquals(second.includes('"endpoints":[{"url":"tcp://a:1"}]'), true, second);
  await reader.cancel();
});

ifAllowed.test("the registry refuses what is malformed, too much, without the token, or from a web page", async () => {
  await using registry = await RpcRegistry.start({
    port: 0,
    password: "secret",
    limits: { endpoints: 1, endpointBytes: 500 },
  });
  const ask = async (init: RequestInit & { path?: string; body?: string } = {}) => {
    const headers = new Headers(init.headers);
    if (!headers.has("authorization")) headers.set("authorization", "Bearer secret");
    const url = `${registry.url}/services/${init.path ?? "Arith"}`;
    const response = await fetch(url, { method: "PUT", ...init, headers });
    await response.body?.cancel();
    return response.status;
  };
  const body = '{"url": "tcp://a:1"}';
  assertEquals(await ask({ body, headers: { authorization: "Bearer no" } }), 401);
  assertEquals(await ask({ body, headers: { origin: "http://evil.example" } }), 403);
  assertEquals(await ask({ body: "{" }), 400);
  assertEquals(await ask({ body: "{}" }), 400);
  assertEquals(await ask({ body: "null" }), 400);
  assertEquals(await ask({ body: '{"url": "tcp://a:1", "weight": -1}' }), 400);
  assertEquals(await ask({ body: '{"url": "tcp://a:1", "ttlMs": "soon"}' }), 400);
  assertEquals(await ask({ body: `{"url": "${"x".repeat(600)}"}` }), 413);
  assertEquals(await ask({ body, path: "a%20b" }), 400);
  assertEquals(await ask({ body }), 200);
  assertEquals(await ask({ body }), 200);
  assertEquals(await ask({ body: '{"url": "tcp://b:1"}' }), 507);
  assertEquals(await ask({ method: "GET", path: "Arith?after=x" }), 400);
  assertEquals(await ask({ method: "DELETE", path: "Arith?url=tcp://b:1" }), 404);
  assertEquals(await ask({ method: "DELETE", path: "Arith?url=tcp://a:1" }), 204);
  assertEquals(registry.services(), {});
  const rebound = await Deno.connect({ port: Number(new URL(registry.url).port) });
  await rebound.write(
    new TextEncoder().encode("GET /services HTTP/1.1\r\nHost: evil.example\r\n\r\n"),
  );
  const buffer = new Uint8Array(100);
  await rebound.read(buffer);
  assertEquals(new TextDecoder().decode(buffer).slice(9, 12), "421");
  rebound.close();
  const refused = await assertRejects(
    () => registerEndpoint(registry.url, "A", "tcp://a:1"),
    RpcError,
  );
  assertEquals(refused.message.includes("responds 401"), true);
  assertThrows(() => new RpcRegistry({ password: "" }), TypeError);
  assertThrows(() => new RpcRegistry({ limits: { endpoints: 0 } }), RangeError);
});

Deno.test("`RpcRegistry.fetch` answers other paths, methods and credentials", async () => {
  await using registry = new RpcRegistry({ password: "secret" });
  const challenge = 'Bearer realm="Restricted"';
  const cases = [
    ["GET", "/nowhere", "", 401, challenge],
    ["GET", "/services", "Basic c2VjcmV0", 401, challenge],
    ["GET", "/services", "Bearer", 400, `${challenge}, error="invalid_request"`],
    ["GET", "/services", "Bearer no", 401, `${challenge}, error="invalid_token"`],
    ["GET", "/services", "bearer secret", 200, null],
    ["HEAD", "/services/a%24b", "Bearer secret", 200, null],
    ["GET", "/services/%zz", "Bearer secret", 400, null],
    ["GET", "/services/", "Bearer secret", 404, null],
    ["GET", "/services/A/b", "Bearer secret", 404, null],
    ["POST", "/services", "Bearer secret", 405, "GET, HEAD, OPTIONS"],
    ["OPTIONS", "/services/A", "Bearer secret", 204, "GET, HEAD, PUT, DELETE, OPTIONS"],
  ] as const;
  for (const [method, path, authorization, ...expected] of cases) {
    const request = new Request(`http://127.0.0.1${path}`, { method, headers: { authorization } });
    const { status, headers } = await registry.fetch(request);
    const field = headers.get("www-authenticate") ?? headers.get("allow");
    assertEquals([status, field], expected, `${method} ${path} with "${authorization}"`);
  }
});

Deno.test("`RpcRegistry.fetch` limits a body of unknown length, also after unpacking it", async () => {
  await using registry = new RpcRegistry({ limits: { endpointBytes: 100 } });
  const put = async (body: ReadableStream, encoding: string) => {
    const init = { method: "PUT", body, headers: { "content-encoding": encoding }, duplex: "half" };
    return (await registry.fetch(new Request("http://127.0.0.1/services/A", init))).status;
  };
  const plain = (length: number) => new Response('{"url":"tcp://a:1"}'.padEnd(length)).body!;
  const packed = (length: number) => plain(length).pipeThrough(new CompressionStream("gzip"));

  assertEquals([await put(plain(100), "identity"), await put(plain(101), "identity")], [200, 413]);
  assertEquals([await put(packed(100), "gzip"), await put(packed(101), "gzip")], [200, 413]);
  assertEquals(await put(plain(100), "gzip"), 400);
});

ifAllowed.test("a mounted registry finds the sender's address, and its events end with the server", async () => {
  await using registry = new RpcRegistry();
  await using wrapped = serve({ port: 0 }, (request) => registry.fetch(request));
  await using _lease = await registerEndpoint(wrapped.url, "A", "tcp://0.0.0.0:1");
  assertEquals(registry.services(), { A: [{ url: "tcp://127.0.0.1:1" }] });

  const server = serve({ port: 0 }, registry.fetch);
  const headers = { accept: "text/event-stream" };
  const events = (await fetch(`${server.url}/services/B`, { headers })).text();
  await server.close();
  assertEquals(await events, 'event: endpoints\nid: 0\ndata: {"revision":0,"endpoints":[]}\n\n');
});

ifAllowed.test("fileResolver() reads lists and JSON, and follows changes", async () => {
  const path = await Deno.makeTempFile();
  const resolver = fileResolver(path, { pollMs: 10 });
  await Deno.writeTextFile(path, "\uFEFF# ours\r\ntcp://a:1 # first\r\n\r\ntcp://b:1\r\n");
  assertEquals(await resolver.resolve(never), [{ url: "tcp://a:1" }, { url: "tcp://b:1" }]);
  const stop = new AbortController();
  const changes = resolver.watch!(stop.signal)[Symbol.asyncIterator]();
  assertEquals((await changes.next()).value.length, 2);
  await Deno.writeTextFile(path, '["tcp://c:1", { "url": "tcp://d:1", "weight": 3 }]');
  await Deno.utime(path, 1, 1);
  assertEquals((await changes.next()).value, [{ url: "tcp://c:1" }, {
    url: "tcp://d:1",
    weight: 3,
  }]);
  await Deno.writeTextFile(path, "tcp://e:1");
  await Deno.utime(path, 1, 1);
  assertEquals((await changes.next()).value, [{ url: "tcp://e:1" }]);
  stop.abort();
  await changes.next();
  await Deno.remove(path);
});

ifAllowed.test("the registry takes a password with punctuation", async () => {
  const password = "p@ss word!";
  await using registry = await RpcRegistry.start({ port: 0, password });
  await using _lease = await registerEndpoint(registry.url, "A", "tcp://a:1", { token: password });
  assertEquals(registry.services(), { A: [{ url: "tcp://a:1" }] });
});
