// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { sleep } from "../../_internal/time.ts";
import { App, etag } from "../mod.ts";

/** Returns whether a stream gets a tag that ends after `ending()`, or once it has been responded with. */
async function isTagged(options, ending) {
  const responded = Promise.withResolvers();
  const body = new ReadableStream({
    async start(controller) {
      await (ending?.() ?? responded.promise);
      controller.enqueue(new TextEncoder().encode("A report"));
      controller.close();
    },
  });

  const response = await new App().use(etag(options)).get("/", (c) => c.body(body)).request("/");
  responded.resolve();
  await response.text();
  return response.headers.has("etag");
}

Deno.test("By default, `etag()` does not hold back a slow stream", async () => {
  assertEquals(await isTagged({}), false);
});

Deno.test("With `waitMs: Infinity`, `etag()` tags a slow stream", async () => {
  assertEquals(await isTagged({ waitMs: Infinity }, () => sleep(400)), true);
});
