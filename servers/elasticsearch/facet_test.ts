// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import { SearchError, SearchIndex } from "./mod.ts";

async function shop() {
  const fields = {
    brand: "keyword",
    price: "double",
    at: "date",
    ip: "ip",
    sold: "boolean",
    name: { type: "text", column: true },
    offers: { type: "nested", fields: { shop: "keyword" } },
  };
  const index = await SearchIndex.open(undefined, { fields });
  for (
    const [id, document] of [
      {
        name: "red tea",
        brand: "b",
        price: 2.5,
        at: "2021-01-31T23:30:00Z",
        ip: "10.0.0.1",
        sold: true,
        offers: [{ shop: "x" }, { shop: "x" }, { shop: "y" }],
      },
      {
        name: "green tea",
        brand: ["a", "b"],
        price: [11, 12],
        at: "2021-04-02",
        ip: "::1",
        sold: false,
        offers: { shop: "y" },
      },
      { name: "red jam", price: 31, sold: true },
      { name: "gone", brand: "z", price: 99, offers: { shop: "x" } },
      { name: "jam", brand: "c" },
    ].entries()
  ) {
    await index.put(`${id}`, document);
    if (id % 3 === 0) index.refresh();
  }
  await index.delete("3");
  return index;
}

const run = async (index, facet, query) =>
  (await index.search({ query, limit: 0, facets: { it: facet } })).facets.it;
const counts = async (...given) =>
  (await run(...given)).buckets.map(({ key, count }) => `${key}: ${count}`).join(", ");

Deno.test("a terms facet counts documents by value, of any type", async () => {
  await using index = await shop();
  const terms = (field, more, query) => counts(index, { type: "terms", field, ...more }, query);
  assertEquals(await run(index, { type: "terms", field: "brand", size: 1 }), {
    buckets: [{ key: "b", count: 2 }],
    otherCount: 2,
  });
  assertEquals(
    await terms("brand", { missing: "bb", order: [{ by: "key", descending: true }] }),
    "c: 1, bb: 1, b: 2, a: 1",
  );
  assertEquals(await terms("brand", { minCount: 0, exclude: ["a"] }, "red"), "b: 1, c: 0");
  assertEquals(await terms("name", { include: "[jt].*" }), "jam: 2, tea: 2");
  assertEquals([await terms("sold"), await terms("ip"), await terms("nowhere")], [
    "true: 2, false: 1",
    "::1: 1, 10.0.0.1: 1",
    "",
  ]);
  const facets = { price: { type: "stats", field: "price" } };
  assertEquals(
    await terms("brand", {
      missing: "none",
      facets,
      order: [{ by: ["price", "avg"], descending: true }],
    }),
    "none: 1, a: 1, b: 2, c: 1",
  );
});

Deno.test("ranges and histograms count a document once in a bucket, and fill their gaps", async () => {
  await using index = await shop();
  assertEquals(
    await counts(index, {
      type: "range",
      field: "price",
      ranges: [{ to: 11 }, { key: "more", from: 11 }],
    }),
    "*-11: 1, more: 2",
  );
  assertEquals(
    await counts(index, {
      type: "range",
      field: "ip",
      ranges: [{ from: "10.0.0.0", to: "11.0.0.0" }],
    }),
    "10.0.0.0-11.0.0.0: 1",
  );
  assertEquals(
    await counts(index, { type: "histogram", field: "price", interval: 10, extend: { max: 40 } }),
    "0: 1, 10: 1, 20: 0, 30: 1, 40: 0",
  );
  const { buckets } = await run(index, {
    type: "histogram",
    field: "at",
    interval: "month",
    timeZone: "Europe/Berlin",
    facets: { brands: { type: "cardinality", field: "brand" } },
  });
  assertEquals(
    buckets.map((
      { key, facets },
    ) => [new Date(key).toISOString().slice(5, 13), facets.brands.count]),
    [["01-31T23", 1], ["02-28T23", 0], ["03-31T22", 2]],
  );
  const endless = run(index, { type: "histogram", field: "at", interval: 1 });
  assertEquals((await assertRejects(() => endless, SearchError)).code, "too_many_buckets");
});

Deno.test("statistics, percentiles and the best hits of a bucket", async () => {
  await using index = await shop();
  assertEquals(await run(index, { type: "stats", field: "price" }, "tea"), {
    count: 3,
    sum: 25.5,
    sumOfSquares: 271.25,
    min: 2.5,
    max: 12,
    avg: 8.5,
  });
  assertEquals((await run(index, { type: "stats", field: "price" }, "nothing")).avg, null);
  assertEquals(
    (await run(index, { type: "percentiles", field: "price", percents: [0, 50, 100] })).values,
    [2.5, 11.5, 31],
  );
  const { buckets } = await run(index, {
    type: "terms",
    field: "sold",
    facets: { best: { type: "hits", limit: 1 } },
  }, "red jam");
  assertEquals(buckets.map(({ facets }) => facets.best.hits[0].document.name), ["red jam"]);
});

Deno.test("facets enter nested objects and return, narrow, widen, and ignore the post filter", async () => {
  await using index = await shop();
  const shops = { type: "terms", field: "offers.shop", facets: { products: { type: "parent" } } };
  const { count, facets } = await run(index, { type: "nested", path: "offers", facets: { shops } });
  assertEquals([
    count,
    facets.shops.buckets.map((one) => [one.key, one.count, one.facets.products.count]),
  ], [4, [["x", 2, 1], ["y", 2, 2]]]);
  const sold = { type: "term", field: "sold", value: true };
  const result = await index.search({
    query: "tea",
    postFilter: sold,
    facets: {
      all: { type: "global", facets: { sold: { type: "filter", query: sold } } },
      brands: { type: "cardinality", field: "brand" },
    },
  });
  assertEquals([result.total, result.facets], [1, {
    all: { count: 4, facets: { sold: { count: 2 } } },
    brands: { count: 2 },
  }]);
  await assertRejects(() => run(index, shops), SearchError, 'inside a nested facet of "offers"');
});
