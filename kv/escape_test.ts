import { assertEquals, assertThrows } from "@std/assert";
import { randomIntegers } from "../_internal/testing/random.ts";
import { drawSeeds } from "../_internal/testing/seeds.ts";
import { EncodingError } from "./mod.ts";
import { escapeBytes } from "../_internal/bytes/escape_bytes.ts";
import { unescapeBytes } from "./escape.ts";

const bytes = (text: string) => new TextEncoder().encode(text);

Deno.test("`escapeBytes()` leaves printable text and escapes what could do harm", () => {
  assertEquals(escapeBytes(bytes("ab ü 中 😀 <b>")), "ab ü 中 😀 <b>");
  assertEquals(escapeBytes(bytes("a\n\t\x1b[2J\0")), "a\\x0a\\x09\\x1b[2J\\x00");
  assertEquals(escapeBytes(bytes("\u202eabc\u2028")), "\\xe2\\x80\\xaeabc\\xe2\\x80\\xa8");
  assertEquals(escapeBytes(bytes("\\x00")), "\\\\x00");
  assertEquals(escapeBytes(Uint8Array.of(97, 0xc3, 0x5c, 0xff)), "a\\xc3\\\\\\xff");
});

Deno.test("`unescapeBytes()` takes back what `escapeBytes()` gave, for any bytes (seeded)", () => {
  for (const seed of drawSeeds([3])) {
    const random = randomIntegers(seed);
    for (let round = 0; round < 2000; round++) {
      const value = Uint8Array.from({ length: round % 40 }, () => {
        return [random(256), 0x5c, 0x78, 0x61, 0xc3, 0xbc][random(6)]!;
      });
      const text = escapeBytes(value);
      assertEquals(unescapeBytes(text), value);
      // deno-lint-ignore no-control-regex -- none of these is left
      assertEquals(/[\0-\x1f\x7f]/.test(text), false);
    }
  }
});

for (const text of ["\\", "a\\", "\\x", "\\x0", "\\x0g", "\\n"]) {
  Deno.test(`\`unescapeBytes()\` refuses ${text}`, () => {
    assertThrows(() => unescapeBytes(text), EncodingError);
  });
}
