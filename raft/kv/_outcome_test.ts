// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { codecs } from "../../kv/mod.ts";
import { encodeOutcome } from "./_outcome.ts";

Deno.test("`encodeOutcome()` stores every result in the `structured` encoding", () => {
  for (const digest of [0, 7, 2 ** 48 - 1]) {
    for (const result of [undefined, null, true, false, 0, -0, 1.5, NaN, 2 ** 53, "a", 1n, {}]) {
      const stored = encodeOutcome(digest, { ok: true, result }, { keepsFields: true });
      assertEquals(codecs.structured.decode(stored), [digest, "result", result]);
    }
  }
});
