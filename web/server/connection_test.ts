/** Where connections come from and go to: streams of other kinds, other protocols, shutdown, proxies. */
import { assert, assertEquals, assertMatch, assertStringIncludes, assertThrows } from "@std/assert";
import { delay } from "@std/async";
import { join } from "@std/path";
import { gzipSync } from "node:zlib";
import net from "node:net";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { App } from "../app.ts";
import { type ByteStream, fromNodeSocket, streamPair } from "../../_internal/net/byte_stream.ts";
import type { Handler, ProtocolHandler, UpgradedConnection } from "../handler.ts";
import { ListenError, serve, serveConnection } from "./http1.ts";
import type { LogEntry } from "../../_internal/log.ts";

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8");
const ASK = "GET / HTTP/1.1\r\nHost: a.test\r\n\r\n";
const LAST = "GET / HTTP/1.1\r\nHost: a.test\r\nConnection: close\r\n\r\n";

async function readAll(stream: Pick<ByteStream, "read">): Promise<string> {
  const buffer = new Uint8Array(4_096);
  let text = "";
  for (let count = await stream.read(buffer); count !== null; count = await stream.read(buffer)) {
    text += decoder.decode(buffer.subarray(0, count));
  }
  return text;
}

async function readUntil(stream: Pick<ByteStream, "read">, mark: string): Promise<string> {
  const buffer = new Uint8Array(4_096);
  let text = "";
  while (!text.includes(mark)) {
    const count = await stream.read(buffer);
    assert(count !== null, `The end came before ${mark}: ${text}`);
    text += decoder.decode(buffer.subarray(0, count));
  }
  return text;
}

async function connect(port: number): Promise<Deno.TcpConn> {
  return await Deno.connect({ hostname: "127.0.0.1", port });
}

async function echo(connection: UpgradedConnection): Promise<void> {
  const buffer = new Uint8Array(100);
  for (let count = await connection.read(buffer); count; count = await connection.read(buffer)) {
    await connection.write(buffer.subarray(0, count));
  }
}

Deno.test("`serveConnection()` serves a pair in this process, with large bodies both ways", async () => {
  const [client, server] = streamPair();
  const served = serveConnection(server, {}, (request) => new Response(request.body));
  const body = "0123456789".repeat(30_000);
  const head =
    `POST / HTTP/1.1\r\nHost: a.test\r\nConnection: close\r\nContent-Length: ${body.length}`;
  const writing = client.write(encoder.encode(`${head}\r\n\r\n${body}`));
  const text = await readAll(client);
  await writing;
  assertEquals(text.replace(/\r\n[\da-f]+\r\n/g, "").split("0\r\n\r\n")[0]!.includes(body), true);
  client.close();
  await served;
});

Deno.test("A body that arrives just as the handler starts to wait for it is not overlooked", async () => {
  const [client, server] = streamPair();
  const microtasks = async (count: number) => {
    while (count-- > 0) await undefined;
  };
  let sendBody = () => {};
  const served = serveConnection(server, { limits: { bodyTimeoutMs: 2_000 } }, async (request) => {
    const lead = Number(request.headers.get("lead"));
    void microtasks(-lead).then(sendBody);
    await microtasks(lead);
    return new Response(`<${await request.text()}>\n`);
  });
  // The first round meets each gap between microtasks; in the others the connection also yields.
  for (let round = 0; round < 4; round++) {
    for (let lead = -16; lead <= 16; lead++) {
      sendBody = () => void client.write(encoder.encode("body"));
      const head = `POST / HTTP/1.1\r\nHost: a.test\r\nLead: ${lead}\r\nContent-Length: 4\r\n\r\n`;
      await client.write(encoder.encode(head));
      assertStringIncludes(await readUntil(client, "\r\n\r\n"), "<body>", `lead ${lead}`);
    }
    await delay(5);
  }
  client.close();
  await served;
});

Deno.test("`serveConnection()` ends with its client, and when its signal aborts", async () => {
  for (const leave of ["client", "signal"]) {
    const [client, server] = streamPair();
    const controller = new AbortController();
    const options = { signal: controller.signal };
    const served = serveConnection(server, options, { fetch: () => new Response("ok") });
    await client.write(encoder.encode(ASK));
    assertStringIncludes(await readUntil(client, "ok"), "200 OK");
    if (leave === "client") client.close();
    else controller.abort();
    await served;
    client.close();
  }
});

