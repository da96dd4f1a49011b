import { assertEquals, assertThrows } from "@std/assert";
import { decodeText, pieceDecoder, TextEncodingError } from "./decode_text.ts";

const REFUSAL = "Cannot read menu.txt: it is not UTF-8 in line 1. Save it as UTF-8.";
const NOT_UTF_8 = {
  "Windows-1250": Uint8Array.of(0x7a, 0xb3, 0x6f, 0x74, 0x79),
  "UTF-16LE": Uint8Array.of(0xff, 0xfe, 0x41, 0x00),
  "UTF-16BE": Uint8Array.of(0xfe, 0xff, 0x00, 0x41),
  "half a character": Uint8Array.of(0x41, 0xc3),
};

function decodeBytewise(bytes: Uint8Array, name: string): string {
  const decode = pieceDecoder(name);
  return Array.from(bytes, (byte) => decode(Uint8Array.of(byte))).join("") + decode();
}

for (const decode of [decodeText, decodeBytewise]) {
  Deno.test(`\`${decode.name}()\` drops only the first byte order mark`, () => {
    const bytes = new TextEncoder().encode("\ufeffzłoty\r\n😀\ufeff");
    assertEquals(decode(bytes, "menu.txt"), "złoty\r\n😀\ufeff");
  });

  Deno.test(`\`${decode.name}()\` names a file that is not UTF-8, and the remedy`, () => {
    for (const [name, bytes] of Object.entries(NOT_UTF_8)) {
      assertThrows(() => decode(bytes, "menu.txt"), TextEncodingError, REFUSAL, name);
    }
  });
}

Deno.test("the error for a file that is not UTF-8 names the first wrong line, however it is cut", () => {
  const start = new TextEncoder().encode("złoty\n\n😀\r\nz");
  for (const end of [[0xb3, 10, 0xb3], [0xc3, 10, 0x41], [0xc3]]) {
    const bytes = Uint8Array.of(...start, ...end);
    assertThrows(() => decodeText(bytes, "f"), TextEncodingError, "in line 4.");

    for (let cut = 0; cut <= bytes.length; cut++) {
      const pieces = [bytes.subarray(0, cut), bytes.subarray(cut), undefined];
      assertThrows(() => pieces.map(pieceDecoder("f")), TextEncodingError, "in line 4.");
    }
  }
});
