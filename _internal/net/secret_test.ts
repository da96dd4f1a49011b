import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { isSameDigest, isSameSecret, readAuthorization, Secrets } from "./secret.ts";

const basic = (pair: string) => `Basic ${Buffer.from(pair).toString("base64")}`;

Deno.test("`readAuthorization()` reads Basic and other schemes, and nothing malformed", () => {
  assertEquals(readAuthorization(basic("zoë:a:ß")), {
    scheme: "basic",
    username: "zoë",
    secret: "a:ß",
  });
  assertEquals(readAuthorization("BEARER  a b"), { scheme: "bearer", username: "", secret: "a b" });
  for (const field of [null, undefined, "", "Bearer", "Bearer  ", basic("no colon")]) {
    assertEquals(readAuthorization(field), undefined, String(field));
  }
});

Deno.test("`Secrets.authenticate()` takes any of its secrets by Basic or Bearer", () => {
  const secrets = new Secrets("one", undefined, "two");
  const cases: [field: string | null, username: string | undefined][] = [
    [basic("ada:one"), "ada"],
    [basic(":two"), ""],
    ["bearer two", ""],
    [basic("one:"), undefined],
    ["Bearer on", undefined],
    ["Bearer undefined", undefined],
    ["Digest one", undefined],
    [null, undefined],
  ];
  for (const [field, username] of cases) {
    assertEquals(secrets.authenticate(field), username, String(field));
  }
  assertEquals(new Secrets(undefined).authenticate(null), "");
  assertEquals(new Secrets(undefined).has(""), false);
});

Deno.test("`isSameSecret()` and `isSameDigest()` compare values of any length", () => {
  assertEquals(["a", "b", "ab"].map((text) => isSameSecret("a", text)), [true, false, false]);
  const digests = [[1], [2], [1, 0]].map((bytes) => Uint8Array.from(bytes));
  assertEquals(digests.map((bytes) => isSameDigest(digests[0]!, bytes)), [true, false, false]);
});
