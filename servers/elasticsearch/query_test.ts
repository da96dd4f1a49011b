// @ts-nocheck: tests need no type annotations
import {
  assert,
  assertAlmostEquals,
  assertEquals,
  assertGreater,
  assertRejects,
  assertStringIncludes,
} from "@std/assert";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { randomFrom } from "./_test_corpus.ts";
import { SearchError, SearchIndex } from "./mod.ts";

/** An index whose ids are the places of its documents. A string stands for `{ text }`. */
async function indexOf(documents, options) {
  const index = await SearchIndex.open(undefined, options);
  for (const [id, document] of documents.entries()) {
    await index.put(`${id}`, typeof document === "string" ? { text: document } : document);
    if (id % 2 === 1) index.refresh();
  }
  return index;
}

const ranked = async (index, query) =>
  (await index.search({ query, limit: 1_000 })).hits.map(({ id }) => Number(id));
const found = async (index, query) => (await ranked(index, query)).sort((a, b) => a - b);
const match = (text, more) => ({ type: "match", fields: ["text"], text, ...more });

Deno.test("BM25, TF-IDF and constant scores follow their formulas", async () => {
  const variants = {
    classic: { type: "text", similarity: "tfidf" },
    flat: { type: "text", similarity: "constant" },
    long: { type: "text", norms: false, similarity: { k1: 2, b: 0 } },
  };
  await using index = await indexOf(["fox fox dog", "dog", "cat dog"], {
    fields: { text: { type: "text", variants } },
  });
  const best = async (field) =>
    (await index.search({ query: { type: "term", field, value: "fox", boost: 2 }, explain: true }))
      .hits[0];
  const idf = Math.log(1 + 2.5 / 1.5);
  assertAlmostEquals(
    (await best("text")).score,
    2 * idf * 2 * 2.2 / (2 + 1.2 * (0.25 + 0.75 * 3 / 2)),
    1e-6,
  );
  assertAlmostEquals((await best("text.long")).score, 2 * idf * 2 * 3 / (2 + 2), 1e-6);
  assertAlmostEquals(
    (await best("text.classic")).score,
    2 * (1 + Math.log(4 / 2)) * Math.sqrt(2 / 3),
    1e-6,
  );
  assertEquals((await best("text.flat")).score, 2);
  const { value, details } = (await best("text")).explanation;
  assertAlmostEquals(details.reduce((product, part) => product * part.value, 1), value, 1e-6);
});

Deno.test("phrases: slop, repeated terms, a prefix at the end, and proximity", async () => {
  await using index = await indexOf([
    "to be or not to be",
    "be to",
    "to x be",
    "to",
    "to bed",
    "to x x x to",
  ]);
  const phrase = (text, slop) => found(index, match(text, { mode: "phrase", slop }));
  assertEquals([await phrase("to be", 0), await phrase("to be", 1), await phrase("to be", 2)], [
    [0],
    [0, 2],
    [0, 1, 2],
  ]);
  assertEquals([await phrase("to to", 2), await phrase("to to", 3)], [[], [0, 5]]);
  assertEquals(await found(index, match("to be", { mode: "phrasePrefix" })), [0, 4]);
  assertEquals(await found(index, match("x be", { mode: "wordsPrefix", operator: "and" })), [2]);
  const near = (terms, distance, ordered) =>
    found(index, { type: "near", field: "text", terms, distance, ordered });
  assertEquals([
    await near(["to", "be"], 0, false),
    await near(["to", "be"], 1, true),
    await near(["to", "to"], 2, false),
  ], [[0, 1], [0, 2], []]);
});

Deno.test("synonyms of several words match in words and in phrases", async () => {
  const analysis = {
    filter: { places: { type: "synonym_graph", synonyms: ["ny, new york", "fast, quick"] } },
    analyzer: { expanded: { tokenizer: "standard", filter: ["lowercase", "places"] } },
  };
  const fields = { text: { type: "text", searchAnalyzer: "expanded" } };
  await using index = await indexOf([
    "new york pizza",
    "ny pizza",
    "york is not new pizza",
    "quick pizza",
  ], { analysis, fields });
  assertEquals(await found(index, match("ny")), [0, 1]);
  assertEquals(await found(index, match("ny pizza", { mode: "phrase" })), [0, 1]);
  assertEquals(await found(index, match("ny pizza", { operator: "and", synonymPhrases: false })), [
    0,
    1,
    2,
  ]);
  assertEquals(await found(index, match("fast pizza", { mode: "phrase" })), [3]);
  assertEquals(await found(index, match("pizzas", { analyzer: "english" })), [0, 1, 2, 3]);
});

