import { assertEquals } from "@std/assert";
import { streamPair } from "../../_internal/net/byte_stream.ts";
import { sleep } from "../../_internal/time.ts";
import { Endpoint } from "./_endpoint.ts";
import { DEFAULT_WEBSOCKET_LIMITS } from "./mod.ts";

const TEXT = [0x81, 1, 0x61];
const GOING_AWAY = [0x88, 2, 0x03, 0xe9];

Deno.test("A WebSocket client reads to the end after a failed write", async () => {
  const [near, far] = streamPair();
  near.write = () => Promise.reject(new Error("EPIPE"));
  const socket = new Endpoint(near, {
    isServer: false,
    protocol: "",
    compression: undefined,
    limits: DEFAULT_WEBSOCKET_LIMITS,
    onError: undefined,
  });

  socket.send("lost");
  await sleep(0);
  assertEquals(socket.send("refused"), false);
  await far.write(Uint8Array.from([...TEXT, ...GOING_AWAY])).catch(() => {});
  assertEquals(await Array.fromAsync(socket), ["a"]);
  assertEquals(await socket.closed, { code: 1001, reason: "", wasClean: false });
});
