import { assertEquals } from "@std/assert";
import { createHash } from "node:crypto";
import { sha256 } from "./sha256.ts";

Deno.test("`sha256()` agrees with `node:crypto` at every length of up to four blocks", () => {
  for (let length = 0; length <= 256; length++) {
    const message = Uint8Array.from({ length }, (_, index) => index * 151 + length);
    assertEquals(sha256(message).toHex(), createHash("sha256").update(message).digest("hex"));
  }
});