function distance(a, b, swaps) {
  const rows = [Array.from({ length: b.length + 1 }, (_, j) => j)];
  for (let i = 1; i <= a.length; i++) {
    rows[i] = [i];
    for (let j = 1; j <= b.length; j++) {
      const swap = swaps && i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1]
        ? rows[i - 2][j - 2] + 1
        : Infinity;
      rows[i][j] = Math.min(
        rows[i - 1][j] + 1,
        rows[i][j - 1] + 1,
        rows[i - 1][j - 1] + (a[i - 1] === b[j - 1] ? 0 : 1),
        swap,
      );
    }
  }
  return rows[a.length][b.length];
}

async function compareWithDistances(seed) {
  const { many, pick, below } = randomFrom(seed);
  const word = () => many(1, 6, () => pick(["a", "b", "c", "\uff21", "😀"]));
  const words = many(600, 600, word);
  await using index = await SearchIndex.open(undefined, { fields: { key: "keyword" } });
  await index.put("1", { key: words.map((one) => one.join("")) });
  using snapshot = index.snapshot();
  let found = 0;
  for (let i = 0; i < 100; i++) {
    const [wanted, options] = [word(), {
      fuzziness: below(3),
      transpositions: below(2) === 0,
      maxExpansions: 1_000,
    }];
    const close = words.map((one) => [one.join(""), distance(wanted, one, options.transpositions)])
      .filter(([, edits]) => edits <= options.fuzziness);
    const similar = snapshot.similarTerms("key", wanted.join(""), options);
    assertEquals(
      new Map(similar.map(({ term, edits }) => [term, edits])),
      new Map(close),
      JSON.stringify([wanted, options]),
    );
    found += similar.length;
  }
  assertGreater(found, 100);
}

Deno.test("the Levenshtein automaton finds what the table of distances finds (seeded)", async () => {
  for (const seed of drawSeeds([5])) await compareWithDistances(seed);
});

Deno.test("a fuzzy match prefers the exact word to a rare misspelling", async () => {
  await using index = await indexOf(["serach", "search", "search", "starch", "perch"]);
  assertEquals(await ranked(index, match("search", { fuzziness: 1 })), [1, 2, 0, 3]);
  assertEquals(
    await ranked(index, { type: "fuzzy", field: "text", value: "search", prefixLength: 2 }),
    [1, 2, 0],
  );
});

Deno.test("ranges, patterns and exact values of each type", async () => {
  const clock = new ManualClock();
  const fields = { at: "date", ip: "ip", key: "keyword", f: "float", ok: "boolean" };
  await using index = await indexOf([
    { at: "2020-01-31T23:30:00Z", ip: "10.0.0.9", key: "Alpha", f: 0.1, ok: true, o: { a: 1 } },
    { at: clock.now(), ip: "10.0.1.1", key: ["beta", "😀"], f: 2, ok: false },
    { ip: "2001:db8::1", key: "\uff21", text: "" },
  ], { fields, clock });
  for (
    const [query, expected] of [
      [{ type: "range", field: "at", lte: "2020-01-31" }, [0]],
      [{ type: "range", field: "at", lte: "2020-01-31", timeZone: "Europe/Berlin" }, []],
      [{ type: "range", field: "at", gt: "now-1h" }, [1]],
      [{ type: "term", field: "at", value: "2020-01-31" }, [0]],
      [{ type: "term", field: "ip", value: "10.0.0.0/24" }, [0]],
      [{ type: "range", field: "ip", gt: "10.0.0.9" }, [1, 2]],
      [{ type: "terms", field: "ip", values: ["2001:db8::/32", "10.0.1.1"] }, [1, 2]],
      [{ type: "range", field: "key", gt: "\uff21" }, [1]],
      [{ type: "term", field: "key", value: "alpha", caseInsensitive: true }, [0]],
      [{ type: "wildcard", field: "key", value: "*a" }, [0, 1]],
      [{ type: "regexp", field: "key", value: "[a-c].+" }, [1]],
      [{ type: "term", field: "f", value: "0.1" }, [0]],
      [{ type: "range", field: "f", gt: 0.1, lte: 2 }, [1]],
      [{ type: "term", field: "ok", value: false }, [1]],
      [{ type: "terms", field: "_id", values: ["2", "9"] }, [2]],
      [{ type: "exists", field: "o" }, [0]],
      [{ type: "exists", field: "text" }, [2]],
      [{ type: "term", field: "nowhere", value: 1 }, []],
      ["10.0.1.1", [1]],
    ]
  ) assertEquals(await found(index, query), expected, JSON.stringify(query));
});

