import { assert, assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { readU32 } from "../../_internal/bytes/big_endian.ts";
import { streamPair } from "../../_internal/net/byte_stream.ts";
import type { UpgradedConnection } from "../handler.ts";
import * as frame from "./_frame.ts";
import { GET, POST, TestPeer, uint32 } from "./_test_peer.ts";
import { startTestServer } from "./_test_server.ts";
import { Http2Client } from "./client.ts";
import { errorCodeOf, Http2Error } from "./http2_error.ts";
import { http2 } from "./server.ts";

const SMALL_WINDOW: [number, number][] = [[frame.INITIAL_WINDOW_SIZE, 10]];

function connect(port: number): Promise<Http2Client> {
  return Http2Client.connect(`http://127.0.0.1:${port}`);
}

ifAllowed.test("http2() runs a fetch handler: method, URL, headers, body, status", async () => {
  await using server = startTestServer(async (request, info) => {
    assertEquals(info.secure, false);
    return Response.json({
      method: request.method,
      url: request.url,
      cookie: request.headers.get("cookie"),
      body: await request.text(),
    }, { status: 201, headers: { "X-Mixed-Case": "kept", connection: "close" } });
  });
  await using client = await connect(server.port);
  const response = await client.fetch("/a?b=%2F", {
    method: "PUT",
    body: "hello",
    headers: { cookie: "a=1" },
  });
  assertEquals(response.status, 201);
  assertEquals(response.headers.get("x-mixed-case"), "kept");
  assertEquals(response.headers.has("connection"), false);
  assertEquals(await response.json(), {
    method: "PUT",
    url: `http://127.0.0.1:${server.port}/a?b=%2F`,
    cookie: "a=1",
    body: "hello",
  });
});

ifAllowed.test("http2() joins the pieces of a cookie", async () => {
  await using server = startTestServer((request) => new Response(request.headers.get("cookie")));
  using peer = await TestPeer.connect(server.port);
  await peer.headers(1, [...GET, ["cookie", "a=1"], ["cookie", "b=2"]]);
  const { payload } = await peer.untilType(frame.DATA);
  assertEquals(new TextDecoder().decode(payload), "a=1; b=2");
});

ifAllowed.test("http2() sends trailers, early hints and no body for HEAD", async () => {
  await using server = startTestServer(async (_request, info) => {
    await info.earlyHints!({ link: "</a.css>; rel=preload" });
    info.sendTrailers!(() => ({ "x-checksum": "7" }));
    return new Response("body");
  });
  await using client = await connect(server.port);
  const interim: number[] = [];
  const stream = client.request({
    path: "/",
    end: true,
    onInterim: ({ status }) => interim.push(status),
  });
  assertEquals((await stream.response).status, 200);
  assertEquals(new TextDecoder().decode((await stream.read())!), "body");
  assertEquals(await stream.read(), null);
  assertEquals(stream.trailers, [["x-checksum", "7"]]);
  assertEquals(interim, [103]);
  const head = await client.fetch("/", { method: "HEAD" });
  assertEquals([head.headers.get("content-length"), await head.text()], ["4", ""]);
});

ifAllowed.test("http2() sends large bodies both ways within the windows", async () => {
  await using server = startTestServer((request) => new Response(request.body));
  await using client = await connect(server.port);
  const bytes = new Uint8Array(3_000_000).map((_, index) => index * 7);
  const echoed = await Promise.all([1, 2, 3].map(async () => {
    const response = await client.fetch("/", { method: "POST", body: bytes });
    return await response.bytes();
  }));
  for (const each of echoed) assertEquals(each, bytes);
});

ifAllowed.test("http2() sends as much as a window allows, also after it has shrunk", async () => {
  await using server = startTestServer(() => new Response("0123456789abcdefghij"));
  using peer = await TestPeer.connect(server.port, SMALL_WINDOW);
  await peer.headers(1, GET);
  const text = async () => new TextDecoder().decode((await peer.untilType(frame.DATA)).payload);
  assertEquals(await text(), "0123456789");
  // Ten bytes are out: a window of 4 means 6 too many.
  await peer.settings([[frame.INITIAL_WINDOW_SIZE, 4]]);
  await peer.send(frame.WINDOW_UPDATE, 0, 1, uint32(6));
  await peer.send(frame.PING, 0, 0, new Uint8Array(8));
  const next = await peer.until(({ type }) => type === frame.PING || type === frame.DATA);
  assertEquals(next.type, frame.PING);
  await peer.send(frame.WINDOW_UPDATE, 0, 1, uint32(3));
  assertEquals(await text(), "abc");
  await peer.send(frame.WINDOW_UPDATE, 0, 1, uint32(100));
  assertEquals(await text(), "defghij");
});

ifAllowed.test("http2() takes no more of a body than the handler reads", async () => {
  const go = Promise.withResolvers<void>();
  await using server = startTestServer(async (request) => {
    await go.promise;
    return new Response(String((await request.bytes()).length));
  }, { limits: { streamWindowBytes: 65_535 } });
  using peer = await TestPeer.connect(server.port);
  await peer.headers(1, POST, false);
  const piece = new Uint8Array(13_107);
  for (let count = 0; count < 5; count++) await peer.send(frame.DATA, 0, 1, piece);
  await peer.send(frame.PING, 0, 0, new Uint8Array(8));
  const next = await peer.until(({ type }) => type === frame.PING || type === frame.WINDOW_UPDATE);
  assertEquals(next.type, frame.PING);
  go.resolve();
  const update = await peer.until((each) =>
    each.type === frame.WINDOW_UPDATE && each.streamId === 1
  );
  assert(readU32(update.payload, 0) >= 32_767);
  await peer.send(frame.DATA, frame.END_STREAM, 1, [1]);
  const { payload } = await peer.untilType(frame.DATA);
  assertEquals(new TextDecoder().decode(payload), "65536");
});

ifAllowed.test("http2() gives the connection's window back for streams that are over", async () => {
  await using server = startTestServer(() => new Response("done"), {
    limits: { streamWindowBytes: 65_535, connectionWindowBytes: 65_535 },
  });
  await using client = await connect(server.port);
  for (let count = 0; count < 20; count++) {
    const response = await client.fetch("/", { method: "POST", body: new Uint8Array(30_000) });
    assertEquals(await response.text(), "done");
  }
});

ifAllowed.test("http2() gives the connection's window back for what nobody reads of cancelled streams", async () => {
  await using server = startTestServer(() => new Promise<Response>(() => {}), {
    limits: { streamWindowBytes: 65_535, connectionWindowBytes: 65_535 },
  });
  using peer = await TestPeer.connect(server.port);
  for (let id = 1; id < 30; id += 2) {
    await peer.headers(id, POST, false);
    await peer.send(frame.DATA, 0, id, new Uint8Array(16_000));
    await peer.send(frame.RST_STREAM, 0, id, uint32(8));
  }
  await peer.send(frame.PING, 0, 0, new Uint8Array(8));
  const { flags } = await peer.untilType(frame.PING);
  assertEquals(flags, frame.ACK);
});

ifAllowed.test("http2() aborts the request's signal when the client cancels", async () => {
  const aborted = Promise.withResolvers<unknown>();
  const begun = Promise.withResolvers<void>();
  await using server = startTestServer((request) => {
    request.signal.addEventListener("abort", () => aborted.resolve(request.signal.reason));
    begun.resolve();
    return new Promise<Response>(() => {});
  });
  await using client = await connect(server.port);
  const abort = new AbortController();
  const response = client.fetch("/", { signal: abort.signal });
  await begun.promise;
  abort.abort();
  await assertRejects(() => response, Http2Error, "cancelled");
  assertEquals((await aborted.promise as Http2Error).code, "cancel");
});

ifAllowed.test("http2() breaks a response off where its body fails, and reports why", async () => {
  await using server = startTestServer(() =>
    new Response(
      new ReadableStream({
        start: (controller) => controller.enqueue(new Uint8Array(5)),
        pull: () => Promise.reject(new Error("disk on fire")),
      }),
    )
  );
  await using client = await connect(server.port);
  const response = await client.fetch("/");
  const error = await assertRejects(() => response.bytes(), Http2Error);
  assertEquals([error.code, error.remote], ["internal_error", true]);
  assertEquals((server.errors as Error[]).map(({ message }) => message), ["disk on fire"]);
});

ifAllowed.test("http2() lets a handler that fails make its response", async () => {
  await using server = startTestServer(() => Promise.reject(new Error("no")));
  await using client = await connect(server.port);
  assertEquals((await client.fetch("/")).status, 500);
  assertEquals(server.errors.length, 1);
});

ifAllowed.test("http2() responds 431 to fields that are too large, and goes on", async () => {
  await using server = startTestServer(() => new Response("fine"), {
    limits: { headerBytes: 4_000 },
  });
  await using client = await connect(server.port);
  const large = await client.fetch("/", { headers: { "x-large": "x".repeat(5_000) } });
  assertEquals(large.status, 431);
  assertEquals(await (await client.fetch("/")).text(), "fine");
});

ifAllowed.test("http2() responds 413 to a body that is too large", async () => {
  await using server = startTestServer(async (request) => new Response(await request.text()), {
    limits: { bodyBytes: 10 },
  });
  await using client = await connect(server.port);
  assertEquals((await client.fetch("/", { method: "POST", body: "x".repeat(11) })).status, 413);
  assertEquals((await client.fetch("/", { method: "POST", body: "x".repeat(10) })).status, 200);
});

ifAllowed.test("http2() refuses streams beyond its limit, unprocessed", async () => {
  const go = Promise.withResolvers<void>();
  await using server = startTestServer(async () => {
    await go.promise;
    return new Response("");
  }, { limits: { streams: 2 } });
  using peer = await TestPeer.connect(server.port);
  for (const id of [1, 3, 5]) await peer.headers(id, GET);
  const { streamId, payload } = await peer.untilType(frame.RST_STREAM);
  assertEquals([streamId, errorCodeOf(readU32(payload, 0))], [5, "refused_stream"]);
  go.resolve();
  await peer.until((each) => each.type === frame.HEADERS && each.streamId === 3);
});

ifAllowed.test("http2() ends in two steps: what is on its way is still taken", async () => {
  const server = startTestServer(() => new Response("late"));
  using peer = await TestPeer.connect(server.port);
  const ended = server[Symbol.asyncDispose]();
  const first = await peer.untilType(frame.GOAWAY);
  assertEquals(readU32(first.payload, 0), frame.MAX_STREAM_ID);
  await peer.headers(1, GET);
  const ping = await peer.untilType(frame.PING);
  await peer.send(frame.PING, frame.ACK, 0, ping.payload);
  const rest = [];
  for (let next = await peer.next(); next !== undefined; next = await peer.next()) rest.push(next);
  const last = rest.find(({ type }) => type === frame.GOAWAY)!;
  assertEquals(readU32(last.payload, 0), 1);
  assert(rest.some(({ type, payload }) => type === frame.DATA && payload.length === 4));
  peer[Symbol.dispose]();
  await ended;
});

ifAllowed.test("http2() opens tunnels by extended CONNECT, as HTTP/1 upgrades", async () => {
  await using server = startTestServer((request, info) => {
    assertEquals([request.method, new URL(request.url).pathname], ["GET", "/chat"]);
    assertEquals(request.headers.get("upgrade"), "websocket");
    assertEquals(request.headers.get("sec-websocket-key")?.length, 24);
    const headers = { upgrade: "websocket", "sec-websocket-accept": "?", "x-room": "7" };
    return info.upgrade!(headers, async (connection) => {
      const buffer = new Uint8Array(3);
      for (let count = 0; count !== null; count = (await connection.read(buffer))!) {
        await connection.write(buffer.slice(0, count).reverse());
      }
    });
  });
  await using client = await connect(server.port);
  await client.ping();
  assertEquals(client.takesExtendedConnect, true);
  const stream = client.request({ method: "CONNECT", protocol: "websocket", path: "/chat" });
  const { status, fields } = await stream.response;
  assertEquals([status, fields.map(([name]) => name)], [200, ["x-room", "date"]]);
  await stream.write(new Uint8Array([1, 2, 3, 4]));
  assertEquals([...(await stream.read())!], [3, 2, 1]);
  assertEquals([...(await stream.read())!], [4]);
  await stream.end();
  assertEquals(await stream.read(), null);
  const plain = client.request({ method: "CONNECT", path: "", authority: "example.com:443" });
  assertEquals((await plain.response).status, 501);
  plain.cancel();
});

Deno.test("http2() goes on with the request that a connection was upgraded with", async () => {
  const [own, peersEnd] = streamPair();
  const shutdown = new AbortController();
  const served = http2()(peersEnd as UpgradedConnection, {
    handler: (request) => new Response(`${request.url} ${request.headers.get("x-a")}`),
    signal: shutdown.signal,
    onError: () => new Response(null, { status: 500 }),
    requestStarted() {},
    requestEnded() {},
  }, {
    settings: "AAMAAABkAAQAAP__",
    method: "GET",
    target: "/first?q",
    host: "localhost",
    fields: [["Host", "localhost"], ["Connection", "Upgrade, HTTP2-Settings"], ["X-A", "b"], [
      "HTTP2-Settings",
      "AAMAAABkAAQAAP__",
    ]],
  });
  using peer = new TestPeer(own as Deno.Conn);
  const { streamId, payload } = await peer.untilType(frame.DATA);
  assertEquals([streamId, new TextDecoder().decode(payload)], [1, "http://localhost/first?q b"]);
  await peer.write(frame.PREFACE);
  await peer.settings([]);
  await peer.headers(3, GET);
  assertEquals((await peer.untilType(frame.DATA)).streamId, 3);
  own.close();
  await served;
});

ifAllowed.test("http2() refuses parts of a URL that hold a piece of another", async () => {
  await using server = startTestServer(() => new Response(""));
  using peer = await TestPeer.connect(server.port);
  const changes = [
    { ":authority": "localhost/admin?" },
    { ":authority": "user@localhost" },
    { ":scheme": "http://localhost/admin?" },
    { ":path": "/a HTTP/1.1" },
    { ":path": "/ad\tmin" },
    { host: "other" },
  ];
  for (const [index, change] of changes.entries()) {
    await peer.headers(index * 2 + 1, Object.entries({ ...Object.fromEntries(GET), ...change }));
    const reply = await peer.until(({ streamId }) => streamId === index * 2 + 1);
    if (":path" in change) assertEquals(reply.type, frame.RST_STREAM);
    else assertEquals(peer.decode(reply)[0], [":status", "400"], JSON.stringify(change));
  }
});

ifAllowed.test("http2() takes an upload while unread streams hold most of the window", async () => {
  const done = Promise.withResolvers<void>();
  await using server = startTestServer(async (request) => {
    if (request.url.endsWith("/later")) await done.promise;
    return new Response(String((await request.bytes()).length));
  });
  await using client = await connect(server.port);
  const upload = async (path: string) =>
    await (await client.fetch(path, { method: "PUT", body: new Uint8Array(2e6) })).text();
  const later = [upload("/later"), upload("/later"), upload("/later")];
  assertEquals(await upload("/now"), "2000000");
  done.resolve();
  assertEquals(await Promise.all(later), ["2000000", "2000000", "2000000"]);
});

ifAllowed.test("http2() does not blame a client for the body that a handler ignored", async () => {
  await using server = startTestServer(() => new Response("done"));
  using peer = await TestPeer.connect(server.port);
  await peer.headers(1, [...POST, ["content-length", "2"]], false);
  await peer.untilType(frame.DATA);
  await peer.send(frame.DATA, frame.END_STREAM, 1, [1, 2]);
  await peer.send(frame.PING, 0, 0, new Uint8Array(8));
  assertEquals((await peer.next())?.type, frame.PING);
});

ifAllowed.test("http2() sends 100 Continue when the handler reads the body", async () => {
  await using server = startTestServer(async (request) => new Response(await request.text()));
  using peer = await TestPeer.connect(server.port);
  await peer.headers(1, [...POST, ["expect", "100-continue"]], false);
  assertEquals(peer.decode(await peer.untilType(frame.HEADERS)), [[":status", "100"]]);
});

ifAllowed.test("Http2Client.fetch() keeps a response that came before the server ended the upload", async () => {
  await using server = startTestServer(() => new Response("Too early", { status: 409 }));
  await using client = await connect(server.port);
  const ended = Promise.withResolvers<void>();
  const body = new ReadableStream({
    pull: (controller) => controller.enqueue(new Uint8Array(65_536)),
    cancel: () => ended.resolve(),
  });
  const response = await client.fetch("/", { method: "POST", body, duplex: "half" } as RequestInit);
  await ended.promise;
  assertEquals([response.status, await response.text()], [409, "Too early"]);
});

ifAllowed.test("http2() answers 500 for a whole body that does not fit its length", async () => {
  for (const length of ["2", "4"]) {
    const headers = { "content-length": length };
    await using server = startTestServer(() => new Response("abc", { headers }));
    await using client = await connect(server.port);

    const response = await client.fetch("/");
    assertEquals([response.status, await response.text()], [500, "Internal Server Error"]);
    assertEquals(server.errors.map(String), [
      `TypeError: A response's body of 3 bytes does not fit its Content-Length of ${length}`,
    ]);

    const head = await client.fetch("/", { method: "HEAD" });
    assertEquals([head.status, head.headers.get("content-length")], [200, length]);
  }
});

ifAllowed.test("http2() resets and reports a stream that does not fit its length", async () => {
  for (const length of ["2", "4"]) {
    await using server = startTestServer(() => {
      const body = new Blob(["abc"]).stream().pipeThrough(new TransformStream());
      return new Response(body, { headers: { "content-length": length } });
    });
    await using client = await connect(server.port);

    await assertRejects(async () => await (await client.fetch("/")).text());
    assertEquals(server.errors.map(String), [
      `TypeError: Cannot send 3 bytes with a content-length of ${length}`,
    ]);
  }
});
