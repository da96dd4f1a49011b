/** Objects in a worker's global scope, which its requests share. */
import { sleep } from "../../_internal/time.ts";
import type { Context } from "../context.ts";
import { App } from "../app.ts";
import { bodyLimit, methodOverride, remoteKeySet, session, timeout } from "../middleware/mod.ts";
import { Bulkhead, LoadShedder, TokenBucket } from "../rate_limit/mod.ts";
import { OtlpExporter, Tracer } from "../telemetry/mod.ts";

const ok = (c: Context) => c.text("ok");
const slow = (c: Context) => sleep(30).then(() => ok(c));
const app = new App().get("/ok", ok);
export default app;

const keys = remoteKeySet("http://localhost/keys");
app.get("/keys", (c) => sleep(30).then(() => c.json({ keys: [{ kty: "EC", kid: "ok" }] })));
app.get("/key/leave", (c) => {
  keys.find("ok", "ES256");
  return ok(c);
});
app.get("/key", async (c) => c.text(await keys.find("ok", "ES256") ? "ok" : "no key"));

const bulkhead = new Bulkhead({ maxConcurrent: 1 });
const shedder = new LoadShedder();
const leave = (c: Context, next: () => Promise<Response>) => Promise.race([next(), ok(c)]);
app.get("/bulkhead/leave", leave, bulkhead.middleware(), slow);
app.get("/shedder/leave", leave, shedder.middleware(), slow);
app.get("/timeout/leave", timeout(1), (c) => bulkhead.run(() => slow(c)));
app.get("/running", (c) => c.json(bulkhead.stats().running + shedder.stats().running));
app.get("/lag", new LoadShedder({ maxEventLoopLagMs: 1 }).middleware(), ok);

const limiter = new TokenBucket({ rate: 20, burst: 1 });
app.get("/wait", (c) => limiter.wait("key").then(() => ok(c)));
app.get("/wait/leave", (c) => {
  limiter.allow("key");
  limiter.wait("key");
  return ok(c);
});

const texts = new Map<string, string>();
const store = {
  get: (id: string) => texts.get(id),
  set: (id: string, text: string) => sleep(30).then(() => void texts.set(id, text)),
  delete: (id: string) => void texts.delete(id),
};
app.get("/session/:name", session<Record<string, number>>({ store }), (c) => {
  const values = c.get("session");
  values.set(c.param("name"), 1);
  return c.json(["a", "b", "c"].map((name) => values.get(name)));
});

const exporter = new OtlpExporter({ url: "http://localhost", serviceName: "shop" });
const tracer = new Tracer({ exporter });
app.post("/v1/traces", (c) => sleep(30).then(() => c.json({})));
app.get("/spans/leave", (c) => {
  tracer.run("left", () => {});
  exporter.flush();
  return ok(c);
});
app.get("/spans", async (c) => {
  tracer.run("sent", () => {});
  await exporter.flush();
  return c.text(exporter.stats().exportedSpans > 0 ? "ok" : "none");
});
app.get("/spans/close", (c) => exporter.close().then(() => ok(c)));

app.get("/fetched", async (_, next) => {
  (await next()).headers.set("x-seen", "yes");
}, () => fetch("http://localhost/ok"));

const located = new App()
  .put("/", bodyLimit({ maxBytes: 9 }), (c) => c.json(Reflect.get(c.req, "cf") ?? null));
app.get("/cf", (c) => {
  c.executionCtx.passThroughOnException();
  const headers = { "x-http-method-override": "PUT" };
  const init = { method: "POST", headers, body: "text", cf: { country: "FR" } };
  const handler = methodOverride(located.fetch, { header: "x-http-method-override" });
  return handler(new Request("http://localhost/", init), c.info);
});
