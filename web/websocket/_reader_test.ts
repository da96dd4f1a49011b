import { assertEquals } from "@std/assert";
import { App } from "../app.ts";
import { serve } from "../server/mod.ts";
import { applyMask } from "./protocol.ts";
import { connectWebSocket } from "./websocket_client.ts";

Deno.test("`applyMask()` masks a range of any alignment, and returns the key for the next byte", () => {
  const key = [0x37, 0xfa, 0x21, 0xbd];
  for (let start = 0; start < 4; start++) {
    for (let length = 120; length < 150; length++) {
      const bytes = new Uint8Array(200).subarray(1);
      const next = applyMask(bytes, start, start + length, 0xbd21fa37 | 0);

      const isMasked = (at: number) => at >= start && at < start + length;
      assertEquals(bytes, bytes.map((_, at) => isMasked(at) ? key[(at - start) % 4]! : 0));
      assertEquals(next & 0xff, key[length % 4]);
    }
  }
});

Deno.test("large messages of several sockets stay intact while buffers are used again", async () => {
  const app = new App().ws("/", async (socket) => {
    for await (const message of socket) socket.send(message);
  });
  await using server = serve({ port: 0, hostname: "127.0.0.1", onListen() {} }, app);

  await Promise.all(["a", "ë", "c"].map(async (letter, index) => {
    const socket = await connectWebSocket(server.url);
    const sent = [200_000, 9_000, 300_000].flatMap((length, round) => [
      new Uint8Array(length).fill(index * 10 + round),
      letter.repeat(length) + round,
    ]);
    const received = [];
    for (const message of sent) {
      socket.send(message);
      received.push(await socket.receive());
    }
    await socket.close();
    assertEquals(received, sent);
  }));
});
