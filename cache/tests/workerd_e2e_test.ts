import { assertEquals } from "@std/assert";
import workerd from "npm:workerd@1.20261217.1";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { startWorkerd } from "../../_internal/testing/workerd.ts";

ifAllowed.test("a cache outlives the requests of workerd", async (t) => {
  const entry = `${import.meta.dirname}/../testdata/edge_caches.ts`;
  await using worker = await startWorkerd(workerd.default, entry);
  const get = async (path: string) => await (await fetch(`${worker.url}/${path}`)).text();

  await t.step("a value from the global scope is fresh", async () => {
    assertEquals(await get("seeded/key"), "seed");
  });
  await t.step("concurrent requests share a load", async () => {
    const values = await Promise.all([1, 2, 3].map((value) => get(`load/a/${value}`)));
    assertEquals(values, Array(3).fill(await get("load/a/4")));
  });
  await t.step("a load that ended with its request is repeated", async () => {
    await get("leave/b");
    assertEquals(await Promise.all([get("load/b/1"), get("load/b/1")]), ["1", "1"]);
  });
  await t.step("a signal ends the wait for another request", async () => {
    await get("hold/c");
    assertEquals(await get("impatient/c/1"), "TimeoutError");
  });
  for (const action of ["stale", "early", "background"]) {
    await t.step(`a refresh is completed: ${action}`, async () => {
      await get(`${action}/${action}/old`);
      assertEquals(await get(`${action}/${action}/new`), "old");
      await until(async () => await get(`${action}/${action}/new`) === "new");
    });
  }
});