Deno.test("several fields combine by the best, by the sum, or word by word", async () => {
  await using index = await indexOf([{ first: "will", last: "smith" }, {
    first: "will smith",
    last: "jones",
  }, { first: "smith", last: "smith" }]);
  const query = (combine, operator) => ({
    type: "match",
    fields: ["first", "last"],
    text: "will smith",
    combine,
    operator,
  });
  assertEquals([
    await found(index, query("best", "and")),
    await found(index, query("cross", "and")),
  ], [[1], [0, 1]]);
  assertEquals([
    (await ranked(index, query("best", "or")))[0],
    (await ranked(index, query("most", "or")))[0],
  ], [1, 0]);
});

Deno.test("nested objects are matched one by one, at any depth", async () => {
  const fields = {
    lines: {
      type: "nested",
      fields: { item: "keyword", n: "long", notes: { type: "nested", fields: { by: "keyword" } } },
    },
  };
  await using index = await indexOf([
    { lines: [{ item: "tea", n: 1, notes: [{ by: "ada" }] }, { item: "jam", n: 5 }] },
    { lines: [{ item: "tea", n: 5 }, { item: "jam", n: 1, notes: { by: "ada" } }] },
  ], { fields });
  const nested = (path, ...must) => ({ type: "nested", path, query: { type: "bool", must } });
  const term = (field, value) => ({ type: "term", field: `lines.${field}`, value });
  assertEquals(await found(index, nested("lines", term("item", "tea"), term("n", 5))), [1]);
  assertEquals(
    await found(
      index,
      nested("lines", term("item", "tea"), nested("lines.notes", term("notes.by", "ada"))),
    ),
    [0],
  );
  assertEquals([
    await found(index, nested("lines.notes", term("notes.by", "ada"))),
    await found(index, term("n", 5)),
  ], [[0, 1], []]);
});

Deno.test("functions add popularity and recency, and features feed a ranking of one's own", async () => {
  const clock = new ManualClock();
  const day = 86_400_000;
  await using index = await indexOf([
    { text: "news", likes: 99, at: clock.now() - 2 * day },
    { text: "news", likes: 9, at: clock.now() },
    { text: "old news", at: clock.now() - day },
  ], { clock, fields: { at: "date" } });
  const popular = { field: { name: "likes", modifier: "log1p", missing: 0 } };
  const recent = { decay: { field: "at", scale: day } };
  const scores = async (functions, more) =>
    (await index.search({ query: { type: "function", functions, ...more } })).hits.map((
      { id, score },
    ) => [id, score]);
  assertEquals(await scores([popular, recent]), [["1", 1], ["0", 2 / 16], ["2", 0]]);
  assertEquals(
    await scores([recent, { filter: match("old"), weight: 3 }], { scoreMode: "sum", minScore: 1 }),
    [["2", 3.5], ["1", 1]],
  );
  await assertRejects(() => scores([{ field: { name: "likes" } }]), SearchError, 'lacks "likes"');
  const { hits } = await index.search({
    query: "news",
    features: {
      old: { type: "constant", query: match("old") },
      fresh: { type: "function", functions: [recent] },
    },
    rerank: { window: 3, score: (_score, { old, fresh }) => 10 * old + fresh },
    limit: 2,
  });
  assertEquals(hits.map(({ id, score, features }) => [id, score, features]), [["2", 10.5, {
    old: 1,
    fresh: 0.5,
  }], ["1", 1, { old: null, fresh: 1 }]]);
});

Deno.test("indexes that share their statistics score as one", async () => {
  await using whole = await indexOf(["a b", "a", "b b c", "c"]);
  await using part = await indexOf(["a b", "a"]);
  using all = whole.snapshot();
  const query = match("a b");
  const scoreOf = async (index, statistics) =>
    (await index.search({ query, statistics })).hits.find(({ id }) => id === "0").score;
  assertEquals(await scoreOf(part, all.statistics(query)), await scoreOf(whole));
  assertEquals([all.explain("0", query).value, all.explain("3", query)], [
    await scoreOf(whole),
    undefined,
  ]);
});

