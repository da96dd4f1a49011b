import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { App } from "../app.ts";
import { bearerAuth } from "../middleware/bearer_auth.ts";
import { compress } from "../middleware/compress.ts";
import { etag } from "../middleware/etag.ts";
import { serve } from "../server/http1.ts";
import { http2 } from "../http2/server.ts";
import {
  connectWebSocket,
  ReconnectingWebSocket,
  type WebSocketConnection,
  WebSocketError,
  WebSocketRooms,
} from "./websocket.ts";
import { HttpClient } from "../http_client/http_client.ts";
import { acceptOffer, acceptResponse, formatExtension } from "./_extension.ts";

const echo = (socket: WebSocketConnection) => socket.readable.pipeTo(socket.writable);
const start = (app: App) => serve({ port: 0, http2: http2() }, app);

for (const http2 of [false, true]) {
  const over = `over HTTP/${http2 ? 2 : 1.1}`;

  ifAllowed.test(`\`app.ws()\` echoes messages of every length in order ${over}`, async () => {
    await using server = start(
      new App().ws("/", echo, { compression: true, protocols: ["b", "a"] }),
    );
    const messages = [0, 1, 125, 126, 65_535, 65_536, 300_000, 2].flatMap((length) => [
      "\ufeffä😀".repeat(length / 9) + "x".repeat(length % 9),
      Uint8Array.from({ length }, (_, index) => index * index >> 5),
    ]);
    const thrifty = { serverNoContextTakeover: true, clientMaxWindowBits: 8, thresholdBytes: 0 };
    for (const compression of [false, true, thrifty]) {
      const socket = await connectWebSocket(server.url, {
        http2,
        compression,
        protocols: ["a", "b"],
      });
      assertEquals([socket.protocol, socket.extensions !== ""], ["b", compression !== false]);
      for (const message of messages) socket.send(message);
      for (const message of messages) assertEquals(await socket.receive(), message);
      await socket.ping();
      assertThrows(() => socket.close(1005), RangeError);
      assertEquals(await socket.close(4000, "bye"), { code: 4000, reason: "bye", wasClean: true });
      assertEquals([socket.send("late"), await socket.receive()], [false, null]);
      await assertRejects(() => socket.ping(), WebSocketError, "4000 bye");
    }
  });

  ifAllowed.test(`\`app.ws()\` runs behind middleware and checks the origin ${over}`, async () => {
    const app = new App().use(compress(), etag(), bearerAuth({ token: "secret" }), (c, next) => {
      c.header("set-cookie", "seen=1");
      return next();
    }).ws("/", echo, { origins: ["https://friend.test"] });
    await using server = start(app);
    await using client = new HttpClient({ http2 });
    const ask = async (changes: object) => {
      using response = await client.request(server.url, {
        headers: {
          "upgrade": "websocket",
          "authorization": "Bearer secret",
          "sec-websocket-version": "13",
          "sec-websocket-key": "dGhlIHNhbXBsZSBub25jZQ==",
          ...changes,
        },
      });
      response.upgraded?.close();
      return response;
    };
    const { headers } = await ask({});
    assertEquals(headers.get("sec-websocket-accept"), "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=");
    assertEquals(headers.get("set-cookie"), "seen=1");
    const cases: [object, number][] = [
      [{ authorization: "Bearer wrong" }, 401],
      [{ origin: server.url }, 101],
      [{ origin: "https://friend.test" }, 101],
      [{ origin: "https://friend.test.other.test" }, 403],
      [{ origin: "null" }, 403],
      [{ "sec-websocket-version": "8" }, 426],
    ];
    for (const [changes, status] of cases) assertEquals((await ask(changes)).status, status);
    assertThrows(() => app.ws("/a", echo, { origins: "https://a.test" as "*" }), TypeError);
  });

  ifAllowed.test(`a WebSocket closes with 1011 if its handler fails, 1001 at a shutdown ${over}`, async () => {
    const errors: unknown[] = [];
    const app = new App({ logError: (error) => errors.push(error) })
      .ws("/", (socket) => socket.onMessage((message) => Promise.reject(message)));
    const server = start(app);
    const failing = await connectWebSocket(server.url, { http2 });
    const idle = await connectWebSocket(server.url, { http2 });
    failing.send("broken");
    assertEquals([(await failing.closed).code, errors], [1011, ["broken"]]);
    await server.close();
    assertEquals((await idle.closed).code, 1001);
  });
}

