// @ts-nocheck: tests need no type annotations
// Needs Deno: it imports the source of earlier releases.
// A program's object may have any names beside those of its interface.
import { corrected } from "./releases.ts";

corrected(
  "An RPC codec with its own `read()` or `write()` was taken for a built-in one, and its calls failed",
  { "0.5.0": ["failed", "failed"], now: ["HI", "HI"] },
  async (release) => {
    const { RpcClient, RpcServer } = await release.load("rpc");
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
      results.push(await client.call("Text.upper", ["hi"]).catch(() => "failed"));
    }
    return results;
  },
);

corrected(
  "`fromWebSocket()` could not write to a `WebSocket` subclass with its own `receive()`",
  { "0.5.0": "BrokenPipe", now: 1 },
  async (release) => {
    const { fromWebSocket } = await release.load("rpc");
    const socket = Object.assign(new EventTarget(), {
      binaryType: "blob",
      readyState: WebSocket.OPEN,
      bufferedAmount: 0,
      send() {},
      close() {},
      receive() {},
    });
    return await fromWebSocket(socket).write(Uint8Array.of(1)).catch((error) => error.name);
  },
);

corrected(
  "`RedisRateLimitStore` failed with an adapter that had its own `session`, or a field `call`",
  { "0.5.0": ["TypeError", "TypeError"], now: [true, true] },
  async (release) => {
    const { FixedWindow, RedisRateLimitStore, SharedRateLimiter } = await release.load("web");
    // An empty server without scripts.
    const replies = { GET: null, TIME: ["1000", "0"], EXEC: ["OK"] };
    const command = (name) =>
      name === "EVAL" ? Promise.reject(new Error("NOPERM")) : Promise.resolve(replies[name]);

    const results = [];
    for (const name of ["session", "call"]) {
      const store = new RedisRateLimitStore({ command, [name]: "the program's own" });
      const limiter = new SharedRateLimiter(new FixedWindow(1, 60_000), store);
      results.push(await limiter.allow(name).catch((error) => error.name));
    }
    return results;
  },
);
