// @ts-nocheck: tests need no type annotations
import { assertEquals, assertThrows } from "@std/assert";
import { pageExamples } from "./page_examples.ts";

const block = (mark, code) => `\`\`\`ts${mark}\n${code}\n\`\`\`\n`;

/** Runs a program without its imports, exports and types. */
function run(page) {
  const script = pageExamples(page).at(-1).source
    .replace(/import .*?;|export \{\};|: unknown\[\]( \| undefined)?/g, "");
  new Function("__assertEquals", script)(assertEquals);
}

Deno.test("a page's setup comes before each later example, until the next setup", () => {
  const page = block("", "a") + block(" setup", "b") + block("", "c") + block(" no-run", "d") +
    block(" ignore", "e") + block(" setup", "f") + block("", "g");
  assertEquals(
    pageExamples(page).map(({ source, isRun }) => [source.replace(/\n|export.*/g, ""), isRun]),
    [["a", true], ["b", true], ["bc", true], ["bd", false], ["f", true], ["fg", true]],
  );
});

Deno.test("a continued setup is added to the setup before it", () => {
  const page = block(" setup", "a") + block("", "b") + block(" setup continued", "c") +
    block("", "d");
  assertEquals(
    pageExamples(page).map(({ source }) => source.replace(/\n|export.*/g, "")),
    ["a", "ab", "ac", "acd"],
  );
});

Deno.test("an example fails if the result in its comment is wrong", () => {
  run(block("", 'console.log(1 + 1, "a"); // => 2, "a"'));
  run(block("", "console.log([{ a: 1 }]);\n// => [\n//   { a: 1 },\n// ]\n// A remark."));
  assertThrows(() => run(block("", "console.log(1 + 1); // => 3")));
  assertThrows(() => run(block("", "1 + 1; // => 2")));
});
