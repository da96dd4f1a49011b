import { gzipSync } from "node:zlib";
import { assert, assertEquals, assertRejects } from "@std/assert";
import { equals } from "@std/bytes";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { App } from "../app.ts";
import { streamPair } from "../../_internal/net/byte_stream.ts";
import type { Handler } from "../internal.ts";
import { serve, serveConnection } from "../server/mod.ts";
import { type Dialer, HttpClientError } from "../http_client/internal.ts";
import { ReverseProxy, type ReverseProxyOptions } from "./proxy.ts";
import { startRig, startServer } from "./_test_rig.ts";
import type { FinishedSpan } from "../../_internal/trace/span.ts";
import { Tracer } from "../../_internal/trace/tracer.ts";
import { trace } from "../telemetry/mod.ts";
import { connectWebSocket } from "../websocket/mod.ts";

const encode = (text: string) => new TextEncoder().encode(text);
const mirror: Handler = async (request) => {
  const { method, url, headers } = request;
  const target = url.replace(/^.*?\/\/[^/]*/, "");
  return Response.json({
    method,
    target,
    body: await request.text(),
    ...Object.fromEntries(headers),
  });
};
const untilAborted = ({ signal }: Request) =>
  new Promise<Response>((resolve) => signal.onabort = () => resolve(new Response()));

/** Upstreams in this process, by the last number of their address. A missing one refuses. */
function dialerOf(servers: Record<string, Handler | "hangs up">): Dialer {
  return ({ address }) => {
    const handler = servers[address.split(".")[3]!];
    if (handler === undefined) throw new Error("refused");
    const [near, far] = streamPair();
    if (handler === "hangs up") far.read(new Uint8Array(1)).then(() => far.close());
    else serveConnection(far, {}, handler);
    return near;
  };
}
const TWO = ["192.0.2.1", "192.0.2.2"];

