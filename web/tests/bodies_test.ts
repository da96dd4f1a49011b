// @ts-nocheck: tests need no type annotations
import { assert, assertEquals, assertRejects } from "@std/assert";
import { collectGarbage } from "../../_internal/memory.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { sleep } from "../../_internal/time.ts";
import { http2 } from "../http2/mod.ts";
import { App, bodyLimit, compress, etag, HttpClient, readForm, serve, session } from "../mod.ts";

const GZIP = { "accept-encoding": "gzip" };
const STACKS = [[], [etag()], [compress()], [etag(), compress()], [compress(), etag()]];

/** Like a file, it needs turns of the event loop for each chunk and for its end. */
function fileLike(chunks, beforeRead = () => {}) {
  const rest = [...chunks];
  return new ReadableStream({
    async pull(controller) {
      beforeRead();
      for (let turn = 0; turn < 3; turn++) await sleep(1);

      if (rest.length === 0) controller.close();
      else controller.enqueue(new TextEncoder().encode(rest.shift()));
    },
  }, { highWaterMark: 0 });
}

function textResponse(body) {
  return new Response(body, { headers: { "content-type": "text/plain" } });
}

/** The headers that depend on the body. */
async function bodyHeadersOf(stack, makeBody, method) {
  const app = new App().use(...stack).get("/", () => textResponse(makeBody()));
  const response = await app.request("/", { method, headers: GZIP });
  await response.arrayBuffer();
  return ["etag", "content-encoding", "content-length"].map((name) => response.headers.get(name));
}

Deno.test("a small stream that waits for I/O gets the headers of a whole body", async () => {
  for (const stack of STACKS) {
    for (const method of ["GET", "HEAD"]) {
      assertEquals(
        await bodyHeadersOf(stack, () => fileLike(["a", "b"]), method),
        await bodyHeadersOf(stack, () => "ab", method),
      );
    }
  }
});

Deno.test("`etag()` tags a compressed stream that waits for I/O", async () => {
  for (const stack of STACKS.slice(-2)) {
    const [tag, encoding] = await bodyHeadersOf(stack, () => fileLike(["x".repeat(2_000)]), "GET");
    assertEquals([typeof tag, encoding], ["string", "gzip"]);
  }
});

ifAllowed.test("a file's stream gets the same headers each time", async () => {
  const open = () => Deno.openSync(new URL(import.meta.url)).readable;
  for (const stack of [[etag()], [etag(), compress({ thresholdBytes: 100 })]]) {
    const first = await bodyHeadersOf(stack, open, "GET");
    assertEquals(typeof first[0], "string");
    for (let round = 0; round < 20; round++) {
      assertEquals(await bodyHeadersOf(stack, open, "GET"), first);
    }
  }
});

Deno.test("`etag()` tags a stream although the process stalls while it is read", async () => {
  const stall = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300);
  assertEquals(
    await bodyHeadersOf([etag()], () => fileLike(["a"], stall), "GET"),
    await bodyHeadersOf([etag()], () => "a", "GET"),
  );
});

Deno.test("no middleware waits for the end of a stream that never pauses for long", async () => {
  for (const stack of STACKS) {
    const app = new App().use(...stack).get("/", () => {
      const endless = new ReadableStream({
        pull: (controller) => sleep(1).then(() => controller.enqueue(new Uint8Array(1))),
      });
      return textResponse(endless);
    });

    const response = await app.request("/", { headers: GZIP });
    assertEquals(response.headers.has("etag"), false);
    await response.body.cancel();
    await sleep(1); // the last pull
  }
});

Deno.test("`compress()` holds back no stream that has reached the threshold", async () => {
  const events = [];
  const app = new App().use(compress()).get("/", () => {
    const page = new ReadableStream({
      async start(controller) {
        controller.enqueue(new Uint8Array(2_000));
        for (let turn = 0; turn < 3; turn++) await sleep(1);
        events.push("end");
        controller.close();
      },
    });
    return textResponse(page);
  });

  const response = await app.request("/", { headers: GZIP });
  events.push("headers");
  await response.arrayBuffer();
  assertEquals(events, ["headers", "end"]);
});

