import { assertEquals } from "@std/assert";
import { crc32c, maskCrc } from "./crc32c.ts";

Deno.test("`crc32c()` gives the values of RFC 3720, appendix B.4", () => {
  assertEquals(crc32c(new Uint8Array(32), 0, 32), 0x8a9136aa);
  assertEquals(crc32c(new Uint8Array(32).fill(0xff), 0, 32), 0x62a8ab43);
  assertEquals(crc32c(Uint8Array.from({ length: 32 }, (_, i) => i), 0, 32), 0x46dd794e);
});

Deno.test("`crc32c()` continues from the CRC of what came before", () => {
  const bytes = new TextEncoder().encode("hello world, and some more bytes");
  const head = crc32c(bytes, 0, 6);
  assertEquals(crc32c(bytes, 6, bytes.length - 6, head), crc32c(bytes, 0, bytes.length));
  assertEquals(maskCrc(0), 0xa282ead8);
});

Deno.test("`crc32c()` of a long range is that of its short parts", () => {
  const bytes = Uint8Array.from({ length: 5_000 }, (_, i) => i * i >> 3).subarray(3);
  for (const length of [1023, 1024, 1025, 1039, 4_990]) {
    let expected = 7;
    for (let at = 0; at < length; at++) expected = crc32c(bytes, 5 + at, 1, expected);
    assertEquals(crc32c(bytes, 5, length, 7), expected, `length ${length}`);
  }
});
