import { assertEquals } from "@std/assert";
import { SearchIndex } from "../../../servers/elasticsearch/mod.ts";
import { JsonNumber } from "../../../parser/json/mod.ts";
import { resultsOf } from "./_results.ts";

Deno.test("`resultsOf()` shows a long number's digits without `JSON.rawJSON()`, as on Node.js 20", async () => {
  await using index = await SearchIndex.open();
  await index.put("1", { sku: new JsonNumber("9007199254740993") });
  await index.refresh();

  using cleanUp = new DisposableStack();
  const descriptor = Object.getOwnPropertyDescriptor(JSON, "rawJSON");
  if (descriptor) cleanUp.defer(() => Object.defineProperty(JSON, "rawJSON", descriptor));
  Reflect.deleteProperty(JSON, "rawJSON");

  const search = { text: "", filters: [], offset: 0 };
  const { signal } = new AbortController();
  const { hits } = await resultsOf(index, search, () => "", () => undefined, signal);
  assertEquals(hits[0]!.source, '{\n  "sku": 9007199254740993\n}');
});
