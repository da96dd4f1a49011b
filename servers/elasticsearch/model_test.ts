// @ts-nocheck: tests need no type annotations
// Slow: it compares many generated steps with a model.
/** The index against a plain list of documents, and its shortcuts against its own full search. */
import { assert, assertAlmostEquals, assertEquals, assertGreater } from "@std/assert";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { FIELDS, makeDocument, makeQuery, randomFrom } from "./_test_corpus.ts";
import { SearchIndex } from "./mod.ts";

/** Fills an index with puts, updates and deletes, in many segments. The map has the order of writing. */
async function build(random, index, model, count) {
  for (let left = count; left > 0;) {
    const operations = random.many(1, count / 6, () => {
      const id = `d${random.below(count)}`;
      left--;
      model.delete(id);
      if (random.below(8) === 0) return { type: "delete", id };
      model.set(id, makeDocument(random));
      return { type: "put", id, document: model.get(id) };
    });
    assertEquals((await index.bulk(operations)).filter((one) => one instanceof Error), []);
    index.refresh();
  }
}

const list = (value) => [value ?? []].flat();
const words = (text) => text ? text.split(" ") : [];

/** Decides a match without an index. Loose phrases are left to their own tests. */
function matches(query, document) {
  const fits = (one) => matches(one, document);
  const terms = (field) => field === "tag" ? document.tag : words(document[field.split("^")[0]]);
  switch (query.type) {
    case "term":
      return terms(query.field).includes(query.value);
    case "prefix":
      return terms(query.field).some((term) => term.startsWith(query.value));
    case "range":
      return list(document.size).some((size) => size >= query.gte && size < query.lt);
    case "nested":
      return list(document.parts).some(({ name }) => name === query.query.value);
    case "best":
      return query.queries.some(fits);
    case "bool": {
      const { must = [], filter = [], should, mustNot = [] } = query;
      const required = [...must, ...filter];
      return required.every(fits) && !mustNot.some(fits) &&
        (required.length > 0 || should.length === 0 || should.some(fits));
    }
  }
  const wanted = words(query.text);
  if (query.mode) return ` ${document[query.fields[0]]} `.includes(` ${query.text} `);
  const found = wanted.filter((word) => query.fields.some((field) => terms(field).includes(word)));
  return found.length >=
    (query.operator ? wanted.length : Math.min(wanted.length, query.minimumShouldMatch ?? 1));
}

const pairs = ({ hits }) => hits.map(({ id, score }) => [id, score]);

async function compareWithFullSearch(seed) {
  const random = randomFrom(seed);
  await using index = await SearchIndex.open(undefined, { fields: FIELDS });
  let cutShort = 0;
  for (let round = 0; round < (IS_SOAK ? 4 : 2); round++) {
    if (round % 2 === 0) await build(random, index, new Map(), IS_SOAK ? 6_000 : 900);
    else await index.merge({ maxSegments: 1 + round % 3 });
    for (let i = 0; i < (IS_SOAK ? 300 : 70); i++) {
      const request = {
        query: makeQuery(random),
        limit: random.pick([1, 3, 10, 40]),
        documents: "none",
      };
      const full = await index.search({ ...request, countUpTo: Infinity });
      const quick = await index.search({ ...request, countUpTo: random.pick([0, 0, 50]) });
      if (i % 10 === 0) {
        const counted = await index.search({ ...request, facets: {} });
        assertEquals([pairs(counted), counted.total], [pairs(full), full.total]);
      }
      assertEquals(pairs(quick), pairs(full), `seed ${seed}: ${JSON.stringify(request)}`);
      if (!quick.isTotalExact) cutShort++;
    }
  }
  if (IS_SHORT_FORM) assertGreater(cutShort, 20);
}

Deno.test("the best hits by block maxima are those of the full search, with deletes and after merges (seeded)", async () => {
  for (const seed of drawSeeds([34])) await compareWithFullSearch(seed);
});

async function compareWithList(seed) {
  const random = randomFrom(seed);
  const model = new Map();
  await using index = await SearchIndex.open(undefined, { fields: FIELDS });
  await build(random, index, model, IS_SOAK ? 12_000 : 300);
  assertEquals(await index.count(), model.size);
  let withMatches = 0;
  for (let i = 0; i < (IS_SOAK ? 60 : 40); i++) {
    if (i === 20) await index.merge();
    const query = JSON.parse(JSON.stringify(makeQuery(random)).replaceAll('"slop":2', '"slop":0'));
    const message = `seed ${seed}: ${JSON.stringify(query)}`;
    const expected = [...model].filter(([, document]) => matches(query, document));
    const field = random.pick(["tag", "size", "price"]);
    const descending = random.below(2) === 0;
    const result = await index.search({
      query,
      limit: 25,
      sort: [{ field, descending }],
      facets: {
        values: {
          type: "terms",
          field,
          size: 5,
          facets: { price: { type: "stats", field: "price" } },
        },
      },
    });
    assertEquals(result.total, expected.length, message);
    if (result.total > 0) withMatches++;
    const compare = (a, b) => a < b ? -1 : a > b ? 1 : 0;
    const keyOf = (document) => list(document[field]).toSorted(compare).at(descending ? -1 : 0);
    const sorted = expected.toSorted(([, a], [, b]) => {
      const [x, y] = [keyOf(a), keyOf(b)];
      if (x === undefined || y === undefined) return (x === undefined) - (y === undefined);
      return descending ? compare(y, x) : compare(x, y);
    });
    assertEquals(
      result.hits.map(({ id, document }) => [id, document]),
      sorted.slice(0, 25),
      message,
    );
    const rows = expected.flatMap(([, one]) =>
      [...new Set(list(one[field]))].map((key) => [key, one.price])
    );
    const buckets = [...Map.groupBy(rows, ([key]) => key)]
      .map(([key, own]) => [key, own.length, Math.max(...own.map(([, price]) => price))])
      .sort((a, b) => b[1] - a[1] || compare(a[0], b[0])).slice(0, 5);
    assertEquals(
      result.facets.values.buckets.map(({ key, count, facets }) => [key, count, facets.price.max]),
      buckets,
      message,
    );
  }
  if (IS_SHORT_FORM) assertGreater(withMatches, 20);
}

