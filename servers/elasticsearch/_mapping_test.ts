// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { textsAt } from "./_json.ts";
import { beside, integersAround } from "./_longs.ts";
import { fitsPattern } from "./_mapping.ts";
import { SearchError, SearchIndex } from "./mod.ts";

Deno.test("SearchIndex.open() names what is wrong with a field", async () => {
  const text = (rest: object) => ({ a: { type: "text", ...rest } });
  const cases: [fields: object, reason: string][] = [
    [text({ similarity: { k1: -1, b: 0 } }), "k1 from 0 on"],
    [text({ similarity: { k1: 0, b: -1 } }), "k1 from 0 on"],
    [text({ similarity: { k1: 0, b: 2 } }), "k1 from 0 on"],
    [text({ offsets: true, positions: false }), "offsets need positions"],
    [text({ variants: { b: "object" } }), "a variant cannot"],
    [text({ variants: { b: { type: "text", copyTo: ["c"] } } }), "a variant cannot"],
    [text({ variants: { b: { type: "text", variants: {} } } }), "a variant cannot"],
    [{ a: { type: "keyword", relations: [] } }, "lists of names"],
    [{ a: { type: "keyword", relations: { b: "c" } } }, "lists of names"],
    [{ a: "alias" }, 'it needs "path"'],
    [
      { a: { type: "alias", path: "n.b" }, n: { type: "nested", fields: { b: "long" } } },
      "in the same nested object",
    ],
    [{ a: { type: "alias", path: "o" }, o: "object" }, "a field with values"],
    [{ a: "long", "a.b": "long" }, "has the type long, not object"],
    [{ "a.b": "long", a: "long" }, '"type" cannot change'],
    [{ [`${"a.".repeat(100)}a`]: "long" }, "too deep"],
    [{ a: "long", b: "long", c: "long", d: "long" }, "the limit of 3 fields"],
  ];
  for (const [fields, reason] of cases) {
    await assertRejects(
      () => SearchIndex.open(undefined, { fields, limits: { maxFields: 3 } }),
      SearchError,
      reason,
    );
  }
  for (const path of ["", 1]) {
    await assertRejects(() => SearchIndex.open(path), SearchError, "the name of a folder");
  }
});

Deno.test("SearchIndex.extend() keeps what documents were indexed with", async () => {
  const fields = {
    "n.a": "text",
    n: "nested",
    off: { type: "object", enabled: false },
    old: { type: "date", meta: 1 },
    word: { type: "keyword", meta: 1 },
  };
  await using index = await SearchIndex.open(undefined, { fields });
  const completion = { type: "completion", completion: {} };
  await index.extend({
    fields: {
      off: "object",
      old: { type: "date", nanos: true, meta: 1 },
      word: { ...completion, meta: 1 },
    },
  });
  assertEquals(index.schema().fields, {
    n: { type: "nested", fields: { a: { type: "text" } } },
    off: fields.off,
    old: fields.old,
    word: fields.word,
  });
  const refused = [
    { fields: { off: { type: "object", enabled: true } } },
    { fields: { old: { type: "date", nanos: true, meta: 2 } } },
    { fields: { word: { ...completion, meta: 2 } } },
    { analysis: { analyzer: { default: { type: "simple" } } } },
  ];
  for (const schema of refused) {
    await assertRejects(() => index.extend(schema), SearchError, "change");
  }
  await index.extend({
    analysis: {
      analyzer: { other: { type: "simple" } },
      filter: { default: { type: "lowercase" } },
    },
  });
});

Deno.test("A document's values fit their fields, or it is refused with the reason", async () => {
  await using index = await SearchIndex.open(undefined, {
    fields: {
      long: { type: "long", nullValue: 7 },
      flag: "boolean",
      day: "date",
      object: "object",
      copied: { type: "keyword", copyTo: ["object"] },
      inward: { type: "keyword", copyTo: ["nested.a"] },
      nested: { type: "nested", fields: { a: { type: "keyword", copyTo: ["all"] } } },
    },
  });
  const cases: [id: string, document: object | string, outcome: string][] = [
    ["1", { long: "", flag: "", object: null, nested: { a: "up" } }, "created"],
    [
      "2",
      '{"least":-9223372036854775808,"below":-9223372036854775809,"beyond":100000000000000000000001}',
      "created",
    ],
    ["3", { day: "" }, "does not fit"],
    ["3", { copied: "a" }, 'cannot be copied to "object"'],
    ["3", { inward: "a" }, 'cannot be copied to "nested.a"'],
    ["", {}, "is empty"],
    ["é".repeat(256), {}, "created"],
    ["é".repeat(257), {}, "more than 512 bytes"],
    ["\ud800", {}, "a lone surrogate"],
  ];
  for (const [id, document, outcome] of cases) {
    assertStringIncludes(
      await index.put(id, document).then((it) => it.result, (error) => error.message),
      outcome,
    );
  }
  const terms = Object.entries({ long: 7, flag: false, all: "up" });
  assertEquals(
    await Promise.all(terms.map(([field, value]) => index.count({ type: "term", field, value }))),
    [1, 1, 1],
  );
  assertEquals(["least", "below", "beyond"].map((name) => index.schema().fields[name].type), [
    "long",
    "double",
    "double",
  ]);
  const results = await index.bulk(
    ["1", "none"].map((id) => ({ type: "update", id, change: () => null })),
  );
  assertEquals(results.map(({ result, version }) => [result, version]), [["deleted", 2], [
    "not_found",
    0,
  ]]);
  for (const documents of ["text", null, {}]) {
    await assertRejects(() => index.putAll(documents), SearchError, "iterable");
  }
});

Deno.test("The helpers for names, paths and longs hold at their edges", () => {
  assertEquals(["abc", "a-b-c", "ac", "cba", "abcb"].map((name) => fitsPattern("a*b*c", name)), [
    true,
    true,
    false,
    false,
    false,
  ]);
  assertEquals(
    textsAt({ a: [{ b: 1 }, { b: [null, "x"] }, 2], "a.b": true, ab: { b: 3 } }, "a.b"),
    ["1", "x", "true"],
  );
  assertEquals([integersAround("-1.5"), integersAround("15e-1"), integersAround("2.0")], [
    [-2, -1],
    [1, 2],
    [2, 2],
  ]);
  assertEquals([beside(Infinity, 1), beside(-Infinity, 1), beside(0, -1)], [
    Infinity,
    -Number.MAX_VALUE,
    -Number.MIN_VALUE,
  ]);
});

Deno.test("A range of fractions keeps them, and leaves out only its open bounds", async () => {
  await using index = await SearchIndex.open(undefined, {
    fields: { a: { type: "range", of: "double" } },
  });
  await index.put("1", { a: { gt: 0.5, lte: 1.5 } });
  const counts = [0.5, 0.51, 1.5, 1.51].map((value) =>
    index.count({ type: "term", field: "a", value })
  );
  assertEquals(await Promise.all(counts), [0, 1, 1, 0]);
});
