import { assert, assertEquals, assertRejects } from "@std/assert";
import { stub } from "@std/testing/mock";
import { heapGuard } from "../../../../_internal/memory.ts";
import { temporaryFolder } from "../../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../../_internal/testing/permissions.ts";
import { drawSeeds } from "../../../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../../../_internal/testing/settings.ts";
import { sleep, systemClock } from "../../../../_internal/time.ts";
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
import { SearchThreads, type ThreadReply, type ThreadRequest } from "./search_threads.ts";

const SEARCHES = IS_SOAK ? 8 : 1;

async function compareWithThread(seed: number): Promise<void> {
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
      (_, n) => new Generator(SEARCHES * (steps.length * seed + at) + n).search(),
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
}

ifAllowed.test("a thread finds what the server's own does, through writes, deletes and merges (seeded)", async () => {
  for (const seed of drawSeeds([0])) await compareWithThread(seed);
});

Deno.test("a thread lets go of an index that it has not searched for a while, and then ends (Deno)", async () => {
  const posted: ThreadRequest[] = [];
  let reply: object | undefined = { total: 1 };
  let isEnded = false;
  const worker = {
    onmessage(_event: { data: ThreadReply }) {},
    postMessage(request: ThreadRequest) {
      posted.push(request);
      const json = reply && new TextEncoder().encode(JSON.stringify(reply));
      if (request.search) {
        worker.onmessage({ data: { id: request.search.id, ...json && { json } } });
      }
    },
    terminate: () => isEnded = true,
  };
  let sweep = () => {};
  const timer = { cancel() {}, unref: () => timer };
  await using index = await SearchIndex.open();
  using snapshot = index.snapshot();
  using _worker = stub(globalThis, "Worker" as never, function () {
    return worker;
  } as never);
  using _clock = stub(systemClock, "after", (_, callback) => {
    sweep = callback;
    return timer as never;
  });

  let isIdle = false;
  const threads = new SearchThreads(1, () => isIdle = true);
  worker.onmessage({ data: { id: 0 } });
  const entry = { tuning: {} } as Entry;
  const search = (): Promise<unknown> => threads.search(entry, snapshot, { index: "i" } as never);
  const sent = () =>
    posted.splice(0).map(({ state, search }) => !search ? "forget" : state ? "state" : "search");

  assertEquals(await search(), { total: 1 });
  sweep();
  await search();
  sweep();
  assertEquals([sent(), isIdle], [["state", "search"], false]);

  // The server's own thread takes over what a thread has no room for, or cannot open.
  reply = { status: 429, error: {} };
  assertEquals(await search(), undefined);
  reply = undefined;
  assertEquals([await search(), sent()], [undefined, ["search", "search", "forget"]]);

  reply = {};
  await search();
  sweep();
  sweep();
  assertEquals([sent(), isIdle, isEnded], [["state", "forget"], true, true]);
});
