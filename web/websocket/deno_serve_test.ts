import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { App } from "../app.ts";
import type { Handler } from "../handler.ts";
import { bearerAuth } from "../middleware/bearer_auth.ts";
import { requestId } from "../middleware/request_id.ts";
import {
  connectWebSocket,
  upgradeWebSocket,
  type WebSocketClosed,
  type WebSocketConnection,
  WebSocketError,
} from "./websocket.ts";

const echo = (socket: WebSocketConnection) => socket.readable.pipeTo(socket.writable);

function start(handler: Handler): { url: string } & AsyncDisposable {
  const server = Deno.serve({ port: 0, hostname: "127.0.0.1", onListen() {} }, handler);
  return {
    url: `http://127.0.0.1:${server.addr.port}`,
    [Symbol.asyncDispose]: () => server.shutdown(),
  };
}

ifAllowed.test("`app.ws()` echoes under `Deno.serve`, and tells how the socket closed (Deno)", async () => {
  const closed = Promise.withResolvers<WebSocketClosed>();
  const app = new App().ws("/", async (socket) => {
    for await (const message of socket) socket.send(message);
    closed.resolve(await socket.closed);
  }, { protocols: ["b", "a"], compression: true });
  await using server = start(app.fetch);

  const socket = await connectWebSocket(server.url, { protocols: ["a", "b"] });
  assertEquals([socket.protocol, socket.extensions], ["b", ""]);
  const messages = ["", "ä😀", new Uint8Array(100_000).fill(7), ...Array(600).keys()].map((entry) =>
    typeof entry === "number" ? String(entry) : entry
  );
  for (const message of messages) socket.send(message);
  for (const message of messages) assertEquals(await socket.receive(), message);

  await socket.close(4000, "done");
  assertEquals(await closed.promise, { code: 4000, reason: "done", wasClean: true });
});

ifAllowed.test("`app.ws()` keeps its context under `Deno.serve`, also when mounted (Deno)", async () => {
  const inner = new App().ws("/:room", (socket, c) => {
    const { hostname } = c.info.remoteAddr as Deno.NetAddr;
    socket.send([c.param("room"), c.query("q"), c.cookie("a"), hostname, c.signal.aborted].join());
  });
  const app = new App({ trustedProxies: ["loopback"] }).use((c, next) => {
    c.req = new Request(c.req.url, { headers: c.req.headers });
    return next();
  }).mount("/in", inner);
  const headers = { cookie: "a=1", "x-forwarded-for": "192.0.2.7" };

  await using direct = start(inner.fetch);
  await using first = await connectWebSocket(`${direct.url}/red?q=x`, { headers });
  assertEquals(await first.receive(), "red,x,1,127.0.0.1,false");
  await using outer = start(app.fetch);
  await using second = await connectWebSocket(`${outer.url}/in//blue?q=y`, { headers });
  assertEquals(await second.receive(), "blue,y,1,192.0.2.7,false");
});

ifAllowed.test("`Deno.serve` goes on when middleware refuses a WebSocket, early or late (Deno)", async () => {
  const app = new App()
    .use("/early", bearerAuth({ token: "secret" }))
    .use("/late/*", async (c, next) => {
      await next();
      return c.text(c.req.headers.get("upgrade")!, 409);
    })
    .mount("/late/mounted", new App().ws("/", echo))
    .ws("/:any", echo);
  await using server = start(app.fetch);
  const statusOf = async (path: string, headers = {}) =>
    (await assertRejects(() => connectWebSocket(server.url + path, { headers }), WebSocketError))
      .status;

  assertEquals(await statusOf("/early"), 401);
  assertEquals([await statusOf("/late"), await statusOf("/late/mounted")], [409, 409]);
  assertEquals(await statusOf("/open", { origin: "https://other.example" }), 403);
  await using socket = await connectWebSocket(`${server.url}/open`);
  socket.send("still there");
  assertEquals(await socket.receive(), "still there");
});

ifAllowed.test("`app.ws()` keeps to its limits under `Deno.serve`, or refuses them (Deno)", async () => {
  const errors: string[] = [];
  const deaf = Promise.withResolvers<WebSocketClosed>();
  const app = new App({ logError: (error) => errors.push((error as Error).message) })
    .ws("/small", echo, { limits: { maxPayloadBytes: 10 } })
    .ws("/deaf", (socket) => socket.closed.then(deaf.resolve), {
      limits: { maxBufferedBytes: 1_000 },
    })
    .ws("/ping", (socket) => socket.ping())
    .ws("/fragments", echo, { limits: { maxFragments: 2 } });
  await using server = start(app.fetch);
  const codeOf = async (path: string, count: number) => {
    const socket = await connectWebSocket(server.url + path);
    for (let sent = 0; sent < count; sent++) socket.send("x".repeat(11));
    return (await socket.closed).code;
  };

  assertEquals(await codeOf("/small", 1), 1009);
  await codeOf("/deaf", 300);
  assertEquals((await deaf.promise).code, 1008);
  assertEquals(await codeOf("/ping", 0), 1011);
  await assertRejects(() => codeOf("/fragments", 0), WebSocketError, "500");
  assertEquals(errors.map((message) => message.endsWith("or use serve()")), [true, true]);
});

ifAllowed.test("`upgradeWebSocket()` works under `Deno.serve` without an `App` (Deno)", async () => {
  await using server = start((request, info) => upgradeWebSocket(request, info, echo));
  await using socket = await connectWebSocket(server.url);
  socket.send("hello");
  assertEquals(await socket.receive(), "hello");
});

ifAllowed.test("`app.ws()` sends middleware's headers with the handshake under `Deno.serve` (Deno)", async () => {
  const app = new App().use(requestId({ generate: () => "seven" })).ws("/", echo);
  await using server = start(app.fetch);
  using conn = await Deno.connect({
    hostname: "127.0.0.1",
    port: Number(new URL(server.url).port),
  });
  const head = [
    "GET / HTTP/1.1",
    "Host: localhost",
    "Upgrade: websocket",
    "Connection: Upgrade",
    "Sec-WebSocket-Version: 13",
    `Sec-WebSocket-Key: ${btoa("sixteen bytes...")}`,
  ];
  await conn.write(new TextEncoder().encode(`${head.join("\r\n")}\r\n\r\n`));

  const buffer = new Uint8Array(1_024);
  await conn.read(buffer);
  assertMatch(new TextDecoder().decode(buffer), /^HTTP\/1.1 101 .*x-request-id: seven/s);
});