Deno.test("no middleware waits for another library's stream", async () => {
  for (const stack of STACKS) {
    for (const type of ["text/event-stream", "text/plain"]) {
      let source;
      const app = new App().use(...stack).get("/", () => {
        const silent = new ReadableStream({ start: (controller) => source = controller });
        return new Response(silent, { headers: { "content-type": type } });
      });
      assertEquals((await app.request("/", { method: "HEAD", headers: GZIP })).status, 200);

      const response = await app.request("/", { headers: GZIP });
      const reader = response.body.getReader();
      source.enqueue(new TextEncoder().encode("data: 1\n\n"));
      assertEquals([response.headers.has("etag"), (await reader.read()).done], [false, false]);
      await reader.cancel();
    }
  }
});

Deno.test("`etag()` tags a large text around and within `compress()`", async () => {
  for (const stack of STACKS.slice(-2)) {
    const app = new App().use(...stack).get("/", (c) => c.text("x".repeat(200_000)));
    const response = await app.request("/", { headers: GZIP });
    await response.arrayBuffer();
    assert(response.headers.has("etag"));
  }
});

ifAllowed.test("a whole body has a length on each protocol and behind middleware", async () => {
  const handlers = [
    (c) => c.json([1]),
    (c) => c.json([1], { status: 200 }),
    (c) => c.body(new Uint8Array(3)),
    () => new Response("[1]"),
    () => Response.json([1]),
  ];
  const app = new App();
  for (const stack of STACKS) {
    for (const handler of handlers) app.get(`/${app.routes.length}`, ...stack, handler);
  }
  await using server = serve({ port: 0, http2: http2() }, app);

  for (const options of [{}, { http2: true }]) {
    await using client = new HttpClient(options);
    for (const { pattern } of app.routes) {
      for (const init of [{}, { headers: GZIP }, { method: "HEAD" }]) {
        const response = await client.request(server.url + pattern, init);
        await response.text();
        assertEquals(response.headers.get("content-length"), "3", pattern);
      }
    }
  }
});

ifAllowed.test("a stream from an iterable keeps nothing that it has sent", async () => {
  for (
    const [method, makeItem] of [["stream", () => new Uint8Array(9)], ["sse", () => ({ data: 1 })]]
  ) {
    const sent = [];
    const items = async function* () {
      while (sent.length < 100) {
        const item = makeItem();
        sent.push(new WeakRef(item));
        yield item;
      }
      await new Promise(() => {});
    };
    const response = await new App().get("/", (c) => c[method](items())).request("/");
    const reader = response.body.getReader();
    for (let count = 0; count < 100; count++) await reader.read();

    await sleep(0);
    collectGarbage();
    const kept = sent.filter((item) => item.deref() !== undefined).length;
    await reader.cancel();
    assert(kept < 5, `${method}() keeps ${kept} items`);
  }
});

Deno.test("`writer.write()` lets its buffer be filled again", async () => {
  const app = new App().get("/", (c) =>
    c.stream(async (writer) => {
      const buffer = new Uint8Array(2);
      for (const letter of "abc") await writer.write(buffer.fill(letter.charCodeAt(0)));
    }));
  assertEquals(await (await app.request("/")).text(), "aabbcc");
});

Deno.test("refusing a `FormData` in the same process leaves no uncaught error", async () => {
  const app = new App()
    .post("/body", bodyLimit({ maxBytes: 100 }), async (c) => c.json(await c.req.parseBody()))
    .post("/part", async (c) => c.json([...await readForm(c.req, { partBytes: 10 })]));

  for (const path of ["/body", "/part"]) {
    const body = new FormData();
    for (const name of "abc") body.set(name, new File(["x".repeat(200)], "a.txt"));
    assertEquals((await app.request(path, { method: "POST", body })).status, 413);
    await sleep(20);
  }
});