for (
  const [http2, scheme] of [[false, "http"], [false, "h2c"], [true, "http"], [true, "h2c"]] as const
) {
  const way = `from ${http2 ? "h2c" : "http"} to ${scheme}`;
  const rigFor = ({ url }: { url: string }, options: ReverseProxyOptions = {}) =>
    startRig({ upstreams: [url.replace("http", scheme)], ...options }, http2);

  ifAllowed.test(`\`ReverseProxy\` streams both ways, with trailers, ${way}`, async () => {
    await using origin = startServer((request, info) => {
      info.sendTrailers!(() => info.trailers!);
      return new Response(request.body);
    });
    await using rig = await rigFor(origin);
    const { readable: body, writable } = new TransformStream<Uint8Array>();
    const trailers = () => ({ "sum": "7", "x-forwarded-for": "forged" });
    const response = await rig.request("/", { method: "POST", body, trailers });
    const writer = writable.getWriter();
    for (const piece of ["a", "b"]) {
      await writer.write(encode(piece));
      assertEquals(await response.read(), encode(piece));
    }
    assertEquals(rig.upstreams()[0]!.active, 1);
    await writer.close();
    assertEquals([await response.read(), ...response.trailers], [null, ["sum", "7"]]);
    const large = "0123456789".repeat(200_000);
    assert(await rig.text("/", { method: "PUT", body: large }) === large);
    await until(() => rig.upstreams()[0]!.active === 0);
  });

  ifAllowed.test(`\`ReverseProxy\` leaves messages as they are, one for one, ${way}`, async () => {
    const packed = new Uint8Array(gzipSync("text"));
    const headers = [["content-encoding", "gzip"], ["set-cookie", "a=1"], ["set-cookie", "b=2"]];
    await using origin = startServer((request, info) =>
      request.url.endsWith("/gzip") ? new Response(packed, { headers }) : mirror(request, info)
    );
    await using rig = await rigFor(origin);
    const response = await rig.request("/gzip");
    assertEquals([await response.bytes(), response.headers.getSetCookie()], [packed, [
      "a=1",
      "b=2",
    ]]);
    const head = await rig.request("/gzip", { method: "HEAD" });
    assertEquals([head.headers.get("content-length"), await head.text()], [`${packed.length}`, ""]);
    const body = "0\r\n\r\nGET /second HTTP/1.1\r\nHost: a\r\n\r\n";
    for (const method of ["GET", "POST"]) {
      assertEquals(JSON.parse(await rig.text("/", { method, body })).body, body);
    }
    assertEquals(
      JSON.parse(await rig.text("/", { method: "DELETE" }))["transfer-encoding"],
      undefined,
    );
    assertEquals([origin.stats().requests, rig.proxy.stats().requests], [5, 5]);
  });

  ifAllowed.test(`\`ReverseProxy\` tunnels a WebSocket, also across a reload, ${way}`, async () => {
    const app = new App().ws("/", (socket) => socket.readable.pipeTo(socket.writable), {
      compression: true,
    });
    await using origin = startServer(app);
    await using rig = await rigFor(origin);
    await assertRejects(() => connectWebSocket(`${rig.server.url}/none`, { http2 }), Error, "404");
    const socket = await connectWebSocket(rig.server.url, { http2 });
    await rig.proxy.reload({ upstreams: [origin.url.replace("http", scheme)], retries: 0 });
    socket.send("hello".repeat(1_000));
    assertEquals([await socket.receive(), rig.upstreams()[0]!.active], ["hello".repeat(1_000), 1]);
    assertEquals((await socket.close()).wasClean, true);
    await until(() => rig.upstreams()[0]!.active === 0);
  });

  ifAllowed.test(`\`ReverseProxy\` cancels the upstream when the client leaves, ${way}`, async () => {
    await using origin = startServer(untilAborted);
    await using rig = await rigFor(origin);
    const leave = new AbortController();
    const failing = assertRejects(() => rig.request("/", { signal: leave.signal }));
    await until(() => origin.stats().active === 1);
    leave.abort();
    await failing;
    await until(() => origin.stats().active === 0);
    assertEquals([rig.upstreams()[0]!.failures, rig.upstreams()[0]!.active], [0, 0]);
  });

  ifAllowed.test(`\`ReverseProxy\` times out heads, and breaks off bodies that stall, ${way}`, async () => {
    await using origin = startServer((request) => {
      if (request.method === "POST") return untilAborted(request);
      return new Response(new ReadableStream({ start: (body) => body.enqueue(encode("a")) }));
    });
    await using hasty = await rigFor(origin, { limits: { headTimeoutMs: 1 } });
    assertEquals(await hasty.text("/", { method: "POST" }), "Gateway Timeout");
    await using rig = await rigFor(origin, { limits: { bodyTimeoutMs: 1 } });
    await assertRejects(() => rig.text(), HttpClientError);
    assertEquals(rig.upstreams()[0]!.failures, 1);
  });
}

ifAllowed.test("`ReverseProxy` strips the connection's fields, and believes only trusted proxies", async () => {
  await using origin = startServer(mirror);
  await using proxy = await ReverseProxy.start({
    upstreams: [origin.url],
    trustedProxies: ["192.0.2.1"],
  });
  const headers = {
    "connection": "x-hop, x-forwarded-for, upgrade",
    "upgrade": "h2c",
    "x-hop": "1",
    "proxy-authorization": "a",
    "x-forwarded-for": "203.0.113.1, 203.0.113.2",
    "x-forwarded-proto": "https",
    "x_forwarded_for": "203.0.113.3",
    "x-real-ip": "203.0.113.4",
  };
  const from = async (hostname: string) => {
    const info = {
      remoteAddr: { transport: "tcp", hostname, port: 1 },
      upgrade: () => new Response(),
    } as const;
    return await (await proxy.fetch(new Request("http://a.test/", { headers }), info)).json();
  };
  assertEquals(await from("2001:db8::1"), {
    "method": "GET",
    "target": "/",
    "body": "",
    "host": "a.test",
    "via": "1.1 groundwork",
    "forwarded": 'for="[2001:db8::1]";host="a.test";proto=http',
    "x-forwarded-for": "2001:db8::1",
    "x-forwarded-host": "a.test",
    "x-forwarded-proto": "http",
  });
  const told = await from("192.0.2.1");
  assertEquals([told["x-forwarded-for"], told["x-forwarded-proto"]], [
    "203.0.113.2, 192.0.2.1",
    "https",
  ]);
});

