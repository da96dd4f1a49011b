// @ts-nocheck: tests need no type annotations
/** Numbers in the library keep their digits. */
import { assertEquals, assertRejects } from "@std/assert";
import { MemoryFileSystem } from "../../_internal/disk/memory_file_system.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { JsonNumber } from "../../parser/json/mod.ts";
import { randomFrom } from "./_test_corpus.ts";
import { SearchError, SearchIndex } from "./mod.ts";

const BIG = "1234567890123456789";
const ascending = (a: bigint, b: bigint) => Number(a - b);

async function compareWithBigints(seed) {
  const random = randomFrom(seed);
  const centres = [0n, 2n ** 53n, -(2n ** 53n), BigInt(BIG), 2n ** 63n - 700n, 700n - 2n ** 63n];
  const pick = (count: number) =>
    centres[random.below(count)] + BigInt((random.below(7) - 3) * (random.below(2) ? 1 : 200));
  const fileSystem = new MemoryFileSystem();
  const model: bigint[][] = [];
  await using first = await SearchIndex.open("/i", { fileSystem, fields: { n: "long" } });
  for (let id = 0; id < 150; id++) {
    // The first segment has only small numbers, as those of format 1 do.
    model.push(
      Array.from({ length: random.below(4) }, () => pick(id < 50 ? 1 : 6)).sort(ascending),
    );
    await first.put(`${id}`, `{"n":[${model[id].toReversed()}]}`);
    if (id === 49 || id === 99) await first.flush();
  }
  await using index = await SearchIndex.open("/i", { fileSystem: fileSystem.crash(() => 1) });
  const having = (test: (value: bigint) => boolean) =>
    model.filter((values) => values.some(test)).length;
  for (const stage of ["segments", "merged"]) {
    for (let round = 0; round < 40; round++) {
      const [a, b] = [pick(6), pick(6)].sort(ascending);
      for (
        const [query, test] of [
          [{ type: "term", value: a }, (n) => n === a],
          [{ type: "terms", values: [`${a}`, new JsonNumber(`${b}`)] }, (n) => n === a || n === b],
          [{ type: "range", gt: a, lte: b }, (n) => n > a && n <= b],
          [{ type: "range", gte: `${a}`, lt: `${b}.0` }, (n) => n >= a && n < b],
          [{ type: "range", gte: `${BIG}.5` }, (n) => n > BigInt(BIG)],
        ]
      ) {
        assertEquals(
          await index.count({ field: "n", ...query }),
          having(test),
          `${stage}: ${test}, ${a}, ${b}`,
        );
      }
    }
    for (const descending of [false, true]) {
      const seen = [];
      const request = {
        query: { type: "exists", field: "n" },
        sort: [{ field: "n", descending }],
        limit: 7,
      };
      for (let { hits } = await index.search(request); hits.length > 0;) {
        seen.push(...hits.map(({ cursor }) => BigInt(cursor[0])));
        const after = JSON.parse(JSON.stringify(hits.at(-1).cursor));
        ({ hits } = await index.search({ ...request, after }));
      }
      const keys = model.flatMap((values) => values.at(descending ? -1 : 0) ?? []).sort(ascending);
      assertEquals(seen, descending ? keys.reverse() : keys, stage);
    }
    const all = { type: "filter", query: { type: "all" } };
    const { facets } = await index.search({
      facets: {
        n: { type: "terms", field: "n", size: 999, order: [{ by: "key" }], facets: { all } },
      },
    });
    assertEquals(
      facets.n.buckets.map(({ key, count, facets }) => [BigInt(key), count, facets.all.count]),
      [...new Set(model.flat())].sort(ascending).map((
        key,
      ) => [key, having((n) => n === key), having((n) => n === key)]),
      stage,
    );
    await index.merge();
  }
}

Deno.test("longs agree with a model of bigints, in old and new segments and after a merge (seeded)", async () => {
  for (const seed of drawSeeds([7])) await compareWithBigints(seed);
});

Deno.test("ids, documents and updates keep the digits of JSON text", async () => {
  await using index = await SearchIndex.open();
  const text = `{"id":${BIG},"price":10.0,"sizes":[1.50],"n":1}`;
  await index.putAll([text, '{"id":1234567890123456788}', '{"id":1234567890123456800}']);
  assertEquals(await index.count({ type: "term", field: "id", value: BIG }), 1);
  const { document } = await index.get(BIG);
  assertEquals(document, { id: new JsonNumber(BIG), price: 10, sizes: [1.5], n: 1 });
  await index.bulk([{ type: "update", id: BIG, change: (now) => ({ ...now, n: now.n + 1 }) }]);
  assertEquals((await index.get(BIG, { documents: "text" })).text, text.replace('"n":1', '"n":2'));
  assertEquals(await index.count(), 3);
});

Deno.test("a callback that rejects is refused, and leaves the process alive", async () => {
  await using index = await SearchIndex.open();
  const fail = () => Promise.reject(new Error("late"));
  await index.put("1", {});
  const [result] = await index.bulk([{ type: "update", id: "1", change: fail }]);
  assertEquals(result.code, "invalid_document");
  await assertRejects(() => index.search({ rerank: { window: 1, score: fail } }), SearchError);
  await new Promise((resolve) => setTimeout(resolve));
});

Deno.test("every mode of a sort is exact for longs beyond 2^53, in a list and in nested objects", async () => {
  const fields = { n: "long", parts: { type: "nested", fields: { n: "long" } } } as const;
  await using index = await SearchIndex.open(undefined, { fields });
  const base = 2n ** 60n;
  const values = [9n, 1n, 3n, 7n, 40n, 0n].map((offset) => `${base + offset}`);
  await index.put("1", { n: values, parts: values.map((n) => ({ n })) });

  const expected = { min: 0n, max: 40n, median: 5n, avg: 10n, sum: 5n * base + 60n };
  for (const [mode, offset] of Object.entries(expected)) {
    for (const place of [{ field: "n" }, { field: "parts.n", nested: {} }]) {
      for (const descending of [false, true]) {
        const { hits } = await index.search({
          sort: [{ ...place, mode: mode as "min", descending }],
        });
        assertEquals(hits[0]!.cursor[0], `${base + offset}`, `${mode} of ${place.field}`);
      }
    }
  }
});
