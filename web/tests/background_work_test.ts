// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { sleep } from "../../_internal/time.ts";
import { http2 } from "../http2/mod.ts";
import { App, HttpClient, serve } from "../mod.ts";

function appDoing(work) {
  return new App().get("/", (c) => {
    c.waitUntil(work(c));
    return c.body(null, 202);
  });
}

async function visit({ url }, options) {
  await using client = new HttpClient(options);
  assertEquals(await (await client.request(url)).text(), "");
}

ifAllowed.test("a shutdown waits for `c.waitUntil()`, and for the work that it adds", async () => {
  const wrappers = [
    (app) => app,
    (app) => (request) => app.fetch(request),
    (app) => (request) => app.fetch(request, { NAME: "a binding" }),
    (app) => new App().mount("/", app),
  ];
  for (const wrap of wrappers) {
    for (const options of [{}, { http2: true }]) {
      const events = [];
      const app = appDoing(async (c) => {
        await until(() => events.length > 0 && server.stats().connections === 0);
        c.waitUntil(sleep(30).then(() => events.push("stored")));
      });
      const server = serve({ port: 0, http2: http2(), shutdownTimeoutMs: Infinity }, wrap(app));

      await visit(server, options);
      events.push("closing");
      await server.close();
      assertEquals(events, ["closing", "stored"]);
    }
  }
});

ifAllowed.test("a shutdown gives up on `c.waitUntil()` at its time limit, and says so", async () => {
  const entries = [];
  const options = { port: 0, shutdownTimeoutMs: 20, log: (entry) => entries.push(entry) };
  const server = serve(options, appDoing(() => new Promise(() => {})));

  await visit(server);
  await server.close();
  assertEquals(entries.map(({ level, tasks }) => [level, tasks]), [["warn", 1]]);
});

ifAllowed.test("a shutdown does not wait for work that waits for it", async () => {
  const stops = [
    (server) => server.close(),
    (server) => server.finished,
    (server) => server.close().then(() => {}).finally(() => {}),
  ];
  for (const stop of stops) {
    const server = serve({ port: 0, shutdownTimeoutMs: Infinity }, appDoing(() => stop(server)));
    await visit(server);
    assertEquals(await server.close(), undefined);
  }
});