ifAllowed.test("`ReverseProxy` routes by host and path, and rewrites both ways", async () => {
  await using origin = startServer(({ url, headers }) => {
    const { pathname, search, origin } = new URL(url);
    return new Response(`${headers.get("route")} ${pathname}${search}`, {
      headers: { location: `${origin}/v1/next` },
    });
  });
  const routes = [
    { path: "/api", rewrite: "/v1", preserveHost: false },
    { path: "/api/old/", rewrite: "/" },
    { host: "*.a.test" },
    { host: "b.a.test", rewrite: (path: string) => path.toUpperCase() },
  ].map((route, index) => ({
    ...route,
    upstreams: [origin.url],
    requestHeaders: { route: `${index}` },
  }));
  await using rig = await startRig({ routes });
  const cases = [
    ["a.test", "/api/users?q=1", "0 /v1/users?q=1"],
    ["a.test", "//%61pi", "0 /v1"],
    ["a.test", "/api/old", "1 /"],
    ["a.test", "/apis", "Not Found"],
    ["a.test", "/api/..%2fsecret", "Ambiguous path"],
    ["a.test", "/api/%%32e", "Malformed path"],
    ["c.a.test", "/api", "2 /api"],
    ["B.a.test.:80", "/x", "3 /X"],
  ] as const;
  for (const [host, path, text] of cases) {
    assertEquals(await rig.text(path, { headers: { host } }), text);
  }
  using moved = await rig.request("/api");
  assertEquals(moved.headers.get("location"), "/api/next");
});

ifAllowed.test("`ReverseProxy` retries only what was not sent, or can be repeated", async () => {
  const busy = () => new Response("busy", { status: 503 });
  const stream = () => ReadableStream.from([encode("body")]);
  const cases = [
    [undefined, "POST", stream(), "body"],
    ["hangs up", "PUT", "body", "body"],
    ["hangs up", "PUT", stream(), "Bad Gateway"],
    ["hangs up", "POST", "body", "Bad Gateway"],
    [busy, "PUT", "body", "body"],
    [busy, "POST", "body", "busy"],
  ] as const;
  for (const [first, method, body, expected] of cases) {
    const dial = dialerOf({ 1: first!, 2: ({ body }) => new Response(body) });
    await using rig = await startRig({ upstreams: TWO, dial, failureStatuses: [503] });
    assertEquals(await rig.text("/", { method, body }), expected);
    assertEquals(rig.upstreams()[1]!.requests, expected === "body" ? 1 : 0);
  }
});

ifAllowed.test("`ReverseProxy` ejects an upstream that fails, and remembers that across a reload", async () => {
  const circuitBreaker = { failures: 2, openMs: 1e9, failFast: true };
  await using rig = await startRig({
    upstreams: TWO,
    circuitBreaker,
    dial: dialerOf({ 2: () => new Response("2") }),
  });
  for (let count = 0; count < 10; count++) assertEquals(await rig.text(), "2");
  assertEquals(rig.upstreams().map(({ state, requests }) => [state, requests]), [["ejected", 2], [
    "up",
    10,
  ]]);
  await rig.proxy.reload({ upstreams: [TWO[0]!], circuitBreaker });
  assertEquals(await rig.text(), "Service Unavailable");
});

ifAllowed.test("`ReverseProxy` follows health checks, to a backup and back", async () => {
  let status = 200;
  const messages: string[] = [];
  await using rig = await startRig({
    upstreams: [TWO[0]!, { url: TWO[1]!, backup: true }],
    dial: dialerOf({ 1: () => new Response("main", { status }), 2: () => new Response("backup") }),
    healthCheck: { path: "/health", intervalMs: 1 },
    log: ({ message }) => messages.push(message),
  });
  for (const [next, state, text] of [[500, "down", "backup"], [200, "up", "main"]] as const) {
    status = next;
    await until(() => rig.upstreams()[0]!.state === state);
    assertEquals([await rig.text(), await rig.text()], [text, text]);
  }
  assertEquals(messages, ["upstream is down", "upstream is up"]);
});

