// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { AsyncLocalStorage } from "node:async_hooks";
import { asCallerError } from "../../_internal/sync/caller_error.ts";
import { LruCache } from "../mod.ts";

Deno.test("Callers that joined a load repeat it only after an error of its starter", async () => {
  const caller = new AsyncLocalStorage();
  for (const options of [{}, { signal: new AbortController().signal }]) {
    const outcomesOf = (error) => {
      const cache = new LruCache({ maxEntries: 9 });
      const load = () => caller.getStore() === "A" ? Promise.reject(error) : caller.getStore();
      const call = () => cache.getOrLoad("k", load, options).catch(({ message }) => message);
      return Promise.all(["A", "B", "C"].map((name) => caller.run(name, call)));
    };

    assertEquals(await outcomesOf(asCallerError(new Error("own"))), ["own", "B", "B"]);
    assertEquals(await outcomesOf(new Error("shared")), ["shared", "shared", "shared"]);
  }
});
