import { assertEquals, assertThrows } from "@std/assert";
import { decodeHex, encodeHex } from "@std/encoding";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { type HeaderField, HpackDecoder, HpackEncoder, secretField } from "./hpack.ts";
import { Http2Error } from "./http2_error.ts";

const GET: HeaderField[] = [[":method", "GET"], [":scheme", "http"], [":path", "/"], [
  ":authority",
  "www.example.com",
]];

Deno.test("HpackDecoder.decode() reads the requests of RFC 7541, appendix C.4", () => {
  const decoder = new HpackDecoder();
  assertEquals(decoder.decode(decodeHex("828684418cf1e3c2e5f23a6ba0ab90f4ff")), GET);
  assertEquals(decoder.decode(decodeHex("828684be5886a8eb10649cbf")), [
    ...GET,
    ["cache-control", "no-cache"],
  ]);
  assertEquals(decoder.decode(decodeHex("828785bf408825a849e95ba97d7f8925a849e95bb8e8b4bf")), [
    [":method", "GET"],
    [":scheme", "https"],
    [":path", "/index.html"],
    [":authority", "www.example.com"],
    ["custom-key", "custom-value"],
  ]);
});

Deno.test("HpackEncoder.encode() writes the requests of RFC 7541, appendix C.4", () => {
  const encoder = new HpackEncoder();
  assertEquals(encodeHex(encoder.encode(GET)), "828684418cf1e3c2e5f23a6ba0ab90f4ff");
  const second: HeaderField[] = [...GET, ["cache-control", "no-cache"]];
  assertEquals(encodeHex(encoder.encode(second)), "828684be5886a8eb10649cbf");
});

Deno.test("HpackDecoder.decode() refuses what is not valid, with its own error", () => {
  const cases: Record<string, string> = {
    "index 0": "80",
    "an index beyond the table": "be",
    "an integer without its end": "7fff",
    "an integer that goes on for ever": "7f" + "80".repeat(40) + "01",
    "an integer beyond 31 bits": "7fffffffff7f",
    "a string that is longer than the block": "0005616263",
    "a name without a value": "000161",
    "padding of zeros": "00016181f0",
    "padding of a whole byte": "00016182" + "1fff",
    "the EOS symbol": "00016184ffffffff",
    "a table beyond the settings": "3fe21f",
    "a change of the table behind a field": "823f11",
  };
  for (const [name, block] of Object.entries(cases)) {
    const error = assertThrows(() => new HpackDecoder().decode(decodeHex(block)), Http2Error);
    assertEquals(error.code, "compression_error", name);
  }
});

Deno.test("HpackDecoder.decode() stays in step where a list is too large", () => {
  const encoder = new HpackEncoder();
  const decoder = new HpackDecoder({ maxListBytes: 200 });
  const large: HeaderField[] = [["a", "x".repeat(100)], ["b", "y".repeat(100)]];
  assertEquals(decoder.decode(encoder.encode(large)), undefined);
  assertEquals(decoder.decode(encoder.encode([["b", "y".repeat(100)]])), [["b", "y".repeat(100)]]);
});

Deno.test("HpackDecoder.decode() spends no memory on a bomb of indexes", () => {
  const encoder = new HpackEncoder();
  const decoder = new HpackDecoder({ maxListBytes: 65_536 });
  decoder.decode(encoder.encode([["bomb", "x".repeat(3_000)]]));
  // 16,000 times 3 kB would be 48 MB.
  assertEquals(decoder.decode(new Uint8Array(16_000).fill(0xbe)), undefined);
  assertEquals(decoder.decode(Uint8Array.of(0xbe))!.length, 1);
});

Deno.test("HpackEncoder and HpackDecoder agree on any fields, table sizes and order (seeded)", () => {
  for (const seed of drawSeeds(60)) {
    const random = randomIntegers(seed);
    const text = (most: number, from: number, to: number) =>
      String.fromCharCode(...Array.from({ length: random(most) }, () => from + random(to - from)));
    const encoder = new HpackEncoder(16_384);
    const decoder = new HpackDecoder({ maxTableBytes: 16_384 });
    for (let block = 0; block < 40; block++) {
      if (random(6) === 0) encoder.setMaxTableBytes([0, 64, 500, 4_096, 16_384][random(5)]!);
      const fields = Array.from({ length: random(12) }, (): HeaderField => {
        const name = random(3) === 0
          ? "x" + text(9, 97, 123)
          : ["cookie", "date", "x-a"][random(3)]!;
        const value = random(2) === 0
          ? String(random(20))
          : text(random(8) === 0 ? 900 : 30, 32, 256);
        return random(9) === 0 ? secretField(name, value) : [name, value];
      });
      assertEquals(decoder.decode(encoder.encode(fields)), fields, `seed ${seed}, block ${block}`);
    }
  }
});

Deno.test("HpackEncoder.encode() keeps secrets out of the table, also behind a decoder", () => {
  const never = 0x10;
  const first = (fields: HeaderField[]) => new HpackEncoder().encode(fields)[0]! & 0xf0;
  assertEquals(first([["authorization", "Basic YTpi"]]), never);
  assertEquals(first([["cookie", "id=1"]]), never);
  assertEquals(first([["x-token", "1"]]), 0x40);
  const block = new HpackEncoder().encode([secretField("x-token", "1")]);
  assertEquals(block[0]! & 0xf0, never);
  assertEquals(first(new HpackDecoder().decode(block)!), never);
});

Deno.test("HpackEncoder.encode() refuses characters that are no bytes", () => {
  assertThrows(() => new HpackEncoder().encode([["a", "€"]]), TypeError, "not Latin-1");
});