ifAllowed.test("changing the result of a read does not change later reads", async () => {
  const changes = [
    async (request) => (await request.formData()).set("password", "***"),
    async (request) => (await request.bytes()).fill(42),
    async (request) => new Uint8Array(await request.arrayBuffer()).fill(42),
    async (request) => {
      await request.formData();
      for await (const chunk of request.body ?? []) chunk.fill(42);
    },
  ];
  for (const change of changes) {
    const app = new App().post("/", async (c) => {
      // Not every runtime gives the stream of a body that was read.
      await change(c.req).catch(() => {});
      return c.json([await c.req.text(), (await c.req.formData()).get("password")]);
    });
    await using server = serve({ port: 0 }, app);

    for (const send of [fetch, app.request]) {
      for (const password of ["secret", "x".repeat(200_000)]) {
        const body = new URLSearchParams({ password });
        const [text, field] = await (await send(server.url, { method: "POST", body })).json();
        assertEquals([text === `${body}`, field === password], [true, true], `${change}`);
      }
    }
  }
});

/** A handler whose response is a stream of its own, like that of a database's cursor. */
function cursor() {
  const state = { isCancelled: false };
  const rows = ["a", "b"];
  const pull = (controller) =>
    rows.length === 0
      ? controller.close()
      : controller.enqueue(new TextEncoder().encode(rows.shift()));
  const cancel = () => void (state.isCancelled = true);
  state.respond = () => new Response(new ReadableStream({ pull, cancel }, { highWaterMark: 0 }));
  return state;
}

const fail = () => Promise.reject(new Error("The store is down"));
const piping = async (_c, next) =>
  new Response((await next()).body.pipeThrough(new TransformStream()));
const replacing = (c, next) => next().then(() => c.text("No", 403));

Deno.test("a handler's own stream is cancelled if its response is dropped", async () => {
  const failing = (_c, next) => next().then(fail);
  const unsaved = session({ store: { get: () => null, set: fail, delete() {} } });
  const saving = (c, next) => next().then(() => c.get("session").set("seen", 1));
  const savingLast = (c, next) => piping(c, next).finally(() => c.get("session").set("seen", 1));
  const stacks = [
    [failing],
    [failing, piping],
    [replacing],
    [(c, next) => next().then(() => void (c.res = c.text("No")))],
    [(c, next) => next().then(() => c.stream((writer) => writer.write("No")))],
    [(c, next) => piping(c, next).then((response) => (c.res = response, fail()))],
    [(c, next) => (c.header("x-bad", "\0"), next())],
    [unsaved, saving],
    [savingLast, unsaved],
    // Work that began before the stream may end only with it.
    [replacing, (c, next) => (c.waitUntil(new Promise(() => {})), next())],
    // The response comes when another has been sent.
    [(c, next) => (next(), c.text("No")), (_c, next) => Promise.resolve().then(next)],
  ];
  for (const stack of stacks) {
    const rows = cursor();
    const app = new App({ logError() {} }).get("/", ...stack, rows.respond);
    await (await app.request("/")).text();
    await until(() => rows.isCancelled);
  }
});

Deno.test("a stream that middleware passes on is not cancelled", async () => {
  const passes = [
    (response) => new Response(response.body, response),
    (response) => new Response(response.body.pipeThrough(new TransformStream())),
    (response) => response.clone(),
    (response, c) => c.stream(response.body),
    (response, c) =>
      c.stream(async (writer) => {
        for await (const chunk of response.body) await writer.write(chunk);
      }),
  ];
  for (const pass of passes) {
    const rows = cursor();
    const app = new App().get("/", async (c, next) => pass(await next(), c), rows.respond);
    assertEquals([await (await app.request("/")).text(), rows.isCancelled], ["ab", false]);
  }
});

