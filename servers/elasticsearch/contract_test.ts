import { assert, assertEquals } from "@std/assert";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { storeContract } from "../../_internal/testing/store_contract.ts";
import { check, followAdvice, tearLog } from "./_test_store.ts";
import { SearchIndex, type SearchRequest } from "./mod.ts";

async function readEverything(index: SearchIndex): Promise<void> {
  const hits = { type: "hits", limit: 100 } as const;
  const facets = Object.fromEntries(Array.from({ length: 40 }, (_, name) => [name, hits]));
  const requests: SearchRequest[] = [{ limit: 10_000 }, { limit: 10_000, documents: "text" }, {
    facets,
  }];
  for (const request of requests) {
    assertEquals(await index.search(request).then(() => "found", ({ code }) => code), "full");
  }
  if (IS_SOAK) await index.merge();
  assert((await index.search({ limit: 10_000, documents: "none" })).hits.length > 1_000);
}

storeContract({
  name: "SearchIndex",
  fixtures: { folder: new URL("./testdata/folders/index/", import.meta.url), format: 2 },
  async open(folder, log) {
    const index = await SearchIndex.open(folder, { dynamic: false, log });
    let lastSequence = -1;
    return {
      async put(key, value) {
        lastSequence = (await index.put(key, { value })).sequence;
      },
      position: () => lastSequence + 1,
      get: async (key) => (await index.get(key))?.document.value as string | undefined,
      isHealthy: () => index.stats().problem === undefined,
      readEverything: () => readEverything(index),
      [Symbol.asyncDispose]: () => index.close(),
    };
  },
  advice: /search check --repair --index/,
  bookkeeping: /manifest(\.copy)?$|\.json$/,
  repair: (_, refusal) => followAdvice(refusal),
  verify: (folder) => check("--index", folder),
  tear: tearLog,
  smallHeapMib: 160,
});