Deno.test("permessage-deflate is negotiated as RFC 7692 says", () => {
  const name = "permessage-deflate";
  const respond = (offer: string) => {
    const agreed = acceptOffer({ clientMaxWindowBits: 10 }, name + offer);
    return agreed && formatExtension(agreed).slice(name.length);
  };
  assertEquals(respond(""), "");
  assertEquals(respond("; client_max_window_bits"), "; client_max_window_bits=10");
  assertEquals(respond('; server_max_window_bits="9"'), "; server_max_window_bits=9");
  assertEquals(respond(`; x, ${name}; server_no_context_takeover`), "; server_no_context_takeover");
  for (const wrong of ["", "=7", "=09", "=9; server_max_window_bits=9"]) {
    assertEquals(respond(`; server_max_window_bits${wrong}`), undefined);
  }
  assertEquals(acceptResponse({ serverMaxWindowBits: 9 }, name), undefined);
  assertEquals(acceptResponse({}, `${name}; client_max_window_bits`), undefined);
});

ifAllowed.test("`connectWebSocket()` refuses a response that does not fit its key", async () => {
  await using server = serve(
    { port: 0 },
    (_, info) => info.upgrade!({ upgrade: "websocket" }, () => {}),
  );
  await assertRejects(() => connectWebSocket(server.url), WebSocketError, "Sec-WebSocket-Accept");
});

ifAllowed.test("`WebSocketRooms` reaches the others in a room, and forgets who has left", async () => {
  const rooms = new WebSocketRooms();
  const server = start(new App().ws("/:room", async (socket, c) => {
    rooms.join(c.param("room"), socket);
    for await (const text of socket) rooms.broadcast(c.param("room"), text, { except: socket });
  }));
  const join = (room: string) => connectWebSocket(`${server.url}/${room}`);
  const sockets = [await join("a"), await join("a"), await join("b")] as const;
  sockets[0].send("hello");
  assertEquals(await sockets[1].receive(), "hello");
  assertEquals(rooms.broadcast("a", "all"), 2);
  await server.close();
  assertEquals(await Promise.all(sockets.map((each) => Array.fromAsync(each))), [
    ["all"],
    ["all"],
    [],
  ]);
  await Promise.all(sockets.map(({ closed }) => closed));
  assertEquals(rooms.names, []);
});

ifAllowed.test("`ReconnectingWebSocket` backs off, keeps messages, and gives up on a refusal", async () => {
  const statuses = [503, 503, 101, 101, 401];
  const received: unknown[] = [];
  const app = new App().use((c, next) => {
    const status = statuses.shift()!;
    return status === 101 ? next() : c.text("", status);
  }).ws("/", async (socket) => {
    received.push(await socket.receive(), await socket.receive());
    socket.terminate();
  });
  await using server = start(app);
  const delaysMs: number[] = [];
  await using client: ReconnectingWebSocket = new ReconnectingWebSocket(server.url, {
    backoff: { minDelayMs: 2 },
    onOpen: (socket) => socket.send("subscribe"),
    onRetry: (_, delayMs) => delaysMs.push(delayMs) === 3 && client.send("second"),
  });
  client.send("first");
  assertEquals((await assertRejects(() => client.finished, WebSocketError)).status, 401);
  assertEquals(received, ["subscribe", "first", "subscribe", "second"]);
  assert(delaysMs[0]! <= 2 && delaysMs[1]! > 2 && delaysMs[1]! <= 4, String(delaysMs));
  assertEquals(client.send("late"), false);
});
