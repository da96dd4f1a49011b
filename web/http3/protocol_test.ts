// @ts-nocheck: tests need no type annotations
/** The server against a peer that breaks the rules of RFC 9114. */
import { assertEquals } from "@std/assert";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { until } from "../../_internal/testing/until.ts";
import { FRAME } from "./_frames.ts";
import {
  advanceUntilClosed,
  encode,
  frame,
  head,
  headers,
  quicTest,
  RawPeer,
  start,
} from "./_test_rig.ts";
import { errorCodeOf } from "./http3_error.ts";

const echo = async (request) => new Response(`<${await request.text()}>`);
const data = (text) => frame(FRAME.data, encode(text));
const SETTINGS = frame(FRAME.settings);
const POST = head("POST", "/");

quicTest("`http3()` closes a connection that breaks a rule, with the rule's code", async () => {
  await using rig = await start(echo, {
    limits: { idleFrames: 50, resets: 5, resetsPerSecond: 0.001 },
  });
  const control = (...parts) => (peer) => peer.open([0], ...parts);
  const request = (...parts) => (peer) => peer.request(...parts);
  const cases = [
    ["missing_settings", control(frame(FRAME.goaway, [0]))],
    ["settings_error", control(frame(FRAME.settings, [2, 0]))],
    ["settings_error", control(frame(FRAME.settings, [6, 1, 6, 1]))],
    ["frame_error", control(frame(FRAME.settings, [6]))],
    ["frame_error", control(SETTINGS, frame(FRAME.goaway, [0, 0]))],
    ["frame_unexpected", control(SETTINGS, SETTINGS)],
    ["frame_unexpected", control(SETTINGS, data("x"))],
    ["frame_unexpected", control(SETTINGS, frame(0x06))],
    ["id_error", control(SETTINGS, frame(FRAME.goaway, [1]), frame(FRAME.goaway, [2]))],
    ["id_error", control(SETTINGS, frame(FRAME.maxPushId, [2]), frame(FRAME.maxPushId, [1]))],
    ["id_error", control(SETTINGS, frame(FRAME.cancelPush, [0]))],
    ["excessive_load", control(SETTINGS, ...Array(200).fill(frame(0x21)))],
    ["excessive_load", control(SETTINGS, [0x21, 0xbf, 0xff, 0xff, 0xff])],
    ["closed_critical_stream", async (peer) => await (await peer.open([0], SETTINGS)).close()],
    ["closed_critical_stream", async (peer) => await (await peer.open([2])).close()],
    ["stream_creation_error", (peer) => Promise.all([peer.open([3]), peer.open([3])])],
    ["stream_creation_error", (peer) => peer.open([1])],
    ["qpack_encoder_stream_error", (peer) => peer.open([2, 0x3f, 0xff, 0x7f])],
    ["qpack_decoder_stream_error", (peer) => peer.open([3, 0x80])],
    ["qpack_decompression_failed", request(frame(FRAME.headers, [0, 0, 0x80]))],
    ["frame_unexpected", request(data("x"))],
    ["frame_unexpected", request(POST, SETTINGS)],
    ["frame_unexpected", request(POST, frame(FRAME.pushPromise, [0]))],
    ["frame_unexpected", request(POST, headers([["a", "b"]]), data("x"))],
    ["frame_error", request(POST, [FRAME.data, 5, 1])],
    ["excessive_load", request(POST, ...Array(200).fill(data("")))],
    ["excessive_load", (peer) => Promise.all(Array.from({ length: 9 }, () => peer.request([])))],
  ];
  for (const [index, [code, act]] of cases.entries()) {
    await using peer = await RawPeer.connect(rig.server.port, { settings: false });
    await act(peer).catch(() => {});
    assertEquals(errorCodeOf(await peer.closeCode()), code, `case ${index}`);
  }
  assertEquals([await (await rig.client.fetch("/")).text(), rig.errors], ["<>", []]);
});