Deno.test("highlights are the same from stored offsets as from analysis", async () => {
  const fields = {
    text: {
      type: "text",
      analyzer: "english",
      variants: { kept: { type: "text", analyzer: "english", offsets: true } },
    },
  };
  await using index = await indexOf([{ text: ["😀 The foxes ran", "A fox runs far"] }], { fields });
  const { hits: [{ highlights }] } = await index.search({
    query: "fox",
    highlight: { fields: ["text*"] },
  });
  assertEquals(highlights["text.kept"], highlights.text);
  assertEquals(highlights.text.map((text) => /<\w+>(\w+)/.exec(text)[1]).sort(), ["fox", "foxes"]);
});

Deno.test("a search that runs out of time returns what it has, and one that is aborted throws", async () => {
  let nowMs = 0;
  const clock = Object.assign(new ManualClock(), { monotonic: () => nowMs += 10 });
  await using index = await SearchIndex.open(undefined, { clock });
  await index.putAll(Array.from({ length: 3_000 }, () => ({ n: 1 })));
  const { hits, total, isTotalExact, timedOut } = await index.search({
    countUpTo: Infinity,
    timeoutMs: 25,
  });
  assertEquals([hits.length, isTotalExact, timedOut], [10, false, true]);
  assert(total > 10 && total < 3_000);
  await assertRejects(
    () => index.search({ signal: AbortSignal.abort(new Error("enough")) }),
    Error,
    "enough",
  );
});

Deno.test("a search that has not asked for a timeout fails at the limit", async () => {
  let nowMs = 0;
  const clock = Object.assign(new ManualClock(), { monotonic: () => nowMs += 10 });
  await using index = await SearchIndex.open(undefined, { clock, limits: { searchTimeoutMs: 25 } });
  await index.putAll(Array.from({ length: 3_000 }, () => ({ n: 1 })));

  const error = await assertRejects(() => index.search({ countUpTo: Infinity }), SearchError);
  assertEquals([error.code, error.kind], ["timeout", "timeout"]);
  assertEquals((await index.search({ countUpTo: Infinity, timeoutMs: 1_000 })).timedOut, true);
});

Deno.test("a malformed or oversized request is refused by name", async () => {
  await using index = await indexOf([{ text: "a", n: 1 }]);
  let deep = { type: "all" };
  for (let i = 0; i < 50_000; i++) deep = { type: "bool", must: [deep] };
  const circle = { type: "bool" };
  circle.must = [circle, circle];
  for (
    const [request, code, reason] of [
      [{ size: 5 }, "invalid_argument", 'Did you mean "limit"'],
      [{ offset: 10_000 }, "invalid_argument", 'page with "after"'],
      [{ postFilter: undefined }, "invalid_argument", "give it a value"],
      [{ query: { match: { text: "a" } } }, "invalid_query", '"type" must be'],
      [{ query: { type: "term", field: "text" } }, "invalid_query", '"value" is required'],
      [{ query: { type: "range", field: "n", gte: undefined } }, "invalid_query", "no bound"],
      [{ query: { type: "bool", filter: [undefined] } }, "invalid_query", "must be an object"],
      [
        { query: { type: "term", field: "n", value: "x" } },
        "invalid_query",
        '"x" does not fit "n"',
      ],
      [
        { query: { type: "prefix", field: "n", value: "1" } },
        "invalid_query",
        "needs a text or keyword field",
      ],
      [{ query: match("a b", { minimumShouldMatch: "most" }) }, "invalid_query", '"most"'],
      [{ query: deep }, "invalid_query", "more than 30 deep"],
      [{ query: circle }, "invalid_query", "more than 30 deep"],
      [{ query: match("a ".repeat(100_000)) }, "too_many_clauses", "1024"],
      [
        { query: { type: "terms", field: "n", values: Array(65_537).fill(1) } },
        "invalid_query",
        "65536",
      ],
      [
        { query: { type: "regexp", field: "text", value: "a".repeat(1_001) } },
        "invalid_query",
        "1000",
      ],
      [{ sort: [{ field: "text" }] }, "invalid_query", 'use "text.keyword"'],
      [{ sort: [{ field: "m" }] }, "invalid_query", 'no field "m"'],
      [{ after: [1, 2, 3] }, "invalid_query", '"after"'],
      [{ statistics: { text: 1 } }, "invalid_argument", "statistics"],
      [
        { rerank: { window: 1, score: () => Promise.resolve(1) } },
        "invalid_argument",
        "not a number",
      ],
    ]
  ) {
    const error = await assertRejects(() => index.search(request), SearchError);
    assertStringIncludes(error.message, reason);
    assertEquals(error.code, code);
  }
});
