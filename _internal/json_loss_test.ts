import { assertEquals } from "@std/assert";
import { findJsonLoss } from "./json_loss.ts";

function nest(value: unknown, depth: number): unknown {
  for (let level = 0; level < depth; level++) value = { inner: [value] };
  return value;
}

const CASES = [
  { name: "plain data", value: { a: [1, "b", null, undefined, true] }, isLost: false },
  { name: "an object without a prototype", value: Object.create(null), isLost: false },
  { name: "a date", value: new Date(0), isLost: false },
  { name: "a date where text is refused", value: new Date(0), refusesText: true, isLost: true },
  { name: "an invalid date", value: new Date(NaN), isLost: true },
  { name: "NaN", value: NaN, isLost: true },
  { name: "a function", value: { run() {} }, isLost: true },
  { name: "a map", value: new Map(), isLost: true },
  { name: "bytes", value: new Uint8Array(1), isLost: true },
  { name: "a namespace", value: Math, isLost: true },
  { name: "inherited fields", value: Object.create({ a: 1 }), isLost: true },
  { name: "a set from toJSON()", value: { toJSON: () => new Set() }, isLost: true },
];

Deno.test("`findJsonLoss()` gives the same answer at every depth", () => {
  for (const { name, value, refusesText = false, isLost } of CASES) {
    for (const depth of [0, 1, 100]) {
      const loss = findJsonLoss(nest(value, depth), { refusesText });
      assertEquals(loss !== undefined, isLost, `${name} at depth ${depth}`);
    }
  }
});
