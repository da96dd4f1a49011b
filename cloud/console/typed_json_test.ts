import { assertEquals, assertThrows } from "@std/assert";
import { parseTypedJson } from "./typed_json.ts";

Deno.test("parseTypedJson() refuses only an integer that would be rounded", () => {
  const text = '["\\" 9007199254740993", 0.9007199254740993, 1e30, 9007199254740992, -0]';
  assertEquals(parseTypedJson(text), JSON.parse(text));
  assertThrows(() => parseTypedJson('{"sku": -9007199254740993}'), RangeError, "be rounded");
});
