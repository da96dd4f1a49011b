import { assert, assertEquals, assertRejects } from "@std/assert";
import { stub } from "@std/testing/mock";
import { heapGuard } from "../../../../_internal/memory.ts";
import { temporaryFolder } from "../../../../_internal/testing/folders.ts";
import { IS_SOAK } from "../../../../_internal/testing/settings.ts";
import { sleep } from "../../../../_internal/time.ts";
import { parseExact, stringifyExact } from "../../_exact_json.ts";
import { DEFAULT_SEARCH_LIMITS } from "../../options.ts";
import { SearchIndex } from "../../search_index.ts";
import type { Entry } from "../_catalog.ts";
import { Failure } from "../_failure.ts";
import { readMappings } from "../_mappings.ts";
import { SearchPlan } from "../_search_plan.ts";
import { readSettings } from "../_settings.ts";
import { ShardSearch } from "../_shard_search.ts";
import { Generator, makeDocuments, MAPPINGS } from "../_test_random.ts";
import { SearchThreads } from "./search_threads.ts";

const SEARCHES = IS_SOAK ? 8 : 1;

Deno.test("a thread finds what the server's own does, through writes, deletes and merges", async () => {
  using folder = temporaryFolder();
  const { schema, dynamicField, source, isRouted } = readMappings(MAPPINGS, {});
  await using index = await SearchIndex.open(folder.path, schema);
  const entry: Entry = {
    index,
    tuning: readSettings({}),
    limits: DEFAULT_SEARCH_LIMITS,
    dynamicField,
    source,
    isRouted,
  };
  const threads = new SearchThreads(1, () => {});
  using _ = { [Symbol.dispose]: () => threads.close() };
  const requestOf = (body: object) => {
    const plan = new SearchPlan(JSON.parse(JSON.stringify(body)));
    return { index: "random", plan, nowMs: 0, isMerged: false };
  };
  const inThread = async (body: object) => {
    using snapshot = index.snapshot();
    return await threads.search(entry, snapshot, requestOf(body));
  };
  for (let tries = 0; await inThread({}) === undefined; tries++) {
    assert(tries < 3_000, "the thread has not started");
    await sleep(20);
  }
  const documents = makeDocuments(40).map((
    document,
    at,
  ) => ({ type: "put", id: `${at}`, document: JSON.stringify(document) } as const));
  const steps = [
    () => index.bulk(documents.slice(0, 24)),
    () => index.flush(),
    () =>
      index.bulk([...documents.slice(20), {
        type: "put",
        id: "new",
        document: { added: "field" },
      }]),
    () => index.delete("7"),
    () => index.merge({ maxSegments: 1 }),
  ];
  for (const [at, step] of steps.entries()) {
    await step();
    index.refresh();
    const random = Array.from(
      { length: SEARCHES },
      (_, seed) => new Generator(SEARCHES * at + seed).search(),
    );
    for (const body of [{ query: { match: { added: "field" } } }, ...random]) {
      using snapshot = index.snapshot();
      const own = await new ShardSearch(entry, snapshot, requestOf(body)).run(undefined);
      assertEquals(await inThread(body), parseExact(stringifyExact(own)), JSON.stringify(body));
    }
  }
  await assertRejects(() => inThread({ sort: "nothing" }), Failure, "No mapping found");
  await index.put("large", { added: "field ".repeat(50_000) });
  index.refresh();
  {
    using _full = stub(heapGuard, "excessBytes", () => 1);
    assertEquals(await inThread({ query: { ids: { values: ["large"] } } }), undefined);
  }
  threads.close();
  assertEquals(await inThread({}), undefined);
});
