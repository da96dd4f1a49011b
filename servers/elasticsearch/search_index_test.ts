// @ts-nocheck: tests need no type annotations
import {
  assert,
  assertEquals,
  assertRejects,
  assertStringIncludes,
  assertThrows,
} from "@std/assert";
import { MemoryFileSystem } from "../../_internal/disk/memory_file_system.ts";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { DEEP } from "../../_internal/testing/depth.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { SearchError, SearchIndex } from "./mod.ts";

async function refuses(promise, code, text) {
  const error = await assertRejects(() => promise, SearchError);
  assertStringIncludes(error.message, text);
  assertEquals(error.code, code);
}

const ids = async (index, query) => (await index.search({ query })).hits.map(({ id }) => id);

Deno.test("writes have versions, sequences and conditions", async () => {
  await using index = await SearchIndex.open();
  assertEquals(await index.put("a", { n: 1 }), {
    id: "a",
    result: "created",
    version: 1,
    sequence: 0,
  });
  index.refresh();
  assertEquals(await index.put("a", { n: 2 }, { ifSequence: 0 }), {
    id: "a",
    result: "updated",
    version: 2,
    sequence: 1,
  });
  await refuses(index.put("a", {}, { ifSequence: 0 }), "conflict", "its sequence is 1, not 0");
  await refuses(index.put("a", {}, { ifAbsent: true }), "conflict", "it exists");
  assertEquals((await index.delete("a", { version: 9 })).result, "deleted");
  await refuses(index.put("a", {}, { version: 9 }), "conflict", "version 9 is not below 9");
  assertEquals((await index.delete("b")).result, "not_found");
  const results = await index.bulk([
    { type: "update", id: "c", change: (current) => ({ n: (current?.n ?? 0) + 1 }) },
    { type: "put", document: { n: "many" } },
    { type: "update", id: "c", change: (current) => ({ n: current.n + 1 }) },
    { type: "update", id: "c", change: () => undefined },
    { type: "upsert", id: "c", document: {} },
    { type: "update", id: "c", change: () => Promise.resolve({ n: 7 }) },
  ]);
  assertEquals(results.map((one) => one.result ?? one.code), [
    "created",
    "invalid_document",
    "updated",
    "unchanged",
    "invalid_argument",
    "invalid_document",
  ]);
  assertEquals((await index.get("c")).document, { n: 2 });
});

Deno.test("JSON text comes back as it was written, and a lone surrogate survives in it", async () => {
  await using index = await SearchIndex.open();
  const text = '{ "big": 18446744073709551615, "word": "é😀" }';
  await index.put("😀", text);
  await index.put("half", '{"word":"a \ud83d b"}');
  assertEquals(
    (await index.search({ query: "é", documents: "text" })).hits.map((hit) => [hit.id, hit.text]),
    [["😀", text]],
  );
  assertEquals((await index.get("half")).document, { word: "a \ud83d b" });
  await refuses(index.put("\ud83d", {}), "invalid_argument", "lone surrogate");
});

Deno.test("new fields get a type from their first value, up to a limit", async () => {
  await using index = await SearchIndex.open(undefined, { limits: { maxFields: 12 } });
  await index.put("1", {
    at: new Date(0),
    n: [null, 1],
    f: 1.5,
    ok: true,
    "a.b": "x",
    none: null,
    ["__proto__"]: 3,
  });
  const { fields } = index.schema();
  assertEquals(Object.entries(fields).map(([name, { type }]) => `${name} ${type}`), [
    "at date",
    "n double",
    "f double",
    "ok boolean",
    "a object",
    "__proto__ double",
  ]);
  assertEquals(fields.a.fields.b, {
    type: "text",
    variants: { keyword: { type: "keyword", ignoreAbove: 256 } },
  });
  await refuses(
    index.put("2", { v: 1, w: 1, x: 1, y: 1, z: 1 }),
    "invalid_argument",
    "the limit of 12 fields",
  );
  await refuses(
    index.put("2", { fresh: 1, n: "many" }),
    "invalid_document",
    '"many" does not fit "n" of type double',
  );
  assertEquals(index.schema().fields, fields);
});

