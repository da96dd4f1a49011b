import type { Middleware } from "../context.ts";

/**
 * Passes every request on: `c.req.parseBody()` needs no middleware.
 *
 * @example
 * ```ts
 * import { App, forms } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App().use(forms());
 * app.post("/", async (c) => c.json(await c.req.parseBody()));
 * const response = await app.request("/", { method: "POST", body: new URLSearchParams("a=1") });
 * assertEquals(await response.json(), { a: "1" });
 * ```
 *
 * @category Middleware
 */
export function forms(): Middleware {
  return (_, next) => next();
}

/**
 * Passes every request on: `c.stream()`, `c.sse()` and `c.attachment()` need no middleware.
 *
 * @example
 * ```ts
 * import { App, streaming } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App().use(streaming());
 * app.get("/", (c) => c.sse((stream) => stream.send({ data: "hello" })));
 * assertEquals(await (await app.request("/")).text(), "data: hello\n\n");
 * ```
 *
 * @category Middleware
 */
export function streaming(): Middleware {
  return (_, next) => next();
}
