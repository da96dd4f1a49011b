/** The cases as a Cloudflare Worker, which makes its objects in the global scope as users do. */
import { LruCache } from "@groundwork/std/cache";
import { RpcHandler } from "@groundwork/std/rpc/http";
import { App } from "@groundwork/std/web/app";
import * as middleware from "@groundwork/std/web/middleware";
import { runCases } from "./table.mjs";

const missing = ["process", "Buffer", "Deno"].filter((name) => !(name in globalThis));
const counts = new LruCache({ maxEntries: 1, ttlMs: 600_000 });
const rpc = new RpcHandler({
  services: { Text: { hello: () => "Hello", hang: () => new Promise(() => {}) } },
  limits: { handleTimeoutMs: 500 },
});

async function countLater() {
  await new Promise((resolve) => setTimeout(resolve, 20));
  counts.set("done", 1);
}

const app = new App();
for (const name of ["compress", "cors", "etag", "logger", "requestId", "session", "timing"]) {
  app.use(middleware[name]());
}
app.get("/cases", async (c) => c.json(await runCases(c.query("peer"))));
app.get("/host", (c) => c.text(`${c.env.GREETING}, without ${missing.join(", ")}`));
app.get("/later", (c) => {
  c.executionCtx.waitUntil(countLater());
  return c.text("accepted");
});
app.get("/done", (c) => c.text(String(counts.get("done"))));
app.mount("/mounted", (request) => new Response(request.cf?.country));
app.get(
  "/country",
  () => app.fetch(new Request("http://localhost/mounted/a", { cf: { country: "NZ" } })),
);
app.post("/rpc", (c) => rpc.fetch(c.req));

export default app;