Deno.test("a document that is refused leaves the earlier one in place", async () => {
  const fields = {
    key: "keyword",
    n: "byte",
    big: "long",
    o: "object",
    many: "nested",
    ip: "ip",
    strict: { type: "object", dynamic: "strict" },
  };
  await using index = await SearchIndex.open(undefined, {
    fields,
    limits: { maxDocumentBytes: 5e6 },
  });
  await index.put("1", { text: "kept" });
  const circle = {};
  circle.self = circle;
  for (
    const [document, reason] of [
      [{ text: "lost", key: "é".repeat(16_384) }, "more than 32766 bytes"],
      [{ n: 128 }, "128 does not fit"],
      ['{"big":9223372036854775808}', "has 64 bits"],
      [{ o: 1 }, "must be an object"],
      [{ key: { a: 1 } }, "does not fit"],
      [{ ip: "1.2.3" }, "does not fit"],
      [{ "": 1 }, "is empty"],
      [{ _id: 1 }, "the engine uses that name"],
      [{ many: Array(10_001).fill({}) }, "more than 10000 nested objects"],
      [`${'{"d":'.repeat(DEEP / 10)}1${"}".repeat(DEEP / 10)}`, "more than 20 objects deep"],
      [`{"d":${"[".repeat(DEEP)}${"]".repeat(DEEP)}}`, "nested too deeply"],
      [{ text: "x".repeat(5e6) }, "more than 5000000 bytes"],
      ["[1]", "not an object"],
      ["{", "not JSON"],
      [circle, "circular"],
      [{ n: 1n }, "BigInt"],
      [new Map([["text", "lost"]]), "Map"],
      [null, "required"],
    ]
  ) await refuses(index.put("1", document), "invalid_document", reason);
  await refuses(index.put("1", { strict: { a: 1 } }), "unknown_field", '"strict.a"');
  assertEquals([await ids(index, "kept"), await ids(index, "lost"), await index.count()], [
    ["1"],
    [],
    1,
  ]);
});

Deno.test("each option of a field has its effect", async () => {
  await using index = await SearchIndex.open(undefined, {
    dynamic: false,
    fields: {
      name: {
        type: "text",
        copyTo: ["all"],
        variants: { raw: { type: "keyword", normalizer: "lowercase", ignoreAbove: 8 } },
      },
      all: { type: "text", analyzer: "english", positions: false },
      state: { type: "keyword", nullValue: "unknown" },
      n: { type: "integer", ignoreMalformed: true },
      day: { type: "date", format: "dd.MM.yyyy" },
      secret: { type: "keyword", enabled: false },
    },
  });
  await index.put("1", {
    name: ["Red Cars", "Blue Boats"],
    state: null,
    n: ["x", "7.9"],
    day: "24.12.2020",
    secret: "s",
    extra: "e",
  });
  const term = (field, value) => index.count({ type: "term", field, value });
  const counts = [
    term("name.raw", "RED cars"),
    term("name.raw", "blue boats"),
    term("all", "boat"),
    term("state", "unknown"),
    term("n", 7),
    term("day", "24.12.2020"),
    term("extra", "e"),
  ];
  assertEquals(await Promise.all(counts), [1, 0, 1, 1, 1, 1, 0]);
  assertEquals(
    await index.count({
      type: "match",
      fields: ["name"],
      text: "cars blue",
      mode: "phrase",
      slop: 99,
    }),
    0,
  );
  assertEquals(
    await index.count({
      type: "match",
      fields: ["name"],
      text: "cars blue",
      mode: "phrase",
      slop: 100,
    }),
    1,
  );
  await refuses(term("secret", "s"), "invalid_query", "not enabled");
  await refuses(
    index.count({ type: "match", fields: ["all"], text: "red car", mode: "phrase" }),
    "invalid_query",
    "no positions",
  );
});

