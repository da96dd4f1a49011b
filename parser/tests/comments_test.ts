// @ts-nocheck: tests need no type annotations
import { assertEquals, assertThrows } from "@std/assert";
import {
  group,
  hardLine,
  indent,
  Lexer,
  line,
  lineSuffix,
  printDocument,
  suffixBreak,
  TokenStream,
} from "../mod.ts";

const LEXER = new Lexer([
  { name: "space", pattern: /\s+/, skip: true },
  { name: "comment", pattern: /\/\/.*|\/\*[^]*?\*\//, skip: true },
  { name: "comment", literal: "(*", push: "comment", skip: true },
  { name: "comment", pattern: /[^*]+/, modes: ["comment"], skip: true },
  { name: "comment", literal: "*)", modes: ["comment"], pop: true, skip: true },
  { name: "word", pattern: /\w+/ },
]);

/** Lists each token between its comments. A comment that ends its line has a `$`. */
function layOut(text) {
  const stream = new TokenStream(LEXER, text, { comments: ["comment"] });
  const show = (comments) => comments.map(({ text, endsLine }) => text + (endsLine ? "$" : ""));
  return Array.from(
    { length: stream.length },
    (_, index) =>
      [
        ...show(stream.commentsBefore(index)),
        stream.text(index),
        ...show(stream.commentsAfter(index)),
      ]
        .join(" ").trim(),
  );
}

Deno.test("Each comment belongs to the token whose line it ends, or else to the next", () => {
  assertEquals(layOut("// 1\na /* 2 */ // 3\r\n// 4\nb /* 5 */ c (* 6 *)\n\n/* 7 */"), [
    "// 1$ a /* 2 */ // 3$",
    "// 4$ b",
    "/* 5 */ c (* 6 *)$",
    "/* 7 */$",
  ]);
  assertEquals([layOut("a // 1"), layOut("// 1"), layOut("")], [["a // 1$", ""], ["// 1$"], [""]]);
  assertThrows(() => new TokenStream(LEXER, "a").commentsBefore(), TypeError, "option comments");
});

Deno.test("`lineSuffix()` stays on its line, and nothing is printed after it there", () => {
  const list = (first) => group("[", indent(line, group(first), ",", line, "b"), line, "]");
  assertEquals(printDocument(list("a")), "[ a, b ]");
  assertEquals(printDocument(list(["a", lineSuffix(" // 1")])), "[\n  a, // 1\n  b\n]");
  assertEquals(printDocument(["a", lineSuffix(" // 1"), ";"]), "a; // 1");
});

Deno.test("Comments that touch stay apart, unless one has several parts", () => {
  assertEquals(layOut("/*1*//*2*/(*3*)(*4*)a"), ["/*1*/ /*2*/ (*3*) (*4*) a", ""]);
  const options = { comments: ["word"] };
  assertThrows(() => new TokenStream(LEXER, "a", options), TypeError, "skip: true");
});

Deno.test("A comment never ends up inside another", () => {
  const [one, two] = [lineSuffix(" // 1"), lineSuffix(" /* 2\n*/")];
  assertEquals(printDocument(indent(hardLine, "a", one, ",", two)), "\n  a, // 1\n  /* 2\n*/");
  assertEquals(printDocument(["a", two, suffixBreak, "// 3"]), "a /* 2\n*/\n// 3");
  assertEquals(printDocument(["a", suffixBreak, "/* 3 */"]), "a/* 3 */");
});