ifAllowed.test("`fromNodeSocket()` makes a connection of a socket of `node:net`", async () => {
  const ended: Promise<void>[] = [];
  const server = net.createServer({ allowHalfOpen: true }, (socket) => {
    const stream = fromNodeSocket(socket);
    ended.push(serveConnection(stream, {}, async (request, info) => {
      return Response.json([await request.text(), (info.remoteAddr as Deno.NetAddr).hostname]);
    }));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as net.AddressInfo;
  const response = await fetch(`http://127.0.0.1:${port}/`, {
    method: "POST",
    body: "x".repeat(100_000),
    headers: { connection: "close" },
  });
  assertEquals(await response.json(), ["x".repeat(100_000), "127.0.0.1"]);
  await Promise.all(ended);
  await new Promise((resolve) => server.close(resolve));
});

ifAllowed.test("A connection that begins as HTTP/2 goes to `http2` with all its bytes", async () => {
  const preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
  const http2: ProtocolHandler = async (stream, host) => {
    const text = await readUntil(stream, "frames");
    const response = await host.handler(new Request("http://a.test/"), stream);
    await stream.write(encoder.encode(`${text.length} ${await response.text()}`));
  };
  await using server = serve({ port: 0, http2 }, () => new Response("app"));
  for (const cut of [preface.length, 1, 14, preface.length + 3]) {
    using client = await connect(server.addr.port);
    const bytes = encoder.encode(`${preface}frames`);
    await client.write(bytes.subarray(0, cut));
    await delay(2);
    await client.write(bytes.subarray(cut));
    assertEquals(await readAll(client), `${bytes.length} app`);
  }
  // The same letters begin ordinary methods.
  using client = await connect(server.addr.port);
  await client.write(encoder.encode(LAST.replace("GET", "PATCH")));
  assertStringIncludes(await readAll(client), "app");
  // What is neither protocol's gets no answer, which a client of HTTP/2 could not read.
  using odd = await connect(server.addr.port);
  await odd.write(encoder.encode("INVALID CONNECTION PREFACE\r\n\r\n"));
  assertEquals(await readAll(odd), "");
  // Without the hook the version is refused.
  await using plain = serve({ port: 0 }, () => new Response("app"));
  using other = await connect(plain.addr.port);
  await other.write(encoder.encode(preface));
  assertStringIncludes(await readAll(other), " 505 ");
});

ifAllowed.test("A bad first request gets its status from a server with `http2` too", async () => {
  const http2: ProtocolHandler = () => Promise.resolve();
  await using server = serve({ port: 0, http2 }, () => new Response("app"));
  for (const [target, status] of [[`/${"a".repeat(9_000)}`, 414], ["/a b", 400]]) {
    using client = await connect(server.addr.port);
    await client.write(encoder.encode(`GET ${target} HTTP/1.1\r\nHost: a.test\r\n\r\n`));
    assertStringIncludes(await readAll(client), `HTTP/1.1 ${status} `);
  }
});

ifAllowed.test("A request with `Upgrade: h2c` goes to `http2` after 101", async () => {
  const http2: ProtocolHandler = async (stream, _host, first) => {
    const text = await readUntil(stream, "preface");
    const { settings, method, target, host, fields } = first!;
    const told = [settings, method, target, host, fields.length, text];
    await stream.write(encoder.encode(JSON.stringify(told)));
  };
  await using server = serve({ port: 0, http2 }, () => new Response("app"));
  const ask = async (fields: string) => {
    using client = await connect(server.addr.port);
    const head = `GET /a?b HTTP/1.1\r\nHost: a.test\r\n${fields}\r\n`;
    await client.write(encoder.encode(`${head}preface`));
    await client.closeWrite();
    return await readAll(client);
  };
  const upgrade = "Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\n";
  const answer = await ask(`${upgrade}HTTP2-Settings: AAMA\r\n`);
  assertMatch(
    answer,
    /^HTTP\/1\.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n/,
  );
  assertEquals(answer.split("\r\n\r\n")[1], '["AAMA","GET","/a?b","a.test",4,"preface"]');
  // Without settings it is an ordinary request.
  assertStringIncludes(await ask(upgrade), "200 OK");
});

ifAllowed.test("`connect` takes CONNECT requests, and the tunnel begins with the bytes that came early", async () => {
  const seen: string[] = [];
  const connectHandler: Handler = (request, info) => {
    seen.push(`${request.method} ${request.url}`);
    return info.upgrade!({}, echo);
  };
  await using server = serve({ port: 0, connect: connectHandler }, () => new Response("app"));
  using client = await connect(server.addr.port);
  await client.write(
    encoder.encode("CONNECT b.test:443 HTTP/1.1\r\nHost: b.test:443\r\n\r\nearly"),
  );
  assertMatch(await readUntil(client, "early"), /^HTTP\/1\.1 200 Connection Established\r\n/);
  await client.write(encoder.encode("later"));
  assertEquals(await readUntil(client, "later"), "later");
  await client.closeWrite();
  assertEquals(await readAll(client), "");
  using path = await connect(server.addr.port);
  await path.write(encoder.encode("CONNECT /_rpc_ HTTP/1.1\r\nHost: b.test\r\n\r\nx"));
  await readUntil(path, "x");
  assertEquals(seen, ["CONNECT http://b.test:443/", "CONNECT http://b.test/_rpc_"]);
  using bad = await connect(server.addr.port);
  await bad.write(encoder.encode("CONNECT b.test HTTP/1.1\r\nHost: b.test\r\n\r\n"));
  assertStringIncludes(await readAll(bad), " 400 ");
  await using plain = serve({ port: 0 }, () => new Response("app"));
  using refused = await connect(plain.addr.port);
  await refused.write(encoder.encode("CONNECT b.test:443 HTTP/1.1\r\nHost: b.test:443\r\n\r\n"));
  assertStringIncludes(await readAll(refused), " 501 ");
});

ifAllowed.test("A client that ended its sending half gets all of a stream", async () => {
  const app = new App();
  app.get("/", (c) =>
    c.stream(async (writer) => {
      for (const part of ["one", "two", "three"]) {
        await writer.write(part);
        await delay(700);
      }
    }));
  await using server = serve({ port: 0 }, app);
  using client = await connect(server.addr.port);
  await client.write(encoder.encode(ASK));
  await client.closeWrite();
  const body = (await readAll(client)).split("\r\n\r\n").slice(1).join("\r\n\r\n");
  // Sizes may have zeros in front: they ask whether the client still reads.
  assertMatch(body, /^0*3\r\none\r\n0*3\r\ntwo\r\n0*5\r\nthree\r\n0+\r\n/);
});

ifAllowed.test("A finished response does not wait for the next request of a pipeline", async () => {
  const slow = Promise.withResolvers<Response>();
  await using server = serve({ port: 0 }, (request) => {
    return request.url.endsWith("/slow") ? slow.promise : Promise.resolve(new Response("fast"));
  });
  using client = await connect(server.addr.port);
  await client.write(encoder.encode(
    ASK.replace("/", "/fast") + ASK.replace("/", "/fast") + LAST.replace("/", "/slow"),
  ));
  assertEquals((await readUntil(client, "fast")).match(/fast/g)?.length, 2);
  slow.resolve(new Response("slow"));
  assertStringIncludes(await readAll(client), "slow");
});

ifAllowed.test("A stream that fails after its first part has sent it, and is reported once", async () => {
  const errors: unknown[] = [];
  const app = new App({ logError: (error) => errors.push(error) });
  app.get("/", (c) =>
    c.stream(async (writer) => {
      await writer.write("first part");
      throw new Error("broken");
    }));
  const reported: unknown[] = [];
  const onError = (error: unknown): Response => {
    reported.push(error);
    return new Response("");
  };
  await using server = serve({ port: 0, onError }, app);
  using client = await connect(server.addr.port);
  await client.write(encoder.encode(ASK));
  const text = await readAll(client);
  assertStringIncludes(text, "first part");
  assert(!text.endsWith("0\r\n\r\n"), "it must not look complete");
  assertEquals([errors.length, reported.length], [1, 0]);
});

ifAllowed.test("HEAD is answered though the body cannot be cancelled", async () => {
  const handler = () =>
    new Response(new ReadableStream({ cancel: () => Promise.reject(new Error("no")) }));
  await using server = serve({ port: 0 }, handler);
  const response = await fetch(server.url, { method: "HEAD" });
  assertEquals(response.status, 200);
});

ifAllowed.test("A shutdown answers what lies unread, and ends event streams at once", async () => {
  const app = new App();
  app.get("/", (c) => c.text("late"));
  app.get("/events", (c) =>
    c.sse(async (stream) => {
      await stream.send({ data: "hello" });
      await new Promise((resolve) => stream.signal.addEventListener("abort", resolve));
    }));
  const server = serve({ port: 0, shutdownTimeoutMs: 60_000 }, app);
  using idle = await connect(server.addr.port);
  await idle.write(encoder.encode(ASK));
  await readUntil(idle, "late");
  const events = await fetch(`${server.url}/events`);
  // Sent by a proxy in the moment in which the shutdown begins.
  await idle.write(encoder.encode(ASK));
  const finished = server.close();
  const text = await readAll(idle);
  assertStringIncludes(text, "late");
  assertStringIncludes(text, "Connection: close");
  assertEquals(await events.text(), "data: hello\n\n");
  await finished;
});

ifAllowed.test("`trustedProxies` say who the client is, and nobody else does", async () => {
  const handler: Handler = (request, info) =>
    Response.json([(info.remoteAddr as Deno.NetAddr).hostname, info.secure, request.url]);
  const ask = async (trustedProxies: string[], headers: Record<string, string>) => {
    await using server = serve({ port: 0, trustedProxies }, handler);
    const [address, secure, url] = await (await fetch(`${server.url}/p`, { headers })).json();
    return [address, secure, url.replace(`:${server.addr.port}`, "")];
  };
  const headers = {
    "x-forwarded-for": "6.6.6.6, 192.0.2.7, 10.1.2.3",
    "x-forwarded-proto": "https",
    "x-forwarded-host": "shop.example",
  };
  assertEquals(await ask(["loopback", "10.0.0.0/8"], headers), [
    "192.0.2.7",
    true,
    "https://shop.example/p",
  ]);
  assertEquals(await ask(["loopback"], headers), ["10.1.2.3", true, "https://shop.example/p"]);
  assertEquals(await ask(["192.0.2.1"], headers), ["127.0.0.1", false, "http://127.0.0.1/p"]);
  const forwarded = 'for="[2001:db8::1]:80";proto=https;host=a.example, for=10.0.0.1';
  assertEquals(await ask(["loopback", "private"], { forwarded }), [
    "2001:db8::1",
    true,
    "https://a.example/p",
  ]);
  assertEquals((await ask(["loopback"], { "x-forwarded-for": "<script>" }))[0], "127.0.0.1");
  assertThrows(() => serve({ port: 0, trustedProxies: ["proxy.example"] }, handler), TypeError);
  // Other protocols get the same application.
  const http2: ProtocolHandler = async (stream, host) => {
    const response = await host.handler(new Request("http://a.test/p", { headers }), stream);
    await stream.write(encoder.encode(await response.text()));
  };
  await using server = serve({ port: 0, http2, trustedProxies: ["loopback"] }, handler);
  using client = await connect(server.addr.port);
  await client.write(encoder.encode("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"));
  assertEquals(await readAll(client), '["10.1.2.3",true,"https://shop.example/p"]');
});

ifAllowed.test("`return fetch(…)` sends on what a compressing upstream sent", async () => {
  const text = "hello ".repeat(1_000);
  await using upstream = serve({ port: 0 }, () =>
    new Response(new Uint8Array(gzipSync(text)), {
      headers: { "content-encoding": "gzip", "content-type": "text/plain", "x-up": "1" },
    }));
  const app = new App();
  app.use("/changed", async (c, next) => {
    const response = await next();
    c.header("x-seen", "1");
    // Kept from before: nothing that was set may be lost.
    return response;
  });
  app.get("/changed", () => fetch(upstream.url));
  app.get("/plain", () => fetch(upstream.url));
  await using server = serve({ port: 0 }, (request, info) => {
    return request.url.endsWith("/bare") ? fetch(upstream.url) : app.fetch(request, info);
  });
  for (const path of ["/plain", "/changed", "/bare"]) {
    const response = await fetch(server.url + path);
    assertEquals(await response.text(), text, path);
    assertEquals(response.headers.get("content-encoding"), null);
    assertEquals(response.headers.get("x-up"), "1");
    assertEquals(response.headers.get("x-seen"), path === "/changed" ? "1" : null);
  }
  // What was not decoded keeps its coding.
  const headers = { "accept-encoding": "identity" };
  await using raw = serve({ port: 0 }, () => fetch(upstream.url, { headers }));
  using client = await connect(raw.addr.port);
  await client.write(encoder.encode(LAST));
  // The `fetch()` of Node.js decodes it all the same.
  assertEquals(/content-encoding: gzip/i.test(await readAll(client)), "Deno" in globalThis);
});

ifAllowed.test({
  name: "`serve()` listens on a Unix socket, and removes it",
  ignore: Deno.build.os === "windows",
  async fn() {
    const folder = Deno.makeTempDirSync();
    const path = join(folder, "app.sock");
    const server = serve({ path }, (request) => new Response(request.url));
    assertEquals(server.addr, { transport: "unix", path });
    assertThrows(() => serve({ path }, () => new Response("")), ListenError, path);
    const client = await Deno.connect({ transport: "unix", path });
    await client.write(encoder.encode(LAST));
    assertStringIncludes(await readAll(client), "http://a.test/");
    client.close();
    await server.close();
    assertEquals([...Deno.readDirSync(folder)], []);
    Deno.removeSync(folder);
  },
});

ifAllowed.test("A body below the least rate is answered with 408", async () => {
  const limits = { bodyBytesPerSecond: 1_000_000, bodyTimeoutMs: 2_000 };
  await using server = serve({ port: 0, limits }, async (request) => {
    return new Response(await request.text());
  });
  using client = await connect(server.addr.port);
  const head = "POST / HTTP/1.1\r\nHost: a.test\r\nContent-Length: 1000000\r\n\r\n";
  await client.write(encoder.encode(head));
  const drip = setInterval(() => client.write(encoder.encode("x")).catch(() => {}), 100);
  // One that is not judged by its rate ends by its silence, in other words.
  const end = setTimeout(() => clearInterval(drip), 15_000);
  const text = await readAll(client).finally(() => clearInterval(drip));
  clearTimeout(end);
  assertStringIncludes(text, "came too slowly");
});

ifAllowed.test("Deadlines are moved when the program itself was busy", async () => {
  const limits = { headTimeoutMs: 900 };
  await using server = serve({ port: 0, limits }, () => new Response("in time"));
  using client = await connect(server.addr.port);
  await client.write(encoder.encode(ASK.slice(0, 20)));
  await delay(300);
  const untilMs = performance.now() + 2_500;
  while (performance.now() < untilMs);
  // The rest lies unread while the deadline passed.
  await delay(100);
  await client.write(encoder.encode(ASK.slice(20)));
  assertStringIncludes(await readUntil(client, "\r\n\r\n"), " 200 ");
});

ifAllowed.test("A limit that is reached is told once a minute, and an error with its time", async () => {
  const entries: LogEntry[] = [];
  const limits = { connections: 1 };
  const log = (entry: LogEntry) => void entries.push(entry);
  await using server = serve({ port: 0, limits, log }, () => {
    throw new Error("boom");
  });
  using first = await connect(server.addr.port);
  await first.write(encoder.encode(ASK.replace("/", "/a?secret=1")));
  await readUntil(first, "Internal");
  for (let count = 0; count < 3; count++) {
    using client = await connect(server.addr.port);
    assertStringIncludes(await readAll(client), " 503 ");
  }
  assertEquals(entries.map(({ level, message, path, limit }) => [level, message, path, limit]), [
    ["error", "request failed", "/a", undefined],
    ["warn", "connections are refused: the limit connections is reached", undefined, 1],
  ]);
});

Deno.test("`serve()` names what is missing or misspelt", () => {
  const handler = () => new Response("");
  const bad: [unknown, unknown, string][] = [
    [{ port: 0 }, undefined, "without a handler"],
    [{ port: 0 }, {}, "without a handler"],
    [{ port: 0, cert: "x", key: "y" }, handler, '"cert"'],
    [{ port: 0, tls: { cert: "x" } }, handler, '"key" is required'],
    [{ port: 0, tls: { certFile: undefined, keyFile: "y" } }, handler, '"certFile" is required'],
    [{ port: 0, limits: { bodybytes: 1 } }, handler, '"bodybytes"'],
  ];
  for (const [options, given, message] of bad) {
    assertThrows(() => serve(options as object, given as Handler), TypeError, message);
  }
});
