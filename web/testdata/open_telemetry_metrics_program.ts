/** Serves some requests with `serve()` or `Deno.serve()`, for a test of what `OTEL_DENO` exports. */
import { sleep } from "../../_internal/time.ts";
import { App } from "../app.ts";
import { serve } from "../server/mod.ts";
import { Metrics } from "../telemetry/mod.ts";
import { connectWebSocket } from "../websocket/mod.ts";

const metrics = new Metrics({ openTelemetry: true });
metrics.counter("orders_total", { help: "Orders.", labels: ["shop"] }).labels({ shop: "a" }).inc(2);
metrics.histogram("basket_size", { help: "Items.", buckets: [1, 5] }).observe(3);
metrics.exponentialHistogram("price", { help: "Prices." }).observe(9);
const queued = metrics.gauge("queued", { help: "Jobs." });
queued.set(5);
queued.dec();

let collections = 0;
metrics.register(() => {
  collections++;
  return [{
    name: "open_files",
    help: "Files.",
    type: "gauge",
    points: [{ labels: {}, value: 7 }],
  }];
});
new Metrics().counter("private_total", { help: "Not forwarded." }).inc();

const app = new App({ logError() {} })
  .post("/", async (c) => c.text(`${await c.req.text()}ä`))
  .get("/stream", (c) => c.body(ReadableStream.from([new Uint8Array(4)]), 206))
  .get("/broken", () => Promise.reject(new Error("Broken")))
  .ws("/ws", (socket) => socket.closed);
await using server = Deno.args[0] === "serve"
  ? serve({ port: 0 }, app)
  : Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, app.fetch);
const url = "url" in server ? server.url : `http://127.0.0.1:${server.addr.port}`;

await (await fetch(url, { method: "POST", body: "abc" })).text();
for (const path of ["/stream", "/broken"]) await (await fetch(url + path)).text();
await (await connectWebSocket(`${url}/ws`)).close();
// Deno observes only at its periodic exports.
while (collections < 3) await sleep(10);
