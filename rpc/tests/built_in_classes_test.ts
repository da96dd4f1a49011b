// @ts-nocheck: tests need no type annotations
// Needs Deno: Node.js lacks Temporal.
import { assertEquals, assertRejects } from "@std/assert";
import { HttpRpcClient, RpcHandler } from "../http/mod.ts";
import {
  cborCodec,
  CodecError,
  jsonCodec,
  messagePackCodec,
  MessagePackExtension,
  RpcClient,
  RpcServer,
} from "../mod.ts";

const ZONED = Temporal.ZonedDateTime.from("2025-01-15T11:00:00.123456789+01:00[Europe/Berlin]");
const TEXTS = { Duration: "-P1DT2H", PlainMonthDay: "01-15", Instant: "2025-01-15T10:00:00.1Z" };
const INSTANCES = [
  new URL("https://example.com/a b?c#d"),
  ZONED.withCalendar("hebrew"),
  ...Object.getOwnPropertyNames(Temporal).filter((name) => name !== "Now")
    .map((name) => Temporal[name].from(TEXTS[name] ?? String(ZONED))),
];
const EXTENSIONS = [0, 1, 2, 3, 4].map((type) => new MessagePackExtension(type, Uint8Array.of(7)));

/** MessagePack as a peer has it that knows no extensions for classes. */
const PLAIN = {
  name: "msgpack/4",
  encode: messagePackCodec.encode,
  decode: messagePackCodec.decode,
};

const show = (value) => Deno.inspect(value, { depth: Infinity });
const services = {
  A: { show, showAll: async (items) => show(await Array.fromAsync(items)), echo: (value) => value },
};
const delaying = async (call, next) => await next(await call);

Deno.test("A method gets a `URL` and each class of Temporal, wherever it is", async () => {
  await using server = new RpcServer({ services });
  await using direct = await RpcClient.connect(server);
  await using delayed = await RpcClient.connect(server, { interceptors: [delaying] });
  const { fetch } = new RpcHandler({ services });
  const overHttp = new HttpRpcClient("http://localhost/", { fetch });

  for (const client of [direct, delayed, overHttp]) {
    for (
      const item of [
        ...INSTANCES,
        new ArrayBuffer(2),
        new Date(0),
        2n ** 70n,
        Uint8Array.of(1),
        ...EXTENSIONS,
      ]
    ) {
      const value = { item, list: [item, undefined], map: new Map([[item, new Set([item])]]) };
      assertEquals(await client.call("A.show", [value]), show(value));
    }
    // As the type of a result says.
    assertEquals(await client.call("A.echo", [ZONED]), String(ZONED));
  }
  assertEquals(await direct.call("A.showAll", [ReadableStream.from(INSTANCES)]), show(INSTANCES));
});

Deno.test("An argument is refused if the server would not get its built-in class", async () => {
  for (const codec of [PLAIN, cborCodec, jsonCodec]) {
    await using server = new RpcServer({ services, codecs: [codec] });
    await using connected = await RpcClient.connect(server);
    const overHttp = new HttpRpcClient("http://localhost/", { fetch: server.post });

    for (const client of [connected, overHttp]) {
      for (const item of [...INSTANCES, new ArrayBuffer(2), new DOMPoint()]) {
        for (const value of [item, { item }, new Map([[item, 1]]), new Map([[1, item]])]) {
          await assertRejects(() => client.call("A.show", [value]), CodecError);
        }
      }
      assertEquals(await client.call("A.echo", ["text"]), "text");
    }
  }
});

Deno.test("A server takes a client that lacks the extensions, and refuses a forged class", async () => {
  await using server = new RpcServer({ services });
  await using plain = await RpcClient.connect(server, { codecs: [PLAIN] });
  assertEquals(await plain.call("A.show", [EXTENSIONS]), show(EXTENSIONS));

  const codecs = [{ ...PLAIN, name: "msgpack+classes" }];
  await using forger = await RpcClient.connect(server, { codecs });
  for (const text of ["Function alert()", "Temporal.Now a", "Temporal.PlainDate a", "URL", ""]) {
    const extension = new MessagePackExtension(1, new TextEncoder().encode(text));
    await assertRejects(() => forger.call("A.show", [extension]), Error, "Cannot read");
    const items = ReadableStream.from([extension]);
    await assertRejects(() => forger.call("A.showAll", [items]), Error, "Cannot read");
  }
});

Deno.test("`HttpRpcClient` sends a `URL` once its server has been upgraded", async () => {
  let handler = new RpcHandler({ services, codecs: [PLAIN] });
  const client = new HttpRpcClient("http://localhost/", {
    fetch: (request) => handler.fetch(request),
  });
  await assertRejects(() => client.call("A.show", [INSTANCES]), CodecError);

  handler = new RpcHandler({ services });
  assertEquals(await client.call("A.show", [INSTANCES]), show(INSTANCES));
});

Deno.test("Each codec sends `JSON.rawJSON()` as its value", async () => {
  for (const codec of [messagePackCodec, cborCodec, jsonCodec]) {
    await using server = new RpcServer({ services, codecs: [codec] });
    for (const interceptors of [[], [delaying]]) {
      await using client = await RpcClient.connect(server, { codecs: [codec], interceptors });
      const echo = (text) => client.call("A.echo", [{ value: JSON.rawJSON(text) }]);
      for (const text of ["1", "-1.50", "1e3", "0.0", '"a"', "true", "null"]) {
        assertEquals(await echo(text), { value: JSON.parse(text) });
      }
      assertEquals(await client.call("A.echo", [{ rawJSON: "1" }]), { rawJSON: "1" });
      if (codec === jsonCodec) continue;

      assertEquals(await echo("12345678901234567890"), { value: 12345678901234567890n });
      for (const text of ["0.12345678901234567890123", "1e999", "1e-999"]) {
        await assertRejects(() => echo(text), Error, "losing digits");
      }
    }
  }
});
