// @ts-nocheck: tests need no type annotations
/** A program's object may have any names beside those of its interface. */
import { assertEquals } from "@std/assert";
import { fromWebSocket, RpcClient, RpcServer } from "../mod.ts";

Deno.test("a codec may have its own `read()` or `write()`", async () => {
  const results = [];
  for (const name of ["read", "write"]) {
    const codecs = [{
      name: "text",
      encode: (value) => new TextEncoder().encode(JSON.stringify(value)),
      decode: (bytes) => JSON.parse(new TextDecoder().decode(bytes)),
      [name]: () => "something else",
    }];
    const services = { Text: { upper: (text) => text.toUpperCase() } };
    await using server = new RpcServer({ services, codecs, log() {} });
    await using client = await RpcClient.connect(server, { codecs });
    results.push(await client.call("Text.upper", ["hi"]));
  }
  assertEquals(results, ["HI", "HI"]);
});

Deno.test("`fromWebSocket()` writes to a `WebSocket` subclass with its own `receive()` (Deno)", async () => {
  const socket = Object.assign(new EventTarget(), {
    binaryType: "blob",
    readyState: WebSocket.OPEN,
    bufferedAmount: 0,
    send() {},
    close() {},
    receive() {},
  });
  assertEquals(await fromWebSocket(socket).write(Uint8Array.of(1)), 1);
});
