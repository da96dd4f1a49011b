// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import { until } from "../../_internal/testing/until.ts";
import { over } from "./_test_tiers.ts";

Deno.test("an abandoned load releases its lock, though its loader ignores the signal", async () => {
  const store = new Map();
  const [one, other] = [1, 2].map(() => over(store, { lockMs: 3_600_000 }));
  const controller = new AbortController();
  const started = Promise.withResolvers();
  const stalled = Promise.withResolvers();
  const abandoned = one.getOrLoad("k", () => {
    started.resolve();
    return stalled.promise;
  }, { signal: controller.signal });
  await started.promise;

  controller.abort(new Error("gone"));
  await assertRejects(() => abandoned, Error, "gone");
  let value;
  other.getOrLoad("k", () => "new").then((loaded) => value = loaded);
  await until(() => value !== undefined);
  assertEquals(value, "new");

  stalled.reject(new Error("too late for anybody to see"));
  assertEquals(await one.get("k"), "new");
});
