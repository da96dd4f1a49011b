import { assertEquals } from "@std/assert";
import { createHmac } from "node:crypto";
import { Signer } from "./_signer.ts";

Deno.test("`Signer` writes the HMAC of `node:crypto` for keys and texts of any length", () => {
  for (const key of ["k".repeat(16), "k".repeat(64), "k".repeat(65), "ä".repeat(40)]) {
    const signer = new Signer("a test", [key]);
    for (let length = 0; length < 600; length += length < 140 ? 1 : 23) {
      const text = "x".repeat(length) + (length % 5 === 0 ? "ë😀\ud800" : "");
      const mac = createHmac("sha256", key).update(`4:cart${text}`).digest("base64url");

      assertEquals(signer.sign("cart", text), `${text}.${mac}`);
      assertEquals(signer.verify("cart", `${text}.${mac}`), text);
      assertEquals(signer.verify("cart", `${text}y.${mac}`), undefined);
    }
  }
});
