import { assertEquals } from "@std/assert";
import { runWithHeap } from "../../../_internal/testing/deno.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";

const BULK_MIB = IS_SOAK ? 99 : 10;

ifAllowed.test("with a heap of 128 MB, a long _bulk is streamed and a huge search is refused (soak)", async () => {
  const output = await runWithHeap(
    128,
    `import { SearchServer } from "${import.meta.resolve("./server.ts")}";
    await using server = await SearchServer.start({ port: 0 });
    const post = async (path, parts) => {
      const body = ReadableStream.from(parts).pipeThrough(new TextEncoderStream());
      const response = await fetch(server.url + path + "?filter_path=errors", { method: "POST", body });
      return [response.status, (await response.json()).errors];
    };
    const lines = \`{"index":{}}\\n{"text":"\${"lorem ipsum ".repeat(83)}"}\\n\`.repeat(1_024);
    const bulk = await post("/logs/_bulk", Array(${BULK_MIB}).fill(lines));
    const search = await post("/logs/_search", ['{"x":[', ...Array(30).fill("{},".repeat(1e6)), "{}]}"]);
    const small = await post("/logs/_search", ['{"x":[', ...Array(9).fill("{},".repeat(2.5e5)), "{}]}"]);
    console.log(JSON.stringify([bulk, search[0], small[0], server.stats().documentsWritten]));`,
  );
  assertEquals(JSON.parse(output), [[200, false], 429, 429, BULK_MIB * 1_024]);
});

ifAllowed.test("with a heap of 128 MB, small documents that a search multiplies get 429", async () => {
  const output = await runWithHeap(
    128,
    `import { open } from "${import.meta.resolve("./_test_client.ts")}";
    await using api = await open();
    const properties = { t: { type: "text" }, n: { type: "nested", dynamic: false } };
    await api.ok("PUT /n", { mappings: { dynamic: false, properties } });
    await api.load("n", [{ t: "a ".repeat(1e6) }, { t: "b ".repeat(1_000), n: [{ v: "€".repeat(5e5) }] }]);
    const nested = (name) => ({ nested: { path: "n", query: { match_all: {} }, inner_hits: { name } } });
    const statuses = [];
    for (const body of [
      { query: { match: { t: "a" } }, highlight: { fields: { t: {} } } },
      { query: { match: { t: "b" } }, highlight: { pre_tags: ["<".repeat(5e5)], fields: { t: { number_of_fragments: 0 } } } },
      { query: { bool: { should: Array.from({ length: 150 }, (_, name) => nested(\`\${name}\`)) } } },
      { _source: false },
    ]) statuses.push((await api.send("POST /n/_search", body)).status);
    console.log(JSON.stringify(statuses));`,
  );
  assertEquals(JSON.parse(output), [429, 429, 429, 200]);
});