const numbered = dialerOf({ 1: () => new Response("1"), 2: () => new Response("2") });

ifAllowed.test("`ReverseProxy` follows a name to its new addresses, and outlives the resolver", async () => {
  let addresses = TWO;
  let warnings = 0;
  await using rig = await startRig({
    upstreams: ["app.test:80"],
    resolve: () => addresses,
    resolveIntervalMs: 1,
    dial: numbered,
    log: () => warnings++,
  });
  assertEquals([await rig.text(), await rig.text()], ["1", "2"]);
  addresses = [TWO[1]!];
  await until(() => rig.upstreams().length === 1);
  addresses = [];
  await until(() => warnings > 0);
  assertEquals([await rig.text(), await rig.text()], ["2", "2"]);
});

ifAllowed.test("`ReverseProxy` keeps a client with one upstream, by cookie or by key", async () => {
  await using rig = await startRig({ upstreams: TWO, dial: numbered, balance: "sticky" });
  using first = await rig.request();
  const headers = { cookie: first.headers.get("set-cookie")!.split(";")[0]!, user: "ada" };
  const twice = async () =>
    new Set([await rig.text("/?u=1", { headers }), await rig.text("/?u=1", { headers })]);
  assertEquals(await twice(), new Set("1"));
  for (
    const hashKey of [
      "address",
      "path",
      "header:User",
      "cookie:upstream",
      "query:u",
      "query:none",
    ] as const
  ) {
    await rig.proxy.reload({ upstreams: TWO, balance: "consistent-hash", hashKey });
    assertEquals((await twice()).size, hashKey === "query:none" ? 2 : 1, hashKey);
  }
});

ifAllowed.test("`ReverseProxy` reaches a Unix socket (not on Windows)", {
  ignore: Deno.build.os === "windows",
}, async () => {
  await using cleanup = new AsyncDisposableStack();
  const folder = cleanup.adopt(
    await Deno.makeTempDir(),
    (path) => Deno.remove(path, { recursive: true }),
  );
  cleanup.use(serve({ path: `${folder}/s` }, () => new Response("local")));
  assertEquals(
    await cleanup.use(await startRig({ upstreams: [`unix:${folder}/s`] })).text(),
    "local",
  );
});

ifAllowed.test("`ReverseProxy` continues the trace of the App that it is mounted in", async () => {
  const spans: FinishedSpan[] = [];
  await using origin = startServer(mirror);
  await using proxy = await ReverseProxy.start({ upstreams: [origin.url] });
  const tracer = new Tracer({ exporter: { export: (span) => spans.push(span) } });
  const seen = await (await new App().use(trace(tracer)).mount("/api", proxy).request("/api/a"))
    .json();
  assertEquals([seen.target, spans[0]!.parentSpanId], ["/a", spans[1]!.spanId]);
  assertEquals(seen.traceparent.split("-").slice(1, 3), [spans[0]!.traceId, spans[0]!.spanId]);
});

ifAllowed.test("`ReverseProxy.reload()` names a wrong option, and changes nothing then", async () => {
  await using rig = await startRig({ upstreams: TWO, dial: numbered });
  const cases = {
    "upstreams must": { upstreams: [] },
    "an upstream must": { upstreams: ["9001"] },
    "without a path": { upstreams: ["http://a.test/api"] },
    "least-connections": { balance: "fastest" },
    '"hosts"': { routes: [{ hosts: "a" }] },
    "a prefix": { routes: [{ path: "/api/*" }] },
    "distinct": { routes: [{ path: "/" }, { path: "/" }] },
    "content-length": { requestHeaders: { "Content-Length": "1" } },
    "maxBytes": { cache: { maxBytes: NaN } },
  };
  for (const [message, wrong] of Object.entries(cases)) {
    await assertRejects(
      () => rig.proxy.reload({ upstreams: TWO, ...wrong as object }),
      Error,
      message,
    );
  }
  assertEquals(await rig.text(), "1");
});

