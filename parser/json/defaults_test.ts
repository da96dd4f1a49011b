// @ts-nocheck: tests need no type annotations
import { assertEquals, assertThrows } from "@std/assert";
import * as json from "./mod.ts";

const { diff, equal, mergePatch, parse, stringify } = json;
const read = (text, stream) => Array.fromAsync(new Blob([text]).stream().pipeThrough(stream));

Deno.test("Parsing keeps the digits of every integer", async () => {
  const text = "[1234567890123456789,-9007199254740993,1152921504606846976,9007199254740992,1e+30]";
  const value = [1234567890123456789n, -9007199254740993n, 2n ** 60n, 2n ** 53n, 1e30];
  assertEquals(parse(text), value);
  assertEquals(parse(`["ä",${text}]`), ["ä", value]);
  assertEquals(parse(text, { dialect: "jsonc" }), value);
  assertEquals(new json.JsonDocument(text).get(""), value);
  assertEquals(await read(text, new json.JsonParseStream()), [value]);
  assertEquals(await read(text, new json.JsonLinesParseStream()), [value]);
  assertEquals(stringify(value), text);

  assertEquals(parse(text, { numbers: "number" }), JSON.parse(text));
  assertEquals(await read(text, new json.JsonParseStream({ numbers: "number" })), [
    JSON.parse(text),
  ]);
});

Deno.test("A parsed schema with 64-bit limits validates parsed values", () => {
  const schema = new json.JsonSchema(parse('{"type":"integer","maximum":9223372036854775807}'));
  assertEquals(schema.validate(parse("9223372036854775807")).length, 0);
  assertEquals(schema.validate(parse("9223372036854775808")).length, 1);
});

Deno.test("Every reader skips a byte order mark", async () => {
  const text = "\ufeff[1]";
  assertEquals(parse(text), [1]);
  assertEquals(parse(new TextEncoder().encode(text)), [1]);
  assertEquals(new json.JsonDocument(text).get("/0"), 1);
  assertEquals(parse(json.format(text)), [1]);
  assertEquals([...json.tokenize(text)].length, [...json.tokenize("[1]")].length);
  assertEquals(await read(text, new json.JsonParseStream()), [[1]]);
  assertEquals(await read(text, new json.JsonLinesParseStream()), [[1]]);
  assertEquals(await read("\ufeff\r\n1", new json.JsonLinesParseStream()), [1]);
});

Deno.test("`stringify()` refuses numbers that are not finite", () => {
  for (const options of [{}, { indent: 2 }]) {
    assertThrows(() => stringify({ limit: Infinity }, options), json.JsonValueError, "nonFinite");
  }
  assertEquals(stringify([NaN], { nonFinite: "null" }), "[null]");
});

Deno.test("Comparing and merging refuse values whose contents they cannot see", () => {
  const makers = [
    (n) => new Set([n]),
    (n) => new Map([["a", n]]),
    (n) => Promise.resolve({ n }),
    (n) => new URLSearchParams({ n }),
  ];
  for (const make of makers) {
    const calls = [
      () => equal({ a: make(1) }, { a: make(2) }),
      () => equal({}, make(1)),
      () => diff({ a: make(1) }, { a: make(2) }),
      () => mergePatch(make(1), { a: 2 }),
      () => mergePatch({ a: 1 }, make(1)),
      () => mergePatch({ a: make(1) }, { a: { b: 2 } }),
    ];
    for (const call of calls) {
      assertEquals(assertThrows(call, json.JsonValueError).code, "not-json");
    }
  }

  assertEquals(equal(new Uint8Array(), new Uint8Array()), true);
  assertEquals(mergePatch({ a: new Date(0) }, { a: { b: 1 } }), { a: { b: 1 } });
});
