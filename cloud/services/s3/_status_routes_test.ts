// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { withStatusRoutes } from "./_status_routes.ts";

Deno.test("RustFS's health checks fail once the store has", async () => {
  const store = { failure: undefined };
  const handler = withStatusRoutes(
    () => new Response(null, { status: 404 }),
    { isRustFs: true },
    store,
  );
  const status = async () => (await handler(new Request("http://localhost/health/ready"))).status;
  assertEquals(await status(), 200);
  store.failure = new Error("The folder was deleted");
  assertEquals(await status(), 503);
});