ifAllowed.test("`ReverseProxy` runs on `Deno.serve`, and middleware changes fields both ways", async () => {
  await using origin = startServer(({ headers }) =>
    new Response(headers.get("user"), { headers: { a: "1", b: "2" } })
  );
  await using proxy = await ReverseProxy.start({ upstreams: [origin.url] });
  await using plain = Deno.serve({ port: 0, hostname: "127.0.0.1", onListen() {} }, proxy.fetch);
  await using changing = startServer(async (request, info) => {
    request.headers.set("user", "checked");
    const response = await proxy.fetch(request, info);
    response.headers.set("B", "3");
    return response;
  });
  for (
    const [{ addr }, ...expected] of [[plain, "claimed", "1", "2"], [
      changing,
      "checked",
      "1",
      "3",
    ]] as const
  ) {
    const response = await fetch(`http://127.0.0.1:${addr.port}`, { headers: { user: "claimed" } });
    assertEquals(
      [await response.text(), response.headers.get("a"), response.headers.get("b")],
      expected,
    );
  }
});

ifAllowed.test("`onActive` counts at an upstream that a reload has removed, and retries go to the new ones", async () => {
  const changes: string[] = [];
  const dial = dialerOf({
    1: "hangs up",
    2: () => new Response("old"),
    3: () => new Response("new"),
  });
  let reloaded: Promise<void> | undefined;
  await using rig = await startRig({
    upstreams: ["10.0.0.1:80", "10.0.0.2:80"],
    onActive: (upstream, change) => changes.push(`${upstream} ${change}`),
    async dial(target) {
      await (reloaded ??= rig.proxy.reload({ upstreams: ["10.0.0.3:80"] }));
      return dial(target);
    },
  });
  assertEquals(await rig.text(), "new");
  assertEquals(changes, ["10.0.0.1:80 1", "10.0.0.1:80 -1", "10.0.0.3:80 1", "10.0.0.3:80 -1"]);
});

for (const cache of [false, true]) {
  ifAllowed.test(`\`ReverseProxy\` keeps long bodies apart on shared connections${cache ? ", and in its cache" : ""}`, async () => {
    const bodyOf = (n: number) => new Uint8Array(70_000 + 9_001 * n).map((_, i) => (i + n) % 251);
    const ports = new Set<number>();
    await using origin = startServer((request, { remoteAddr }) => {
      ports.add((remoteAddr as Deno.NetAddr).port);
      const body = bodyOf(Number(request.url.split("/").pop()));
      return new Response(body, { headers: { "cache-control": "max-age=1000" } });
    });
    await using rig = await startRig({
      routes: [{ upstreams: [origin.url], limits: { maxConnections: 2 } }],
      ...cache && { cache: {} },
    });
    await Promise.all(Array.from({ length: 8 }, async (_, client) => {
      for (const n of [client, client + 8, client]) {
        const body = await (await rig.request(`/${n}`)).bytes();
        assert(equals(body, bodyOf(n)), `the body of /${n}`);
      }
    }));
    assert(ports.size <= 2, `${ports.size} connections`);
  });
}

for (const cache of [false, true]) {
  ifAllowed.test(`\`ReverseProxy\` gives each response its own bytes, with cache: ${cache}`, async () => {
    const bytes = new Uint8Array([0, 255, 128]);
    const headers = { "cache-control": "max-age=600" };
    await using upstream = startServer(() => new Response(bytes, { headers }));
    await using proxy = await ReverseProxy.start({ upstreams: [upstream.url], cache });
    const ask = () => proxy.fetch(new Request(upstream.url), { remoteAddr: upstream.addr });
    const readers = [
      (response: Response) => response.bytes(),
      (response: Response) => response.clone().bytes(),
      async (response: Response) => (await response.body!.getReader().read()).value!,
    ];

    for (const read of readers) {
      const response = await ask();
      assertEquals(response.headers.get("content-type"), null);
      const received = await read(response);
      assertEquals(received, bytes);
      received.fill(1);
    }

    await using server = Deno.serve({ port: 0, hostname: "127.0.0.1", onListen() {} }, ask);
    assertEquals(await (await fetch(`http://127.0.0.1:${server.addr.port}`)).bytes(), bytes);
  });
}