Deno.test("a schema is kept with the folder, may grow, and cannot contradict itself", async () => {
  const fileSystem = new MemoryFileSystem();
  const analysis = {
    analyzer: { folded: { tokenizer: "standard", filter: ["lowercase", "asciifolding"] } },
  };
  const options = { fileSystem, analysis, fields: { title: { type: "text", analyzer: "folded" } } };
  {
    await using index = await SearchIndex.open("/i", options);
    await index.put("1", { title: "Café" });
    await index.extend({ fields: { year: "short" }, meta: { owner: "ada" } });
  }
  await (await SearchIndex.open("/i", options)).close();
  for (
    const [change, reason] of [
      [{ fields: { title: "keyword" } }, '"type" cannot change from text to keyword'],
      [{ fields: { "year.month": "byte" } }, '"year" has the type short'],
      [
        { analysis: { analyzer: { folded: { tokenizer: "keyword" } } } },
        'Cannot change the analyzer "folded"',
      ],
      [{ fields: { a: { type: "long", analyzer: "english" } } }, "does not apply"],
      [{ fields: { a: { type: "text", analyser: "english" } } }, 'Did you mean "analyzer"'],
      [{ fields: { a: { type: "text", analyzer: "klingon" } } }, "klingon"],
      [{ mappings: {} }, 'Did you mean "fields"'],
    ]
  ) await refuses(SearchIndex.open("/i", { fileSystem, ...change }), "invalid_argument", reason);
  await using index = await SearchIndex.open("/i", { fileSystem });
  assertEquals([await ids(index, "cafe"), index.schema().meta, index.schema().fields.year], [
    ["1"],
    { owner: "ada" },
    { type: "short" },
  ]);
});

Deno.test("with a refresh interval, searches lag and get() does not", async () => {
  const clock = new ManualClock();
  await using index = await SearchIndex.open(undefined, { clock, refreshIntervalMs: 1_000 });
  await index.put("1", { text: "one" });
  await index.flush();
  assertEquals([await index.count(), (await index.get("1")).version], [0, 1]);
  await clock.advance(1_000);
  assertEquals(await index.count(), 1);
  index.configure({ refreshIntervalMs: Infinity });
  await index.delete("1");
  await clock.advance(60_000);
  assertEquals(await index.count("one"), 1);
  index.refresh();
  assertEquals(await index.count("one"), 0);
});

Deno.test("a search after each write leaves few segments, and the cache keeps its bound", async () => {
  await using index = await SearchIndex.open(undefined, { limits: { cacheBytes: 50_000 } });
  for (let i = 0; i < 180; i++) {
    await index.put(`${i}`, { text: `all number${i}` });
    assertEquals(await index.count("all"), i + 1);
  }
  const { segments, merges, cacheBytes } = index.stats();
  assert(
    segments.length < 16 && merges > 20 && cacheBytes < 70_000,
    `${segments.length} ${merges} ${cacheBytes}`,
  );
});

Deno.test("small merges keep up with a writer that never waits", async () => {
  await using index = await SearchIndex.open();
  for (let i = 0; i < 16; i++) {
    await index.put(`${i}`, {
      text: Array.from({ length: 1_500 }, (_, n) => `w${i}x${n}`).join(" "),
    });
    index.refresh();
    assert(index.stats().segments.length < 8 + (i >> 3));
  }
});

Deno.test("a closed index or snapshot refuses, and writes that were under way are kept", async () => {
  const fileSystem = new MemoryFileSystem();
  const index = await SearchIndex.open("/i", { fileSystem });
  const snapshot = index.snapshot();
  const writes = [index.put("1", {}), index.put("2", {})];
  await Promise.all([index.close(), ...writes, index.close()]);
  await refuses(index.put("3", {}), "closed", "closed");
  await refuses(snapshot.search(), "closed", "closed");
  assertThrows(() => index.stats(), SearchError);
  await using reopened = await SearchIndex.open("/i", { fileSystem });
  assertEquals(await reopened.count(), 2);
});

Deno.test("`putAll()` takes ids from the documents, and names the one that it refuses", async () => {
  await using index = await SearchIndex.open();
  assertEquals(
    await index.putAll(ReadableStream.from([{ sku: 7 }, { n: 1 }, { n: 1 }]), { idField: "sku" }),
    3,
  );
  await refuses(index.putAll([{ n: 2 }, { n: "x" }, { n: 3 }]), "invalid_document", "(document 2)");
  await refuses(index.putAll({ n: 1 }), "invalid_argument", "iterable");
  assertEquals([await index.count(), (await index.get("7")).document], [4, { sku: 7 }]);
});

