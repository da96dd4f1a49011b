// Slow: it loads the TypeScript compiler.
import { assertEquals, assertStringIncludes } from "@std/assert";
import { withPureMarks } from "./_pure_marks.ts";

Deno.test("`withPureMarks()` marks values that have no effect (Deno)", () => {
  const cases = [
    ["new TextEncoder()", "/*@__PURE__*/new TextEncoder()"],
    ["{ ...B, c: oneOf$1(1) }", "/*@__PURE__*/(() => ({ ...B, c: oneOf$1(1) }))()"],
    ["B.map((c) => c.d)", "/*@__PURE__*/B.map((c) => c.d)"],
    ["[B.c, () => run()]", "/*@__PURE__*/(() => ([B.c, () => run()]))()"],
    [
      "class extends TransformStream {}",
      "class extends /*@__PURE__*/(() => (TransformStream))() {}",
    ],
  ];
  for (const [value, marked] of cases) {
    assertEquals(withPureMarks(`const A = ${value};`), `const A = ${marked};`);
  }
});

Deno.test("`withPureMarks()` leaves values that have an effect or need no mark (Deno)", () => {
  const values = [
    ...["register(B)", "{ ...B, c: register() }", "new Server()", "B.push(1)", "tag`${B}`"],
    ...["B.map(register)", "B.map((c) => register(c))", "B.map((c) => D[c] = 1)"],
    ...["B.map(function () {})", "B.fill(0)", "Object.freeze(B)", "B.c++", "B.c ??= 1"],
    ...["await B.c", "delete B.c", "{ [register()]() {}, ...B }"],
    ...["() => B.c", "{ b: [1, C] }", "class extends B {}"],
  ];
  for (const value of values) {
    assertEquals(withPureMarks(`const A = ${value};`), `const A = ${value};`);
  }
});

Deno.test("`withPureMarks()` keeps the name and the hoisting of a function (Deno)", () => {
  const code = withPureMarks(`__name(read$1, "read");
    const early = [read$1.name, read$1(2)];
    function read$1(count) { return count === 0 ? read() : read$1(count - 1); }
    function read() { return "other"; }`);
  assertStringIncludes(code, "const read$1 = /*@__PURE__*/__name(function (count)");

  const rename = (target: object, value: string) =>
    Object.defineProperty(target, "name", { value });
  assertEquals(new Function("__name", `${code}; return early`)(rename), ["read", "other"]);
});
