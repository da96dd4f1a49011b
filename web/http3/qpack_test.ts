// @ts-nocheck: tests need no type annotations
import {
  assertEquals,
  assertGreater,
  assertInstanceOf,
  assertRejects,
  assertThrows,
} from "@std/assert";
import { decodeHex, encodeHex } from "@std/encoding";
import { ByteWriter } from "../../_internal/bytes/byte_writer.ts";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { QpackDecoder } from "./_qpack_decoder.ts";
import { encodeSection } from "./_qpack_encoder.ts";
import { STATIC_TABLE } from "./_qpack_static_table.ts";
import { Http3Error } from "./http3_error.ts";

const make = (options) =>
  new QpackDecoder({ tableBytes: 220, blockedStreams: 2, sectionBytes: Infinity, ...options });
const INSERTS = "3fbd01c00f7777772e6578616d706c652e636f6dc10c2f73616d706c652f70617468";
const INSERTED = [[":authority", "www.example.com"], [":path", "/sample/path"]];

function sent(decoder) {
  const hex = encodeHex(decoder.instructions.view());
  decoder.instructions.clear();
  return hex;
}

Deno.test("`QpackDecoder` follows the examples of RFC 9204, appendix B", async () => {
  const decoder = make();
  assertEquals(decoder.decode(0, decodeHex("0000510b2f696e6465782e68746d6c")), [[
    ":path",
    "/index.html",
  ]]);
  const blocked = decoder.decode(4, decodeHex("03811011"));
  decoder.receive(decodeHex(INSERTS));
  assertEquals([await blocked, sent(decoder)], [INSERTED, "84"]);
  decoder.receive(decodeHex("4a637573746f6d2d6b65790c637573746f6d2d76616c7565"));
  assertEquals(sent(decoder), "01");
  const cancelled = decoder.decode(8, decodeHex("050080c181"));
  decoder.cancel(8, new Error("gone"));
  await assertRejects(() => cancelled, Error, "gone");
  assertEquals(sent(decoder), "48");
  decoder.receive(decodeHex("02810d637573746f6d2d76616c756532"));
  assertEquals(decoder.decode(12, decodeHex("0600808182")), [
    ["custom-key", "custom-value2"],
    INSERTED[0],
    ["custom-key", "custom-value"],
  ]);
  assertThrows(() => decoder.decode(16, decodeHex("060084")), Http3Error, "outside the dynamic");
});

Deno.test("`QpackDecoder` takes instructions byte by byte, and insert counts that wrap", () => {
  const decoder = make();
  for (const byte of decodeHex(INSERTS)) decoder.receive(Uint8Array.of(byte));
  assertEquals(decoder.decode(0, decodeHex("03811011")), INSERTED);
  for (let count = 3; count < 100; count++) {
    decoder.receive(Uint8Array.of(0xc2, 1, count));
    const section = Uint8Array.of(count % 12 + 1, 0, 0x80);
    assertEquals(decoder.decode(0, section), [["age", String.fromCharCode(count)]]);
  }
});

Deno.test("`QpackDecoder` refuses what is invalid with the protocol's code", () => {
  for (const hex of ["", "00", "0000ff24", "000080", "0080", "0d00", "00005105", "00005181ff"]) {
    const { code } = assertThrows(() => make().decode(0, decodeHex(hex)), Http3Error, "", hex);
    assertEquals(code, "qpack_decompression_failed");
  }
  for (const hex of ["3fbe01", "c00161", "3fbd0100", "3fbd01c07fff7f", "3fffffffffffffffffff"]) {
    const { code } = assertThrows(() => make().receive(decodeHex(hex)), Http3Error, "", hex);
    assertEquals(code, "qpack_encoder_stream_error");
  }
  const decoder = make();
  for (const id of [0, 4]) decoder.decode(id, decodeHex("020080"));
  assertThrows(() => decoder.decode(8, decodeHex("020080")), Http3Error, "too many streams");
  assertEquals(make({ sectionBytes: 50 }).decode(0, decodeHex("0000c1c1")), undefined);
});

Deno.test("`encodeSection()` round-trips, and damaged sections throw only `Http3Error` (seeded)", () => {
  let refused = 0;
  for (const seed of drawSeeds([9_204])) {
    const pick = randomIntegers(seed);
    const text = () =>
      String.fromCharCode(...Array.from({ length: pick(200) }, () => pick(2) ? 97 : pick(256)));
    for (let round = 0; round < 300; round++) {
      const fields = Array.from({ length: pick(6) }, () => {
        const known = STATIC_TABLE[pick(99)];
        return [known, [known[0], text()], [text(), text()]][pick(3)];
      });
      const sink = new ByteWriter();
      encodeSection(sink, [], fields);
      assertEquals(make().decode(0, sink.view()), fields, `round ${round}`);
      sink.bytes[pick(sink.length)] = pick(256);
      try {
        make().decode(0, sink.view());
      } catch (error) {
        assertInstanceOf(error, Http3Error, `round ${round}`);
        refused++;
      }
    }
  }
  if (IS_SHORT_FORM) assertGreater(refused, 30);
});
