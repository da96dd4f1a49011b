// @ts-nocheck: tests need no type annotations
// Needs Deno: Node.js lacks Temporal.
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { HttpRpcClient, RpcHandler } from "./http/mod.ts";
import { encodeMessagePack } from "./message_pack.ts";
import {
  cborCodec,
  classCodec,
  CodecError,
  jsonCodec,
  messagePackCodec,
  MessagePackExtension,
  RpcClient,
  RpcServer,
} from "./mod.ts";

const ARGUMENTS = { service: "A", method: "a", kind: "arguments" };
const ZONED = Temporal.ZonedDateTime.from("2025-01-15T11:00:00.123456789+01:00[Europe/Berlin]");
const TEXTS = { Duration: "-P1DT2H", PlainMonthDay: "01-15", Instant: "2025-01-15T10:00:00.1Z" };
const INSTANCES = [
  new URL("https://example.com/a b?c#d"),
  ZONED.withCalendar("hebrew"),
  ...Object.getOwnPropertyNames(Temporal).filter((name) => name !== "Now")
    .map((name) => Temporal[name].from(TEXTS[name] ?? String(ZONED))),
];

const show = (value) => Deno.inspect(value, { depth: Infinity });
const services = { A: { show, echo: (value) => value } };
const delaying = async (call, next) => await next(await call);

Deno.test("`classCodec` delivers a `URL` and each class of Temporal, wherever it is", async () => {
  const codecs = [classCodec];
  await using server = new RpcServer({ services, codecs });
  await using direct = await RpcClient.connect(server, { codecs });
  await using delayed = await RpcClient.connect(server, { codecs, interceptors: [delaying] });
  const { fetch } = new RpcHandler({ services, codecs });
  const overHttp = new HttpRpcClient("http://localhost/", { fetch, codecs });

  for (const client of [direct, delayed, overHttp]) {
    for (
      const item of [...INSTANCES, new ArrayBuffer(2), new Date(0), 2n ** 70n, Uint8Array.of(1)]
    ) {
      const value = { item, list: [item, undefined], map: new Map([[item, new Set([item])]]) };
      assertEquals(await client.call("A.show", [value]), show(value));
    }
    // As the type of a result says.
    assertEquals(await client.call("A.echo", [ZONED]), String(ZONED));
  }
});

Deno.test("`classCodec` refuses an argument that would change, and an unknown class", () => {
  const cycle = [];
  cycle.push(cycle);
  for (const value of [new DOMPoint(), new Headers(), new (class User {})(), cycle]) {
    assertThrows(() => classCodec.encode([value], ARGUMENTS), CodecError);
  }

  for (const text of ["Function alert()", "Temporal.Now a", "Temporal.PlainDate a", "URL", ""]) {
    const bytes = encodeMessagePack(new MessagePackExtension(1, new TextEncoder().encode(text)));
    assertThrows(() => classCodec.decode(bytes, ARGUMENTS), CodecError);
  }
});

Deno.test("Each codec sends `JSON.rawJSON()` as its value", async () => {
  for (const codec of [messagePackCodec, cborCodec, jsonCodec, classCodec]) {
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