Deno.test("a stream that middleware keeps is not cancelled", async () => {
  const keeps = [
    (response, _c, later) => ((clone) => later.then(() => clone.text()))(response.clone()),
    (response) => response.text(),
    (response, c, later) => {
      const reading = later.then(() => response.text());
      c.waitUntil(reading);
      return reading;
    },
  ];
  for (const keep of keeps) {
    const later = Promise.withResolvers();
    let kept;
    const app = new App().get("/", async (c, next) => {
      kept = keep(await next(), c, later.promise);
      return c.text("Accepted", 202);
    }, cursor().respond);

    await (await app.request("/")).text();
    later.resolve();
    assertEquals(await kept, "ab", `${keep}`);
  }
});

Deno.test("a stream that was cancelled with its response does not read as empty", async () => {
  const rows = cursor();
  let body;
  const keeping = async (_c, next) => void ({ body } = await next());
  await new App().get("/", replacing, keeping, rows.respond).request("/");
  await until(() => rows.isCancelled);
  await assertRejects(async () => await body.getReader().read(), TypeError);
});

ifAllowed.test("a silent stream is cancelled if its client has left before it", async () => {
  for (const options of [{}, { http2: true }]) {
    const leaving = new AbortController();
    let isCancelled = false;
    const app = new App().get("/", async (c) => {
      const { signal } = c;
      leaving.abort();
      await until(() => signal.aborted);
      return new Response(new ReadableStream({ cancel: () => void (isCancelled = true) }));
    });
    await using server = serve({ port: 0, http2: http2() }, app);
    await using client = new HttpClient(options);

    await assertRejects(() => client.request(server.url, { signal: leaving.signal }));
    await until(() => isCancelled);
  }
});

Deno.test("a kept clone stays whole if its client leaves the stream", async () => {
  let clone;
  const keeping = async (_c, next) => void (clone = (await next()).clone());
  const response = await new App().get("/", keeping, cursor().respond).request("/");
  // The cancellation of a cloned body resolves only when the clone is done too.
  const cancelled = response.body.cancel();
  assertEquals(await clone.text(), "ab");
  await cancelled;
});

ifAllowed.test("a stream is cancelled if a wrapper of the application drops it", async () => {
  const wrappers = [
    async (app, request, info) => void await app.fetch(request, info),
    async (app, request) => void await app.fetch(request),
    // The application responds when the exchange is over.
    (app, request, info, isOver) => void isOver.then(() => app.fetch(request, info)),
  ];
  const cases = wrappers.flatMap((wrap) => [[wrap, {}], [wrap, { http2: true }]]);
  await Promise.all(cases.map(async ([wrap, options]) => {
    const rows = cursor();
    const app = new App().get("/", rows.respond);
    const over = Promise.withResolvers();
    await using server = serve({ port: 0, http2: http2() }, async (request, info) => {
      await wrap(app, request, info, over.promise);
      return new Response("No");
    });
    await using client = new HttpClient(options);

    assertEquals(await (await client.request(server.url)).text(), "No");
    over.resolve();
    await until(() => rows.isCancelled);
  }));
});

Deno.test("`HEAD` stops a producer whose clone is read, and that read fails", async () => {
  for (const method of ["stream", "sse"]) {
    let outcome;
    const app = new App().use(async (_c, next) => {
      (await next()).clone().text().then(() => outcome = "read", () => outcome = "failed");
    }).get("/", (c) => c[method](({ signal }) => until(() => signal.aborted)));

    assertEquals((await app.request("/", { method: "HEAD" })).status, 200);
    await until(() => outcome !== undefined);
    assertEquals(outcome, "failed");
  }
});

Deno.test("`c.stream()` does not read as empty if its client has left before it", async () => {
  const app = new App().get("/", (c) => c.stream((writer) => writer.write("a")));
  const response = await app.request("/", { signal: AbortSignal.abort() });
  await assertRejects(() => response.text());
});
