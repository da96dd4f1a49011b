import { assertEquals, assertMatch, assertThrows } from "@std/assert";
import { compileScript } from "./script.ts";
import { ScriptError, toJson } from "./values.ts";

function failureOf(source: string): string {
  const run = () => toJson(compileScript(source, ["params"])([new Map()]));
  return assertThrows(run, ScriptError, undefined, source.slice(0, 80)).message;
}

const LONG_TEXT = "def s = 'x'; for (int i = 0; i < 23; i++) { s += s }";
/** Uses nine tenths of the steps in little time, since comparing a long text counts as many. */
const HEAD_START = `${LONG_TEXT} for (int i = 0; i < 27; i++) { s == 'y' }`;

Deno.test("a script ends when it has used its steps, and cannot catch that", () => {
  assertEquals(compileScript(`${HEAD_START} true`, [])([]), true);
  for (
    const source of [
      "while (true) {}",
      `${HEAD_START} while (true) { try { while (true) {} } catch (Exception e) {} }`,
      `int f(int n) { return n == 0 ? 0 : f(n - 1) + f(n - 1) } ${HEAD_START} f(60)`,
      "def l = new int[100000]; while (true) { l.contains(1) }",
      `${LONG_TEXT} def m = [s + '': 1]; while (true) { m[s] }`,
      `${LONG_TEXT} s.lastIndexOf(s.substring(4000000) + 'y')`,
      `${HEAD_START} def a = [1], b = [1]; for (int i = 0; i < 60; i++) { a = [a, a]; b = [b, b] } a == b`,
    ]
  ) assertMatch(failureOf(source), /maximum number of statements/, source);
});

Deno.test("a script ends when it has used its memory", () => {
  for (
    const source of [
      "def s = 'x'; while (true) { s += s }",
      "def l = [1]; while (true) { l.addAll(l) }",
      "new long[2000000000]",
      `${LONG_TEXT} s.substring(8000000).replace('x', s)`,
      `${LONG_TEXT} def l = [s]; for (int i = 0; i < 60; i++) { l = [l, l] } l`,
    ]
  ) assertMatch(failureOf(source), /allocated more than/, source);
});

Deno.test("depth is bounded in a script's text, its calls and its values", () => {
  const deep = ["(".repeat(9_000), "1+".repeat(9_000) + 1, "{".repeat(9_000), "!".repeat(9_000)];
  for (const source of [...deep, "int f() { return f() } f()"]) {
    assertMatch(failureOf(source), /too deeply|operators and brackets/);
  }
  assertMatch(failureOf("def l = []; l.add(l); '' + l"), /self-referencing/);
  assertMatch(failureOf(" ".repeat(70_000)), /longer than 65535/);
});

Deno.test("a script reaches no property of JavaScript's objects", () => {
  for (const owner of ["''", "[]", "(x -> x)", "Instant.ofEpochMilli(0)", "new HashSet()", "1.5"]) {
    for (const member of ["constructor", "__proto__", "constructor()", "valueOf()", "call()"]) {
      assertMatch(failureOf(`(${owner}).${member}`), /not found/);
    }
  }
  assertMatch(failureOf("globalThis"), /cannot resolve symbol/);
  assertMatch(failureOf("Math.constructor('1')"), /Unknown call/);
  const result = toJson(compileScript("def m = [:]; m.__proto__ = ['a': 1]; m", [])([]));
  assertEquals(JSON.stringify(result), '{"__proto__":{"a":1}}');
});