ifAllowed.test("a folder of format 1 opens whole, with its deletes and its log", async () => {
  const fileSystem = new MemoryFileSystem();
  fileSystem.makeDirectory("/i");
  const files = JSON.parse(
    Deno.readTextFileSync(new URL("./testdata/format_1.json", import.meta.url)),
  );
  for (const [name, base64] of Object.entries(files)) {
    fileSystem.create(`/i/${name}`).append(
      Uint8Array.from(atob(base64), (byte) => byte.charCodeAt(0)),
    );
  }
  await using index = await SearchIndex.open("/i", { fileSystem });
  const query = { type: "match", fields: ["text"], text: "common words", mode: "phrase" };
  const { total, hits, facets } = await index.search({
    query,
    sort: [{ field: "n", descending: true }],
    limit: 2,
    facets: { tags: { type: "terms", field: "tag", size: 1 } },
  });
  assertEquals([total, hits.map(({ id }) => id), facets.tags.buckets], [140, ["logged", "139"], [{
    key: "t1",
    count: 70,
  }]]);
  assertEquals(await index.check(), []);
});

Deno.test("an index in memory refuses documents beyond maxMemoryBytes, until some are deleted", async () => {
  const limits = { maxMemoryBytes: 50_000, bufferBytes: 10_000 };
  await using index = await SearchIndex.open(undefined, { limits });
  function* endless() {
    for (let id = 0;; id++) yield { id, text: `word${id} other${id * 7_919}` };
  }
  await refuses(index.putAll(endless()), "full", "maxMemoryBytes");
  const stored = await index.count();
  assertEquals(await ids(index, "word7"), ["7"]);
  await index.bulk(Array.from({ length: stored - 1 }, (_, n) => ({ type: "delete", id: `${n}` })));
  await index.merge();
  await index.put("new", { text: "word" });
  assertEquals(await index.count(), 2);
});

Deno.test("a value that JSON would lose is refused, wherever it is in a document", async () => {
  await using index = await SearchIndex.open();
  const lost = [new Set(["a"]), new Map(), Promise.resolve(), new Error(), new Uint8Array(1), NaN];
  for (const value of [...lost, -Infinity, new Date(NaN)]) {
    await refuses(index.put("1", { a: [{ b: value }] }), "invalid_document", '"a.b" is ');
  }
  await index.put("1", { at: new Date(0), url: new URL("a:b"), none: null, unset: undefined });
  assertEquals((await index.get("1")).document, {
    at: "1970-01-01T00:00:00.000Z",
    url: "a:b",
    none: null,
  });
});

Deno.test("putAll() reads the id of JSON text, and refuses one that may have been rounded", async () => {
  await using index = await SearchIndex.open();
  await index.putAll(['{"id": 7}', '{"id": 7}']);
  await refuses(index.putAll([{ id: 2 ** 53 }]), "invalid_document", "must be a string");
  assertEquals(await ids(index), ["7"]);
});

ifAllowed.test("arguments that would have no effect are refused", async () => {
  await using index = await SearchIndex.open();
  await index.put("1", { title: "tea" });
  const ifSequence = (await index.get("missing"))?.sequence;
  await refuses(index.put("1", {}, { ifSequence }), "invalid_argument", "ifSequence");
  await refuses(index.delete("1", { ifSequence }), "invalid_argument", "ifSequence");
  assert((await index.bulk([{ type: "delete", id: "1", ifSequence }]))[0] instanceof SearchError);
  await refuses(index.bulk((async function* () {})()), "invalid_argument", "synchronous");
  await refuses(index.search(Promise.resolve("tea")), "invalid_argument", "Promise");
  await refuses(index.count(null), "invalid_argument", "null");
  await refuses(index.search({ facets: new Map() }), "invalid_argument", "Map");
  await refuses(index.extend({ fields: new Map() }), "invalid_argument", "Map");
  const match = (more) => index.count({ type: "match", text: "tea", ...more });
  await refuses(match({ fields: ["title^high"] }), "invalid_query", "boost");
  await refuses(match({ minimumShouldMatch: "most" }), "invalid_query", "minimumShouldMatch");
  assertEquals(await match({ fields: ["title^.5"] }), 1);
  assertEquals(await match({ fields: [`title^${1e-7}`] }), 1);
  await refuses(SearchIndex.open(import.meta.filename), "invalid_argument", "not a folder");
});

Deno.test("a field that a number adds keeps later numbers exactly", async () => {
  await using index = await SearchIndex.open();
  await index.putAll([{ price: 10, at: 0.5 }, { price: 9.99, at: 1_700_000_001.5 }]);
  assertEquals(await index.count({ type: "range", field: "price", gt: 9.5 }), 2);
  const { facets } = await index.search({ facets: { at: { type: "stats", field: "at" } } });
  assertEquals(facets.at.max, 1_700_000_001.5);
});