quicTest("`http3()` refuses a bad request, and goes on with the connection", async () => {
  await using rig = await start(echo, { limits: { headerBytes: 1_000 } });
  await using peer = await RawPeer.connect(rig.server.port);
  const cases = [
    [400, head("GET", "/", ["Upper", "x"])],
    [400, head("GET", "/", ["connection", "close"])],
    [400, head("GET", "/", ["a", "b\r\nc: d"])],
    [400, head("GET", "/", ["host", "other"])],
    [400, head("GET", "/ x")],
    [400, headers([[":method", "GET"]])],
    [400, head("POST", "/", ["content-length", "5"]), data("abc")],
    [400, head("POST", "/", ["content-length", "2"]), data("abc")],
    [400, POST, headers([[":path", "/"]])],
    [431, head("GET", "/", ["a", "~".repeat(2_000)])],
    [431, head("GET", "/", ...Array(100).fill(["age", "0"]))],
    [501, headers([[":method", "CONNECT"], [":authority", "localhost:1"]])],
  ];
  for (const [index, [status, ...parts]] of cases.entries()) {
    assertEquals((await peer.request(...parts))[0], status, `case ${index}`);
  }
  await peer.open([0x21], encode("a stream of an unknown type"));
  const skipped = frame(0x40, encode("a frame of an unknown type"));
  assertEquals(await peer.request(skipped, POST, data("a"), skipped, data("b")), [200, "<ab>"]);
  assertEquals(await peer.request(head("POST", "/", ["expect", "100-continue"])), [100, 200, "<>"]);
});

quicTest("`http3()` responds 408 to a head or body that does not arrive", async () => {
  await using rig = await start(echo, { limits: { headTimeoutMs: 400, bodyTimeoutMs: 1 } });
  await using peer = await RawPeer.connect(rig.server.port);
  const slow = [await peer.send(POST.subarray(0, 5)), await peer.send(POST)];
  for (const { frames } of slow) assertEquals((await frames())[0], 408);
});

quicTest("`http3()` waits for the dynamic table's entries that a request names", async () => {
  await using rig = await start(({ headers }) => new Response(headers.get("cookie")));
  await using peer = await RawPeer.connect(rig.server.port);
  const section = [2, 0, 0xd1, 0xd7, 0xc1, 0x50, 1, 0x61, 0x80, 0x55, 3, ...encode("b=2")];
  const { writer, frames } = await peer.send(frame(FRAME.headers, section));
  await writer.close();
  await peer.request(head("GET", "/"));
  assertEquals(rig.server.stats().requests, 1);
  await peer.open([2, 0x3f, 0x45, 0xc5, 3], encode("a=1"));
  assertEquals(await frames(), [200, "a=1; b=2"]);
});

quicTest("`http3()` drops a client that takes no bytes, and reads no further ahead", async () => {
  let pulledBytes = 0;
  const pull = (controller) => controller.enqueue(new Uint8Array((pulledBytes += 65_536, 65_536)));
  await using rig = await start(() => new Response(new ReadableStream({ pull })), {
    limits: { stallTimeoutMs: 1 },
  });
  await using peer = await RawPeer.connect(rig.server.port);
  await (await peer.send(head("GET", "/"))).writer.close();
  assertEquals(errorCodeOf(await peer.closeCode()), "internal_error");
  await until(() => rig.server.stats().active === 0);
  assertEquals(pulledBytes < 2_000_000, true, `${pulledBytes} bytes`);
});

quicTest("`http3()` hands an extended CONNECT to `info.upgrade()`", async () => {
  await using rig = await start((request, info) =>
    info.upgrade({}, async (tunnel) => {
      const buffer = new Uint8Array(10);
      await tunnel.write(encode(request.headers.get("upgrade")));
      await tunnel.write(buffer.subarray(0, await tunnel.read(buffer)));
    })
  );
  await using peer = await RawPeer.connect(rig.server.port);
  const { frames } = await peer.send(
    head("CONNECT", "/", [":protocol", "websocket"]),
    data("ping"),
  );
  assertEquals(await frames(), [200, "websocket", "ping"]);
});

quicTest("`http3()` closes an idle connection whose client ignores GOAWAY", async () => {
  const clock = new ManualClock();
  await using rig = await start(echo, { clock, limits: { idleTimeoutMs: 1 } });
  await using peer = await RawPeer.connect(rig.server.port);
  await until(() => rig.server.stats().connections === 2);
  await advanceUntilClosed(clock, rig.server);
  assertEquals((await peer.quic.closed).closeCode, 0x100);
});
