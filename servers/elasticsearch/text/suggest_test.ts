import { assertEquals, assertRejects } from "@std/assert";
import { SearchError } from "../errors.ts";
import { SearchIndex } from "../search_index.ts";

async function indexOf(...documents: Record<string, unknown>[]): Promise<SearchIndex> {
  const index = await SearchIndex.open(undefined, {
    fields: { body: "text", name: { type: "keyword", normalizer: "lowercase" }, sales: "long" },
  });
  await index.putAll(documents.map((document, id) => ({ ...document, id: String(id) })));
  return index;
}

function bodies(...texts: string[]): Promise<SearchIndex> {
  return indexOf(...texts.map((body) => ({ body })));
}

Deno.test("SearchIndex.suggestTerms() corrects the words that the index lacks, closest and commonest first", async () => {
  await using index = await bodies("message passage", "message massage", "messages", "mess");
  const texts = async (text: string, more: object = {}) =>
    (await index.suggestTerms({ field: "body", text, ...more })).map(({ corrections }) =>
      corrections.map(({ text }) => text)
    );
  assertEquals(await index.suggestTerms({ field: "body", text: "a Mesasge", maxEdits: 1 }), [
    { text: "a", start: 0, end: 1, corrections: [] },
    {
      text: "mesasge",
      start: 2,
      end: 9,
      corrections: [{ text: "message", score: 1 - 1 / 7, documents: 2 }],
    },
  ]);
  assertEquals(await texts("mussage massage"), [["message", "massage", "messages"], []]);
  assertEquals(await texts("massage", { mode: "popular" }), [["message"]]);
  assertEquals(await texts("bassage", { prefixLength: 0, maxEdits: 1 }), [["massage", "passage"]]);
  await index.delete("2");
  assertEquals(await texts("mussage"), [["message", "massage"]]);
  await assertRejects(
    () => index.suggestTerms({ field: "sales", text: "1" }),
    SearchError,
    "of type long",
  );
  await assertRejects(
    () => index.suggestTerms({ field: "body", text: "a ".repeat(101) }),
    SearchError,
    "100 words",
  );
});

Deno.test("SearchIndex.didYouMean() picks the correction that fits its neighbours", async () => {
  await using index = await bodies(
    "nobel prize",
    "noble gases",
    "noble metals",
    "noble family",
    "price list",
    "price tag",
  );
  const best = async (text: string, more: object = {}) =>
    (await index.didYouMean({ field: "body", text, ...more }))[0];
  assertEquals((await best("The nobal gases!"))?.text, "The noble gases!");
  assertEquals((await best("The nobal gases!"))?.changes, [{ start: 4, end: 9 }]);
  assertEquals((await best("nobl prise"))?.text, "nobel prize");
  assertEquals((await best("prise list"))?.text, "price list");
  assertEquals(await best("noble gases"), undefined);
  assertEquals(
    (await best("noble prize", { mode: "always", maxDocuments: 5 }))?.text,
    "nobel prize",
  );
  assertEquals((await best("nobl prise", { maxErrors: 1 }))?.changes.length, 1);
});

Deno.test("SearchIndex.complete() ranks whole values by documents or by a weight", async () => {
  await using index = await indexOf(
    { name: ["Nirvana", "Grunge"], sales: 5 },
    { name: "Nine Inch Nails", sales: 9 },
    { name: "NIRVANA", sales: 1 },
    { name: "Nena", sales: 7 },
  );
  const texts = async (prefix: string, more: object = {}) =>
    (await index.complete({ field: "name", prefix, ...more })).map(({ text, score }) =>
      `${text} ${score}`
    );
  assertEquals(await texts("NI"), ["Nirvana 2", "Nine Inch Nails 1"]);
  assertEquals(await texts("n", { weightField: "sales" }), [
    "Nine Inch Nails 9",
    "Nena 7",
    "Nirvana 5",
  ]);
  assertEquals(
    await texts("n", { filter: { type: "range", field: "sales", lt: 8, gt: 1 }, limit: 1 }),
    ["Nena 1"],
  );
  assertEquals(await texts("nriv", { maxEdits: 1 }), ["Nirvana 2"]);
  assertEquals(await texts("nine", { maxEdits: 2, weightField: "sales", limit: 2 }), [
    "Nine Inch Nails 9",
    "Nena 7",
  ]);
  assertEquals(await texts("x"), []);
});

Deno.test("SearchIndex.complete() finishes the last word with one that occurs beside the others", async () => {
  await using index = await bodies(
    "green tea",
    "green tent",
    "green tea leaves",
    "red text",
    "red text",
    "red text",
  );
  assertEquals(await index.complete({ field: "body", prefix: "Green Te" }), [
    { text: "Green tea", score: 2, id: "0" },
    { text: "Green tent", score: 1, id: "1" },
  ]);
});

Deno.test("SearchIndex.moreLikeThis() finds the documents that share rare words", async () => {
  await using index = await bodies(
    "the oolong tea leaves",
    "the oolong leaves",
    "the tea cup",
    "the car",
    "the bus",
  );
  const ids = async (options: Parameters<SearchIndex["moreLikeThis"]>[0]) =>
    (await index.search({ query: await index.moreLikeThis({ fields: ["body"], ...options }) })).hits
      .map(({ id }) => id);
  assertEquals(await ids({ like: { id: "0" }, maxTerms: 3 }), ["1", "2"]);
  assertEquals(await ids({ like: { id: "0" }, unlike: "tea", maxDocuments: 4, include: true }), [
    "1",
    "0",
  ]);
  assertEquals(await ids({ like: [{ document: { body: ["cup"] } }, "car"] }), ["3", "2"]);
  assertEquals(await ids({ like: { id: "missing" } }), []);
  await assertRejects(
    () => index.moreLikeThis({ like: {} as never }),
    SearchError,
    '"id" or "document"',
  );
});
