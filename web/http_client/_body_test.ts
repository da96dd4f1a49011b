import { assertEquals } from "@std/assert";
import { streamPair } from "../../_internal/net/byte_stream.ts";
import { Input } from "../server/http1_input.ts";
import { ResponseBody } from "./_body.ts";
import type { ResponseHead } from "./_head.ts";

/** A body of three bytes that have arrived, and what it tells its connection. */
function arrived() {
  const input = new Input(streamPair()[0], () => {});
  input.buffer.set([1, 2, 3]);
  input.end = 3;
  const told: string[] = [];
  const body = new ResponseBody({
    input,
    fillBody: () => Promise.resolve(false),
    finish: () => told.push("finish"),
    fail: (code) => told.push(code),
  }, { chunked: false, contentLength: 3 } as ResponseHead);
  return { input, body, told };
}

Deno.test("A body's last piece is a copy, which frees the connection at once", async () => {
  const { input, body, told } = arrived();
  const piece = await body.read();
  input.buffer.fill(0);
  assertEquals([piece, told], [Uint8Array.of(1, 2, 3), ["finish"]]);
});

Deno.test("A lent last piece keeps the connection until the next read", async () => {
  const { input, body, told } = arrived();
  const piece = await body.read(true);
  assertEquals([piece, piece!.buffer === input.buffer.buffer, told], [
    Uint8Array.of(1, 2, 3),
    true,
    [],
  ]);
  assertEquals([await body.read(true), await body.read(true)], [null, null]);
  body.cancel();
  assertEquals(told, ["finish"]);
});

Deno.test("A connection whose lent piece may still be on its way serves nobody else", async () => {
  const { body, told } = arrived();
  await body.read(true);
  body.cancel();
  assertEquals(told, ["closed"]);
});
