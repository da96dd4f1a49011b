// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { stub } from "@std/testing/mock";
import { ifAllowed } from "../../../../_internal/testing/permissions.ts";
import { systemClock } from "../../../../_internal/time.ts";
import { LazyThreads } from "./lazy_threads.ts";
import { SearchThreads } from "./search_threads.ts";

ifAllowed.test("LazyThreads turns to threads once short pages have taken a second within ten (Deno)", async () => {
  let nowMs = 1;
  using _clock = stub(systemClock, "monotonic", () => nowMs);
  using _threads = stub(SearchThreads.prototype, "search", () => Promise.resolve("thread"));
  const run = async (
    count: number,
    searches: [pauseMs: number, tookMs: number, size?: number][],
  ) => {
    const threads = new LazyThreads(count), places = [];
    for (const [pauseMs, tookMs, size = 100] of searches) {
      nowMs += pauseMs;
      const searchHere = () => Promise.resolve("here").finally(() => nowMs += tookMs);
      places.push(await threads.search(undefined, undefined, { plan: { size } }, searchHere));
    }
    threads.close();
    return places.join();
  };
  assertEquals(await run(1, [[0, 1000], [0, 0]]), "here,here");
  assertEquals(
    await run(2, [[0, 1000, 101], [0, 999], [10_000, 999], [0, 1], [0, 0], [0, 0, 101]]),
    "here,here,here,here,thread,here",
  );
});