Deno.test("matches, facets and orders are those of a plain list (seeded)", async () => {
  for (const seed of drawSeeds([35])) await compareWithList(seed);
});

async function compareWithFreshIndex(seed) {
  const random = randomFrom(seed);
  const model = new Map();
  await using worn = await SearchIndex.open(undefined, { fields: FIELDS });
  await using fresh = await SearchIndex.open(undefined, { fields: FIELDS });
  await build(random, worn, model, IS_SOAK ? 900 : 300);
  await fresh.bulk(Array.from(model, ([id, document]) => ({ type: "put", id, document })));
  if (IS_SHORT_FORM) assert(worn.stats().deleted > 0);
  let hits = 0;
  for (let i = 0; i < (IS_SOAK ? 100 : 30); i++) {
    const query = makeQuery(random);
    const result = await worn.search({ query, explain: true });
    assertEquals(
      pairs(result),
      pairs(await fresh.search({ query })),
      `seed ${seed}: ${JSON.stringify(query)}`,
    );
    for (const { score, explanation } of result.hits) assertAlmostEquals(explanation.value, score);
    hits += result.hits.length;
  }
  if (IS_SHORT_FORM) assertGreater(hits, 100);
}

Deno.test("scores after updates and deletes are those of an index that never had them (seeded)", async () => {
  for (const seed of drawSeeds([36])) await compareWithFreshIndex(seed);
});

async function checkPages(seed) {
  const random = randomFrom(seed);
  await using index = await SearchIndex.open(undefined, { fields: FIELDS });
  const orders = [
    [],
    [{ field: "_doc" }],
    [{ field: "_id", descending: true }],
    [{ field: "tag", missing: "first" }, { field: "_score" }],
    [{ field: "tag", descending: true, missing: { value: "t1x" } }],
    [{ field: "size", mode: "avg", descending: true }],
  ];
  for (const sort of orders) {
    if (IS_SOAK || sort === orders[0] || sort === orders[3]) {
      await build(random, index, new Map(), 200);
    }
    const request = { query: "w1 w2", sort, countUpTo: 0, documents: "none" };
    const whole = await index.search({ ...request, limit: 1_000 });
    const paged = [];
    for (let page = await index.search({ ...request, limit: 7 }); page.hits.length > 0;) {
      if (paged.push(...page.hits) === 21) await index.merge();
      page = await index.search({ ...request, limit: 7, after: paged.at(-1).cursor });
    }
    if (IS_SHORT_FORM) assert(paged.length > 50);
    assertEquals(paged, whole.hits, JSON.stringify(sort));
  }
}

Deno.test("pages by cursor neither repeat nor lose a hit, in any order and across a merge (seeded)", async () => {
  for (const seed of drawSeeds([37])) await checkPages(seed);
});

async function checkFilters(seed) {
  const random = randomFrom(seed);
  const model = new Map();
  await using index = await SearchIndex.open(undefined, { fields: FIELDS });
  await build(random, index, model, 200);
  const sometimes = (value) => random.below(3) === 0 ? value : undefined;
  const exactness = new Set();

  for (let i = 0; i < 160; i++) {
    // Segments without deletes have shortcuts of their own.
    if (i === 80) await index.merge({ maxSegments: 2 });
    const query = random.pick([makeQuery(random), "w1", "w1 w2", { type: "all" }]);
    const inOrder = { query, sort: [{ field: "_doc" }], limit: 1_000, documents: "none" };
    const all = (await index.search(inOrder)).hits;
    const request = JSON.parse(JSON.stringify({
      query,
      limit: random.pick([0, 1, 5]),
      sort: sometimes([{ field: "_doc", descending: random.below(2) === 0 }]),
      countUpTo: random.pick([0, 3, Math.max(0, all.length - 1), all.length, 1_000]),
      minScore: sometimes(all[random.below(all.length)]?.score),
      stopAfter: sometimes(1 + random.below(20)),
      postFilter: sometimes({ type: "range", field: "size", gte: 0, lt: 50 }),
      facets: sometimes({ all: { type: "filter", query: { type: "all" } } }),
    }));
    const { limit, sort, countUpTo, minScore = 0, stopAfter, postFilter, facets } = request;
    const message = `seed ${seed}: ${JSON.stringify(request)}`;

    const scored = all.filter(({ score }) => score >= minScore);
    const passing = scored.filter(({ id }) => !postFilter || matches(postFilter, model.get(id)));
    const counted = passing.slice(0, stopAfter);
    const byOrder = sort?.[0].descending ? counted.toReversed() : counted;
    const ranked = sort ? byOrder : counted.toSorted((a, b) => b.score - a.score);

    const result = await index.search(request);
    exactness.add(result.isTotalExact);
    assertEquals(pairs(result), pairs({ hits: ranked.slice(0, limit) }), message);
    if (result.isTotalExact) assertEquals(result.total, counted.length, message);
    else assert(countUpTo < result.total && result.total <= counted.length, message);
    if (facets && !stopAfter) assertEquals(result.facets.all.count, scored.length, message);
  }
  if (IS_SHORT_FORM) assertEquals(exactness, new Set([false, true]));
}

Deno.test("filters, least scores and limits on counting act as they would on a list of all matches (seeded)", async () => {
  for (const seed of drawSeeds([38])) await checkFilters(seed);
});
