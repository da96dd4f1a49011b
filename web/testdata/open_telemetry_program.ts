/** Serves one request in each way, for a test that collects what `OTEL_DENO` exports. */
import { inClientSpan, outsideTrace } from "../../_internal/trace/active_trace.ts";
import { App } from "../app.ts";
import { serve } from "../server/mod.ts";
import { trace, tracedFetch, Tracer } from "../telemetry/mod.ts";

const query = () => inClientSpan("SELECT", {}, () => Promise.resolve(new Response("row")));
const app = new App()
  .get("/ours/:id", query)
  .get("/deno/:id", query)
  .get("/traced/:id", trace(new Tracer()), query);

await using ours = serve({ port: 0 }, app);
await using theirs = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, app.fetch);
const theirUrl = `http://127.0.0.1:${theirs.addr.port}`;
for (const url of [`${ours.url}/ours/1`, `${theirUrl}/deno/1`, `${theirUrl}/traced/1`]) {
  // Deno leaves the span of a top-level fetch() active.
  await (await outsideTrace(() => fetch(url))).text();
}

await new Tracer({ exporter: { export() {} } }).run("job", async ({ traceId }) => {
  await (await fetch(`${ours.url}/missing`)).text();
  await (await tracedFetch(`${ours.url}/missing`)).text();
  console.log(traceId);
});
