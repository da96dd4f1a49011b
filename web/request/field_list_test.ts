// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { FieldList } from "./field_list.ts";

const NAMES = ["vary", "Vary", "Set-Cookie", "a b", "", 7];
const VALUES = ["a", "", " b\t", "a\r\nx: y", 1];

/** The results of some calls, with `true` for a refusal, and the fields that they leave. */
function outcomesOf(fields, calls) {
  const results = calls.map(([method, ...args]) => {
    try {
      return [fields[method](...args), fields.has(args[0]), fields.get(args[0])];
    } catch (error) {
      return error instanceof TypeError;
    }
  });
  const left = fields instanceof FieldList ? fields.toArray() : [...fields];
  // Deno's iterator drops an empty first value, which its `get()` and the standard keep.
  const lines = left.map(([name, value]) =>
    `${name.toLowerCase()}: ${value.replace(/^(, )+/, "")}`
  );
  return JSON.stringify([calls, results, fields.getSetCookie(), lines.sort()]);
}

function compare(...calls) {
  assertEquals(outcomesOf(new FieldList(), calls), outcomesOf(new Headers(), calls));
}

Deno.test("`FieldList` does what `Headers` does, for any two changes", () => {
  const calls = NAMES.flatMap((name) => [
    ["delete", name],
    ...VALUES.flatMap((value) => [["set", name, value], ["append", name, value]]),
  ]);
  for (const first of calls) for (const second of calls) compare(first, first, second);
});

Deno.test("`FieldList` refuses and trims the same characters as `Headers`", () => {
  for (let code = 0; code <= 0x100; code++) {
    const char = String.fromCharCode(code);
    for (const text of [char, `${char}a`, `a${char}`, `a${char}b`]) {
      compare(["set", "name", text], ["append", text, "value"]);
    }
  }
});

Deno.test("a copy of a `FieldList` shares no change with it", () => {
  const original = new FieldList();
  original.set("vary", "a");

  const copy = original.copy();
  copy.append("vary", "b");
  copy.append("set-cookie", "user=ada");
  assertEquals([original.toArray(), original.has("set-cookie")], [[["vary", "a"]], false]);
});
