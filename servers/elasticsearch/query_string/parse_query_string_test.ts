// @ts-nocheck: tests need no type annotations
import { assertEquals, assertThrows } from "@std/assert";
import { SearchError } from "../errors.ts";
import { SearchIndex } from "../search_index.ts";
import { parseQueryString } from "./parse_query_string.ts";

async function openIndex() {
  const index = await SearchIndex.open(undefined, {
    fields: {
      title: { type: "text", analyzer: "english" },
      tag: "keyword",
      year: "long",
      at: "date",
    },
  });
  await index.putAll([
    { id: 1, title: "The quick brown fox", tag: "Red Fox", year: 1999, at: "2020-01-31" },
    { id: 2, title: "The lazy dog", tag: "a:b", year: 2005 },
    { id: 3, title: "A fox and a dog", year: 2010, at: "2021-06-01" },
  ]);
  return index;
}

async function check(cases, shared = {}) {
  await using index = await openIndex();
  for (const [text, expected, options] of cases) {
    const query = parseQueryString(text, index, { ...shared, ...options });
    const { hits } = await index.search({ query, sort: [{ field: "year" }] });
    assertEquals(hits.map(({ id }) => id).join(""), expected, text);
  }
}

Deno.test("parseQueryString() reads Lucene's syntax", () =>
  check([
    ["", ""],
    ["*", "123"],
    ["fox dog", "123"],
    ["fox dog", "3", { operator: "and" }],
    ["quick OR lazy", "12", { operator: "and" }],
    ["quick brown dog", "1", { fields: ["title"], minimumShouldMatch: 2 }],
    ["fox && !dog", "1"],
    ["-fox", "2"],
    ["quick OR fox AND dog", "3"],
    ["title:(+the +foxes)", "13"],
    ['"quick fox"', ""],
    ['"quick fox"~1^2', "1"],
    ["tag:(Red Fox)", "1"],
    ["tag:a\\:b", "2"],
    ["QUI* OR l?zi", "12"],
    ["title:/b.+n/ quikc~", "1"],
    ["year:[1999 TO 2010}", "12"],
    ["year:>=2005 AND at:{2020-01-31 TO *]", "3"],
    ["2005", "2"],
    ["at:* AND _exists_:tag", "1"],
    ["ti\\*:lazy _id:1", "12"],
    ["year:soon OR nothing:here", ""],
  ]));

Deno.test("parseQueryString() names the place of a syntax error", async () => {
  await using index = await openIndex();
  for (
    const [text, message] of [
      ["fox AND", "ends early"],
      ["(fox", "ends early"],
      ["fox)", "unexpected ) at position 3"],
      ['a "b', '" at position 2 is misplaced or not closed'],
      ["year:[1 2]", "[a TO b]"],
      ["(".repeat(5_000), "nested too deeply"],
      ["x".repeat(40_000), "longer than"],
    ]
  ) assertThrows(() => parseQueryString(text, index), SearchError, message);
  assertThrows(
    () => parseQueryString("19*", index, { fields: ["year"] }),
    SearchError,
    "long field",
  );
  assertThrows(() => parseQueryString("*x", index, { leadingWildcards: false }), SearchError, "*x");
  assertThrows(() => parseQueryString("x", index, { field: "title" }), TypeError, '"fields"');
});

Deno.test("parseQueryString() reads the simple syntax, which has no errors", () =>
  check([
    ["fox + dog", "3"],
    ["quick | lazy + dog", "2"],
    ["quick | (lazy + dog)", "12"],
    ["fox -dog", "1", { operator: "and" }],
    ['"brown fox" laz*', "12"],
    ['"quick fox"~1 dig~1', "123"],
    ['+ ) "quick ( \\', "1"],
    ["qui*", "", { simple: ["and", "or"] }],
    [`${"(".repeat(9_000)}lazy${")".repeat(9_000)}`, "2"],
  ], { simple: true, fields: ["title"] }));
