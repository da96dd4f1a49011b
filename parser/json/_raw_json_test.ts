// @ts-nocheck: tests need no type annotations
// Needs Deno: Node.js 20 lacks `JSON.rawJSON()`.
import { assertEquals } from "@std/assert";
import { applyPatch, diff, edit, equal, mergePatch, parse, stringify } from "./mod.ts";

Deno.test("`JSON.rawJSON()` is written, compared and patched as its scalar", () => {
  for (const text of ["12345678901234567890", "-1.50", "1E+400", '"a"', "true", "false"]) {
    const value = { raw: JSON.rawJSON(text), list: [{ toJSON: () => JSON.rawJSON(text) }] };
    const { raw } = value;
    assertEquals(stringify(value), JSON.stringify(value));
    assertEquals(stringify(raw), text);
    assertEquals(edit("[0]", "/0", raw), `[${text}]`);
    assertEquals([equal(raw, parse(text, { numbers: "source" })), equal(raw, 7)], [true, false]);

    const before = { raw: JSON.rawJSON("7") };
    for (
      const patched of [mergePatch(before, { raw }), applyPatch(before, diff(before, { raw }))]
    ) {
      assertEquals(stringify(patched), `{"raw":${text}}`);
    }
  }
  assertEquals(stringify([{ rawJSON: "1" }, JSON.rawJSON("null")]), '[{"rawJSON":"1"},null]');
});
