// @ts-nocheck: tests need no type annotations
import { assertEquals, assertThrows } from "@std/assert";
import type { FieldInfo, QueryLeaf } from "../_field_info.ts";
import { loadAnalysis } from "../analysis/analyzer.ts";
import { SearchError } from "../errors.ts";
import { createHighlighter } from "./highlight.ts";
import type { HighlightOptions } from "./highlight_options.ts";

const analyzer = (await loadAnalysis()).analyzer("standard");
const BODY = { name: "body", type: "text" } as FieldInfo;

function phrase(words: string, more: object = {}): QueryLeaf {
  const slots = words.split(" ").map((term, position) => ({ position, terms: [term] }));
  return { field: "body", slots, slop: 0, weight: 1, ...more };
}

function highlight(
  text: string | string[],
  leaves: QueryLeaf[],
  options: HighlightOptions = {},
): string[] | undefined {
  const values = [text].flat();
  const run = createHighlighter(
    { preTag: "[", postTag: "]", fields: ["body"], ...options },
    leaves,
    () => [BODY],
  );
  return run(() => ({ values, tokens: (sink) => analyzer.analyze(values.join("\0"), sink) })).body;
}

Deno.test("createHighlighter() marks the words of a phrase only where the phrase matches", () => {
  const text = "a fox, a quick fox, a quick red fox, a fox quick";
  assertEquals(highlight(text, [phrase("quick fox")]), [
    "a fox, a [quick] [fox], a quick red fox, a fox quick",
  ]);
  assertEquals(highlight(text, [phrase("quick fox", { slop: 1 })]), [
    "a fox, a [quick] [fox], a [quick] red [fox], a fox quick",
  ]);
  assertEquals(
    highlight("fox quick, then a quick red fox", [
      phrase("quick fox", { slop: 1, near: "ordered" }),
    ]),
    [
      "fox quick, then a [quick] red [fox]",
    ],
  );
  assertEquals(
    highlight("fox quick, then a quick red fox", [phrase("quick fox", { near: "unordered" })]),
    [
      "[fox] [quick], then a quick red fox",
    ],
  );
  assertEquals(highlight("no more", [phrase("no no", { slop: 2 })]), undefined);
});

Deno.test("createHighlighter() picks the sentences with rare and different words", () => {
  const text = "Tea and tea and tea. Nothing is here. Green tea is rare. More tea.";
  const leaves = [phrase("tea"), phrase("green", { weight: 3 })];
  assertEquals(highlight(text, leaves, { fragments: 1, fragmentLength: 22 }), [
    "[Green] [tea] is rare.",
  ]);
  assertEquals(highlight(text, leaves, { fragments: 2, fragmentLength: 22, order: "score" }), [
    "[Green] [tea] is rare.",
    "[Tea] and [tea] and [tea].",
  ]);
});

Deno.test("createHighlighter() cuts a long sentence between words, and never within a character", () => {
  const text = `${"before ".repeat(30)}tea ${"after ".repeat(30)}`;
  assertEquals(highlight(text, [phrase("tea")], { fragmentLength: 30 }), [
    "before before [tea] after after after",
  ]);
  const [fragment] = highlight(`${"🍵".repeat(60)}tea${"🍵".repeat(60)}`, [phrase("tea")], {
    fragmentLength: 33,
  })!;
  assertEquals(fragment, `${"🍵".repeat(6)}[tea]${"🍵".repeat(9)}`);
});

Deno.test("createHighlighter() keeps values apart, escapes HTML, and falls back on the text's start", () => {
  const leaves = [{ field: "body", test: (term: string) => term.startsWith("te"), weight: 1 }];
  assertEquals(highlight(["<b>tea", "none", "ten. Two"], leaves, { fragments: 0 }), [
    "&lt;b&gt;[tea]",
    "[ten]. Two",
  ]);
  assertEquals(highlight("<b>tea", leaves, { fields: { body: { escapeHtml: false } } }), [
    "<b>[tea]",
  ]);
  assertEquals(highlight("coffee with milk", leaves, { noMatchLength: 8 }), ["coffee with"]);
  const elsewhere = [phrase("tea", { field: "title" })];
  assertEquals(highlight("tea", elsewhere), undefined);
  assertEquals(highlight("tea", elsewhere, { requireFieldMatch: false }), ["[tea]"]);
});

Deno.test("createHighlighter() refuses a misspelt option", () => {
  const options = { fields: { body: { fragment: 1 } } } as HighlightOptions;
  assertThrows(() => highlight("tea", [], options), SearchError, 'Did you mean "fragments"?');
});
