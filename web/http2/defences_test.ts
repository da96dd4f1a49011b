/** Clients that keep to the letter of HTTP/2 and cost more than they bring. */
import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { readU32 } from "../../_internal/bytes/big_endian.ts";
import * as frame from "./_frame.ts";
import { GET, POST, TestPeer, uint32 } from "./_test_peer.ts";
import { startTestServer, type TestServer } from "./_test_server.ts";
import type { Http2Limits } from "./http2_limits.ts";

/** Sends until the server has had enough; returns the code of its GOAWAY. */
async function flood(
  server: TestServer,
  send: (peer: TestPeer, turn: number) => Promise<void>,
): Promise<string> {
  using peer = await TestPeer.connect(server.port);
  const goaway = peer.goaway();
  let isOver = false;
  goaway.catch(() => {}).finally(() => isOver = true);
  try {
    for (let turn = 0; turn < 5_000 && !isOver; turn++) await send(peer, turn);
  } catch {
    // The server closed the connection.
  }
  return await goaway;
}

const id = (turn: number) => turn * 2 + 1;
const floods: Record<string, (peer: TestPeer, turn: number) => Promise<void>> = {
  PING: (peer) => peer.send(frame.PING, 0, 0, new Uint8Array(8)),
  SETTINGS: (peer) => peer.settings([]),
  "acknowledgements of PING": (peer) => peer.send(frame.PING, frame.ACK, 0, new Uint8Array(8)),
  "acknowledgements of SETTINGS": (peer) => peer.send(frame.SETTINGS, frame.ACK, 0),
  GOAWAY: (peer) => peer.send(frame.GOAWAY, 0, 0, new Uint8Array(8)),
  "HEADERS for a stream that was reset": (peer) => peer.headers(1, [[":method", "GET"]]),
  PRIORITY: (peer) => peer.send(frame.PRIORITY, 0, 9, [0, 0, 0, 0, 1]),
  "unknown frames": (peer) => peer.send(0x42, 0, 0),
  "tiny WINDOW_UPDATE": (peer) => peer.send(frame.WINDOW_UPDATE, 0, 0, uint32(1)),
  "empty DATA": async (peer, turn) => {
    if (turn === 0) await peer.headers(1, POST, false);
    await peer.send(frame.DATA, 0, 1);
  },
  "rapid resets": async (peer, turn) => {
    await peer.headers(id(turn), GET);
    await peer.send(frame.RST_STREAM, 0, id(turn), uint32(8));
  },
  "provoked resets": async (peer, turn) => {
    await peer.headers(id(turn), GET);
    await peer.send(frame.WINDOW_UPDATE, 0, id(turn), uint32(0));
  },
  "requests that are none": (peer, turn) => peer.headers(id(turn), [[":method", "GET"]]),
};

for (const [name, send] of Object.entries(floods)) {
  ifAllowed.test(`http2() ends a connection that floods it with ${name}`, async () => {
    const limits: Partial<Http2Limits> = { idleFrames: 200, resets: 100 };
    await using server = startTestServer(() => new Promise<Response>(() => {}), { limits });
    assertEquals(await flood(server, send), "enhance_your_calm");
  });
}

ifAllowed.test("http2() ends a connection whose header block never ends", async () => {
  await using server = startTestServer(() => new Response(""));
  using peer = await TestPeer.connect(server.port);
  await peer.send(frame.HEADERS, frame.END_STREAM, 1, peer.encode(GET));
  for (let count = 0; count < 17; count++) await peer.send(frame.CONTINUATION, 0, 1);
  assertEquals(await peer.goaway(), "enhance_your_calm");
});

ifAllowed.test("http2() closes a connection that stays silent within a frame", async () => {
  await using server = startTestServer(() => new Response(""), { limits: { headTimeoutMs: 1 } });
  using peer = await TestPeer.connect(server.port);
  await peer.write(new Uint8Array([0, 0, 8, frame.PING]));
  assertEquals(await peer.ended(), true);
});

ifAllowed.test("http2() says goodbye to a connection without requests", async () => {
  await using server = startTestServer(() => new Response(""), { limits: { idleTimeoutMs: 1 } });
  using peer = await TestPeer.connect(server.port);
  assertEquals(await peer.goaway(), "no_error");
});

ifAllowed.test("http2() closes a connection whose client reads nothing", async () => {
  await using server = startTestServer(() => new Response(new Uint8Array(50_000_000)), {
    limits: { writeTimeoutMs: 1 },
  });
  using peer = await TestPeer.connect(server.port, [[frame.INITIAL_WINDOW_SIZE, 2 ** 31 - 1]]);
  await peer.send(frame.WINDOW_UPDATE, 0, 0, uint32(2 ** 30));
  await peer.headers(1, GET);
  await server.idle();
});

ifAllowed.test("http2() gives up a response whose client never opens its window", async () => {
  await using server = startTestServer(() => new Response("too long for it"), {
    limits: { stallTimeoutMs: 1 },
  });
  using peer = await TestPeer.connect(server.port, [[frame.INITIAL_WINDOW_SIZE, 1]]);
  await peer.headers(1, GET);
  const { payload } = await peer.untilType(frame.RST_STREAM);
  assertEquals(readU32(payload, 0), 8);
});

ifAllowed.test("http2() asks silent clients for a sign of life, and lets the dead go", async () => {
  await using server = startTestServer(() => new Promise<Response>(() => {}), {
    limits: { keepaliveMs: 1, keepaliveTimeoutMs: 1 },
  });
  using peer = await TestPeer.connect(server.port);
  await peer.headers(1, GET);
  const ping = await peer.untilType(frame.PING);
  await peer.send(frame.PING, frame.ACK, 0, ping.payload);
  await peer.untilType(frame.PING);
  assertEquals(await peer.ended(), true);
});

ifAllowed.test("http2() says goodbye to old connections, and cuts off what outlasts their grace", async () => {
  await using server = startTestServer(() => new Promise<Response>(() => {}), {
    limits: { maxAgeMs: 1, maxAgeGraceMs: 1 },
  });
  using peer = await TestPeer.connect(server.port);
  await peer.headers(1, GET);
  assertEquals(await peer.goaway(), "no_error");
  assertEquals(await peer.ended(), true);
});
