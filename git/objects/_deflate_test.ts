import { assert, assertEquals } from "@std/assert";
import { inflateSync } from "node:zlib";
import { deflateFixed } from "./_deflate.ts";

Deno.test("`deflateFixed()` writes what zlib reads back", () => {
  for (let size = 0; size < 4096; size += 1 + (size >> 3)) {
    for (const period of [1, 2, 7, 300, 1500]) {
      const data = Uint8Array.from({ length: size }, (_, i) => (i % period) ** 3 % 257);
      assertEquals(new Uint8Array(inflateSync(deflateFixed(data))), data, `${size}, ${period}`);
    }
  }
  assert(deflateFixed(new Uint8Array(4096)).length < 80);
});
