import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { Needle } from "./needle.ts";
import { encodeTexts, templateOf, TextReader } from "./_text_column.ts";
import { buildFilter, hashesOf, mayContain } from "./_token_filter.ts";

const filterOf = (text: string, maxBytes = 1000) => buildFilter([Buffer.from(text)], maxBytes);

Deno.test("hashesOf() takes four bytes of a word unless all are hex digits, and one of each twelve", () => {
  const counts = {
    abc: 0,
    word: 1,
    words: 2,
    "wo rd": 0,
    face: 0,
    faces: 1,
    éé: 1,
    "0123456789a": 0,
    "0123456789ab": 1,
  };
  for (const [text, count] of Object.entries(counts)) {
    assertEquals(hashesOf(text, false).length, count, text);
  }
  assertEquals([hashesOf("WORD", false), hashesOf("éé", true).length], [
    hashesOf("word", false),
    0,
  ]);
});

// These bytes are our own output: other hashes would hide the lines of chunks that are already stored.
Deno.test("A filter's bytes stay those of the stored format", () => {
  const filter = Buffer.from(filterOf("Error in request 0123456789abcdef0123 café"));
  assertEquals(filter.toString("hex"), "948292125e5df2a07cda145a0ba907b45f3107");
});

Deno.test("buildFilter() rules out absent words, and gives up where it could not", () => {
  const words = Array.from({ length: 200 }, (_, i) => `x${i.toString(26).padStart(2, "0")}z`);
  const filter = filterOf(words.slice(0, 100).join(" "));
  const passing = words.filter((word) => mayContain(filter, hashesOf(word, false)));
  assertEquals([passing.slice(0, 100), passing.length < 105], [words.slice(0, 100), true]);
  assertEquals([filter.length, filter.at(-1)], [127, 7]);
  const lengths = [
    filterOf(words.join(" "), 25),
    filterOf(words.join(" "), 24),
    filterOf("\u212a"),
    filterOf("é"),
  ];
  assertEquals(lengths.map(({ length }) => length), [26, 0, 0, 2]);
  assertEquals(mayContain(new Uint8Array(0), hashesOf("word", false)), true);
  assertEquals([["word", "more"], ["word", "or"]].map((it) => new Needle(it).hasTokens), [
    true,
    false,
  ]);
});

Deno.test("templateOf() keeps the letters that cannot belong to a variable", () => {
  assertEquals(["a x1f bad be", "user 7", "face"].map(templateOf), [" x0 bad ", "user 0", ""]);
  const isExact = (text: string) => new Needle([text]).isAllInTemplates;
  assertEquals(["null", "x0x", "x1x", "null a"].map(isExact), [true, false, false, false]);
});

Deno.test("encodeTexts() stores each template once, and each variable in its column", () => {
  const texts = ["x 1 2f", "é bad", "x 33 4", "é bad"], bytes = Buffer.from(texts.join("\n"));
  const [dictionary, choices, variables] = encodeTexts(texts, bytes);
  assertEquals(Buffer.from(dictionary).toString("latin1"), "x 0 0\xff\xc3\xa9 bad\xff");
  assertEquals([...choices], [3, 3, ...Array(30).fill(0), 0, 0, 1, 2]);
  assertEquals(Buffer.from(variables).toString("latin1"), "\xb13\xb32\xe6\xb4");
  const reader = new TextReader(dictionary, choices, texts.length);
  const rowsOf = (...parts: string[]) => reader.rowsWhere(parts.map((part) => new Needle([part])));
  assertEquals([rowsOf("x"), rowsOf("bad"), rowsOf(" ", "é"), rowsOf("x", "é")], [[0, 2], [1, 3], [
    1,
    3,
  ], []]);
});

Deno.test("TextReader reads chosen rows among many templates and variables", () => {
  const texts = Array.from(
    { length: 400 },
    (_, i) => `${"x".repeat(i % 200)}${` ${i}`.repeat(i % 37)}`,
  );
  texts.push(...texts.slice(190, 200));
  const bytes = Buffer.from(texts.join("\n")),
    [dictionary, choices, variables] = encodeTexts(texts, bytes);
  const rows = [0, 1, 36, 73, 74, 399, 405];
  const read = new TextReader(dictionary, choices, texts.length).read(
    variables,
    bytes.length,
    rows,
  );
  assertEquals(read, rows.map((row) => texts[row]));
});
