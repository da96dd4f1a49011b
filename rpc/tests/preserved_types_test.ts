import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { decodeCbor, encodeCbor } from "../cbor.ts";
import { decodeMessagePack, encodeMessagePack } from "../message_pack.ts";
import * as rpc from "../mod.ts";

const { cborCodec, messagePackCodec, RpcClient, RpcServer, strictCodec } = rpc;

const VALUE = [new Map([["a", new Set([1])], ["b", undefined]]), new Map(), undefined, null];
const Values = {
  echo: (value: unknown) => value,
  async *each(items: AsyncIterable<unknown>) {
    yield* items;
  },
};
const services = { Values };

for (const codec of [messagePackCodec, cborCodec]) {
  Deno.test(`${codec.name} keeps Map, Set and undefined without a connection`, () => {
    assertEquals(codec.decode(codec.encode(VALUE)), VALUE);
    assertEquals(codec.decode(strictCodec(codec).encode(VALUE)), VALUE);
  });

  Deno.test(`${codec.name} keeps undefined in lists, maps and streams`, async () => {
    await using server = new RpcServer({ services });
    for (const chosen of [codec, strictCodec(codec)]) {
      await using client = await RpcClient.connect(server, { codecs: [chosen] });
      const values = client.service<typeof Values>("Values");
      assertEquals(await values.echo(VALUE), VALUE);
      assertEquals(await Array.fromAsync(values.each(ReadableStream.from(VALUE))), VALUE);
    }
  });
}

Deno.test("The codecs read stored bytes without marks, and mark only what would change", () => {
  assertEquals(messagePackCodec.decode(Uint8Array.fromHex("81a1619201c0")), { a: [1, null] });
  assertEquals(cborCodec.decode(Uint8Array.fromHex("a161618101")), { a: [1] });
  assertEquals(messagePackCodec.encode(new Map([[1, 2]])).toHex(), "810102");
  assertEquals(cborCodec.encode(new Map([[1, 2]])).toHex(), "a10102");
});

Deno.test("A program's codec that wraps a built-in one keeps the same types", async () => {
  const wrapper: rpc.RpcCodec = {
    name: "wrapper",
    encode: (value) => messagePackCodec.encode(value),
    decode: (bytes) => messagePackCodec.decode(bytes),
  };
  await using server = new RpcServer({ services, codecs: [wrapper] });
  await using client = await RpcClient.connect(server, { codecs: [wrapper] });
  assertEquals(await client.call("Values.echo", [VALUE]), VALUE);
});

Deno.test("A peer with another version of the marks is refused", async () => {
  await using server = new RpcServer({ services });
  const codecs = [{ ...messagePackCodec, name: "msgpack/3" }];
  await assertRejects(
    () => RpcClient.connect(server, { codecs }),
    rpc.RpcError,
    "the codecs here are msgpack+classes, msgpack/4, json, cbor/3",
  );
});

Deno.test("The encoders mark Map, Set and undefined with `preserveTypes` only", () => {
  const options = { preserveTypes: true };
  assertEquals(decodeCbor(encodeCbor(VALUE, options), options), VALUE);
  assertEquals(decodeMessagePack(encodeMessagePack(VALUE, options), options), VALUE);
  assertEquals(encodeMessagePack(new Set([undefined])).toHex(), "91c0");
  assertEquals(encodeCbor(new Set([1])).toHex(), "8101");
  assertThrows(() => encodeCbor(1, { preserveTypes: "yes" } as never), TypeError);

  const bytes = encodeMessagePack(
    new Map([["a", new Set([new rpc.MessagePackExtension(7, Uint8Array.of(1))])]]),
    options,
  );
  assertEquals(
    decodeMessagePack(bytes, { ...options, extension: (type) => type }),
    new Map([["a", new Set([7])]]),
  );
});

ifAllowed.test("`RpcClient.connect()` reaches an http:// address of `Deno.serve` (Deno)", async () => {
  await using web = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen() {} },
    (request, info): Response =>
      request.headers.has("authorization") && request.url.endsWith("/_rpc_")
        ? server.fetch(request, info)
        : new Response(null, { status: 401 }),
  );
  await using server = new RpcServer({ services });
  const url = `http://127.0.0.1:${web.addr.port}`;

  for (const path of ["/_rpc_", ""]) {
    await using client = await RpcClient.connect(url + path, { headers: { authorization: "a" } });
    assertEquals(await client.call("Values.echo", [1]), 1);
  }
  await assertRejects(() => RpcClient.connect(url), rpc.RpcError, "401");
});
