/** What `testdata/derived.cases` cannot show, since OpenSearch lacks it. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { open } from "./_test_client.ts";

const DOCUMENTS = [{ n: 3, note: "b" }, { n: 1, note: "a" }, { n: 2 }];
const runtime = {
  note: { type: "keyword" },
  less: { type: "long", script: "emit(-doc.n.value)" },
  label: { type: "keyword", script: "for (def n : doc.note) emit(n + doc.less.value)" },
};
const mappings = { dynamic: false, runtime, properties: { n: { type: "long" } } };

Deno.test("runtime fields read `_source` and each other, and are sorted by", async () => {
  await using client = await open();
  await client.ok("PUT /i", { mappings });
  await client.load("i", DOCUMENTS);
  assertEquals(await client.ids("i", { sort: "less" }), "0 2 1");
  assertEquals(
    await client.ids("i", { query: { exists: { field: "label" } }, sort: "note" }),
    "1 0",
  );
  const script_fields = { s: { script: "doc.less.value - 1" } };
  const { hits } = await client.ok("POST /i/_search", { size: 1, fields: ["l*"], script_fields });
  assertEquals(hits.hits[0].fields, { less: [-3], label: ["b-3"], s: [-4] });
  const { fields } = await client.ok("GET /i/_field_caps?fields=less");
  assertEquals(Object.keys(fields.less), ["long"]);

  // A search's own field hides the mapping's, whatever its kind.
  const runtime_mappings = { n: { type: "long", script: "emit(params._source.n * 10)" } };
  assertEquals(await client.ids("i", { runtime_mappings, query: { term: { less: -20 } } }), "2");

  await client.ok("PUT /i/_mapping", { runtime: { label: null, less: { type: "double" } } });
  const { i } = await client.ok("GET /i/_mapping");
  assertEquals(i.mappings.runtime, { note: { type: "keyword" }, less: { type: "double" } });
});

Deno.test("a runtime field that fails names its fault, unless it is told to go on", async () => {
  await using client = await open();
  await client.load("i", DOCUMENTS);
  const search = (script: string, more = {}) =>
    client.text("POST /i/_search", {
      runtime_mappings: { x: { type: "long", script, ...more } },
      query: { exists: { field: "x" } },
    });
  assertStringIncludes(await search("emit(doc.x.value)"), "depends on itself");
  assertStringIncludes(await search("emit('a')"), "Cannot cast [String] to [long]");
  assertStringIncludes(await search("while (true) emit(1)"), "more than [100] values");
  const lenient = await search("emit(6 / (doc.n.value - 1))", { on_script_error: "continue" });
  assertEquals(JSON.parse(lenient).hits.total.value, 2);
});
