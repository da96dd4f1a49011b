// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { http2 } from "../http2/mod.ts";
import { App, connectWebSocket, HttpClient, serve } from "../mod.ts";

const PATIENT = { port: 0, shutdownTimeoutMs: 120_000, log() {} };

/** Shuts a server down, and returns whether it waited for a handler that is held up by `gate`. */
async function waitsFor(server, gate) {
  let isClosed = false;
  const closed = server.close().then(() => isClosed = true);
  await until(() => server.stats().connections === 0);
  await new Promise((resolve) => setTimeout(resolve, 50));

  const hasWaited = !isClosed;
  gate.resolve();
  await closed;
  return hasWaited;
}

const GRACIOUS = { ...PATIENT, handlerGraceMs: 120_000 };

ifAllowed.test("A shutdown waits for the handler of a received WebSocket message", async () => {
  const gate = Promise.withResolvers();
  const app = new App().ws("/", (socket) => socket.onMessage(() => gate.promise));
  const server = serve(GRACIOUS, app);

  await using socket = await connectWebSocket(server.url);
  socket.send("a");
  await socket.ping();
  assertEquals(await waitsFor(server, gate), true);
});

ifAllowed.test("A shutdown waits for an HTTP/2 request whose client has left", async () => {
  const gate = Promise.withResolvers();
  const left = new AbortController();
  const server = serve({ ...GRACIOUS, http2: http2() }, () => {
    left.abort();
    return gate.promise.then(() => new Response("Saved"));
  });

  const client = new HttpClient({ http2: true });
  await client.request(server.url, { signal: left.signal }).catch(() => {});
  await client.close();
  assertEquals(await waitsFor(server, gate), true);
});

ifAllowed.test("Behind a wrapper, a finite event stream is sent whole during a shutdown", async () => {
  let closing;
  const app = new App().get("/", (c) =>
    c.sse(async (stream) => {
      await stream.send({ data: 1 });
      await until(() => closing.aborted);
      await stream.send({ data: 2 });
    }));
  const server = serve(PATIENT, (request, info) => {
    closing = info.closing;
    return app.fetch(request);
  });

  const response = await fetch(server.url);
  const [text] = await Promise.all([response.text(), server.close()]);
  assertEquals(text, "data: 1\n\ndata: 2\n\n");
});

ifAllowed.test("A shutdown ends although a handler never does", async () => {
  const app = new App().ws("/", () => new Promise(() => {}));
  const server = serve({ ...PATIENT, shutdownTimeoutMs: Infinity }, app);

  await using socket = await connectWebSocket(server.url);
  await socket.ping();
  assertEquals(await server.close().then(() => "closed"), "closed");
});

ifAllowed.test("A shutdown ends although a WebSocket's handler awaits it", async () => {
  const outcome = Promise.withResolvers();
  const app = new App().ws("/", async (socket) => {
    await socket.receive();
    await server.close();
    outcome.resolve("closed");
  });
  const server = serve({ ...PATIENT, log() {} }, app);

  await using socket = await connectWebSocket(server.url);
  socket.send("stop");
  assertEquals(await outcome.promise, "closed");
});

ifAllowed.test("`c.waitUntil(server.close())` does not wait for itself", async () => {
  const timeouts = [];
  for (const stop of [(server) => server.close(), (server) => server.close().then(() => {})]) {
    const entries = [];
    const app = new App().get("/", (c) => {
      c.waitUntil(stop(server));
      return c.text("Stopping");
    });
    const log = (entry) => entries.push(entry);
    const server = serve({ port: 0, shutdownTimeoutMs: 500, log }, app);

    await (await fetch(server.url)).text();
    await server.finished;
    timeouts.push(entries.filter(({ tasks }) => tasks !== undefined).length);
  }
  assertEquals(timeouts, [0, 0]);
});
