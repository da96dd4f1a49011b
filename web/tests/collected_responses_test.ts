// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { collectGarbage } from "../../_internal/memory.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { sleep } from "../../_internal/time.ts";
import { App, cors, proxy, requestId, serve } from "../mod.ts";

/** Finalizers run in a later turn than their collection. */
async function collectAndFinalize() {
  for (let round = 0; round < 3; round++) {
    collectGarbage();
    await sleep(1);
  }
}

ifAllowed.test("an upstream's body outlives a garbage collection before it is read", async () => {
  await using upstream = serve({ port: 0 }, () => new Response("Hello"));
  const handlers = [(c) => proxy(c, upstream.url), () => fetch(upstream.url)];

  for (const handler of handlers) {
    for (const middleware of [[], [requestId(), cors()]]) {
      const response = await new App().use(...middleware).get("/", handler).request("/");
      await collectAndFinalize();
      assertEquals(await response.text(), "Hello", `${handler} behind ${middleware.length}`);
    }
  }
});
