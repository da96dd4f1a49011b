// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { sleep } from "../../_internal/time.ts";
import { RunningHandlers } from "../request/running_handlers.ts";
import { App, connectWebSocket, serve } from "../mod.ts";

const PATIENT = { port: 0, shutdownTimeoutMs: Infinity, handlerGraceMs: Infinity };

/** Resolves a while after the server's last connection has ended. */
async function afterConnections(server) {
  await until(() => server.stats().connections === 0);
  await sleep(20);
}

const READERS = {
  "for await": async (socket, handle) => {
    for await (const message of socket) await handle(message);
  },
  "onMessage()": (socket, handle) => socket.onMessage(handle),
  "readable": (socket, write) => socket.readable.pipeTo(new WritableStream({ write })),
};

for (const [name, read] of Object.entries(READERS)) {
  ifAllowed.test(`a shutdown waits for the messages of a WebSocket: ${name}`, async () => {
    for (const leavesFirst of [false, true]) {
      const saved = [];
      const app = new App().ws("/", (socket) =>
        read(socket, async (message) => {
          await afterConnections(server);
          saved.push(message);
        }));
      const server = serve(PATIENT, app);

      await using socket = await connectWebSocket(server.url);
      for (const message of "abc") socket.send(message);
      await socket.ping();
      if (leavesFirst) await socket.close();
      await server.close();
      assertEquals(saved, ["a", "b", "c"]);
    }
  });

  ifAllowed.test(`a shutdown delivers a backlog that still waits in the connection: ${name}`, async () => {
    const gate = Promise.withResolvers();
    const saved = [];
    const save = (message) => gate.promise.then(() => saved.push(message));
    const limits = { closeTimeoutMs: 120_000 };
    const app = new App().ws("/", (socket) => read(socket, save), { limits });
    const server = serve(PATIENT, app);

    await using socket = await connectWebSocket(server.url, { limits });
    const sent = Array.from({ length: 600 }, (_, index) => String(index));
    for (const message of sent.slice(0, 10)) socket.send(message);
    await socket.ping();
    for (const message of sent.slice(10)) socket.send(message);

    const closed = server.close();
    await until(() => !socket.isOpen);
    gate.resolve();
    await closed;
    assertEquals([saved, (await socket.closed).code], [sent, 1001]);
  });
}

const untilAborted = (signal) => until(() => signal.aborted);

async function* endless(chunk, cleanUp) {
  try {
    while (true) yield await sleep(1).then(() => chunk);
  } finally {
    await cleanUp();
  }
}

const STREAMS = {
  "the callback of `c.sse()`": (c, cleanUp) =>
    c.sse((stream) => stream.comment().then(() => untilAborted(stream.signal)).then(cleanUp)),
  "the generator of `c.sse()`": (c, cleanUp) => c.sse(endless({ data: 1 }, cleanUp)),
  "the callback of `c.stream()`": (c, cleanUp) =>
    c.stream((writer) => writer.write("a").then(() => untilAborted(writer.signal)).then(cleanUp)),
  "the generator of `c.stream()`": (c, cleanUp) => c.stream(endless("a", cleanUp)),
};

for (const [name, respond] of Object.entries(STREAMS)) {
  ifAllowed.test(`a shutdown waits for ${name}`, async () => {
    for (const leavesFirst of [false, true]) {
      const events = [];
      const cleanUp = async () => {
        await until(() => events.length > 0);
        await afterConnections(server);
        events.push("cleaned");
      };
      const server = serve(PATIENT, new App().get("/", (c) => respond(c, cleanUp)));

      const reader = (await fetch(server.url)).body.getReader();
      await reader.read();
      if (leavesFirst) await reader.cancel();
      events.push("closing");
      const closed = server.close();
      await reader.cancel();
      await closed;
      assertEquals(events, ["closing", "cleaned"]);
    }
  });
}

ifAllowed.test("a shutdown ends an event stream behind a wrapper that passes both arguments", async () => {
  const events = [];
  const cleanUp = () => afterConnections(server).then(() => events.push("cleaned"));
  const app = new App().get("/", (c) => c.sse(endless({ data: 1 }, cleanUp)));
  const server = serve(PATIENT, (request, info) => app.fetch(request, info));

  const response = await fetch(server.url);
  await Promise.all([response.text(), server.close()]);
  assertEquals(events, ["cleaned"]);
});

ifAllowed.test("a shutdown waits for a stream's clean-up behind a wrapper that drops `info`", async () => {
  const events = [];
  const cleanUp = () => afterConnections(server).then(() => events.push("cleaned"));
  const app = new App().get("/", (c) => c.sse(endless({ data: 1 }, cleanUp)));
  const server = serve(PATIENT, (request) => app.fetch(request));

  const response = await fetch(server.url);
  await response.body.cancel();
  await server.close();
  assertEquals(events, ["cleaned"]);
});

ifAllowed.test("a shutdown gives up on a handler that never ends, and says so", async () => {
  const limits = [
    { shutdownTimeoutMs: Infinity },
    { shutdownTimeoutMs: Infinity, handlerGraceMs: 20 },
    { shutdownTimeoutMs: 20, handlerGraceMs: Infinity },
  ];
  for (const limit of limits) {
    const entries = [];
    const app = new App().ws("/", () => new Promise(() => {}));
    const server = serve({ port: 0, log: (entry) => entries.push(entry), ...limit }, app);

    await using socket = await connectWebSocket(server.url);
    await socket.ping();
    await server.close();
    assertEquals(entries.map(({ level, handlers }) => [level, handlers]), [["warn", 1]]);
  }
});

ifAllowed.test("a handler that fails during a shutdown is logged, and ends the wait", async () => {
  const errors = [];
  const app = new App({ logError: (error) => errors.push(error.message) }).ws("/", (socket) => {
    socket.onMessage(async () => {
      await afterConnections(server);
      throw new Error("Disk full");
    });
  });
  const server = serve(PATIENT, app);

  await using socket = await connectWebSocket(server.url);
  for (const message of "ab") socket.send(message);
  await socket.ping();
  await server.close();
  assertEquals(errors, ["Disk full"]);
});

Deno.test("`RunningHandlers.wait()` outlasts its grace while messages are taken", async () => {
  const handlers = new RunningHandlers(new AbortController().signal);
  const handler = Promise.withResolvers();
  handlers.add(handler.promise);

  let turns = 0;
  await handlers.wait(1, () => {
    if (++turns < 10) queueMicrotask(() => handlers.noteProgress());
    else handler.resolve();
    return Infinity;
  });
  assertEquals(handlers.count, 0);
});
